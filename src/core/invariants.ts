/** The invariants of an application as a plan stores them, and what a history holds about their queries. */
import { type Goal, goal } from './goal.ts';
import { isJsonObject, type Json } from './json.ts';
import type { HistoryEvent, NodeId } from './operation.ts';
import type { Ms } from './time.ts';

/** Ids are large, so that no other number in a row is taken for one. They fit a column of 32 bits. */
export const FIRST_ACTION_ID = 1_000_001;

/** A rule about the data of an application. The operations `f` of the history are its queries. */
export interface InvariantPlan {
  readonly name: string;
  readonly f: string;
  /** `always` and `eventually`: the query lists the rows that break the rule. `once`: it lists the ids of `action`, one for each effect. */
  readonly kind: 'once' | 'always' | 'eventually';
  readonly action?: string;
  /** How long after the faults the query may show the same missing ids or rows. */
  readonly withinMs: Ms;
  /** The user has declared that the query gives all rows, to every client. */
  readonly isWhole?: true;
}

/** The argument of a query while no call is open. During the load it is null. */
export type FinalQuery = {
  /** Set if the query is made to test the query itself. Such an answer proves no loss. */
  readonly control?: 'before-load' | 'before-faults' | 'after-faults' | 'after-restart';
  /** For a query that is made for each id: the ids that it covers. */
  readonly ids?: readonly number[];
  /** For how long earlier queries have shown no progress, and how many ids or rows were left then. */
  readonly waitedMs: Ms;
  readonly left?: number;
  /** How often any query of the run had seen progress by then. */
  readonly progress?: number;
};

/** `rows`: the first few of `count`, or for `once` all ids as text. */
export type QueryAnswer = {
  readonly count: number;
  readonly rows: readonly Json[];
  /** For a query that is made for each id: what it gave for an id that was never sent. */
  readonly control?: string;
  /** The answers only say whether an id has an effect, so they cannot show a duplicate. */
  readonly isUncounted?: true;
  /** The list from which `select` has picked the rows. */
  readonly unfiltered?: Listing;
  /** How the answer announces a further page. */
  readonly nextPage?: string;
  /** A database has answered the user's own statement, so nothing else has shortened the list. */
  readonly isOfDatabase?: true;
  /** A statement before the last result set gave a row, which was not checked. */
  readonly hasSetUp?: true;
  /** The answer has two readings with different verdicts. This is the end of a sentence about the query, which says how to settle it. */
  readonly doubt?: string;
};

/**
 * Whether the missing ids are the newest ones, as with effects that are still on their way. Calls overlap, so a few found ids may be newer.
 */
export function areNewest(missing: readonly number[], found: Iterable<Json>): boolean {
  const oldest = missing.reduce((least, id) => Math.min(least, id), Number.POSITIVE_INFINITY);
  return [...found].filter((id) => Number(id) > oldest).length <= missing.length * OVERTAKING_SHARE;
}

const OVERTAKING_SHARE = 0.2;

/** The list that a service gave for a query, before any filter. */
export type Listing = {
  readonly count: number;
  /** The values in it that may be ids of calls, as text. */
  readonly ids: readonly Json[];
};

/** Undefined if the answer is about single ids, or has only the rows that break a rule. */
export function listingOf({ kind }: Pick<InvariantPlan, 'kind'>, answer: QueryAnswer): Listing | undefined {
  if (answer.unfiltered !== undefined) return answer.unfiltered;
  return kind === 'once' && answer.control === undefined ? { count: answer.count, ids: answer.rows } : undefined;
}

/** How long a query waited for the effects of calls before the first fault. The event of the load phase has these as `controls`. */
export type EffectTime = {
  readonly f: string;
  readonly waitedMs: Ms;
  /** False if it waited in vain. */
  readonly isShown: boolean;
};

/** A link that carried work before the faults, and had fallen silent at the end. The event of the phase `stop` has these as `silentLinks`. */
export type SilentLink = {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly lastRequestAtMs: Ms;
};

/** The `data` of the checker of invariants: the operations of the queries whose lists have stopped growing, and may be pages. */
export type StoppedLists = { readonly stoppedLists: readonly string[] };

/**
 * After the final queries, a control may restart nodes to see whether a list can grow. Its phase event names them as `restarted`.
 * Undefined for any other event. Nothing that follows is held against the system.
 */
export function restartedByControl({ process, f, value }: HistoryEvent): NodeId[] | undefined {
  const restarted = process === 'nemesis' && f === 'phase' && isJsonObject(value) ? value['restarted'] : undefined;
  return Array.isArray(restarted) ? restarted.map(String) : undefined;
}

/** Queries bypass the faults of clients and are made when all is calm, so they say nothing about the load. */
export function isQuery(
  { hasGoals, workload }: { readonly hasGoals?: boolean; readonly workload: { readonly invariants?: readonly InvariantPlan[] } },
  f: string,
): boolean {
  return hasGoals === true && workload.invariants?.some((invariant) => invariant.f === f) === true;
}

export const STORED_DATA_GOAL_ID = 'stored-data';

/** The goal that stays open if an application has no invariant, so that each pass names this gap. Other systems do not have it. */
export function storedDataGoals({ invariants }: { readonly invariants?: readonly InvariantPlan[] }): Goal[] {
  if (invariants === undefined || invariants.length > 0) return [];
  const text = {
    id: STORED_DATA_GOAL_ID,
    what: 'an invariant checks the stored data',
    test: 'lost or duplicate effects (no invariant checks the stored data)',
    lack: 'the system has no invariant',
    advice: 'To check the stored data, add an invariant with `once` and a `query`',
    required: false,
    hasRemedy: true,
    isShared: true,
  } as const;
  return [goal(text, false)];
}
