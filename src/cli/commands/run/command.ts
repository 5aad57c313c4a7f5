import { Command, Option } from 'commander';
import { maxRepeat } from '../../../suite/index.ts';
import { addCampaignOptions, environmentOption, type RunFlags, realJobsOption, wholeNumber, worldOption } from '../../options/options.ts';
import { reporterOption, verboseOption } from '../../output/reporters.ts';

/** `faultline run`: runs a suite, a directed plan or a plan.json, on real processes or in the simulation. */
export function runCommand(): Command {
  const command = new Command('run')
    .argument('[suite]', 'suite (YAML) or plan.json; default: the smoke suite')
    .addOption(
      worldOption('real processes on loopback (local, the default) or with an address each (namespaces), or a deterministic simulation'),
    );
  return addCampaignOptions(command, 'a new one', 'runs that did not pass')
    .addOption(environmentOption())
    .addOption(realJobsOption('number of runs on real processes at one time, by default 1').conflicts('keepRunning'))
    .addOption(
      new Option('--budget <time>', 'run new seeds until this time is over, like 10m').conflicts([
        'seed',
        'shard',
        'lastFailed',
        'repeat',
        'keepRunning',
      ]),
    )
    .option('--keep-running', 'keep the nodes running after the run, until Ctrl-C')
    .option('--stop-on-violation', 'end a run at its first violation')
    .option('--last-failed', 'run again only what did not pass last time, or never ran')
    .option('--repeat <n>', 'run each seed n times', wholeNumber(1, maxRepeat))
    .option('--update-baseline', 'measure the performance baseline of the suite (gate.baseline); best with --repeat 5')
    .addOption(reporterOption())
    .addOption(verboseOption())
    .action(async (suite: string | undefined, flags: RunFlags) => {
      const { run } = await import('./campaign.ts');
      process.exitCode = await run(suite, flags);
    });
}
