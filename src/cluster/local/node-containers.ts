/** What a cluster does differently for nodes that run an image. Callbacks for other nodes are called at once. */
import { type Done, FaultlineError, getOrInsert, type NodeId, type ResolvedService, type UsedImage } from '../../core/index.ts';
import type { NodeDeath } from '../cluster.ts';
import type { ClusterParts } from './cluster-parts.ts';
import { callBack } from './drive.ts';
import { CONTAINER_FAILED } from './machines.ts';

export class NodeContainers {
  readonly #parts: ClusterParts;
  /** The nodes that have been ready with their present volumes. */
  readonly #initialized = new Set<NodeId>();
  /** The folders of each node that were out of the reach of its last power cut. */
  readonly #unstruck = new Map<NodeId, readonly string[]>();

  constructor(parts: ClusterParts) {
    this.#parts = parts;
  }

  /** Syncs the disk of a node that is ready for the first time, because entrypoints fill a new volume without syncs. */
  whenDurable(node: NodeId, done: Done): void {
    const { machines, disks } = this.#parts;
    if (machines?.containerOf(node) === undefined || this.#initialized.has(node)) return done();
    this.#initialized.add(node);
    callBack(disks.sync(node), done);
  }

  /** To be called when a node's data is gone. */
  forget(node: NodeId): void {
    this.#initialized.delete(node);
  }

  /** The error says why a power cut of these nodes would strike no data, and so would only seem to test their recovery. */
  requireData(nodes: readonly NodeId[], done: Done): void {
    const { machines, disks } = this.#parts;
    for (const node of nodes)
      void machines
        ?.containerOf(node)
        ?.unstruck()
        .then((folders) => this.#unstruck.set(node, folders));
    if (nodes.some((node) => machines?.containerOf(node) === undefined)) return done();
    callBack(Promise.all(nodes.map((node) => machines?.containerOf(node)?.whyNoData(disks.heldFile?.(node)))), (error, reasons = []) =>
      done(error ?? (reasons.includes(undefined) ? undefined : new FaultlineError('no-data', [...new Set(reasons)].join('; ')))),
    );
  }

  unstruckFolders(): ReadonlyMap<NodeId, readonly string[]> {
    return new Map([...this.#unstruck].filter(([, folders]) => folders.length > 0));
  }

  images(): UsedImage[] | undefined {
    const used = new Map<string, UsedImage & { readonly nodes: NodeId[] }>();
    for (const node of this.#parts.nodes) {
      const image = this.#parts.machines?.containerOf(node)?.image;
      if (image !== undefined) getOrInsert(used, JSON.stringify(image), () => ({ ...image, nodes: [] })).nodes.push(node);
    }
    return used.size === 0 ? undefined : [...used.values()];
  }
}

/** The error that breaks the run if this exit is no crash: the container was not set up, or a job is described as a worker. */
export function whyNoCrash({ node, boot, how, lastLines }: NodeDeath, { name, nodes, layout }: ResolvedService): Error | undefined {
  const ours = lastLines.find((line) => line.startsWith(CONTAINER_FAILED));
  if (ours !== undefined) return new FaultlineError('namespaces-failed', `${node}: ${ours}`);
  if (nodes.aliases === undefined || layout.runs !== 'worker' || boot > 1 || how !== 'exit code 0') return undefined;
  return new FaultlineError('node-finished', `${node} ended with exit code 0. If it is meant to run once, give ${name} \`job: true\`.`);
}
