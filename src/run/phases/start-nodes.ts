import type { Cluster, StartOptions } from '../../cluster/index.ts';
import { type Done, type NodeId, type ServicePlan, type SystemPlan, servicesOf } from '../../core/index.ts';

/**
 * Starts and bootstraps each service as soon as those that it needs are ready, and runs the jobs. Calls `done` once, when all are ready or
 * at the first error. `isOver`: whether the run has ended meanwhile.
 */
export function startNodes(
  cluster: Pick<Cluster, 'start' | 'bootstrap'>,
  system: SystemPlan,
  optionsOf: (node: NodeId) => StartOptions,
  done: Done,
  isOver = () => false,
): void {
  const services = servicesOf(system);
  const waiting = new Set(services);
  const ready = new Set<string>();
  let hasFailed = false;
  const unlessFailed =
    (next: () => void): Done =>
    (error) => {
      if (hasFailed || isOver()) return;
      hasFailed = error !== undefined;
      if (hasFailed) done(error);
      else next();
    };
  startNext();

  function startNext(): void {
    if (ready.size === services.length) return done();
    for (const service of services) if (service.needs.every((name) => ready.has(name)) && waiting.delete(service)) start(service);
  }

  function start({ name, nodes }: ServicePlan): void {
    const bootstrapped = unlessFailed(() => {
      ready.add(name);
      startNext();
    });
    let left = nodes.length;
    const started = unlessFailed(() => {
      left -= 1;
      if (left > 0) return;
      if (cluster.bootstrap === undefined) bootstrapped();
      else cluster.bootstrap(nodes[0] ?? '', system.config, bootstrapped);
    });
    for (const node of nodes) cluster.start(node, optionsOf(node), started);
  }
}
