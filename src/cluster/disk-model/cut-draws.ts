/** How a seed chooses what a power cut keeps. */
import { drawUnit, type NodeId } from '../../core/index.ts';

/** Returns a number in [0, 1) for each question about one power cut. */
export type CutDraw = (what: string) => number;

/** What a power cut keeps of a file. A mark stands for the changes up to some moment. */
export interface FileCut {
  readonly mark: number;
  /** So many bytes of the next write are kept too. */
  readonly tornBytes?: number;
  /** Given if the length is that of another moment. */
  readonly lengthMark?: number;
  /** Given if the length is one of `lengthsWithin` the next write. */
  readonly length?: number | undefined;
  /** By offset: the pages that are as at another moment. */
  readonly pageMarks?: ReadonlyMap<number, number>;
}

interface UnsyncedFile {
  readonly durableMark: number;
  /** One for each change after that mark, with the size 0 for a truncation. */
  readonly writes: readonly { readonly offset: number; readonly size: number }[];
  /** The pages that these write. Undefined if pages reach the disk in order. */
  readonly pages: readonly number[] | undefined;
  readonly sectorBytes: number;
  lengthsWithin(mark: number): readonly number[];
}

/** Probabilities that a power cut loses all changes that were not synced, or keeps all of them. Otherwise it keeps a part. */
const LOSE_TAIL_PROBABILITY = 0.5;
const KEEP_TAIL_PROBABILITY = 0.15;
/** Probability that this part is not the earlier changes, where that is possible. */
const REORDER_PROBABILITY = 0.3;
/** Probability that a file with a torn write has its newest length. */
const ZEROS_PROBABILITY = 0.3;

/** The draws of a node's power cut with this number, for one file or for something else that it affects. */
export function drawsOfCut(seed: number, node: NodeId, cut: number, name: string): CutDraw {
  return (what) => drawUnit(seed, 'power-cut', node, cut, name, what);
}

/** Draws that lose nothing, except what the caller has chosen. */
export const keepingAll: CutDraw = () => LOSE_TAIL_PROBABILITY;

/** The same draws, except that they never keep all changes, as marks that are drawn for each page could. */
export function alwaysLosing(draw: CutDraw): CutDraw {
  return (what) => (what === 'one page' || (what === 'tail' && fateOf(draw) === 'kept') ? 0 : draw(what));
}

export function drawFileCut(file: UnsyncedFile, draw: CutDraw, tornProbability: number): FileCut {
  const { durableMark, writes, pages = [] } = file;
  const lastMark = durableMark + writes.length;
  const size = writes.reduce((sum, write) => sum + write.size, 0);
  if (pages.length > 0 && isReordering(draw)) {
    const lostPage = pages[Math.floor(draw('page') * pages.length)] ?? 0;
    if (draw('one page') < 0.5) return { mark: lastMark, pageMarks: new Map([[lostPage, durableMark]]) };
    const markOf = (what: string): number => durableMark + Math.floor(draw(what) * (writes.length + 1));
    const mark = markOf('length');
    const lengths = [undefined, ...file.lengthsWithin(mark)];
    const length = lengths[Math.floor(draw('cut') * lengths.length)];
    return { mark, length, pageMarks: new Map(pages.map((page) => [page, markOf(`page ${page}`)])) };
  }
  if (size === 0 || fateOf(draw) !== 'part' || draw('torn') >= tornProbability)
    return { mark: durableMark + drawKeptCount(writes.length, draw) };
  return { ...drawTear(file, draw('cut') * size), ...(draw('zeros') < ZEROS_PROBABILITY && { lengthMark: lastMark }) };
}

/** How many of `count` changes that were not synced a power cut keeps. */
export function drawKeptCount(count: number, draw: CutDraw): number {
  const fate = fateOf(draw);
  if (fate === 'part') return Math.floor(draw('write') * count);
  return fate === 'kept' ? count : 0;
}

export function isReordering(draw: CutDraw): boolean {
  return fateOf(draw) === 'part' && draw('reorder') < REORDER_PROBABILITY;
}

/** Keeps the whole sectors among so many written bytes. */
function drawTear({ durableMark, writes, sectorBytes }: UnsyncedFile, byteCount: number): FileCut {
  let whole = 0;
  let tornBytes = Math.floor(byteCount);
  for (const { size } of writes) {
    if (tornBytes < size) break;
    tornBytes -= size;
    whole += 1;
  }
  const inSector = ((writes[whole]?.offset ?? 0) + tornBytes) % sectorBytes;
  return { mark: durableMark + whole, tornBytes: Math.max(0, tornBytes - inSector) };
}

function fateOf(draw: CutDraw): 'lost' | 'kept' | 'part' {
  const unit = draw('tail');
  if (unit < LOSE_TAIL_PROBABILITY) return 'lost';
  return unit < LOSE_TAIL_PROBABILITY + KEEP_TAIL_PROBABILITY ? 'kept' : 'part';
}
