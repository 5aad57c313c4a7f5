/** A deployment stops services in the middle of their work, and starts them whether or not their dependencies are up. */
import { awaitEnd, awaitWork, goal, heal, inject, type Ms, type ServicePlan, sleep } from '../../core/index.ts';
import { underLoad } from '../combinators.ts';
import { effectiveFaults, isAnyOf, type RunView } from '../run-view.ts';
import { roleIn } from '../scenarios/allowed-faults.ts';
import { type GoalPlace, type GoalScenario, nameFault, nameFaultAndLoad } from '../scenarios/scenario.ts';
import { instantMs } from '../schedules/index.ts';
import { callersOf, dependenciesIn, mayUse } from './callers.ts';
import { isActiveAt } from './outages.ts';

/** The callers are killed first, in the middle of their work. Each stays down this long for every kill that follows. */
const CALLER_DOWN_MS: Ms = 300;
const START_MAX_MS: Ms = 10_000;
/** The time for a first attempt to connect, and a few retries. */
const ATTEMPTS_MS: Ms = 1000;

export const gracefulStop: GoalScenario<GoalPlace & { readonly service: ServicePlan }> = {
  name: 'graceful-stop',
  description: 'Each service gets its stop signal, usually SIGTERM, during work, and is started again.',
  attemptsMax: () => 1,
  places: (view) => (mayUse('restart', view) ? view.services().map((service) => ({ id: service.name, kind: 'kill', service })) : []),
  run: ({ service }) => underLoad({ kind: 'restart', target: roleIn(service, 'one') }, instantMs),

  goal({ service }, view) {
    const text = {
      what: `${service.name} gets its stop signal under load`,
      test: 'stop signals',
      place: service.name,
      lack: `no restart affected ${service.name} while it was working`,
      required: false,
      advice: 'Raise the weight of its actions or the rate',
    };
    const proof = effectiveFaults('restart', view).find(({ working }) => isAnyOf(working, service));
    return goal(text, proof && nameFaultAndLoad(proof));
  },
};

export const startWithoutDependency: GoalScenario<GoalPlace & { readonly services: readonly ServicePlan[] }> = {
  name: 'start-without-dependency',
  description:
    'While a service without replicas is down, one node of each caller starts. It returns a second after their usual start-up time.',

  places(view) {
    const singles = mayUse('kill', view) ? dependenciesIn(view).filter(({ nodes }) => nodes.length === 1) : [];
    return singles.map((service) => ({ id: service.name, kind: 'kill', services: [service] }));
  },

  *run({ services }, view) {
    const callers = [...new Set(services.flatMap((service) => callersOf(service, view)))];
    const startMs = Math.max(...callers.map((caller) => usualStartMs(caller, view)));
    yield* awaitWork();
    for (const [index, caller] of callers.entries()) {
      const forMs = CALLER_DOWN_MS * (callers.length - index);
      yield* inject({ kind: 'kill', target: roleIn(caller, 'one'), ignoresNeeds: true }, { forMs });
    }
    yield* inject({ kind: 'kill', target: services.flatMap(({ nodes }) => nodes) });
    yield* sleep(CALLER_DOWN_MS * callers.length + startMs + ATTEMPTS_MS);
    yield* heal();
    yield* awaitEnd();
  },

  goal({ services }, view) {
    const place = services.map(({ name }) => name).join(', ');
    const text = {
      what: `the callers of ${place} start while it is down`,
      test: 'starts during downtime',
      place,
      lack: `not every caller of ${place} started while it was down`,
      required: false,
      advice: 'Raise the time limit',
    };
    const kills = effectiveFaults('kill', view);
    const startsOf = (caller: ServicePlan): Ms[] =>
      kills.flatMap(({ report: { id, beganAtMs = 0 }, targets }) => {
        const step = view.decided().faults.find((each) => each.id === id);
        return step?.kind === 'kill' && step.ignoresNeeds === true && isAnyOf(targets, caller) ? beganAtMs + (step.forMs ?? 0) : [];
      });
    const callers = services.flatMap((service) => callersOf(service, view));
    const ofDependency = kills.filter(({ targets }) => services.some((service) => isAnyOf(targets, service)));
    const proof = ofDependency.find(({ report }) => callers.every((caller) => startsOf(caller).some((atMs) => isActiveAt(atMs, report))));
    return goal(text, proof && nameFault(proof.report));
  },
};

/** The fault after a kill has waited until the service worked again. So the shortest such wait shows what a start takes, even of a worker. */
function usualStartMs(service: ServicePlan, view: RunView): Ms {
  const reports = view.reports();
  const waitsMs = reports.flatMap(({ id, kind, target, beganAtMs = 0, endedAtMs = 0 }, index) => {
    const nextMs = reports[index + 1]?.beganAtMs ?? 0;
    if (kind !== 'kill' || !isAnyOf(target, service) || nextMs < endedAtMs) return [];
    const downMs = view.decided().faults.find((step) => step.id === id)?.forMs ?? 0;
    return nextMs - beganAtMs - downMs;
  });
  return Math.min(START_MAX_MS, ...waitsMs);
}
