import { expect, it } from 'vitest';
import { type FaultStep, type HistoryEvent, isReadBack, type Plan } from '../../core/index.ts';
import { extractClientScript } from '../../run/index.ts';
import { aimsOf } from '../../run/test-support/aims.ts';
import { runPlan, simulatedPlan } from '../../run/test-support/simulated.ts';
import { withExactTimes, withReadBacks, withScript } from './plan-edits.ts';
import { withoutIdleTime } from './real-reductions.ts';
import { timelineOf } from './search.ts';

const at = (...readBacksAtMs: number[]): Plan => ({ ...simulatedPlan, load: { ...simulatedPlan.load, readBacksAtMs } });
const historyOf = (plan: Plan) => runPlan(plan).history;

it('finds the times of the read-backs in the history', () => {
  expect(withReadBacks(simulatedPlan, historyOf(at(700.5, 2000)))).toEqual(at(700.5, 2000));
});

it('sends their reads once if the load becomes a script', () => {
  const plan = at(1000);
  const script = extractClientScript(historyOf(plan), plan);
  const again = historyOf(withScript(plan, script));
  expect(extractClientScript(again, plan)).toEqual(script);
  expect(again.filter(isReadBack)).toEqual([]);
});

it('keeps only the read-back after a fault when idle time is removed', () => {
  const plan: Plan = {
    ...at(2000, 6200, 9000),
    faults: [{ id: 'f1', kind: 'kill', target: ['n1'], when: { atMs: 5000 }, forMs: 1000 }],
    phases: { ...simulatedPlan.phases, safetyMs: 10_000 },
  };
  expect(withoutIdleTime(plan, timelineOf([]))).toMatchObject({ load: { readBacksAtMs: [2200] }, phases: { safetyMs: 3200 } });
});

it('restores the exact times of faults, and their order within one instant', () => {
  const event = (f: 'phase' | 'fault-begin' | 'fault-end', us: number, id: string): HistoryEvent => ({
    index: 0,
    time: us * 1000,
    process: 'nemesis',
    type: 'info',
    f,
    value: { id, name: id },
  });
  const pause = (id: string, atMs: number, forMs: number): FaultStep => ({ id, kind: 'pause', target: ['n1'], when: { atMs }, forMs });
  const history = [
    event('phase', 0, 'safety'),
    event('fault-begin', 10_250, 'f1'),
    event('fault-end', 20_250, 'f1'),
    event('fault-begin', 20_250, 'f2'),
    event('fault-end', 90_000, 'f2'),
  ];
  const aims = aimsOf({ durationMs: 10, added: ['f1', 'f2'] });
  const plan = { ...simulatedPlan, aims, faults: [pause('f1', 10, 10), pause('f2', 20, 10)] };
  expect(withExactTimes(plan, history).faults).toEqual([pause('f1', 10.25, 10), pause('f2', 20.251, 9.999)]);
});
