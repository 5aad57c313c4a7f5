/**
 * Applications fail in the short time between two statements, which rare faults miss. So their links
 * are made a little slow, and are reset several times a second. The goals are those of `broken-link`.
 */
import { drawInteger, getOrInsert, inject, type Ms, type ResetRule, type Script, sleep } from '../../core/index.ts';
import type { RunView, ServiceLink } from '../run-view.ts';
import { resetOf } from './allowed-faults.ts';
import { hasManyRoundTrips } from './each-round-trip.ts';
import type { LiveScenario } from './scenario.ts';

const GAP_MIN_MS: Ms = 60;
const GAP_MAX_MS: Ms = 180;
/** On loopback, a statement is on its way for such a short time that no kill would meet it. */
const latency = { latencyMs: 3, jitterMs: 4 } as const;
/** A transaction has several round trips, and each must lose its reply now and then. */
export const SKIP_MAX = 4;
/** On a link with requests this often, one reset breaks several connections. */
const FAST_LINK_GAP_MS: Ms = 100;
const CONNECTIONS_PER_RESET = 3;

/** A caller whose every handshake breaks has an outage, and may give up. So each link rests this often. */
const REST_INTERVAL_MS: Ms = 1000;
/** A rest begins when the caller is back, and lasts for this time or this many requests. */
export const REST_MS: Ms = 300;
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
  readonly untilMs: Ms;
  /** The places of the links to break. Default: all. */
  readonly only?: readonly string[];
  /** Default: `nextReset`. */
  ruleFor?(link: ServiceLink, view: RunView): ResetRule;
}

export const resetStorm: LiveScenario<Storm> = {
  name: 'reset-storm',
  description:
    'The links between services get a few milliseconds of latency, and are broken several times a second: with RST or FIN, at a request, at a reply, or while they wait. About once a second, each link rests, so that its caller gets some work done.',

  *run({ untilMs, only, ruleFor = nextReset }, view) {
    // A link is reset again only when it has been used since the end of its last reset.
    const useCountsAfterReset = new Map<string, number>();
    const isInUseAgain = ({ place, useCount }: ServiceLink): boolean => useCount > (useCountsAfterReset.get(place) ?? 0);
    const rests = new Rests(view);
    for (let turn = 0; view.elapsedMs() < untilMs; turn += 1) {
      const candidates = linksToReset(view).filter((link) => isInUseAgain(link) && only?.includes(link.place) !== false);
      const rested = candidates.filter((link) => !rests.isResting(link));
      const [link] = rested.sort((a, b) => resetCount(a, view) - resetCount(b, view));
      if (link !== undefined) {
        yield* slowDown(link, view);
        useCountsAfterReset.set(link.place, Number.POSITIVE_INFINITY);
        const onEnd = (): void => void useCountsAfterReset.set(link.place, useCountNow(link, view));
        const { spec, forMs } = resetOf(link, ruleFor(link, view));
        yield* inject(spec, { forMs, onEnd });
      }
      yield* sleep(drawInteger(GAP_MIN_MS, GAP_MAX_MS, view.plan.seed, 'gap', turn));
    }
  },
};

class Rests {
  readonly #view: RunView;
  /** Both by the place of the link. */
  readonly #endedAtMs = new Map<string, Ms>();
  readonly #begun = new Map<string, { readonly atMs: Ms; readonly useCount: number }>();

  constructor(view: RunView) {
    this.#view = view;
  }

  /** For a link that has been used since its last reset. Begins its rest if that is due. */
  isResting({ place, useCount }: ServiceLink): boolean {
    const nowMs = this.#view.elapsedMs();
    if (nowMs - getOrInsert(this.#endedAtMs, place, () => nowMs) < REST_INTERVAL_MS) return false;
    const rest = getOrInsert(this.#begun, place, () => ({ atMs: nowMs, useCount }));
    if (nowMs - rest.atMs < REST_MS && useCount - rest.useCount < REST_USE_COUNT) return true;
    this.#begun.delete(place);
    this.#endedAtMs.set(place, nowMs);
    return false;
  }
}

/** The links within a service get only the few resets that their goals need, unless there are no others. */
export function linksToReset(view: RunView): readonly ServiceLink[] {
  const all = view.links();
  const betweenServices = all.filter(({ from, to }) => from !== to);
  return betweenServices.length > 0 ? betweenServices : all;
}

/** Gives the link its latency, unless an earlier reset has done so. */
export function* slowDown(link: ServiceLink, view: RunView): Script {
  if (resetCount(link, view) > 0) return;
  const ends = { from: link.to.name, to: link.from.name, bothWays: true };
  yield* inject({ kind: 'delay', ...ends, ...latency }, { isBackground: true });
}

/** The way in which this link is broken next. */
export function nextReset(link: ServiceLink, view: RunView): ResetRule {
  const ordinal = resetCount(link, view);
  const ending = endings[ordinal % endings.length] ?? { kind: 'reset' };
  if (ending.loses === undefined) return ending;
  // A reset aborts the call. Skip about one call's requests, so that resets also reach its last round trips.
  const skipMin = hasManyRoundTrips(link) ? Math.round(link.roundTrips / 2) : 0;
  const skipMax = hasManyRoundTrips(link) ? Math.round(link.roundTrips * 1.5) : SKIP_MAX;
  return {
    ...ending,
    loses: link.hasReplies ? ending.loses : 'request',
    skip: drawInteger(skipMin, skipMax, view.plan.seed, 'skip', link.place, ordinal),
    count: link.gapMs < FAST_LINK_GAP_MS ? Math.max(CONNECTIONS_PER_RESET, skipMin) : 1,
  };
}

function resetCount({ from, to }: ServiceLink, view: RunView): number {
  const { faults } = view.decided();
  return faults.filter((step) => step.kind === 'reset' && step.from === to.name && step.to === from.name).length;
}

export function useCountNow(link: ServiceLink, view: RunView): number {
  return view.links().find(({ place }) => place === link.place)?.useCount ?? 0;
}
