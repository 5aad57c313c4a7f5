/** The scenarios that a user can select for a system. */
import type { NodeId, ResolvedSystem } from '../../core/index.ts';
import { scenarioGroups } from '../../nemesis/index.ts';

export function scenarioNamesOf({ catalog }: ResolvedSystem): string[] {
  return [...scenarioGroups.flatMap(({ scenarios }) => scenarios), ...(catalog.scenarios ?? [])].map(({ name }) => name);
}

export function scenariosOfAll({ catalog, services }: ResolvedSystem, nodes: readonly NodeId[]): string[] {
  const group = services.length === 1 && nodes.length >= 3 ? scenarioGroups.at(0) : scenarioGroups.at(-1);
  return [...(group?.scenarios ?? []), ...(catalog.scenarios ?? [])].map(({ name }) => name);
}
