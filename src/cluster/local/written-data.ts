/** Whether a power cut has struck data of a node. A program that keeps its files beside its data folder would only seem to be tested. */
import { lstat, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { NodeId } from '../../core/index.ts';
import type { PowerCutLoss } from '../cluster.ts';
import { FILLER } from './disk-image.ts';
import type { DiskOwner } from './node-disks.ts';

export class WrittenData {
  /** The time of day after which each node's files are its own, and not those of its set-up or its image. */
  readonly #ownAfterMs = new Map<NodeId, number>();

  spawned(node: NodeId): void {
    // Times of files have fractions of a millisecond.
    if (!this.#ownAfterMs.has(node)) this.#ownAfterMs.set(node, Date.now() + 1);
  }

  /** To be called when a node's data is gone. */
  forget(node: NodeId): void {
    this.#ownAfterMs.delete(node);
  }

  /** The nodes that have lost bytes, or still have some that they wrote. This looks after the cut, so that it cannot delay the cut. */
  async struckIn(victims: readonly DiskOwner[], loss: PowerCutLoss): Promise<NodeId[]> {
    const struck = victims.map(async ({ node, dataFolder }) => {
      const afterMs = this.#ownAfterMs.get(node) ?? Number.POSITIVE_INFINITY;
      return (loss[node]?.lostBytes ?? 0) > 0 || (await hasBytesWritten(dataFolder, afterMs)) ? [node] : [];
    });
    return (await Promise.all(struck)).flat();
  }
}

/** A symbolic link is not followed, because it may lead off the disk. What cannot be read shows no data. */
async function hasBytesWritten(path: string, afterMs: number): Promise<boolean> {
  const stats = await lstat(path).catch(() => undefined);
  if (stats?.isDirectory() !== true) return stats?.isFile() === true && stats.size > 0 && stats.mtimeMs > afterMs;
  for (const name of await readdir(path).catch(() => [])) {
    if (name !== FILLER && (await hasBytesWritten(join(path, name), afterMs))) return true;
  }
  return false;
}
