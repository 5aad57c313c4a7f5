/**
 * Only a pause of the replica that holds a lock or lease shows what happens when it expires, and
 * nothing tells which replica that is. But one that has just worked alone most likely holds it, so
 * it is paused just before the previous one resumes.
 */
import { awaitWork, drawInteger, goal, inject, type Ms, type ServicePlan, sleep } from '../../core/index.ts';
import { type EffectiveFault, effectiveFaults, isAnyOf, type RunView } from '../run-view.ts';
import { allowedFaults } from './allowed-faults.ts';
import { type GoalPlace, type GoalScenario, idOf, nameFault } from './scenario.ts';
import { adviceForWholeRound, durationAt } from './service-turns.ts';

const PAUSE_COUNT = 3;
/** The length of each pause, in relation to that of other faults. */
const DURATION_FACTOR = 1.5;
const OVERLAP_MAX_MS: Ms = 100;

interface Place extends GoalPlace {
  readonly service: ServicePlan;
  readonly forMs: Ms;
}

export const rollingPause: GoalScenario<Place> = {
  name: 'rolling-pause',
  description:
    'If the replicas of a service without a leader dial another service, one of them may hold a lock or lease there. To meet that holder, a pause moves on to the next replica, and then once more.',

  places(view) {
    const pause = allowedFaults(view).find(({ kind, isBurst }) => kind === 'pause' && isBurst !== true);
    if (pause === undefined) return [];
    const services = view.services().filter((service) => mayHoldLease(service, view));
    return services.map((service) => {
      const forMs = Math.round(durationAt(service, pause, view) * DURATION_FACTOR);
      return { id: idOf(service), kind: 'pause', service, forMs };
    });
  },

  *run({ service: { name, nodes }, forMs }, { plan }) {
    const first = drawInteger(0, nodes.length - 1, plan.seed, 'rolling pause', name);
    const overlapMs = Math.min(OVERLAP_MAX_MS, forMs / 2);
    yield* awaitWork();
    for (let count = 0; count < PAUSE_COUNT; count += 1) {
      const index = (first + count) % nodes.length;
      yield* inject({ kind: 'pause', target: nodes.slice(index, index + 1) }, { forMs });
      yield* sleep(forMs - overlapMs);
    }
  },

  goal({ service }, view) {
    const text = {
      what: `a pause moves from one replica of ${service.name} to the next`,
      test: 'rolling pauses',
      place: service.name,
      lack: `no replica of ${service.name} was paused just before another one resumed`,
      required: false,
      advice: adviceForWholeRound(view),
    };
    const pauses = effectiveFaults('pause', view).filter(({ targets }) => isAnyOf(targets, service));
    const proof = pauses.find((pause, index) => overlaps(pauses[index - 1], pause));
    return goal(text, proof && nameFault(proof.report));
  },
};

function mayHoldLease(service: ServicePlan, view: RunView): boolean {
  if (service.nodes.length === 1 || service.hasLeader) return false;
  return view.links().some(({ from, to }) => from === service && to !== service);
}

function overlaps(earlier: EffectiveFault | undefined, later: EffectiveFault): boolean {
  if (earlier === undefined) return false;
  return (later.report.beganAtMs ?? 0) <= (earlier.report.endedAtMs ?? Number.POSITIVE_INFINITY);
}
