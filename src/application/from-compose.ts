/** Turns the services of a Compose file into those of a description. What the description says about a service replaces Compose's value. */

import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { type ComposeService, composeFilesAt, readCompose } from '../compose/index.ts';
import { defined, type Mount, mapValues, orUndefined, type Systems, withNetworks } from '../core/index.ts';
import { reservedNames } from '../suite/index.ts';
import type { ActionDefinition, ApplicationDefinition, CallDefinition, InvariantDefinition, ServiceDefinition } from '../system/index.ts';
import { mountsIn } from './compose-mounts.ts';
import { driverOf } from './database.ts';
import { queriesOf, resolveMounts } from './images.ts';
import type { ApplicationSource } from './source.ts';
import { literally } from './templates.ts';

type Project = Readonly<Record<string, ComposeService>>;

const NAME_CHARS_MAX = 28;

/** The description with all its services, which have the names that `serviceNameOf` gives. */
export function withCompose({ value, refuse }: ApplicationSource, folder: string, shipped: Systems): ApplicationDefinition {
  const { compose, services: given = {}, actions, invariants, ...others } = value as Partial<ApplicationDefinition>;
  if (compose === undefined) return { services: {}, ...(value as Omit<ApplicationDefinition, 'services'>) };
  const { file, overrides, ...options } = typeof compose === 'string' ? { file: compose } : compose;
  const files = overrides === undefined ? composeFilesAt(resolve(folder, file)) : [file, ...overrides].map((each) => resolve(folder, each));
  const { services: read, written } = readCompose(files, options);
  // Which needs are added depends on the order of the services, so that of the file must not count.
  const project = sortedByName(read);
  const nameOf = (name: string): string => (Object.hasOwn(project, name) ? serviceNameOf(name) : name);
  const names = Object.keys(project);
  const twins = names.filter((name) => names.some((other) => other !== name && nameOf(other) === nameOf(name)));
  if (twins.length > 0)
    refuse([{ code: 'bad-value', path: ['compose'], message: `expected services whose names differ more, got ${twins.join(' and ')}` }]);

  const own = new Map(Object.entries(given).map(([name, service]) => [nameOf(name), service]));
  const withActions = Object.values(actions ?? {}).map(({ service }) => nameOf(service));
  const withQueries = queriesOf(invariants).map(({ service }) => nameOf(service));
  const needs = needsOf(project, (name, other) => withActions.includes(nameOf(name)) && withQueries.includes(nameOf(other)));
  const variables = variablesTaken(written, project);
  const services = new Map(own);
  for (const [name, service] of Object.entries(project)) {
    const changes = own.get(nameOf(name)) ?? {};
    // A value from the environment or from .env may be a secret.
    const publicEnv = Object.entries(service.environment).flatMap(([variable, text]) => (written.includes(text) ? variable : []));
    const base = { ...describe(name, project, changes), publicEnv: [...publicEnv, ...Object.keys(changes.env ?? {})], variables };
    const added = defined({
      env: { ...base.env, ...changes.env },
      url: changes.url ?? configuredUrl(service, changes, shipped),
      data: base.data && [...base.data, ...(changes.data ?? [])],
      mounts: base.mounts && [...resolveMounts(base, folder), ...resolveMounts(changes, folder)],
    });
    const needed = { needs: [...(needs.get(name) ?? []), ...(changes.needs ?? [])] };
    services.set(nameOf(name), changes.use === undefined ? { ...base, ...changes, ...added, ...needed } : { ...changes, ...needed });
  }
  const renamed = <Call extends CallDefinition>(call: Call): Call => ({ ...call, service: nameOf(call.service) });
  const withRenamedSteps = ({ steps, ...action }: ActionDefinition): ActionDefinition => ({
    ...renamed(action),
    ...defined({ steps: steps?.map((step) => (step.service === undefined ? step : { ...step, service: nameOf(step.service) })) }),
  });
  const withRenamed = ({ query, always, eventually, ...invariant }: InvariantDefinition): InvariantDefinition => ({
    ...invariant,
    ...mapValues(defined({ query, always, eventually }), renamed),
  });
  return {
    ...(others as Pick<ApplicationDefinition, 'name'>),
    services: mapValues(Object.fromEntries(services), (service) => ({ ...service, needs: [...new Set(service.needs?.map(nameOf))] })),
    ...defined({ actions: actions && mapValues(actions, withRenamedSteps), invariants: invariants && mapValues(invariants, withRenamed) }),
  };
}

function sortedByName(project: Project): Project {
  return Object.fromEntries(Object.entries(project).sort(([a], [b]) => (a < b ? -1 : 1)));
}

