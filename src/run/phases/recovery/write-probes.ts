/**
 * After the faults, each kind of write must succeed again wherever it did before. A health check may well pass, and reads too, while every
 * write hangs.
 */
import {
  all,
  type Bound,
  type Clock,
  Deadline,
  type Ms,
  type NodeId,
  type Operation,
  type Plan,
  requiredScriptOf,
  type Task,
  waitMs,
} from '../../../core/index.ts';
import type { ClientThread } from '../../clients/client-thread.ts';
import { perform, performFinal } from '../../clients/thread-tasks.ts';
import { type Activity, isUnanswered } from '../../goals/activity.ts';

const RETRY_MS: Ms = 200;
/** A write that the node turns down for a reason of its own is drawn anew this many times. Any other is tried at least as often. */
export const ATTEMPTS = 3;
/** The probes of the majority phase, and the writes after a crash point, have lower numbers. */
export const FIRST_PROBE = 5000;
/** So many writes are drawn to learn their kinds. One is too few, because a compare-and-swap may never succeed. */
const SAMPLED_WRITES = 16;

/** One kind of write at one node. */
export interface Owed {
  readonly f: string;
  readonly node: NodeId;
  /** False if the nodes leave writes to one of them, so that any node may take it. */
  readonly mustStay: boolean;
}

export interface Probed extends Owed {
  /** `declined`: the node answered, but said no each time. */
  readonly state: 'acknowledged' | 'declined' | 'failed';
  readonly waitedMs: Ms;
  /** The error of each attempt. */
  readonly errors: readonly string[];
  /** The node declined only for reasons that this kind of write had also met before the first fault. */
  readonly isUsual?: boolean;
  /** The successes between these errors. */
  readonly okCount?: number;
  /** The part of `waitedMs` that was granted for a backoff. */
  readonly extraMs?: Ms | undefined;
  /** The plan accepts a failure of this node, so the wait was shorter than the bound. */
  readonly isKnown?: true;
}

/** Which writes the nodes owe, and what shows that a node serves one. */
export interface ProbeRules {
  /** `writers`: the nodes that have acknowledged this kind of write. `nodes`: those that must serve now. */
  owed(f: string, writers: readonly NodeId[], nodes: readonly NodeId[], run: { plan: Plan; activity: Activity }): Owed[];
  /** The thread that must send the write. Undefined if any may. */
  senderOf(owed: Owed, activity: Activity): number | undefined;
  /** A write before this time shows nothing, even if it came after the faults. */
  doubtedUntilMs(owed: Owed, activity: Activity): Ms;
  /** How many writes in a row must succeed. If that is more than one, the writes of the load do not count. */
  successesNeeded(owed: Owed, activity: Activity): number;
  /** Whether each kind of write must succeed once. Otherwise a success of any kind shows that the nodes take writes. */
  readonly owesEachKind: boolean;
}

interface ProbesOptions {
  readonly plan: Plan;
  readonly threads: readonly ClientThread[];
  readonly activity: Activity;
  readonly clock: Clock;
  readonly rules: ProbeRules;
}

export class WriteProbes {
  /** The number of writes that were drawn. `probe` sends each of its own. */
  drawnCount = 0;
  readonly #options: ProbesOptions;

  constructor(options: ProbesOptions) {
    this.#options = options;
  }

  /** All threads must be idle. A write that the load has made since the last fault ended is not repeated. */
  *probe(nodes: readonly NodeId[], bound: Bound): Task<Probed[]> {
    const { threads, clock } = this.#options;
    const waiting = [...this.#owed(nodes), ...this.#owedByScript(nodes)];
    const probed: Probed[] = [];
    const deadline = new Deadline(clock, bound);
    yield* all(threads.map((thread) => this.#probeWith(thread, waiting, probed, deadline)));
    return probed;
  }

  /** Draws a write that no other operation of the run repeats; undefined if the workload has none, or none of the kind `f`. */
  draw(thread: ClientThread, f?: string): Operation | undefined {
    const operation = thread.probeWrite(FIRST_PROBE + this.drawnCount, undefined, f);
    if (operation !== undefined) this.drawnCount += 1;
    return operation;
  }

  /** Takes the writes that this thread may send out of `waiting`, and adds their results to `probed`. */
  *#probeWith(thread: ClientThread, waiting: Owed[], probed: Probed[], deadline: Deadline): Task {
    for (;;) {
      const position = waiting.findIndex((each) => this.#maySend(thread, each));
      const [owed] = position < 0 ? [] : waiting.splice(position, 1);
      if (owed === undefined) return;
      const result: Probed | undefined = this.#isShownByLoad(owed)
        ? { ...owed, state: 'acknowledged', waitedMs: 0, errors: [] }
        : yield* this.#write(thread, owed, deadline);
      if (result !== undefined) probed.push(result);
    }
  }

  #maySend(thread: ClientThread, owed: Owed): boolean {
    const { threads, activity, rules } = this.#options;
    const sender = rules.senderOf(owed, activity);
    return sender === undefined || (threads[sender] ?? thread) === thread;
  }

  #isShownByLoad(owed: Owed): boolean {
    const { activity, rules } = this.#options;
    const times = [...(activity.writes.get(owed.f) ?? [])].flatMap(([node, atMs]) => (node === owed.node || !owed.mustStay ? atMs : []));
    const doubtedUntilMs = Math.max(activity.lastFaultEndMs, activity.silentAtMs, rules.doubtedUntilMs(owed, activity));
    return Math.max(0, ...times) > doubtedUntilMs && rules.successesNeeded(owed, activity) === 1;
  }

  #owed(nodes: readonly NodeId[]): Owed[] {
    const { plan, activity, rules } = this.#options;
    const onlyInControls = [...activity.controlWrites].filter(([f]) => !activity.writes.has(f));
    return [...activity.writes, ...onlyInControls].flatMap(([f, writers]) => rules.owed(f, [...writers.keys()], nodes, { plan, activity }));
  }

