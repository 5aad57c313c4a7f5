/**
 * Nothing tells which round trip of a call writes, so each must lose its reply by chance. The goal
 * is not required, because a slow service leaves no time for that.
 */
import { goal, pursuesGoals } from '../../core/index.ts';
import { underLoad } from '../combinators.ts';
import { effectiveFaults, type RunView, type ServiceLink } from '../run-view.ts';
import { isAllowed, resetOf } from './allowed-faults.ts';
import { brokenOn, idOfLink } from './broken-link.ts';
import { ATTEMPTS_MAX, type GoalPlace, type GoalScenario } from './scenario.ts';

const FEW_ROUND_TRIPS = 7;
/** With this many, the last round trip of a call is missed in about one run of thirty. */
const LOST_REPLIES_PER_ROUND_TRIP = 6;

export const eachRoundTrip: GoalScenario<GoalPlace & { readonly link: ServiceLink }> = {
  name: 'each-round-trip',
  description: `If a call has more than ${FEW_ROUND_TRIPS} round trips on a link, ${LOST_REPLIES_PER_ROUND_TRIP} replies are lost for each.`,
  attemptsMax: () => ATTEMPTS_MAX,

  places(view) {
    if (!pursuesGoals(view.plan) || !isAllowed('reset', view)) return [];
    const links = view.links().filter((link) => link.isBusy && link.hasReplies && hasManyRoundTrips(link));
    return links.map((link) => ({ id: idOfLink(link), kind: 'reset', link }));
  },

  run({ link }, view) {
    const count = Math.max(1, wantedReplies(link) - lostReplies(link, view));
    const { spec, forMs } = resetOf(link, { kind: 'reset', loses: 'reply', skip: link.roundTrips, count });
    return underLoad(spec, forMs);
  },

  goal({ link }, view) {
    const { place, roundTrips } = link;
    const wantedCount = wantedReplies(link);
    const lostCount = lostReplies(link, view);
    const text = {
      what: `${place} loses enough replies to affect each round trip of a call`,
      test: 'lost replies at each round trip',
      place,
      lack: `a call has about ${roundTrips} round trips on ${place}, and fewer than ${wantedCount} replies were lost`,
      required: false,
      advice: 'Raise the time limit',
    };
    return goal(text, lostCount >= wantedCount && `${lostCount} replies, for about ${roundTrips} round trips`);
  },
};

/** Whether a call has so many round trips on this link that a few resets would miss the one that writes. */
export function hasManyRoundTrips({ from, to, roundTrips }: ServiceLink): boolean {
  return from !== to && roundTrips > FEW_ROUND_TRIPS;
}

function wantedReplies({ roundTrips }: ServiceLink): number {
  return LOST_REPLIES_PER_ROUND_TRIP * roundTrips;
}

function lostReplies(link: ServiceLink, view: RunView): number {
  const broken = effectiveFaults('reset', view).flatMap((fault) => brokenOn(link, fault));
  return broken.reduce((sum, { repliesLost }) => sum + repliesLost, 0);
}
