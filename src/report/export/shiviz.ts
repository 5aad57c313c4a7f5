import { badInput, getOrInsert, type NodeId } from '../../core/index.ts';
import { brief, formatCount, readable } from '../words/index.ts';
import {
  type ExportOptions,
  type ExportSource,
  eventPayload,
  isInside,
  type NodeStep,
  nodeSteps,
  type SentMessage,
} from './export-source.ts';

/**
 * A log for ShiViz (bestchai.bitbucket.io/shiviz), which draws the happened-before relation between events. Open it there as a file: its
 * first line is the regular expression for parsing it, and its empty second line means that it holds one execution. Each event has two
 * lines: its time and description, then the node and its vector clock, which counts the events of each node that certainly happened before.
 * The clocks are computed from the nodes' traces, where the arrival of a message is an event of its own.
 *
 * The format cannot carry clients and their operations, faults, and distances in time. ShiViz draws everything at once and is slow beyond a
 * few thousand events: `--from` and `--to` select a part, and clocks then count from its beginning.
 */
export function* writeShiviz(source: ExportSource, options: ExportOptions): Generator<string> {
  if (source.lacksTraces === true) {
    const advice = 'Run it again and keep its traces, or export another format.';
    throw badInput('traces-missing', `Expected the traces of ${source.name} for ShiViz, got a folder without them. ${advice}`);
  }
  yield `${header}\n\n`;
  const clocks = new Clocks();
  let count = 0;
  for (const step of nodeSteps(source, options)) {
    if (!isInside(options.window, step.atMs)) continue;
    count += 1;
    const clock = clocks.tick(step);
    yield `${step.atMs.toFixed(3)} ms ${describeNodeStep(step)}\n${hostOf(step.node)} ${JSON.stringify(clock)}\n`;
  }
  if (count === 0)
    options.warn(
      `${source.name}: there are no trace events${options.window === undefined ? '' : ' in this part of the run'}, and so nothing to draw`,
    );
  if (count > COMFORTABLE_EVENTS)
    options.warn(`${source.name}: ShiViz is slow with ${formatCount(count)} events; --from 12s --to 13s exports a part of the run`);
}

const header = '(?<atMs>[0-9.]+) ms (?<event>.*)\\n(?<host>\\S+) (?<clock>\\{.*\\})';

const COMFORTABLE_EVENTS = 5000;
const CONTENT_CHARS_MAX = 300;

/** The vector clock of each node, and that of each message when it was sent. */
class Clocks {
  readonly #nodes = new Map<NodeId, Map<string, number>>();
  readonly #sent = new WeakMap<SentMessage, ReadonlyMap<string, number>>();

  /** Counts the step and returns the clock after it. */
  tick(step: NodeStep): Record<string, number> {
    const host = hostOf(step.node);
    const clock = getOrInsert(this.#nodes, step.node, () => new Map<string, number>());
    if (step.kind === 'receive') this.#learn(clock, step.message);
    clock.set(host, (clock.get(host) ?? 0) + 1);
    if (step.kind === 'send') this.#sent.set(step.message, new Map(clock));
    return Object.fromEntries(clock);
  }

  /** A message sent before the exported part has no clock and adds nothing. */
  #learn(clock: Map<string, number>, message: SentMessage): void {
    for (const [host, count] of this.#sent.get(message) ?? []) clock.set(host, Math.max(clock.get(host) ?? 0, count));
  }
}

function describeNodeStep(step: NodeStep): string {
  if (step.kind === 'receive') return `receive ${shown(step.message.type)} from ${shown(step.message.from)}`;
  const content = brief(readable(JSON.stringify(eventPayload(step.event))), CONTENT_CHARS_MAX);
  if (step.kind === 'send') return `send ${shown(step.message.type)} to ${shown(step.message.to)} ${content}`;
  return `${shown(step.event.event)} ${content}`;
}

/** Text that is safe to display, shortened. */
function shown(text: string): string {
  return brief(readable(text), CONTENT_CHARS_MAX);
}

/** The name of a node without blanks, as the format requires. */
function hostOf(node: NodeId): string {
  return shown(node).replace(/\s/g, '_');
}
