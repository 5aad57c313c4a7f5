import { firstIndex } from '../../../../core/index.ts';
import { absent, type MessageOutcome, messageOutcomeCodes } from '../../../data/index.ts';
import { type Run, roleAt } from '../../../story/run.ts';
import { formatCount, formatSeconds, readable } from '../../../words/index.ts';
import { label, noteOver, type Stage, smallFont, type Theme, type View, xOf } from './layout.ts';

/**
 * Up to this many messages in view are drawn one by one. Beyond it only messages affected by faults or lost are marked, at their senders.
 */
export const MESSAGES_DRAWN_MAX = 2500;
/** Up to this many messages are labelled with their types. */
const NAMED_MAX = 70;
const NAME_WIDTH_MIN = 26;
const MARK_HEIGHT = 7;

/** One line per node, with time to the right. Each message goes from the sender's line to the receiver's; a lost one ends in a cross. */
export function drawMessages(stage: Stage): void {
  const { context, layout, run, theme, view } = stage;
  const { top, height, lane } = layout.panels.messages;
  if (height === 0) return;
  for (const [i, node] of messageEnds(run).entries()) {
    const y = yOfNode(stage, i);
    label(
      stage,
      i === 0 ? `${readable(node)}  messages` : readable(node),
      0,
      y,
      i === 0 ? theme.dim : theme.ink,
      lane < 12 ? smallFont : undefined,
    );
    context.fillStyle = theme.follower;
    context.fillRect(layout.plotLeft, Math.round(y), layout.plotWidth, 1);
  }
  const { first, end } = visibleMessages(run, view);
  context.save();
  context.beginPath();
  context.rect(layout.plotLeft, top - 2, layout.plotWidth, height + 4);
  context.clip();
  if (end - first <= MESSAGES_DRAWN_MAX) drawEach(stage, first, end);
  else drawMarks(stage, first, end);
  context.restore();
  const { omitted } = run.data.messages;
  const note =
    end - first > MESSAGES_DRAWN_MAX
      ? `${formatCount(end - first)} messages in view: zoom in to see each; lost ones are marked`
      : end === first && omitted > 0
        ? 'no messages kept here: the report has those around findings'
        : '';
  if (note !== '') noteOver(stage, note, top + height - 3);
}

/** The names of the lines: the nodes, and then the services. */
export function messageEnds({ data }: Run): string[] {
  return [...data.nodes.map(({ node }) => node), ...data.messages.services];
}

export function yOfNode({ layout }: Pick<Stage, 'layout'>, node: number): number {
  const { top, lane } = layout.panels.messages;
  return top + node * lane + lane / 2;
}

function drawEach(stage: Stage, first: number, end: number): void {
  const { run } = stage;
  const { from, to } = run.data.messages;
  const isNamed = end - first <= NAMED_MAX;
  for (let i = first; i < end; i += 1) {
    const outcome = messageOutcome(run, i);
    const x1 = xOf(stage, sentMs(run, i));
    const x2 = xOf(stage, arrivalMs(run, i));
    const y1 = yOfNode(stage, from[i] ?? 0);
    const y2 = yOfNode(stage, to[i] ?? 0);
    drawMessage(stage, i, outcome, { x1, x2, y1, y2 });
    if (isNamed) drawMessageName(stage, i, { x1, x2, y1, y2 });
  }
}

interface Segment {
  readonly x1: number;
  readonly x2: number;
  readonly y1: number;
  readonly y2: number;
}

