/** The round of the scenarios for databases. Their time is added to the time limit, which the failovers or the drawn faults fill. */
import type { Script } from '../../core/index.ts';
import type { ScenarioRunner } from '../runner.ts';

/** Each once at each place. Returns whether the system serves afterwards. */
export function* databaseRound(runner: ScenarioRunner): Script<boolean> {
  const { view, run, cases } = runner;
  for (const each of cases.filter(({ registration }) => registration?.group === 'database')) {
    for (const place of each.openPlaces()) {
      // A snapshot or a new member could repair what the final checks must see.
      if (run.hasViolation()) return true;
      const fromMs = view.nowMs();
      const serves = yield* runner.play(each.scenario, place);
      runner.endMs += view.nowMs() - fromMs;
      if (!serves) return false;
    }
  }
  return true;
}
