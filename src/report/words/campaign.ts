import type { CampaignSummary, FaultKind, GatedEntry, GateLimitName, GateResult, RunSummary } from '../../core/index.ts';
import { brief, getOrInsert, isKnown, isSkipped, type Outcome, type RunVerdict, readable } from '../../core/index.ts';
import { leadAsFinding, weightOf } from '../../findings/index.ts';
import type { LabeledCommand } from './next-steps.ts';
import { formatCount, inconclusiveHeadline, notDecided, plural } from './outcome.ts';
import { explainFailure, firstLine, oneLine } from './readable.ts';

const SENTENCE_CHARS_MAX = 400;
const OPTIONS_CHARS_MAX = 120;

/** A campaign as the input of all reporters. */
export interface CampaignDocument {
  readonly summary: CampaignSummary;
  /** The name of the suite or of the plan; the command, if it failed before reading either. */
  readonly suite: string;
  /** The path of the suite's file, as the user gave it. */
  readonly file?: string;
  readonly startedAt: Date;
  /** Reasons, as sentences, why the campaign did not pass, besides those of its runs. */
  readonly reasons: readonly string[];
  /** The planned runs of each entry, and its limits. */
  readonly entries?: readonly GatedEntry[];
  /** For a campaign that may have very many runs: what is known of those that the summary does not list. */
  readonly beyond?: RunsBeyond;
  /** For merged shards: the commands that run what is missing. */
  readonly rerun?: readonly string[];
  /** The path of the campaign's page, as shown to people. */
  readonly page?: string;
}

/** Runs of a campaign that are only counted, because there are too many to list them. */
export interface RunsBeyond {
  /** By the name of the entry. */
  readonly entries: ReadonlyMap<string, StateCounts>;
  /** Number of runs that did not pass, by `resultKey`. */
  readonly results: ReadonlyMap<string, number>;
  /** The coverage of all runs, with those that are listed. */
  readonly coverage: CampaignCoverage;
}

export interface CampaignCoverage {
  readonly faults: readonly FaultTally[];
  /** Number of runs in which each rule of the nodes was evaluated. `measuredRuns`: number of runs that recorded this. */
  readonly rules: readonly { readonly name: string; readonly runs: number }[];
  readonly measuredRuns: number;
  /** Number of runs by checker and verdict. */
  readonly checkers: readonly { readonly name: string; readonly valid: number; readonly invalid: number; readonly unknown: number }[];
  readonly ops: { readonly ok: number; readonly fail: number; readonly info: number };
}

/** Outcomes of all faults of one kind over many runs. */
export interface FaultTally {
  readonly kind: FaultKind;
  /** Number of runs that planned at least one. */
  readonly seeds: number;
  /** Number of faults that were active. The page of a campaign stores this name. */
  readonly inForce: number;
  readonly idle: number;
  readonly merged: number;
  readonly missing: number;
}

/** The state of a run as shown to people: `expected` is a violation that the suite expects, and `skipped` has not tested its scenario. */
export type RunState = RunSummary['outcome'] | 'expected' | 'skipped';

/** All states, the worst first. A skipped run comes last: if another run of its scenario has a result, that one counts. */
export const runStates: readonly RunState[] = ['violation', 'broken', 'inconclusive', 'expected', 'pass', 'skipped'];

export type StateCounts = Readonly<Record<RunState, number>>;

export function stateOfRun(run: RunSummary): RunState {
  if (isSkipped(run)) return 'skipped';
  return run.expected === true ? 'expected' : run.outcome;
}

/** Number of runs by state, listed or not. `entry`: only those of this entry; a run without the name of a plan is of any. */
export function countRuns({ summary, beyond }: Pick<CampaignDocument, 'summary' | 'beyond'>, entry?: string): StateCounts {
  const counts: Record<RunState, number> = { violation: 0, broken: 0, inconclusive: 0, expected: 0, pass: 0, skipped: 0 };
  for (const run of summary.runs) if (entry === undefined || (run.plan ?? entry) === entry) counts[stateOfRun(run)] += 1;
  for (const [name, more] of beyond?.entries ?? [])
    if (entry === undefined || name === entry) for (const state of runStates) counts[state] += more[state];
  return counts;
}

/** Number of runs in all states. */
export function sumOfCounts(counts: StateCounts): number {
  return runStates.reduce((sum, state) => sum + counts[state], 0);
}

