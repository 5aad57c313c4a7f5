/** One recorded run, and the states that a crash can leave of it. Point n is the moment before the operation with the index n. */
import { hash } from 'node:crypto';
import { posix } from 'node:path';
import { keepingAll, pagesOf } from '../cluster/disk-model/index.ts';
import { type RecordedCall, SECTOR_BYTES, type Watch } from '../cluster/fuse/index.ts';
import { addTo, type FileOperation, getOrInsert, type Ms, matchesOperation, patternOfFile } from '../core/index.ts';
import type { DiskState } from './disk-state.ts';
import { type Contents, type DurableMark, fileSystemOf, type Model, Replay, type Step } from './replay.ts';

/**
 * For this many of the files that were changed last, a power cut is tried that loses only that file. One more loses all the older files,
 * because the latest write may refer to any of them. Likewise for changes of names.
 */
const SINGLES_MAX = 4;

/** A power cut loses this operation and all later ones of its file. If it changes a name, all later changes of names are lost. */
export interface Loss {
  readonly index: number;
  /** So many bytes of the write are kept. */
  readonly tornBytes?: number;
  /** The file keeps its newest length, and has zeros in place of what was appended. */
  readonly hasZeros?: true;
  /** The pages of the write that begins with this later operation are kept. */
  readonly kept?: number;
  /** Only the page at this offset is lost. */
  readonly page?: number;
  /** With `page`: these pages are lost too. */
  readonly morePages?: readonly number[];
  /** Later changes of names are kept, if the model allows it. */
  readonly isAlone?: true;
}

/** A real kill comes this long after the workload has printed so many bytes. */
export interface Moment {
  readonly printed: number;
  readonly delayMs: Ms;
}

/** A data folder after a crash, and the lines that were printed before it. */
export interface State {
  /** Equal for equal folders and lines. */
  readonly key: string;
  readonly lines: Uint8Array;
  writeTo(folder: string, change?: (page: Uint8Array) => Uint8Array): void;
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
  readonly #startMs: Ms;
  readonly #replays = new Map<string | undefined, Replay>();

