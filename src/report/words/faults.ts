/** The one count of faults that every output shows. */
import { type FaultReport, formatCount, type Goal, plural, type RunSummary } from '../../core/index.ts';

export interface FaultStates {
  readonly active: number;
  readonly idle: number;
  readonly merged: number;
  readonly missing: number;
}

/** The faults that are counted. If the run ended early, a fault that never began has not failed. */
export function dueFaults({ outcome, reason, faults }: Pick<RunSummary, 'outcome' | 'reason' | 'faults'>): readonly FaultReport[] {
  if (outcome === 'broken' || reason === undefined) return faults;
  return faults.filter(({ state, beganAtMs }) => state !== 'missing' || beganAtMs !== undefined);
}

/** Those of the majority phase count like any other. */
export function countFaultStates(faults: readonly FaultReport[]): FaultStates {
  const count = (wanted: FaultReport['state']): number => faults.filter(({ state }) => state === wanted).length;
  return { active: count('in-force'), idle: count('idle'), merged: count('merged'), missing: count('missing') };
}

/** `19 took effect`. A fault that failed is always named, and those without an effect only if `isDetailed`. */
export function describeFaultStates({ active, idle, merged, missing }: FaultStates, isDetailed = false): string {
  if (active + idle + merged + missing === 0) return 'none planned';
  const parts = [`${active === 0 ? 'none' : formatCount(active)} took effect`];
  if (isDetailed && idle > 0) parts.push(`${formatCount(idle)} had no effect`);
  if (isDetailed && merged > 0) parts.push(`${formatCount(merged)} found the target already stopped`);
  if (missing > 0) parts.push(`${formatCount(missing)} failed`);
  return parts.join(', ');
}

/** `19 faults took effect`. */
export function describeEffectiveFaults(faults: readonly FaultReport[]): string {
  const { active } = countFaultStates(faults);
  return `${active === 0 ? 'no fault' : plural(active, 'fault')} took effect`;
}

/** The name of this goal in stored runs. It is also met if a fault was injected, and had no effect. */
export const FAULTS_GOAL = 'every fault becomes active';

/** A goal as a sentence for people. */
export function titleOfGoal({ what }: Pick<Goal, 'what'>): string {
  return what === FAULTS_GOAL ? 'every fault can be injected' : what;
}
