/** Decides which mounts of a Compose project are one set of files for several nodes, and which a node has on its own disk. */
import { existsSync, readdirSync, realpathSync, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import type { ComposeService } from '../compose/index.ts';
import { defined, type Mount } from '../core/index.ts';

type Project = Readonly<Record<string, ComposeService>>;
type Bind = Extract<Mount, { type: 'bind' }>;

/** A mount, once for each replica that has it. */
interface Use {
  readonly node: string;
  readonly mount: Mount;
}

/** `data`: the targets of empty folders that no other node sees. They are meant for data, so they are on the disk. */
export function mountsIn(project: Project, name: string): { readonly mounts: Mount[]; readonly data: string[] } {
  const uses = Object.entries(project).flatMap(([service, { mounts, replicas = 1 }]) =>
    Array.from({ length: replicas }, (_, i) => mounts.map((mount) => ({ node: `${service} ${i}`, mount: withRealSource(mount) }))).flat(),
  );
  const own = uses.filter(({ node }) => node === `${name} 0`);
  const mounts = own.map((use) => resolveMount(use, uses));
  const isPrivate = (use: Use): boolean => !isShared(use, uses) && !isSeenByOthers(use, uses);
  const data = own.filter((use) => use.mount.type === 'bind' && isEmptyFolder(use.mount.source) && isPrivate(use));
  return { mounts, data: data.map(({ mount }) => mount.target) };
}

/** Docker creates the missing source of a bind mount. Unless it lies in a folder that another node sees, that is like a volume. */
function resolveMount(use: Use, uses: readonly Use[]): Mount {
  const { mount } = use;
  if (mount.type !== 'volume' && mount.type !== 'bind') return mount;
  const within = mount.type === 'bind' ? outermostAround(mount, uses) : undefined;
  if (mount.type === 'bind' && (existsSync(mount.source) || (within !== undefined && isSeenByOthers(use, uses))))
    return { ...mount, ...defined({ within }), ...(isShared(use, uses) && { isShared: true }) };
  const { target, isReadOnly } = mount;
  return { type: 'volume', target, ...defined({ isReadOnly, name: isShared(use, uses) ? mountSource(mount) : undefined }) };
}

function isShared(use: Use, uses: readonly Use[]): boolean {
  return mountSource(use.mount) !== undefined && uses.some((other) => other !== use && mountSource(other.mount) === mountSource(use.mount));
}

/** Whether another node mounts a folder around this one, or something in it. */
function isSeenByOthers({ node, mount }: Use, uses: readonly Use[]): boolean {
  const others = bindsOf(uses.filter((other) => other.node !== node));
  return mount.type === 'bind' && others.some((other) => contains(other, mount) || contains(mount, other));
}

function outermostAround(mount: Bind, uses: readonly Use[]): string | undefined {
  const around = bindsOf(uses).filter((other) => contains(other, mount) && existsSync(other.source));
  return around.map(({ source }) => source).sort((a, b) => a.length - b.length)[0];
}

function contains(outer: Bind, inner: Bind): boolean {
  return inner.source.startsWith(join(outer.source, '/'));
}

function bindsOf(uses: readonly Use[]): Bind[] {
  return uses.flatMap(({ mount }) => (mount.type === 'bind' ? mount : []));
}

/** Two paths may lead to one folder through a link. */
function withRealSource(mount: Mount): Mount {
  const real = (path: string): string => (existsSync(path) ? realpathSync(path) : join(real(dirname(path)), basename(path)));
  return mount.type === 'bind' ? { ...mount, source: real(mount.source) } : mount;
}

export function mountSource(mount: Mount): string | undefined {
  return mount.type === 'bind' ? mount.source : mount.type === 'volume' ? mount.name : undefined;
}

export function isEmptyFolder(path: string): boolean {
  return existsSync(path) && statSync(path).isDirectory() && readdirSync(path).every((name) => name.startsWith('.git'));
}
