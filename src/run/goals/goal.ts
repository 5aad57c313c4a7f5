/** The verdict that follows from the goals of a run. */
import { type CheckerResult, type FaultReport, type Goal, openGoals } from '../../core/index.ts';
import { provesNothing } from '../../report/index.ts';

/** The result of the check `vacuity`: `unknown` unless every required goal is met. */
export function judgeGoals(goals: readonly Goal[], faults: readonly FaultReport[], okDuringFaults: number): CheckerResult {
  const countOf = (wanted: FaultReport['state']): number => faults.filter(({ state }) => state === wanted).length;
  const counts = { faults: faults.length, missing: countOf('missing'), idle: countOf('idle'), okDuringFaults };
  const lacks = openGoals(goals).map(({ lack, what }) => lack ?? what);
  if (lacks.length === 0) return { verdict: 'valid', findings: [], counts };
  return { verdict: 'unknown', reason: `${provesNothing}${lacks.join('; ')}`, reasons: lacks, findings: [], counts };
}
export { goal } from '../../core/index.ts';
