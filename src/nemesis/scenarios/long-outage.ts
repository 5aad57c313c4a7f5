/**
 * A split brain needs a leader that is away for longer than the failover takes. If it is unknown
 * which node leads, each must be away for that long. `timing` is only an estimate, so where the
 * others should take over, a fault counts only if they were seen to.
 */
import {
  awaitWork,
  declaresWhoServes,
  defaultTiming,
  type FaultSpec,
  formatDuration,
  goal,
  heal,
  inject,
  type Ms,
  type NodeId,
  type Script,
  type ServicePlan,
  serviceOf,
  sleep,
  stateUnder,
  waitFor,
} from '../../core/index.ts';
import { underLoad } from '../combinators.ts';
import { type EffectiveFault, effectiveFaults, isAnyOf, nameOf, type RunView } from '../run-view.ts';
import { declaredGoals, type KindGoal, roleIn, takeAway } from './allowed-faults.ts';
import { spareNodes } from './majority-serves.ts';
import { type GoalScenario, idOf, usualAttempts } from './scenario.ts';

/** If the leader is unknown, at most this many nodes of a service get a long fault. */
const NODES_MAX = 5;

interface Place extends KindGoal<'failover'> {
  readonly id: string;
  readonly service: ServicePlan;
  readonly failoverMs: Ms;
}

export const longOutage: GoalScenario<Place> = {
  name: 'long-outage',
  description:
    'A partition, and a kill or pause, last until the other nodes have taken over, or, if they need not, for longer than the failover that `timing` declares. They meet the leader, or each of the first five nodes if the leader is unknown.',
  attemptsMax: usualAttempts,

  places: (view) =>
    declaredGoals('failover', view).flatMap((ofKind) => {
      const isPartition = ofKind.kind === 'partition';
      if (isPartition && view.plan.system.nodes.length === 1) return [];
      return view.services().flatMap((service) => {
        const failoverMs = failoverMsOf(service, view);
        // A kill and a pause are two ways to the same goal.
        const id = `${isPartition ? 'partition' : 'process'}/${idOf(service)}`;
        return failoverMs === undefined ? [] : [{ ...ofKind, id, service, failoverMs }];
      });
    }),

  *run(place, view) {
    const { kind, service, failoverMs } = place;
    const targets = reportsLeader(service, view) ? [roleIn(service, 'leader')] : nodesLeft(place, view).map((node) => [node]);
    for (const target of targets) {
      if (wasTooShort(place, view)) yield* untilFailover(takeAway(target, kind), place, view);
      else yield* underLoad(takeAway(target, kind), outlastingMs(failoverMs));
    }
  },

  goal(place, view) {
    const { kind, service, declared, failoverMs, isPursued, advice } = place;
    const name = nameOf(service);
    const hasLeader = reportsLeader(service, view);
    const who = hasLeader ? `the leader of ${name}` : `each node of ${name}`;
    const missed = hasLeader ? [] : nodesLeft(place, view);
    // A partition is idle if the node has no links.
    const canHaveEffect = kind !== 'partition' || effectiveFaults(kind, view).some(({ targets }) => isAnyOf(targets, service));
    const howLong = wasTooShort(place, view)
      ? 'until the other nodes took over'
      : `longer than its failover of ${formatDuration(failoverMs)}`;
    const text = {
      what: `${name} has a node that ${declared.event} for longer than a failover`,
      test: declared.test,
      place: name,
      lack: `no ${kind} of ${missed.join(', ') || who} lasted ${howLong}`,
      required: isPursued && canHaveEffect,
      advice,
    };
    const isProof = ({ targets, leaders }: EffectiveFault): boolean => {
      const wanted = targets.filter((node) => !hasLeader || leaders.includes(node));
      return isAnyOf(wanted, service);
    };
    const proofs = longFaults(place, view).filter(isProof);
    const isMet = missed.length === 0 && proofs.length > 0;
    return goal(text, isMet && `${who}: ${proofs.map(({ report }) => report.id).join(', ')}`);
  },
};

