/**
 * Triggers, which begin or end a step: a time, a trace event, a line of a log, a message on a link, or a file operation. Trace events and
 * lines are seen after they have happened. A message is seen before its fate is decided, so a link fault that it triggers applies to this
 * message too. A file operation is held until the step releases it. Events are matched by equal fields; `@f3` stands for any node that step
 * f3 resolved to and `!@f3` for any other.
 */

import type { Cluster, HeldOperation } from '../cluster/index.ts';
import { disksOf } from '../cluster/index.ts';
import {
  describeOperation,
  type Frame,
  filePatternOf,
  isJsonObject,
  type Json,
  type JsonObject,
  logTextOf,
  type Ms,
  type NodeId,
  sameJson,
  type TraceEvent,
  type When,
} from '../core/index.ts';
import { readReference, resolveReference, type TargetContext } from './targets.ts';

export interface Triggers {
  /**
   * Calls one function of `on` once, unless the returned function disarms the trigger before. `fromMs`: the time that `atMs` and `withinMs`
   * count from.
   */
  arm(when: When, fromMs: Ms, on: TriggerOutcome): () => void;
  trace(event: TraceEvent): void;
  /** To be called when a step has begun: a file trigger may refer to its nodes. */
  stepBegan(): void;
  close(): void;
}

export interface TriggerOutcome {
  /** `by`: the node of the event, or the sender of the message. */
  fire(by?: NodeId, cause?: Cause): void;
  gaveUp(reason: string): void;
}

/** The file operation or the line that has fired a trigger. */
export interface Cause {
  /** Names it in the fault's effect. */
  effect(): JsonObject;
  /** Lets a held operation go on. Must be called, and may be called again. `isEarly`: the fault is not active yet. */
  release(isEarly?: boolean): void;
}

export function heldOperationCause(held: HeldOperation, release: () => void): Cause {
  let wasEarly = false;
  return {
    effect: () => ({
      [wasEarly || held.hasPassed ? 'struckAfter' : 'struckBefore']: `${describeOperation(held.operation)} on ${held.node}`,
    }),
    release(isEarly = false) {
      wasEarly ||= isEarly;
      release();
    },
  };
}

type Context = Pick<TargetContext, 'nodes' | 'resolved'>;
type EventWhen = Extract<When, { event: string }>;

interface Armed {
  readonly when: EventWhen;
  left: number;
  /** Removes its watch of files or logs. */
  unwatch?: (() => void) | undefined;
  hit(by: NodeId, cause?: Cause): void;
}

