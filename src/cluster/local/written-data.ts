/**
 * Whether a power cut has affected data of a node. A program that keeps its data beside its data folder
 * would only seem to be tested. A file counts as data if the node has written to it under load, so the
 * files of a set-up or a start, like a pid file, do not count.
 */
import { lstat, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { Clock, Links, Ms, NodeId } from '../../core/index.ts';
import { FILLER } from './disk-image.ts';
import type { DiskOwner } from './node-disks.ts';

/** Linux stamps files with the time of its last tick, which may be this old. */
const TICK_MAX_MS: Ms = 10;

export class WrittenData {
  readonly #clock: Clock;
  readonly #links: Pick<Links, 'used'>;
  /** The nodes whose process is not yet under load, and when it was started. */
  readonly #startedAtMs = new Map<NodeId, Ms>();
  /** The other nodes, and the time of day since which they are under load. */
  readonly #loadedSinceMs = new Map<NodeId, number>();
  /** Whether an earlier process of the node has written under load. */
  readonly #hasData = new Map<NodeId, Promise<boolean>>();

  constructor(clock: Clock, links: Pick<Links, 'used'>) {
    this.#clock = clock;
    this.#links = links;
  }

  /** The new process may rewrite the files of the last one, so they are inspected now. */
  started(owner: DiskOwner): void {
    void this.inspect(owner, Date.now() - TICK_MAX_MS);
    this.#startedAtMs.set(owner.node, this.#clock.now());
  }

  /** To be called before each operation of the load. */
  noteLoad(isUp: (node: NodeId) => boolean): void {
    for (const [node, startedAtMs] of this.#startedAtMs) {
      if (!isUp(node) || !this.#hasWorkedSince(node, startedAtMs)) continue;
      this.#startedAtMs.delete(node);
      // Times of files have fractions of a millisecond.
      this.#loadedSinceMs.set(node, Date.now() + 1);
    }
  }

  /** Whether a node whose process has ended has ever written to its disk under load. It never rejects. */
  inspect({ node, dataFolder }: DiskOwner, untilMs: number = Number.POSITIVE_INFINITY): Promise<boolean> {
    const earlier = this.#hasData.get(node) ?? Promise.resolve(false);
    const sinceMs = this.#loadedSinceMs.get(node);
    if (sinceMs === undefined) return earlier;
    this.#loadedSinceMs.delete(node);
    const hasData = earlier.then((hadData) => hadData || hasBytesWritten(dataFolder, sinceMs, untilMs));
    this.#hasData.set(node, hasData);
    return hasData;
  }

  /** To be called when a node's data is gone. */
  forget(node: NodeId): void {
    this.#loadedSinceMs.delete(node);
    this.#hasData.delete(node);
  }

  /**
   * A worker is up at once, and so is a program that `restart` starts again. So a node that has ever
   * sent something on a link must do so again before its start counts as over.
   */
  #hasWorkedSince(node: NodeId, sinceMs: Ms): boolean {
    const links = this.#links.used();
    const requestsMs = links.filter(({ from, requests }) => from === node && requests > 0).map((link) => link.lastRequestAtMs);
    const repliesMs = links.filter(({ to }) => to === node).flatMap((link) => link.lastReplyAtMs ?? []);
    const sentAtMs = [...requestsMs, ...repliesMs];
    return sentAtMs.length === 0 || sentAtMs.some((atMs) => atMs > sinceMs);
  }
}

/** A symbolic link is not followed, because it may lead off the disk. What cannot be read shows no data. */
async function hasBytesWritten(path: string, sinceMs: number, untilMs: number): Promise<boolean> {
  const stats = await lstat(path).catch(() => undefined);
  if (stats === undefined) return false;
  if (!stats.isDirectory()) return stats.isFile() && stats.size > 0 && stats.mtimeMs > sinceMs && stats.mtimeMs < untilMs;
  for (const name of await readdir(path).catch(() => [])) {
    if (name !== FILLER && (await hasBytesWritten(join(path, name), sinceMs, untilMs))) return true;
  }
  return false;
}
