import { describe, expect, it } from 'vitest';
import { type Host, isMet, type Plan, type SimulatedLaunch } from '../../core/index.ts';
import { stoppedOnViolation } from '../record/load-watch.ts';
import type { SimulatedRun } from '../simulated-run.ts';
import { aimsOf } from '../test-support/aims.ts';
import { runWithHosts } from '../test-support/hosts.ts';
import { phasesOf, simulatedPlan } from '../test-support/simulated.ts';

const plan: Plan = { ...simulatedPlan, phases: { ...simulatedPlan.phases, safetyMs: 2000, coreMs: 0 } };
const known = [{ checker: 'crashes', reason: 'filed' }];

/** Each node crashes as long after its start as `afterMs` says. */
function crashing(afterMs: (launch: SimulatedLaunch) => number | undefined) {
  return (_: Host, launch: SimulatedLaunch): void => {
    const ms = afterMs(launch);
    if (ms !== undefined) launch.ports.clock.timer(ms, () => launch.ports.exit(1, 'out of luck'));
  };
}

const allOnce = crashing(({ boot }) => (boot === 1 ? 1000 : undefined));
const oneOnce = crashing(({ node, boot }) => (node === 'n2' && boot === 1 ? 1000 : undefined));

function hasWholeLoad({ history }: SimulatedRun): boolean {
  const [, load, next] = history.filter(({ f }) => f === 'phase');
  return ((next?.time ?? 0) - (load?.time ?? 0)) / 1e6 >= plan.phases.safetyMs;
}

describe('when every node has crashed', () => {
  it('the load ends, and the final reads still follow', () => {
    const run = runWithHosts(plan, { host: allOnce });
    expect([run.verdict.outcome, hasWholeLoad(run)]).toEqual(['violation', false]);
    expect(run.verdict.note).toContain('the load ended early: every node had crashed');
    expect(phasesOf(run.history)).toContain('final-reads');
    expect(run.verdict.results['liveness']?.verdict).toBe('valid');
  });

  it('no scenario or goal advises a longer time limit', () => {
    const aims = aimsOf({ groups: ['failover'], randomFaults: ['kill', 'pause', 'partition-isolate'], durationMs: 300 });
    const { scenarios = [], goals = [] } = runWithHosts({ ...plan, faults: [], aims }, { host: allOnce }).verdict;
    expect(scenarios).toContainEqual(expect.objectContaining({ state: 'no-time', advice: 'Fix the crash first' }));
    expect([...scenarios, ...goals.filter((goal) => !isMet(goal))].filter(({ advice }) => advice?.includes('time limit'))).toEqual([]);
  });

  it('known crashes do not end the load', () => {
    const run = runWithHosts({ ...plan, known }, { host: allOnce });
    expect([run.verdict.outcome, hasWholeLoad(run)]).toEqual(['pass', true]);
  });

  it('after the heal, nothing waits for them', () => {
    const { verdict } = runWithHosts(plan, { host: crashing(({ boot }) => (boot === 1 ? 1000 : 100)) });
    expect([verdict.outcome, verdict.results['liveness']?.verdict]).toEqual(['violation', 'unknown']);
    expect(verdict.note).toContain('the final checks ended early: every node had crashed');
  });

  it('the majority phase does not wait for its nodes', () => {
    const withMajority: Plan = { ...plan, core: { stops: [], cuts: [] }, phases: { ...plan.phases, coreMs: 5000 } };
    const { verdict } = runWithHosts(withMajority, { host: crashing(({ boot }) => [1000, 100][boot - 1]) });
    expect([verdict.outcome, verdict.results['liveness']?.verdict]).toEqual(['violation', 'valid']);
    expect(verdict.note).toContain('every node of the majority has crashed');
  });
});

describe('the crash of one node', () => {
  it('does not end the load by itself', () => {
    expect(hasWholeLoad(runWithHosts(plan, { host: oneOnce }))).toBe(true);
  });

  it('ends it with --stop-on-violation, at an event that a replay finds again', () => {
    const run = runWithHosts(plan, { host: oneOnce, endsLoadOnViolation: true });
    const { outcome, loadEnd, digest } = run.verdict;
    expect([outcome, loadEnd?.reason, hasWholeLoad(run)]).toEqual(['violation', stoppedOnViolation, false]);
    expect(runWithHosts(plan, { host: oneOnce, loadEnd }).verdict.digest).toBe(digest);
  });

  it('does not end it if the crash is known', () => {
    const { verdict } = runWithHosts({ ...plan, known }, { host: oneOnce, endsLoadOnViolation: true });
    expect([verdict.outcome, verdict.loadEnd]).toEqual(['pass', undefined]);
  });

  it('does not end it if a disk fault excuses the crash', () => {
    const faults: Plan['faults'] = [{ id: 'f1', kind: 'failed-fsync', target: ['n2'], when: { atMs: 200 }, forMs: 500 }];
    const { verdict } = runWithHosts({ ...plan, faults }, { host: () => undefined, endsLoadOnViolation: true });
    expect([verdict.outcome, verdict.loadEnd]).toEqual(['pass', undefined]);
    expect(verdict.note).toContain('n2 exited once');
  });

  it('does not end it after a fault that the system does not tolerate', () => {
    const faults: Plan['faults'] = [{ id: 'f1', kind: 'pause', target: ['n3'], when: { atMs: 0 }, forMs: 100 }];
    const fields = { tolerates: (kind: string) => kind !== 'pause' };
    const { verdict } = runWithHosts({ ...plan, faults }, { host: oneOnce, fields, endsLoadOnViolation: true });
    expect([verdict.outcome, verdict.loadEnd]).toEqual(['inconclusive', undefined]);
  });
});
