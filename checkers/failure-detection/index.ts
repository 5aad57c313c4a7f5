import {
  type About,
  boundFindings,
  type Checker,
  type CheckerResult,
  type CheckerRule,
  type Finding,
  getOrInsert,
  type HistoryEvent,
  isClientEvent,
  type Ms,
  type NodeId,
  numberIn,
  referTo,
  type TraceEvent,
  type TraceReader,
  traceSession,
  withSkippedRules,
} from '../../src/core/index.ts';

const about: About = {
  property:
    'Completeness: every node that runs notices each crash that lasts long enough. Accuracy: it trusts a suspected node again after an exchange of messages with it. Everything else is measured: how soon crashes were noticed, and how many suspicions were mistakes, and for how long.',
  broken: 'A dead node that somebody still counts on, or a live node that is shut out for ever.',
  cannotSee:
    'Whether a mistake was avoidable: a paused node looks like a dead one. The traces must have comparable times, as on one machine. An unnoticed crash counts only if the node is down for half as long again as its watchers need.',
  from: 'Chandra and Toueg, "Unreliable failure detectors for reliable distributed systems" (1996); Chen, Toueg and Aguilera, "On the quality of service of failure detectors" (2002), for the figures.',
};

const rules = {
  'crash-unnoticed': {
    holds: 'A node suspects every other node that is down for long enough.',
    title: 'a node did not notice a crash',
    isLiveness: true,
    why: 'It goes on waiting for the dead node.',
    rank: 1,
  },
  'suspicion-stays': {
    holds: 'A node trusts another one again after both have heard from each other.',
    title: 'a node still suspected another one that answered it',
    why: 'A healthy node is shut out.',
    rank: 2,
  },
  'outdated-suspicion': {
    holds: 'A node is not suspected for an incarnation before the last one that the other has heard of.',
    title: 'a node was suspected for something that it had already contradicted',
    why: 'One message that comes late is enough to shut out a healthy node.',
    rank: 3,
  },
} satisfies Record<string, CheckerRule>;

type Rule = keyof typeof rules;

/** More findings of one rule are counted, but not listed. */
const FINDINGS_MAX = 10;
/** Clocks that run too slowly, and timers that fire late, may make a watcher need this many times as long as it says. */
const TIMEOUT_FACTOR = 1.5;

/**
 * The trace events that it reads: `watch` with the time `noticesWithinMs` in which the node notices a crash; `suspect` and `alive` with the
 * node (`of`) and its `incarnation`.
 */
export const failureDetection: Checker = {
  name: 'failure-detection',
  description: 'Nodes notice crashes, and trust live nodes again. Measures how soon, and how often they are wrong.',
  about,
  rules,
  words: ['watch', 'suspect', 'alive'],
  open: (context) => traceSession(context, new FailureDetectionSession()),
};

interface Span {
  readonly fromMs: Ms;
  toMs: Ms;
}

interface Suspicion extends Span {
  readonly of: NodeId;
  /** The last event that gave a reason for it. */
  event: TraceEvent;
  /** The number of the event that ended it. */
  endSeq: number;
}

interface Receipt {
  readonly event: TraceEvent;
  readonly from: NodeId;
  readonly fromBoot: number;
  readonly fromSeq: number;
}

/** One boot of a node, from its first to its last event. */
interface Boot extends Span {
  readonly node: NodeId;
  readonly boot: number;
  /** Its last event so far. */
  last?: TraceEvent;
  noticesWithinMs: Ms;
  /** When it did nothing for so long that it was paused, or starved. */
  readonly pauses: Span[];
  readonly suspicions: Suspicion[];
  /** By node: the event with its latest incarnation. */
  readonly latest: Map<NodeId, TraceEvent>;
  readonly receipts: Receipt[];
  /** By number of the `send` event. */
  readonly sentAt: Map<number, Ms>;
}

interface Crash {
  readonly down: Boot;
  readonly watcher: Boot;
  /** How soon the watcher suspected the dead node. Undefined if it never did. */
  readonly afterMs: Ms | undefined;
}

class FailureDetectionSession implements TraceReader {
  readonly #boots = new Map<string, Boot>();
  readonly #faults = new Map<string, Span>();
  readonly #findings: Finding[] = [];
  #endMs = 0;

  history(event: HistoryEvent): void {
    if (isClientEvent(event)) return;
    const id = String((event.value as { readonly id?: string } | null)?.id);
    const atMs = event.time / 1e6;
    if (event.f === 'fault-begin') this.#faults.set(id, { fromMs: atMs, toMs: Number.POSITIVE_INFINITY });
    const fault = event.f === 'fault-end' ? this.#faults.get(id) : undefined;
    if (fault !== undefined) fault.toMs = atMs;
  }

