import {
  Elections,
  type FaultSpec,
  getOrInsert,
  type JsonObject,
  leadingService,
  type Ms,
  type NodeId,
  type NodeObservation,
  type SystemPlan,
  servicePlanOf,
  servicesOf,
  stateUnder,
} from '../core/index.ts';
import type { Proof } from './active-fault.ts';

/**
 * The leader, according to the nodes' reports: the node that was last elected in the highest epoch. A report belongs to one boot, so a
 * leader that was killed no longer leads, even if its last reports are read after its death. Nodes that store nothing
 * count from the start once all of them have restarted, so an epoch no longer counts when every node has reported a lower one since.
 */
export interface Leadership {
  observe(observation: NodeObservation): void;
  started(node: NodeId, boot: number): void;
  down(node: NodeId): void;
  /** Undefined if no node has reported to lead, or if the node that did has died since. */
  leader(): NodeId | undefined;
  /** Nodes whose last report has this role, and that have not died since. */
  inRole(role: string): NodeId[];
  /** The highest epoch in which a node has reported to lead; undefined before the first report, and if leaders have no epochs. */
  highestEpoch(): number | undefined;
  /** The first epoch above this one in which a node has reported to lead. */
  nextEpoch(epoch: number): number | undefined;
  /** The epoch that this node has reported last. */
  epochOf(node: NodeId): number | undefined;
}

/** The leadership of each service: their epochs have nothing to do with each other. */
export class Leaderships {
  readonly #system: SystemPlan;
  readonly #byService = new Map<string | undefined, Leadership>();

  constructor(system: SystemPlan) {
    this.#system = system;
  }

  of(service: string | undefined = leadingService(servicesOf(this.#system))?.name): Leadership {
    return getOrInsert(this.#byService, service, createLeadership);
  }

  ofNode(node: NodeId): Leadership {
    return this.of(servicePlanOf(this.#system, node)?.name);
  }
}

export function createLeadership(): Leadership {
  let leading: { node: NodeId; boot: number; epoch: number | undefined } | undefined;
  const lastBoot = new Map<NodeId, number>();
  const epochs = new Map<NodeId, number>();
  const ledEpochs = new Set<number>();
  const deadBoot = new Map<NodeId, number>();
  const roleOf = new Map<NodeId, { readonly role: string; readonly boot: number }>();
  const elections = new Elections();

  function leader(): NodeId | undefined {
    if (leading === undefined || leading.boot <= (deadBoot.get(leading.node) ?? 0)) return undefined;
    return leading.node;
  }

  function isRemembered(epoch: number): boolean {
    return [...epochs.values()].some((last) => last >= epoch);
  }

  return {
    observe(observation) {
      const { node, boot, role, leads, epoch } = observation;
      const isElected = elections.observe(observation);
      const last = lastBoot.get(node);
      if (role !== undefined) roleOf.set(node, { role, boot: boot ?? last ?? firstBoot });
      if (boot !== undefined && (last === undefined || boot > last)) lastBoot.set(node, boot);
      if (epoch !== undefined) epochs.set(node, epoch);
      if (leads !== true) return;
      if (leading?.epoch !== undefined && epoch !== undefined && epoch < leading.epoch && isRemembered(leading.epoch)) return;
      const current = leader();
      if (!isElected && current !== undefined && current !== node && elections.leads(current)) return;
      leading = { node, boot: boot ?? last ?? firstBoot, epoch };
      if (epoch !== undefined) ledEpochs.add(epoch);
    },
    started: (node, boot) => {
      lastBoot.set(node, boot);
    },
    down: (node) => {
      deadBoot.set(node, lastBoot.get(node) ?? firstBoot);
    },
    leader,
    inRole: (role) => [...roleOf].flatMap(([node, last]) => (last.role === role && last.boot > (deadBoot.get(node) ?? 0) ? [node] : [])),
    highestEpoch: () => leading?.epoch,
    nextEpoch: (epoch) => [...ledEpochs].find((led) => led > epoch),
    epochOf: (node) => epochs.get(node),
  };
}

const firstBoot = 1;

/** The number of failovers that may take place before a new leader is required: a failover may fail more than once. */
const failoversAllowed = 3;

export interface LeaderAbsence {
  readonly epochBefore: number;
  /** Whether the nodes that the fault does not affect can replace the leader. */
  readonly othersCanLead: boolean;
  /** Whether another fault was active or a node died meanwhile. */
  disturbed: boolean;
  awayMs: Ms;
  /** The highest epoch with a leader when the fault ended. */
  epochAtEnd?: number | undefined;
}

/** Undefined if a fault of this kind lets the leader continue. */
export function beginAbsence(spec: FaultSpec, othersCanLead: boolean, epochBefore: number, disturbed: boolean): LeaderAbsence | undefined {
  if (!silences(spec)) return undefined;
  return { epochBefore, othersCanLead, disturbed, awayMs: 0 };
}

/**
 * Adds the proof that an unreachable leader was replaced: a leader of a higher epoch. The fault is `missing` without that proof, but only if
 * nothing else explains why there is no new leader: the old one was unreachable for several times the longest failover, a majority of the
 * others was up and connected all the time, and no other fault was active. A higher epoch at any later time is accepted, because a slow
 * failover does not mean that the fault is missing. `epochName`: the system's name for an epoch. `failoverMaxMs`: the longest time that its
 * failover takes. `lateCopiesMs`: for so long, the network may still deliver copies of the leader's heartbeats.
 *
 * The effect names the epoch at the end of the fault, and a later one only if that is the proof.
 */
export function withLeaderProof(
  proof: Proof,
  { epochBefore, epochAtEnd, othersCanLead, disturbed, awayMs }: LeaderAbsence,
  leadership: Leadership,
  { epochName, failoverMaxMs, lateCopiesMs }: { readonly epochName: string; readonly failoverMaxMs: Ms; readonly lateCopiesMs: Ms },
): Proof {
  const isExpected = othersCanLead && !disturbed && awayMs - lateCopiesMs > failoversAllowed * failoverMaxMs;
  let epochAfter = epochAtEnd ?? leadership.highestEpoch() ?? epochBefore;
  if (isExpected && epochAfter <= epochBefore) epochAfter = leadership.nextEpoch(epochBefore) ?? epochAfter;
  const effect: JsonObject = { ...proof.effect, [`${epochName}Before`]: epochBefore, [`${epochName}After`]: epochAfter };
  if (proof.state !== 'in-force' || !isExpected || epochAfter > epochBefore) return { ...proof, effect };
  const reason = `the leader of ${epochName} ${epochBefore} was away for ${awayMs} ms, and nobody led a higher ${epochName} afterwards`;
  return { state: 'missing', effect, reason };
}

function silences(spec: FaultSpec): boolean {
  if (stateUnder(spec.kind) !== undefined) return true;
  if (spec.kind !== 'partition') return false;
  return spec.shape === 'halves' || spec.shape === 'isolate' || (spec.shape === 'one-way' && spec.direction !== 'in');
}
