/** One recorded run, and the states that a crash can leave of it. Point n is the moment before the operation with the index n. */
import { hash } from 'node:crypto';
import { posix } from 'node:path';
import { BLOCK_BYTES, keepingAll } from '../cluster/disk-model/index.ts';
import { type Inode, type RecordedCall, SECTOR_BYTES, type VolumeCall, type Watch } from '../cluster/fuse/index.ts';
import { addTo, type FileOperation, type Ms, matchesOperation, patternOfFile, type System } from '../core/index.ts';
import { DiskState } from './disk-state.ts';

/** For this many of the files that were changed last, a power cut is tried that loses only that file. */
const SINGLE_FILES_MAX = 4;

/** By disk, which is a path below the data folder: the durable content before the run. */
export type Contents = ReadonlyMap<string, readonly VolumeCall[]>;

/** Everything on the disk becomes durable when the workload has printed `printed` bytes. */
export interface DurableMark {
  readonly disk: string;
  readonly printed: number;
  /** What writes until then: the disk's set-up, or the module's `launch` from `since` printed bytes on. No crash is tried meanwhile. */
  readonly writer?: 'set-up' | { readonly since: number };
}

/** A power cut loses this operation and all later ones of its file. If it changes a name, all later changes of names are lost. */
export interface Loss {
  readonly index: number;
  /** So many bytes of the write are kept. */
  readonly tornBytes?: number;
  /** Only the page at this offset is lost. */
  readonly page?: number;
}

/** A data folder after a crash, and the lines that were printed before it. */
export interface State {
  /** Equal for equal folders and lines. */
  readonly key: string;
  readonly lines: Uint8Array;
  writeTo(folder: string, change?: (page: Uint8Array) => Uint8Array): void;
}

/** An operation as a replay has carried it out. */
export interface Step {
  readonly index: number;
  readonly disk: DiskState;
  /** The file whose bytes or length it has changed. Undefined if it has changed a name. */
  readonly inode: Inode | undefined;
  /** The `mark` that the file, or the journal of names, had just before this operation. */
  readonly mark: number;
  /** Whether it has emptied the file, or begun to overwrite most of it. */
  readonly isInPlace: boolean;
  readonly needsSpace: boolean;
}

/** The file system of all disks, or that of each disk by its path. Undefined is the default one. */
export type Model = System['fileSystem'] | Readonly<Record<string, System['fileSystem']>>;

export function fileSystemOf(model: Model, disk: string): System['fileSystem'] {
  return typeof model === 'object' ? model[disk] : model;
}

export class CrashRecord {
  /** Paths begin at the data folder. */
  readonly operations: readonly FileOperation[];
  readonly output: Buffer;
  readonly #contents: Contents;
  readonly #calls: readonly RecordedCall[];
  /** The calls that are operations. */
  readonly #points: readonly RecordedCall[];
  readonly #marks: readonly DurableMark[];
  readonly #endMs = Date.now();

  constructor(contents: Contents, calls: readonly RecordedCall[], output: Buffer, marks: readonly DurableMark[]) {
    this.output = output;
    this.#contents = contents;
    this.#calls = calls;
    this.#marks = marks;
    this.#points = calls.filter(({ operation }) => operation !== undefined);
    this.operations = calls.flatMap(({ disk, operation }) => {
      if (operation === undefined) return [];
      const { file, from } = operation;
      return { ...operation, file: posix.join(disk, file), ...(from !== undefined && { from: posix.join(disk, from) }) };
    });
  }

  /** The last point, after all operations. */
  get end(): number {
    return this.operations.length;
  }

