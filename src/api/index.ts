/**
 * Faultline in your own tests: `import { run, simulate, crash, check } from 'faultline'`.
 *
 *     expect((await run({ system: './store.mjs', nemesis: ['partition', 'kill'], timeLimit: '5s' })).problem).toBeUndefined();
 *
 * Each function returns its verdict, even if it is a violation. A violation is a result and not an error, because a good test also plants a
 * bug and expects that it is found. Assert on `problem`: it is undefined after a pass, and otherwise a text with what was found, the path
 * of the report and the command that repeats the run. So every test framework shows the reason when the assertion fails. A promise is
 * rejected with a `FaultlineError` only if nothing was tested: a wrong option, a suite with a mistake, a module that cannot be loaded.
 */
import type { CampaignSummary, ConsistencyLevel, CrashKind, KeyLevel, KnownFinding, WorldName } from '../core/index.ts';
import { formatCrashSearch, formatRuns } from '../report/index.ts';
import { runProgram } from './run-program.ts';

export type {
  CampaignFinding,
  CampaignSummary,
  CheckerResult,
  CrashFinding,
  CrashResult,
  DistinctFinding,
  FaultReport,
  Finding,
  GateResult,
  Json,
  KnownFinding,
  Outcome,
  RunSummary,
  Verdict,
} from '../core/index.ts';
export { FaultlineError } from '../core/index.ts';
export { type CheckedHistory, type CheckOptions, check, type RecordedEvent } from './check.ts';

/** The document of `--reporter json`, and the reason if the outcome is not `pass`. */
export interface Result extends CampaignSummary {
  /** Undefined only if the outcome is `pass`. Otherwise readable text: what was found, the report's path, the command to repeat the run. */
  readonly problem: string | undefined;
}

/**
 * What is tested, and how. Each option has its name from the command line, in camelCase: `faultline run --help` explains them. Paths are
 * relative to the working folder, as on the command line.
 */
interface CommonOptions {
  /** Path of a suite file, or the name of a shipped suite. Default: a suite that comes with Faultline, changed by the other options. */
  readonly suite?: string;
  /** The module that describes your system, like `./store.mjs`, or the name of a built-in system. */
  readonly system?: string;
  readonly workload?: string;
  /** The level that transactions or keys are checked against. Default: what the system promises. */
  readonly consistency?: ConsistencyLevel | KeyLevel;
  /** Faults to draw from; an empty list means no faults. */
  readonly nemesis?: string | readonly string[];
  /** Names of scenarios, or `all`: one run for each, on a fresh cluster. `nemesis` then limits their kinds of fault. */
  readonly scenario?: string | readonly string[];
  /** Selects nothing: there is one set of defaults. */
  readonly edition?: 1 | 2;
  readonly nodes?: number;
  readonly concurrency?: number;
  /** Operations per second of all clients together; 0: as fast as answers come. */
  readonly rate?: number;
  /** How long load and faults last: `5s`, `500ms`, or a number of seconds. A whole run takes some seconds more. */
  readonly timeLimit?: string | number;
  readonly explore?: 'random' | 'swarm' | 'pct' | 'deep';
  /** Variants of the system with a bug: `name`, or `name@node` for one node. */
  readonly bug?: string | readonly string[];
  readonly plan?: string;
  readonly checkers?: string | readonly string[];
  /** Findings that do not fail: entries as in a suite, or files with the key `known`. The result's `findings` list the matches. */
  readonly known?: string | readonly (string | KnownFinding)[];
  /** `7`, `1..5000` or `7,9..12`. Default: those of the suite; otherwise a random one for `run`, and `1..100` for `simulate`. */
  readonly seed?: number | string;
  /** The same as `seed`. */
  readonly seeds?: number | string;
  /** The program to test, for a system with the setting `binary`. */
  readonly binary?: string;
  /** Another such program, on which the nodes restart during the load. Not for `simulate`. */
  readonly upgradeTo?: string;
  /** The isolation level of the transactions of a SQL database: `repeatable-read`. */
  readonly isolation?: string;
  readonly nodeArg?: string | readonly string[];
  /** Stops after this many runs that did not pass; `simulate` counts violations, and stops at the first by default. */
  readonly bail?: boolean | number;
  /** Runs all seeds, even after a violation. The default of `run`. */
  readonly keepGoing?: boolean;
  readonly grep?: string;
  readonly grepInvert?: string;
  /** Runs only one of several parts of the runs: `2/5`. */
  readonly shard?: string;
  /** Folder for runs and their reports. Default: `results`. */
  readonly results?: string;
  /**
   * Ends the runs cleanly. The promise is then rejected with the signal's reason, unless a violation was already proven. Vitest gives each
   * test a signal that is aborted when the test times out.
   */
  readonly signal?: AbortSignal;
}

