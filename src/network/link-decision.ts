import { type BrokenLink, drawUnit, type Frame, type FrameMatch, type LinkRule, type Ms, sameJson } from '../core/index.ts';
import { type Framing, UNDESCRIBED } from './framings.ts';

/** The rules of one fault on one link, and what they have counted. */
export interface FaultOnLink {
  readonly fault: FaultRecord;
  readonly linkKey: string;
  readonly rules: readonly LinkRule[];
  /** Rises with each `apply`, so that each rule is applied to a held message at most once. */
  readonly sequence: number;
  /** Number of messages of each type that have reached the link during the fault: part of the key of each random draw. */
  readonly ordinals: Map<string, number>;
  /** Number of messages that each `hold` rule has held, by the index of the rule in `rules`. */
  readonly heldCounts: Map<number, number>;
  /** The lengths of the messages that a `hold` with `distinct` has held. */
  heldLengths?: Set<number>;
  /** When a throttled link has transmitted all earlier messages. */
  freeMs: Ms;
}

export interface FaultRecord {
  readonly id: string;
  seen: number;
  affected: number;
  connectionsRefused: number;
  connectionsReset: number;
  overflowed: number;
  /** By `dialler>target`. */
  readonly broken: Map<string, BrokenLink>;
}

/** The combined effect of several faults' rules on one message. The effects of rules that begin later are added. */
export interface RuleEffects {
  dropped: boolean;
  holders: FaultRecord[];
  /** The throttles among the holders: each releases the message once the link has had time to transmit it. */
  throttles: { readonly there: FaultOnLink; readonly transmitMs: Ms }[];
  delayMs: number;
  /** Added to the delay; messages behind this one do not wait for it. */
  lateMs: number;
  copies: 1 | 2;
  corruptAt: number | undefined;
  splitAt: number | undefined;
}

export function noEffects(): RuleEffects {
  return { dropped: false, holders: [], throttles: [], delayMs: 0, lateMs: 0, copies: 1, corruptAt: undefined, splitAt: undefined };
}

/**
 * Every rule sees the message, even after another rule has dropped it. Otherwise the ordinals of one fault would depend on other faults. If
 * the message is dropped, only the faults that drop it count it as affected.
 */
export function applyRules(
  effects: RuleEffects,
  seed: number,
  frame: Frame,
  faults: readonly FaultOnLink[],
  appliesTo: ((rule: LinkRule) => boolean) | undefined,
): void {
  const drops: FaultRecord[] = [];
  const acts: Act[] = [];
  for (const there of faults) {
    const ordinal = there.ordinals.get(frame.type) ?? 0;
    there.ordinals.set(frame.type, ordinal + 1);
    let picked = false;
    for (let ruleIndex = 0; ruleIndex < there.rules.length; ruleIndex += 1) {
      const linkRule = there.rules[ruleIndex] as LinkRule;
      if (!isMessageRule(linkRule) || packetShareOf(linkRule) !== undefined) continue;
      if (appliesTo?.(linkRule) === false) continue;
      if (linkRule.kind !== 'fragment' && !matches(frame, linkRule.match)) continue;
      picked = true;
      const draw = (purpose: string): number =>
        drawUnit(seed, there.fault.id, there.linkKey, frame.type, ordinal, ruleIndex === 0 ? purpose : `${purpose}#${ruleIndex}`);
      if (!isChosen(linkRule, draw)) continue;
      if (linkRule.kind === 'drop') addOnce(drops, there.fault);
      else acts.push({ there, ruleIndex, rule: linkRule, draw });
    }
    if (picked) there.fault.seen += 1;
  }
  if (drops.length > 0) {
    effects.dropped = true;
    for (const fault of drops) fault.affected += 1;
    return;
  }
  const affected: FaultRecord[] = [];
  for (const act of acts) if (perform(effects, frame, act)) addOnce(affected, act.there.fault);
  for (const fault of affected) fault.affected += 1;
}

/** These lists are short and made for each message, for which a `Set` costs too much. */
function addOnce(faults: FaultRecord[], fault: FaultRecord): void {
  if (!faults.includes(fault)) faults.push(fault);
}

type MessageRule = Exclude<LinkRule, { kind: 'refuse' | 'reset' | 'blackhole' }>;

function isMessageRule(rule: LinkRule): rule is MessageRule {
  return rule.kind !== 'refuse' && rule.kind !== 'reset' && rule.kind !== 'blackhole';
}

interface Act {
  readonly there: FaultOnLink;
  readonly ruleIndex: number;
  readonly rule: Exclude<MessageRule, { kind: 'drop' }>;
  readonly draw: (purpose: string) => number;
}

function isChosen(linkRule: MessageRule, draw: (purpose: string) => number): boolean {
  if (!('probability' in linkRule)) return true;
  const { probability } = linkRule;
  return probability === undefined || probability >= 1 || draw(linkRule.kind) < probability;
}

