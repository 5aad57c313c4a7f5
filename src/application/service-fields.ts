/** Turns the description of one service, with its short forms and defaults, into the fields of src/system/fields.ts. */
import { resolve } from 'node:path';
import {
  allTogether,
  defined,
  type LaunchCommand,
  majority,
  type NodeCommand,
  type NodeLaunch,
  type Probe,
  type RunningCluster,
  type System,
  type WhoServes,
} from '../core/index.ts';
import { parseDuration } from '../suite/index.ts';
import { type ServiceDefinition, type ServiceLaunch, sameStatus } from '../system/index.ts';
import type { Place } from './addresses.ts';
import { Database, driverOf } from './database.ts';
import { withFilled } from './files.ts';
import { containerOf } from './images.ts';
import { isOnlyOfServices } from './schema.ts';
import { fillCommand, fillJson, namesIn, splitCommandWords } from './templates.ts';

const whoServesByName: Readonly<Record<string, WhoServes>> = { majority, all: allTogether, any: ({ up }) => (up.length > 0 ? [up] : []) };

/** Unknown keys stay in the result, so that the check of the fields refuses them. */
export function buildSystemFields(name: string, service: ServiceDefinition, place: Place): Partial<System> {
  const driver = driverOf(service, place.shipped);
  const database = driver && new Database(service, driver, place);
  const defaults = service.use === undefined ? commandFields(service, database, place) : shippedFields(service.use, service, place);
  const given = Object.entries(service).filter(([key, value]) => value !== undefined && !isOnlyOfServices(key));
  const fields: Partial<System> = defined({
    ...defaults,
    ...Object.fromEntries(given),
    ...expandedFields(name, service, defaults, place),
    // The `user` of an image is no user of this machine, and its program is not the one that `version` would ask.
    ...(service.image !== undefined && { user: undefined, version: undefined }),
    // Only programs can dial other services, so a `protocol` is simulated as the program that `launch` starts.
    simulate: undefined,
  });
  if (database === undefined) return fields;
  return {
    ...fields,
    async bootstrap(cluster) {
      await fields.bootstrap?.(cluster);
      await database.prepare(cluster);
    },
  };
}

/** The fields that a service may give in a short form, in their full one. */
function expandedFields(name: string, service: ServiceDefinition, defaults: Partial<System>, place: Place): Partial<System> {
  const { setUp, ports, ready, status, converged, logPatterns, whoServes, readyTimeout, speaks, image, cwd = '.' } = service;
  const folder = image === undefined ? resolve(place.folder, cwd) : place.folder;
  const hasOwnStatus = defaults.readStatus !== undefined || speaks !== undefined;
  return defined({
    ports: typeof ports === 'number' ? { client: ports, peer: ports } : ports,
    ready: buildProbe(ready, folder),
    status: buildProbe(status ?? (hasOwnStatus ? undefined : ready), folder),
    converged: typeof converged === 'object' ? sameStatus(...converged) : converged,
    logPatterns: logPatterns && [...(defaults.logPatterns ?? []), ...logPatterns.map((pattern) => new RegExp(pattern))],
    whoServes: typeof whoServes === 'string' ? whoServesByName[whoServes] : whoServes,
    readyTimeout: readyTimeout === undefined ? undefined : parseDuration(readyTimeout, `${name}: readyTimeout`),
    setUp:
      typeof setUp === 'function' || setUp === undefined
        ? setUp
        : (launch: NodeLaunch, cluster: RunningCluster) =>
            cluster.run(launch.node, buildNodeCommand(setUp, { ...service, entrypoint: [] }, launch, place)),
  });
}

/** A shipped system, without what only its own workloads and checkers need. */
function shippedFields(use: string, service: ServiceDefinition, { shipped, folder }: Place): Partial<System> {
  const { replicas = 1, image } = service;
  const [{ nodes, clients, probes, promises, observation }] = shipped.get(use)?.services ?? unknownSystem(use);
  const { framed, notesDurable, access, ...ofNodes } = nodes;
  const { readStatus, logPatterns, epochName } = observation;
  // A single node has nothing to agree on, and nobody to lead.
  const probesOfOne = { ...defined({ ready: probes.ready }), status: probes.ready ?? probes.status, converged: () => true };
  return {
    ...ofNodes,
    ...(image !== undefined && { launch: (launch: NodeLaunch) => ({ ...nodes.launch(launch), ...containerOf(service, folder) }) }),
    ...clients,
    ...promises,
    ...defined({ logPatterns }),
    ...(replicas === 1 ? probesOfOne : { ...probes, ...defined({ readStatus, epochName }) }),
  };
}

function unknownSystem(name: string): never {
  throw new Error(`expected a shipped system, got ${name}`);
}

/** The defaults of a service that runs its own program. */
function commandFields(service: ServiceDefinition, database: Database | undefined, place: Place): Partial<System> {
  const { command, env = {}, files, speaks, image } = service;
  const used = namesIn([command, env, files]);
  const launch = (given: NodeLaunch): LaunchCommand => {
    const { client, peer, status } = given.ports;
    const listens = { client, peer: used.includes('peerPort') ? peer : client, status: used.includes('statusPort') ? status : client };
    const pid1 = service.hasInit === true ? 'init' : 'program';
    return {
      ...buildNodeCommand(command ?? [], service, given, place),
      ...(image !== undefined && { pid1 }),
      ...(service.ports === undefined && { listens }),
    };
  };
  return {
    ...((command ?? image) !== undefined && { launch }),
    client: noClient,
    // The variables are written in the description, so they are no secrets.
    publicEnv: Object.keys(env),
    status: () => true,
    converged: () => true,
    ...(speaks !== undefined && database?.probes()),
  };
}

/** No operation goes to a service that has neither a client nor actions. */
function noClient(): never {
  throw new Error('expected a service that takes clients');
}

function buildNodeCommand(
  command: NonNullable<ServiceDefinition['command']>,
  service: ServiceDefinition,
  given: NodeLaunch,
  { folder }: Place,
): NodeCommand {
  const { env = {}, cwd, image, entrypoint } = service;
  // The service's `Scope` has added the values of the placeholders.
  const launch = given as ServiceLaunch;
  const variables = Object.entries(env).map(([name, value]) => {
    const filled = fillJson(typeof value === 'function' ? value(launch) : value, launch.values);
    return [name, filled === null ? '' : typeof filled === 'string' ? filled : JSON.stringify(filled)];
  });
  const words = splitCommandWords(typeof command === 'function' ? command(launch) : command);
  const program =
    image === undefined
      ? fillCommand(words, launch.values, resolve(folder, cwd ?? '.'))
      : {
          ...fillCommand([...splitCommandWords(entrypoint ?? ['']), ...words], launch.values),
          ...containerOf(service, folder),
          ...defined({ cwd }),
        };
  return withFilled({ ...program, env: Object.fromEntries(variables) }, service, launch);
}

function buildProbe(probe: ServiceDefinition['ready'], folder: string): Probe | undefined {
  if (typeof probe === 'string') return { method: 'GET', path: probe, acceptsText: true };
  if (typeof probe !== 'object') return probe;
  // The harness fills in the command of a probe itself, and has other names for the ports.
  const values = { port: '{client}', peerPort: '{peer}', statusPort: '{status}', host: '{host}', node: '{node}' };
  if ('exec' in probe) return { ...fillCommand(probe.exec, values), inContainer: true };
  return 'command' in probe ? fillCommand(probe.command, values, folder) : probe;
}
