/** Sorts the findings of a run into classes, and marks those that its plan accepts. */
import {
  addTo,
  type CheckerResult,
  type DistinctFinding,
  defined,
  type Finding,
  type FindingClass,
  getOrInsert,
  isKnown,
  keyOfClass,
  matchesKnown,
  type Plan,
  servicePlanOf,
} from '../core/index.ts';
import { describeFinding, nameOfAnomaly } from './headline.ts';
import { crash } from './kinds/crash.ts';
import { readAs } from './kinds/kind.ts';
import { outlineFindings } from './outline.ts';
import { findingsInOrder, mayFollowCrash, type ReportedFinding } from './rank.ts';

type Results = Readonly<Record<string, CheckerResult>>;
type Accepting = Pick<Plan, 'system' | 'known'>;

/** Only the plan decides what is known, so a mark from an earlier check or from a module's checker is dropped. */
export function markKnown(results: Results, plan: Accepting): Results {
  const marked = Object.entries(results).map(([checker, result]): [string, CheckerResult] => {
    const findings = result.findings.map(({ knownReason: _, ...finding }) => ({
      ...finding,
      ...defined({ knownReason: knownReasonOf({ checker, finding }, plan) }),
    }));
    return [checker, { ...result, findings }];
  });
  return Object.fromEntries(marked);
}

/** Undefined if the plan does not accept the finding. */
export function knownReasonOf(reported: ReportedFinding, plan: Accepting): string | undefined {
  return plan.known?.find((entry) => matchesKnown(entry, classOfFinding(reported, plan)))?.reason;
}

export function classOfFinding({ checker, finding }: ReportedFinding, { system }: Accepting): FindingClass {
  const { rule, invariant } = finding;
  const node = finding.node ?? readAs(crash, finding)?.node;
  const service = node === undefined || system.services === undefined ? undefined : servicePlanOf(system, node)?.name;
  return { checker, rule, ...defined({ invariant, anomaly: nameOfAnomaly(finding), service }) };
}

/** One for each class of proven findings, in the order of all outputs. */
export function distinctFindings(results: Results, plan: Accepting): DistinctFinding[] {
  const distinct = new Map<string, DistinctFinding>();
  const withOtherCause = new Set<string>();
  const groups = groupNumbers(results);
  const scenarios = new Map<string, string[]>();
  for (const reported of findingsInOrder(results)) {
    const { checker, finding } = reported;
    if (results[checker]?.verdict !== 'invalid') continue;
    const found = classOfFinding(reported, plan);
    if (!mayFollowCrash(reported, results)) withOtherCause.add(keyOfClass(found));
    for (const { name } of isKnown(finding) ? [] : (finding.scenarios ?? [])) addTo(scenarios, keyOfClass(found), name);
    getOrInsert(distinct, keyOfClass(found), () => ({
      ...found,
      headline: describeFinding(finding),
      ...defined({ group: groups.get(finding) }),
      ...(isKnown(finding) && defined({ knownReason: finding.knownReason, mayHide: whatItHides(checker, finding) })),
    }));
  }
  return [...distinct].map(([key, found]) => ({
    ...found,
    ...(scenarios.has(key) && { scenarios: [...new Set(scenarios.get(key))] }),
    ...(!withOtherCause.has(key) && { mayFollowCrash: true }),
  }));
}

function groupNumbers(results: Results): ReadonlyMap<Finding, number> {
  const numbers = new Map<Finding, number>();
  for (const [number, { first, harm = first, later }] of outlineFindings(results).entries()) {
    for (const { finding } of [first, harm, ...later]) numbers.set(finding, number);
  }
  return numbers;
}

/** Invariants and assertions are judged one by one. Other checkers reason from a state that the finding has spoiled. */
export function whatItHides(checker: string, finding: Pick<Finding, 'rule' | 'invariant' | 'evidence' | 'about'>): string | undefined {
  const { rule, invariant, evidence, about } = finding;
  if (about?.mayHide !== undefined) return about.mayHide;
  if (invariant !== undefined) return undefined;
  if (rule === 'not-linearizable') return 'other anomalies on the keys that are no longer linearizable';
  if (evidence?.['type'] === 'transactions') return 'other cycles among the same transactions, and anomalies that only a search finds';
  if (checker === 'crash-points') return 'other causes of failures at the same points, and the same cause in other files';
  if (checker === 'crashes') return 'crashes that have another cause';
  return `other findings of ${checker} about the same nodes or data`;
}
