/** Many stores allow stale reads on purpose. So the finding of one also says whether the history is still sequential. */
import { type Checker, type CheckerResult, type Finding, isJsonObject } from '../src/core/index.ts';
import { checkRunOfKeys, unsettledReason } from './transactions/index.ts';

/** The answer is only a note, so it must come quickly. */
const BUDGET_MS = 500;
const EVENTS_MAX = 50_000;

export function withNoteOnStaleReads(checker: Checker): Checker {
  return {
    ...checker,
    open(context) {
      const session = checker.open(context);
      const addNote = (result: CheckerResult): CheckerResult => {
        const isShort = context.recorded !== undefined && context.recorded.length <= EVENTS_MAX;
        if (!isShort || !result.findings.some(isStaleRead)) return result;
        const note = describe(checkRunOfKeys(context, 'sequential', BUDGET_MS));
        const withNote = (finding: Finding): Finding => (note !== undefined && isStaleRead(finding) ? { ...finding, note } : finding);
        return { ...result, findings: result.findings.map(withNote) };
      };
      return {
        history: (event) => session.history(event),
        checkEarly: () => session.checkEarly?.(),
        finish: () => addNote(session.finish()),
      };
    },
  };
}

/** Also a read that may be stale or show a lost write. */
function isStaleRead({ evidence }: Finding): boolean {
  const anomaly = evidence?.['anomaly'];
  return isJsonObject(anomaly) && (anomaly['kind'] === 'stale-read' || anomaly['kind'] === 'missed-write');
}

function describe({ verdict, reason = '', findings }: CheckerResult): string | undefined {
  if (verdict === 'valid')
    return 'The history is still sequentially consistent. If the system promises only that, use --consistency sequential.';
  if (reason.startsWith(unsettledReason))
    return 'The history is still sequentially consistent, if the nodes that lag at its end catch up. A run with --consistency sequential waits for them.';
  const [worst] = findings;
  return worst === undefined ? undefined : `The history is not sequentially consistent either: ${worst.title}.`;
}
