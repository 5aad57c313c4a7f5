/** Reads the history of a run once, as a stream. Counts and gaps follow from every operation, while the page may keep only some. */
import { type ClientEvent, type HistoryEvent, isClientEvent, type JsonObject, type RunVerdict } from '../../core/index.ts';
import { NemesisCollector } from './faults.ts';
import { OperationSample } from './operation-sample.ts';
import { lastTimeMs, OperationCollector } from './operations.ts';
import { OutcomeCounts } from './outcome-counts.ts';
import { isRefusal, type OperationColumns, type Service } from './report-data.ts';
import { ServiceCollector } from './service.ts';

interface ReadHistory {
  readonly operations: OperationColumns;
  readonly nemesis: NemesisCollector;
  readonly service: Service;
  readonly endMs: number;
}

export function readHistory(history: Iterable<HistoryEvent>, notes: Iterable<JsonObject>, verdict: RunVerdict): ReadHistory {
  const collector = new OperationCollector(new OperationSample(verdict));
  const outcomes = new OutcomeCounts();
  const nemesis = new NemesisCollector(verdict, outcomes);
  const service = new ServiceCollector();
  /** When each process invoked its open operation. */
  const invokedAtMs = new Map<number, number>();
  let lastNs = 0;

  const count = ({ process, type, time, error }: ClientEvent): void => {
    const atMs = time / 1_000_000;
    const fromMs = invokedAtMs.get(process);
    if (type === 'invoke') {
      if (fromMs !== undefined) outcomes.add(fromMs, 'info');
      invokedAtMs.set(process, atMs);
      service.invoke(atMs);
    } else if (fromMs !== undefined) {
      invokedAtMs.delete(process);
      outcomes.add(fromMs, type);
      service.complete(fromMs, atMs, type === 'ok' || (type === 'fail' && isRefusal(error)));
    }
  };

  for (const event of history) {
    lastNs = Math.max(lastNs, event.time);
    if (isClientEvent(event)) {
      collector.add(event);
      count(event);
    } else {
      nemesis.add(event);
    }
  }
  for (const fromMs of invokedAtMs.values()) outcomes.add(fromMs, 'info');
  for (const note of notes) collector.addAttempt(note);
  const operations = collector.finish();
  return { operations, nemesis, service: service.finish(), endMs: Math.max(1, lastNs / 1_000_000, lastTimeMs(operations)) };
}
