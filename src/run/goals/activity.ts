/** Follows what the nodes do during a run, as clients, links and their progress show it. The goals take their evidence from here. */
import {
  type ClientEvent,
  type Clock,
  type ErrorMeaning,
  type FaultStart,
  faultKindOf,
  getOrInsert,
  type HistoryEvent,
  isJsonObject,
  isQuery,
  type JsonObject,
  type Links,
  type LinkUse,
  type Ms,
  type NodeActivity,
  type NodeId,
  type NodeObservation,
  nodesForClients,
  type Plan,
  parseLink,
  possibleFaults,
  restartsNodes,
  servicePlanOf,
  stateUnder,
  worldNamed,
} from '../../core/index.ts';
import { CatchUp } from './catch-up.ts';
import { ReadRouting } from './read-routing.ts';

/** The time of a fault's event may differ by this much from the time at which its process really ends or starts. */
const DYING_MS: Ms = 80;

interface ActivityOptions {
  readonly plan: Plan;
  readonly clock: Clock;
  readonly links: Pick<Links, 'used'>;
  readonly errors: Readonly<Record<string, ErrorMeaning>>;
  /** Whether an HTTP status counts as a node's own refusal only if it also came before the faults. Default: no. */
  readonly distrustsNewStatuses?: boolean;
  leaders(): readonly NodeId[];
  /** Whether the node is down or paused. It may still serve just after its fault has begun, and again before that ends. */
  isStopped(node: NodeId): boolean;
  isReadOnly(invocation: ClientEvent): boolean;
}

/** Whether the connections between nodes pass the proxies, which count their requests. */
export function seesLinks(plan: Plan): boolean {
  const { startsNodes, privateNamespaces } = worldNamed(plan.world);
  if (!startsNodes) return false;
  return !privateNamespaces || possibleFaults(plan).some(({ kind }) => faultKindOf(kind)?.picksConnections === true);
}

/** The nodes that a fault's target names, by themselves or as ends of links. */
function nodesIn(target: readonly string[]): string[] {
  return [...new Set(target.flatMap((text) => Object.values(parseLink(text) ?? { text })))];
}

/** Whether a call got no answer, or a 5xx. Any other error may be the application's way to say no. */
export function isUnanswered(error: string): boolean {
  return /^(?:timeout|reset|refused|interrupted|http-5\d\d)$/.test(error);
}

const answeringErrors: readonly string[] = ['not-leader', 'rejected-midway', 'unexpected'];

/** Whether a node that ends an operation with this error has understood it, and has said no for a reason of its own. */
function isAnswer(error: string, errors: Readonly<Record<string, ErrorMeaning>>): boolean {
  return (errors[error]?.definite === true && !errors[error].retry) || answeringErrors.includes(error) || /^http-[34]/.test(error);
}