  /** `startMs`: of the workload, since 1970. */
  constructor(contents: Contents, calls: readonly RecordedCall[], output: Buffer, marks: readonly DurableMark[], startMs: Ms = 0) {
    this.#startMs = startMs;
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

  get hasXattrs(): boolean {
    const calls = [...[...this.#contents.values()].flat(), ...this.#calls.map(({ call }) => call)];
    return calls.some((call) => call.type === 'attributes' && call.attributes.xattrs !== undefined);
  }

  /** How many bytes had been printed at each point, without repetitions. */
  get printedCounts(): number[] {
    return [...new Set([...this.#points.map(({ printed }) => printed), this.output.length])];
  }

  /** The files that were written as the standard output or error of an executable with such a name. */
  streamsOf(program: RegExp): string[] {
    const writes = this.operations.filter((_, index) => program.test(posix.basename(this.#points[index]?.streamOf ?? '')));
    return [...new Set(writes.map(({ file }) => file))];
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

  /** Whether the kernel writes a mapping back at this point or later. */
  hasWriteBackFrom(point: number): boolean {
    return this.#points.some((_, index) => index >= point && this.isMapped(index));
  }

  /** `step` chooses one of the workload's steps, and `share` the part of its time that has passed. Both are in [0, 1). */
  momentOf(step: number, share: number): Moment {
    const first = Math.max(0, ...this.#marks.map(({ printed }) => printed));
    const ends = [first];
    for (let at = this.output.indexOf('\n', first); at >= 0 && at + 1 < this.output.length; at = this.output.indexOf('\n', at + 1))
      ends.push(at + 1);
    const printed = ends[Math.floor(step * ends.length)] ?? first;
    const from = this.#calls.findLast((call) => call.printed < printed) ?? { printed: -1, atMs: this.#startMs };
    const to = this.#calls.find((call) => call.printed > printed) ?? this.#calls.at(-1) ?? from;
    const stepCount = ends.filter((end) => end > from.printed && (end < to.printed || end === printed)).length;
    return { printed, delayMs: (share * (to.atMs - from.atMs)) / stepCount };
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

  /** The first point at which the complete lines have more than so many bytes, or else the end. */
  pointAfter(printed: number): number {
    const point = this.#points.findIndex((_, each) => this.linesAt(each).length > printed);
    return point < 0 ? this.end : point;
  }

  /** The power cut at this point that loses all that is not durable. */
  fullCutAt(point: number, model: Model): { point: number; losses: Loss[]; model: Model } {
    return { point, model, losses: this.unsyncedAt(point, model).map(([first]) => ({ index: first?.index ?? 0 })) };
  }

  /** A watch that finds this operation in another run. `byName`: the file's pattern must match too. Undefined if the program has no such call. */
  watchFor(index: number, effect: Watch['effect'], byName = true): Watch | undefined {
    const wanted = this.#points[index];
    if (wanted?.operation === undefined || this.isMapped(index)) return undefined;
    if (wanted.operation.call === 'wait') return effect === 'hold' ? this.watchFor(index + 1, effect, byName) : undefined;
    if (wanted.operation.call === 'sync' && effect !== 'hold') return undefined;
    const pattern = { call: wanted.operation.call, ...(byName && { file: patternOfFile(wanted.operation.file) }) };
    const isLike = (each: RecordedCall, at: number): boolean =>
      each.disk === wanted.disk && !this.isMapped(at) && each.operation !== undefined && matchesOperation(pattern, each.operation);
    return { ...pattern, nodes: [wanted.disk], effect, occurrence: this.#points.slice(0, index + 1).filter(isLike).length };
  }

  /** Without a loss, this is what a kill leaves. The model never loses what is durable, and loses more if its order of writes demands it. */
  stateAt(point: number, losses: readonly Loss[] = [], model?: Model, lines: Buffer = this.linesAt(point)): State {
    const replay = this.#replayOf(model);
    const disks = replay.copyAt(point);
    for (const loss of losses) this.#choose(disks, replay.steps[loss.index], loss);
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
    const replay = this.#replayOf(undefined);
    if (replay.steps.length <= index) replay.at(index + 1);
    return replay.steps[index];
  }

  /** The operations that are not durable at this point: a list for each file, and one for the names of each disk. The newest list is first. */
  unsyncedAt(point: number, model?: Model): Step[][] {
    const replay = this.#replayOf(model);
    const disks = replay.at(point);
    const lists = new Map<string, Step[]>();
    for (const step of replay.steps.slice(0, point)) {
      const volume = step && disks.get(step.disk)?.volume;
      if (step === undefined || volume === undefined) continue;
      const { disk, inode, mark, lastMark = 0 } = step;
      const isDurable = inode === undefined ? volume.isDurable(lastMark) : !volume.has(inode) || volume.inode(inode).file.isDurable(mark);
      if (!isDurable) addTo(lists, `${inode} ${disk}`, step);
    }
    return [...lists.values()].sort((a, b) => (b.at(-1)?.index ?? 0) - (a.at(-1)?.index ?? 0));
  }

  /**
   * The power cuts that are tried at this point: everything is lost; all bytes; all names; the last name; some files; all bytes, but no
   * length; some names; and parts of the latest write. Those inside a write are left to the point after it. `isSpared`: operations whose
   * loss is known to fail, which would hide other causes.
   */
  cutsAt(point: number, model: Model, isSpared: (step: Step) => boolean = () => false): Loss[][] {
    if (this.operations[point]?.isRest === true) return [];
    const lists = this.unsyncedAt(point, model)
      .map((steps) => steps.slice(steps.findLastIndex(isSpared) + 1))
      .filter((steps) => steps.length > 0);
    const files = lists.filter(([step]) => step?.inode !== undefined);
    const names = lists.filter(([step]) => step?.inode === undefined);
    const from = (position: number, chosen: Step[][]): Loss[] => chosen.map((steps) => ({ index: steps.at(position)?.index ?? 0 }));
    const latest = files[0]?.at(-1)?.index === point - 1 ? files[0] : undefined;
    const alone = names.flatMap((steps) =>
      fileSystemOf(model, steps[0]?.disk ?? '') === 'posix' ? singlesAndRest(steps.slice(0, -1).reverse()) : [],
    );
    const cuts: Loss[][] = [
      ...[from(0, lists), from(0, files), from(0, names), from(-1, names)],
      ...singlesAndRest(files).map((chosen) => from(0, chosen)),
      from(0, files).map((loss) => ({ ...loss, hasZeros: true })),
      ...alone.map((steps) => steps.map(({ index }): Loss => ({ index, isAlone: true }))),
      ...(latest === undefined ? [] : this.#partsOf(latest).map((loss) => [loss])),
    ];
    return [...new Map(cuts.map((cut) => [JSON.stringify(cut), cut])).values()].filter((cut) => cut.length > 0);
  }

  /**
   * Tears the file's last write after its first sector and in its middle. Keeps its length without its bytes, and its bytes without the
   * earlier changes. Loses the oldest and the newest page that a later one follows, and all pages between the first and the last.
   */
  #partsOf(steps: readonly Step[]): Loss[] {
    const writes = steps.flatMap(({ index }) => {
      const { call, offset = 0, size = 0, isRest } = this.operations[index] ?? {};
      return call === 'write' ? { index, offset, end: offset + size, isRest } : [];
    });
    const parts = writes.slice(
      Math.max(
        0,
        writes.findLastIndex(({ isRest }) => isRest !== true),
      ),
    );
    const first = parts[0];
    const last = parts.at(-1);
    const oldest = steps[0]?.index ?? 0;
    if (first === undefined || last === undefined || last.index !== steps.at(-1)?.index) return [];
    const tears = [first.offset + SECTOR_BYTES, (first.offset + last.end) / 2].flatMap((near) => {
      const at = near - (near % SECTOR_BYTES);
      return parts.flatMap(({ index, offset, end }) =>
        offset <= at && at < end && at > first.offset ? { index, tornBytes: at - offset } : [],
      );
    });
    const lastWrites = new Map<number, number>();
    for (const { index, offset, end } of writes)
      for (const page of pagesOf(offset, end)) {
        lastWrites.delete(page);
        lastWrites.set(page, index);
      }
    const pages = [...lastWrites].slice(0, -1).map(([page, index]) => ({ index, page }));
    const oldestPage = pages.slice(0, 1);
    const newestPage = pages.slice(-1);
    const morePages = pages.slice(2).map(({ page }) => page);
    const middle = morePages.length === 0 ? [] : pages.slice(1, 2).map((loss) => ({ ...loss, morePages }));
    const zeros = [{ index: first.index }, ...tears.slice(-1)].map((loss): Loss => ({ ...loss, hasZeros: true }));
    return [
      ...tears,
      ...zeros,
      ...oldestPage,
      ...newestPage,
      ...middle,
      ...(oldest < first.index ? [{ index: oldest, kept: first.index }] : []),
    ];
  }

  /** Tells the disk model what its next power cut loses. */
  #choose(disks: ReadonlyMap<string, DiskState>, step: Step | undefined, loss: Loss): void {
    const { tornBytes = 0, hasZeros, kept, page, morePages = [], isAlone } = loss;
    const volume = disks.get(step?.disk ?? '')?.volume;
    if (step === undefined || volume === undefined) return;
    const { inode, mark } = step;
    if (inode === undefined) return isAlone ? volume.names.lose(mark + 1) : volume.names.keepAtMost(mark);
    if (!volume.has(inode)) return;
    const { file } = volume.inode(inode);
    if (page !== undefined) return file.choose({ mark: file.mark, pageMarks: new Map([page, ...morePages].map((each) => [each, 0])) });
    const pageMarks = new Map<number, number>();
    for (let at = kept; at !== undefined && (at === kept || this.operations[at]?.isRest); at += 1) {
      const { offset = 0, size = 0 } = this.operations[at] ?? {};
      for (const each of pagesOf(offset, offset + size)) pageMarks.set(each, file.mark);
    }
    file.choose({ mark, tornBytes, pageMarks, ...(hasZeros && { lengthMark: file.mark }) });
  }

  #replayOf(model: Model): Replay {
    const recorded = { contents: this.#contents, calls: this.#calls, marks: this.#marks };
    return getOrInsert(this.#replays, JSON.stringify(model), () => new Replay(recorded, model));
  }
}

/** A group for each of the newest items, and one for all others. */
function singlesAndRest<Item>(newestFirst: readonly Item[]): Item[][] {
  return [...newestFirst.slice(0, SINGLES_MAX).map((item) => [item]), newestFirst.slice(SINGLES_MAX)];
}
