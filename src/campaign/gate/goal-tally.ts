/**
 * In a campaign, the goals of services and links count over the runs of an entry: what one run has not affected, another may have. The
 * goals that concern a run as a whole do not, since such a run proves nothing.
 */
import { type Goal, isMet, openGoals, type RunSummary } from '../../core/index.ts';

export class GoalTally {
  readonly #goals = new Map<string, { readonly entry: string; readonly goal: Goal }>();

  add({ plan: entry = '', seed, goals = [] }: RunSummary): void {
    for (const goal of goals) {
      if (goal.place === undefined && goal.scenario === undefined && goal.isShared !== true) continue;
      const key = `${entry} ${goal.id ?? goal.what}`;
      const known = this.#goals.get(key)?.goal;
      if (known !== undefined && (isMet(known) || (!isMet(goal) && !goal.required))) continue;
      this.#goals.set(key, { entry, goal: isMet(goal) ? { ...goal, evidence: `seed ${seed}: ${goal.evidence}` } : goal });
    }
  }

  /** With several entries, each place begins with the name of its entry, unless that is the name of the goal's scenario. */
  list(): Goal[] {
    const known = [...this.#goals.values()];
    // The goal of a scenario has no place if a run could not begin it. Another run may have.
    const placed = known.filter(({ goal }) => goal.place !== undefined && goal.scenario !== undefined);
    const begun = new Set(placed.map(({ entry, goal }) => `${entry} ${goal.scenario}`));
    const all = known.filter(({ entry, goal }) => goal.place !== undefined || !begun.has(`${entry} ${goal.scenario}`));
    const isOneEntry = all.every(({ entry }) => entry === all[0]?.entry);
    return all.map(({ entry, goal }) =>
      isOneEntry || entry === goal.scenario ? goal : { ...goal, place: goal.place === undefined ? entry : `${entry}: ${goal.place}` },
    );
  }
}

/** Whether the run is inconclusive only for goals that other runs can meet. */
export function lacksOnlySharedGoals({ vacuous, goals }: RunSummary): boolean {
  const open = openGoals(goals);
  return vacuous === true && open.length > 0 && open.every(({ place, isPerRun }) => place !== undefined && !isPerRun);
}
