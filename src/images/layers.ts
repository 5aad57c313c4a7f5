import { spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { pipeline, Readable } from 'node:stream';
import { buffer, text } from 'node:stream/consumers';
import { createGunzip } from 'node:zlib';
import type { TarHeader } from 'modern-tar';
import { badInput, errorCode, orUndefined } from '../core/index.ts';
import { badImage, checkLimit } from './references.ts';

/** Of all layers together, uncompressed. */
export const IMAGE_BYTES_MAX: number = 32 * 2 ** 30;
const ENTRY_COUNT_MAX = 1_000_000;
/** Half of Linux's limit, which leaves room for the path of the cache. */
const PATH_BYTES_MAX = 2048;
/** As in Linux. */
const LINK_COUNT_MAX = 40;
const CHUNK = { highWaterMark: 256 * 1024 };
const INDEX_FILE = 'index.json';
/** cron and others refuse a file of their settings that has several names, so each image has its own copy of these. */
const unshared = /^\/(?:etc|var\/spool)\//;

/** `staged` is the name of a file's content in the folder of its layer. */
type Entry = Required<Pick<TarHeader, 'name' | 'type' | 'linkname' | 'mode' | 'uid' | 'gid' | 'mtime'>> & { staged: string };
type Attributes = Pick<Entry, 'uid' | 'gid' | 'mtime'>;

/** A layer that has been read and verified. */
interface Staged {
  readonly folder: string;
  readonly entries: readonly Entry[];
  /** Uncompressed. */
  readonly bytes: number;
}

/** Keeps the folders of layers, so that all images with a layer have its files only once. */
export interface LayerStore {
  folderOf(diffId: string): string;
  /** Returns where the folder is afterwards. */
  store(diffId: string, folder: string): string;
}

/**
 * The path inside the image after following links as the container would. Components may not exist. The result is absolute, like `/run/x`,
 * and has no link and no `..`, so joined to `root` it stays inside. A loop of links is bad input.
 */
export function resolveInImage(root: string, path: string): string {
  const ahead = path.split('/').reverse();
  let reached = '/';
  let linkCount = 0;
  for (let name = ahead.pop(); name !== undefined; name = ahead.pop()) {
    const next = resolve(reached, name);
    if (statOf(join(root, next))?.isSymbolicLink()) {
      if (++linkCount > LINK_COUNT_MAX) throw badImage(`expected ${path} to lead to a file of the image, found a loop of links`);
      const target = fs.readlinkSync(join(root, next));
      if (target.startsWith('/')) reached = '/';
      ahead.push(...target.split('/').reverse());
    } else reached = next;
  }
  return reached;
}

/**
 * A folder to which layers are applied, as the OCI image specification describes. Folders keep the owner's rwx and files the owner's r, so
 * that the tree can be copied and removed at any moment. Devices, FIFOs and extended attributes are left out.
 */
export class Tree {
  readonly root: string;
  readonly #work: string;
  readonly #layers: LayerStore | undefined;
  /** By resolved path. Entries of removed files stay. */
  readonly #attributes = new Map<string, Attributes>();
  readonly #skipped = new Set<string>();
  #bytes = 0;
  #entryCount = 0;

  /** Creates `root`. The files of each layer wait in `work` until it is read. */
  constructor(root: string, work: string, layers?: LayerStore) {
    this.root = root;
    this.#work = work;
    this.#layers = layers;
    fs.mkdirSync(root);
    fs.chmodSync(root, 0o755);
  }

  /** Applies a tar file, plain or compressed. The tree changes only if the uncompressed bytes have the digest `diffId`. */
  async apply(file: string, diffId?: string): Promise<void> {
    const { folder, entries } = this.#stored(diffId) ?? this.#store(await this.#stage(file, diffId), diffId);
    const isWhiteout = ({ name }: Entry) => name.includes('/.wh.');
    // Whiteouts hide only lower layers, wherever they stand in their own. So all of them are resolved before anything changes.
    const names = new Set(entries.map(({ name }) => name));
    for (const path of entries.filter(isWhiteout).flatMap(({ name }) => this.#hiddenBy(name, names))) remove(path);
    for (const entry of entries) if (!isWhiteout(entry)) this.#add(entry, folder);
  }

  /** Sets the times of folders, which every later entry in them has changed. */
  finish(): void {
    for (const [path, { mtime }] of this.#attributes) {
      const isFolder = orUndefined(() => fs.lstatSync(join(this.root, path)).isDirectory() && resolveInImage(this.root, path) === path);
      if (isFolder) fs.utimesSync(join(this.root, path), mtime, mtime);
    }
  }

  ownerOf(path: string): { uid: number; gid: number } | undefined {
    const resolved = orUndefined(() => resolveInImage(this.root, path));
    if (resolved === undefined || statOf(join(this.root, resolved)) === undefined) return undefined;
    const { uid = 0, gid = 0 } = this.#attributes.get(resolved) ?? {};
    return { uid, gid };
  }

  #stored(diffId: string | undefined): Staged | undefined {
    const folder = diffId && this.#layers?.folderOf(diffId);
    if (!folder) return undefined;
    const revive = (key: string, value: unknown): unknown => (key === 'mtime' ? new Date(String(value)) : value);
    const index = orUndefined(() => JSON.parse(fs.readFileSync(join(folder, INDEX_FILE), 'utf8'), revive) as Omit<Staged, 'folder'>);
    if (index === undefined || index.entries.some(({ type, staged }) => type === 'file' && !fs.existsSync(join(folder, staged))))
      return undefined;
    this.#bytes += index.bytes;
    checkLimit(this.#bytes, IMAGE_BYTES_MAX, 'bytes in an image');
    this.#entryCount += index.entries.length;
    checkLimit(this.#entryCount, ENTRY_COUNT_MAX, 'entries in an image');
    return { ...index, folder };
  }

  #store({ folder, ...index }: Staged, diffId: string | undefined): Staged {
    if (diffId === undefined || this.#layers === undefined) return { folder, ...index };
    fs.writeFileSync(join(folder, INDEX_FILE), JSON.stringify(index));
    return { ...index, folder: this.#layers.store(diffId, folder) };
  }

  async #stage(file: string, diffId: string | undefined): Promise<Staged> {
    const { createTarDecoder } = await import('modern-tar');
    const entries: Entry[] = [];
    const folder = fs.mkdtempSync(join(this.#work, 'staged-'));
    const bytesBefore = this.#bytes;
    const source = Readable.toWeb(Readable.from(this.#checked(file, diffId), { highWaterMark: 1 })) as ReadableStream<Uint8Array>;
    // The decoder's strict mode would refuse archives without an end marker, which umoci writes.
    for await (const { header, body } of source.pipeThrough(createTarDecoder())) {
      const { type = 'file', linkname = '', mode = 0, uid = 0, gid = 0, mtime = new Date(0) } = header;
      const name = resolve('/', header.name);
      checkLimit(header.size, IMAGE_BYTES_MAX, 'bytes in an image');
      checkLimit(Math.max(Buffer.byteLength(name), Buffer.byteLength(linkname)), PATH_BYTES_MAX, 'bytes in a path');
      if (Object.keys(header.pax ?? {}).some((key) => key.startsWith('GNU.sparse.'))) throw new Error(`${name} is a sparse file`);
      const staged = String(this.#countEntry());
      entries.push({ name, type, linkname, mode: mode & 0o7777, uid, gid, mtime, staged });
      if (type !== 'file') {
        await body.cancel();
        continue;
      }
      const fd = fs.openSync(join(folder, staged), 'wx', 0o600);
      try {
        for await (const chunk of body) fs.writeFileSync(fd, chunk);
        if (fs.fstatSync(fd).size !== header.size) throw new Error(`the archive ends inside ${name}`);
      } finally {
        fs.closeSync(fd);
      }
    }
    return { folder, entries, bytes: this.#bytes - bytesBefore };
  }

  async *#checked(file: string, diffId: string | undefined): AsyncGenerator<Buffer> {
    const hash = createHash('sha256');
    const bytesBefore = this.#bytes;
    for await (const chunk of uncompressed(file)) {
      this.#bytes += chunk.length;
      checkLimit(this.#bytes, IMAGE_BYTES_MAX, 'bytes in an image');
      if (diffId !== undefined) hash.update(chunk);
      yield chunk;
    }
    const found = `sha256:${hash.digest('hex')}`;
    if (diffId !== undefined && found !== diffId) throw badImage(`expected a layer with the diff_id ${diffId}, found ${found}`);
    // The decoder drops a last file that is not padded to a whole block.
    yield Buffer.alloc((bytesBefore - this.#bytes) & 511);
  }

  #countEntry(): number {
    checkLimit(++this.#entryCount, ENTRY_COUNT_MAX, 'entries in an image');
    return this.#entryCount;
  }

  /** Follows links in all components but the last, which an entry replaces. */
  #placeOf(name: string): string {
    return join(resolveInImage(this.root, dirname(name)), basename(name));
  }

  /** The paths on the host that a whiteout removes. `names` are the entries of its layer. */
  #hiddenBy(name: string, names: ReadonlySet<string>): string[] {
    const hidden = basename(name).slice('.wh.'.length);
    // AUFS kept its own files in folders with such names.
    if (dirname(name).includes('/.wh.')) return [];
    if (['', '.', '..'].includes(hidden)) throw new Error(`the whiteout ${name} names no file`);
    // Below a link that this layer replaces, there is nothing to hide: the link's target must stay.
    for (let above = dirname(name); above !== '/'; above = dirname(above)) {
      if (names.has(above) && statOf(join(this.root, this.#placeOf(above)))?.isSymbolicLink()) return [];
    }
    const folder = join(this.root, resolveInImage(this.root, dirname(name)));
    if (!statOf(folder)?.isDirectory()) return [];
    return (hidden === '.wh..opq' ? fs.readdirSync(folder) : [hidden]).map((child) => join(folder, child));
  }

  #add({ name, type, linkname, mode, uid, gid, mtime, staged }: Entry, layer: string): void {
    const place = this.#placeOf(name);
    checkLimit(Buffer.byteLength(place), PATH_BYTES_MAX, 'bytes in a path');
    const path = join(this.root, place);
    if (place === '/' && type !== 'directory') throw new Error(`its root is a ${type}`);
    this.#makeFolder(dirname(place));
    this.#attributes.set(place, { uid, gid, mtime });
    if (type === 'directory' && statOf(path)?.isDirectory()) return fs.chmodSync(path, mode | 0o700);
    const linked = type === 'link' ? this.#placeOf(resolve('/', linkname)) : undefined;
    if (linked === place) return;
    remove(path);
    if (linked !== undefined && statOf(join(this.root, linked))?.isDirectory() === false) return fs.linkSync(join(this.root, linked), path);
    if (linked !== undefined && !this.#skipped.has(linked))
      throw new Error(`${name} is a hard link to ${linkname}, which is no file in it`);
    if (type === 'directory') fs.mkdirSync(path);
    else if (type === 'file') this.#placeFile(join(layer, staged), path, place);
    else if (type === 'symlink') fs.symlinkSync(linkname, path);
    else return void this.#skipped.add(place);
    if (type !== 'symlink') fs.chmodSync(path, mode | (type === 'file' ? 0o400 : 0o700));
    fs.lutimesSync(path, mtime, mtime);
  }

  /** A file system may have no hard links, or only so many for one file. */
  #placeFile(staged: string, path: string, place: string): void {
    if (this.#layers === undefined) return fs.renameSync(staged, path);
    if (!unshared.test(place)) orUndefined(() => fs.linkSync(staged, path));
    if (statOf(path) === undefined) fs.copyFileSync(staged, path);
  }

  /** Creates the folders of a resolved path for which the layer has no entries. */
  #makeFolder(place: string): void {
    if (place === '/' || statOf(join(this.root, place))?.isDirectory()) return;
    this.#countEntry();
    this.#add({ name: place, type: 'directory', linkname: '', mode: 0o755, uid: 0, gid: 0, mtime: new Date(0), staged: '' }, '');
  }
}

/** The first bytes decide, because `docker save` records no media types, and registries hold wrong ones. */
async function* uncompressed(file: string): AsyncGenerator<Buffer> {
  const magic = (await buffer(fs.createReadStream(file, { end: 3 }))).toString('hex');
  if (magic.startsWith('1f8b08')) return yield* pipeline(fs.createReadStream(file, CHUNK), createGunzip({ chunkSize: 65_536 }), () => {});
  // A zstd stream may begin with a skippable frame.
  if (!/^(28b52ffd|5.2a4d18)$/.test(magic)) return yield* fs.createReadStream(file, CHUNK);
  // zstd ends when the reader of its output is gone.
  const zstd = spawn('zstd', ['--decompress', '--stdout', '--force', '--', file], { stdio: ['ignore', 'pipe', 'pipe'] });
  const ended = new Promise((settle) => zstd.on('error', settle).on('close', settle));
  const complaint = text(zstd.stderr).catch(() => '');
  yield* zstd.stdout;
  const status = await ended;
  if (errorCode(status) === 'ENOENT') throw badInput('no-zstd', 'expected the program zstd on PATH, found none. Run `apt install zstd`');
  if (status !== 0) throw new Error((await complaint).trim());
}

function statOf(path: string): fs.Stats | undefined {
  try {
    return fs.lstatSync(path, { throwIfNoEntry: false });
  } catch (error) {
    if (errorCode(error) === 'ENOTDIR') return undefined;
    throw error;
  }
}

/** Never follows a link. Some versions of `rmSync` leave a dangling one. */
function remove(path: string): void {
  const stats = statOf(path);
  if (stats?.isDirectory()) fs.rmSync(path, { recursive: true });
  else if (stats !== undefined) fs.unlinkSync(path);
}
