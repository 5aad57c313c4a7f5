import { describe, expect, it } from 'vitest';
import { type AnyFault, defaultSimulation, describeFaults, faultKinds, type Plan } from '../../core/index.ts';
import { resolveSystemAndWorkload } from '../../run/plan/expand.ts';
import { builtInSystems } from '../../run/plan/systems.ts';
import { flat, resolved } from '../../system/test-support/resolve.ts';
import { testEntry } from '../test-support/entry.ts';
import { expectSound } from '../test-support/plan-rules.ts';
import { drawLocalPlan, drawPlan, type ExploreStrategy } from './draw-plan.ts';

const strategies = ['random', 'swarm', 'pct'] as const;
const seeds = Array.from({ length: 600 }, (_, i) => i + 1);
const drawnBy = (strategy: ExploreStrategy): Plan[] => seeds.map((seed) => drawPlan(testEntry, seed, strategy).plan);
const drawn = { random: drawnBy('random'), swarm: drawnBy('swarm'), pct: drawnBy('pct') };

/** The busy times depend on the faults, and the rate on the busy times. */
function evenLoad({ load: { busy: _busy, ratePerSecond: _rate, ...others } }: Plan): Omit<Plan['load'], 'busy' | 'ratePerSecond'> {
  return others;
}

describe.each(strategies)('plans drawn by %s', (strategy) => {
  const plans = drawn[strategy];

  it('are sound for every seed', () => {
    for (const plan of plans) expectSound(plan);
  });

  it('are the same for the same seed, and differ between seeds', () => {
    for (const seed of seeds.slice(0, 50)) expect(drawPlan(testEntry, seed, strategy).plan).toEqual(plans[seed - 1]);
    expect(new Set(plans.map(({ seed: _, ...plan }) => JSON.stringify(plan))).size).toBeGreaterThan(plans.length * 0.95);
  });

  it('include every kind of fault that can be drawn for the system', () => {
    const kinds = new Set(plans.flatMap(({ faults }) => faults.map(({ kind }) => kind)));
    // The entry names all faults. Only `random` keeps to that: the others leave out what no system survives.
    const isDrawn = ({ drawn, isUnnoticeable }: AnyFault): boolean =>
      Object.keys(drawn).length > 0 && (strategy === 'random' || isUnnoticeable !== true);
    const possible = [...Object.entries(faultKinds), ...describeFaults(builtInSystems.get('raft')?.catalog.faults)].filter(([, kind]) =>
      isDrawn(kind),
    );
    // Simulated Raft has neither streams nor packets.
    const refused = ['fragment', 'blackhole'];
    const ofScenarios = strategy === 'random' ? [] : ['log-compaction', 'member-replacement'];
    expect([...kinds, ...refused, ...ofScenarios].sort()).toEqual(possible.map(([kind]) => kind).sort());
  });
});

describe('a random plan', () => {
  it('has the cluster of its entry and the default simulation', () => {
    const { plan } = drawPlan(testEntry, 7, 'random');
    expect(plan.system.nodes).toEqual(testEntry.system.nodes);
    expect(plan.simulation).toEqual(defaultSimulation);
  });
});