/** The variables of this process that the file uses. A plan stores their names, because without them it would test another system. */
function variablesTaken(written: string, project: Project): string[] {
  const interpolated = [...written.replaceAll('$$', '').matchAll(/\$\{?([A-Za-z_]\w*)/g)].map(([, name = '']) => name);
  const passed = Object.values(project).flatMap(({ environment }) =>
    Object.entries(environment).flatMap(([name, text]) => (process.env[name] === text && !written.includes(text) ? name : [])),
  );
  return [...new Set([...interpolated, ...passed])].filter((name) => process.env[name] !== undefined).sort();
}

/** The default URL of a database is wrong if the project gives the server a user, a password or a database. */
function configuredUrl(service: ComposeService, changes: ServiceDefinition, shipped: Systems): string | undefined {
  const driver = driverOf(changes, shipped);
  const url = driver?.urlInImage?.(variablesOfEntrypoint(service, changes), service.command ?? []);
  return url === driver?.urlInImage?.({}, []) ? undefined : url;
}

/** The entrypoints of official images read NAME from the file that NAME_FILE names. */
function variablesOfEntrypoint({ environment, mounts }: ComposeService, { env = {} }: ServiceDefinition): Record<string, string> {
  const variables = { ...environment };
  for (const [name, value] of Object.entries(env)) if (typeof value === 'string' || typeof value === 'number') variables[name] = `${value}`;
  for (const [name, path] of Object.entries(variables)) {
    const mount = mounts.find(({ target }) => name.endsWith('_FILE') && target === path);
    const text = mount && readMountText(mount);
    if (text !== undefined) variables[name.replace(/_FILE$/, '')] ||= text.replace(/\n+$/, '');
  }
  return variables;
}

function readMountText(mount: Mount): string | undefined {
  if (mount.type === 'bind') return orUndefined(() => readFileSync(mount.source, 'utf8'));
  return mount.type === 'text' ? mount.text : undefined;
}

/** Compose allows names that would be mistaken for a node or a role. They remain host names. */
export function serviceNameOf(name: string): string {
  const plain = name
    .replace(/[^A-Za-z0-9]/g, '-')
    .replace(/^(?![A-Za-z])/, 's')
    .slice(0, NAME_CHARS_MAX)
    .replace(/(?:-+\d+)+$/, (numbers) => numbers.replaceAll('-', ''));
  return reservedNames.includes(plain) || /^[nc]\d+$/.test(plain) ? `${plain}-service` : plain;
}

/** The service of this name as a description would give it. `changes`: what the system's file says about it. */
function describe(name: string, project: Project, changes: ServiceDefinition): ServiceDefinition {
  const { image, buildContext, entrypoint, command, environment, healthCheck, tcpPorts, ...service } = project[name] as ComposeService;
  const { workingDir, user, stopSignal, hostname, aliases, address, restart, replicas, restartsMax, stopGraceMs, hasOpenInput } = service;
  const awaited = Object.values(project).flatMap(({ dependsOn }) => dependsOn[name] ?? []);
  const common = defined({
    aliases,
    naming: service.naming,
    hostname,
    address,
    restart,
    replicas,
    ending: defined({ stopGraceMs, hasOpenInput, restartsMax: changes.restart === undefined ? restartsMax : undefined }),
    exposed: tcpPorts,
    stopSignal: stopSignal as ServiceDefinition['stopSignal'],
    env: mapValues(environment, literally),
    job: awaited.includes('completed') || undefined,
  });
  if (buildContext !== undefined && changes.image === undefined && changes.command !== undefined) return { ...common, cwd: buildContext };
  return {
    ...common,
    ...defined({
      user,
      hasInit: service.hasInit,
      cwd: workingDir,
      entrypoint: entrypoint?.map(literally),
      command: command?.length ? command.map(literally) : undefined,
    }),
    ...defined({ healthCheck: healthCheck === false ? false : healthCheck?.command?.map(literally) }),
    ...(healthCheck && defined({ healthyWithinMs: healthCheck.withinMs, healthTimeoutMs: healthCheck.timeoutMs })),
    // The health of a cluster's first member may depend on those that wait only for its start.
    ...(awaited.includes('started') && !awaited.includes('healthy') && { isAwaitedUnhealthy: true }),
    ...(buildContext !== undefined && { isBuilt: true, buildContext }),
    image: buildContext === undefined ? image : `docker-daemon:${/:[^/]*$/.test(image) ? image : `${image}:latest`}`,
    ...mountsIn(project, name),
  };
}

/**
 * Resets and latency affect the links to what a service needs, and `depends_on` often names only a migration. So a service also needs
 * those whose address is in its variables or its command, and those that are queried about its actions, unless that would close a circle.
 */
function needsOf(project: Project, isQueriedFor: (name: string, other: string) => boolean): Map<string, Set<string>> {
  const needs = new Map(Object.entries(project).map(([name, { dependsOn }]) => [name, new Set(Object.keys(dependsOn))]));
  const reaches = (from: string, to: string): boolean => {
    const reached = new Set([from]);
    for (const each of reached) for (const need of needs.get(each) ?? []) reached.add(need);
    return reached.has(to);
  };
  const arePeers = (name: string, other: string): boolean =>
    dials(project[other] as ComposeService, project[name] as ComposeService) || project[name]?.image === project[other]?.image;
  for (const [name, service] of Object.entries(project))
    for (const [other, target] of Object.entries(project))
      if (dials(service, target) && !reaches(other, name) && (!dials(target, service) || reaches(name, other))) needs.get(name)?.add(other);
  for (const name of needs.keys())
    for (const other of needs.keys())
      if (isQueriedFor(name, other) && !reaches(name, other) && !reaches(other, name) && !arePeers(name, other))
        needs.get(name)?.add(other);
  return needs;
}

function dials({ environment, command = [], entrypoint = [] }: ComposeService, { aliases, naming }: ComposeService): boolean {
  const names = withNetworks([...aliases, ...naming.containers], naming);
  const host = `(?:${names.map((name) => name.replaceAll('.', '\\.')).join('|')})`;
  const address = new RegExp(`(?<![\\w.-])${host}:\\d|(?:@|//)${host}(?:[/?]|$)|^\\S*(?:HOST|ADDR|SERVER)\\w*=${host}$`, 'i');
  return [...Object.entries(environment).map((pair) => pair.join('=')), ...entrypoint, ...command].some((text) => address.test(text));
}
