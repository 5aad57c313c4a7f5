/**
 * A split brain needs a leader that is away for longer than the failover takes. If it is unknown
 * which node leads, each must be away for that long. `timing` is only an estimate, so where the
 * others should take over, a fault counts only if they were seen to.
 */
import {
  type FaultSpec,
  type FullScenario,
  type FullScenarioContext,
  type FullScenarioView,
  formatDuration,
  type KindGoal,
  type NodeId,
  type RecordedFault,
  type ScenarioSteps,
  type ServiceView,
} from '../../system/index.ts';
import { isAnyOf, reportsLeader, usualAttempts } from '../evidence.ts';
import { outlastingMs, replicaNodes, takeAway, unlessChosen } from '../faults.ts';

/** If the leader is unknown, at most this many nodes of a service get a long fault. */
const NODES_MAX = 5;

interface Place extends KindGoal<'failover'> {
  readonly name: string;
  readonly service: ServiceView;
  readonly failoverMs: number;
}

export const longOutage: FullScenario<Place> = {
  name: 'long-outage',
  description:
    'A partition, and a kill or pause, last until the other nodes have taken over, or, if they need not, for longer than the failover that `timing` declares. They meet the leader, or each of the first five nodes if the leader is unknown. It needs `timing` or `whoServes`.',
  uses: [],
  usesAnyFault: true,
  unavailable: unlessChosen,

  places: (view) =>
    view.goalsOfKinds('failover').flatMap((ofKind) => {
      const isPartition = ofKind.kind === 'partition';
      if (isPartition && view.plan.system.nodes.length === 1) return [];
      return view.services.flatMap((service) => {
        const { failoverMs } = service;
        // A kill and a pause are two ways to the same goal.
        const name = `${isPartition ? 'partition' : 'process'}/${service.id}`;
        return failoverMs === undefined ? [] : [{ ...ofKind, name, service, failoverMs }];
      });
    }),

  *run(place, context) {
    const { view, underLoad } = context;
    const { kind, service, failoverMs } = place;
    const nodes = view.isAlone ? replicaNodes(service, view).slice(0, NODES_MAX) : nodesLeft(place, view);
    const targets = reportsLeader(service, view) ? [service.target('leader')] : nodes.map((node) => [node]);
    for (const target of targets) {
      if (wasTooShort(place, view)) yield* untilFailover(takeAway(target, kind), place, context);
      else yield* underLoad(takeAway(target, kind), outlastingMs(failoverMs));
    }
  },

  goal(place, view) {
    const { kind, service, declared, failoverMs, isPursued, advice } = place;
    const { name } = service;
    const hasLeader = reportsLeader(service, view);
    const who = hasLeader ? `the leader of ${name}` : `each node of ${name}`;
    const missed = hasLeader ? [] : nodesLeft(place, view);
    // A partition is idle if the node has no links.
    const canHaveEffect = kind !== 'partition' || view.effectiveFaults(kind).some(({ targets }) => isAnyOf(targets, service));
    const howLong = wasTooShort(place, view)
      ? 'until the other nodes took over'
      : `longer than its failover of ${formatDuration(failoverMs)}`;
    const text = {
      what: `${name} has a node that ${declared.event} for longer than a failover`,
      test: declared.test,
      place: name,
      lack: `no ${kind} of ${missed.join(', ') || who} lasted ${howLong}`,
      kind,
      required: isPursued && canHaveEffect,
      attemptsMax: usualAttempts(isPursued, canHaveEffect),
      advice,
    };
    const isProof = ({ targets, leaders }: RecordedFault): boolean => {
      const wanted = targets.filter((node) => !hasLeader || leaders.includes(node));
      return isAnyOf(wanted, service);
    };
    const proofs = longFaults(place, view).filter(isProof);
    const isMet = missed.length === 0 && proofs.length > 0;
    return { ...text, evidence: isMet && `${who}: ${proofs.map(({ report }) => report.id).join(', ')}` };
  },
};

function nodesLeft(place: Place, view: FullScenarioView): NodeId[] {
  const done = longFaults(place, view).flatMap(({ targets }) => targets);
  return replicaNodes(place.service, view)
    .slice(0, NODES_MAX)
    .filter((node) => !done.includes(node));
}

function longFaults(place: Place, view: FullScenarioView): RecordedFault[] {
  if (!showsFailovers(place.service, view)) return outlastingFaults(place, view);
  // The failover scenarios heal a fault as soon as it has had its effect.
  const leastMs = view.hasFailovers && reportsLeader(place.service, view) ? 0 : place.failoverMs;
  return outlastingFaults({ ...place, failoverMs: leastMs }, view).filter(({ report }) => view.activity.failovers.has(report.id));
}

function outlastingFaults({ kind, failoverMs }: Place, view: FullScenarioView): RecordedFault[] {
  return view.effectiveFaults(kind).filter((fault) => awayMs(fault, view) > failoverMs);
}

/** Whether the others promise to take over from any node of the service, and a leader or a write would show it. */
function showsFailovers(service: ServiceView, view: FullScenarioView): boolean {
  const { promisesService, spareNodes, activity } = view;
  return (
    promisesService &&
    service.nodes.every((node) => spareNodes.includes(node)) &&
    (reportsLeader(service, view) || activity.writes.size > 0)
  );
}

/** Whether a fault has outlasted the estimate without a failover. */
function wasTooShort(place: Place, view: FullScenarioView): boolean {
  const own = outlastingFaults(place, view).filter(({ targets }) => isAnyOf(targets, place.service));
  return showsFailovers(place.service, view) && own.some(({ report }) => !view.activity.failovers.has(report.id));
}

function* untilFailover(spec: FaultSpec, { failoverMs }: Place, context: FullScenarioContext): ScenarioSteps {
  const { view, awaitWork, inject, waitFor, sleep, heal } = context;
  yield* awaitWork();
  const outage = yield* inject(spec);
  yield* waitFor(() => view.activity.failovers.has(outage.id));
  yield* sleep(outlastingMs(failoverMs));
  yield* heal(outage);
}

/** How long the targets were away while the others could go on; 0 if they kept a link, or too few were left. */
function awayMs({ step, report, targets }: RecordedFault, view: FullScenarioView): number {
  const isMinority = targets.length === 1 || targets.length * 2 < view.plan.system.nodes.length;
  if (!isMinority) return 0;
  const isIsolated = step.kind === 'partition' && (step.shape === 'isolate' || step.shape === 'halves');
  if (!isIsolated && !view.describeKind(step.kind).stopsNodes) return 0;
  const { beganAtMs = 0, endedAtMs = view.activity.loadFromMs + view.nowMs() } = report;
  return Math.min(step.forMs ?? Number.POSITIVE_INFINITY, endedAtMs - beganAtMs);
}