/**
 * The longest failover of a service, if it says so, or if the system promises to serve without some
 * nodes. A single node of a replicated service has none. The `timing` of any other single node is
 * that of its timeouts.
 */
export function failoverMsOf({ nodes }: ServicePlan, { plan, system }: RunView): Ms | undefined {
  const { promises, observation } = serviceOf(system, nodes[0] ?? '');
  const isReplicated = (promises.whoServes ?? observation.readStatus ?? observation.observe) !== undefined;
  if (nodes.length === 1 && isReplicated) return undefined;
  const declared = promises.timing?.(plan.system.config);
  if (declared !== undefined) return declared.failoverMs[1];
  return declaresWhoServes(system) ? defaultTiming.failoverMs[1] : undefined;
}

/** Long enough for clients to see what the others do after the failover. */
export function outlastingMs(failoverMs: Ms): Ms {
  return Math.round(failoverMs * 1.25 + 500);
}

function reportsLeader(service: ServicePlan, { activity }: RunView): boolean {
  return [...activity.faultStarts.values()].some(({ leaders }) => isAnyOf(leaders, service));
}

function nodesLeft(place: Place, view: RunView): NodeId[] {
  const done = longFaults(place, view).flatMap(({ targets }) => targets);
  return place.service.nodes.slice(0, NODES_MAX).filter((node) => !done.includes(node));
}

function longFaults(place: Place, view: RunView): EffectiveFault[] {
  if (!showsFailovers(place.service, view)) return outlastingFaults(place, view);
  // The failover scenarios heal a fault as soon as it has had its effect.
  const leastMs = view.plan.aims?.hasFailovers === true && reportsLeader(place.service, view) ? 0 : place.failoverMs;
  return outlastingFaults({ ...place, failoverMs: leastMs }, view).filter(({ report }) => view.activity.failovers.has(report.id));
}

function outlastingFaults({ kind, failoverMs }: Place, view: RunView): EffectiveFault[] {
  return effectiveFaults(kind, view).filter((fault) => awayMs(fault, view) > failoverMs);
}

/** Whether the others promise to take over from any node of the service, and a leader or a write would show it. */
function showsFailovers(service: ServicePlan, view: RunView): boolean {
  const { plan, system, activity } = view;
  const spare = declaresWhoServes(system) ? spareNodes(plan, system) : [];
  return service.nodes.every((node) => spare.includes(node)) && (reportsLeader(service, view) || activity.writes.size > 0);
}

/** Whether a fault has outlasted the estimate without a failover. */
function wasTooShort(place: Place, view: RunView): boolean {
  const own = outlastingFaults(place, view).filter(({ targets }) => isAnyOf(targets, place.service));
  return showsFailovers(place.service, view) && own.some(({ report }) => !view.activity.failovers.has(report.id));
}

function* untilFailover(spec: FaultSpec, { failoverMs }: Place, { plan, activity }: RunView): Script {
  yield* awaitWork();
  const id = yield* inject(spec);
  yield* waitFor(() => activity.failovers.has(id), { setting: 'convergence', ms: plan.phases.convergenceMs });
  yield* sleep(outlastingMs(failoverMs));
  yield* heal(id);
}

/** How long the targets were away while the others could go on; 0 if they kept a link, or too few were left. */
function awayMs({ report, targets }: EffectiveFault, view: RunView): Ms {
  const step = view.decided().faults.find(({ id }) => id === report.id);
  const isMinority = targets.length === 1 || targets.length * 2 < view.plan.system.nodes.length;
  if (step === undefined || !isMinority) return 0;
  const isIsolated = step.kind === 'partition' && (step.shape === 'isolate' || step.shape === 'halves');
  if (!isIsolated && stateUnder(step.kind) === undefined) return 0;
  const { beganAtMs = 0, endedAtMs = view.activity.loadFromMs + view.elapsedMs() } = report;
  return Math.min(step.forMs ?? Number.POSITIVE_INFINITY, endedAtMs - beganAtMs);
}
