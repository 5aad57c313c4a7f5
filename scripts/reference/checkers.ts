import type { About, Checker } from '../../src/core/index.ts';
import { checkers, fileModelNames } from '../../src/registry/index.ts';
import { builtInChecks } from '../../src/run/index.ts';
import { aboutText, code, limitsAndSources, page, table } from './markdown.ts';

export function checkersPage(): string {
  return page(
    'Checkers',
    'A checker examines a recorded run and returns `valid`, `invalid` or `unknown`. A check that [a limit of time or memory](../limits.md#bounds) leaves undecided is `unknown`. `valid` says nothing about a rule that was never evaluated. `npx faultline check results/latest` checks a run again, and `npx faultline list NAME` says more about a checker.',
    'A run uses the checkers of its workload and its system, or those in the suite (`checkers: [...]`) or in `--checkers`.',
    '## By name',
    ...[...checkers.values()].map(describeChecker),
    '## Always checked',
    'These checkers do not depend on the suite or `--checkers`.',
    ...builtInChecks.map(describeChecker),
    '## History files',
    `\`npx faultline check results/latest/history.jsonl --model kv\` checks a history file of any system with one model: ${fileModelNames.map(code).join(', ')}. [History files](../guides/histories.md) describes the formats, the options and the limits.`,
  );
}

function describeChecker({
  name,
  description,
  about,
  rules,
}: Pick<Checker, 'name' | 'description' | 'rules'> & { readonly about?: About }): string {
  const body = rules === undefined ? [aboutText(about, ['Property'])] : [description, describeRules(name, rules)];
  return [`### ${name}`, ...body, aboutText(about, limitsAndSources)].join('\n\n');
}

/** A table, or a link to an earlier checker that has all these rules. */
function describeRules(name: string, rules: NonNullable<Checker['rules']>): string {
  const own = Object.entries(rules);
  const first = [...checkers.values()].find((other) => own.every(([rule, { holds }]) => other.rules?.[rule]?.holds === holds));
  if (first === undefined || first.name === name) {
    const rows = own.map(([rule, { holds }]) => [code(rule), holds]);
    return table(['rule', 'what must hold'], rows);
  }
  const absent = Object.keys(first.rules ?? {}).filter((rule) => !Object.hasOwn(rules, rule));
  const except = absent.length === 0 ? '' : `, except ${absent.map(code).join(', ')}`;
  return `It has the rules of [${code(first.name)}](#${first.name})${except}.`;
}