export class Activity implements NodeActivity {
  /** By the fault's id. */
  readonly faultStarts: Map<string, FaultStart> = new Map();
  /** By node: the client thread whose write it has acknowledged last. */
  readonly lastWriters: Map<NodeId, number> = new Map();
  /** By kind of operation. */
  readonly errorsBeforeFaults: Map<string, Set<string>> = new Map();
  /** For each node that has worked again after a broken link, without a restart in between: the fault that broke it. */
  readonly recovered: Map<NodeId, string> = new Map();
  /** For each node that was restarted before it had worked again: the fault that broke its link, and the one that restarted it. */
  readonly restartedBeforeRecovery: Map<NodeId, { readonly broken: string; readonly restarted: string }> = new Map();
  /** The nodes that have not both answered and caught up since a fault broke a link of theirs, with that fault. */
  readonly awaitingRecovery: Map<NodeId, string> = new Map();
  /** The nodes of `awaitingRecovery` that have answered, but have not caught up. */
  readonly behind: Set<NodeId> = new Set();
  /** The nodes without which a write has succeeded. */
  readonly notNeededForWrites: Set<NodeId> = new Set();
  /** For each kind of write: when the last one began that each node has acknowledged. A driver may not name the node: that is `''`. */
  readonly writes: Map<string, Map<NodeId, Ms>> = new Map();
  /** For each action: the nodes that have acknowledged it in a control before the load. That may have been all that they can give. */
  readonly controlWrites: Map<string, Set<NodeId>> = new Map();
  /** Like `writes`: when the last call began that got no answer, or a 5xx. */
  readonly unanswered: Map<string, Map<NodeId, Ms>> = new Map();
  readonly acknowledgedAtMs: Map<NodeId, Ms> = new Map();
  /** When each node has last answered with a 5xx. */
  readonly serverErrorAtMs: Map<NodeId, Ms> = new Map();
  readonly failovers: Set<string> = new Set();
  readonly readRouting: ReadRouting = new ReadRouting();
  lastFaultEndMs: Ms = 0;
  servedAtMs: Ms = 0;
  /** When the load was last seen to get no answers, although no fault was active. */
  silentAtMs: Ms = 0;
  /** The active faults without a failover so far, and when they began. */
  readonly #awaitingFailover = new Map<string, Ms>();
  readonly #options: ActivityOptions;
  readonly #catchUp: CatchUp;
  readonly #open = new Map<number, { readonly invocation: ClientEvent; readonly stoppedThen: readonly NodeId[] }>();
  readonly #answeredAtMs = new Map<NodeId, Ms>();
  readonly #startedAtMs = new Map<NodeId, Ms>();
  /** The nodes that a fault holds down, and since when. */
  readonly #downSinceMs = new Map<NodeId, Ms>();
  readonly #writersBeforeFaults = new Set<NodeId>();
  readonly #stoppedAtMs = new Map<NodeId, Ms>();
  readonly #hanging = new Set<NodeId>();
  #linksBeforeLoad: readonly LinkUse[] = [];
  #beforeFaults: { readonly links: readonly LinkUse[]; readonly okCount: number } | undefined;
  #hasReferred = false;
  #okCount = 0;
  #loadFromMs: Ms = 0;

  constructor(options: ActivityOptions) {
    this.#options = options;
    this.#catchUp = new CatchUp(options.plan.system);
  }

  /** Whether several nodes take writes side by side. Otherwise a node may leave them to another one after a failover. */
  get hasSeveralWriters(): boolean {
    return this.#writersBeforeFaults.size > 1 && !this.#hasReferred;
  }

  /** Whether the load has got going: a write has succeeded, or about one read of each client. If only controls have succeeded, a refusal will do. */
  get isLoaded(): boolean {
    if (this.controlWrites.size > 0 && this.servedAtMs > 0) return true;
    return this.writes.size > 0 || this.#okCount >= this.#options.plan.load.concurrency;
  }

  get loadFromMs(): Ms {
    return this.#loadFromMs;
  }

  event(event: HistoryEvent): void {
    const atMs = event.time / 1e6;
    if (event.process !== 'nemesis') return this.#clientEvent(event);
    if (!isJsonObject(event.value)) return;
    if (event.f === 'phase' && event.value['name'] === 'safety') {
      this.#loadFromMs = atMs;
      this.#linksBeforeLoad = this.links().map((use) => ({ ...use }));
    }
    if (event.f === 'phase' && ['core', 'heal'].includes(String(event.value['name']))) this.readRouting.loadEnded();
    if (event.f === 'fault-begin') this.#faultBegan(event.value, atMs);
    if (event.f === 'fault-end') this.#faultEnded(String(event.value['id']), event.value['state'] === 'in-force', atMs);
  }

