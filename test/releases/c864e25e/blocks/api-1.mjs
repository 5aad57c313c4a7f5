// @ts-check
import { run } from 'faultline';
import { expect, it } from 'vitest';

it('survives partitions and kills', { timeout: 120_000 }, async ({ signal }) => {
  const { problem } = await run({ system: './system.mjs', nodes: 3, nemesis: ['partition', 'kill'], timeLimit: '5s', signal });
  expect(problem).toBeUndefined();
});
