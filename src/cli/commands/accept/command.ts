import { Command } from 'commander';
import { resultsOption } from '../../options/options.ts';
import type { AcceptFlags } from './accept.ts';

/** `faultline accept`: makes the findings of a run or a campaign known. */
export function acceptCommand(): Command {
  return new Command('accept')
    .argument('[result...]', 'a run, the file or page of a campaign, or the results folders of shards; default: the latest result')
    .requiredOption('--reason <text>', 'why the findings may stay')
    .option('--known <file>', 'file that gets the entries, created if it is missing; default: the suite that was run, or its --known file')
    .option('--no-simulate', 'accept only the recorded findings, without simulating the failed runs again')
    .addOption(resultsOption())
    .addHelpText(
      'after',
      `
Adds an entry to the list \`known\` for each kind of finding, and keeps the rest of the file as it is. A run skips its remaining scenarios
after a violation, but goes on after a known finding. So each failed simulation is run again with the new entries, and what it then finds is
accepted too. Runs on real processes are not repeated.

  faultline run nightly.yaml
  faultline accept --reason "reads are not linearizable yet"

Exit codes: 0 the entries were added, or there is nothing to add, 254 no such result, or no file that can take the entries.`,
    )
    .action(async (results: string[], flags: AcceptFlags) => {
      const { accept } = await import('./accept.ts');
      await accept(results, flags);
    });
}
