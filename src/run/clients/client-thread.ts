import type { Cluster } from '../../cluster/index.ts';
import {
  type AttemptResult,
  type CallDetail,
  type Client,
  type ClientContext,
  type Clock,
  type Completion,
  continuation,
  defined,
  finalOperation,
  type Json,
  type LoadPlan,
  type Ms,
  type NodeId,
  nodesForClients,
  type Operation,
  operationErrors,
  otherKeys,
  type Plan,
  type ResolvedSystem,
  revealed,
  roundMs,
  servicesOf,
  servicesWithClients,
  type Timer,
  type Workload,
  type WorkloadPlan,
} from '../../core/index.ts';
import type { ClientProgram } from '../client-program/client-program.ts';
import { programOpener } from '../client-program/program-thread.ts';
import type { UnsentRequests } from '../client-program/unsent-requests.ts';
import { ClientRoutes } from './client-routes.ts';
import { KeyPool } from './key-pool.ts';
import { type LoadSource, openLoad, probeWrite } from './load-source.ts';
import { ownKeysWrapper } from './own-keys.ts';
import type { ReadBack } from './read-back.ts';
import type { Recorder } from './recorder.ts';
import { assignClientRole, type ClientRole, givesUpAfter } from './roles.ts';
import type { ScenarioLoad } from './scenario-load.ts';
import { type ClientRules, clientRulesOf, openClient } from './service-clients.ts';
import { SharedKeys } from './shared-keys.ts';

export interface ThreadsOptions {
  readonly plan: Plan;
  readonly cluster: Cluster;
  readonly system: ResolvedSystem;
  readonly workload: Workload;
  readonly recorder: Recorder;
  readonly rules: { readonly mayChooseNodes: boolean };
  readonly note: (note: { readonly [field: string]: Json }) => void;
  /** Receives warnings from the system's client to the user. */
  readonly warn?: (message: string) => void;
  /** Receives the secrets that clients learn, like the token of a login. */
  readonly hide?: (secret: string) => void;
  readonly recordCall?: ClientContext['recordCall'];
  /** The process number of the first thread, a multiple of the concurrency. Default: 0. */
  readonly firstProcess?: number;
  readonly loadGate?: ThreadOptions['loadGate'];
  readonly readBack?: ReadBack;
  readonly scenarioLoad?: ScenarioLoad | undefined;
  /** Absent in the simulation. */
  readonly clientProgram?: ClientProgram;
  readonly unsent?: UnsentRequests;
}

/** Opens the client threads of a run. Each has its own client of the system and its own connections. */
export function openThreads({ plan, cluster, system, workload, recorder, note, ...more }: ThreadsOptions): ClientThread[] {
  const { warn, hide, recordCall, loadGate, readBack, scenarioLoad, firstProcess = 0 } = more;
  const { clock, keyPrefix } = cluster;
  const { config } = plan.system;
  const nodes = nodesForClients(plan.system);
  const nodesByService = new Map(servicesOf(plan.system).map((service) => [service.name, service.nodes]));
  const ofRun = { ...workload, ...workload.forRun?.(plan) };
  const routes = new ClientRoutes(cluster);
  const keyPool = new KeyPool();
  const { keyCount, changesPerKey } = plan.workload;
  const sharedKeys = changesPerKey === undefined ? undefined : new SharedKeys(ofRun, keyCount, changesPerKey);
  const { operations } = ofRun;
  const withOwnKeys = keyPrefix === undefined ? undefined : ownKeysWrapper({ keyPrefix, clock, system, workload, operations });
  return Array.from({ length: plan.load.concurrency }, (_, thread) => {
    const name = `c${thread}`;
    const context: ClientContext = {
      clock,
      nodes,
      config,
      workload: workload.name,
      ...(cluster.runState === undefined ? {} : { state: cluster.runState }),
      ...(cluster.hosts === undefined ? {} : { hosts: cluster.hosts }),
      connect: (node) => cluster.connect(name, node),
      renewTimeout: () => opened.renewTimeout(),
      ...(cluster.address === undefined ? {} : { address: (node, done) => cluster.address?.(name, node, done) }),
      ...defined({ warn, hide, recordCall, keyPrefix }),
      ...(more.clientProgram && { openProgram: programOpener(more.clientProgram, cluster, name, more.unsent) }),
      ...defined({ directAddress: cluster.directAddress, processEnv: cluster.processEnv, commandFor: cluster.commandFor }),
    };
    const client = cluster.client?.(name, context, (own) => openClient(system, own)) ?? openClient(system, context);
    const opened: ClientThread = new ClientThread({
      thread,
      firstProcess,
      seed: plan.seed,
      nodes,
      nodesOf: ({ f }) => nodesByService.get(ofRun.operations[f]?.service ?? '') ?? nodes,
      clock,
      client: withOwnKeys?.(client) ?? client,
      recorder,
      workload: ofRun,
      workloadPlan: plan.workload,
      load: plan.load,
      role: assignClientRole(thread, nodes.length, plan.load),
      keyPool,
      sharedKeys,
      loadGate,
      readBack,
      scenarioLoad,
      ...clientRulesOf(system),
      note,
      ...(more.rules.mayChooseNodes && {
        routes,
        mayDiscover: servicesWithClients(system).some(({ nodes }) => nodes.ports !== undefined),
      }),
    });
    return opened;
  });
}

