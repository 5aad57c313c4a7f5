import type { Cluster } from '../cluster/index.ts';
import {
  cutLinks,
  drawOrder,
  type Endpoint,
  type FaultSpec,
  type FaultStep,
  faultKindOf,
  holdsOperation,
  type Link,
  type LinkEnd,
  linkRuleOf,
  type NodeId,
  type ServiceFault,
  servicesOf,
  type Target,
} from '../core/index.ts';
import {
  type ActiveFault,
  type ClockSkews,
  createClockFault,
  createDiskFault,
  createFailingDiskFault,
  createLinkFault,
  createNodeFault,
  createRestartFault,
  type Disks,
  rulesFor,
} from './active-fault.ts';
import { type ClusterFaultContext, createClusterFault, isControl } from './cluster-fault.ts';
import { createCommandFault } from './command-fault.ts';
import { createHeldOperationFault } from './held-operation.ts';
import { withProofOfHosts } from './host-partition.ts';
import type { LoadGate } from './load-gate.ts';
import { createMemberFault } from './member-fault.ts';
import { createPairedFault, type PairedFaultContext } from './paired-fault.ts';
import { createRepeatedFault, isRepeatable } from './repeated-fault.ts';
import { createServiceFault, type ServiceFaultContext } from './service-fault.ts';
import { readReference, resolveEnd, resolveReference, resolveTarget, type TargetContext, targetOfPartition } from './targets.ts';

export interface ResolveContext extends PairedFaultContext, ClusterFaultContext {
  readonly cluster: ServiceFaultContext['cluster'] &
    ClusterFaultContext['cluster'] &
    Pick<Cluster, 'processes' | 'clock' | 'commandFaults' | 'awaitLinks' | 'whyUncut'>;
  leader(service?: string): NodeId | undefined;
  readonly clocks: ClockSkews;
  readonly disks: Disks;
  readonly loadGate: LoadGate;
  /** The kinds of faults that the system defines. */
  readonly faults: Readonly<Record<string, ServiceFault>>;
}

/** A step with its roles resolved: its target nodes, and the fault itself. */
export interface ResolvedStep {
  /** The nodes that `@id` of this step stands for. */
  readonly affected: readonly NodeId[];
  /** For people: node names, or `from -> to` of links. */
  readonly target: readonly Endpoint[];
  readonly fault: ActiveFault;
}

type LinkStep = Extract<FaultStep, { from: LinkEnd }>;
type NodeStep = Exclude<FaultStep, LinkStep | { kind: 'partition' }>;

/** `impossible`: waiting would not help. */
export type StepResolution = ResolvedStep | { readonly waitsFor: string } | { readonly impossible: string };

export function resolveStep(step: FaultStep, order: number, context: ResolveContext): StepResolution {
  const own = context.faults[step.kind];
  if (step.everyMs !== undefined && (own === undefined || !isRepeatable(own)))
    return { impossible: `everyMs needs a fault of the system that is one request, not ${step.kind}` };
  if (step.kind === 'partition') return resolvePartition(step, order, context);
  return 'from' in step ? resolveLinkFault(step, order, context) : resolveNodeFault(step, order, context);
}

function resolveNodeFault(step: NodeStep, order: number, context: ResolveContext): StepResolution {
  const resolution = resolveTarget(step.target, context, step.id);
  if ('waitsFor' in resolution) return resolution;
  const affected = (step.kind === 'power-cut' ? context.disks.poweredWith?.(resolution.ends) : undefined) ?? resolution.ends;
  if (affected.length === 0) return { impossible: `${describeTarget(step.target)} of ${context.nodes.length} nodes is nobody` };
  if (context.faults[step.kind]?.purpose === 'membership' && affected.length > 1)
    return { impossible: `${step.kind} takes one node out of the voters, not ${affected.length}` };
  return { affected, target: affected, fault: createOnNodes(step, order, affected, context) };
}

function createOnNodes(step: NodeStep, order: number, affected: readonly NodeId[], context: ResolveContext): ActiveFault {
  const { keeper, clocks, disks } = context;
  const acts = faultKindOf(step.kind, context.faults)?.acts;
  switch (acts?.on) {
    case 'processes': {
      const { how } = acts;
      if (step.kind === 'kill' && step.ignoresNeeds === true) keeper.ignoreNeedsOnce(affected);
      if (how !== 'restart') return createNodeFault(step.id, { ...acts, how }, affected, keeper, disks);
      const { binary, allAtOnce } = step as NodeStep & { kind: 'restart' };
      const groups = allAtOnce === true ? [affected] : drawOrder(affected, context.seed, 'restart', step.id).map((node) => [node]);
      return createRestartFault(step.id, groups, context, binary === undefined ? undefined : { settings: { binary }, isLasting: true });
    }
    case 'load':
      return context.loadGate.createFault(affected);
    case 'clocks':
      return createClockFault(step.id, acts.rule(step), affected, clocks, disks);
    case 'disks': {
      if (holdsOperation(step)) return createHeldOperationFault(step, affected, disks.files);
      const rule = acts.rule(step);
      return rule.kind === 'fail'
        ? createFailingDiskFault(step.id, rule, affected, keeper, disks)
        : createDiskFault(step.id, rule, affected, disks);
    }
    case 'services': {
      const own = context.faults[step.kind];
      if (own === undefined) throw new TypeError(`Expected the system to define the fault ${step.kind}.`);
      const { commandFaults } = context.cluster;
      if (commandFaults?.has(step.kind) === true) return createCommandFault(step.kind, affected, commandFaults, context);
      const { everyMs } = step;
      if (everyMs !== undefined && isRepeatable(own)) {
        const create = step.inPairs === true ? createPairedFault : createRepeatedFault;
        return create({ ...step, everyMs }, own, affected, context);
      }
      const { begin, end, timeoutMs } = own;
      if ('restartWith' in begin)
        return createRestartFault(
          step.id,
          affected.map((node) => [node]),
          context,
          { settings: begin.restartWith },
        );
      const { id, kind } = step;
      const ofCluster = { id, kind, order, targets: affected, timeoutMs };
      if (own.purpose === 'membership') return createMemberFault(ofCluster, affected[0] ?? '', own, context);
      if (isControl(begin)) return createClusterFault(ofCluster, begin, isControl(end) ? end : undefined, context);
      return createServiceFault({ id, kind }, { begin, end: isControl(end) ? undefined : end, timeoutMs }, affected, context);
    }
    default:
      throw new TypeError(`Expected the kind ${step.kind} to say what it does to nodes (\`acts\`), got nothing.`);
  }
}

