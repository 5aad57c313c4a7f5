import { describe, expect, it } from 'vitest';
import type { HistoryEvent } from '../../core/index.ts';
import { raftSmokePlan } from '../test-support/plan.ts';
import { extractClientScript } from './write-report.ts';

const plan = { ...raftSmokePlan, load: { ...raftSmokePlan.load, concurrency: 2 } };
const phase = (name: string, time: number): HistoryEvent => ({
  index: 0,
  time,
  process: 'nemesis',
  type: 'info',
  f: 'phase',
  value: { name },
});
const invoke = (process: number, time: number, f = 'get'): HistoryEvent => ({
  index: 0,
  time,
  process,
  type: 'invoke',
  f,
  key: 'k1',
  value: f === 'get' ? null : 'v',
  node: 'n1',
});
const ok = (process: number, time: number, f = 'get'): HistoryEvent => ({
  index: 0,
  time,
  process,
  type: 'ok',
  f,
  key: 'k1',
  value: 'v',
  node: 'n1',
});

describe('the script of a history', () => {
  it('has the operations of the load phase with their clients and times', () => {
    const history = [
      phase('set-up', 0),
      phase('safety', 2_000_001_000),
      invoke(0, 2_000_001_000),
      invoke(5, 2_003_457_000, 'put'),
      { index: 0, time: 3e9, process: 'nemesis', type: 'info', f: 'fault-begin', value: { id: 'f1' } } as const,
      ok(5, 3e9, 'put'),
      invoke(4, 3.5e9),
    ];
    expect(extractClientScript(history, plan)).toEqual([
      { client: 0, atMs: 0, f: 'get', key: 'k1', value: null, readOnly: true },
      { client: 1, atMs: 3.456, f: 'put', key: 'k1', value: 'v', readOnly: false },
      { client: 0, atMs: 1499.999, f: 'get', key: 'k1', value: null, readOnly: true },
    ]);
  });

  it.each(['core', 'heal', 'stop'])('ends with the load phase when the next phase is %s', (next) => {
    expect(
      extractClientScript([phase('safety', 0), invoke(0, 1e6), phase(next, 2e6), ok(0, 2e6), invoke(1, 3e6), phase('safety', 4e6)], plan),
    ).toHaveLength(1);
  });

  it('is empty for a run without a load phase', () => {
    expect(extractClientScript([phase('set-up', 0), invoke(0, 1)], plan)).toEqual([]);
  });

  it('takes `readOnly` from the script of the run, if there is one', () => {
    const scripted = { ...plan, load: { ...plan.load, script: [{ client: 0, atMs: 0, f: 'peek', value: null, readOnly: true }] } };
    expect(extractClientScript([phase('safety', 0), invoke(0, 1e6, 'peek')], scripted)).toMatchObject([{ f: 'peek', readOnly: true }]);
    expect(extractClientScript([phase('safety', 0), invoke(0, 1e6, 'peek')], plan)).toMatchObject([{ f: 'peek', readOnly: false }]);
  });

  it('is refused for an unknown workload', () => {
    expect(() => extractClientScript([], { ...plan, workload: { ...plan.workload, name: 'no' } })).toThrow('got "no"');
  });
});