function drawMessage({ context, run, theme, pinned }: Stage, message: number, outcome: MessageOutcome, { x1, x2, y1, y2 }: Segment): void {
  const isPinned = pinned?.kind === 'message' && pinned.message === message;
  context.strokeStyle = outcome === 'lost' ? theme.red : messageColor(run, message, theme);
  const isPlain = outcome === 'arrived' || outcome === 'sent';
  context.lineWidth = isPinned ? 3 : isPlain ? 1 : 1.6;
  context.globalAlpha = outcome === 'sent' ? 0.6 : 0.9;
  if (outcome === 'lost' || outcome === 'maybe') context.setLineDash([3, 3]);
  context.beginPath();
  context.moveTo(x1, y1);
  context.lineTo(x2, y2);
  if (outcome === 'doubled') {
    context.moveTo(x1, y1);
    context.lineTo(x2 + 5, y2);
  }
  context.stroke();
  context.setLineDash([]);
  context.globalAlpha = 1;
  context.lineWidth = 1;
  if (outcome === 'lost') cross(context, x2, y2, theme.red);
  else {
    context.fillStyle = context.strokeStyle;
    context.beginPath();
    context.arc(x2, y2, isPlain ? 1.6 : 2.4, 0, 7);
    context.fill();
  }
}

function cross(context: CanvasRenderingContext2D, x: number, y: number, color: string): void {
  context.strokeStyle = color;
  context.lineWidth = 1.6;
  context.beginPath();
  context.moveTo(x - 3, y - 3);
  context.lineTo(x + 3, y + 3);
  context.moveTo(x + 3, y - 3);
  context.lineTo(x - 3, y + 3);
  context.stroke();
  context.lineWidth = 1;
}

function drawMessageName(stage: Stage, message: number, { x1, x2, y1, y2 }: Segment): void {
  const { run, theme, context } = stage;
  const { types, type, fate } = run.data.messages;
  if (Math.abs(x2 - x1) < NAME_WIDTH_MIN && fate[message] !== messageOutcomeCodes.lost) return;
  const name = readable(types[type[message] ?? 0] ?? '');
  context.font = smallFont;
  const x = x1 + (x2 - x1) * 0.25 + 4;
  const y = y1 + (y2 - y1) * 0.25;
  const width = context.measureText(name).width;
  context.fillStyle = theme.panel;
  context.globalAlpha = 0.75;
  context.fillRect(x - 1, y - 5, width + 2, 10);
  context.globalAlpha = 1;
  label(stage, name, x, y, fate[message] === messageOutcomeCodes.lost ? theme.red : theme.dim, smallFont);
}

/** Used if there are too many messages to draw: marks each pixel at a sender in which a message was lost or affected by a fault. */
function drawMarks(stage: Stage, first: number, end: number): void {
  const { context, layout, run, theme } = stage;
  const { from, fate } = run.data.messages;
  const worst = new Map<number, number>();
  for (let i = first; i < end; i += 1) {
    const code = fate[i] ?? 0;
    if (code < messageOutcomeCodes.delayed) continue;
    const pixel = (from[i] ?? 0) * 100_000 + Math.round(xOf(stage, sentMs(run, i)));
    worst.set(pixel, Math.max(worst.get(pixel) ?? 0, code));
  }
  for (const [pixel, code] of worst) {
    const x = pixel % 100_000;
    if (x < layout.plotLeft) continue;
    context.fillStyle = code === messageOutcomeCodes.lost ? theme.red : theme.info;
    context.fillRect(x, yOfNode(stage, Math.floor(pixel / 100_000)) - MARK_HEIGHT / 2, 1, MARK_HEIGHT);
  }
}

/** Colour by the role of the sender: leader, ordinary role, or another role. */
function messageColor(run: Run, message: number, theme: Theme): string {
  const sender = run.data.nodes[run.data.messages.from[message] ?? absent];
  const role = sender === undefined ? undefined : roleAt(sender, sentMs(run, message));
  if (role === undefined || role.leads === true) return theme.leader;
  return role.role === run.ordinaryRole ? theme.green : theme.otherRole;
}

/**
 * Messages sent up to this long before the view are drawn too. If a message is held or delayed for longer, its line is missing in later
 * views.
 */
const UNDER_WAY_MAX_MS = 1000;
const ONE_WAY_MIN_MS = 0.1;
const ONE_WAY_MAX_MS = 100;
const FAST_SHARE = 0.1;

const outcomeNames = Object.keys(messageOutcomeCodes) as MessageOutcome[];

