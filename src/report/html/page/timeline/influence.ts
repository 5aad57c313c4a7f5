import { messageOutcomeCodes } from '../../../data/index.ts';
import type { Run } from '../../../story/run.ts';
import { arrivalMs, sentMs, yOfNode } from './draw-messages.ts';
import type { Hit } from './layout.ts';
import { label, type Stage, smallFont, visiblePixelSpan } from './layout.ts';

/** What an event may have to do with the other nodes, according to the messages between them. */
export interface Influence {
  /** By node: everything until then could have caused the event. Undefined: nothing. */
  readonly causesUntilMs: readonly (number | undefined)[];
  /** By node: everything from then on could be an effect of the event. Undefined: nothing. */
  readonly effectsFromMs: readonly (number | undefined)[];
}

const BAR_HEIGHT = 7;
const LABEL_WIDTH_MIN = 150;

/** Marks on the line of each node what could have caused the pinned event, and what it could have caused. The rest is independent of it. */
export function drawInfluence(stage: Stage): void {
  const { context, run, theme, view, pinned } = stage;
  const found = stage.layout.panels.messages.height === 0 || pinned === undefined ? undefined : rememberedInfluence(run, pinned);
  if (found === undefined) return;
  const mark = (node: number, fromMs: number, toMs: number, color: string, text: string): void => {
    const seen = visiblePixelSpan(stage, fromMs, toMs);
    if (seen === undefined) return;
    const y = yOfNode(stage, node);
    context.fillStyle = color;
    context.globalAlpha = 0.5;
    context.fillRect(seen.x, y - BAR_HEIGHT / 2, seen.width, BAR_HEIGHT);
    context.globalAlpha = 1;
    if (seen.width > LABEL_WIDTH_MIN) label(stage, text, seen.x + 4, y - BAR_HEIGHT - 1, theme.dim, smallFont);
  };
  for (const [node, untilMs] of found.causesUntilMs.entries())
    if (untilMs !== undefined) mark(node, view.fromMs, untilMs, theme.green, 'could have caused it');
  for (const [node, fromMs] of found.effectsFromMs.entries())
    if (fromMs !== undefined) mark(node, fromMs, view.toMs, theme.leader, 'could be its effect');
}

/** Drawing repeats with every move of the view, and the search takes a while in a long run. */
function rememberedInfluence(run: Run, pinned: Hit): Influence | undefined {
  if (!influences.has(pinned)) influences.set(pinned, pinnedInfluence(run, pinned));
  return influences.get(pinned);
}

const influences: WeakMap<Hit, Influence | undefined> = new WeakMap();

/** The influence of a pinned message or moment of a node. Undefined if the arrivals of messages were not recorded. */
export function pinnedInfluence(run: Run, pinned: Hit): Influence | undefined {
  if (!run.data.messages.exact) return undefined;
  if (pinned.kind === 'node') return influence(run, pinned.node, pinned.atMs);
  if (pinned.kind === 'message') return influence(run, run.data.messages.from[pinned.message] ?? 0, sentMs(run, pinned.message));
  return undefined;
}

function influence(run: Run, node: number, atMs: number): Influence {
  const { from, to, fate, count } = run.data.messages;
  const arrived = Array.from({ length: count }, (_, i) => i).filter(
    (i) => fate[i] !== messageOutcomeCodes.lost && fate[i] !== messageOutcomeCodes.sent,
  );
  const effectsFromMs: (number | undefined)[] = run.data.nodes.map(() => undefined);
  effectsFromMs[node] = atMs;
  // In the order of sending, so that everything that reached the sender before is known.
  for (const i of arrived) {
    const reached = effectsFromMs[from[i] ?? 0];
    if (reached === undefined || reached > sentMs(run, i)) continue;
    const receiver = to[i] ?? 0;
    effectsFromMs[receiver] = Math.min(effectsFromMs[receiver] ?? Number.POSITIVE_INFINITY, arrivalMs(run, i));
  }
  const causesUntilMs: (number | undefined)[] = run.data.nodes.map(() => undefined);
  causesUntilMs[node] = atMs;
  for (const i of arrived.sort((a, b) => arrivalMs(run, b) - arrivalMs(run, a))) {
    const until = causesUntilMs[to[i] ?? 0];
    if (until === undefined || arrivalMs(run, i) > until) continue;
    const sender = from[i] ?? 0;
    causesUntilMs[sender] = Math.max(causesUntilMs[sender] ?? 0, sentMs(run, i));
  }
  return { causesUntilMs, effectsFromMs };
}