  /** A fixed program may refuse the few writes of a shrunk script. It must still show that it takes writes. */
  #owedByScript(nodes: readonly NodeId[]): Owed[] {
    const { plan, activity, threads, rules } = this.#options;
    const script = requiredScriptOf(plan);
    const [thread] = threads;
    if (script === undefined || thread === undefined) return [];
    const writes: Operation[] = script.filter(({ f, readOnly }) => !readOnly && !activity.writes.has(f) && !activity.controlWrites.has(f));
    const isScriptEnough = rules.owesEachKind && writes.length > 0;
    const sampleCount = isScriptEnough || activity.writes.size > 0 ? 0 : SAMPLED_WRITES;
    for (let attempt = 0; attempt < sampleCount; attempt += 1) {
      const write = thread.probeWrite(attempt, undefined);
      if (write !== undefined) writes.push(write);
    }
    const byKind = new Map(writes.map((write) => [write.f, write]));
    return [...byKind].flatMap(([f, write]) => {
      const node = thread.nodesOf(write).find((each) => nodes.includes(each));
      return node === undefined ? [] : [{ f, node, mustStay: false }];
    });
  }

  /** Undefined if the workload cannot draw this write by itself, like the release of a lock. */
  *#write(thread: ClientThread, owed: Owed, deadline: Deadline): Task<Probed | undefined> {
    const { clock, activity, rules } = this.#options;
    const isDeclined = (error: string): boolean => this.#isDeclined(owed, error);
    const errors: string[] = [];
    let okCount = 0;
    let okInRowCount = 0;
    for (;;) {
      const operation = this.draw(thread, owed.f);
      if (operation === undefined) return undefined;
      const completion = owed.mustStay
        ? (yield* performFinal(thread, operation, owed.node)).completion
        : yield* perform(thread, operation, owed.node);
      const result = { ...owed, waitedMs: deadline.elapsedMs(), errors };
      if (completion.type === 'ok') {
        okCount += 1;
        okInRowCount += 1;
        if (okInRowCount >= rules.successesNeeded(owed, activity)) return { ...result, state: 'acknowledged' };
        continue;
      }
      // An action that is sometimes turned down may never succeed often in a row.
      if (okCount > 0 && !isUnanswered(completion.error)) return { ...result, state: 'acknowledged' };

      okInRowCount = 0;
      errors.push(completion.error);
      const reasons = errors.filter(isDeclined);
      if (reasons.length >= ATTEMPTS) {
        return { ...result, state: 'declined', isUsual: reasons.every((reason) => this.#cameBeforeFaults(owed, reason)) };
      }
      if (isDeclined(completion.error)) continue;
      if (result.waitedMs >= deadline.limitMs && errors.length >= ATTEMPTS) {
        return { ...result, state: reasons.length > 0 ? 'declined' : 'failed', okCount, extraMs: deadline.bound.extraMs };
      }
      yield* waitMs(clock, RETRY_MS);
    }
  }

  #isDeclined({ f, mustStay }: Owed, error: string): boolean {
    return this.#options.activity.isOwnRefusal(f, error) && (mustStay || error !== 'not-leader');
  }

  #cameBeforeFaults({ f }: Owed, error: string): boolean {
    return this.#options.activity.errorsBeforeFaults.get(f)?.has(error) === true;
  }
}
