import { upstreamReport } from '../../src/cli/commands/list.ts';
import type { ResolvedSystem } from '../../src/core/index.ts';
import { builtInSystems } from '../../src/run/index.ts';
import { code, page } from './markdown.ts';

export function bugsPage(): string {
  return page(
    'Planted bugs',
    'A planted bug makes a correct node break a rule. Most follow a mistake that was reported in a real system. `faultline sim --system SYSTEM --bug NAME` plants one in every node, and searches for it with generated plans; `--bug NAME@n2` plants it in one node.',
    '`npx faultline bugs stale-read` prints what that bug breaks, what it needs to show, and a command to try. Some bugs have a plan of their own: `faultline run --system SYSTEM --bug NAME` runs it, and `--plan NAME` runs it without the bug. `npx faultline bugs run` measures [how fast each bug is found](../guides/simulation.md#how-fast-bugs-are-found).',
    ...[...builtInSystems.values()].filter(({ catalog }) => catalog.variants.length > 0).map(describeBugs),
  );
}

function describeBugs({ name, catalog: { variants } }: ResolvedSystem): string {
  const bugs = variants.flatMap((bug) => [
    `### ${bug.name}`,
    `${bug.description} Seen by ${bug.foundBy.map(code).join(' or ')}.`,
    `**From.** ${bug.source.replace(upstreamReport, '[$1](https://github.com/$1/issues/$2)')}.`,
  ]);
  return [`## In ${code(name)}`, ...bugs].join('\n\n');
}
