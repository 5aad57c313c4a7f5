/**
 * Only a pause of the replica that holds a lock or lease shows what happens when it expires, and
 * nothing tells which replica that is. But one that has just worked alone most likely holds it, so
 * it is paused just before the previous one resumes.
 */
import type { FullScenario, FullScenarioView, RecordedFault, ServiceView } from '../../system/index.ts';
import { isAnyOf } from '../evidence.ts';
import { durationAt } from '../faults.ts';

const PAUSE_COUNT = 3;
/** The length of each pause, in relation to that of other faults. */
const DURATION_FACTOR = 1.5;
const OVERLAP_MAX_MS = 100;

interface Place {
  readonly name: string;
  readonly service: ServiceView;
  readonly forMs: number;
}

export const rollingPause: FullScenario<Place> = {
  name: 'rolling-pause',
  description:
    'If the replicas of a service without a leader dial another service, one of them may hold a lock or lease there. To hit the holder, the scenario pauses up to three replicas in turn.',
  uses: ['pause'],

  places(view) {
    const pause = view.chosenFaults.find(({ kind, isBurst }) => kind === 'pause' && !isBurst);
    if (pause === undefined) return [];
    const services = view.services.filter((service) => mayHoldLease(service, view));
    return services.map((service) => {
      const forMs = Math.round(durationAt(service, pause, view) * DURATION_FACTOR);
      return { name: service.id, service, forMs };
    });
  },

  *run({ service: { name, nodes }, forMs }, { view, awaitWork, start, sleep }) {
    const first = view.random.integer(0, nodes.length - 1, 'rolling pause', name);
    const overlapMs = Math.min(OVERLAP_MAX_MS, forMs / 2);
    yield* awaitWork();
    for (let count = 0; count < PAUSE_COUNT; count += 1) {
      const index = (first + count) % nodes.length;
      yield* start({ kind: 'pause', target: nodes.slice(index, index + 1) }, { forMs });
      yield* sleep(forMs - overlapMs);
    }
  },

  goal({ service }, view) {
    const text = {
      what: `a pause moves from one replica of ${service.name} to the next`,
      kind: 'pause',
      test: 'rolling pauses',
      place: service.name,
      lack: `no replica of ${service.name} was paused just before another one resumed`,
      advice: view.agenda?.profile === 'paced' ? 'Remove `nemesis.interval`' : 'Raise the time limit',
    };
    const pauses = view.effectiveFaults('pause').filter(({ targets }) => isAnyOf(targets, service));
    const proof = pauses.find((pause, index) => overlaps(pauses[index - 1], pause));
    return { ...text, evidence: proof?.label };
  },
};

function mayHoldLease(service: ServiceView, view: FullScenarioView): boolean {
  if (service.nodes.length === 1 || service.hasLeader) return false;
  return view.links().some(({ from, to }) => from === service && to !== service);
}

function overlaps(earlier: RecordedFault | undefined, later: RecordedFault): boolean {
  if (earlier === undefined) return false;
  return (later.report.beganAtMs ?? 0) <= (earlier.report.endedAtMs ?? Number.POSITIVE_INFINITY);
}
