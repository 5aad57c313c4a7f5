import { defined, type Finding } from '../../core/index.ts';
import { wrongAnswerOf } from '../../findings/index.ts';
import { readable, readableJson } from '../words/index.ts';
import type { OperationRows } from './run.ts';

/**
 * The evidence of a linearizability finding, as rows of the report: the longest order that explains the key, and the operation that does
 * not fit.
 */
export interface Explanation {
  /** The operations that could be ordered, each with the state after it. */
  readonly order: readonly { readonly row: number; readonly state: string }[];
  /** Operations at the start of the order that the finding leaves out. */
  readonly omitted: number;
  /** The operation that fits nowhere into the order. */
  readonly stuck: number | undefined;
  /** Operations under way at that point, whether in the order or not. */
  readonly concurrent: readonly number[];
  /** Operations that could come before the stuck one but do not help; see the checker's `whyNot`. */
  readonly whyNot: readonly { readonly row: number; readonly next: 'impossible' | 'no-help'; readonly state: string }[];
  /** The smallest set of operations that is still impossible, and the size of the original set. */
  readonly smallest: SmallestProof | undefined;
  /** All states that are possible before the stuck operation; empty if some are unknown. */
  readonly states: readonly string[];
}

export interface SmallestProof {
  readonly rows: readonly number[];
  readonly of: number;
  /** True if no further operation could be left out; false if the search ran out of time. */
  readonly complete: boolean;
  /** Details of the operations, such as arguments and answers, that the proof ignores. */
  readonly forgotten: readonly string[];
}

/** Undefined if the evidence has no order of operations. Operations that the report has no row for are left out. */
export function readExplanation(run: OperationRows, finding: Finding): Explanation | undefined {
  const { search, smallest, events } = wrongAnswerOf(finding) ?? {};
  if (search === undefined) return undefined;
  const rowsOf = (...indexes: readonly number[]): number[] => indexes.flatMap((index) => run.rowOfEvent(index) ?? []);
  const rows = rowsOf(...(smallest?.events ?? []));
  return {
    order: search.order.flatMap(({ event, state }) =>
      rowsOf(event).map((row) => ({ row, state: state === undefined ? '' : readableJson(state) })),
    ),
    omitted: search.omitted,
    stuck: eventRow(run, events?.stuck),
    concurrent: rowsOf(...search.open),
    whyNot: search.whyNot.flatMap(({ invoke, next, state }) => rowsOf(invoke).map((row) => ({ row, next, state: readableJson(state) }))),
    smallest:
      smallest === undefined || rows.length === 0
        ? undefined
        : {
            rows,
            of: smallest.of ?? rows.length,
            complete: smallest.complete,
            forgotten: smallest.forgotten.map((text) => readable(text)),
          },
    states: search.states.map(readableJson),
  };
}

export function eventRow(run: OperationRows, event: number | undefined): number | undefined {
  return event === undefined ? undefined : run.rowOfEvent(event);
}

const ORDER_SHOWN_MAX = 9;
const OTHERS_SHOWN_MAX = 7;
const AROUND = 6;
/** A larger proof is not drawn at all. */
export const PROOF_ROWS_MAX = 12;

/** The few operations that explain a finding, in the order in which they are shown. */
export interface Scene {
  readonly rows: readonly SceneRow[];
  /** Operations of the order that come before the first one shown. */
  readonly before: number;
  /** Whether an order of some operations was found. */
  readonly ordered: boolean;
  /** Every state that is possible before the stuck operation, as far as the finding names them. */
  readonly states: readonly string[];
}

export interface SceneRow {
  readonly row: number;
  readonly part: 'placed' | 'stuck' | 'other';
  /** Position of the operation in the order, from 1. */
  readonly position?: number;
  /** The operations of the order between the row above and this one, and the state after them. */
  readonly skipped?: { readonly count: number; readonly state: string };
  /** The state after the operation. */
  readonly state?: string;
  /** The operation's role in the story. */
  readonly note?: string;
  /** A moment within the operation at which it may have taken effect; these moments follow the order. */
  readonly pointMs?: number;
}

/**
 * The fewest operations that prove the finding: those that are impossible together, and those that the story names. Sorted by call time.
 */
