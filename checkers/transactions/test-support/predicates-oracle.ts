/**
 * Levels with predicates by their definitions, without graphs: tries every set of committed transactions, every order of them, and every
 * set of earlier ones that each may see. It shares no code with the checker.
 */
import type { ConsistencyLevel } from '../../../src/core/index.ts';
import type { TransactionEvent } from '../history.ts';
import type { Draw } from './histories.ts';

type Predicate = true | ['=', number] | ['mod', number, number];
type Rows = Record<string, number>;
type Step = ['insert' | 'w', string, number] | ['delete', string, null] | ['r', string, number | null] | ['rp', Predicate, Rows | null];

interface Transaction {
  process: number;
  outcome: 'ok' | 'fail' | 'info';
  invoke: number;
  complete: number;
  steps: Step[];
}

export interface Example {
  readonly initial: Rows;
  readonly transactions: readonly Transaction[];
}

export const oracleLevels = [
  'read-committed',
  'repeatable-read',
  'parallel-snapshot-isolation',
  'snapshot-isolation',
  'strong-session-snapshot-isolation',
  'serializable',
  'strict-serializable',
] as const satisfies readonly ConsistencyLevel[];
type Level = (typeof oracleLevels)[number];

const ROWS = ['x', 'y', 'z'];

const matches = (predicate: Predicate, value: number | null): boolean =>
  value !== null && (predicate === true || (predicate[0] === '=' ? value === predicate[1] : value % predicate[1] === predicate[2]));
const lastWrite = (steps: readonly Step[], row: string) => steps.findLast(([f, key]) => f !== 'r' && f !== 'rp' && key === row);
const endsBefore = (a: Transaction, b: Transaction): boolean => a.outcome === 'ok' && a.complete < b.invoke;

function valueAfter(initial: Rows, writers: readonly Pick<Transaction, 'steps'>[], row: string): number | null {
  const write = lastWrite(
    writers.flatMap(({ steps }) => steps),
    row,
  );
  return write === undefined ? (initial[row] ?? null) : (write[2] as number | null);
}

export function holdsByDefinition({ initial, transactions }: Example, level: Level): boolean {
  const possible = transactions.filter(({ outcome }) => outcome !== 'fail');
  // A delete that began after the only write of its row was acknowledged has found that row.
  const deletesAfter = (a: Transaction, b: Transaction): boolean =>
    ROWS.some((row) => {
      const isOnly = !(row in initial) && possible.filter(({ steps }) => lastWrite(steps, row)).length === 2;
      return isOnly && endsBefore(a, b) && (lastWrite(a.steps, row)?.[2] ?? null) !== null && lastWrite(b.steps, row)?.[0] === 'delete';
    });
  const mustSee = (a: Transaction, b: Transaction): boolean => {
    const isInSession = level === 'strong-session-snapshot-isolation' && a.process === b.process;
    return deletesAfter(a, b) || (endsBefore(a, b) && (level === 'strict-serializable' || isInSession));
  };
  const extend = (order: readonly Transaction[], seenBy: ReadonlyMap<Transaction, Transaction[]>, rest: readonly Transaction[]): boolean =>
    rest.every(({ outcome }) => outcome === 'info') ||
    rest.some((next) => {
      if (rest.some((other) => mustSee(other, next))) return false;
      const needed = order.filter(
        (each) => mustSee(each, next) || ROWS.some((row) => lastWrite(each.steps, row) && lastWrite(next.steps, row)),
      );
      const others = rest.filter((each) => each !== next);
      return viewsOf(level, order, seenBy).some(
        (view) =>
          needed.every((each) => view.includes(each)) &&
          explains(initial, next, view, level) &&
          extend([...order, next], new Map(seenBy).set(next, view), others),
      );
    });
  return extend([], new Map(), possible);
}

/** The sets of earlier transactions that the next one may see. */
function viewsOf(level: Level, order: readonly Transaction[], seenBy: ReadonlyMap<Transaction, Transaction[]>): Transaction[][] {
  if (!level.endsWith('snapshot-isolation')) return [[...order]];
  if (level !== 'parallel-snapshot-isolation') return Array.from({ length: order.length + 1 }, (_, length) => order.slice(0, length));
  const subsets = Array.from({ length: 2 ** order.length }, (_, bits) => order.filter((_, i) => bits & (1 << i)));
  return subsets.filter((view) => view.every((each) => seenBy.get(each)?.every((earlier) => view.includes(earlier))));
}