function resolvePartition(step: FaultStep & { kind: 'partition' }, order: number, context: ResolveContext): StepResolution {
  const resolution = resolveTarget(targetOfPartition(step), context, step.id);
  if ('waitsFor' in resolution) return resolution;
  const affected = resolution.ends;
  const links = cutLinks(step, affected, drawOrder(context.nodes, context.seed, 'partition', step.id));
  if (links.length === 0) return { impossible: `a partition of shape ${step.shape} cuts no link between ${context.nodes.length} nodes` };
  const shown = step.shape === 'ring' ? links.map(describeLink) : affected;
  const ofClients = step.withClients === true ? linksOfClients(links, context) : [];
  return { affected, target: shown, fault: linkFault(step, order, [...links, ...ofClients], context) };
}

/** The same links for the client threads of each node. In each service, the home of thread i is node i mod n. */
function linksOfClients(links: readonly Link[], context: TargetContext): Link[] {
  const { threads } = context;
  const services = servicesOf(context).filter(({ takesClients }) => takesClients);
  const threadsOf = (node: Endpoint): Endpoint[] =>
    threads.filter((_, i) => services.some(({ nodes }) => nodes[i % nodes.length] === node));
  return links.flatMap(({ from, to }) => [
    ...threadsOf(from).map((thread) => ({ from: thread, to })),
    ...threadsOf(to).map((thread) => ({ from, to: thread })),
  ]);
}

function resolveLinkFault(step: LinkStep, order: number, context: ResolveContext): StepResolution {
  const missing = unresolvedMatch(step, context);
  if (missing !== undefined) return missing;
  const from = resolveEnd(step.from, context, step.id, 'from');
  if ('waitsFor' in from) return from;
  const to = resolveEnd(step.to, context, step.id, 'to');
  if ('waitsFor' in to) return to;
  const isNode = (end: Endpoint): boolean => context.nodes.includes(end);
  const isListed = (a: Endpoint, b: Endpoint): boolean => from.ends.includes(a) && to.ends.includes(b);
  const links = from.ends
    .flatMap((a) => to.ends.map((b) => ({ from: a, to: b })))
    .flatMap((link) => (step.bothWays === true && !isListed(link.to, link.from) ? [link, { from: link.to, to: link.from }] : [link]))
    .filter((link) => link.from !== link.to && (isNode(link.from) || isNode(link.to)));
  if (links.length === 0) return { impossible: `there is no link from ${describeTarget(step.from)} to ${describeTarget(step.to)}` };
  const named = [from.ends, to.ends].map((ends) => ends.filter(isNode));
  const affected = named.find((nodes) => nodes.length > 0 && nodes.length < context.nodes.length) ?? named[0] ?? [];
  return { affected, target: links.map(describeLink), fault: linkFault(step, order, links, context) };
}

function linkFault(step: FaultStep, order: number, links: readonly Link[], context: ResolveContext): ActiveFault {
  const rule = linkRuleOf(step);
  const ruled = rule === undefined ? [] : rulesFor(rule, links, context);
  const fault = createLinkFault(step.id, order, context.links, ruled, context.cluster.awaitLinks);
  if (context.cluster.awaitLinks !== undefined) return withProofOfHosts(fault, links, context);
  if (step.kind !== 'reset' || step.holdMs === undefined) return fault;
  const { holdMs } = step;
  const hold = createLinkFault(`${step.id} hold`, order, context.links, rulesFor({ kind: 'hold' }, links, context));
  return {
    // The reset comes before the end of the hold, so what was held is lost.
    begin: (done) => hold.begin(() => context.clock.timer(holdMs, () => fault.begin(() => hold.end(done)))),
    end: fault.end,
    proof: () => ({ ...fault.proof(), effect: { ...fault.proof().effect, messagesLost: hold.proof().effect['affected'] ?? 0 } }),
  };
}

function unresolvedMatch(step: FaultSpec, context: ResolveContext): { waitsFor: string } | undefined {
  if (!('match' in step)) return undefined;
  for (const expected of Object.values(step.match?.fields ?? {})) {
    const reference = typeof expected === 'string' ? readReference(expected) : undefined;
    const resolution = reference === undefined ? undefined : resolveReference(reference, context);
    if (resolution !== undefined && 'waitsFor' in resolution) return resolution;
  }
  return undefined;
}

function describeLink({ from, to }: Link): string {
  return `${from} -> ${to}`;
}

function describeTarget(target: Target): string {
  return typeof target === 'string' ? target : target.join(', ');
}
