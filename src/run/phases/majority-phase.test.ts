import { describe, expect, it } from 'vitest';
import type { FaultStep, Operation, Plan, System } from '../../core/index.ts';
import { flat, resolved } from '../../system/test-support/resolve.ts';
import { builtInSystems } from '../plan/systems.ts';
import { clientEventsIn, phasesOf, runPlan, simulatedPlan } from '../test-support/simulated.ts';
import { holdMs } from './majority-check.ts';

const withMajorityPhase = (stops: NonNullable<Plan['core']>['stops'], more: Partial<Plan> = {}): Plan => ({
  ...simulatedPlan,
  core: { stops, cuts: [] },
  ...more,
});
const fiveNodes = { ...simulatedPlan.system, nodes: ['n1', 'n2', 'n3', 'n4', 'n5'] };
const allPhases = ['set-up', 'safety', 'core', 'heal', 'convergence', 'final-reads', 'stop'];

/**
 * Refuses some operations, from shortly before the majority phase or `laterMs` after that. (The phase begins later, because of the set-up.)
 */
function refusing(system: System, refused: (operation: Operation) => boolean, laterMs = 0): System {
  const from = simulatedPlan.phases.safetyMs + laterMs;
  return {
    ...system,
    client(context) {
      const client = system.client(context);
      return {
        ...client,
        attempt(node, operation, identity, done) {
          if (context.clock.now() < from || !refused(operation)) return client.attempt(node, operation, identity, done);
          context.clock.timer(1, () => done({ type: 'error', error: 'temporarily-unavailable' }));
        },
      };
    },
  };
}

