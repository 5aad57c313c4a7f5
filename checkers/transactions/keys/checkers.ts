/** The checkers that runs use in place of `linearizability`, if keys promise less. */
import { HistoryError, models } from 'porcupine-wasm';
import {
  type About,
  type CheckContext,
  type Checker,
  type CheckerResult,
  checkerOfKeyLevel,
  defined,
  type HistoryEvent,
  isClientEvent,
  worldNamed,
} from '../../../src/core/index.ts';
import { BYTES_PER_EVENT, checkKeys, keyModels } from './check.ts';
import type { WeakLevel } from './decide.ts';
import { keyRules } from './findings.ts';

const broken =
  'A client misses its own write, goes back to an older value, or sees a write without one that came before it. The final reads miss a write.';

export const sequentialConsistency: Checker = buildChecker('sequential', {
  property:
    'One order of all operations, on all keys, keeps the order of each client and explains every answer. A read may be stale. The [guide](../guides/consistency.md) says what a session is.',
  broken: `${broken} Two clients each miss the write of the other.`,
  cannotSee: 'How stale a read is. A write that is lost before anybody reads it, if an order can put it before another write.',
  from: 'Lamport, "How to Make a Multiprocessor Computer That Correctly Executes Multiprocess Programs" (1979); Terry and others, "Session Guarantees" (1994).',
});

export const causalConsistency: Checker = buildChecker('causal', {
  property:
    'A client sees every write that its own operations depend on, and all clients agree on the order of the writes to a key. The [guide](../guides/consistency.md) says what a session is.',
  broken,
  cannotSee: 'How stale a read is. Concurrent writes that replace each other, also two compare-and-swaps of one value.',
  from: 'Bouajjani and others, "On Verifying Causal Consistency" (2017), where it is called causal convergence; Terry and others, "Session Guarantees" (1994).',
});

function buildChecker(level: WeakLevel, about: About): Checker {
  return {
    name: checkerOfKeyLevel[level],
    description: `Reads and writes of all keys together are ${level === 'causal' ? 'causally' : 'sequentially'} consistent.`,
    about,
    findingNames: { rules: Object.keys(keyRules), anomalies: Object.values(keyRules).map(({ anomaly }) => anomaly) },
    open(context) {
      const own: HistoryEvent[] = [];
      return {
        history(event) {
          if (context.recorded === undefined) own.push(event);
        },
        finish: () => checkRunOfKeys({ recorded: own, ...context }, level, context.plan.limits.checkerBudgetMs),
      };
    },
  };
}

export function checkRunOfKeys({ plan, model: name, recorded = [] }: CheckContext, level: WeakLevel, budgetMs: number): CheckerResult {
  const unknown = (reason: string): CheckerResult => ({ verdict: 'unknown', reason, findings: [] });
  const model = typeof name === 'string' && keyModels.includes(name) ? models[name] : undefined;
  if (model === undefined) return unknown(`${level} consistency needs a workload with the model ${keyModels.join(', ')}`);
  if (recorded.length * BYTES_PER_EVENT > plan.limits.checkerMemoryBytes)
    return unknown('the history needs more memory than the limit; shorten the run, or raise limits.checkerMemoryMiB');
  const events = recorded.filter((event) => isClientEvent(event) || event.f === 'phase');
  const limits = { budgetMs, memoryBytes: plan.limits.checkerMemoryBytes, isDeterministic: worldNamed(plan.world).deterministic };
  try {
    const { verdict, history, explain } = checkKeys(model, events, level, limits);
    const { reason, findings } = explain();
    const counts = { operations: history.operations.length, keys: history.keys.size };
    if (verdict === 'valid' && history.operations.every(({ isUnknown }) => isUnknown))
      return { ...unknown('no operation was answered `ok`, so nothing was observed'), counts };
    return { verdict, ...defined({ reason }), findings, counts };
  } catch (error) {
    if (error instanceof HistoryError) return unknown(`the history cannot be checked: ${error.message}`);
    throw error;
  }
}