  /** Takes the place of `event` before the load, so that scenarios still wait for the load itself. */
  controlEvent({ type, f, node = '' }: ClientEvent): void {
    if (type === 'ok' && !isQuery(this.#options.plan, f)) getOrInsert(this.controlWrites, f, () => new Set()).add(node);
  }

  /** Must be called for each attempt that was not answered `ok`. The history names only the last node of an operation. */
  attempt(node: NodeId, error: string, process: number): void {
    const invocation = this.#open.get(process)?.invocation;
    if (error === 'not-leader' && invocation !== undefined && this.#options.isReadOnly(invocation))
      this.readRouting.referredRead(node, invocation);
    if (error.startsWith('http-5')) this.serverErrorAtMs.set(node, this.#options.clock.now());
    this.#hasReferred ||= error === 'not-leader';
    if (isAnswer(error, this.#options.errors)) this.#answered(node);
  }

  observe(observation: Pick<NodeObservation, 'node' | 'progress'>): void {
    if (observation.progress === undefined) return;
    this.#catchUp.observe(observation);
    for (const node of this.behind) this.#recoverIfCaughtUp(node);
  }

  /** To be called when probes and queries have shown that every node works. */
  allRecovered(): void {
    for (const node of this.awaitingRecovery.keys()) this.#recoverIfCaughtUp(node);
  }

  /** To be called when the plan has accepted a hang of the node. It then no longer has to show that it recovers without a restart. */
  noteKnownHang(node: NodeId): void {
    this.#hanging.add(node);
    this.awaitingRecovery.delete(node);
    this.behind.delete(node);
    this.restartedBeforeRecovery.delete(node);
  }

  /** To be called when a node that has ended by itself is started again. */
  revived(node: NodeId): void {
    const nowMs = this.#options.clock.now();
    this.#stoppedAtMs.set(node, nowMs - DYING_MS);
    this.#startedAtMs.set(node, nowMs);
  }

  /** Whether a node that ends an operation with this error works, and has only turned the operation down. */
  isOwnRefusal(f: string, error: string): boolean {
    const { errors, distrustsNewStatuses = false } = this.#options;
    const isNewStatus = error.startsWith('http-') && this.errorsBeforeFaults.get(f)?.has(error) !== true;
    return isAnswer(error, errors) && !(distrustsNewStatuses && isNewStatus);
  }

  lacksProgress(node: NodeId): boolean {
    return this.awaitingRecovery.has(node) && this.#catchUp.isBehind(node);
  }

  hasAnswered(node: NodeId): boolean {
    return this.#answeredAtMs.has(node);
  }

  /** Whether the node has sent a client any answer since this time, even a 5xx. */
  hasRespondedSince(node: NodeId, sinceMs: Ms): boolean {
    return Math.max(this.#answeredAtMs.get(node) ?? 0, this.serverErrorAtMs.get(node) ?? 0) > sinceMs;
  }

  /** The links between nodes on which bytes were seen. */
  links(): LinkUse[] {
    const { nodes } = this.#options.plan.system;
    return this.#options.links.used().filter(({ from, to }) => nodes.includes(from) && nodes.includes(to));
  }

  requestsBeforeLoad({ from, to }: LinkUse): number {
    return this.#linksBeforeLoad.find((use) => use.from === from && use.to === to)?.requests ?? 0;
  }

  /** The requests on these links for each operation that succeeded before the first fault; 0 if none did. */
  requestsPerOperation(wanted: readonly LinkUse[]): number {
    const { links, okCount } = this.#beforeFaults ?? { links: this.links(), okCount: this.#okCount };
    const own = links.filter((use) => wanted.some(({ from, to }) => use.from === from && use.to === to));
    return okCount === 0 ? 0 : own.reduce((sum, use) => sum + use.requests - this.requestsBeforeLoad(use), 0) / okCount;
  }

  hasDialled(node: NodeId): boolean {
    return this.links().some(({ from }) => from === node);
  }

  hasDialledSinceStart(node: NodeId): boolean {
    const sinceMs = this.#restartedAtMs(node) ?? Number.NEGATIVE_INFINITY;
    return this.links().some(({ from, lastRequestAtMs }) => from === node && lastRequestAtMs > sinceMs);
  }

  /** What a worker sends after this time comes from its new process. A kill can take long, so the time of its beginning is not enough. */
  #restartedAtMs(node: NodeId): Ms | undefined {
    const stoppedAtMs = this.#stoppedAtMs.get(node);
    return stoppedAtMs === undefined ? undefined : Math.max(stoppedAtMs + DYING_MS, (this.#startedAtMs.get(node) ?? 0) - DYING_MS);
  }

  /** When a fault has restarted the node, if no other node has answered it since. */
  unansweredSinceMs(node: NodeId): Ms | undefined {
    const sinceMs = this.#restartedAtMs(node) ?? Number.POSITIVE_INFINITY;
    const isAnswered = this.links().some(({ from, lastReplyAtMs = 0 }) => from === node && lastReplyAtMs > sinceMs);
    return isAnswered ? undefined : this.#startedAtMs.get(node);
  }

  /**
   * When the node was last seen at work: its service answered a client, or, without clients, a request passed one of its links. A node
   * that has shown neither during the load cannot be observed, so it counts as working whenever clients get answers.
   */
  workedAtMs(node: NodeId, links: readonly LinkUse[] = this.links()): Ms {
    const { system } = this.#options.plan;
    const service = servicePlanOf(system, node);
    const lastAnswerOf = (nodes: readonly NodeId[]): Ms => Math.max(0, ...nodes.map((each) => this.#answeredAtMs.get(each) ?? 0));
    if (service?.takesClients === true) return lastAnswerOf(service.nodes);
    const requestsMs = links.flatMap(({ from, to, lastRequestAtMs }) => (from === node || to === node ? lastRequestAtMs : []));
    const lastRequestMs = Math.max(0, ...requestsMs);
    return lastRequestMs > this.#loadFromMs ? lastRequestMs : lastAnswerOf(nodesForClients(system));
  }

  #clientEvent(event: ClientEvent): void {
    const { isStopped } = this.#options;
    if (event.type === 'invoke') {
      this.#open.set(event.process, { invocation: event, stoppedThen: [...this.#downSinceMs.keys()].filter(isStopped) });
      return;
    }
    const { invocation, stoppedThen = [] } = this.#open.get(event.process) ?? {};
    this.#open.delete(event.process);
    if (event.error !== undefined && this.faultStarts.size === 0)
      getOrInsert(this.errorsBeforeFaults, event.f, () => new Set()).add(event.error);
    if (invocation !== undefined && event.error !== undefined && isUnanswered(event.error))
      getOrInsert(this.unanswered, event.f, () => new Map()).set(event.node ?? '', invocation.time / 1e6);
    const isDeclined = event.error !== undefined && event.error !== 'not-leader' && isAnswer(event.error, this.#options.errors);
    if ((event.type === 'ok' || isDeclined) && invocation !== undefined && !this.#options.isReadOnly(invocation))
      this.servedAtMs = event.time / 1e6;
    if (event.type !== 'ok' || invocation === undefined) return;
    if (!isQuery(this.#options.plan, event.f)) this.#okCount += 1;
    for (const node of event.node === undefined ? nodesForClients(this.#options.plan.system) : [event.node]) this.#answered(node);
    if (this.#options.isReadOnly(invocation)) {
      if (event.node !== undefined) this.readRouting.servedRead(event.node, invocation);
      return;
    }
    if (event.node !== undefined) this.lastWriters.set(event.node, event.process % this.#options.plan.load.concurrency);
    const beganAtMs = invocation.time / 1e6;
    this.acknowledgedAtMs.set(event.node ?? '', event.time / 1e6);
    const stopped = stoppedThen.filter(isStopped);
    this.#noteFailovers(event.node ?? '', beganAtMs, stopped);
    getOrInsert(this.writes, event.f, () => new Map()).set(event.node ?? '', beganAtMs);
    if (this.faultStarts.size === 0 && event.node !== undefined) this.#writersBeforeFaults.add(event.node);
    for (const [node, sinceMs] of this.#downSinceMs) {
      if (beganAtMs > sinceMs && node !== event.node && stopped.includes(node)) this.notNeededForWrites.add(node);
    }
  }

  #answered(node: NodeId): void {
    this.#answeredAtMs.set(node, this.#options.clock.now());
    // A node that answers is no longer down, though its fault ends only when it is ready.
    if (this.#downSinceMs.has(node)) this.#downSinceMs.set(node, Number.POSITIVE_INFINITY);
    this.#recoverIfCaughtUp(node);
  }

  /** For a node that has answered. That alone proves little: a node that no longer replicates still says `not-leader`. */
  #recoverIfCaughtUp(node: NodeId): void {
    const fault = this.awaitingRecovery.get(node);
    if (fault === undefined) return;
    if (this.#catchUp.isBehind(node)) {
      this.behind.add(node);
      return;
    }
    this.behind.delete(node);
    this.awaitingRecovery.delete(node);
    this.recovered.set(node, fault);
  }

  /** `stopped`: the nodes that were down or paused at both ends of the write. */
  #noteFailovers(writer: NodeId, writeBeganAtMs: Ms, stopped: readonly NodeId[]): void {
    for (const [id, sinceMs] of this.#awaitingFailover) {
      const { kind = '', targets = [] } = this.faultStarts.get(id) ?? {};
      const mayHaveServed = stateUnder(kind) !== undefined && targets.some((node) => !stopped.includes(node));
      if (writeBeganAtMs <= sinceMs || targets.includes(writer) || mayHaveServed) continue;
      this.#awaitingFailover.delete(id);
      this.failovers.add(id);
    }
  }

  #faultBegan({ id, kind, target }: JsonObject, atMs: Ms): void {
    const { plan, leaders } = this.#options;
    const targets = nodesIn([target ?? []].flat().map(String)).filter((node) => plan.system.nodes.includes(node));
    const links = this.links();
    this.#beforeFaults ??= { links: links.map((use) => ({ ...use })), okCount: this.#okCount };
    const working = targets.filter((node) => this.workedAtMs(node, links) > (this.#startedAtMs.get(node) ?? this.#loadFromMs));
    this.faultStarts.set(String(id), { kind: String(kind), targets, working, leaders: leaders(), okCount: this.#okCount });
    this.#awaitingFailover.set(String(id), atMs);
    this.readRouting.faultBegan(String(kind));
    for (const node of stateUnder(String(kind)) === undefined ? [] : targets) this.#downSinceMs.set(node, atMs);
    if (!restartsNodes(String(kind))) return;
    for (const node of targets) {
      this.#stoppedAtMs.set(node, atMs);
      // An earlier recovery does not excuse a node that has had its time to catch up.
      if (this.behind.has(node) && atMs - this.lastFaultEndMs > plan.phases.convergenceMs) this.recovered.delete(node);
      this.behind.delete(node);
      const broken = this.awaitingRecovery.get(node);
      if (broken !== undefined && this.awaitingRecovery.delete(node) && !this.#hanging.has(node))
        this.restartedBeforeRecovery.set(node, { broken, restarted: String(id) });
    }
  }

  #faultEnded(id: string, hadEffect: boolean, atMs: Ms): void {
    const start = this.faultStarts.get(id);
    if (start === undefined) return;
    const { kind, targets } = start;
    this.lastFaultEndMs = atMs;
    this.#awaitingFailover.delete(id);
    const isSuccessor = (node: NodeId): boolean => !targets.includes(node) && !start.leaders.includes(node);
    if (this.#options.leaders().some(isSuccessor)) this.failovers.add(id);
    const needsRecovery = hadEffect && faultKindOf(kind)?.goals.some(({ of }) => of === 'recovery') === true;
    for (const node of targets) {
      if (stateUnder(kind) !== undefined) this.#downSinceMs.delete(node);
      if (restartsNodes(kind)) this.#startedAtMs.set(node, atMs);
      if (!needsRecovery) continue;
      this.awaitingRecovery.set(node, id);
      this.behind.delete(node);
      this.#catchUp.begin(node);
    }
  }
}
