/** All kinds of evidence, and what can be asked of a finding whatever its kind is. */
import type { Finding, JsonObject } from '../../core/index.ts';
import { crash } from './crash.ts';
import { type CitedOperation, type EvidenceKind, readAs, type WithEvidence } from './kind.ts';
import { linearizability } from './linearizability.ts';
import { liveness } from './liveness.ts';
import { logs, readLogsEvidence } from './logs.ts';
import { operations } from './operations.ts';
import { drawnFields } from './parse-linearizability.ts';
import { transactions, transactionsOf } from './transactions.ts';

const kinds: readonly EvidenceKind<unknown>[] = [transactions, operations, linearizability, logs, crash, liveness];

/** The answer of the finding's kind; undefined if it has no kind, or its kind has no answer. */
export function askKind<Answer>(
  finding: WithEvidence,
  ask: (kind: EvidenceKind<unknown>, parsed: unknown) => Answer | undefined,
): Answer | undefined {
  for (const kind of kinds) {
    const parsed = readAs(kind, finding);
    const answer = parsed === undefined ? undefined : ask(kind, parsed);
    if (answer !== undefined) return answer;
  }
  return undefined;
}

export function findingOperations(finding: WithEvidence): readonly CitedOperation[] {
  return askKind(finding, (kind, parsed) => kind.operations?.(parsed)) ?? [];
}

/** The fields of the evidence that no view shows. `isDrawn`: the page has a diagram of the finding's operations. */
export function otherFieldsOf(finding: WithEvidence, isDrawn: boolean): JsonObject {
  if (transactionsOf(finding) !== undefined) return {};
  const { evidence = {} } = finding;
  const isTagged = kinds.some((kind) => kind.type === evidence['type'] && readAs(kind, finding) !== undefined);
  const shown = [
    ...(isTagged ? ['type'] : []),
    ...(isDrawn ? drawnFields : []),
    ...(readLogsEvidence(finding) === undefined ? [] : ['logs']),
  ];
  return Object.fromEntries(Object.entries(evidence).filter(([name]) => !shown.includes(name)));
}

/** What tells two failures of one rule apart: the field `kind`, which a user's checker may put into its evidence. By default the rule. */
export function failureKindOf({ rule, evidence }: Pick<Finding, 'rule' | 'evidence'>): string {
  const kind = evidence?.['kind'];
  return typeof kind === 'string' ? kind : rule;
}
