import { mustBeBudgets, mustBeEvents } from '../arguments.ts';
import { asResult, checkPartitions, defaultMemoryBytes, remember } from '../check.ts';
import type { CheckOptions, CheckResult, PartitionResult } from '../evidence.ts';
import { type HistoryEvent, type Partition, partition } from '../history.ts';
import { load } from '../kernel.ts';
import type { Model } from '../model.ts';
import { models } from '../models/index.ts';
import { withInit } from '../models/operation.ts';

export interface CheckAsyncOptions extends CheckOptions {
  /** Maximum number of threads; default: one for each processor, at most 8. With 0 the check runs in the current thread. */
  readonly workers?: number;
}

/** The work of one thread. */
export interface Share {
  readonly address: ModelAddress;
  readonly partitions: readonly Partition[];
  readonly options: CheckOptions;
  /** The part of the time budget that is spent already. */
  readonly spentMs: number;
}

/** Checks each share in its own thread; undefined if threads are not available, or if the data cannot be sent to them. */
type RunInWorkers = (shares: readonly Share[]) => Promise<PartitionResult[][]> | undefined;

export interface Workers {
  readonly count: number;
  readonly run: RunInWorkers;
}

/** With fewer events than this, a thread costs more than it saves. */
const worthAThreadEvents = 1000;
const defaultWorkersLimit = 8;

let workers: Workers | undefined;

export function provideWorkers(provided: Workers): void {
  workers = provided;
}

/**
 * Returns what `check` returns, with the partitions spread over worker threads, which share the memory budget evenly. The check runs in the
 * current thread if there are no threads (browsers), if the model is a closure (pass a ModelSource instead), or if the history is small.
 */
export async function checkAsync<State>(
  model: Model<State> | ModelSource,
  history: readonly HistoryEvent[],
  options: CheckAsyncOptions = {},
): Promise<CheckResult> {
  const { workers: requestedWorkers, ...budgets } = options;
  mustBeEvents(history);
  mustBeBudgets(budgets);
  if (requestedWorkers !== undefined && !(requestedWorkers >= 0))
    throw new TypeError(`porcupine-wasm: expected workers to be a number from 0, got ${requestedWorkers}`);
  await load();
  const started = performance.now();
  const address = findModelAddress(model);
  const loadedModel = (typeof model === 'object' && 'step' in model ? model : await modelAt(asAddress(model))) as Model<State>;
  const partitions = partition(loadedModel, history);
  const events = partitions.reduce((sum, part) => sum + part.events.length, 0);
  const count = Math.min(requestedWorkers ?? Math.min(workers?.count ?? 0, defaultWorkersLimit), partitions.length);
  const spentMs = performance.now() - started;
  if (address !== undefined && count > 0 && events >= worthAThreadEvents) {
    const groups = share(partitions, count);
    const memoryBytes = Math.floor((budgets.memoryBytes ?? defaultMemoryBytes) / groups.length);
    const shareOptions = { ...budgets, memoryBytes };
    const results = await workers?.run(groups.map((group) => ({ address, partitions: group, options: shareOptions, spentMs })));
    if (results !== undefined) return remember(asResult(inOrder(partitions, results.flat())), loadedModel, history);
  }
  return remember(asResult(checkPartitions(loadedModel, partitions, budgets, performance.now() - started)), loadedModel, history);
}

/** Assigns partitions, largest first, each to the group with the fewest events. */
function share(partitions: readonly Partition[], count: number): Partition[][] {
  const groups = Array.from({ length: count }, () => ({ events: 0, partitions: [] as Partition[] }));
  for (const part of partitions.toSorted((a, b) => b.events.length - a.events.length)) {
    const least = groups.reduce((best, group) => (group.events < best.events ? group : best));
    least.partitions.push(part);
    least.events += part.events.length;
  }
  return groups.filter((group) => group.partitions.length > 0).map((group) => group.partitions);
}

function inOrder(partitions: readonly Partition[], results: readonly PartitionResult[]): PartitionResult[] {
  const byKey = new Map(results.map((result) => [result.key, result]));
  return partitions.map(({ key }) => byKey.get(key) as PartitionResult);
}

/**
 * Identifies a model for another thread: a model of this package by its name, your own by the module that exports it (as `model`, or under
 * the name given). The module is a package name or an absolute URL, as for `import()`. A model itself contains functions, which cannot be
 * sent to another thread; only the models of this package are recognized by identity.
 */
export type ModelSource = ModelAddress | string;

/** `init` replaces the initial state of the model, as JSON: see `withInit`. */
type ModelAddress =
  | { readonly name: string; readonly init?: unknown }
  | { readonly module: string; readonly export?: string; readonly init?: unknown };

/** The address of the model; undefined if other threads cannot load it. */
function findModelAddress<State>(model: Model<State> | ModelSource): ModelAddress | undefined {
  if (typeof model === 'string' || !('step' in model)) return asAddress(model);
  return Object.hasOwn(models, model.name) && (models[model.name] as unknown) === model ? { name: model.name } : undefined;
}

function asAddress(source: ModelSource): ModelAddress {
  return typeof source === 'string' ? { name: source } : source;
}

export async function modelAt(address: ModelAddress): Promise<Model> {
  const model = 'module' in address ? await exported(address.module, address.export ?? 'model') : shipped(address.name);
  return 'init' in address ? withInit(model, address.init) : model;
}

function shipped(name: string): Model {
  const model = Object.hasOwn(models, name) ? models[name] : undefined;
  if (model === undefined) throw new TypeError(`expected a model out of ${Object.keys(models).join(', ')}, got '${name}'`);
  return model;
}

async function exported(module: string, name: string): Promise<Model> {
  // A relative path has no known base here, nor in another thread.
  if (/^\.\.?\//.test(module)) {
    throw new TypeError(`expected a package name or an absolute URL, such as new URL('${module}', import.meta.url).href, got '${module}'`);
  }
  const found: unknown = ((await import(module)) as Record<string, unknown>)[name];
  if (typeof (found as Partial<Model> | undefined)?.step === 'function') return found as Model;
  throw new TypeError(`expected ${module} to export a model as '${name}', got ${found === undefined ? 'no such export' : typeof found}`);
}
