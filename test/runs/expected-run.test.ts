import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { Gate } from '../../src/campaign/gate/index.ts';
import type { RunSummary } from '../../src/core/index.ts';
import { resolvePlan } from '../../src/run/plan/expand.ts';
import { simulateRun } from '../../src/run/simulated-run.ts';
import { simulatedPlan } from '../../src/run/test-support/simulated.ts';

it('the verdict of a run has `expected` only if the suite expects its violation', () => {
  const root = mkdtempSync(join(tmpdir(), 'faultline-expected-'));
  const stored = (isExpected: (run: RunSummary) => boolean) => {
    const { verdict } = simulateRun({
      expansion: resolvePlan(simulatedPlan),
      root,
      reproduce: () => 'again',
      askGate: (run) => (isExpected(run) ? { expected: true } : {}),
    });
    return JSON.parse(readFileSync(join(verdict.dir ?? expect.fail(), 'verdict.json'), 'utf8')) as RunSummary;
  };
  try {
    expect(stored(({ plan, outcome }) => plan === 'simulated' && outcome === 'pass')).toMatchObject({ expected: true });
    expect(stored(() => false)).not.toHaveProperty('expected');
  } finally {
    rmSync(root, { recursive: true });
  }
});

it('only a violation of an entry with `expect` is expected', () => {
  const gate = new Gate([{ name: 'control', planned: { all: 2, here: 2 }, expect: {} }]);
  const checkers = { linearizability: { verdict: 'invalid' } } as const;
  const run = { seed: 1, outcome: 'violation', checkers, ops: { ok: 1, fail: 0, info: 0 }, faults: [], reproduce: '' } as const;
  expect(gate.isExpected({ ...run, plan: 'control' })).toBe(true);
  expect(gate.isExpected({ ...run, plan: 'control', outcome: 'pass', checkers: {} })).toBe(false);
  expect(gate.isExpected({ ...run, plan: 'kv' })).toBe(false);
});
