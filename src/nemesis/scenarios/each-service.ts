/** Each kind of fault must meet each service while it works. A kill of an idle service shows little. */
import { commonNameIn, faultKindOf, goal, type ServicePlan } from '../../core/index.ts';
import { underLoad } from '../combinators.ts';
import { effectiveFaults, hasNoLinks, isAnyOf, linksOf, nameOf, type RunView } from '../run-view.ts';
import { declaredGoals, drawKindAt, type KindGoal, usualDurationMs } from './allowed-faults.ts';
import { type GoalScenario, idOf, nameFaultAndLoad, usualAttempts } from './scenario.ts';

interface Place extends KindGoal<'service'> {
  readonly id: string;
  readonly service: ServicePlan;
}

export const eachService: GoalScenario<Place> = {
  name: 'each-service',
  description: 'Kills, pauses and most other chosen faults meet each service while it works.',
  attemptsMax: usualAttempts,

  places: (view) =>
    declaredGoals('service', view).flatMap((ofKind) => {
      const services = view.services().filter((service) => canAffect(ofKind.kind, service, view));
      return services.map((service) => ({ ...ofKind, id: `${ofKind.kind}/${idOf(service)}`, service }));
    }),

  run: ({ kind, service }, view) => underLoad(drawKindAt(service, kind, view), usualDurationMs(view)),

  goal({ kind, service, declared, isPursued, advice }, view) {
    const name = nameOf(service);
    const hasTraffic = !isFaultOfLinks(kind, view) || linksOf(service, view).some(({ isBusy }) => isBusy);
    const text = {
      what: `${name} ${declared.event} under load`,
      test: declared.test,
      place: name,
      lack: `no ${kind} affected ${name} while it was working`,
      required: isPursued && declared.mayBeIdle !== true && hasTraffic,
      advice,
    };
    const drops = kind === 'partition' ? effectiveFaults('drop', view) : [];
    const betweenEnds = drops.filter(({ report }) => commonNameIn(view.plan, report) === kind);
    const proof = [...effectiveFaults(kind, view), ...betweenEnds].find(({ working }) => isAnyOf(working, service));
    return goal(text, proof && nameFaultAndLoad(proof));
  },
};

function canAffect(kind: string, service: ServicePlan, view: RunView): boolean {
  if (kind === 'partition' && view.plan.system.nodes.length === 1) return false;
  return !isFaultOfLinks(kind, view) || !hasNoLinks(service, view);
}

function isFaultOfLinks(kind: string, { system }: RunView): boolean {
  return faultKindOf(kind, system.catalog.faults)?.acts === undefined;
}
