import { describe, expect, it } from 'vitest';
import { type FaultStep, isReadBack, type Plan, pairOperations } from '../../core/index.ts';
import { LoadCounter } from '../goals/load-counts.ts';
import { extractClientScript } from '../record/write-report.ts';
import { clientEventsIn, runPlan, simulatedPlan } from '../test-support/simulated.ts';

function run(workload: string, checker = 'linearizability', faults: FaultStep[] = [], mix = {}) {
  const plan: Plan = {
    ...simulatedPlan,
    workload: { name: workload, keyCount: 5, operationsPerRotation: 20, mix },
    load: { ...simulatedPlan.load, ratePerSecond: 200, readBacksAtMs: [1000] },
    phases: { ...simulatedPlan.phases, safetyMs: 5000 },
    checkers: [checker],
    faults,
  };
  const { history, verdict } = runPlan(plan);
  const operations = pairOperations(clientEventsIn(history, 'safety'));
  const reads = operations.filter(({ invocation }) => isReadBack(invocation));
  const load = operations.filter(({ invocation }) => !isReadBack(invocation));
  return { plan, history, verdict, reads, load, beganNs: 1e6 * (reads[0]?.invocation.detail?.readBackSinceMs ?? 0) };
}

function expectReadBeforeOverwritten({ reads, load, beganNs }: ReturnType<typeof run>): void {
  const writes = load.map(({ invocation }) => invocation).filter(({ f }) => f !== 'get');
  const keys = new Set(writes.filter(({ time }) => time < beganNs).map(({ key }) => key));
  const answers = reads.flatMap(({ completion }) => (completion?.type === 'ok' ? completion : []));
  expect(keys.size).toBeGreaterThan(5);
  expect(answers.map(({ key }) => key).sort()).toEqual([...keys].sort());
  for (const answer of answers)
    expect(writes.filter(({ key, time, index }) => key === answer.key && time > beganNs && index < answer.index)).toEqual([]);
}

const pause = (target: string[]): FaultStep => ({ id: 'f1', kind: 'pause', target, when: { atMs: 1003 }, forMs: 3900 });

describe('a read-back', () => {
  it('reads each written key once, before it is written again', () => {
    expectReadBeforeOverwritten(run('kv'));
  });

  it('leaves a failed read to another client', () => {
    const result = run('kv', 'linearizability', [pause(['n1'])]);
    expect(result.reads.filter(({ completion }) => completion?.type === 'fail')).toHaveLength(1);
    expectReadBeforeOverwritten(result);
  });

  it('lets the writes go on if no node answers', () => {
    const { load, reads, beganNs } = run('kv', 'linearizability', [pause(['n1', 'n2', 'n3'])], { get: 1, put: 20 });
    const late = load.filter(({ invocation: { f, time } }) => f === 'put' && time > beganNs + 1e9 && time < beganNs + 3.8e9);
    expect(reads.filter(({ completion }) => completion?.type === 'fail')).toHaveLength(3);
    expect(new Set(late.map(({ invocation }) => invocation.process % 3)).size).toBe(3);
  });

  it('is no part of the figures and counts of the load', () => {
    const { history, verdict, load } = run('kv');
    const ofLoad = new Set(load.map(({ invocation }) => invocation));
    const ok = pairOperations(history).filter(({ invocation, completion }) => ofLoad.has(invocation) && completion?.type === 'ok');
    const counter = new LoadCounter((f) => f === 'get');
    for (const event of history) counter.history(event);
    expect([verdict.figures?.okCount, counter.okInLoad]).toEqual([ok.length, ok.length]);
  });

  it('leaves the draws of the load as they are', () => {
    const { plan, history } = run('counter');
    const without = runPlan({ ...plan, load: { ...plan.load, readBacksAtMs: [] } }).history;
    const [drawn, expected] = [history.filter((event) => !isReadBack(event)), without].map((events) =>
      extractClientScript(events, plan).flatMap(({ client, f, key, value }) => (client === 0 ? { f, key, value } : [])),
    );
    expect(drawn?.slice(0, 200)).toEqual(expected?.slice(0, 200));
  });

  it.each([
    ['txn', 'linearizability'],
    ['list-append', 'list-append'],
    ['g-counter', 'g-counter'],
  ])('passes with the workload %s', (workload, checker) => {
    const { reads, verdict } = run(workload, checker);
    expect(reads).not.toEqual([]);
    expect(verdict.outcome).toBe('pass');
  });

  it('sends nothing if the load has no reads', () => {
    expect(run('queue').reads).toEqual([]);
    expect(run('lock').reads).toEqual([]);
    expect(run('kv', 'linearizability', [], { put: 1 }).reads).toEqual([]);
  });
});
