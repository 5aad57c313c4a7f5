import { type CheckOptions, type CheckResult, check, type Evidence, explain, type Model, type PartitionResult } from 'porcupine-wasm';
import { evidenceAt } from 'porcupine-wasm/internal/reading';
import type { SmallestProof } from '../../src/core/index.ts';
import {
  type Anomaly,
  type AnomalyKind,
  anomalyKinds,
  type ClientEvent,
  defined,
  type Finding,
  type Json,
  type LinearizabilityEvidence,
  type OperationView,
  type WhyNot,
} from '../../src/core/index.ts';
import { anomalyOf, isAbout, showsFailedSwap } from './anomaly.ts';
import type { EventSource } from './event-source.ts';
import { resolveContradiction } from './event-source.ts';
import { explainKey } from './explain.ts';
import { isRegister, KeyOperations, NumberMap, never, positionsOfKeys } from './key-operations.ts';
import { findLostWrite, type LostWrite, missedBy, TEXT_OPERATIONS_MAX, ValueOrigins } from './lost-write.ts';
import { viewOperation } from './operation-view.ts';
import { writeToOtherKey } from './other-key.ts';
import { completeProof } from './proof.ts';

/** Maximum number of findings of one check; the reason says how many more keys are invalid. */
export const findingsLimit = 10;
/**
 * Maximum number of operations in all explained keys together, because explaining a long key takes longer than checking it. The worst key
 * is always explained.
 */
const EXPLAINED_OPERATIONS_MAX = 30_000;
/**
 * Limits for explaining a key by a later answer than the first wrong one: operations in a search (for a longer key only the relevant ones
 * are searched), configurations of a search, searches for each key, and number of keys, the worst first.
 */
const SEARCHED_AGAIN_MAX = 100_000;
const SEARCHED_AGAIN_CONFIGURATIONS = 20_000;
const SEARCHED_AGAIN_TIMES = 10;
const SEARCHED_AGAIN_KEYS = 3;

/** An invalid key, and for a register the worst error in its whole history. */
export interface ExaminedKey {
  readonly part: PartitionResult;
  /** Undefined for a model whose keys are not registers. */
  readonly register?: {
    readonly operations: KeyOperations;
    readonly origins: ValueOrigins;
    readonly lost: LostWrite | undefined;
    /** The answer that shows the worst error, if it may differ from the first wrong answer. */
    readonly worst: number | undefined;
  };
  readonly severity: number;
}

/**
 * The invalid keys that get a finding, the worst first. All invalid keys are examined, because a key with a lost write may come after many
 * with stale reads.
 */
export function worstKeys(model: Model, { partitions }: CheckResult, source: EventSource, keepsAll = false): ExaminedKey[] {
  // Of a history that was checked in batches, only some invalid keys have their evidence and their events.
  const invalid = partitions.filter((part) => part.verdict === 'invalid' && 'evidence' in part);
  if (!isRegister(model)) return invalid.slice(0, keepsAll ? undefined : findingsLimit).map((part) => ({ part, severity: 0 }));
  const positions = positionsOfKeys(
    source,
    invalid.map(({ key }) => key),
  );
  const nodes = source.answeringNodes();
  const worst: ExaminedKey[] = [];
  for (const part of invalid) {
    worst.push(examine(model, part, new KeyOperations(source, positions.get(part.key) ?? new Int32Array(0), model), nodes));
    // Only the worst keys are kept, because each needs as much memory as its operations.
    worst.sort((a, b) => a.severity - b.severity);
    if (keepsAll || worst.length <= findingsLimit) continue;
    // Each kind of anomaly keeps a place, and its earliest key, which is the nearest to the cause.
    const repeated = worst.findLast(({ severity }, i) => severity === worst[i - 1]?.severity);
    const sameKind = worst.filter(({ severity }) => severity === repeated?.severity);
    const latest = sameKind.reduce((a, b) => (firstWrongAnswer(a) > firstWrongAnswer(b) ? a : b));
    worst.splice(worst.indexOf(latest), 1);
  }
  let operations = 0;
  return worst.filter(({ part }, i) => {
    operations += part.operations;
    return keepsAll || i === 0 || operations <= EXPLAINED_OPERATIONS_MAX;
  });
}

