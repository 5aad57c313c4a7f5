/**
 * Puts the data that several nodes of a Compose project see on the disk of a node that writes it, so that disk faults affect it. Data is a
 * named volume, or a folder of the user's that is empty or covers a volume of its image. What only jobs write stays in memory.
 */
import { existsSync, statSync } from 'node:fs';
import { join, relative } from 'node:path';
import type { Mount, SharedFolder } from '../core/index.ts';
import type { ServiceDefinition } from '../system/index.ts';
import { isEmptyFolder, mountSource } from './compose-mounts.ts';

type Services = Readonly<Record<string, ServiceDefinition>>;

interface Use {
  readonly name: string;
  readonly service: ServiceDefinition;
  readonly mount: Mount;
  /** The name of a volume, or an absolute path. */
  readonly source: string;
}

/** `volumesOf`: the folders that the image of a service declares as volumes. */
export function withSharedDisks(services: Services, volumesOf: (name: string) => readonly string[]): Services {
  const uses = Object.entries(services).flatMap(([name, service]) =>
    composedMounts(service).flatMap((mount): Use[] => {
      const source = mountSource(mount);
      return source === undefined ? [] : [{ name, service, mount, source }];
    }),
  );
  const isDeclared = ({ name, service, mount }: Use): boolean => [...volumesOf(name), ...(service.data ?? [])].includes(mount.target);
  const isData = (use: Use): boolean =>
    use.mount.type === 'volume' ||
    !existsSync(use.source) ||
    isEmptyFolder(use.source) ||
    (isDeclared(use) && statSync(use.source).isDirectory());
  const writers = uses.filter((use) => use.mount.isReadOnly !== true && use.service.job !== true && isShared(use, uses) && isData(use));
  // All nodes that see a folder lose power together, so the choice among several writers only decides whose disk the reports name.
  const rankOf = (use: Use): number => (isDeclared(use) ? 0 : use.service.worker === true ? 2 : 1);
  const folders = new Map<string, SharedFolder>();
  for (const { name, mount, source } of writers.toSorted((a, b) => rankOf(a) - rankOf(b) || (a.name < b.name ? -1 : 1)))
    if (!folders.has(source) && !writers.some((other) => isInside(source, other.source)))
      folders.set(source, { node: `${name}-1`, path: join(`shared-${folders.size + 1}`, mount.target) });
  return Object.fromEntries(Object.entries(services).map(([name, service]) => [name, placed(name, service, folders)]));
}

export function composedMounts({ exposed, mounts }: ServiceDefinition): readonly Mount[] {
  return exposed !== undefined && Array.isArray(mounts) ? mounts : [];
}

function isShared(use: Use, uses: readonly Use[]): boolean {
  const overlaps = ({ source }: Use): boolean => isInside(source, use.source) || isInside(use.source, source);
  const sees = (other: Use): boolean => other.source === use.source || (other.name !== use.name && overlaps(other));
  return (use.service.replicas ?? 1) > 1 || uses.some((other) => other !== use && sees(other));
}

function placed(name: string, service: ServiceDefinition, folders: ReadonlyMap<string, SharedFolder>): ServiceDefinition {
  const given = composedMounts(service);
  if (given.length === 0) return service;
  const mounts = given.flatMap((mount): Mount[] => {
    const source = mountSource(mount);
    if (source === undefined) return [mount];
    const [within, disk] = [...folders].find(([folder]) => folder === source || isInside(source, folder)) ?? [];
    if (within !== undefined && disk !== undefined)
      return [mount.type === 'volume' && within === source ? { ...mount, disk } : { ...mount, type: 'bind', source, within, disk }];
    const below = [...folders].flatMap(([folder, disk]): Mount[] => {
      const target = join(mount.target, relative(source, folder));
      const isCovered = given.some((other) => isInside(other.target, mount.target) && isInside(`${target}/`, other.target));
      return isInside(folder, source) && !isCovered ? [{ ...mount, type: 'bind', source: folder, within: folder, target, disk }] : [];
    });
    return [mount, ...below];
  });
  const { isDiskless: _, ...withDisk } = service;
  return { ...(mounts.some(({ disk }) => disk?.node === `${name}-1`) ? withDisk : service), mounts };
}

function isInside(path: string, folder: string): boolean {
  return path.startsWith(`${folder}/`);
}
