import { type DistinctFinding, getOrInsert, isKnown, keyOfClass, type RunSummary } from '../../core/index.ts';
import { ownAnomalyOf } from '../../findings/index.ts';
import {
  brief,
  type CampaignDocument,
  explainBriefly,
  explainRun,
  groupBy,
  oneLine,
  type RunState,
  runStates,
  stateOfRun,
  weightOfRun,
  withoutNumbers,
} from '../words/index.ts';

export interface RunGroup {
  readonly state: RunState;
  readonly title: string;
  /** The run that shows it best. */
  readonly run: RunSummary;
  /** Which of that run's `stories` tells it. */
  readonly position: number;
  /** The listed runs, each with the headline of its first finding in the group. */
  readonly runs: ReadonlyMap<RunSummary, string>;
  /** Number of runs, with those that are not listed. */
  readonly count: number;
  /** For each class of findings in the group, its first finding in each run. */
  readonly findings: readonly (readonly DistinctFinding[])[];
}

/** A finding of one run that stands by itself, with its possible consequences. A run without listed findings is one as a whole. */
interface Occurrence {
  readonly run: RunSummary;
  readonly position: number;
  readonly findings: readonly DistinctFinding[];
  /** That of its first finding, and then those of the others. */
  readonly keys: readonly string[];
}

/**
 * Groups runs with the same result, the worst first: violations by the class of a finding (key, node and time differ between seeds),
 * inconclusive runs by the checkers without a verdict, broken runs by their explanation without its numbers. A finding that followed
 * from another one in some run is in the group of that one, so a run may be in several groups. Runs that passed or were skipped are in none.
 */
export function groupRuns({ summary, beyond }: Pick<CampaignDocument, 'summary' | 'beyond'>): RunGroup[] {
  const occurrences = summary.runs.filter((run) => run.outcome !== 'pass').flatMap(occurrencesIn);
  const all = joinConsequences([...groupBy(occurrences, ({ keys }) => keys[0] ?? '').values()]).map((same) => groupOf(same, beyond));
  const rank = ({ state }: RunGroup): number => runStates.indexOf(state);
  // A run's later findings follow its first one, as in its own report.
  const weight = ({ run }: RunGroup): number => weightOfRun(run);
  const size = ({ state, count }: RunGroup): number => (state === 'violation' ? 0 : count);
  // The most severe violation comes first, as in every other output. Equally severe groups of other states are sorted by their size.
  return all.sort((a, b) => rank(a) - rank(b) || compare(weight(a), weight(b)) || a.position - b.position || size(b) - size(a));
}

function occurrencesIn(run: RunSummary): Occurrence[] {
  const failing = run.outcome === 'violation' ? (run.findings ?? []).filter((finding) => !isKnown(finding)) : [];
  if (failing.length === 0) return [{ run, position: 0, findings: [], keys: [resultKey(run)] }];
  return [...groupBy(failing, ({ group = 0 }) => String(group))].map(([position, findings]) => ({
    run,
    position: Number(position),
    findings,
    keys: findings.map((finding) => `${stateOfRun(run)} ${keyOfClass(finding)}`),
  }));
}

/** Each list has the same first finding. A list joins another one in which that finding is a consequence, the longest chain first. */
function joinConsequences(lists: readonly (readonly Occurrence[])[]): Occurrence[][] {
  const keysOf = (list: readonly Occurrence[]): Set<string> => new Set(list.flatMap(({ keys }) => keys));
  const byReach = lists.map((list) => ({ list, keys: keysOf(list) })).sort((a, b) => b.keys.size - a.keys.size);
  const joined = new Map<readonly Occurrence[], Occurrence[]>();
  const groupOfKey = new Map<string, Occurrence[]>();
  for (const { list, keys } of byReach) {
    const group = groupOfKey.get(list[0]?.keys[0] ?? '') ?? [];
    if (group.length === 0) joined.set(list, group);
    for (const occurrence of list) group.push(occurrence);
    for (const key of keys) getOrInsert(groupOfKey, key, () => group);
  }
  return lists.flatMap((list) => (joined.has(list) ? [joined.get(list) ?? []] : []));
}

function groupOf(occurrences: readonly Occurrence[], beyond: CampaignDocument['beyond']): RunGroup {
  const example = bestExample(occurrences);
  const { run, position, findings } = example;
  const firstOfRun = new Map<RunSummary, Occurrence>();
  for (const each of occurrences) if (each.position < (firstOfRun.get(each.run)?.position ?? Infinity)) firstOfRun.set(each.run, each);
  const runs = new Map([...firstOfRun].map(([each, first]) => [each, headlineOf(first)]));
  const resultKeys = new Set(occurrences.flatMap((each) => (each.position === 0 ? resultKey(each.run) : [])));
  const unlistedCount = [...resultKeys].reduce((sum, key) => sum + (beyond?.results.get(key) ?? 0), 0);
  const ofAllRuns = [...findings, ...occurrences.flatMap((each) => (each.findings === findings ? [] : each.findings))];
  return {
    state: stateOfRun(run),
    title: position === 0 ? titleOfGroup(run) : shortenToTitle(oneLine(headlineOf(example))),
    run,
    position,
    runs,
    count: runs.size + unlistedCount,
    findings: [...groupBy(ofAllRuns, keyOfClass).values()],
  };
}

