import { type CheckResult, check, HistoryError, type Model, type Operation, withSeparateRegisters } from 'porcupine-wasm';
import type { About, CheckContext, Checker, CheckerResult, CheckerSession, ClientEvent, HistoryEvent, Plan } from '../../src/core/index.ts';
import { defined, isClientEvent, type Json, worldNamed } from '../../src/core/index.ts';
import { budgetsOf, type ExplainedResult, explainResult, type HistoryCheckOptions, modelNamed, modelNames } from './check-history.ts';
import { sourceOf } from './event-source.ts';
import { smallestProofs } from './operation-view.ts';

const about: About = {
  property:
    'Every operation seems to take effect at one moment between its call and its answer, so all answers together are possible for a single client too. The checker compares the history of the clients, key by key, with the sequential model of the workload.',
  broken: 'A stale read, a lost write, a write applied twice, a value that nobody wrote.',
  cannotSee:
    'Errors that no client observed, such as a lost write of a key that was never read again. Anomalies between keys that its model checks separately. A key with many concurrent clients and many unknown outcomes can exceed the budget; its verdict is then `unknown`, with the reason.',
  from: 'Herlihy and Wing, "Linearizability" (1990); Wing and Gong (1993) and Lowe (2017) for the search; Gibbons and Korach (1997) for histories in which every value is written once.',
};

/** Converts a time budget to configurations for simulated runs, whose results must not depend on time. */
const CONFIGURATIONS_PER_MS = 1000;
/** Maximum number of keys that the result lists with their verdicts. */
const listedKeysLimit = 1000;

export const linearizability: Checker = {
  name: 'linearizability',
  description: 'Every operation takes effect at one moment between its call and its answer, as the model says.',
  about,
  findingNames: { rules: ['not-linearizable'] },
  open(context: CheckContext): CheckerSession {
    const events: ClientEvent[] = [];
    return {
      history(event: HistoryEvent): void {
        if (isClientEvent(event)) events.push(event);
      },
      trace(): void {},
      finish: () => finish(context, events),
    };
  },
};

function finish({ model, plan, found }: CheckContext, events: readonly ClientEvent[]): CheckerResult {
  if (model === undefined) return unknown('the workload has no model');
  // A user's model has all required fields of `Model`, and may have the optional ones.
  const named = typeof model === 'string' ? modelNamed(model) : (model as unknown as Model);
  const sequentialModel = model === 'multi-register' && named !== undefined ? withSeparateRegisters(named, events) : named;
  if (sequentialModel === undefined) return unknown(`there is no model '${String(model)}'; the models are ${modelNames.join(', ')}`);
  if (events.length === 0) return unknown('no client operation was recorded, so there is nothing to check');
  const { watched, hasOperations } =
    typeof model === 'string' ? { watched: sequentialModel, hasOperations: () => true } : watchInterpret(sequentialModel);
  try {
    const budget = budgetOf(plan);
    const result = check(watched, events, budgetsOf(budget));
    const options = { ...budget, explainsAll: plan.known !== undefined };
    const explained = explainResult(watched, result, sourceOf(events), options, (invalid, relevant) =>
      smallestProofs(watched, relevant, invalid, plan),
    );
    for (const finding of explained.findings) found(finding);
    if (explained.verdict === 'valid' && !hasOperations())
      return unknown('the model leaves out every operation (`interpret`), so nothing was compared with it');
    return asResult(explained, result, events);
  } catch (error) {
    if (!(error instanceof HistoryError)) throw error;
    return unknown(`the history cannot be checked: ${error.message}`);
  }
}

/** A simulated run must have the same result on every machine, so its budget counts configurations and not time. */
function budgetOf({ limits, world }: Plan): HistoryCheckOptions {
  const { checkerBudgetMs, checkerMemoryBytes } = limits;
  if (!worldNamed(world).deterministic) return { budgetMs: checkerBudgetMs, memoryBytes: checkerMemoryBytes };
  return { budgetMs: Number.POSITIVE_INFINITY, configurations: checkerBudgetMs * CONFIGURATIONS_PER_MS, memoryBytes: checkerMemoryBytes };
}

function asResult(
  { verdict, reason, findings, partitions }: ExplainedResult,
  result: CheckResult,
  events: readonly ClientEvent[],
): CheckerResult {
  const counts = countsOf(result, events);
  if (verdict === 'valid' && !events.some(({ type }) => type === 'ok')) {
    return { ...unknown('no operation was answered `ok`, so nothing was observed'), counts };
  }
  const data: Json = { keys: partitions.slice(0, listedKeysLimit), keysOmitted: Math.max(0, partitions.length - listedKeysLimit) };
  const open = verdict === 'invalid' ? partitions.find((partition) => partition.verdict === 'unknown') : undefined;
  const undecided = open && (open.reason ?? `key ${open.key} was not checked`);
  return { verdict, ...defined({ reason, undecided }), findings, counts, data };
}

function countsOf({ partitions }: CheckResult, events: readonly ClientEvent[]): Readonly<Record<string, number>> {
  return {
    operations: events.filter(({ type }) => type === 'invoke').length,
    keys: partitions.length,
    invalidKeys: partitions.filter(({ verdict }) => verdict === 'invalid').length,
    unknownKeys: partitions.filter(({ verdict }) => verdict === 'unknown').length,
    configurations: partitions.reduce((sum, { configurations }) => sum + configurations, 0),
  };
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