function firstWrongAnswer({ part }: ExaminedKey): number {
  return part.evidence?.operation.complete ?? never;
}

function examine(model: Model, part: PartitionResult, operations: KeyOperations, nodes: ReadonlySet<string>): ExaminedKey {
  const origins = new ValueOrigins(operations, initialValue(model));
  const missing = findLostWrite(operations, origins, nodes);
  // A write that a failed cas has replaced is not lost: the error is that the cas took effect.
  const lost = missing !== undefined && showsFailedSwap(operations, origins, missing.witness) ? undefined : missing;
  const unwritten = lost === undefined ? (unwrittenAnswer(operations, origins) ?? failedSwapAnswer(operations, origins)) : undefined;
  const kind: AnomalyKind = lost !== undefined ? 'lost-write' : unwritten !== undefined ? 'out-of-nowhere' : 'stale-read';
  return { part, register: { operations, origins, lost, worst: lost?.answer ?? unwritten }, severity: anomalyKinds.indexOf(kind) };
}

function initialValue({ name, init }: Model): Json {
  return (name === 'versioned-register' && Array.isArray(init) ? init[1] : init) as Json;
}

/** The first read of a value that no write can have left by then. */
function unwrittenAnswer(operations: KeyOperations, { initial }: ValueOrigins): number | undefined {
  if (operations.hasAppends || operations.count > SEARCHED_AGAIN_MAX) return undefined;
  const calledAt = new NumberMap(operations.count, (each) => operations.written[each] as number);
  calledAt.set(initial, 0);
  for (let each = 0; each < operations.count; each += 1) {
    const value = operations.written[each] as number;
    if (operations.writes(each) && !operations.isFailed(each) && calledAt.get(value) === undefined)
      calledAt.set(value, operations.invoke(each));
  }
  for (let each = 0; each < operations.count; each += 1) {
    if (!operations.sees(each) || operations.valueOf(operations.seen[each] as number) === null) continue;
    if ((calledAt.get(operations.seen[each] as number) ?? never) > operations.complete(each)) return each;
  }
  return undefined;
}

/** The first answer with a text that only a failed compare-and-swap explains. */
function failedSwapAnswer(operations: KeyOperations, origins: ValueOrigins): number | undefined {
  if (!operations.hasAppends || operations.count > TEXT_OPERATIONS_MAX) return undefined;
  const all = Array.from({ length: operations.count }, (_, each) => each);
  const textOf = (value: number | undefined): string => String(operations.valueOf(value as number));
  const failed = all.filter((each) => operations.effect(each) === 'swap' && operations.isFailed(each));
  const proposed = failed.map((each) => textOf(operations.written[each]));
  // Few answers begin with a proposed text, and only these need the expensive test.
  const isCandidate = (each: number): boolean => proposed.some((text) => textOf(operations.seen[each]).startsWith(text));
  const answers = all.filter((each) => operations.sees(each)).sort((a, b) => operations.complete(a) - operations.complete(b));
  return answers.find((each) => isCandidate(each) && showsFailedSwap(operations, origins, each));
}

/** The facts about an invalid key, before they become a message. */
export interface ExplainedKey {
  readonly examined: ExaminedKey;
  readonly evidence: Evidence;
  /** Events of earlier reads that were left out so that the search finds the answer in the evidence. */
  readonly leftOut: ReadonlySet<number>;
}

/**
 * Explains why the key is invalid. The check names the first answer that no order explains. If a later answer shows a worse error, the key
 * is searched again without the wrong reads before it: leaving out reads keeps a valid history valid. `rank`: how many keys are worse.
 */
