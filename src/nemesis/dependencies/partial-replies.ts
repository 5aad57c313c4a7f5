/** On loopback, a reply arrives in one piece or not at all. On a network, a parser also meets a part of one. */
import { awaitEnd, drawInteger, goal, heal, inject, type Ms, parseLink, type ResetRule, type Script, sleep } from '../../core/index.ts';
import { asScenario, play } from '../combinators.ts';
import { effectiveFaults, type RunView, type ServiceLink } from '../run-view.ts';
import { brokenOn, idOfLink } from '../scenarios/broken-link.ts';
import { resetStorm, SKIP_MAX } from '../scenarios/reset-storm.ts';
import { type GoalPlace, type GoalScenario, nameFault } from '../scenarios/scenario.ts';
import { mayUse } from './callers.ts';

const SPLIT_MS: Ms = 2500;
const TRUNCATION_MS: Ms = 2000;
/** Most cuts come late, because a short body follows long headers. The count is odd, so that each share meets both FIN and RST. */
const keptShares = [0.95, 0.8, 0.99, 0.5, 0.9, 0.2, 0.65];
/** On a slower link, there is no time to let replies pass. */
const SKIPPING_GAP_MAX_MS: Ms = 30;

interface Place extends GoalPlace {
  readonly link: ServiceLink;
}

/** Both scenarios on all links at once. The splits begin a little earlier, so that a finding can tell them apart. */
export function* partialReplies(view: RunView): Script {
  const splits = splitReplies.places(view);
  for (const place of splits) yield* play(splitReplies, place, view);
  if (splits.length > 0) yield* sleep(SPLIT_MS - TRUNCATION_MS);
  const links = truncatedReplies.places(view).map(({ link }) => link);
  if (links.length > 0) yield* asScenario(truncatedReplies.name, truncate(links, view));
}

/** A worker on a timer may have slept through the splits, so they go on while another script waits for it. */
export function* withSplitReplies({ from, to }: ServiceLink, script: Script, view: RunView): Script {
  if (!mayUse('fragment', view)) return yield* script;
  const id = yield* asScenario(splitReplies.name, inject({ kind: 'fragment', from: to.name, to: from.name }));
  yield* script;
  yield* heal(id);
}

export const splitReplies: GoalScenario<Place> = {
  name: 'split-replies',
  description: `For ${SPLIT_MS / 1000} s, each reply between services arrives in two parts.`,
  places: (view) => placesFor('fragment', view),
  attemptsMax: ({ link }) => (link.isBusy ? 1 : 0),

  *run({ link }) {
    yield* inject({ kind: 'fragment', from: link.to.name, to: link.from.name }, { forMs: SPLIT_MS });
  },

  goal({ link }, view) {
    const carriesReplies = (text: string): boolean => {
      const { from = '', to = '' } = parseLink(text) ?? {};
      return link.to.nodes.includes(from) && link.from.nodes.includes(to);
    };
    const proof = effectiveFaults('fragment', view).find(({ report }) => report.target.some(carriesReplies));
    return goal(textOf(link, 'split replies', 'arrives in two parts'), proof && nameFault(proof.report));
  },
};

export const truncatedReplies: GoalScenario<Place> = {
  name: 'truncated-replies',
  description: 'Connections between services end in the middle of a reply: at different offsets, with FIN and with RST.',
  places: (view) => placesFor('reset', view),
  attemptsMax: ({ link }) => (link.isBusy ? 1 : 0),

  *run({ link }, view) {
    yield* truncate([link], view);
    yield* awaitEnd();
  },

  goal({ link }, view) {
    const ids = truncationsOf(link, view);
    const proof = effectiveFaults('reset', view).find((fault) => ids.includes(fault.report.id) && brokenOn(link, fault).length > 0);
    return goal(textOf(link, 'truncated replies', 'ends in its middle'), proof && nameFault(proof.report));
  },
};

function placesFor(kind: string, view: RunView): Place[] {
  const links = mayUse(kind, view) ? view.links().filter(({ from, to, hasReplies }) => from !== to && hasReplies) : [];
  return links.map((link) => ({ id: idOfLink(link), kind: 'reset', link }));
}

function truncate(links: readonly ServiceLink[], view: RunView): Script {
  const ruleFor = (link: ServiceLink): ResetRule => {
    const ordinal = truncationsOf(link, view).length;
    const skip = link.gapMs > SKIPPING_GAP_MAX_MS ? 0 : drawInteger(0, SKIP_MAX, view.plan.seed, 'partial reply', link.place, ordinal);
    return { kind: 'reset', loses: 'reply', keeps: keptShares[ordinal % keptShares.length] ?? 0, orderly: ordinal % 2 === 0, skip };
  };
  return resetStorm.run({ untilMs: view.elapsedMs() + TRUNCATION_MS, only: links.map(({ place }) => place), ruleFor }, view);
}

function truncationsOf({ from, to }: ServiceLink, view: RunView): string[] {
  const { faults } = view.decided();
  const own = faults.filter((step) => step.kind === 'reset' && step.keeps !== undefined && step.from === to.name && step.to === from.name);
  return own.map(({ id }) => id);
}

function textOf({ place }: ServiceLink, test: string, event: string): Parameters<typeof goal>[0] {
  return {
    what: `a reply on ${place} ${event}`,
    test,
    place,
    lack: `the fault met no reply on ${place}`,
    required: false,
    advice: 'Add an action that uses the link more often',
  };
}
