import { describe, expect, it } from 'vitest';
import { type Cluster, processesOf, refusedNow, tooLate } from '../cluster/index.ts';
import { FaultlineError, type FaultStep, type Probe, type Request } from '../core/index.ts';
import { createServiceFault } from './service-fault.ts';
import { play } from './test-support/play.ts';
import { createTestWorld } from './test-support/world.ts';

const begin: Probe = { method: 'POST', path: '/stale/on' };
const end: Probe = { method: 'POST', path: '/stale/off' };

/** The fault on n1, on a node that refuses to end it until then. */
function underway(refusesUntilMs: number) {
  const world = createTestWorld(['n1']);
  const failures: Error[] = [];
  const { clock } = world.cluster;
  const fault = createServiceFault({ id: 'f1', kind: 'stale' }, { begin, end }, ['n1'], {
    cluster: {
      ...world.cluster,
      ask: (_node, probe, done) =>
        clock.timer(10, () => (probe === end && clock.now() < refusesUntilMs ? done(new Error('refused')) : done(undefined, { on: true }))),
    },
    clock,
    nodes: ['n1'],
    leader: () => undefined,
    doomed: [],
    failed: (error) => failures.push(error),
  });
  let endedAtMs: number | undefined;
  fault.begin(() => fault.end(() => (endedAtMs = clock.now())));
  world.runUntil(60_000);
  return { failures, endedAtMs, proof: fault.proof() };
}

describe('a fault that nodes begin and end on request', () => {
  it('is proven by the answers, and its end is requested until it succeeds', () => {
    const { failures, endedAtMs, proof } = underway(2000);
    expect(proof).toEqual({ state: 'in-force', effect: { answers: { n1: { on: true } } } });
    expect(failures).toEqual([]);
    expect(endedAtMs).toBeGreaterThanOrEqual(2000);
  });

  it('has no effect if the node refuses it', () => {
    const world = createTestWorld(['n1']);
    const { clock } = world.cluster;
    const context = { clock, nodes: ['n1'], doomed: [], leader: () => undefined, failed: () => {} };
    const stateAfter = (code: string, ending: object = { end }, mayFail = false): string => {
      const error = new FaultlineError(code, 'not now');
      const fault = createServiceFault({ id: 'f1', kind: 'stale' }, { begin, ...ending }, ['n1'], {
        ...context,
        mayFail: () => mayFail,
        cluster: { ...world.cluster, ask: (_node, _probe, done) => done(error) },
      });
      fault.begin(() => {});
      return fault.proof().state;
    };
    expect([stateAfter(refusedNow), stateAfter('not-found'), stateAfter(tooLate)]).toEqual(['idle', 'missing', 'missing']);
    expect(stateAfter(tooLate, {})).toBe('idle');
    // Another fault explains a failure, but what has to be undone may be half done.
    expect([stateAfter('failed', {}), stateAfter('failed', {}, true), stateAfter('failed', { end }, true)]).toEqual([
      'missing',
      'idle',
      'missing',
    ]);
  });

  it.each<[string, string, (cluster: Cluster) => void]>([
    ['stays up', 'missing', () => {}],
    ['is being killed', 'merged', (cluster) => processesOf(cluster).kill('n1', () => {})],
    [
      'is killed and back at once',
      'merged',
      (cluster) => processesOf(cluster).kill('n1', () => cluster.start('n1', { args: [], config: {} }, () => {})),
    ],
  ])('whose connection breaks while the node %s is %s', (_, state, inject) => {
    const { cluster, runUntil } = createTestWorld(['n1']);
    const fault = createServiceFault({ id: 'f1', kind: 'stale' }, { begin }, ['n1'], {
      clock: cluster.clock,
      nodes: ['n1'],
      doomed: [],
      leader: () => undefined,
      failed: () => {},
      cluster: { ...cluster, ask: (_node, _probe, done) => done(new Error('socket hang up')) },
    });
    const states: string[] = [];
    inject(cluster);
    fault.begin(() => states.push(fault.proof().state));
    runUntil(5000);
    expect(states).toEqual([state]);
  });

  it('is ended once the node goes on, if the node is paused at its end', () => {
    const world = createTestWorld(['n1']);
    const { clock } = world.cluster;
    const asked: number[] = [];
    let state: 'paused' | 'up' = 'up';
    const fault = createServiceFault({ id: 'f1', kind: 'stale' }, { begin, end }, ['n1'], {
      clock,
      nodes: ['n1'],
      doomed: [],
      leader: () => undefined,
      failed: () => {},
      cluster: {
        ...world.cluster,
        state: () => state,
        ask(_node, probe, done) {
          if (probe === end) asked.push(clock.now());
          done(undefined, null);
        },
      },
    });
    fault.begin(() => {});
    state = 'paused';
    clock.timer(20_000, () => {
      state = 'up';
    });
    fault.end(() => {});
    world.runUntil(30_000);
    expect(asked).toEqual([expect.any(Number)]);
    expect(asked[0]).toBeGreaterThanOrEqual(20_000);
  });

  it('ends the run if the fault cannot be ended', () => {
    const { failures, endedAtMs } = underway(Number.POSITIVE_INFINITY);
    expect(failures).toMatchObject([{ code: 'fault-not-ended', message: expect.stringContaining('f1 (stale) could not be ended on n1') }]);
    expect(endedAtMs).toBeDefined();
  });
});

