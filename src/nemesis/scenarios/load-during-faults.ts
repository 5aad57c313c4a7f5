/** Few operations succeed during the faults of a single server, so it may need more faults to earn its pass. */
import { awaitWork } from '../../core/index.ts';
import { repeatFault } from './recovery.ts';
import type { LiveScenario } from './scenario.ts';

const REPEATS_MAX = 4;

export const loadDuringFaults: LiveScenario<{ readonly wantedCount: number }> = {
  name: 'load-during-faults',
  description: `Kills and pauses are repeated up to ${REPEATS_MAX} times, if that can make \`limits.minOkDuringFaults\` operations succeed during faults.`,

  *run({ wantedCount }, view) {
    const { counts } = view;
    const canBeEnough = (1 + REPEATS_MAX) * counts.okDuringFaults >= wantedCount;
    if (!canBeEnough) return;
    const effective = view.reports().filter(({ state }) => state === 'in-force');
    const outages = effective.filter(({ kind }) => kind === 'kill' || kind === 'pause');
    for (let repeat = 0; repeat < REPEATS_MAX; repeat += 1) {
      for (const { id } of outages) {
        if (counts.okDuringFaults >= wantedCount) return;
        yield* repeatFault(id, view);
        yield* awaitWork();
      }
    }
  },
};
