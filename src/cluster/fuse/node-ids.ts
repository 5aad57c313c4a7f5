import { type Inode, refuse } from './inode.ts';
import { ROOT_ID } from './protocol.ts';
import type { Volume } from './volume.ts';

interface Known {
  readonly id: number;
  readonly inode: Inode;
  /** How often the kernel was given the id, less what it has forgotten. */
  lookups: number;
}

/** The ids under which the kernel knows inodes. Its cached pages and attributes belong to an id. */
export class NodeIds {
  readonly #volume: Volume;
  readonly #byId = new Map<number, Known>();
  readonly #byInode = new Map<Inode, Known>();
  #lastId = ROOT_ID;

  constructor(volume: Volume) {
    this.#volume = volume;
  }

  inode(id: number): Inode {
    return this.find(id) ?? refuse('ESTALE');
  }

  /** Undefined for an id from before a power cut. */
  find(id: number): Inode | undefined {
    return id === ROOT_ID ? this.#volume.root : this.#byId.get(id)?.inode;
  }

  lookUp(inode: Inode): number {
    let known = this.#byInode.get(inode);
    if (known === undefined) {
      this.#lastId += 1;
      known = { id: this.#lastId, inode, lookups: 0 };
      this.#byId.set(known.id, known);
      this.#byInode.set(inode, known);
      this.#volume.hold(inode);
    }
    known.lookups += 1;
    return known.id;
  }

  forget(id: number, lookups: number): void {
    const known = this.#byId.get(id);
    if (known === undefined) return;
    known.lookups -= lookups;
    if (known.lookups > 0) return;
    this.#byId.delete(id);
    this.#byInode.delete(known.inode);
    this.#volume.release(known.inode);
  }

  /** Each file has a new id at its next lookup. Whatever still comes for an old id, like a late write-back of mapped pages, is refused. */
  renew(): void {
    for (const { id, lookups } of this.#byId.values()) this.forget(id, lookups);
  }
}
