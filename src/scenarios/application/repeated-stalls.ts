/**
 * A pool that loses one connection whenever a call times out works until it is empty, and a restart fills it again. So short stalls are
 * repeated, with service in between. The profile does that, and this scenario is one stall. A leak that needs a timeout of more than
 * `STALL_MAX_MS` is not seen.
 */
import type { FaultSpec, FullScenario, FullScenarioContext, FullScenarioView, LinkView, ScenarioSteps } from '../../system/index.ts';
import { beginStall, dependenciesIn, hasGivenUpSince } from './outages.ts';

export const STALL_MAX_MS = 3000;
/** The time for a dozen stalls that outlast the common timeouts, which empty a pool of ten. */
export const ALL_STALLS_MS = 36_000;
/** A default run adds this share of its time limit for them, which makes it a seventh longer. */
const STALLS_SHARE = 0.24;
const STALL_COUNT = 12;
const STALL_MIN_MS = 1000;
/** The timeouts of most pools have expired after this time. A run that has the time lets every stall last this long. */
const COMMON_TIMEOUT_MS = 2050;
/** The calls that got stuck just after the first one time out as well. */
const AFTER_GIVING_UP_MS = 100;
/** Calls that have waited out a stall are answered within this time. They do not show that new calls succeed. */
const LATE_ANSWERS_MS = 100;
/** After this time, the runner judges the recovery. */
const SERVICE_WAIT_MS = 3000;

export interface ShortStall {
  readonly name: string;
  /** The links on which calls get stuck. */
  readonly links: readonly LinkView[];
  /** Default: a stall of all dependencies. */
  readonly fault?: FaultSpec;
  readonly leastMs: number;
  readonly mostMs: number;
}

export const repeatedStalls: FullScenario<ShortStall> = {
  name: 'repeated-stalls',
  description:
    'Calls between services stall for up to 3 s, until the callers give up. That is repeated without a restart, each time when the system serves again. Shows pools that lose a connection in each stall.',
  uses: ['partition'],
  usesAnyFault: true,
  // Its faults meet the goals of `each-service`.
  goal: () => undefined,

  places(view) {
    if (dependenciesIn(view).length === 0) return [];
    const links = view.links().filter(({ from, to }) => from !== to);
    return [{ name: 'all dependencies', links, leastMs: leastStallMs(view), mostMs: STALL_MAX_MS }];
  },

  *run({ links, fault, leastMs, mostMs }, context) {
    const { view, awaitWork, inject, heal, waitFor, sleep } = context;
    yield* awaitWork();
    yield* awaitService(context);
    const fromMs = view.nowMs();
    const firstStallAtMs = view.faults('partition')[0]?.report.beganAtMs;
    const timeUntil = (ms: number): number => Math.max(0, fromMs + ms - view.nowMs());
    const all = { services: dependenciesIn(view), isIdle: false };
    const faults = fault === undefined ? yield* beginStall(all, context) : [yield* inject(fault)];

    const watched = new Set(links.filter(showsGivingUp).map(({ place }) => place));
    const isOver = (link: LinkView): boolean => !watched.has(link.place) || hasTimedOut(link, { fromMs, firstStallAtMs }, view);
    const haveGivenUp = yield* waitFor(() => watched.size > 0 && view.links().every(isOver), timeUntil(mostMs));
    if (haveGivenUp) yield* sleep(Math.max(AFTER_GIVING_UP_MS, timeUntil(leastMs)));
    for (const each of faults) yield* heal(each);
    yield* awaitService(context);
  },
};

interface Times {
  /** The start of this stall, since the load began. */
  readonly fromMs: number;
  /** That of the first earlier one, on the clock of the history. */
  readonly firstStallAtMs: number | undefined;
}

/**
 * A closed connection shows a timeout. An early 5xx may only mean that the pool is full, so it counts only for a caller that has kept
 * its connections open in earlier stalls.
 */
function hasTimedOut(link: LinkView, { fromMs, firstStallAtMs }: Times, view: FullScenarioView): boolean {
  const { abandonedAtMs = 0 } = link;
  if (abandonedAtMs - view.activity.loadFromMs > fromMs) return true;
  const keepsConnections = firstStallAtMs !== undefined && abandonedAtMs < firstStallAtMs;
  const isEarly = view.nowMs() - fromMs < COMMON_TIMEOUT_MS;
  return hasGivenUpSince(fromMs, link, view) && (keepsConnections || !isEarly);
}

/** A caller whose circuit breaker is still open would send no call into the next stall. */
function* awaitService({ view, waitFor }: FullScenarioContext): ScenarioSteps {
  const { activity } = view;
  if (activity.writes.size === 0) return;
  yield* waitFor(() => activity.servedAtMs > activity.lastFaultEndMs + LATE_ANSWERS_MS, SERVICE_WAIT_MS);
}

/** A worker may time out without closing its connection, and has no client that would see its error. */
export function showsGivingUp({ from, gaveUpAtMs = 0 }: LinkView): boolean {
  return from.takesClients || gaveUpAtMs > 0;
}

/** The time that a run adds to its limit for all its stalls. */
export function timeForStalls(timeLimitMs: number, hasAllScenarios: boolean): number {
  return hasAllScenarios ? ALL_STALLS_MS : Math.min(ALL_STALLS_MS, Math.round(STALLS_SHARE * timeLimitMs));
}

function leastStallMs({ isAlone, agenda }: FullScenarioView): number {
  const item = agenda?.items.find(({ scenario }) => scenario === repeatedStalls.name);
  const extraMs = item?.state === 'selected' ? item.extraMs : undefined;
  const allMs = isAlone ? ALL_STALLS_MS : (extraMs ?? 0);
  return Math.min(COMMON_TIMEOUT_MS + AFTER_GIVING_UP_MS, Math.max(STALL_MIN_MS, Math.round(allMs / STALL_COUNT)));
}
