/** Finds the mistakes that the form of a description does not show: names that refer to nothing, and fields that contradict each other. */

import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { didYouMean, orUndefined, type Systems } from '../core/index.ts';
import { type Path, reservedNames, show, warnOnce } from '../suite/index.ts';
import type { ApplicationDefinition, ServiceDefinition, Words } from '../system/index.ts';
import { hasPort, neededPlaceholders, nodePlaceholders, probePlaceholders } from './addresses.ts';
import { CallCheck } from './check-calls.ts';
import { driverOf } from './database.ts';
import type { ApplicationProblem } from './source.ts';
import { settingsLike } from './spellings.ts';
import { namesIn, shellSyntaxIn, splitCommandWords } from './templates.ts';

export const SERVICES_MAX = 20;
const serviceName = /^[A-Za-z][A-Za-z0-9-]{0,27}$/;
const onlyForCommands = [
  'command',
  'launch',
  'env',
  'files',
  'cwd',
  'setUp',
  'job',
  'speaks',
  'ports',
  'entrypoint',
  'healthCheck',
  'worker',
] as const;
const onlyForImages = ['entrypoint', 'healthCheck', 'data', 'mounts'] as const;

export class Check {
  readonly problems: ApplicationProblem[] = [];
  readonly #definition: ApplicationDefinition;
  readonly #folder: string;
  readonly #shipped: Systems;

