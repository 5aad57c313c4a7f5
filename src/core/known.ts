/** Classes of findings, and the entries with which a user accepts some of them. */

/** What tells two findings apart for a gate. Keys, nodes and times differ from run to run, and do not. */
export interface FindingClass {
  readonly checker: string;
  readonly rule: string;
  /** The name of an application's invariant, or of a node's assertion. */
  readonly invariant?: string;
  /** The standard name, with which the headline begins: `lost write`. */
  readonly anomaly?: string;
  /** The service of the node that crashed, stopped working or broke the rule. */
  readonly service?: string;
}

export const findingClassFields = ['checker', 'rule', 'invariant', 'anomaly', 'service'] as const;
export type FindingClassField = (typeof findingClassFields)[number];

/** Accepts each finding that has all the given fields. At least one is given. */
export interface KnownFinding extends Partial<FindingClass> {
  readonly reason: string;
}

/** All findings of one class in a run. */
export interface DistinctFinding extends FindingClass {
  /** That of the first one. */
  readonly headline: string;
  /** The reason of the entry that accepts them. */
  readonly knownReason?: string;
  /** For a known finding: the other findings that it can hide. */
  readonly mayHide?: string;
  /** A crash of the same run can explain each of them. */
  readonly mayFollowCrash?: true;
  /**
   * Findings with the same number are told together: the first of them, and its possible consequences. Absent for a known finding, in
   * the findings of a campaign, and in runs of earlier releases.
   */
  readonly group?: number;
  /** The names of the scenarios to which any of them is dated. Absent like `group`, and if there are none. */
  readonly scenarios?: readonly string[];
}

/** All findings of one class in a campaign. */
export interface CampaignFinding extends DistinctFinding {
  readonly runCount: number;
  readonly firstRun: { readonly plan?: string; readonly seed: number; readonly reproduce: string };
  /** It comes from an entry that expects a violation. */
  readonly expected?: true;
  /** It comes from an entry that expects a different violation, so `known` does not apply. */
  readonly expectsOther?: true;
}

export function keyOfClass(found: Partial<FindingClass>): string {
  return JSON.stringify(findingClassFields.map((field) => found[field]));
}

export function matchesKnown(entry: KnownFinding, found: FindingClass): boolean {
  return findingClassFields.every((field) => {
    const wanted = entry[field];
    if (wanted === undefined) return true;
    if (field !== 'anomaly') return wanted === found[field];
    return found.anomaly !== undefined && spellingsOfAnomaly(found.anomaly).includes(wanted.toLowerCase());
  });
}

/** In lower case. An anomaly of transactions has two names, `write skew (G2-item)`, and each will do. */
export function spellingsOfAnomaly(name: string): string[] {
  const lower = name.toLowerCase();
  return [...(/^(.+) \((.+)\)$/.exec(lower) ?? [lower])];
}

/** The entries that match none of these findings. */
export function unmatchedKnown(entries: readonly KnownFinding[], findings: readonly FindingClass[]): KnownFinding[] {
  return entries.filter((entry) => !findings.some((found) => matchesKnown(entry, found)));
}

export function isKnown({ knownReason }: { readonly knownReason?: string }): boolean {
  return knownReason !== undefined;
}

/** The first `max` findings, and the first of each further kind, so that a frequent one cannot crowd out the others. */
export function boundFindings<Found>(findings: readonly Found[], max: number, kindOf: (finding: Found) => unknown): Found[] {
  const seen = new Set<unknown>();
  return findings.filter((finding, position) => {
    const isFirstOfKind = !seen.has(kindOf(finding));
    seen.add(kindOf(finding));
    return position < max || isFirstOfKind;
  });
}
