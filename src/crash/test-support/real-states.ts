/** Decides whether the disk model can produce a state that a real file system has left. */
import { BLOCK_BYTES, type FileCut, keepingAll, pagesOf } from '../../cluster/disk-model/index.ts';
import type { Inode, RecordedCall } from '../../cluster/fuse/index.ts';
import type { System } from '../../core/index.ts';
import type { DiskState } from '../disk-state.ts';
import { Replay } from '../replay.ts';

/**
 * See `src/cluster/fuse/test-support/real-states.py`. Its clock is the `printed` of the calls. A file is known by its mode, which differs
 * for each.
 */
export interface RealSequence {
  readonly seed: number;
  readonly steps: readonly string[];
  readonly calls: readonly RecordedCall[];
  readonly states: readonly RealState[];
}

interface RealState {
  /** The mode for each path, and the bytes of each file in base 64. */
  readonly names: Readonly<Record<string, number>>;
  readonly files: Readonly<Record<number, string>>;
  readonly times: readonly number[];
}

/** The time at which the first files are durable. */
const SET_UP_TIME = 2;

/** Describes each state that the model cannot produce, at the first time at which it cannot. Within a step, any of its points will do. */
export function statesOutside({ seed, calls, states }: RealSequence, model: System['fileSystem']): string[] {
  const marks = [{ disk: 'model', printed: SET_UP_TIME }];
  const replay = new Replay({ contents: new Map([['model', []]]), calls: calls.map((call) => ({ ...call, atMs: 0 })), marks }, model);
  const pointAt = (time: number): number => calls.filter(({ operation, printed }) => operation !== undefined && printed < time).length;
  return states.flatMap((state) => {
    const known = new Map<number, boolean>();
    const isPossibleAt = (point: number): boolean => {
      const disk = replay.at(point).get('model');
      if (!known.has(point)) known.set(point, disk !== undefined && canProduce(disk, state, model));
      return known.get(point) === true;
    };
    const time = state.times.find((each) => !numbersFrom(pointAt(each), pointAt(each + 1)).some(isPossibleAt));
    return time === undefined ? [] : `seed ${seed}, time ${time}: ${describe(state)}`;
  });
}

function canProduce(disk: DiskState, state: RealState, model: System['fileSystem']): boolean {
  const { volume } = disk;
  const unsynced = numbersFrom(1, volume.names.mark).filter((mark) => !volume.isDurable(mark));
  const subsets = (marks: number[]): number[][] =>
    marks.reduce((all, mark) => all.flatMap((some) => [some, [...some, mark]]), [[]] as number[][]);
  const files = numbersFrom(1, 200).flatMap((number) =>
    volume.has(number) && volume.inode(number).mode in state.files ? volume.inode(number) : [],
  );
  return (model === 'posix' ? subsets(unsynced) : [[], ...unsynced.map((mark) => [mark])]).some((lostNames) => {
    const cut = (chosen: readonly (readonly [Inode, FileCut])[]): DiskState['volume'] => {
      const { volume: copy } = disk.copy(() => 0);
      for (const mark of lostNames) copy.names.lose(mark);
      for (const [{ number }, fileCut] of chosen) copy.inode(number).file.choose(fileCut);
      copy.cutPower(keepingAll);
      return copy;
    };
    if (`${namesOf(cut([]).root).sort()}` !== `${Object.entries(state.names).map(String).sort()}`) return false;
    return files.every((inode) => {
      const contentAfter = (fileCut: FileCut): Buffer =>
        Buffer.from(
          cut([[inode, fileCut]])
            .inode(inode.number)
            .file.content(),
        );
      return canLeave(Buffer.from(state.files[inode.mode] ?? '', 'base64'), inode.file, contentAfter);
    });
  });
}

/** Finds a mark for the length and one for each page, and then makes the cut with all of them. */
function canLeave(wanted: Buffer, file: Inode['file'], contentAfter: (cut: FileCut) => Buffer): boolean {
  const pages = pagesOf(0, wanted.length);
  const marks = numbersFrom(file.durableMark, file.mark);
  return marks.some((mark) => {
    const length = file.lengthsWithin(mark).find((each) => each === wanted.length);
    if (contentAfter({ mark, length }).length !== wanted.length) return false;
    const versions = marks.map((each) => contentAfter({ mark, length, pageMarks: new Map(pages.map((page) => [page, each])) }));
    const isWanted = (page: number) => (version: Buffer) =>
      version.subarray(page, page + BLOCK_BYTES).equals(wanted.subarray(page, page + BLOCK_BYTES));
    const pageMarks = new Map(pages.map((page) => [page, marks[versions.findIndex(isWanted(page))] ?? mark]));
    return contentAfter({ mark, length, pageMarks }).equals(wanted);
  });
}

function namesOf(directory: Inode, path = ''): string[] {
  return [...directory.entries].flatMap(([name, inode]) => [`${path}/${name},${inode.mode}`, ...namesOf(inode, `${path}/${name}`)]);
}

/** `/a#7=0x100,9x20`: the file of step 7 has 100 zeros, and 20 bytes of step 9. */
function describe({ names, files }: RealState): string {
  const runsOf = (mode: number): string[] =>
    Buffer.from(files[mode] ?? '', 'base64')
      .toString('latin1')
      .match(/(.)\1*/gs) ?? [];
  return Object.entries(names)
    .map(([path, mode]) => `${path}#${mode & 0o177}=${runsOf(mode).map((run) => `${run.charCodeAt(0)}x${run.length}`)}`)
    .join(' ');
}

function numbersFrom(first: number, last: number): number[] {
  return Array.from({ length: Math.max(0, last - first + 1) }, (_, i) => first + i);
}
