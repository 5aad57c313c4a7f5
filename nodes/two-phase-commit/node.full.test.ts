import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { drawPlan } from '../../src/campaign/explore/index.ts';
import { explore, testEntry } from '../../src/campaign/test-support/entry.ts';
import type { RunVerdict } from '../../src/core/index.ts';
import { directedEntry, expandEntry, overrideEntry, resolvePlan } from '../../src/run/plan/expand.ts';
import { recheckRun } from '../../src/run/recheck-run.ts';
import { simulateRun } from '../../src/run/simulated-run.ts';
import { plans } from './plans.ts';
import { plantedBugs } from './rules.ts';

const system = { name: 'two-phase-commit' };
const noBug = { bugs: [], nodeArgs: [] };

describe('two-phase commit', () => {
  it('stays atomic, and finishes every transaction, under every kind of fault that it tolerates', () => {
    const entry = overrideEntry(testEntry, { system, ...noBug });
    const verdicts = Array.from(
      { length: 6 },
      (_, i) => simulateRun({ expansion: drawPlan(entry, i + 1, 'swarm'), reproduce: () => '' }).verdict,
    );
    expect(verdicts.filter(({ outcome }) => outcome !== 'pass')).toEqual([]);
    const blockedMs = verdicts.map(({ results }) => results['atomic-commitment']?.counts?.['blockedMs'] ?? 0);
    expect(Math.max(...blockedMs), 'nobody ever waited for a dead coordinator').toBeGreaterThan(0);
  });

  it('is atomic with a replicated coordinator too, and waits less for a dead one', () => {
    const verdicts = explore({ system: system.name, seeds: 6, config: { replicated: true } });
    expect(verdicts.filter(({ outcome }) => outcome === 'violation' || outcome === 'broken')).toEqual([]);
    const blockedMs = (name: string): number => {
      const { plan } = expandEntry(directedEntry(system, name, name), 1);
      const { verdict } = simulateRun({ expansion: resolvePlan({ ...plan, world: 'simulated' }), reproduce: () => '' });
      expect(verdict.outcome).toBe('pass');
      return verdict.results['atomic-commitment']?.counts?.['blockedMs'] ?? 0;
    };
    const alone = blockedMs('lost-coordinator');
    expect(alone).toBeGreaterThan(3000);
    expect(blockedMs('replicated-coordinator')).toBeLessThan(alone / 2);
  });

  it('stays atomic but cannot serve when a node has lost its disk, which it does not tolerate', () => {
    const loss = { id: 'f1', kind: 'disk-loss', target: ['n3'], when: { atMs: 1000 } } as const;
    const entry = overrideEntry({ ...testEntry, phases: { safetyMs: 5000 } }, { system, nodeCount: 3, randomFaults: [], ...noBug });
    const { plan } = expandEntry(entry, 1);
    const expansion = resolvePlan({ ...plan, world: 'simulated', faults: [loss] });
    const { verdict } = simulateRun({ expansion, reproduce: () => '' });
    expect(verdict.results['atomic-commitment']).toMatchObject({ verdict: 'valid', findings: [] });
    expect(JSON.stringify(verdict.results['liveness'])).toContain('n3 can never start again');
  });

  it('learns a decision from another participant while the coordinator cannot reach it', () => {
    const drop = { id: 'f1', kind: 'drop', from: ['n1'], to: ['n3'], match: { type: 'decision' }, when: { atMs: 0 }, forMs: 3000 } as const;
    const entry = { ...testEntry, phases: { safetyMs: 3000 }, nemesis: { kind: 'schedule', steps: [drop] } } as const;
    const { plan } = expandEntry(overrideEntry(entry, { system, nodeCount: 3, ...noBug }), 1);
    let decisions = 0;
    simulateRun({
      expansion: resolvePlan({ ...plan, world: 'simulated' }),
      reproduce: () => '',
      onTrace(item) {
        if (item.kind === 'event' && item.event.node === 'n3' && item.event.event === 'decide' && item.event.at < 3000) decisions += 1;
      },
    });
    expect(decisions).toBeGreaterThan(10);
  });

  it('does not ask a restarted coordinator that has not yet read its log', () => {
    const slow = { id: 'f1', kind: 'slow-disk', target: 'all', latencyMs: 150, when: { atMs: 500 }, forMs: 5000 } as const;
    const kills = [1500, 3000, 4500].map((atMs, i) => ({ id: `k${i}`, kind: 'kill', target: 'all', when: { atMs }, forMs: 300 }) as const);
    const entry = overrideEntry({ ...testEntry, phases: { safetyMs: 6000 } }, { system, nodeCount: 1, randomFaults: [], ...noBug });
    const { plan } = expandEntry(entry, 1);
    const expansion = resolvePlan({ ...plan, world: 'simulated', faults: [slow, ...kills] });
    const { verdict } = simulateRun({ expansion, reproduce: () => '' });
    expect(verdict.results['atomic-commitment']?.findings).toEqual([]);
    expect(verdict.results['linearizability']?.findings).toEqual([]);
  });

  it('leaves runs that can be checked again', () => {
    const root = mkdtempSync(join(tmpdir(), 'faultline-transfers-'));
    onTestFinished(() => rmSync(root, { recursive: true, force: true }));
    const { plan } = expandEntry(overrideEntry({ ...testEntry, phases: { safetyMs: 2000 } }, { system, randomFaults: [], ...noBug }), 1);
    const { verdict } = simulateRun({ expansion: resolvePlan({ ...plan, world: 'simulated' }), root, reproduce: () => '' });
    expect([verdict.outcome, recheckRun(verdict.dir ?? '').outcome]).toEqual(['pass', 'pass']);
  });

  it.each(plantedBugs.filter(({ name }) => Object.hasOwn(plans, name)))(
    'passes the directed plan of $name, which finds that bug',
    ({ name: bug, foundBy }) => {
      const run = (bugs: string[]): RunVerdict => {
        const { plan } = expandEntry(overrideEntry(directedEntry(system, bug, bug), { bugs, nodeArgs: [] }), 1);
        return simulateRun({ expansion: resolvePlan({ ...plan, world: 'simulated' }), reproduce: () => '' }).verdict;
      };
      const { checkers } = run([bug]);
      for (const name of foundBy) expect(checkers[name.split('/')[0] ?? '']?.verdict, name).toBe('invalid');
      expect(run([]).outcome).toBe('pass');
    },
  );
});
