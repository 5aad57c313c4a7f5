import { afterAll, describe, expect, it } from 'vitest';
import { openGoals, type PhaseName } from '../../../src/core/index.ts';
import { makeFolder } from '../support/cli.ts';
import { runStalled, type Stall } from '../support/stall.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

interface Case extends Stall {
  readonly hangsFrom: PhaseName;
  /** The rule that the hung system breaks. */
  readonly rule: string;
}

const killUntilHeal = { schedule: [{ kind: 'kill', target: 'n1', at: '2s' }] };

/** The landing gate has the stall during convergence. */
const cases: Readonly<Record<string, Case>> = {
  'the first start': {
    phase: 'set-up',
    stallMs: 6000,
    suite: { readyTimeout: '5s', convergence: '1s' },
    hangsFrom: 'convergence',
    rule: 'no-convergence',
  },
  'the load': {
    phase: 'safety',
    stallMs: 6000,
    suite: { convergence: '1s' },
    hangsFrom: 'convergence',
    rule: 'no-convergence',
  },
  'the majority phase': {
    phase: 'core',
    stallMs: 7000,
    suite: { nodes: 3, concurrency: 3, core: '2s', convergence: '1s', readyTimeout: '5s' },
    hangsFrom: 'core',
    rule: 'core-stuck',
  },
  'a restart': {
    phase: 'heal',
    stallMs: 13_000,
    suite: { readyTimeout: '4s', timeLimit: '3s', nemesis: killUntilHeal, limits: { minOkDuringFaults: 0 } },
    hangsFrom: 'heal',
    rule: 'did-not-come-back',
  },
  'the time to settle': {
    phase: 'convergence',
    stallMs: 4000,
    suite: { settle: '3s' },
    isStale: true,
    hangsFrom: 'convergence',
    rule: 'not-linearizable',
  },
  'the final reads': {
    phase: 'final-reads',
    stallMs: 5000,
    suite: { finalReads: '4s', operationTimeout: '1s', attemptTimeout: '1s' },
    hangsFrom: 'final-reads',
    rule: 'no-answer',
  },
};

describe.each(Object.entries(cases))('a stall during %s', (_, stall) => {
  it('lets a correct system pass', async () => {
    const { outcome, checkers, reason } = await runStalled(folder.path, stall);
    expect(outcome, reason ?? JSON.stringify(checkers)).toBe('pass');
  });

  it('leaves a hung system its violation', async () => {
    const { outcome, results, note } = await runStalled(folder.path, stall, stall.hangsFrom);
    const findings = Object.values(results).flatMap((result) => result.findings);
    expect(
      findings.map(({ rule }) => rule),
      note,
    ).toContain(stall.rule);
    expect(outcome).toBe('violation');
  });
});

it('blames the machine, not the client, if a stall has used up the load', async () => {
  const suite = { timeLimit: '1s', limits: {}, operationTimeout: '200ms', attemptTimeout: '200ms' };
  const verdict = await runStalled(folder.path, { phase: 'safety', stallMs: 4000, suite });
  expect(verdict.outcome).toBe('inconclusive');
  expect(verdict.note).toContain('the run was starved: its load stood still');
  expect(openGoals(verdict.goals)[0]?.advice).toContain('quieter machine');
});
