/**
 * Nothing tells which round trip of a call writes, so each must lose its reply by chance. The goal
 * is not required, because a slow service leaves no time for that.
 */
import type { FullScenario, FullScenarioView, LinkView } from '../../system/index.ts';
import { ATTEMPTS_MAX, brokenOn } from '../evidence.ts';
import { resetOf } from '../faults.ts';

const FEW_ROUND_TRIPS = 7;
/** With this many, the last round trip of a call is missed in about one run of thirty. */
const LOST_REPLIES_PER_ROUND_TRIP = 6;

export const eachRoundTrip: FullScenario<LinkView> = {
  name: 'each-round-trip',
  description: `If a call has more than ${FEW_ROUND_TRIPS} round trips on a link, ${LOST_REPLIES_PER_ROUND_TRIP} replies are lost for each.`,
  uses: ['reset'],

  places(view) {
    if (!view.pursuesGoals || !view.allows('reset')) return [];
    return view.links().filter((link) => link.isBusy && link.hasReplies && hasManyRoundTrips(link));
  },

  run(link, { view, underLoad }) {
    const count = Math.max(1, wantedReplies(link) - lostReplies(link, view));
    const { spec, forMs } = resetOf(link, { kind: 'reset', loses: 'reply', skip: link.roundTrips, count });
    return underLoad(spec, forMs);
  },

  goal(link, view) {
    const { place, roundTrips } = link;
    const wantedCount = wantedReplies(link);
    const lostCount = lostReplies(link, view);
    const text = {
      what: `${place} loses enough replies to affect each round trip of a call`,
      kind: 'reset',
      attemptsMax: ATTEMPTS_MAX,
      test: 'lost replies at each round trip',
      place,
      lack: `a call has about ${roundTrips} round trips on ${place}, and fewer than ${wantedCount} replies were lost`,
      advice: 'Raise the time limit',
    };
    return { ...text, evidence: lostCount >= wantedCount && `${lostCount} replies, for about ${roundTrips} round trips` };
  },
};

/** Whether a call has so many round trips on this link that a few resets would miss the one that writes. */
export function hasManyRoundTrips({ from, to, roundTrips }: LinkView): boolean {
  return from !== to && roundTrips > FEW_ROUND_TRIPS;
}

function wantedReplies({ roundTrips }: LinkView): number {
  return LOST_REPLIES_PER_ROUND_TRIP * roundTrips;
}

function lostReplies(link: LinkView, view: FullScenarioView): number {
  const broken = view.effectiveFaults('reset').flatMap((fault) => brokenOn(link, fault));
  return broken.reduce((sum, { repliesLost }) => sum + repliesLost, 0);
}
