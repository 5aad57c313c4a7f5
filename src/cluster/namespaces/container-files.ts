/**
 * The files of containers. Volumes are folders on the node's disk. All else that a container writes, to its image or to a folder of the
 * user's, goes to the upper layer of an overlay, and lasts for the run. These layers are in memory: the kernel refuses FUSE and overlays for
 * them, and also a folder inside the lower layer, as the results often are. So they also end with the harness, however it ends.
 */
import { spawnSync } from 'node:child_process';
import {
  chmodSync,
  cpSync,
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  realpathSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { badInput, getOrInsert, type Mount, type NodeCommand, type NodeId, orUndefined } from '../../core/index.ts';
import { type Image, resolveInImage } from '../../images/index.ts';
import type { Binding } from './container-root.ts';
import { type SystemCall, withSystemCalls } from './system-calls.ts';
import { runTool, TOOL_MAX_MS, toolEnvironment, toolFailed, toolPath } from './tools.ts';

/** Bounds on the files of other owners that are copied into memory from one folder. */
const FOREIGN_MAX = { count: 10_000, bytes: 256 * 2 ** 20 } as const;
/** Bounds on the folders of one mount that are copied into memory, so that they can be renamed. */
const RENAMABLE_MAX = { folders: 500, count: 5000, bytes: 64 * 2 ** 20 } as const;

/** A folder that shows another one, and takes the changes to it. */
export interface Overlay {
  readonly merged: string;
  readonly upper: string;
}

/** A binding of a container. `changes`: where its new files are, if it is writable and meant to last, but not on the disk. */
export type PlacedMount = Binding & { readonly isOnDisk?: true; readonly changes?: string | undefined };

/** Whose files these are. */
export interface FileOwner {
  readonly name: string;
  readonly image: Image;
  dataFolderOf(node: NodeId): string;
}

export class ContainerFiles {
  readonly #folder: string;
  readonly #overlays = new Map<string, Overlay>();
  /** Each node with the target of a shared volume that it has mounted before. */
  readonly #mounted = new Set<string>();
  readonly #paths = new Map<string, string>();

  constructor(scratch: string) {
    mkdirSync(join(scratch, 'containers'), { recursive: true });
    this.#folder = realpathSync(join(scratch, 'containers'));
    runTool('mount', ['-t', 'tmpfs', '-o', 'mode=700', 'containers', this.#folder]);
  }

  /** `etc`: files that a container engine supplies. */
  rootOf({ name, image }: FileOwner, etc: Readonly<Record<string, string>>): Overlay {
    return this.#overlay(`root ${name} ${image.digest}`, image.root, (upper) => {
      // A folder of the upper layer also hides a link of that name.
      for (const folder of ['dev', 'etc', 'proc', 'sys']) mkdirSync(join(upper, folder));
      for (const [file, text] of Object.entries(etc)) writeFileSync(join(upper, 'etc', file), text);
    });
  }

  /** Creates what is missing. Each mount comes after those that contain it. */
  mountsOf(owner: FileOwner, { data = [], mounts = [] }: NodeCommand): PlacedMount[] {
    const inImage = (target: string): string => resolveInImage(owner.image.root, target);
    const volumes = [...owner.image.volumes, ...data].map((target): Mount => ({ type: 'volume', target }));
    const onDisk = new Set(volumes.map(({ target }) => inImage(target)));
    const all = [{ type: 'tmpfs', target: '/dev/shm' } as const, ...volumes, ...mounts];
    return [...new Map(all.map((mount) => [inImage(mount.target), mount]))]
      .sort(([a], [b]) => a.length - b.length)
      .map(([target, mount]) => ({ ...this.#place(owner, mount, target, onDisk.has(target)), target, isReadOnly: mount.isReadOnly }));
  }

  /** To be called when nothing runs in the node's container. */
  emptyTmpfs(name: string): void {
    const entriesOf = (folder: string): string[] => readdirSync(folder).map((entry) => join(folder, entry));
    for (const path of entriesOf(filled(this.#pathOf(`tmpfs ${name}`))).flatMap(entriesOf)) rmSync(path, { recursive: true, force: true });
  }

  close(): void {
    orUndefined(() => runTool('umount', ['--lazy', this.#folder]));
  }

  #place({ name, image, dataFolderOf }: FileOwner, mount: Mount, target: string, isData: boolean): Omit<PlacedMount, 'target'> {
    const ofImage = join(image.root, target);
    const onDisk = (from: string) => ({ source: filled(join(realpathSync(dataFolderOf(name)), target), from), isOnDisk: true }) as const;
    const shared = mount.disk && join(realpathSync(filled(dataFolderOf(mount.disk.node))), mount.disk.path);
    switch (mount.type) {
      case 'volume': {
        if (mount.name === undefined) return onDisk(ofImage);
        const source = filled(shared ?? this.#pathOf(`volume ${mount.name}`), ofImage);
        // As under Docker, each new container fills a volume that is still empty.
        if (!this.#mounted.has(`${name} ${target}`) && existsSync(ofImage) && readdirSync(source).length === 0) copy(ofImage, source);
        this.#mounted.add(`${name} ${target}`);
        if (shared !== undefined) return { source, isOnDisk: true };
        return { source, changes: mount.isReadOnly ? undefined : source };
      }
      case 'tmpfs': {
        const source = filled(join(this.#pathOf(`tmpfs ${name}`), encodeURIComponent(target)));
        chmodSync(source, 0o1777);
        return { source };
      }
      case 'text': {
        const source = this.#pathOf(`text ${name} ${target}`);
        writeFileSync(source, mount.text);
        return { source, isFile: true };
      }
      case 'bind': {
        const outer = mount.within ?? mount.source;
        const from = orUndefined(() => realpathSync(outer));
        const inner = relative(outer, mount.source);
        if (shared !== undefined) {
          const source = filled(join(filled(shared, from), inner));
          return { source, isFile: !statSync(source).isDirectory(), isOnDisk: true };
        }
        if (from === undefined)
          throw badInput('mount-missing', `expected a file or folder to mount at ${target} of ${name}, but there is no ${outer}`);
        const { merged, upper } = this.#writableViewOf(from);
        const source = filled(join(merged, inner));
        const isFile = !statSync(source).isDirectory();
        if (isData && mount.isReadOnly !== true && mount.isShared !== true) return { ...onDisk(source), isFile };
        return { source, isFile, changes: mount.isReadOnly ? undefined : join(upper, inner) };
      }
    }
  }

  /** An overlay needs a folder, so a single file is copied. */
  #writableViewOf(path: string): Overlay {
    if (statSync(path).isDirectory()) return this.#overlay(`folder ${path}`, path, (layer) => copyForeignFiles(path, layer), mountLikeBind);
    const file = filled(this.#pathOf(`file ${path}`), path);
    return { merged: file, upper: file };
  }

  #overlay(key: string, lower: string, fill: (upper: string) => void, mount = mountLikeImage): Overlay {
    return getOrInsert(this.#overlays, key, () => {
      const cwd = this.#pathOf(key);
      const [merged = '', upper = ''] = ['merged', 'upper', 'work'].map((name) => filled(join(cwd, name)));
      // The options cannot hold a path with a comma or a colon.
      symlinkSync(lower, join(cwd, 'lower'));
      fill(upper);
      const failure = mount(cwd);
      if (failure !== undefined) throw toolFailed(`an overlay on ${lower} (Linux 5.11 or newer)`, failure);
      return { merged, upper };
    });
  }

  #pathOf(key: string): string {
    return getOrInsert(this.#paths, key, () => join(this.#folder, `${this.#paths.size}`));
  }
}

/** As under Docker and Podman, the kernel's default decides whether a folder of the lower layer can be renamed. */
function mountLikeImage(cwd: string): string | undefined {
  return mountOverlay(cwd, process.geteuid?.() === 0 ? [] : ['userxattr']);
}

/** The folders of a bind mount can be renamed. An overlay needs redirects for that, which only the machine's root may use. */
function mountLikeBind(cwd: string): string | undefined {
  if (process.geteuid?.() === 0 && mountOverlay(cwd, ['redirect_dir=on']) === undefined) return undefined;
  return mountOverlay(cwd, ['userxattr'], copyFolders(join(cwd, 'lower'), join(cwd, 'upper')));
}

/** Mounts the layers in `cwd`, after the calls `before`. Returns the error, if any. */
function mountOverlay(cwd: string, options: readonly string[], before: readonly SystemCall[] = []): string | undefined {
  const all = ['lowerdir=lower', 'upperdir=upper', 'workdir=work', ...options].join();
  const { file, args, env } = withSystemCalls([...before, ['mount', 'overlay', 'merged', 'overlay', 0, all]]);
  const { status, stderr, error } = spawnSync(file, args, { cwd, env, encoding: 'utf8' });
  return status === 0 ? undefined : (error?.message ?? stderr);
}

/**
 * Without redirects, the rename of a folder fails with EXDEV unless the folder is wholly in the upper layer. So the folders of a mount are
 * copied there, the smallest first. Returns the calls that make the copies hide their originals, which a tmpfs allows since Linux 6.6.
 */
function copyFolders(lower: string, upper: string): SystemCall[] {
  const entries = orUndefined(() => readdirSync(lower, { withFileTypes: true })) ?? [];
  const folders = entries.filter((entry) => entry.isDirectory()).slice(0, RENAMABLE_MAX.folders);
  const trees = folders.flatMap(({ name }) => orUndefined(() => listTree(lower, name)) ?? []);
  const calls: SystemCall[] = [];
  let freeCount: number = RENAMABLE_MAX.count;
  let freeBytes: number = RENAMABLE_MAX.bytes;
  for (const { name, paths, bytes } of trees.sort((a, b) => a.paths.length - b.paths.length)) {
    if (paths.length > freeCount || bytes > freeBytes) continue;
    freeCount -= paths.length;
    freeBytes -= bytes;
    try {
      for (const path of paths) copyEntry(join(lower, path), join(upper, path));
      calls.push(['lsetxattr?', join(upper, name), 'user.overlay.opaque', 'y', 1, 0]);
    } catch {
      // The original still shows what could not be copied, such as a socket or an unreadable file.
    }
  }
  return calls;
}

/** The paths of a folder in `root` and of all below it, the outermost first. Undefined if they are too many, or cross a mount. */
function listTree(root: string, name: string): { name: string; paths: string[]; bytes: number } | undefined {
  const { dev } = statSync(root);
  const paths = [name];
  let bytes = 0;
  for (const path of paths) {
    const stats = lstatSync(join(root, path));
    bytes += stats.size;
    if (!stats.isDirectory()) continue;
    if (stats.dev !== dev) return undefined;
    for (const entry of readdirSync(join(root, path))) paths.push(join(path, entry));
    if (paths.length > RENAMABLE_MAX.count) return undefined;
  }
  return { name, paths, bytes };
}

/** Copies a file, a link, or a folder without its content, unless the copy exists. */
function copyEntry(from: string, to: string): void {
  const stats = lstatSync(from);
  if (stats.isDirectory()) chmodSync(filled(to), stats.mode);
  else if (lstatSync(to, { throwIfNoEntry: false }) === undefined) copy(from, to);
}

/**
 * An ordinary user's overlay cannot change a file whose owner or group is not that user's, nor anything in such a folder. So these are
 * copied to the upper layer beforehand, the outermost first.
 */
function copyForeignFiles(lower: string, upper: string): void {
  if (process.geteuid?.() === 0) return;
  // All other ids look like that of `nobody`, who may be the user. In a nested namespace, the user's ids are 0.
  const find = 'find . -xdev -mindepth 1 ( ! -uid 0 -o ! -gid 0 ) -readable -type d,f,l -print0'.split(' ');
  const options = { cwd: lower, env: toolEnvironment(), timeout: TOOL_MAX_MS, maxBuffer: FOREIGN_MAX.bytes };
  const { stdout } = spawnSync(toolPath('unshare'), ['--map-root-user', ...find], { ...options, encoding: 'utf8' });
  const paths = (stdout ?? '').split('\0').slice(0, -1);
  paths.sort((a, b) => a.split('/').length - b.split('/').length);
  const left = paths.splice(FOREIGN_MAX.count);
  let freeBytes: number = FOREIGN_MAX.bytes;
  for (const path of paths) {
    const stats = lstatSync(join(lower, path), { throwIfNoEntry: false });
    if (stats === undefined || stats.size > freeBytes) left.push(path);
    else if (stats.isDirectory()) chmodSync(filled(join(upper, path)), stats.mode);
    else {
      filled(join(upper, path), join(lower, path));
      freeBytes -= stats.size;
    }
  }
  if (left.length === 0) return;
  const advice = 'Give them your user and group if a service writes to them';
  process.stderr.write(`faultline: ${lower} has too many files of other owners, so some are read-only, such as ${left[0]}. ${advice}\n`);
}

/** Unless the path exists, it becomes a copy of `from`, or an empty folder. */
function filled(path: string, from?: string): string {
  if (existsSync(path)) return path;
  mkdirSync(dirname(path), { recursive: true });
  if (from === undefined || !existsSync(from)) mkdirSync(path);
  else copy(from, path);
  return path;
}

function copy(from: string, to: string): void {
  cpSync(from, to, { recursive: true, verbatimSymlinks: true, preserveTimestamps: true });
}
