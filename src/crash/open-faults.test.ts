import { expect, it } from 'vitest';
import type { Json, NemesisEventName, SystemFaults } from '../core/index.ts';
import { OpenFaults } from './open-faults.ts';

type Event = [NemesisEventName, Json];

const begin = { method: 'POST', path: '/' } as const;
const control = { control: async () => null };
const faults: SystemFaults = {
  removal: { description: 'removes', isolates: true, begin },
  replacement: { description: 'replaces', purpose: 'membership', begin: control, end: control },
  failover: { description: 'promotes', isolates: true, begin: control },
  snapshot: { description: 'compacts', begin },
};

function interruptedAfter(...events: Event[]) {
  const open = new OpenFaults({ name: 'store', nodes: ['n1', 'n2', 'n3'], args: [], variants: {}, config: {} }, faults);
  for (const [f, value] of events) open.note({ f, value });
  return open.interrupted();
}

const isolatedAfter = (...events: Event[]) => interruptedAfter(...events).isolated;
const began = (kind: string, ...target: string[]): Event => ['fault-begin', { id: kind, kind, target }];

it('has the targets of the open faults that isolate', () => {
  expect(isolatedAfter(began('removal', 'n2'), began('snapshot', 'n1'))).toEqual(['n2']);
  expect(isolatedAfter(began('removal', 'n2'), began('replacement', 'n3'), ['fault-end', { id: 'removal' }])).toEqual(['n3']);
});

it('has a rebuilt node only while such a fault is open', () => {
  const rebuilt: Event = ['node-rebuilt', { node: 'n3' }];
  expect(isolatedAfter(began('removal', 'n1'), rebuilt)).toEqual(['n1', 'n3']);
  expect(isolatedAfter(began('removal', 'n1'), rebuilt, ['fault-end', { id: 'removal' }])).toEqual([]);
  expect(isolatedAfter(began('snapshot', 'n1'), rebuilt)).toEqual([]);
});

it('never has all nodes of a service', () => {
  expect(isolatedAfter(began('removal', 'n1', 'n2', 'n3'))).toEqual([]);
});

it('names an open procedure, which a change of members is not', () => {
  expect(interruptedAfter(began('failover', 'n1'))).toEqual({ isolated: ['n1'], procedure: 'failover' });
  expect(interruptedAfter(began('replacement', 'n1'), began('removal', 'n2'))).toEqual({ isolated: ['n1', 'n2'] });
  expect(interruptedAfter(began('failover', 'n1'), ['fault-end', { id: 'failover' }])).toEqual({ isolated: [] });
});
