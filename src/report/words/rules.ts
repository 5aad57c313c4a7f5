import { type CheckerResult, readable } from '../../core/index.ts';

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

/**
 * A line for each checker that could evaluate less than half of its rules, with the remedy. Such a
 * pass is not called safe. A few idle rules are usual: a run without restarts tests no recovery.
 */
export function describeUnchecked(results: Readonly<Record<string, CheckerResult>>): string[] {
  return Object.entries(results).flatMap(([name, { rules, notEvaluated = {}, nextLevel }]) => {
    if (rules === undefined) return [];
    const ruleCount = Object.keys(rules).length;
    const idleCount = Object.keys(notEvaluated).length;
    if (idleCount <= ruleCount / 2) return [];
    const remedy = nextLevel === undefined ? 'The report says what each needs' : `To check more, ${nextLevel}`;
    return [readable(`${idleCount} of ${ruleCount} rules of ${name}. ${remedy}`)];
  });
}
