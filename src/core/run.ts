import type { Advice, CheckerResult, Finding, Outcome, Verdict, Violated } from './checker.ts';
import type { UsedImage } from './container.ts';
import type { CrashResult } from './crash-search.ts';
import type { FailedNode } from './failed-node.ts';
import type { FaultReport } from './fault.ts';
import type { Downtime, GatedEntry, GateResult, RunFigures } from './gate.ts';
import type { Goal } from './goal.ts';
import type { CampaignFinding, DistinctFinding, KnownFinding } from './known.ts';
import type { ScenarioResult, ScenarioSelection } from './scenario-result.ts';
import type { FindingStory } from './story.ts';
import type { Ms } from './time.ts';
import type { Untested } from './untested.ts';
import type { WorldName } from './worlds.ts';

/** One run in the JSON document of `run`, `sim`, `check` of a run folder, and `merge`. */
export interface RunSummary {
  /** The folder of the run; absent if it has none. */
  readonly dir?: string;
  readonly seed: number;
  readonly outcome: Outcome;
  /** If the outcome is `broken`, how the harness failed; otherwise why the run ended early. */
  readonly reason?: string;
  readonly digest?: string;
  /** What the tested program says about its version, if the system knows how to ask. */
  readonly systemVersion?: string;
  readonly images?: readonly UsedImage[];
  /** By node: how often its program ended by itself, and `restart` started it again. */
  readonly restarts?: Readonly<Record<string, number>>;
  readonly checkers: Readonly<
    Record<string, { readonly verdict: Verdict; readonly reason?: string; readonly reasons?: readonly string[] }>
  >;
  readonly ops: { readonly ok: number; readonly fail: number; readonly info: number };
  readonly faults: readonly FaultReport[];
  /** What the run had to show, with the evidence. `sim` keeps only those that seeds meet for each other. */
  readonly goals?: readonly Goal[];
  /** `sim` leaves them out for a seed that passed. */
  readonly scenarios?: readonly ScenarioResult[];
  /** Only for a run of a single scenario. */
  readonly onlyScenario?: ScenarioSelection;
  /** The command that repeats the run. */
  readonly reproduce: string;
  /** For a violation. Absent in runs of earlier releases. */
  readonly nextSteps?: NextSteps;
  /** For people: a line for each remark. */
  readonly note?: string;
  /** The name of its plan, which is that of the suite's entry. */
  readonly plan?: string;
  /** In the time of the run's world. */
  readonly durationMs?: Ms;
  /** The result: a headline, and one or two sentences. */
  readonly headline?: string;
  readonly explanation?: string;
  /**
   * For a violation: the finding that the headline is about. `kind`: the anomaly, if the checker can determine it. `title`, `rank`
   * and `advice`: those of the rule. A broken rule of the nodes often has neither `kind` nor `anomaly`, so one of them comes from the most
   * severe finding that has it; `borrowed` then names that field.
   */
  readonly leading?: {
    readonly checker: string;
    readonly rule: string;
    readonly kind?: string;
    readonly anomaly?: string;
    readonly borrowed?: 'kind' | 'anomaly';
    readonly title?: string;
    readonly rank?: number;
    readonly advice?: Advice;
    readonly when?: Finding['when'];
    readonly scenarios?: Finding['scenarios'];
  };
  /** One for each class of findings that count or are known, the earliest first. Absent if there are none, and in runs of earlier releases. */
  readonly findings?: readonly DistinctFinding[];
  /** One for each `group` of its findings. In a campaign, only the run that shows a finding best has them. */
  readonly stories?: readonly FindingStory[];
  /** The entries of `known` that matched nothing. */
  readonly unmatched?: readonly KnownFinding[];
  /** Measurements for gates. Absent if the run did not come to its end; `sim` stores them only for a suite with a gate. */
  readonly figures?: RunFigures;
  /** For each `sometimes` assertion that the system declares or a node wrote: whether it was reached. Absent if there are none. */
  readonly sometimes?: Readonly<Record<string, boolean>>;
  /** The suite expects its violation. */
  readonly expected?: true;
  /** The suite expects a different violation of this run, so `known` does not apply. */
  readonly expectsOther?: true;
  /** The run has a folder, but its report was not written. */
  readonly noReport?: true;
  /** Inconclusive only because too little happened. */
  readonly vacuous?: true;
  /** The first few nodes that ended by themselves or never became ready, each with the last lines of its log. */
  readonly failedNodes?: readonly FailedNode[];
  /** Of `faultline crash`, whose search counts as one run. */
  readonly crash?: CrashResult;
}

