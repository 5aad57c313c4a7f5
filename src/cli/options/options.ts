/**
 * Options that several commands share, and how their values are parsed. This file is loaded even for `--version`, so it must stay small: it
 * may import no system, no zod and no yaml.
 */
import { type Command, InvalidArgumentError, Option } from 'commander';
import type { ExploreStrategy } from '../../campaign/index.ts';
import {
  type ConsistencyLevel,
  type KeyLevel,
  loadKeys,
  parseAnyLevel,
  type Shard,
  startedWorldNames,
  type WorldName,
} from '../../core/index.ts';
import { parseShard } from './shard.ts';

export function resultsOption(): Option {
  return new Option('--results <folder>', 'results folder').default('results');
}

export function worldOption(description: string): Option {
  return new Option('--world <world>', description).choices(startedWorldNames);
}

export function attachOption(): Option {
  return new Option('--attach <file>', 'test the running cluster that this YAML file describes, instead of starting one');
}

/** The options of `run` and `sim` that decide what is run. */
export interface SubjectFlags {
  readonly system?: string;
  readonly workload?: string;
  readonly consistency?: ConsistencyLevel | KeyLevel;
  readonly nemesis?: string;
  readonly scenario?: string;
  /** Selects nothing. */
  readonly edition?: 1 | 2;
  readonly nodes?: number;
  readonly concurrency?: number;
  readonly rate?: number;
  readonly timeLimit?: string;
  readonly bug: string[];
  readonly plan?: string;
  readonly checkers?: string;
  readonly known?: readonly string[];
  readonly nodeArg?: readonly string[];
  readonly binary?: string;
  readonly upgradeTo?: string;
  readonly isolation?: string;
  readonly explore?: ExploreStrategy;
  /** Only `run` and `doctor` have it. */
  readonly attach?: string;
}

export const strategies: readonly ExploreStrategy[] = ['random', 'swarm', 'pct', 'deep'];

export const MAX_NODES = 25;
export const MAX_RATE = 100_000;
const BAIL_MAX = 1_000_000;

export const knownOption: Option = repeatable(
  '--known <file|entry>',
  'findings to accept: a YAML file with the key `known`, or one entry in braces',
);

/** One for each field of `SubjectFlags` but `attach` and `edition`. A command that repeats runs has them in this order. */
export const subjectOptions: readonly Option[] = [
  new Option(
    '--system <name|file>',
    'system to test: a name (faultline list systems), a YAML file like ./app.yaml, or a module like ./mine.mjs',
  ),
  new Option('--binary <path>', 'the program to test, for a system with the setting `binary`, like postgres or etcd'),
  new Option('--upgrade-to <path>', 'restart the nodes on this other binary during the load, beside the other faults'),
  new Option('--isolation <level>', 'isolation level of the transactions of a SQL database, like repeatable-read; default: serializable'),
  new Option('--workload <name>', 'operations of the clients (faultline list workloads)'),
  new Option(
    '--consistency <level>',
    'level that keys or transactions are checked against, like sequential or serializable; default: what the system promises',
  ).argParser((text) => parseAnyLevel(text, '--consistency')),
  new Option('--nemesis <faults>', 'faults to inject, separated by commas (faultline list faults), or none'),
  new Option(
    '--scenario <names>',
    'scenarios to run, each on a fresh cluster, separated by commas (faultline list scenarios), or all',
  ).argParser(joinRepeated),
  new Option('--nodes <n>', 'number of nodes').argParser(wholeNumber(1, MAX_NODES)),
  new Option('--concurrency <n>', 'number of concurrent clients').argParser(wholeNumber(1, loadKeys.concurrency.max)),
  new Option('--rate <n>', 'operations per second of all clients; 0: no limit').argParser(wholeNumber(0, MAX_RATE)),
  new Option('--time-limit <time>', 'duration of load and faults, like 30s'),
  repeatable('--bug <name[@node]>', 'plant a bug in all nodes or in one (faultline bugs)'),
  new Option('--plan <name>', 'run a directed plan of the system instead of a suite; it plants no bug'),
  new Option('--checkers <names>', 'checkers to run instead of those of the suite, separated by commas'),
  knownOption,
  repeatable('--node-arg <arg>', 'extra command-line argument of every node'),
  new Option(
    '--explore <strategy>',
    'search strategy (faultline sim --help); without it, `run` varies only simulated runs without scenarios',
  ).choices(strategies),
];

function parseEdition(text: string): 1 | 2 {
  if (text !== '1' && text !== '2') throw new InvalidArgumentError('Expected 1 or 2.');
  return text === '1' ? 1 : 2;
}

function joinRepeated(list: string, earlier: string | undefined): string {
  return earlier === undefined ? list : `${earlier},${list}`;
}

function repeatable(flags: string, description: string): Option {
  return new Option(flags, `${description}; repeatable`).argParser(collect).default([], 'none');
}

export interface SelectionFlags {
  /** Matched with `ENTRY seed N`; for `sim`, only with the name of the entry. */
  readonly grep?: string;
  readonly grepInvert?: string;
  readonly shard?: Shard;
}

/** The options that `run` and `sim` share. */
interface CampaignFlags extends SubjectFlags, SelectionFlags {
  readonly seed?: string;
  readonly bail?: number | true;
  readonly keepGoing?: boolean;
  readonly open?: boolean;
  readonly reporter: string[];
  readonly verbose?: boolean;
  readonly results: string;
}