/** A node that carries out each request after its time. `beginError`: what it answers to `begin`, although that has its effect. */
function onSlowNode(takesMs: { begin: number; end: number }, options: { timeoutMs?: number; beginError?: Error; isPaused?: true } = {}) {
  const { cluster, runUntil } = createTestWorld(['n1']);
  const { clock } = cluster;
  const failures: string[] = [];
  const done: string[] = [];
  let isPaused = false;
  const ask: Cluster['ask'] = (_node, probe, answer, timeoutMs = 1000) => {
    const name = probe === begin ? 'begin' : 'end';
    const isLate = takesMs[name] > timeoutMs;
    isPaused = name === 'begin' && options.isPaused === true;
    if (isLate) clock.timer(timeoutMs, () => answer(new FaultlineError(tooLate, 'No answer.')));
    clock.timer(takesMs[name], () => {
      isPaused = false;
      done.push(name);
      if (!isLate) answer(name === 'begin' ? options.beginError : undefined);
    });
  };
  const fault = createServiceFault({ id: 'f1', kind: 'stale' }, { begin, end, timeoutMs: options.timeoutMs }, ['n1'], {
    cluster: { ...cluster, ask, state: () => (isPaused ? 'paused' : 'up') },
    clock,
    nodes: ['n1'],
    doomed: [],
    leader: () => undefined,
    failed: ({ message }) => failures.push(message),
  });
  fault.begin(() => fault.end(() => {}));
  runUntil(600_000);
  return { state: fault.proof().state, done, failures };
}

describe('a fault of a slow node', () => {
  const inOrder = { done: ['begin', 'end'], failures: [] };

  it('waits longer than a probe, and as long as the module says', () => {
    expect(onSlowNode({ begin: 3000, end: 8000 })).toEqual({ state: 'in-force', ...inOrder });
    expect(onSlowNode({ begin: 40_000, end: 40_000 }, { timeoutMs: 60_000 })).toEqual({ state: 'in-force', ...inOrder });
  });

  it('is ended after a begin that failed, or that reached a paused node', () => {
    expect(onSlowNode({ begin: 10, end: 10 }, { beginError: new Error('500') })).toEqual({ state: 'missing', ...inOrder });
    expect(onSlowNode({ begin: 40_000, end: 10 }, { isPaused: true })).toEqual({ state: 'merged', ...inOrder });
  });

  it('is not ended after a refusal', () => {
    const beginError = new FaultlineError(refusedNow, 'not now');
    expect(onSlowNode({ begin: 10, end: 10 }, { beginError })).toEqual({ state: 'idle', done: ['begin'], failures: [] });
  });

  it('ends the run if a request is still open, and names the setting', () => {
    const lateBegin = onSlowNode({ begin: 40_000, end: 10 });
    expect(lateBegin).toMatchObject({ done: ['end', 'begin'], failures: [expect.stringMatching(/may still begin.*`timeoutMs`/)] });
    expect(onSlowNode({ begin: 10, end: 40_000 }).failures).toEqual([expect.stringMatching(/could not be ended.*`timeoutMs`/)]);
  });
});

it.each([
  ['since before the fault is left to the checks', 0, Number.POSITIVE_INFINITY, 0],
  ['only since `begin` breaks the run', 1500, Number.POSITIVE_INFINITY, 1],
  ['since before the fault breaks the run if it comes back', 0, 100_000, 1],
])('a node that answers nothing %s', (_, fromMs, toMs, failureCount) => {
  const { cluster, runUntil } = createTestWorld(['n1']);
  const { clock } = cluster;
  const failures: Error[] = [];
  const ask: Cluster['ask'] = (_node, _probe, answer, timeoutMs = 1000) =>
    void clock.timer(timeoutMs, () => answer(new FaultlineError(tooLate, 'No answer.')));
  const fault = createServiceFault({ id: 'f1', kind: 'stale' }, { begin, end }, ['n1'], {
    cluster: { ...cluster, ask },
    clock,
    nodes: ['n1'],
    doomed: [],
    leader: () => undefined,
    failed: (error) => failures.push(error),
    isNodeSilent: (_node, done) => void clock.timer(1000, () => done(clock.now() >= fromMs && clock.now() < toMs)),
  });
  let isOver = false;
  fault.begin(() => fault.end(() => (isOver = true)));
  runUntil(200_000);
  expect([isOver, fault.proof().state, failures.length]).toEqual([true, 'missing', failureCount]);
});

