import { expect, it } from 'vitest';
import type { FaultStep, LinkEnd } from '../../core/index.ts';
import { resolved } from '../../system/test-support/resolve.ts';
import { trafficOf } from './traffic.ts';

const when = { atMs: 0 };
const isolate = { id: 'f1', kind: 'partition', shape: 'isolate', when };
const oneWay = { ...isolate, shape: 'one-way' };
const delay = (from: LinkEnd, to: LinkEnd) => ({ id: 'f1', kind: 'delay', from, to, latencyMs: 1, when });
const failover = { faults: { failover: { begin: { control() {} } }, flush: { begin: { method: 'POST', path: '/' } } } };

it.each<[string, object[], object, string[]]>([
  ['no fault', [], {}, []],
  ['partitions and kills', [isolate, { id: 'f2', kind: 'kill', target: 'one', when }], { framed: true }, []],
  ['a one-way partition of streams', [oneWay], {}, []],
  ['a one-way partition of frames', [oneWay], { framed: true }, ['peers']],
  ['a partition with clients', [{ ...isolate, withClients: true }], {}, ['clients']],
  ['a delay between nodes', [delay('leader', 'nodes')], {}, ['peers']],
  ['a delay of clients', [delay('clients', 'nodes')], {}, ['clients']],
  ['a delay to one client', [delay('nodes', ['c1'])], {}, ['clients']],
  ['a delay to anybody', [delay(['n1'], 'any')], {}, ['peers', 'clients']],
  ['a fault that a message ends', [{ ...isolate, until: { event: 'frame' } }], {}, ['peers', 'clients']],
  ['a fault that may reset connections', [{ id: 'f1', kind: 'failover', when }], failover, ['peers']],
  ['a fault that only sends a request', [{ id: 'f1', kind: 'flush', when }], failover, []],
])('a plan with %s gets only the proxies that it needs', (_, faults, system, proxied) => {
  expect(trafficOf({ faults: faults as FaultStep[] }, resolved(system))).toEqual({
    proxiesPeers: proxied.includes('peers'),
    proxiesClients: proxied.includes('clients'),
  });
});

it('frames pass the proxies if the majority phase cuts a link one way', () => {
  const core = { stops: [], cuts: [{ from: 'n1', to: 'n2' }] };
  expect(trafficOf({ faults: [], core }, resolved({ framed: true })).proxiesPeers).toBe(true);
});

it('any reset leads all connections between services through the proxies', () => {
  const faults: FaultStep[] = [{ id: 'f1', kind: 'reset', from: 'clients', to: 'nodes', when }];
  expect(trafficOf({ faults, system: { services: [] } }, resolved({})).proxiesPeers).toBe(true);
  expect(trafficOf({ faults, system: {} }, resolved({})).proxiesPeers).toBe(false);
});