describe('a swarm plan', () => {
  const { swarm } = drawn;

  it('varies every setting', () => {
    const values = (read: (plan: Plan) => unknown): number => new Set(swarm.map((plan) => JSON.stringify(read(plan)))).size;
    expect(values(({ system }) => system.nodes.length)).toBe(7);
    expect(values(({ system }) => system.config)).toBeGreaterThan(100);
    expect(values(({ simulation }) => simulation?.network)).toBeGreaterThan(500);
    expect(values(({ simulation }) => simulation?.disk)).toBeGreaterThan(50);
    expect(values(({ simulation }) => simulation?.clocks)).toBeGreaterThan(200);
    expect(values(({ load }) => load)).toBeGreaterThan(300);
    expect(values(({ workload }) => workload)).toBeGreaterThan(500);
    expect(values(({ core }) => core)).toBeGreaterThan(50);
    expect(swarm.some(({ core }) => (core?.cuts.length ?? 0) > 0)).toBe(true);
  });

  it('keeps settings that the user has fixed, and draws the others as before', () => {
    for (const free of drawn.swarm.slice(0, 200)) {
      const { seed } = free;
      const loaded = drawPlan(testEntry, seed, 'swarm', { concurrency: 3, ratePerSecond: 25 }).plan;
      expect(loaded.load).toEqual({ ...evenLoad(free), concurrency: 3, ratePerSecond: 25 });
      expect({ ...loaded, load: free.load, limits: free.limits }).toEqual(free);
      const sized = drawPlan(testEntry, seed, 'swarm', { nodeCount: 5 }).plan;
      expect(sized.system.nodes).toEqual(testEntry.system.nodes);
      expect({ ...sized.system, nodes: free.system.nodes }).toEqual(free.system);
      expect([
        { ...evenLoad(sized), concurrency: free.load.concurrency },
        sized.workload,
        sized.simulation?.network,
        sized.simulation?.disk,
      ]).toEqual([evenLoad(free), free.workload, free.simulation?.network, free.simulation?.disk]);
      const killing = drawPlan(testEntry, seed, 'swarm', { randomFaults: ['kill'] }).plan;
      expect(new Set(killing.faults.map(({ kind }) => kind))).toEqual(new Set(['kill']));
      expect({ ...killing, faults: free.faults, limits: free.limits, core: free.core, load: free.load }).toEqual({
        ...free,
        swarmKinds: ['kill'],
      });
    }
  });

  it("keeps all settings of a user's suite, and draws the others", () => {
    const stated = {
      ...testEntry,
      system: { ...testEntry.system, config: { electionTimeoutMs: [200, 400] } },
      workload: { name: 'kv', keyCount: 4, mix: { get: 1, put: 1 } },
      load: { concurrency: 10, ratePerSecond: 200, operationTimeoutMs: 150 },
      phases: { safetyMs: 20_000, convergenceMs: 77_000 },
      nemesis: { kind: 'random', randomFaults: ['kill', 'clock-jump', 'partition-ring'], intervalMs: 3000, durationMs: 2000 },
      limits: { minOkDuringFaults: 7 },
    } as const;
    for (const strategy of ['swarm', 'pct'] as const) {
      const plans = seeds.slice(0, 100).map((seed) => drawPlan(stated, seed, strategy, { keepSuite: true }).plan);
      for (const plan of plans) {
        expect(plan.system).toMatchObject({ nodes: stated.system.nodes, config: stated.system.config });
        expect(plan.workload).toMatchObject(stated.workload);
        expect(plan.load).toMatchObject(stated.load);
        expect(plan.load.attemptTimeoutMs).toBeLessThanOrEqual(150);
        expect(plan.phases).toMatchObject(stated.phases);
        expect(plan.limits.minOkDuringFaults).toBe(7);
        expect([...new Set(plan.faults.map(({ kind }) => kind))].sort()).toEqual(['clock', 'kill', 'partition']);
        for (const { forMs = 0 } of plan.faults) expect(forMs >= 800 && forMs <= 2600).toBe(true);
        const { heartbeatMs } = plan.system.config;
        expect(Number(heartbeatMs)).toBeLessThan(100);
      }
      expect(new Set(plans.map(({ system }) => system.config['heartbeatMs'])).size).toBeGreaterThan(2);
      expect(new Set(plans.map(({ simulation }) => JSON.stringify(simulation))).size).toBeGreaterThan(80);
    }
  });

  it("draws the cluster and the pace that a user's suite leaves open, and has no majority phase if the suite has none", () => {
    const open = { ...testEntry, open: ['nodes', 'interval', 'duration'] as const, phases: { coreMs: 0 } };
    const plans = seeds.slice(0, 100).map((seed) => drawPlan(open, seed, 'swarm', { keepSuite: true, randomFaults: ['kill'] }).plan);
    expect(new Set(plans.map(({ system }) => system.nodes.length)).size).toBeGreaterThan(3);
    expect(new Set(plans.map(({ faults }) => faults[0]?.forMs)).size).toBeGreaterThan(20);
    for (const { core, phases } of plans) expect([core, phases.coreMs]).toEqual([undefined, 0]);
    const none = drawPlan({ ...open, nemesis: { kind: 'none' } }, 1, 'swarm', { keepSuite: true }).plan;
    expect(none.faults).toEqual([]);
  });

  it('keeps a schedule written by hand, and the cluster it names', () => {
    const step = { id: 'f1', kind: 'kill', target: ['n5'], when: { atMs: 500 }, forMs: 300 } as const;
    const { plan } = drawPlan({ ...testEntry, nemesis: { kind: 'schedule', steps: [step] }, phases: { safetyMs: 4000 } }, 3, 'swarm');
    expect(plan.faults).toEqual([step]);
    expect(plan.system.nodes).toHaveLength(5);
    expect(plan.phases.safetyMs).toBe(4000);
  });

  it('has enough nodes for a requested fault, and is refused if the user fixed too few', () => {
    const sizes = seeds.slice(0, 200).map((seed) => drawPlan(testEntry, seed, 'swarm', { randomFaults: ['partition-ring'] }).plan);
    for (const plan of sizes) expect([plan.system.nodes.length >= 3, plan.faults.length > 0]).toEqual([true, true]);
    const single = { ...testEntry, system: { ...testEntry.system, nodes: ['n1'] } };
    expect(() => drawPlan(single, 1, 'swarm', { nodeCount: 1, randomFaults: ['partition-ring'] })).toThrow('needs at least 3 nodes, got 1');
  });

  it('has a bug in all nodes, or in the requested one', () => {
    const everywhere = Object.fromEntries(testEntry.system.nodes.map((node) => [node, 'stale-read']));
    for (const seed of seeds.slice(0, 50)) {
      const all = drawPlan({ ...testEntry, system: { ...testEntry.system, variants: everywhere } }, seed, 'swarm').plan;
      expect(Object.keys(all.system.variants)).toEqual(all.system.nodes);
      const one = drawPlan({ ...testEntry, system: { ...testEntry.system, variants: { n4: 'stale-read' } } }, seed, 'swarm').plan;
      expect(Object.keys(one.system.variants)).toEqual([one.system.nodes.includes('n4') ? 'n4' : 'n1']);
      expect({ ...all, system: { ...all.system, variants: {} } }).toEqual({ ...one, system: { ...one.system, variants: {} } });
    }
  });
});

