/** Small random histories of a careless database, and the comparison of the checker with the oracle on one of them. */
import { type ConsistencyLevel, consistencyLevels, type DependencyView, type TransactionsEvidence } from '../../../src/core/index.ts';
import { conclude, infer } from '../check.ts';
import { type TransactionEvent, TransactionHistory, type TransactionModel } from '../history.ts';
import { impliesAny } from '../levels.ts';
import { inRealTime, inSession, levelsThatHold, type Step, type Transaction, valuesIn } from './oracle.ts';

/** A number from 0 to `bound - 1`. */
export type Draw = (bound: number) => number;

export function drawsOf(seed: number): Draw {
  let state = Math.imul(seed, 0x2c1b3c6d) | 0;
  return (bound) => {
    state = (state + 0x9e3779b9) | 0;
    const mixed = Math.imul(state ^ (state >>> 16), 0x21f0aaad);
    const spread = Math.imul(mixed ^ (mixed >>> 15), 0x735a2d97);
    return ((spread ^ (spread >>> 15)) >>> 0) % bound;
  };
}

/** Up to six transactions. With `hasFinalRead`, the last of them reads every key as the database holds it. */
export function randomHistory(draw: Draw, isList: boolean, hasFinalRead: boolean): Transaction[] {
  const keys = ['x', 'y', 'z'].slice(0, 1 + draw(3));
  const count = 2 + draw(hasFinalRead ? 4 : 5);
  const stepsMax = 1 + draw(4);
  const history: Transaction[] = [];
  let value = 0;
  while (history.length < count) {
    const step = (): Step =>
      draw(2) === 0
        ? ['r', keys[draw(keys.length)] as string, null]
        : [isList ? 'append' : 'w', keys[draw(keys.length)] as string, ++value];
    const outcome = draw(6) > 0 ? 'ok' : draw(3) > 0 ? 'info' : 'fail';
    history.push({ process: 0, outcome, invoke: -1, complete: -1, steps: Array.from({ length: 1 + draw(stepsMax) }, step) });
  }
  schedule(draw, history);
  const lists = execute(draw, history, keys, isList);
  if (!hasFinalRead) return history;
  const steps = keys.map((key): Step => ['r', key, isList ? (lists[key] ?? []) : (lists[key]?.at(-1) ?? null)]);
  return [...history, { process: draw(3), outcome: 'ok', invoke: 2 * count, complete: 2 * count + 1, steps }];
}

/**
 * Up to seven transactions on up to four keys, of which every second write follows no read of its key. All commit, and none contradicts
 * itself, so the order of writes decides more often than in `randomHistory`.
 */
export function blindHistory(draw: Draw, isList: boolean): Transaction[] {
  const keys = ['x', 'y', 'z', 'u'].slice(0, 2 + draw(3));
  let value = 0;
  const history = Array.from({ length: 3 + draw(5) }, (): Transaction => {
    const own = [...keys];
    const steps = Array.from({ length: 1 + draw(Math.min(3, keys.length)) }).flatMap((): Step[] => {
      const [key] = own.splice(draw(own.length), 1) as [string];
      const read: Step = ['r', key, null];
      const write: Step = [isList ? 'append' : 'w', key, ++value];
      return [[read], [read], [write], [read, write]][draw(4)] as Step[];
    });
    return { process: 0, outcome: 'ok', invoke: -1, complete: -1, steps };
  });
  schedule(draw, history);
  const times = new Map(history.map((each) => [each, each.complete + draw(5)]));
  const order = history.toSorted((a, b) => (times.get(a) ?? 0) - (times.get(b) ?? 0));
  const readsPerKey = draw(3) === 0;
  for (const [position, { steps }] of order.entries()) {
    const lag = draw(4);
    for (const [i, step] of steps.entries()) {
      if (step[0] !== 'r') continue;
      // A stale read before a write is nearly always a plain lost update.
      const missed = steps[i + 1]?.[1] === step[1] && draw(4) > 0 ? 0 : readsPerKey ? draw(4) : lag;
      const visible = order.slice(0, Math.max(0, position - missed)).flatMap((each) => each.steps);
      const list = visible.filter(([f, key]) => f !== 'r' && key === step[1]).map(([, , written]) => written as number);
      step[2] = isList ? list : (list.at(-1) ?? null);
    }
  }
  return history;
}

