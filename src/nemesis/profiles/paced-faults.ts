/** The faults of a system with services whose suite sets their pace. */
import { drawOrder, drawUnit, type FullScenarioView, type LinkView, type Ms, type Schedule, type Script, sleep } from '../../core/index.ts';
import { linksToReset, nextReset, resetOf } from '../../scenarios/index.ts';
import { underLoad } from '../combinators.ts';
import type { ScenarioRunner } from '../runner.ts';
import { instantMs } from '../schedules/index.ts';
import { awaitLoad, type FaultAtService, faultDurationMs, faultsAtServices } from './faults-at-services.ts';

/** A gap differs from the interval by up to this share, so that it does not follow a timer of the system. */
const JITTER_SHARE = 0.3;

export const pacedFaults: Schedule<{ readonly runner: ScenarioRunner; readonly intervalMs: Ms }> = {
  name: 'paced-faults',
  description:
    'With `nemesis.interval`, a system with services gets one fault in each interval instead of rounds. Each fault comes once at each service or link before any comes twice.',

  *run({ runner, intervalMs }) {
    const { view, endMs: untilMs } = runner;
    const { seed } = view.plan;
    let waiting: (FaultAtService | LinkView)[] = [];
    yield* awaitLoad(runner);
    for (let count = 0; view.nowMs() < untilMs; count += 1) {
      if (waiting.length === 0) waiting = drawOrder(allCandidates(view), seed, 'paced order', count);
      const jitter = JITTER_SHARE * (2 * drawUnit(seed, 'paced gap', count) - 1);
      const nextMs = view.nowMs() + Math.max(instantMs, intervalMs * (1 + jitter));
      const next = waiting.shift();
      if (next !== undefined) yield* injectNext(next, view);
      yield* sleep(Math.ceil(Math.min(nextMs, untilMs) - view.nowMs()));
    }
  },
};

function allCandidates(view: FullScenarioView): (FaultAtService | LinkView)[] {
  const ofServices = view.chosenFaults.filter(({ kind }) => kind !== 'reset');
  const links = view.allows('reset') ? linksToReset(view) : [];
  return [...faultsAtServices(ofServices, view), ...links];
}

function injectNext(next: FaultAtService | LinkView, view: FullScenarioView): Script {
  if ('service' in next) return underLoad(next.fault.drawAt(next.service), faultDurationMs(next.service, next.fault, view));
  const rule = nextReset(next, view);
  // Resets are rare here, so one that waits for requests breaks connections for its whole duration.
  const forMs = rule.loses === undefined ? instantMs : view.usualDurationMs;
  const count = Math.max(1, Math.ceil(forMs / next.gapMs));
  const { spec } = resetOf(next, rule.loses === undefined ? rule : { ...rule, count });
  return underLoad(spec, forMs);
}
