import type { RunSummary } from '../../core/index.ts';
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
  /** The listed runs, at least one. */
  readonly runs: readonly RunSummary[];
  /** Number of runs, with those that are not listed. */
  readonly count: number;
}

/**
 * Groups runs with the same result, the worst first: violations by rule and kind of the leading finding (key, node and time differ between
 * seeds), inconclusive runs by the checkers without a verdict, broken runs by their explanation without its numbers. Runs that passed or
 * were skipped are in no group.
 */
export function groupRuns({ summary, beyond }: Pick<CampaignDocument, 'summary' | 'beyond'>): RunGroup[] {
  const groups = groupBy(
    summary.runs.filter((run) => run.outcome !== 'pass'),
    resultKey,
  );
  const all = [...groups].flatMap(([key, runs]) => {
    const [first] = runs;
    if (first === undefined) return [];
    const count = runs.length + (beyond?.results.get(key) ?? 0);
    return [{ state: stateOfRun(first), title: titleOfGroup(first), runs, count, weight: weightOfRun(first) }];
  });
  const rank = ({ state }: RunGroup): number => runStates.indexOf(state);
  return (
    all
      // The most severe violation comes first, as in every other output. Equally severe groups of other states are sorted by their size.
      .sort((a, b) => rank(a) - rank(b) || compare(a.weight, b.weight) || (a.state === 'violation' ? 0 : b.count - a.count))
      .map(({ weight: _, ...group }) => group)
  );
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
