/** The goals of faults: each scenario at each of its places. */
import { type Goal, isMet, type Script } from '../core/index.ts';
import { play } from './combinators.ts';
import type { RunView } from './run-view.ts';
import { kindsWithGoals } from './scenarios/allowed-faults.ts';
import { goalScenarios } from './scenarios/index.ts';

export interface ScenarioGoal {
  readonly goal: Goal & { readonly id: string };
  readonly kind: string | undefined;
  readonly attemptsMax: number;
  /** Runs the scenario at the place of the goal. */
  attempt(): Script;
}

/** The goals come kind by kind. That of the recovery has no kind and follows, because other faults may hide it again. */
export function scenarioGoals(view: RunView): ScenarioGoal[] {
  const reports = view.reports();
  const links = view.links();
  const snapshot: RunView = { ...view, reports: () => reports, links: () => links };
  const goals = new Map<string, ScenarioGoal>();
  for (const scenario of goalScenarios) {
    for (const place of scenario.places(snapshot)) {
      const goal = scenario.goal(place, snapshot);
      if (goal === undefined) continue;
      const id = `${scenario.name}/${place.id}`;
      const rival = goals.get(id);
      const candidate = {
        goal: { id, ...goal },
        kind: rival?.kind ?? place.kind,
        attemptsMax: scenario.attemptsMax?.(place, goal) ?? 0,
        attempt: () => play(scenario, place, view),
      };
      if (rival === undefined || rankOf(candidate) > rankOf(rival)) goals.set(id, candidate);
    }
  }
  const kinds = [...kindsWithGoals(view), undefined];
  return [...goals.values()].sort((a, b) => kinds.indexOf(a.kind) - kinds.indexOf(b.kind));
}

/** Of several ways to one goal, that with evidence counts, or else one that the run may try. */
function rankOf({ goal, attemptsMax }: ScenarioGoal): number {
  if (isMet(goal)) return 2;
  return attemptsMax > 0 ? 1 : 0;
}
