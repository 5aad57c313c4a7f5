/** Gives each node a FUSE disk, which then takes the power cuts and disk faults in place of images and `strace`. */
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { FaultlineError, type Ms, type NodeId, toError } from '../../core/index.ts';
import { type FileWatches, type HeldOperation, isLasting, type NodeLoss, type PowerCutLoss } from '../capabilities.ts';
import { type DiskEvent, DiskServer, type DiskSettings } from '../fuse/index.ts';
import type { LocalNode } from './local-node.ts';
import { type DiskOwner, killVictim, type NodeDisks, notRestoredCode, type PowerCutEvents } from './node-disks.ts';
import { hasPrivateMounts } from './private-mounts.ts';
import { ZeroedFiles } from './zeroed-files.ts';

/** Nodes run on for this long after their last sync has ended, like on a disk that is slow at that moment. */
const STALL_MS: Ms = 25;
/** A held operation goes on after this time. Its fault, or the harness itself, may be waiting for the disk. */
const HOLD_MAX_MS: Ms = 2000;

/** Error code of a run in which a call has failed that works on a plain disk. */
export const diskLacks = 'disk-lacks';

interface FuseDisksOptions {
  readonly seed: number;
  fileSystemOf(node: NodeId): DiskSettings['fileSystem'];
  readonly runFolder: string;
  readonly nodes: readonly NodeId[];
  /** The other nodes that run with a volume on this node's disk. Emptying the kernel's cache would end their mounts. */
  guestsOf(node: NodeId): readonly NodeId[];
  /** Files are then not copied into the run, because a secret cannot be masked in a binary or torn file. */
  hasSecrets(): boolean;
}

/** By the id of the watch. */
type WatchListeners = Map<string, (event: DiskEvent) => void>;

/** `folders`: disks that are plain folders. They keep track of damage and lost nodes. */
export function withFuseDisks(folders: NodeDisks, options: FuseDisksOptions): NodeDisks {
  const { runFolder, nodes, seed, fileSystemOf, guestsOf } = options;
  const zeroedFiles = new ZeroedFiles(runFolder);
  const listeners: WatchListeners = new Map();
  const notify = (event: DiskEvent): void => void ('id' in event && listeners.get(event.id)?.(event));
  const server = new DiskServer({ seed, holdMaxMs: HOLD_MAX_MS }, nodes.length, notify);
  const files = watchesOf(server, listeners);
  const losingPower = new Set<NodeId>();
  let lastChange = Promise.resolve();

  return {
    ...folders,
    files,
    heldFile: (node) => files.heldAt(node)?.operation.file,
    changed(node, change) {
      // A kill makes a held disk refuse all operations, also those of its guests. After a stop, the held operation goes on instead.
      const staysInUse = change === 'killed' && guestsOf(node).some((guest) => !losingPower.has(guest));
      lastChange = server.change(node, staysInUse ? 'stopping' : change).catch(ignoreFailure);
    },
    whenSettled: (done) => void lastChange.then(() => setImmediate(done)),
    prepare(owner, done) {
      folders.prepare(owner, (error) => {
        if (error !== undefined) return done(error);
        callBack(done, async () => {
          await mount(owner);
          await server.boot(owner.node, { keepsCache: guestsOf(owner.node).length > 0 });
        });
      });
    },
    set: (owner, fault, rule, done) =>
      callBack(done, async () => {
        await mount(owner);
        if (rule === undefined || isLasting(rule)) return server.setRule(owner.node, fault, rule);
        // The damage is done within the call.
        await server.withoutRules(owner.node, () => folders.set(owner, fault, rule, () => {}));
      }),
    effect: (fault) => ({ ...folders.effect(fault), calls: server.calls(fault), hasFitted: server.hasFitted(fault) }),
    sync: async (node) => (server.has(node) ? server.sync(node) : undefined),
    erase(owner) {
      try {
        folders.erase(owner);
      } catch (error) {
        if (server.failure === undefined) throw error;
      }
    },
    wipe: (owner, done) => callBack(done, async () => folders.wipe(owner, () => {})),
    cutPower: (victims, events, done) => callBack(done, () => cutPower(victims, events)),
    hasLostData: (node) => folders.hasLostData(node) || server.failure !== undefined,
    hasFailed: (node) => folders.hasFailed(node) || server.hasFailed(node),
    failure: () => server.failure ?? (hasPrivateMounts() ? findLack(server, nodes) : undefined),
    close: (done) => callBack(done, () => server.close()),
  };

  async function mount({ node, dataFolder }: DiskOwner): Promise<void> {
    if (!server.has(node)) await server.mount(node, dataFolder, join(runFolder, 'work', `${node}.disk`), [], fileSystemOf(node));
  }

  /**
   * The disks stop at one instant, so no node can make anything durable after it has noticed the end of another. The processes need not be
   * proven to have stopped first, and could not be: a thread that waits for a sync does not stop.
   */
  async function cutPower(victims: readonly LocalNode[], events: PowerCutEvents): Promise<PowerCutLoss> {
    await Promise.all(victims.map(({ node }) => server.stall(node)));
    await delay(STALL_MS);
    for (const { tree } of victims.flatMap((victim) => victim.freeze())) tree.signal('SIGSTOP');
    for (const { node } of victims) events.lostPower(node);
    for (const { node } of victims) losingPower.add(node);
    const ends = victims.map((victim) => new Promise<Error | undefined>((resolve) => killVictim(victim, events, resolve)));
    losingPower.clear();
    await Promise.all(victims.map(({ node }) => server.switchOff(node)));
    const failure = (await Promise.all(ends)).find((error) => error !== undefined);
    if (failure !== undefined) throw new FaultlineError(notRestoredCode, `A power-cut could not end its nodes. ${failure.message}`);
    await events.beforeLoss?.();
    return Object.fromEntries(await Promise.all(victims.map(async (victim) => [victim.node, await loseUnsynced(victim)])));
  }

  async function loseUnsynced(owner: DiskOwner): Promise<NodeLoss> {
    const loss = await server.cutPower(owner.node);
    if (options.hasSecrets() || !loss.files?.some(({ hasZeros }) => hasZeros)) return loss;
    return server.withoutRules(owner.node, () => zeroedFiles.keep(owner, loss));
  }

  /** setImmediate leaves the promise, so that an error in the callback does not become a rejection that nobody handles. */
  function callBack<Result>(done: (error: Error | undefined, result?: Result) => void, act: () => Promise<Result>): void {
    act().then(
      (result) => setImmediate(done, undefined, result),
      (error: unknown) => setImmediate(done, server.failure ?? toError(error)),
    );
  }
}

