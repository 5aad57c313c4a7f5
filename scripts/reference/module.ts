/** docs/reference/module.md */
import { operationErrors } from '../../src/core/index.ts';
import { fields } from '../../src/system/resolve.ts';
import { membersIn, membersOfInterface, readSource } from './comments.ts';
import { code, page, table } from './markdown.ts';

/** The further types that the author of a module writes or is given. */
const parts: readonly (readonly [title: string, path: string, type: string])[] = [
  ['A fault', 'src/core/faults/description.ts', 'ServiceFault'],
  ['The cluster', 'src/core/running-cluster.ts', 'RunningCluster'],
  ['What `control` gets in addition', 'src/core/running-cluster.ts', 'ControlledCluster'],
  ['A workload', 'src/core/workload.ts', 'Workload'],
  ['An operation', 'src/core/workload.ts', 'OperationKind'],
  ['The context of an operation', 'src/core/workload.ts', 'OperationContext'],
  ['A scenario', 'src/core/scenario.ts', 'Scenario'],
  ['The context of a scenario', 'src/core/scenario.ts', 'ScenarioContext'],
  ['Experimental members of that context', 'src/core/scenario.ts', 'FullScenarioContext'],
  ['What a scenario can ask of the clients', 'src/core/scenario.ts', 'ScenarioClients'],
  ['What it can see of them', 'src/core/scenario-clients.ts', 'ClientsView'],
  ['The view of a scenario', 'src/core/scenario-view.ts', 'ScenarioView'],
  ['Options of `sqlDatabase`', 'src/system/sql-database.ts', 'SqlDatabaseOptions'],
];

/** Faultline sets the first two, which are fields of a workload, itself. A fault's `since` has no effect. */
const unlistedFields = ['invariants', 'lookups', 'since'];

/** docs/reference/module.md: each group of fields with the comments of its type. */
export function modulePage(): string {
  const source = readSource('src/core/system-fields.ts');
  const groups = [...source.matchAll(/^\/\*\* (.+) \*\/\nexport interface \w+ \{\n([\s\S]*?)^\}/gm)].flatMap(([, title, body = '']) => {
    const rows = membersIn(body).map(({ name, signature, comment }) => [code(signature), fields.get(name)?.scope ?? '', comment]);
    return [`## ${title}`, table(['field', 'applies to', 'meaning'], rows)];
  });
  return page(
    'Fields of a module',
    'What `defineSystem({ ... })` takes. [Test your own system](../guides/your-system.md) is the guide. Instead of `launch`, a module may give a [`protocol`](../guides/extending.md#protocols-over-env): a class over `Env` that runs as processes and in simulation.',
    'Such a module is one service, and the tables give its defaults and required fields. In an [application](../guides/applications.md#in-a-module), a field applies to the `service` that has it, or to the whole `run`. With `both`, the run and each service have their own value.',
    ...groups,
    '## Error codes',
    'A client returns these with `error(code)`. A definite error promises that the attempt had no effect.',
    table(['code', 'definite', 'meaning'], errorRows()),
    ...parts.flatMap(([title, path, type]) => [`## ${title}`, table(['member', 'meaning'], memberRows(path, type))]),
  );
}

function errorRows(): string[][] {
  return Object.entries(operationErrors).map(([name, { definite, retry, meaning }]) => {
    const ifDefinite = retry ? 'yes, and it is retried' : 'yes';
    return [code(name), definite ? ifDefinite : 'no', meaning];
  });
}

function memberRows(path: string, type: string): string[][] {
  const members = membersOfInterface(path, type).filter(({ name }) => !unlistedFields.includes(name));
  return members.map(({ signature, comment }) => [code(signature), comment]);
}
