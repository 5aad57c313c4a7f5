import type { Cluster, StartOptions } from '../../cluster/index.ts';
import { all, fromDone, type NodeId, type ServicePlan, type SystemPlan, servicesOf, type Task } from '../../core/index.ts';

/** Starts and bootstraps each service as soon as those that it needs are ready, and runs the jobs. Throws the first error. */
export function* startNodes(
  cluster: Pick<Cluster, 'start' | 'bootstrap'>,
  system: SystemPlan,
  optionsOf: (node: NodeId) => StartOptions,
): Task {
  const waiting = new Set(servicesOf(system));
  const ready = new Set<string>();
  yield* startUnblocked();

  function* startUnblocked(): Task {
    const unblocked = [...waiting].filter(({ needs }) => needs.every((name) => ready.has(name)));
    for (const service of unblocked) waiting.delete(service);
    yield* all(unblocked.map(start));
  }

  function* start({ name, nodes }: ServicePlan): Task {
    yield* all(nodes.map((node) => fromDone((done) => cluster.start(node, optionsOf(node), done))));
    if (cluster.bootstrap !== undefined) yield* fromDone((done) => cluster.bootstrap?.(nodes[0] ?? '', system.config, done));
    ready.add(name);
    yield* startUnblocked();
  }
}
