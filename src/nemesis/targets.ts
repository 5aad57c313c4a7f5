/**
 * Resolves the targets of a step. A role is resolved when the step begins, by the state at that time. Random choices depend only on the
 * seed and the step: they take the first suitable nodes of a random order of all nodes. Nodes that are up come first, so that a fault is
 * not wasted on a dead node. If a target cannot be resolved yet (there is no leader, or the referenced step has not begun), the step waits.
 */
import {
  drawOrder,
  type Endpoint,
  FaultlineError,
  type FaultSpec,
  type FaultStep,
  type JsonObject,
  type LinkEnd,
  leadingService,
  majorityOf,
  minorityOf,
  type NodeId,
  type ReplicaView,
  type ServicePlan,
  servicesOf,
  type Target,
  type ThreadId,
} from '../core/index.ts';

export interface TargetContext {
  readonly seed: number;
  readonly nodes: readonly NodeId[];
  readonly services?: readonly ServicePlan[] | undefined;
  readonly threads: readonly ThreadId[];
  /** The node that started the step: the node of the trace event, or the sender of the message. */
  readonly setOffBy?: NodeId | undefined;
  readonly replicas?: Pick<ReplicaView, 'isNonVoter'>;
  /** Whether the node runs: neither down nor paused. */
  up(node: NodeId): boolean;
  /** Without a service: that of `leadingService`. */
  leader(service?: string): NodeId | undefined;
  /** Nodes whose last report has this role of the system's own. */
  inRole(role: string, service?: string): readonly NodeId[];
  /** Nodes that a step resolved to; undefined if it has not begun. */
  resolved(step: string): readonly NodeId[] | undefined;
}

/** `waitsFor` names what is still missing. */
type Resolution<T> = { readonly ends: readonly T[] } | { readonly waitsFor: string };

/** `in-force`: the fault is active on the node. */
export type NodeEffect = { readonly state: 'in-force' | 'merged' } | { readonly state: 'idle' | 'missing'; readonly reason: string };

/**
 * The effect of the fault on each node. `merged`: the node was already down (or paused, or lost permanently). `idle`: the node could do
 * nothing that would have an effect.
 */
export type NodeEffects = ReadonlyMap<NodeId, NodeEffect>;

/** `key` identifies the random choice within the run: the step's id and which end of the links. */
export function resolveTarget(target: Target, context: TargetContext, ...key: readonly string[]): Resolution<NodeId> {
  if (typeof target !== 'string') return { ends: target };
  const reference = readReference(target);
  if (reference !== undefined) return resolveReference(reference, context);
  const [name, role] = target.split(/\.(.*)/);
  const service = servicesOf(context).find((each) => each.name === name);
  if (service !== undefined) return resolveTarget(role ?? 'all', within(service, context), ...key);
  if (target === 'leader' || target === 'follower' || target === 'followers')
    return resolveByLeader(target, { ...context, nodes: leadingService(servicesOf(context))?.nodes ?? context.nodes }, key);
  const order = preferredOrder(context.nodes, context, key);
  switch (target) {
    case 'one':
      return { ends: order.slice(0, 1) };
    case 'minority':
      return { ends: minorityIn(order, context) };
    case 'majority':
      return { ends: majorityIn(order, context) };
    case 'all':
      return { ends: context.nodes };
    case 'trigger':
      return context.setOffBy === undefined ? { waitsFor: 'a node that sets it off' } : { ends: [context.setOffBy] };
    default:
      return context.nodes.includes(target) ? { ends: [target] } : resolveOwnRole(target, context);
  }
}

/** The first nodes that are a minority both of all nodes and of the voters. */
function minorityIn(order: readonly NodeId[], context: TargetContext): NodeId[] {
  const voters = votersIn(order, context);
  const needed = voters.slice(minorityOf(voters.length));
  return order.filter((node) => !needed.includes(node)).slice(0, minorityOf(order.length));
}

/** A majority both of all nodes and of the voters. */
function majorityIn(order: readonly NodeId[], context: TargetContext): NodeId[] {
  const votersFirst = new Set([...votersIn(order, context), ...order]);
  return [...votersFirst].slice(0, majorityOf(order.length));
}

function votersIn(nodes: readonly NodeId[], { replicas }: TargetContext): NodeId[] {
  return nodes.filter((node) => replicas?.isNonVoter?.(node) !== true);
}

export function targetOfPartition({ shape, target }: FaultSpec & { kind: 'partition' }): Target {
  if (shape === 'ring') return [];
  return target ?? (shape === 'halves' ? 'minority' : 'one');
}

function within({ name, nodes }: ServicePlan, context: TargetContext): TargetContext {
  return { ...context, nodes, services: undefined, leader: () => context.leader(name), inRole: (role) => context.inRole(role, name) };
}

function resolveOwnRole(role: string, context: TargetContext): Resolution<NodeId> {
  const ends = context.inRole(role).filter((node) => context.up(node));
  return ends.length === 0 ? { waitsFor: `a live ${role}` } : { ends };
}

/** The endpoints at one end of a link fault. */
export function resolveEnd(end: LinkEnd, context: TargetContext, ...key: readonly string[]): Resolution<Endpoint> {
  switch (end) {
    case 'nodes':
      return { ends: context.nodes };
    case 'clients':
      return { ends: context.threads };
    case 'any':
      return { ends: [...context.nodes, ...context.threads] };
    default:
      return resolveTarget(end, context, ...key);
  }
}

