/** What a cluster may be able to do to its nodes. The calls follow the rules of `Cluster`. */
import type { ClockRule, Done, FileOperation, FilePattern, LastingDiskRule, Ms, NodeId, OperationClass } from '../core/index.ts';

export interface Processes {
  /** Sends SIGKILL and waits for the exit. If the node is already down, the error is `node-down`. */
  kill(node: NodeId, done: Done): void;
  /** Lets the node end in an orderly way: sends its stop signal and waits for the exit. A node that takes too long is killed. */
  stop(node: NodeId, done: Done): void;
  /** Calls back once every thread of the node is stopped; `resume` calls back once the node runs again. */
  pause(node: NodeId, done: Done): void;
  resume(node: NodeId, done: Done): void;
  /** Only for real processes. Equal texts mean that the node runs the same program. Undefined if it is not ready, or cannot be inspected. */
  readonly identifyProgram?: (node: NodeId, done: (program: string | undefined) => void) => void;
}

export interface Disks {
  /**
   * Stops all nodes at one instant and kills them. Their disks keep what was durable, plus a part of the rest that the seed chooses.
   * `hasData`, only for real processes: the nodes that had written to their disk under load.
   */
  powerCut(nodes: readonly NodeId[], done: (error: Error | undefined, loss?: PowerCutLoss, hasData?: readonly NodeId[]) => void): void;
  /** Only for real processes. To be called before each operation of the load, so that `powerCut` knows what was written under load. */
  noteLoad?(): void;
  /** Sets the rule of a fault for a node's disk; undefined removes it. Rules of several faults all apply, also after restarts. */
  setRule(node: NodeId, fault: string, rule: DiskRule | undefined, done: Done): void;
  /** What the disk rules of a fault have done so far. */
  effect(fault: string): DiskEffect;
  /** Only on FUSE disks. */
  readonly files?: FileWatches;
  /** These nodes, and those that a power cut must affect with them because they share a disk. */
  poweredWith?(nodes: readonly NodeId[]): readonly NodeId[];
  /** Deletes the disk of a node that is down. The node cannot start again. */
  wipe(node: NodeId, done: Done): void;
  /** Deletes the data of a node that is down. The node is set up again before its next start. */
  rebuild(node: NodeId, done: Done): void;
  /** Whether a fault has made the node's disk fail since its last start. */
  hasFailed?(node: NodeId): boolean;
}

export interface Clocks {
  /** Sets how a node's clock runs from now on, also after restarts. Undefined restores the clock of the plan. */
  skew(node: NodeId, clock: ClockRule | undefined, done: Done): void;
}

/** The faults that an attach file defines. */
export interface CommandFaults {
  has(kind: string): boolean;
  /** The kind of a fault whose commands have begun on this node and not ended. */
  activeOn(node: NodeId): string | undefined;
  /** Calls back once the fault is proven, or is known to have failed. `end` must follow in any case; its error breaks the run. */
  begin(kind: string, node: NodeId, done: (proof: CommandProof, end: (ended: Done) => void) => void): void;
}

/** `unproven`: its command has run, and it has no proof. `merged`: the same command is active already. */
export type CommandProof =
  | { readonly state: 'in-force' | 'unproven' | 'merged' }
  | { readonly state: 'idle' | 'missing'; readonly reason: string };

/** The file operations of nodes that are up. */
export interface FileWatches {
  /**
   * Holds the n-th matching operation of these nodes, and all later ones of its node. The returned function removes the watch and ends the
   * hold. If the node is killed or loses power meanwhile, these operations never happen.
   */
  watch(nodes: readonly NodeId[], pattern: WatchedPattern, occurrence: number, held: (held: HeldOperation) => void): () => void;
  /** The operations that these nodes have made so far, with entries for each node. `withStarts` adds entries for their starts. */
  classes(nodes: readonly NodeId[], done: (classes: readonly OperationClass[]) => void, withStarts?: boolean): void;
  /** An operation of this node that a watch holds now. */
  heldAt(node: NodeId): HeldOperation | undefined;
}

interface WatchedPattern extends FilePattern {
  /** Only this operation is held, and at most for this time. Such a watch also sees a node that starts. */
  readonly aloneForMs?: Ms;
}

export interface HeldOperation {
  readonly node: NodeId;
  readonly operation: FileOperation;
  /** Becomes true if the operation goes on before the watch is removed: its node is paused or stopped, or the hold has lasted too long. */
  readonly hasPassed: boolean;
}

/** Damage that is done at once. `rot`: one durable bit flips. `truncate`: the end of a file is gone. */
export type DiskRule = LastingDiskRule | { readonly kind: 'rot' | 'truncate' };

export function isLasting(rule: DiskRule): rule is LastingDiskRule {
  return rule.kind !== 'rot' && rule.kind !== 'truncate';
}

export interface DiskEffect {
  /** Number of disk calls that were delayed or skipped, or that failed. */
  readonly calls: number;
  /** Of a full disk: whether a write has succeeded on it, in space that its file had. */
  readonly hasFitted?: boolean;
  /** Bytes that differ from what the node wrote. */
  readonly damaged: readonly { readonly node: NodeId; readonly file: string; readonly offset: number }[];
}

export type PowerCutLoss = Readonly<Record<NodeId, NodeLoss>>;

/** Number of bytes that a node lost, and whether its last record is incomplete (torn). Only the FUSE disk gives the other fields. */
export type NodeLoss = {
  readonly lostBytes: number;
  readonly torn: boolean;
  /** The files that lost most. */
  readonly files?: readonly FileLoss[];
  readonly filesOmitted?: number;
  /** The first changes of names that were undone: `rename log.tmp to log`. */
  readonly undone?: readonly string[];
  readonly undoneOmitted?: number;
};

type FileLoss = {
  readonly file: string;
  /** Zero if it lost only a change of its length. */
  readonly lostBytes: number;
  /** Where the first lost change began, or where it was torn. */
  readonly offset: number;
  readonly torn: boolean;
  /** The file had been removed or replaced, and the power cut has brought it back. */
  readonly isBack?: true;
  /** The page at `offset` was lost, and a later one survived. */
  readonly isReordered?: true;
  /** The file has kept a length without the bytes up to it. */
  readonly hasZeros?: true;
  /** Where the run's folder has the file as the power cut left it. */
  readonly copy?: string;
};
