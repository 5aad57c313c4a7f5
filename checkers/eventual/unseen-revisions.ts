/** Finds the revisions at which a key can have changed without anybody seeing it: no change is known there, and no watch excludes one. */
import { addTo, firstIndex } from '../../src/core/index.ts';
import type { Change, Reading, Scope, Scopes } from './watch-operations.ts';

/** The revisions from `from` to `next - 1`. */
interface Span {
  readonly from: number;
  next: number;
}

export class UnseenRevisions {
  private readonly scopes: Scopes;
  /** In order, and with gaps between them. */
  private readonly seen = new Map<Scope, Span[]>();
  /** For each revision that a guess has taken: a lower one, with no revision between the two that is free for any key. */
  private readonly taken = new Map<number, number>();

  constructor(scopes: Scopes, changes: readonly Change[], readings: readonly Reading[]) {
    this.scopes = scopes;
    const spans = new Map<Scope, Span[]>([[scopes.all, changes.map(({ revision }) => ({ from: revision, next: revision + 1 }))]]);
    for (const { by, scope, from, next, isCompacted } of readings)
      if (by.f === 'watch' && !isCompacted && from < next) addTo(spans, scope, { from, next });
    for (const [scope, all] of spans) this.seen.set(scope, merged(all));
  }

  /** The highest one below `below` and above that of the change. `isFree`: one that no guess has taken. */
  after({ key, revision }: Change, below: number, isFree: boolean): number | undefined {
    const narrower = this.scopes.narrowerWith(key);
    for (let at = below - 1; at > revision; ) {
      const ofAll = isFree ? this.freeFrom(at) : this.unseenFrom(this.scopes.all, at);
      const lower = narrower.reduce((highest, scope) => this.unseenFrom(scope, highest), ofAll);
      if (lower === at) return at;
      at = lower;
    }
    return undefined;
  }

  take(revision: number): void {
    this.taken.set(revision, this.unseenFrom(this.scopes.all, revision - 1));
  }

  private freeFrom(revision: number): number {
    const passed: number[] = [];
    let at = this.unseenFrom(this.scopes.all, revision);
    for (let lower = this.taken.get(at); lower !== undefined; lower = this.taken.get(at)) {
      passed.push(at);
      at = lower;
    }
    for (const each of passed) this.taken.set(each, at);
    return at;
  }

  private unseenFrom(scope: Scope, revision: number): number {
    const spans = this.seen.get(scope) ?? [];
    const span = spans[firstIndex(spans.length, (i) => (spans[i] as Span).next > revision)];
    return span !== undefined && span.from <= revision ? span.from - 1 : revision;
  }
}

function merged(spans: Span[]): Span[] {
  const apart: Span[] = [];
  for (const span of spans.sort((a, b) => a.from - b.from)) {
    const last = apart.at(-1);
    if (last !== undefined && span.from <= last.next) last.next = Math.max(last.next, span.next);
    else apart.push(span);
  }
  return apart;
}
