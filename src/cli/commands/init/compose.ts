/** The system file that `faultline init --compose` writes around a Compose file. */
import { existsSync } from 'node:fs';
import { join, relative } from 'node:path';
import { serviceNameOf } from '../../../application/index.ts';
import { type ComposeService, readCompose } from '../../../compose/index.ts';
import { badInput } from '../../../core/index.ts';
import { builtInSystems } from '../../../run/index.ts';

/** In the order in which Compose looks for them. */
const usualNames = ['compose.yaml', 'compose.yml', 'docker-compose.yml', 'docker-compose.yaml'];

export function composeFileIn(folder: string): string {
  const file = usualNames.map((name) => join(folder, name)).find((path) => existsSync(path));
  if (file === undefined) throw badInput('no-compose-file', `--compose: expected a file, or one of ${usualNames.join(', ')} in ${folder}`);
  return file;
}

/** `folder`: where the text will be. Its action and its invariant are examples, which go to the likeliest services. */
export function systemAround(file: string, folder: string, name: string, schema: string): string {
  const services = Object.entries(readCompose(file).services);
  const isJob = (job: string): boolean => services.some(([, { dependsOn }]) => dependsOn[job] === 'completed');
  const lasting = services.filter(([each]) => !isJob(each));
  const databases = lasting.flatMap(([each, service]) => databaseOf(service).map((database) => ({ ...database, service: each })));
  const others = lasting.filter(([each]) => !databases.some(({ service }) => service === each));
  const rankOf = ([, { buildContext, tcpPorts }]: [string, ComposeService]): number =>
    2 * Number(buildContext !== undefined) + Number(tcpPorts.length > 0);
  const [api = 'api'] = others.toSorted((a, b) => rankOf(b) - rankOf(a))[0] ?? lasting[0] ?? [];
  const sql = databases.find(({ language }) => language === 'sql');
  const lines = [
    `# yaml-language-server: $schema=${schema}`,
    `name: ${name}`,
    `compose: ${JSON.stringify(relative(folder, file))}`,
    databases.length === 0 ? '# services:' : 'services:',
    ...databases.flatMap(({ service, speaks, url }) => [
      `  # Put the user, password and database of ${service} into its URL.`,
      `  ${serviceNameOf(service)}: { speaks: ${speaks}, url: '${url}' }`,
    ]),
    ...services.flatMap(([each, { buildContext, image }]) =>
      buildContext === undefined
        ? []
        : `  # ${serviceNameOf(each)} runs ${image}, which \`docker compose build\` makes. Without Docker, give it an \`image\` or a \`command\` here.`,
    ),
    '  # A service that runs once, and whose completion no other awaits, needs `job: true`.',
    '# Replace this action and this invariant by your own: docs/applications.md explains them.',
    'actions:',
    `  create: { service: ${serviceNameOf(api)}, request: 'POST /items/{id}' }`,
    'invariants:',
    '  each item is stored once:',
    '    once: create',
    `    query: { service: ${sql === undefined ? `${serviceNameOf(api)}, request: GET /items` : `${serviceNameOf(sql.service)}, sql: select id from items`} }`,
  ];
  return `${lines.join('\n')}\n`;
}

/** The shipped database after which the image is named, if there is one. */
function databaseOf({ image, buildContext }: ComposeService): { speaks: string; url: string; language: string }[] {
  const speaks = /([^/:@]+)(?::[^/@]*)?(?:@.*)?$/.exec(image)?.[1] ?? '';
  const { driver, url } = builtInSystems.get(speaks)?.services[0].clients ?? {};
  return buildContext !== undefined || driver === undefined || url === undefined ? [] : [{ speaks, url, language: driver.language }];
}
