/**
 * What the strategy `deep` varies. Different schedules find different bugs, and a longer run of one
 * adds little. So seeds alternate between the failover scenarios and short swarm runs, on clusters
 * of several sizes and settings.
 */
import { drawOrder, faultKindOf, maxNodesOf, type ResolvedSystem } from '../../core/index.ts';
import { drawFromTable, type FaultSupport, possibleRandomFaults } from '../../nemesis/index.ts';

/** Many stores cannot run on fewer than three nodes. */
const nodeCounts = [3, 3, 3, 4, 5, 5];
/** Beside those of the suite. With more, each would be rare. */
const FURTHER_FAULTS_MAX = 6;

/** A swarm run is several times shorter in simulation, so it gets more of the seeds there. */
export function isSeedOfScenarios(seed: number, { isSimulated }: FaultSupport): boolean {
  return isSimulated ? seed % 5 === 0 : seed % 3 !== 0;
}

export function drawDeepNodeCount(seed: number, system: ResolvedSystem): number {
  return Math.min(drawFromTable(seed, 'nodes', nodeCounts), maxNodesOf(system));
}

/** The faults that the system tolerates, or its `defaultFaults`. Disks are damaged only if its own `tolerates` allows that. */
export function deepFaults(system: ResolvedSystem, support: FaultSupport, nodeCount: number): string[] {
  const mayDamage = support.tolerates('kill') && system.services.every(({ promises }) => promises.tolerates !== undefined);
  return possibleRandomFaults(system.catalog.defaultFaults, support)
    .filter(([name, { minNodes }]) => minNodes <= nodeCount && (mayDamage || !damagesDisk(name, support)))
    .map(([name]) => name);
}

/** Some of these faults for a run of the scenarios. Those that only certain nodes may ever have are left to the swarm. */
export function drawFurtherFaults(seed: number, names: readonly string[], support: FaultSupport): string[] {
  const ofAnyNode = names.filter((name) => !damagesDisk(name, support) && support.faults[name]?.liarsMax === undefined);
  return drawOrder(ofAnyNode, seed, 'deep', 'faults').slice(0, FURTHER_FAULTS_MAX);
}

function damagesDisk(name: string, { randomFaults }: FaultSupport): boolean {
  const sample = randomFaults.get(name)?.draw(1, name, ['n1', 'n2', 'n3'], false);
  return faultKindOf(sample?.kind ?? '')?.damagesDisk === true;
}
