import { canonical } from './canonical.ts';
import { type CheckContext, check, checkContext } from './check.ts';
import type { CheckResult, Evidence } from './evidence.ts';
import type { OperationReference } from './history.ts';
import { type Candidate, type HistoryEvent, partition } from './history.ts';
import type { Model } from './model.ts';

export interface ExplainedOperation extends OperationReference {
  readonly process: number | string;
  /** The operation as the model describes it: `put 4`, `read saw 3`. */
  readonly text: string;
}

/** An operation that is open at the event, or the one that the event completes, and why it cannot extend the order. */
export type ExplainedCandidate = ExplainedOperation &
  (
    | { readonly next: 'impossible'; readonly state: unknown }
    /** It is possible next and leaves `state`, but the operation of the event is impossible there too. */
    | { readonly next: 'no-help'; readonly state: unknown }
    /** It is in the order already. */
    | { readonly next: 'ordered' }
  );

export interface ExplainedPartition {
  readonly key: string;
  /** The first event that cannot be explained: the completion of `operation`. */
  readonly event: number;
  /** False if the budget was too small to find the first event: it may be an earlier one, and there is no order, state or candidate. */
  readonly isFirst: boolean;
  readonly operation: ExplainedOperation;
  /** The longest order of the operations before, with the state after each. */
  readonly order: readonly (ExplainedOperation & { readonly state: unknown })[];
  readonly orderOmitted: number;
  /** The states that are possible at the event, and the operation that left each; the list is complete if `statesComplete`. */
  readonly states: readonly { readonly state: unknown; readonly lastChange: ExplainedOperation | null }[];
  readonly statesOmitted: number;
  readonly statesComplete: boolean;
  /** `operation` first, then the other open operations. */
  readonly candidates: readonly ExplainedCandidate[];
  readonly candidatesOmitted: number;
  /** If the check found them: the few operations that contradict each other, whatever the others did. */
  readonly contradiction?: readonly ExplainedOperation[];
  /**
   * Failed compare-and-swaps that the explanation relies on: each counts as an answer that the value was not the expected one. Without
   * these answers, the events up to `event` have an order, as far as the budget allowed to check.
   */
  readonly failedCas: readonly ExplainedOperation[];
}

export interface Explanation {
  /** Every partition that is not linearizable. */
  readonly partitions: readonly ExplainedPartition[];
}

/** The result is a copy or comes from another process, so the caller must pass the model and the history. */
export class NoContextError extends Error {
  override readonly name: string = 'NoContextError';
  readonly code = 'no-context';
}

/** Explains an invalid result; other results have no explanation. A result returned by `check` itself holds its model and history. */
export function explain(result: CheckResult, context: CheckContext | undefined = checkContext(result)): Explanation {
  if (result.verdict !== 'invalid') return { partitions: [] };
  if (context === undefined) {
    throw new NoContextError('expected a result as check returned it, or the model and the history as a second argument; got a copy alone');
  }
  const candidates = new Map(partition(context.model, context.history).map((part) => [part.key, part.candidates]));
  return {
    partitions: result.partitions.flatMap(({ key, evidence }) =>
      evidence === undefined ? [] : [explainPartition(context, key, evidence, candidates.get(key) ?? [])],
    ),
  };
}

function explainPartition(context: CheckContext, key: string, evidence: Evidence, candidates: readonly Candidate[]): ExplainedPartition {
  const { model, history } = context;
  const known = new Map(candidates.map((candidate) => [candidate.invoke, candidate]));
  const explained = (reference: OperationReference): ExplainedOperation => explainOperation(model, history, known, reference);
  const last = evidence.order.at(-1)?.state ?? model.init;
  const contradiction = evidence.contradiction?.operations.map(explained);
  // If the event can be reached, at least one state is possible before it.
  const isFirst = evidence.states.length > 0;
  return {
    key,
    event: evidence.event,
    isFirst,
    operation: explained(evidence.operation),
    order: evidence.order.map((step) => ({ ...explained(step), state: step.state })),
    orderOmitted: evidence.orderOmitted,
    states: evidence.states.map(({ state, lastChange }) => ({ state, lastChange: lastChange === null ? null : explained(lastChange) })),
    statesOmitted: evidence.statesOmitted,
    statesComplete: evidence.statesComplete,
    candidates: !isFirst
      ? []
      : [
          { ...explained(evidence.operation), next: 'impossible', state: last },
          ...evidence.open.map((open): ExplainedCandidate => {
            if (open.ordered) return { ...explained(open), next: 'ordered' };
            const candidate = known.get(open.invoke);
            const state = candidate === undefined ? undefined : model.step(last, candidate.operation);
            return state === undefined
              ? { ...explained(open), next: 'impossible', state: last }
              : { ...explained(open), next: 'no-help', state };
          }),
        ],
    candidatesOmitted: isFirst ? evidence.openOmitted : evidence.open.length + evidence.openOmitted + 1,
    ...(contradiction === undefined ? {} : { contradiction }),
    failedCas: failedCasNeeded(context, evidence.event, candidates).map(({ invoke, complete = null, unknown }) =>
      explained({ invoke, complete, unknown }),
    ),
  };
}

