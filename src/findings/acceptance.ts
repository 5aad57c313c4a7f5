/** Which findings get an entry of `known`, and what such an entry accepts besides them. */
import {
  type CampaignFinding,
  type CheckerResult,
  type DistinctFinding,
  defined,
  type FindingClass,
  findingClassFields,
  isKnown,
  type KnownFinding,
  matchesKnown,
} from '../core/index.ts';
import { nameOfAnomaly } from './headline.ts';
import { whatItHides } from './known.ts';

type Listed = DistinctFinding & Partial<Pick<CampaignFinding, 'expected' | 'expectsOther'>>;

/**
 * The findings that need an entry. `known` does not apply to an entry of a suite that expects a violation. A node with a known crash is
 * started again, so an entry for its missing answers would only hide another bug.
 */
export function acceptableFindings<Found extends Listed>(findings: readonly Found[]): Found[] {
  const failing = findings.filter((finding) => !isKnown(finding) && finding.expected !== true && finding.expectsOther !== true);
  const hasCrash = failing.some(({ rule }) => rule === 'node-died');
  return hasCrash ? failing.filter(({ checker }) => checker !== 'liveness') : failing;
}

/** The narrowest entry that accepts this class. */
export function knownEntryFor({ checker, rule, invariant, anomaly, service }: FindingClass, reason: string): KnownFinding {
  return { checker, rule, ...defined({ invariant, anomaly, service }), reason };
}

/** What a known finding of this class can hide. `results`: those of a run that has the finding, if they were kept. */
export function whatClassHides(found: FindingClass, results: Readonly<Record<string, CheckerResult>> = {}): string | undefined {
  const finding = results[found.checker]?.findings.find(
    (each) => each.rule === found.rule && each.invariant === found.invariant && nameOfAnomaly(each) === found.anomaly,
  );
  return whatItHides(found.checker, finding ?? found);
}

/**
 * The fields that the entry for this class leaves open, although findings of its rule can have them. `others`: the further classes that were
 * found. The entry then accepts those findings too.
 */
export function openFieldsOf(found: FindingClass, others: readonly FindingClass[]): string[] {
  const entry = knownEntryFor(found, '');
  const accepted = others.filter((other) => matchesKnown(entry, other));
  const mayHaveAnomaly = found.rule === 'not-linearizable';
  return findingClassFields.filter((field) => {
    if (found[field] !== undefined) return false;
    return (field === 'anomaly' && mayHaveAnomaly) || accepted.some((other) => other[field] !== undefined);
  });
}