/** `nightly-kv seed 7`. */
export function nameRun({ plan, seed }: Pick<RunSummary, 'plan' | 'seed'>): string {
  return plan === undefined ? `seed ${seed}` : `${plan} seed ${seed}`;
}

/** The reason for a run's outcome, in one or two sentences. */
export function explainRun(run: RunSummary): string {
  const { headline, explanation, note, outcome } = run;
  // A failure has several lines; the headline is the first.
  if (outcome === 'broken' && headline !== undefined) return [headline, ...(explanation === undefined ? [] : [explanation])].join('\n');
  // The headline of a violation describes it; other headlines only repeat the outcome, so the explanation replaces them.
  const sentences = [...(outcome === 'violation' || explanation === undefined ? [headline] : []), explanation].filter(
    (text) => text !== undefined,
  );
  if (sentences.length > 0) return sentences.join(': ');
  const reasons = Object.entries(run.checkers).flatMap(([name, { verdict, reason }]) =>
    verdict === 'valid' ? [] : [`${name}: ${reason ?? verdict}`],
  );
  return reasons.length > 0 ? reasons.join('; ') : (note ?? run.outcome);
}

/** `explainRun` on one line. For a broken run this is the first line, because logs and stack traces follow it. */
export function explainBriefly(run: RunSummary): string {
  return run.outcome === 'broken' ? firstLine(explainRun(run)) : oneLine(explainRun(run));
}

/** `p99 latency of nightly-kv`. */
export function nameLimit({ limit, figure, entry }: GateResult): string {
  const name = figure ?? limitNames[limit];
  return entry === undefined ? name : `${name} of ${entry}`;
}

/** `p99 latency of nightly-kv: 812 ms measured, at most 500 ms allowed (seed 7)`. */
export function describeLimit(result: GateResult): string {
  const note = result.note === undefined ? '' : ` (${result.note})`;
  const [measured, allowed] = compareToLimit(result);
  return `${nameLimit(result)}: ${measured}${countsRuns(result) ? '' : ' measured'}, ${allowed}${note}`;
}

/** The measured and the allowed value, each as text. */
export function compareToLimit(result: GateResult): [measured: string, allowed: string] {
  return [result.measured, `${result.allowed} ${result.limit === 'expected-violation' ? 'is expected' : 'allowed'}`];
}

/** Whether the limit counts violations that were found, instead of a measured value. */
function countsRuns({ limit }: GateResult): boolean {
  return limit === 'expected-violation' || limit === 'no-violation';
}

/** The limits that do not hold. `no-violation` is left out, because violations are reported as findings. */
export function failedLimits(gate: readonly GateResult[]): readonly GateResult[] {
  return gate.filter(({ limit, state }) => limit !== 'no-violation' && state === 'failed');
}

/** The commands that renew the old baselines of undecided limits. They stand apart from notes, which an output may cut. */
export function renewCommands(gate: readonly GateResult[] = []): LabeledCommand[] {
  const commands = new Set(gate.flatMap(({ renew }) => renew ?? []));
  return [...commands].map((command) => ({ label: 'To renew the baseline, on a version that you trust', command }));
}

/** The first limit that does not hold. An expected bug that was not found comes first: without it no other result is reliable. */
export function describeGate(gate: readonly GateResult[], found: Pick<RunSummary, 'findings'> = {}): string {
  const failed = failedLimits(gate);
  const [first] = failed;
  const more = failed.length > 1 ? `; ${plural(failed.length - 1, 'more limit')} too` : '';
  if (first?.limit === 'expected-violation') return `${bugNotFound(first)}${more}`;
  const what = `${describeAnswers(found)}, but a limit of the gate does not hold`;
  return first === undefined ? what : `${what}: ${describeLimit(first)}${more}`;
}

/** How the headline of a missed limit begins. */
export function describeAnswers({ findings = [] }: Pick<RunSummary, 'findings'>): string {
  return findings.some(isKnown) ? 'Nothing new was found' : 'No answer was wrong';
}

/** The sentence for an expected violation that no run found, for readers who do not know why a suite expects violations. */
export function bugNotFound({ entry }: Pick<GateResult, 'entry'>): string {
  return `${entry ?? 'One entry'} is expected to find a bug and found none: that the other runs pass proves little`;
}