/** Gives the transactions their clients and the indexes of their events. */
function schedule(draw: Draw, history: readonly Transaction[]): void {
  const open: (Transaction | undefined)[] = Array.from({ length: 1 + draw(5) });
  for (let index = 0, next = 0; index < 2 * history.length; ) {
    const process = draw(open.length);
    const running = open[process];
    const waiting = history[next];
    if (running !== undefined) running.complete = index++;
    else if (waiting !== undefined) {
      Object.assign(waiting, { process, invoke: index++ });
      next += 1;
    }
    open[process] = running === undefined ? waiting : undefined;
  }
}

/** Commits in about the order of completion. Each history has its own faults: old snapshots, partial ones, or outright corruption. */
function execute(draw: Draw, history: readonly Transaction[], keys: readonly string[], isList: boolean): Record<string, number[]> {
  const disorder = draw(3) * 6;
  const fault = draw(8);
  const times = new Map(history.map((each) => [each, each.complete + draw(1 + disorder)]));
  const order = [...history].sort((a, b) => (times.get(a) ?? 0) - (times.get(b) ?? 0));
  const applied = order.filter(({ outcome }) => outcome === 'ok' || draw(outcome === 'info' ? 2 : 6) === 0);
  const listOf = (key: string, writers: readonly Transaction[]) =>
    writers.flatMap(({ steps }) => steps.filter(([f, k]) => f !== 'r' && k === key).map(([, , value]) => value as number));
  const corrupt = (list: number[]): number[] => {
    if (fault !== 7 || draw(4) > 0) return list;
    const at = draw(list.length + 1);
    const other = draw(list.length + 1);
    const moved = draw(4) === 0 ? [1 + draw(8)] : list.splice(at, 1);
    if (draw(3) > 0) list.splice(other, 0, ...moved);
    return list;
  };
  for (const transaction of history.filter(({ outcome }) => outcome === 'ok')) {
    const before = applied.slice(0, applied.indexOf(transaction));
    const snapshot = before.slice(0, fault === 0 ? before.length : draw(before.length + 1));
    const chosen = before.filter(() => draw(2) === 0);
    for (const [i, step] of transaction.steps.entries()) {
      const [f, key] = step;
      if (f !== 'r') continue;
      const own = listOf(key, [{ ...transaction, steps: transaction.steps.slice(0, i) }]);
      const upToChosen = before.slice(0, before.findLastIndex((each) => chosen.includes(each) && listOf(key, [each]).length > 0) + 1);
      const anywhere = (fault === 6 ? applied : before).slice(0, draw(applied.length + 1));
      const visible = own.length > 0 && draw(8) > 0 ? before : fault < 3 ? snapshot : fault < 5 ? upToChosen : anywhere;
      const list = corrupt([...listOf(key, visible), ...own]);
      step[2] = isList ? list : (list.at(-1) ?? null);
    }
  }
  return Object.fromEntries(keys.map((key) => [key, corrupt(listOf(key, fault === 6 && key === 'y' ? [...applied].reverse() : applied))]));
}

export function eventsOf(history: readonly Transaction[]): TransactionEvent[] {
  const events: TransactionEvent[] = [];
  for (const { process, outcome, invoke, complete, steps } of history) {
    events[invoke] = { process, type: 'invoke', f: 'txn', value: steps.map(([f, key, value]) => [f, key, f === 'r' ? null : value]) };
    events[complete] = { process, type: outcome, f: 'txn', value: steps };
  }
  return events;
}

export function stored(events: readonly TransactionEvent[], model: TransactionModel): TransactionHistory {
  const history = new TransactionHistory(model);
  for (const event of events) history.add(event);
  return history;
}

export interface Comparison {
  /** Empty if the checker is right. */
  readonly mistakes: readonly string[];
  readonly anomalies: readonly string[];
  readonly holding: ReadonlySet<ConsistencyLevel>;
  readonly edgeCount: number;
  readonly caseCount: number;
}

