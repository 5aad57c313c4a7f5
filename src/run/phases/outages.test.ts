import { expect, it } from 'vitest';
import { type FaultStep, parseLink } from '../../core/index.ts';
import { service } from '../../nemesis/test-support/scripted-run.ts';
import { raftSmokePlan } from '../test-support/plan.ts';
import { Outages } from './outages.ts';

const services = [service('db'), service('api', 2, { needs: ['db'] }), service('web')];
const system = { ...raftSmokePlan.system, services, nodes: services.flatMap(({ nodes }) => nodes) };

type Fault = [kind: string, node: string, fromMs: number, toMs?: number];

function outagesAt(nowMs: number, faults: Fault[]) {
  const steps = faults.map(
    ([kind, target], index) => ({ id: `f${index}`, kind, shape: 'isolate', ...(parseLink(target) ?? { target }) }) as FaultStep,
  );
  const links = () => [{ from: 'web-1', to: 'api-1' }];
  const outages = new Outages({
    clock: { now: () => nowMs },
    plan: () => ({ system, faults: steps }),
    rules: { hasDependencies: true },
    links,
  });
  for (const [index, [, node, fromMs, toMs]] of faults.entries()) {
    const event = { index, process: 'nemesis', type: 'info', value: { id: `f${index}`, target: [node] } } as const;
    outages.event({ ...event, f: 'fault-begin', time: fromMs * 1e6 });
    if (toMs !== undefined) outages.event({ ...event, f: 'fault-end', time: toMs * 1e6 });
  }
  return outages;
}

const down: Fault = ['kill', 'db-1', 0];
const back: Fault = ['kill', 'db-1', 0, 5000];

it.each<[string, number, Fault[], object, boolean]>([
  ['while its dependency stays down', 3000, [down], {}, true],
  ['while that of a service which it was seen to dial does', 3000, [down], { node: 'web-1' }, true],
  ['while it is partitioned', 3000, [['partition', 'api-1', 0]], {}, true],
  ['at its start without the dependency', 400, [down, ['kill', 'api-1', 100, 300]], {}, true],
  ['at the end of a shutdown that has waited for the dependency', 5200, [back], {}, true],
  ['when keepalive has found a silent connection', 11_000, [['blackhole', 'api-1 -> db-1', 0, 1000]], {}, true],
  ['as soon as a connection has gone silent', 500, [['blackhole', 'api-1 -> db-1', 0, 1000]], {}, false],
  ['over a minute after that', 61_000, [['blackhole', 'api-1 -> db-1', 0, 1000]], {}, false],
  ['as soon as the connection breaks', 50, [down], {}, false],
  ['by a signal', 3000, [down], { how: 'SIGSEGV' }, false],
  ['when its dependency returns from a short outage', 1200, [['kill', 'db-1', 0, 1000]], {}, false],
  ['long after the outage', 7000, [back], {}, false],
  ['while its caller is down', 3000, [['kill', 'web-1', 0]], {}, false],
  ['while its caller is partitioned', 3000, [['partition', 'web-1', 0]], {}, false],
  ['while another replica is down', 3000, [['kill', 'api-2', 0]], {}, false],
])('judges a node that exits %s', (_, nowMs, faults, fields, isExcused) => {
  const death = { node: 'api-1', boot: 1, how: 'exit code 1', ...fields };
  expect(outagesAt(nowMs, faults).causeOf(death) !== undefined).toBe(isExcused);
});

it('grants twice a long outage of a dependency for the backoff', () => {
  expect([6000, 20_000].map((nowMs) => outagesAt(nowMs, [back]).backoffLeftMs())).toEqual([9000, 0]);
  expect(outagesAt(1000, [['kill', 'db-1', 0, 1000]]).backoffLeftMs()).toBe(0);
  expect(outagesAt(5000, [['kill', 'web-1', 0, 5000]]).backoffLeftMs()).toBe(0);
});