/** The outcome as a heading. A limit that does not hold is worded differently from a finding. */
export function outcomeTitle(
  summary: Pick<CampaignSummary, 'outcome' | 'violated' | 'gate'> & Partial<Pick<CampaignSummary, 'runs'>>,
): string {
  const { outcome, violated, gate = [], runs = [] } = summary;
  if (outcome === 'pass' && runs.length > 0 && runs.every(isSkipped)) return 'skipped';
  if (violated !== 'limit') return outcome;
  return gate.some(({ limit, state }) => limit === 'expected-violation' && state === 'failed')
    ? 'expected bug not found'
    : 'violation of a limit';
}

/** For the page of a run whose gate fails or is undecided, although no checker has found anything. */
export function outcomeByGate({
  outcome,
  missedLimits: gate,
  findings = [],
}: RunVerdict): { tone: Outcome; word: string; headline: string } | undefined {
  if (gate === undefined || outcome === 'violation' || outcome === 'broken') return undefined;
  if (failedLimits(gate).length > 0) {
    return {
      tone: 'violation',
      word: outcomeTitle({ outcome, violated: 'limit', gate }),
      headline: readable(describeGate(gate, { findings })),
    };
  }
  return outcome === 'pass' ? { tone: 'inconclusive', word: 'inconclusive', headline: readable(describeUndecided([], gate)) } : undefined;
}

/** The outcome of a campaign in one sentence. `explains`: it includes the explanation of the worst run. */
export function describeCampaign(document: Pick<CampaignDocument, 'summary' | 'reasons' | 'beyond' | 'entries'>, explains = true): string {
  const { summary, reasons } = document;
  const { outcome, runs, gate = [], error } = summary;
  const counts = countRuns(document);
  const total = sumOfCounts(counts);
  if (error !== undefined && runs.length === 0) return brief(error.message, SENTENCE_CHARS_MAX);
  const of = (state: RunState): readonly RunSummary[] => runs.filter((run) => stateOfRun(run) === state);
  const first = (state: RunState): string => {
    const run = worstRun(of(state));
    return run === undefined || !explains ? '' : `: ${nameRun(run)}: ${brief(explainBriefly(run), SENTENCE_CHARS_MAX)}`;
  };
  switch (outcome) {
    case 'pass': {
      const { expected, skipped } = counts;
      if (skipped > 0 && skipped === total) return 'Every scenario of this part was skipped, so the other parts decide';
      const extent = `${plural(total - skipped, 'run')}${isWithoutFaults(document) ? ' without faults' : ''}`;
      const part = summary.part === undefined ? '' : ` (with ${brief(summary.part, OPTIONS_CHARS_MAX)})`;
      const ofSkipped = skipped === 0 ? '' : `; ${formatCount(skipped)} more ${skipped === 1 ? 'was' : 'were'} skipped`;
      const known =
        expected === 0 ? '' : `; ${plural(expected, 'violation')} that the suite expects ${expected === 1 ? 'was' : 'were'} found`;
      return `${describeNothingFound(summary)} in ${extent}${part}${ofSkipped}${known}${limitsThatHold(gate, document.entries)}`;
    }
    case 'violation':
      if (summary.violated === 'limit') return summary.reason ?? describeGate(gate);
      return `${formatRunShare(counts.violation, total - counts.skipped)} found a violation${first('violation')}`;
    case 'inconclusive':
      return describeUndecided(reasons, gate, of('inconclusive')[0]);
    case 'broken':
      return describeBroken(of('broken'), counts.broken, error);
    default:
      return outcome satisfies never;
  }
}

/** A search over crash points reports no faults, because its crashes are no steps of a plan. */
function isWithoutFaults({ summary: { runs }, beyond }: Pick<CampaignDocument, 'summary' | 'beyond'>): boolean {
  if (beyond !== undefined && beyond.coverage.faults.length > 0) return false;
  return runs.length > 0 && runs.every(({ faults, crash }) => faults.length === 0 && crash === undefined);
}

/** The beginning of a pass's headline. */
export function describeNothingFound({ findings = [] }: Pick<CampaignSummary, 'findings'>): string {
  const knownCount = findings.filter(isKnown).length;
  if (knownCount > 0) return `Nothing but ${plural(knownCount, 'known finding')} was found`;
  return findings.length > 0 ? 'Nothing unexpected was found' : 'Nothing wrong was found';
}

/** The headline of an inconclusive campaign. `run` is its first inconclusive one. */
export function describeUndecided([reason]: readonly string[], gate: readonly GateResult[], run?: RunSummary): string {
  const unmeasured = gate.find(({ state }) => state === 'unmeasured');
  const ofRun = run && `${nameRun(run)}: ${explainBriefly(run)}`;
  const why = reason ?? ofRun ?? (unmeasured && describeLimit(unmeasured));
  return why === undefined ? inconclusiveHeadline() : `${notDecided}${brief(oneLine(why), SENTENCE_CHARS_MAX)}`;
}