describe('the majority phase', () => {
  it.each([
    ['nobody left out', withMajorityPhase([])],
    ['one dead', withMajorityPhase([{ node: 'n1', how: 'dead' }])],
    ['one cut off', withMajorityPhase([{ node: 'n3', how: 'cut-off' }])],
    [
      'one dead, one cut off',
      withMajorityPhase(
        [
          { node: 'n1', how: 'dead' },
          { node: 'n4', how: 'cut-off' },
        ],
        { system: fiveNodes },
      ),
    ],
    ['a single node', withMajorityPhase([], { system: { ...simulatedPlan.system, nodes: ['n1'] } })],
  ])('with %s: the majority serves, and the healed cluster converges', (_, plan) => {
    const { verdict, history } = runPlan(plan);
    expect(verdict.outcome).toBe('pass');
    expect(verdict.note).toBeUndefined();
    expect(phasesOf(history)).toEqual(allPhases);
    expect(verdict.results['liveness']?.data).toMatchObject({ state: 'converged', core: 'served' });
    // The probes are in the history, so they are checked like all operations: a read, a write and a read, twice.
    const readOnly = clientEventsIn(history, 'core').flatMap(({ type, f }) => (type === 'ok' ? [f === 'get'] : []));
    expect(readOnly).toEqual([true, false, true, true, false, true]);
  });

  it('holds the majority and its stops for three times the longest failover before the second check', () => {
    const { verdict, history } = runPlan(withMajorityPhase([{ node: 'n1', how: 'cut-off' }]));
    const events = clientEventsIn(history, 'core');
    const gapsMs = events.map(({ time }, i) => (time - (events[i - 1]?.time ?? time)) / 1e6);
    expect(gapsMs.filter((ms) => ms >= 900)).toHaveLength(1);
    const { beganAtMs = 0, endedAtMs = 0, ofCore } = verdict.faults.find(({ id }) => id === 'core-n1') ?? {};
    expect(ofCore).toBe(true);
    expect(endedAtMs - beganAtMs).toBeGreaterThanOrEqual(900);
    const values = events.filter(({ type, value }) => type === 'invoke' && value !== null).map(({ value }) => JSON.stringify(value));
    expect(new Set(values).size).toBe(2);
  });

  it('in real time, counts the wait for the last operations of the load as held', () => {
    // No answer reaches a client of the load in its last moments, so each waits for its timeout in the majority phase.
    const silent = (system: System): System => ({
      ...system,
      client(context) {
        const client = system.client(context);
        const isSilent = () => Math.abs(context.clock.now() - simulatedPlan.phases.safetyMs) < 300;
        return {
          ...client,
          attempt: (node, operation, identity, done) => client.attempt(node, operation, identity, isSilent() ? () => {} : done),
        };
      },
    });
    const load = { ...simulatedPlan.load, attemptTimeoutMs: 2000, operationTimeoutMs: 2000 };
    const phaseMs = (world: Plan['world']) => {
      const { history } = runPlan(withMajorityPhase([], { load }), (expansion) => ({
        ...expansion,
        plan: { ...expansion.plan, world },
        system: resolved(silent(flat(expansion.system))),
      }));
      const probes = clientEventsIn(history, 'core').filter(({ type }) => type === 'invoke');
      expect(probes.length).toBeGreaterThanOrEqual(6);
      return (Number(probes.at(-1)?.time) - Number(probes[0]?.time)) / 1e6;
    };
    expect(phaseMs('simulated')).toBeGreaterThan(900);
    expect(phaseMs('local')).toBeLessThan(900);
  });

  it('assumes a failover of one second if the settings have none', () => {
    const raft = builtInSystems.get('raft') ?? expect.fail();
    expect(holdMs(simulatedPlan, raft)).toBe(900);
    expect(holdMs({ ...simulatedPlan, system: { ...simulatedPlan.system, config: {} } }, raft)).toBe(3000);
  });

  it('begins while faults are still active, and sends no probe to a stopped node', () => {
    const faults: FaultStep[] = [
      { id: 'f1', kind: 'power-cut', target: 'all', when: { atMs: 2800 } },
      { id: 'f2', kind: 'partition', shape: 'halves', target: 'minority', when: { atMs: 2500 } },
    ];
    const { verdict, history } = runPlan(withMajorityPhase([{ node: 'n2', how: 'dead' }], { faults }));
    expect(verdict.outcome).toBe('pass');
    for (const event of clientEventsIn(history, 'core').filter(({ type }) => type === 'ok'))
      expect(event).not.toMatchObject({ node: 'n2' });
  });

  it('passes with one-way cuts between the remaining nodes if a majority keeps all links between its nodes', () => {
    const cuts = [
      { from: 'n4', to: 'n1' },
      { from: 'n4', to: 'n2' },
      { from: 'n4', to: 'n3' },
    ];
    const plan = withMajorityPhase([], { system: fiveNodes, core: { stops: [{ node: 'n5', how: 'dead' }], cuts } });
    expect(runPlan(plan).verdict).toMatchObject({ outcome: 'pass' });
  });

  it('is skipped without `core` in the plan, or with coreMs 0', () => {
    const without = allPhases.filter((name) => name !== 'core');
    expect(phasesOf(runPlan(simulatedPlan).history)).toEqual(without);
    const noTime = withMajorityPhase([{ node: 'n1', how: 'dead' }], { phases: { ...simulatedPlan.phases, coreMs: 0 } });
    expect(phasesOf(runPlan(noTime).history)).toEqual(without);
  });
});

