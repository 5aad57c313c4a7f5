/** The faults of a run by the scenario that injected them. */
import { addTo, type FaultReport, type ScenarioResult } from '../../core/index.ts';
import { type FaultInterval, overlapsAny, type Span, spansNear, spansNearFindings } from '../data/index.ts';
import { countFaultStates, dueFaults, formatCount, groupBy, readable } from '../words/index.ts';
import type { Run } from './run.ts';

/** The page of a run with more faults summarizes them by scenario. Each list of `notableFaults` has at most this many. */
export const LISTED_FAULTS_MAX = 200;

export function hasManyFaults({ data }: Run): boolean {
  return data.faults.length > LISTED_FAULTS_MAX;
}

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
  const originOf = originFinder(run);
  for (const fault of run.data.faults) addTo(byTitle, originOf(fault.id), fault);
  const causes = causesOf(run);
  return [...byTitle].map(([title, faults]) => ({
    title: readable(title),
    summary: readable(summarize(faults)),
    faults,
    needsAttention: faults.some(({ id, state }) => causes.has(id) || state === 'missing'),
  }));
}

/** The faults of one scenario, or of another origin such as the majority phase. */
export interface FaultSummary {
  /** Title and kinds are safe to display. */
  readonly title: string;
  /** One for each place. Empty for another origin than a scenario. */
  readonly results: readonly ScenarioResult[];
  /** The findings of the page that happened while the scenario ran. */
  readonly findingCount: number;
  readonly faultCount: number;
  readonly states: ReturnType<typeof countFaultStates>;
  /** `12 × reset, 1 × kill`. */
  readonly kinds: string;
}

/** In the order of their first faults. The counts come from the verdict, which also has the faults that the page leaves out. */
export function summarizeFaults(run: Run): FaultSummary[] {
  const { scenarios } = run.data.verdict;
  const originOf = originFinder(run);
  return [...groupBy(dueFaults(run.data.verdict), ({ id }) => originOf(id))].map(([title, reports]) => ({
    title: readable(title),
    results: scenarios.filter(({ scenario }) => scenario === title),
    findingCount: run.findings.filter(({ finding }) => finding.scenarios?.some(({ name }) => name === title)).length,
    faultCount: reports.length,
    states: countFaultStates(reports),
    kinds: readable(tallyKinds(reports)),
  }));
}

/** Some faults of a long run, in the order of the run. */
export interface FaultSelection {
  readonly faults: readonly FaultInterval[];
  /** Further faults of the same sort, which exceed `LISTED_FAULTS_MAX`. */
  readonly omitted: number;
}

/** The faults that a long run still lists. A fault is near a finding if it is close in time, or known to be a cause. */
export function notableFaults(run: Run): Readonly<Record<'nearFirst' | 'nearOthers' | 'failed', FaultSelection>> {
  const { faults, verdict } = run.data;
  const first = run.findings.slice(0, 1).map(({ finding }) => finding);
  const causes = causesOf(run);
  const causesOfFirst = new Set(first.flatMap(({ cause }) => cause?.faults ?? []));
  const nearFirst = faultsNear(run, spansNear(first), causesOfFirst);
  const listed = new Set(nearFirst);
  const nearOthers = faultsNear(run, spansNearFindings(verdict), causes).filter((fault) => !listed.has(fault));
  const due = new Set(dueFaults(verdict).map(({ id }) => id));
  const failed = faults.filter(({ id, state }) => state === 'missing' && due.has(id));
  return { nearFirst: select(nearFirst, causesOfFirst), nearOthers: select(nearOthers, causes), failed: select(failed, causes) };
}

function faultsNear({ data }: Run, spans: readonly Span[], causes: ReadonlySet<string>): FaultInterval[] {
  return data.faults.filter(({ id, span }) => causes.has(id) || (span !== undefined && overlapsAny(span, spans)));
}

/** Causes are chosen first, and then the earliest faults. */
function select(faults: readonly FaultInterval[], causes: ReadonlySet<string>): FaultSelection {
  const byImportance = faults.toSorted((a, b) => Number(causes.has(b.id)) - Number(causes.has(a.id)));
  const chosen = new Set(byImportance.slice(0, LISTED_FAULTS_MAX));
  return { faults: faults.filter((fault) => chosen.has(fault)), omitted: faults.length - chosen.size };
}

function causesOf({ findings }: Run): ReadonlySet<string> {
  return new Set(findings.flatMap(({ finding }) => finding.cause?.faults ?? []));
}

/** Returns a function that names the scenario of a fault, or else how the fault was chosen. */
export function originFinder({ data: { plan, verdict } }: Run): (id: string) => string {
  const reports = new Map(verdict.faults.map((report) => [report.id, report]));
  const added = new Set(plan.aims?.added);
  return (id) => {
    const report = reports.get(id);
    if (report?.scenario !== undefined) return report.scenario;
    if (report?.ofCore === true) return 'majority phase';
    if (added.has(id)) return 'chosen during the run';
    return plan.faultsDrawn === true ? 'drawn before the run' : 'schedule';
  };
}

function summarize(faults: readonly FaultInterval[]): string {
  const states = faults.map(({ state }) => state).filter((state) => state !== 'in-force');
  return states.length === 0 ? tallyKinds(faults) : `${tallyKinds(faults)}; ${tally(states, ' ')}`;
}

function tallyKinds(faults: readonly (FaultInterval | FaultReport)[]): string {
  const kinds = faults.map(({ kind }) => kind);
  return tally(kinds, ' × ');
}

function tally(words: readonly string[], joint: string): string {
  const countOf = (word: string): number => words.filter((each) => each === word).length;
  return [...new Set(words)].map((word) => `${formatCount(countOf(word))}${joint}${word}`).join(', ');
}