/** The sentence of the first broken run, which says whose mistake it was, or else of the campaign's own error. */
function describeBroken([first]: readonly RunSummary[], count: number, error: CampaignSummary['error']): string {
  if (first === undefined) return explainFailure(error === undefined ? {} : { code: error.code, reason: error.message }).headline;
  const more = count === 1 ? '' : `, and ${plural(count - 1, 'more run')} broke`;
  return `${brief(explainBriefly(first), SENTENCE_CHARS_MAX)} (${nameRun(first)}${more})`;
}

/** For a campaign that passed. A gate without limits must not read like a gate whose limits hold. */
function limitsThatHold(gate: readonly GateResult[], entries: readonly GatedEntry[] = []): string {
  const skipped = entries.filter(({ expect, limits }) => expect !== undefined && limits !== undefined).map(({ name }) => name);
  if (skipped.length === 0) return describeLimits(gate, 'every limit of the gate holds');
  const others = gate.some(({ entry }) => entry !== undefined && !skipped.includes(entry))
    ? describeLimits(gate, 'the other limits hold')
    : '';
  return `; limits are skipped where a violation is expected (${brief(skipped.join(', '), OPTIONS_CHARS_MAX)})${others}`;
}

function describeLimits(gate: readonly GateResult[], allHold: string): string {
  const limits = gate.filter(({ limit }) => limit !== 'no-violation');
  if (gate.length === 0) return '';
  if (limits.length === 0) return '; the gate sets no limit';
  return limits.some(({ state }) => state === 'deferred') ? '; some limits are checked by `faultline merge`' : `; ${allHold}`;
}

/** The run with the most severe leading finding, among runs of the same outcome; the first of equally severe ones. */
export function worstRun(runs: readonly RunSummary[]): RunSummary | undefined {
  return runs.reduce<RunSummary | undefined>(
    (worst, run) => (worst === undefined || weightOfRun(run) < weightOfRun(worst) ? run : worst),
    undefined,
  );
}

/** Severity of a run's leading finding; lower is worse. A run without one comes last. */
export function weightOfRun({ leading }: RunSummary): number {
  return leading === undefined ? Number.POSITIVE_INFINITY : weightOf(leadAsFinding(leading));
}

/** Distinguishes runs of the same entry and seed: `, run 2 of 2`; empty if there is only one. */
export function describeRepeats(runs: readonly RunSummary[]): (run: RunSummary) => string {
  const texts = new Map<RunSummary, string>();
  for (const repeats of groupBy(runs, ({ plan, seed }) => JSON.stringify([plan ?? null, seed])).values()) {
    if (repeats.length > 1) for (const [i, run] of repeats.entries()) texts.set(run, `, run ${i + 1} of ${repeats.length}`);
  }
  return (run) => texts.get(run) ?? '';
}

/** The items by key. Keys are in order of their first item, and the items of a key keep their order. */
export function groupBy<T>(items: Iterable<T>, keyOf: (item: T) => string): Map<string, T[]> {
  const groups = new Map<string, T[]>();
  for (const item of items) getOrInsert(groups, keyOf(item), () => []).push(item);
  return groups;
}

function formatRunShare(count: number, all: number): string {
  return all === 1 ? 'The run' : `${formatCount(count)} of ${plural(all, 'run')}`;
}

const limitNames: Readonly<Record<GateLimitName, string>> = {
  'no-violation': 'violations',
  'expected-violation': 'expected violation',
  'availability-during-faults': 'availability during faults',
  p99: 'p99 latency',
  'p99-during-faults': 'p99 latency during faults',
  recovery: 'recovery time',
  downtime: 'downtime',
  'min-ok': 'operations ok',
  figure: 'figure',
  'coverage-rules': 'rules checked',
  'coverage-faults': 'faults active',
  'coverage-sometimes': 'sometimes assertions reached',
  'baseline-latency': 'latency against the baseline',
  'baseline-p99': 'p99 latency against the baseline',
  'baseline-recovery': 'recovery time against the baseline',
  'baseline-downtime': 'downtime against the baseline',
  'baseline-ok': 'operations ok against the baseline',
  'baseline-availability': 'availability during faults against the baseline',
};