function explainOperation(
  model: Model,
  history: readonly HistoryEvent[],
  known: ReadonlyMap<number, Candidate>,
  { invoke, complete, unknown }: OperationReference,
): ExplainedOperation {
  const operation = known.get(invoke)?.operation;
  const event = history[invoke];
  const plain = `${event?.f ?? ''} ${canonical(operation?.value ?? event?.value)}`;
  const text = operation === undefined ? plain : (model.describe?.(operation) ?? plain);
  return { invoke, complete, unknown, process: event?.process ?? '', text };
}

/** How a position in the history is named: `event 4`, or the line of a file. */
export type NameEvent = (event: number) => string;

/** Limits of the printed lists: longer ones show only their last or first items; the data has more. */
const orderShownLimit = 6;
const statesShownLimit = 4;
const candidatesShownLimit = 8;
const failedCasShownLimit = 4;

/** The explanation as lines of text, one list for each partition; indented lines are items of the line before them. */
export function describe(explanation: Explanation, name: NameEvent = (event) => `event ${event}`): string[][] {
  return explanation.partitions.map((part) => [
    headline(part, name),
    ...(part.isFirst ? [...orderLines(part, name), ...stateLines(part, name), ...candidateLines(part, name)] : [firstUnknown]),
    ...contradictionLines(part, name),
    ...failedCasLines(part, name),
  ]);
}

const firstUnknown = 'An earlier event may be the first that no order explains: the budget was too small to find out.';

function headline({ key, operation, event, isFirst }: ExplainedPartition, name: NameEvent): string {
  const what = key === '' ? 'The history' : `Key ${JSON.stringify(key)}`;
  if (!isFirst)
    return `${what} is not linearizable: no order explains all events up to ${name(event)}, the answer to ${named(operation, name)}.`;
  return `${what} is not linearizable: the events before ${name(event)} have an order, but no order explains ${named(operation, name)}.`;
}

function orderLines({ order, orderOmitted }: ExplainedPartition, name: NameEvent): string[] {
  if (order.length === 0) return [];
  const shown = order.slice(-orderShownLimit);
  const before = order.length + orderOmitted - shown.length;
  const start = before === 0 ? '' : `, without its first ${before} ${operations(before)}`;
  const steps = shown.map((step) => `${named(step, name)} leaves ${shortState(step.state)}`);
  return [`An order of the operations before it${start}:`, ...steps.map(item)];
}

function stateLines({ states, statesOmitted, statesComplete, operation }: ExplainedPartition, name: NameEvent): string[] {
  const when = `When process ${operation.process} is answered`;
  const shown = states.slice(0, statesShownLimit).map(({ state, lastChange }) => {
    return `${shortState(state)}, ${lastChange === null ? 'as at the start' : `left by ${named(lastChange, name)}`}`;
  });
  const more = states.length + statesOmitted - shown.length;
  const [only] = shown;
  if (statesComplete && more === 0 && shown.length === 1 && only !== undefined) return [`${when} the state can only be ${only}.`];
  const head = statesComplete
    ? `${when} the state can only be one of these:`
    : `${when} the state depends on the order; it can be, for example:`;
  return [head, ...shown.map(item), ...(more === 0 ? [] : [item(`or one of ${more} more`)])];
}

function candidateLines({ candidates, candidatesOmitted }: ExplainedPartition, name: NameEvent): string[] {
  const [failed, ...open] = candidates;
  if (failed === undefined) return [];
  const unordered = open.filter(({ next }) => next !== 'ordered');
  const shown = unordered.slice(0, candidatesShownLimit);
  const more = unordered.length - shown.length + candidatesOmitted;
  const lines = [failed, ...shown].map((candidate) => item(whyNot(candidate, failed, name)));
  const rest =
    more === 0
      ? []
      : [item(`${more} more ${more === 1 ? 'operation that was open does' : 'operations that were open do'} not help either`)];
  const head =
    unordered.length + candidatesOmitted === 0
      ? 'It cannot come next:'
      : 'It cannot come next, and no other open operation makes it possible:';
  return [head, ...lines, ...rest];
}

