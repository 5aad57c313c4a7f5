/**
 * A checker knows only which faults were active during a call, and a reset breaks just some connections. The recorded traffic shows which
 * reset broke one of that call, so the others are taken out of the finding.
 */
import {
  type CallStories,
  type CheckerResult,
  type CitedOperationView,
  describeFaultsDuring,
  type FaultReport,
  type Finding,
} from '../core/index.ts';
import { readAs } from './kinds/kind.ts';
import { citedFaultsOf, operations } from './kinds/operations.ts';

type Results = Readonly<Record<string, CheckerResult>>;

export function withWitnessedResets(results: Results, { stories }: CallStories, faults: readonly FaultReport[]): Results {
  const resets = new Set(faults.filter(({ kind }) => kind === 'reset').map(({ id }) => id));
  const witnessedIn = (invoke: number): string[] => {
    const story = stories.find((each) => each.invoke === invoke && each.messagesOmitted === 0);
    return story?.events.flatMap((event) => (event.type === 'disconnect' ? (event.fault ?? []) : [])) ?? [];
  };
  const narrowed = (finding: Finding): Finding => {
    const evidence = readAs(operations, finding);
    if (evidence === undefined) return finding;
    let { message } = finding;
    const cited = evidence.operations.map((operation) => {
      const kept = withoutOtherResets(operation, witnessedIn(operation.invoke), resets);
      message = message.replace(operation.text, () => kept.text);
      return kept;
    });
    return { ...finding, message, evidence: { ...evidence, operations: cited } };
  };
  return Object.fromEntries(
    Object.entries(results).map(([name, result]) => [name, { ...result, findings: result.findings.map(narrowed) }]),
  );
}

/** The operation stays as it is unless it names every fault that the traffic shows. */
function withoutOtherResets(operation: CitedOperationView, witnessed: readonly string[], resets: ReadonlySet<string>): CitedOperationView {
  const faults = citedFaultsOf(operation);
  if (faults === undefined || witnessed.length === 0) return operation;
  if (!witnessed.every((id) => faults.during.some((fault) => fault.id === id))) return operation;
  const during = faults.during.filter(({ id }) => witnessed.includes(id) || !resets.has(id));
  const text = operation.text.replace(describeFaultsDuring(faults.during), () => describeFaultsDuring(during));
  return { ...operation, text, faults: { ...faults, during } };
}
