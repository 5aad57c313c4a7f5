import { type CheckerResult, type Finding, isKnown, type RunVerdict } from '../../core/index.ts';
import { failureKindOf, findingsInOrder, leadingFinding } from '../../findings/index.ts';

/** Two failures are the same if their checker, their rule and their kind are equal. The kind comes from the evidence, if it has one. */
export interface FailureClass {
  readonly checker: string;
  readonly rule: string;
  readonly kind: string;
}

/** What clients saw is the failure itself. A finding from the trace is its cause, and other failures may have the same cause. */
const preferred = 'linearizability';

/** The class of failure for which a run is shrunk: that of its headline, but linearizability comes first. */
export function classOfRun({ results }: Pick<RunVerdict, 'results'>): FailureClass | undefined {
  const ofPreferred = results[preferred] && leadingFinding({ [preferred]: results[preferred] });
  const leading = ofPreferred ?? leadingFinding(results);
  return leading && classOf(leading.checker, leading.finding);
}

/** That class, and the class of the headline. A scenario that runs alone ends at the first mistake, perhaps before a client has seen it. */
export function classesOfRun(verdict: Pick<RunVerdict, 'results'>): FailureClass[] {
  const failure = classOfRun(verdict);
  const leading = leadingFinding(verdict.results);
  return failure === undefined || leading === undefined ? [] : [failure, classOf(leading.checker, leading.finding)];
}

/** The classes of all findings that count. */
export function allClassesOf({ results }: Pick<RunVerdict, 'results'>): FailureClass[] {
  const all = findingsInOrder(results).filter(({ finding }) => !isKnown(finding));
  const classes = all.map(({ checker, finding }) => classOf(checker, finding));
  return classes.filter((each, i) => classes.findIndex((other) => sameClass(each, other)) === i);
}

/** The first finding of this class, if the run has one. */
export function firstFindingInClass(failure: FailureClass, results: Readonly<Record<string, CheckerResult>>): Finding | undefined {
  return findingsInClass(failure, results)[0];
}

export function findingsInClass(failure: FailureClass, results: Readonly<Record<string, CheckerResult>>): Finding[] {
  const result = results[failure.checker];
  return result?.verdict === 'invalid'
    ? result.findings.filter((finding) => !isKnown(finding) && sameClass(classOf(failure.checker, finding), failure))
    : [];
}

export function describeClass({ checker, rule, kind }: FailureClass): string {
  return kind === rule ? `${rule} by ${checker}` : `${rule} (${kind}) by ${checker}`;
}

function classOf(checker: string, finding: Finding): FailureClass {
  return { checker, rule: finding.rule, kind: failureKindOf(finding) };
}

function sameClass(a: FailureClass, b: FailureClass): boolean {
  return a.checker === b.checker && a.rule === b.rule && a.kind === b.kind;
}