function whyNot(candidate: ExplainedCandidate, failed: ExplainedOperation, name: NameEvent): string {
  const what = named(candidate, name);
  switch (candidate.next) {
    case 'impossible':
      return `${what} cannot come next: the state is ${shortState(candidate.state)}`;
    case 'no-help':
      return `${what} could come next and leave ${shortState(candidate.state)}, where ${shortened(failed.text)} is impossible too`;
    case 'ordered':
      return `${what} is already in the order`;
    default:
      return candidate satisfies never;
  }
}

function contradictionLines({ contradiction }: ExplainedPartition, name: NameEvent): string[] {
  const [first, ...more] = [...(contradiction ?? [])].sort((a, b) => a.invoke - b.invoke);
  if (first === undefined) return [];
  if (more.length === 0) return [`It is impossible by itself, whatever the other operations did: ${named(first, name)}.`];
  return [
    'These operations contradict each other, whatever the others did:',
    ...[first, ...more].map((operation) => item(named(operation, name))),
  ];
}

function failedCasLines({ failedCas }: ExplainedPartition, name: NameEvent): string[] {
  if (failedCas.length === 0) return [];
  const shown = failedCas.slice(0, failedCasShownLimit).map((operation) => item(named(operation, name)));
  const more = failedCas.length - shown.length;
  const what = failedCas.length === 1 ? 'a failed compare-and-swap' : `${failedCas.length} failed compare-and-swaps`;
  return [
    `This relies on ${what}, taken as an answer that the value was not the expected one:`,
    ...shown,
    ...(more === 0 ? [] : [item(`and ${more} more`)]),
  ];
}

function named({ process, text, invoke, complete, unknown }: ExplainedOperation, name: NameEvent): string {
  const when = unknown || complete === null ? `from ${name(invoke)}, outcome unknown` : `${name(invoke)} to ${name(complete)}`;
  return `${shortened(text)} by process ${process} (${when})`;
}

function operations(count: number): string {
  return count === 1 ? 'operation' : 'operations';
}

function item(text: string): string {
  return `  ${text}`;
}

/** Maximum number of checks for one explanation. */
const checksLimit = 40;
/** Maximum number of operations in all these checks together; a long history gets fewer checks. */
const operationsLimit = 400_000;
/** For each check. Not a time limit, because a simulated run must have the same explanation on every machine. */
const configurationsLimit = 20_000;

/**
 * The failed compare-and-swaps without which the events up to `event` would have an order. If the limits end the search early, the result
 * also contains some that are not needed.
 */
function failedCasNeeded({ model, history, isPart }: CheckContext, event: number, candidates: readonly Candidate[]): Candidate[] {
  const isFailed = ({ operation, complete }: Candidate): boolean =>
    operation.outcome === 'fail' && complete !== undefined && complete <= event;
  const before = candidates.filter(({ invoke }) => invoke <= event);
  const failed = before.filter(isFailed);
  // With only a part of the history, nothing can be concluded about the rest.
  if (failed.length === 0 || isPart === true) return failed;
  const others = before.filter((candidate) => !isFailed(candidate));
  let checks = Math.min(checksLimit, Math.ceil(operationsLimit / before.length));
  const isInvalid = (kept: readonly Candidate[]): boolean => {
    checks -= 1;
    const options = { timeMs: Number.POSITIVE_INFINITY, configurations: configurationsLimit };
    return check(model, selectCandidateEvents(history, [...others, ...kept], event), options).verdict === 'invalid';
  };
  if (isInvalid([])) return [];
  let needed = failed;
  for (let size = Math.ceil(needed.length / 2); ; size = Math.ceil(size / 2)) {
    for (let from = 0; from < needed.length && checks > 0 && needed.length > 1; ) {
      const without = [...needed.slice(0, from), ...needed.slice(from + size)];
      if (without.length > 0 && isInvalid(without)) needed = without;
      else from += size;
    }
    if (size === 1 || checks <= 0) return needed;
  }
}

/** The events of these operations up to position `last`, each at its original position. */
function selectCandidateEvents(history: readonly HistoryEvent[], candidates: readonly Candidate[], last: number): HistoryEvent[] {
  const events: HistoryEvent[] = new Array(last + 1);
  for (const { invoke, complete } of candidates) {
    events[invoke] = history[invoke] as HistoryEvent;
    if (complete !== undefined && complete <= last) events[complete] = history[complete] as HistoryEvent;
  }
  return events;
}

/** Longer texts are shortened in the middle: two different texts mostly begin alike and differ at the end. */
const charactersLimit = 72;
const charactersOfStart = 24;

export function shortened(text: string): string {
  if (text.length <= charactersLimit) return text;
  const end = text.slice(text.length - (charactersLimit - charactersOfStart));
  return `${text.slice(0, charactersOfStart)} [...] ${end}`;
}

export function shortState(state: unknown): string {
  return shortened(canonical(state));
}
