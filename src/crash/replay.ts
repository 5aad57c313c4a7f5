/** Carries out recorded calls on disks in memory. Copies along the way let each point be reached in a time that its number does not change. */
import type { RecordedCall, VolumeCall } from '../cluster/fuse/index.ts';
import { SECTOR_BYTES } from '../cluster/fuse/index.ts';
import { getOrInsert, type Ms, type System } from '../core/index.ts';
import { DiskState } from './disk-state.ts';

/** A copy is kept after so many operations, or after more if there would be too many copies. */
const SPACING_MIN = 16;
const COPIES_MAX = 128;

/** By disk, which is a path below the data folder: the durable content before the run. */
export type Contents = ReadonlyMap<string, readonly VolumeCall[]>;

/** Everything on the disk becomes durable when the workload has printed `printed` bytes. */
export interface DurableMark {
  readonly disk: string;
  readonly printed: number;
  /** What writes until then: the disk's set-up, or the module's `launch` from `since` printed bytes on. No crash is tried meanwhile. */
  readonly writer?: 'set-up' | { readonly since: number };
}

/** The file system of all disks, or that of each disk by its path. Undefined is the default one. */
export type Model = System['fileSystem'] | Readonly<Record<string, System['fileSystem']>>;

export function fileSystemOf(model: Model, disk: string): System['fileSystem'] {
  return typeof model === 'object' ? model[disk] : model;
}

/** An operation that a power cut could undo. */
export interface Step {
  readonly index: number;
  readonly disk: string;
  /** The number of the file whose bytes or length it has changed. Undefined if it has changed a name or an attribute. */
  readonly inode: number | undefined;
  /** The `mark` that the file, or the journal of names, had just before this operation. */
  readonly mark: number;
  /** Of a change of names: the mark just after it. A move can be two changes. */
  readonly lastMark?: number;
  /** Whether it has emptied the file, or is a part of writes that overwrite much of it from its beginning. */
  readonly isInPlace: boolean;
  readonly needsSpace: boolean;
}

export interface Recorded {
  readonly contents: Contents;
  readonly calls: readonly RecordedCall[];
  readonly marks: readonly DurableMark[];
}

/** The disks when so many calls, operations and marks have been carried out. */
interface Position {
  readonly disks: ReadonlyMap<string, DiskState>;
  /** The time of the last operation: a crash can come right after it, however long the program then waits. */
  readonly clock: { nowMs: Ms };
  callCount: number;
  point: number;
  markCount: number;
}

export class Replay {
  /** By the index of the operation, as far as the record has been replayed. */
  readonly steps: (Step | undefined)[] = [];
  readonly #recorded: Recorded;
  readonly #model: Model;
  readonly #spacing: number;
  /** At each multiple of the spacing. */
  readonly #copies: Position[] = [];
  #position: Position;

  constructor(recorded: Recorded, model: Model) {
    const { contents, calls } = recorded;
    const clock = { nowMs: 0 };
    const lastUses = lastUsesOf(calls);
    const disks = [...contents].map(([path, content]): [string, DiskState] => {
      const disk = new DiskState(fileSystemOf(model, path), () => clock.nowMs, lastUses.get(path));
      disk.fill(content);
      return [path, disk];
    });
    this.#recorded = recorded;
    this.#model = model;
    this.#spacing = Math.max(SPACING_MIN, Math.ceil(calls.length / COPIES_MAX));
    this.#position = { disks: new Map(disks), clock, callCount: 0, point: 0, markCount: 0 };
    this.#copies.push(copyOf(this.#position));
  }