function perform(effects: RuleEffects, frame: Frame, { there, ruleIndex, rule: linkRule, draw }: Act): boolean {
  switch (linkRule.kind) {
    case 'delay':
      effects.delayMs += linkRule.latencyMs + (linkRule.jitterMs === undefined ? 0 : draw('jitter') * linkRule.jitterMs);
      return true;
    case 'duplicate':
      effects.copies = 2;
      return true;
    case 'reorder':
      effects.lateMs += draw('late') * linkRule.withinMs;
      return true;
    case 'corrupt':
      if (frame.bytes === 0) return false;
      // A second corruption of the same byte could undo the first: one changed byte is enough.
      effects.corruptAt ??= Math.floor(draw('position') * frame.bytes);
      return true;
    case 'fragment':
      if (frame.bytes < 2) return false;
      effects.splitAt ??= 1 + Math.floor(draw('position') * (frame.bytes - 1));
      return true;
    case 'throttle':
      addOnce(effects.holders, there.fault);
      effects.throttles.push({ there, transmitMs: (frame.bytes * 1000) / linkRule.bytesPerSecond });
      return true;
    case 'hold': {
      const held = there.heldCounts.get(ruleIndex) ?? 0;
      if (linkRule.count !== undefined && held >= linkRule.count) return false;
      if (linkRule.distinct === true) {
        there.heldLengths ??= new Set();
        if (there.heldLengths.has(frame.bytes)) return false;
        there.heldLengths.add(frame.bytes);
      }
      there.heldCounts.set(ruleIndex, held + 1);
      addOnce(effects.holders, there.fault);
      return true;
    }
    default: {
      const never: never = linkRule;
      throw new TypeError(`unknown link rule ${JSON.stringify(never)}`);
    }
  }
}

/** Whether the message matches: its type is listed (or no type is), and each listed header field is equal. */
export function matches(frame: Pick<Frame, 'type' | 'fields'>, match: FrameMatch | undefined): boolean {
  if (match === undefined) return true;
  return matchesType(frame.type, match.type) && matchesFields(frame.fields, match.fields);
}

/** Whether a match picks every message, so that the rule applies to the whole link. */
export function matchesAll(match: FrameMatch | undefined): boolean {
  return match === undefined || (match.type === undefined && Object.keys(match.fields ?? {}).length === 0);
}

/**
 * Whether a rule drops everything on its link. Length-prefixed messages are then lost; a stream or HTTP/1 waits until the link is restored.
 */
export function cutsLink(rule: LinkRule): boolean {
  return rule.kind === 'drop' && (rule.probability ?? 1) >= 1 && matchesAll(rule.match);
}

/** The share of the packets that a rule leaves the kernel to drop. A rule that drops all of them cuts the link like any other. */
export function packetShareOf(rule: LinkRule): number | undefined {
  return rule.kind === 'drop' && rule.packets === true && !cutsLink(rule) ? rule.probability : undefined;
}

function matchesType(type: string, expected: FrameMatch['type']): boolean {
  if (expected === undefined) return true;
  return typeof expected === 'string' ? type === expected : expected.includes(type);
}

function matchesFields(fields: Frame['fields'], expected: FrameMatch['fields']): boolean {
  if (expected === undefined) return true;
  for (const [name, value] of Object.entries(expected)) {
    const actual = fields[name];
    if (actual === undefined || !sameJson(actual, value)) return false;
  }
  return true;
}

/**
 * Whether a rule applies to a message of this framing. Bytes that the system does not recognize as a message are affected only by rules for
 * the whole link (everything is lost, late, or held). A cut link loses no message of a stream or of HTTP/1: the whole connection waits
 * (`LinkTable.isCut`).
 */
export function ruleApplies(framing: Framing, rule: LinkRule, type: string): boolean {
  if (framing.refusals[rule.kind] !== undefined || (framing.losesNothing && cutsLink(rule))) return false;
  if (rule.kind === 'fragment') return framing.losesNothing;
  if (type === UNDESCRIBED) return isOfWholeLink(rule, framing);
  // Only a request can be duplicated: a second response would answer the next request.
  return !(framing.losesNothing && rule.kind === 'duplicate' && type !== 'request');
}

function isOfWholeLink(rule: LinkRule, { losesNothing }: Framing): boolean {
  switch (rule.kind) {
    case 'drop':
      return cutsLink(rule);
    case 'delay':
    case 'throttle':
      return matchesAll(rule.match);
    case 'hold':
      // A held piece of a stream stalls its own connection, while others go on.
      return (rule.count === undefined || losesNothing) && matchesAll(rule.match);
    default:
      return false;
  }
}

/** What happens to one message under the rules of its link. */
export type LinkDecision = Dropped | Delivery | Held;

export interface Dropped {
  readonly kind: 'dropped';
}

export interface Delivery {
  readonly kind: 'delivered';
  /** Both copies are delivered at `dueMs`, one directly after the other. */
  readonly copies: 1 | 2;
  /** On the table's clock. Deliveries due at the same time keep the order in which they were decided. */
  readonly dueMs: Ms;
  /** Messages behind this one need not wait for it. */
  readonly late: boolean;
  /** The payload byte to change. */
  readonly corruptAt: number | undefined;
  /** The bytes from this offset on follow `FRAGMENT_GAP_MS` later. */
  readonly splitAt?: number | undefined;
}

/** Long enough for the receiver to read the first part by itself. */
export const FRAGMENT_GAP_MS: Ms = 4;

/** Held until each of these faults has ended or, if it throttles the link, has transmitted the message. */
interface Held {
  readonly kind: 'held';
  readonly by: readonly string[];
}

/** How the carrier of a message (a connection or the simulated network) wants it to be handled. */
export interface MessageOptions {
  /** Whether a rule applies to this message; other rules are skipped and count nothing. Absent: all apply. */
  appliesTo?(rule: LinkRule): boolean;
  /** The carrier limits its held messages itself, so the link's own limit, which drops the oldest messages, does not apply. */
  readonly losesNothing?: boolean;
  /** Called once with the result for a message that was held. */
  released(fate: Dropped | Delivery): void;
}
