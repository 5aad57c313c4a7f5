/** The faults that could have caused a finding. The record rarely proves which one did, so each place on the path gets its own. */
import {
  type CitedFault,
  type CitedFaults,
  type ClientEvent,
  describeFaultsDuring,
  type Finding,
  type InvariantPlan,
  listCitedFaults,
  type NodeId,
  nodesNeededBy,
  parseLink,
  placeAmong,
  restartsNodes,
  type SilentLink,
  servicePlanOf,
  withAllNeeded,
} from '../../src/core/index.ts';
import type { ApplicationRecord, Call, Fault } from './application-record.ts';
import { nodesOnPath } from './path.ts';

/** Of the faults at workers after a call, this many are named. */
const NAMED_MAX = 4;
/** How long a call's work is taken to go on after its answer, and a node to notice a fault. */
const FOLLOWING_NS = 1e9;

type Suspect = Fault & CitedFault;

/** The faults that could have affected a call. */
export interface Suspicion {
  /** The end of a sentence about the call, which names them. */
  readonly clause: string;
  readonly faults: CitedFaults;
}

interface Loss {
  readonly query: ClientEvent;
  readonly shownBy?: ClientEvent | undefined;
}

/** Nodes that no longer pass work on. */
export interface Standstill {
  readonly blame: Pick<Finding, 'node' | 'cause'>;
  readonly sentences: readonly string[];
}

export function findSuspects({ invocation, completion }: Call, loss: Loss | undefined, record: ApplicationRecord): Suspicion {
  if (loss?.shownBy !== undefined && loss.shownBy.node === loss.query.node) return suspectsOfDisappearance(loss.shownBy, record);
  const asked = (completion?.detail?.steps ?? []).flatMap((step) => / at (\S+): [^:]*$/.exec(step)?.[1] ?? []);
  const path = nodesOnPath(record.plan, [completion?.node ?? invocation.node ?? '', ...asked, ...[loss?.query.node ?? []].flat()]);
  const onPath = suspectsAt(path, record);
  const endedAt = completion?.time ?? Number.POSITIVE_INFINITY;
  const during = withoutDelays(onPath.filter(({ from, to }) => from <= endedAt && to >= invocation.time));

  // Any node on the path may have held a lost effect, for any time. So the first restart of each is named, for each kind of restart.
  const untilAt = loss?.query.time ?? endedAt + FOLLOWING_NS;
  const restarts = onPath.filter(({ kind, from }) => restartsNodes(kind) && from > endedAt && from <= untilAt);
  const isFirstAt = (fault: Suspect, node: NodeId): boolean =>
    fault === restarts.find(({ kind, target }) => kind === fault.kind && target.includes(node));
  const later = restarts.filter((fault) => [...path].some((node) => isFirstAt(fault, node)));
  const ofWorkers = laterFaultsOfWorkers(onPath, endedAt, untilAt, record);
  const following = [...new Set([...ofWorkers, ...later])].sort((a, b) => a.from - b.from);
  const before = following.map(({ id, from, text }) => `, ${Math.round((from - endedAt) / 1e6)} ms before ${text} (${id})`);
  return { clause: describeFaultsDuring(during) + before.join(''), faults: { during: cite(during), later: cite(following) } };
}

/** A worker takes a call up after its answer. These are the faults at workers and their links soon afterwards, or else the next one. */
function laterFaultsOfWorkers(onPath: readonly Suspect[], endedAt: number, untilAt: number, { plan }: ApplicationRecord): Suspect[] {
  const isWorker = (node: string): boolean => servicePlanOf(plan.system, node)?.runs === 'worker';
  const isAtWorker = ({ target }: Fault): boolean => target.flatMap((text) => Object.values(parseLink(text) ?? { text })).some(isWorker);
  const later = withoutDelays(onPath.filter((fault) => isAtWorker(fault) && fault.from > endedAt && fault.from <= untilAt));
  return later.filter(({ from }, i) => i === 0 || from <= endedAt + FOLLOWING_NS).slice(0, NAMED_MAX);
}

