/** Derives from the full trace of a run what its nodes would have reported at the lower levels, for tests and `npm run bench -- levels`. */

import { getOrInsert, type NodeId, type NodeLog, type NodeObservation, type TraceEvent, type TraceItem } from '../../../src/core/index.ts';
import type { EntryFact } from '../facts.ts';
import { buildEntryFacts } from '../rules/reports.ts';
import type { StorageBody } from '../storage-check.ts';
import { type DurableRecord, type RaftTraceEvent, readEvent } from '../trace.ts';

/** The trace without these kinds of events, numbered anew. */
export function withoutKinds(items: readonly TraceItem[], kinds: readonly string[]): TraceItem[] {
  return renumbered(items.flatMap((item) => (item.kind === 'event' && !kinds.includes(item.event.event) ? [item.event] : [])));
}

/** What a wrapper around the stores and the state machine would have written. It does not see roles. */
export function storageTrace(items: readonly TraceItem[]): TraceItem[] {
  /** The truncations of each node that are not durable yet. Entries that they remove may still become durable before them. */
  const truncations = new Map<NodeId, number[]>();
  const ofRecord = (record: DurableRecord, open: number[]): StorageBody[] => {
    if (record.kind === 'vote') return [{ event: 'store-term', term: record.term, votedFor: record.votedFor }];
    if (record.kind === 'snapshot') return [{ event: 'store-snapshot', index: record.index, term: record.term }];
    if (record.kind === 'truncate') open.splice(0, open.indexOf(record.fromIndex) + 1);
    if (record.kind !== 'entries') return [];
    return [
      { event: 'store-entries', entries: buildEntryFacts(record.firstIndex, record).filter(({ index }) => index < Math.min(...open)) },
    ];
  };
  const ofEvent = (event: RaftTraceEvent): StorageBody[] => {
    const open = getOrInsert(truncations, event.node, () => []);
    if (event.event === 'persist') return event.records.flatMap((record) => ofRecord(record, open));
    if (event.event === 'install') return [{ event: 'state-restore', index: event.index, stateHash: event.stateHash }];
    if (event.event === 'apply')
      return [{ event: 'state-apply', index: event.index, term: event.entryTerm, digest: event.hash, stateHash: event.stateHash }];
    if (event.event === 'truncate') {
      open.push(event.fromIndex);
      return [{ event: 'store-delete', fromIndex: event.fromIndex }];
    }
    if (event.event !== 'boot') return [];
    open.length = 0;
    const { term, votedFor, lastIndex, snapshot = null } = event;
    const entries = buildEntryFacts(lastIndex - event.terms.length + 1, event);
    return [
      { event: 'store-open', term, votedFor, entries, snapshot: snapshot && { index: snapshot.index, term: snapshot.term } },
      ...(snapshot === null ? [] : [{ event: 'state-restore', index: snapshot.index, stateHash: snapshot.stateHash } as const]),
    ];
  };
  const boots = new Map<NodeId, number>();
  const events = raftEvents(items).flatMap((event) => {
    const { node, boot, seq, at } = event;
    if (event.event === 'boot') boots.set(node, boot);
    // A wrapper sees nothing of what a store does while it is opened.
    return boots.get(node) === boot ? ofEvent(event).map((body) => ({ node, boot, seq, at, ...body }) as TraceEvent) : [];
  });
  return renumbered(events);
}

interface NodeState {
  readonly boot: number;
  epoch: number;
  leads: boolean;
  committed: number;
  state: { index: number; hash: string } | undefined;
  entries: EntryFact[];
  /** A node that has written an event since the last poll is neither down nor paused. */
  isActive: boolean;
}

/** The answers to a poll at every interval, and the logs at the end. The events must be in order of time. */
export function statuses(items: readonly TraceItem[], intervalMs: number): NodeObservation[] {
  const nodes = new Map<NodeId, NodeState>();
  const observations: NodeObservation[] = [];
  let atMs = 0;
  for (const event of raftEvents(items)) {
    if (event.at > atMs) {
      for (const [node, known] of nodes) {
        const { boot, epoch, leads, committed, state, isActive } = known;
        const status = { epoch, leads, progress: { committed }, atomic: true, ...(state && { state }) };
        if (isActive) observations.push({ node, atMs, polled: { askedAtMs: atMs, boot }, ...status });
        known.isActive = false;
      }
      atMs = (Math.floor(event.at / intervalMs) + 1) * intervalMs;
    }
    if (event.event === 'boot') {
      const entries = buildEntryFacts(event.lastIndex - event.terms.length + 1, event);
      nodes.set(event.node, { boot: event.boot, epoch: 0, leads: false, committed: 0, state: undefined, entries, isActive: true });
    }
    const known = nodes.get(event.node);
    if (known?.boot === event.boot) follow(known, event);
  }
  const logs = [...nodes].map(([node, { entries, committed }]) => ({ node, atMs, log: { entries, committed } satisfies NodeLog }));
  return [...observations, ...logs];
}

function follow(known: NodeState, event: RaftTraceEvent): void {
  known.isActive = true;
  if (event.event === 'persist' || event.event === 'send') return;
  if (event.term !== known.epoch) known.leads = false;
  known.epoch = event.term;
  if (event.event === 'role') known.leads = event.role === 'leader';
  if (event.event === 'commit' || event.event === 'install') known.committed = event.index;
  if ((event.event === 'apply' || event.event === 'install') && event.stateHash !== null)
    known.state = { index: event.index, hash: event.stateHash };
  if (event.event === 'append') known.entries.push(...buildEntryFacts(event.firstIndex, event));
  if (event.event === 'truncate') known.entries = known.entries.filter(({ index }) => index < event.fromIndex);
  if (event.event !== 'install' && event.event !== 'compact') return;
  const continues = known.entries.some(({ index, digest }) => index === event.index && digest === event.hash);
  known.entries = continues ? known.entries.filter(({ index }) => index > event.index) : [];
}

function raftEvents(items: readonly TraceItem[]): RaftTraceEvent[] {
  return items.flatMap((item) => {
    const event = item.kind === 'event' ? readEvent(item.event) : 'unknown';
    return typeof event === 'string' ? [] : [event];
  });
}

function renumbered(events: readonly TraceEvent[]): TraceItem[] {
  const counts = new Map<string, number>();
  return events.map((event) => {
    const key = `${event.node} ${event.boot}`;
    const seq = (counts.get(key) ?? 0) + 1;
    counts.set(key, seq);
    return { kind: 'event', event: { ...event, seq } };
  });
}
