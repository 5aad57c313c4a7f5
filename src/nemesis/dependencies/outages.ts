/** Timeouts and retry limits last for seconds, and the code behind them runs only if a dependency stays away for longer. */
import {
  awaitWork,
  type FaultReport,
  formatDuration,
  type Goal,
  goal,
  heal,
  inject,
  type Ms,
  type Script,
  type ServicePlan,
  sleep,
  waitFor,
} from '../../core/index.ts';
import { effectiveFaults, isAnyOf, type RunView, type ServiceLink } from '../run-view.ts';
import { roleIn } from '../scenarios/allowed-faults.ts';
import { type GoalPlace, type GoalScenario, nameFault } from '../scenarios/scenario.ts';
import { dependenciesIn, mayUse } from './callers.ts';

/** The time for open calls and queued work to end after the load has paused. */
const DRAIN_MS: Ms = 1500;
/** The time in which the connections of a pool stall one by one. */
const SPREAD_MS: Ms = 300;
/** A caller that gives up at once may still be counting its retries, so a stall lasts at least this share of its bound. */
const STALL_SHARE_MIN = 0.5;
const AFTER_GIVING_UP_MS: Ms = 1000;

export interface Outage extends GoalPlace {
  /** A goal has one. Several can share a run of the scenario. */
  readonly services: readonly ServicePlan[];
  readonly boundMs: Ms;
  readonly isIdle: boolean;
}

export const dependencyStall: GoalScenario<Outage> = {
  name: 'dependency-stall',
  description:
    'A service that others call stalls: first connection by connection, each at another statement, and then completely. That lasts about twice as long as the callers wait, and from half to all of a bound that the time limit sets. The longer stalls also come while no client calls.',
  places: (view) => outagesWith('partition', view),
  run: (outage, view) => during(outage, stall(outage, view)),
  goal: (outage, view) => goalOf(outage, { test: 'stalls', event: 'stalls', leastMs: outage.boundMs * STALL_SHARE_MIN }, view),
};

export const dependencyDown: GoalScenario<Outage> = {
  name: 'dependency-down',
  description:
    'A service that others call is killed, and stays down for that whole bound, because nothing shows when retries have run out. With replicas, only the leader or one of them is. The longer outages also come while no client calls.',
  places: (view) => outagesWith('kill', view),
  run: (outage) => during(outage, keepDown(outage)),
  goal: (outage, view) => goalOf(outage, { test: 'downtime', event: 'is down', leastMs: outage.boundMs }, view),
};

function outagesWith(kind: string, view: RunView): Outage[] {
  if (!mayUse(kind, view)) return [];
  const { outagesMs = [] } = view.plan.aims ?? {};
  return outagesMs.flatMap((boundMs, depth) =>
    dependenciesIn(view).flatMap((service) => {
      const underLoad = { id: `${service.name}/${boundMs}`, kind, services: [service], boundMs, isIdle: false };
      const idle = { ...underLoad, id: `${underLoad.id}/idle`, isIdle: true };
      return depth > 0 && mayUse('pause-load', view) ? [underLoad, idle] : [underLoad];
    }),
  );
}

/** Begins the faults under load or after it has paused, and heals them before it goes on. */
function* during({ isIdle }: Outage, faults: Script<string[]>): Script {
  yield* awaitWork();
  if (isIdle) {
    yield* inject({ kind: 'pause-load', target: 'all' });
    yield* sleep(DRAIN_MS);
  }
  const ids = yield* faults;
  if (isIdle) for (const id of ids) yield* heal(id);
  yield* heal();
}

function* stall({ services, boundMs, isIdle }: Outage, view: RunView): Script<string[]> {
  const incoming = (): ServiceLink[] => view.links().filter(({ from, to }) => from !== to && services.includes(to));
  const fromMs = view.elapsedMs();
  const ids: string[] = [];
  // If all connections stalled at one instant, nearly all would do so at the first statement of a call.
  if (!isIdle && mayUse('hold', view)) {
    for (const { from, to } of incoming()) ids.push(yield* inject({ kind: 'hold', from: from.name, to: to.name, distinct: true }));
    yield* sleep(SPREAD_MS);
  }
  for (const { name, nodes } of services) {
    ids.push(yield* inject({ kind: 'partition', shape: nodes.length === 1 ? 'isolate' : 'halves', target: name }));
  }

  const leastEndMs = view.elapsedMs() + boundMs * STALL_SHARE_MIN;
  const lastEndMs = fromMs + boundMs;
  const hasGivenUp = ({ gaveUpAtMs = 0 }: ServiceLink): boolean => gaveUpAtMs - view.activity.loadFromMs > fromMs;
  const haveAllGivenUp = (): boolean => !isIdle && incoming().length > 0 && incoming().every(hasGivenUp);
  yield* waitFor(haveAllGivenUp, { ms: lastEndMs - view.elapsedMs() });
  // The clean-up after a timeout, like a rollback, must time out as well.
  const wantedEndMs = fromMs + 2 * (view.elapsedMs() - fromMs) + AFTER_GIVING_UP_MS;
  yield* sleep(Math.min(lastEndMs, Math.max(leastEndMs, wantedEndMs)) - view.elapsedMs());
  return ids;
}

function* keepDown({ services, boundMs }: Outage): Script<string[]> {
  const ids: string[] = [];
  for (const service of services) ids.push(yield* inject({ kind: 'kill', target: roleIn(service, service.hasLeader ? 'leader' : 'one') }));
  yield* sleep(boundMs);
  return ids;
}

interface Demand {
  readonly test: string;
  readonly event: string;
  readonly leastMs: Ms;
}

/** A timer may fire a little early. */
const TIMER_SLACK_MS: Ms = 20;

function goalOf({ kind, services, boundMs, isIdle }: Outage, { test, event, leastMs }: Demand, view: RunView): Goal {
  const place = services.map(({ name }) => name).join(', ');
  const length = `${Math.floor(boundMs / 1000)} s`;
  const when = isIdle ? 'while its callers are idle' : 'under load';
  const text = {
    what: `${place} ${event} for up to about ${length} ${when}`,
    test: `${isIdle ? 'idle ' : ''}${test} (${length})`,
    place,
    lack: `no ${kind} of ${place} lasted so long ${when}`,
    required: false,
    advice: 'Raise the time limit',
  };
  const pauses = effectiveFaults('pause-load', view);
  const proof = view.reports().find((report) => {
    const isAtPlace = report.kind === kind && services.some((service) => isAnyOf(report.target, service));
    if (!isAtPlace || lengthOf(report) < leastMs - TIMER_SLACK_MS) return false;
    // An idle caller may send nothing for the partition to hold back.
    const hasStruck = report.state === 'in-force' || (isIdle && report.state === 'idle');
    return hasStruck && isIdle === pauses.some((pause) => isActiveAt(report.beganAtMs, pause.report));
  });
  return goal(text, proof && `${nameFault(proof)}, for ${formatDuration(lengthOf(proof))}`);
}

function lengthOf({ beganAtMs = 0, endedAtMs = 0 }: FaultReport): Ms {
  return endedAtMs - beganAtMs;
}

export function isActiveAt(atMs: Ms | undefined, { beganAtMs = 0, endedAtMs = Number.POSITIVE_INFINITY }: FaultReport): boolean {
  return atMs !== undefined && beganAtMs <= atMs && atMs < endedAtMs;
}
