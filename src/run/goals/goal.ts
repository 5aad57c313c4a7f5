/** Makes goals, and the verdict that follows from them. */
import { type CheckerResult, type FaultReport, type Goal, openGoals } from '../../core/index.ts';
import { formatSeconds, provesNothing } from '../../report/index.ts';

type GoalText = Pick<Goal, 'id' | 'what' | 'test' | 'place' | 'advice'> & { readonly lack: string; readonly required?: boolean };

/** A goal is required unless it says otherwise. Its `lack` is kept only if there is no evidence. */
export function goal({ lack, required = true, ...text }: GoalText, evidence: string | false | undefined): Goal {
  return { ...text, required, ...(typeof evidence === 'string' ? { evidence } : { lack }) };
}

/** `f7 at 12.30 s`. */
export function nameFault({ id, beganAtMs = 0 }: FaultReport): string {
  return `${id} at ${formatSeconds(beganAtMs)}`;
}

/** The result of the check `vacuity`: `unknown` unless every required goal is met. */
export function judgeGoals(goals: readonly Goal[], faults: readonly FaultReport[], okDuringFaults: number): CheckerResult {
  const countOf = (wanted: FaultReport['state']): number => faults.filter(({ state }) => state === wanted).length;
  const counts = { faults: faults.length, missing: countOf('missing'), idle: countOf('idle'), okDuringFaults };
  const lacks = openGoals(goals).map(({ lack, what }) => lack ?? what);
  if (lacks.length === 0) return { verdict: 'valid', findings: [], counts };
  return { verdict: 'unknown', reason: `${provesNothing}${lacks.join('; ')}`, findings: [], counts };
}
