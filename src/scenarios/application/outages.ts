/** Timeouts and retry limits last for seconds, and the code behind them runs only if a dependency stays away for longer. */
import {
  type FullScenario,
  type FullScenarioContext,
  type FullScenarioView,
  formatDuration,
  type InjectedFault,
  type LinkView,
  type RecordedFault,
  type ScenarioGoal,
  type ScenarioSteps,
  type ServiceView,
} from '../../system/index.ts';

/** The time for open calls and queued work to end after the load has paused. */
const DRAIN_MS = 1500;
/** The time in which the connections of a pool stall one by one. */
const SPREAD_MS = 300;
/** A caller that gives up at once may still be counting its retries, so a stall lasts at least this share of its bound. */
const STALL_SHARE_MIN = 0.5;
const AFTER_GIVING_UP_MS = 1000;

export interface Outage {
  readonly name: string;
  readonly kind: string;
  /** A goal has one. Several can share a run of the scenario. */
  readonly services: readonly ServiceView[];
  readonly boundMs: number;
  readonly isIdle: boolean;
}

export const dependencyStall: FullScenario<Outage> = {
  name: 'dependency-stall',
  description:
    'A service that others call stalls: first connection by connection, each at another statement, and then completely. That lasts about twice as long as the callers wait, but at least half of its bound and at most all of it. The bound is 5.5 s. Time limits of 2, 10 and 30 minutes add stalls with bounds of 31, 65 and 130 s, and a simulation always has the first of those. The longer stalls also come while no client calls.',
  uses: ['partition'],
  usesAnyFault: true,
  places: (view) => outagesWith('partition', view),
  run: (outage, context) => runOutage(outage, stall(outage, context), context),
  goal: (outage, view) => outageGoal(outage, { test: 'stalls', event: 'stalls', leastMs: outage.boundMs * STALL_SHARE_MIN }, view),
};

export const dependencyDown: FullScenario<Outage> = {
  name: 'dependency-down',
  description:
    'A service that others call is killed, and stays down for that whole bound, because nothing shows when retries have run out. With replicas, only the leader or one of them is. The longer outages also come while no client calls.',
  uses: ['kill'],
  usesAnyFault: true,
  places: (view) => outagesWith('kill', view),
  run: (outage, context) => runOutage(outage, keepDown(outage, context), context),
  goal: (outage, view) => outageGoal(outage, { test: 'downtime', event: 'is down', leastMs: outage.boundMs }, view),
};

/** The services that another one calls. */
export function dependenciesIn(view: FullScenarioView): ServiceView[] {
  return view.services.filter((service) => view.callersOf(service).length > 0);
}

function outagesWith(kind: string, view: FullScenarioView): Outage[] {
  return view.outagesMs.flatMap((boundMs, depth) =>
    dependenciesIn(view).flatMap((service) => {
      const underLoad = { name: `${service.name}/${boundMs}`, kind, services: [service], boundMs, isIdle: false };
      const idle = { ...underLoad, name: `${underLoad.name}/idle`, isIdle: true };
      return depth > 0 && view.allows('pause-load') ? [underLoad, idle] : [underLoad];
    }),
  );
}

/** Begins the faults under load or after it has paused, and heals them before it goes on. */
function* runOutage({ isIdle }: Outage, outage: ScenarioSteps<InjectedFault[]>, context: FullScenarioContext): ScenarioSteps {
  const { awaitWork, inject, sleep, heal } = context;
  yield* awaitWork();
  if (isIdle) {
    yield* inject({ kind: 'pause-load', target: 'all' });
    yield* sleep(DRAIN_MS);
  }
  const faults = yield* outage;
  if (isIdle) for (const fault of faults) yield* heal(fault);
}

