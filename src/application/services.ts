/** Turns the description of one service into the fields of a system. */
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import {
  allTogether,
  type Driver,
  type DriverSession,
  defined,
  FaultlineError,
  isJsonObject,
  type LaunchCommand,
  majority,
  messageOf,
  type NodeCommand,
  type NodeLaunch,
  type Probe,
  type ProgramCommand,
  type RunningCluster,
  type ServicePlan,
  type System,
  type Systems,
  type WhoServes,
} from '../core/index.ts';
import { parseDuration } from '../suite/index.ts';
import { type ServiceDefinition, type ServiceLaunch, sameStatus, type Words } from '../system/index.ts';
import { containerOf } from './images.ts';
import { fill, fillJson, namesIn, wordsOf } from './templates.ts';

/** The placeholders for a node itself. Probes have the first five. */
export const nodeNames: readonly string[] = [
  'port',
  'peerPort',
  'statusPort',
  'host',
  'node',
  'data',
  'address',
  'peerAddress',
  'statusAddress',
  'peers',
];
/** Those for each service that it needs: `{db.url}`. */
export const neededNames: readonly string[] = ['url', 'address', 'host', 'port', 'addresses'];

const RETRY_MS = 100;
const whoServesByName: Readonly<Record<string, WhoServes>> = { majority, all: allTogether, any: ({ up }) => (up.length > 0 ? [up] : []) };

/** What a service needs to know of its system. */
export interface Place {
  readonly folder: string;
  readonly shipped: Systems;
}

export function driverOf({ use, speaks = use, driver }: ServiceDefinition, shipped: Systems): Driver | undefined {
  return driver ?? (speaks === undefined ? undefined : shipped.get(speaks)?.clients.driver);
}

/** The URL of a service's node at this address. */
export function urlOf({ use, speaks = use, url }: ServiceDefinition, shipped: Systems, address: string): string {
  return fill(url ?? (speaks === undefined ? undefined : shipped.get(speaks)?.clients.url) ?? 'http://{address}', partsOf(address));
}

export function partsOf(address: string): { readonly address: string; readonly host: string; readonly port: string } {
  const [host = '', port = ''] = address.split(':');
  return { address, host, port };
}

/** Whether its nodes listen for clients. */
export function hasPort({ use, launch, ports, command, env = {}, image, exposed, worker }: ServiceDefinition): boolean {
  if (worker !== undefined) return !worker;
  const isComputed = [command, ...Object.values(env)].some((part) => typeof part === 'function');
  return (use ?? launch ?? ports ?? image ?? exposed) !== undefined || isComputed || namesIn([command, env]).includes('port');
}

/** The values of the placeholders. `needed`: the services that it dials. */
export function valuesOf(
  launch: NodeLaunch,
  layout: ServicePlan,
  needed: readonly (readonly [ServicePlan, (address: string) => string])[],
): ServiceLaunch['values'] {
  const { node, ports, host, dataFolder, addresses, peers, otherPorts } = launch;
  const ofNeeded = needed.flatMap(([{ name, nodes }, urlAt]) => {
    const all = nodes.map((each) => otherPorts?.clientPeers[each] ?? '');
    const [first = ''] = all;
    return Object.entries({ ...partsOf(first), url: urlAt(first), addresses: all.join(',') }).map(([part, value]) => [
      `${name}.${part}`,
      value,
    ]);
  });
  return {
    port: `${ports.client}`,
    peerPort: `${ports.peer}`,
    statusPort: `${ports.status}`,
    host,
    node,
    data: dataFolder,
    address: otherPorts?.clientAddresses[node] ?? '',
    peerAddress: addresses[node] ?? '',
    statusAddress: otherPorts?.statusAddresses[node] ?? '',
    peers: layout.nodes.flatMap((each) => (each === node ? [] : (peers[each] ?? []))).join(','),
    ...Object.fromEntries(ofNeeded),
  };
}

