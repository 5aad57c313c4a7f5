/** Programs that run from a container image. docs/guides/images.md explains how they run. */
import type { NodeId } from './operation.ts';

/** What a command may have to run from an image. Its `file` and `cwd` are then in the image, and an empty `file` is the image's entrypoint. */
export interface ContainerOptions {
  /** As skopeo names it: `oci:DIR:TAG`, `docker-archive:FILE`, `postgres:17`. Default: the system's `image`. */
  readonly image?: string;
  /** A user of the image: `name`, `uid` or `uid:gid`. */
  readonly user?: string;
  /** Folders that are on the node's disk, besides the image's volumes. */
  readonly data?: readonly string[];
  readonly mounts?: readonly Mount[];
  /**
   * Gives the command a PID namespace of its own, which ends with it. Its first process is the `program`, or an `init` that passes signals
   * on. Default: all commands of a node share one, so a command may leave a daemon running.
   */
  readonly pid1?: 'program' | 'init';
}

/**
 * A `volume` is on the node's disk, unless it has a `name`: then all nodes share it. A `bind` shows a file or
 * folder of the user's, which never changes. No fault affects shared files, unless they have a `disk`.
 */
export type Mount = { readonly target: string; readonly isReadOnly?: true; readonly disk?: SharedFolder } & (
  | { readonly type: 'volume'; readonly name?: string }
  | {
      readonly type: 'bind';
      readonly source: string;
      /** The outermost folder with the source that any node mounts. All that lies in it is one set of files. The source may be missing. */
      readonly within?: string;
      /** Another node mounts the same source, so it cannot be a copy on this node's disk. */
      readonly isShared?: true;
    }
  | { readonly type: 'tmpfs' }
  | { readonly type: 'text'; readonly text: string }
);

/** Where a shared volume is, or the copy of the folder `within` of a bind. */
export interface SharedFolder {
  readonly node: NodeId;
  /** Relative to the node's data folder. */
  readonly path: string;
}

/** An image of a run, as its verdict stores it. */
export interface UsedImage {
  readonly reference: string;
  readonly digest: string;
  /** `postgres (999), the owner of its volume /var/lib/postgresql/data`. */
  readonly user: string;
  readonly nodes: readonly NodeId[];
}

export function describeImage({ reference, digest, user, nodes }: UsedImage): string {
  return `${nodes.join(', ')}: ${reference} (${digest.slice(0, 'sha256:'.length + 12)}) as ${user}`;
}
