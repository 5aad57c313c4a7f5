import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, it, onTestFinished } from 'vitest';
import { replayRun } from '../campaign/sim/index.ts';
import { openRun } from '../store/index.ts';
import { parsePlan } from '../suite/index.ts';
import { resolvePlan } from './plan/expand.ts';
import { recheckRun } from './recheck-run.ts';
import { simulateRun } from './simulated-run.ts';
import { simulatedPlan } from './test-support/simulated.ts';

/** A shrunk run of an early build, with plan format 1: linearizability found the bug retry-applied-twice. */
const stored = fileURLToPath(new URL('../../test/fixtures/simulated-run-1', import.meta.url));

describe('a run that an earlier build stored', () => {
  it('can be read: plan, history, trace, events and verdict', () => {
    const reader = openRun(stored, parsePlan);
    expect(reader.plan).toMatchObject({ format: 2, world: 'simulated', seed: 1, system: { nodes: ['n1', 'n2', 'n3'] } });
    expect(reader.plan.faults.map(({ kind }) => kind)).toEqual(['disk-loss', 'kill']);
    expect(reader.plan.load.script).toHaveLength(3);
    expect([...reader.history()]).toHaveLength(15);
    const trace = [...reader.trace()];
    expect(trace.filter((item) => item.kind === 'gap')).toEqual([]);
    expect(trace.length).toBeGreaterThan(100);
    expect(reader.verdict()).toMatchObject({ outcome: 'violation', digest: expect.stringMatching(/^[0-9a-f]{64}$/) });
  });

  it('has the same result when it is checked again', () => {
    const verdict = recheckRun(stored);
    expect(verdict.outcome).toBe('violation');
    expect(verdict.results['linearizability']?.findings[0]).toMatchObject({ rule: 'not-linearizable', key: 'k1' });
  });

  it('is replayed and compared by its outcome, and refused with `strict`', () => {
    const reader = openRun(stored, parsePlan);
    const verdict = reader.verdict() ?? expect.fail();
    const replay = replayRun({ recorded: { plan: reader.plan, verdict }, strict: false });
    expect(replay.same).toBe(true);
    expect(replay.verdict.outcome).toBe('violation');
    expect(replay.remarks.join(' ')).toContain('build');
    expect(() => replayRun({ recorded: { plan: reader.plan, verdict }, strict: true })).toThrow(/build/);
  });
});

it('a simulated run has the same findings when it is checked again, also those that compare the times of nodes', () => {
  const root = mkdtempSync(join(tmpdir(), 'faultline-stored-'));
  onTestFinished(() => rmSync(root, { recursive: true, force: true }));
  const variants = { n1: 'half-is-enough', n2: 'half-is-enough', n3: 'half-is-enough' };
  const cuts = [500, 1300, 2100].map((atMs, i) => ({ id: `f${i + 1}`, target: 'leader' as const, when: { atMs }, forMs: 700 }));
  const faults = cuts.map((cut) => ({ ...cut, kind: 'partition' as const, shape: 'isolate' as const }));
  const plan = { ...simulatedPlan, seed: 1, system: { ...simulatedPlan.system, variants }, faults };
  const { dir = '', results } = simulateRun({ expansion: resolvePlan(plan), root, reproduce: () => 'again' }).verdict;
  const { findings = [] } = results['raft-safety'] ?? {};
  expect(findings.map(({ message }) => message).join()).toContain('before it got the read');
  expect(recheckRun(dir).results['raft-safety']?.findings).toEqual(findings);
});
