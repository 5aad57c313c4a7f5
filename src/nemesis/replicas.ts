/** Causes and follows the failovers of one service. `ScenarioCluster` describes what scenarios get of it. */

import { FAILOVER_NODES_MIN } from '../agenda/index.ts';
import {
  awaitEnd,
  defaultTiming,
  drawOrder,
  drawUnit,
  heal,
  inject,
  type Ms,
  minorityOf,
  type NodeId,
  restartsNodes,
  type Script,
  type ServicePlan,
  serviceOf,
  sleep,
  waitFor,
  whoServesWith,
  worldNamed,
} from '../core/index.ts';
import { takeAway } from '../scenarios/index.ts';
import { votingReplicas } from './aim-at-replicas.ts';
import { allowedFaults, allowedNames, drawAt, roleIn } from './allowed-faults.ts';
import { dials, type RunView } from './run-view.ts';

/** Scenarios act within a round trip of what they see. */
const POLL_MS: Ms = 4;
/** An election may fail several times. */
const FAILOVERS_AWAITED = 4;
/** The steps of an election may have fixed timeouts, however late a system notices that its leader is gone. */
const LATENCY_MAX_MS: Ms = 125;
/** Writes have stalled if none is acknowledged for this share of the shortest failover. */
const STALL_SHARE = 0.4;

export class Replicas {
  readonly view: RunView;
  /** The voters that held a replica at the last `findLeader`. */
  nodes: readonly NodeId[];
  /** The shortest and the longest failover: as declared, or else as first observed. */
  shortMs: Ms;
  longMs: Ms;
  /** Whether, since `findLeader`, other nodes went on writing without any sign of a new leader: the fault may have met a follower. */
  hasUnseenFailover: boolean = false;
  readonly #service: ServicePlan;
  readonly #allowed: ReadonlySet<string>;
  readonly #isTimingDeclared: boolean;
  #hasMissedFailover = false;
  #hasFailedOver = false;
  #reportsLeaders = false;
  #foundLeader: NodeId | undefined;
  #drawCount = 0;
  #guessCount = 0;

  constructor(view: RunView, service: ServicePlan) {
    const timing = serviceOf(view.system, service.nodes[0] ?? '').promises.timing?.(view.plan.system.config);
    this.view = view;
    this.nodes = service.nodes;
    [this.shortMs, this.longMs] = (timing ?? defaultTiming).failoverMs;
    this.#service = service;
    this.#isTimingDeclared = timing !== undefined;
    this.#allowed = allowedNames(view);
  }

  /** If no node reports that it leads and none was found, those that have just acknowledged writes stand for the leader in turn. */
  leader(): NodeId {
    const writers = this.#writers();
    this.#guessCount += 1;
    return this.#reportedLeader() ?? this.#foundLeader ?? writers[this.#guessCount % writers.length] ?? '';
  }