export function explainWorst(
  model: Model,
  examined: ExaminedKey,
  source: EventSource,
  { configurations = SEARCHED_AGAIN_CONFIGURATIONS, ...budgets }: CheckOptions,
  rank: number,
): ExplainedKey | undefined {
  const { evidence } = examined.part;
  if (evidence === undefined) return undefined;
  const first = { examined, evidence, leftOut: new Set<number>() };
  const { register } = examined;
  if (register?.worst === undefined || rank >= SEARCHED_AGAIN_KEYS) return first;
  const { operations, origins, lost, worst } = register;
  const showsWorst = (found: Evidence): boolean =>
    operations.at(found.operation.invoke) === worst || (lost !== undefined && isAbout(found, operations, origins, lost));
  const isLong = operations.count > SEARCHED_AGAIN_MAX;
  if (showsWorst(evidence) || (isLong && (operations.hasSwaps || operations.hasAppends))) return first;
  const isRelevant = (each: number): boolean => !isLong || concerns(operations, each, worst, lost);
  const isEarlierRead = (each: number): boolean => operations.complete(each) < operations.complete(worst) && isReadOnly(operations, each);
  const wrong = new Set<number>();
  for (let each = 0; each < operations.count; each += 1) {
    if (isEarlierRead(each) && isRelevant(each) && missedBy(operations, origins, each) !== undefined) wrong.add(each);
  }
  for (let search = 0; search < SEARCHED_AGAIN_TIMES; search += 1) {
    const found = searchWithout(wrong);
    if (found === undefined) break;
    if (showsWorst(found)) return { examined, evidence: found, leftOut: new Set([...wrong].flatMap(eventsOf)) };
    const next = operations.at(found.operation.invoke);
    if (!isEarlierRead(next)) break;
    wrong.add(next);
  }
  return first;

  function eventsOf(each: number): number[] {
    return [operations.invoke(each), operations.complete(each)].filter((event) => event !== never);
  }

  function searchWithout(leftOutReads: ReadonlySet<number>): Evidence | undefined {
    const positions: number[] = [];
    for (let each = 0; each < operations.count; each += 1) {
      if (isRelevant(each) && !leftOutReads.has(each)) positions.push(...eventsOf(each));
    }
    positions.sort((a, b) => a - b);
    const events = positions.map((position) => source.event(position));
    const limit = Math.min(configurations, SEARCHED_AGAIN_CONFIGURATIONS);
    const { evidence: found } = check(model, events, { ...budgets, configurations: limit }).partitions[0] ?? {};
    if (found === undefined) return undefined;
    // Without the writes of all other values, the possible values of the key are unknown.
    return evidenceAt(isLong ? { ...found, ...unknownStates } : found, (event) => positions[event] ?? event);
  }
}

const unknownStates = { order: [], orderOmitted: 0, states: [], statesOmitted: 0, statesComplete: false, open: [], openOmitted: 0 };

function isReadOnly(operations: KeyOperations, operation: number): boolean {
  return operations.sees(operation) && (operations.effect(operation) === 'read' || operations.isFailed(operation));
}

/**
 * Whether the operation reads or writes the value that was seen or the one that was lost. If operations only read and write values, leaving
 * out all operations on other values keeps a valid history valid.
 */
function concerns(operations: KeyOperations, operation: number, answer: number, lost: LostWrite | undefined): boolean {
  const values = [operations.seen[answer], lost === undefined ? undefined : operations.written[lost.missed]];
  return values.includes(operations.writes(operation) ? operations.written[operation] : operations.seen[operation]);
}

/**
 * Creates the finding for an invalid key. Its evidence is a `Contradiction`, the kind of anomaly, and, if it was searched, the smallest
 * history that is still impossible.
 */