/** Wait before another attempt: grows with each attempt, up to the maximum. If the first attempt names a leader, there is no wait. */
const RETRY_BACKOFF_MS = 20;
const MAX_RETRY_BACKOFF_MS = 200;
/** Rounds after which attempts leave a loop between nodes. A hint to a dead leader usually corrects itself with the next election. */
const LOOP_ROUNDS = 2;
const HINTED_LOOP_ROUNDS = 6;
/**
 * After its home node has turned a write down, a client writes elsewhere for this long, and then tries its home again. Otherwise each fault
 * would drive more clients to one node, and the other nodes would get no write during later faults.
 */
export const AWAY_MS: Ms = 1000;
/** An error code without a description may mean anything. */
const unknownError = operationErrors.internal;
/** In the notes: the attempt has succeeded, and a scenario has kept its reply from the client. */
const REPLY_WITHHELD = 'reply-withheld';
/** Number of keys whose last seen value a client remembers. */
const MAX_REMEMBERED_KEYS = 256;

interface ThreadOptions extends ClientRules {
  /** Zero-based index of the thread. */
  readonly thread: number;
  readonly firstProcess?: number;
  readonly seed: number;
  readonly nodes: readonly NodeId[];
  /** The nodes of the service to which an operation goes. Default: `nodes`. */
  readonly nodesOf?: ((operation: Operation) => readonly NodeId[]) | undefined;
  readonly clock: Clock;
  readonly client: Client;
  readonly recorder: Recorder;
  readonly workload: Workload;
  readonly workloadPlan: WorkloadPlan;
  readonly load: LoadPlan;
  /** Absent: an ordinary client. A role applies only to the load, not to probes and final reads. */
  readonly role?: ClientRole | undefined;
  /** The keys of the clients that have a role. */
  readonly keyPool?: KeyPool;
  /** Only for the load. Probes keep to keys of their own, on which no abandoned transaction of the load holds a lock. */
  readonly sharedKeys?: SharedKeys | undefined;
  /** May hold back the next operation of the load. */
  readonly loadGate?: { readonly isAtFullSpeed?: boolean; pass(node: NodeId, proceed: () => void): void } | undefined;
  readonly readBack?: ReadBack | undefined;
  readonly scenarioLoad?: ScenarioLoad | undefined;
  /** Writes an attempt that was not answered `ok` to notes.jsonl. */
  readonly note: (note: { readonly [field: string]: Json }) => void;
  /** Absent: every attempt goes to the node that it names, unless its result says otherwise. */
  readonly routes?: ClientRoutes;
  /** Whether the client can find the nodes by itself. Its first invocation then names no node. */
  readonly mayDiscover?: boolean;
}

/** `node`: where the operation ended; undefined if that is not known. */
type Completed = (completion: Completion, node: NodeId | undefined, detail?: CallDetail) => void;

