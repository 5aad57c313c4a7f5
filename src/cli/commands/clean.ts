import { Command } from 'commander';
import { badInput } from '../../core/index.ts';
import { cleanImages } from '../../images/index.ts';
import { plural } from '../../report/index.ts';
import { cleanCampaigns, cleanRuns } from '../../store/index.ts';
import { standardOutput } from '../ending.ts';
import { resultsOption } from '../options/options.ts';

/** `faultline clean`: removes old runs or the cached images, and nothing else. */
export function cleanCommand(): Command {
  return new Command('clean')
    .option('--keep <n>', 'number of newest runs to keep')
    .option('--images', 'empty the cache of container images')
    .addOption(resultsOption())
    .action(({ keep, images, results }: { keep?: string; images?: true; results: string }) => {
      if (keep === undefined && images === undefined) throw badInput('nothing-to-clean', 'clean: expected --keep <n> or --images');
      if (!/^\d{1,9}$/.test(keep ?? '0')) throw badInput('bad-count', `clean: --keep: expected a whole number, got "${keep}"`);
      if (keep !== undefined) {
        cleanCampaigns(results, Number(keep));
        standardOutput.write(`removed ${plural(cleanRuns(results, Number(keep)).length, 'run')}\n`);
      }
      if (images === undefined) return;
      const { count, bytes } = cleanImages();
      standardOutput.write(`removed ${plural(count, 'image')} (${Math.ceil(bytes / 2 ** 20)} MiB)\n`);
    });
}
