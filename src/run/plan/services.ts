/** What a plan stores about the services of its system, and whether a stored plan still fits them. */
import { isDeepStrictEqual } from 'node:util';
import {
  badInput,
  composeVariableNames,
  type Ms,
  type PhasesPlan,
  phaseKeys,
  type ResolvedService,
  type ResolvedSystem,
  type ServicePlan,
  type SystemPlan,
} from '../../core/index.ts';
import { parseDuration, type SuiteEntry } from '../../suite/index.ts';

const DEFAULT_READY_MS: Ms = phaseKeys.readyTimeout.otherwise;

/** Undefined if a suite chooses the nodes: the plan then needs only those. */
export function plannedServices({ services }: ResolvedSystem): ServicePlan[] | undefined {
  const planned = services.flatMap(({ name, layout }) => {
    const {
      nodes,
      dialledPorts: _ports,
      targets: _targets,
      sharedDisks: _disks,
      life: _life,
      naming: _naming,
      healthTimeoutMs: _timeout,
      ...stored
    } = layout;
    return nodes === undefined ? [] : { name, nodes, ...stored };
  });
  return planned.length === 0 ? undefined : planned;
}

/** Throws bad input unless the system has the services of the plan, in any order. */
export function requireSameServices({ from, services: planned = [] }: SystemPlan, system: ResolvedSystem): void {
  const present = plannedServices(system) ?? [];
  const [before, now] = [planned, present].map((services) => composeVariableNames(services).join(', ') || 'none');
  if (before !== now)
    throw badInput(
      'services-changed',
      `expected the variables that the plan's Compose file took from the environment (${before}), got ${now}`,
    );
  // Releases differ in which containers they take for workers, and their plans must still run.
  const byName = (services: readonly ServicePlan[]) =>
    new Map(services.map(({ name, nodes, needs, runs, takesClients }) => [name, [nodes, new Set(needs), runs === 'job', takesClients]]));
  if (!isDeepStrictEqual(byName(planned), byName(present)))
    throw badInput('services-changed', `expected ${from ?? system.name} to have the services and replicas of the plan, got others`);
}

/**
 * How long nodes may take to start, unless the suite says it. A service with a `readyTimeout` gets that. The others get the default, or the
 * longest of those if it is longer.
 */
export function readyTimeoutsOf({ services }: ResolvedSystem, entry: SuiteEntry): Partial<PhasesPlan> {
  const declared = services.map((service) => [service.name, readyTimeoutOf(service)] as const);
  const readyTimeoutMs = Math.max(...declared.map(([, ms]) => ms ?? DEFAULT_READY_MS));
  const shorter = declared.flatMap(([name, ms = readyTimeoutMs]) => (ms < readyTimeoutMs ? [[name, ms] as const] : []));
  if (entry.phases.readyTimeoutMs !== undefined || shorter.length === 0) return { readyTimeoutMs };
  return { readyTimeoutMs, readyTimeoutMsOf: Object.fromEntries(shorter) };
}

function readyTimeoutOf({ name, nodes: { readyTimeout } }: ResolvedService): Ms | undefined {
  return typeof readyTimeout === 'string' ? parseDuration(readyTimeout, `${name}: readyTimeout`) : readyTimeout;
}