export interface RunOptions extends CommonOptions {
  /**
   * `local`: real processes, the default. `namespaces`: real processes with an IP address each, the default of a system that declares its
   * `ports`. `simulated`: virtual time, for systems that can be simulated. It overrides the suite's `world`.
   */
  readonly world?: WorldName;
  /** Tests the running cluster that this YAML file describes, instead of starting one. */
  readonly attach?: string;
  /** Environment variables for the nodes' processes. Their values are never stored, and are masked in logs and reports. */
  readonly env?: Readonly<Record<string, string>>;
  readonly stopOnViolation?: boolean;
  readonly lastFailed?: boolean;
  readonly repeat?: number;
  readonly updateBaseline?: boolean;
  /** Runs on real processes at one time. `auto`: as many as the machine has room for. Default: 1. */
  readonly jobs?: number | 'auto';
  /** Runs new seeds until this time is over: `10m`, or a number of seconds. */
  readonly budget?: string | number;
}

export interface SimulateOptions extends CommonOptions {
  /** Worker threads. Default: one for each core. */
  readonly jobs?: number | 'auto';
  /** Simulate new seeds until this time is over, like `10m`. */
  readonly budget?: string;
}

type SystemOption = 'system' | 'binary' | 'isolation' | 'workload' | 'nodes' | 'concurrency' | 'rate' | 'timeLimit' | 'bug' | 'nodeArg';

/** Either `run` and `check`, or `system`. Commands are for `sh`, with `{dir}` for the data folder. */
export interface CrashOptions extends Pick<CommonOptions, SystemOption | 'known' | 'shard' | 'results' | 'signal'> {
  /** Prints a line after each step that it believes durable. */
  readonly run?: string;
  /** Gets the lines printed before the crash on standard input, and exits with 0 if all is well. */
  readonly check?: string;
  /** Prepares the folder; its result is durable. */
  readonly setUp?: string;
  /** Default: `kill` and `power-cut`. */
  readonly nemesis?: CrashKind | readonly CrashKind[];
  readonly fileSystem?: 'default' | 'ext4' | 'posix';
  /** No trial begins after this time: `5m`, or a number of seconds. Default: `90s`. */
  readonly budget?: string | number;
  /** The time that a check may take. */
  readonly timeout?: string | number;
  readonly seed?: number;
  /** Default: `auto`. */
  readonly jobs?: number | 'auto';
}

/** Crashes a program at every file operation, like `faultline crash`. The findings and the coverage are in `runs[0].crash`. */
export async function crash(options: CrashOptions): Promise<Result> {
  const summary = await runProgram('crash', options);
  const [search] = summary.runs;
  if (search === undefined || summary.outcome === 'pass') return withProblem(summary);
  return { ...summary, problem: formatCrashSearch(search, String, { color: false }).trimEnd() };
}

/** Starts real processes, applies load and faults, and checks what clients saw, like `faultline run`. Several calls may run at once. */
export async function run(options: RunOptions = {}): Promise<Result> {
  return withProblem(await runProgram('run', options));
}

/** Runs many seeds in the simulated world, on all cores, like `faultline sim`. Only for systems that can be simulated. */
export async function simulate(options: SimulateOptions = {}): Promise<Result> {
  return withProblem(await runProgram('sim', options));
}

function withProblem(summary: CampaignSummary): Result {
  if (summary.outcome === 'pass') return { ...summary, problem: undefined };
  const document = { summary, suite: '', startedAt: new Date(), reasons: summary.reasons ?? [] };
  return { ...summary, problem: formatRuns(document, { color: false }).trimEnd() };
}
