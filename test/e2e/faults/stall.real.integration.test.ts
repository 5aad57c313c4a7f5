import { afterAll, expect, it } from 'vitest';
import { makeFolder } from '../support/cli.ts';
import { runStalled, type Stall } from '../support/stall.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

const stall: Stall = { phase: 'convergence', stallMs: 4000, suite: { convergence: '1s' } };

it('passes a correct system that was stalled for longer than its deadline', async () => {
  const { outcome, checkers } = await runStalled(folder.path, stall);
  expect(outcome, JSON.stringify(checkers)).toBe('pass');
});

it('keeps the violation of a hung system after a stall', async () => {
  const { outcome, checkers } = await runStalled(folder.path, stall, 'convergence');
  expect(checkers['liveness']?.reason).toContain('within 1 s (`convergence`), nor within ');
  expect(outcome).toBe('violation');
});
