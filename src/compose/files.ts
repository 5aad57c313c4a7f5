/** Finds the files of a project as `docker compose up` does, and makes one tree of them, with what they include and extend. */
import { existsSync, statSync } from 'node:fs';
import { delimiter, dirname, join, resolve } from 'node:path';
import { badInput, didYouMean, orUndefined } from '../core/index.ts';
import { type Field, type Reading, readFields } from './field.ts';
import { mapOf, mergeFiles, mergeServices } from './merge.ts';
import { readEnvFile, type Variables } from './variables.ts';

export type Env = Readonly<Record<string, string | undefined>>;

/** In the order in which Compose looks for them. */
const usualNames = ['compose.yaml', 'compose.yml', 'docker-compose.yml', 'docker-compose.yaml'];
const overrideNames = ['compose.override.yml', 'compose.override.yaml', 'docker-compose.override.yml', 'docker-compose.override.yaml'];
const resourceKeys = ['services', 'networks', 'volumes', 'secrets', 'configs'];

/**
 * The files that `docker compose up` reads in this folder, or in that of this file: those of COMPOSE_FILE, or else the usual file and its
 * override file. A file that is not among them stands alone, as with `-f`.
 */
export function composeFilesAt(path: string, env: Env = process.env): string[] {
  const isFolder = orUndefined(() => statSync(path).isDirectory()) === true;
  const folder = resolve(isFolder ? path : dirname(path));
  const variables = variablesIn(folder, env);
  const listed = variables.get('COMPOSE_FILE')?.split(variables.get('COMPOSE_PATH_SEPARATOR') || delimiter) ?? [];
  const firstOf = (names: readonly string[]): string[] => names.filter((name) => existsSync(join(folder, name))).slice(0, 1);
  const usual = firstOf(usualNames).flatMap((name) => [name, ...firstOf(overrideNames)]);
  const files = (listed.some((name) => name !== '') ? listed : usual).map((name) => resolve(folder, name));
  if (!isFolder) return files[0] === resolve(path) ? files : [path];
  if (files.length === 0) throw badInput('no-compose-file', `expected one of ${usualNames.join(', ')} in ${path}`);
  return files;
}

/** The variables of the environment, and those of the folder's `.env` that it lacks. */
export function variablesIn(folder: string, env: Env): Map<string, string> {
  const outer = Object.entries({ ...env, PWD: env['PWD'] ?? process.cwd() });
  return withEnvFiles(new Map(outer.filter((pair): pair is [string, string] => pair[1] !== undefined)), dotEnvIn(folder));
}

function dotEnvIn(folder: string): string[] {
  const file = join(folder, '.env');
  return orUndefined(() => !statSync(file).isDirectory()) ? [file] : [];
}

function withEnvFiles(outer: Variables, files: readonly string[]): Map<string, string> {
  const inner = new Map<string, string>();
  for (const file of files) readEnvFile(file, inner, (name) => outer.get(name));
  return new Map([...inner, ...outer]);
}

/** `roots`: the files of one project, in their order. The services in `without` keep their `extends`, which may be unreadable. */
export function combine(roots: readonly Field[], without: readonly string[], including: readonly string[] = []): Field {
  const parts = roots.flatMap((root) => {
    const chain = [...including, resolve(root.source.file)];
    const included = root.at('include').items();
    return [...included.map((item) => resourcesOf(readIncluded(item, without, chain))), withExtended(root, without)];
  });
  return parts.reduce(mergeFiles);
}

/** An included project has a folder and a `.env` of its own. */
function readIncluded(item: Field, without: readonly string[], chain: readonly string[]): Field {
  const pathsOf = (field: Field): string[] => field.oneOrMore().map((each) => existingFile(each));
  const files = pathsOf(item.isMap ? item.checked('include').at('path') : item);
  const [first = item.fail('expected the path of a file')] = files;
  if (chain.includes(first)) item.fail(`expected no cycle, got ${[...chain, first].join(' -> ')}`);
  const option = (key: string): Field | undefined => (item.isMap ? item.at(key).given : undefined);
  const folder = option('project_directory')?.hostPath() ?? dirname(first);
  const envFile = option('env_file');
  const variables = withEnvFiles(item.source.variables, envFile === undefined ? dotEnvIn(folder) : pathsOf(envFile));
  const reading: Reading = { ...item.source, folder, variables };
  return combine(
    files.map((file) => readFields(file, reading).checked('file')),
    without,
    chain,
  );
}

function resourcesOf(root: Field): Field {
  return mapOf(
    root,
    root.entries().filter(([key]) => resourceKeys.includes(key)),
  );
}

function withExtended(root: Field, without: readonly string[]): Field {
  const services = root.at('services');
  const extended = services
    .entries()
    .map(([name, service]) => [name, without.includes(name) ? service : extend(service, root, [])] as const);
  return mapOf(root, [...root.entries(), ...(services.given === undefined ? [] : [['services', mapOf(services, extended)] as const])]);
}

/** The paths of a service from another file are relative to that file. `chain`: the services that extend this one. */
function extend(service: Field, root: Field, chain: readonly string[]): Field {
  const field = service.at('extends').given;
  if (field === undefined) return service;
  const own = `${service.path.at(-1)} in ${resolve(root.source.file)}`;
  if (chain.includes(own)) field.fail(`expected no cycle, got ${[...chain, own].join(' -> ')}`);
  const name = (field.isMap ? field.checked('extends').at('service') : field).text();
  const given = field.isMap ? field.at('file').given : undefined;
  const file = given && existingFile(given);
  const other = file === undefined ? root : readFields(file, { ...root.source, folder: dirname(file) });
  const services = new Map(other.at('services').entries());
  const base =
    services.get(name) ?? field.fail(`expected a service of ${other.source.file}, got "${name}"${didYouMean(name, [...services.keys()])}`);
  return mergeServices(extend(base, other, [...chain, own]), service);
}

function existingFile(field: Field): string {
  if (/^(?:\w+:\/\/|git@)/.test(field.text())) field.expected('a file on this machine');
  const file = field.hostPath();
  return existsSync(file) ? file : field.fail(`expected the file ${file}, which does not exist`);
}
