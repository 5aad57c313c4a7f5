import { describe, expect, it } from 'vitest';
import type { AttemptResult, ClientContext, Operation, Reply, Request } from '../core/index.ts';
import { type AsyncClientOptions, asyncClient, httpClient } from './http-client.ts';
import { error, ok } from './results.ts';

const write: Operation = { f: 'write', key: 'k', value: 1, readOnly: false };
const identity = { session: 'p0', sequence: 1 };
const context = {
  address: (node: string, done: (failure: undefined, address: { host: string; port: number }) => void) =>
    done(undefined, { host: node, port: 1 }),
} as unknown as ClientContext;

/** A connection of a library's: a number, and what was done to it. */
interface Wire {
  readonly number: number;
  isClosed: boolean;
}

describe('asyncClient', () => {
  it('keeps one connection to each node', async () => {
    const { attempt, wires } = rig({ attempt: () => Promise.resolve(ok()) });
    expect(await attempt('n1')).toEqual(ok());
    expect(await attempt('n1')).toEqual(ok());
    expect(await attempt('n2')).toEqual(ok());
    expect(wires.map(({ isClosed }) => isClosed)).toEqual([false, false]);
  });

  it('returns `refused` if no connection could be opened, and opens one for the next attempt', async () => {
    const failures = [new Error('not now')];
    const { attempt, wires } = rig({
      opening: () => (failures.length > 0 ? Promise.reject(failures.pop()) : Promise.resolve()),
      attempt: () => Promise.resolve(ok()),
    });
    expect(await attempt('n1')).toEqual(error('refused'));
    expect([await attempt('n1'), wires.length]).toEqual([ok(), 1]);
  });

  it.each<[string, () => Promise<AttemptResult>]>([
    ['is rejected', () => Promise.reject(new Error('connection lost'))],
    ['throws at once', () => JSON.parse('{')],
  ])('returns `internal` for an attempt that %s, and closes the connection', async (_, fail) => {
    const { attempt, wires } = rig({ attempt: (_wire, count) => (count === 1 ? fail() : Promise.resolve(ok())) });
    expect(await attempt('n1')).toEqual(error('internal'));
    expect(await attempt('n1')).toEqual(ok());
    expect(wires.map(({ isClosed }) => isClosed)).toEqual([true, false]);
  });

  it('closes the connection after an indefinite error, and keeps it after a definite one', async () => {
    const answers = [error('not-leader'), error('internal'), ok(1)];
    const { attempt, wires } = rig({ attempt: (_wire, count) => Promise.resolve(answers[count - 1] ?? ok()) });
    expect([await attempt('n1'), wires.map(({ isClosed }) => isClosed)]).toEqual([error('not-leader'), [false]]);
    expect([await attempt('n1'), await attempt('n1')]).toEqual([error('internal'), ok(1)]);
    expect(wires.map(({ isClosed }) => isClosed)).toEqual([true, false]);
  });

  it('passes the reason of a failed attempt to `warn`', async () => {
    const warnings: string[] = [];
    const { attempt } = rig({ attempt: () => Promise.reject(new Error('wrong password')), warn: (message) => warnings.push(message) });
    await attempt('n1');
    expect(warnings).toEqual(['an attempt failed: wrong password']);
  });

  it('ignores the late answer of an abandoned attempt, and never reuses its connection', async () => {
    const late: ((result: AttemptResult) => void)[] = [];
    const { client, attempt, wires, results } = rig({
      attempt: (_wire, count) => (count === 1 ? new Promise((resolve) => late.push(resolve)) : Promise.resolve(ok(2))),
    });
    client.attempt('n1', write, identity, (result) => results.push(result));
    await turns();
    client.abandon();
    const second = attempt('n1');
    late[0]?.(ok(1));
    expect(await second).toEqual(ok(2));
    expect([results, wires.map(({ isClosed }) => isClosed)]).toEqual([[ok(2)], [true, false]]);
  });

  it('does not make an attempt that was abandoned before its connection opened, and closes that connection', async () => {
    let open: (() => void) | undefined;
    let made = 0;
    const { client, wires, results } = rig({
      opening: () =>
        new Promise<void>((resolve) => {
          open = resolve;
        }),
      attempt: () => {
        made += 1;
        return Promise.resolve(ok());
      },
    });
    client.attempt('n1', write, identity, (result) => results.push(result));
    await turns();
    client.close();
    open?.();
    await turns();
    expect([made, results, wires.map(({ isClosed }) => isClosed)]).toEqual([0, [], [true]]);
  });
});

