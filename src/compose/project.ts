/** Finds the variables, the name and the active services of a project, and connects the services. */
import { basename, dirname, resolve } from 'node:path';
import { addTo, badInput, didYouMean } from '../core/index.ts';
import { combineProblems } from '../suite/index.ts';
import { type Field, type Reading, readFields } from './field.ts';
import { combine, type Env, variablesIn } from './files.ts';
import { declared } from './mounts.ts';
import { type ComposeService, parseReplicaCount, parseService } from './service.ts';

export interface ComposeProject {
  readonly name: string;
  /** Only the services of active profiles that have at least one replica. */
  readonly services: Readonly<Record<string, ComposeService>>;
  /** The text of all its Compose files. A value that is not in there comes from a variable, and may be a secret. */
  readonly written: string;
}

export interface ComposeOptions {
  /** The default is `process.env`. These variables take precedence over those of `.env`. */
  readonly env?: Env;
  /** The default is COMPOSE_PROFILES. */
  readonly profiles?: readonly string[];
  /** Services to leave out, with the dependencies on them. Their keys are not checked. */
  readonly without?: readonly string[];
}

/** Reads these files as with `-f`; `composeFilesAt` finds the usual ones. Throws bad input with file, line and column. */
export function readCompose(files: string | readonly string[], options: ComposeOptions = {}): ComposeProject {
  const [first = '', ...others] = [files].flat();
  const variables = loadProjectVariables(first, options.env ?? process.env);
  const reading: Reading = { folder: dirname(resolve(first)), variables, outerVariables: variables, problems: [], texts: [] };
  const read = (file: string): Field => readFields(file, reading).checked('file');
  const roots = [read(first), ...others.map(read)] as const;
  const name = parseProjectName(roots.findLast((each) => each.at('name').given !== undefined) ?? roots[0]);
  variables.set('COMPOSE_PROJECT_NAME', name);
  const { without = [] } = options;
  const root = combine(roots, without);
  const all = new Map(root.at('services').entries());
  const unknown = without.find((service) => !all.has(service));
  if (unknown !== undefined)
    root.at('services').fail(`expected the service "${unknown}" that \`without\` names${didYouMean(unknown, [...all.keys()])}`);
  const profiles = options.profiles?.length
    ? options.profiles
    : (variables.get('COMPOSE_PROFILES') ?? '').split(',').map((each) => each.trim());
  const isEnabled = (service: Field): boolean => {
    const own = service.at('profiles').items();
    return own.length === 0 || profiles.includes('*') || own.some((profile) => profiles.includes(profile.text()));
  };
  const disabled = new Set([...all].filter(([key, service]) => !without.includes(key) && !isEnabled(service)).map(([key]) => key));
  const active = new Map(
    [...all].filter(([key, service]) => !without.includes(key) && !disabled.has(key) && parseReplicaCount(service) !== 0),
  );
  if (active.size === 0) root.at('services').fail('expected at least one active service, got none');
  const linkAliases = new Map<string, string[]>();
  const resolved = [...active].map(([key, field]) => {
    if (!/^[\w.-]+$/.test(key)) field.fail('expected a name of letters, digits, dots, dashes and underscores');
    const service = parseService(key, field, root, name);
    const needed = dependenciesOf(field).filter(({ item, target, alias, isRequired }) => {
      if (isRequired) declared(item, root, 'services', target);
      if (isRequired && disabled.has(target)) item.fail(`expected an active service, got "${target}", whose profiles are not active`);
      if (alias !== undefined) addTo(linkAliases, target, alias);
      return active.has(target);
    });
    return [key, { ...service, dependsOn: Object.fromEntries(needed.map(({ target, condition }) => [target, condition])) }] as const;
  });
  const services = new Map(
    resolved.map(([key, service]) => [key, { ...service, aliases: [...new Set([...service.aliases, ...(linkAliases.get(key) ?? [])])] }]),
  );
  refuseCycles(services, root);
  if (reading.problems.length > 0) throw combineProblems(reading.problems);
  return { name, services: Object.fromEntries(services), written: reading.texts.join('\n') };
}

function loadProjectVariables(file: string, env: Env): Map<string, string> {
  const variables = variablesIn(dirname(file), env);
  for (const name of ['COMPOSE_ENV_FILES', 'COMPOSE_DISABLE_ENV_FILE', 'COMPOSE_COMPATIBILITY'])
    if (!/^(?:0|false|)$/i.test(variables.get(name) ?? ''))
      throw badInput('compose-unsupported', `the variable ${name} is not supported; unset it`, { file });
  return variables;
}

function parseProjectName(root: Field): string {
  const forced = root.source.variables.get('COMPOSE_PROJECT_NAME');
  const given = forced || (root.at('name').given?.text() ?? basename(root.source.folder));
  const name = given
    .toLowerCase()
    .replace(/[^a-z\d_-]/g, '')
    .replace(/^[_-]+/, '');
  if (name !== '' && (!forced || name === forced)) return name;
  return root.at('name').fail(`expected a project name of small letters, digits, dashes and underscores, got "${given}"`);
}

type Dependency = { item: Field; target: string; alias?: string; condition: ComposeService['dependsOn'][string]; isRequired: boolean };

/** Links come first, so that a condition in `depends_on` replaces theirs. */
function dependenciesOf(service: Field): Dependency[] {
  const field = service.at('depends_on');
  const short = [...service.at('links').items(), ...(field.isMap ? [] : field.items())].map((item): Dependency => {
    const [, target = '', alias] = item.match(item.path.at(-2) === 'links' ? /^([^:]+)(?::([\w.-]+))?$/ : /^(.+)$/, 'a service');
    return { item, target, ...(alias !== undefined && { alias }), condition: 'started', isRequired: true };
  });
  const long = (field.isMap ? field.entries() : []).map(([target, item]): Dependency => {
    const form = /^service_(?:started|(healthy)|(completed)_successfully)$/;
    const [, healthy, completed] = item
      .checked('dependency')
      .at('condition')
      .match(form, 'service_started, service_healthy or service_completed_successfully');
    return {
      item,
      target,
      condition: healthy ? 'healthy' : completed ? 'completed' : 'started',
      isRequired: item.at('required').given?.flag() !== false,
    };
  });
  return [...short, ...long];
}

function refuseCycles(services: ReadonlyMap<string, ComposeService>, root: Field): void {
  const done = new Set<string>();
  const visit = (name: string, path: readonly string[]): void => {
    if (path.includes(name))
      root
        .at('services')
        .at(name)
        .at('depends_on')
        .fail(`expected no cycle, got ${[...path.slice(path.indexOf(name)), name].join(' -> ')}`);
    if (!done.has(name)) for (const next of Object.keys(services.get(name)?.dependsOn ?? {})) visit(next, [...path, name]);
    done.add(name);
  };
  for (const name of services.keys()) visit(name, []);
}
