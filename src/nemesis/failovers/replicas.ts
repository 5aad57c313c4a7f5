/** What a failover scenario can see of a cluster and do to it. It knows only leaders, acknowledged writes and whole links. */
import {
  declaredTimingOf,
  drawOrder,
  drawUnit,
  faultNamesOf,
  heal,
  inject,
  type Ms,
  minorityOf,
  type NodeId,
  possibleFaults,
  type Script,
  sleep,
  timingOf,
  waitFor,
  whoServesWith,
  worldNamed,
} from '../../core/index.ts';
import type { RunView } from '../run-view.ts';
import { takeAway } from '../scenarios/allowed-faults.ts';

/** Scenarios act within a round trip of what they see. */
const POLL_MS: Ms = 4;
/** An election may fail several times. */
const FAILOVERS_AWAITED = 4;
/** The steps of an election may have fixed timeouts, however late a system notices that its leader is gone. */
const LATENCY_MAX_MS: Ms = 125;
/** Writes have stalled if none is acknowledged for this share of the shortest failover. */
const STALL_SHARE = 0.4;
const DOWN_MS: Ms = 20;

export class Replicas {
  readonly view: RunView;
  readonly nodes: readonly NodeId[];
  /** The shortest and the longest failover: as declared, or else as first observed. */
  shortMs: Ms;
  longMs: Ms;
  /** How often other nodes went on writing without any sign of a new leader: the fault may have struck a follower. */
  unseenFailoverCount: number = 0;
  readonly #kinds: readonly string[];
  #hasFailedOver = false;
  #reportsLeaders = false;
  #foundLeader: NodeId | undefined;
  #drawCount = 0;
  #turnCount = 0;

  constructor(view: RunView) {
    const { plan, system } = view;
    this.view = view;
    this.nodes = plan.system.nodes;
    [this.shortMs, this.longMs] = timingOf(system, plan.system.config).failoverMs;
    this.#kinds = possibleFaults({ ...plan, faults: [] }).map(({ kind }) => kind);
  }

  /** Whether the run may inject this kind of fault, or the random fault of this name. */
  allows(fault: string): boolean {
    return this.#kinds.includes(fault) || faultNamesOf(this.view.plan.aims).includes(fault);
  }

  /** If no node reports that it leads and none was found, those that have just acknowledged writes stand for the leader in turn. */
  leader(): NodeId {
    const writers = this.#writers();
    this.#turnCount += 1;
    return this.view.leaders()[0] ?? this.#foundLeader ?? writers[this.#turnCount % writers.length] ?? '';
  }

