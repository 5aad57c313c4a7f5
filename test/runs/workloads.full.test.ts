/** Runs each workload on our systems: correct ones pass, and planted bugs that the workload can show are found. */

import { describe, expect, it } from 'vitest';
import { SeedRunner } from '../../src/campaign/sim/seed-runner.ts';
import { smallEntry } from '../../src/campaign/test-support/seeds.ts';
import { isJsonObject, type Request, type SimulatedLaunch } from '../../src/core/index.ts';
import { builtInSystems, checkerNames, workloadNamed } from '../../src/run/plan/systems.ts';
import { flat, resolved } from '../../src/system/test-support/resolve.ts';
import { workloads } from '../../workloads/index.ts';

const seeds = Array.from({ length: 6 }, (_, i) => i + 1);

/** The outcome of each seed. A seed runs when its outcome is requested. */
function* outcomes(workload: string, system: string, bug?: string, systems = builtInSystems): Generator<string> {
  const small = smallEntry(bug);
  const entry = {
    ...small,
    system: { ...small.system, name: system },
    workload: { name: workload },
    nemesis: { kind: 'random', randomFaults: ['power-cut-all', 'partition-leader', 'kill'], intervalMs: 1500, durationMs: 700 },
    checkers: checkerNames(workloadNamed(workload).checkers).slice(0, 1),
    // Little may succeed in a short run that has power cuts of all nodes.
    limits: { minOkDuringFaults: 0 },
  } as const;
  const runner = new SeedRunner({ entries: [entry], strategy: 'swarm', fixed: { keepSuite: true, timeLimitMs: 4000 } }, systems);
  for (const seed of seeds) {
    const { run } = runner.run({ seed, entry: 0 });
    const isExcused = run.outcome === 'inconclusive' && JSON.stringify(run).includes('of unknown outcome may have taken');
    yield isExcused ? 'excused loss' : run.outcome;
  }
}

/** Whether one of the seeds finds a violation. */
function isFound(workload: string, system: string, bug?: string, systems = builtInSystems): boolean {
  for (const outcome of outcomes(workload, system, bug, systems)) if (outcome === 'violation') return true;
  return false;
}

/** Raft nodes with a mistake: they carry out other requests than they receive. */
function withMistake(change: (request: Request) => Request): typeof builtInSystems {
  const raft = flat(builtInSystems.get('raft') ?? expect.fail());
  const simulate = (launch: SimulatedLaunch) => {
    const host = raft.simulate?.(launch) ?? expect.fail();
    const { request } = host;
    host.request = (received, respond) => request.call(host, change(received), respond);
    return host;
  };
  return new Map([['raft', resolved({ ...raft, simulate })]]);
}

/** The reference protocols stream no changes, and read by no predicate. The adapters' tests have those workloads. */
const unserved = ['watch', 'closed-predicate'];

describe.each([...workloads.keys()].filter((name) => !unserved.includes(name)))('workload %s', (workload) => {
  it('passes on correct systems', () => {
    // These queues remove an element even if the answer to its dequeue is lost.
    const expected = workload === 'total-queue' ? ['pass', 'excused loss'] : ['pass'];
    expect(new Set([...outcomes(workload, 'raft'), ...outcomes(workload, 'primary-backup')])).toEqual(new Set(expected));
  });

  // A bank keeps its total if whole transfers are lost.
  const [what, bug] =
    workload === 'bank'
      ? ['lost updates', 'transaction-reads-early']
      : ['acknowledged changes that a power cut removed', 'ack-before-fsync'];
  it(`finds ${what}`, () => {
    expect(isFound(workload, 'raft', bug)).toBe(true);
  });
});

it('the workloads counter and queue find operations that were applied twice', () => {
  for (const workload of ['counter', 'queue']) expect(isFound(workload, 'raft', 'retry-applied-twice'), workload).toBe(true);
});

it('the workload txn finds transactions that ignore their conditions', () => {
  const careless = withMistake((request) =>
    isJsonObject(request.body) && request.path === '/txn' ? { ...request, body: { ...request.body, if: [] } } : request,
  );
  expect(isFound('txn', 'raft', undefined, careless)).toBe(true);
});

it('the workload fenced-lock finds a release that does not compare the token', () => {
  const careless = withMistake((request) =>
    request.path.endsWith('/release') ? { ...request, method: 'DELETE', path: request.path.slice(0, -'/release'.length) } : request,
  );
  expect(isFound('fenced-lock', 'raft', undefined, careless)).toBe(true);
});