/** `@f3` is the target that step f3 resolved to, `!@f3` every other node. */
export interface Reference {
  readonly step: string;
  readonly others: boolean;
}

export function readReference(text: string): Reference | undefined {
  if (text.startsWith('!@')) return { step: text.slice(2), others: true };
  return text.startsWith('@') ? { step: text.slice(1), others: false } : undefined;
}

/** The ids of all `@id` and `!@id` in a value, at any depth. */
export function referencesIn(value: unknown): string[] {
  if (typeof value === 'string') return [readReference(value)?.step ?? []].flat();
  return typeof value === 'object' && value !== null ? Object.values(value).flatMap(referencesIn) : [];
}

/** The ids of the steps on which another step's target or time depends. */
export function referredSteps(steps: readonly FaultStep[]): ReadonlySet<string | undefined> {
  return new Set([...referencesIn(steps), ...steps.flatMap(({ when, until }) => [when.after, until?.after])]);
}

export function resolveReference({ step, others }: Reference, context: Pick<TargetContext, 'nodes' | 'resolved'>): Resolution<NodeId> {
  const affected = context.resolved(step);
  if (affected === undefined) return { waitsFor: `step ${step} to begin` };
  return { ends: others ? context.nodes.filter((node) => !affected.includes(node)) : affected };
}

/** Returns the same fault on any node, if its target was one of these roles. */
export function onAnyNode(step: FaultStep, roles: readonly Target[]): FaultStep {
  const any = (end: Target): Target =>
    typeof end === 'string' ? end.replace(/[^.]+$/, (role) => (roles.includes(role) ? 'one' : role)) : end;
  if ('from' in step) return { ...step, from: any(step.from), to: any(step.to) };
  return step.target === undefined ? step : { ...step, target: any(step.target) };
}

function resolveByLeader(role: 'leader' | 'follower' | 'followers', context: TargetContext, key: readonly string[]): Resolution<NodeId> {
  const leader = context.leader();
  if (leader === undefined || !context.up(leader)) return { waitsFor: 'a live leader' };
  if (role === 'leader') return { ends: [leader] };
  const others = context.nodes.filter((node) => node !== leader);
  return { ends: role === 'followers' ? others : preferredOrder(others, context, key).slice(0, 1) };
}

function preferredOrder(nodes: readonly NodeId[], context: TargetContext, key: readonly string[]): NodeId[] {
  const drawn = drawOrder(context.nodes, context.seed, 'target', ...key).filter((node) => nodes.includes(node));
  return [...drawn.filter((node) => context.up(node)), ...drawn.filter((node) => !context.up(node))];
}

export type Hold = 'downBy' | 'pausedBy' | 'diskFailsBy';

/** What the keeper knows about one node: the faults that hold it, and the attempts to start it. */
interface NodeState {
  /** The faults that hold the node down; `pausedBy`: that hold it paused; `diskFailsBy`: that make its disk fail, so it is not started. */
  readonly downBy: Set<string>;
  readonly pausedBy: Set<string>;
  readonly diskFailsBy: Set<string>;
  started: ((boot: number) => void)[];
  /** The settings that faults have given it, by fault. */
  readonly settings: Map<string, JsonObject>;
  /** The node ended by itself. */
  crashed: boolean;
  /** A fault has stopped its latest start. */
  isInterrupted?: boolean;
  /** Its next start does not wait for the services that it needs. */
  ignoresNeeds?: boolean;
  /** The boot in which the node has stopped serving because its disk failed, without exiting. */
  haltedBoot?: number;
  /** The node could not be started or resumed, and is not tried again until the heal. */
  barred: boolean;
  /** The node was started but did not become ready. The cluster's observers are notified; it is not a failure of the world. */
  late: boolean;
  healStarts: number;
  /** Called when a heal begins: removes all holds except those of the faults `kept`. */
  lift(kept: readonly string[]): void;
}

/** Returns a function that finds a node's state by its name; it throws `FaultlineError` for an unknown node. */
export function createNodeStates(nodes: readonly NodeId[]): (node: NodeId) => NodeState {
  const states = new Map<NodeId, NodeState>(nodes.map((node) => [node, createNodeState()]));
  return (node) => {
    const own = states.get(node);
    if (own === undefined) throw new FaultlineError('unknown-node', `A fault names node ${node}, which is none of ${nodes.join(', ')}.`);
    return own;
  };
}

function createNodeState(): NodeState {
  const state: NodeState = {
    downBy: new Set(),
    pausedBy: new Set(),
    diskFailsBy: new Set(),
    started: [],
    settings: new Map(),
    crashed: false,
    barred: false,
    late: false,
    healStarts: 0,
    lift(kept) {
      keepOnly(state.downBy, kept);
      keepOnly(state.pausedBy, kept);
      keepOnly(state.diskFailsBy, kept);
      state.barred = false;
      state.late = false;
      state.healStarts = 0;
    },
  };
  return state;
}

function keepOnly(holds: Set<string>, kept: readonly string[]): void {
  for (const fault of [...holds]) if (!kept.includes(fault)) holds.delete(fault);
}
