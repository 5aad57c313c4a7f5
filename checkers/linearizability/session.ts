/**
 * The check of one run. It keeps only the positions of each key's events. A long history is then checked a few keys at a time, so the
 * memory follows the longest key and not the whole run.
 */
import {
  type CheckOptions,
  type CheckResult,
  check,
  HistoryError,
  type Model,
  type Operation,
  withSeparateRegisters,
} from 'porcupine-wasm';
import type {
  CheckContext,
  CheckerResult,
  CheckerSession,
  ClientEvent,
  Finding,
  History,
  HistoryEvent,
  Json,
  Plan,
} from '../../src/core/index.ts';
import { defined, isClientEvent, worldNamed } from '../../src/core/index.ts';
import { type ExplainedResult, explainResult, type HistoryCheckOptions, modelNamed, modelNames, searchBudgets } from './check-history.ts';
import { createEventSource, type EventSource } from './event-source.ts';
import { KeyIndex } from './key-index.ts';
import { smallestProofs } from './operation-view.ts';
import { RecentCheck } from './recent-check.ts';

/** Converts a time budget to configurations for simulated runs, whose results must not depend on time. */
export const CONFIGURATIONS_PER_MS = 1000;
/** Maximum number of keys that the result lists with their verdicts. */
const LISTED_KEYS_MAX = 1000;
/** A history of more events is checked in batches of this size. */
const BATCH_EVENTS = 40_000;
/** Clients wait during an early check, so a hard key is left to the final one. */
const EARLY_BUDGET_MS = 20;
/** For the whole history of a key whose recent events are invalid. */
const SUSPECT_BUDGET_MS = 200;

/** What is known of a key once its batch is released. */
type KeyResult = Pick<CheckResult['partitions'][number], 'key' | 'verdict' | 'reason' | 'operations' | 'configurations'>;

export class LinearizabilitySession implements CheckerSession {
  readonly #context: CheckContext;
  readonly #batchEvents: number;
  /** Only if the caller does not keep the events. */
  readonly #own: HistoryEvent[] = [];
  readonly #history: History;
  readonly #index: KeyIndex;
  #recent: RecentCheck | undefined;
  #eventCount = 0;

  constructor(context: CheckContext, batchEvents: number = BATCH_EVENTS) {
    this.#context = context;
    this.#batchEvents = batchEvents;
    this.#history = context.recorded ?? this.#own;
    this.#index = new KeyIndex(this.#history);
  }

