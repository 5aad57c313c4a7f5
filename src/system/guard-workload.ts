/** Guards the workloads of a user's module, and their models. */
import { isDeepStrictEqual } from 'node:util';
import type { Model } from 'porcupine-wasm';
import * as z from 'zod/mini';
import { defined, type FaultlineError, type OperationKind, orUndefined, type SequentialModel, type Workload } from '../core/index.ts';
import { Guard, Unexpected } from './module-failure.ts';
import { aJsonValue, aString, expectThat, listOf, oneOf, type Schema, that, trueOrFalse } from './schemas.ts';
import { frozen, isJson, isPlainObject, isText, isThenable, shown } from './values.ts';

/** Mistakes of the workload's functions are reported to `failed`, and the run continues with default values to its end. */
export function guardWorkload(workload: Workload, from: string, failed: (error: FaultlineError) => void): Workload {
  const guard = new Guard(from, failed);
  const { name, operations, forRun } = workload;
  const names = Object.keys(operations);
  const hook = <A extends unknown[], R>(part: string, act: ((...args: A) => R) | undefined, otherwise: R, schema: Schema) =>
    act && ((...args: A): R => guard.call(`${name}.${part}`, otherwise, () => expectThat(act(...args), schema)));
  const guarded = ([f, kind]: [string, OperationKind]): [string, OperationKind] => {
    const hooks = {
      value: hook(`operations.${f}.value`, kind.value, null, aJsonValue),
      leaves: hook(`operations.${f}.leaves`, kind.leaves, null, aJsonValue),
      keys: hook(`operations.${f}.keys`, kind.keys, [], listOf('a list of strings', isText)),
      renameKeys: hook(`operations.${f}.renameKeys`, kind.renameKeys, null, aJsonValue),
      onlyReads: hook(`operations.${f}.onlyReads`, kind.onlyReads, false, trueOrFalse),
      observed: hook(
        `operations.${f}.observed`,
        kind.observed,
        [],
        listOf('a list of JSON values', (value) => isJson(value)),
      ),
      again: hook(`operations.${f}.again`, kind.again, undefined, z.optional(aJsonValue)),
    };
    return [f, { ...kind, ...defined(hooks) }];
  };
  const finalRead = that(`{ f, key, value? } with f one of ${names.join(', ')}, and no key if f is keyless`, (read) => {
    const { f, key, value = null } = Object(read);
    return names.includes(f) && isJson(value) && (operations[f]?.keyless === true ? key === undefined : isText(key));
  });
  const hooks = {
    next: hook('next', workload.next, names[0] ?? '', oneOf(names)),
    key: hook('key', workload.key, '', aString),
    remember: hook('remember', workload.remember, null, aJsonValue),
    finalReads: hook('finalReads', workload.finalReads, [], z.array(finalRead, 'a list of operations')),
    finalReadOf: hook('finalReadOf', workload.finalReadOf, { f: names[0] ?? '' }, finalRead),
  };
  return {
    ...workload,
    operations: Object.fromEntries(Object.entries(operations).map(guarded)),
    ...defined(hooks),
    ...(forRun && {
      forRun: (plan) => guard.call(`${name}.forRun`, workload, () => guardWorkload({ ...workload, ...forRun(plan) }, from, failed)),
    }),
  };
}

/** The workload with a model whose functions either return a valid answer or throw an error that names them. */
export function withCheckedModel(workload: Workload, guard: Guard): Workload {
  if (workload.model === undefined || typeof workload.model === 'string') return workload;
  // A user's model may have the same optional fields as a built-in one.
  const model = workload.model as unknown as Model;
  const init = frozen(model.init);
  const hook = <A, R>(part: keyof Model, act: ((operation: A) => R) | undefined, schema: Schema) =>
    act && ((operation: A): R => guard.callOrThrow(`${workload.name}.model.${part}`, () => expectThat(act.call(model, operation), schema)));
  const step: Model['step'] = (state, operation) => {
    const next = model.step(state, operation);
    // A boolean is a valid state only if the initial state is a boolean. Otherwise the author meant whether the step is allowed.
    if (typeof next === 'boolean' ? typeof init !== 'boolean' : Number.isNaN(next) || isThenable(next))
      throw new Unexpected(`expected the next state, or undefined if the answer is impossible in this state, got ${shown(next)}`);
    if (next !== undefined && next !== state && model.observes?.(operation) === true && !isDeepStrictEqual(next, state))
      throw new Unexpected(`expected the same state, since \`observes\` says that ${operation.f} changes nothing, got ${shown(next)}`);
    return frozen(next);
  };
  const hint = (error: unknown): string | undefined =>
    error instanceof TypeError ? 'A step must not change the given state: it returns a new one.' : undefined;
  const hooks = {
    observes: hook('observes', model.observes, z.unknown()),
    partition: hook('partition', model.partition, aString),
    interpret: hook('interpret', model.interpret, z.optional(that('the operation for `step`, or undefined', isPlainObject))),
  };
  const answering: Model = {
    ...model,
    ...defined(hooks),
    init,
    step: (state, operation) => guard.callOrThrow(`${workload.name}.model.step`, () => step(state, operation), hint),
    ...(model.describe && { describe: (operation) => textOr(operation.f, () => model.describe?.(operation)) }),
  };
  return { ...workload, model: answering as unknown as SequentialModel };
}

/** A text for the report. If `describe` fails, the default text is used, so that the verdict is not lost. */
function textOr(otherwise: string, describe: () => unknown): string {
  const words = orUndefined(describe);
  return typeof words === 'string' ? words : otherwise;
}
