import { isDeepStrictEqual } from 'node:util';
import type { Model } from 'porcupine-wasm';
import {
  type AttemptResult,
  type ClusterControl,
  type ClusterView,
  type CommonError,
  consistencyLevels,
  deliveries,
  type FaultRequest,
  type Json,
  majority,
  type NodeId,
  orUndefined,
  type SequentialModel,
  type ServiceFault,
  type System,
  type Timing,
  unansweredDequeues,
  type Workload,
} from '../core/index.ts';
import {
  expectOrNothing,
  expectThat,
  isJson,
  isPlainObject,
  isRequest,
  isThenable,
  moduleFailure,
  shown,
  Unexpected,
} from './check-definition.ts';

/**
 * A user's system whose functions either return a valid answer or throw an error that names the module and the function. This covers the
 * functions that are called before a run and by checkers; `guardSystem` covers those that are called during a run.
 */
export function withCheckedAnswers(system: System, from: string): System {
  const { timing, whoServes, tolerates, drawSettings, consistency, queue, workloads, faults } = system;
  function ask<T>(name: string, answer: () => T, isRight: (value: unknown) => boolean, expected: string): T {
    try {
      return expectThat(answer(), isRight, expected);
    } catch (error) {
      throw moduleFailure(from, name, error);
    }
  }
  return {
    ...system,
    ...(timing === undefined
      ? {}
      : {
          timing: (settings) =>
            ask(
              'timing',
              () => timing.call(system, settings),
              isTiming,
              'a number { roundMs } above 0 and { failoverMs: [shortest, longest] }',
            ),
        }),
    ...(whoServes === undefined || whoServes === majority
      ? {}
      : {
          whoServes: (view, settings) =>
            ask(
              'whoServes',
              () => whoServes.call(system, view, settings),
              isGroupsOf(view),
              `a list of groups, each a list of nodes (${view.nodes.join(', ')})`,
            ),
        }),
    ...(tolerates === undefined
      ? {}
      : {
          tolerates: (kind, settings) =>
            ask(
              'tolerates',
              () => tolerates.call(system, kind, settings),
              (value) => typeof value === 'boolean',
              'true or false',
            ),
        }),
    ...(drawSettings === undefined
      ? {}
      : {
          drawSettings: (draw, kept) =>
            ask(
              'drawSettings',
              () => drawSettings.call(system, draw, kept),
              (value) => isPlainObject(value) && isJson(value),
              'a map of settings',
            ),
        }),
    ...(consistency === undefined
      ? {}
      : {
          consistency: (settings) =>
            ask(
              'consistency',
              () => consistency.call(system, settings),
              (value) => consistencyLevels.some((level) => level === value),
              `one of ${consistencyLevels.join(', ')}`,
            ),
        }),
    ...(queue === undefined ? {} : { queue: (settings) => ask('queue', () => queue.call(system, settings), isQueuePromises, aboutQueues) }),
    ...(faults === undefined
      ? {}
      : { faults: Object.fromEntries(Object.entries(faults).map(([name, fault]) => [name, withCheckedProbes(fault)])) }),
    ...(workloads === undefined ? {} : { workloads: workloads.map((workload) => withCheckedModel(workload, from)) }),
  };
}

const queueWords = new Map<string, readonly unknown[]>([
  ['delivery', deliveries],
  ['unansweredDequeue', unansweredDequeues],
]);
const aboutQueues = `an object with any of ${[...queueWords].map(([name, words]) => `${name}: ${words.join(' or ')}`).join('; ')}`;

function isQueuePromises(value: unknown): boolean {
  return isPlainObject(value) && Object.entries(value).every(([name, word]) => queueWords.get(name)?.includes(word) === true);
}

function withCheckedProbes({ begin, end, ...fault }: ServiceFault): ServiceFault {
  return {
    ...fault,
    begin: 'restartWith' in begin ? begin : withCheckedAnswer(begin),
    ...(end === undefined ? {} : { end: withCheckedAnswer(end) }),
  };
}

/** An error that the function throws is recorded as the reason why the node gave no answer; the fault then did not happen. */
function withCheckedAnswer(probe: FaultRequest | ClusterControl): FaultRequest | ClusterControl {
  if (typeof probe === 'object' && 'control' in probe)
    return { control: async (cluster) => expectOrNothing((await probe.control(cluster)) ?? undefined, isJson, 'a JSON value') };
  if (typeof probe === 'object' && 'change' in probe)
    return {
      ...probe,
      change: (node, answer, up) => expectOrNothing(probe.change(node, answer, up), isRequest, 'a request { method, path }'),
    };
  if (typeof probe !== 'function') return probe;
  return async (node) => expectOrNothing(await probe(node), isJson, 'a JSON value');
}

