import { join } from 'node:path';
import type { Ms, NodeId, TraceItem } from '../../core/index.ts';
import { type RunReader, runFiles } from '../../store/index.ts';

interface Head {
  readonly rest: Iterator<TraceItem>;
  item: TraceItem | undefined;
  atMs: Ms;
}

/**
 * The events of all nodes as they came during a simulated run, whose checkers may compare the times of different nodes. Of events at the
 * same time, those of the first node in the plan come first. Only one event of each node is in memory.
 */
export function* inOrderOfTime(reader: Pick<RunReader, 'dir' | 'plan' | 'traces'>): Generator<TraceItem> {
  const traces = reader.traces();
  if (traces.size === 0) return;
  const nodes = new Set([...reader.plan.system.nodes, ...traces.keys()]);
  const heads = [...nodes].map((node): Head => {
    const items = traces.get(node)?.() ?? [missingTrace(reader.dir, node)];
    return { rest: items[Symbol.iterator](), item: undefined, atMs: 0 };
  });
  for (const head of heads) advance(head);
  for (;;) {
    const first = heads.reduce((earliest, head) => (head.atMs < earliest.atMs ? head : earliest));
    if (first.item === undefined) return;
    yield first.item;
    advance(first);
  }
}

/** A gap is as late as the event before it. */
function advance(head: Head): void {
  const next = head.rest.next();
  head.item = next.done === true ? undefined : next.value;
  if (head.item === undefined) head.atMs = Number.POSITIVE_INFINITY;
  else if (head.item.kind === 'event') head.atMs = head.item.event.at;
}

function missingTrace(dir: string, node: NodeId): TraceItem {
  return { kind: 'gap', node, boot: 1, afterSeq: 0, reason: `there is no ${join(dir, runFiles.trace, `${node}.jsonl`)}` };
}