function messageOutcome({ data }: Run, message: number): MessageOutcome {
  return outcomeNames[data.messages.fate[message] ?? messageOutcomeCodes.sent] ?? 'sent';
}

export function sentMs({ data }: Run, message: number): number {
  return (data.messages.atUs[message] ?? 0) / 1000;
}

/** End of the message's line: its arrival. If arrivals are not recorded, the line is as long as a fast message takes. */
export function arrivalMs(run: Run, message: number): number {
  const { untilUs, fault, exact } = run.data.messages;
  const sent = sentMs(run, message);
  const until = untilUs[message] ?? absent;
  if (exact && until !== absent) return until / 1000;
  const outcome = messageOutcome(run, message);
  const oneWay = oneWayMs(run);
  if (outcome === 'held') return until / 1000 + oneWay;
  const step = run.data.plan.faults.find(({ id }) => id === run.data.faults[fault[message] ?? absent]?.id);
  const late = outcome === 'delayed' && step !== undefined && 'latencyMs' in step ? step.latencyMs : 0;
  const usual = sent + oneWay + late;
  return until === absent ? usual : Math.min(Math.max(usual, sent), until / 1000);
}

/** Messages sent within the view, or shortly before it so that they may still be under way: the first index, and one past the last. */
export function visibleMessages(run: Run, { fromMs, toMs }: View): { readonly first: number; readonly end: number } {
  const { atUs, count } = run.data.messages;
  return {
    first: firstIndex(count, (i) => (atUs[i] ?? 0) >= (fromMs - UNDER_WAY_MAX_MS) * 1000),
    end: firstIndex(count, (i) => (atUs[i] ?? 0) > toMs * 1000),
  };
}

/** The time within which the fastest tenth of messages arrived; a millisecond if arrivals are not recorded. */
function oneWayMs(run: Run): number {
  const known = oneWays.get(run);
  if (known !== undefined) return known;
  const { atUs, untilUs, fate, count } = run.data.messages;
  const ways: number[] = [];
  for (let i = 0; i < count; i += 1) {
    if (fate[i] === messageOutcomeCodes.arrived) ways.push(((untilUs[i] ?? 0) - (atUs[i] ?? 0)) / 1000);
  }
  ways.sort((a, b) => a - b);
  const fast = ways[Math.floor(ways.length * FAST_SHARE)] ?? 1;
  const oneWay = Math.min(Math.max(fast, ONE_WAY_MIN_MS), ONE_WAY_MAX_MS);
  oneWays.set(run, oneWay);
  return oneWay;
}

const oneWays: WeakMap<Run, number> = new WeakMap();

/** A sentence for the outcome of the message. It claims no more than is recorded. */
export function outcomeSentence(run: Run, message: number): string {
  const { untilUs, fault, exact } = run.data.messages;
  const until = formatSeconds((untilUs[message] ?? 0) / 1000, 3);
  const hasFault = (fault[message] ?? absent) !== absent;
  const outcome = messageOutcome(run, message);
  switch (outcome) {
    case 'arrived':
      return `Arrived at ${until}.`;
    case 'sent':
      return exact
        ? 'Sent; the record ends or has a gap, so it is not known whether it arrived.'
        : 'Sent; whether and when it arrived is not recorded.';
    case 'delayed':
      return exact ? `Delayed by a fault: it arrived at ${until}.` : 'Delayed by a fault.';
    case 'held':
      return exact ? `Held back by a fault: it arrived at ${until}.` : `Held back by a fault until ${until}.`;
    case 'doubled':
      if (!exact) return 'Delivered twice by a fault.';
      return hasFault
        ? `Arrived more than once, first at ${until}: a fault doubles messages here.`
        : `Arrived more than once, first at ${until}.`;
    case 'maybe':
      return 'A fault was active on this link and may have affected the message.';
    case 'lost':
      if (exact) return hasFault ? 'Lost: it never arrived; a fault was active on its link.' : 'Lost: it never arrived.';
      return hasFault ? 'Lost: a fault had cut the link.' : 'Lost: the receiver was down.';
    default:
      return outcome satisfies never;
  }
}
