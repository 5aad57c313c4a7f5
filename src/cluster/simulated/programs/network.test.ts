import { describe, expect, it } from 'vitest';
import { defaultSimulation, type LinkRule } from '../../../core/index.ts';
import { createLinkTable } from '../../../network/index.ts';
import { EventLoop } from '../event-loop.ts';
import { Journal } from '../journal.ts';
import { Network, type StreamEnd } from './network.ts';

const pair = { from: 'n1', to: 'n2' };

/** n1 dials n2, and faults name the link from n2 to n1. Each helper returns once nothing is on its way. */
function world() {
  const loop = new EventLoop();
  const table = createLinkTable({ seed: 1, now: () => loop.nowUs / 1000, after: (ms, run) => loop.after(ms * 1000, run) });
  const network = new Network({ seed: 1, plan: defaultSimulation, loop, journal: new Journal() }, table, ['n1', 'n2']);
  const ends: (StreamEnd | undefined)[] = [];
  network.listen(80, { node: 'n2', accept: (end) => ends.push(end) });
  return {
    table,
    apply: (fault: string, rule: LinkRule) => table.apply(fault, 0, [{ link: { from: 'n2', to: 'n1' }, rule }]),
    open() {
      network.dial({ node: 'n1', aheadUs: 0 }, 80, (end) => ends.push(end));
      loop.run();
      const [target, caller] = ends.splice(0) as [StreamEnd, StreamEnd];
      return { caller, target };
    },
    /** Returns what the other end can read afterwards. */
    send(end: StreamEnd, text: string): string {
      end.write(Buffer.from(text), 0);
      loop.run();
      return end.peer.read().toString();
    },
  };
}

const statesOf = (end: StreamEnd): string[] => [end, end.peer].map(({ error, hasEnded }) => error ?? (hasEnded ? 'ended' : 'open'));

describe.each([
  [false, 'ECONNRESET'],
  [true, 'ended'],
])('a reset with orderly: %s', (orderly, state) => {
  it('breaks all connections, drops held bytes, and counts the open requests', () => {
    const { table, apply, open, send } = world();
    const idle = open();
    const asked = open();
    const answered = open();
    for (const { caller } of [asked, answered]) send(caller, '?');
    apply('f1', { kind: 'hold' });
    send(answered.target, '!');
    apply('f2', { kind: 'reset', orderly });
    table.remove('f1');
    for (const { caller } of [idle, asked, answered]) expect(statesOf(caller)).toEqual([state, state]);
    expect(send(answered.target, '')).toBe('');
    expect(table.effect('f2').broken).toEqual([{ ...pair, connections: 3, requestsOpen: 2, repliesLost: 1 }]);
  });

  it('loses a request, and breaks only its connection', () => {
    const { table, apply, open, send } = world();
    const other = open();
    apply('f1', { kind: 'reset', orderly, loses: 'request' });
    const { caller } = open();
    expect([send(caller, '?'), send(other.caller, '?')]).toEqual(['', '?']);
    expect(statesOf(caller)).toEqual([state, state]);
    expect(table.effect('f1').broken).toEqual([{ ...pair, connections: 1, requestsOpen: 1, repliesLost: 0 }]);
  });

  it('loses the reply after those that it skips, but no greeting', () => {
    const { table, apply, open, send } = world();
    apply('f1', { kind: 'reset', orderly, loses: 'reply', skip: 1 });
    const { caller, target } = open();
    expect([target, caller, target, caller, target].map((end, i) => send(end, `${i}`))).toEqual(['0', '1', '2', '3', '']);
    expect(statesOf(caller)).toEqual([state, state]);
    expect(table.effect('f1').broken).toEqual([{ ...pair, connections: 1, requestsOpen: 1, repliesLost: 1 }]);
    expect(table.used()).toMatchObject([{ ...pair, requests: 2, replies: 2, pushes: 1 }]);
  });
});

it('a write after an orderly reset is lost, and the next one fails', () => {
  const { apply, open, send } = world();
  const { caller } = open();
  apply('f1', { kind: 'reset', orderly: true });
  expect(send(caller, '?')).toBe('');
  expect(statesOf(caller)).toEqual(['EPIPE', 'ended']);
});

it('a dialler that has closed its socket has no open request', () => {
  const { table, apply, open, send } = world();
  const { caller } = open();
  send(caller, '?');
  caller.close(0);
  apply('f1', { kind: 'reset' });
  expect(table.effect('f1').broken).toEqual([{ ...pair, connections: 1, requestsOpen: 0, repliesLost: 0 }]);
});
