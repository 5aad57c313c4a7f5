import { Command, InvalidArgumentError, Option } from 'commander';
import type { ExploreStrategy } from '../../../campaign/index.ts';
import {
  addFormatOption,
  type BugFlags,
  type BugSearchFlags,
  jobsOption,
  resultsOption,
  strategies,
  wholeNumber,
} from '../../options/options.ts';

const SEEDS_MAX = 10_000;
const TRIALS_MAX = 100;

/** `faultline bugs`: lists the planted bugs; `faultline bugs run` measures how fast they are found. */
export function bugsCommand(): Command {
  return addFormatOption(new Command('bugs'))
    .argument('[name...]', 'bugs to describe; default: list all')
    .option('--system <name>', 'only the bugs of this system: a name, or a module, like ./mine.mjs')
    .option('--grep <pattern>', 'only bugs whose name matches this regular expression')
    .addHelpText(
      'after',
      `
  faultline bugs stale-read           # what this bug breaks, and how to try it
  faultline bugs run stale-read       # how fast it is found`,
    )
    .action(async (names: string[], flags: BugFlags) => {
      const { listBugs } = await import('../list.ts');
      await listBugs(names, flags);
    })
    .addCommand(runCommand());
}

function runCommand(): Command {
  return new Command('run')
    .description('plant each bug, search for it, and write a table of how long it took')
    .exitOverride()
    .configureHelp({ showGlobalOptions: true })
    .showHelpAfterError('(faultline bugs run --help shows more)')
    .argument('[name...]', 'bugs to search for; default: all')
    .addOption(
      new Option('--world <world>', 'where to search: in simulation, on real processes (local, namespaces), or both simulated and local')
        .choices(['simulated', 'local', 'namespaces', 'both'] satisfies readonly BugSearchFlags['world'][])
        .default('simulated'),
    )
    .addOption(
      new Option('--explore <strategies>', `search strategies in simulation, separated by commas: ${strategies.join(', ')}`)
        .argParser(strategiesFrom)
        .default(['swarm'], 'swarm'),
    )
    .addOption(new Option('--seeds <range>', 'the seeds of the first trial, from 1').argParser(seedCountFrom).default(500, '1..500'))
    .option('--budget <time>', 'give up a trial on real processes after this time', '60s')
    .option('--repeat <n>', 'search for each bug n times, each time with the next seeds', wholeNumber(1, TRIALS_MAX), 1)
    .addOption(jobsOption('number of runs at one time, by default one for each core'))
    .option('--baseline <file>', 'fail if a bug is found much later than in this earlier bugs.json, or no longer')
    .addOption(resultsOption())
    .addHelpText(
      'after',
      `
Plans are drawn as for \`faultline sim\`, without knowledge of the bug. The nodes without a bug run the same seeds and must pass. Real processes
first repeat the plan that shows the bug best in simulation; the time of that search does not count. The table is printed, and written to the
folder bugs in the results folder: bugs.html, bugs.md and bugs.json.

  faultline bugs run stale-read ack-before-fsync              # two bugs
  faultline bugs run --explore random,swarm,pct --repeat 5    # compare search strategies
  faultline bugs run --system ./mine.mjs --world local        # the bugs of your own system, on real processes
  faultline bugs run --repeat 5 --baseline bugs.json          # in CI: fail if bugs are no longer found, or take ten times as many seeds

Exit codes: 0 done, 1 worse than the baseline, or a violation without a bug; 2 interrupted, 254 bad usage, 255 broken.`,
    )
    .action(async (names: string[], _flags: unknown, command: Command) => {
      const { runBugs } = await import('./searches.ts');
      // The options of `faultline bugs` belong to both commands.
      process.exitCode = await runBugs(names, command.optsWithGlobals<BugSearchFlags>());
    });
}

function seedCountFrom(text: string): number {
  const last = /^1\.\.(\d+)$/.exec(text)?.[1];
  if (last === undefined) throw new InvalidArgumentError(`Expected a range from 1, like 1..500, got "${text}".`);
  return wholeNumber(1, SEEDS_MAX)(last);
}

function strategiesFrom(text: string): ExploreStrategy[] {
  return text.split(',').map((name) => {
    const strategy = strategies.find((each) => each === name.trim());
    if (strategy === undefined) throw new InvalidArgumentError(`Expected some of ${strategies.join(', ')}, got "${name}".`);
    return strategy;
  });
}
