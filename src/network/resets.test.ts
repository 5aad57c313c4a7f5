/** The ways in which a reset breaks connections, and what it reports. Real sockets throughout. */
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { deadline } from '../../test/support/wait.ts';
import { stream } from './framings.ts';
import { openRig, type Rig, type Tap } from './test-support/rig.ts';

const eventually = (check: () => void): Promise<void> => vi.waitFor(check, { ...deadline, interval: 2 });
const textOf = (tap: Tap | undefined): string | undefined => tap?.received().toString();
const pair = { from: 'a', to: 'b' };

let rig: Rig;
beforeEach(async () => {
  rig = await openRig(stream);
});
afterEach(() => rig.close());

interface Ends {
  readonly caller: Tap;
  readonly target: Tap;
}

async function open(): Promise<Ends> {
  const before = rig.taken.length;
  const caller = rig.dial();
  await eventually(() => expect(rig.taken).toHaveLength(before + 1));
  return { caller, target: rig.taken[before] as Tap };
}

async function pass(from: Tap, to: Tap, text: string): Promise<void> {
  const before = textOf(to);
  from.socket.write(text);
  await eventually(() => expect(textOf(to)).toBe(before + text));
}

async function roundTrip({ caller, target }: Ends): Promise<void> {
  await pass(caller, target, '?');
  await pass(target, caller, '!');
}

const broken = ({ caller, target }: Ends, state: string): Promise<void> =>
  eventually(() => expect([caller.state(), target.state()]).toEqual([state, state]));

describe.each([
  [false, 'reset'],
  [true, 'ended'],
])('a reset with orderly: %s', (orderly, state) => {
  it('breaks all connections, drops held bytes, and counts the open requests', async () => {
    const idle = await open();
    const asked = await open();
    const answered = await open();
    await roundTrip(idle);
    for (const { caller, target } of [asked, answered]) await pass(caller, target, '?');
    rig.applyBack('f1', { kind: 'hold' });
    answered.target.socket.write('!');
    await eventually(() => expect(rig.table.effect('f1').affected).toBe(1));
    rig.applyBack('f2', { kind: 'reset', orderly });
    rig.table.remove('f1');
    rig.apply('f3', { kind: 'reset' });
    for (const ends of [idle, asked, answered]) await broken(ends, state);
    expect(textOf(answered.caller)).toBe('');
    expect(rig.table.effect('f2').broken).toEqual([{ ...pair, connections: 3, requestsOpen: 2, repliesLost: 1 }]);
    expect(rig.table.effect('f3').connectionsReset).toBe(0);
  });

  it('loses a request, and breaks only its connection', async () => {
    const other = await open();
    rig.applyBack('f1', { kind: 'reset', orderly, loses: 'request' });
    const affected = await open();
    affected.caller.socket.write('?');
    await broken(affected, state);
    expect(textOf(affected.target)).toBe('');
    await roundTrip(other);
    expect(rig.table.effect('f1').broken).toEqual([{ ...pair, connections: 1, requestsOpen: 1, repliesLost: 0 }]);
  });

  it('loses a reply, but no greeting', async () => {
    rig.apply('f1', { kind: 'reset', orderly, loses: 'reply' });
    const affected = await open();
    await pass(affected.target, affected.caller, 'hello');
    await pass(affected.caller, affected.target, '?');
    affected.target.socket.write('!');
    await broken(affected, state);
    expect(textOf(affected.caller)).toBe('hello');
    expect(rig.table.effect('f1').broken).toEqual([{ ...pair, connections: 1, requestsOpen: 1, repliesLost: 1 }]);
  });
});

describe('an orderly reset', () => {
  it('gives the end of the stream to a side whose bytes the proxy has not read', async () => {
    const ends = await open();
    await roundTrip(ends);
    for (const { socket } of [ends.caller, ends.target]) socket.write('unread');
    rig.apply('f1', { kind: 'reset', orderly: true });
    await eventually(() => expect(rig.proxy.statistics.openConnections).toBe(0));
    await broken(ends, 'ended');
    expect([textOf(ends.caller), textOf(ends.target)]).toEqual(['!', '?']);
  });

  it('is noticed by a program that only writes', async () => {
    const { caller } = await open();
    rig.apply('f1', { kind: 'reset', orderly: true });
    await eventually(() => {
      caller.socket.write('.');
      expect(caller.state()).toBe('reset');
    });
  });

  it('ends a connection that waits for a cut link, which is never dialled', async () => {
    rig.apply('f1', { kind: 'drop' });
    const caller = rig.dial();
    await eventually(() => expect(rig.proxy.statistics.openConnections).toBe(1));
    rig.apply('f2', { kind: 'reset', orderly: true });
    rig.table.remove('f1');
    await eventually(() => expect(rig.proxy.statistics.openConnections).toBe(0));
    expect([caller.state(), rig.taken.length]).toEqual(['ended', 0]);
  });
});

describe('a reset that waits', () => {
  it('lets `skip` replies pass before each of its `count` resets, also if it names both directions', async () => {
    const rule = { kind: 'reset', loses: 'reply', skip: 2, count: 2 } as const;
    const rules = [pair, { from: 'b', to: 'a' }].map((link) => ({ link, rule }));
    rig.table.apply('f1', 0, rules);
    for (const ends of [await open(), await open()]) {
      await roundTrip(ends);
      await roundTrip(ends);
      await pass(ends.caller, ends.target, '?');
      ends.target.socket.write('!');
      await broken(ends, 'reset');
    }
    const last = await open();
    for (let i = 0; i < 4; i += 1) await roundTrip(last);
    expect(rig.table.effect('f1')).toMatchObject({ connectionsReset: 2, broken: [{ connections: 2, repliesLost: 2 }] });
  });

  it('takes nothing for the reply to a request that is still held', async () => {
    const { caller, target } = await open();
    rig.apply('f1', { kind: 'hold' });
    rig.apply('f2', { kind: 'reset', loses: 'reply' });
    caller.socket.write('?');
    await eventually(() => expect(rig.table.effect('f1').affected).toBe(1));
    await pass(target, caller, 'news');
  });

  it('affects nothing after its end', async () => {
    rig.apply('f1', { kind: 'reset', loses: 'request' });
    rig.table.remove('f1');
    await roundTrip(await open());
    expect(rig.table.effect('f1').broken).toBeUndefined();
  });
});

it('a link is in use once it has carried bytes', async () => {
  const ends = await open();
  expect(rig.table.used()).toEqual([]);
  await roundTrip(ends);
  await pass(ends.target, ends.caller, 'news');
  await pass(ends.caller, ends.target, '?');
  const atMs = expect.any(Number);
  expect(rig.table.used()).toEqual([{ ...pair, requests: 2, replies: 1, pushes: 1, lastRequestAtMs: atMs, lastReplyAtMs: atMs }]);
});
