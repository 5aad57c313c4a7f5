/**
 * What the strategy `deep` varies. Different schedules find different bugs, and a longer run of one
 * adds little. So seeds alternate between the scenarios and short swarm runs, on clusters of several
 * sizes and settings. `seed-shares.ts` says which seeds have the scenarios.
 */

import {
  defined,
  drawOrder,
  faultKindOf,
  fixedNodesOf,
  hasAllScenarios,
  isForScenarios,
  maxNodesOf,
  type Plan,
  type ResolvedSystem,
  type Systems,
  type WorldName,
  worldNamed,
} from '../../core/index.ts';
import { drawFromTable, type FaultSupport, leastNodes, possibleRandomFaults } from '../../nemesis/index.ts';
import { buildPlan, type Expansion, faultSupport, nodeNames, resolvePlan, resolveSystemAndWorkload } from '../../run/index.ts';
import type { SuiteEntry } from '../../suite/index.ts';
import { drawSettings, unhurried, variantsFor } from './draw-cluster.ts';
import { withDrawnScenario, withLongScenario } from './draw-scenario.ts';
import { drawSimulation } from './draw-simulation.ts';
import { type Fixed, type Kept, keptSettings } from './kept.ts';
import { randomPlan } from './random-plan.ts';
import { isSeedOfAllScenarios, isSeedOfScenarios, longScenarioOf, seedSharesOf } from './seed-shares.ts';
import { swarmPlan } from './swarm-plan.ts';

/** Many stores cannot run on fewer than three nodes. */
const nodeCounts = [3, 3, 3, 4, 5, 5];
/** Beside those of the suite. With more, each would be rare. */
const FURTHER_FAULTS_MAX = 6;

/** A plan of the strategy `deep`, for any world. Throws like `drawPlan`. */
export function drawDeepPlan(entry: SuiteEntry, seed: number, fixed: Fixed, systems: Systems, world: WorldName): Expansion {
  const { system } = resolveSystemAndWorkload(entry, systems);
  const { realProcesses } = worldNamed(world);
  const own = keptSettings(entry, fixed);
  const kept = realProcesses || own.isMovable ? unhurried(own, entry, seed, systems) : own;
  const { nemesis } = entry;
  if (nemesis.kind !== 'random') return resolvePlan(swarmPlan(entry, seed, 'swarm', kept, systems, world), systems);
  const shares = seedSharesOf(system, world);
  const extent = isSeedOfAllScenarios(seed, shares) && { hasAllScenarios: true as const };
  if (fixedNodesOf(system) !== undefined)
    return resolvePlan(swarmPlan({ ...entry, nemesis: { ...nemesis, ...extent } }, seed, 'swarm', kept, systems, world), systems);

  const ofLongScenario = nemesis.only === undefined ? longScenarioPlan(entry, seed, own, systems, world) : undefined;
  if (ofLongScenario !== undefined) return resolvePlan(ofLongScenario, systems);
  const config = drawSettings(system, entry, seed, kept.config);
  if (nemesis.only !== undefined)
    return resolvePlan(variedPlan({ ...entry, system: { ...entry.system, config } }, seed, kept, systems, world), systems);
  const support = faultSupport(system, world, config);
  const nodeCount = Math.max(drawDeepNodeCount(seed, system), leastNodes(kept.faults, support));
  const nodes = kept.nodes ? entry.system.nodes : nodeNames(nodeCount);
  const variants = variantsFor(entry.system.variants, entry.system.nodes, nodes);
  const varied = { ...entry, system: { ...entry.system, nodes, variants, config } };
  const only = kept.faults.only ?? deepFaults(system, support, nodes.length);
  if (isSeedOfScenarios(seed, shares)) {
    const randomFaults = [...new Set([...nemesis.randomFaults, ...drawFurtherFaults(seed, only, support)])];
    const whole = variedPlan({ ...varied, nemesis: { ...nemesis, ...extent, randomFaults } }, seed, kept, systems, world);
    const plan = shares === 'single-scenarios' ? withDrawnScenario(whole, system, kept) : withoutLoadExtension(whole);
    if (plan !== undefined) return resolvePlan(plan, systems);
  }
  // A few drawn faults may well meet nothing, and one such run must not leave a whole search undecided.
  const limits = { maxIdleFaults: 0.9, ...kept.limits };
  const ofSwarm = { ...kept, limits, nodes: true, faults: { ...kept.faults, only } };
  return resolvePlan(swarmPlan(varied, seed, 'swarm', ofSwarm, systems, world), systems);
}