function withCheckedModel(workload: Workload, from: string): Workload {
  const { name, model } = workload;
  if (model === undefined || typeof model === 'string') return workload;
  const init = frozen(model.init);
  const ask = <T>(part: keyof Model, act: () => T, hint?: (error: unknown) => string | undefined): T => {
    try {
      return act();
    } catch (error) {
      throw moduleFailure(from, `${name}.model.${part}`, error, hint?.(error));
    }
  };
  // A user's model may have the same optional fields as a built-in one.
  const { step, partition, interpret, observes, describe, ...rest } = model as unknown as Model;
  const answering: Model = {
    ...rest,
    init,
    step: (state, operation) =>
      ask(
        'step',
        () => {
          const next = expectThat(step.call(model, state, operation), (value) => isState(value, init), nextState);
          if (next !== undefined && next !== state && observes?.call(model, operation) === true && !isDeepStrictEqual(next, state))
            throw new Unexpected(
              `expected the same state, since \`observes\` says that ${operation.f} changes nothing, got ${shown(next)}`,
            );
          return frozen(next);
        },
        (error) => (error instanceof TypeError ? 'A step must not change the given state: it returns a new one.' : undefined),
      ),
    ...(observes === undefined ? {} : { observes: (operation) => ask('observes', () => observes.call(model, operation)) }),
    ...(partition === undefined
      ? {}
      : {
          partition: (operation) =>
            ask('partition', () => expectThat(partition.call(model, operation), (value) => typeof value === 'string', 'a string')),
        }),
    ...(interpret === undefined
      ? {}
      : {
          interpret: (operation) =>
            ask('interpret', () =>
              expectOrNothing(interpret.call(model, operation), isPlainObject, 'the operation for `step`, or undefined'),
            ),
        }),
    ...(describe === undefined ? {} : { describe: (operation) => textOr(operation.f, () => describe.call(model, operation)) }),
  };
  return { ...workload, model: answering as unknown as SequentialModel };
}

const nextState = 'the next state, or undefined if the answer is impossible in this state';

/** A boolean is a valid state only if the initial state is a boolean. Otherwise the author meant whether the step is allowed. */
function isState(value: unknown, init: unknown): boolean {
  if (typeof value === 'boolean') return typeof init === 'boolean';
  return !Number.isNaN(value) && !isThenable(value);
}

/** Freezes a value and everything in it. Used for values that are shared, such as the states of a model and the events of a run. */
export function frozen<T>(value: T): T {
  if (typeof value !== 'object' || value === null || Object.isFrozen(value)) return value;
  // The value is frozen before its parts, because a part may be the value itself.
  Object.freeze(value);
  for (const part of Object.values(value)) frozen(part);
  return value;
}

function isTiming(value: unknown): boolean {
  if (!isPlainObject(value)) return false;
  const { roundMs, failoverMs, operationsPerRound = 1 }: Partial<Record<keyof Timing, unknown>> = value;
  const [shortest, longest] = Array.isArray(failoverMs) ? failoverMs : [];
  return [roundMs, shortest, longest, operationsPerRound].every((each) => Number.isFinite(each) && Number(each) > 0) && shortest <= longest;
}

function isGroupsOf({ nodes }: ClusterView): (value: unknown) => boolean {
  return (value) => Array.isArray(value) && value.every((group) => Array.isArray(group) && group.every((node) => nodes.includes(node)));
}

/** A text for the report. If `describe` fails, the default text is used, so that the verdict is not lost. */
function textOr(otherwise: string, describe: () => unknown): string {
  const words = orUndefined(describe);
  return typeof words === 'string' ? words : otherwise;
}

/**
 * The operation succeeded. For a read, `value` is the value that was read (null: the key has no value); for other operations it is ignored.
 * A read without a value, for example because of a misspelt field, is reported as a mistake of the module. `node` is the node that answered, by its name or its
 * address, for a driver that chooses nodes itself.
 */
export function ok(...values: readonly [value?: Json, more?: { readonly node?: NodeId | undefined } | number]): AttemptResult {
  // As the callback of `map`, the function gets an index in second place.
  const { node }: { readonly node?: NodeId } = Object(values[1]);
  return { type: 'ok', value: values[0] as Json, ...(node === undefined ? {} : { node }) };
}

/**
 * The operation failed, or its effect is unknown: `operationErrors` says which of the two a code means. A definite error (`not-leader`,
 * `precondition-failed`, ...) claims that the attempt certainly had no effect; if that is not certain, return `internal`. `hint` is the
 * node that is reported to lead, `seen` the value that a compare-and-swap found. A code may also be one of the system's own (`errors`):
 * `error('queue-full')`, in TypeScript `error<'queue-full'>('queue-full')`.
 */
export function error<Own extends string = never>(
  code: CommonError | NoInfer<Own>,
  more: { readonly hint?: NodeId; readonly seen?: Json; readonly node?: NodeId } = {},
): AttemptResult {
  return { type: 'error', error: code, ...more };
}
