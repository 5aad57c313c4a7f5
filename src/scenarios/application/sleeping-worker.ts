/** A worker that runs on a timer sleeps through short faults. These resets wait for it. */
import type {
  FullScenario,
  FullScenarioContext,
  FullScenarioView,
  LinkView,
  RecordedFault,
  ScenarioService,
  ScenarioSteps,
} from '../../system/index.ts';
import { resetOf } from '../faults.ts';
import { REST_MS, SKIP_MAX, useCountNow } from './reset-storm.ts';

export const WAIT_MAX_MS = 12_000;
const RETRY_MAX_MS = 1000;

export const sleepingWorker: FullScenario<LinkView> = {
  name: 'sleeping-worker',
  description: `A worker that has slept through the resets, like a scheduler, loses each of its first ${SKIP_MAX + 1} replies in turn. Each reset waits up to ${WAIT_MAX_MS / 1000} s for it, and its partitions last longer by the longest wait.`,
  uses: ['reset'],
  places: linksOfSleepingWorkers,
  // Its faults meet the goals of `broken-link`.
  goal: () => undefined,

  *run(link, context) {
    const { view, start, awaitEnd } = context;
    yield* awaitEnd();
    for (let skip = 0; skip <= SKIP_MAX; skip += 1) {
      if (skip % 2 === 0) yield* rest(link, context);
      const lostBefore = repliesLostBy(link.from, view.faults('reset'));
      const orderly = skip % 2 === 1;
      const { spec } = resetOf(link, { kind: 'reset', loses: 'reply', orderly, skip, count: 1 });
      yield* start(spec, { forMs: WAIT_MAX_MS });
      yield* awaitEnd();
      if (repliesLostBy(link.from, view.faults('reset')) === lostBefore) return;
    }
  },
};

/** The worker may only be backing off. If it retries soon, that attempt gets through. */
function* rest(link: LinkView, { view, waitFor, sleep }: FullScenarioContext): ScenarioSteps {
  const countBefore = useCountNow(link, view);
  if (yield* waitFor(() => useCountNow(link, view) > countBefore, RETRY_MAX_MS)) yield* sleep(REST_MS);
}

/** The links of workers that have lost only a few replies so far. */
function linksOfSleepingWorkers(view: FullScenarioView): LinkView[] {
  const ofWorkers = view.links().filter(({ from, to, hasReplies }) => from.runs === 'worker' && from !== to && hasReplies);
  return ofWorkers.filter(({ from }) => view.isAlone || repliesLostBy(from, view.faults('reset')) <= SKIP_MAX);
}

/** The longest time that one of these resets has waited for a request of the service. */
export function longestSleepMs(service: ScenarioService, view: FullScenarioView): number {
  const met = view.faults('reset').filter((fault) => fault.step.forMs === WAIT_MAX_MS && repliesLostBy(service, [fault]) > 0);
  return Math.max(0, ...met.map(({ report: { beganAtMs = 0, endedAtMs = 0 } }) => Math.round(endedAtMs - beganAtMs)));
}

function repliesLostBy({ nodes }: ScenarioService, resets: readonly RecordedFault[]): number {
  const own = resets.flatMap(({ broken }) => broken).filter(({ from }) => nodes.includes(from));
  return own.reduce((sum, { repliesLost }) => sum + repliesLost, 0);
}
