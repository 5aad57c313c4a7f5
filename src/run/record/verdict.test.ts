import { describe, expect, it } from 'vitest';
import {
  type CheckerResult,
  type ClientEvent,
  type FaultReport,
  type HistoryEvent,
  type Json,
  type NemesisEvent,
  openGoals,
} from '../../core/index.ts';
import { checkCrashes } from '../checks/crash-check.ts';
import { judgeGoals } from '../goals/goal.ts';
import { LoadCounter } from '../goals/load-counts.ts';
import { runGoals } from '../goals/run-goals.ts';
import { directedEntry } from '../plan/expand.ts';
import { aimsOf } from '../test-support/aims.ts';
import { raftSmokePlan } from '../test-support/plan.ts';
import { buildVerdict } from './verdict.ts';

const checkVacuity = (...of: Parameters<typeof runGoals>) => judgeGoals(runGoals(...of), of[1], of[2].okDuringFaults);

const valid: CheckerResult = { verdict: 'valid', findings: [] };
const invalid: CheckerResult = { verdict: 'invalid', findings: [{ rule: 'x', message: 'wrong' }] };
const unknown: CheckerResult = { verdict: 'unknown', reason: 'spent', findings: [] };
const plan = raftSmokePlan;
const fault = (state: FaultReport['state'], id = 'f1'): FaultReport => ({ id, kind: 'kill', target: ['n1'], state });
const isRead = (f: string) => f === 'get';
const covered = (okDuringFaults: number, okInLoad: number) => ({ okDuringFaults, okInLoad, okChanges: 1, sights: 1 });

function outcome(results: Record<string, CheckerResult>, more: { broken?: Error; interrupted?: string; history?: HistoryEvent[] } = {}) {
  const base = { plan, dir: 'd', startedAt: new Date(0), durationMs: 1, history: [], faults: [], reproduce: 'again', remarks: [] };
  return buildVerdict({ ...base, results, ...more }).outcome;
}

it('advises an interrupted run to finish, and not to remove the faults that it did not reach', () => {
  const faults = [fault('missing')];
  const goals = runGoals(plan, faults, covered(0, 0));
  const base = { plan, startedAt: new Date(0), durationMs: 1, history: [], faults, goals, reproduce: 'again', remarks: [], results: {} };
  const adviceOf = (ending: object) => new Set(openGoals(buildVerdict({ ...base, ...ending }).goals ?? []).map(({ advice }) => advice));
  expect(adviceOf({})).toContain('Remove the cause, or the fault');
  expect(adviceOf({ interrupted: 'interrupted by SIGINT' })).toEqual(new Set(['Let the run finish']));
});

describe('the note of a run', () => {
  const base = { plan, startedAt: new Date(0), durationMs: 1, history: [], faults: [], reproduce: 'again', remarks: [] };

  it('has a line for each remark', () => {
    expect(buildVerdict({ ...base, results: { a: valid }, remarks: ['one; two', 'three'] }).note).toBe('one; two\nthree');
  });

  it('names `durable: false` if an assumed durability has stopped all nodes before the first finding', () => {
    const aims = aimsOf({ scenarioFaults: ['kill-all'] });
    const history: HistoryEvent[] = [{ index: 0, time: 2e9, process: 0, type: 'invoke', f: 'get', value: null }];
    const results = { a: { verdict: 'invalid', findings: [{ rule: 'x', message: 'wrong', events: [0] }] } } as const;
    const noteOf = (isDurabilityAssumed: boolean, beganAtMs: number): string | undefined => {
      const faults = [{ ...fault('in-force'), target: plan.system.nodes, beganAtMs }];
      return buildVerdict({ ...base, plan: { ...plan, aims }, history, results, faults, isDurabilityAssumed }).note;
    };
    expect(noteOf(true, 1000)).toMatch(/^f1 \(\S+\) stopped all nodes.*declare `durable: false`$/);
    expect(noteOf(true, 3000)).toBeUndefined();
    expect(noteOf(false, 1000)).toBeUndefined();
  });
});

it('counts only the faults that took effect as the evidence of their goal', () => {
  const [goal] = runGoals(plan, [fault('in-force'), fault('idle', 'f2')], covered(1, 1));
  expect(goal).toMatchObject({ what: 'every fault becomes active', evidence: '1 fault took effect' });
});

