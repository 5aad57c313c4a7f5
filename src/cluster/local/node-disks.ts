import { existsSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { type Clock, type Done, deriveSeed, FaultlineError, forAll, messageOf, type NodeId, type ServiceNodes } from '../../core/index.ts';
import { areNotesKept, restoreDurable } from '../../runtime/process/index.ts';
import { type DiskEffect, type DiskRule, type FileWatches, isLasting, type PowerCutLoss } from '../capabilities.ts';
import { nodeLost } from '../cluster.ts';
import type { NodeChange } from '../fuse/index.ts';
import { damageFile } from './damage-file.ts';
import { createDiskCalls, type DiskCalls } from './disk-faults.ts';
import { type DiskImage, openDiskImage } from './disk-image.ts';
import { callBack } from './drive.ts';
import type { LocalNode } from './local-node.ts';
import { stopTrees } from './process-tree.ts';

/** The disks of a cluster's nodes: the faults that affect them, and what these faults excuse. */
export interface NodeDisks {
  readonly calls: DiskCalls;
  /** The next four are only on FUSE disks. */
  readonly files?: FileWatches;
  /** The file of the operation that a watch holds on this node's disk. */
  heldFile?(node: NodeId): string | undefined;
  /** To be called when a node is ready, has got a signal, or has ended. */
  changed?(node: NodeId, change: NodeChange): void;
  /** Calls back once the disks have dealt with these changes. The disk of a killed node works again then. */
  whenSettled?(done: () => void): void;
  /** To be called before each start of a node. An error if the node has lost its data. */
  prepare(owner: DiskOwner, done: Done): void;
  /** Sets the rule of a fault for a node; undefined removes it. */
  set(owner: DiskOwner, fault: string, rule: DiskRule | undefined, done: Done): void;
  effect(fault: string): DiskEffect;
  /** Makes what is on the node's own disk durable, if it has one. */
  sync(node: NodeId): Promise<void>;
  /** Removes all data of a node. */
  erase(owner: DiskOwner): void;
  /** Removes all data of a node, which then can never start again. */
  wipe(owner: DiskOwner, done: Done): void;
  /**
   * Cuts the power of several nodes at one instant. All are stopped first, and they are killed only when none of their threads runs, so
   * that no node can notice the end of another. Then each disk keeps what was durable, plus a part of the rest that the seed chooses.
   */
  cutPower(victims: readonly LocalNode[], events: PowerCutEvents, done: (error: Error | undefined, loss?: PowerCutLoss) => void): void;
  /** Why a node can never start again. */
  lost(node: NodeId): string | undefined;
  /** Whether data of the node is gone or damaged. */
  hasLostData(node: NodeId): boolean;
  /** To be asked when a node ends while it starts. If its data is damaged, it is right to refuse, and never starts again. */
  refused(node: NodeId): boolean;
  /** Whether the disk has failed the node since its last start, so that the node may end. */
  hasFailed(node: NodeId): boolean;
  /** Set if the disks have stopped working although no fault asked for that. */
  failure(): Error | undefined;
  /** To be called once nothing uses the disks any more, before their folders are removed. */
  close(done: Done): void;
}

export interface PowerCutEvents {
  /** Called for each node once all are stopped, before their disks are copied. */
  stopped(node: NodeId): void;
  /** Called for each node before it is killed: its messages that have not arrived by then must never arrive. */
  lostPower(node: NodeId): void;
  /** Called for each node once its processes have ended. */
  killed(node: NodeId): void;
  /** Awaited once all processes have ended, while the disks still show their unsynced changes. */
  beforeLoss?(): Promise<void>;
}

/** Error code of a power cut that has killed its nodes, but not restored their disks. */
export const notRestoredCode = 'power-cut-not-restored';

export type DiskOwner = Pick<LocalNode, 'node' | 'dataFolder'>;

interface NodeDisksOptions {
  readonly runId: string;
  readonly runFolder: string;
  readonly seed: number;
  readonly clock: Clock;
  /** Whether each node gets a disk of its own. */
  readonly separateDisks: boolean;
  fileSystemOf?(node: NodeId): ServiceNodes['fileSystem'];
  /** All processes of a node. */
  readonly pids: (node: NodeId) => readonly number[];
}

export function createNodeDisks({ runId, runFolder, seed, clock, separateDisks, fileSystemOf, pids }: NodeDisksOptions): NodeDisks {
  const images = new Map<NodeId, DiskImage>();
  const damaged: { readonly fault: string; readonly node: NodeId; readonly file: string; readonly offset: number }[] = [];
  const lost = new Map<NodeId, string>();
  /** Nodes whose disk has failed them since their last start. */
  const failed = new Set<NodeId>();
  /** All faults that have filled a disk, and the disks that are full now, by fault. */
  const filled = new Set<string>();
  const full = new Map<string, NodeId>();
  const calls = createDiskCalls(runId, pids, (node) => failed.add(node));
  const damageOf = (node: NodeId) => damaged.find((each) => each.node === node);

  return {
    calls,
    prepare({ node, dataFolder }, done) {
      const reason = lost.get(node);
      if (reason !== undefined) return void setImmediate(() => done(nodeLost(node, reason)));
      if (![...full.values()].includes(node)) failed.delete(node);
      if (!separateDisks || images.has(node)) return done();
      const opening = openDiskImage(dataFolder, join(runFolder, 'work', `${node}.disk`), fileSystemOf?.(node));
      callBack(
        opening.then((image) => void images.set(node, image)),
        done,
      );
    },
    set({ node, dataFolder }, fault, rule, done) {
      if (rule?.kind === 'fail' && rule.error === 'ENOSPC') return fill(node, fault, done);
      if (rule === undefined && full.delete(fault)) images.get(node)?.empty();
      if (rule === undefined || isLasting(rule)) return calls.set(node, fault, rule, done);
      // A disk is damaged only once: more damage could hit what reveals the first one.
      const hit = damageOf(node) === undefined ? damageFile(dataFolder, rule.kind, seed, node) : undefined;
      if (hit !== undefined) damaged.push({ fault, node, ...hit });
      setImmediate(done);
    },
    effect: (fault) => ({
      calls: calls.effect(fault) + (filled.has(fault) ? 1 : 0),
      damaged: damaged.filter((each) => each.fault === fault).map(({ node, file, offset }) => ({ node, file, offset })),
    }),
    sync: async (node) => images.get(node)?.sync(),
    erase,
    wipe({ node, dataFolder }, done) {
      erase({ node, dataFolder });
      lost.set(node, `the disk of ${node} is gone`);
      setImmediate(done);
    },
    cutPower: (victims, events, done) => cutPower({ images, calls, clock, seed }, victims, events, done),
    lost: (node) => lost.get(node),
    hasLostData: (node) => lost.has(node) || damageOf(node) !== undefined,
    refused(node) {
      const damage = damageOf(node);
      if (damage !== undefined) lost.set(node, `${node} found its disk damaged (${damage.file}, byte ${damage.offset})`);
      return damage !== undefined;
    },
    hasFailed: (node) => failed.has(node) || damageOf(node) !== undefined,
    failure: () => undefined,
    close(done) {
      if (images.size === 0) done();
      else void Promise.all([...images.values()].map((image) => image.close())).then(() => setImmediate(done));
    },
  };

  /** Fills the node's image. The fault's effect is proven, because the harness writes until a write fails for lack of space. */
  function fill(node: NodeId, fault: string, done: Done): void {
    const image = images.get(node);
    if (image === undefined)
      return void setImmediate(() =>
        done(new FaultlineError('platform-unsupported', `${node} has no disk of its own that could be full.`)),
      );
    filled.add(fault);
    full.set(fault, node);
    failed.add(node);
    callBack(image.fill(), done);
  }
}

type Powered = Pick<NodeDisksOptions, 'clock' | 'seed'> & { readonly images: ReadonlyMap<NodeId, DiskImage>; readonly calls: DiskCalls };

function cutPower(
  { images, calls, clock, seed }: Powered,
  victims: readonly LocalNode[],
  events: PowerCutEvents,
  done: (error: Error | undefined, loss?: PowerCutLoss) => void,
): void {
  const blind = victims.find(({ node, notesFolder }) => !images.has(node) && !areNotesKept(notesFolder));
  if (blind !== undefined) return void setImmediate(() => done(notNoted(blind.node)));
  const stopping = victims.flatMap((victim) => victim.freeze());
  stopTrees(stopping, clock, (error) => {
    if (error !== undefined) return thawAll(error);
    signalTracers('SIGSTOP');
    // Meanwhile a tracer may have let a thread continue.
    stopTrees(stopping, clock, (moving) => (moving === undefined ? freezeAll() : thawAll(moving)));
  });

  function signalTracers(signal: 'SIGSTOP' | 'SIGCONT' | 'SIGKILL'): void {
    for (const { node } of victims) calls.signal(node, signal);
  }

  function thawAll(error: Error): void {
    signalTracers('SIGCONT');
    for (const victim of victims) victim.thaw();
    done(error);
  }

  function freezeAll(): void {
    for (const { node } of victims) events.stopped(node);
    const frozen = victims.map(({ node }) => images.get(node)?.freeze());
    if (frozen.every((each) => each === undefined)) return killAll();
    callBack(Promise.all(frozen), (error) => (error === undefined ? killAll() : thawAll(error)));
  }

  function killAll(): void {
    for (const { node } of victims) events.lostPower(node);
    let failure: Error | undefined;
    const killOne = (victim: LocalNode, killed: () => void): void =>
      killVictim(victim, events, (error) => {
        failure = error ?? failure;
        killed();
      });
    forAll(victims, killOne, () => (failure === undefined ? callBack(restoreAll(), done) : done(failure)));
    // A traced process has ended only when its tracer has noticed, and a tracer first waits until its delays are over.
    signalTracers('SIGKILL');
  }

  async function restoreAll(): Promise<PowerCutLoss> {
    await events.beforeLoss?.();
    return Object.fromEntries(await Promise.all(victims.map(restore)));
  }

  async function restore({ node, dataFolder, notesFolder, boot }: LocalNode): Promise<[NodeId, { lostBytes: number; torn: boolean }]> {
    try {
      const image = images.get(node);
      if (image !== undefined) return [node, { lostBytes: await image.restore(), torn: false }];
      return [node, restoreDurable({ dataFolder, notesFolder, seed: deriveSeed(seed, 'power-cut', node, boot()), node })];
    } catch (cause) {
      throw notRestored(node, dataFolder, cause);
    }
  }
}

export function killVictim(victim: LocalNode, events: PowerCutEvents, done: Done): void {
  victim.kill((error) => {
    // A node that ended by itself at this moment is down as well, so this is no failure.
    if (error !== undefined && victim.state() !== 'down') return done(error);
    events.killed(victim.node);
    done();
  });
}

function erase({ dataFolder }: DiskOwner): void {
  // The folder itself stays, because a disk may be mounted on it.
  for (const name of existsSync(dataFolder) ? readdirSync(dataFolder) : []) rmSync(join(dataFolder, name), { recursive: true });
}

/** Without notes, all data would count as unsynced, and a correct system would seem to lose data that it had acknowledged. */
function notNoted(node: NodeId): FaultlineError {
  const message = `A power-cut removes the data that ${node} has not synced, so its runtime must note which data is synced, but it writes no notes.`;
  return new FaultlineError('power-cut-not-noted', `${message} Nodes that use src/runtime write them; use kill for others.`);
}

function notRestored(node: NodeId, dataFolder: string, cause: unknown): FaultlineError {
  const got = messageOf(cause);
  const message = `After a power-cut the data of ${node} in ${dataFolder} must be reduced to what was durable; got: ${got}. Is the disk full?`;
  return new FaultlineError(notRestoredCode, message, { cause });
}
