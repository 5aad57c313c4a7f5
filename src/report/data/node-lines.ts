/**
 * The lines of a node's log or trace that the page can show at a selected moment. A page cannot hold them all, so it keeps those around
 * the moments of findings, and a sample of the others in which rare kinds of lines are complete.
 */
import { getOrInsert, type Ms } from '../../core/index.ts';
import { type NodeLine, shorten } from './report-data.ts';

/** For all nodes together. */
export const SAMPLED_LINES_MAX = 3000;
/** For all nodes together, on each side of a moment. */
export const LINES_AROUND_MAX = 100;
export const LINE_CHARS_MAX = 240;
/** Lines of further kinds count as one kind. */
const KINDS_MAX = 100;

/** A line whose text is made only if the line is kept. */
class LazyLine {
  readonly #number: number;
  readonly #atMs: Ms;
  readonly #text: string | (() => string);
  #line: NodeLine | undefined;

  constructor(number: number, atMs: Ms, text: string | (() => string)) {
    this.#number = number;
    this.#atMs = atMs;
    this.#text = text;
  }

  keep(): NodeLine {
    if (this.#line !== undefined) return this.#line;
    const text = shorten(typeof this.#text === 'string' ? this.#text : this.#text(), LINE_CHARS_MAX);
    // A part of a string keeps the whole string in memory, which here is a chunk of a file. A copy does not.
    this.#line = { number: this.#number, atMs: this.#atMs, text: structuredClone(text) };
    return this.#line;
  }
}

interface Kind {
  count: number;
  /** One of this many lines is kept. */
  stride: number;
  lines: NodeLine[];
}

export class LineSampler {
  readonly #sampledMax: number;
  readonly #aroundMax: number;
  /** The moments that no line has passed yet, the latest first. */
  readonly #momentsMs: Ms[];
  readonly #kinds = new Map<string, Kind>();
  readonly #around: NodeLine[] = [];
  #recent: LazyLine[] = [];
  #sampledCount = 0;
  #wantedAfter = 0;
  count = 0;

  constructor(momentsMs: readonly Ms[], nodeCount: number) {
    this.#momentsMs = momentsMs.toSorted((a, b) => b - a);
    this.#sampledMax = Math.floor(SAMPLED_LINES_MAX / nodeCount);
    this.#aroundMax = Math.ceil(LINES_AROUND_MAX / nodeCount);
  }

  /** Lines must come in order. A function for the text is called only if the line is kept. */
  add(atMs: Ms, kind: string, text: string | (() => string)): void {
    this.count += 1;
    const line = new LazyLine(this.count, atMs, text);
    this.#keepIfNear(line, atMs);
    this.#sample(line, kind);
  }

  finish(): NodeLine[] {
    const sampled = [...this.#kinds.values()].flatMap(({ lines }) => lines);
    return [...new Set([...this.#around, ...this.#recent.map((line) => line.keep()), ...sampled])].sort((a, b) => a.number - b.number);
  }

  #keepIfNear(line: LazyLine, atMs: Ms): void {
    while (atMs > (this.#momentsMs.at(-1) ?? Number.POSITIVE_INFINITY)) {
      this.#momentsMs.pop();
      this.#around.push(...this.#recent.map((recent) => recent.keep()));
      this.#recent = [];
      this.#wantedAfter = this.#aroundMax;
    }
    if (this.#wantedAfter > 0) {
      this.#wantedAfter -= 1;
      this.#around.push(line.keep());
      return;
    }
    this.#recent.push(line);
    if (this.#recent.length > this.#aroundMax) this.#recent.shift();
  }

  /** When the sample is full, the kind with the most lines loses every second one. */
  #sample(line: LazyLine, name: string): void {
    const key = this.#kinds.has(name) || this.#kinds.size < KINDS_MAX ? name : '';
    const kind = getOrInsert(this.#kinds, key, (): Kind => ({ count: 0, stride: 1, lines: [] }));
    kind.count += 1;
    if (kind.count % kind.stride !== 0) return;
    kind.lines.push(line.keep());
    this.#sampledCount += 1;
    if (this.#sampledCount <= this.#sampledMax) return;
    const largest = [...this.#kinds.values()].reduce((a, b) => (b.lines.length > a.lines.length ? b : a));
    const kept = largest.lines.filter((_, i) => i % 2 === 1);
    this.#sampledCount -= largest.lines.length - kept.length;
    largest.lines = kept;
    largest.stride *= 2;
  }
}
