import { expect, it } from 'vitest';
import type { HistoryEvent } from '../../src/core/index.ts';
import { raftSmokePlan } from '../../src/run/test-support/plan.ts';
import { linearizability } from './checker.ts';

it('keeps a finding for a rare anomaly among many keys with a known one', () => {
  const history: HistoryEvent[] = [];
  const call = (key: string, f: string, value: number, outcome: 'ok' | 'fail' = 'ok') => {
    for (const type of ['invoke', outcome] as const) {
      const index = history.length;
      history.push({ index, time: index * 1e6, process: 0, type, f, key, value: f === 'read' && type === 'invoke' ? null : value });
    }
  };
  for (let key = 10; key < 40; key += 1) {
    call(`k${key}`, 'write', 1);
    call(`k${key}`, 'read', 7);
  }
  call('k99', 'write', 2, 'fail');
  call('k99', 'read', 2);

  const limits = { ...raftSmokePlan.limits, checkerBudgetMs: 60_000, checkerMemoryBytes: 2 ** 28 };
  const plan = { ...raftSmokePlan, limits, known: [{ anomaly: 'garbage read', reason: 'r' }] };
  const session = linearizability.open({ plan, model: 'register', traced: false, found: () => {} });
  for (const event of history) session.history(event);
  const { findings } = session.finish();
  expect(findings).toHaveLength(11);
  expect(findings.at(-1)).toMatchObject({ key: 'k99', evidence: { anomaly: { kind: 'failed-write-seen' } } });
});