function* stall(outage: Outage, context: FullScenarioContext): ScenarioSteps<InjectedFault[]> {
  const { services, boundMs, isIdle } = outage;
  const { view, sleep, waitFor } = context;
  const incoming = (): LinkView[] => linksInto(services, view);
  const fromMs = view.nowMs();
  const faults = yield* beginStall(outage, context);

  const leastEndMs = view.nowMs() + boundMs * STALL_SHARE_MIN;
  const lastEndMs = fromMs + boundMs;
  const hasGivenUp = (link: LinkView): boolean => hasGivenUpSince(fromMs, link, view);
  const haveAllGivenUp = (): boolean => !isIdle && incoming().length > 0 && incoming().every(hasGivenUp);
  yield* waitFor(haveAllGivenUp, Math.max(0, lastEndMs - view.nowMs()));
  // The clean-up after a timeout, like a rollback, must time out as well.
  const wantedEndMs = fromMs + 2 * (view.nowMs() - fromMs) + AFTER_GIVING_UP_MS;
  const endMs = Math.min(lastEndMs, Math.max(leastEndMs, wantedEndMs));
  yield* sleep(Math.max(0, endMs - view.nowMs()));
  return faults;
}

export function* beginStall(
  { services, isIdle }: Pick<Outage, 'services' | 'isIdle'>,
  { view, inject, sleep }: FullScenarioContext,
): ScenarioSteps<InjectedFault[]> {
  const faults: InjectedFault[] = [];
  // If all connections stalled at one instant, nearly all would do so at the first statement of a call.
  if (!isIdle && view.allows('hold')) {
    for (const { from, to } of linksInto(services, view)) {
      faults.push(yield* inject({ kind: 'hold', from: from.name, to: to.name, distinct: true }));
    }
    yield* sleep(SPREAD_MS);
  }
  for (const { name, nodes } of services) {
    faults.push(yield* inject({ kind: 'partition', shape: nodes.length === 1 ? 'isolate' : 'halves', target: name }));
  }
  return faults;
}

function linksInto(services: readonly ServiceView[], view: FullScenarioView): LinkView[] {
  return view.links().filter(({ from, to }) => from !== to && services.includes(to));
}

/** `sinceMs`: since the load began. */
export function hasGivenUpSince(sinceMs: number, { gaveUpAtMs = 0 }: LinkView, view: FullScenarioView): boolean {
  return gaveUpAtMs - view.activity.loadFromMs > sinceMs;
}

function* keepDown({ services, boundMs }: Outage, { inject, sleep }: FullScenarioContext): ScenarioSteps<InjectedFault[]> {
  const faults: InjectedFault[] = [];
  for (const service of services)
    faults.push(yield* inject({ kind: 'kill', target: service.target(service.hasLeader ? 'leader' : 'one') }));
  yield* sleep(boundMs);
  return faults;
}

interface Demand {
  readonly test: string;
  readonly event: string;
  readonly leastMs: number;
}

/** A timer may fire a little early. */
const TIMER_SLACK_MS = 20;

function outageGoal({ kind, services, boundMs, isIdle }: Outage, { test, event, leastMs }: Demand, view: FullScenarioView): ScenarioGoal {
  const place = services.map(({ name }) => name).join(', ');
  const length = `${Math.floor(boundMs / 1000)} s`;
  const when = isIdle ? 'while its callers are idle' : 'under load';
  const text = {
    what: `${place} ${event} for up to about ${length} ${when}`,
    test: `${isIdle ? 'idle ' : ''}${test} (${length})`,
    kind,
    place,
    lack: `no ${kind} of ${place} lasted so long ${when}`,
    advice: 'Raise the time limit',
  };
  const pauses = view.effectiveFaults('pause-load');
  const proof = view.faults(kind).find(({ report }) => {
    const isAtPlace = services.some(({ nodes }) => nodes.some((node) => report.target.includes(node)));
    if (!isAtPlace || outageDurationMs(report) < leastMs - TIMER_SLACK_MS) return false;
    // An idle caller may send nothing for the partition to hold back.
    const hadEffect = report.state === 'in-force' || (isIdle && report.state === 'idle');
    return hadEffect && isIdle === pauses.some((pause) => isActiveAt(report.beganAtMs, pause.report));
  });
  return { ...text, evidence: proof && `${proof.label}, for ${formatDuration(outageDurationMs(proof.report))}` };
}

function outageDurationMs({ beganAtMs = 0, endedAtMs = 0 }: RecordedFault['report']): number {
  return endedAtMs - beganAtMs;
}

export function isActiveAt(
  atMs: number | undefined,
  { beganAtMs = 0, endedAtMs = Number.POSITIVE_INFINITY }: RecordedFault['report'],
): boolean {
  return atMs !== undefined && beganAtMs <= atMs && atMs < endedAtMs;
}