  event(event: TraceEvent): void {
    const boot = this.#bootOf(event);
    if (event.at - boot.toMs > boot.noticesWithinMs / 4) boot.pauses.push({ fromMs: boot.toMs, toMs: event.at });
    boot.toMs = event.at;
    boot.last = event;
    this.#endMs = Math.max(this.#endMs, event.at);
    const { from, fromBoot, fromSeq, noticesWithinMs } = event;
    if (event.event === 'watch') boot.noticesWithinMs = Number(noticesWithinMs);
    else if (event.event === 'send') boot.sentAt.set(event.seq, event.at);
    else if (event.event === 'receive')
      boot.receipts.push({ event, from: String(from), fromBoot: Number(fromBoot), fromSeq: Number(fromSeq) });
    else if (event.event === 'suspect' || event.event === 'alive') this.#judged(boot, event);
  }

  finish(reason: string | undefined): CheckerResult {
    if (reason !== undefined && this.#findings.length === 0) return { verdict: 'unknown', reason, findings: [] };
    const boots = [...this.#boots.values()];
    const suspicions = boots.flatMap((watcher) => watcher.suspicions.map((suspicion) => ({ watcher, suspicion })));
    const crashes = this.#crashesIn(boots);
    const noticed = crashes.flatMap(({ afterMs }) => afterMs ?? []).sort((a, b) => a - b);
    const mistakes = suspicions.filter(({ suspicion: { of, fromMs } }) =>
      boots.some((boot) => boot.node === of && boot.fromMs <= fromMs && fromMs < boot.toMs),
    );
    const unprovoked = mistakes.filter(({ watcher, suspicion }) => !this.#wasDisturbed(suspicion.fromMs, watcher.noticesWithinMs));
    const findings: Finding[] = [
      ...crashes.flatMap(({ afterMs, down, watcher }) => (afterMs === undefined ? [unnoticed(down, watcher)] : [])).slice(0, FINDINGS_MAX),
      ...suspicions.flatMap(({ watcher, suspicion }) => this.#provenWrong(watcher, suspicion)).slice(0, FINDINGS_MAX),
      ...boundFindings(this.#findings, FINDINGS_MAX, ({ rule }) => rule),
    ];
    const hasWatcher = boots.some(({ noticesWithinMs }) => Number.isFinite(noticesWithinMs));
    const isIdle = !hasWatcher && suspicions.length === 0;
    const undecided = reason ?? (isIdle ? 'no trace has a `watch` event with `noticesWithinMs`' : undefined);
    if (undecided !== undefined && findings.length === 0) return { verdict: 'unknown', reason: undecided, findings };
    const withIncarnation = suspicions.filter(({ suspicion }) => numberIn(suspicion.event, 'incarnation') !== undefined);
    const needs: Record<string, string> = {};
    if (!hasWatcher) needs['crash-unnoticed'] = 'a `watch` event with `noticesWithinMs`';
    if (suspicions.length > 0 && withIncarnation.length === 0)
      needs['outdated-suspicion'] = 'a number in `incarnation` of `suspect` events';
    const result: CheckerResult = {
      verdict: findings.length === 0 ? 'valid' : 'invalid',
      ...(undecided !== undefined && { undecided }),
      findings,
      counts: {
        'crash-unnoticed': hasWatcher ? crashes.length : 0,
        'suspicion-stays': suspicions.length,
        'outdated-suspicion': withIncarnation.length,
        noticedMedianMs: Math.round(noticed[noticed.length >> 1] ?? 0),
        noticedSlowestMs: Math.round(noticed.at(-1) ?? 0),
        mistakes: mistakes.length,
        mistakesWithoutFault: unprovoked.length,
        mistakenMs: Math.round(mistakes.reduce((sum, { suspicion: { fromMs, toMs } }) => sum + Math.min(toMs, this.#endMs) - fromMs, 0)),
      },
    };
    return withSkippedRules(result, needs);
  }

  #bootOf({ node, boot, at }: TraceEvent): Boot {
    return getOrInsert(this.#boots, `${node}/${boot}`, () => {
      const empty = { pauses: [], suspicions: [], latest: new Map(), receipts: [], sentAt: new Map() };
      return { node, boot, fromMs: at, toMs: at, noticesWithinMs: Number.POSITIVE_INFINITY, ...empty };
    });
  }

  #judged(boot: Boot, event: TraceEvent): void {
    const of = String(event['of']);
    const open = boot.suspicions.findLast((suspicion) => suspicion.of === of && suspicion.endSeq === Number.POSITIVE_INFINITY);
    if (event.event === 'alive' && open !== undefined) Object.assign(open, { toMs: event.at, endSeq: event.seq });
    if (event.event === 'suspect' && open !== undefined) open.event = event;
    else if (event.event === 'suspect')
      boot.suspicions.push({ of, event, fromMs: event.at, toMs: Number.POSITIVE_INFINITY, endSeq: Number.POSITIVE_INFINITY });
    const incarnation = numberIn(event, 'incarnation');
    if (incarnation === undefined) return;
    const latest = boot.latest.get(of);
    const isOutdated = latest !== undefined && incarnation < Number(latest['incarnation']);
    if (!isOutdated) boot.latest.set(of, event);
    else if (event.event === 'suspect')
      this.#findings.push(
        detectorFinding(
          'outdated-suspicion',
          `${boot.node} suspected ${of} for incarnation ${event['incarnation']}, though it knew incarnation ${latest['incarnation']}`,
          [latest, event],
          ` ${of} had contradicted the suspicion, or restarted, and has a higher incarnation since.`,
        ),
      );
  }

  /** Each crash with each node that had the time to notice it. */
  #crashesIn(boots: readonly Boot[]): Crash[] {
    const lastArrival = this.#arrivals(boots);
    return boots.flatMap((down) => {
      const backMs = boots.find(({ node, boot }) => node === down.node && boot === down.boot + 1)?.fromMs ?? this.#endMs;
      // What the dead node sent may still be on its way, to the watcher itself or to one that passes it on.
      const quietMs = lastArrival(lastArrival(down.toMs));
      return boots.flatMap((watcher): Crash[] => {
        if (watcher.node === down.node) return [];
        const noticed = watcher.suspicions.find(({ of, fromMs, toMs }) => of === down.node && toMs > down.toMs && fromMs < backMs);
        if (noticed !== undefined) return [{ down, watcher, afterMs: Math.max(0, noticed.fromMs - down.toMs) }];
        const window = { fromMs: Math.max(quietMs, watcher.fromMs), toMs: Math.min(backMs, watcher.toMs) };
        const awakeMs = window.toMs - window.fromMs - watcher.pauses.reduce((sum, pause) => sum + overlapMs(pause, window), 0);
        return awakeMs > TIMEOUT_FACTOR * watcher.noticesWithinMs ? [{ down, watcher, afterMs: undefined }] : [];
      });
    });
  }

  /** When the last message arrived that was sent by then; the given time if none was on its way. */
  #arrivals(boots: readonly Boot[]): (sentByMs: Ms) => Ms {
    const journeys = boots.flatMap(({ receipts }) =>
      receipts.map(({ event, from, fromBoot, fromSeq }) => ({
        sentMs: this.#boots.get(`${from}/${fromBoot}`)?.sentAt.get(fromSeq) ?? event.at,
        arrivedMs: event.at,
      })),
    );
    return (sentByMs) =>
      journeys.reduce((last, { sentMs, arrivedMs }) => (sentMs <= sentByMs && arrivedMs > last ? arrivedMs : last), sentByMs);
  }

  /**
   * A suspicion is wrong for certain if the suspected node heard from the watcher after it began, then sent it a message, and that changed
   * nothing by the time of the next message.
   */
  #provenWrong(watcher: Boot, { of, event: begin, endSeq }: Suspicion): Finding[] {
    const heardAt = (boot: number): number | undefined =>
      this.#boots
        .get(`${of}/${boot}`)
        ?.receipts.find(({ from, fromBoot, fromSeq }) => from === watcher.node && fromBoot === watcher.boot && fromSeq > begin.seq)?.event
        .seq;
    const heard = new Map<number, number | undefined>();
    const index = watcher.receipts.findIndex(({ event, from, fromBoot, fromSeq }) => {
      if (event.seq < begin.seq || from !== of) return false;
      if (!heard.has(fromBoot)) heard.set(fromBoot, heardAt(fromBoot));
      return fromSeq > (heard.get(fromBoot) ?? Number.POSITIVE_INFINITY);
    });
    const answer = index < 0 ? undefined : watcher.receipts[index]?.event;
    const next = watcher.receipts[index + 1]?.event;
    if (answer === undefined || next === undefined || next.seq > endSeq) return [];
    const after = ((answer.at - begin.at) / 1000).toFixed(3);
    const title = `${watcher.node} still suspected ${of} after an answer from it`;
    const message = `${title}, which came ${after} s after the suspicion began.`;
    return [{ ...detectorFinding('suspicion-stays', title, [begin, answer]), message }];
  }

  /** Was a fault active shortly before? */
  #wasDisturbed(atMs: Ms, withinMs: Ms): boolean {
    return [...this.#faults.values()].some(({ fromMs, toMs }) => fromMs <= atMs && toMs > atMs - withinMs);
  }
}

function unnoticed(down: Boot, watcher: Boot): Finding {
  const title = `${watcher.node} did not notice that ${down.node} had crashed`;
  return {
    rule: 'crash-unnoticed',
    title,
    message: `${title} at ${(down.toMs / 1000).toFixed(3)} s. It promises to notice a crash within ${Math.round(watcher.noticesWithinMs)} ms.`,
    node: watcher.node,
    trace: down.last === undefined ? [] : [referTo(down.last)],
  };
}

function detectorFinding(rule: Rule, title: string, events: readonly TraceEvent[], further = ''): Finding {
  return { rule, title, message: `${title}.${further}`, trace: events.map(referTo) };
}

function overlapMs(a: Span, b: Span): Ms {
  return Math.max(0, Math.min(a.toMs, b.toMs) - Math.max(a.fromMs, b.fromMs));
}