function headlineOf({ run, position, findings: [first] }: Occurrence): string {
  return (position === 0 ? run.headline : (run.stories?.[position] ?? first)?.headline) ?? explainRun(run);
}

/** The first one that is told already, as by a shard. Otherwise the first with a consequence, because that may show what clients saw. */
function bestExample(occurrences: readonly Occurrence[]): Occurrence {
  const [first] = occurrences;
  if (first === undefined) throw new RangeError('a group has at least one run');
  const alike = occurrences.filter(({ keys }) => keys[0] === first.keys[0]);
  const withConsequence = alike.filter(({ findings }) => findings.length > 1);
  const candidates = withConsequence.length > 0 ? withConsequence : alike;
  return candidates.find(({ run }) => run.stories !== undefined) ?? candidates[0] ?? first;
}

/** Equal for runs with the same result. */
export function resultKey(run: RunSummary): string {
  const state = stateOfRun(run);
  switch (state) {
    case 'violation':
    case 'expected':
      return JSON.stringify([
        state,
        run.leading === undefined ? withoutNumbers(run.headline ?? '') : leadingFindingKind(run.leading),
        nameOfLead(run),
      ]);
    case 'inconclusive':
      if (run.reason !== undefined) return JSON.stringify([state, withoutNumbers(run.reason)]);
      return JSON.stringify([state, run.vacuous === true, undecidedCheckers(run)]);
    default:
      return JSON.stringify([state, withoutNumbers(explainRun(run))]);
  }
}

function leadingFindingKind(leading: NonNullable<RunSummary['leading']>): (string | undefined)[] {
  const { kind, anomaly } = ownAnomalyOf(leading);
  return [leading.checker, leading.rule, kind ?? anomaly];
}

/** The invariant or service of the leading finding, which the title of its rule does not name. */
function nameOfLead({ findings: [lead] = [] }: RunSummary): string | undefined {
  return lead?.invariant ?? lead?.service;
}

function titleOfGroup(run: RunSummary): string {
  const { headline, vacuous } = run;
  switch (stateOfRun(run)) {
    case 'violation':
    case 'expected':
      return shortenToTitle(oneLine(headline ?? explainRun(run)));
    case 'inconclusive':
      if (vacuous === true) return 'Too little happened to prove anything';
      return run.reason !== undefined || undecidedCheckers(run).length === 0
        ? shortenToTitle(explainBriefly(run))
        : shortenToTitle(`Could not be checked by ${undecidedCheckers(run).join(', ')}`);
    default:
      return shortenToTitle(explainBriefly(run));
  }
}

/** Equal values are compared first, because the difference of two infinite weights is NaN. */
function compare(a: number, b: number): number {
  return a === b ? 0 : a - b;
}

/** The checkers without a verdict. */
function undecidedCheckers({ checkers }: RunSummary): string[] {
  return Object.entries(checkers).flatMap(([name, { verdict }]) => (verdict === 'unknown' ? [name] : []));
}

const TITLE_CHARS_MAX = 120;
/** If the last complete clause ends before this length, the title is cut within the next clause: the actual error mostly comes last. */
const CLAUSE_CHARS_MIN = 80;

/** One short sentence. A longer line is cut at the end of a clause, and `textAfterTitle` continues there. */
export function shortenToTitle(line: string): string {
  if (line.length <= TITLE_CHARS_MAX) return line;
  const [clauses = ''] = /^.*(?=[:;,.] )/su.exec(line.slice(0, TITLE_CHARS_MAX)) ?? [];
  return clauses.length < CLAUSE_CHARS_MIN ? brief(line, TITLE_CHARS_MAX) : `${clauses}…`;
}

/** The part of a text after its title, or all of the text if it does not begin with the title. */
export function textAfterTitle(title: string, text: string): string {
  const start = title.endsWith('…') ? title.slice(0, -1) : title;
  if (!text.startsWith(start)) return text;
  const rest = text.slice(start.length);
  if (/^\s*(?:[\r\n]|$)/.test(rest)) return rest.trim();
  return start !== title && /^[:;,.] /.test(rest) ? `… ${rest.slice(1).trim()}` : text;
}
