/** Few operations succeed during the faults of a single server, so it may need more faults to earn its pass. */
import { awaitWork, type Schedule } from '../../core/index.ts';
import { repetitionOf } from '../../scenarios/index.ts';
import { underLoad } from '../combinators.ts';
import type { ScenarioRunner } from '../runner.ts';

const REPEATS_MAX = 4;

export const loadDuringFaults: Schedule<{ readonly runner: ScenarioRunner; readonly wantedCount: number }> = {
  name: 'load-during-faults',
  description: `Kills and pauses are repeated up to ${REPEATS_MAX} times, if that can make \`limits.minOkDuringFaults\` operations succeed during faults.`,

  *run({ runner: { run, view }, wantedCount }) {
    const { counts } = run;
    const canBeEnough = (1 + REPEATS_MAX) * counts.okDuringFaults >= wantedCount;
    if (!canBeEnough) return;
    const effective = view.faults().filter(({ report }) => report.state === 'in-force');
    const outages = effective.filter(({ kind }) => kind === 'kill' || kind === 'pause');
    for (let repeat = 0; repeat < REPEATS_MAX; repeat += 1) {
      for (const outage of outages) {
        if (counts.okDuringFaults >= wantedCount) return;
        yield* underLoad(repetitionOf(outage), outage.step.forMs ?? view.usualDurationMs);
        yield* awaitWork();
      }
    }
  },
};