/** The commands that narrow a violation down. They are run in the folder in which the run was started. */
export interface NextSteps {
  /** Runs each scenario of the first finding alone. Absent if the finding has no scenario, or if the run had only one. */
  readonly scenario?: string;
  /** Absent if the run has no folder, or is shrunk already. */
  readonly shrink?: string;
  /** The run's folder, as these commands name it. */
  readonly dir?: string;
}

/** `verdict.json`: the summary, and everything else that the report shows besides history and trace. */
export interface RunVerdict extends RunSummary {
  readonly format: 1;
  readonly plan: string;
  readonly build: string;
  /** ISO 8601. */
  readonly startedAt: string;
  /** In the time of the run's world: virtual where it was simulated. */
  readonly durationMs: number;
  /** How long a simulated run took in real time. */
  readonly wallMs?: number;
  readonly goals: readonly Goal[];
  readonly scenarios: readonly ScenarioResult[];
  /** Each checker's whole result, by name. */
  readonly results: Readonly<Record<string, CheckerResult>>;
  /** The stable code of the harness's failure. */
  readonly code?: string;
  /** Absent unless a run on real processes was starved. */
  readonly starvation?: Starvation;
  /** Absent unless the load was ended before its time. The final reads and checks still followed. */
  readonly loadEnd?: LoadEnd;
  /** Absent unless a simulated run was interrupted from outside, as by a signal. A replay ends at the same place. */
  readonly interruption?: Interruption;
  /** The run has passed, so its traces and events were removed: see `traces` of the plan. */
  readonly discarded?: true;
  /** The limits of the suite's gate that do not hold because of this run alone. */
  readonly missedLimits?: readonly GateResult[];
}

export interface LoadEnd {
  /** The index of the event in the history after which it was decided. */
  readonly event: number;
  readonly reason: string;
}

export type Interruption = LoadEnd;

/** How the machine kept a run from working. A part of the run has a clause if it was starved. */
export interface Starvation {
  /** Zero if the load never began. */
  readonly loadEndMs: number;
  readonly duringLoad?: string;
  readonly afterLoad?: string;
}

/** The one JSON document that `--reporter json` prints. */
export interface CampaignSummary {
  readonly outcome: Outcome;
  readonly exitCode: number;
  /** For a violation: whether a checker found a broken property, or only a limit of the gate is not met. */
  readonly violated?: Violated;
  /** If a limit is not met: which one, in a sentence. */
  readonly reason?: string;
  /** Other reasons why the campaign did not pass, besides its runs and limits, in sentences. */
  readonly reasons?: readonly string[];
  /** Of very many merged runs, only the first of each result are listed. Then `counts` has the number of all runs by outcome. */
  readonly runs: readonly RunSummary[];
  readonly counts?: Readonly<Record<Outcome | 'expected', number>> & { readonly skipped?: number };
  /** One for each class of findings in all runs, with those that are known or expected. Absent if there are none. */
  readonly findings?: readonly CampaignFinding[];
  /** The entries of `known` that matched nothing in any run. */
  readonly unmatched?: readonly KnownFinding[];
  /** For a pass: what no run has tested. */
  readonly notTested?: string;
  /** The same by remedy. */
  readonly untested?: readonly Untested[];
  /** The longest downtime of all runs that have figures, without entries that expect a violation. `run` is absent if there is only one. */
  readonly downtime?: Downtime & { readonly run?: RunName };
  /** The sum over the same runs. Absent if `downtime` is. */
  readonly unsentCount?: number;
  /** For merged shards: the commands that run what is missing. */
  readonly rerun?: readonly string[];
  /** For a suite: each limit, with the measured and the allowed value. */
  readonly gate?: readonly GateResult[];
  /** The `sometimes` assertions, the rarest first. Entries that expect a violation do not count. Absent if there are none. */
  readonly sometimes?: readonly SometimesCount[];
  /** For several runs: the goals of their services and links. Each has the evidence of the first run that met it. */
  readonly goals?: readonly Goal[];
  /** The shard that these runs belong to: `2/5`. */
  readonly shard?: string;
  /** If the options select a part of the suite or change it, these options: `--grep kv`. */
  readonly part?: string;
  /** For a campaign in the simulated world, over all its jobs. */
  readonly rates?: SimulationRates;
  /** Invalid usage or input, or the harness's failure in the first run that is `broken`. */
  readonly error?: { readonly code: string; readonly message: string; readonly at?: string };
}

