/**
 * Follows whether the situation of a scenario arises. The evidence is what every system shows: answers to clients, statuses, messages on
 * links, and delayed syncs. A step ends at its evidence. A service of an application has no clients of its own to watch, so there a step
 * ends after a share of the failover time, and nothing is looked for.
 */
import type {
  FullScenarioContext,
  FullScenarioView,
  InjectedFault,
  NodeId,
  RecordedFault,
  ScenarioCluster,
  ScenarioSteps,
} from '../system/index.ts';

/** Returns what is still missing, as a clause. Undefined if the evidence is there. */
export type Evidence = () => string | undefined;

type Nodes = readonly NodeId[];

interface WaitOptions {
  /** The rest if the situation is not sought, between two shares of the shortest failover. Default: none. */
  readonly orRest?: readonly [least: number, most: number];
  /** Default: twice the longest failover. */
  readonly withinMs?: number;
}

const AWAITED_FAILOVERS = 2;
/** More than the few entries that a store keeps behind a snapshot. */
const MISSED_WRITES = 30;
/** A node may have got so many writes, and not yet have reported them. */
const IN_FLIGHT_WRITES = 2;

export class Situation {
  /** False for a service of an application. */
  readonly isSought: boolean;
  readonly #context: FullScenarioContext;
  readonly #cluster: ScenarioCluster | undefined;
  #lack: string | undefined;

  constructor(context: FullScenarioContext, cluster?: ScenarioCluster) {
    this.isSought = context.clients !== undefined;
    this.#context = context;
    this.#cluster = cluster;
  }

  /** For `run` to return. */
  get result(): true | string {
    return this.#lack ?? true;
  }

  /** Waits for the evidence, which the situation needs. */
  *await(evidence: Evidence, options: WaitOptions = {}): ScenarioSteps {
    yield* this.try(evidence, options);
    this.require(evidence);
  }

  /** Waits for the evidence, but the situation can do without it. */
  *try(evidence: Evidence, { orRest, withinMs }: WaitOptions = {}): ScenarioSteps {
    const cluster = this.#cluster;
    if (this.isSought)
      yield* this.#context.waitFor(() => evidence() === undefined, withinMs ?? (cluster && AWAITED_FAILOVERS * cluster.longMs));
    else if (orRest !== undefined && cluster !== undefined) yield* cluster.rest(...orRest);
  }

  require(evidence: Evidence): void {
    if (this.isSought) this.#lack ??= evidence();
  }

  /** The others go on without this node for dozens of writes, and delete keys that it holds. */
  *awaitAbsence(node: NodeId, others: Nodes, options: WaitOptions = {}): ScenarioSteps {
    const { clients } = this.#context;
    const writeCount = this.counter('writes', others, 'ok');
    const deleteCount = this.counter('deletes', others, 'ok');
    if (clients !== undefined) yield* clients.deleteKeys();
    yield* this.await(() => {
      if (writeCount() < MISSED_WRITES) return `${node} missed fewer than ${MISSED_WRITES} writes`;
      return clients?.hasDeletes === true && deleteCount() === 0 ? `${node} missed no delete` : undefined;
    }, options);
  }

