import { describe, expect, expectTypeOf, it } from 'vitest';
import type { AttemptResult, Json, Operation } from '../core/index.ts';
import { guardClients } from './guard-client.ts';
import {
  asyncClient,
  type ClientContext,
  defineSystem,
  error,
  httpClient,
  type KeyValueClientOptions,
  keyValueClient,
  ok,
} from './index.ts';
import { Guard } from './module-failure.ts';

interface Entry {
  readonly value: Json;
  readonly version: number;
}

/** A client of a store with one key. `changes` replaces some of its functions. */
function openStore(changes: Partial<KeyValueClientOptions<null, Entry>> = {}) {
  const store = { entry: { value: null, version: 0 } as Entry, warnings: [] as string[] };
  const context: ClientContext = {
    clock: { now: () => 0 } as ClientContext['clock'],
    nodes: ['n1'],
    config: { level: 'quorum' },
    connect: () => expect.unreachable(),
    address: (_, done) => done(undefined, { host: '127.0.0.1', port: 1 }),
    warn: (message) => store.warnings.push(message),
  };
  const create = keyValueClient<null, Entry>({
    open: async () => null,
    close() {},
    read: async () => store.entry,
    async writeIf(_, _key, value, { version }) {
      if (version !== store.entry.version) return false;
      store.entry = { value, version: version + 1 };
      return true;
    },
    ...changes,
  });
  const attempt = (operation: Partial<Operation>, isGuarded = false) =>
    new Promise<AttemptResult>((done, failed) =>
      (isGuarded ? guardClients(create, new Guard('mine.mjs', failed), {})(context as never) : create(context)).attempt(
        'n1',
        { f: 'read', key: 'x', value: null, readOnly: false, ...operation },
        { session: 's', sequence: 1 },
        done,
      ),
    );
  return { store, attempt, client: create(context) };
}

describe('keyValueClient', () => {
  it('reads again after a conflict, so that concurrent changes all take effect once', async () => {
    const { attempt } = openStore();
    await Promise.all([1, 2, 3].map((value) => attempt({ f: 'add', value })));
    expect(await attempt({ f: 'read', readOnly: true })).toEqual(ok([1, 2, 3]));
  });

  it('writes nothing if a cas finds another value', async () => {
    const { store, attempt } = openStore();
    await attempt({ f: 'write', value: 1 });
    expect(await attempt({ f: 'cas', value: [2, 3] })).toEqual(error('precondition-failed', { seen: 1 }));
    expect(store.entry).toEqual({ value: 1, version: 1 });
  });

  it('uses `write` without a read, and passes the settings', async () => {
    const calls: unknown[] = [];
    const { attempt } = openStore({
      read: () => expect.unreachable(),
      write: async (_, key, value, { config }) => calls.push(key, value, config),
    });
    expect(await attempt({ f: 'put', value: 'a' })).toEqual(ok('a'));
    expect(calls).toEqual(['x', 'a', { level: 'quorum' }]);
  });

  it.each(['read', 'writeIf', 'write'])('ends with the error that `%s` returns, and is indefinite if it throws', async (name) => {
    const put = { f: 'put', value: 1 };
    expect(await openStore({ [name]: async () => error('not-leader') }).attempt(put)).toEqual(error('not-leader'));
    expect(await openStore({ [name]: () => Promise.reject(new Error('lost')) }).attempt(put, true)).toEqual(error('internal'));
  });

  it.each([
    ['read', undefined],
    ['read', 3],
    ['read', { value: new Date(0) }],
    ['writeIf', undefined],
    ['writeIf', 'OK'],
  ])('is a failure of the module if `%s` returns %j', async (name, returned) => {
    await expect(openStore({ [name]: async () => returned }).attempt({ f: 'append', value: 'a' }, true)).rejects.toMatchObject({
      exitCode: 255,
      message: expect.stringContaining(`mine.mjs: ${name} returned an invalid value: expected`),
    });
  });

  it.each(['read', 'writeIf'])('warns and is indefinite without a guard if `%s` returns nothing', async (name) => {
    const { store, attempt } = openStore({ [name]: async () => {} });
    expect(await attempt({ f: 'append', value: 'a' })).toMatchObject(error('internal'));
    expect(store.warnings).toEqual([expect.stringContaining(`${name}: expected`)]);
  });

  it('calls `onClose` when it is closed', () => {
    let count = 0;
    openStore({ onClose: () => count++ }).client.close();
    expect(count).toBe(1);
  });
});

describe('the options of a client', () => {
  const act = () => {};
  const store = { open: act, close: act, read: act, writeIf: act };
  it.each<[string, (options: never) => unknown, unknown]>([
    ['keyValueClient: clse: expected no field of this name; did you mean "close"?', keyValueClient, { ...store, clse: act }],
    ['keyValueClient: writeIf: expected a function, got nothing', keyValueClient, { open: act, close: act, read: act }],
    ['asyncClient: attempt: expected a function, got nothing', asyncClient, { open: act, close: act }],
    ['httpClient: result: expected a function, got 1', httpClient, { request: act, result: 1 }],
  ])('are refused with "%s"', (message, create, options) => {
    expect(() => create(options as never)).toThrow(expect.objectContaining({ exitCode: 254, message }));
  });

  it('are checked when a client opens, if a function makes them', () => {
    const create = keyValueClient(() => ({ ...store, writeif: act }) as never);
    expect(() => create({ address: act } as never)).toThrow('did you mean "writeIf"?');
  });

  it('may be inherited, have further fields, and lack `close`', () => {
    expect(() => asyncClient(Object.create({ open: act, attempt: act }))).not.toThrow();
    expect(() => httpClient({ request: act, result: act, count: 0 } as never)).not.toThrow();
  });
});

it('gives functions and clients the type of `config`', () => {
  const base = { name: 'mine', launch: () => ({ file: 'server', args: [] }) };
  const config = { binary: 'server', tickMs: 100, token: null } as const;
  defineSystem({
    ...base,
    config,
    version(settings) {
      expectTypeOf(settings.tickMs).toEqualTypeOf<number>();
      expectTypeOf(settings.token).toEqualTypeOf<Json>();
      return { file: settings.binary, args: [String(settings['other'])] };
    },
    client: asyncClient({
      open: async (_address, _node, context) => context.config.tickMs,
      attempt: async (tickMs, _operation, _identity, context) => ok(context.config.binary.repeat(tickMs)),
      close() {},
    }),
  });
  defineSystem({
    ...base,
    config,
    client: httpClient({
      request: (_operation, _identity, context) => ({ method: 'GET', path: context.config.binary }),
      result: () => ok(),
    }),
  });
});