  /** The lengths of all files together, each at its longest. */
  get byteCount(): number {
    const lengths = new Map<string, number>();
    for (const { file, offset = 0, size = 0 } of this.operations) lengths.set(file, Math.max(lengths.get(file) ?? 0, offset + size));
    const before = [...this.#contents.values()].flat().map((call) => (call.type === 'write' ? call.bytes.length : 0));
    return [...before, ...lengths.values()].reduce((sum, length) => sum + length, 0);
  }

  /** Whether the lines came only in whole blocks, or after the last operation. A check would then miss lines of steps that are done. */
  get isOutputBuffered(): boolean {
    return `${this.output}`.trim().includes('\n') && this.#points.every(({ printed }) => printed % BLOCK_BYTES === 0);
  }

  isCrashPoint(point: number): boolean {
    const { disk, printed = Number.POSITIVE_INFINITY } = this.#points[point] ?? {};
    const isWriting = ({ writer, ...mark }: DurableMark): boolean =>
      printed < mark.printed && (writer === 'set-up' ? mark.disk === disk : writer !== undefined && printed >= writer.since);
    return !this.#marks.some(isWriting);
  }

  /** Whether this operation is the kernel's write-back of a mapping. The program made the change earlier. */
  isMapped(index: number): boolean {
    const { call } = this.#points[index] ?? {};
    return call?.type === 'write' && call.isMapped === true;
  }

  /** `write wal/*.log`. */
  classOf(index: number): string {
    const operation = this.operations[index];
    return operation === undefined ? '' : `${operation.call} ${patternOfFile(operation.file)}`;
  }

  /** The complete lines that were printed before this point. */
  linesAt(point: number): Buffer {
    if (point < 0 || point >= this.end) return point < 0 ? Buffer.alloc(0) : this.output;
    const printed = this.output.subarray(0, this.#points[point]?.printed);
    return printed.subarray(0, printed.lastIndexOf('\n') + 1);
  }

  /** A watch that finds this operation in another run. `byName`: the file's pattern must match too. Undefined for a write-back. */
  watchFor(index: number, effect: Watch['effect'], byName = true): Watch | undefined {
    const wanted = this.#points[index];
    if (wanted?.operation === undefined || this.isMapped(index)) return undefined;
    const pattern = { call: wanted.operation.call, ...(byName && { file: patternOfFile(wanted.operation.file) }) };
    const isLike = (each: RecordedCall, at: number): boolean =>
      each.disk === wanted.disk && !this.isMapped(at) && each.operation !== undefined && matchesOperation(pattern, each.operation);
    return { ...pattern, nodes: [wanted.disk], effect, occurrence: this.#points.slice(0, index + 1).filter(isLike).length };
  }

  /** Without a loss, this is what a kill leaves. The model never loses what is durable, and loses more if its order of writes demands it. */
  stateAt(point: number, losses: readonly Loss[] = [], model?: Model, lines: Buffer = this.linesAt(point)): State {
    const { disks, steps } = this.#replay(point, model);
    for (const { index, tornBytes, page } of losses) {
      const { disk, inode, mark = 0 } = steps.get(index) ?? {};
      if (page !== undefined) inode?.file.losePage(page);
      else if (inode !== undefined) inode.file.keepAtMost(mark, tornBytes);
      else disk?.volume.names.keepAtMost(mark);
    }
    if (losses.length > 0) for (const { volume } of disks.values()) volume.cutPower(keepingAll);
    return {
      key: hash('sha1', `${hash('sha1', lines)}${[...disks.values()].map((disk) => disk.digest())}`),
      lines,
      writeTo(folder, change) {
        for (const [path, disk] of disks) disk.writeTo(posix.join(folder, path), change);
      },
    };
  }

  stepOf(index: number): Step | undefined {
    return this.#replay(index + 1).steps.get(index);
  }

  /** The operations that are not durable at this point: a list for each file that has a name, and one for the names of each disk. */
  unsyncedAt(point: number, model?: Model): Step[][] {
    const lists = new Map<Inode | DiskState, Step[]>();
    for (const step of this.#replay(point, model).steps.values()) {
      const { inode, disk, mark } = step;
      const isDurable =
        mark < (inode?.file ?? disk.volume.names).durableMark || (inode === undefined && disk.volume.isSyncedEarly(mark + 1));
      if (!isDurable) addTo(lists, inode ?? disk, step);
    }
    return [...lists.values()].sort((a, b) => (b.at(-1)?.index ?? 0) - (a.at(-1)?.index ?? 0));
  }

  /**
   * The power cuts that are tried at this point: everything is lost; all bytes; all names; the last name; one file; and parts of the
   * latest write. `isSpared`: operations whose loss is known to fail, which would hide other causes.
   */
  cutsAt(point: number, model: Model, isSpared: (step: Step) => boolean = () => false): Loss[][] {
    const lists = this.unsyncedAt(point, model)
      .map((steps) => steps.slice(steps.findLastIndex(isSpared) + 1))
      .filter((steps) => steps.length > 0);
    const files = lists.filter(([step]) => step?.inode !== undefined);
    const names = lists.filter(([step]) => step?.inode === undefined);
    const from = (position: number, chosen: Step[][]): Loss[] => chosen.map((steps) => ({ index: steps.at(position)?.index ?? 0 }));
    const latest = files[0]?.at(-1)?.index === point - 1 ? files[0] : undefined;
    const cuts = [
      ...[from(0, lists), from(0, files), from(0, names), from(-1, names)],
      ...files.slice(0, SINGLE_FILES_MAX).map((steps) => from(0, [steps])),
      ...(latest === undefined ? [] : this.#partsOf(latest).map((loss) => [loss])),
    ];
    return [...new Map(cuts.map((cut) => [JSON.stringify(cut), cut])).values()].filter((cut) => cut.length > 0);
  }

  /** Tears the file's last write after its first sector and in its middle, and loses its oldest and its newest page that can be lost. */
  #partsOf(steps: readonly Step[]): Loss[] {
    const { index = 0, inode } = steps.at(-1) ?? {};
    const { call, offset = 0, size = 0 } = this.operations[index] ?? {};
    if (call !== 'write') return [];
    const tears = [offset + SECTOR_BYTES, offset + size / 2].map((at) => at - (at % SECTOR_BYTES) - offset);
    const pages = inode?.file.losablePages() ?? [];
    return [
      ...tears.filter((tornBytes) => tornBytes > 0 && tornBytes < size).map((tornBytes) => ({ index, tornBytes })),
      ...[...pages.slice(0, 1), ...pages.slice(-1)].map((page) => ({ index, page })),
    ];
  }

  #replay(point: number, model?: Model): { readonly disks: Map<string, DiskState>; readonly steps: Map<number, Step> } {
    let nowMs = 0;
    const disks = new Map(
      [...this.#contents].map(([path, content]) => [path, new DiskState(content, fileSystemOf(model, path), () => nowMs)]),
    );
    const steps = new Map<number, Step>();
    const marks = [...this.#marks];
    const reach = (atMs: Ms, printed: number): void => {
      nowMs = atMs;
      while (marks[0] !== undefined && marks[0].printed <= printed) disks.get(marks.shift()?.disk ?? '')?.volume.syncAll();
    };
    let index = 0;
    for (const { disk: path, call, operation, atMs, printed, followsSync } of this.#calls) {
      reach(atMs, printed);
      if (followsSync) for (const { volume } of disks.values()) volume.syncAll();
      const disk = disks.get(path);
      if (disk === undefined || (operation !== undefined && index === point)) return { disks, steps };
      const step = carryOut(disk, call, atMs);
      if (step !== undefined && operation !== undefined) steps.set(index, { ...step, index });
      if (operation !== undefined) index += 1;
    }
    reach(this.#endMs, this.output.length);
    return { disks, steps };
  }
}

/** Undefined if the call has changed nothing that a power cut could undo. */
function carryOut(disk: DiskState, call: VolumeCall, atMs: Ms): Omit<Step, 'index'> | undefined {
  const { names } = disk.volume;
  const isOfBytes = call.type === 'write' || call.type === 'truncate' || call.type === 'fallocate';
  const file = isOfBytes ? disk.volume.inode(call.inode).file : undefined;
  const mark = file?.mark ?? 0;
  const length = file?.length ?? 0;
  const isFromStart =
    call.type === 'write' ? call.offset === 0 && 4 * call.bytes.length >= length : call.type === 'truncate' && call.length === 0;
  const isInPlace = isFromStart && file?.content(0, SECTOR_BYTES).some((byte) => byte !== 0) === true;
  const needsSpace = call.type === 'write' ? call.offset + call.bytes.length > length : call.type === 'create' || call.type === 'fallocate';
  const inode = disk.apply(call);
  if (isOfBytes || call.type === 'create') inode.modifiedNs = BigInt(atMs) * 1_000_000n;
  if (file !== undefined) return file.mark > mark ? { disk, inode, mark, isInPlace, needsSpace } : undefined;
  return 'at' in call ? { disk, inode: undefined, mark: names.mark - 1, isInPlace, needsSpace } : undefined;
}
