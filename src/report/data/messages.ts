import {
  type AffectedLink,
  defaultSimulation,
  faultStepOf,
  getOrInsert,
  type JsonObject,
  type LinkRule,
  type LinkRuleKind,
  linkEffects,
  linkRuleOf,
  type NodeId,
  type Plan,
  roundMs,
  type TraceEvent,
  worldNamed,
} from '../../core/index.ts';
import {
  absent,
  boundFields,
  type FaultInterval,
  type MessageColumns,
  type MessageOutcome,
  messageColumnNames,
  messageOutcomeCodes,
  type NodeTimeline,
} from './report-data.ts';

/** At most this many messages are buffered. In a longer run only those around findings known before the trace is read are kept. */
const BUFFERED_MAX = 400_000;
const MESSAGES_MAX = 30_000;
/** Messages this long before and after each finding are kept; both times are halved until all messages fit. */
const WINDOW_BEFORE_MS = 1200;
const WINDOW_AFTER_MS = 600;
const WINDOWS_MAX = 24;
const fieldBounds = { chars: 60, items: 10, depth: 2 };
const envelope: readonly string[] = ['node', 'boot', 'seq', 'at', 'event', 'to', 'type', 'routed'];
const envelopeOfService: readonly string[] = ['node', 'boot', 'seq', 'at', 'event', 'type', 'service', 'isReply', 'tookMs'];
const SERVICES_MAX = 8;

/** One message as recorded in its sender's trace. */
interface SentMessage {
  readonly atMs: number;
  readonly from: NodeId;
  readonly to: NodeId;
  readonly type: string;
  readonly event: TraceEvent;
  /** Only for a message to or from a service, which no fault strikes. */
  readonly arrivedMs?: number;
}

/** What became of a message, and which fault explains it. */
interface MessageResult {
  readonly outcome: MessageOutcome;
  /** When the message first arrived or, if arrivals are not recorded, when its hold ended. */
  readonly untilMs?: number;
  /** Index of the fault that caused the outcome, or may have. */
  readonly fault?: number;
}

/** Collects the messages between nodes. Traces are read one node after the other, so sends and receipts are matched at the end. */
export class MessageCollector {
  #sent: SentMessage[] = [];
  readonly #receipts = new Receipts();
  readonly #nodes: ReadonlySet<NodeId>;
  readonly #windows: number[];
  readonly #services = new Set<string>();
  #omitted = 0;
  #isFull = false;

  readonly #epochName: string;

  /** `findingTimes`: times of findings that are already known; `around` adds more. `epochName`: the message field that holds the epoch. */
  constructor(nodes: readonly NodeId[], findingTimes: readonly number[], epochName: string) {
    this.#epochName = epochName;
    this.#nodes = new Set(nodes);
    this.#windows = findingTimes.slice(0, WINDOWS_MAX);
  }

