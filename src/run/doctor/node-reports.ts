/** What each node of a trial has last reported, in its trace or its status. Each fault has a nemesis of its own, which begins with these. */
import type { Cluster } from '../../cluster/index.ts';
import { type NodeId, type NodeObservation, type ResolvedSystem, serviceOf, toPromise } from '../../core/index.ts';
import type { Nemesis } from '../../nemesis/index.ts';
import { watchSnapshotLines } from '../phases/node-watch.ts';
import { askNodes } from '../phases/statuses.ts';

export class NodeReports {
  readonly #cluster: Cluster;
  readonly #system: ResolvedSystem;
  readonly #last = new Map<NodeId, NodeObservation>();
  #nemesis: Nemesis | undefined;

  /** Must be created before the nodes start, because a trace names the leader and the voters only when they change. */
  constructor(cluster: Cluster, system: ResolvedSystem) {
    this.#cluster = cluster;
    this.#system = system;
    watchSnapshotLines(cluster, system, () => this.#nemesis?.replicas.loggedSnapshot());
    cluster.observe({
      trace: (item) => {
        if (item.kind === 'event') this.#observe(item.event.node, serviceOf(system, item.event.node).observation.observe?.(item.event));
      },
    });
  }

  passTo(nemesis: Nemesis): void {
    this.#nemesis = nemesis;
    for (const observation of this.#last.values()) nemesis.observe(observation);
  }

  async readStatuses(nodes: readonly NodeId[]): Promise<void> {
    const polled = { askedAtMs: this.#cluster.clock.now() };
    const bodies = await toPromise(askNodes(this.#cluster, this.#system, nodes));
    for (const [node, body] of bodies) {
      const status = body === undefined ? undefined : serviceOf(this.#system, node).observation.readStatus?.(body);
      if (status !== undefined) this.#observe(node, { hasReplica: true, ...status, polled });
    }
  }

  #observe(node: NodeId, observation: Omit<NodeObservation, 'node' | 'atMs'> | undefined): void {
    if (observation === undefined) return;
    const observed = { ...observation, node, atMs: this.#cluster.clock.now() };
    const ofNewRole = observation.role === undefined ? {} : { leads: false };
    this.#last.set(node, { ...this.#last.get(node), ...ofNewRole, ...observed });
    this.#nemesis?.observe(observed);
  }
}
