/** Long histories of stores that keep a level, and short ones in which the order of many writes is open, with an oracle for the latter. */
import { addTo } from '../../../src/core/index.ts';
import type { Draw } from './histories.ts';
import type { Step, Transaction } from './oracle.ts';

export type Store = 'serializable' | 'snapshot-isolation' | 'parallel-snapshot-isolation' | 'cursor-stability';

export interface Shape {
  readonly count: number;
  readonly clients: number;
  readonly keys: number;
  readonly isList?: boolean;
}

interface Version {
  readonly value: number;
  /** The client that wrote it, and how many transactions that client had committed with it. */
  readonly client: number;
  readonly ordinal: number;
}

/** A transaction starts and commits at random moments between its events. Half of the writes are blind, and some outcomes are unknown. */
export function runStore(draw: Draw, store: Store, { count, clients, keys, isList = false }: Shape): Transaction[] {
  const versions = new Map<string, Version[]>();
  const committed: number[] = Array(clients).fill(0);
  /** For each client: how many transactions of each client its replica has. */
  const views = committed.map(() => [...committed]);
  const open = new Map<number, { transaction: Transaction; view?: readonly number[]; isDone?: boolean }>();
  const history: Transaction[] = [];
  let index = 0;
  let value = 0;
  const access = (): Step[] => {
    const key = `k${draw(keys)}`;
    const read: Step = ['r', key, null];
    const write: Step = [isList ? 'append' : 'w', key, ++value];
    return [[read], [read], [write], [read, write]][draw(4)] as Step[];
  };
  const commit = ({ process, steps }: Transaction, view: readonly number[]): boolean => {
    const sees = ({ client, ordinal }: Version): boolean => ordinal <= (view[client] as number);
    const writes = (key: string): boolean => steps.some(([f, other]) => f !== 'r' && other === key);
    if (steps.some(([, key]) => writes(key) && !(versions.get(key) ?? []).slice(-1).every(sees))) return false;
    const ordinal = ++(committed[process] as number);
    for (const step of steps) {
      const all = versions.get(step[1]) ?? [];
      versions.set(step[1], all);
      const latest = writes(step[1]) ? all.length : all.findLastIndex(sees) + 1;
      let length = store === 'cursor-stability' && !writes(step[1]) ? Math.max(0, latest - draw(4)) : latest;
      // Only the last write of a transaction to a key is visible to others.
      while (length < latest && all[length]?.client === all[length - 1]?.client && all[length]?.ordinal === all[length - 1]?.ordinal)
        length += 1;
      if (step[0] !== 'r') all.push({ value: step[2] as number, client: process, ordinal });
      else step[2] = isList ? all.slice(0, length).map((each) => each.value) : (all[length - 1]?.value ?? null);
    }
    views[process] = view.with(process, ordinal);
    return true;
  };
  while (history.length < count || open.size > 0) {
    const process = draw(clients);
    const running = open.get(process);
    if (running === undefined) {
      if (history.length === count) continue;
      const steps = Array.from({ length: 1 + draw(4) }, access).flat();
      const transaction: Transaction = { process, outcome: 'ok', invoke: index++, complete: -1, steps };
      history.push(transaction);
      open.set(process, { transaction });
    } else if (running.view === undefined) {
      const other = store === 'parallel-snapshot-isolation' ? (views[draw(clients)] as number[]) : committed;
      views[process] = running.view = other.map((seen, client) => Math.max(seen, views[process]?.[client] ?? 0));
    } else if (running.isDone === undefined) {
      running.isDone = true;
      if (!commit(running.transaction, store.includes('snapshot') ? running.view : [...committed])) running.transaction.outcome = 'fail';
    } else {
      if (draw(30) === 0) running.transaction.outcome = 'info';
      running.transaction.complete = index++;
      open.delete(process);
    }
  }
  return history;
}

/** Ten clients in turn, on 100 keys. A transaction without writes sees the store as it was up to `lag` commits ago. */
export function staleSnapshots(draw: Draw, count: number, lag: number): Transaction[] {
  const versions = new Map<string, { readonly commit: number; readonly value: number }[]>();
  let value = 0;
  return Array.from({ length: count }, (_, commit): Transaction => {
    const keys = [...new Set(Array.from({ length: 1 + draw(4) }, () => `k${draw(100)}`))];
    const writes = keys.map(() => draw(2) === 0);
    const snapshot = commit - (writes.includes(true) ? 0 : draw(lag + 1));
    const steps = keys.map((key, i): Step => {
      if (!writes[i]) return ['r', key, versions.get(key)?.findLast((version) => version.commit < snapshot)?.value ?? null];
      addTo(versions, key, { commit, value: ++value });
      return ['w', key, value];
    });
    return {
      process: commit % 10,
      outcome: 'ok',
      invoke: Math.max(commit, 2 * commit - 9),
      complete: Math.min(2 * commit + 10, count + commit),
      steps,
    };
  });
}

/** The same transactions as if each client's log followed that of the one before. */
export function concatenated(history: readonly Transaction[]): Transaction[] {
  return history.toSorted((a, b) => a.process - b.process).map((each, i) => ({ ...each, invoke: 2 * i, complete: 2 * i + 1 }));
}

/**
 * Concurrent transactions. Each of `keys` keys has two writers and a reader of each write, and each reader also sees the writers of other
 * keys, through keys of their own. So one order of two writes seldom has a cycle, but several together do.
 */
export function openChoices(draw: Draw, keys: number, linksPerReader: number): Transaction[] {
  const steps = Array.from({ length: 2 * keys }).flatMap((_, writer): Step[][] => {
    const others = Array.from({ length: linksPerReader }, () => draw(2 * keys)).filter((other) => other >> 1 !== writer >> 1);
    const version = [`k${writer >> 1}`, writer] as const;
    return [
      [
        ['w', ...version],
        ['w', `own${writer}`, 1],
      ],
      [['r', ...version], ...others.map((other): Step => ['r', `own${other}`, 1])],
    ];
  });
  return steps.map((each, i) => ({ process: i, outcome: 'ok', invoke: i, complete: steps.length + i, steps: each }));
}

/** For a history of `openChoices`: tries both orders of each key's writes. Every cycle alternates reads and anti-dependencies. */
export function hasAcyclicChoice(history: readonly Transaction[]): boolean {
  const seen = history
    .filter((_, i) => i % 2 === 1)
    .map(({ steps }, writer) => [writer, ...steps.slice(1).map(([, key]) => Number(key.slice('own'.length)))]);
  /** `first`: for the keys so far, the writer that comes first. Its reader precedes the other writer. */
  const extend = (first: readonly number[]): boolean => {
    const key = first.length - 1;
    const before = new Set(key < 0 ? [] : seen[first[key] as number]);
    for (const writer of before) if (first[writer >> 1] === (writer ^ 1)) for (const each of seen[writer ^ 1] ?? []) before.add(each);
    if (key >= 0 && before.has((first[key] as number) ^ 1)) return false;
    return 2 * first.length === seen.length || [0, 1].some((side) => extend([...first, 2 * first.length + side]));
  };
  return extend([]);
}
