/** The findings of a run by kind, in the order in which the page tells them. */
import { addTo, getOrInsert, isKnown, keyOfClass } from '../../../../core/index.ts';
import { classOfFinding, outlineViolation } from '../../../../findings/index.ts';
import type { Run } from '../../../story/run.ts';

export interface FindingKind {
  /** From 1. */
  readonly number: number;
  /** `first`, `harm` and `later` are those of `Outline`. `other`: it is known, or proves no violation. */
  readonly part: 'first' | 'harm' | 'later' | 'other';
  /** Indexes into the run's findings, the earliest first, unless the harm is a later one. */
  readonly findings: readonly [number, ...number[]];
}

const kindsByRun = new WeakMap<Run, readonly FindingKind[]>();

export function cachedFindingKinds(run: Run): readonly FindingKind[] {
  return getOrInsert(kindsByRun, run, () => sortIntoKinds(run));
}

function sortIntoKinds({ data: { plan, verdict }, findings }: Run): FindingKind[] {
  const harm = verdict.outcome === 'violation' ? outlineViolation(verdict.results)?.harm?.finding : undefined;
  const byClass = new Map<string, number[]>();
  for (const [index, found] of findings.entries()) addTo(byClass, keyOfClass(classOfFinding(found, plan)), index);
  const partOf = (index: number): FindingKind['part'] => {
    const found = findings[index];
    if (found === undefined || verdict.outcome !== 'violation') return 'other';
    if (isKnown(found.finding) || verdict.results[found.checker]?.verdict !== 'invalid') return 'other';
    if (index === 0) return 'first';
    return found.finding === harm ? 'harm' : 'later';
  };
  const harmIndex = findings.findIndex(({ finding }) => finding === harm);
  const order = ['first', 'harm', 'later', 'other'];
  return [...byClass.values()]
    .map((same) => (same.includes(harmIndex) && same[0] !== 0 ? [harmIndex, ...same.filter((index) => index !== harmIndex)] : same))
    .map(([head = 0, ...repeats]) => ({ part: partOf(head), findings: [head, ...repeats] as const }))
    .sort((a, b) => order.indexOf(a.part) - order.indexOf(b.part))
    .map((kind, i) => ({ ...kind, number: i + 1 }));
}

export function kindOfFinding(run: Run, index: number): FindingKind | undefined {
  return cachedFindingKinds(run).find(({ findings }) => findings.includes(index));
}

/** `2` for the first finding of the second kind, and `2.3` for its third. Empty if there is no such finding. */
export function labelOfFinding(run: Run, index: number): string {
  const kind = kindOfFinding(run, index);
  if (kind === undefined) return '';
  const position = kind.findings.indexOf(index);
  return position === 0 ? `${kind.number}` : `${kind.number}.${position + 1}`;
}

export function findingLabelled(run: Run, label: string): number | undefined {
  const [number = 0, position = 1] = label.split('.').map(Number);
  return cachedFindingKinds(run)[number - 1]?.findings[position - 1];
}

/** The first finding of the next or the previous kind, in a circle. `current` is -1 if no finding is shown. */
export function findingAfter(run: Run, current: number, direction: 1 | -1): number | undefined {
  const kinds = cachedFindingKinds(run);
  const number = kindOfFinding(run, current)?.number;
  if (number === undefined) return kinds.at(direction === 1 ? 0 : -1)?.findings[0];
  return kinds.at((number - 1 + direction) % kinds.length)?.findings[0];
}
