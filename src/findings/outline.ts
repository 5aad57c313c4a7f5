/** The order in which every output tells a violation: the first finding, the harm that clients saw, and then the rest. */
import { type CheckerResult, capitalize, type Finding, isKnown } from '../core/index.ts';
import { describeFinding, nameOfAnomaly } from './headline.ts';
import { anomalyKindOf } from './kinds/linearizability.ts';
import { findingsInOrder, isSeenByClients, type ReportedFinding } from './rank.ts';

type Results = Readonly<Record<string, CheckerResult>>;

export interface Outline {
  /** The earliest finding. */
  readonly first: ReportedFinding;
  /** The wrong answer that followed it. Absent if `first` is one itself, or if clients saw nothing wrong. */
  readonly harm?: ReportedFinding;
  /** The other findings in their order. They may be consequences of the first. */
  readonly later: readonly ReportedFinding[];
}

/** Undefined if no finding proves a violation. Known findings are left out. */
export function outlineViolation(results: Results): Outline | undefined {
  const [first, ...rest] = findingsInOrder(results).filter(
    ({ checker, finding }) => results[checker]?.verdict === 'invalid' && !isKnown(finding),
  );
  if (first === undefined) return undefined;
  const harm = isSeenByClients(first.finding) ? undefined : harmAfter(first.finding, rest);
  return harm === undefined ? { first, later: rest } : { first, harm, later: rest.filter((each) => each !== harm) };
}

/** The first wrong answer that the finding can lead to, or else any. Within a scenario, an answer whose anomaly is certain says more. */
function harmAfter(first: Finding, rest: readonly ReportedFinding[]): ReportedFinding | undefined {
  const answers = rest.filter(({ finding }) => isSeenByClients(finding));
  const linked = answers.filter(({ finding }) => leadsTo(first, finding));
  const scenarioOf = (reported: ReportedFinding | undefined): string | undefined => reported?.finding.scenarios?.[0]?.name;
  const certain = linked.find((each) => scenarioOf(each) === scenarioOf(linked[0]) && anomalyKindOf(each.finding) !== 'missed-write');
  return certain ?? linked[0] ?? answers[0];
}

/**
 * The headline of a violation: `Lost write: n4 led term 4 without an entry that n2 had committed`. The harm is named only if the first
 * finding is of a kind that leads to it.
 */
export function describeViolation({ first, harm }: Pick<Outline, 'first' | 'harm'>): string {
  const anomaly = harm !== undefined && leadsTo(first.finding, harm.finding) ? nameOfAnomaly(harm.finding) : undefined;
  if (anomaly === undefined) return describeFinding(first.finding);
  const { harm: _, about, ...mistake } = first.finding;
  return capitalize(describeFinding({ ...mistake, about: { ...about, anomaly } }));
}

/** Damaged data can show as any anomaly. A rule that only endangers data leads to the anomaly that it explains. */
function leadsTo({ harm, about }: Finding, seen: Finding): boolean {
  if (harm !== undefined || about?.isConsequence === true) return true;
  if (about?.explains === undefined) return false;
  const kind = anomalyKindOf(seen);
  if (kind === undefined || kind === 'missed-write') return true;
  return (kind === 'lost-write') === (about.explains === 'lost-write');
}