describe('asyncClient with a slow `open`', () => {
  /** Each `open` ends when the test says so. */
  function slowRig() {
    const opens: { resolve(): void; reject(error: Error): void }[] = [];
    const warnings: string[] = [];
    const usedWires: number[] = [];
    const made = rig({
      opening: () => new Promise((resolve, reject) => opens.push({ resolve, reject })),
      async attempt({ number }) {
        usedWires.push(number);
        return ok();
      },
      warn: (message) => warnings.push(message),
    });
    async function timeOut(): Promise<void> {
      void made.attempt('n1');
      await turns();
      made.client.abandon();
    }
    return { ...made, opens, warnings, usedWires, timeOut };
  }

  it('keeps the connection for the next attempt, never makes the abandoned one, and names the setting', async () => {
    const { attempt, opens, warnings, usedWires, timeOut } = slowRig();
    await timeOut();
    const next = attempt('n1');
    opens[0]?.resolve();
    expect([await next, opens.length, usedWires]).toEqual([ok(), 1, [0]]);
    expect(warnings).toEqual([expect.stringContaining('`attemptTimeout`')]);
  });

  it('opens another after two timeouts, and closes the one that arrives second', async () => {
    const { attempt, opens, wires, timeOut } = slowRig();
    await timeOut();
    await timeOut();
    const next = attempt('n1');
    await turns();
    opens[1]?.resolve();
    expect(await next).toEqual(ok());
    opens[0]?.resolve();
    await turns();
    expect(wires.map(({ isClosed }) => isClosed)).toEqual([false, true]);
  });

  it('still uses the first connection if it takes many attempts to open', async () => {
    const { attempt, opens, timeOut } = slowRig();
    for (let i = 0; i < 5; i += 1) await timeOut();
    const next = attempt('n1');
    opens[1]?.reject(new Error('too late to matter'));
    opens[0]?.resolve();
    expect([await next, opens.length]).toEqual([ok(), 3]);
  });

  it('opens anew if the kept `open` has failed between two attempts', async () => {
    const { attempt, opens, timeOut } = slowRig();
    await timeOut();
    opens[0]?.reject(new Error('handshake failed'));
    await turns();
    const next = attempt('n1');
    await turns();
    opens[1]?.resolve();
    expect(await next).toEqual(ok());
  });
});

interface Rig {
  readonly opening?: () => Promise<void>;
  readonly attempt: (wire: Wire, count: number) => Promise<AttemptResult>;
  readonly warn?: (message: string) => void;
}

function rig({ opening = () => Promise.resolve(), attempt, warn = () => {} }: Rig) {
  const wires: Wire[] = [];
  const results: AttemptResult[] = [];
  let count = 0;
  const options: AsyncClientOptions<Wire> = {
    async open() {
      await opening();
      const wire = { number: wires.length, isClosed: false };
      wires.push(wire);
      return wire;
    },
    attempt(wire) {
      expect(wire.isClosed).toBe(false);
      count += 1;
      return attempt(wire, count);
    },
    close(wire) {
      wire.isClosed = true;
    },
  };
  const client = asyncClient(options)({ ...context, warn });
  const once = (node: string): Promise<AttemptResult> =>
    new Promise((resolve) =>
      client.attempt(node, write, identity, (result) => {
        results.push(result);
        resolve(result);
      }),
    );
  return { client, attempt: once, wires, results };
}

/** Everything that waits for nothing but its turn has had it. */
function turns(): Promise<void> {
  return new Promise((resolve) => setImmediate(() => setImmediate(resolve)));
}

describe('httpClient', () => {
  /** An increment: a read, and a write that depends on it. The node gives these replies. */
  function increment(...replies: Reply[]): { readonly sent: string[]; readonly results: AttemptResult[] } {
    const sent: string[] = [];
    const results: AttemptResult[] = [];
    const send = ({ method, body }: Request, done: (reply: Reply) => void): void => {
      sent.push(`${method} ${body ?? ''}`.trim());
      const reply = replies.shift();
      if (reply !== undefined) done(reply);
    };
    const client = httpClient({
      request: () => ({ method: 'GET', path: '/k' }),
      result: (_, { body }, { method }) => (method === 'GET' ? { next: { method: 'PUT', path: '/k', body: Number(body) + 1 } } : ok()),
    })({ connect: () => ({ open: true, close: () => {}, send }) } as unknown as ClientContext);
    client.attempt('n1', write, identity, (result) => results.push(result));
    return { sent, results };
  }
  const answer = (body: number): Reply => ({ ok: true, response: { status: 200, body } });

  it('makes several requests in one attempt', () => {
    expect(increment(answer(4), answer(0))).toEqual({ sent: ['GET', 'PUT 5'], results: [ok()] });
  });

  it('does not know the effect of an attempt whose second request was refused', () => {
    expect(increment({ ok: false, error: 'refused' }).results).toEqual([error('refused')]);
    expect(increment(answer(4), { ok: false, error: 'refused' }).results).toEqual([error('internal')]);
  });
});