/** One client thread. It has one operation open at a time, which may take several attempts. */
export class ClientThread {
  /** The node that its reads are sent to, whatever happens to that node. */
  readonly home: NodeId;
  /** How many operations of the load it has sent. */
  sentCount = 0;
  readonly #options: ThreadOptions;
  readonly #lastSeen = new Map<string, Json>();
  readonly #source: LoadSource;
  /** What the workload remembers for this client. */
  #memory: Json | undefined;
  #process: number;
  #sequence = 0;
  /** The node that last accepted a write or was named as leader. */
  #leader: NodeId | undefined;
  /** Until then, writes begin at `#leader`. */
  #awayUntilMs: Ms = 0;
  /** Who decides where an attempt goes, as far as the answers so far show. */
  #router: 'thread' | 'driver' | undefined;
  /** Whether results say which node answered. */
  #namesNodes = false;
  #generating = false;
  #busy = false;
  readonly #whenIdle: (() => void)[] = [];
  #stopCount = 0;
  #stoppedAtMs: Ms = 0;
  #setAttemptTimeout: ((timeoutMs: Ms) => void) | undefined;

  constructor(options: ThreadOptions) {
    this.#options = options;
    this.#process = (options.firstProcess ?? 0) + options.thread;
    this.#router = options.mayDiscover === true ? undefined : 'thread';
    this.home = homeOf(options.thread, options.nodes);
    this.#source = openLoad({ ...options, lastSeen: (key) => this.#lastSeen.get(key), memory: () => this.#memory });
  }

  /** How many operations of the load it has skipped while it waited for answers. Not a whole number. */
  get unsentCount(): number {
    return this.#source.unsentCount;
  }

  /** Performs the load of the plan until `stop` or the end of its script. The load phase begins now. */
  start(): void {
    this.#generating = true;
    this.#source.begin(this.#options.clock.now());
    this.#waitForNext();
  }

  /** Goes on with the load after `stop`. */
  resume(): void {
    this.#generating = true;
    this.#source.ended(this.#options.clock.now(), 0);
    this.#waitForNext();
  }