export function buildProofScene(run: OperationRows, finding: Finding, parts: ReadonlyMap<number, string>): Scene | undefined {
  const explanation = readExplanation(run, finding);
  if (explanation?.stuck === undefined) return undefined;
  const { stuck, smallest } = explanation;
  // A large proof explains nothing to a reader, so only the operations of the story are shown then.
  const few = smallest !== undefined && smallest.rows.length <= PROOF_ROWS_MAX ? smallest.rows : [];
  const rows = [...new Set([...few, ...parts.keys(), stuck])];
  if (rows.length < 2) return undefined;
  rows.sort((a, b) => run.startMs(a) - run.startMs(b));
  return {
    ordered: false,
    states: explanation.states,
    before: 0,
    rows: rows.map((row): SceneRow => {
      const note = parts.get(row);
      return { row, part: row === stuck ? 'stuck' : 'other', ...(note === undefined ? {} : { note }) };
    }),
  };
}

/** The last part of the longest possible order, and the operations that do not fit into it. */
export function sceneOf(run: OperationRows, finding: Finding): Scene | undefined {
  const explanation = readExplanation(run, finding);
  const named = new Set((finding.events ?? []).flatMap((index) => run.rowOfEvent(index) ?? []));
  if (explanation === undefined) {
    const rows = aroundNamed(run, finding, [...named]);
    return rows.length === 0
      ? undefined
      : { ordered: false, states: [], before: 0, rows: rows.map((row) => ({ row, part: named.has(row) ? 'stuck' : 'other' })) };
  }
  const { order, stuck } = explanation;
  const points = pointsOf(run, order);
  // The end of the order conflicts with the stuck operation, so it is shown; operations that the finding names are always kept.
  const first = order.length - ORDER_SHOWN_MAX;
  const placed: SceneRow[] = [];
  let skipped: SceneRow['skipped'];
  for (const [i, step] of order.entries()) {
    if (step.row !== stuck && (i >= first || named.has(step.row))) {
      placed.push({ ...step, part: 'placed', position: explanation.omitted + i + 1, pointMs: points[i] ?? 0, ...defined({ skipped }) });
      skipped = undefined;
    } else if (placed.length > 0) {
      skipped = { count: (skipped?.count ?? 0) + 1, state: step.state };
    }
  }
  const shown = new Set([...placed.map(({ row }) => row), ...(stuck === undefined ? [] : [stuck])]);
  const others = [...new Set([...explanation.concurrent, ...named])].filter((row) => !shown.has(row)).slice(-OTHERS_SHOWN_MAX);
  return {
    ordered: order.length > 0,
    states: explanation.states,
    before: (placed[0]?.position ?? explanation.omitted + 1) - 1,
    rows: [
      ...placed,
      ...(stuck === undefined ? [] : [{ row: stuck, part: 'stuck' } as const]),
      ...others.map((row) => ({ row, part: 'other' }) as const),
    ],
  };
}

/**
 * Moments that respect the order: each lies between the earliest that the operations before it allow and the latest that those after it
 * allow.
 */
function pointsOf(run: OperationRows, order: readonly { readonly row: number }[]): number[] {
  let lowMs = 0;
  const earliest = order.map(({ row }) => {
    lowMs = Math.max(lowMs, run.startMs(row));
    return lowMs;
  });
  let highMs = Number.POSITIVE_INFINITY;
  const latest = order.toReversed().map(({ row }) => {
    highMs = Math.min(highMs, run.endMs(row));
    return highMs;
  });
  return earliest.map((low, i) => low + Math.max(0, (latest[order.length - 1 - i] ?? low) - low) / 3);
}

/** Used if the checker gave no order: the operations that it named, and operations on the same key around them. */
function aroundNamed(run: OperationRows, { key }: Finding, named: readonly number[]): number[] {
  const { operations } = run.data;
  const middle = named.at(-1);
  if (middle === undefined) return [];
  const keyIndex = key === undefined ? undefined : operations.keys.indexOf(key);
  const same = (row: number) => keyIndex === undefined || keyIndex < 0 || operations.key[row] === keyIndex;
  const rows = new Set(named.slice(-ORDER_SHOWN_MAX));
  for (let row = middle - 1, found = 0; row >= 0 && found < AROUND; row -= 1) {
    if (!same(row)) continue;
    rows.add(row);
    found += 1;
  }
  for (let row = middle + 1, found = 0; row < operations.count && found < AROUND / 2; row += 1) {
    if (!same(row)) continue;
    rows.add(row);
    found += 1;
  }
  return [...rows].sort((a, b) => run.startMs(a) - run.startMs(b));
}

/** A state as shown under the diagram. */
export function stateText(state: string | undefined): string {
  return state === undefined || state === '' ? readableJson(null) : state;
}
