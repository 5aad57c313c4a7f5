/** The scenarios that a user can select for a system. A module's scenario takes the name from one of ours. */
import { badInput, didYouMean, fixedNodesOf, type NodeId, type ResolvedSystem } from '../../core/index.ts';
import { FAILOVER_NODES_MIN } from '../../nemesis/index.ts';
import { type Registration, registry, systemFaults } from '../../scenarios/index.ts';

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
  const isSuitable = ({ scenario, group, suits }: Registration): boolean => {
    if (scenario === systemFaults && Object.keys(system.catalog.faults ?? {}).length === 0) return false;
    if (group === 'database') return !hasServices && (suits === undefined || hasReplicas);
    if (group === 'failover') return hasReplicas;
    if (group === 'application' || suits === 'services') return hasServices;
    return suits === undefined || (!hasServices && nodes.length > 1);
  };
  return namesWith(registry.filter(isSuitable), system);
}

/** Throws bad input for an unknown name, as that of a stored plan may be by now. */
export function scenarioNamed(name: string, system: ResolvedSystem): Pick<Registration, 'scenario'> & Partial<Registration> {
  const ofModule = system.catalog.scenarios?.find((scenario) => scenario.name === name);
  const found = ofModule === undefined ? registry.find(({ scenario }) => scenario.name === name) : { scenario: ofModule };
  if (found !== undefined) return found;
  throw badInput('unknown-scenario', `expected a scenario of ${system.name}, got "${name}"${didYouMean(name, scenarioNamesOf(system))}`);
}

function namesWith(ours: readonly Registration[], { catalog: { scenarios = [] } }: ResolvedSystem): string[] {
  return [...new Set([...ours.map(({ scenario }) => scenario.name), ...scenarios.map(({ name }) => name)])];
}
