/**
 * Applications fail in the short time between two statements, which rare faults miss. So their links
 * are made a little slow, and are reset several times a second. The goals are those of `broken-link`.
 */
import type { FullScenario, FullScenarioContext, FullScenarioView, LinkView, ResetRule, ScenarioSteps } from '../../system/index.ts';
import { resetOf } from '../faults.ts';
import { hasManyRoundTrips } from './each-round-trip.ts';

/** The length of a storm that has the run to itself. */
const STORM_MS = 6000;
const GAP_MIN_MS = 60;
const GAP_MAX_MS = 180;
/** On loopback, a statement is on its way for such a short time that no kill would meet it. */
const latency = { latencyMs: 3, jitterMs: 4 } as const;
/** A transaction has several round trips, and each must lose its reply now and then. */
export const SKIP_MAX = 4;
/** On a link with requests this often, one reset breaks several connections. */
const FAST_LINK_GAP_MS = 100;
const CONNECTIONS_PER_RESET = 3;

/** A caller whose every handshake breaks has an outage, and may give up. So each link rests this often. */
const REST_INTERVAL_MS = 1000;
/** A rest begins when the caller is back, and lasts for this time or this many requests. */
export const REST_MS = 300;
const REST_USE_COUNT = 20;

/** Each link goes through these in turn. The first also reaches connections that only wait, like a subscription. */
const endings: readonly ResetRule[] = [
  { kind: 'reset' },
  { kind: 'reset', loses: 'reply', orderly: true },
  { kind: 'reset', loses: 'reply' },
  { kind: 'reset', loses: 'request' },
  { kind: 'reset', orderly: true },
  { kind: 'reset', loses: 'reply' },
  { kind: 'reset', loses: 'reply', orderly: true },
  { kind: 'reset', loses: 'request', orderly: true },
];

interface Storm {
  readonly untilMs: number;
  /** The places of the links to break. Default: all. */
  readonly only?: readonly string[];
  /** Default: `nextReset`. */
  ruleFor?(link: LinkView, view: FullScenarioView): ResetRule;
}

export const resetStorm: FullScenario<{ readonly name: string; readonly untilMs: number }> = {
  name: 'reset-storm',
  description:
    'The links between services get a few milliseconds of latency, and are broken several times a second: with RST or FIN, at a request, at a reply, or while they wait. About once a second, each link rests, so that its caller gets some work done.',
  uses: ['reset'],
  usesAnyFault: true,
  places: (view) => (view.plan.system.services === undefined ? [] : [{ name: 'all links', untilMs: view.nowMs() + STORM_MS }]),
  run: storm,
  goal: () => undefined,
};

export function* storm({ untilMs, only, ruleFor = nextReset }: Storm, context: FullScenarioContext): ScenarioSteps {
  const { view, start, sleep } = context;
  // A link is reset again only when it has been used since the end of its last reset.
  const useCountsAfterReset = new Map<string, number>();
  const isInUseAgain = ({ place, useCount }: LinkView): boolean => useCount > (useCountsAfterReset.get(place) ?? 0);
  const rests = new Rests(view);
  for (let turn = 0; view.nowMs() < untilMs; turn += 1) {
    const candidates = linksToReset(view).filter((link) => isInUseAgain(link) && only?.includes(link.place) !== false);
    const rested = candidates.filter((link) => !rests.isResting(link));
    const [link] = rested.sort((a, b) => resetCount(a, view) - resetCount(b, view));
    if (link !== undefined) {
      yield* slowDown(link, context);
      useCountsAfterReset.set(link.place, Number.POSITIVE_INFINITY);
      const onEnd = (): void => void useCountsAfterReset.set(link.place, useCountNow(link, view));
      const { spec, forMs } = resetOf(link, ruleFor(link, view));
      yield* start(spec, { forMs, onEnd });
    }
    yield* sleep(view.random.integer(GAP_MIN_MS, GAP_MAX_MS, 'gap', turn));
  }
}

class Rests {
  readonly #view: FullScenarioView;
  /** Both by the place of the link. */
  readonly #endedAtMs = new Map<string, number>();
  readonly #begun = new Map<string, { readonly atMs: number; readonly useCount: number }>();

  constructor(view: FullScenarioView) {
    this.#view = view;
  }

  /** For a link that has been used since its last reset. Begins its rest if that is due. */
  isResting({ place, useCount }: LinkView): boolean {
    const nowMs = this.#view.nowMs();
    const endedAtMs = this.#endedAtMs.get(place) ?? nowMs;
    this.#endedAtMs.set(place, endedAtMs);
    if (nowMs - endedAtMs < REST_INTERVAL_MS) return false;
    const rest = this.#begun.get(place) ?? { atMs: nowMs, useCount };
    this.#begun.set(place, rest);
    if (nowMs - rest.atMs < REST_MS && useCount - rest.useCount < REST_USE_COUNT) return true;
    this.#begun.delete(place);
    this.#endedAtMs.set(place, nowMs);
    return false;
  }
}

/** The links within a service get only the few resets that their goals need, unless there are no others. */
export function linksToReset(view: FullScenarioView): readonly LinkView[] {
  const all = view.links();
  const betweenServices = all.filter(({ from, to }) => from !== to);
  return betweenServices.length > 0 ? betweenServices : all;
}

/** Gives the link its latency, unless an earlier reset has done so. */
export function* slowDown(link: LinkView, { view, start }: FullScenarioContext): ScenarioSteps {
  if (resetCount(link, view) > 0) return;
  const ends = { from: link.to.name, to: link.from.name, bothWays: true };
  yield* start({ kind: 'delay', ...ends, ...latency }, { isBackground: true });
}

/** The way in which this link is broken next. */
export function nextReset(link: LinkView, view: FullScenarioView): ResetRule {
  const ordinal = resetCount(link, view);
  const ending = endings[ordinal % endings.length] ?? { kind: 'reset' };
  if (ending.loses === undefined) return ending;
  // A reset aborts the call. Skip about one call's requests, so that resets also reach its last round trips.
  const skipMin = hasManyRoundTrips(link) ? Math.round(link.roundTrips / 2) : 0;
  const skipMax = hasManyRoundTrips(link) ? Math.round(link.roundTrips * 1.5) : SKIP_MAX;
  return {
    ...ending,
    loses: link.hasReplies ? ending.loses : 'request',
    skip: view.random.integer(skipMin, skipMax, 'skip', link.place, ordinal),
    count: link.gapMs < FAST_LINK_GAP_MS ? Math.max(CONNECTIONS_PER_RESET, skipMin) : 1,
  };
}

function resetCount({ from, to }: LinkView, view: FullScenarioView): number {
  const faults = view.steps();
  return faults.filter((step) => step.kind === 'reset' && step.from === to.name && step.to === from.name).length;
}

export function useCountNow(link: LinkView, view: FullScenarioView): number {
  return view.links().find(({ place }) => place === link.place)?.useCount ?? 0;
}
