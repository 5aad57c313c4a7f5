/** The faults of a system with services whose suite sets their pace. */
import { drawOrder, drawUnit, type Ms, type Script, sleep } from '../../core/index.ts';
import { underLoad } from '../combinators.ts';
import type { RunView, ServiceLink } from '../run-view.ts';
import { instantMs } from '../schedules/index.ts';
import { allowedFaults, drawAt, isAllowed, resetOf, usualDurationMs } from './allowed-faults.ts';
import { linksToReset, nextReset } from './reset-storm.ts';
import type { LiveScenario } from './scenario.ts';
import { awaitLoad, durationAt, type ServiceTurn, turnsOf } from './service-turns.ts';

/** A gap differs from the interval by up to this share, so that it does not follow a timer of the system. */
const JITTER_SHARE = 0.3;

export const pacedFaults: LiveScenario<{ readonly intervalMs: Ms; readonly untilMs: Ms }> = {
  name: 'paced-faults',
  description:
    'With `nemesis.interval`, a system with services gets one fault in each interval instead of rounds. Each fault comes once at each service or link before any comes twice.',

  *run({ intervalMs, untilMs }, view) {
    const { seed } = view.plan;
    let waiting: (ServiceTurn | ServiceLink)[] = [];
    yield* awaitLoad(view);
    for (let count = 0; view.elapsedMs() < untilMs; count += 1) {
      if (waiting.length === 0) waiting = drawOrder(allTurns(view), seed, 'paced order', count);
      const jitter = JITTER_SHARE * (2 * drawUnit(seed, 'paced gap', count) - 1);
      const nextMs = view.elapsedMs() + Math.max(instantMs, intervalMs * (1 + jitter));
      const turn = waiting.shift();
      if (turn !== undefined) yield* takeTurn(turn, view);
      yield* sleep(Math.ceil(Math.min(nextMs, untilMs) - view.elapsedMs()));
    }
  },
};

function allTurns(view: RunView): (ServiceTurn | ServiceLink)[] {
  const ofServices = allowedFaults(view).filter(({ kind }) => kind !== 'reset');
  const links = isAllowed('reset', view) ? linksToReset(view) : [];
  return [...turnsOf(ofServices, view), ...links];
}

function takeTurn(turn: ServiceTurn | ServiceLink, view: RunView): Script {
  if ('service' in turn) return underLoad(drawAt(turn.service, turn.fault, view), durationAt(turn.service, turn.fault, view));
  const rule = nextReset(turn, view);
  // Resets are rare here, so one that waits for requests breaks connections for its whole duration.
  const forMs = rule.loses === undefined ? instantMs : usualDurationMs(view);
  const count = Math.max(1, Math.ceil(forMs / turn.gapMs));
  const { spec } = resetOf(turn, rule.loses === undefined ? rule : { ...rule, count });
  return underLoad(spec, forMs);
}
