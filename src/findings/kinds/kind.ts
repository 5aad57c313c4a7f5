import { anomalyKinds, type EvidenceType, type Finding, type JsonObject, type RunVerdict } from '../../core/index.ts';

/** The parts of a finding that decide its kind. */
export type WithEvidence = Partial<Pick<Finding, 'rule' | 'evidence'>>;

/** An operation that a finding cites, and what the report writes beside it. */
export interface CitedOperation {
  /** The index of one of its events in the history. */
  readonly event: number;
  readonly role: string;
}

/** One kind of evidence. If a method is absent or returns undefined, the finding is treated like one without evidence. */
export interface EvidenceKind<Parsed> {
  readonly type: EvidenceType;
  /** Undefined if the fields are not of this kind. It checks each field, because another build or a user's checker may have written them. */
  parse(fields: JsonObject, rule: string | undefined): Parsed | undefined;
  /** The standard name of the anomaly, as far as the evidence proves it. */
  name?(parsed: Parsed): string | undefined;
  /** What went wrong, as a clause in the past tense. `title` is the title of the finding or of its rule. */
  headline?(parsed: Parsed, key: string | undefined, title: string): string | undefined;
  /** The severity, below `RANKS_OF_KINDS`; lower is worse. */
  rank?(parsed: Parsed): number | undefined;
  /** If an operation is cited twice, its later role counts. */
  operations?(parsed: Parsed): readonly CitedOperation[];
  /** The effect on clients, in one sentence. */
  effect?(parsed: Parsed, ops: RunVerdict['ops']): string | undefined;
}

/** Findings that their kind ranks come before all findings that only their rule ranks. */
export const RANKS_OF_KINDS: number = anomalyKinds.length + 1;

const types: Readonly<Record<EvidenceType, true>> = {
  linearizability: true,
  logs: true,
  crash: true,
  liveness: true,
  transactions: true,
  operations: true,
};

/** The evidence, if it is of this kind. Evidence without one of our tags, from a stored run or a user's checker, is known by its fields. */
export function readAs<Parsed>(kind: EvidenceKind<Parsed>, { rule, evidence = {} }: WithEvidence): Parsed | undefined {
  const { type } = evidence;
  const isOfOtherKind = typeof type === 'string' && type !== kind.type && Object.hasOwn(types, type);
  return isOfOtherKind ? undefined : kind.parse(evidence, rule);
}