  /**
   * If followers forward writes and no node reports its role, the leader is the node without which
   * writes stall. Each is held for less than a failover, so that it keeps its role.
   */
  *findLeader(): Script {
    const writers = this.#writers();
    this.#reportsLeaders ||= this.view.leaders().length > 0;
    this.#foundLeader = writers.length === 1 ? writers[0] : undefined;
    if (this.#reportsLeaders || this.#foundLeader !== undefined || !this.allows('hold')) return;
    for (const node of this.nodes) {
      const held = yield* this.hold([node], this.without([node]));
      yield* this.rest(0.05, 0.1);
      const goesOn = yield* this.awaitWrite(this.without([node]), STALL_SHARE * this.shortMs);
      yield* this.heal(held);
      if (goesOn) continue;
      this.#foundLeader = node;
      yield* this.settle();
      return;
    }
  }

  without(...groups: readonly (readonly NodeId[])[]): NodeId[] {
    return this.nodes.filter((node) => !groups.flat().includes(node));
  }

  /** As many nodes as the cluster can do without: this one first, and none of `others`. */
  minorityWith(node: NodeId, others: readonly NodeId[] = []): NodeId[] {
    return [node, ...this.shuffled(this.without([node], others))].slice(0, this.#spareCount());
  }

  oneOf<Item>(items: readonly Item[]): Item {
    return this.shuffled(items)[0] as Item;
  }

  shuffled<Item>(items: readonly Item[]): Item[] {
    this.#drawCount += 1;
    return drawOrder(items, this.view.plan.seed, 'failovers', this.#drawCount);
  }

  /** A random time between two shares of the shortest failover. */
  drawMs(least: number, most: number): Ms {
    this.#drawCount += 1;
    const share = least + (most - least) * drawUnit(this.view.plan.seed, 'failovers', this.#drawCount);
    return Math.max(1, Math.round(share * this.shortMs));
  }

  /** A role if one means just these nodes, so that the fault of a shrunk plan also finds another leader. */
  targetOf(nodes: readonly NodeId[]): string | readonly NodeId[] {
    const [leader] = this.view.leaders();
    if (leader === undefined || !this.view.isUp(leader)) return nodes;
    if (nodes.includes(leader)) return nodes.length === 1 ? 'leader' : nodes;
    return nodes.length === this.nodes.length - 1 ? 'followers' : nodes;
  }

  /** Separates these nodes from all others. */
  partition(nodes: readonly NodeId[]): Script<string> {
    if (nodes.length === 1) return inject(takeAway(this.targetOf(nodes), 'partition'));
    return inject({ kind: 'partition', shape: 'halves', target: nodes });
  }

  /** Holds what some nodes send to others, if the run may do that. Returns the ids of the faults. */
  *hold(from: readonly NodeId[], to: readonly NodeId[]): Script<string[]> {
    const hasLink = from.some((sender) => to.some((receiver) => receiver !== sender));
    return hasLink && this.allows('hold') ? [yield* inject({ kind: 'hold', from: this.targetOf(from), to: this.targetOf(to) })] : [];
  }

  /** Holds new requests to a node. In namespaces, they pass a proxy only if a fault of clients was chosen. */
  *holdClients(node: NodeId): Script<string[]> {
    const hasProxy = !worldNamed(this.view.plan.world).privateNamespaces || this.allows('slow-clients');
    return hasProxy ? [yield* inject({ kind: 'hold', from: 'clients', to: [node] })] : [];
  }

  /** Delays what some nodes send by about this share of the shortest failover, if the run may do that. */
  *delay(share: number, from: readonly NodeId[]): Script<string[]> {
    if (!this.allows('delay')) return [];
    const bounded = Math.min(share, LATENCY_MAX_MS / this.shortMs);
    const latencyMs = this.drawMs(0.6 * bounded, bounded);
    const jitterMs = this.drawMs(0.2 * bounded, 0.6 * bounded);
    return [yield* inject({ kind: 'delay', from: this.targetOf(from), to: 'nodes', latencyMs, jitterMs })];
  }

  /** The script goes on at once, because a node may not be ready until other faults have ended. */
  restart(target: readonly NodeId[] | 'all', kind: string, downMs: Ms = DOWN_MS): Script<string> {
    return inject(takeAway(target, kind), { forMs: downMs });
  }

  *heal(...ids: readonly (string | readonly string[])[]): Script {
    for (const id of ids.flat()) yield* heal(id);
  }

  /** Returns whether one of these nodes acknowledges a write from now on. */
  *awaitWrite(nodes: readonly NodeId[] = this.nodes, withinMs: Ms = this.#boundMs()): Script<boolean> {
    const sinceMs = this.#nowMs();
    return yield* waitFor(() => this.#hasAcknowledged(nodes, sinceMs), { ms: withinMs }, POLL_MS);
  }

  /** Returns as soon as one of these nodes reports that it leads, or acknowledges a write. Undefined if none does in time. */
  *awaitLeader(nodes: readonly NodeId[], withinMs: Ms = this.#boundMs()): Script<NodeId | undefined> {
    const fromMs = this.#nowMs();
    const reported = (): NodeId | undefined => this.view.leaders().find((node) => nodes.includes(node));
    // Answers to earlier writes may still be on their way.
    const hasWritten = (): boolean => this.#hasAcknowledged(nodes, fromMs + this.shortMs / 2);
    let hasStalled = false;
    const hasLeader = (): boolean => {
      hasStalled ||= !this.#hasAcknowledged(nodes, this.#nowMs() - STALL_SHARE * this.shortMs);
      return reported() !== undefined || hasWritten();
    };
    if (!(yield* waitFor(hasLeader, { ms: withinMs }, POLL_MS))) return undefined;
    const hasMoved = this.#foundLeader !== undefined && !nodes.includes(this.#foundLeader);
    if (reported() === undefined && !hasStalled && !hasMoved) this.unseenFailoverCount += 1;
    this.#noteFailover(this.#nowMs() - fromMs);
    return reported() ?? nodes.toSorted((a, b) => this.#acknowledgedAtMs(b) - this.#acknowledgedAtMs(a))[0];
  }

  /** Like `awaitLeader`, and then waits for a write. */
  *awaitSuccessor(nodes: readonly NodeId[]): Script<NodeId | undefined> {
    const leader = yield* this.awaitLeader(nodes);
    return leader !== undefined && (yield* this.awaitWrite(nodes)) ? leader : undefined;
  }

  /** Returns the first of these nodes that enters a later epoch than any of them has now. */
  *awaitCandidate(nodes: readonly NodeId[], withinMs: Ms = this.#boundMs()): Script<NodeId | undefined> {
    const epochOf = (node: NodeId): number => this.view.epochOf(node) ?? 0;
    const highest = Math.max(...nodes.map(epochOf));
    const candidate = (): NodeId | undefined => nodes.find((node) => epochOf(node) > highest);
    yield* waitFor(() => candidate() !== undefined, { ms: withinMs }, POLL_MS);
    return candidate();
  }

  /** Lets the load run for a random time between two shares of the shortest failover. */
  rest(least: number, most: number): Script {
    return sleep(this.drawMs(least, most));
  }

  /** Gives nodes that have returned time to catch up, or to depose the leader. Returns whether the cluster then serves. */
  *settle(): Script<boolean> {
    yield* this.rest(0.4, 0.5);
    const serves = yield* this.awaitWrite(this.nodes, this.view.plan.phases.convergenceMs);
    yield* this.rest(0.2, 0.3);
    return serves;
  }

  get hasFailedOver(): boolean {
    return this.#hasFailedOver;
  }

  get reportsLeaders(): boolean {
    return this.#reportsLeaders;
  }

  /** The nodes that have just acknowledged writes. */
  #writers(): NodeId[] {
    const lastMs = Math.max(...this.nodes.map((node) => this.#acknowledgedAtMs(node)));
    return this.nodes.filter((node) => this.#acknowledgedAtMs(node) >= lastMs - this.shortMs / 2);
  }

  #spareCount(): number {
    const { nodes, view } = this;
    const whoServes = whoServesWith(view.system, view.plan.system.config);
    let count = minorityOf(nodes.length);
    while (count > 1 && whoServes({ nodes, up: nodes.slice(count), cuts: [] }).length === 0) count -= 1;
    return count;
  }

  #noteFailover(tookMs: Ms): void {
    const { plan, system } = this.view;
    const isEstimate = !this.#hasFailedOver && declaredTimingOf(system, plan.system.config) === undefined;
    this.#hasFailedOver = true;
    if (!isEstimate || tookMs <= this.longMs) return;
    this.longMs = Math.round(tookMs);
    this.shortMs = Math.round(tookMs / 2);
  }

  /** Until a failover was seen, `timing` may be far too short. */
  #boundMs(): Ms {
    const usualMs = FAILOVERS_AWAITED * this.longMs;
    return this.#hasFailedOver ? usualMs : usualMs + this.view.plan.phases.convergenceMs;
  }

  /** A driver that chooses nodes itself may not say which one has answered. */
  #hasAcknowledged(nodes: readonly NodeId[], sinceMs: Ms): boolean {
    return this.#acknowledgedAtMs('') > sinceMs || nodes.some((node) => this.#acknowledgedAtMs(node) > sinceMs);
  }

  #acknowledgedAtMs(node: NodeId): Ms {
    return this.view.activity.acknowledgedAtMs.get(node) ?? 0;
  }

  #nowMs(): Ms {
    return this.view.activity.loadFromMs + this.view.elapsedMs();
  }
}
