import { describe, expect, it } from 'vitest';
import type { FaultStep, Plan, System } from '../../core/index.ts';
import { flat, resolved } from '../../system/test-resolve.ts';
import { phasesOf, runPlan, simulatedPlan } from '../test-simulated.ts';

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
