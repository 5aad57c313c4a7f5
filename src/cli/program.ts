import { readFileSync } from 'node:fs';
import { Command, CommanderError } from 'commander';
import { badUsageExitCode, packageUrl } from '../core/index.ts';
import { beginCommand, keepStandardOutput } from './ending.ts';
import { declareOutputs } from './options/raw-arguments.ts';

interface CommandEntry {
  readonly name: string;
  /** In commander's syntax. */
  readonly arguments?: string;
  readonly description: string;
  readonly load: () => Promise<() => Command>;
}

/** Each command's file is loaded only when the command is called, so that `--version` and `--help` stay fast. */
const commands: readonly CommandEntry[] = [
  {
    name: 'run',
    arguments: '[suite...]',
    description: 'test a system: run a suite on real processes or in simulation',
    load: async () => (await import('./commands/run/command.ts')).runCommand,
  },
  {
    name: 'sim',
    arguments: '[suite]',
    description: 'run many seeds in deterministic simulation',
    load: async () => (await import('./commands/sim/command.ts')).simCommand,
  },
  {
    name: 'crash',
    arguments: '[finding]',
    description: 'crash a program at every file operation, and check its recovery',
    load: async () => (await import('./commands/crash/command.ts')).crashCommand,
  },
  {
    name: 'replay',
    arguments: '<run>',
    description: 'repeat a simulated run and compare every event',
    load: async () => (await import('./commands/replay.ts')).replayCommand,
  },
  {
    name: 'shrink',
    arguments: '<run>',
    description: 'minimize a failing run',
    load: async () => (await import('./commands/shrink.ts')).shrinkCommand,
  },
  {
    name: 'accept',
    arguments: '[result...]',
    description: 'add the findings of a run or campaign to the known findings',
    load: async () => (await import('./commands/accept/command.ts')).acceptCommand,
  },
  {
    name: 'check',
    arguments: '<path...>',
    description: 'check recorded runs again, or history and trace files',
    load: async () => (await import('./commands/check/command.ts')).checkCommand,
  },
  {
    name: 'merge',
    arguments: '<folder...>',
    description: 'combine the results of shards or campaigns',
    load: async () => (await import('./commands/merge.ts')).mergeCommand,
  },
  {
    name: 'baseline',
    arguments: '<file> [folder...]',
    description: 'save the performance of the last campaign as a baseline',
    load: async () => (await import('./commands/baseline.ts')).baselineCommand,
  },
  {
    name: 'report',
    arguments: '[run...]',
    description: 'rebuild HTML reports, or export runs for other tools',
    load: async () => (await import('./commands/report.ts')).reportCommand,
  },
  {
    name: 'serve',
    description: 'show runs, trends and live runs in a browser',
    load: async () => (await import('./commands/serve.ts')).serveCommand,
  },
  {
    name: 'bugs',
    arguments: '[name...]',
    description: 'list planted bugs, or measure how fast they are found',
    load: async () => (await import('./commands/bugs/command.ts')).bugsCommand,
  },
  {
    name: 'list',
    arguments: '[what]',
    description: 'list systems, workloads, faults, scenarios, checkers and runs',
    load: async () => (await import('./commands/list.ts')).listCommand,
  },
  {
    name: 'init',
    arguments: '[folder]',
    description: 'create a suite and a GitHub Actions workflow',
    load: async () => (await import('./commands/init/command.ts')).initCommand,
  },
  {
    name: 'doctor',
    arguments: '[suite]',
    description: 'show which faults this machine supports, or try a system step by step',
    load: async () => (await import('./commands/doctor.ts')).doctorCommand,
  },
  {
    name: 'clean',
    description: 'delete old runs, or the cached images',
    load: async () => (await import('./commands/clean.ts')).cleanCommand,
  },
];

/** Parses `argv` (as in `process.argv`), runs one command, and turns any error into one message and one exit code. */
export async function runCommandLine(argv: readonly string[]): Promise<number> {
  process.exitCode = undefined;
  beginCommand();
  try {
    declareOutputs(argv.slice(2));
    const program = (await createProgram(argv.slice(2))).hook('preAction', keepStandardOutput);
    await program.parseAsync(argv);
    return Number(process.exitCode ?? 0);
  } catch (error) {
    // Help and version also end here, with code 0. Commander has already printed their text.
    if (error instanceof CommanderError && error.exitCode === 0) return 0;
    const exitCode = (await import('./failure.ts')).reportFailure(error, argv);
    return error instanceof CommanderError ? badUsageExitCode : exitCode;
  }
}

/**
 * All commands and their shared settings. Errors are thrown instead of ending the process, so that exit codes are decided in one place.
 * Only the commands in `argv` have their options; the others have a name, arguments and a description, for the list of commands.
 */
export async function createProgram(argv: readonly string[]): Promise<Command> {
  const { version } = JSON.parse(readFileSync(packageUrl('package.json'), 'utf8')) as { version: string };
  const program = new Command('faultline')
    .description(
      'Breaks a replicated system or an application on purpose, records what its clients saw, and checks the guarantees that it claims.',
    )
    .version(version)
    .exitOverride()
    .configureHelp({ showGlobalOptions: true, subcommandTerm: (command) => `${command.name()} ${command.usage()}` })
    .showHelpAfterError('(faultline --help, or faultline COMMAND --help, shows more)')
    .addHelpText(
      'after',
      `
Commands of systems:
  maelstrom test [options]               test a program that speaks Maelstrom's protocol
  raft [options] [command]               show and change running Raft nodes

Exit codes: 0 pass, 1 violation, 2 inconclusive, 254 bad usage or input, 255 broken harness.

Examples:
  faultline run                               # the smoke suite: five Raft nodes, partitions, kills, pauses, power cuts
  faultline run --bug stale-read              # plant a bug and find it
  faultline run --system ./app.yaml           # test your services with their database
  faultline run --reporter json               # one JSON document on standard output
  faultline sim --seeds 1..2000               # thousands of simulated runs, each reproducible
  faultline crash --system etcd               # restart etcd on what a crash leaves at each file operation
  faultline check results/latest              # check a recorded run again
  faultline init                              # create a suite and a workflow
  faultline maelstrom test -w echo --bin ./a  # run Maelstrom's echo workload on the program ./a`,
    );
  for (const { name, arguments: args, description, load } of commands) {
    const command = argv.includes(name) ? (await load())() : new Command(name);
    if (args !== undefined && command.registeredArguments.length === 0) command.arguments(args);
    program.addCommand(command.description(description).exitOverride().showHelpAfterError(`(faultline ${name} --help shows more)`));
  }
  // Any other word is a system, if it is not misspelt. Loading systems takes time, so the commands above must not wait for it.
  const word = argv.find((arg) => !arg.startsWith('-') && arg !== 'help');
  if (word !== undefined && !commands.some(({ name }) => name === word))
    await (await import('./commands/system/command.ts')).addSystemCommands(program, word);
  return program;
}
