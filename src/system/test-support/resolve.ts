/** Resolved systems for tests, which describe and change a system in its flat form. */
import type { ResolvedSystem, System } from '../../core/index.ts';
import { resolveSystem } from '../resolve.ts';

export function resolved(fields: object): ResolvedSystem {
  return resolveSystem(fields as System);
}

export function flat({ name, description, config, services: [service], catalog }: ResolvedSystem): System {
  const { nodes, clients, probes, promises, observation } = service;
  return { name, description, config, ...nodes, ...clients, ...probes, ...promises, ...observation, ...catalog };
}
