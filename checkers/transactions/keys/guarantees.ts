/**
 * Names a violation by the session guarantee that it breaks (Terry and others, "Session Guarantees for Weakly Consistent Replicated Data",
 * 1994). Each has the same form: a read returned a value that is older than a write in its causal past. The way from that write to the read
 * gives the name.
 */
import type { KeyOperation } from './history.ts';
import type { Read, ReadsFrom } from './reads-from.ts';

export type Guarantee = 'acknowledged-write-lost' | 'read-your-writes' | 'monotonic-reads' | 'monotonic-writes' | 'writes-follow-reads';

/** `process`: one session ran both. `wr`: the second read from the first. `final`: the second is a final read. */
export type Cause = { readonly from: KeyOperation; readonly to: KeyOperation } & (
  | { readonly kind: 'process' | 'final' }
  | { readonly kind: 'wr'; readonly read: Read }
);

export interface MissedWrite {
  readonly guarantee: Guarantee;
  readonly read: Read;
  readonly missed: KeyOperation;
  /** From the missed write to the reader. */
  readonly path: readonly Cause[];
  /** From the write that was read to the missed one, or to a read of that by the same client. Empty if the initial value was read. */
  readonly whyNewer: readonly Cause[];
}

/** The search compares all pairs of operations. */
const OPERATIONS_MAX = 100;

/** The shortest one. Undefined if the part violates its level in another way. */
export function findMissedWrite(part: ReadsFrom): MissedWrite | undefined {
  if (part.happened.size > OPERATIONS_MAX) return undefined;
  const causes = causesIn(part);
  const pathsFrom = new Map([...part.happened.keys()].map((operation) => [operation, shortestPaths(operation, causes)]));
  const pathOf = (from: KeyOperation, to: KeyOperation): readonly Cause[] | undefined => pathsFrom.get(from)?.get(to);
  const found: MissedWrite[] = [];
  for (const [reader, { reads }] of part.happened) {
    for (const read of reads.filter(({ source }) => source !== undefined)) {
      const seen = read.source?.write;
      for (const missed of part.happened.keys()) {
        if (missed.key !== reader.key || missed.change === undefined || missed === seen || missed === reader) continue;
        const last = causes.filter(({ kind, to }) => kind !== 'wr' && to === reader);
        const [path] = shortestFirst(last.map((cause) => pathOf(missed, cause.from)?.concat(cause)));
        const readersOfMissed = causes
          .filter(({ kind, from, to }) => kind === 'wr' && from === missed && to !== reader && to.process === reader.process)
          .map(({ to }) => to);
        const [whyNewer] = seen === undefined ? [[]] : shortestFirst([missed, ...readersOfMissed].map((each) => pathOf(seen, each)));
        const isExplained = whyNewer !== undefined && (seen === undefined || whyNewer.length > 0);
        if (path !== undefined && isExplained) found.push({ guarantee: guaranteeOf(path), read, missed, path, whyNewer });
      }
    }
  }
  // A missed write is called lost only if no guarantee of a session explains it.
  const lengthOf = ({ guarantee, path, whyNewer }: MissedWrite): number =>
    path.length + whyNewer.length + (guarantee === 'acknowledged-write-lost' ? 2 * OPERATIONS_MAX : 0);
  return found.toSorted((a, b) => lengthOf(a) - lengthOf(b))[0];
}

function causesIn({ happened, history }: ReadsFrom): Cause[] {
  const causes: Cause[] = [];
  for (const [to, { reads }] of happened) {
    for (const read of reads) if (read.source?.write !== undefined) causes.push({ kind: 'wr', from: read.source.write, to, read });
    for (const from of happened.keys()) {
      if (from.isUnknown || from.complete === undefined || from.complete > to.invoke) continue;
      if (from.process === to.process) causes.push({ kind: 'process', from, to });
      else if (history.finalReads.has(to) && from.complete < history.finalFrom) causes.push({ kind: 'final', from, to });
    }
  }
  return causes;
}

function shortestPaths(start: KeyOperation, causes: readonly Cause[]): Map<KeyOperation, readonly Cause[]> {
  const paths = new Map<KeyOperation, readonly Cause[]>([[start, []]]);
  for (const [operation, path] of paths)
    for (const cause of causes) if (cause.from === operation && !paths.has(cause.to)) paths.set(cause.to, [...path, cause]);
  return paths;
}

function shortestFirst(paths: readonly (readonly Cause[] | undefined)[]): (readonly Cause[])[] {
  return paths.filter((path) => path !== undefined).sort((a, b) => a.length - b.length);
}

function guaranteeOf(path: readonly Cause[]): Guarantee {
  if (path.some(({ kind }) => kind === 'final')) return 'acknowledged-write-lost';
  const kinds = path.map(({ kind }) => kind).join(' ');
  if (kinds === 'process') return 'read-your-writes';
  if (kinds === 'wr process') return 'monotonic-reads';
  return kinds === 'process wr process' ? 'monotonic-writes' : 'writes-follow-reads';
}