function explains(initial: Rows, { steps, outcome }: Transaction, view: readonly Transaction[], level: Level): boolean {
  return (
    outcome !== 'ok' ||
    steps.every((step, i) => {
      const mayBeStale = level === 'read-committed' || (level === 'repeatable-read' && step[0] === 'rp');
      const lengths = mayBeStale ? Array.from({ length: view.length + 1 }, (_, length) => length) : [view.length];
      const valuesOf = (row: string) =>
        lengths.map((length) => valueAfter(initial, [...view.slice(0, length), { steps: steps.slice(0, i) }], row));
      if (step[0] === 'r') return valuesOf(step[1]).includes(step[2]);
      if (step[0] !== 'rp') return true;
      return ROWS.every((row) => valuesOf(row).some((value) => (matches(step[1], value) ? value : undefined) === step[2]?.[row]));
    })
  );
}

/** Up to five transactions on three rows. They read from snapshots, from the latest state at each step, or from any set of transactions. */
export function randomExample(draw: Draw): Example {
  const pick = <Item>(items: readonly Item[]): Item => items[draw(items.length)] as Item;
  const counts: Rows = {};
  const freshValue = (row: string): number => {
    counts[row] = (counts[row] ?? draw(2)) + 1;
    return counts[row];
  };
  const initial = Object.fromEntries(ROWS.filter(() => draw(4) === 0).map((row) => [row, freshValue(row)]));
  const drawStep = (): Step => {
    const row = pick(ROWS);
    const f = pick(['rp', 'rp', 'rp', 'r', 'insert', 'insert', 'w', 'delete'] as const);
    if (f === 'rp') return [f, pick<Predicate>([true, true, ['=', 1 + draw(2)], ['mod', 2, draw(2)]]), null];
    return f === 'r' || f === 'delete' ? [f, row, null] : [f, row, freshValue(row)];
  };
  const transactions: Transaction[] = [];
  const carelessness = draw(4);
  const lastOfProcess = new Map<number, number>();
  for (let count = 2 + draw(4); transactions.length < count; ) {
    const process = draw(4);
    const invoke = Math.max(transactions.length * 2, (lastOfProcess.get(process) ?? 0) + 1, (transactions.at(-1)?.invoke ?? 0) + 0.1);
    const outcome = draw(6) > 0 ? 'ok' : draw(3) > 0 ? 'info' : 'fail';
    const steps = Array.from({ length: 1 + draw(3) }, drawStep);
    const applied = transactions.filter((each) => each.outcome === 'ok' || draw(each.outcome === 'info' ? 2 : 8) === 0);
    const drawView = () =>
      carelessness === 3 ? applied.filter(() => draw(2) === 0) : applied.slice(0, Math.max(0, applied.length - draw(3)));
    const snapshot = drawView();
    for (const [i, step] of steps.entries()) {
      const view = [...(carelessness === 2 ? drawView() : snapshot), { steps: steps.slice(0, i) }];
      const rows = ROWS.map((row) => [row, valueAfter(initial, view, row)] as const);
      if (step[0] === 'r') step[2] = valueAfter(initial, view, step[1]);
      if (step[0] === 'rp') step[2] = Object.fromEntries(rows.filter(([, value]) => matches(step[1], value))) as Rows;
    }
    const complete = invoke + 0.05 + draw(5) + transactions.length / 1000;
    lastOfProcess.set(process, complete);
    transactions.push({ process, outcome, invoke, complete, steps });
  }
  return { initial, transactions };
}

export function eventsOfExample({ initial, transactions }: Example): TransactionEvent[] {
  const timed = transactions.flatMap(({ process, outcome, invoke, complete, steps }) => {
    const invoked = steps.map(([f, key, value]) => [f, key, f === 'r' || f === 'rp' ? null : value]);
    return [
      { at: invoke, event: { process, type: 'invoke', f: 'txn', value: invoked } as const },
      { at: complete, event: { process, type: outcome, f: 'txn', value: outcome === 'ok' ? steps : invoked } },
    ];
  });
  const init = (['invoke', 'ok'] as const).map((type) => ({ process: 9, type, f: 'init', value: initial }));
  return [...init, ...timed.sort((a, b) => a.at - b.at).map(({ event }) => event)];
}
