/** The order in which every output tells a violation: the first finding, the harm that clients saw, and then the rest. */
import { type CheckerResult, capitalize, type Finding, isKnown } from '../core/index.ts';
import { describeFinding, nameOfAnomaly } from './headline.ts';
import { anomalyKindOf } from './kinds/linearizability.ts';
import { findingsInOrder, isSeenByClients, type ReportedFinding } from './rank.ts';

type Results = Readonly<Record<string, CheckerResult>>;

export interface Outline {
  /** The earliest finding. */
  readonly first: ReportedFinding;
  /** The first wrong answer after it. Absent if `first` is one itself, or if clients saw nothing wrong. */
  readonly harm?: ReportedFinding;
  /** The other findings in their order. They may be consequences of the first. */
  readonly later: readonly ReportedFinding[];
}

/** Undefined if no finding proves a violation. Known findings are left out. */
export function outlineOf(results: Results): Outline | undefined {
  const [first, ...rest] = findingsInOrder(results).filter(
    ({ checker, finding }) => results[checker]?.verdict === 'invalid' && !isKnown(finding),
  );
  if (first === undefined) return undefined;
  const harm = isSeenByClients(first.finding) ? undefined : rest.find(({ finding }) => isSeenByClients(finding));
  return harm === undefined ? { first, later: rest } : { first, harm, later: rest.filter((each) => each !== harm) };
}

/**
 * The headline of a violation: `Lost write: n4 led term 4 without an entry that n2 had committed`. The harm is named only if the first
 * finding is of a kind that leads to it. `when` is as in `describeFinding`.
 */
export function describeViolation({ first, harm }: Pick<Outline, 'first' | 'harm'>, when = ''): string {
  const anomaly = harm !== undefined && leadsTo(first.finding, harm.finding) ? nameOfAnomaly(harm.finding) : undefined;
  if (anomaly === undefined) return describeFinding(first.finding, when);
  const { harm: _, about, ...mistake } = first.finding;
  return capitalize(describeFinding({ ...mistake, about: { ...about, anomaly } }, when));
}

function leadsTo({ harm, about }: Finding, seen: Finding): boolean {
  if (harm !== undefined || about?.isConsequence === true || about?.explains === 'lost-write') return true;
  return about?.explains !== undefined && anomalyKindOf(seen) !== 'lost-write';
}
