import { brief, capitalize, defined, type Finding, getOrInsert, type RunSummary } from '../core/index.ts';
import { askKind } from './kinds/index.ts';
import { KEY_CHARS_MAX } from './kinds/linearizability.ts';

const TITLE_CHARS_MAX = 160;

/** The parts of a finding that its description uses. */
type DescribedFinding = Pick<Finding, 'rule' | 'key' | 'evidence' | 'title' | 'about' | 'cause' | 'harm'>;

type Lead = NonNullable<RunSummary['leading']>;

/** One sentence for a finding: the name of the anomaly, what is wrong, with its key and node, and the cause if known. */
export function describeFinding(finding: DescribedFinding): string {
  const { clause } = finding.cause ?? {};
  const what = describeWhat(finding);
  if (clause === undefined) return what;
  // `a write that n1 had acknowledged before it was killed` needs no comma.
  return clause.startsWith('before ') ? `${what} ${clause}` : `${what}, ${clause}`;
}

function describeWhat(finding: DescribedFinding): string {
  const { key } = finding;
  const title = titleOfFinding(finding);
  // What the evidence shows is plainer than the name of the rule.
  const headline = askKind(finding, (kind, parsed) => kind.headline?.(parsed, key, title));
  const isNamed = key === undefined || `${title} `.includes(`key ${key} `);
  const what = headline ?? (isNamed ? title : `${title} (key ${brief(key, KEY_CHARS_MAX)})`);
  const name = nameOfAnomaly(finding);
  return capitalize(name === undefined ? what : `${brief(name, TITLE_CHARS_MAX)}: ${what}`);
}

/** `stale read`; undefined if the field has no name for the finding. */
export function nameOfAnomaly(finding: DescribedFinding): string | undefined {
  if (finding.harm === 'split') return 'split brain';
  return finding.about?.anomaly ?? askKind(finding, (kind, parsed) => kind.name?.(parsed));
}

/** The first finding of each rule and anomaly, with its position and the number of its repetitions. */
export function oneOfEachKind(findings: readonly Finding[]): { finding: Finding; position: number; repeats: number }[] {
  const kinds = new Map<string, { finding: Finding; position: number; repeats: number }>();
  for (const [position, finding] of findings.entries()) {
    getOrInsert(kinds, kindOf(finding), () => ({ finding, position, repeats: -1 })).repeats += 1;
  }
  return [...kinds.values()];
}

/** Equal for findings with the same rule and anomaly. */
export function kindOf(finding: Finding): string {
  // Different assertions of a node share one rule, and so do different invariants, whose titles begin with their names.
  const isNamed = finding.rule === 'assertion-failed' || finding.title?.startsWith('"') === true;
  const name = isNamed ? finding.title?.match(/".*"/)?.[0] : nameOfAnomaly(finding);
  return `${finding.rule} ${name}`;
}

/** The problem as part of a sentence: `n2 answered a read without asking the leader`. */
export function titleOfFinding({ rule, title, about }: Pick<Finding, 'rule' | 'title' | 'about'>): string {
  return brief(title ?? about?.title ?? rule.replaceAll('-', ' '), TITLE_CHARS_MAX);
}

/** The part of a finding that a campaign stores, converted to a finding so that it can be described. */
export function leadAsFinding(leading: Lead): DescribedFinding {
  const { rule, title, rank, advice } = leading;
  const { kind, anomaly } = ownAnomalyOf(leading);
  const about = defined({ anomaly, title, rank, advice });
  return kind === undefined ? { rule, about } : { rule, about, evidence: { anomaly: { kind } } };
}

/** Leaves out the name that belongs to a later finding. */
export function ownAnomalyOf({ kind, anomaly, borrowed }: Lead): Pick<Lead, 'kind' | 'anomaly'> {
  return defined({ kind: borrowed === 'kind' ? undefined : kind, anomaly: borrowed === 'anomaly' ? undefined : anomaly });
}
