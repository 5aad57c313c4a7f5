import type { CheckerResult } from '../../core/index.ts';

/** `14 of 16 rules`; undefined for a checker that does not say what its other rules need. */
export function countRules({ rules, notEvaluated }: CheckerResult): string | undefined {
  if (rules === undefined || notEvaluated === undefined) return undefined;
  const counts = Object.values(rules);
  return `${counts.filter((count) => count > 0).length} of ${counts.length} rules`;
}

/** The rules that were evaluated, and a line for each other rule with what it needs. */
export function describeRules(result: CheckerResult): string[] {
  const count = countRules(result);
  if (count === undefined) return [];
  const evaluated = Object.entries(result.rules ?? {}).flatMap(([rule, times]) => (times > 0 ? [rule] : []));
  const others = Object.entries(result.notEvaluated ?? {});
  const width = Math.max(0, ...others.map(([rule]) => rule.length));
  return [
    `${count} evaluated${evaluated.length === 0 ? '' : `: ${evaluated.join(', ')}`}`,
    ...others.map(([rule, needs]) => `${rule.padEnd(width)}  not evaluated, needs ${needs}`),
  ];
}
