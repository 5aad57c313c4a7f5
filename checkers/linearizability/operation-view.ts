import { type CheckResult, type Model, minimize, type PartitionResult } from 'porcupine-wasm';
import type { OperationView, SmallestProof } from '../../src/core/index.ts';
import { type ClientEvent, defined, isJsonObject, type Json, type Plan, sameJson, worldNamed } from '../../src/core/index.ts';

export function viewOperation(invocation: ClientEvent, completion: ClientEvent | undefined): OperationView {
  const type = completion?.type;
  return {
    invoke: invocation.index,
    complete: completion?.index ?? null,
    process: invocation.process,
    node: completion?.node ?? invocation.node ?? null,
    f: invocation.f,
    input: invocation.value,
    output: completion?.value ?? null,
    ...(completion?.seen === undefined ? {} : { seen: completion.seen }),
    outcome: type === undefined || type === 'invoke' ? 'open' : type,
    fromNs: invocation.time,
    toNs: completion?.time ?? null,
  };
}

/** How messages name moments: by time or, if the history has no times, by the number of the event. */
export type Moment = 'time' | 'event' | Places;

/** Where the user finds an event, given its index: a line of a file, or a position in an array. */
export interface Places {
  readonly unit: string;
  of(index: number): number;
  /** The same by the event's position in its source, which needs no search. */
  at(position: number): number;
}

/** Longer values are shortened in messages; the history has the full value. */
const shownCharactersLimit = 60;

/** A sentence with the process, its operation and the answer, without the full stop. */
export function answer(operation: OperationView, moment: Moment, model: string): string {
  const { process, input, output, outcome, f } = operation;
  const when = `(${between(operation, moment)})`;
  const head = `Process ${process}${at(operation)}`;
  switch (f) {
    case 'get':
    case 'read':
      return `${head} read it ${when} and saw ${shown(output)}`;
    case 'append':
      if (model === 'log') return `${head} appended ${shown(input)} ${when}${describeAppendResult(operation)}`;
      return `${head} appended ${shown(input)} ${when} and was told that it succeeded, which is only possible on a string`;
    case 'cas': {
      const [expected, next] = Array.isArray(input) ? (input as readonly Json[]) : [];
      const request = `${head} asked to replace ${shown(expected ?? null)} by ${shown(next ?? null)} ${when} and was told that`;
      if (outcome === 'ok') return `${request} it succeeded, so the value was ${shown(expected ?? null)}`;
      const actual = operation.seen === undefined ? `was not ${shown(expected ?? null)}` : `was ${shown(operation.seen)}`;
      return `${request} it failed because the value ${actual}`;
    }
    case 'txn':
      return `${head} called ${shown(input)} ${when} and was answered ${shown(output)}`;
    case 'dequeue':
    case 'pop':
      return `${head} called ${f} ${when} and ${output === null ? 'was told that nothing was there' : `got ${shown(output)}`}`;
    case 'acquire':
      return `${head} called ${what(operation)} ${when} and was told that it succeeded${model === 'lease' ? `, with token ${shown(output)}` : ''}`;
    default:
      return `${head} called ${what(operation)} ${when} and ${sameJson(output, input) ? 'was told that it succeeded' : `got ${shown(output)}`}`;
  }
}

/** The offset of an appended entry, if the log returned one. */
function describeAppendResult({ input, output }: OperationView): string {
  const hasOffset = Array.isArray(output) && output.length === 2 && !sameJson(output, input);
  return hasOffset ? ` and was told that it is at offset ${shown(output[0] as Json)}` : ' and was told that it succeeded';
}

/** The state of the model as the subject of a sentence: `the queue can only have been ...`. */
export function modelStateNoun(model: string): string {
  switch (model) {
    case 'set':
    case 'log':
    case 'queue':
    case 'stack':
    case 'lease':
      return `the ${model}`;
    case 'priority-queue':
      return 'the queue';
    case 'counter':
      return 'the sum';
    case 'mutex':
      return 'the lock';
    case 'multi-register':
      return 'what the registers hold';
    default:
      return 'the value';
  }
}

/** A state as readable text. */
export function shownState(state: Json, model: string): string {
  if (model === 'mutex')
    return state === null
      ? 'free'
      : `held${isJsonObject(state) && state['holder'] !== null ? ` by ${shown(state['holder'] ?? null)}` : ''}`;
  if (model === 'versioned-register' && Array.isArray(state)) return `${shown(state[1] as Json)} at version ${shown(state[0] as Json)}`;
  if (model !== 'lease' || !isJsonObject(state)) return shown(state);
  const { token = null, isHeld, isExact } = state;
  if (token === null) return isHeld === true ? 'held' : 'never granted';
  return `${isHeld === true ? 'held' : 'free'}, with ${isExact === true ? '' : 'at least '}token ${shown(token)} granted last`;
}

