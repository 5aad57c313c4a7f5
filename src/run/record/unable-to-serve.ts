/** When faults or known failures left the system no way to serve: no majority ran and was connected, or a needed service was away. */
import {
  cutLinks,
  drawOrder,
  type FaultReport,
  type FaultStep,
  faultKindOf,
  faultStepOf,
  isClient,
  type Link,
  linkEffects,
  type Ms,
  majority,
  type NodeId,
  nodesForClients,
  nodesNeededBy,
  type Plan,
  parseLink,
  type ResolvedSystem,
  type Span,
  serviceOf,
  servicesOf,
  stateUnder,
  takenForGood,
  type WhoServes,
} from '../../core/index.ts';

/** What one fault or known crash took away, and when. */
interface Loss extends Span {
  readonly nodes?: readonly NodeId[];
  readonly links?: readonly Link[];
}

interface Service {
  readonly nodes: readonly NodeId[];
  readonly takesClients: boolean;
  readonly whoServes: WhoServes;
}

interface Damage {
  readonly away: ReadonlySet<NodeId>;
  readonly cuts: readonly Link[];
}

/** A time in which these nodes had a hang or a crash that the plan accepts. */
export interface KnownFailure extends Span {
  readonly nodes: readonly NodeId[];
}

export interface Troubles {
  /** Those that had an effect. */
  readonly faults: readonly FaultReport[];
  readonly knownCrashes: readonly KnownFailure[];
  readonly knownHangs: readonly KnownFailure[];
  /** The links that were used. Undefined if the run cannot see them. */
  readonly dialled: readonly Link[] | undefined;
}

/**
 * A known crash is treated like a kill, so it is no reason for an outage while the other nodes could serve. A known hang of any needed node
 * is one, because all clients may be waiting at that node.
 */
export function timesUnableToServe(
  plan: Plan,
  system: ResolvedSystem,
  { faults, knownCrashes, knownHangs, dialled }: Troubles,
): { byFaults: Span[]; byKnown: Span[] } {
  const needed = neededNodes(plan, dialled);
  const hasNeededNode = ({ nodes }: Service | KnownFailure): boolean => nodes.some((node) => needed.has(node));
  const services = servicesToKeep(plan, system).filter(hasNeededNode);
  const preventService = (losses: readonly Loss[]): boolean =>
    losses.length > 0 && !canServe(services, plan.load.concurrency, damageOf(losses));
  const crashes = new Set<Loss>(knownCrashes);
  const changes = [...faults.flatMap((fault) => lossesFromFault(fault, plan, system)), ...crashes]
    .filter(({ fromMs, toMs }) => fromMs < toMs)
    .flatMap((loss) => [
      { atMs: loss.fromMs, loss },
      { atMs: loss.toMs, loss },
    ])
    .sort((a, b) => (a.atMs === b.atMs ? 0 : a.atMs - b.atMs));
  const active = new Set<Loss>();
  const byFaults: Span[] = [];
  const byKnown: Span[] = knownHangs.filter(hasNeededNode);
  for (const [i, { atMs: fromMs, loss }] of changes.entries()) {
    if (!active.delete(loss)) active.add(loss);
    const toMs = changes[i + 1]?.atMs ?? fromMs;
    if (toMs === fromMs || !preventService([...active])) continue;
    const ofFaults = [...active].filter((each) => !crashes.has(each));
    if (ofFaults.length === active.size || preventService(ofFaults)) byFaults.push({ fromMs, toMs });
    else byKnown.push({ fromMs, toMs });
  }
  return { byFaults, byKnown };
}

function damageOf(losses: readonly Loss[]): Damage {
  return { away: new Set(losses.flatMap(({ nodes = [] }) => nodes)), cuts: losses.flatMap(({ links = [] }) => links) };
}

/** The times in which a fault held back all clients. */
export function timesWithoutLoad(plan: Plan, faults: readonly FaultReport[]): Span[] {
  return faults.flatMap(({ kind, target, beganAtMs, endedAtMs = Infinity }) => {
    const holdsAll = faultKindOf(kind)?.acts?.on === 'load' && nodesForClients(plan.system).every((node) => target.includes(node));
    return holdsAll && beganAtMs !== undefined ? [{ fromMs: beganAtMs, toMs: endedAtMs }] : [];
  });
}

