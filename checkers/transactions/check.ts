/** The check of a stored history: infers dependencies, finds anomalies, and says what they mean for the promised level and for the others. */
import { freeMemoryBytes } from 'porcupine-wasm/files';
import { type ConsistencyLevel, consistencyLevels, defined, type Verdict } from '../../src/core/index.ts';
import { Anomalies, type Anomaly, forbiddenBy, nameOfAnomaly, withoutRepetitions } from './anomalies.ts';
import type { Dependencies } from './causal-past.ts';
import { NONE } from './columns.ts';
import { findCycles } from './cycles.ts';
import { anomalyFinding, type Explaining, type Proof, type TransactionFinding } from './explain.ts';
import { addDependency, addTimeEdges, Graph, WR } from './graph.ts';
import type { TransactionHistory } from './history.ts';
import { implies, impliesAny, strongest, weakest } from './levels.ts';
import { addListDependencies } from './list-order.ts';
import { completeProof } from './proof.ts';
import { examineReads } from './reads.ts';
import { RegisterOrder } from './register-order.ts';
import { Decisions, isSearched, type Limit, type SearchLimits } from './search/index.ts';
import { checkVisibility } from './visibility.ts';
import { Words } from './words.ts';

/** What a history says about the levels. */
export type Isolation = {
  /** The promised level, which the verdict is about. */
  readonly consistency: ConsistencyLevel;
  /** The formal names of the anomalies that the promised level forbids, the worst first, and of those that it provably allows. */
  readonly anomalies: readonly string[];
  readonly allowed: readonly string[];
  /** The weakest levels that an anomaly refutes, and the strongest that none does. */
  readonly refuted: readonly ConsistencyLevel[];
  readonly notRefuted: readonly ConsistencyLevel[];
  /** Whether the promised level was proven or refuted. If not, `notes` says why. */
  readonly isComplete: boolean;
  readonly notes: readonly string[];
  /** If `valid` needed a search: the committed transactions, by the index of their invocation, in the order that it found and replayed. */
  readonly commitOrder?: readonly number[];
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
  readonly decisions: Decisions;
  /** Levels of visibility whose check ended at its bound. */
  readonly undecided: readonly ConsistencyLevel[];
}

export const BUDGET_MS = 60_000;
/** For each check of a proof by itself. It is counted in steps. */
const PROOF_MS = 100;
const MEMORY_BYTES = 2 ** 30;
/** Converts a time budget to steps, for results that must not depend on time. */
export const STEPS_PER_MS = 50_000;

export interface Manner {
  /** The budget counts steps, so that the result is the same on every machine. */
  readonly isDeterministic?: boolean;
  /** Nobody asks which other levels the history has. */
  readonly skipsOtherLevels?: true;
  readonly words?: Words;
  /** Anomalies that the caller has found by itself. */
  readonly known?: readonly Anomaly[];
  /** Gives an anomaly another rule. The promised level must forbid both rules or neither. */
  readonly rename?: (anomaly: Anomaly) => Anomaly;
}

export function infer(history: TransactionHistory, level: ConsistencyLevel, options: SearchOptions = {}, manner: Manner = {}): Inference {
  const { isDeterministic = false, skipsOtherLevels = false, words = new Words(history) } = manner;
  const limits = limitsOf(options, isDeterministic);
  const analysis = { history, words, anomalies: new Anomalies() };
  for (const anomaly of manner.known ?? []) analysis.anomalies.add(anomaly);
  const reads = examineReads(analysis);
  const stepCount = history.steps.key.length;
  const graph = new Graph(history.size, 2 * stepCount + 4 * history.size);
  const lists = history.model === 'list-append' ? addListDependencies(analysis, reads, graph) : undefined;
  const registers = history.model === 'rw-register' ? new RegisterOrder(analysis, reads) : undefined;
  registers?.addDependencies(graph);
  for (let read = 0; read < stepCount; read += 1)
    if (reads.source.get(read) !== NONE) addDependency(graph, history, WR, reads.source.get(read), read);
  addTimeEdges(graph, history, reads.isCommitted);

  const cycles = findCycles(graph, history, analysis.anomalies);
  const dependencies = { ...analysis, reads, graph, cycles, lists };
  const proven = consistencyLevels.filter((each) => isShownByLists(dependencies, each) && !analysis.anomalies.refutes(each));
  // An order that is found makes the checks of visibility unnecessary.
  let undecided: ConsistencyLevel[] | undefined;
  const checkVisibilityOnce = (): ConsistencyLevel[] => {
    undecided ??= checkVisibility(dependencies, level, (each) => decisions.isProven(each));
    return undecided;
  };
  const memoryBytes = Math.min(limits.memoryBytes, freeMemoryBytes());
  const decisions: Decisions = new Decisions(dependencies, { ...limits, memoryBytes }, proven, checkVisibilityOnce);
  if (isSearched(level)) decisions.decide(level);
  if (!skipsOtherLevels) decisions.survey();
  undecided = checkVisibilityOnce();
  if (manner.rename !== undefined) analysis.anomalies.rename(manner.rename);
  const forbidden = withoutRepetitions(analysis.anomalies.sorted().filter((anomaly) => impliesAny(level, forbiddenBy(anomaly))));
  return { ...dependencies, registers, level, options, forbidden, decisions, undecided };
}

