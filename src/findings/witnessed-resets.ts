/**
 * A checker knows only which faults were active during a call, and a reset breaks just some connections. The recorded traffic shows which
 * reset broke one of that call, so the others are taken out of the finding.
 */
import type { CallStories, CheckerResult, FaultReport, Finding } from '../core/index.ts';
import { readAs } from './kinds/kind.ts';
import { operations } from './kinds/operations.ts';

type Results = Readonly<Record<string, CheckerResult>>;

/** `, during a reset between a and b (r6, r7) and a kill of c (f2)`, as `checkers/invariants/suspects.ts` writes it. */
const during = /, during (.*?\))(?=, \d+ ms before |$)/;
const suspect = /^(.*) \(([^()]*)\)$/;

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
      const text = withoutOtherResets(operation.text, witnessedIn(operation.invoke), resets);
      message = message.replace(operation.text, () => text);
      return { ...operation, text };
    });
    return { ...finding, message, evidence: { ...evidence, operations: cited } };
  };
  return Object.fromEntries(
    Object.entries(results).map(([name, result]) => [name, { ...result, findings: result.findings.map(narrowed) }]),
  );
}

/** The text stays as it is unless it names every fault that the traffic shows. */
function withoutOtherResets(text: string, witnessed: readonly string[], resets: ReadonlySet<string>): string {
  const [clause, list = ''] = during.exec(text) ?? [];
  const suspects = list.split(/(?<=\)) and /).map((each) => {
    const [, what = '', ids = ''] = suspect.exec(each) ?? [];
    return { what, ids: ids.replace(/ and \d+ more$/, '').split(', ') };
  });
  const isNamed = (id: string): boolean => suspects.some(({ ids }) => ids.includes(id));
  if (clause === undefined || witnessed.length === 0 || !witnessed.every(isNamed)) return text;
  const kept = suspects.flatMap(({ what, ids }) => {
    const involved = ids.filter((id) => witnessed.includes(id) || !resets.has(id));
    return involved.length === 0 ? [] : `${what} (${involved.join(', ')})`;
  });
  return text.replace(clause, () => `, during ${kept.join(' and ')}`);
}
