/**
 * In a campaign, the goals of services and links count over the runs of an entry: what one run has not affected, another may have. The
 * goals that concern a run as a whole do not, since such a run proves nothing.
 */
import { type Goal, isCutShort, isMet, openGoals, type RunSummary, testOfSituation } from '../../core/index.ts';

export class GoalTally {
  readonly #goals = new Map<string, { readonly entry: string; readonly goal: Goal }>();
  readonly #violatedEntries = new Set<string>();

  add(run: RunSummary): void {
    const { plan: entry = '', seed, goals = [] } = run;
    if (run.outcome === 'violation') this.#violatedEntries.add(entry);
    // The rest of the run might have met its other goals, and it is inconclusive in any case.
    for (const goal of isCutShort(run) ? goals.filter(isMet) : goals) {
      if (goal.place === undefined && goal.scenario === undefined && goal.isShared !== true) continue;
      const key = `${entry} ${goal.id ?? goal.what}`;
      const known = this.#goals.get(key)?.goal;
      if (known !== undefined && !tellsMore(goal, known)) continue;
      this.#goals.set(key, { entry, goal: isMet(goal) ? { ...goal, evidence: `seed ${seed}: ${goal.evidence}` } : goal });
    }
  }

  /** With several entries, each place begins with the name of its entry, unless that is the name of the goal's scenario. */
  list(): Goal[] {
    return this.#listed().map(({ entry, goal }) =>
      entry === undefined ? goal : { ...goal, place: goal.place === undefined ? entry : `${entry}: ${goal.place}` },
    );
  }

  /** A sentence for each required goal that no run of its entry has met. A violation ends a run's faults early, so its entry gets none. */
  describeOpen(): string[] {
    const listed = this.#listed().filter(({ isViolated }) => !isViolated);
    return listed.flatMap(({ entry, goal }) =>
      openGoals([goal]).map(({ what }) => `no run${entry === undefined ? '' : ` of ${entry}`} has shown that ${what}`),
    );
  }

  /** `entry` is absent if the goal is clear without it. */
  #listed(): { readonly entry?: string; readonly goal: Goal; readonly isViolated: boolean }[] {
    const known = [...this.#goals.values()];
    // The goal of a scenario has no place if a run could not begin it. Another run may have.
    const placed = known.filter(({ goal }) => goal.place !== undefined && goal.scenario !== undefined);
    const begun = new Set(placed.map(({ entry, goal }) => `${entry} ${goal.scenario}`));
    const all = known.filter(({ entry, goal }) => goal.place !== undefined || !begun.has(`${entry} ${goal.scenario}`));
    const isOneEntry = all.every(({ entry }) => entry === all[0]?.entry);
    const namesEntry = (entry: string, goal: Goal): boolean => entry === goal.scenario || goal.test === testOfSituation(entry);
    return all.map(({ entry, goal }) => ({
      ...(!isOneEntry && !namesEntry(entry, goal) && { entry }),
      goal,
      isViolated: this.#violatedEntries.has(entry),
    }));
  }
}

function tellsMore(goal: Goal, known: Goal): boolean {
  if (isMet(known) || goal.isForOtherSeeds === true) return false;
  return isMet(goal) || goal.required || known.isForOtherSeeds === true;
}

/** Whether the run is inconclusive only for goals that other runs can meet. */
export function lacksOnlySharedGoals({ vacuous, goals }: RunSummary): boolean {
  const open = openGoals(goals);
  return vacuous === true && open.length > 0 && open.every(({ place, isPerRun }) => place !== undefined && !isPerRun);
}
