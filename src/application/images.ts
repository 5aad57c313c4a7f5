/** Completes the services that have an address of their own, with what their images say about ports and health. */

import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { type ContainerOptions, type DeclaredPorts, defined, FaultlineError, type Mount, type Ms } from '../core/index.ts';
import { type Image, openImage, referenceFrom, userOf } from '../images/index.ts';
import type { Path } from '../suite/index.ts';
import type { ApplicationDefinition, CallDefinition, ServiceDefinition } from '../system/index.ts';
import { withSharedDisks } from './shared-disks.ts';
import type { ApplicationSource } from './source.ts';
import { literally, namesIn } from './templates.ts';

/** A first start may initialize a database. */
const READY_MS: Ms = 60_000;
/** The value of {port} if the image exposes none. Each node has its own address, so no other program uses this port. */
const FREE_PORT = 8000;
/** Each port needs a proxy for each pair of nodes. */
const PORTS_MAX = 8;

/** Fetches the images, one after the other. */
export async function withImages(
  definition: ApplicationDefinition,
  folder: string,
  refuse: ApplicationSource['refuse'],
): Promise<ApplicationDefinition> {
  const { services, actions = {}, invariants = {} } = definition;
  const dialled = [...Object.values<CallDefinition>(actions), ...queriesOf(invariants)].flatMap(({ service, exec }) =>
    exec === undefined ? service : [],
  );
  const needed = Object.values(services).flatMap(({ needs = [] }) => needs);
  const completed = { ...services };
  const images = new Map<string, Image | undefined>();
  for (const [name, service] of Object.entries(services)) {
    const fail = (path: Path, message: string): undefined =>
      void refuse([{ code: 'bad-value', path: ['services', name, ...path], message }]);
    const image = await open(service, folder).catch((error: unknown) => {
      if (!(error instanceof FaultlineError)) throw error;
      if (service.exposed === undefined) return fail(['image'], error.message);
      return void refuse([
        { code: 'bad-value', path: ['compose'], message: `the service ${name}: ${error.message}\n${adviceFor(service)}` },
      ]);
    });
    for (const mount of mountsOf(service, folder))
      if (mount.type === 'bind' && !existsSync(mount.within ?? mount.source))
        fail(['mounts', mount.target], `expected a path that exists, got ${mount.source}`);
    images.set(name, image);
    const own = { ...service, ...(image && ofImage(service, image)) };
    if (service.use !== undefined || (image === undefined && service.exposed === undefined)) {
      completed[name] = own;
      continue;
    }
    const network = portsOf(service, image, dialled.includes(name) || needed.includes(name));
    if (network.worker && dialled.includes(name)) fail([], 'expected `ports`, because an action or a query dials it, and it exposes none');
    completed[name] = { aliases: [name], ...own, ...network };
  }
  return { ...definition, services: withSharedDisks(completed, (name) => images.get(name)?.volumes ?? []) };
}

export function queriesOf(invariants: ApplicationDefinition['invariants'] = {}): CallDefinition[] {
  return Object.values(invariants).flatMap(({ query, always, eventually }) => query ?? always ?? eventually ?? []);
}

/** What a command of this service needs to run in its container. */
export function containerOf(service: ServiceDefinition, folder: string): ContainerOptions {
  const { image, user, data } = service;
  return defined({ image, user, data, mounts: mountsOf(service, folder) });
}

export function mountsOf({ mounts = [] }: ServiceDefinition, folder: string): readonly Mount[] {
  if (Array.isArray(mounts)) return mounts;
  return Object.entries(mounts).map(([target, source]) => ({ type: 'bind', target, source: resolve(folder, source) }));
}

async function open({ image: reference, user }: ServiceDefinition, folder: string): Promise<Image | undefined> {
  if (reference === undefined) return undefined;
  const image = await openImage(referenceFrom(reference, folder));
  // Throws for an unknown user now, and not when the node starts.
  userOf(image, user);
  return image;
}

function adviceFor({ isBuilt }: ServiceDefinition): string {
  const other = 'in `services`, give it another `image`';
  return isBuilt ? `Run \`docker compose build\` first. Or, ${other}, or a \`command\` that runs it on this machine.` : `Or, ${other}.`;
}

function ofImage(service: ServiceDefinition, image: Image): ServiceDefinition {
  const { use, entrypoint, command, env, data = [], mounts = [], ready, status, speaks, job, isAwaitedUnhealthy } = service;
  const { healthCheck = image.healthCheck?.command.map(literally), healthyWithinMs = image.healthCheck?.withinMs ?? 0 } = service;
  if (use !== undefined) return { image: image.reference };
  const health = healthCheck === false || healthCheck === undefined || job === true ? undefined : { exec: healthCheck };
  const hasVolume = Array.isArray(mounts) && mounts.some((mount: Mount) => mount.type === 'volume' && mount.name === undefined);
  const hasDisk = hasVolume || image.volumes.length + data.length > 0 || namesIn([command, env, service.files]).includes('data');
  return defined({
    image: image.reference,
    readyTimeout: service.readyTimeout ?? `${Math.max(READY_MS, healthyWithinMs)}ms`,
    command: command ?? (entrypoint?.length === 0 ? image.command.map(literally) : undefined),
    ready: ready ?? (health && isAwaitedUnhealthy === true && speaks === undefined ? () => true : health),
    status: status ?? (speaks === undefined ? (ready ?? health) : undefined),
    isDiskless: hasDisk || typeof command === 'function' ? undefined : (true as const),
  });
}

/** An image often exposes a port although the command of a worker does not listen on it. */
function portsOf(service: ServiceDefinition, image: Image | undefined, isDialled: boolean): { ports: DeclaredPorts; worker: boolean } {
  const { ports: given, exposed = [], command, entrypoint, env, ready, speaks } = service;
  const used = namesIn([command, entrypoint, env, service.files]);
  const known = [...new Set([...exposed, ...(image?.tcpPorts ?? [])])].slice(0, PORTS_MAX);
  const client = typeof given === 'object' ? given.client : (given ?? known[0] ?? FREE_PORT);
  const peer = used.includes('peerPort') ? (known.find((port) => port !== client) ?? FREE_PORT + 1) : client;
  const status = used.includes('statusPort') && { status: FREE_PORT + 2 };
  const others = Object.fromEntries(known.map((port) => [`port${port}`, port]));
  const isServer =
    isDialled || exposed.length > 0 || typeof ready === 'string' || speaks !== undefined || (command ?? entrypoint) === undefined;
  const listens = given !== undefined || used.includes('port') || (known.length > 0 && isServer);
  return { ports: { client, peer, ...status, ...(typeof given === 'object' && given), ...others }, worker: service.worker ?? !listens };
}