/** The fields of a system that the service gives in a short form, or leaves to its defaults. */
export function fieldsOf(name: string, service: ServiceDefinition, place: Place): Partial<System> {
  const { use, speaks, config, schema, command, env, cwd, replicas = 1, needs, job, clients, ...given } = service;
  const { setUp, ports, ready, status, converged, logPatterns, whoServes, readyTimeout, ...rest } = given;
  const {
    entrypoint,
    healthCheck,
    data,
    mounts,
    worker,
    exposed,
    healthyWithinMs,
    isAwaitedUnhealthy,
    isDiskless,
    isBuilt,
    variables,
    ...others
  } = rest;
  const folder = resolve(place.folder, service.image === undefined ? (cwd ?? '.') : '.');
  const base = use === undefined ? commandFields(service, place) : shippedFields(use, service, place);
  const shortened: Partial<System> = defined({
    ports: typeof ports === 'number' ? { client: ports, peer: ports } : ports,
    ready: probeOf(ready, folder),
    status: probeOf(status ?? (base.readStatus === undefined && speaks === undefined ? ready : undefined), folder),
    converged: typeof converged === 'object' ? sameStatus(...converged) : converged,
    logPatterns: logPatterns && [...(base.logPatterns ?? []), ...logPatterns.map((pattern) => new RegExp(pattern))],
    whoServes: typeof whoServes === 'string' ? whoServesByName[whoServes] : whoServes,
    setUp:
      typeof setUp === 'function' || setUp === undefined
        ? setUp
        : (launch: NodeLaunch, cluster: RunningCluster) =>
            cluster.run(launch.node, commandOf(setUp, { ...service, entrypoint: [] }, launch, place)),
  });
  // The `user` of an image is none of this machine.
  const fields = defined({
    ...base,
    ...defined(others),
    ...shortened,
    ...(service.image !== undefined && { user: undefined, version: undefined }),
  });
  const timeout = readyTimeout ?? base.readyTimeout;
  const readyMs =
    timeout === undefined || (typeof timeout === 'number' && readyTimeout === undefined)
      ? timeout
      : parseDuration(timeout, `${name}: readyTimeout`);
  const driver = driverOf(service, place.shipped);
  const statements = schema === undefined ? undefined : readFileSync(resolve(place.folder, schema), 'utf8').replace(/^\uFEFF/, '');
  const bootstrap = async (cluster: RunningCluster): Promise<void> => {
    await fields.bootstrap?.(cluster);
    if (driver !== undefined) await prepare(service, driver, statements, cluster, place);
  };
  return { ...fields, ...defined({ readyTimeout: readyMs }), ...(driver && { bootstrap }) };
}

/** A shipped system without what only its own workloads and checkers need. One node has nothing to agree on, and nobody to lead. */
function shippedFields(use: string, service: ServiceDefinition, { shipped, folder }: Place): Partial<System> {
  const { replicas = 1, image } = service;
  const [{ nodes, clients, probes, promises, observation }] = shipped.get(use)?.services ?? unknownSystem(use);
  const { simulate, framed, notesDurable, access, ...how } = nodes;
  const { readStatus, logPatterns, epochName } = observation;
  const ofOne = { ...defined({ ready: probes.ready }), status: probes.ready ?? probes.status, converged: () => true };
  return {
    ...how,
    ...(image !== undefined && { launch: (launch: NodeLaunch) => ({ ...how.launch(launch), ...containerOf(service, folder) }) }),
    ...clients,
    ...promises,
    ...defined({ logPatterns }),
    ...(replicas === 1 ? ofOne : { ...probes, ...defined({ readStatus, epochName }) }),
  };
}

function unknownSystem(name: string): never {
  throw new Error(`expected a shipped system, got ${name}`);
}

function commandFields(service: ServiceDefinition, place: Place): Partial<System> {
  const { command, env = {}, replicas = 1, speaks, image } = service;
  const used = namesIn([command, env]);
  const launch = (given: NodeLaunch): LaunchCommand => {
    const { client, peer, status } = given.ports;
    const listens = { client, peer: used.includes('peerPort') ? peer : client, status: used.includes('statusPort') ? status : client };
    return { ...commandOf(command ?? [], service, given, place), ...(service.ports === undefined && { listens }) };
  };
  // The variables are written in the description, so they are no secrets.
  const common = { ...((command ?? image) && { launch }), publicEnv: Object.keys(env), status: () => true, converged: () => true };
  const driver = speaks === undefined ? undefined : driverOf(service, place.shipped);
  if (driver === undefined) return common;
  const status: Probe = ({ host, ports, signal }) =>
    inSession(driver, existingUrl(service, driver, `${host}:${ports.client}`, place), signal, async (session) => ({
      primary: await session.isPrimary(),
      // With a status, the error is the node's answer, and no mistake of this function.
    })).catch((error: unknown) => Promise.reject(Object.assign(new Error(messageOf(error)), { status: 500 })));
  const leads = (body: unknown): boolean => isJsonObject(body) && body['primary'] === true;
  return {
    ...common,
    status,
    converged: (bodies) => [...bodies.values()].some(leads),
    describeApart: () => 'no node is the primary',
    ...(replicas > 1 && { readStatus: (body) => ({ role: leads(body) ? 'primary' : 'replica', leads: leads(body) }) }),
  };
}

