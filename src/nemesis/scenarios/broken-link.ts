/** Drivers treat RST, FIN and a lost reply differently, so each link in use is broken in each way. */
import { type BrokenLink, brokenLinksOf, goal, type Ms } from '../../core/index.ts';
import { underLoad } from '../combinators.ts';
import { type EffectiveFault, effectiveFaults, type ServiceLink } from '../run-view.ts';
import { declaredGoals, type KindGoal, resetOf } from './allowed-faults.ts';
import { ATTEMPTS_MAX, type GoalScenario, idOf, nameFault } from './scenario.ts';

/**
 * Most requests between the nodes of a cluster are heartbeats and reads, which may be repeated
 * without harm. So a link with enough traffic loses many replies, and lets the retries pass.
 */
const manyReplies = { count: 60, skip: 2 } as const;
const MANY_REPLIES_GAP_MAX_MS: Ms = 200;

interface Place extends KindGoal<'link'> {
  readonly id: string;
  readonly link: ServiceLink;
}

export const brokenLink: GoalScenario<Place> = {
  name: 'broken-link',
  description: 'Each busy link is broken while a request is open: with RST, with FIN, and so that only the reply is lost.',
  attemptsMax: (_, { required }) => (required ? ATTEMPTS_MAX : 0),

  places: (view) =>
    declaredGoals('link', view).flatMap((ofKind) => {
      const { loses, orderly } = ofKind.declared.rule;
      const way = `${loses}-${orderly === true ? 'fin' : 'rst'}`;
      const links = view.links().filter(({ hasReplies }) => hasReplies || loses !== 'reply');
      return links.map((link) => ({ ...ofKind, id: `${way}/${idOfLink(link)}`, link }));
    }),

  run({ link, declared: { rule } }, { plan }) {
    const isCluster = plan.system.services === undefined;
    const losesMany = isCluster && rule.loses === 'reply' && link.gapMs <= MANY_REPLIES_GAP_MAX_MS;
    const { spec, forMs } = resetOf(link, losesMany ? { ...rule, ...manyReplies } : rule);
    return underLoad(spec, forMs);
  },

  goal({ kind, link, declared, isPursued, advice }, view) {
    const text = {
      what: `${link.place} ${declared.event}`,
      test: declared.test,
      place: link.place,
      lack: `no reset met a request on ${link.place} (${declared.test})`,
      required: isPursued && link.isBusy,
      advice: isPursued && !link.isBusy ? 'Add an action that uses the link more often' : advice,
    };
    const proof = effectiveFaults(kind, view).find((fault) => {
      const step = view.decided().faults.find(({ id }) => id === fault.report.id);
      return step?.kind === 'reset' && brokenOn(link, fault).some((broken) => declared.isMetBy(step, broken));
    });
    return goal(text, proof && nameFault(proof.report));
  },
};

/** The connections of this link that a reset has broken. */
export function brokenOn(link: ServiceLink, { report }: EffectiveFault): BrokenLink[] {
  const isOnLink = ({ from, to }: BrokenLink): boolean => link.from.nodes.includes(from) && link.to.nodes.includes(to);
  return brokenLinksOf(report.effect).filter(isOnLink);
}

export function idOfLink({ from, to }: ServiceLink): string {
  return `${idOf(from)}/${idOf(to)}`;
}
