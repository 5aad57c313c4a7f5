import { createServer } from 'node:net';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import { listSockets, lookUpLater } from './kernel-sockets.ts';

it.runIf(process.platform === 'linux')('lets look-ups of different turns share a reading of the list', async () => {
  const server = createServer().listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  const lists: unknown[] = [];
  for (let i = 0; i < 450; i += 1) {
    await nextTurn();
    lookUpLater(() => lists.push(listSockets()));
  }
  expect(lists.length).toBeGreaterThan(250);
  await expect.poll(() => lists.length).toBe(450);
  expect(lists).not.toContain(undefined);
  expect(new Set(lists).size).toBeLessThan(45);
});
