/**
 * A step with `inPairs`: a task of the system is requested in rounds of a few pairs, whose requests overlap. Races between two
 * requests often have a window of microseconds, so only many pairs with varying gaps meet it. A refusal or an error proves nothing yet. A
 * request that gets no answer at all from a healthy cluster is recorded, and becomes a finding.
 */
import { tooLate } from '../cluster/index.ts';
import {
  Deadline,
  type Done,
  drawItem,
  drawUnit,
  FaultlineError,
  type FaultRequest,
  type Ms,
  type NodeId,
  roundMs,
  type ServiceFault,
  type Timer,
  type UnansweredTask,
  usualTargetOf,
} from '../core/index.ts';
import type { ActiveFault } from './active-fault.ts';
import type { RepeatedFaultContext, RepeatedStep } from './repeated-fault.ts';
import { askLeader, isByLeader } from './service-fault.ts';
import { resolveTarget, type TargetContext } from './targets.ts';

/** How long a request waits for its answer, unless the fault has a longer `timeoutMs`. */
const ANSWER_MS: Ms = 40_000;
/** For this long at the end of that wait, the cluster must have been healthy, and must have had no other task to finish. */
const CALM_MS: Ms = 20_000;
/** Some stores drop one of two requests, and answer it only at their own timeout. Such requests must not slow the others down. */
const OPEN_REQUESTS_MAX = 256;
/** The chance to meet a window grows with the number of requests that are open at one time. */
const PAIRS_AT_ONCE_MAX = 4;
/** A round without any answer is followed by the next one after so many of the task's usual durations, or after `PATIENCE_MIN_MS`. */
const PATIENCE_DURATIONS = 4;
const PATIENCE_MIN_MS: Ms = 50;
/** Until a request has succeeded, its usual duration is unknown. */
const FIRST_PATIENCE_MS: Ms = 1000;
/** Most races are within one process. */
const SAME_NODE_SHARE = 0.8;
const UNANSWERED_KEPT = 5;

export interface PairedFaultContext extends RepeatedFaultContext, TargetContext {
  leader(service?: string): NodeId | undefined;
  /** Whether every node is up, a write was answered since this time, and no fault but repeated requests was active since. */
  isHealthySince(sinceMs: Ms): boolean;
}

type Task = ServiceFault & { readonly begin: FaultRequest };

export function createPairedFault(step: RepeatedStep, task: Task, nodes: readonly NodeId[], context: PairedFaultContext): ActiveFault {
  return new PairedFault(step, task, nodes, context);
}

class PairedFault implements ActiveFault {
  readonly #step: RepeatedStep;
  readonly #task: Task;
  readonly #nodes: readonly NodeId[];
  readonly #context: PairedFaultContext;
  readonly #timers = new Set<Timer>();
  readonly #counts = { overlapped: 0, done: 0, failed: 0 };
  readonly #unanswered: UnansweredTask[] = [];
  #roundCount = 0;
  #openCount = 0;
  #ended: (() => void) | undefined;

  constructor(step: RepeatedStep, task: Task, nodes: readonly NodeId[], context: PairedFaultContext) {
    this.#step = step;
    this.#task = task;
    this.#nodes = nodes;
    this.#context = context;
  }

  begin(done: () => void): void {
    this.#sendRoundLater();
    done();
  }

