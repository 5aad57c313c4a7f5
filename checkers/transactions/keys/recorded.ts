/** Checks a history of keys that was recorded elsewhere. It is read by the rules of the linearizability checker, which `objects` has. */
import type { CheckResult, Model, ParsedEvent } from 'porcupine-wasm';
import { freeMemoryBytes } from 'porcupine-wasm/files';
import { checkObjectEvents, hasSeveralLines } from 'porcupine-wasm/internal/reading';
import { defined, type Finding, type JsonObject, roundMs, type Verdict } from '../../../src/core/index.ts';
import type { HistoryChecker, HistoryOptions } from '../../recorded/index.ts';
import { checkKeys, type KeyCheck } from './check.ts';
import type { WeakLevel } from './decide.ts';
import { type MinimalKeys, minimumOf } from './minimum.ts';

export interface CheckedKeys {
  readonly model: string;
  readonly verdict: Verdict;
  /** Absent if the verdict is `valid`. */
  readonly reason?: string;
  readonly operations: number;
  readonly ms: number;
  readonly findings: readonly Finding[];
  readonly minimum?: MinimalKeys;
  readonly warnings: readonly string[];
  readonly data: JsonObject;
}

export function keyChecker(
  objects: HistoryChecker<unknown> & { readonly model: Model },
  level: WeakLevel,
  options: HistoryOptions,
): HistoryChecker<CheckedKeys> {
  const { budgetMs, memoryBytes, init, nil } = options;
  return {
    ...objects,
    uses: [...objects.uses, 'consistency'],
    checkLong: () => undefined,
    checkRead(read, unit) {
      const startedMs = performance.now();
      // A history may be checked in several readings.
      const checks = new Map<readonly ParsedEvent[], KeyCheck>();
      const decide = (model: Model, events: readonly ParsedEvent[], { timeMs }: { readonly timeMs?: number }): CheckResult => {
        const limits = defined({ budgetMs: timeMs, memoryBytes: memoryBytes && Math.min(memoryBytes, freeMemoryBytes()) });
        const checked = checkKeys(model, events, level, limits);
        checks.set(events, checked);
        return { verdict: checked.verdict, ...defined({ reason: checked.reason }), partitions: [] };
      };
      const { result, history, operations, warnings } = checkObjectEvents(
        objects.model,
        read,
        defined({ timeMs: budgetMs, init, nil }),
        decide,
      );
      const { verdict } = result;
      const checked = verdict === 'invalid' ? checks.get(history.events) : undefined;
      const lines = unit === 'line' && hasSeveralLines(history.lines) ? history.lines : undefined;
      const explained = checked?.explain(lines);
      const minimum = options.minimize === true && checked !== undefined ? minimumOf(checked, operations, lines) : undefined;
      return {
        model: objects.name,
        verdict,
        ...defined({ reason: explained?.reason ?? result.reason, minimum }),
        operations,
        ms: roundMs(performance.now() - startedMs),
        findings: explained?.findings ?? [],
        warnings,
        data: { level, summary: verdict === 'valid' ? [`The history is ${level}, over all keys together.`] : [] },
      };
    },
  };
}
