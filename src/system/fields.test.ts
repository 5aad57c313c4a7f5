import { expect, it } from 'vitest';
import { referencePages } from '../../scripts/reference/index.ts';
import { majority } from '../core/index.ts';
import { defineSystem } from './define-system.ts';
import { fields } from './fields.ts';
import { asyncClient, httpClient } from './http-client.ts';
import { resolveSystem } from './resolve.ts';

const least = {
  name: 'mine',
  launch: () => ({ file: 'x', args: [] }),
  client: httpClient({ request: () => expect.unreachable(), result: () => expect.unreachable() }),
};

it('documents every field, and nothing else', () => {
  // The later sections describe other types.
  const [ofFields = ''] = (referencePages['module.md']?.() ?? '').split('## Error codes');
  const rows = [...ofFields.matchAll(/^\| `(\w+)[^|]*\| (.{20,}) \|$/gm)];
  expect(rows.map(([, name]) => name).sort()).toEqual([...fields.keys()].sort());
});

it('gives each function all settings', () => {
  const system = defineSystem({
    ...least,
    config: { a: 1, b: 2 },
    launch: ({ config }) => ({ file: 'x', args: [JSON.stringify(config)] }),
    tolerates: (_kind, { a, b }) => a === 1 && b === 3,
  });
  const [{ nodes, promises }] = resolveSystem(system, './mine.mjs').services;
  expect(nodes.launch({ config: { b: 3 } } as never).args).toEqual(['{"a":1,"b":3}']);
  expect([promises.tolerates?.('kill', { b: 3 }), promises.tolerates?.('kill', {})]).toEqual([true, false]);
});

it('keeps `this` and `majority`', () => {
  const definition = {
    ...least,
    whoServes: majority,
    describeStatus() {
      return this.name;
    },
  };
  const [{ probes, promises }] = resolveSystem(defineSystem(definition), './mine.mjs').services;
  expect([probes.describeStatus?.({}), promises.whoServes]).toEqual(['mine', majority]);
});

it('takes the transport from the client, also in a copy of a system', () => {
  const stream = defineSystem({
    ...least,
    client: asyncClient({ open: async () => null, attempt: () => expect.unreachable(), close() {} }),
  });
  const transports = [stream, defineSystem({ ...stream }), defineSystem({ ...stream, client: least.client })].map((each) => each.transport);
  expect(transports).toEqual(['stream', 'stream', 'http']);
});

it('adds nothing to a system that is complete already', () => {
  const once = defineSystem(least);
  expect(Object.keys(defineSystem(once)).sort()).toEqual(Object.keys(once).sort());
});

it('takes a command without arguments', () => {
  const launch = () => ({ file: 'server' });
  const [{ nodes }] = resolveSystem(defineSystem({ ...least, launch }), './mine.mjs').services;
  expect(nodes.launch({} as never)).toEqual({ file: 'server', args: [] });
  expect(defineSystem({ name: 'shop', services: { api: { launch } } }).services).toHaveProperty('api');
});
