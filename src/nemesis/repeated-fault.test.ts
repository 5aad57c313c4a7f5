import { expect, it } from 'vitest';
import { FaultlineError, type NodeId, type ServiceFault } from '../core/index.ts';
import { createRepeatedFault, isRepeatable, type RepeatedFaultContext, RequestCosts } from './repeated-fault.ts';
import { createTestWorld } from './test-support/world.ts';

const nodes = ['n1', 'n2', 'n3'];
const snapshot = { description: 'x', begin: { method: 'POST', path: '/snapshot' } } as const;

/** Each request takes `tookMs`, and fails if `error` is given. */
function setUp(tookMs: number, error?: Error) {
  const world = createTestWorld(nodes);
  const { clock } = world.cluster;
  const asked: { node: NodeId; atMs: number }[] = [];
  const failures: Error[] = [];
  const context = {
    seed: 1,
    clock,
    nodes,
    doomed: [],
    requestCosts: new RequestCosts(),
    leader: () => 'n2',
    failed: (failure) => failures.push(failure),
    cluster: {
      state: () => 'up',
      boot: () => 1,
      lost: () => undefined,
      ask(node, _request, done) {
        asked.push({ node, atMs: clock.now() });
        clock.timer(tookMs, () => done(error));
      },
    },
  } satisfies RepeatedFaultContext;
  const runFor = (forMs: number, more: Partial<ServiceFault> = {}) => {
    const fault = createRepeatedFault({ id: 'f1', kind: 'snapshot', everyMs: 100 }, { ...more, ...snapshot }, nodes, context);
    let hasEnded = false;
    fault.begin(() => {});
    world.runUntil(clock.now() + forMs);
    fault.end(() => {
      hasEnded = true;
    });
    while (!hasEnded) world.runUntil(clock.now() + 1);
    return fault.proof();
  };
  return { world, asked, failures, runFor };
}

it('asks each node about as often as the step says, and no more after its end', () => {
  const { world, asked, runFor } = setUp(1);
  expect(runFor(10_000).state).toBe('in-force');
  for (const node of nodes) expect(asked.filter((each) => each.node === node).length).toBeCloseTo(100, -1.5);
  const count = asked.length;
  world.runUntil(20_000);
  expect(asked).toHaveLength(count);
});

it('gives a slow request a tenth of the time, also across steps', () => {
  const { asked, runFor } = setUp(3000);
  for (let count = 0; count < 50; count += 1) runFor(2000, { target: 'leader' });
  expect(asked.map(({ node }) => node)).toEqual(['n2', 'n2', 'n2', 'n2']);
});

it('is idle, and never missing, if every request fails', () => {
  const { asked, failures, runFor } = setUp(1, new FaultlineError('bad-status', '500'));
  expect(runFor(1000)).toEqual({ state: 'idle', effect: { doneAtMs: {} } });
  expect(asked.length).toBeGreaterThan(nodes.length);
  expect(failures).toEqual([]);
});

it('repeats only a single request', () => {
  const others = [{ end: snapshot.begin }, { isolates: true }, { begin: { control: async () => null } }, { begin: { restartWith: {} } }];
  expect(isRepeatable(snapshot)).toBe(true);
  expect(others.filter((other) => isRepeatable({ ...snapshot, ...other } as ServiceFault))).toEqual([]);
});
