/** Completes the services that have an address of their own, with what their images say about ports and health. */

import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { type ContainerOptions, defined, FaultlineError, type Mount, type Ms } from '../core/index.ts';
import { type Image, openImage, referenceFrom, userOf } from '../images/index.ts';
import type { Path } from '../suite/index.ts';
import type { ApplicationDefinition, CallDefinition, ServiceDefinition } from '../system/index.ts';
import { inferContainerPorts, isDialled, type Member } from './container-ports.ts';
import { withSharedDisks } from './shared-disks.ts';
import type { ApplicationSource } from './source.ts';
import { actionSteps } from './steps.ts';
import { literally, namesIn } from './templates.ts';

/** A first start may initialize a database. */
export const READY_MS: Ms = 60_000;
const DOCKER_HEALTH_TIMEOUT_MS: Ms = 30_000;

/** Fetches the images, one after the other. */
export async function withImages(
  definition: ApplicationDefinition,
  folder: string,
  refuse: ApplicationSource['refuse'],
): Promise<ApplicationDefinition> {
  const { services, actions = {}, invariants = {} } = definition;
  const steps = Object.values(actions).flatMap((action) => actionSteps(action).map((step) => ({ service: action.service, ...step })));
  const calls = [...steps, ...queriesOf(invariants)];
  const fail = (path: Path, message: string): undefined => void refuse([{ code: 'bad-value', path: ['services', ...path], message }]);
  const members: Member[] = [];
  for (const [name, service] of Object.entries(services)) {
    const image = await open(service, folder).catch((error: unknown) => {
      if (!(error instanceof FaultlineError)) throw error;
      if (service.exposed === undefined) return fail([name, 'image'], error.message);
      return void refuse([
        { code: 'bad-value', path: ['compose'], message: `the service ${name}: ${error.message}\n${adviceFor(service)}` },
      ]);
    });
    for (const mount of resolveMounts(service, folder))
      if (mount.type === 'bind' && !existsSync(mount.within ?? mount.source))
        fail([name, 'mounts', mount.target], `expected a path that exists, got ${mount.source}`);
    members.push({ name, service, image, calls: calls.filter((call) => call.service === name) });
  }
  const completed = members.map((member): [string, ServiceDefinition] => {
    const { name, service, image } = member;
    const own = { ...service, ...(image && ofImage(service, image)) };
    if (service.use !== undefined || (image === undefined && service.exposed === undefined)) return [name, own];
    const network = inferContainerPorts(member, members);
    if (network.worker && isDialled(member)) fail([name], 'expected `ports`, because an action or a query dials it, and it exposes none');
    return [name, { aliases: [name], ...own, ...network }];
  });
  const volumesOf = (name: string) => members.find((member) => member.name === name)?.image?.volumes ?? [];
  return { ...definition, services: withSharedDisks(Object.fromEntries(completed), volumesOf) };
}

export function queriesOf(invariants: ApplicationDefinition['invariants'] = {}): CallDefinition[] {
  return Object.values(invariants).flatMap(({ query, always, eventually }) => query ?? always ?? eventually ?? []);
}

/** What a command of this service needs to run in its container. */
export function containerOf(service: ServiceDefinition, folder: string): ContainerOptions {
  const { image, user, data } = service;
  return defined({ image, user, data, mounts: resolveMounts(service, folder) });
}

export function resolveMounts({ mounts = [] }: ServiceDefinition, folder: string): readonly Mount[] {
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
  const { healthCheck = image.healthCheck?.command.map(literally), healthTimeoutMs = image.healthCheck?.timeoutMs } = service;
  // The times that a Compose file leaves out are those of the image.
  const healthyWithinMs = Math.max(service.healthyWithinMs ?? 0, image.healthCheck?.withinMs ?? 0) + (healthTimeoutMs ?? 0);
  if (use !== undefined) return { image: image.reference };
  const health = healthCheck === false || healthCheck === undefined || job === true ? undefined : { exec: healthCheck };
  const hasVolume = Array.isArray(mounts) && mounts.some((mount: Mount) => mount.type === 'volume' && mount.name === undefined);
  const hasDisk = hasVolume || image.volumes.length + data.length > 0 || namesIn([command, env, service.files]).includes('data');
  return defined({
    image: image.reference,
    readyTimeout: service.readyTimeout ?? `${Math.max(READY_MS, healthyWithinMs)}ms`,
    healthTimeoutMs: health && (healthTimeoutMs ?? DOCKER_HEALTH_TIMEOUT_MS),
    command: command ?? (entrypoint?.length === 0 ? image.command.map(literally) : undefined),
    ready: ready ?? (health && isAwaitedUnhealthy === true && speaks === undefined ? () => true : health),
    status: status ?? (speaks === undefined ? (ready ?? health) : undefined),
    isDiskless: hasDisk || typeof command === 'function' ? undefined : (true as const),
  });
}