export function createTriggers(cluster: Pick<Cluster, 'clock' | 'links' | 'disks' | 'watchLogs'>, context: Context): Triggers {
  const { clock, links } = cluster;
  const armed = new Set<Armed>();
  let unwatch: (() => void) | undefined;

  return {
    arm(when, fromMs, on) {
      if ('atMs' in when) {
        const timer = clock.timer(Math.max(0, fromMs + when.atMs - clock.now()), () => on.fire());
        return () => clock.cancel(timer);
      }
      if (when.event === frameEvent)
        unwatch ??= links.watch((frame) => dispatch(frame.link.from, (event) => frameFits(event, frame, context)));
      return armEvent(when, fromMs, on);
    },
    trace(event) {
      // This is called for every event of every node, and mostly no trigger is armed.
      if (armed.size === 0) return;
      for (const { when } of armed) if (when.event === event.event) return dispatch(event.node, (each) => traceFits(each, event, context));
    },
    stepBegan() {
      for (const entry of armed) entry.unwatch ??= watchFiles(entry);
    },
    close() {
      for (const entry of armed) drop(entry);
    },
  };

  function armEvent(when: EventWhen, fromMs: Ms, on: TriggerOutcome): () => void {
    const giveUp = (): void => {
      drop(entry);
      on.gaveUp(`no ${describe(when)} within ${when.withinMs} ms`);
    };
    const timer = when.withinMs === undefined ? undefined : clock.timer(Math.max(0, fromMs + when.withinMs - clock.now()), giveUp);
    const disarm = (): void => {
      drop(entry);
      if (timer !== undefined) clock.cancel(timer);
    };
    const entry: Armed = {
      when,
      left: when.occurrence ?? 1,
      hit(by, cause) {
        disarm();
        on.fire(by, cause);
      },
    };
    armed.add(entry);
    entry.unwatch = watchFiles(entry) ?? watchLogs(entry);
    return disarm;
  }

  /** The disks count the operations. Undefined also while `node` refers to a step that has not begun. */
  function watchFiles(entry: Armed): (() => void) | undefined {
    const pattern = filePatternOf(entry.when);
    const nodes = pattern === undefined ? [] : context.nodes.filter((node) => nodeFits(entry.when, node, context));
    const { files } = disksOf(cluster);
    if (pattern === undefined || nodes.length === 0 || files === undefined) return undefined;
    const release = files.watch(nodes, pattern, entry.left, (held) => {
      entry.unwatch = undefined;
      entry.hit(held.node, heldOperationCause(held, release));
    });
    return release;
  }

  /** The effect has the text of the plan, because the whole line could contain a secret. */
  function watchLogs(entry: Armed): (() => void) | undefined {
    const text = logTextOf(entry.when);
    if (text === undefined) return undefined;
    return cluster.watchLogs?.((node, line) => {
      if (!line.includes(text) || !nodeFits(entry.when, node, context)) return;
      entry.left -= 1;
      if (entry.left <= 0) entry.hit(node, { effect: () => ({ struckAfter: `${node} logged "${text}"` }), release() {} });
    });
  }

  /** Messages are watched only while a trigger waits for one, because that slows each of them down. */
  function drop(entry: Armed): void {
    armed.delete(entry);
    entry.unwatch?.();
    if (unwatch === undefined || [...armed].some(({ when }) => when.event === frameEvent)) return;
    unwatch();
    unwatch = undefined;
  }

  /** Triggers that are armed because of this event do not see it: they wait for a later one. */
  function dispatch(by: NodeId, fits: (when: EventWhen) => boolean): void {
    for (const entry of [...armed]) {
      if (!armed.has(entry) || !fits(entry.when)) continue;
      entry.left -= 1;
      if (entry.left <= 0) entry.hit(by);
    }
  }
}

/** The event name that stands for a message on a link. */
const frameEvent = 'frame';

function frameFits(when: EventWhen, frame: Frame, context: Context): boolean {
  if (when.event !== frameEvent) return false;
  const { link, type, fields } = frame;
  return fieldsFit(when.match, Object.assign({}, fields, { from: link.from, to: link.to, type }), context);
}

function traceFits(when: EventWhen, event: TraceEvent, context: Context): boolean {
  return when.event === event.event && fieldsFit(when.match, event, context);
}

function nodeFits({ match }: EventWhen, node: NodeId, context: Context): boolean {
  return fits(match?.['node'] ?? node, node, context);
}

function fieldsFit(match: JsonObject | undefined, fields: JsonObject, context: Context): boolean {
  for (const name in match) if (!Object.hasOwn(fields, name) || !fits(match[name] as Json, fields[name] as Json, context)) return false;
  return true;
}

function fits(expected: Json, got: Json, context: Context): boolean {
  const reference = typeof expected === 'string' ? readReference(expected) : undefined;
  if (reference === undefined) return sameJson(expected, got);
  const resolution = resolveReference(reference, context);
  return 'ends' in resolution && resolution.ends.some((node) => node === got);
}

function describe({ event, match, occurrence }: EventWhen): string {
  const which = isJsonObject(match) ? ` matching ${JSON.stringify(match)}` : '';
  return `${occurrence === undefined || occurrence === 1 ? '' : `occurrence ${occurrence} of `}${event}${which}`;
}