/** An effect that a node has shown can only be lost where that node keeps its data. */
function suspectsOfDisappearance({ node = '', time }: ClientEvent, record: ApplicationRecord): Suspicion {
  const stores = withAllNeeded(record.plan.system, node);
  const since = withoutDelays(suspectsAt(stores, record).filter(({ to }) => to >= time));
  const restarts = since.filter(({ kind }) => restartsNodes(kind));
  const suspects = restarts.length > 0 ? restarts : since;
  const before = suspects.length === 0 ? '' : `, before ${listCitedFaults(suspects, 'and')}`;
  return { clause: `, and listed at ${seconds(time)}${before}`, faults: { during: [], later: cite(suspects) } };
}

/** Undefined unless a link fell silent after a fault. A node that no longer gets work is not blamed. */
export function findStandstill(invariant: InvariantPlan, record: ApplicationRecord): Standstill | undefined {
  const isStarved = ({ from }: SilentLink): boolean => record.silentLinks.some(({ to }) => to === from);
  const links = record.silentLinks.filter((link) => !isStarved(link));
  const stops = [...new Set(links.map(({ from }) => from))].flatMap((node) => {
    const own = links.filter(({ from }) => from === node);
    const silentAt = 1e6 * Math.max(...own.map(({ lastRequestAtMs }) => lastRequestAtMs));
    const targets = own.map(({ to }) => to);
    const suspects = suspectsOfStop(node, targets, silentAt, record.latencyOf(invariant), record);
    return suspects.length === 0 ? [] : { node, targets, silentAt, suspects };
  });
  const [first] = stops;
  if (first === undefined) return undefined;

  const clause = `and ${stops.map(({ node }) => node).join(' and ')} stopped working`;
  const faults = [...new Set(stops.flatMap(({ suspects }) => suspects.map(({ id }) => id)))];
  const sentences = stops.flatMap(({ node, targets, silentAt, suspects }) => [
    `${node} sent its last request to ${targets.join(' and ')} at ${seconds(silentAt)}.`,
    `The cause may be ${listCitedFaults(suspects, 'or')}.`,
  ]);
  return { blame: { node: first.node, cause: { clause, faults } }, sentences };
}

/** The faults of a node, its links and its stores around its last request. Without any, the last one before it. */
function suspectsOfStop(node: NodeId, targets: readonly NodeId[], silentAt: number, latency: number, record: ApplicationRecord): Suspect[] {
  const near = new Set([node, ...targets, ...nodesNeededBy(record.plan.system, node).flat()]);
  const earlier = withoutDelays(suspectsAt(near, record).filter(({ from }) => from <= silentAt + latency + FOLLOWING_NS));
  const recent = earlier.filter(({ to }) => to >= silentAt - FOLLOWING_NS);
  const distance = ({ from, to }: Fault): number => Math.max(0, from - silentAt, silentAt - to);
  return recent.length > 0 ? recent.sort((a, b) => distance(a) - distance(b)) : earlier.slice(-1);
}

/** The faults that affected one of these nodes, or a link between two of them. */
function suspectsAt(nodes: ReadonlySet<NodeId>, { faults }: ApplicationRecord): Suspect[] {
  return faults.flatMap((fault) => {
    const place = placeAmong(nodes, fault.target);
    return place === undefined ? [] : { ...fault, text: `a ${fault.name} ${place}` };
  });
}

/** A delay lasts long and explains little, so it is named only if there is nothing else. */
function withoutDelays(suspects: readonly Suspect[]): Suspect[] {
  const others = suspects.filter(({ kind }) => kind !== 'delay');
  return others.length > 0 ? others : [...suspects];
}

function cite(suspects: readonly Suspect[]): CitedFault[] {
  return suspects.map(({ id, text }) => ({ id, text }));
}

function seconds(time: number): string {
  return `${(time / 1e9).toFixed(2)} s`;
}