/** Undefined unless the seed is for a scenario that needs a whole run, and the system can have it. */
function longScenarioPlan(entry: SuiteEntry, seed: number, own: Kept, systems: Systems, world: WorldName): Plan | undefined {
  const { system } = resolveSystemAndWorkload(entry, systems);
  const name = longScenarioOf(seed, seedSharesOf(system, world));
  if (name === undefined || entry.nemesis.kind !== 'random') return undefined;
  const kept = unhurried(own, entry, seed, systems, 'unusual');
  const config = drawSettings(system, entry, seed, kept.config, 'unusual');
  const varied = { ...entry, system: { ...entry.system, config }, nemesis: { ...entry.nemesis, hasAllScenarios: true as const } };
  return withLongScenario(buildPlan(varied, seed, systems, world), name, system);
}

/** Undefined if the run would have few of the scenarios. Like a seed of a swarm, such a run leaves its open goals to the others. */
function withoutLoadExtension(plan: Plan): Plan | undefined {
  const { aims } = plan;
  if (aims === undefined) return undefined;
  const hasMany = aims.agenda.groups.includes('failover') || hasAllScenarios(aims.agenda);
  return hasMany ? { ...plan, aims: { ...aims, overtimeMs: 0 } } : undefined;
}

/** The plan of the entry. In simulation, its network, disks and clocks are drawn. */
function variedPlan(entry: SuiteEntry, seed: number, kept: Kept, systems: Systems, world: WorldName): Plan {
  const { realProcesses } = worldNamed(world);
  const plan = realProcesses ? buildPlan(entry, seed, systems, world) : randomPlan(entry, seed, kept, systems);
  const { nodes, config } = plan.system;
  const simulation = realProcesses ? undefined : drawSimulation(seed, nodes, resolveSystemAndWorkload(entry, systems).system, config);
  return { ...plan, ...defined({ simulation }) };
}

function drawDeepNodeCount(seed: number, system: ResolvedSystem): number {
  return Math.min(drawFromTable(seed, 'nodes', nodeCounts), maxNodesOf(system));
}

/** The faults that the system tolerates, or its `defaultFaults`. Disks are damaged only if its own `tolerates` allows that. */
function deepFaults(system: ResolvedSystem, support: FaultSupport, nodeCount: number): string[] {
  const mayDamage = support.tolerates('kill') && system.services.every(({ promises }) => promises.tolerates !== undefined);
  return possibleRandomFaults(system.catalog.defaultFaults, support)
    .filter(([name, { minNodes }]) => minNodes <= nodeCount && (mayDamage || !damagesDisk(name, support)))
    .map(([name]) => name)
    .filter((name) => !isForScenarios(support.faults[name]));
}

/** Some of these faults for a run of the scenarios. Those that only certain nodes may ever have are left to the swarm. */
function drawFurtherFaults(seed: number, names: readonly string[], support: FaultSupport): string[] {
  const ofAnyNode = names.filter((name) => !damagesDisk(name, support) && support.faults[name]?.liarsMax === undefined);
  return drawOrder(ofAnyNode, seed, 'deep', 'faults').slice(0, FURTHER_FAULTS_MAX);
}

function damagesDisk(name: string, { randomFaults }: FaultSupport): boolean {
  const sample = randomFaults.get(name)?.draw(1, name, ['n1', 'n2', 'n3'], false);
  return faultKindOf(sample?.kind ?? '')?.damagesDisk === true;
}
