import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { drawPlan } from '../../src/campaign/explore/index.ts';
import { explore, foundIn, testEntry } from '../../src/campaign/test-support/entry.ts';
import { type Plan, type RunVerdict, randomFaultsWith } from '../../src/core/index.ts';
import { directedEntry, expandEntry, overrideEntry, resolvePlan } from '../../src/run/plan/expand.ts';
import { recheckRun } from '../../src/run/recheck-run.ts';
import { summarize } from '../../src/run/record/verdict.ts';
import { simulateRun } from '../../src/run/simulated-run.ts';
import { plantedBugs } from './rules.ts';

const system = { name: 'sharded-raft' };

function runPlan(name: string, { bugs = [] as string[], seed = 1, root = '', change = (plan: Plan) => plan } = {}): RunVerdict {
  const { plan } = expandEntry(overrideEntry(directedEntry(system, name, name), { bugs, nodeArgs: [] }), seed);
  const expansion = resolvePlan(change({ ...plan, world: 'simulated' }));
  return simulateRun({ expansion, reproduce: () => '', ...(root === '' ? {} : { root }) }).verdict;
}

describe('the sharded store', () => {
  it('completes moves that kills, partitions and power cuts interrupt, and leaves a run that can be checked again', () => {
    const root = mkdtempSync(join(tmpdir(), 'faultline-sharded-'));
    onTestFinished(() => rmSync(root, { recursive: true, force: true }));
    const verdict = runPlan('interrupted-moves', { root });
    expect(verdict.outcome).toBe('pass');
    expect(verdict.results['raft-safety']?.verdict).toBe('valid');
    expect(verdict.results['range-ownership']?.counts?.['interruptedMoves']).toBeGreaterThan(0);
    expect(recheckRun(verdict.dir ?? '').results['range-ownership']).toEqual(verdict.results['range-ownership']);
  });

  it('has no violation in generated plans', () => {
    const outcomes = explore({ system: system.name, seeds: 5 }).map(({ outcome }) => outcome);
    expect(outcomes.filter((outcome) => outcome === 'violation' || outcome === 'broken')).toEqual([]);
    expect(outcomes).toContain('pass');
  });

  // In this seed, a client with an old map reads at a node that does not host the key's former owner.
  it('tells a client the new ring at any node', () => {
    const randomFaults = [
      'group-join',
      'group-leave',
      ...[...randomFaultsWith().keys()].filter((name) => /^(partition(?!-with-clients)|kill|power-cut)/.test(name)),
    ];
    const nemesis = { kind: 'random', randomFaults, intervalMs: 1500, durationMs: 1000 } as const;
    const entry = { ...testEntry, system: { ...testEntry.system, ...system }, nemesis };
    const { verdict } = simulateRun({ expansion: drawPlan(entry, 1402, 'swarm', { randomFaults }), reproduce: () => '' });
    expect(verdict.results['liveness']?.findings).toEqual([]);
  });

  it('applies transactions within a group, and refuses the others with a definite error', () => {
    const { results, ops } = runPlan('owner-checked-at-proposal', {
      change: (plan) => ({ ...plan, workload: { ...plan.workload, name: 'txn', mix: {} } }),
    });
    expect(results['linearizability']?.verdict).toBe('valid');
    expect(results['range-ownership']?.counts?.['applied-once']).toBeGreaterThan(0);
    expect(JSON.stringify(results['statistics'])).toContain('several-groups');
    expect(ops.info).toBe(0);
  });

  it.each(plantedBugs)('passes the plan of $name, which finds that bug and names its key and move', ({ name, foundBy }) => {
    let verdict = runPlan(name, { bugs: [name] });
    for (let seed = 2; seed <= 5 && verdict.outcome === 'pass'; seed += 1) verdict = runPlan(name, { bugs: [name], seed });
    expect(foundIn(verdict)).toEqual(expect.arrayContaining([...foundBy]));
    expect(summarize(verdict).headline).toMatch(/key k\d+/);
    expect(summarize(verdict).headline).toMatch(/the move from g\d to g\d in configuration \d+/);
    expect(runPlan(name).outcome).toBe('pass');
  });
});
