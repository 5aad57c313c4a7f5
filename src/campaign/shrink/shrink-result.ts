/** What shrinking takes and returns, in simulation and on real processes. */
import {
  badInput,
  FaultlineError,
  type Ms,
  type Plan,
  planNameLengthMax,
  type RunVerdict,
  type ScenarioRef,
  type Systems,
} from '../../core/index.ts';
import { type Expansion, type JobLimit, type NodeEnvironment, resolvePlan } from '../../run/index.ts';
import type { PlanSize, SearchEnd } from './search.ts';

export interface ShrinkRunOptions {
  readonly plan: Plan;
  /** The recorded verdict of the run. Undefined if there is only a plan. */
  readonly recorded?: RunVerdict;
  /** The results folder. */
  readonly root: string;
  readonly budgetMs: Ms;
  readonly now: () => Ms;
  readonly interrupted: () => boolean;
  readonly progress?: (state: ShrinkProgress) => void;
  /** Default: the built-in systems. */
  readonly systems?: Systems;
  /** The values of the plan's environment variables. */
  readonly environment?: NodeEnvironment;
  /** How many runs of one candidate go on at one time on real processes. Default: one. */
  readonly jobs?: JobLimit | undefined;
}

/** In how many runs of a plan on real processes the failure was found. */
export interface FailureRate {
  readonly count: number;
  readonly of: number;
}

export interface ShrinkProgress {
  readonly trials: number;
  readonly elapsedMs: Ms;
  /** The size of the smallest plan so far, counted like `before` and `after`. */
  readonly size: PlanSize;
  readonly fails?: FailureRate;
  /** On real processes: the scenarios to which that plan was reduced, and those of a trial that has just missed the failure. */
  readonly scenarios?: readonly ScenarioRef[];
  readonly missedScenarios?: readonly ScenarioRef[];
  /** On real processes each trial is a step. In simulation, a step is all trials of one reduction, if it has made the plan smaller. */
  readonly endsStep?: true;
}

export interface ShrunkRun {
  readonly before: PlanSize;
  readonly after: PlanSize;
  /** The absolute path of the shrunk run's folder. */
  readonly dir: string;
  /** Of a simulated run. */
  readonly digest?: string;
  /** Of a run on real processes. */
  readonly fails?: FailureRate;
  readonly end: SearchEnd;
  /** No smaller plan was found, so the result is the plan that was given. */
  readonly isUnchanged?: true;
  readonly trials: number;
  readonly story: string;
  readonly reproduce: string;
}

/** `notReproduced` describes the expected failure and what happened instead. */
export type ShrinkResult = { readonly shrunk: ShrunkRun } | { readonly notReproduced: string };

export function noViolation({ name, seed }: Plan, { outcome }: RunVerdict): FaultlineError {
  return badInput(
    'no-violation',
    `expected a run that found a violation, got ${name} with seed ${seed}, which is ${outcome}: there is nothing to shrink`,
  );
}

/** Undefined if the reduced plan is invalid. */
export function resolvable(plan: Plan, systems: Systems): Expansion | undefined {
  try {
    return resolvePlan(plan, systems);
  } catch (error) {
    if (error instanceof FaultlineError && error.exitCode === 254) return undefined;
    throw error;
  }
}

const SHRUNK = '-shrunk';

/** Adds the suffix only once, however often a run is shrunk. */
export function shrunkName(name: string): string {
  return name.endsWith(SHRUNK) ? name : `${name.slice(0, planNameLengthMax - SHRUNK.length)}${SHRUNK}`;
}
