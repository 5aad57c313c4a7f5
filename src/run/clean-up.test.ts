import { expect, it } from 'vitest';
import { cleanUpAfterRun } from './clean-up.ts';

const cluster = { nodes: ['n1', 'n2', 'n3'], config: {}, state: {}, hosts: {}, ports: () => ({ client: 1, peer: 1, status: 1 }) };

it('asks one node after the other until a call succeeds, and aborts the signal of each call', async () => {
  const signals = new Map<string, AbortSignal>();
  const leftover = await cleanUpAfterRun(({ signal }, node) => {
    signals.set(node, signal);
    if (node === 'n1') throw new Error('n1 does not lead');
  }, cluster);
  expect(leftover).toBeUndefined();
  expect([...signals].map(([node, { aborted }]) => [node, aborted])).toEqual([
    ['n1', true],
    ['n2', true],
  ]);
});

it('says what is left when its time is over, without the stack', async () => {
  const fail = () => Promise.reject(new Error('A rule is left. Remove it: ctl remove 7\n    at cleanUp (system.mjs:3:9)'));
  expect(await cleanUpAfterRun(fail, cluster, 0)).toBe('A rule is left. Remove it: ctl remove 7');
});