  history(event: HistoryEvent): void {
    if (this.#history === this.#own) this.#own.push(event);
    if (isClientEvent(event)) this.#index.add(event, this.#eventCount);
    this.#eventCount += 1;
  }

  /**
   * Open operations count as ones of unknown outcome. For our models that covers every answer they may get, so a key that is invalid
   * now stays invalid. A user's model need not be written that way.
   */
  checkEarly(): Finding | undefined {
    const { model: name, plan } = this.#context;
    const model = typeof name === 'string' ? modelNamed(name) : undefined;
    if (model === undefined || !this.#isCheckedByKey(model)) return undefined;
    this.#recent ??= new RecentCheck(model, this.#index);
    const budget = budgetOf(plan, SUSPECT_BUDGET_MS);
    try {
      for (const key of this.#recent.findSuspects(searchBudgets(budgetOf(plan, EARLY_BUDGET_MS)))) {
        const events = this.#index.eventsOf([key]);
        const [finding] = explainResult(model, check(model, events, searchBudgets(budget)), this.#sourceOf(events), budget).findings;
        if (finding !== undefined) return finding;
      }
    } catch (error) {
      // The final check reports it.
      if (!(error instanceof HistoryError)) throw error;
    }
    return undefined;
  }

  finish(): CheckerResult {
    const { model, found } = this.#context;
    if (model === undefined) return unknown('the workload has no model');
    // A user's model has all required fields of `Model`, and may have the optional ones.
    const named = typeof model === 'string' ? modelNamed(model) : (model as unknown as Model);
    if (named === undefined) return unknown(`there is no model '${String(model)}'; the models are ${modelNames.join(', ')}`);
    if (this.#index.eventCount === 0) return unknown('no client operation was recorded, so there is nothing to check');
    const { watched, hasOperations } = typeof model === 'string' ? { watched: named, hasOperations: () => true } : watchInterpret(named);
    try {
      const isLong = this.#index.eventCount > this.#batchEvents && this.#isCheckedByKey(named);
      const { explained, keys } = isLong ? this.#checkInBatches(watched) : this.#checkWhole(watched);
      for (const finding of explained.findings) found(finding);
      if (explained.verdict === 'valid' && !hasOperations())
        return unknown('the model leaves out every operation (`interpret`), so nothing was compared with it');
      return this.#asResult(explained, keys);
    } catch (error) {
      if (!(error instanceof HistoryError)) throw error;
      return unknown(`the history cannot be checked: ${error.message}`);
    }
  }

  #isCheckedByKey(model: Model): boolean {
    return model.partition === undefined && this.#index.isPaired;
  }

  #checkWhole(given: Model): { readonly explained: ExplainedResult; readonly keys: readonly KeyResult[] } {
    const events = this.#history.filter(isClientEvent) as ClientEvent[];
    const model = this.#context.model === 'multi-register' ? withSeparateRegisters(given, events) : given;
    const result = check(model, events, searchBudgets(budgetOf(this.#context.plan)));
    return { explained: this.#explain(model, result, events), keys: result.partitions };
  }

  /** Only one batch of the invalid keys is explained, the earliest ones. With `known`, any key may hide a new anomaly, so all are. */
  #checkInBatches(model: Model): { readonly explained: ExplainedResult; readonly keys: readonly KeyResult[] } {
    const { plan } = this.#context;
    const { keys, failedAt } = this.#decideBatches(model);
    const invalid = [...failedAt].sort(([, a], [, b]) => a - b).map(([key]) => key);
    const [chosen = []] = this.#index.batches(invalid, plan.known === undefined ? this.#batchEvents : Number.POSITIVE_INFINITY);
    const events = this.#index.eventsOf(chosen);
    const again = check(model, events, searchBudgets(budgetOf(plan)));
    const withEvidence = new Map(again.partitions.filter(({ verdict }) => verdict === 'invalid').map((part) => [part.key, part]));
    const partitions = keys.map((part) => withEvidence.get(part.key) ?? part);
    const undecided = keys.find(({ verdict }) => verdict === 'unknown');
    const verdict = invalid.length > 0 ? 'invalid' : (undecided?.verdict ?? 'valid');
    const reason = verdict === 'unknown' ? undecided?.reason : undefined;
    return { explained: this.#explain(model, { verdict, partitions, ...defined({ reason }) }, events), keys };
  }

  /** `failedAt`: for each invalid key, the index of its first wrong answer. */
  #decideBatches(model: Model): { readonly keys: readonly KeyResult[]; readonly failedAt: ReadonlyMap<string, number> } {
    const batches = this.#index.batches(this.#index.positions.keys(), this.#batchEvents);
    const keys: KeyResult[] = [];
    const failedAt = new Map<string, number>();
    const budget = new SharedBudget(searchBudgets(budgetOf(this.#context.plan)));
    for (const batch of batches) {
      const events = this.#index.eventsOf(batch);
      const { partitions } = budget.spend(batch === batches.at(-1), (options) => check(model, events, options));
      for (const { key, verdict, reason, operations, configurations, evidence } of partitions) {
        keys.push({ key, verdict, operations, configurations, ...defined({ reason }) });
        if (verdict === 'invalid') failedAt.set(key, events[evidence?.operation.complete ?? events.length - 1]?.index ?? 0);
      }
    }
    return { keys, failedAt };
  }

  #explain(model: Model, result: CheckResult, events: readonly ClientEvent[]): ExplainedResult {
    const { plan } = this.#context;
    const options = { ...budgetOf(plan), explainsAll: plan.known !== undefined };
    return explainResult(model, result, this.#sourceOf(events), options, (invalid, relevant) =>
      smallestProofs(model, relevant, invalid, plan),
    );
  }

  /** A write counts as lost only if all nodes have missed it, also those that answered for other keys alone. */
  #sourceOf(events: readonly ClientEvent[]): EventSource {
    return { ...createEventSource(events), answeringNodes: () => this.#index.answeringNodes };
  }

  #asResult({ verdict, reason, findings, partitions }: ExplainedResult, keys: readonly KeyResult[]): CheckerResult {
    const counts = {
      operations: this.#index.operationCount,
      keys: keys.length,
      invalidKeys: keys.filter((key) => key.verdict === 'invalid').length,
      unknownKeys: keys.filter((key) => key.verdict === 'unknown').length,
      configurations: keys.reduce((sum, { configurations }) => sum + configurations, 0),
    };
    if (verdict === 'valid' && !this.#index.hasOk) return { ...unknown('no operation was answered `ok`, so nothing was observed'), counts };
    const data: Json = { keys: partitions.slice(0, LISTED_KEYS_MAX), keysOmitted: Math.max(0, partitions.length - LISTED_KEYS_MAX) };
    const open = verdict === 'invalid' ? partitions.find((partition) => partition.verdict === 'unknown') : undefined;
    const undecided = open && (open.reason ?? `key ${open.key} was not checked`);
    return { verdict, ...defined({ reason, undecided }), findings, counts, data };
  }
}

/** One time budget for all batches. Each but the last gets half of what is left, so that a hard key cannot take the time of all later ones. */
class SharedBudget {
  readonly #options: CheckOptions;
  #leftMs: number;

  constructor(options: CheckOptions) {
    this.#options = options;
    this.#leftMs = options.timeMs ?? Number.POSITIVE_INFINITY;
  }

  spend(isLast: boolean, act: (options: CheckOptions) => CheckResult): CheckResult {
    const startMs = performance.now();
    const result = act({ ...this.#options, timeMs: Math.ceil(isLast ? this.#leftMs : this.#leftMs / 2) });
    this.#leftMs = Math.max(0, this.#leftMs - (performance.now() - startMs));
    return result;
  }
}

/** A simulated run must have the same result on every machine, so its budget counts configurations and not time. */
function budgetOf({ limits, world }: Plan, budgetMs: number = limits.checkerBudgetMs): HistoryCheckOptions {
  const memoryBytes = limits.checkerMemoryBytes;
  if (!worldNamed(world).deterministic) return { budgetMs, memoryBytes };
  return { budgetMs: Number.POSITIVE_INFINITY, configurations: budgetMs * CONFIGURATIONS_PER_MS, memoryBytes };
}

/** Returns the model, and whether its `interpret` has kept an operation. A model that skips all operations accepts every history. */
function watchInterpret(model: Model): { readonly watched: Model; readonly hasOperations: () => boolean } {
  const { interpret } = model;
  if (interpret === undefined) return { watched: model, hasOperations: () => true };
  let hasOperations = false;
  const watching = (operation: Operation): Operation | undefined => {
    const interpreted = interpret.call(model, operation);
    if (interpreted !== undefined) hasOperations = true;
    return interpreted;
  };
  return { watched: { ...model, interpret: watching }, hasOperations: () => hasOperations };
}

function unknown(reason: string): CheckerResult {
  return { verdict: 'unknown', reason, findings: [] };
}