  /** Waits for the open requests. */
  end(done: () => void): void {
    this.#ended = done;
    for (const timer of this.#timers) this.#context.clock.cancel(timer);
    if (this.#openCount === 0) done();
  }

  proof(): ReturnType<ActiveFault['proof']> {
    const unanswered = this.#unanswered.length === 0 ? {} : { unanswered: this.#unanswered.map((each) => ({ ...each })) };
    return { state: this.#counts.done > 0 ? 'in-force' : 'idle', effect: { requests: { ...this.#counts }, ...unanswered } };
  }

  #sendRoundLater(): void {
    this.#roundCount += 1;
    this.#after(this.#step.everyMs * (0.5 + this.#draw('rest')), () => this.#sendRound());
  }

  /** The next round follows the first answer. */
  #sendRound(): void {
    const node = this.#chooseNode('first');
    if (node === undefined || this.#openCount >= OPEN_REQUESTS_MAX) return this.#sendRoundLater();
    const usualMs = this.#context.requestCosts.usualMs(this.#step.kind);
    const round = this.#roundCount;
    const next = (): void => {
      if (round === this.#roundCount) this.#sendRoundLater();
    };
    this.#after(usualMs === 0 ? FIRST_PATIENCE_MS : Math.max(PATIENCE_MIN_MS, PATIENCE_DURATIONS * usualMs), next);
    const pairCount = 1 + Math.floor(PAIRS_AT_ONCE_MAX * this.#draw('pairs'));
    for (let pair = 0; pair < pairCount; pair += 1) {
      const other = this.#draw(`same ${pair}`) < SAME_NODE_SHARE ? node : (this.#chooseNode(`second ${pair}`) ?? node);
      // Short gaps are more likely, because requests that begin together go through the same steps together.
      this.#sendPair([node, other], Math.floor(usualMs * this.#draw(`gap ${pair}`) ** 2), next);
    }
  }

  /** The second request is left out if the first one is answered within the gap. */
  #sendPair([first, second]: readonly [NodeId, NodeId], gapMs: Ms, answered: () => void): void {
    let isFirstOpen = true;
    const sendSecond = (): void => {
      if (!isFirstOpen) return;
      this.#counts.overlapped += 1;
      this.#send(second, answered);
    };
    this.#send(first, () => {
      isFirstOpen = false;
      answered();
    });
    if (gapMs === 0) sendSecond();
    else this.#after(gapMs, sendSecond);
  }

  #chooseNode(which: string): NodeId | undefined {
    const { seed, up } = this.#context;
    const role = usualTargetOf(this.#task);
    const key = [this.#step.id, which, `${this.#roundCount}`];
    const resolution = resolveTarget(role === 'one' ? this.#nodes : role, this.#context, ...key);
    const candidates = 'ends' in resolution ? resolution.ends.filter(up) : [];
    return candidates.length === 0 ? undefined : drawItem(candidates, seed, 'pair', ...key);
  }

  #send(node: NodeId, answered: () => void): void {
    const context = this.#context;
    const { clock, cluster, requestCosts } = context;
    const { begin, timeoutMs = 0 } = this.#task;
    const asked = isByLeader(begin) ? (context.leader() ?? node) : node;
    const boot = cluster.boot(asked);
    const answerMs = Math.max(ANSWER_MS, timeoutMs);
    const fromMs = clock.now();
    const conclude: Done = (error) => {
      this.#openCount -= 1;
      this.#counts[error === undefined ? 'done' : 'failed'] += 1;
      if (error === undefined) requestCosts.note(this.#step.kind, fromMs, clock.now());
      if (cluster.boot(asked) === boot && cluster.state(asked) !== 'down') context.noteAnswer?.(this.#step.kind, asked, error);
      // A function of the module may have a shorter timeout of its own.
      const isUnanswered = error instanceof FaultlineError && error.code === tooLate && clock.now() - fromMs > answerMs - CALM_MS / 2;
      if (isUnanswered && cluster.boot(asked) === boot) this.#noteIfOwed(asked, fromMs);
      if (this.#ended === undefined) answered();
      else if (this.#openCount === 0) this.#ended();
    };
    this.#openCount += 1;
    if (isByLeader(begin)) askLeader(begin, node, { deadline: new Deadline(clock, { ms: 0 }), answerMs }, context, conclude);
    else cluster.ask(node, begin, conclude, answerMs);
  }

  #noteIfOwed(node: NodeId, fromMs: Ms): void {
    const { clock, requestCosts, isHealthySince } = this.#context;
    const sinceMs = clock.now() - CALM_MS;
    if (this.#unanswered.length >= UNANSWERED_KEPT || requestCosts.lastEndMs > sinceMs || !isHealthySince(sinceMs)) return;
    this.#unanswered.push({ node, fromMs: roundMs(fromMs), calmFromMs: roundMs(sinceMs), toMs: roundMs(clock.now()) });
  }

  #after(ms: Ms, act: () => void): void {
    const timer = this.#context.clock.timer(Math.ceil(ms), () => {
      this.#timers.delete(timer);
      act();
    });
    this.#timers.add(timer);
  }

  #draw(what: string): number {
    return drawUnit(this.#context.seed, 'pair', this.#step.id, what, this.#roundCount);
  }
}
