/** Mature stores crash when two requests of an operator meet. Each meeting is harmless nearly always, so it must happen very often. */
import type {
  FullScenario,
  FullScenarioContext,
  FullScenarioView,
  InjectedFault,
  ScenarioCluster,
  ScenarioSteps,
  SystemFaultView,
} from '../../system/index.ts';
import type { FaultShape } from '../registration.ts';
import { faultsWithIds, Situation, unless } from '../situation.ts';
import { type FaultPlace, placesOfFaults, startTimed, unlessAllowed } from './purposes.ts';

/** An attempt ends after so many pairs, or after its share of the time limit. */
const PAIRS_MAX = 1000;
const ATTEMPTS_PER_TASK = 3;
const ATTEMPT_MIN_MS = 1000;
/** The duration of a second task that has an end, like the time for which a member stays removed. */
const PARTNER_MS = 200;
const PARTNER_WAIT_MS = 5000;
const AWAITED_FAILOVERS = 2;

export const overlappingTasks: FullScenario<FaultPlace> = {
  name: 'overlapping-tasks',
  description:
    "An operator's task that declares `mayOverlap` is requested in overlapping pairs, again and again. Later attempts add another such task, a failover, or both. Shows races between tasks, and a task that a healthy cluster never answers.",
  situation: 'a second request is sent while the first one is open',
  uses: [],
  usesAnyFault: true,
  places(view) {
    const tasks = view.systemFaults.filter(({ mayOverlap, isRepeatable }) => mayOverlap === true && isRepeatable === true);
    return view.isAlone || (tasks.length > 0 && view.isAttached !== true) ? placesOfFaults(view.services, tasks) : [];
  },
  unavailable({ fault }, view) {
    if (fault === undefined) return "If an operator's request may run beside others, declare it as a fault with `mayOverlap: true`";
    const { aims } = view.plan;
    const isNamed = aims?.kind === 'sequence' && (aims.askedBy === 'name' || aims.askedBy === 'shrink');
    const isUnasked = view.isAttached === true && !isNamed;
    return isUnasked ? 'It sends thousands of requests, so name it with --scenario for an attached cluster' : unlessAllowed(fault, view);
  },
  *run({ name: kind, service }, context) {
    const { view, injectInPairs } = context;
    if (injectInPairs === undefined) return undefined;
    const tasks = view.systemFaults.filter(({ name, mayOverlap }) => mayOverlap === true && view.allows(name));
    const isFirst = !view.steps().some((step) => step.kind === kind && step.inPairs === true);
    const cluster = view.clusters.includes(service) ? yield* context.cluster(service) : undefined;
    const pairs = yield* injectInPairs(kind);
    const shareMs = view.plan.phases.safetyMs / (ATTEMPTS_PER_TASK * tasks.filter(({ isRepeatable }) => isRepeatable).length);
    const endMs = view.nowMs() + Math.max(ATTEMPT_MIN_MS, shareMs);
    const isOver = (): boolean => countOverlaps(pairs, view) >= PAIRS_MAX || view.nowMs() >= endMs;

    if (!isFirst) yield* disturb(drawPartner(kind, tasks, view), cluster, isOver, context);
    yield* context.waitFor(isOver, Math.max(0, endMs - view.nowMs()));
    const situation = new Situation(context);
    situation.require(unless(() => countOverlaps(pairs, view) > 0, `each ${kind} was answered before the second one was due`));
    return situation.result;
  },
};

export function faultsOfOverlaps({ ownFaults }: FaultShape): string[] {
  return ownFaults.filter(({ mayOverlap, isLie }) => mayOverlap === true && !isLie).map(({ name }) => name);
}

/** A task that takes a node away is a partner only if the system promises to serve without some node. */
function drawPartner(kind: string, tasks: readonly SystemFaultView[], view: FullScenarioView): SystemFaultView | undefined {
  const partners = tasks.filter(({ name, takesNode }) => name !== kind && (takesNode !== true || view.spareNodes.length > 0));
  return partners.length === 0 ? undefined : view.random.item(partners, 'partner', view.steps().length);
}

/** Only one node is away at a time, so the others are always enough to serve. */
function* disturb(
  partner: SystemFaultView | undefined,
  cluster: ScenarioCluster | undefined,
  isOver: () => boolean,
  context: FullScenarioContext,
): ScenarioSteps {
  const { view, injectInPairs } = context;
  const draw = <Item>(items: readonly Item[], what: string): Item => view.random.item(items, what, view.steps().length);
  if (partner?.isRepeatable === true && injectInPairs !== undefined) yield* injectInPairs(partner.name);
  else if (partner !== undefined) {
    do {
      const target = partner.takesNode === true ? [draw(view.spareNodes, 'spare')] : partner.target;
      const hasEnded = yield* startTimed({ kind: partner.name, target }, PARTNER_MS, context);
      // The pairs may keep a correct cluster from finishing it, so they end first then.
      if (!(yield* context.waitFor(hasEnded, PARTNER_WAIT_MS))) return;
    } while (!isOver());
  }
  if (cluster !== undefined && (partner === undefined || draw([true, false], 'failover'))) yield* failOver(cluster, context);
}

/** The wait is not judged, because the tasks may keep a correct cluster from serving. */
export function* failOver(cluster: ScenarioCluster, context: FullScenarioContext): ScenarioSteps {
  const leader = cluster.leader();
  const cut = yield* cluster.partition([leader]);
  if (cut.length === 0) return;
  const sinceMs = context.view.nowMs();
  yield* context.waitFor(() => context.view.hasWrittenSince(sinceMs), AWAITED_FAILOVERS * cluster.longMs);
  yield* cluster.heal(cut);
}

function countOverlaps({ id }: InjectedFault, view: FullScenarioView): number {
  return Object(faultsWithIds([id], view)[0]?.report.effect).requests?.overlapped ?? 0;
}
