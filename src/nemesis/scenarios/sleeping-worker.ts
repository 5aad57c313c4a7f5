/** A worker that runs on a timer sleeps through short faults. These resets wait for it. */
import {
  awaitEnd,
  brokenLinksOf,
  type FaultReport,
  inject,
  type Ms,
  type Script,
  type ServicePlan,
  sleep,
  waitFor,
} from '../../core/index.ts';
import type { RunView, ServiceLink } from '../run-view.ts';
import { resetOf } from './allowed-faults.ts';
import { REST_MS, SKIP_MAX, useCountNow } from './reset-storm.ts';
import type { LiveScenario } from './scenario.ts';

const WAIT_MAX_MS: Ms = 12_000;
const RETRY_MAX_MS: Ms = 1000;

export const sleepingWorker: LiveScenario<ServiceLink> = {
  name: 'sleeping-worker',
  description: `A worker that has slept through the resets, like a scheduler, loses each of its first ${SKIP_MAX + 1} replies in turn. Each reset waits up to ${WAIT_MAX_MS / 1000} s for it, and its partitions last longer by the longest wait.`,

  *run(link, view) {
    yield* awaitEnd();
    for (let skip = 0; skip <= SKIP_MAX; skip += 1) {
      if (skip % 2 === 0) yield* rest(link, view);
      const lostBefore = repliesLostBy(link.from, view.reports());
      const orderly = skip % 2 === 1;
      const { spec } = resetOf(link, { kind: 'reset', loses: 'reply', orderly, skip, count: 1 });
      yield* inject(spec, { forMs: WAIT_MAX_MS });
      yield* awaitEnd();
      if (repliesLostBy(link.from, view.reports()) === lostBefore) return;
    }
  },
};

/** The worker may only be backing off. If it retries soon, that attempt gets through. */
function* rest(link: ServiceLink, view: RunView): Script {
  const countBefore = useCountNow(link, view);
  if (yield* waitFor(() => useCountNow(link, view) > countBefore, { ms: RETRY_MAX_MS })) yield* sleep(REST_MS);
}

/** The links of workers that have lost only a few replies so far. */
export function linksOfSleepingWorkers(view: RunView): ServiceLink[] {
  const ofWorkers = view.links().filter(({ from, to, hasReplies }) => from.runs === 'worker' && from !== to && hasReplies);
  return ofWorkers.filter(({ from }) => repliesLostBy(from, view.reports()) <= SKIP_MAX);
}

/** The longest time that one of these resets has waited for a request of the service. */
export function longestSleepMs(service: ServicePlan, view: RunView): Ms {
  const waiting = view.decided().faults.filter(({ kind, forMs }) => kind === 'reset' && forMs === WAIT_MAX_MS);
  const reports = view.reports().filter((report) => waiting.some(({ id }) => id === report.id));
  const met = reports.filter((report) => repliesLostBy(service, [report]) > 0);
  return Math.max(0, ...met.map(({ beganAtMs = 0, endedAtMs = 0 }) => Math.round(endedAtMs - beganAtMs)));
}

function repliesLostBy({ nodes }: ServicePlan, reports: readonly FaultReport[]): number {
  const broken = reports.flatMap(({ effect }) => brokenLinksOf(effect));
  const own = broken.filter(({ from }) => nodes.includes(from));
  return own.reduce((sum, { repliesLost }) => sum + repliesLost, 0);
}