function commandOf(
  command: NonNullable<ServiceDefinition['command']>,
  service: ServiceDefinition,
  given: NodeLaunch,
  { folder }: Place,
): NodeCommand {
  const { env = {}, cwd, image, entrypoint } = service;
  const launch = given as ServiceLaunch;
  const variables = Object.entries(env).map(([name, value]) => {
    const filled = fillJson(typeof value === 'function' ? value(launch) : value, launch.values);
    return [name, filled === null ? '' : typeof filled === 'string' ? filled : JSON.stringify(filled)];
  });
  const words = wordsOf(typeof command === 'function' ? command(launch) : command);
  const program =
    image === undefined
      ? programOf(words, launch.values, resolve(folder, cwd ?? '.'))
      : { ...programOf([...wordsOf(entrypoint ?? ['']), ...words], launch.values), ...containerOf(service, folder), ...defined({ cwd }) };
  return { ...program, env: Object.fromEntries(variables) };
}

/** Without `cwd`, the program is in a container. */
export function programOf(command: Words, values: Parameters<typeof fill>[1], cwd?: string): ProgramCommand {
  const [file = '', ...args] = wordsOf(command).map((word) => fill(word, values));
  return cwd === undefined ? { file, args } : { file: file.includes('/') ? resolve(cwd, file) : file, args, cwd };
}

function probeOf(probe: ServiceDefinition['ready'], folder: string): Probe | undefined {
  if (typeof probe === 'string') return { method: 'GET', path: probe, acceptsText: true };
  if (typeof probe !== 'object') return probe;
  const values = { port: '{client}', peerPort: '{peer}', statusPort: '{status}', host: '{host}', node: '{node}' };
  if ('exec' in probe) return { ...programOf(probe.exec, values), inContainer: true };
  return 'command' in probe ? programOf(probe.command, values, folder) : probe;
}

/** The URL of a database that exists before `prepare`. */
function existingUrl(service: ServiceDefinition, { create }: Driver, address: string, { shipped }: Place): string {
  return service.url === undefined && create !== undefined ? fill(create.url, partsOf(address)) : urlOf(service, shipped, address);
}

/** Waits for a primary, and creates the database and its schema there. */
async function prepare(
  service: ServiceDefinition,
  driver: Driver,
  schema: string | undefined,
  cluster: RunningCluster,
  place: Place,
): Promise<void> {
  const { nodes, hosts, signal } = cluster;
  const addresses = nodes.map((node) => `${hosts[node]}:${cluster.ports(node).client}`);
  const isPrimary = (address: string): Promise<boolean> =>
    inSession(driver, existingUrl(service, driver, address, place), signal, (session) => session.isPrimary());
  let at = 0;
  for (; !(await isPrimary(addresses[at % addresses.length] ?? '')); at += 1) await delay(RETRY_MS, undefined, { signal });
  const address = addresses[at % addresses.length] ?? '';
  const { statement } = service.url === undefined ? (driver.create ?? {}) : {};
  if (statement !== undefined)
    await inSession(driver, existingUrl(service, driver, address, place), signal, (session) => session.query([statement]));
  if (schema === undefined) return;
  const commands =
    driver.language === 'sql'
      ? [[schema]]
      : schema
          .split('\n')
          .map(wordsOf)
          .filter(({ length }) => length > 0);
  await inSession(driver, urlOf(service, place.shipped, address), signal, async (session) => {
    for (const words of commands) await session.query(words);
  }).catch((error: unknown) => {
    const failedNode = { node: nodes[at % nodes.length] ?? '', what: `refused ${service.schema}: ${messageOf(error)}`, lastLines: [] };
    throw new FaultlineError('bad-schema', `${failedNode.node} ${failedNode.what}`, { failedNode });
  });
}

async function inSession<Result>(
  driver: Driver,
  url: string,
  signal: AbortSignal,
  act: (session: DriverSession) => Promise<Result>,
): Promise<Result> {
  const session = await driver.open(url);
  signal.addEventListener('abort', session.close);
  try {
    signal.throwIfAborted();
    return await act(session);
  } finally {
    signal.removeEventListener('abort', session.close);
    session.close();
  }
}
