import { Command, Option } from 'commander';
import { maxRepeat } from '../../../suite/index.ts';
import { pathInRun } from '../../options/latest-run.ts';
import {
  addCampaignOptions,
  attachOption,
  budgetOption,
  environmentOption,
  jobsOption,
  type RunFlags,
  wholeNumber,
  worldOption,
} from '../../options/options.ts';
import { reporterOption, verboseOption } from '../../output/reporters.ts';

/** `faultline run`: runs a suite, a directed plan or stored plans, on real processes or in the simulation. */
export function runCommand(): Command {
  const own = [
    worldOption(
      'real processes on loopback (local) or with an address each (namespaces), or a deterministic simulation; default: that of the suite, or local',
    ),
    attachOption(),
    environmentOption(),
    jobsOption('number of runs on real processes, or of simulated scenarios, at one time, by default 1').conflicts('keepRunning'),
    budgetOption().conflicts(['lastFailed', 'repeat', 'keepRunning']),
    new Option('--keep-running', 'keep the nodes running after the run, until Ctrl-C'),
    new Option('--stop-on-violation', 'end a run at its first violation, and begin no further run'),
    new Option('--last-failed', 'run again only what did not pass last time, or never ran'),
    new Option('--repeat <n>', 'run each seed n times').argParser(wholeNumber(1, maxRepeat)),
    new Option('--update-baseline', 'measure the performance baseline of the suite (gate.baseline); best with --repeat 5').conflicts(
      'scenario',
    ),
    reporterOption(),
    verboseOption(),
  ];
  return addCampaignOptions(new Command('run'), 'a new one', 'runs that did not pass', own)
    .argument(
      '[suite...]',
      'a suite (YAML, or a name from `faultline list suites`), or plans (JSON) and folders of them; default: a built-in suite for the system',
    )
    .action(async (paths: string[], flags: RunFlags) => {
      const { run } = await import('./campaign.ts');
      process.exitCode = await run(paths.map(pathInRun), flags);
    });
}
