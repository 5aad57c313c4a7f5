/** A kill must often fall between two statements, so a service that starts quickly gets several. */
import type { ChosenFault, FullScenario, ServiceView } from '../../system/index.ts';
import { INSTANT_MS } from '../faults.ts';

/** Both counts include the fault that is repeated. */
const COUNT_MAX = 5;
const COUNT_MIN = 3;
/** After a repeat that takes this long, the minimum no longer holds. */
const SLOW_REPEAT_MS = 5000;

interface Place {
  readonly name: string;
  readonly service: ServiceView;
  readonly fault: ChosenFault;
  /** No repeat begins after this time, except to reach the minimum of a whole round. */
  readonly untilMs: number;
  readonly isWholeRound: boolean;
}

export const repeatedKills: FullScenario<Place> = {
  name: 'repeated-kills',
  description: `A service that starts quickly is killed up to ${COUNT_MAX} times in a row. Power cuts and bursts are repeated in the same way.`,
  uses: [],
  usesAnyFault: true,
  // Its faults meet the goals of `each-service`.
  goal: () => undefined,

  places(view) {
    const fault = view.chosenFaults.find(isWorthRepeating);
    if (fault === undefined) return [];
    return view.services.map((service) => ({ name: service.name, service, fault, untilMs: Number.POSITIVE_INFINITY, isWholeRound: true }));
  },

  *run({ service, fault, untilMs, isWholeRound }, { view, underLoad }) {
    let lastTookMs = 0;
    for (let count = 1; count < COUNT_MAX; count += 1) {
      const fromMs = view.nowMs();
      const isOwed = isWholeRound && count < minimumCount(service) && lastTookMs <= SLOW_REPEAT_MS;
      if (fromMs >= untilMs && !isOwed) return;
      const forMs = view.random.item([INSTANT_MS, 2 * INSTANT_MS], 'repeat', service.name, count);
      yield* underLoad(fault.drawAt(service), forMs);
      lastTookMs = view.nowMs() - fromMs;
    }
  },
};

export function isWorthRepeating({ kind, isBurst }: ChosenFault): boolean {
  return kind === 'kill' || kind === 'power-cut' || isBurst;
}

/** A worker gets the maximum, because no open call of a client shows that it is busy. */
function minimumCount({ runs }: ServiceView): number {
  return runs === 'worker' ? COUNT_MAX : COUNT_MIN;
}
