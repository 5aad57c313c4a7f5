import {
  type About,
  boundFindings,
  type Checker,
  type CheckerResult,
  type CheckerRule,
  type Finding,
  type HistoryEvent,
  isClientEvent,
  isJsonObject,
  type NodeId,
  referTo,
  type TraceEvent,
  type TraceReader,
  type TraceReference,
  traceSession,
} from '../../src/core/index.ts';

const about: About = {
  property:
    'An epoch has one leader, as the nodes report it and as clients hear it. At most one node leads at a time: a new leader begins only when the last one has stepped down, or never acts again.',
  broken:
    'Two nodes that lead in one epoch, which no later message can sort out. Two nodes that lead at the same time in different epochs: the finding says for how long. It is transient if it ends within 5 s, otherwise lasting.',
  cannotSee:
    'Whether all agree on the right leader, which is left to `converged`. An overlap in which the old leader traces no `send`. The traces must have comparable times, as on one machine.',
  from: 'Garcia-Molina, "Elections in a distributed computing system" (1982); Stoller, "Leader election in distributed systems with crash failures" (1997).',
};

const rules = {
  'one-per-epoch': {
    holds: 'An epoch has at most one leader.',
    anomaly: 'split brain',
    title: 'two nodes led in the same epoch',
    why: 'Nobody can tell which of the two is outdated.',
    rank: 1,
  },
  'two-leaders': {
    holds: 'A node leads only while no other node does.',
    anomaly: 'split brain',
    title: 'two nodes led at the same time',
    why: 'Each of them decides without the other.',
    rank: 2,
  },
} satisfies Record<string, CheckerRule>;

/** Two leaders are lasting, and not transient, if they lead for longer than this. */
const LASTING_MS = 5000;
/** More findings of one rule are counted, but not listed. */
const FINDINGS_MAX = 10;

/**
 * The trace events that it reads: `lead` and `step-down`, of which `lead` has the `epoch`. A leader that was killed led until the last event
 * of its trace. In the history it reads answers of the form `{ leader, epoch }`.
 */
export const leaderElection: Checker = {
  name: 'leader-election',
  description: 'One node leads at a time, and an epoch has one leader.',
  about,
  rules,
  words: ['lead', 'step-down'],
  open: (context) => traceSession(context, new LeaderElectionSession()),
};

/** The time in which one node led. */
interface Leadership {
  readonly lead: TraceEvent;
  /** The time of its last event so far. */
  endedAt: number;
  /** The times at which the leader sent messages. */
  readonly sentAt: number[];
  /** The messages that the leader got. */
  readonly heard: { readonly from: NodeId; readonly at: number }[];
}

/** Who led in an epoch, and where that was first seen: in the answer to a client, or in the trace of the leader. */
interface Claim {
  readonly leader: string;
  readonly events: readonly number[];
  readonly trace: readonly TraceReference[];
}

class LeaderElectionSession implements TraceReader {
  readonly #leaderships: Leadership[] = [];
  /** By node: its leadership that has not ended. */
  readonly #current = new Map<NodeId, Leadership>();
  readonly #epochs = new Map<number, Claim>();
  readonly #findings: Finding[] = [];
  #malformed: string | undefined;

  history(event: HistoryEvent): void {
    if (!isClientEvent(event) || event.type !== 'ok' || !isJsonObject(event.value)) return;
    const { leader, epoch } = event.value;
    if (typeof leader === 'string' && typeof epoch === 'number') this.#claim(epoch, { leader, events: [event.index], trace: [] });
  }

  event(event: TraceEvent): void {
    const { node, boot, at } = event;
    const current = this.#current.get(node);
    if (current !== undefined && current.lead.boot === boot) {
      current.endedAt = at;
      if (event.event === 'send') current.sentAt.push(at);
      if (event.event === 'receive') current.heard.push({ from: String(event['from']), at });
      if (event.event === 'step-down') this.#current.delete(node);
    }
    if (event.event !== 'lead') return;
    if (Number.isNaN(Number(event['epoch'] ?? Number.NaN))) {
      this.#malformed ??= `a \`lead\` event of ${node} has no number in \`epoch\``;
      return;
    }
    const added: Leadership = { lead: event, endedAt: at, sentAt: [], heard: [] };
    this.#leaderships.push(added);
    this.#current.set(node, added);
    this.#claim(Number(event['epoch']), { leader: node, events: [], trace: [referTo(event)] });
  }

