/** The form of Faultline's own scenarios that observe the run, and of their goals. */
import { type FaultReport, formatSeconds, type Goal, plural, type Script, type ServicePlan } from '../../core/index.ts';
import type { EffectiveFault, RunView } from '../run-view.ts';

export interface LiveScenario<Place> {
  readonly name: string;
  /** One or two sentences for users: the faults, and when a run has them. */
  readonly description: string;
  run(place: Place, view: RunView): Script;
}

/**
 * A goal is such a scenario at one of its places. The evidence comes from the record of the run, so
 * the faults of a written schedule or of another scenario can meet the goal too.
 */
export interface GoalScenario<Place extends GoalPlace> extends LiveScenario<Place> {
  /** Where it applies. This includes what the options rule out, so that a pass can list it. */
  places(view: RunView): readonly Place[];
  /** Undefined if the place needs no line in the verdict. */
  goal(place: Place, view: RunView): Goal | undefined;
  /** How often the run may repeat the scenario after its time limit to meet the goal. Default: never. */
  attemptsMax?(place: Place, goal: Goal): number;
}

export interface GoalPlace {
  /** Unique within the scenario. Places with the same id are different ways to one goal. */
  readonly id: string;
  /** The kind of fault. Goals are listed and pursued kind by kind. */
  readonly kind?: string;
}

/** The attempts for a goal that the run must meet. */
export const ATTEMPTS_MAX = 3;

/** The usual number of attempts: a goal that a correct system may leave open gets only one. */
export function usualAttempts({ isPursued }: { readonly isPursued: boolean }, { required }: Goal): number {
  if (!isPursued) return 0;
  return required ? ATTEMPTS_MAX : 1;
}

export function idOf({ name }: ServicePlan): string {
  return name === '' ? 'cluster' : name;
}

/** `f7 at 12.30 s`. */
export function nameFault({ id, beganAtMs = 0 }: FaultReport): string {
  return `${id} at ${formatSeconds(beganAtMs)}`;
}

export function nameFaultAndLoad({ report, okCount }: EffectiveFault): string {
  return `${nameFault(report)}, after ${plural(okCount, 'acknowledged operation')}`;
}