  /**
   * If followers forward writes and no node reports its role, the leader is the node without which
   * writes stall. Each is held for less than a failover, so that it keeps its role.
   */
  *findLeader(): Script {
    const replicas = votingReplicas(this.#service.nodes, this.view);
    // A node that has just started may not have found its replica yet.
    if (replicas.length >= FAILOVER_NODES_MIN) this.nodes = replicas;
    const writers = this.#writers();
    this.hasUnseenFailover = false;
    this.#reportsLeaders ||= this.#reportedLeader() !== undefined;
    this.#foundLeader = writers.length === 1 ? writers[0] : undefined;
    if (this.#reportsLeaders || this.#foundLeader !== undefined || !this.#allowed.has('hold')) return;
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
    const leader = this.#reportedLeader();
    if (leader === undefined || !this.view.isUp(leader)) return nodes;
    if (nodes.includes(leader)) return nodes.length === 1 ? roleIn(this.#service, 'leader') : nodes;
    return nodes.length === this.#service.nodes.length - 1 ? roleIn(this.#service, 'followers') : nodes;
  }

  /** The callers of the service still reach these nodes, as clients do, so that they get what a deposed leader answers. */
  *partition(nodes: readonly NodeId[]): Script<string[]> {
    if (nodes.length === 0 || !this.#allowed.has('partition')) return [];
    const callers = this.#callers();
    if (callers.length > 0) {
      const others = this.view.plan.system.nodes.filter((node) => !nodes.includes(node) && !callers.includes(node));
      return [yield* inject({ kind: 'drop', from: nodes, to: others, bothWays: true })];
    }
    if (nodes.length === 1) return [yield* inject(takeAway(this.targetOf(nodes), 'partition'))];
    return [yield* inject({ kind: 'partition', shape: 'halves', target: nodes })];
  }

  /** Holds what some nodes send to others, if the run may do that. Returns the ids of the faults. */
  *hold(from: readonly NodeId[], to: readonly NodeId[]): Script<string[]> {
    const hasLink = from.some((sender) => to.some((receiver) => receiver !== sender));
    return hasLink && this.#allowed.has('hold') ? [yield* inject({ kind: 'hold', from: this.targetOf(from), to: this.targetOf(to) })] : [];
  }

  /** Holds new requests to a node. In namespaces, they pass a proxy only if a fault of clients was chosen. */
  *holdClients(nodes: readonly NodeId[], sparedEvery?: number): Script<string[]> {
    if (!this.#service.takesClients) return yield* this.hold(this.#callers(), nodes);
    const hasProxy = !worldNamed(this.view.plan.world).privateNamespaces || this.#allowed.has('slow-clients');
    const threads = Array.from({ length: this.view.plan.load.concurrency }, (_, thread) => thread);
    const from =
      sparedEvery === undefined ? 'clients' : threads.filter((thread) => thread % sparedEvery !== 0).map((thread) => `c${thread}`);
    return hasProxy && from.length > 0 && this.#allowed.has('hold') ? [yield* inject({ kind: 'hold', from, to: nodes })] : [];
  }

  /** Delays what some nodes send by about this share of the shortest failover, if the run may do that. */
  *delay(share: number, from: readonly NodeId[]): Script<string[]> {
    if (from.length === 0 || !this.#allowed.has('delay')) return [];
    const bounded = Math.min(share, LATENCY_MAX_MS / this.shortMs);
    const latencyMs = this.drawMs(0.6 * bounded, bounded);
    const jitterMs = this.drawMs(0.2 * bounded, 0.6 * bounded);
    return [yield* inject({ kind: 'delay', from: this.targetOf(from), to: this.#service.name || 'nodes', latencyMs, jitterMs })];
  }

  /** Without a promise of durability, a restart waits until the last one is over, so that some node keeps the data. */
  *startBriefly(faultName: string): Script {
    const { view, nodes } = this;
    const fault = allowedFaults(view).find(({ name }) => name === faultName);
    if (fault === undefined) return;
    const key = `mixed-${view.decided().faults.length}`;
    const isWholeSystem = this.#service.name === '';
    const spec = isWholeSystem
      ? fault.draw(view.plan.seed, key, nodes, this.#reportedLeader() !== undefined)
      : drawAt(this.#service, fault, view);
    const id = yield* inject(spec, { forMs: this.drawMs(0.5, 2) });
    if (!restartsNodes(fault.kind) || this.#allowed.has('kill-all')) return;
    yield* awaitEnd(id);
    yield* this.settle();
  }

  *heal(...ids: readonly (readonly string[])[]): Script {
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
    const hasWritten = (): boolean => this.#service.takesClients && this.#hasAcknowledged(nodes, fromMs + this.shortMs / 2);
    let hasStalled = false;
    const hasLeader = (): boolean => {
      hasStalled ||= !this.#hasAcknowledged(nodes, this.#nowMs() - STALL_SHARE * this.shortMs);
      return reported() !== undefined || hasWritten();
    };
    if (!(yield* waitFor(hasLeader, { ms: withinMs }, POLL_MS))) {
      this.#hasMissedFailover ||= withinMs >= this.#boundMs();
      return undefined;
    }
    const hasMoved = this.#foundLeader !== undefined && !nodes.includes(this.#foundLeader);
    if (reported() === undefined && !hasStalled && !hasMoved) this.hasUnseenFailover = true;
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

  *awaitElection(favorite: NodeId, nodes: readonly NodeId[]): Script<NodeId | undefined> {
    const voters = nodes.filter((node) => node !== favorite);
    const held = yield* this.hold(voters, voters);
    // Voters may ignore a candidate for as long as they expect to hear from their leader.
    const early = voters.length > 1 ? yield* this.hold([favorite], voters) : [];
    if (early.length > 0) yield* this.rest(1, 1.05);
    yield* this.heal(early);
    const preferred = yield* this.awaitLeader(nodes, early.length > 0 ? this.shortMs : this.longMs);
    yield* this.heal(held);
    return preferred ?? (yield* this.awaitLeader(nodes));
  }

  /** Lets the load run for a random time between two shares of the shortest failover. */
  rest(least: number, most: number): Script {
    return sleep(this.drawMs(least, most));
  }

  /** Gives nodes that have returned time to catch up, or to depose the leader. Returns whether the cluster then serves. */
  *settle(): Script<boolean> {
    if (this.view.clients === undefined) yield* this.rest(0.4, 0.5);
    else yield* waitFor(() => this.#areTogether(), { ms: this.shortMs / 2 }, POLL_MS);
    const serves = yield* this.awaitWrite(this.nodes, this.view.plan.phases.convergenceMs);
    // Without a reported leader, the next scenario needs the writes of this time to find one.
    if (this.view.clients === undefined || this.#reportedLeader() === undefined) yield* this.rest(0.2, 0.3);
    return serves;
  }

  /** Whether a new leader was awaited in vain, and none was ever seen. */
  get keepsItsLeader(): boolean {
    return this.#hasMissedFailover && !this.#hasFailedOver;
  }

  /** False while `longMs` is only a guess, which a correct system may exceed by far. */
  get knowsFailoverTime(): boolean {
    return this.#isTimingDeclared || this.#hasFailedOver;
  }

  get reportsLeaders(): boolean {
    return this.#reportsLeaders;
  }

  /** Whether every node reports the leader's epoch, and has caught up since its last fault. */
  #areTogether(): boolean {
    const { activity, epochOf } = this.view;
    const leader = this.#reportedLeader();
    const epoch = leader === undefined ? undefined : epochOf(leader);
    return epoch !== undefined && this.nodes.every((node) => epochOf(node) === epoch && !activity.awaitingRecovery.has(node));
  }

  #reportedLeader(): NodeId | undefined {
    return this.view.leaders().find((node) => this.nodes.includes(node));
  }

  #callers(): NodeId[] {
    const services = this.view.services();
    const links = services.length === 1 ? [] : this.view.links();
    return services.filter((caller) => dials(caller, this.#service, links)).flatMap(({ nodes }) => nodes);
  }

  /** The nodes that have just acknowledged writes. */
  #writers(): NodeId[] {
    const lastMs = Math.max(...this.nodes.map((node) => this.#acknowledgedAtMs(node)));
    return this.nodes.filter((node) => this.#acknowledgedAtMs(node) >= lastMs - this.shortMs / 2);
  }

  #spareCount(): number {
    const { nodes, view } = this;
    const whoServes = whoServesWith({ services: [serviceOf(view.system, nodes[0] ?? '')] }, view.plan.system.config);
    let count = minorityOf(nodes.length);
    while (count > 1 && whoServes({ nodes, up: nodes.slice(count), cuts: [] }).length === 0) count -= 1;
    return count;
  }

  #noteFailover(tookMs: Ms): void {
    const isEstimate = !this.#hasFailedOver && !this.#isTimingDeclared;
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

  /** A driver that chooses nodes itself may not say which one has answered. Nor does a service in front of this one. */
  #hasAcknowledged(nodes: readonly NodeId[], sinceMs: Ms): boolean {
    const answerers = this.#service.takesClients ? nodes : this.view.plan.system.nodes;
    return this.#acknowledgedAtMs('') > sinceMs || answerers.some((node) => this.#acknowledgedAtMs(node) > sinceMs);
  }

  #acknowledgedAtMs(node: NodeId): Ms {
    return this.view.activity.acknowledgedAtMs.get(node) ?? 0;
  }

  #nowMs(): Ms {
    return this.view.activity.loadFromMs + this.view.elapsedMs();
  }
}
