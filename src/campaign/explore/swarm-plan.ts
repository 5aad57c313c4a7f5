/** The plan of the strategies `swarm` and `pct`. */

import {
  damagedBy,
  declaresWhoServes,
  defined,
  fixedNodesOf,
  keySharing,
  type LoadPlan,
  maxNodesOf,
  onlyCoverage,
  type Plan,
  type ResolvedSystem,
  type Systems,
  timingOf,
  unrollWithResult,
  type WorldName,
  worldNamed,
} from '../../core/index.ts';
import { leastNodes, possibleRandomFaults, type SwarmRequest, servedMs, swarm, takesNodeAway } from '../../nemesis/index.ts';
import {
  buildPlan,
  faultSupport,
  localMajorityPhaseMs,
  nodeNames,
  resolveSystemAndWorkload,
  withMajorityPhase,
  workloadNamed,
} from '../../run/index.ts';
import type { SuiteEntry } from '../../suite/index.ts';
import { drawNodeCount, drawSettings, variantsFor } from './draw-cluster.ts';
import { drawLoad, drawOther, drawWorkload, startIfKnown, withBusyTimes, withEnoughClients } from './draw-load.ts';
import { drawPriorities } from './draw-priorities.ts';
import { drawSimulation } from './draw-simulation.ts';
import type { Kept } from './kept.ts';
import { boundsOf, drawTimeLimitMs, okDemanded } from './phases.ts';
import { randomPlan } from './random-plan.ts';

export function swarmPlan(
  entry: SuiteEntry,
  seed: number,
  strategy: 'swarm' | 'pct',
  kept: Kept,
  systems: Systems,
  world: WorldName,
): Plan {
  // There is no cluster to draw if the system fixes its nodes, and their schedule is that of `buildPlan`.
  // The same holds for a single scenario, which may need the nodes that it was selected for.
  const isOneScenario = entry.nemesis.kind === 'random' && entry.nemesis.only !== undefined;
  if (isOneScenario || fixedNodesOf(resolveSystemAndWorkload(entry, systems).system) !== undefined)
    return worldNamed(world).virtualTime ? randomPlan(entry, seed, kept, systems) : buildPlan(entry, seed, systems, world);
  // Each seed of a swarm leaves kinds of faults out on purpose, so none pursues all goals.
  const { aims: _, ...plan } = buildPlan(swarmEntry(entry, seed, kept, systems, world), seed, systems, world);
  const { nodes, config } = plan.system;
  const { system } = resolveSystemAndWorkload(entry, systems);
  const timing = timingOf(system, config);
  const phases = {
    ...plan.phases,
    ...(worldNamed(world).virtualTime ? boundsOf(timing, plan.load) : { coreMs: localMajorityPhaseMs(timing) }),
    ...kept.phases,
  };
  const support = faultSupport(system, kept.isMovable ? 'local' : world, config);
  const isDrawn = entry.nemesis.kind === 'random';
  const possible = isDrawn ? possibleRandomFaults(kept.faults.only, support) : [];
  const request: SwarmRequest = {
    seed,
    nodes,
    kept: kept.faults,
    timing,
    timeLimitMs: phases.safetyMs,
    operationTimeoutMs: plan.load.operationTimeoutMs,
    calmNetwork: strategy === 'pct',
    support,
    possible,
  };
  const mix = isDrawn ? unrollWithResult(swarm.run(request)) : undefined;
  const faults = mix?.steps ?? plan.faults;
  const { timed, isHarsh } = mix?.result ?? { timed: faults, isHarsh: false };
  const sound = kept.load.concurrency === undefined ? withEnoughClients(plan, damagedBy(faults), isHarsh) : plan.load;
  const lossesMs = timed.filter(({ kind }) => takesNodeAway(kind, support.faults)).flatMap((step) => startIfKnown(step, timed, isDrawn));
  const load = kept.load.ratePerSecond === undefined ? withBusyTimes(sound, seed, lossesMs, timing, phases) : sound;
  const drawn: Plan = {
    ...plan,
    load,
    phases,
    faults,
    ...(isDrawn ? { faultsDrawn: true as const, swarmKinds: possibleKinds(request) } : {}),
    ...defined({ aims: dynamicFaultsForModule(system, request) }),
    limits: {
      ...plan.limits,
      // If a system does not define `whoServes`, no operations are required while some nodes are down.
      minOkDuringFaults: declaresWhoServes(system) ? okDemanded(servedMs(timed, nodes.length, timing, support.faults), plan.load) : 0,
      ...kept.limits,
    },
  };
  const common = withMajorityPhase(drawn, system);
  if (worldNamed(world).realProcesses) return common;
  const simulation = drawSimulation(seed, nodes, system, config);
  const priorities = strategy === 'pct' ? { priorities: drawPriorities(seed, { system: plan.system, load, phases }, timing) } : {};
  return {
    ...common,
    simulation: { ...simulation, network: { ...simulation.network, ...priorities } },
  };
}

