import { expect, it } from 'vitest';
import type { ClientEvent, HistoryEvent, Plan } from '../../src/core/index.ts';
import { ApplicationRecord } from './application-record.ts';
import { Explainer } from './explain.ts';

const service = (name: string, runs: string, needs: string[], count = 1) => ({
  name,
  runs,
  needs,
  nodes: Array.from({ length: count }, (_, i) => `${name}-${i + 1}`),
});
const services = [
  service('db', 'server', []),
  service('api', 'server', ['db'], 2),
  service('mail', 'worker', ['db']),
  service('admin', 'server', ['db']),
];
const plan = { faults: [], system: { nodes: services.flatMap(({ nodes }) => nodes), services } } as unknown as Plan;
const event = (type: ClientEvent['type'], ms: number): ClientEvent => ({
  index: ms,
  time: ms * 1e6,
  process: 0,
  type,
  f: 'order',
  value: { id: 7 },
  node: 'api-1',
});

/** The call lasts from 100 to 200 ms. */
function explained(kind: string, target: string, fromMs: number, state = 'in-force'): string {
  const nemesis = (f: string, ms: number, value: object) => ({ index: ms, time: ms * 1e6, process: 'nemesis', type: 'info', f, value });
  const history = [
    nemesis('fault-begin', fromMs, { id: 'f1', kind, target: [target] }),
    nemesis('fault-end', fromMs + 20, { id: 'f1', state }),
  ];
  const call = { invocation: event('invoke', 100), completion: event('ok', 200) };
  const invariant = { name: 'once', f: 'once', kind: 'once', action: 'order', withinMs: 0 } as const;
  const found = new Map([[call, { count: 0, query: event('ok', 9000) }]]);
  return new Explainer(new ApplicationRecord(plan, history as HistoryEvent[], [call])).effects(invariant, 'effect-missing', found).message;
}

it.each([
  ['reset', 'db-1 -> api-1', 150, 'during a reset between api-1 and db-1 (f1)'],
  ['reset', 'db-1 -> mail-1', 150, 'during a reset between db-1 and mail-1 (f1)'],
  ['reset', 'db-1 -> mail-1', 500, '300 ms before a reset between db-1 and mail-1 (f1)'],
  ['pause', 'mail-1', 150, 'during a pause of mail-1 (f1)'],
  ['kill', 'api-1', 500, '300 ms before a kill of api-1 (f1)'],
  ['kill', 'db-1', 5000, '4800 ms before a kill of db-1 (f1)'],
  ['power-cut', 'db-1', 5000, '4800 ms before a power-cut of db-1 (f1)'],
])('names a %s of %s, through which the work has passed', (kind, target, fromMs, words) => {
  expect(explained(kind, target, fromMs)).toContain(words);
});

it.each([
  ['reset', 'db-1 -> api-2', 150, 'in-force'],
  ['reset', 'db-1 -> admin-1', 150, 'in-force'],
  ['kill', 'admin-1', 150, 'in-force'],
  ['reset', 'db-1 -> api-1', 150, 'idle'],
  ['reset', 'db-1 -> api-1', 500, 'in-force'],
  ['kill', 'api-1', 50, 'in-force'],
  ['power-cut', 'db-1', 40_000, 'in-force'],
])('does not name a %s of %s at %d ms that was %s', (kind, target, fromMs, state) => {
  expect(explained(kind, target, fromMs, state)).not.toContain('f1');
});
