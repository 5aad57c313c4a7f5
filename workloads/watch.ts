/**
 * Writers and watchers of one stream of changes. The workload remembers each watcher's position, so every `watch` says where it begins and
 * can be checked by itself. docs/guides/eventual.md describes the operations.
 */
import { type Draw, isJsonObject, type Json, type Plan, type WatchRequest, type Workload } from '../src/core/index.ts';
import { renameInFields, renameInSteps } from './rename-keys.ts';

/** What a client remembers: the first revision that it has not seen, and whether it has missed changes and needs a snapshot. */
type Watcher = { readonly from: number; readonly isCompacted?: true };

/** How often a watcher that is not steady opens a new stream. */
const REOPEN_SHARE = 0.25;
/** How far before the newest revision a new stream or a compaction may lie. */
const REVISIONS_BACK_MAX = 30;
/** A final watch gives up after this many answers in a row that got no further. The run is then inconclusive. */
const IDLE_ANSWERS_MAX = 100;

export const watch: Workload = {
  name: 'watch',
  description: 'Watchers get every change once and in order, also after a reconnect or a compaction.',
  about: {
    property:
      'A `put` or `delete` that changes a key answers with its revision. Up to half of the clients follow one stream for as long as that lasts. The others also write, compact, and open new streams. A watcher whose revision was compacted resumes from a `list`. In the end every watcher catches up. See [the operations](../guides/eventual.md#watches).',
    broken:
      'An event that is missing, repeated, out of order or never written; two changes at one revision; a revision that decreases; a wrong snapshot; history that is gone without a compaction.',
    cannotSee:
      'Several changes in one revision, filters, and progress notifications. A watcher that never catches up makes the run inconclusive, because events may be late.',
    from: "etcd's API guarantees for watches, and its robustness tests.",
  },
  checkers: ['watch', 'statistics', 'performance'],
  ...forRun(),
  forRun,
  finalReadOf: (memory) => ({ f: 'watch', value: { from: watcherOf(memory).from } }),
  finalReads: () => [{ f: 'watch', value: { from: 1, reopen: true } }],
};

function forRun(plan?: Plan): Pick<Workload, 'operations' | 'key' | 'next' | 'remember'> {
  const steadyCount = plan === undefined ? 0 : Math.min(plan.system.nodes.length, Math.floor(plan.load.concurrency / 2));
  /** The highest revisions that a write and a compaction of any client were acknowledged with. */
  let newest = 0;
  let compacted = 0;
  /** The highest revision of a change that any client has seen. Its write may have an unknown outcome. */
  let seen = 0;
  const see = (answer: Json): void => {
    const entries = isJsonObject(answer) && Array.isArray(answer['entries']) ? answer['entries'] : [];
    for (const change of [...eventsIn(answer), ...entries]) if (Array.isArray(change) && Number(change[0]) > seen) seen = Number(change[0]);
  };
  const recent = (draw: Draw): number => Math.max(1, newest - draw.integer(0, REVISIONS_BACK_MAX));
  const write = { answers: true, observed: () => [] } as const;
  const readOfAll = {
    keyless: true,
    readOnly: true,
    coversAllKeys: true,
    renameKeys: renameInFields(['events', 'entries'], renameInSteps),
  } as const;
  const operations: Workload['operations'] = {
    put: { weight: 45, ...write, value: ({ unique }) => unique },
    delete: { weight: 20, ...write },
    watch: {
      weight: 31,
      ...readOfAll,
      value({ client, memory, draw }): WatchRequest {
        const { from } = watcherOf(memory);
        if (client < steadyCount || draw.unit() >= REOPEN_SHARE) return { from };
        const atCompaction = compacted > 1 ? [compacted, compacted - 1] : [];
        return { from: draw.item([from, recent(draw), newest + 1, ...atCompaction]), reopen: true };
      },
      observed: (_, answer) => eventsIn(answer),
      again(value, answer): WatchRequest | undefined {
        const asked = value as WatchRequest;
        const { from } = after(asked, answer);
        see(answer);
        const idle = from > asked.from ? 0 : (asked.idle ?? 0) + 1;
        return idle > (from > Math.max(newest, seen) ? 0 : IDLE_ANSWERS_MAX) ? undefined : { from, idle };
      },
    },
    list: { weight: 2, ...readOfAll, observed: () => [] },
    compact: { weight: 2, keyless: true, coversAllKeys: true, value: ({ draw }) => draw.item([Math.max(1, newest), recent(draw)]) },
  };
  const own = Object.fromEntries(Object.entries(operations).map(([f, { weight }]) => [f, weight]));
  const mix = plan === undefined || Object.keys(plan.workload.mix).length === 0 ? own : plan.workload.mix;
  return {
    operations,
    key: ({ draw }) => `k${draw.integer(1, plan?.workload.keyCount ?? 5) - 1}`,
    next({ client, memory, draw }) {
      if (watcherOf(memory).isCompacted && (mix['list'] ?? 0) > 0) return 'list';
      // The probes of the harness have no memory, and need a write from any client.
      return client < steadyCount && memory !== undefined ? 'watch' : draw.weighted(mix);
    },
    remember(memory, { f, value }, completion): Watcher {
      if (completion.type !== 'ok') return watcherOf(memory);
      const answer = completion.value;
      see(answer);
      if (f === 'watch') return after(value as WatchRequest, answer);
      if (f === 'list' && isJsonObject(answer) && typeof answer['revision'] === 'number') return { from: answer['revision'] + 1 };
      if (f === 'compact') compacted = Math.max(compacted, Number(value));
      else if (typeof answer === 'number') newest = Math.max(newest, answer);
      return watcherOf(memory);
    },
  };
}

function watcherOf(memory: Json | undefined): Watcher {
  return (memory as Watcher | undefined) ?? { from: 1 };
}

/** The watcher after this answer. The checker reports malformed answers. */
function after({ from }: WatchRequest, answer: Json): Watcher {
  const compacted = isJsonObject(answer) ? answer['compacted'] : undefined;
  if (typeof compacted === 'number') return { from: compacted, isCompacted: true };
  const revisions = eventsIn(answer).map((event) => (Array.isArray(event) ? Number(event[0]) : 0));
  return { from: revisions.reduce((next, revision) => (revision >= next ? revision + 1 : next), from) };
}

function eventsIn(answer: Json): readonly Json[] {
  return isJsonObject(answer) && Array.isArray(answer['events']) ? answer['events'] : [];
}