export function asFinding(
  model: Model,
  { examined, evidence, leftOut }: ExplainedKey,
  source: EventSource,
  smallest: SmallestProof | undefined,
): Finding {
  const { part, register } = examined;
  const { key } = part;
  const contradiction = resolveContradiction(evidence, source);
  const ofKey: Anomaly =
    register === undefined
      ? { kind: 'unexplained', missed: null, wrote: null, witness: null }
      : anomalyOf(evidence, register.operations, register.origins, register.lost, (named) =>
          completeProof(model, source, register.operations, named),
        );
  const answeredAt = evidence.operation.complete ?? evidence.operation.invoke;
  const elsewhere = ofKey.kind === 'out-of-nowhere' ? writeToOtherKey(contradiction.operation, answeredAt, key, source) : undefined;
  const anomaly = { ...ofKey, ...defined({ elsewhere }) };
  const { whyNot, failedCas } = examineOperations(model, { examined, evidence, leftOut }, source);
  const { message, cited } = explainKey({
    model,
    key,
    contradiction,
    anomaly,
    register: register === undefined ? undefined : { ...register, answer: register.operations.at(evidence.operation.invoke) },
    source,
    failedCas,
    isReduced: leftOut.size > 0,
  });
  return {
    rule: 'not-linearizable',
    message,
    about,
    ...(key === '' ? {} : { key }),
    events: indexesOf(cited),
    evidence: {
      type: 'linearizability',
      ...contradiction,
      anomaly,
      whyNot,
      ...defined({ smallest }),
    } satisfies LinearizabilityEvidence,
  };
}

const about = {
  why: 'Every operation must seem to take effect at one moment between its call and its answer, as if a single client had sent all of them.',
};

function indexesOf(operations: readonly OperationView[]): number[] {
  const indexes = operations.flatMap(({ invoke, complete }) => (complete === null ? [invoke] : [invoke, complete]));
  return [...new Set(indexes)].sort((a, b) => a - b);
}

interface OperationDetails {
  readonly whyNot: WhyNot[];
  /** Failed compare-and-swaps that the contradiction relies on. */
  readonly failedCas: OperationView[];
}

function examineOperations(
  model: Model,
  { examined: { part, register }, evidence, leftOut }: ExplainedKey,
  source: EventSource,
): OperationDetails {
  const { operation, order, states, open, contradiction } = evidence;
  const changes = states.flatMap(({ lastChange }) => (lastChange === null ? [] : [lastChange]));
  const named = [operation, ...order, ...changes, ...open, ...(contradiction?.operations ?? [])];
  // `explain` reads all given events. The events in the evidence are enough, unless it must find out which failed swaps matter.
  const isPart = register === undefined || !register.operations.hasSwaps || register.operations.count > SEARCHED_AGAIN_MAX;
  const events = isPart
    ? named.flatMap(({ invoke, complete }) => (complete === null ? [invoke] : [invoke, complete]))
    : [...register.operations.invokes, ...register.operations.completes].filter((event) => event !== never && !leftOut.has(event));
  const positions = [...new Set(events)].sort((a, b) => a - b);
  const numbers = new Map(positions.map((position, number) => [position, number]));
  const local = { ...part, evidence: evidenceAt(evidence, (event) => numbers.get(event) ?? 0) };
  const history = positions.map((position) => source.event(position));
  const context = { model, history, ...(isPart ? { isPart } : {}) };
  const [explained] = explain({ verdict: 'invalid', partitions: [local] }, context).partitions;
  const whyNot = (explained?.candidates ?? []).slice(1).flatMap((candidate) => {
    if (candidate.next === 'ordered') return [];
    return [
      { invoke: history[candidate.invoke]?.index ?? candidate.invoke, next: candidate.next, state: (candidate.state ?? null) as Json },
    ];
  });
  const failedCas = (explained?.failedCas ?? []).map(({ invoke, complete }) =>
    viewOperation(history[invoke] as ClientEvent, complete === null ? undefined : history[complete]),
  );
  return { whyNot, failedCas };
}
