/** The findings of a run by kind, in the order in which the page tells them. */
import { getOrInsert, keyOfClass } from '../../../../core/index.ts';
import { classOfFinding, outlineFindings, type ReportedFinding } from '../../../../findings/index.ts';
import type { Run } from '../../../story/run.ts';

export interface FindingKind {
  /** From 1. */
  readonly number: number;
  /** Index into the outlines of the run, or `NO_OUTLINE` if the part is `other`. */
  readonly outline: number;
  /** `first`, `harm` and `later` are those of `Outline`. `other`: it is known, or proves no violation. */
  readonly part: 'first' | 'harm' | 'later' | 'other';
  /** Indexes into the run's findings, the earliest first, unless the harm is a later one. */
  readonly findings: readonly [number, ...number[]];
}

const NO_OUTLINE = -1;

const kindsByRun = new WeakMap<Run, readonly FindingKind[]>();

export function cachedFindingKinds(run: Run): readonly FindingKind[] {
  return getOrInsert(kindsByRun, run, () => sortIntoKinds(run));
}

/** The kinds that the page shows unfolded have the lowest numbers. */
function sortIntoKinds({ data: { plan, verdict }, findings }: Run): FindingKind[] {
  const outlines = verdict.outcome === 'violation' ? outlineFindings(verdict.results) : [];
  const indexes = new Map(findings.map(({ finding }, index) => [finding, index]));
  const kinds = new Map<string, Omit<FindingKind, 'number'> & { readonly findings: [number, ...number[]] }>();
  const add = (found: ReportedFinding | undefined, outline: number, part: FindingKind['part']): void => {
    const index = found && indexes.get(found.finding);
    if (found === undefined || index === undefined) return;
    indexes.delete(found.finding);
    const key = `${outline} ${keyOfClass(classOfFinding(found, plan))}`;
    const kind = kinds.get(key);
    if (kind === undefined) kinds.set(key, { outline, part, findings: [index] });
    else kind.findings.push(index);
  };
  for (const [i, { first, harm }] of outlines.entries()) {
    add(first, i, 'first');
    add(harm, i, 'harm');
  }
  for (const [i, { later }] of outlines.entries()) for (const found of later) add(found, i, 'later');
  for (const found of findings) add(found, NO_OUTLINE, 'other');
  return [...kinds.values()].map((kind, i) => ({ ...kind, number: i + 1 }));
}

function kindOfFinding(run: Run, index: number): FindingKind | undefined {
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
