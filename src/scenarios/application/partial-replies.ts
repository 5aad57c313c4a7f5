/** On loopback, a reply arrives in one piece or not at all. On a network, a parser also meets a part of one. */
import type { FullScenario, FullScenarioView, LinkView, RecordedFault, ResetRule, ScenarioGoal } from '../../system/index.ts';
import { brokenOn } from '../evidence.ts';
import { resetOf } from '../faults.ts';
import { SKIP_MAX, storm } from './reset-storm.ts';
import { longestSleepMs, WAIT_MAX_MS } from './sleeping-worker.ts';

export const SPLIT_MS = 2500;
export const TRUNCATION_MS = 2000;
/** Most cuts come late, because a short body follows long headers. The count is odd, so that each share meets both FIN and RST. */
const keptShares = [0.95, 0.8, 0.99, 0.5, 0.9, 0.2, 0.65];
/** On a slower link, there is no time to let replies pass. */
const SKIPPING_GAP_MAX_MS = 30;

export const splitReplies: FullScenario<LinkView> = {
  name: 'split-replies',
  description: `For ${SPLIT_MS / 1000} s, each reply between services arrives in two parts.`,
  uses: ['fragment'],
  places: linksWithReplies,
  run: ({ from, to }, { start }) => start({ kind: 'fragment', from: to.name, to: from.name }, { forMs: SPLIT_MS }),

  goal(link, view) {
    const hasMetReplies = ({ links }: RecordedFault): boolean =>
      links.some(({ from, to }) => link.to.nodes.includes(from) && link.from.nodes.includes(to));
    const proof = view.effectiveFaults('fragment').find(hasMetReplies);
    return { ...goalText(link, 'split replies', 'arrives in two parts'), evidence: proof?.label };
  },
};

/** `together`: the links that share this run of the scenario. */
export const truncatedReplies: FullScenario<LinkView & { readonly together?: readonly LinkView[] }> = {
  name: 'truncated-replies',
  description: 'Connections between services end in the middle of a reply: at different offsets, with FIN and with RST.',
  uses: ['reset'],
  usesAnyFault: true,
  places: linksWithReplies,

  *run(link, context) {
    const { view, start, awaitEnd } = context;
    const only = (link.together ?? [link]).map(({ place }) => place);
    yield* storm({ untilMs: view.nowMs() + TRUNCATION_MS, only, ruleFor: nextTruncation }, context);
    if (link.together !== undefined) return;
    yield* awaitEnd();
    if (!hasSleptThroughTruncations(link, view)) return;
    yield* start(resetOf(link, nextTruncation(link, view)).spec, { forMs: WAIT_MAX_MS });
    yield* awaitEnd();
  },

  goal: (link, view) => ({
    ...goalText(link, 'truncated replies', 'ends in its middle'),
    evidence: effectiveTruncation(link, view)?.label,
  }),
};

/**
 * The checks after a scenario end when a worker has worked, so one on a timer has just gone to sleep
 * when the next begins. A scenario that is alone has no earlier faults that show such a timer.
 */
export function hasSleptThroughTruncations(link: LinkView, view: FullScenarioView): boolean {
  if (view.agenda?.checksRecovery !== true || effectiveTruncation(link, view) !== undefined) return false;
  return view.isAlone ? link.from.runs === 'worker' : longestSleepMs(link.from, view) > 0;
}

function effectiveTruncation(link: LinkView, view: FullScenarioView): RecordedFault | undefined {
  const ids = truncationsOf(link, view);
  return view.effectiveFaults('reset').find((fault) => ids.includes(fault.report.id) && brokenOn(link, fault).length > 0);
}

function linksWithReplies(view: FullScenarioView): LinkView[] {
  return view.links().filter(({ from, to, hasReplies }) => from !== to && hasReplies);
}

function nextTruncation(link: LinkView, view: FullScenarioView): ResetRule {
  const ordinal = truncationsOf(link, view).length;
  const skip = link.gapMs > SKIPPING_GAP_MAX_MS ? 0 : view.random.integer(0, SKIP_MAX, 'partial reply', link.place, ordinal);
  return { kind: 'reset', loses: 'reply', keeps: keptShares[ordinal % keptShares.length] ?? 0, orderly: ordinal % 2 === 0, skip };
}

function truncationsOf({ from, to }: LinkView, view: FullScenarioView): string[] {
  const faults = view.steps();
  const own = faults.filter((step) => step.kind === 'reset' && step.keeps !== undefined && step.from === to.name && step.to === from.name);
  return own.map(({ id }) => id);
}

function goalText({ place, isBusy }: LinkView, test: string, event: string): Omit<ScenarioGoal, 'evidence'> {
  return {
    what: `a reply on ${place} ${event}`,
    kind: 'reset',
    attemptsMax: isBusy ? 1 : 0,
    test,
    place,
    lack: `the fault met no reply on ${place}`,
    advice: 'Add an action that uses the link more often',
  };
}