describe('what a run comes to', () => {
  it.each([
    ['all valid', { a: valid }, {}, 'pass'],
    ['one unknown', { a: valid, b: unknown }, {}, 'inconclusive'],
    ['one invalid beside an unknown', { a: unknown, b: invalid }, {}, 'violation'],
    ['a broken harness', { a: valid }, { broken: new Error('disk full') }, 'broken'],
    ['a broken harness after a proven violation', { a: invalid }, { broken: new Error('disk full') }, 'violation'],
    ['an interrupt', { a: valid }, { interrupted: 'SIGINT' }, 'inconclusive'],
    ['an interrupt after a proven violation', { a: invalid }, { interrupted: 'SIGINT' }, 'violation'],
  ] as const)('%s', (_, results, more, expected) => {
    expect(outcome(results, more)).toBe(expected);
  });

  // The bully algorithm takes a node for dead that stands still for a second. On a busy machine, correct nodes then led at the same time.
  it.each([
    ['does not promise to survive that', true, 'inconclusive'],
    ['survives that', false, 'violation'],
  ] as const)('a violation while the machine stood still, if the system %s', (_, isOutside, expected) => {
    const value = { fromMs: 1, toMs: 1000, ...(isOutside ? { isOutside } : {}) };
    const history: HistoryEvent[] = [{ index: 0, time: 0, process: 'nemesis', type: 'info', f: 'lag', value }];
    expect(outcome({ a: invalid }, { history })).toBe(expected);
    expect(outcome({ a: valid }, { history })).toBe('pass');
  });

  it('a violation that a client saw before a fault that the system does not survive, and only that', () => {
    const event = (index: number, ms: number): ClientEvent => ({
      index,
      time: ms * 1e6,
      process: index,
      type: 'ok',
      f: 'get',
      key: 'k',
      value: null,
    });
    const history = [event(0, 1000), event(1, 3000)];
    const killed: FaultReport = { ...fault('in-force'), beganAtMs: 2000, isOutside: true };
    const found = (...events: number[]): CheckerResult => ({
      verdict: 'invalid',
      findings: events.map((index) => ({ rule: 'x', message: `event ${index}`, events: [index] })),
    });
    const base = { plan, dir: 'd', startedAt: new Date(0), durationMs: 1, history, faults: [killed], reproduce: 'again', remarks: [] };
    const early = buildVerdict({ ...base, results: { a: found(1, 0), b: found(1) } });
    expect([early.outcome, early.results['a']?.findings.length, early.results['b']?.verdict]).toEqual(['violation', 1, 'unknown']);
    const late = buildVerdict({ ...base, results: { a: found(1) } });
    expect([late.outcome, late.results['a']?.findings.length]).toEqual(['inconclusive', 1]);
  });

  it.each([
    ['before', 1000, 'violation'],
    ['after', 3000, 'inconclusive'],
  ])('a crash %s a fault that the system does not survive', (_, atMs, outcome) => {
    const death = { node: 'n1', boot: 1, how: 'exit code 1', lastLines: [] };
    const history = [{ index: 0, time: atMs * 1e6, process: 'nemesis', type: 'info', f: 'node-died', value: death } as const];
    const faults: FaultReport[] = [{ ...fault('missing'), beganAtMs: 2000, isOutside: true }];
    const base = { plan, startedAt: new Date(0), durationMs: 1, history, faults, reproduce: 'again', remarks: [] };
    expect(buildVerdict({ ...base, results: { crashes: checkCrashes([death], faults, history) } }).outcome).toBe(outcome);
  });

  it('counts an operation that was never answered as unknown', () => {
    const history: ClientEvent[] = [{ index: 0, time: 0, process: 0, type: 'invoke', f: 'get', key: 'k', value: null }];
    const base = { plan, dir: 'd', startedAt: new Date(0), durationMs: 1, faults: [], reproduce: 'again', remarks: [] };
    expect(buildVerdict({ ...base, results: {}, history }).ops).toEqual({ ok: 0, fail: 0, info: 1 });
  });
});