describe('a pct plan', () => {
  it('is a swarm plan with priorities and ascending change points', () => {
    for (const plan of drawn.pct.slice(0, 300)) {
      const priorities = plan.simulation?.network.priorities;
      expect(priorities?.stepMs).toBeGreaterThan(0);
      const changes = priorities?.changes ?? [];
      expect([...changes].sort((a, b) => a - b)).toEqual(changes);
      expect(plan.system).toEqual(drawn.swarm[plan.seed - 1]?.system);
    }
  });

  it('delays messages so little that entries are committed before attempts time out, even with small batches', () => {
    for (const { seed, load, simulation, system } of drawn.pct.slice(0, 300)) {
      const links = Math.max(1, system.nodes.length * (system.nodes.length - 1));
      const worstRoundTripMs = 2 * links * (simulation?.network.priorities?.stepMs ?? 0);
      const batches = 2 + Math.ceil(load.concurrency / Number(system.config['maxBatchEntries']));
      expect(batches * worstRoundTripMs, `seed ${seed}`).toBeLessThan(0.55 * load.attemptTimeoutMs);
    }
  });
});

describe('plans for a system that reports no leader', () => {
  const { observe: _, ...leaderless } = flat(resolveSystemAndWorkload(testEntry, builtInSystems).system);
  const systems = new Map([['./mine.mjs', resolved({ ...leaderless, name: 'mine' })]]);
  const system = { ...testEntry.system, name: 'mine', from: './mine.mjs' };
  const nemesis = { kind: 'random', randomFaults: ['partition', 'partition-one-way', 'kill'], intervalMs: 1500, durationMs: 1000 } as const;

  it.each(strategies)('have no fault with a leader or follower as its target: %s', (strategy) => {
    const wrong = seeds.slice(0, 300).flatMap((seed) => {
      const { faults } = drawPlan({ ...testEntry, system, nemesis }, seed, strategy, {}, systems).plan;
      return /"(leader|followers?)"/.test(JSON.stringify(faults)) ? [`seed ${seed}: ${JSON.stringify(faults)}`] : [];
    });
    expect(wrong).toEqual([]);
  });
});

it('draws plans for real processes with a client for each node, and with faults that meet maintenance', () => {
  const entry = { ...testEntry, system: { ...testEntry.system, name: 'etcd', config: {} } };
  const plans = seeds.slice(0, 60).map((seed) => drawLocalPlan(entry, seed).plan);
  for (const { load, system } of plans) expect(load.concurrency).toBeGreaterThanOrEqual(system.nodes.length);
  const tasks = plans.flatMap(({ faults }) => faults.filter(({ id }) => id.endsWith('-task')).map(({ kind }) => kind));
  expect(new Set(tasks)).toEqual(new Set(['compaction', 'defragmentation', 'member-change']));
});
