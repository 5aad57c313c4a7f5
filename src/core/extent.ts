/** The line `tested` of a pass. Pages get its text, because they do not bundle the kinds of fault. */
import type { FaultReport } from './fault.ts';
import { stateUnder } from './faults/kinds.ts';
import { type Goal, isMet } from './goal.ts';
import { formatDuration } from './quantities.ts';

/** How far a pass went: `outages of up to 1.2 s; the scenario failback`. Undefined if it had neither. */
export function describeExtent(faults: readonly FaultReport[], goals: readonly Goal[] = []): string | undefined {
  const ofModule = goals.filter(({ scenario }) => scenario !== undefined);
  const finished = new Set(ofModule.map(({ test }) => test));
  for (const open of ofModule.filter((each) => !isMet(each))) finished.delete(open.test);
  const parts = [describeOutages(faults) ?? [], ...finished].flat();
  return parts.length === 0 ? undefined : parts.join('; ');
}

/** An outage lasts from a kill, power cut, pause or partition of the load until its nodes are back. */
function describeOutages(faults: readonly FaultReport[]): string | undefined {
  let longestMs = 0;
  for (const { kind, state, ofCore, beganAtMs = 0, endedAtMs = 0 } of faults) {
    const isOutage = kind === 'partition' || stateUnder(kind) !== undefined;
    if (isOutage && state === 'in-force' && ofCore !== true) longestMs = Math.max(longestMs, endedAtMs - beganAtMs);
  }
  if (longestMs === 0) return undefined;
  const length = longestMs < 100 ? `${Math.ceil(longestMs)} ms` : formatDuration(longestMs);
  return `outages of up to ${length}`;
}
