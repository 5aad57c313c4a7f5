import { expect, it } from 'vitest';
import { messageOutcomeCodes } from '../../../data/index.ts';
import type { Run } from '../../../story/run.ts';
import { pinnedInfluence } from './influence.ts';

/** Messages `[from, to, sentMs, arrivedMs]` between four nodes, in the order of sending. */
function runWith(messages: readonly (readonly [number, number, number, number])[], fates: Readonly<Record<number, number>> = {}): Run {
  const column = (of: 0 | 1 | 2 | 3, factor = 1) => messages.map((message) => message[of] * factor);
  const columns = { from: column(0), to: column(1), atUs: column(2, 1000), untilUs: column(3, 1000) };
  const fate = messages.map((_, i) => fates[i] ?? messageOutcomeCodes.arrived);
  return { data: { nodes: [{}, {}, {}, {}], messages: { ...columns, fate, count: messages.length, exact: true } } } as unknown as Run;
}

it('follows chains of messages in both directions', () => {
  const run = runWith([
    [0, 1, 10, 20],
    [2, 1, 25, 28],
    [1, 2, 30, 40],
    [2, 3, 35, 50],
    [2, 3, 45, 60],
  ]);
  expect(pinnedInfluence(run, { kind: 'node', node: 1, atMs: 30 })).toEqual({
    causesUntilMs: [10, 30, 25, undefined],
    // The message of 35 ms was sent before anything of node 1 had arrived.
    effectsFromMs: [undefined, 30, 40, 60],
  });
  expect(pinnedInfluence(run, { kind: 'message', message: 2, atMs: 37 })).toEqual(
    pinnedInfluence(run, { kind: 'node', node: 1, atMs: 30 }),
  );
});

it('does not follow lost messages, or those that come after the event', () => {
  const lost = runWith(
    [
      [0, 1, 10, 20],
      [1, 2, 30, 40],
      [3, 1, 20, 35],
    ],
    { 1: messageOutcomeCodes.lost },
  );
  expect(pinnedInfluence(lost, { kind: 'node', node: 1, atMs: 25 })).toEqual({
    causesUntilMs: [10, 25, undefined, undefined],
    effectsFromMs: [undefined, 25, undefined, undefined],
  });
});