/** The operation without its process: `put of 6`, `dequeue`. */
function what({ f, input }: OperationView): string {
  return input === null && !writesNull.has(f) ? f : `${f} of ${shown(input)}`;
}

/** Operations for which null is a value; for others null means that there is no argument. */
const writesNull: ReadonlySet<string> = new Set(['put', 'write', 'add', 'remove', 'append']);

/** An operation as the cause of something: `process 3's put of 6 at n1 (10.200 s to 10.300 s)`. */
export function named(operation: OperationView, moment: Moment): string {
  const { process, outcome } = operation;
  const unknown = outcome === 'info' || outcome === 'open' ? ', outcome unknown' : '';
  return `process ${process}'s ${what(operation)}${at(operation)} (${between(operation, moment)}${unknown})`;
}

/** A value as JSON, shortened if it is long. */
export function shown(value: Json): string {
  const text = JSON.stringify(value);
  return text.length <= shownCharactersLimit ? text : `${text.slice(0, shownCharactersLimit)}... (${text.length} characters)`;
}

function at({ node }: OperationView): string {
  return node === null ? '' : ` at ${node}`;
}

function between({ fromNs, toNs, invoke, complete, outcome }: OperationView, moment: Moment): string {
  const ended = outcome === 'ok' || outcome === 'fail';
  if (typeof moment === 'object') {
    const from = moment.of(invoke);
    const to = ended && complete !== null ? moment.of(complete) : undefined;
    if (to === undefined) return `from ${moment.unit} ${from}`;
    return from === to ? `${moment.unit} ${from}` : `${moment.unit}s ${from} and ${to}`;
  }
  if (moment === 'event') return ended && complete !== null ? `events ${invoke} and ${complete}` : `from event ${invoke}`;
  return ended && toNs !== null ? `${seconds(fromNs)} to ${seconds(toNs)}` : `from ${seconds(fromNs)}`;
}

function seconds(ns: number): string {
  return `${(ns / 1e9).toFixed(3)} s`;
}

/** How many findings get a smallest proof, and the time for each. It only improves the report, so the verdict must not wait longer. */
const MINIMIZED_MAX = 3;
const TIME_MS = 700;
/** In simulated runs the result must not depend on time, so only keys with at most this many operations are minimized: always fast. */
const UNTIMED_OPERATIONS_MAX = 40;

const FORGOTTEN_MAX = 20;

/** For the first invalid keys of a result, by key: a few operations that no order explains. `events` are the events that were checked. */
export function smallestProofs(model: Model, events: readonly ClientEvent[], result: CheckResult, plan?: Plan): Map<string, SmallestProof> {
  const invalid = result.partitions.filter(({ verdict }) => verdict === 'invalid');
  const minimized = worldNamed(plan?.world).deterministic
    ? invalid.filter(({ operations }) => operations <= UNTIMED_OPERATIONS_MAX)
    : invalid;
  return new Map(
    minimized.slice(0, MINIMIZED_MAX).flatMap((part) => {
      const proof = smallestProof(model, events, part, plan);
      return proof === undefined ? [] : [[part.key, proof] as const];
    }),
  );
}

function smallestProof(
  model: Model,
  events: readonly ClientEvent[],
  part: PartitionResult,
  plan: Plan | undefined,
): SmallestProof | undefined {
  const memoryBytes = plan?.limits.checkerMemoryBytes;
  const minimum = minimize(model, events, {
    result: { verdict: 'invalid', partitions: [part] },
    timeMs: worldNamed(plan?.world).deterministic ? Number.POSITIVE_INFINITY : TIME_MS,
    ...defined({ memoryBytes }),
  });
  if (minimum === undefined) return undefined;
  const { operations, originalOperations, forgotten, complete } = minimum;
  return {
    operations: operations.map((operation) => ({
      ...viewOperation(events[operation.invoke] as ClientEvent, operation.complete === null ? undefined : events[operation.complete]),
      weakened: operation.weakened,
    })),
    originalOperations,
    forgotten: forgotten.slice(0, FORGOTTEN_MAX),
    complete,
  };
}
