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
  type JsonObject,
  type NodeId,
  numberIn,
  referTo,
  type TraceEvent,
  type TraceReader,
  type TraceReference,
  traceSession,
  withSkippedRules,
} from '../../src/core/index.ts';

const about: About = {
  property:
    'An epoch has one leader, as the nodes report it and as clients hear it. At most one node leads at a time: a new leader begins only when the last one has stepped down, or never acts again.',
  broken:
    'Two nodes that lead in one epoch, which no later message can sort out. Two nodes that lead at the same time in different epochs: the finding says for how long. It is transient if it ends within 5 s, otherwise lasting.',
  cannotSee:
    'Whether all agree on the right leader, which is left to `converged`. An overlap in which the old leader traces no `send`, unless it has no epoch and never steps down. The traces must have comparable times, as on one machine.',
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
 * The trace events that it reads: `lead` and `step-down`, of which `lead` may have an `epoch`. A leader that was killed led until the last event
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
  readonly epoch: number | undefined;
  /** The time of its last event so far. */
  endedAt: number;
  hasSteppedDown: boolean;
  /** The time of the first event of the node's next boot. */
  restartedAt?: number;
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

/** The time in which a fault may have stopped these nodes. */
interface FaultSpan {
  readonly targets: readonly unknown[];
  readonly fromMs: number;
  toMs: number;
}

class LeaderElectionSession implements TraceReader {
  readonly #leaderships: Leadership[] = [];
  /** By node: its leadership that has not ended. */
  readonly #current = new Map<NodeId, Leadership>();
  readonly #epochs = new Map<number, Claim>();
  readonly #findings: Finding[] = [];
  readonly #faults = new Map<unknown, FaultSpan>();
  /** When the run began to stop its nodes. */
  #stoppedAt: number | undefined;

  history(event: HistoryEvent): void {
    if (!isJsonObject(event.value)) return;
    if (!isClientEvent(event)) {
      this.#noteNemesis(event.f, event.value, event.time / 1e6);
      return;
    }
    if (event.type !== 'ok') return;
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
      if (event.event === 'step-down') {
        current.hasSteppedDown = true;
        this.#current.delete(node);
      }
    } else if (current !== undefined) current.restartedAt ??= at;
    if (event.event !== 'lead') return;
    const epoch = numberIn(event, 'epoch');
    const added: Leadership = { lead: event, epoch, endedAt: at, hasSteppedDown: false, sentAt: [], heard: [] };
    this.#leaderships.push(added);
    this.#current.set(node, added);
    if (epoch !== undefined) this.#claim(epoch, { leader: node, events: [], trace: [referTo(event)] });
  }

  finish(blindSpot: string | undefined): CheckerResult {
    const count = this.#leaderships.length;
    const reason = blindSpot ?? (count + this.#epochs.size === 0 ? 'no trace has a `lead` event' : undefined);
    if (reason !== undefined && this.#findings.length === 0) return { verdict: 'unknown', reason, findings: [] };
    const overlaps = (reason === undefined ? this.#findOverlaps() : []).sort((a, b) => b.evidence.forMs - a.evidence.forMs);
    const lasting = overlaps.filter(({ evidence }) => evidence.lasts).length;
    const needs: Record<string, string> = {};
    if (this.#epochs.size === 0) needs['one-per-epoch'] = 'a number in `epoch` of `lead` events';
    if (count === 0) needs['two-leaders'] = '`lead` events';
    const result: CheckerResult = {
      verdict: this.#findings.length + overlaps.length === 0 ? 'valid' : 'invalid',
      ...(reason !== undefined && { undecided: reason }),
      ...(overlaps.length === 0
        ? {}
        : { reason: `two nodes led at the same time (transient: ${overlaps.length - lasting}, lasting: ${lasting})` }),
      findings: [...boundFindings(this.#findings, FINDINGS_MAX, ({ rule }) => rule), ...overlaps.slice(0, FINDINGS_MAX)],
      counts: { 'one-per-epoch': this.#epochs.size, 'two-leaders': count, transient: overlaps.length - lasting, lasting },
    };
    return withSkippedRules(result, needs);
  }

  #noteNemesis(f: string, { id, target, name }: JsonObject, atMs: number): void {
    if (f === 'phase' && name === 'stop') this.#stoppedAt = atMs;
    if (f === 'fault-begin') this.#faults.set(id, { targets: [target].flat(), fromMs: atMs, toMs: Number.POSITIVE_INFINITY });
    const ended = f === 'fault-end' ? this.#faults.get(id) : undefined;
    if (ended !== undefined) ended.toMs = atMs;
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
        const activeMs = Math.min(earlier.endedAt, later.endedAt) - (fromMs ?? Number.POSITIVE_INFINITY);
        const forMs = activeMs > 0 ? activeMs : this.#silentOverlapMs(earlier, later);
        if (earlier.lead.node === later.lead.node || forMs <= 0) return [];
        // The earlier leader should have given way once it knew of the later one, which should not have begun before.
        const told = earlier.heard.find(({ from, at }) => from === later.lead.node && at > later.lead.at);
        const goesOn = told !== undefined && earlier.sentAt.some((at) => at > told.at);
        const isOutdated = later.epoch !== undefined && earlier.epoch !== undefined && later.epoch < earlier.epoch;
        const { node } = (goesOn && !isOutdated ? earlier : later).lead;
        const mistake = isOutdated
          ? `${node} began to lead in an epoch that was over`
          : goesOn
            ? `${node} went on although it had heard from the new leader`
            : `${node} did not wait until ${earlier.lead.node} had given way`;
        const finding = twoLeadersFinding(earlier, later, forMs);
        return [{ ...finding, message: `${finding.message} ${mistake}.`, node }];
      }),
    );
  }

  /** Without epochs nothing outdates a leader. So one that never steps down leads as long as it runs, even if it sends nothing. */
  #silentOverlapMs(earlier: Leadership, later: Leadership): number {
    if (earlier.epoch !== undefined || later.epoch !== undefined || earlier.hasSteppedDown) return 0;
    const forMs = Math.min(this.#surelyLeadsUntil(earlier), this.#surelyLeadsUntil(later)) - later.lead.at;
    const { node, boot } = earlier.lead;
    // A node may announce one leadership several times.
    const givesWay = ({ lead, hasSteppedDown }: Leadership): boolean =>
      hasSteppedDown && lead.node === node && lead.boot === boot && lead.seq >= earlier.lead.seq;
    return forMs > 0 && !this.#leaderships.some(givesWay) ? forMs : 0;
  }

  #surelyLeadsUntil({ lead, endedAt, hasSteppedDown, restartedAt }: Leadership): number {
    if (hasSteppedDown) return endedAt;
    const faults = [...this.#faults.values()].filter(({ targets, toMs }) => targets.includes(lead.node) && toMs > lead.at);
    const injectedAt = faults.reduce((first, { fromMs }) => Math.min(first, fromMs), Number.POSITIVE_INFINITY);
    // Nothing says when a node has exited by itself.
    if (restartedAt !== undefined && injectedAt > restartedAt) return endedAt;
    return Math.min(injectedAt, this.#stoppedAt ?? endedAt);
  }
}

type Overlap = Finding & { readonly evidence: { readonly forMs: number; readonly lasts: boolean } };

function twoLeadersFinding(first: Leadership, second: Leadership, forMs: number): Overlap {
  const earlier = first.lead;
  const later = second.lead;
  const begun = second.epoch === undefined ? 'to lead' : `epoch ${second.epoch}`;
  const within = first.epoch === undefined ? '' : ` in epoch ${first.epoch}`;
  const lasts = forMs > LASTING_MS;
  const title = `${earlier.node} and ${later.node} led at the same time`;
  return {
    rule: 'two-leaders',
    title,
    message: `${title} for at least ${(forMs / 1000).toFixed(3)} s (${lasts ? 'lasting' : 'transient'}): ${later.node} began ${begun} while ${earlier.node} still led${within}.`,
    trace: [earlier, later].map(referTo),
    evidence: { forMs: Math.round(forMs), lasts },
  };
}
