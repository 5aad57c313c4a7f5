/** The models of this package, by name. */

import type { Model } from '../model.ts';
import { bank } from './bank.ts';
import { casRegister, register } from './cas-register.ts';
import { priorityQueue, queue, stack } from './containers.ts';
import { counter } from './counter.ts';
import { kv } from './kv.ts';
import { lease } from './lease.ts';
import { log } from './log.ts';
import { multiRegister } from './multi-register.ts';
import { mutex } from './mutex.ts';
import { set } from './set.ts';
import { versionedRegister } from './versioned-register.ts';

export { casRegister, counter, kv, lease, log, multiRegister, mutex, priorityQueue, queue, register, set, stack, versionedRegister };

/** The type of the states is hidden: code that uses a model by its name only passes states back to the model. */
const shipped = [
  register,
  casRegister,
  versionedRegister,
  kv,
  set,
  counter,
  queue,
  stack,
  priorityQueue,
  mutex,
  lease,
  multiRegister,
  log,
] as readonly unknown[] as readonly Model[];

export const models: Readonly<Record<string, Model>> = Object.fromEntries(shipped.map((model) => [model.name, model]));

/** The models that `--model` accepts: the general ones, and the bank of Faultline's `transfers` workload. */
export const fileModels: Readonly<Record<string, Model>> = { ...models, bank: bank as Model };

/** Whether the model is one of ours, with any options. A user's model may give the same operation names another meaning. */
export function isBuiltIn({ name, step }: Model): boolean {
  return fileModels[name]?.step === step;
}
