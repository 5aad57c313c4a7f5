/**
 * Calls each action again whose assertion has failed since the first fault. An assertion may be about something that a fault is allowed to
 * break, like a status, and a broken connection may show long after its fault. So the application gets its time to recover, with calls
 * that use up such connections. Only a failure after that time counts.
 */
import { all, Deadline, getOrInsert, type HistoryEvent, type Ms, type NodeId, type Task, waitMs } from '../../../core/index.ts';
import type { ClientThread } from '../../clients/client-thread.ts';
import { perform, performFinal } from '../../clients/thread-tasks.ts';
import type { RunParts } from '../../phases/run-parts.ts';

/** A round is long enough for so many failures, at the share at which they came during the load. */
const EXPECTED_FAILURES = 6;
const CALLS_MIN = 32;
const CALLS_MAX = 500;
/** A slow action gets fewer calls, but at least `CALLS_MIN` in all. */
const ROUND_MS: Ms = 2000;
/** The time to recover is divided among so many rounds, before the one that counts. */
const EARLY_ROUNDS = 2;

/** The calls of an action at one node, from its first failed assertion on. */
interface Calls {
  readonly f: string;
  readonly node: NodeId;
  count: number;
  failedCount: number;
}

export class AssertionRetries {
  /** When the round began that counts, on the clock of the history. Undefined if none was needed. */
  recoveredAtMs: Ms | undefined;
  readonly #run: RunParts;
  readonly #calls = new Map<string, Calls>();

  constructor(run: RunParts) {
    this.#run = run;
    run.recorder.listen((event) => this.#note(event));
  }

  /** All threads must be idle. */
  *retry(): Task {
    const { plan, clock, outages, watch } = this.#run;
    const deadline = new Deadline(clock, { ms: plan.phases.convergenceMs, extraMs: outages.backoffLeftMs() });
    let failing = [...this.#calls.values()].filter(({ node }) => watch.fitNodes().includes(node));
    for (let round = 1; round <= EARLY_ROUNDS; round += 1) {
      failing = yield* this.#round(failing);
      if (failing.length === 0) return;
      yield* waitMs(clock, Math.max(0, (deadline.limitMs * round) / EARLY_ROUNDS - deadline.elapsedMs()));
    }
    this.recoveredAtMs = clock.now();
    yield* this.#round(failing);
  }

  #note(event: HistoryEvent): void {
    if (event.process === 'nemesis' || event.type === 'invoke' || event.node === undefined) return;
    const { f, node, detail } = event;
    const hasFailed = detail?.assertion !== undefined;
    const key = `${f} ${node}`;
    // A failure before the first fault is a violation already.
    if (!this.#calls.has(key) && (!hasFailed || this.#run.activity.faultStarts.size === 0)) return;
    const calls = getOrInsert(this.#calls, key, () => ({ f, node, count: 0, failedCount: 0 }));
    calls.count += 1;
    if (hasFailed) calls.failedCount += 1;
  }

  /** Returns those whose assertion has failed again. */
  *#round(failing: readonly Calls[]): Task<Calls[]> {
    const again: Calls[] = [];
    for (const calls of failing) {
      const failedBefore = calls.failedCount;
      yield* this.#callOften(calls);
      if (calls.failedCount > failedBefore) again.push(calls);
    }
    return again;
  }

  *#callOften({ f, node, count, failedCount }: Calls): Task {
    const { threads, probes, clock, cluster } = this.#run;
    const wantedCount = Math.min(CALLS_MAX, Math.max(CALLS_MIN, (EXPECTED_FAILURES * count) / failedCount));
    const deadline = new Deadline(clock, { ms: ROUND_MS });
    let sentCount = 0;
    const isOver = (): boolean => cluster.state(node) !== 'up' || sentCount >= (deadline.isExpired() ? CALLS_MIN : wantedCount);
    function* callWith(thread: ClientThread): Task {
      while (!isOver()) {
        sentCount += 1;
        // The action may need what another one makes.
        const other = probes.draw(thread);
        if (other !== undefined && other.f !== f) yield* perform(thread, other, undefined);
        const action = other?.f === f ? other : probes.draw(thread, f);
        if (action === undefined) continue;
        const { completion } = yield* performFinal(thread, action, node);
        // The probes judge a node that does not answer.
        if (completion.type === 'info' && completion.error === 'timeout') return;
      }
    }
    yield* all(threads.map(callWith));
  }
}
