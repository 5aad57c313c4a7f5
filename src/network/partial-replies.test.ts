import { afterEach, beforeEach, expect, it } from 'vitest';
import { keptPart } from './conversations.ts';
import { stream } from './framings.ts';
import { openRig, type Rig } from './test-support/rig.ts';

let rig: Rig;
beforeEach(async () => {
  rig = await openRig(stream, undefined, (socket) => socket.on('error', () => {}).pipe(socket));
});
afterEach(() => rig.close());

it.each([true, false])('delivers the first part of a reply through a delay, and then breaks (orderly: %s)', async (orderly) => {
  rig.applyBack('slow', { kind: 'delay', latencyMs: 20 });
  rig.apply('cut', { kind: 'reset', loses: 'reply', keeps: 0.7, orderly });
  const caller = rig.dial();
  caller.socket.write('0123456789');
  await expect.poll(caller.state).not.toBe('open');
  expect(String(caller.received())).toBe('0123456');
  expect(rig.table.effect('cut').broken).toMatchObject([{ connections: 1, repliesLost: 1 }]);
  await expect.poll(() => rig.proxy.statistics.openConnections).toBe(0);
});

it('keeps at least one byte of a reply, and never all', () => {
  expect([0, 0.5, 1].map((share) => String(keptPart(Buffer.from('abcd'), share)))).toEqual(['a', 'ab', 'abc']);
});

it('splits replies without losing or reordering a byte, also at the end of the stream', async () => {
  rig.applyBack('split', { kind: 'fragment' });
  const caller = rig.dial();
  let chunkCount = 0;
  caller.socket.on('data', () => chunkCount++);
  let sent = '';
  for (let count = 0; count < 20; count += 1) {
    sent += `reply ${count};`;
    caller.socket[count === 19 ? 'end' : 'write'](`reply ${count};`);
    await expect.poll(() => String(caller.received()), { interval: 5 }).toBe(sent);
  }
  expect(rig.table.effect('split').affected).toBe(20);
  expect(chunkCount).toBeGreaterThan(20);
});

it('holds one request of each length, and notes a caller that gives up', async () => {
  rig.apply('hold', { kind: 'hold', distinct: true });
  const callers = [rig.dial(), rig.dial(), rig.dial()];
  for (const [index, request] of ['BEGIN', 'COMMIT', 'begin'].entries()) {
    callers[index]?.socket.write(request);
    await expect.poll(() => rig.table.effect('hold').seen).toBe(index + 1);
  }
  await expect.poll(() => callers.map((caller) => String(caller.received()))).toEqual(['', '', 'begin']);
  expect(rig.table.used()[0]?.lastAbandonedAtMs).toBeUndefined();
  callers[0]?.socket.destroy();
  await expect.poll(() => rig.table.used()[0]?.lastAbandonedAtMs).toBeDefined();
});
