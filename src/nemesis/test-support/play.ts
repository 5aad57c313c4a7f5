import type { Done, FaultReport, FaultStep, Json, NodeId, Plan, ServiceFault } from '../../core/index.ts';
import { createNemesis, type Nemesis } from '../nemesis.ts';
import { createTestWorld, type TestWorld } from './world.ts';

/** The nodes of every test cluster; two client threads talk to them. */
export const nodes: readonly NodeId[] = ['n1', 'n2', 'n3', 'n4', 'n5'];

/** Begins a schedule in a test world, for the tests of the nemesis. */
export function play(
  faults: readonly FaultStep[],
  prepare: (world: TestWorld) => void = () => {},
  seed = 42,
  more: Partial<Pick<Plan, 'core' | 'simulation' | 'phases' | 'faultsDrawn'>> = {},
  own: Readonly<Record<string, ServiceFault>> = {},
): Played {
  const world = createTestWorld(nodes);
  const failures: string[] = [];
  const records: { f: string; id: Json }[] = [];
  const nemesis = createNemesis({
    plan: { ...planOf(faults, seed), ...more },
    cluster: world.cluster,
    startOptions: () => ({ args: [], config: {} }),
    record: (f, value) => records.push({ f, id: (value as { id: Json }).id }),
    failed: (error) => failures.push(error.message),
    failoverMaxMs: 1000,
    epochName: 'term',
    faults: own,
  });
  prepare(world);
  nemesis.begin(faults);
  return {
    world,
    nemesis,
    failures,
    records,
    report: (id) => nemesis.reports().find((report) => report.id === id) as FaultReport,
    beginMajorityPhase: () => toItsEnd(nemesis.beginMajorityPhase, 'the begin of the majority phase'),
    heal: () => toItsEnd(nemesis.endAll, 'the heal'),
  };

  function toItsEnd(part: (done: Done) => void, what: string): Error | undefined {
    const results: (Error | undefined)[] = [];
    part((error) => results.push(error));
    world.runUntil(world.cluster.clock.now() + 10_000);
    if (results.length !== 1) throw new Error(`${what} should end once within 10 s, but ended ${results.length} times`);
    return results[0];
  }
}

export interface Played {
  readonly world: TestWorld;
  readonly nemesis: Nemesis;
  readonly failures: readonly string[];
  readonly records: readonly { f: string; id: Json }[];
  report(id: string): FaultReport;
  /** Runs the majority phase until the majority is up and the stops are active; returns its error. */
  beginMajorityPhase(): Error | undefined;
  /** Runs the heal phase to its end; returns its error. */
  heal(): Error | undefined;
}

export function lead(world: TestWorld, nemesis: Nemesis, node: NodeId, term: number): void {
  const event = world.event(node, 'lead', { term });
  nemesis.observe({ node, boot: event.boot, atMs: event.at, leads: true, epoch: term });
  nemesis.trace(event);
}

function planOf(faults: readonly FaultStep[], seed: number): Plan {
  return {
    format: 2,
    build: 'test',
    name: 'test',
    seed,
    world: 'simulated',
    system: { name: 'test', nodes, args: [], variants: {}, config: {} },
    workload: { name: 'kv', keyCount: 1, operationsPerRotation: 1, mix: {} },
    load: { concurrency: 2, ratePerSecond: 0, attemptTimeoutMs: 1, operationTimeoutMs: 1 },
    phases: { readyTimeoutMs: 1, safetyMs: 1, coreMs: 0, convergenceMs: 1, finalReadsMs: 1, stopMs: 1 },
    faults,
    checkers: [],
    limits: { minOkDuringFaults: 0, checkerBudgetMs: 1, checkerMemoryBytes: 1, harnessLagMs: 1 },
  };
}