function limitsOf({ budgetMs = BUDGET_MS, memoryBytes = MEMORY_BYTES }: SearchOptions, isDeterministic: boolean): SearchLimits {
  if (isDeterministic) return { steps: budgetMs * STEPS_PER_MS, memoryBytes };
  return { steps: Number.POSITIVE_INFINITY, deadline: performance.now() + budgetMs, memoryBytes };
}

/** Whether the cycles of lists decide a level that registers need a search for. Unread appends fit into any serial order. */
function isShownByLists({ lists, cycles }: Dependencies, level: ConsistencyLevel): boolean {
  if (lists === undefined) return false;
  if (implies(level, 'repeatable-read')) return true;
  return lists.unorderedKeys === 0 && implies(level, 'consistent-view') && (cycles.isSingleDecided || implies(level, 'snapshot-isolation'));
}

/** `isExamined`: whether the check can speak for a level that it has not refuted. */
export function conclude(inference: Inference, isExamined = (_level: ConsistencyLevel): boolean => true): TransactionCheck {
  const { history, anomalies, reads, level, forbidden, decisions, options } = inference;
  const namesOf = (found: readonly Anomaly[]): string[] => [...new Set(found.map(nameOfAnomaly))];
  const names = namesOf(forbidden);
  const refuted = consistencyLevels.filter((each) => anomalies.refutes(each));
  const notRefuted = strongest(consistencyLevels.filter((each) => !refuted.includes(each) && isExamined(each)));
  const gap = forbidden.length > 0 || decisions.limit === undefined ? undefined : describeGap(level, decisions.limit);
  // Where the order of writes is open, a cycle that the level allows may be part of one that it forbids.
  const knowsAllowed = !isSearched(level) || decisions.isProven(level) || isShownByLists(inference, level);
  const allowed = knowsAllowed ? anomalies.sorted().filter((anomaly) => !impliesAny(level, forbiddenBy(anomaly))) : [];
  const { invocation } = history.transactions;
  const commitOrder = decisions.commitOrder?.map((transaction) => history.events.index[invocation.get(transaction)] as number);
  const result = {
    consistency: level,
    anomalies: names,
    allowed: namesOf(withoutRepetitions(allowed)),
    refuted: weakest(refuted),
    notRefuted,
    isComplete: gap === undefined,
    notes: gap === undefined ? notesOf(inference, notRefuted) : [`Not proven: ${gap}.`],
    findings: forbidden.map((anomaly) => anomalyFinding(inference, anomaly, level, proofFor(inference, anomaly))),
    counts: { transactions: history.size, ...reads.counts },
  };
  if (forbidden.length > 0) return { verdict: 'invalid', reason: `not ${level}: ${names.join(', ')}`, ...result };
  if (reads.counts.reads === 0 || reads.counts.writes === 0) {
    const missing =
      reads.counts.reads === 0 ? 'no committed transaction read anything' : 'no transaction that may have committed wrote anything';
    return { verdict: 'unknown', reason: `${missing}, so there was nothing to check`, ...result, notRefuted: [], notes: [] };
  }
  if (gap === undefined || options.acceptUndecided === true) return { verdict: 'valid', ...result, ...defined({ commitOrder }) };
  const [flag, key] = decisions.limit === 'memory' ? ['--memory', 'checkerMemoryMiB'] : ['--budget', 'checkerBudget'];
  return {
    verdict: 'unknown',
    reason: `${gap}; raise ${flag} (in a suite, limits.${key}), or give a history file --accept-undecided`,
    ...result,
  };
}

/** The proof is one for the weakest level that the finding names, and so also for the promised one. */
export function proofFor(inference: Inference, anomaly: Anomaly): Proof {
  const level = forbiddenBy(anomaly).find((each) => implies(inference.level, each)) ?? inference.level;
  const isInvalid = (part: TransactionHistory): boolean =>
    infer(part, level, { budgetMs: PROOF_MS }, { isDeterministic: true }).forbidden.length > 0;
  return completeProof(inference, anomaly, isInvalid);
}

function describeGap(level: ConsistencyLevel, limit: Limit): string {
  const end = limit === 'memory' ? 'memory limit' : 'budget';
  return `no anomaly was found, but the search for an order of the writes that satisfies ${level} ended at its ${end}`;
}

/** Says which of the strongest levels that are not refuted are not proven either. */
function notesOf({ decisions, undecided }: Inference, notRefuted: readonly ConsistencyLevel[]): string[] {
  return notRefuted
    .filter((each) => !decisions.isProven(each) && (isSearched(each) || undecided.includes(each)))
    .map((each) => `The check of ${each} ended early; promise that level to complete it.`);
}

export function pickIsolationFields({
  consistency,
  anomalies,
  allowed,
  refuted,
  notRefuted,
  isComplete,
  notes,
  commitOrder,
}: Isolation): Isolation {
  return { consistency, anomalies, allowed, refuted, notRefuted, isComplete, notes, ...defined({ commitOrder }) };
}
