/** The faults of a run by the scenario that injected them. */
import { addTo } from '../../core/index.ts';
import type { FaultInterval } from '../data/index.ts';
import { formatCount, readable } from '../words/index.ts';
import type { Run } from './run.ts';

export interface FaultGroup {
  /** Title and summary are safe to display. */
  readonly title: string;
  /** `12 × reset, 1 × kill; 2 idle`. */
  readonly summary: string;
  readonly faults: readonly FaultInterval[];
  /** One of the faults is the known cause of a finding, or never took effect. */
  readonly needsAttention: boolean;
}

/** In the order of their first faults. */
export function groupFaults(run: Run): FaultGroup[] {
  const byTitle = new Map<string, FaultInterval[]>();
  for (const fault of run.data.faults) addTo(byTitle, originOf(run, fault.id), fault);
  const causes = new Set(run.findings.flatMap(({ finding }) => finding.cause?.faults ?? []));
  return [...byTitle].map(([title, faults]) => ({
    title: readable(title),
    summary: readable(summarize(faults)),
    faults,
    needsAttention: faults.some(({ id, state }) => causes.has(id) || state === 'missing'),
  }));
}

function originOf({ data: { plan, verdict } }: Run, id: string): string {
  const report = verdict.faults.find((fault) => fault.id === id);
  if (report?.scenario !== undefined) return report.scenario;
  if (report?.ofCore === true) return 'majority phase';
  if (plan.aims?.added.includes(id) === true) return 'chosen during the run';
  return plan.faultsDrawn === true ? 'drawn before the run' : 'schedule';
}

function summarize(faults: readonly FaultInterval[]): string {
  const kinds = faults.map(({ kind }) => kind);
  const states = faults.map(({ state }) => state).filter((state) => state !== 'in-force');
  return states.length === 0 ? tally(kinds, ' × ') : `${tally(kinds, ' × ')}; ${tally(states, ' ')}`;
}

function tally(words: readonly string[], joint: string): string {
  const countOf = (word: string): number => words.filter((each) => each === word).length;
  return [...new Set(words)].map((word) => `${formatCount(countOf(word))}${joint}${word}`).join(', ');
}