  /** The disks at this point. They are valid until the next call, and must not be changed. */
  at(point: number): ReadonlyMap<string, DiskState> {
    const copy = this.#copies[Math.floor(point / this.#spacing)] ?? this.#copies.at(-1);
    if (copy !== undefined && (this.#position.point > point || this.#position.point < copy.point)) this.#position = copyOf(copy);
    const { calls, marks } = this.#recorded;
    const position = this.#position;
    for (; ; position.callCount += 1) {
      const { printed = Number.POSITIVE_INFINITY, operation, disk } = calls[position.callCount] ?? {};
      for (; position.markCount < marks.length && (marks[position.markCount]?.printed ?? 0) <= printed; position.markCount += 1)
        position.disks.get(marks[position.markCount]?.disk ?? '')?.volume.syncAll();
      if (position.point === this.#copies.length * this.#spacing) this.#copies.push(copyOf(position));
      if (disk === undefined || (operation !== undefined && position.point === point)) return position.disks;
      this.#carryOut(position);
    }
  }

  /** Disks at this point that belong to the caller. */
  copyAt(point: number): ReadonlyMap<string, DiskState> {
    this.at(point);
    return copyOf(this.#position).disks;
  }

  #carryOut(position: Position): void {
    const { callCount, point: index } = position;
    const recorded = this.#recorded.calls[callCount];
    const disk = position.disks.get(recorded?.disk ?? '');
    if (recorded === undefined || disk === undefined) return;
    const { call, operation, atMs } = recorded;
    if (operation === undefined) return disk.apply(call, atMs, callCount);
    position.clock.nowMs = atMs;
    position.point += 1;
    const inode = call.type === 'write' || call.type === 'truncate' || call.type === 'fallocate' ? call.inode : undefined;
    const file = inode === undefined ? undefined : disk.volume.inode(inode).file;
    const { mark = 0, length = 0 } = file ?? {};
    const isFromStart =
      call.type === 'write' ? call.offset === 0 && this.#writesUpTo(callCount, length / 4) : call.type === 'truncate' && call.length === 0;
    const isInPlace = isFromStart
      ? file?.content(0, SECTOR_BYTES).some((byte) => byte !== 0) === true
      : this.#continues(callCount) && this.steps[index - 1]?.isInPlace === true && (operation.offset ?? 0) < length;
    const needsSpace =
      call.type === 'write' ? call.offset + call.bytes.length > length : call.type === 'create' || call.type === 'fallocate';
    const namesBefore = disk.volume.names.mark;
    disk.apply(call, atMs, callCount);
    const lastMark = disk.volume.names.mark;
    const step = { index, disk: recorded.disk, inode, isInPlace, needsSpace };
    if (file !== undefined && file.mark > mark) this.steps[index] = { ...step, mark };
    else if ('at' in call || call.type === 'attributes')
      this.steps[index] = { ...step, lastMark, mark: fileSystemOf(this.#model, recorded.disk) === 'posix' ? namesBefore : lastMark - 1 };
  }

  /** Whether this write, or one of those that continue it, reaches the offset. */
  #writesUpTo(first: number, end: number): boolean {
    for (let at = first; at === first || this.#continues(at); at += 1) {
      const { offset = 0, size = 0 } = this.#recorded.calls[at]?.operation ?? {};
      if (offset + size >= end) return true;
    }
    return false;
  }

  /** Whether this call writes where the call before it has stopped writing. */
  #continues(at: number): boolean {
    const { call: before, disk } = this.#recorded.calls[at - 1] ?? {};
    const { call, disk: sameDisk } = this.#recorded.calls[at] ?? {};
    if (before?.type !== 'write' || call?.type !== 'write') return false;
    return disk === sameDisk && before.inode === call.inode && before.offset + before.bytes.length === call.offset;
  }
}

function copyOf(position: Position): Position {
  const clock = { ...position.clock };
  return { ...position, clock, disks: new Map([...position.disks].map(([path, disk]) => [path, disk.copy(() => clock.nowMs)])) };
}

/** By disk and inode: the index of the last call that names it. */
function lastUsesOf(calls: readonly RecordedCall[]): Map<string, Map<number, number>> {
  const uses = new Map<string, Map<number, number>>();
  for (const [index, { disk, call }] of calls.entries())
    if ('inode' in call) getOrInsert(uses, disk, () => new Map<number, number>()).set(call.inode, index);
  return uses;
}