/** Compares every level: each must be refuted or proven, as the oracle says. `promised`: the levels whose verdict is compared too. */
export function compareWithOracle(seed: number, model: TransactionModel, promised?: readonly ConsistencyLevel[]): Comparison {
  const isList = model === 'list-append';
  const draw = drawsOf(seed);
  const history = seed % 2 === 0 ? blindHistory(draw, isList) : randomHistory(draw, isList, draw(4) > 0);
  const holding = levelsThatHold(history, isList);
  const columns = stored(eventsOf(history), model);
  const strictest = conclude(infer(columns, 'strict-serializable'));
  // Elle's hierarchy allows diverging lists at read uncommitted, although the oracle finds no order for them.
  const isAllowed = (level: ConsistencyLevel): boolean =>
    holding.has(level) || (level.endsWith('uncommitted') && strictest.anomalies.includes('incompatible-order') && !isRefuted(level));
  const isRefuted = (level: ConsistencyLevel): boolean => impliesAny(level, strictest.refuted);
  const mistakes = [...strictest.notes];
  for (const level of consistencyLevels)
    if (isRefuted(level) === isAllowed(level)) mistakes.push(`${isRefuted(level) ? 'false' : 'missed'} anomaly at ${level}`);
  const evidence = strictest.findings.map((finding) => finding.evidence);
  for (const level of promised ?? [consistencyLevels[draw(consistencyLevels.length)] as ConsistencyLevel]) {
    const { verdict, counts, isComplete, findings } = conclude(infer(columns, level));
    const expected = !isAllowed(level) ? 'invalid' : counts.reads > 0 && counts.writes > 0 ? 'valid' : 'unknown';
    if (verdict !== expected || !isComplete) mistakes.push(`${verdict} at the promised ${level}`);
    mistakes.push(...findings.flatMap((finding) => flawsOf(finding.evidence, history, isList)));
  }
  mistakes.push(...evidence.flatMap((each) => flawsOf(each, history, isList)));
  return {
    mistakes: mistakes.map((mistake) => `${model}, seed ${seed}: ${mistake} in ${JSON.stringify(history)}`),
    anomalies: strictest.anomalies,
    holding,
    edgeCount: evidence.reduce((sum, { edges }) => sum + edges.length, 0),
    caseCount: evidence.reduce((sum, { cases = [] }) => sum + cases.length, 0),
  };
}

/** Verifies the transactions and edges of a finding against the history, and the name of a cycle against its edges. */
export function flawsOf(evidence: TransactionsEvidence, history: readonly Transaction[], isList: boolean): string[] {
  const { kind: name, transactions, edges, isCycle, cases = [] } = evidence;
  const shown = transactions.map(({ invoke }) => history.find((each) => each.invoke === invoke) as Transaction);
  const flaws = transactions.flatMap(({ steps, outcome }, i) => {
    const real = shown[i]?.steps.map(([f, key, value]) => [f, key, valuesIn(value)]);
    const isSame = JSON.stringify(steps.map(({ f, key, value }) => [f, key, valuesIn(value as Step[2])])) === JSON.stringify(real);
    return isSame && outcome === shown[i]?.outcome ? [] : [`${name} misquotes transaction ${i}`];
  });
  const checkEdges = (some: readonly DependencyView[], assumed: readonly Pair[], isClosed: boolean): void => {
    for (const [i, { kind, from, to, sentence }] of some.entries()) {
      const [a, b] = [shown[from.transaction], shown[to.transaction]] as [Transaction, Transaction];
      const ends = [
        [a, a.steps[from.step ?? -1]],
        [b, b.steps[to.step ?? -1]],
      ] as const;
      const isOfTime = kind === 'process' ? inSession : kind === 'realtime' ? inRealTime : undefined;
      const isTrue = isOfTime?.(a, b) ?? isDependency(kind, ...ends, { history, isList, assumed });
      const namesBoth = [from, to].every(({ transaction }) => new RegExp(`\\b${transactions[transaction]?.name}\\b`).test(sentence));
      const isInPlace = !isClosed || to.transaction === some[(i + 1) % some.length]?.from.transaction;
      if (!isTrue || !namesBoth || !isInPlace) flaws.push(`${name} has a false ${kind} edge: ${sentence}`);
    }
  };
  checkEdges(edges, [], isCycle);
  if (isCycle && edges.some(({ from }, i) => from.transaction !== i)) flaws.push(`${name} shows its transactions out of order`);
  if (isCycle && name.startsWith('G') && name !== nameOfCycle(edges)) flaws.push(`${name} is a ${nameOfCycle(edges)}`);
  for (const { label, earlier, later, edges: cycle } of cases) {
    const other = cases.find((each) => each.label === label.replace(/\d$/, (digit) => String(3 - Number(digit))));
    const isDivided = cases.some((each) => each.label === `${label}.1`);
    if (JSON.stringify([other?.later, other?.earlier]) !== JSON.stringify([earlier, later]) || isDivided === cycle.length > 0)
      flaws.push(`${name} leaves a gap at case ${label}`);
    const made = cases.filter((each) => label.startsWith(each.label));
    checkEdges(
      cycle,
      made.map((each) => [shown[each.earlier.transaction], shown[each.later.transaction]]),
      true,
    );
    const mildness = (text: string): number => ['G-single', 'G-nonadjacent', 'G2'].findIndex((start) => text.startsWith(start));
    if (mildness(nameOfCycle(cycle)) > Math.max(0, mildness(name))) flaws.push(`${name} has a ${nameOfCycle(cycle)} in case ${label}`);
  }
  return flaws;
}

