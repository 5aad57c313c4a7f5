/** A made-up long run whose history is generated while it is read. */
import type { FaultReport, FaultStep, Finding, HistoryEvent, ScenarioResult } from '../../../core/index.ts';
import type { ReportSource } from '../../data/index.ts';
import { makeRun } from './make-run.ts';

export interface LongRun {
  readonly seconds: number;
  readonly operationsPerSecond: number;
  readonly findings?: readonly Finding[];
}

const scenarioNames = ['first', 'second'];
const CLIENT_COUNT = 10;

/**
 * Each second is alike. The fault `f<second>` pauses n1 during its first half, and every operation in that half times out. Two scenarios
 * take turns. Ten clients take turns too, and their operations do not overlap.
 */
export function makeLongRun({ seconds, operationsPerSecond, findings = [] }: LongRun): ReportSource {
  const base = makeRun({ operationCount: 10, outcome: 'pass' });
  const all = Array.from({ length: seconds }, (_, second) => second);
  const steps = all.map((second): FaultStep => ({ id: `f${second}`, kind: 'pause', target: ['n1'], when: { atMs: second * 1000 } }));
  const faults = all.map(
    (second): FaultReport => ({
      id: `f${second}`,
      kind: 'pause',
      target: ['n1'],
      state: second % 10 === 9 ? 'idle' : 'in-force',
      beganAtMs: second * 1000,
      endedAtMs: second * 1000 + 500,
      scenario: scenarioNames[second % 2] ?? '',
    }),
  );
  const scenarios = scenarioNames.map((scenario, turn): ScenarioResult => {
    const spans = all.filter((second) => second % 2 === turn).map((second) => ({ fromMs: second * 1000, toMs: second * 1000 + 1000 }));
    return { scenario, state: 'tested', detail: 'often', spans };
  });
  const half = (seconds * operationsPerSecond) / 2;
  return {
    ...base,
    plan: { ...base.plan, faults: steps },
    verdict: {
      ...base.verdict,
      outcome: findings.length === 0 ? 'pass' : 'violation',
      durationMs: seconds * 1000,
      ops: { ok: half, fail: half, info: 0 },
      faults,
      scenarios,
      results: { own: { verdict: findings.length === 0 ? 'valid' : 'invalid', findings } },
    },
    history: { [Symbol.iterator]: () => historyOf(seconds, operationsPerSecond) },
    trace: [],
    observations: [],
    monotonicStartMs: 0,
  };
}

function* historyOf(seconds: number, operationsPerSecond: number): Generator<HistoryEvent> {
  const nemesis = { process: 'nemesis', type: 'info' } as const;
  const slotNs = 1e9 / operationsPerSecond;
  let index = 0;
  for (let second = 0; second < seconds; second += 1) {
    const id = `f${second}`;
    yield { index: index++, time: second * 1e9, ...nemesis, f: 'fault-begin', value: { id, kind: 'pause', target: ['n1'] } };
    for (let slot = 0; slot < operationsPerSecond; slot += 1) {
      const time = second * 1e9 + slot * slotNs;
      if (slot === operationsPerSecond / 2) yield { index: index++, time, ...nemesis, f: 'fault-end', value: { id, state: 'in-force' } };
      const process = (second * operationsPerSecond + slot) % CLIENT_COUNT;
      yield { index: index++, time: time + slotNs / 10, process, type: 'invoke', f: 'get', key: 'k', value: null };
      const completion = { index: index++, time: time + slotNs / 2, process, f: 'get', key: 'k', value: null };
      yield slot < operationsPerSecond / 2 ? { ...completion, type: 'fail', error: 'timeout' } : { ...completion, type: 'ok' };
    }
  }
}