/** Adds the command's `own` options, and those of `CampaignFlags` but the reporters. `failures`: what `--bail` counts. */
export function addCampaignOptions(command: Command, defaultSeeds: string, failures: string, own: readonly Option[]): Command {
  // Commander would take the suite in `--bail s.yaml` for the number.
  const parse = command.parseOptions.bind(command);
  command.parseOptions = (args) => parse(args.map((arg, i) => (arg === '--bail' && Number.isNaN(Number(args[i + 1])) ? '--bail=1' : arg)));
  return addInGroups(command, [
    ...own,
    ...subjectOptions,
    new Option('--edition <n>').hideHelp().argParser(parseEdition),
    new Option(
      '--seeds, --seed <range>',
      `seeds to run, like 7, 1..5000 or 7,9..12; default: those of the suite, or ${defaultSeeds}`,
    ).argParser(joinRepeated),
    new Option('--grep <pattern>', 'select runs whose "ENTRY seed N" (in sim: ENTRY) matches this regular expression'),
    new Option('--grep-invert <pattern>', 'skip runs whose "ENTRY seed N" (in sim: ENTRY) matches this regular expression'),
    new Option('--shard <i/n>', 'run one of n parts, like 2/5, or auto: the part that a scheduler names (docs/guides/scale.md)').argParser(
      (text) => parseShard(text),
    ),
    new Option('--bail [n]', `stop after n ${failures}; default: 1`).argParser(wholeNumber(1, BAIL_MAX)),
    new Option('--keep-going', 'run all seeds, even after a violation; the default of `run`').conflicts('bail'),
    new Option('--open', 'open the report in a browser'),
    resultsOption(),
  ]);
}

/** The options of `faultline run`. */
export interface RunFlags extends CampaignFlags {
  readonly world?: WorldName;
  readonly env: string[];
  readonly repeat?: number;
  readonly lastFailed?: boolean;
  readonly keepRunning?: boolean;
  readonly stopOnViolation?: boolean;
  readonly updateBaseline?: boolean;
  readonly jobs?: Jobs;
  readonly budget?: string;
}

/** The options of `faultline sim`. */
export interface SimFlags extends CampaignFlags {
  readonly jobs: Jobs;
  readonly budget?: string;
}

/** The options of `faultline crash`. */
export interface CrashFlags extends SubjectFlags {
  readonly run?: string;
  readonly check?: string;
  readonly setUp?: string;
  readonly fileSystem?: 'default' | 'ext4' | 'posix';
  readonly budget: string;
  readonly timeout?: string;
  readonly seed?: number;
  readonly jobs: Jobs;
  readonly shard?: Shard;
  readonly open?: boolean;
  readonly results: string;
  readonly reporter: string[];
}

/** The options of `faultline bugs`. */
export interface BugFlags {
  readonly system?: string;
  /** Matched with the name of a bug. */
  readonly grep?: string;
  readonly reporter?: 'text' | 'json';
}

/** The options of `faultline bugs run`. */
export interface BugSearchFlags extends BugFlags {
  readonly world: WorldName | 'both';
  readonly explore: readonly ExploreStrategy[];
  readonly seeds: number;
  readonly budget: string;
  readonly repeat: number;
  readonly jobs?: Jobs;
  readonly baseline?: string;
  readonly results: string;
}

/** The seeds of `sim` if neither the options nor the suite contain any. */
export const DEFAULT_SEEDS = '1..100';

export const JOBS_MAX = 256;

/** `auto`: as many runs as the machine has room for. */
export type Jobs = number | 'auto';

export function jobsOption(description: string): Option {
  return new Option('--jobs <n|auto>', `${description}; auto: as many as the machine has room for`).argParser(
    (text): Jobs => (text === 'auto' ? text : wholeNumber(1, JOBS_MAX)(text)),
  );
}

/** A campaign with a budget draws its own seeds. */
export function budgetOption(): Option {
  return new Option('--budget <time>', 'run new seeds until this time is over, like 10m').conflicts(['seed', 'shard']);
}

/** For a command that only prints. */
export function addFormatOption(command: Command): Command {
  command.addOption(new Option('--reporter <name>', 'output format').choices(['text', 'json']).default('text'));
  return command.addOption(new Option('--json', 'the same as --reporter json').implies({ reporter: 'json' }));
}

/** The headings of the help of `run` and `sim`, in their order. */
const optionGroups: Readonly<Record<string, string>> = {
  'What to test:': '--system --world --attach --nodes --binary --upgrade-to --node-arg --env --bug',
  'Load:': '--workload --isolation --concurrency --rate --time-limit',
  'Faults:': '--nemesis --scenario --edition --plan --explore',
  'Checks:': '--consistency --checkers --known --update-baseline',
  'Which runs:': '--seed --budget --repeat --jobs --grep --grep-invert --shard --last-failed',
  'When to stop:': '--bail --keep-going --stop-on-violation --keep-running',
  'Output:': '--reporter --verbose --results --open',
};

/** Adds the options under their headings. One without a heading is a mistake of ours. */
function addInGroups(command: Command, options: readonly Option[]): Command {
  for (const [heading, names] of Object.entries(optionGroups))
    for (const name of names.split(' '))
      for (const option of options.filter(({ long }) => long === name)) command.addOption(option.helpGroup(heading));
  const missing = options.find((option) => !command.options.includes(option));
  if (missing !== undefined) throw new Error(`${missing.long} is in no group of the help`);
  return command;
}

export function environmentOption(): Option {
  return repeatable('--env <name[=value]>', 'environment variable of the nodes; without a value, that of your environment');
}

export function wholeNumber(from: number, to: number): (text: string) => number {
  return (text) => {
    const value = Number(text);
    if (!/^\d+$/.test(text) || value < from || value > to)
      throw new InvalidArgumentError(`Expected a whole number from ${from} to ${to}, got "${text}".`);
    return value;
  };
}

/** The parser of an option that may be repeated. */
export function collect(value: string, all: readonly string[]): string[] {
  return [...all, value];
}