  /** Keeps the messages around this time. */
  around(atMs: number): void {
    if (this.#windows.length < WINDOWS_MAX) this.#windows.push(atMs);
  }

  add(event: TraceEvent, atMs: number): void {
    this.#receipts.add(event, atMs);
    const message = this.#messageOf(event, atMs);
    if (message === undefined) return;
    if (this.#isFull && !this.#isWanted(atMs, 1)) {
      this.#omitted += 1;
      return;
    }
    this.#sent.push(message);
    if (this.#sent.length < BUFFERED_MAX) return;
    this.#isFull = true;
    this.#keep((each) => this.#isWanted(each.atMs, 1));
    if (this.#sent.length >= BUFFERED_MAX) this.#keep(() => false);
  }

  finish(plan: Plan, nodes: readonly NodeTimeline[], faults: readonly FaultInterval[], endMs: number): MessageColumns {
    for (let scale = 1; this.#sent.length > MESSAGES_MAX; scale /= 2) this.#keep(({ atMs }) => this.#isWanted(atMs, scale));
    this.#sent.sort((a, b) => a.atMs - b.atMs);
    const linkFaults = new LinkFaults(plan, nodes, faults);
    const received = this.#receipts.any ? new RecordedResults(this.#receipts, linkFaults, endMs) : undefined;
    const results = this.#sent.map(
      (message): MessageResult =>
        message.arrivedMs === undefined
          ? (received?.of(message) ?? resultByFaults(message, linkFaults))
          : { outcome: 'arrived', untilMs: message.arrivedMs },
    );
    const services = [...this.#services].sort();
    const ends = [...nodes.map(({ node }) => node), ...services];
    const exact = received !== undefined || (services.length > 0 && this.#sent.every(({ arrivedMs }) => arrivedMs !== undefined));
    return { ...columnsOf(this.#sent, results, ends, this.#epochName), services, exact, omitted: this.#omitted };
  }

  #messageOf(event: TraceEvent, atMs: number): SentMessage | undefined {
    const { node, to, service, tookMs } = event;
    if ((event.event !== 'send' && event.event !== 'service-message') || !this.#nodes.has(node)) return undefined;
    const type = typeof event['type'] === 'string' ? event['type'] : 'message';
    // With `routed: false`, it is a node's own event about a message that the router has traced too.
    if (event.event === 'send')
      return typeof to === 'string' && this.#nodes.has(to) && event['routed'] !== false ? { atMs, from: node, to, type, event } : undefined;
    if (typeof service !== 'string' || typeof tookMs !== 'number') return undefined;
    if (this.#services.size < SERVICES_MAX) this.#services.add(service);
    const ends = event['isReply'] === true ? { from: service, to: node } : { from: node, to: service };
    return this.#services.has(service) ? { atMs: atMs - tookMs, arrivedMs: atMs, ...ends, type, event } : undefined;
  }

  #isWanted(atMs: number, scale: number): boolean {
    return this.#windows.some((middle) => atMs >= middle - WINDOW_BEFORE_MS * scale && atMs <= middle + WINDOW_AFTER_MS * scale);
  }

  #keep(isKept: (message: SentMessage) => boolean): void {
    const kept = this.#sent.filter(isKept);
    this.#omitted += this.#sent.length - kept.length;
    this.#sent = kept;
  }
}

function columnsOf(
  sent: readonly SentMessage[],
  results: readonly MessageResult[],
  ends: readonly string[],
  epochName: string,
): Omit<MessageColumns, 'exact' | 'omitted' | 'services'> {
  const nodeIndexes = new Map(ends.map((name, i) => [name, i]));
  const columns = Object.fromEntries(messageColumnNames.map((name) => [name, [] as number[]])) as Record<
    (typeof messageColumnNames)[number],
    number[]
  >;
  const types = new Map<string, number>();
  const details = new Map<string, number>();
  for (const [i, { atMs, from, to, type, event }] of sent.entries()) {
    const result = results[i] ?? { outcome: 'sent' as const };
    columns.atUs.push(Math.max(0, Math.round(atMs * 1000)));
    columns.untilUs.push(result.untilMs === undefined ? absent : Math.max(0, Math.round(result.untilMs * 1000)));
    columns.from.push(nodeIndexes.get(from) ?? absent);
    columns.to.push(nodeIndexes.get(to) ?? absent);
    columns.type.push(indexIn(types, type));
    const epoch = event[epochName];
    columns.epoch.push(typeof epoch === 'number' ? epoch : absent);
    columns.fate.push(messageOutcomeCodes[result.outcome]);
    columns.fault.push(result.fault ?? absent);
    columns.detail.push(indexIn(details, detailOf(event, epochName)));
  }
  return { ...columns, count: sent.length, types: [...types.keys()], details: [...details.keys()] };
}

function detailOf(event: TraceEvent, epochName: string): string {
  const own = event.event === 'send' ? envelope : envelopeOfService;
  const fields = Object.fromEntries(
    Object.entries(event).filter(([name, value]) => !own.includes(name) && name !== epochName && value !== null),
  ) as JsonObject;
  return Object.entries(boundFields(fields, fieldBounds))
    .map(
      ([name, value]) =>
        `${name} ${typeof value === 'string' ? value : JSON.stringify(typeof value === 'number' ? roundMs(value) : value)}`,
    )
    .join(', ');
}

function indexIn(table: Map<string, number>, text: string): number {
  return getOrInsert(table, text, () => table.size);
}

/** Receipts are kept for this many events of each boot of a sender; whether later messages arrived is unknown. */
const EVENTS_PER_BOOT_MAX = 20_000_000;
const DOUBLES_MAX = 200_000;
const CHUNK_EVENTS = 4096;

/** When a message first arrived, and whether it arrived again. */
interface Receipt {
  readonly atMs: number;
  readonly isDoubled: boolean;
}

/**
 * The `receive` events that the runtime of the nodes recorded, each with the (boot, seq) of the sender's `send` event. Every receipt of a
 * run is kept, as one number, because traces are read one node after the other and a message may be held for long.
 */
class Receipts {
  readonly #times = new Map<string, Float64Array[]>();
  readonly #doubled = new Set<string>();
  readonly #last = new Map<NodeId, { boot: number; seq: number; atMs: number }>();
  readonly #incomplete = new Set<NodeId>();
  #count = 0;
  #isFull = false;

  /** Whether the runtime records arrivals at all: older runs and other systems do not. */
  get any(): boolean {
    return this.#count > 0;
  }

  /** Takes every event of every node; the events of one node must come in order. */
  add(event: TraceEvent, atMs: number): void {
    this.#follow(event, atMs);
    const { from, fromBoot, fromSeq } = event;
    if (event.event !== 'receive' || typeof from !== 'string' || typeof fromBoot !== 'number' || typeof fromSeq !== 'number') return;
    this.#count += 1;
    if (!(fromSeq >= 0 && fromSeq < EVENTS_PER_BOOT_MAX)) {
      this.#isFull = true;
      return;
    }
    const times = this.#chunk(from, fromBoot, fromSeq);
    const index = fromSeq % CHUNK_EVENTS;
    if (Number.isNaN(times[index] ?? Number.NaN)) times[index] = atMs;
    else if (this.#doubled.size < DOUBLES_MAX) this.#doubled.add(keyOf(from, fromBoot, fromSeq));
  }

  of({ node, boot, seq }: TraceEvent): Receipt | undefined {
    const atMs = this.#times.get(`${node}/${boot}`)?.[Math.floor(seq / CHUNK_EVENTS)]?.[seq % CHUNK_EVENTS] ?? Number.NaN;
    return Number.isNaN(atMs) ? undefined : { atMs, isDoubled: this.#doubled.has(keyOf(node, boot, seq)) };
  }

  /**
   * Time of the node's last trace event. Undefined if its trace has a gap or receipts were dropped: a missing receipt then proves nothing.
   */
  recordedUntilMs(node: NodeId): number | undefined {
    return this.#isFull || this.#incomplete.has(node) ? undefined : this.#last.get(node)?.atMs;
  }

  #follow({ node, boot, seq }: TraceEvent, atMs: number): void {
    const last = this.#last.get(node);
    if (last === undefined) {
      if (seq !== 1) this.#incomplete.add(node);
      this.#last.set(node, { boot, seq, atMs });
      return;
    }
    if (seq !== (boot === last.boot ? last.seq + 1 : 1)) this.#incomplete.add(node);
    last.boot = boot;
    last.seq = seq;
    last.atMs = Math.max(last.atMs, atMs);
  }

  #chunk(from: NodeId, boot: number, seq: number): Float64Array {
    const key = `${from}/${boot}`;
    const chunks = this.#times.get(key) ?? [];
    if (chunks.length === 0) this.#times.set(key, chunks);
    const index = Math.floor(seq / CHUNK_EVENTS);
    const chunk = chunks[index] ?? new Float64Array(CHUNK_EVENTS).fill(Number.NaN);
    chunks[index] = chunk;
    return chunk;
  }
}

function keyOf(node: NodeId, boot: number, seq: number): string {
  return `${node}/${boot}/${seq}`;
}

/** A message is lost if its receiver's trace goes on for this long after it without a receipt. */
const UNDER_WAY_MS = 1000;
/** Rules that may lose a message even if they do not certainly cut its link. */
const lossyRules: readonly LinkRuleKind[] = ['drop', 'corrupt', 'hold', 'reset'];

/** Finds the outcome of a message from recorded arrivals. Faults only explain what the record shows. */
class RecordedResults {
  readonly #receipts: Receipts;
  readonly #linkFaults: LinkFaults;
  readonly #endMs: number;

  constructor(receipts: Receipts, linkFaults: LinkFaults, endMs: number) {
    this.#receipts = receipts;
    this.#linkFaults = linkFaults;
    this.#endMs = endMs;
  }

  of(message: SentMessage): MessageResult {
    const { from, to, type, atMs, event } = message;
    const linkFaults = this.#linkFaults.of(from, to, type, atMs);
    const receipt = this.#receipts.of(event);
    return receipt === undefined ? this.#missing(message, linkFaults) : arrived(atMs, receipt, linkFaults);
  }

  #missing({ to, atMs }: SentMessage, linkFaults: readonly LinkFault[]): MessageResult {
    const ends = linkFaults.map(({ toMs, longerMs }) => toMs + longerMs);
    const arrivesBeforeMs = Math.max(this.#linkFaults.resumedMs(to, atMs), ...ends) + Math.max(UNDER_WAY_MS, this.#linkFaults.transitMs);
    const recordedUntilMs = this.#recordedUntilMs(to);
    if (recordedUntilMs === undefined || recordedUntilMs < arrivesBeforeMs) return { outcome: 'sent' };
    const cause =
      linkFaults.find((linkFault) => linkFault.effect === 'cut' && isSure(linkFault, atMs)) ??
      linkFaults.find(({ rule }) => lossyRules.includes(rule));
    return { outcome: 'lost', ...(cause === undefined ? {} : { fault: cause.fault }) };
  }

  /** Infinity for a node that is down for the rest of the run: its trace is complete. */
  #recordedUntilMs(node: string): number | undefined {
    const recordedMs = this.#receipts.recordedUntilMs(node);
    const downMs = this.#linkFaults.downForGoodMs(node, this.#endMs);
    return recordedMs !== undefined && downMs !== undefined && recordedMs <= downMs + EDGE_MS ? Number.POSITIVE_INFINITY : recordedMs;
  }
}

/** Outcome of a message if arrivals are not recorded, as far as faults on its link and the state of its receiver determine it. */
function resultByFaults({ from, to, atMs, type }: SentMessage, linkFaults: LinkFaults): MessageResult {
  let found: MessageResult | undefined;
  for (const linkFault of linkFaults.of(from, to, type, atMs)) {
    const { effect, fault, toMs } = linkFault;
    const sure = isSure(linkFault, atMs);
    if (effect === 'cut' && sure) return { outcome: 'lost', fault };
    if (effect === 'held' && sure) found = { outcome: 'held', fault, untilMs: toMs };
    else found ??= { outcome: sure && (effect === 'delayed' || effect === 'doubled') ? effect : 'maybe', fault };
  }
  const down = linkFaults.down(to, atMs);
  if (down === undefined) return found ?? { outcome: 'sent' };
  // A message still arrives if it is under way when the node is back, or if a fault keeps it for longer.
  return found === undefined && atMs + linkFaults.transitMs < down.toMs ? { outcome: 'lost' } : (found ?? { outcome: 'maybe' });
}

function arrived(sentMs: number, { atMs, isDoubled }: Receipt, linkFaults: readonly LinkFault[]): MessageResult {
  if (isDoubled) {
    const cause = linkFaults.find(({ rule }) => rule === 'duplicate');
    return { outcome: 'doubled', untilMs: atMs, ...(cause === undefined ? {} : { fault: cause.fault }) };
  }
  for (const linkFault of linkFaults) {
    if (!isSure(linkFault, sentMs)) continue;
    if (linkFault.effect === 'held' && atMs >= linkFault.toMs - EDGE_MS) return { outcome: 'held', untilMs: atMs, fault: linkFault.fault };
    if (linkFault.effect === 'delayed' && atMs - sentMs >= linkFault.leastMs)
      return { outcome: 'delayed', untilMs: atMs, fault: linkFault.fault };
  }
  return { outcome: 'arrived', untilMs: atMs };
}

/** This close to the begin or end of a fault, the record does not show whether a message passed before or after it. */
const EDGE_MS = 3;
/** The longest time that a message takes between real processes if no fault delays it. */
const LOCAL_TRANSIT_MS = 100;
/** In the simulation every latency is well below this many times the mean. */
const TRANSIT_MEANS = 5;

/** The effect of one fault on the messages of one link, and when it was in force. */
interface LinkFault extends AffectedLink {
  /** Index of the fault. */
  readonly fault: number;
  readonly rule: LinkRuleKind;
  readonly fromMs: number;
  readonly toMs: number;
  /** The longest extra time that the fault may add to a message, and the shortest that it adds to a delayed one. */
  readonly longerMs: number;
  readonly leastMs: number;
}

/** Faults on links and downtimes of nodes, as far as they are recorded. */
class LinkFaults {
  readonly transitMs: number;
  readonly #byLink = new Map<string, LinkFault[]>();
  readonly #states: ReadonlyMap<NodeId, NodeTimeline['states']>;

  constructor(plan: Plan, nodes: readonly NodeTimeline[], faults: readonly FaultInterval[]) {
    this.transitMs = longestTransitMs(plan);
    this.#states = new Map(nodes.map(({ node, states }) => [node, states]));
    const names = nodes.map(({ node }) => node);
    for (const [fault, { id, span, state, target }] of faults.entries()) {
      const step = faultStepOf(plan, id);
      const rule = step === undefined ? undefined : linkRuleOf(step);
      if (step === undefined || rule === undefined || span === undefined || state === 'missing') continue;
      for (const effect of linkEffects(step, target, names)) {
        const onLink = this.#byLink.get(linkKey(effect)) ?? [];
        onLink.push({ ...effect, ...span, fault, rule: rule.kind, ...lengthOf(rule) });
        this.#byLink.set(linkKey(effect), onLink);
      }
    }
  }

  /** Faults that may have affected a message of this type sent at this time. */
  of(from: NodeId, to: NodeId, type: string, atMs: number): readonly LinkFault[] {
    const onLink = this.#byLink.get(linkKey({ from, to })) ?? [];
    return onLink.filter(
      ({ fromMs, toMs, types }) => atMs >= fromMs - EDGE_MS && atMs <= toMs + EDGE_MS && types?.includes(type) !== false,
    );
  }

  down(node: NodeId, atMs: number): { readonly toMs: number } | undefined {
    return this.#states.get(node)?.find(({ state, fromMs, toMs }) => state === 'down' && atMs > fromMs + EDGE_MS && atMs < toMs);
  }

  /** When the node went down for the rest of the run; undefined if it did not. */
  downForGoodMs(node: NodeId, endMs: number): number | undefined {
    return this.#states.get(node)?.find(({ state, toMs }) => state === 'down' && toMs >= endMs)?.fromMs;
  }

  /** When the node continued, if it was paused while the message was under way; else `atMs`. */
  resumedMs(node: NodeId, atMs: number): number {
    const paused = this.#states
      .get(node)
      ?.filter(({ state, fromMs, toMs }) => state === 'paused' && atMs <= toMs && fromMs <= atMs + this.transitMs);
    return Math.max(atMs, ...(paused ?? []).map(({ toMs }) => toMs));
  }
}

/** Whether the fault was certainly in force when the message was sent. */
function isSure({ fromMs, toMs }: LinkFault, atMs: number): boolean {
  return atMs > fromMs + EDGE_MS && atMs < toMs - EDGE_MS;
}

function lengthOf(rule: LinkRule): { readonly longerMs: number; readonly leastMs: number } {
  if (rule.kind === 'delay') return { longerMs: rule.latencyMs + (rule.jitterMs ?? 0), leastMs: rule.latencyMs };
  return { longerMs: rule.kind === 'reorder' ? rule.withinMs : 0, leastMs: 0 };
}

function longestTransitMs({ world, simulation = defaultSimulation, system }: Plan): number {
  if (worldNamed(world).realProcesses) return LOCAL_TRANSIT_MS;
  const { minLatencyMs, meanLatencyMs, priorities } = simulation.network;
  // Upper bound on the links of higher priority, each of which delays a message by one step.
  const steps = priorities === undefined ? 0 : system.nodes.length ** 2 + priorities.changes.length;
  return EDGE_MS + TRANSIT_MEANS * Math.max(minLatencyMs, meanLatencyMs) + steps * (priorities?.stepMs ?? 0);
}

function linkKey({ from, to }: { readonly from: NodeId; readonly to: NodeId }): string {
  return `${from}>${to}`;
}
