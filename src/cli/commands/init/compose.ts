/** The system file that `faultline init --compose` writes around a Compose file. */
import { relative } from 'node:path';
import { serviceNameOf } from '../../../application/index.ts';
import { type ComposeService, composeFilesAt, readCompose } from '../../../compose/index.ts';
import { builtInSystems } from '../../../run/index.ts';

/** `path`: a Compose file, or its folder. `folder`: where the text will be. Its action and its invariant are examples, which go to the likeliest services. */
export function systemAround(path: string, folder: string, name: string, schema: string): string {
  const files = composeFilesAt(path);
  const project = readCompose(files);
  const services = Object.entries(project.services);
  // The first file stands for all, unless COMPOSE_FILE has named one in another folder.
  const [first = path] = files;
  const file = composeFilesAt(first).length === files.length ? first : path;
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
    ...databases.flatMap((database) => formatDatabaseLines(database, project.written)),
    ...services.flatMap(([each, { buildContext, image }]) =>
      buildContext === undefined
        ? []
        : `  # ${serviceNameOf(each)} runs ${image}, which \`docker compose build\` makes. Without Docker, give it an \`image\` or a \`command\` here.`,
    ),
    '  # A service that runs once, and whose completion no other awaits, needs `job: true`.',
    '# Replace this action and this invariant by your own: docs/guides/applications.md explains them.',
    'actions:',
    `  create: { service: ${serviceNameOf(api)}, request: 'POST /items/{id}' }`,
    'invariants:',
    '  each item is stored once:',
    '    once: create',
    `    query: { service: ${sql === undefined ? `${serviceNameOf(api)}, request: GET /items` : `${serviceNameOf(sql.service)}, sql: select id from items`} }`,
  ];
  return `${lines.join('\n')}\n`;
}

interface Database {
  readonly speaks: string;
  readonly url: string;
  readonly language: string;
}

/** A password that is not written in the Compose files may be a secret, so it stays out of this one too. */
function formatDatabaseLines({ service, speaks, url }: Database & { readonly service: string }, written: string): string[] {
  const password = decodeURIComponent(/:([^/:]*)@/.exec(url)?.[1] ?? '');
  if (written.includes(password)) return [`  ${serviceNameOf(service)}: { speaks: ${speaks}, url: '${url.replaceAll("'", '%27')}' }`];
  return [
    `  # Each run takes the user, password and database of ${service} from its variables.`,
    `  ${serviceNameOf(service)}: { speaks: ${speaks} }`,
  ];
}

/** The shipped database after which the image is named, if there is one. */
function databaseOf({ image, buildContext, environment, command = [] }: ComposeService): Database[] {
  const speaks = /([^/:@]+)(?::[^/@]*)?(?:@.*)?$/.exec(image)?.[1] ?? '';
  const { driver, url } = builtInSystems.get(speaks)?.services[0].clients ?? {};
  if (buildContext !== undefined || driver === undefined || url === undefined) return [];
  return [{ speaks, url: driver.urlInImage?.(environment, command) ?? url, language: driver.language }];
}