describe('a vacuous run', () => {
  it.each([
    ['enough happened', [fault('in-force')], 50, 100, 'valid'],
    ['a merged fault is none the worse', [fault('merged')], 50, 100, 'valid'],
    ['a fault is missing', [fault('missing')], 50, 100, 'unknown'],
    ['most faults met no traffic', [fault('idle'), fault('idle', 'f2'), fault('in-force', 'f3')], 50, 100, 'unknown'],
    ['half of them did not', [fault('idle'), fault('in-force', 'f3')], 50, 100, 'valid'],
    ['too little succeeded during faults', [fault('in-force')], 49, 100, 'unknown'],
    ['nothing succeeded at all', [], 0, 0, 'unknown'],
    ['there were no faults to succeed during', [], 0, 100, 'valid'],
  ] as const)('%s', (_, faults, during, all, expected) => {
    expect(checkVacuity(plan, faults, covered(during, all)).verdict).toBe(expected);
  });

  it('is not one whose drawn faults found no message of their type, unless no fault had an effect', () => {
    const step = { kind: 'drop', from: 'nodes', to: 'nodes', match: { type: 'snapshot' }, when: { atMs: 0 } } as const;
    const faults = ['f1', 'f2', 'f3'].map((id) => ({ ...step, id }));
    const check = (faultsDrawn: object, first: FaultReport['state']) =>
      checkVacuity({ ...plan, faults, ...faultsDrawn }, [fault(first), fault('idle', 'f2'), fault('idle', 'f3')], covered(50, 100)).verdict;
    expect([check({ faultsDrawn: true }, 'in-force'), check({ faultsDrawn: true }, 'idle')]).toEqual(['valid', 'unknown']);
    expect(check({ faultsDrawn: undefined }, 'in-force')).toBe('unknown');
  });

  it('is not one whose added maintenance failed under the faults that were aimed at it', () => {
    const check = (ids: string[]) => {
      const faults = ['f1', ...ids].map((id) => ({ id, kind: 'kill', target: 'one', when: { atMs: 0 } }) as const);
      const reports = [fault('in-force'), ...ids.map((id) => fault('idle', id))];
      return checkVacuity({ ...plan, faults, faultsDrawn: true }, reports, covered(50, 100)).verdict;
    };
    expect([check(['f1-task', 'f2-task']), check(['f2', 'f3'])]).toEqual(['valid', 'unknown']);
  });

  // Where a directed plan stops all service, what is open when it stops may be all that the clients do until it is back.
  it.each(['ack-before-fsync', 'commit-previous-term'])('is not that of the plan %s in which every client waited', (name) => {
    const directed = { ...plan, limits: { ...plan.limits, ...directedEntry('raft', name, name).limits } };
    expect(checkVacuity(directed, [fault('in-force')], covered(0, 1000)).verdict).toBe('valid');
  });

  it('is not one for which only the stops of the majority phase came', () => {
    const withMajorityPhase = { ...plan, core: { stops: [{ node: 'n3', how: 'dead' }], cuts: [] } } as const;
    const stop = (state: FaultReport['state']) => ({ ...fault(state, 'core-n3'), ofCore: true }) as const;
    expect(checkVacuity(withMajorityPhase, [stop('idle')], covered(0, 100)).verdict).toBe('valid');
    expect(checkVacuity(withMajorityPhase, [stop('missing')], covered(0, 100)).verdict).toBe('unknown');
    // They are no coverage either: the load is over when they come.
    const scheduled = { ...withMajorityPhase, faults: [{ id: 'f1', kind: 'kill', target: 'n1', when: { atMs: 0 } }] } as const;
    expect(checkVacuity(scheduled, [fault('idle'), stop('in-force')], covered(50, 100)).verdict).toBe('unknown');
    expect(checkVacuity(scheduled, [fault('in-force'), stop('merged')], covered(50, 100)).verdict).toBe('valid');
  });

  it('is not one in which service was impossible by theory, unless nothing succeeded at all', () => {
    expect(checkVacuity(plan, [fault('in-force')], covered(0, 10), true).verdict).toBe('valid');
    expect(checkVacuity(plan, [fault('in-force')], covered(0, 0), true).verdict).toBe('unknown');
  });

  it('is one in which nothing was changed, or nobody saw that it was', () => {
    const checked = (more: object, unavailable?: boolean) => checkVacuity(plan, [], { ...covered(0, 100), ...more }, unavailable);
    expect(checked({ okChanges: 0 })).toMatchObject({
      verdict: 'unknown',
      reason: 'the run proves nothing: not one operation that changes something succeeded',
    });
    expect(checked({ sights: 0 })).toMatchObject({
      verdict: 'unknown',
      reason: 'the run proves nothing: no read ever found anything but the initial value',
    });
    expect(checked({ okChanges: 0, sights: 0 }, true).verdict).toBe('valid');
  });

  it.each([
    ['reads that find nothing', [['get', 'ok', null]], [0, 0]],
    ['a read that finds something', [['get', 'ok', 'a']], [0, 1]],
    [
      'writes that fail, or of which nobody knows',
      [
        ['put', 'fail', 'a'],
        ['put', 'info', 'a'],
      ],
      [0, 0],
    ],
    ['a write', [['put', 'ok', 'a']], [1, 0]],
    ['a swap of nothing', [['cas', 'ok', [null, 'a']]], [1, 0]],
    ['a swap of a value', [['cas', 'ok', ['a', 'b']]], [1, 1]],
    ['a swap that fails, for it finds another value', [['cas', 'fail', ['a', 'b'], 'c']], [0, 1]],
    ['a swap that fails, for it finds none', [['cas', 'fail', ['a', 'b'], null]], [0, 0]],
  ] as const)('counts what is changed and seen: %s', (_, events, expected) => {
    const coverage = new LoadCounter(isRead);
    for (const [f, type, value, seen] of events as readonly (readonly [string, ClientEvent['type'], Json, Json?])[]) {
      const event = { index: 0, time: 0, process: 0, f, key: 'k' };
      coverage.history({ ...event, type: 'invoke', value: null });
      coverage.history({ ...event, type, value, ...(seen === undefined ? {} : { seen }) });
    }
    expect([coverage.okChanges, coverage.sights]).toEqual(expected);
  });

  it('does not count what succeeded in the majority phase', () => {
    const coverage = new LoadCounter(isRead);
    const base = { index: 0, time: 0 };
    coverage.history({ ...base, process: 'nemesis', type: 'info', f: 'phase', value: { name: 'core' } });
    coverage.history({ ...base, process: 'nemesis', type: 'info', f: 'fault-begin', value: { id: 'core-n3' } });
    for (const type of ['invoke', 'ok'] as const) coverage.history({ ...base, process: 0, type, f: 'get', key: 'k', value: null });
    expect([coverage.okDuringFaults, coverage.okInLoad]).toEqual([0, 0]);
  });

  it('does not count final reads, but what the load phase began and ended late', () => {
    const coverage = new LoadCounter(isRead);
    const base = { index: 0, time: 0 };
    const phase = (name: string): void => coverage.history({ ...base, process: 'nemesis', type: 'info', f: 'phase', value: { name } });
    const client = (process: number, type: ClientEvent['type']): void =>
      coverage.history({ ...base, process, type, f: 'get', key: 'k', value: null });
    phase('safety');
    client(0, 'invoke');
    phase('heal');
    client(0, 'ok');
    phase('final-reads');
    client(0, 'invoke');
    client(0, 'ok');
    expect(coverage.okInLoad).toBe(1);
  });

  it('counts what began while a fault was active', () => {
    const coverage = new LoadCounter(isRead);
    const client = (process: number, type: ClientEvent['type']): HistoryEvent => ({
      index: 0,
      time: 0,
      process,
      type,
      f: 'get',
      key: 'k',
      value: null,
    });
    const nemesis = (f: NemesisEvent['f']): HistoryEvent => ({
      index: 0,
      time: 0,
      process: 'nemesis',
      type: 'info',
      f,
      value: { id: 'f1' },
    });
    const story = [
      client(0, 'invoke'),
      nemesis('fault-begin'),
      client(0, 'ok'),
      client(1, 'invoke'),
      nemesis('fault-end'),
      client(1, 'ok'),
      client(2, 'invoke'),
      client(2, 'ok'),
    ];
    for (const event of story) coverage.history(event);
    expect([coverage.okDuringFaults, coverage.okInLoad]).toEqual([1, 3]);
  });
});

describe('a liveness finding', () => {
  const phase = (name: string): HistoryEvent => ({ index: 0, time: 0, process: 'nemesis', type: 'info', f: 'phase', value: { name } });
  const lag: HistoryEvent = { index: 0, time: 0, process: 'nemesis', type: 'info', f: 'lag', value: { fromMs: 1, toMs: 500 } };

  it('stands wherever the harness stood still, because deadlines leave that time out', () => {
    const history = [lag, phase('safety'), lag, phase('core'), lag, phase('heal'), lag];
    expect(outcome({ liveness: invalid }, { history })).toBe('violation');
  });
});
