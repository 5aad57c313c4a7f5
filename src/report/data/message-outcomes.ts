/** What became of a message: by the recorded arrivals, or else by the faults on its link. */
import {
  type AffectedLink,
  addTo,
  defaultSimulation,
  type LinkRule,
  type LinkRuleKind,
  linkEffects,
  linkRuleOf,
  type NodeId,
  type Plan,
  type TraceEvent,
  worldNamed,
} from '../../core/index.ts';
import { stepFinder } from './faults.ts';
import { overlapsAny, widen } from './near-findings.ts';
import type { Receipt, Receipts } from './receipts.ts';
import type { FaultInterval, MessageOutcome, NodeTimeline, Span } from './report-data.ts';

/** One message as recorded in its sender's trace. */
export interface SentMessage {
  readonly atMs: number;
  readonly from: NodeId;
  readonly to: NodeId;
  readonly type: string;
  readonly event: TraceEvent;
  /** Only for a message to or from a service, which no fault affects. */
  readonly arrivedMs?: number;
}

/** What became of a message, and which fault explains it. */
export interface MessageResult {
  readonly outcome: MessageOutcome;
  /** When the message first arrived or, if arrivals are not recorded, when its hold ended. */
  readonly untilMs?: number;
  /** Index of the fault that caused the outcome, or may have. */
  readonly fault?: number;
}

/** A message is lost if its receiver's trace goes on for this long after it without a receipt. */
const UNDER_WAY_MS = 1000;
/** Rules that may lose a message even if they do not certainly cut its link. */
const lossyRules: readonly LinkRuleKind[] = ['drop', 'corrupt', 'hold', 'reset'];

/** Finds the outcome of a message from recorded arrivals. Faults only explain what the record shows. */
export class RecordedResults {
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
export function resultByFaults({ from, to, atMs, type }: SentMessage, linkFaults: LinkFaults): MessageResult {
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

/** The effect of one fault on the messages of one link, and when it was active. */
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
export class LinkFaults {
  readonly transitMs: number;
  readonly #byLink = new Map<string, LinkFault[]>();
  readonly #states: ReadonlyMap<NodeId, NodeTimeline['states']>;

  /** `sentWithin`: when the messages were sent. Faults at other times are ignored. */
  constructor(plan: Plan, nodes: readonly NodeTimeline[], faults: readonly FaultInterval[], sentWithin: readonly Span[]) {
    this.transitMs = longestTransitMs(plan);
    this.#states = new Map(nodes.map(({ node, states }) => [node, states]));
    const names = nodes.map(({ node }) => node);
    const stepOf = stepFinder(plan);
    for (const [fault, { id, span, state, target }] of faults.entries()) {
      if (span === undefined || state === 'missing' || !overlapsAny(widen(span, EDGE_MS), sentWithin)) continue;
      const step = stepOf(id);
      const rule = step === undefined ? undefined : linkRuleOf(step);
      if (step === undefined || rule === undefined) continue;
      for (const effect of linkEffects(step, target, names)) {
        addTo(this.#byLink, linkKey(effect), { ...effect, ...span, fault, rule: rule.kind, ...addedDelayBounds(rule) });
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

/** Whether the fault was certainly active when the message was sent. */
function isSure({ fromMs, toMs }: LinkFault, atMs: number): boolean {
  return atMs > fromMs + EDGE_MS && atMs < toMs - EDGE_MS;
}

function addedDelayBounds(rule: LinkRule): { readonly longerMs: number; readonly leastMs: number } {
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