function possibleKinds({ seed, nodes, possible }: SwarmRequest): string[] {
  // Another seed may have the nodes that a fault needs.
  const examples = possible.map(([name, fault]) => fault.draw(seed, name, nodeNames(Math.max(nodes.length, fault.minNodes)), false));
  return [...new Set(examples.map(({ kind }) => kind))];
}

/** Every seed runs the scenarios of a module, if their kinds of fault are possible. It pursues no other goals. */
function dynamicFaultsForModule({ catalog: { scenarios = [] } }: ResolvedSystem, request: SwarmRequest): Plan['aims'] {
  const { seed, nodes, possible, timing } = request;
  if (scenarios.length === 0 || possible.length === 0) return undefined;
  const usedKinds = scenarios.flatMap(({ uses }) => uses);
  const fitting = possible.filter(([, { minNodes }]) => minNodes <= nodes.length);
  const used = fitting.filter(([name, fault]) => usedKinds.includes(fault.draw(seed, name, nodes, false).kind));
  const randomFaults = used.map(([name]) => name);
  return { kind: 'rounds', agenda: onlyCoverage, randomFaults, durationMs: timing.failoverMs[1], overtimeMs: 0, added: [] };
}

/** The entry with its settings drawn. A schedule written by hand keeps the cluster and the duration that it was written for. */
function swarmEntry(entry: SuiteEntry, seed: number, kept: Kept, systems: Systems, world: WorldName): SuiteEntry {
  const { system } = resolveSystemAndWorkload(entry, systems);
  const byHand = entry.nemesis.kind === 'schedule';
  const nodes = kept.nodes
    ? entry.system.nodes
    : nodeNames(
        Math.max(
          Math.min(drawNodeCount(seed), worldNamed(world).randomNodesMax, maxNodesOf(system)),
          leastNodes(kept.faults, faultSupport(system, world, {})),
        ),
      );
  const config = drawSettings(system, entry, seed, kept.config);
  const usual = entry.workload.name;
  const workload = workloadNamed(kept.workload.name === undefined ? drawOther(seed, usual, system, config) : usual, system);
  const timing = timingOf(system, config);
  return {
    ...entry,
    system: { ...entry.system, nodes, variants: variantsFor(entry.system.variants, entry.system.nodes, nodes), config },
    workload: { ...drawWorkload(seed, workload, kept.workload), ...keySharing(workload, kept.workload) },
    load: drawLoad(seed, timing, workload, { ...rateOf(entry, world), ...kept.load }),
    phases: byHand ? entry.phases : { ...entry.phases, safetyMs: kept.phases.safetyMs ?? drawTimeLimitMs(seed, timing) },
    // Random faults are drawn separately, for the new cluster.
    nemesis: byHand ? entry.nemesis : { kind: 'none' },
  };
}

/** Virtual time costs little, and idle processes cost as much time as busy ones: they get all the load that their suite was written for. */
function rateOf({ load: { ratePerSecond } }: SuiteEntry, world: WorldName): Partial<LoadPlan> {
  return worldNamed(world).virtualTime ? {} : defined({ ratePerSecond });
}