  finish(blindSpot: string | undefined): CheckerResult {
    const reason = blindSpot ?? this.#malformed ?? (this.#leaderships.length === 0 ? 'no trace has a `lead` event' : undefined);
    if (reason !== undefined && this.#findings.length === 0) return { verdict: 'unknown', reason, findings: [] };
    const overlaps = (reason === undefined ? this.#findOverlaps() : []).sort((a, b) => b.evidence.forMs - a.evidence.forMs);
    const lasting = overlaps.filter(({ evidence }) => evidence.lasts).length;
    const count = this.#leaderships.length;
    return {
      verdict: this.#findings.length + overlaps.length === 0 ? 'valid' : 'invalid',
      ...(reason !== undefined && { undecided: reason }),
      ...(overlaps.length === 0
        ? {}
        : { reason: `two nodes led at the same time (transient: ${overlaps.length - lasting}, lasting: ${lasting})` }),
      findings: [...boundFindings(this.#findings, FINDINGS_MAX, ({ rule }) => rule), ...overlaps.slice(0, FINDINGS_MAX)],
      counts: { 'one-per-epoch': this.#epochs.size, 'two-leaders': count, transient: overlaps.length - lasting, lasting },
    };
  }

  #claim(epoch: number, claim: Claim): void {
    const known = this.#epochs.get(epoch);
    if (known === undefined) this.#epochs.set(epoch, claim);
    if (known === undefined || known.leader === claim.leader) return;
    const title = `${known.leader} and ${claim.leader} both led in epoch ${epoch}`;
    this.#findings.push({
      rule: 'one-per-epoch',
      title,
      message: `${title}.`,
      events: [...known.events, ...claim.events],
      trace: [...known.trace, ...claim.trace],
    });
  }

  #findOverlaps(): Overlap[] {
    const inOrder = this.#leaderships.toSorted((a, b) => a.lead.at - b.lead.at);
    return inOrder.flatMap((later, i) =>
      inOrder.slice(0, i).flatMap((earlier) => {
        // A node that is paused leads nobody. It leads again with the next message that it sends.
        const fromMs = earlier.sentAt.find((at) => at > later.lead.at);
        const forMs = Math.min(earlier.endedAt, later.endedAt) - (fromMs ?? Number.POSITIVE_INFINITY);
        if (earlier.lead.node === later.lead.node || forMs <= 0) return [];
        // The earlier leader should have given way once it knew of the later one, which should not have begun before.
        const told = earlier.heard.find(({ from, at }) => from === later.lead.node && at > later.lead.at);
        const goesOn = told !== undefined && earlier.sentAt.some((at) => at > told.at);
        const isOutdated = Number(later.lead['epoch']) < Number(earlier.lead['epoch']);
        const { node } = (goesOn && !isOutdated ? earlier : later).lead;
        const mistake = isOutdated
          ? `${node} began to lead in an epoch that was over`
          : goesOn
            ? `${node} went on although it had heard from the new leader`
            : `${node} did not wait until ${earlier.lead.node} had given way`;
        const finding = findingOf(earlier.lead, later.lead, forMs);
        return [{ ...finding, message: `${finding.message} ${mistake}.`, node }];
      }),
    );
  }
}

type Overlap = Finding & { readonly evidence: { readonly forMs: number; readonly lasts: boolean } };

function findingOf(earlier: TraceEvent, later: TraceEvent, forMs: number): Overlap {
  const lasts = forMs > LASTING_MS;
  const title = `${earlier.node} and ${later.node} led at the same time`;
  return {
    rule: 'two-leaders',
    title,
    message: `${title} for at least ${(forMs / 1000).toFixed(3)} s (${lasts ? 'lasting' : 'transient'}): ${later.node} began epoch ${later['epoch']} while ${earlier.node} still led in epoch ${earlier['epoch']}.`,
    trace: [earlier, later].map(referTo),
    evidence: { forMs: Math.round(forMs), lasts },
  };
}
