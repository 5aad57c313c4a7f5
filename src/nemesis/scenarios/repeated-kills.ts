/** A kill must often fall between two statements, so a service that starts quickly gets several. */
import { drawItem, type Ms, type ServicePlan } from '../../core/index.ts';
import { underLoad } from '../combinators.ts';
import { instantMs } from '../schedules/index.ts';
import { type AllowedFault, drawAt } from './allowed-faults.ts';
import type { LiveScenario } from './scenario.ts';
import type { ServiceTurn } from './service-turns.ts';

/** Both counts include the fault that is repeated. */
const COUNT_MAX = 5;
const COUNT_MIN = 3;
/** After a repeat that takes this long, the minimum no longer holds. */
const SLOW_REPEAT_MS: Ms = 5000;

interface Place extends ServiceTurn {
  /** No repeat begins after this time, except to reach the minimum of a whole round. */
  readonly untilMs: Ms;
  readonly isWholeRound: boolean;
}

export const repeatedKills: LiveScenario<Place> = {
  name: 'repeated-kills',
  description: `A service that starts quickly is killed up to ${COUNT_MAX} times in a row. Power cuts and bursts are repeated in the same way.`,

  *run({ service, fault, untilMs, isWholeRound }, view) {
    if (!isWorthRepeating(fault)) return;
    let lastTookMs = 0;
    for (let count = 1; count < COUNT_MAX; count += 1) {
      const fromMs = view.elapsedMs();
      const isOwed = isWholeRound && count < minimumCount(service) && lastTookMs <= SLOW_REPEAT_MS;
      if (fromMs >= untilMs && !isOwed) return;
      const forMs = drawItem([instantMs, 2 * instantMs], view.plan.seed, 'repeat', service.name, count);
      yield* underLoad(drawAt(service, fault, view), forMs);
      lastTookMs = view.elapsedMs() - fromMs;
    }
  },
};

function isWorthRepeating({ kind, isBurst }: AllowedFault): boolean {
  return kind === 'kill' || kind === 'power-cut' || isBurst === true;
}

/** A worker gets the maximum, because no open call of a client shows that it is busy. */
function minimumCount({ runs }: ServicePlan): number {
  return runs === 'worker' ? COUNT_MAX : COUNT_MIN;
}
