/** The state of a run in progress. Every text in it is short, and has no control characters. */
export interface LiveState {
  readonly phase: string;
  /** Whether its plan has a majority phase. */
  readonly hasMajorityPhase: boolean;
  /** Checkers that report findings while the run is in progress. */
  readonly liveCheckers: readonly string[];
  readonly elapsedMs: number;
  /** Planned length of the load phase. Absent if the plan cannot be read. */
  readonly timeLimitMs?: number;
  /** Time since the load phase began. */
  readonly loadElapsedMs?: number;
  readonly okPerSecond: number;
  readonly ops: { readonly ok: number; readonly fail: number; readonly info: number };
  /** Number of operations without an answer so far. */
  readonly openCount: number;
  /** The faults that are active now. */
  readonly faults: readonly { readonly id: string; readonly kind: string; readonly target: string; readonly forMs: number }[];
  readonly endedFaultCount: number;
  /** The leader, such as `n2, term 3`. Undefined if there was none so far. Absent if the nodes report no roles. */
  readonly leader?: string | undefined;
  /** The first `LIVE_FINDINGS_MAX` findings. */
  readonly findings: readonly { readonly checker: string; readonly title: string; readonly message: string }[];
  readonly findingCount: number;
  /** Completed operations in each of the last seconds, oldest first. The last second is not over yet. */
  readonly rates: readonly { readonly ok: number; readonly fail: number; readonly info: number }[];
  /** Number of lines that could not be read. */
  readonly unreadableCount: number;
  /** Set when the run is over. `standing` is the run's outcome, or `unfinished` if it has no verdict. */
  readonly ended?: { readonly standing: string; readonly headline: string };
}

/** A live state as text, for the page and for its updates. So the browser formats no numbers. */
export interface LiveView {
  readonly phase: string;
  /** All phases of the run, in order. */
  readonly phases: readonly string[];
  /** Progress of the load phase, which is nearly all of a run: 0 to 1. */
  readonly progress: number;
  /** Texts by the `data-live` name of their element on the page. */
  readonly texts: Readonly<Record<string, string>>;
  readonly faults: readonly LiveItem[];
  readonly findings: readonly LiveItem[];
  readonly rates: LiveState['rates'];
  readonly ended?: { readonly standing: string; readonly headline: string };
}

export interface LiveItem {
  readonly title: string;
  readonly beside?: string;
  readonly pale: string;
  readonly below?: string;
}

/** The chart of rates shows this many seconds. */
export const RATE_SECONDS = 120;
/** Maximum number of findings in a live view. The report has the others. */
export const LIVE_FINDINGS_MAX = 20;
/** Maximum number of active faults in a live view. */
export const LIVE_FAULTS_MAX = 30;
