/** What a run reports about each scenario. The terminal, the page and JUnit show it as a test case. */
import type { Span } from './spans.ts';

/**
 * - `tested`: it was triggered under load.
 * - `not-triggered`: it ran, but something that it waited for did not happen.
 * - `no-time`: the faults ended before it could run.
 * - `not-selected`: the options of the run leave it out.
 * - `unavailable`: the system, or the faults of the run, lack something that it needs.
 */
export type ScenarioState = 'tested' | 'not-triggered' | 'no-time' | 'not-selected' | 'unavailable';

/** One scenario at one place. A run of a single scenario has only the results of that scenario, and at least one. */
export interface ScenarioResult {
  readonly scenario: string;
  readonly description?: string;
  /** Absent if the scenario concerns the whole cluster, or has no place. */
  readonly place?: string;
  /** The name that selects the place in a plan, like `kill/api`. Absent if `place` is, and in runs of earlier releases. */
  readonly placeName?: string;
  readonly state: ScenarioState;
  /** The evidence if it was tested, and otherwise what was missing. A clause without a full stop. */
  readonly detail: string;
  /** What the user can change. Absent if it was tested. */
  readonly advice?: string;
  /** When it ran, with the checks after it, on the clock of the history. Empty if it never ran; other faults may still have tested it. */
  readonly spans: readonly Span[];
  /** What had to happen in a scenario whose steps have run. `lack`: what was missing, if no attempt has shown it. */
  readonly situation?: { readonly what: string; readonly isSeen: boolean; readonly lack?: string };
  /** For a scenario that aims at file operations: how many classes of them it has seen, how many of these a fault has met, and the faults that it has tried. */
  readonly points?: { readonly seen: number; readonly reached: number; readonly tried: readonly string[] };
  /** The system did not serve again after this scenario. */
  readonly didNotRecover?: true;
  /** Only with `didNotRecover`: a majority did not serve while the scenario waited for it. It may have served after the heal. */
  readonly hasFailedWait?: true;
}

/** The one scenario of a run. */
export interface ScenarioSelection {
  readonly name: string;
  /** True if the user has named it: the run is inconclusive unless it is triggered. False under `all`, where it is then skipped. */
  readonly isRequired: boolean;
}

/** Names a scenario, and perhaps one of its places. A shrunk plan runs a sequence of these. */
export interface ScenarioRef {
  readonly name: string;
  /** A `placeName`. Absent: each of its places. */
  readonly place?: string;
}