describe('a majority that does not serve', () => {
  const stuck = (plan: Plan, refused?: (operation: Operation) => boolean, laterMs?: number) => {
    const { verdict } = runPlan(plan, (expansion) => ({
      ...expansion,
      system: refused === undefined ? expansion.system : resolved(refusing(flat(expansion.system), refused, laterMs)),
    }));
    const { verdict: liveness, findings } = verdict.results['liveness'] ?? { verdict: 'none', findings: [] };
    return { outcome: verdict.outcome, liveness, finding: findings[0] };
  };

  it('is a finding that names the missing leader and the status of each node', () => {
    const { outcome, liveness, finding } = stuck(
      withMajorityPhase([{ node: 'n3', how: 'dead' }], {
        system: { ...simulatedPlan.system, config: { heartbeatMs: 50, electionTimeoutMs: [3000, 3500] } },
        phases: { ...simulatedPlan.phases, coreMs: 1000, convergenceMs: 10_000 },
        faults: [{ id: 'f1', kind: 'power-cut', target: 'all', when: { atMs: 2900 } }],
      }),
    );
    expect([outcome, liveness]).toEqual(['violation', 'invalid']);
    expect(finding).toMatchObject({ rule: 'core-stuck', evidence: { waitedFor: 'agreement' } });
    expect(finding?.message).toMatch(
      /^The majority \(n1, n2; n3 dead\) did not serve within 1\.0 s of virtual time \(`core`\): there is no leader\. n1 follows nobody in term \d+, applied \d+ of \d+; n2 follows/,
    );
    expect(finding?.message).not.toMatch(/[{}"]/);
    expect(finding?.evidence?.['states']).toEqual([expect.stringMatching(/^n1: \{"node"/), expect.stringMatching(/^n2: \{"node"/)]);
  });

  it('is a finding that names the write that was not answered', () => {
    const { liveness, finding } = stuck(withMajorityPhase([{ node: 'n1', how: 'cut-off' }]), ({ readOnly }) => !readOnly);
    expect([liveness, finding?.rule, finding?.evidence?.['waitedFor']]).toEqual(['invalid', 'core-stuck', 'write']);
    expect(finding?.message).toMatch(/: no write was answered ok \(the last, at n\d, ended with (temporarily-unavailable|timeout)\)\./);
  });

  it('is a finding that names the read that was not answered', () => {
    const { liveness, finding } = stuck(withMajorityPhase([]), ({ readOnly }) => readOnly);
    expect([liveness, finding?.rule, finding?.evidence?.['waitedFor']]).toEqual(['invalid', 'core-stuck', 'read']);
  });

  it('is a finding with the time for which it was held, if it had served at first', () => {
    // Later than the first probes, and earlier than the second ones.
    const { liveness, finding } = stuck(withMajorityPhase([{ node: 'n1', how: 'dead' }]), () => true, 1000);
    expect([liveness, finding?.rule, finding?.evidence?.['waitedFor']]).toEqual(['invalid', 'core-stuck', 'read']);
    expect(finding?.message).toContain('served at first, but 0.9 s later it did not serve again within 5.0 s of virtual time');
  });
});

describe('lost disks', () => {
  const loss = (node: string, atMs: number): FaultStep => ({ id: `loss-${node}`, kind: 'disk-loss', target: node, when: { atMs } });

  it('of a majority make the run pass as unavailable, with a note', () => {
    const plan = withMajorityPhase([{ node: 'n3', how: 'dead' }], {
      faults: [loss('n1', 1500), loss('n2', 1600)],
      limits: { ...simulatedPlan.limits, minOkDuringFaults: 50 },
    });
    const { verdict, history } = runPlan(plan);
    expect(verdict.outcome).toBe('pass');
    expect(verdict.note).toContain('unavailable as expected: n1 can never start again');
    expect(verdict.results['liveness']).toMatchObject({ verdict: 'valid', data: { state: 'unavailable' } });
    expect(verdict.results['crashes']).toMatchObject({ verdict: 'valid' });
    expect(phasesOf(history)).toEqual(['set-up', 'safety', 'core', 'heal', 'stop']);
  });

  it('of a minority skip no phase, and no read is sent to the lost node', () => {
    const { verdict, history } = runPlan(withMajorityPhase([{ node: 'n1', how: 'dead' }], { faults: [loss('n1', 1500)] }));
    expect(verdict.outcome).toBe('pass');
    expect(verdict.note).toBeUndefined();
    expect(phasesOf(history)).toEqual(allPhases);
    expect(clientEventsIn(history, 'final-reads').some((event) => 'node' in event && event.node === 'n1')).toBe(false);
  });

  it('that leave no majority among the remaining nodes skip only the majority phase', () => {
    const { verdict, history } = runPlan(withMajorityPhase([{ node: 'n2', how: 'dead' }], { faults: [loss('n1', 1500)] }));
    expect(verdict.outcome).toBe('pass');
    expect(verdict.note).toContain('unavailable as expected in the majority phase: n1 can never start again');
    expect(verdict.results['liveness']?.data).toMatchObject({ state: 'converged', core: 'unavailable' });
    expect(phasesOf(history)).toEqual(allPhases);
  });

  it('include damaged disks, and the end of such a node is no crash', () => {
    const rot = (node: string): FaultStep => ({ id: `rot-${node}`, kind: 'bit-rot', target: node, when: { atMs: 1500 }, forMs: 200 });
    const { verdict } = runPlan(withMajorityPhase([], { faults: [rot('n1'), rot('n2')] }));
    expect(verdict.note).toMatch(/unavailable as expected: n1 .*damaged/);
    expect(verdict.results['crashes']).toMatchObject({ verdict: 'valid' });
    expect(verdict.outcome).toBe('pass');
  });
});
