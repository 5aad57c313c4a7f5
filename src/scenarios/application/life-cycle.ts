/** A deployment stops services in the middle of their work, and starts them whether or not their dependencies are up. */
import type { FullScenario, FullScenarioView, ServiceView } from '../../system/index.ts';
import { isAnyOf, labelWithLoad } from '../evidence.ts';
import { INSTANT_MS } from '../faults.ts';
import { dependenciesIn, isActiveAt } from './outages.ts';

/** The callers are killed first, in the middle of their work. Each stays down this long for every kill that follows. */
const CALLER_DOWN_MS = 300;
const START_MAX_MS = 10_000;
/** The time for a first attempt to connect, and a few retries. */
const ATTEMPTS_MS = 1000;

export const gracefulStop: FullScenario<ServiceView> = {
  name: 'graceful-stop',
  description: 'Each service gets its stop signal, usually SIGTERM, during work, and is started again.',
  uses: ['restart'],
  run: (service, { underLoad }) => underLoad({ kind: 'restart', target: service.target('one') }, INSTANT_MS),

  goal(service, view) {
    const text = {
      what: `${service.name} gets its stop signal under load`,
      kind: 'kill',
      attemptsMax: 1,
      test: 'stop signals',
      place: service.name,
      lack: `no restart affected ${service.name} while it was working`,
      advice: 'Raise the weight of its actions or the rate',
    };
    const proof = view.effectiveFaults('restart').find(({ working }) => isAnyOf(working, service));
    return { ...text, evidence: proof && labelWithLoad(proof) };
  },
};

export const startWithoutDependency: FullScenario<{ readonly name: string; readonly services: readonly ServiceView[] }> = {
  name: 'start-without-dependency',
  description:
    'While a service without replicas is down, one node of each caller starts. It returns a second after their usual start-up time.',
  uses: ['kill'],

  places(view) {
    const singles = dependenciesIn(view).filter(({ nodes }) => nodes.length === 1);
    return singles.map((service) => ({ name: service.name, services: [service] }));
  },

  *run({ services }, { view, awaitWork, start, inject, sleep, heal, awaitEnd }) {
    const callers = [...new Set(services.flatMap((service) => view.callersOf(service)))];
    const startMs = Math.max(...callers.map((caller) => usualStartMs(caller, view)));
    yield* awaitWork();
    for (const [index, caller] of callers.entries()) {
      const forMs = CALLER_DOWN_MS * (callers.length - index);
      yield* start({ kind: 'kill', target: caller.target('one'), ignoresNeeds: true }, { forMs });
    }
    const down = yield* inject({ kind: 'kill', target: services.flatMap(({ nodes }) => nodes) });
    yield* sleep(CALLER_DOWN_MS * callers.length + startMs + ATTEMPTS_MS);
    yield* heal(down);
    yield* awaitEnd();
  },

  goal({ services }, view) {
    const place = services.map(({ name }) => name).join(', ');
    const text = {
      what: `the callers of ${place} start while it is down`,
      kind: 'kill',
      test: 'starts during downtime',
      place,
      lack: `not every caller of ${place} started while it was down`,
      advice: 'Raise the time limit',
    };
    const kills = view.effectiveFaults('kill');
    const startsOf = (caller: ServiceView): number[] =>
      kills.flatMap(({ report: { beganAtMs = 0 }, step, targets }) => {
        return step.kind === 'kill' && step.ignoresNeeds === true && isAnyOf(targets, caller) ? beganAtMs + (step.forMs ?? 0) : [];
      });
    const callers = services.flatMap((service) => view.callersOf(service));
    const ofDependency = kills.filter(({ targets }) => services.some((service) => isAnyOf(targets, service)));
    const proof = ofDependency.find(({ report }) => callers.every((caller) => startsOf(caller).some((atMs) => isActiveAt(atMs, report))));
    return { ...text, evidence: proof?.label };
  },
};

/** The fault after a kill has waited until the service worked again. So the shortest such wait shows what a start takes, even of a worker. */
function usualStartMs(service: ServiceView, view: FullScenarioView): number {
  const faults = view.faults();
  const waitsMs = faults.flatMap(({ report, step }, index) => {
    const { kind, target, beganAtMs = 0, endedAtMs = 0 } = report;
    const nextMs = faults[index + 1]?.report.beganAtMs ?? 0;
    if (kind !== 'kill' || !isAnyOf(target, service) || nextMs < endedAtMs) return [];
    const downMs = step.forMs ?? 0;
    return nextMs - beganAtMs - downMs;
  });
  return Math.min(START_MAX_MS, ...waitsMs);
}
