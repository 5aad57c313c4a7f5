// @ts-check
/**
 * A test of the store with Vitest. Save it beside the `system.mjs` of `faultline init --own`, and run
 * `npx vitest run`. Other test frameworks work too.
 */
import { join } from 'node:path';
import { run } from 'faultline';
import { expect, it } from 'vitest';

const store = { system: join(import.meta.dirname, 'system.mjs'), nodes: 3, timeLimit: '5s' };

// A run takes longer than Vitest's default time limit of five seconds.
it('stays linearizable while nodes are cut off, killed and paused', { timeout: 120_000 }, async ({ signal }) => {
  expect((await run({ ...store, nemesis: ['partition', 'kill', 'pause'], signal })).problem).toBeUndefined();
});
