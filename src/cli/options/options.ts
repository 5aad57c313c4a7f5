/**
 * Options that several commands share, and how their values are parsed. This file is loaded even for `--version`, so it must stay small: it
 * may import no system, no zod and no yaml.
 */
import { availableParallelism } from 'node:os';
import { type Command, InvalidArgumentError, Option } from 'commander';
import type { ExploreStrategy } from '../../campaign/index.ts';
import { type ConsistencyLevel, parseConsistency, type Shard, type WorldName, worldNames } from '../../core/index.ts';
import { withDeprecatedValues } from './deprecated.ts';
import { parseShard } from './shard.ts';

export function resultsOption(): Option {
  return new Option('--results <folder>', 'results folder').default('results');
}

export function worldOption(description: string): Option {
  return new Option('--world <world>', description).choices(worldNames);
}

/** The options of `run` and `sim` that decide what is run. */
export interface SubjectFlags {
  readonly system?: string;
  readonly workload?: string;
  readonly consistency?: ConsistencyLevel;
  readonly nemesis?: string;
  readonly nodes?: number;
  readonly concurrency?: number;
  readonly rate?: number;
  readonly timeLimit?: string;
  readonly bug: string[];
  readonly plan?: string;
  readonly checkers?: string;
  readonly nodeArg?: readonly string[];
  readonly binary?: string;
  readonly upgradeTo?: string;
  readonly isolation?: string;
  readonly explore?: ExploreStrategy;
}

export const strategies: readonly ExploreStrategy[] = ['random', 'swarm', 'pct'];

export const MAX_NODES = 25;
const MAX_CONCURRENCY = 1000;
const MAX_RATE = 100_000;
const BAIL_MAX = 1_000_000;

/** One for each field of `SubjectFlags`. A command that repeats runs has them in this order. */
export const subjectOptions: readonly Option[] = [
  new Option('--system <name>', 'system to test: a name (faultline list systems) or a module, like ./mine.mjs'),
  new Option('--binary <path>', 'the program to test, for a system with the setting `binary`, like postgres or etcd'),
  new Option('--upgrade-to <path>', 'restart the nodes on this other binary during the load, beside the other faults'),
  new Option('--isolation <level>', 'isolation level of the transactions of a SQL database, like repeatable-read; default: serializable'),
  new Option('--workload <name>', 'operations of the clients (faultline list workloads)'),
  new Option(
    '--consistency <level>',
    'level that transactions are checked against, like serializable; default: what the system promises',
  ).argParser((text) => parseConsistency(text, '--consistency')),
  new Option('--nemesis <faults>', 'faults to inject, separated by commas (faultline list faults), or none'),
  new Option('--nodes <n>', 'number of nodes').argParser(wholeNumber(1, MAX_NODES)),
  new Option('--concurrency <n>', 'number of concurrent clients').argParser(wholeNumber(1, MAX_CONCURRENCY)),
  new Option('--rate <n>', 'operations per second of all clients; 0: no limit').argParser(wholeNumber(0, MAX_RATE)),
  new Option('--time-limit <time>', 'duration of load and faults, like 30s'),
  repeatable('--bug <name[@node]>', 'plant a bug in all nodes or in one (faultline bugs)'),
  new Option('--plan <name>', 'run a directed plan of the system instead of a suite; it plants no bug'),
  new Option('--checkers <names>', 'checkers to run instead of those of the suite, separated by commas'),
  repeatable('--node-arg <arg>', 'extra command-line argument of every node'),
  withDeprecatedValues(
    new Option(
      '--explore <strategy>',
      'search strategy (faultline sim --help); without it, real processes run the plans of the suite',
    ).choices(strategies),
  ),
];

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

/** Adds the options of `CampaignFlags` but those of the output. The two commands differ in their default seeds, and in what `--bail` counts. */
export function addCampaignOptions(command: Command, defaultSeeds: string, failures: string): Command {
  command.option(
    '--seeds, --seed <range>',
    `seeds to run, like 7, 1..5000 or 7,9..12; default: those of the suite, or ${defaultSeeds}`,
    (range: string, earlier: string | undefined) => (earlier === undefined ? range : `${earlier},${range}`),
  );
  // Commander would take the suite in `--bail s.yaml` for the number.
  const parse = command.parseOptions.bind(command);
  command.parseOptions = (args) => parse(args.map((arg, i) => (arg === '--bail' && Number.isNaN(Number(args[i + 1])) ? '--bail=1' : arg)));
  for (const option of subjectOptions) command.addOption(option);
  return command
    .option('--grep <pattern>', 'select runs whose "ENTRY seed N" matches this regular expression')
    .option('--grep-invert <pattern>', 'skip runs whose "ENTRY seed N" matches this regular expression')
    .option('--shard <i/n>', 'run one of n parts, like 2/5, or auto: the part that a scheduler names (docs/guides/scale.md)', (text) =>
      parseShard(text),
    )
    .option('--bail [n]', `stop after n ${failures}; default: 1`, wholeNumber(1, BAIL_MAX))
    .addOption(new Option('--keep-going', 'run all seeds, even after a violation; the default of `run`').conflicts('bail'))
    .option('--open', 'open the report in a browser')
    .addOption(resultsOption());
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
  readonly jobs: number;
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
  readonly json?: boolean;
}

/** The options of `faultline bugs run`. */
export interface BugSearchFlags extends BugFlags {
  readonly world: WorldName | 'both';
  readonly explore: readonly ExploreStrategy[];
  readonly seeds: number;
  readonly seconds: number;
  readonly trials: number;
  readonly jobs: Jobs;
  readonly baseline?: string;
  readonly results: string;
}

/** The seeds of `sim` if neither the options nor the suite contain any. */
export const DEFAULT_SEEDS = '1..100';

const JOBS_MAX = 256;

export function jobsOption(): Option {
  return new Option('--jobs <n|max>', 'number of runs at one time').argParser(jobsFrom).default(availableParallelism());
}

/** `auto`: as many runs as the machine has room for. */
export type Jobs = number | 'auto';

/** For a command with runs on real processes. */
export function realJobsOption(description: string): Option {
  return new Option('--jobs <n|max|auto>', `${description}; auto: as many as the machine has room for`).argParser(
    (text): Jobs => (text === 'auto' ? text : jobsFrom(text)),
  );
}

function jobsFrom(text: string): number {
  return text === 'max' ? availableParallelism() : wholeNumber(1, JOBS_MAX)(text);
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