/** The nodes that clients need or have dialled, those that these need or have dialled, and so on. Unseen, any server may have been dialled. */
function neededNodes({ system }: Plan, dialled: readonly Link[] | undefined): Set<NodeId> {
  const servers = servicesOf(system).flatMap(({ nodes, runs }) => (runs === 'server' ? nodes : []));
  const ofClients = dialled?.filter(({ from }) => isClient(from)).map(({ to }) => to) ?? servers;
  const needed = new Set([...nodesForClients(system), ...ofClients]);
  for (const node of needed) {
    for (const other of nodesNeededBy(system, node).flat()) needed.add(other);
    for (const { from, to } of dialled ?? []) if (from === node) needed.add(to);
  }
  return needed;
}

const anyReplica: WhoServes = ({ up }) => (up.length > 0 ? [up] : []);

/** Without `whoServes`, a cluster needs a majority, and a service whose replicas have no leader needs one of them. */
function servicesToKeep(plan: Plan, system: ResolvedSystem): Service[] {
  return servicesOf(plan.system).flatMap(({ nodes, takesClients, hasLeader, runs }): Service[] => {
    const [first] = nodes;
    if (first === undefined || runs === 'job') return [];
    const { layout, promises } = serviceOf(system, first);
    if (layout.runs === 'job') return [];
    const { whoServes: declared } = promises;
    const assumed = hasLeader ? majority : anyReplica;
    return [{ nodes, takesClients, whoServes: declared === undefined ? assumed : (view) => declared(view, plan.system.config) }];
  });
}

function lossesFromFault(fault: FaultReport, plan: Plan, system: ResolvedSystem): Loss[] {
  const { id, beganAtMs: fromMs, endedAtMs: toMs = Infinity, restarts = [], target } = fault;
  const step = faultStepOf(plan, id);
  if (step === undefined || fromMs === undefined) return [];
  const stallEndMs: Ms = step.kind === 'reset' ? Math.min(toMs, fromMs + (step.holdMs ?? 0)) : toMs;
  return [
    { fromMs, toMs, nodes: disablesNodes(step, system) ? target : [] },
    { fromMs, toMs: stallEndMs, links: linksLost(step, target, plan) },
    { fromMs, toMs: Infinity, nodes: takenForGood(fault.effect).map(({ node }) => node) },
    ...restarts.map(({ node, ...span }) => ({ ...span, nodes: [node] })),
  ].filter(({ nodes = [], links = [] }: Loss) => nodes.length + links.length > 0);
}

function disablesNodes(step: FaultStep, { catalog }: ResolvedSystem): boolean {
  const { acts, isolates } = faultKindOf(step.kind, catalog.faults) ?? {};
  if (acts?.on === 'services') return isolates === true;
  return acts?.on === 'disks' ? acts.rule(step).kind === 'fail' : stateUnder(step.kind) !== undefined;
}

/** The links on which nothing arrived. */
function linksLost(step: FaultStep, target: readonly string[], { system, seed }: Plan): readonly Link[] {
  const named = target.flatMap((text) => parseLink(text) ?? []);
  if (step.kind === 'reset') return named;
  if (step.kind === 'partition' && named.length === 0) return cutLinks(step, target, drawOrder(system.nodes, seed, 'partition', step.id));
  return linkEffects(step, target, system.nodes).filter(
    ({ effect, types }) => (effect === 'cut' || effect === 'held') && types === undefined,
  );
}

function canServe(services: readonly Service[], clientCount: number, { away, cuts }: Damage): boolean {
  const upOf = ({ nodes }: Service): NodeId[] => nodes.filter((node) => !away.has(node));
  const hasGroup = ({ nodes, whoServes }: Service, up: readonly NodeId[]): boolean => {
    const inside = cuts.filter(({ from, to }) => nodes.includes(from) && nodes.includes(to));
    return up.length > 0 && whoServes({ nodes, up, cuts: inside }).length > 0;
  };
  const isCut = (a: string, b: string): boolean => cuts.some(({ from, to }) => (from === a && to === b) || (from === b && to === a));
  const reachedBy = (caller: string, service: Service): NodeId[] => upOf(service).filter((node) => !isCut(caller, node));
  const isReachedFrom = (callers: Service, service: Service): boolean =>
    upOf(callers).some((caller) => hasGroup(service, reachedBy(caller, service)));

  if (!services.every((service) => hasGroup(service, upOf(service)))) return false;
  if (cuts.length === 0) return true;
  if (!services.every((callers) => services.every((service) => service === callers || isReachedFrom(callers, service)))) return false;
  if (!cuts.some(({ from, to }) => isClient(from) || isClient(to))) return true;
  const clients = Array.from({ length: clientCount }, (_, thread) => `c${thread}`);
  return services.every((service) => !service.takesClients || clients.some((client) => reachedBy(client, service).length > 0));
}
