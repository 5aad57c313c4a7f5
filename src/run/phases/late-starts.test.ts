import { describe, expect, it } from 'vitest';
import type { FaultStep, Plan, System } from '../../core/index.ts';
import { flat, resolved } from '../../system/test-support/resolve.ts';
import { runWithHosts } from '../test-support/hosts.ts';
import { phasesOf, runPlan, simulatedPlan } from '../test-support/simulated.ts';

const kill = (node: string, atMs: number): FaultStep => ({ id: `kill-${node}`, kind: 'kill', target: [node], when: { atMs }, forMs: 300 });
const killed: Plan = { ...simulatedPlan, faults: [kill('n2', 500)], core: { stops: [], cuts: [] } };

/** A system whose nodes never become ready in these boots. */
function hanging(system: System, hangs: (node: string, boot: number) => boolean): System {
  return {
    ...system,
    simulate(launch) {
      const host = system.simulate?.(launch);
      if (host === undefined) throw new Error('the system of this test can be simulated');
      if (hangs(launch.node, launch.boot)) host.start = () => {};
      return host;
    },
  };
}

const run = (plan: Plan, hangs: (node: string, boot: number) => boolean) =>
  runPlan(plan, (expansion) => ({ ...expansion, system: resolved(hanging(flat(expansion.system), hangs)) }));

describe('a node that was killed and does not become ready again', () => {
  it('is a violation, and the other nodes are still checked', () => {
    const { verdict, history } = run(killed, (node, boot) => node === 'n2' && boot > 1);
    expect([verdict.outcome, verdict.note]).toEqual(['violation', undefined]);
    const liveness = verdict.results['liveness'];
    expect(liveness?.findings.map(({ rule }) => rule)).toEqual(['did-not-come-back']);
    expect(liveness?.reason).toMatch(
      /^n2 was killed at \d\.\d s \(fault kill-n2\), was started again at \d+\.\d s, when every fault had ended, and did not become ready within 5\.0 s of virtual time \(`readyTimeout`\)\.$/,
    );
    expect(verdict.results['crashes']?.verdict).toBe('valid');
    expect(phasesOf(history).slice(-4)).toEqual(['heal', 'convergence', 'final-reads', 'stop']);
  });

  it('is a violation if no other node is left to check', () => {
    const faults = ['n1', 'n2', 'n3'].map((node) => kill(node, 500));
    const { verdict } = run({ ...killed, faults }, (_, boot) => boot > 1);
    expect(verdict.outcome).toBe('violation');
    expect(verdict.results['liveness']?.findings.map(({ rule }) => rule)).toEqual(Array.from(faults, () => 'did-not-come-back'));
  });

  it('passes if it becomes ready once every fault has ended', () => {
    const { verdict } = run(killed, (node, boot) => node === 'n2' && boot === 2);
    expect(verdict.outcome).toBe('pass');
    expect(verdict.note).toMatch(/^slow: n2, started again at \d\.\d s, was not ready within 5\.0 s/);
  });

  it('makes the run broken if it was never ready at all', () => {
    const { verdict } = run(killed, (node) => node === 'n2');
    expect([verdict.outcome, verdict.code]).toEqual(['broken', 'node-not-ready']);
  });
});

describe('a node that misses its readyTimeout during a fault', () => {
  const cut = (atMs: number, forMs: number): FaultStep => ({
    id: `cut-${atMs}`,
    kind: 'partition',
    shape: 'isolate',
    target: ['n2'],
    when: { atMs },
    forMs,
  });
  const planWith = (...cuts: FaultStep[]): Plan => ({
    ...simulatedPlan,
    load: { ...simulatedPlan.load, ratePerSecond: 20 },
    phases: { ...simulatedPlan.phases, readyTimeoutMs: 400, coreMs: 0 },
    faults: [kill('n2', 100), ...cuts],
  });

  /** Also returns when n2 was restarted during the load. */
  function restartsInLoad(plan: Plan, hangs: (boot: number) => boolean) {
    const startsMs: number[] = [];
    const { verdict, history } = runWithHosts(plan, {
      host(host, { node, boot, ports }) {
        if (node !== 'n2' || boot === 1) return;
        startsMs.push(ports.clock.now());
        if (hangs(boot)) host.start = () => {};
      },
    });
    const healMs = (history.filter(({ f }) => f === 'phase')[2]?.time ?? 0) / 1e6;
    return { verdict, startsMs: startsMs.filter((atMs) => atMs < healMs) };
  }

  it('is started again when all faults of that time have ended', () => {
    const { verdict, startsMs } = restartsInLoad(planWith(cut(0, 1000), cut(500, 1000)), (boot) => boot === 2);
    expect([verdict.outcome, startsMs.length]).toEqual(['pass', 2]);
    expect(startsMs[1]).toBeGreaterThanOrEqual(verdict.faults.find(({ id }) => id === 'cut-500')?.endedAtMs ?? Infinity);
  });

  it('is started again at once if the fault has ended during its start', () => {
    expect(restartsInLoad(planWith(cut(0, 600)), (boot) => boot === 2).startsMs).toHaveLength(2);
  });

  it('stays down once it has missed a start without a fault', () => {
    const { verdict, startsMs } = restartsInLoad(planWith(cut(0, 1000), cut(2000, 200)), (boot) => boot <= 3);
    expect([verdict.outcome, startsMs.length]).toEqual(['pass', 2]);
    expect(verdict.note).toMatch(/because faults were active\n.*because only its start after the last fault is judged/);
  });

  it('is started again only twice if it never becomes ready, and is then a violation', () => {
    const cuts = Array.from({ length: 9 }, (_, i) => cut(i * 300, 200));
    const { verdict, startsMs } = restartsInLoad(planWith(...cuts), () => true);
    expect(startsMs).toHaveLength(3);
    expect(verdict.results['liveness']?.findings.map(({ rule }) => rule)).toEqual(['did-not-come-back']);
  });
});
