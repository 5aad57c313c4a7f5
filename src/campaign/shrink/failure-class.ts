import { type CheckerResult, type Finding, hasOnlyKnown, isKnown, type RunVerdict } from '../../core/index.ts';
import { failureKindOf } from '../../findings/index.ts';

/** Two failures are the same if their checker, their rule and their kind are equal. The kind comes from the evidence, if it has one. */
export interface FailureClass {
  readonly checker: string;
  readonly rule: string;
  readonly kind: string;
}

/** What clients saw is the failure itself. A finding from the trace is its cause, and other failures may have the same cause. */
const preferred = 'linearizability';

/**
 * The class of failure for which a run is shrunk: that of the first finding of the first failing checker, but linearizability comes first.
 */
export function classOfRun({ results }: Pick<RunVerdict, 'results'>): FailureClass | undefined {
  const failing = Object.entries(results).filter(
    ([, each]) => each.verdict === 'invalid' && each.findings.length > 0 && !hasOnlyKnown(each),
  );
  const [checker, result] = failing.find(([name]) => name === preferred) ?? failing[0] ?? [];
  const finding = result?.findings.find((each) => !isKnown(each));
  return checker === undefined || finding === undefined ? undefined : classOf(checker, finding);
}

/** The first finding of this class, if the run has one. */
export function findingOf(failure: FailureClass, results: Readonly<Record<string, CheckerResult>>): Finding | undefined {
  return findingsOf(failure, results)[0];
}

export function findingsOf(failure: FailureClass, results: Readonly<Record<string, CheckerResult>>): Finding[] {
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
