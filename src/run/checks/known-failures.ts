/**
 * A service that has not recovered in the middle of a run ends its faults, because a restart would repair it and erase the evidence.
 * If the plan accepts all that is wrong by then, the faults go on, and the evidence is kept here.
 */
import { type CheckerResult, defined, keyOfClass, type Plan } from '../../core/index.ts';
import { classOfFinding, findingsInOrder, knownReasonOf, type ReportedFinding } from '../../findings/index.ts';

type Results = Readonly<Record<string, CheckerResult>>;

export class KnownFailures {
  readonly #plan: Plan;
  readonly #accepted = new Map<string, ReportedFinding>();

  constructor(plan: Plan) {
    this.#plan = plan;
  }

  /** Whether known findings explain all that these results show. */
  accept(results: Results): boolean {
    const findings = findingsInOrder(results);
    const isDecided = Object.values(results).every(({ verdict, undecided }) => verdict !== 'unknown' && undecided === undefined);
    const areKnown = findings.every((reported) => knownReasonOf(reported, this.#plan) !== undefined);
    if (findings.length === 0 || !isDecided || !areKnown) return false;
    for (const reported of findings) this.#accepted.set(this.#keyOf(reported), reported);
    return true;
  }

  /** The final results, with the accepted findings that they no longer have. */
  addTo(results: Results): Record<string, CheckerResult> {
    const all = { ...results };
    for (const [key, { checker, finding }] of this.#accepted) {
      const result = all[checker];
      if (result === undefined || result.findings.some((each) => this.#keyOf({ checker, finding: each }) === key)) continue;
      const findings = [...result.findings, finding];
      const undecided = result.verdict === 'unknown' ? result.reason : undefined;
      all[checker] = result.verdict === 'invalid' ? { ...result, findings } : { verdict: 'invalid', findings, ...defined({ undecided }) };
    }
    return all;
  }

  #keyOf(reported: ReportedFinding): string {
    return keyOfClass(classOfFinding(reported, this.#plan));
  }
}
