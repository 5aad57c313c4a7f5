/**
 * Fits a violation on one screen, so that its headline is still visible at the prompt. The output is a list of blocks. In the order of
 * their importance, each first gets the rows that it needs most, and then those that are left.
 */
import { labeled, type TerminalOptions } from './progress.ts';
import { countRows, cutLine } from './wrap.ts';

const SCREEN_COLUMNS = 100;
/** Of 40 rows, the prompt takes one, and the closing line of a system's own command two. */
const SCREEN_ROWS = 37;

interface Share {
  /** The rows that it gets before any less important block gets one. */
  readonly first: number;
  readonly most: number;
  /** Default: `most`. */
  readonly ofEachLine?: number;
  /** A part of such a line would be useless, or wrong if it is copied. */
  readonly hasWholeLines?: true;
  /** The same holds for a part of such a block. */
  readonly isWhole?: true;
}

type BlockKind =
  | 'headline'
  | 'further'
  | 'command'
  | 'when'
  | 'message'
  | 'steps'
  | 'log'
  | 'advice'
  | 'otherKinds'
  | 'count'
  | 'limits'
  | 'known'
  | 'notes'
  | 'furtherCommand'
  | 'furtherStory'
  | 'metLimits'
  | 'entries'
  | 'downtime'
  | 'otherCommand'
  | 'detail';

/** The most important first. */
const shares: Readonly<Record<BlockKind, Share>> = {
  headline: { first: 3, most: 5 },
  command: { first: 4, most: 4, hasWholeLines: true },
  when: { first: 3, most: 7, ofEachLine: 3 },
  further: { first: 4, most: 6, ofEachLine: 3 },
  entries: { first: 6, most: 6, isWhole: true },
  message: { first: 3, most: 14, ofEachLine: 6 },
  steps: { first: 13, most: 24, ofEachLine: 4 },
  log: { first: 14, most: 20, ofEachLine: 3 },
  advice: { first: 4, most: 10, ofEachLine: 7 },
  otherKinds: { first: 2, most: 6, ofEachLine: 2 },
  count: { first: 2, most: 2 },
  limits: { first: 6, most: 12, ofEachLine: 3 },
  known: { first: 2, most: 8, ofEachLine: 2 },
  notes: { first: 2, most: 8, ofEachLine: 2 },
  furtherCommand: { first: 4, most: 4, hasWholeLines: true },
  furtherStory: { first: 0, most: 10, ofEachLine: 3 },
  metLimits: { first: 1, most: 20 },
  downtime: { first: 1, most: 2 },
  otherCommand: { first: 0, most: 4, hasWholeLines: true },
  detail: { first: 0, most: 14, ofEachLine: 3 },
};

export interface Block {
  readonly kind: BlockKind;
  readonly lines: readonly string[];
}

/** An empty line between blocks. */
export const gap = 'gap';

export type Part = Block | typeof gap;

/** A text may have several lines. */
export function block(kind: BlockKind, texts: readonly string[]): Block {
  return { kind, lines: texts.flatMap((text) => text.split('\n')) };
}

/** All lines, however many they are. */
export function allLines(parts: readonly Part[]): string[] {
  return joinParts(parts, ({ lines }) => lines);
}

/** The lines that fit on the screen, and one that says so if something is left out. `--verbose` has no bound. */
export function fitScreen(parts: readonly Part[], { verbose }: TerminalOptions): string[] {
  if (verbose === true) return allLines(parts);
  const kinds = Object.keys(shares);
  const blocks = parts.filter((part) => part !== gap).sort((a, b) => kinds.indexOf(a.kind) - kinds.indexOf(b.kind));
  const shown = new Map([[leftOut, leftOut.lines]]);
  const linesOf = (each: Block): readonly string[] => shown.get(each) ?? [];
  // The commands stay at the end.
  const end = parts.findLastIndex((part) => part !== gap && !['command', 'otherCommand'].includes(part.kind)) + 1;
  const withNotice = parts.toSpliced(end, 0, leftOut);
  for (const round of ['first', 'most'] as const) {
    for (const each of blocks) {
      const before = linesOf(each);
      // Stands in for the block, so that the gap before it is counted.
      shown.set(each, ['']);
      const room = SCREEN_ROWS - countScreenRows(joinParts(withNotice, linesOf)) + 1;
      const lines = firstRows(each, Math.min(room, shares[each.kind][round]));
      shown.set(each, countScreenRows(lines) >= countScreenRows(before) ? lines : before);
    }
  }
  const isWhole = blocks.every((each) => shown.get(each)?.join() === each.lines.join());
  return joinParts(isWhole ? parts : withNotice, linesOf);
}

const leftOut = block('detail', labeled('more', ['--verbose prints what is left out here']));

function firstRows({ kind, lines }: Block, rowCount: number): string[] {
  const { most, ofEachLine = most, hasWholeLines, isWhole } = shares[kind];
  if (isWhole) return countScreenRows(lines) <= rowCount ? [...lines] : [];
  const taken: string[] = [];
  for (const line of lines) {
    const room = Math.min(ofEachLine, rowCount - countScreenRows(taken));
    if (room <= 0 || (hasWholeLines && countScreenRows([line]) > room)) break;
    taken.push(cutLine(line, room, SCREEN_COLUMNS));
  }
  // A line that announces a list may be left without it.
  const last = taken.length < lines.length ? taken.pop() : undefined;
  return last === undefined ? taken : [...taken, last.replace(/:$/, '')];
}

function countScreenRows(lines: readonly string[]): number {
  return lines.reduce((sum, line) => sum + countRows(line, SCREEN_COLUMNS), 0);
}

/** A gap counts only between lines, and only once. */
function joinParts(parts: readonly Part[], linesOf: (block: Block) => readonly string[]): string[] {
  const joined: string[] = [];
  let isAfterGap = false;
  for (const part of parts) {
    const lines = part === gap ? [] : linesOf(part);
    if (part === gap) isAfterGap = true;
    if (lines.length === 0) continue;
    joined.push(...(isAfterGap ? [''] : []), ...lines);
    isAfterGap = false;
  }
  return joined;
}
