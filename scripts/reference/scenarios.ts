import { scenarioGroups } from '../../src/nemesis/index.ts';
import { code, page, table } from './markdown.ts';

export function scenariosPage(): string {
  const sections = scenarioGroups.flatMap(({ title, introduction, scenarios }) => {
    const hasSituations = scenarios.some(({ situation }) => situation !== undefined);
    const rows = scenarios.map(({ name, description, situation = '' }) => [code(name), description, ...(hasSituations ? [situation] : [])]);
    return [`## ${title}`, introduction, table(['scenario', 'what it does', ...(hasSituations ? ['its situation'] : [])], rows)];
  });
  return page(
    'Scenarios',
    'A scenario is a test case: a sequence of [faults](faults.md) that waits for what the system does. A default run has them in turn, and [`--scenario`](../guides/suites.md#scenarios) gives each a run of its own. `npx faultline list scenarios` prints them, and a module can [add its own](../guides/extending.md#scenarios). [`faultline maelstrom test`](../guides/maelstrom.md) has one more schedule, which follows the nemesis of Maelstrom.',
    ...sections,
  );
}