/** The writes of the first transaction come before those of the second. */
type Pair = readonly [Transaction | undefined, Transaction | undefined];
type Context = { readonly history: readonly Transaction[]; readonly isList: boolean; readonly assumed: readonly Pair[] };
type End = readonly [Transaction, Step | undefined];

function isDependency(kind: string, [a, first]: End, [b, second]: End, { history, isList, assumed }: Context): boolean {
  if (a === b || first === undefined || second === undefined || first[1] !== second[1]) return false;
  if ([first, second].map(([f]) => (f === 'r' ? 'r' : 'w')).join('') !== kind) return false;
  const key = first[1];
  const earlier = valuesIn(first[2]);
  const later = valuesIn(second[2]);
  const from = earlier.at(-1) as number;
  const to = later.at(-1) as number;
  if (kind === 'wr') return later.includes(from);
  const readers = history.filter(({ outcome }) => outcome === 'ok');
  const readValues = ({ steps }: Transaction, of = key) =>
    steps.filter(([f, k]) => f === 'r' && k === of).map(([, , value]) => valuesIn(value));
  if (isList && kind === 'rw') return !earlier.includes(to);
  const writes = ({ steps }: Transaction, of: string, value: number) => steps.some(([f, k, v]) => f !== 'r' && k === of && v === value);
  const isListed = (of: string, x: number, y: number) =>
    readers.some((each) => readValues(each, of).some((list) => list.includes(x) && !list.slice(0, list.indexOf(x)).includes(y)));
  const follows = (x: Transaction, y: Transaction) =>
    inRealTime(x, y) ||
    x.steps.some(([f, k, v]) => {
      if (f === 'r') return false;
      const isOverwritten = y.steps.some(([g, l, w]) => g === 'append' && l === k && isListed(k, v as number, w as number));
      return (
        isOverwritten ||
        (y.outcome === 'ok' &&
          readValues(y, k)
            .flat()
            .includes(v as number))
      );
    });
  if (kind === 'rw' && earlier.length === 0) return true;
  const writer = history.find((each) => writes(each, key, from)) as Transaction;
  const after = new Set([writer]);
  for (const known of after) for (const each of history) if (follows(known, each)) after.add(each);
  if (after.has(b) || assumed.some(([x, y]) => x === writer && y === b)) return true;
  if (isList) return false;
  const touches = (transaction: Transaction, value: number) => transaction.steps.some(([, k, v]) => k === key && v === value);
  // One value was there before the other: in one transaction, or in one that had completed.
  if (kind === 'rw') return history.some((x) => touches(x, from) && history.some((y) => touches(y, to) && (x === y || inRealTime(x, y))));
  // A reader of the second write depends on the first writer.
  return readers.some((each) => after.has(each) && readValues(each).flat().includes(to));
}

function nameOfCycle(edges: readonly DependencyView[]): string {
  const kinds = edges.map(({ kind }) => kind);
  const count = kinds.filter((kind) => kind === 'rw').length;
  const isAdjacent = kinds.some((kind, i) => kind === 'rw' && kinds.at(i - 1) === 'rw');
  const base =
    count === 0 ? (kinds.includes('wr') ? 'G1c' : 'G0') : count === 1 ? 'G-single-item' : isAdjacent ? 'G2-item' : 'G-nonadjacent-item';
  // An anti-dependency of registers says in its sentence which order it needs.
  const needs = (kind: string, words: string) =>
    kinds.some((each) => each === kind) || edges.some(({ sentence }) => sentence.includes(words));
  return `${base}${needs('realtime', 'completed before') ? '-realtime' : needs('process', 'same client') ? '-process' : ''}`;
}
