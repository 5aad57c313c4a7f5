/** What a campaign runs. A run is known by its index in the campaign's order, from 0. */
import type { Plan, RunFigures, RunName, RunSummary } from '../core/index.ts';
import type { Expansion, LocalRunOptions } from '../run/index.ts';
import type { ExploreStrategy } from './explore/index.ts';

export interface PlannedRun {
  readonly expansion: Expansion;
  /** The one command that repeats the run, given its folder. */
  readonly reproduce: (dir: string | undefined) => string;
  readonly scenarioBase?: LocalRunOptions['scenarioBase'];
  /** The user has named no faults. The run then does without its power cuts if the system cannot have them. */
  readonly hasDefaultFaults?: boolean;
  /** What has drawn the plan. Absent for a stored plan. */
  readonly strategy?: ExploreStrategy | undefined;
  /** For the gate, if the run varies an entry that another run of the campaign has unchanged. */
  readonly varied?: RunFigures['varied'];
  /** The run that takes up what this one has left, if a violation has ended it early. Undefined if there is none. */
  followUp?(ended: RunSummary): PlannedRun | undefined;
}

/** The runs may be millions, so their plans need not exist before they begin. */
export interface PlannedRuns {
  count(): number;
  /** The plans that exist before the campaign begins. */
  readonly plans: readonly Plan[];
  nameOf(index: number): RunName;
  /** May draw the plan. */
  at(index: number): PlannedRun;
  /** Plans further runs, if there are any. Absent if `count` is final. */
  readonly extend?: (() => void) | undefined;
  /** Plans a run at this index, before the runs that have not begun. */
  insert?(index: number, run: PlannedRun): void;
}

/** A run among those of its campaign, for people. */
export interface RunPosition extends Pick<PlannedRun, 'strategy'> {
  readonly plan: Plan;
  /** From 1. The repeat of a starved run has the same number. */
  readonly number: number;
  /** Undefined if runs are added while the campaign goes on. */
  readonly count: number | undefined;
}

/** `more`: further runs, which follow `first`. */
export function listRuns(first: readonly PlannedRun[], more?: Iterator<PlannedRun, void>): PlannedRuns {
  const runs = [...first];
  return {
    count: () => runs.length,
    plans: first.map(({ expansion }) => expansion.plan),
    nameOf(index) {
      const { name, seed } = at(index).expansion.plan;
      return { plan: name, seed };
    },
    at,
    extend: more === undefined ? undefined : extend,
    insert: (index, run) => void runs.splice(index, 0, run),
  };

  function at(index: number): PlannedRun {
    const run = runs[index];
    if (run === undefined) throw new Error(`a campaign of ${runs.length} runs has none at index ${index}`);
    return run;
  }

  function extend(): void {
    const next = more?.next();
    if (next !== undefined && next.done !== true) runs.push(next.value);
  }
}

export function runPosition(runs: PlannedRuns, index: number): RunPosition {
  const { expansion, strategy } = runs.at(index);
  return { plan: expansion.plan, strategy, number: index + 1, count: runs.extend === undefined ? runs.count() : undefined };
}
