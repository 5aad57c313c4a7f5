import { describe, expect, it } from 'vitest';
import { createSimulatedCluster } from '../../cluster/simulated/index.ts';
import { type HistoryEvent, isClientEvent, type Plan, type System } from '../../core/index.ts';
import { DecisionLog } from '../../nemesis/index.ts';
import { flat, resolved } from '../../system/test-support/resolve.ts';
import { Recorder } from '../clients/recorder.ts';
import { LoadCounter } from '../goals/load-counts.ts';
import { resolvePlan } from '../plan/expand.ts';
import { readOnlyOperations } from '../plan/systems.ts';
import { phasesOf, simulatedPlan } from '../test-support/simulated.ts';
import type { RunPhases } from './drive.ts';
import type { RunPhasesResult } from './phases-result.ts';
import { drivePhases } from './run-phases.ts';

const plan: Plan = {
  ...simulatedPlan,
  phases: { ...simulatedPlan.phases, safetyMs: 1000, coreMs: 2000, convergenceMs: 2000 },
  faults: [{ id: 'f1', kind: 'kill', target: ['n2'], when: { atMs: 100 } }],
  core: { stops: [{ node: 'n3', how: 'dead' }], cuts: [] },
};
const allPhases = ['set-up', 'safety', 'core', 'heal', 'convergence', 'final-reads'];

interface Disturbance {
  readonly atMs: number;
  act(phases: RunPhases): void;
}

function runPhases(disturbances: readonly Disturbance[], fields: Partial<System> = {}) {
  const { workload, system: raft } = resolvePlan(plan);
  const system = resolved({ ...flat(raft), ...fields });
  const cluster = createSimulatedCluster({ plan, system });
  const history: HistoryEvent[] = [];
  const counts = new LoadCounter(readOnlyOperations(plan, workload), workload.operations);
  const results: RunPhasesResult[] = [];
  const options = {
    plan,
    cluster,
    system,
    workload,
    counts,
    monotonicStartMs: 0,
    recorder: new Recorder(cluster.clock, [(event) => history.push(event), (event) => counts.history(event)]),
    decisions: new DecisionLog(plan),
    observed: () => {},
    note: () => {},
    violationFound: () => false,
    hold: (release: () => void) => release(),
  };
  const begun = (phases: RunPhases): void => {
    for (const { atMs, act } of disturbances) cluster.clock.timer(atMs, () => act(phases));
  };
  drivePhases(options, begun, (result) => results.push(result));
  const states = plan.system.nodes.map((node) => cluster.state(node));
  cluster.close(() => {});
  expect(results).toHaveLength(1);
  expect(history.at(-1)).toMatchObject({ f: 'phase', value: { name: 'stop' } });
  return { result: results[0] as RunPhasesResult, history, states };
}

/** The middle of a phase of the undisturbed run. */
function middleOf(phase: string, history: readonly HistoryEvent[]): number {
  const beginnings = history.filter(({ f }) => f === 'phase').map(({ time }) => time / 1e6);
  const position = phasesOf(history).indexOf(phase);
  const [fromMs = 0, toMs = 0] = beginnings.slice(position);
  expect(toMs).toBeGreaterThan(fromMs);
  return Math.round(((fromMs + toMs) / 2) * 1000) / 1000;
}

const invocationsAfter = (atMs: number, history: readonly HistoryEvent[]) =>
  history.filter((event) => isClientEvent(event) && event.type === 'invoke' && event.time / 1e6 > atMs);
const upTo = (phase: string): string[] => allPhases.slice(0, allPhases.indexOf(phase) + 1);
const interrupt = (phases: RunPhases): void => phases.interrupt('Ctrl-C');
const whole = runPhases([]);

it('has each phase once in a run that nothing disturbs', () => {
  expect(phasesOf(whole.history)).toEqual([...allPhases, 'stop']);
  expect(whole.result.liveness).toMatchObject({ verdict: 'valid', data: { state: 'converged', core: 'served' } });
  expect(whole.result).not.toHaveProperty('interrupted');
  expect(whole.result).not.toHaveProperty('broken');
});