/** In the world `local`, a program may expect all that a plain disk can do. */
function findLack(server: DiskServer, nodes: readonly NodeId[]): FaultlineError | undefined {
  for (const node of nodes) {
    const lack = server.lackOf(node);
    if (lack === undefined) continue;
    const why = 'Power cuts need that disk, and the call works on a plain one, so what followed says nothing about the system.';
    return new FaultlineError(diskLacks, `On the FUSE disk of ${node}, ${lack}.\n${why}`);
  }
  return undefined;
}

function watchesOf(server: DiskServer, listeners: WatchListeners): FileWatches {
  const holds = new Map<string, HeldOperation>();
  let watchCount = 0;
  return {
    watch(nodes, pattern, occurrence, held) {
      watchCount += 1;
      const id = `watch ${watchCount}`;
      let hold: (Omit<HeldOperation, 'hasPassed'> & { hasPassed: boolean }) | undefined;
      listeners.set(id, (event) => {
        if (event.event === 'reached') {
          hold = { node: event.node, operation: event.operation, hasPassed: false };
          holds.set(id, hold);
          held(hold);
        } else if (hold !== undefined) hold.hasPassed = true;
      });
      server.setWatch(id, { ...pattern, nodes, occurrence, effect: 'hold' }).catch(ignoreFailure);
      return () => {
        holds.delete(id);
        // The disks first get the rules that the caller has just changed.
        if (listeners.delete(id)) setImmediate(() => server.setWatch(id, undefined).catch(ignoreFailure));
      };
    },
    classes(nodes, done, withStarts = false) {
      const all = Promise.all(nodes.filter((node) => server.has(node)).map((node) => server.classes(node, { withStarts })));
      all.then((classes) => setImmediate(done, classes.flat()), ignoreFailure);
    },
    heldAt: (node) => [...holds.values()].find((hold) => hold.node === node && !hold.hasPassed),
  };
}

/** The run learns from `failure` that the disks have failed. Nothing is held then. */
function ignoreFailure(): void {}