  /** Calls `idle` once the open operation, if any, has ended. */
  stop(idle: () => void): void {
    this.#generating = false;
    this.#stopCount += 1;
    this.#stoppedAtMs = this.#options.clock.now();
    if (this.#busy) this.#whenIdle.push(idle);
    else idle();
  }

  /**
   * Performs a probe. A read stays at the node; a write starts there and follows hints. Without a node, the operation goes where one of the
   * load would.
   */
  perform(operation: Operation, node: NodeId | undefined, done: Completed): void {
    this.#run(operation, node, node !== undefined && operation.readOnly, done);
  }

  /** Performs a final read. It stays at the node even if it changes something, as a dequeue does: it is to show what this node holds. */
  performFinal(operation: Operation, node: NodeId, done: Completed): void {
    this.#run(operation, node, true, done);
  }

  /** A write for `perform` that no other operation of the run repeats; undefined if the workload has none, or none of the kind `f`. */
  probeWrite(attempt: number, key: string | undefined, f?: string): Operation | undefined {
    const { workload, seed, thread } = this.#options;
    const workloadPlan = { ...this.#options.workloadPlan, ...(f !== undefined && { mix: { [f]: 1 } }) };
    return probeWrite({ workload, workloadPlan, seed, client: thread, attempt, key, f, lastSeen: (seen) => this.#lastSeen.get(seen) });
  }

  /** The nodes that can answer this operation. */
  nodesOf(operation: Operation): readonly NodeId[] {
    return this.#options.nodesOf?.(operation) ?? this.#options.nodes;
  }

  /** The final read that depends on what this client remembers, if the workload has one. */
  ownFinalRead(): Operation | undefined {
    const { workload } = this.#options;
    const read = workload.finalReadOf?.(this.#memory);
    return read && finalOperation(workload, read);
  }

  /** The final read that continues a completed one, if any. */
  continuation(operation: Operation, completion: Completion): Operation | undefined {
    return continuation(this.#options.workload, operation, completion);
  }

  /** Gives the open attempt its whole timeout again. */
  renewTimeout(): void {
    this.#setAttemptTimeout?.(this.#options.load.attemptTimeoutMs);
  }

  close(): void {
    this.#generating = false;
    this.#options.client.close();
  }

  #waitForNext(): void {
    const { clock, role, keyPool, sharedKeys, workload, readBack, scenarioLoad } = this.#options;
    const nextAtMs = this.#source.nextAtMs();
    if (nextAtMs === undefined) return;
    const stopCount = this.#stopCount;
    const isCurrent = (): boolean => this.#generating && stopCount === this.#stopCount;
    clock.timer(roundMs(Math.max(0, nextAtMs - clock.now())), () => {
      if (!isCurrent()) return;
      const operation = this.#source.take();
      let sentAtMs = 0;
      const completed: Completed = (completion) => {
        if (scenarioLoad?.completed(operation, completion) === true) keyPool?.retire(operation);
        else if (role !== undefined) keyPool?.completed(operation, completion, revealed(workload, operation, completion));
        else keyPool?.noteWrite(operation, completion);
        sharedKeys?.completed(operation, completion);
        readBack?.note(operation);
        this.#source.ended(clock.now(), (isCurrent() ? clock.now() : this.#stoppedAtMs) - sentAtMs);
        if (isCurrent()) this.#waitForNext();
      };
      this.#whenClear(operation, isCurrent, () => {
        this.sentCount += 1;
        sentAtMs = clock.now();
        readBack?.note(operation);
        this.#run(operation, undefined, false, completed, role);
      });
    });
  }

  /** Calls `send` once neither the load gate nor a read-back holds the operation back. Until then, the thread takes part in the read-back. */
  #whenClear(operation: Operation, isCurrent: () => boolean, send: () => void): void {
    const { thread, role, loadGate, readBack } = this.#options;
    const tryAgain = (): void => this.#whenClear(operation, isCurrent, send);
    const proceed = (): void => {
      if (!isCurrent()) return;
      // A reader never writes, and never leaves its node, which may not serve reads.
      if (readBack === undefined || role?.name === 'reader') return send();
      const read = readBack.take(thread);
      if (read === undefined) return readBack.holdsBack(operation) ? readBack.wait(tryAgain) : send();
      const completed: Completed = ({ type }) => {
        readBack.completed(read, thread, type === 'ok');
        tryAgain();
      };
      this.#run(read.operation, undefined, false, completed, role, { readBackSinceMs: roundMs(read.sinceMs) });
    };
    if (loadGate === undefined) proceed();
    else loadGate.pass(homeOf(thread, this.nodesOf(operation)), proceed);
  }

  /** `mark`: only for a read-back. The thread forgets the answer to such a read, because its draws depend on what it remembers. */
  #run(operation: Operation, at: NodeId | undefined, stays: boolean, done: Completed, role?: ClientRole, mark?: CallDetail): void {
    const { recorder, clock, load } = this.#options;
    const process = this.#process;
    this.#busy = true;
    this.#sequence += 1;
    const isAway = !operation.readOnly && clock.now() < this.#awayUntilMs;
    const nodes = this.nodesOf(operation);
    const home = homeOf(this.#options.thread, nodes);
    const wanted = at ?? (isAway ? this.#leader : undefined) ?? home;
    const first = nodes.includes(wanted) ? wanted : home;
    // A final read names the node that it is meant for, unless nothing will show whether that node has answered.
    const isNamed = this.#router === 'thread' || (stays && (this.#router === undefined || this.#namesNodes));
    const invocation = recorder.invoke(process, operation, isNamed ? first : undefined, otherKeys(this.#options.workload, operation), mark);
    const longTimeoutMs = role?.name === 'waiter' && !operation.readOnly ? role.timeoutMs : undefined;
    const deadline = clock.now() + (longTimeoutMs ?? load.operationTimeoutMs);
    const attemptTimeoutMs = longTimeoutMs ?? load.attemptTimeoutMs;
    const call = { operation, process, invocation, stays, deadline, attemptTimeoutMs, role, nodes, home };
    this.#attempts(call, first, (completion, node, detail) => {
      recorder.complete(process, operation, completion, node, mark === undefined ? detail : { ...detail, ...mark });
      if (mark === undefined) {
        this.#rememberValue(operation, completion);
        this.#memory = this.#options.workload.remember?.(this.#memory, operation, completion);
      }
      if (completion.type === 'info') this.#takeNewProcess();
      this.#busy = false;
      for (const idle of this.#whenIdle.splice(0)) idle();
      done(completion, node, detail);
    });
  }

  #attempts(call: OpenCall, first: NodeId, done: Completed): void {
    const { clock, note, appliesOnce, singleAttempt = false, scenarioLoad, load } = this.#options;
    const repeatable = call.operation.readOnly || appliesOnce;
    let attempt = 0;
    let indefinite = false;
    const tried: NodeId[] = [];
    let wasHinted = false;
    const next = (node: NodeId, previous?: AttemptResult) => {
      attempt += 1;
      tried.push(node);
      const sentAtMs = clock.now();
      const left = call.deadline - sentAtMs;
      const ended = scenarioLoad?.attempted(call.operation, this.#router === 'driver' ? undefined : node);
      this.#attempt(call.operation, node, Math.min(call.attemptTimeoutMs, left), (result) => {
        const answerer = this.#answererOf(node, result);
        ended?.(this.#outcomeOf(result), answerer);
        if (result.type === 'ok') {
          const spareMs = call.deadline - clock.now() - load.attemptTimeoutMs;
          const isWithheld = scenarioLoad?.withholdsReply(call.operation, spareMs, () => next(node)) === true;
          if (!isWithheld) return done({ type: 'ok', value: result.value }, answerer, result.detail);
          indefinite = true;
          return note({ invocation: call.invocation, process: call.process, attempt, node, error: REPLY_WITHHELD, atMs: clock.now() });
        }
        if (node === call.home && !call.operation.readOnly) this.#awayUntilMs = clock.now() + AWAY_MS;
        const { error, hint } = result;
        const { invocation, process } = call;
        const atMs = clock.now();
        note(
          hint === undefined
            ? { invocation, process, attempt, node, error, atMs }
            : { invocation, process, attempt, node, error, hint, atMs },
        );
        const { definite, retry } = this.#options.errors[error] ?? unknownError;
        if (!definite) indefinite = true;
        if (hint !== undefined) wasHinted = true;
        const backoff = backoffMs(call, attempt, hint);
        // If the operation must be answered by this node, `not-leader` is the node's final answer.
        const refusedForGood = call.stays && error === 'not-leader';
        const givesUp =
          singleAttempt || refusedForGood || (call.role !== undefined && givesUpAfter(call.role, attempt, clock.now() - sentAtMs));
        if (retry && !givesUp && (!indefinite || repeatable) && clock.now() + backoff < call.deadline) {
          clock.timer(backoff, () => next(withoutLoop(this.#nextNode(call, node, result), tried, call.nodes, wasHinted), result));
          return;
        }
        // The deadline may leave the last attempt no time. Its timeout must not hide what the node has said to the one before.
        const isCutShort = error === 'timeout' && left < call.attemptTimeoutMs;
        const last = isCutShort && previous?.type === 'error' && previous.seen !== undefined ? previous : result;
        const seen = last.seen === undefined ? {} : { seen: last.seen };
        // A read has no effect, however it ended. Any other operation that may have had an effect stays unknown for good.
        if (indefinite && !call.operation.readOnly) done({ type: 'info', error }, answerer, result.detail);
        else done({ type: 'fail', error: last.error, ...seen }, answerer, result.detail);
      });
    };
    next(first);
  }

  #outcomeOf(result: AttemptResult): 'ok' | 'refused' | 'unknown' {
    if (result.type === 'ok') return 'ok';
    return (this.#options.errors[result.error] ?? unknownError).definite ? 'refused' : 'unknown';
  }

  #attempt(operation: Operation, node: NodeId, timeoutMs: Ms, done: (result: AttemptResult) => void): void {
    const { client, clock } = this.#options;
    let timer: Timer | undefined;
    let over = false;
    const finish = (result: AttemptResult) => {
      if (over) return;
      over = true;
      if (timer !== undefined) clock.cancel(timer);
      if (!operation.readOnly && result.type === 'ok') this.#leader = node;
      done(result);
    };
    this.#setAttemptTimeout = (ms) => {
      if (over) return;
      if (timer !== undefined) clock.cancel(timer);
      timer = clock.timer(ms, () => {
        client.abandon();
        finish({ type: 'error', error: 'timeout' });
      });
    };
    this.#setAttemptTimeout(timeoutMs);
    this.#options.routes?.ask(`c${this.#options.thread}`, node);
    client.attempt(node, operation, { session: `p${this.#process}`, sequence: this.#sequence }, finish);
  }

  /** The node that gave this result to an attempt for `asked`; undefined if a driver chose it and does not say which. */
  #answererOf(asked: NodeId, { type, node }: AttemptResult): NodeId | undefined {
    if (node !== undefined) this.#namesNodes = true;
    if (type === 'ok' && this.#router !== 'driver') {
      const isElsewhere = node === undefined ? this.#options.routes?.isInDoubt(asked) === true : node !== asked;
      this.#router = isElsewhere ? 'driver' : 'thread';
    }
    return node ?? (this.#router === 'driver' ? undefined : asked);
  }

  /**
   * Chooses the node of the next attempt. A read stays at its node unless only a leader serves reads; a write follows the hint or tries the
   * next node, unless the load says that clients stay.
   */
  #nextNode(call: OpenCall, node: NodeId, result: { readonly hint?: NodeId; readonly error: string }): NodeId {
    const { load } = this.#options;
    const { nodes, home } = call;
    if (call.role?.name === 'reader') return home;
    if (call.stays || (result.error === 'timeout' && load.staysAfterTimeout === true)) return node;
    if (call.operation.readOnly && result.error !== 'not-leader') return home;
    if (result.hint !== undefined && nodes.includes(result.hint)) {
      this.#leader = result.hint;
      return result.hint;
    }
    this.#leader = undefined;
    return nodes[(nodes.indexOf(node) + 1) % nodes.length] ?? home;
  }

  #rememberValue(operation: Operation, completion: Completion): void {
    const { key } = operation;
    if (key === undefined) return;
    const value = revealed(this.#options.workload, operation, completion);
    if (value === undefined) return;
    this.#lastSeen.delete(key);
    this.#lastSeen.set(key, value);
    if (this.#lastSeen.size <= MAX_REMEMBERED_KEYS) return;
    const [oldest] = this.#lastSeen.keys();
    if (oldest !== undefined) this.#lastSeen.delete(oldest);
  }

  /** An operation whose outcome is unknown stays open for ever, so its process number is never used again. */
  #takeNewProcess(): void {
    this.#process += this.#options.load.concurrency;
    this.#sequence = 0;
  }
}

interface OpenCall {
  readonly operation: Operation;
  readonly process: number;
  /** Index of the invocation in the history. */
  readonly invocation: number;
  /** Whether all attempts go to the node of the first. */
  readonly stays: boolean;
  readonly deadline: Ms;
  readonly attemptTimeoutMs: Ms;
  readonly role: ClientRole | undefined;
  readonly nodes: readonly NodeId[];
  readonly home: NodeId;
}

function backoffMs({ role }: OpenCall, attempt: number, hint: NodeId | undefined): Ms {
  if (role?.name === 'reader') return role.retryMs;
  if (hint !== undefined && attempt === 1) return 0;
  return Math.min(MAX_RETRY_BACKOFF_MS, RETRY_BACKOFF_MS * attempt);
}

/**
 * Breaks a loop between some nodes, like a follower that sends the client on and a dead node: after some rounds, a node
 * that the attempts have not reached comes first. `tried`: the nodes of the attempts so far.
 */
function withoutLoop(chosen: NodeId, tried: readonly NodeId[], nodes: readonly NodeId[], wasHinted: boolean): NodeId {
  if (tried.length < LOOP_ROUNDS || chosen === tried.at(-1)) return chosen;
  const arrivalsAt = (node: NodeId): number => tried.filter((each, i) => each === node && tried[i - 1] !== node).length;
  const fewest = Math.min(...nodes.map(arrivalsAt));
  const isLoop = arrivalsAt(chosen) >= fewest + (wasHinted ? HINTED_LOOP_ROUNDS : LOOP_ROUNDS);
  return (isLoop ? nodes.find((node) => arrivalsAt(node) === fewest) : undefined) ?? chosen;
}

/** The home of thread i is node i mod n, even while that node is in a minority: this makes stale data visible. */
function homeOf(thread: number, nodes: readonly NodeId[]): NodeId {
  return nodes[thread % nodes.length] ?? '';
}