  constructor(definition: ApplicationDefinition, folder: string, shipped: Systems) {
    this.#definition = definition;
    this.#folder = folder;
    this.#shipped = shipped;
    const { services, actions = {} } = definition;
    const count = Object.keys(services).length;
    this.#expect(count > 0 && count <= SERVICES_MAX, ['services'], `1 to ${SERVICES_MAX} services, got ${count}`);
    if (this.problems.length === 0) for (const [name, service] of Object.entries(services)) this.#service(name, service);
    if (this.problems.length > 0) return;
    new CallCheck(definition, shipped, {
      expect: this.#expect.bind(this),
      oneOf: this.#oneOf.bind(this),
      placeholders: this.#placeholders.bind(this),
      command: this.#command.bind(this),
    }).all();
    const withClients = Object.values(services).filter(({ clients, client }) => clients ?? client !== undefined);
    if (Object.keys(actions).length === 0)
      this.#expect(
        withClients.length === 1 && definition.invariants === undefined,
        [],
        '`actions`, or no `invariants` and one service with `clients: true`',
      );
  }

  #service(name: string, service: ServiceDefinition): void {
    const { services } = this.#definition;
    const { use, speaks, command, launch, needs = [], schema, cwd, image } = service;
    const at = (...more: Path): Path => ['services', name, ...more];
    const isFree = serviceName.test(name) && !reservedNames.includes(name) && !/^[nc]\d+$|-\d+$/.test(name);
    this.#expect(isFree, at(), `a name like api (letters, digits, dashes) that is no role, node or client, got "${name}"`, 'key');
    this.#expect(
      [use, command, launch, image].some((given) => given !== undefined),
      at(),
      '`use`, `command` or `image`, got none of them',
    );
    for (const field of image === undefined ? onlyForImages : [])
      this.#expect(service[field] === undefined, at(field), `\`${field}\` only beside \`image\``, 'key');
    for (const field of use === undefined ? [] : onlyForCommands)
      this.#expect(service[field] === undefined, at(field), `either \`use\` or \`${field}\`, got both`, 'key');
    for (const [i, need] of needs.entries()) this.#oneOf(need, Object.keys(services), at('needs', i));
    this.#expect(!needsItself(services, name), at('needs'), `services that do not need ${name} in turn`);
    const count = this.problems.length;
    for (const field of ['use', 'speaks'] as const)
      if (service[field] !== undefined) this.#oneOf(service[field], [...this.#shipped.keys()], at(field));
    if (this.problems.length > count) return;
    this.#nodes(name, service, at);
    if (use !== undefined) this.#use(use, service, at);
    const hasDriver = driverOf(service, this.#shipped) !== undefined;
    this.#expect(speaks === undefined || hasDriver, at('speaks'), `a database with a driver, got "${speaks}"`);
    this.#expect(schema === undefined || hasDriver, at('schema'), 'a schema only for a database: with `use` or `speaks`');
    for (const [field, path] of Object.entries({ schema, cwd: image === undefined ? cwd : undefined }))
      this.#expect(path === undefined || existsSync(resolve(this.#folder, path)), at(field), `a path that exists, got "${path}"`);
    this.#expect(service.job !== true || (service.replicas ?? 1) === 1, at('replicas'), 'no replicas for a job');
    this.#expect(
      service.clients !== true || use !== undefined || service.client !== undefined,
      at('clients'),
      '`clients` only beside `use` or `client`',
    );
    this.#expect(
      typeof service.ready !== 'string' || hasPort(service),
      at('ready'),
      'a service with a port: give {port} to it in `command` or `env`',
    );
    this.#logPatterns(service.logPatterns, at('logPatterns'));
    this.#commandsOf(service, at);
  }

  /** Checks the command lines of a service, and the placeholders in all its texts. */
  #commandsOf(service: ServiceDefinition, at: (...more: Path) => Path): void {
    const dialled = (service.needs ?? []).filter((need) => this.#definition.services[need]?.job !== true);
    const ofNeeded = dialled.flatMap((need) => neededPlaceholders.map((each) => `${need}.${each}`));
    const known = [...nodePlaceholders, ...Object.keys(service.files ?? {}).map((name) => `files.${name}`), ...ofNeeded];
    this.#expect(service.files === undefined || service.launch === undefined, at('files'), 'either `launch` or `files`, got both', 'key');
    for (const [name, text] of Object.entries(service.files ?? {})) {
      this.#expect(/^[\w.-]*\w$/.test(name), at('files', name), `a name like nginx.conf, without a folder, got "${name}"`, 'key');
      this.#placeholders(text, known, at('files', name));
    }
    for (const field of ['command', 'setUp'] as const) this.#command(service[field], known, at(field));
    if (service.entrypoint?.length !== 0) this.#command(service.entrypoint, known, at('entrypoint'));
    this.#command(service.healthCheck || undefined, probePlaceholders, at('healthCheck'));
    for (const [variable, value] of Object.entries(service.env ?? {})) this.#placeholders(value, known, at('env', variable));
    for (const field of ['ready', 'status'] as const) this.#probe(service[field], service, at(field));
    this.#placeholders(service.url, ['address', 'host', 'port'], at('url'));
  }

  #use(use: string, { config = {} }: ServiceDefinition, at: (...more: Path) => Path): void {
    const defaults = this.#shipped.get(use)?.config ?? {};
    for (const [setting, value] of Object.entries(settingsLike(defaults, config))) {
      const type = this.#oneOf(setting, Object.keys(defaults), at('config', setting), 'key') && typeof defaults[setting];
      if (type === 'boolean' || type === 'number')
        this.#expect(
          typeof value === type,
          at('config', setting),
          `${type === 'number' ? 'a number' : 'true or false'}, got ${show(value)}`,
        );
    }
  }

  /** What the service says about its nodes, or else the shipped system that it uses. */
  #nodes(name: string, service: ServiceDefinition, at: (...more: Path) => Path): void {
    const { use, replicas = 1 } = service;
    const { stdio, maxNodes = replicas } = { ...this.#shipped.get(use ?? '')?.services[0].nodes, ...service };
    this.#expect(stdio === undefined, at(use === undefined ? 'stdio' : 'use'), `a system that has sockets, got "${use ?? name}"`);
    this.#expect(replicas <= maxNodes, at('replicas'), `at most ${maxNodes} for ${use ?? name}, got ${replicas}`);
  }

  #logPatterns(patterns: ServiceDefinition['logPatterns'], at: Path): void {
    for (const [i, pattern] of (Array.isArray(patterns) ? patterns : []).entries()) {
      this.#expect(
        orUndefined(() => new RegExp(pattern).test('')) === false,
        [...at, i],
        'a regular expression that matches no empty line',
      );
      if (typeof pattern === 'string' && /^\/.+\/$/.test(pattern))
        warnOnce(`logPatterns: the slashes of '${pattern}' must be in the line too`);
    }
  }

  #probe(probe: ServiceDefinition['ready'], { image }: ServiceDefinition, at: Path): void {
    if (typeof probe !== 'object' || probe === null) return;
    if ('command' in probe) this.#command(probe.command, probePlaceholders, [...at, 'command']);
    if (!('exec' in probe)) return;
    this.#command(probe.exec, probePlaceholders, [...at, 'exec']);
    this.#expect(image !== undefined, [...at, 'exec'], '`exec` only for a service with an `image`', 'key');
  }

  #command(command: unknown, known: readonly string[], at: Path): void {
    if (command === undefined || typeof command === 'function') return;
    const syntax = shellSyntaxIn(command as Words);
    this.#expect(syntax === undefined, at, `a command that needs no shell, got ${syntax} in it; use \`env\`, or [sh, -c, '...']`);
    this.#expect((splitCommandWords(command as Words)[0] ?? '') !== '', at, 'a program, got nothing');
    this.#placeholders(command, known, at);
  }

  #placeholders(value: unknown, known: readonly string[], at: Path): void {
    for (const name of namesIn(value).filter((each) => !known.includes(each))) {
      const [service = ''] = name.split('.');
      const isUnneeded = name.includes('.') && Object.hasOwn(this.#definition.services, service) && !known.includes(`${service}.url`);
      const hint = isUnneeded ? `; add ${service} to \`needs\`` : didYouMean(name, known) || `; {{${name}}} is the text itself`;
      const expected = known.length === 0 ? 'no placeholder' : `one of the placeholders ${known.join(', ')}`;
      this.problems.push({ code: 'bad-value', path: at, message: `expected ${expected}, got {${name}}${hint}`, text: `{${name}}` });
    }
  }

  #oneOf(name: string, known: readonly string[], at: Path, part?: 'key'): boolean {
    return this.#expect(known.includes(name), at, `one of ${known.join(', ')}, got "${name}"${didYouMean(name, known)}`, part);
  }

  #expect(holds: boolean, path: Path, expected: string, at?: 'key'): boolean {
    if (!holds) this.problems.push({ code: 'bad-value', path, message: `expected ${expected}`, ...(at && { at }) });
    return holds;
  }
}

function needsItself(services: ApplicationDefinition['services'], name: string): boolean {
  const reached = new Set(services[name]?.needs);
  for (const each of reached) for (const need of Object.hasOwn(services, each) ? (services[each]?.needs ?? []) : []) reached.add(need);
  return reached.has(name);
}
