import type { GateResult, GateState, Goal, Outcome, SometimesCount } from '../../core/index.ts';
import type { CampaignCoverage, LabeledCommand, OverviewRow, RunState, StateCounts, Step } from '../words/index.ts';

/**
 * Everything that the page of a campaign shows, as plain data. Texts may come from untrusted sources, so the page must pass them through
 * `readable`.
 */
export interface CampaignPage {
  readonly format: 1;
  readonly suite: string;
  /** ISO 8601. */
  readonly startedAt: string;
  /** `2/5`. */
  readonly shard?: string;
  /** The options that selected a part of the suite or changed it: `--grep stale`. */
  readonly part?: string;
  readonly outcome: Outcome;
  /** The outcome as a heading: `violation of a limit`. */
  readonly word: string;
  /** True if no checker found anything, but a limit of the gate does not hold. */
  readonly isLimit: boolean;
  readonly headline: string;
  /** The sentences below the headline. */
  readonly lede: readonly string[];
  /** Sentences about runs that are missing or could not be checked. */
  readonly missing: readonly string[];
  readonly overview: readonly OverviewRow[];
  readonly counts: StateCounts;
  readonly runCount: number;
  readonly gate: readonly GateResult[];
  /** Entries that are expected to show a violation. */
  readonly controls: readonly ControlRow[];
  readonly entries: readonly EntryRow[];
  readonly scenarios: readonly ScenarioRow[];
  readonly grids: readonly MatrixGrid[];
  readonly groups: readonly FindingGroup[];
  readonly coverage: CampaignCoverage;
  /** The rarest first. */
  readonly sometimes?: readonly SometimesCount[];
  readonly goals?: readonly Goal[];
  /** The worst first. */
  readonly rows: readonly RunRow[];
  /** Number of runs left out because of the page's limit. */
  readonly unlisted: number;
}

export interface ControlRow {
  readonly entry: string;
  readonly found: number;
  readonly ran: number;
  /** The expected and the actual result. */
  readonly sentence: string;
  /** `unmeasured`: none of the entry's runs took place. */
  readonly state: GateState;
}

/** The runs of an entry that has a single scenario. */
export interface ScenarioRow {
  readonly name: string;
  readonly description: string;
  readonly worst: RunRow;
  /** Number of runs with the state of `worst`. */
  readonly sameCount: number;
  readonly runCount: number;
}

export interface EntryRow {
  readonly name: string;
  /** Runs planned in this part of the campaign; undefined if the number is unknown. */
  readonly planned?: number;
  readonly ran: number;
  readonly counts: StateCounts;
  /** Number of the entry's limits that do not hold. */
  readonly failedLimits: number;
}

/**
 * The entries generated from one entry by a `matrix`: one column for each value of the last axis, one row for each combination of the
 * others.
 */
export interface MatrixGrid {
  readonly name: string;
  readonly columnKey: string;
  readonly columns: readonly string[];
  readonly rows: readonly { readonly name: string; readonly cells: readonly (EntryRow | null)[] }[];
}

/** Runs with the same result: forty seeds with one bug are one group. */
export interface FindingGroup {
  readonly state: RunState;
  readonly title: string;
  /** When the first run's finding happened: `at 5.58 s`. */
  readonly when?: string;
  /** The scenarios of that time. */
  readonly scenarios: readonly { readonly name: string; readonly description: string }[];
  /** The explanation of the first run. Empty for a wrong answer, which `steps` tell. */
  readonly example: string;
  /** In place of the steps of a wrong answer, if the run's folder was not read. It names processes, and not clients. */
  readonly checkerMessage?: string;
  /** What clients saw in the first run, as its own page tells it. */
  readonly steps: readonly Step[];
  /** The last lines of the nodes that failed in the first run. */
  readonly log: string;
  /** The other kinds of findings in these runs, each with the number of the runs that have it. */
  readonly later: readonly string[];
  readonly commands: readonly LabeledCommand[];
  readonly count: number;
  readonly first: RunRow;
  readonly entries: readonly string[];
}

export interface RunRow {
  readonly entry: string;
  readonly seed: number;
  /** Distinguishes several runs of the same seed: `, run 2 of 2`. */
  readonly repeat?: string;
  readonly state: RunState;
  /** The result of the run; empty for a pass. */
  readonly headline: string;
  readonly explanation?: string;
  readonly ops: readonly [ok: number, fail: number, info: number];
  /** Number of faults that took effect. */
  readonly faults: number;
  readonly durationMs?: number;
  /** Path of the run's own page, relative to this page. */
  readonly link?: string;
  readonly reproduce: string;
  /** Index into `groups`; -1 for a pass, or if the page does not show the group. */
  readonly group: number;
}
