/** Drivers treat RST, FIN and a lost reply differently, so each link in use is broken in each way. */
import type { FullScenario, FullScenarioView, KindGoal, LinkView } from '../../system/index.ts';
import { ATTEMPTS_MAX, brokenOn } from '../evidence.ts';
import { RESET_WAIT_MAX_MS, resetOf } from '../faults.ts';

/**
 * Most requests between the nodes of a cluster are heartbeats and reads, which may be repeated
 * without harm. So a link with enough traffic loses many replies, and lets the retries pass.
 */
const manyReplies = { count: 60, skip: 2 } as const;
const MANY_REPLIES_GAP_MAX_MS = 200;

interface Place extends KindGoal<'link'> {
  readonly name: string;
  readonly link: LinkView;
}

export const brokenLink: FullScenario<Place> = {
  name: 'broken-link',
  description: 'Each busy link is broken while a request is open: with RST, with FIN, and so that only the reply is lost.',
  uses: ['reset'],

  places: (view) =>
    view.goalsOfKinds('link').flatMap((ofKind) => {
      const { loses, orderly } = ofKind.declared.rule;
      const way = `${loses}-${orderly === true ? 'fin' : 'rst'}`;
      const links = view.links().filter(({ hasReplies }) => hasReplies || loses !== 'reply');
      return links.map((link) => ({ ...ofKind, name: `${way}/${link.name}`, link }));
    }),

  run({ link, declared: { rule } }, { view, underLoad }) {
    const isCluster = view.plan.system.services === undefined;
    const losesMany = isCluster && rule.loses === 'reply' && link.gapMs <= MANY_REPLIES_GAP_MAX_MS;
    const { spec, forMs } = resetOf(link, losesMany ? { ...rule, ...manyReplies } : rule);
    return underLoad(spec, mayBeBackingOff(link, view) ? RESET_WAIT_MAX_MS : forMs);
  },

  goal({ kind, link, declared, isPursued, advice }, view) {
    const required = isPursued && link.isBusy;
    const text = {
      kind,
      what: `${link.place} ${declared.event}`,
      test: declared.test,
      place: link.place,
      lack: `no reset met a request on ${link.place} (${declared.test})`,
      required,
      attemptsMax: required ? ATTEMPTS_MAX : 0,
      advice: isPursued && !link.isBusy ? 'Add an action that uses the link more often' : advice,
    };
    const proof = view.effectiveFaults(kind).find((fault) => {
      const { step } = fault;
      return step.kind === 'reset' && brokenOn(link, fault).some((broken) => declared.isMetBy(step, broken));
    });
    return { ...text, evidence: proof?.label };
  },
};

/**
 * Whether the last reset of the link found nothing to break. Its usual pace then does not tell when
 * the next request comes. A run without the checks of scenarios is meant to be quick, and keeps its short waits.
 */
function mayBeBackingOff(link: LinkView, view: FullScenarioView): boolean {
  if (view.agenda?.checksRecovery !== true) return false;
  const { from, to } = link;
  const last = view.faults('reset').findLast(({ step }) => step.kind === 'reset' && step.from === to.target() && step.to === from.target());
  return last !== undefined && brokenOn(link, last).length === 0;
}
