/** The faults that could have caused a finding. The record rarely proves which one did, so each place on the path gets its own. */
import {
  addTo,
  type ClientEvent,
  type Finding,
  type InvariantPlan,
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

/** Of similar faults, this many are named. */
const NAMED_MAX = 4;
/** How long a call's work is taken to go on after its answer, and a node to notice a fault. */
const FOLLOWING_NS = 1e9;

interface Suspect extends Fault {
  /** `a kill of db-1` */
  readonly text: string;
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

/** The end of a sentence about a call. Empty if no fault could have affected it. */
export function describeSuspects({ invocation, completion }: Call, loss: Loss | undefined, record: ApplicationRecord): string {
  if (loss?.shownBy !== undefined && loss.shownBy.node === loss.query.node) return describeDisappearance(loss.shownBy, record);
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
  const before = [...new Set([...ofWorkers, ...later])]
    .sort((a, b) => a.from - b.from)
    .map(({ id, from, text }) => `, ${Math.round((from - endedAt) / 1e6)} ms before ${text} (${id})`);
  return `${during.length === 0 ? '' : `, during ${listOf(during, 'and')}`}${before.join('')}`;
}

/** A worker takes a call up after its answer. These are the faults at workers and their links soon afterwards, or else the next one. */
function laterFaultsOfWorkers(onPath: readonly Suspect[], endedAt: number, untilAt: number, { plan }: ApplicationRecord): Suspect[] {
  const isWorker = (node: string): boolean => servicePlanOf(plan.system, node)?.runs === 'worker';
  const isAtWorker = ({ target }: Fault): boolean => target.flatMap((text) => Object.values(parseLink(text) ?? { text })).some(isWorker);
  const later = withoutDelays(onPath.filter((fault) => isAtWorker(fault) && fault.from > endedAt && fault.from <= untilAt));
  return later.filter(({ from }, i) => i === 0 || from <= endedAt + FOLLOWING_NS).slice(0, NAMED_MAX);
}

/** An effect that a node has shown can only be lost where that node keeps its data. */
function describeDisappearance({ node = '', time }: ClientEvent, record: ApplicationRecord): string {
  const stores = withAllNeeded(record.plan.system, node);
  const since = withoutDelays(suspectsAt(stores, record).filter(({ to }) => to >= time));
  const restarts = since.filter(({ kind }) => restartsNodes(kind));
  const suspects = restarts.length > 0 ? restarts : since;
  return `, and listed at ${seconds(time)}${suspects.length === 0 ? '' : `, before ${listOf(suspects, 'and')}`}`;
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
    `The cause may be ${listOf(suspects, 'or')}.`,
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

/** The faults that struck one of these nodes, or a link between two of them. */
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

/** The same fault at the same place is named once: `a kill of db-1 (f2, f3)`. */
function listOf(suspects: readonly Suspect[], joint: 'and' | 'or'): string {
  const idsByText = new Map<string, string[]>();
  for (const { text, id } of suspects) addTo(idsByText, text, id);
  const texts = [...idsByText].map(([text, ids]) => {
    const more = ids.length > NAMED_MAX ? ` and ${ids.length - NAMED_MAX} more` : '';
    return `${text} (${ids.slice(0, NAMED_MAX).join(', ')}${more})`;
  });
  return texts.join(` ${joint} `);
}

function seconds(time: number): string {
  return `${(time / 1e9).toFixed(2)} s`;
}
