/**
 * The built-in systems, workloads and checkers. No other file in `src` imports `nodes`, `workloads` or `checkers`, so the harness knows them
 * only by the interfaces that a user's module has too.
 */
import { systems } from '../../nodes/index.ts';
import { getOrInsert, type ResolvedSystem, type Systems } from '../core/index.ts';
import { resolveSystem } from '../system/resolve.ts';
import { lazySystems } from './lazy-systems.ts';

export * from '../../checkers/index.ts';
export { defaultSystemName } from '../../nodes/index.ts';
export { workloads } from '../../workloads/index.ts';
export { lazySystems };

const resolved = new Map<object, ResolvedSystem>();

export const builtInSystems: Systems = lazySystems(systems.keys(), (name) => {
  const system = systems.get(name);
  return system && getOrInsert(resolved, system, () => resolveSystem(system));
});