describe('an interruption', () => {
  it.each([
    ['set-up', upTo('set-up'), 'unknown'],
    ['safety', [...upTo('safety'), 'heal'], 'unknown'],
    ['core', upTo('core'), 'unknown'],
    ['heal', upTo('heal'), 'unknown'],
    ['convergence', upTo('convergence'), 'unknown'],
    ['final-reads', upTo('final-reads'), 'valid'],
  ])('in the phase %s ends the run, and no operation follows', (phase, phases, liveness) => {
    const atMs = middleOf(phase, whole.history);
    const { result, history } = runPhases([{ atMs, act: interrupt }]);
    expect(phasesOf(history)).toEqual([...phases, 'stop']);
    expect(result).toMatchObject({ interrupted: 'Ctrl-C', liveness: { verdict: liveness, findings: [] } });
    expect(result).not.toHaveProperty('broken');
    expect(invocationsAfter(atMs, history)).toEqual([]);
  });

  it.each(['safety', 'heal'])('in the phase %s lets the faults end first', (phase) => {
    const { result, states } = runPhases([{ atMs: middleOf(phase, whole.history), act: interrupt }]);
    expect(states).toEqual(['up', 'up', 'up']);
    expect(result.faults.map(({ endedAtMs }) => endedAtMs)).not.toContain(undefined);
  });

  it('keeps what the earlier checks have found', () => {
    const neverEqual = { converged: () => false };
    const stuck = runPhases([], neverEqual);
    const rulesAt = (phase: string): string[] => {
      const { result } = runPhases([{ atMs: middleOf(phase, stuck.history), act: interrupt }], neverEqual);
      return result.liveness.findings.map(({ rule }) => rule);
    };
    expect(rulesAt('core')).toEqual([]);
    expect(rulesAt('convergence')).toEqual(['core-stuck']);
    expect(rulesAt('final-reads')).toEqual(['core-stuck', 'no-convergence']);
  });

  it('counts once, with its first reason', () => {
    const atMs = middleOf('safety', whole.history);
    const again = { atMs: atMs + 1, act: (phases: RunPhases) => phases.interrupt('again') };
    expect(runPhases([{ atMs, act: interrupt }, again]).result.interrupted).toBe('Ctrl-C');
  });
});

describe('a failure of the harness', () => {
  const error = new Error('the disk is full');
  const fail = (phases: RunPhases): void => phases.fail(error);

  it.each(allPhases)('in the phase %s ends the run at once, and blames no node', (phase) => {
    const atMs = middleOf(phase, whole.history);
    const { result, history } = runPhases([{ atMs, act: fail }]);
    expect(phasesOf(history)).toEqual([...upTo(phase), 'stop']);
    expect((history.at(-1)?.time ?? 0) / 1e6).toBeCloseTo(atMs, 3);
    expect(result).toMatchObject({ broken: error, liveness: { findings: [] }, deaths: [] });
  });

  it('does not wait for the faults of an interrupted run', () => {
    const atMs = middleOf('safety', whole.history);
    const { result, history } = runPhases([
      { atMs, act: interrupt },
      { atMs: atMs + 1, act: fail },
    ]);
    expect((history.at(-1)?.time ?? 0) / 1e6).toBeCloseTo(atMs + 1, 3);
    expect(result).toMatchObject({ broken: error, interrupted: 'Ctrl-C' });
  });
});

describe('an early end of the load', () => {
  const loadEnd = { event: 0, reason: 'out of memory' };
  const endLoad = (phases: RunPhases): void => phases.endLoad(loadEnd);

  it('skips the majority phase, but not the final checks', () => {
    const { result, history } = runPhases([{ atMs: middleOf('safety', whole.history), act: endLoad }]);
    expect(phasesOf(history)).toEqual(['set-up', 'safety', 'heal', 'convergence', 'final-reads', 'stop']);
    expect(result).toMatchObject({ loadEnd, liveness: { verdict: 'valid' } });
  });

  it.each(allPhases.filter((phase) => phase !== 'safety'))('changes nothing in the phase %s', (phase) => {
    const { result, history } = runPhases([{ atMs: middleOf(phase, whole.history), act: endLoad }]);
    expect(history).toEqual(whole.history);
    expect(result).not.toHaveProperty('loadEnd');
  });
});
