/** The scenarios that a user can select for a system. A module's scenario takes the name from one of ours. */
import { badInput, didYouMean, fixedNodesOf, type NodeId, type ResolvedSystem } from '../core/index.ts';
import { type Registration, registry, type SystemShape } from '../scenarios/index.ts';

/** With fewer nodes, no majority is left when the leader fails. */
export const FAILOVER_NODES_MIN = 3;

const registrations = new Map(registry.map((each) => [each.scenario.name, each]));

export function scenarioNamesOf(system: ResolvedSystem): string[] {
  return namesWith(registry, system);
}

/** Those that suit a system of this form. Whether each can run shows only in its run, which then names the remedy. */
export function scenariosOfAll(system: ResolvedSystem, nodes: readonly NodeId[]): string[] {
  const hasServices = fixedNodesOf(system) !== undefined;
  const hasReplicas = system.services.some(({ layout, promises }) => {
    const mayBeReplicated = !hasServices || layout.hasLeader || promises.whoServes !== undefined;
    return mayBeReplicated && (layout.nodes ?? nodes).length >= FAILOVER_NODES_MIN;
  });
  const shape = { hasServices, nodeCount: nodes.length, hasReplicas, hasOwnFaults: hasOwnFaults(system) };
  const suitable = registry.filter((each) => isSuitable(each, shape));
  return namesWith(suitable, system);
}

export function isSuitable({ group, suits }: Registration, system: SystemShape): boolean {
  const { hasServices, nodeCount, hasReplicas } = system;
  if ((group === 'database' || suits === 'nodes') && hasServices) return false;
  if (group === 'failover' || suits === 'replicas') return hasReplicas;
  if (group === 'application' || suits === 'services') return hasServices;
  if (suits === 'own-faults') return system.hasOwnFaults;
  return suits === undefined || nodeCount > 1;
}

export function hasOwnFaults({ catalog: { faults = {} } }: ResolvedSystem): boolean {
  return Object.keys(faults).length > 0;
}

/** Undefined unless one of our scenarios has this name. */
export function registrationOf(name: string): Registration | undefined {
  return registrations.get(name);
}

/** Throws bad input for an unknown name, as that of a stored plan may be by now. */
export function scenarioNamed(name: string, system: ResolvedSystem): Pick<Registration, 'scenario'> & Partial<Registration> {
  const ofModule = system.catalog.scenarios?.find((scenario) => scenario.name === name);
  const found = ofModule === undefined ? registrationOf(name) : { scenario: ofModule };
  if (found !== undefined) return found;
  throw badInput('unknown-scenario', `expected a scenario of ${system.name}, got "${name}"${didYouMean(name, scenarioNamesOf(system))}`);
}

function namesWith(ours: readonly Registration[], { catalog: { scenarios = [] } }: ResolvedSystem): string[] {
  return [...new Set([...ours.map(({ scenario }) => scenario.name), ...scenarios.map(({ name }) => name)])];
}
