import { basename } from 'node:path';
import { defaultSuite } from '../../src/cli/options/default-suite.ts';
import { knownNames } from '../../src/cli/options/subject.ts';
import { defaultWorkloadOf, type ResolvedSystem } from '../../src/core/index.ts';
import { builtInSystems } from '../../src/run/index.ts';
import { parseSuite } from '../../src/suite/index.ts';
import { type Member, membersIn, readSource } from './comments.ts';
import { code, page, table } from './markdown.ts';

const sqlSettings = 'src/system/sql-database.ts';

/** The systems on the page, each with the files that declare its settings. */
const settingsFiles: Readonly<Record<string, readonly string[]>> = {
  etcd: ['nodes/adapters/etcd/system.ts'],
  redis: ['nodes/adapters/redis/system.ts'],
  nats: ['nodes/adapters/nats/config.ts'],
  ovsdb: ['nodes/adapters/ovsdb/system.ts'],
  pysyncobj: ['nodes/adapters/pysyncobj/system.ts'],
  postgres: ['nodes/adapters/postgres/server.ts', sqlSettings],
  mariadb: ['nodes/adapters/mariadb/system.ts', sqlSettings],
  galera: ['nodes/adapters/galera/server.ts', 'nodes/adapters/mariadb/system.ts', sqlSettings],
  mongodb: ['nodes/adapters/mongodb/server.ts'],
  zookeeper: ['nodes/adapters/zookeeper/settings.ts'],
};

/** What an attached cluster of a system must offer, beyond its addresses. */
const attachNeeds: Readonly<Record<string, string>> = {
  nats: '`statusPort` must be the monitoring port. Roles and `member-replacement` need servers that have the names of the nodes.',
  ovsdb: 'The database `Store` must have the schema of the adapter, and `statusPort` must lead to the control socket.',
  mongodb:
    'Clients then connect directly to each address of the file, without a login or TLS, and do not discover other members. So the file must name every member that can become the primary.',
  zookeeper:
    'The servers must allow the commands `ruok` and `srvr`, and need no login or TLS. `member-removal` also needs the command `conf`, `reconfigEnabled`, and the superuser `super:faultline`.',
};

export function systemsPage(): string {
  return page(
    'Third-party systems',
    'Once its program is installed, each of these runs with `--system NAME`; [Databases](../guides/databases.md) is the guide. A run leaves out the default faults that are impossible on the machine, or that the system does not promise to survive.',
    ...[...builtInSystems.values()].filter(({ name }) => name in settingsFiles).map(describeSystem),
  );
}

function describeSystem(system: ResolvedSystem): string {
  const { faults = {}, plans } = system.catalog;
  const faultRows = Object.entries(faults).map(([name, { description }]) => [code(name), description]);
  const planRows = Object.entries(plans).map(([name, { description }]) => [code(name), description]);
  return [
    `## ${system.name}`,
    system.description,
    defaultsOf(system).join('\n'),
    table(['setting', 'default', 'meaning'], settingRows(system)),
    ...(faultRows.length === 0 ? [] : [table(['fault of its own', 'what it does'], faultRows)]),
    ...(planRows.length === 0 ? [] : [table(['`--plan`', 'what happens'], planRows)]),
  ].join('\n\n');
}

/** The items of a list. */
function defaultsOf(system: ResolvedSystem): string[] {
  const { workloads = [], otherWorkloads = [], defaultFaults, sharedData } = system.catalog;
  const suiteFile = `workloads/suites/${basename(defaultSuite({ name: system.name }, builtInSystems))}`;
  const [entry] = parseSuite(readSource(suiteFile), suiteFile, knownNames()).entries;
  if (entry?.nemesis.kind !== 'random') throw new Error(`${suiteFile} has no random faults`);

  const workload = defaultWorkloadOf(system) ?? entry.workload.name;
  const others = [...workloads.map(({ name }) => name), ...otherWorkloads].filter((name) => name !== workload);
  return [
    `- Default suite: [${code(basename(suiteFile))}](../../${suiteFile}).`,
    `- Workloads: ${code(workload)} by default; others include ${others.map(code).join(', ')}.`,
    `- Default faults: ${(defaultFaults ?? entry.nemesis.randomFaults).map(code).join(', ')}.`,
    ...(system.services[0].nodes.ports === undefined ? [] : ['- Faultline starts its nodes only in the world `namespaces`.']),
    ...(sharedData === undefined ? [] : [`- ${describeAttaching(system.name, sharedData)}`]),
  ];
}

function describeAttaching(name: string, sharedData: string): string {
  const reset = `With \`--attach\` it needs a \`reset\`, because it changes ${sharedData}.`;
  return name in attachNeeds ? `${reset} ${attachNeeds[name]}` : reset;
}

/** Throws if a setting has no comment. */
function settingRows({ name: system, config }: ResolvedSystem): string[][] {
  const described = (settingsFiles[system] ?? []).flatMap(settingsIn);
  return Object.entries(config).map(([setting, value]) => {
    const member = described.find(({ name }) => name === setting);
    if (member === undefined) throw new Error(`the setting ${setting} of ${system} has no comment`);
    return [code(setting), code(String(value)), member.comment];
  });
}

/** Settings are declared in an interface like `EtcdConfig`, or in the object `defaultConfig`. */
function settingsIn(path: string): Member[] {
  const declarations = readSource(path).matchAll(/(?:interface \w*(?:Config|Settings)\b.*|const defaultConfig = )\{\n([\s\S]*?)^\}/gm);
  return [...declarations].flatMap(([, body = '']) => membersIn(body));
}