/** Whoever leads keeps the list of members. n1 leads until 1 s, then nobody, and n2 from 1.5 s. After `lastMs` nobody leads. */
function memberFault(beginAtMs: number, refusesUntilMs = 0, lastMs = Number.POSITIVE_INFINITY, refusesFromMs = Number.POSITIVE_INFINITY) {
  const world = createTestWorld(['n1', 'n2', 'n3']);
  const { clock } = world.cluster;
  const failures: Error[] = [];
  let members: readonly string[] = ['n1', 'n2', 'n3'];
  const leader = () => (clock.now() > lastMs ? undefined : clock.now() < 1000 ? 'n1' : clock.now() < 1500 ? undefined : 'n2');
  const become = (wanted: readonly string[]): Request => ({ method: 'POST', path: '/members', body: wanted });
  const fault = createServiceFault(
    { id: 'f1', kind: 'member' },
    {
      begin: { reads: '/members', change: (node, now) => become((now as string[]).filter((member) => member !== node)) },
      end: {
        reads: '/members',
        change: (node, now) => ((now as string[]).includes(node) ? undefined : become([...(now as string[]), node])),
      },
    },
    ['n3'],
    {
      cluster: {
        ...world.cluster,
        ask: (node, probe, done) =>
          clock.timer(10, () => {
            const { method, body } = probe as Request;
            const refuses = clock.now() < refusesUntilMs || clock.now() > refusesFromMs;
            if (node !== leader() || (method === 'POST' && refuses)) return done(new FaultlineError(refusedNow, 'not now'));
            if (method === 'POST') members = body as string[];
            done(undefined, members);
          }),
      },
      clock,
      nodes: ['n1', 'n2', 'n3'],
      leader,
      doomed: [],
      failed: (error) => failures.push(error),
    },
  );
  world.runUntil(beginAtMs);
  fault.begin(() => {});
  return {
    failures,
    proof: () => fault.proof(),
    members: () => members,
    runUntil: world.runUntil,
    end: () => fault.end(() => {}),
  };
}

describe('a fault that the leader begins and ends', () => {
  it('is ended by another leader, which restores what was changed', () => {
    const { failures, proof, members, runUntil, end } = memberFault(500);
    runUntil(900);
    expect([members(), proof()]).toEqual([['n1', 'n2'], { state: 'in-force', effect: { answers: { n3: ['n1', 'n2'] } } }]);
    runUntil(1100);
    end();
    expect(members()).toEqual(['n1', 'n2']);
    runUntil(3000);
    expect([members(), failures]).toEqual([['n1', 'n2', 'n3'], []]);
  });

  it('is not blamed if nobody leads any more: that is a failure of the system', () => {
    const { failures, runUntil, end } = memberFault(500, 0, 900);
    runUntil(950);
    end();
    runUntil(60_000);
    expect(failures).toEqual([]);
  });

  it('leaves a leader that keeps refusing to end it to the checks', () => {
    const kept = memberFault(500, 0, Number.POSITIVE_INFINITY, 900);
    kept.runUntil(950);
    kept.end();
    kept.runUntil(60_000);
    expect([kept.members(), kept.failures]).toEqual([['n1', 'n2'], []]);
  });

  it('waits for a leader, and has no effect if the leader refuses for long', () => {
    const late = memberFault(1100);
    late.runUntil(3000);
    expect(late.proof().state).toBe('in-force');
    const refused = memberFault(500, 60_000);
    refused.runUntil(10_000);
    expect(refused.proof()).toEqual({ state: 'idle', effect: { answers: {} }, reason: 'n3: not now' });
  });
});

it.each([
  ['n1', 1000, 3, 'in-force'],
  ['n1', 1000, Number.POSITIVE_INFINITY, 'missing'],
  ['n2', 1000, 1, 'missing'],
  ['n1', 5000, 1, 'missing'],
])('after a kill of one program of n1, a task on %s at %i ms that fails %d times is %s', (node, atMs, failureCount, state) => {
  const task: Probe = { method: 'POST', path: '/compact' };
  const own = { 'kill-server': { description: '', begin, isolates: true }, compact: { description: '', begin: task } } as const;
  const steps = [
    { id: 'f1', kind: 'kill-server', target: ['n1'], when: { atMs: 100 }, forMs: 100 },
    { id: 'f2', kind: 'compact', target: [node], when: { atMs }, forMs: 100 },
  ] as unknown as FaultStep[];
  let askedCount = 0;
  const ask: Cluster['ask'] = (_node, probe, done) => {
    if (probe === task) askedCount += 1;
    if (probe === task && askedCount <= failureCount) done(new Error('nothing listens'));
    else done(undefined, null);
  };
  const { world, report } = play(steps, ({ cluster }) => Object.assign(cluster, { ask }), 42, {}, own);
  world.runUntil(10_000);
  expect(report('f2').state).toBe(state);
});
