/**
 * A fault is proven by its effect, not by the signal that was sent. If a node answers an operation that was invoked while the node was
 * paused, killed or without power, the fault has missed a part of the node. The run is then broken, and what was found since the first such
 * fault proves nothing: a server that survives a power cut acknowledges writes that its disk no longer has.
 */
import type { RealCluster } from '../../cluster/local/index.ts';
import {
  type ClientEvent,
  FaultlineError,
  type FaultReport,
  faultKindOf,
  type History,
  type HistoryEvent,
  isJsonObject,
  type Ms,
  type NemesisEvent,
  type NodeId,
  stateUnder,
  type ThreadId,
} from '../../core/index.ts';
import { formatDuration } from '../../report/index.ts';
import { type CheckedRun, discount, doubts } from './discount.ts';

/** Results that a client also has if no node has answered. */
const unanswered: readonly (string | undefined)[] = ['refused', 'timeout', 'reset', 'malformed', 'internal'];

export class FaultCheck {
  readonly #cluster: RealCluster;
  readonly #concurrency: number;
  readonly #fail: (error: Error) => void;
  /** The open operation of each client thread, and the nodes that have sent something to the thread since its invocation. */
  readonly #open = new Map<ThreadId, { readonly invocation: ClientEvent; readonly heard: Set<NodeId> }>();
  #failed: { readonly error: FaultlineError; readonly node: NodeId; readonly atMs: Ms; readonly what: string } | undefined;
  /** When the first fault began that may stop a node, and the number of crashes before it. */
  #firstStopAtMs: Ms | undefined;
  #crashCount = 0;
  #isConfirming = false;

  /** `fail` ends the run. */
  constructor(cluster: RealCluster, concurrency: number, fail: (error: Error) => void) {
    this.#cluster = cluster;
    this.#concurrency = concurrency;
    this.#fail = fail;
    cluster.observe({ heard: (thread, node) => this.#heard(thread, node) });
  }

  get failure(): FaultlineError | undefined {
    return this.#failed?.error;
  }

  event(event: HistoryEvent): void {
    if (event.process === 'nemesis') return this.#nemesisEvent(event);
    const thread = `c${event.process % this.#concurrency}`;
    if (event.type === 'invoke') return void this.#open.set(thread, { invocation: event, heard: new Set() });
    const open = this.#open.get(thread);
    this.#open.delete(thread);
    const { node = '' } = event;
    // A client may get its answer from elsewhere than the node that it was told to ask, so the proxy must have heard this node.
    if (open?.heard.has(node) === true && !unanswered.includes(event.error)) this.#check(node, open.invocation, 'sinceMs');
  }

  /**
   * The kernel may still send what a stopped process had written (Nagle's algorithm), so there the client must also have its answer. For a dead
   * process the bytes are enough; after a power cut they never reach the client.
   */
  #heard(thread: ThreadId, node: NodeId): void {
    const open = this.#open.get(thread);
    if (open === undefined) return;
    open.heard.add(node);
    this.#check(node, open.invocation, 'deadSinceMs');
  }

  #nemesisEvent({ f, time, value }: NemesisEvent): void {
    if (this.#firstStopAtMs !== undefined) return;
    if (f === 'node-died') this.#crashCount += 1;
    if (f !== 'fault-begin' || !isJsonObject(value)) return;
    // A fault that the system defines may stop a node too.
    const described = faultKindOf(String(value['kind']));
    if (described === undefined || described.acts?.on === 'processes') this.#firstStopAtMs = time / 1e6;
  }

  /** Returns the run unchanged if no fault has failed. */
  judge(run: CheckedRun, history: History): CheckedRun {
    if (this.#failed === undefined) return run;
    const { error, node, atMs, what } = this.#failed;
    const isFailed = ({ kind, target, beganAtMs = Number.POSITIVE_INFINITY, endedAtMs = atMs }: FaultReport): boolean =>
      stateUnder(kind) !== undefined && target.includes(node) && beganAtMs <= atMs && endedAtMs >= atMs;
    const faults = run.outcome.faults.map((fault): FaultReport => (isFailed(fault) ? { ...fault, state: 'missing', reason: what } : fault));
    const { monotonicStartMs } = this.#cluster;
    const doubt = { error, reason: doubts.failedFault, fromMs: this.#firstStopAtMs ?? 0, crashCount: this.#crashCount, monotonicStartMs };
    return discount({ ...run, outcome: { ...run.outcome, faults } }, history, doubt);
  }

  #check(node: NodeId, invocation: ClientEvent, from: 'sinceMs' | 'deadSinceMs'): void {
    const outage = this.#cluster.outageOf(node);
    if (this.#failed !== undefined || outage?.[from] === undefined || invocation.time / 1e6 <= outage[from]) return;
    const { how, sinceMs } = outage;
    const atMs = this.#cluster.clock.now();
    const what = `${node} answered a request that was sent while it was ${how}`;
    const evidence = `${invocation.f}, event ${invocation.index} of the history; ${how} since ${formatDuration(sinceMs)}`;
    const advice = this.#cluster.explainMissedProcess(node);
    const error = new FaultlineError('fault-failed', `A fault failed: ${what} (${evidence}).\n${advice}`);
    this.#confirmOutage(node, sinceMs, () => {
      this.#failed = { error, node, atMs, what };
      // The client thread first finishes with this operation.
      setImmediate(this.#fail, error);
    });
  }

  /** Where exits are noticed late, the answer may be that of a process which has replaced the paused one. Its exit ends the outage. */
  #confirmOutage(node: NodeId, sinceMs: Ms, confirmed: () => void): void {
    const cluster = this.#cluster;
    if (cluster.awaitExits === undefined) return confirmed();
    if (this.#isConfirming) return;
    this.#isConfirming = true;
    cluster.awaitExits(() => {
      this.#isConfirming = false;
      if (cluster.outageOf(node)?.sinceMs === sinceMs) confirmed();
    });
  }
}
