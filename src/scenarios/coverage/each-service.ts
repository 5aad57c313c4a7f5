/** Each kind of fault must meet each service while it works. A kill of an idle service shows little. */
import type { FullScenario, FullScenarioView, KindGoal, ServiceView } from '../../system/index.ts';
import { isAnyOf, labelWithLoad, usualAttempts } from '../evidence.ts';
import { drawKindAt, hasNoLinks, linksOf, unlessChosen } from '../faults.ts';

interface Place extends KindGoal<'service'> {
  readonly name: string;
  readonly service: ServiceView;
}

export const eachService: FullScenario<Place> = {
  name: 'each-service',
  description: 'Kills, pauses and most other chosen faults meet each service while it works.',
  uses: [],
  usesAnyFault: true,
  unavailable: unlessChosen,

  places: (view) =>
    view.goalsOfKinds('service').flatMap((ofKind) => {
      const services = view.services.filter((service) => canAffect(ofKind.kind, service, view));
      return services.map((service) => ({ ...ofKind, name: `${ofKind.kind}/${service.id}`, service }));
    }),

  run: ({ kind, service }, { view, underLoad }) => underLoad(drawKindAt(service, kind, view), view.usualDurationMs),

  goal({ kind, service, declared, isPursued, advice }, view) {
    const { name } = service;
    const hasTraffic = !view.describeKind(kind).isOfLinks || linksOf(service, view).some(({ isBusy }) => isBusy);
    const required = isPursued && declared.mayBeIdle !== true && hasTraffic;
    const text = {
      kind,
      what: `${name} ${declared.event} under load`,
      test: declared.test,
      place: name,
      lack: `no ${kind} affected ${name} while it was working`,
      required,
      attemptsMax: usualAttempts(isPursued, required),
      advice,
    };
    const drops = kind === 'partition' ? view.effectiveFaults('drop') : [];
    const betweenEnds = drops.filter(({ commonName }) => commonName === kind);
    const proof = [...view.effectiveFaults(kind), ...betweenEnds].find(({ working }) => isAnyOf(working, service));
    return { ...text, evidence: proof && labelWithLoad(proof) };
  },
};

function canAffect(kind: string, service: ServiceView, view: FullScenarioView): boolean {
  if (kind === 'partition' && view.plan.system.nodes.length === 1) return false;
  return !view.describeKind(kind).isOfLinks || !hasNoLinks(service, view);
}
