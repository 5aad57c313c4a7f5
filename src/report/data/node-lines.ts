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
const LINE_CHARS_MAX = 240;
/** Lines of further kinds count as one kind. */
const KINDS_MAX = 100;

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
  #recent: NodeLine[] = [];
  #sampledCount = 0;
  #wantedAfter = 0;
  count = 0;

  constructor(momentsMs: readonly Ms[], nodeCount: number) {
    this.#momentsMs = momentsMs.toSorted((a, b) => b - a);
    this.#sampledMax = Math.floor(SAMPLED_LINES_MAX / nodeCount);
    this.#aroundMax = Math.ceil(LINES_AROUND_MAX / nodeCount);
  }

  /** Lines must come in order. */
  add(atMs: Ms, kind: string, text: string): void {
    this.count += 1;
    const line = { number: this.count, atMs, text: shorten(text, LINE_CHARS_MAX) };
    this.#keepIfNear(line);
    this.#sample(line, kind);
  }

  finish(): NodeLine[] {
    const sampled = [...this.#kinds.values()].flatMap(({ lines }) => lines);
    return [...new Set([...this.#around, ...this.#recent, ...sampled])].sort((a, b) => a.number - b.number);
  }

  #keepIfNear(line: NodeLine): void {
    while (line.atMs > (this.#momentsMs.at(-1) ?? Number.POSITIVE_INFINITY)) {
      this.#momentsMs.pop();
      this.#around.push(...this.#recent);
      this.#recent = [];
      this.#wantedAfter = this.#aroundMax;
    }
    if (this.#wantedAfter > 0) {
      this.#wantedAfter -= 1;
      this.#around.push(line);
      return;
    }
    this.#recent.push(line);
    if (this.#recent.length > this.#aroundMax) this.#recent.shift();
  }

  /** When the sample is full, the kind with the most lines loses every second one. */
  #sample(line: NodeLine, name: string): void {
    const key = this.#kinds.has(name) || this.#kinds.size < KINDS_MAX ? name : '';
    const kind = getOrInsert(this.#kinds, key, (): Kind => ({ count: 0, stride: 1, lines: [] }));
    kind.count += 1;
    if (kind.count % kind.stride !== 0) return;
    kind.lines.push(line);
    this.#sampledCount += 1;
    if (this.#sampledCount <= this.#sampledMax) return;
    const largest = [...this.#kinds.values()].reduce((a, b) => (b.lines.length > a.lines.length ? b : a));
    const kept = largest.lines.filter((_, i) => i % 2 === 1);
    this.#sampledCount -= largest.lines.length - kept.length;
    largest.lines = kept;
    largest.stride *= 2;
  }
}