  /** Gives a node that has returned a time between two shares of the shortest failover, or less if it is seen to catch up. */
  *awaitCatchUp(node: NodeId, least: number, most: number): ScenarioSteps {
    const cluster = this.#cluster;
    if (cluster === undefined) return;
    if (this.isSought && this.#progressOf(node) > 0) yield* this.try(this.advances(node), { withinMs: most * cluster.shortMs });
    else yield* cluster.rest(least, most);
  }

  /** With `appliesOnce`: waits until a call has succeeded whose client has not got the reply. `repeatCalls` must follow. */
  *withholdReplies(): ScenarioSteps {
    const { clients } = this.#context;
    if (clients?.repeatsCalls !== true) return;
    yield* clients.withholdReplies();
    yield* this.await(unless(() => clients.withheldCount() > 0, 'no call succeeded that could be repeated'));
  }

  *repeatCalls(): ScenarioSteps {
    const { clients } = this.#context;
    if (clients?.repeatsCalls !== true) return;
    this.require(unless(() => clients.withheldCount() > 0, 'the timeout of the clients did not let a call wait for its repeat'));
    yield* clients.repeatCalls();
  }

  /** Counts the attempts at these nodes that are sent from now on. */
  counter(of: 'reads' | 'writes' | 'deletes', nodes: Nodes, outcome?: 'ok' | 'unanswered'): () => number {
    const { clients, view } = this.#context;
    const query = { of, nodes, sinceMs: view.nowMs(), ...(outcome !== undefined && { outcome }) };
    return () => clients?.count(query) ?? 0;
  }

  /** These nodes acknowledge so many writes that are sent from now on. */
  acknowledged(nodes: Nodes, wanted: number): Evidence {
    return atLeast(wanted, this.counter('writes', nodes, 'ok'), 'write', `acknowledged by ${nodes.join(', ')}`);
  }

  /** The node acknowledges a write from now on, whenever that was sent. */
  acknowledges(node: NodeId): Evidence {
    const { view } = this.#context;
    const { acknowledgedAtMs, loadFromMs } = view.activity;
    const sinceMs = loadFromMs + view.nowMs();
    // A driver may not name the node.
    const isSeen = (): boolean => [node, ''].some((name) => (acknowledgedAtMs.get(name) ?? 0) > sinceMs);
    return unless(isSeen, `no write was acknowledged by ${node} in time`);
  }

  /** The node gets further than any is now. If it reports no progress, only a write of the cluster can show that. */
  advances(node: NodeId): Evidence {
    const nodes = this.#cluster?.nodes ?? [node];
    if (this.#progressOf(node) === 0) return this.acknowledged(nodes, 1);
    const highest = Math.max(...nodes.map((each) => this.#progressOf(each)));
    return unless(() => this.#progressOf(node) > highest + IN_FLIGHT_WRITES, `${node} got no newer writes in time`);
  }

  /** The node takes so many writes from now on, and gives no clear answer. */
  unanswered(node: NodeId, wanted = 1): Evidence {
    return atLeast(wanted, this.counter('writes', [node], 'unanswered'), 'write', `left open by ${node}`);
  }

  /** Clients send a read to one of these nodes from now on. */
  askedToRead(nodes: Nodes): Evidence {
    return atLeast(1, this.counter('reads', nodes), 'read', `sent to ${nodes.join(', ')}`);
  }

  /** How many messages or syncs these faults have met so far. */
  affectedCount(faults: readonly (string | InjectedFault | undefined)[]): number {
    const ids = faults.flatMap((fault) => (typeof fault === 'object' ? fault.id : (fault ?? [])));
    return faultsWithIds(ids, this.#context.view).reduce((sum, { report }) => {
      const { affected = 0, delayed = 0 } = Object(report.effect);
      return sum + affected + delayed;
    }, 0);
  }

  /** One of these faults has met a message or a sync. */
  met(faults: readonly (string | InjectedFault | undefined)[], lack: string): Evidence {
    return unless(() => this.affectedCount(faults) > 0, lack);
  }

  #progressOf(node: NodeId): number {
    return this.#context.view.replicas.progressOf?.(node) ?? 0;
  }
}

export function unless(isSeen: () => boolean, lack: string): Evidence {
  return () => (isSeen() ? undefined : lack);
}

export function allOf(...parts: readonly Evidence[]): Evidence {
  return () => parts.map((part) => part()).find((lack) => lack !== undefined);
}

function atLeast(wanted: number, count: () => number, noun: string, fate: string): Evidence {
  return () => {
    const seen = count();
    if (seen >= wanted) return undefined;
    return seen === 0 ? `no ${noun} was ${fate} in time` : `only ${seen} of ${wanted} ${noun}s were ${fate} in time`;
  };
}

/** A view that a test has built may lack the quick way. */
export function faultsWithIds(ids: readonly string[], view: FullScenarioView): RecordedFault[] {
  return view.faultsWithIds?.(ids) ?? view.faults().filter(({ report }) => ids.includes(report.id));
}