/** A `sometimes` assertion, and the number of runs that reached it. */
export interface SometimesCount {
  readonly name: string;
  readonly runs: number;
}

/** Whether this can be the name of an `always` or `sometimes` assertion. */
export function isAssertionName(value: unknown): value is string {
  return typeof value === 'string' && value.length >= 1 && value.length <= 200;
}

/** How fast seeds were simulated; all rates are per second of real time. */
export interface SimulationRates {
  readonly eventsPerSecond: number;
  readonly simulatedSecondsPerSecond: number;
  readonly seedsPerSecond: number;
}

export const campaignFormat = 2;

/** One of several parts of a campaign's runs. `index` counts from 1. */
export interface Shard {
  readonly index: number;
  readonly count: number;
}

/** A planned run: the suite's entry, and the seed. */
export interface RunName {
  readonly plan: string;
  readonly seed: number;
}

/**
 * The file that a campaign writes next to its runs, so that shards can be merged and failed runs repeated. It is written before the first
 * run and kept up to date, so even if the harness is killed, the file shows which runs are missing.
 */
export interface CampaignRecord {
  readonly format: typeof campaignFormat;
  readonly build: string;
  /** The command that ran the campaign. `sim` decides about vacuous seeds over the whole campaign. */
  readonly kind: 'run' | 'sim';
  readonly suite: string;
  /** Absent in records of earlier builds, and in those of `sim`. */
  readonly world?: WorldName;
  /** ISO 8601. */
  readonly startedAt: string;
  readonly shard?: Shard;
  /** The options that selected a part of the suite: `--grep kv`. Absent: the whole suite. */
  readonly part?: string;
  /** The campaign ran what earlier campaigns had not run or not passed. It is an addition to them and never replaces them. */
  readonly continues?: true;
  /** A hash of the suite, as changed by the options, and of the build. It is the same for all campaigns that can continue each other. */
  readonly definition: string;
  /** A hash of the definition and of the selected runs. It is the same for all shards of one campaign. */
  readonly selection: string;
  readonly entries: readonly GatedEntry[];
  /** How many runs were planned for this shard. */
  readonly plannedCount: number;
  /** The planned runs that were not carried out; they prove nothing. */
  readonly left: readonly RunName[];
  /** Why runs are left, in a sentence; absent if none are. */
  readonly leftBecause?: string;
  /**
   * For a shard: the command that runs shards of this campaign again. Placeholders: `{shards}` stands for their numbers (`3,17-19`), `{missing}`
   * for how many these are, `{shard}` for a single number, `{count}` for the number of all shards, `{results}` for a results folder.
   */
  readonly rerun?: string;
  /** The command that runs the whole campaign again. Absent in records of earlier releases, and where the command of its run does that. */
  readonly command?: string;
  /** Folders of runs are relative to the results folder that contains this file. */
  readonly summary: CampaignSummary;
}

/** Whether the run was to test one scenario, which could not run or was not triggered. Its `pass` says nothing about that scenario. */
export function isSkipped({ outcome, onlyScenario, scenarios = [] }: Pick<RunSummary, 'outcome' | 'onlyScenario' | 'scenarios'>): boolean {
  if (outcome !== 'pass' || onlyScenario === undefined) return false;
  return !scenarios.some(({ state, didNotRecover }) => state === 'tested' || didNotRecover === true);
}

/** Whether a limit or an interrupt ended the run before it had found a violation. */
export function isCutShort({ outcome, reason }: Pick<RunSummary, 'outcome' | 'reason'>): boolean {
  return outcome === 'inconclusive' && reason !== undefined;
}
