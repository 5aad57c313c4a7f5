/** The check of a stored history: infers dependencies, finds anomalies, and says what they mean for the promised level and for the others. */
import { type ConsistencyLevel, consistencyLevels, type Verdict } from '../../src/core/index.ts';
import { Anomalies, type Anomaly, forbiddenBy, nameOfAnomaly, withoutRepetitions } from './anomalies.ts';
import { NONE } from './columns.ts';
import { findCycles } from './cycles.ts';
import { type Explaining, findingOf, type TransactionFinding } from './explain.ts';
import { addDependency, addTimeEdges, Graph, WR } from './graph.ts';
import type { TransactionHistory } from './history.ts';
import { implies, impliesAny, strongest, weakest } from './levels.ts';
import { addListDependencies } from './list-order.ts';
import { examineReads } from './reads.ts';
import { RegisterOrder } from './register-order.ts';
import { checkVisibility, type Dependencies } from './visibility.ts';
import { Words } from './words.ts';

/** What a history says about the levels. */
export type Isolation = {
  /** The promised level, which the verdict is about. */
  readonly consistency: ConsistencyLevel;
  /** The formal names of the anomalies that the promised level forbids, the worst first, and of those that it allows. */
  readonly anomalies: readonly string[];
  readonly allowed: readonly string[];
  /** The weakest levels that an anomaly refutes, and the strongest that none does. */
  readonly refuted: readonly ConsistencyLevel[];
  readonly notRefuted: readonly ConsistencyLevel[];
  /** Whether `valid` proves that this history satisfies the promised level. If not, `notes` says why. */
  readonly isComplete: boolean;
  readonly notes: readonly string[];
};

export interface TransactionCheck extends Isolation {
  readonly verdict: Verdict;
  /** Absent if the verdict is `valid`. */
  readonly reason?: string;
  /** One for each forbidden anomaly, the worst first. */
  readonly findings: readonly TransactionFinding[];
  /** `committed` includes transactions of unknown outcome whose writes were read. `reads` and `writes` are steps. */
  readonly counts: Readonly<Record<'transactions' | 'committed' | 'reads' | 'writes', number>>;
}

/** The limits of the search for an order of the writes that reads leave open. */
export interface SearchOptions {
  /** Default: a minute. */
  readonly budgetMs?: number;
  /** Default: 1 GiB. */
  readonly memoryBytes?: number;
  /** A search that reaches a limit gives `valid` with `isComplete: false`, as in Elle, instead of `unknown`. */
  readonly acceptUndecided?: boolean;
}

export interface Inference extends Dependencies, Explaining {
  readonly level: ConsistencyLevel;
  readonly options: SearchOptions;
  /** The anomalies that the level forbids, the worst first. */
  readonly forbidden: readonly Anomaly[];
  /** Levels whose check ran out of its budget. */
  readonly undecided: readonly ConsistencyLevel[];
}

export function infer(history: TransactionHistory, level: ConsistencyLevel, options: SearchOptions = {}): Inference {
  const analysis = { history, words: new Words(history), anomalies: new Anomalies() };
  const reads = examineReads(analysis);
  const stepCount = history.steps.key.length;
  const graph = new Graph(history.size, 2 * stepCount + 4 * history.size);
  const lists = history.model === 'list-append' ? addListDependencies(analysis, reads, graph) : undefined;
  const registers = history.model === 'rw-register' ? new RegisterOrder(analysis, reads) : undefined;
  registers?.addDependencies(graph);
  for (let read = 0; read < stepCount; read += 1)
    if (reads.source.get(read) !== NONE) addDependency(graph, history, WR, reads.source.get(read), read);
  addTimeEdges(graph, history, reads.isCommitted);

  const allowsLongFork = implies(level, 'consistent-view') && !implies(level, 'snapshot-isolation');
  const cycles = findCycles(graph, history, analysis.anomalies, allowsLongFork);
  const dependencies = { ...analysis, reads, graph, cycles, lists };
  const undecided = [...checkVisibility(dependencies, level), ...(cycles.isSingleDecided ? [] : (['consistent-view'] as const))];
  const forbidden = withoutRepetitions(analysis.anomalies.sorted().filter((anomaly) => impliesAny(level, forbiddenBy(anomaly))));
  return { ...dependencies, registers, level, options, forbidden, undecided };
}

export function conclude(inference: Inference): TransactionCheck {
  const { history, anomalies, reads, level, forbidden } = inference;
  const namesOf = (found: readonly Anomaly[]): string[] => [...new Set(found.map(nameOfAnomaly))];
  const names = namesOf(forbidden);
  const refuted = consistencyLevels.filter((each) => anomalies.refutes(each));
  const notRefuted = strongest(consistencyLevels.filter((each) => !refuted.includes(each)));
  const gap = gapOf(inference, level);
  const result = {
    consistency: level,
    anomalies: names,
    allowed: namesOf(withoutRepetitions(anomalies.sorted().filter((anomaly) => !impliesAny(level, forbiddenBy(anomaly))))),
    refuted: weakest(refuted),
    notRefuted,
    isComplete: gap === undefined,
    notes: notesOf(inference, notRefuted),
    findings: forbidden.map((anomaly) => findingOf(inference, anomaly, level)),
    counts: { transactions: history.size, ...reads.counts },
  };
  if (forbidden.length > 0) return { verdict: 'invalid', reason: `not ${level}: ${names.join(', ')}`, ...result };
  if (reads.counts.reads > 0 && reads.counts.writes > 0) return { verdict: 'valid', ...result };
  const missing =
    reads.counts.reads === 0 ? 'no committed transaction read anything' : 'no transaction that may have committed wrote anything';
  return { verdict: 'unknown', reason: `${missing}, so there was nothing to check`, ...result, notRefuted: [], notes: [] };
}

/** What is incomplete about the promised level, unless that is refuted, and about the strongest levels that are not refuted. */
function notesOf(inference: Inference, notRefuted: readonly ConsistencyLevel[]): string[] {
  const { anomalies, level, undecided } = inference;
  const levels = anomalies.refutes(level) ? notRefuted : [level, ...notRefuted];
  const skipped = undecided.filter((each) => !anomalies.refutes(each) && !implies(level, each));
  return [
    ...new Set(levels.flatMap((each) => gapOf(inference, each) ?? [])),
    ...skipped.map((each) => `The check of ${each} ended early, because the history is long; promise that level to complete it.`),
  ];
}

/** Why the history may violate the level although no anomaly was found; undefined if it cannot. */
function gapOf({ lists }: Inference, level: ConsistencyLevel): string | undefined {
  if (level === 'cursor-stability' || level === 'update-atomic')
    return 'The check of cursor-stability and update-atomic is incomplete: it finds a lost update only if both transactions read the key first.';
  if (!impliesAny(level, ['consistent-view', 'repeatable-read'])) return undefined;
  if (lists === undefined)
    return 'The check of registers is incomplete above causal consistency: reads show only a part of the order of writes. Lists show all of it.';
  if (lists.unorderedKeys === 0 || implies(level, 'repeatable-read')) return undefined;
  const keys = lists.unorderedKeys === 1 ? 'one key' : `${lists.unorderedKeys} keys`;
  return `The check of snapshots is incomplete: the last appends to ${keys} were never read, so their order is unknown. Read every key at the end.`;
}

export function isolationOf({ consistency, anomalies, allowed, refuted, notRefuted, isComplete, notes }: Isolation): Isolation {
  return { consistency, anomalies, allowed, refuted, notRefuted, isComplete, notes };
}
