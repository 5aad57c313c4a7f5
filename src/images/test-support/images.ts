/** Builds images for tests, from entries in memory and from installed programs, and serves them from a registry on loopback. */
import { execFile, execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { gzipSync } from 'node:zlib';
import { packTar, type TarHeader } from 'modern-tar';
import { until } from '../../../test/support/wait.ts';
import { sha256Digest } from '../manifests.ts';

/** A file with `content`, a `symlink`, a `hardLink`, a copy of the host's file or folder `from`, or else a folder. */
export interface Entry {
  readonly path: string;
  readonly content?: string | Uint8Array;
  readonly symlink?: string;
  readonly hardLink?: string;
  /** A link is followed here, but kept inside a folder. `uid`, `gid` and `mtime` apply to everything inside. */
  readonly from?: string;
  readonly type?: TarHeader['type'];
  /** 0o755 for a folder and for content that begins with `#!`; else 0o644. */
  readonly mode?: number;
  readonly uid?: number;
  readonly gid?: number;
  readonly mtime?: Date;
}

/** Entries, the path of a host folder that is the layer's root, or the bytes of a tar archive. */
export type Layer = readonly Entry[] | string | Uint8Array;

export interface ImageSpec {
  readonly layers: readonly Layer[];
  /** In the words of the image specification: `Entrypoint`, `Cmd`, `Env`, `Volumes`, `User` and so on. */
  readonly config?: Readonly<Record<string, unknown>>;
  /** `none` unless given, which is fastest. */
  readonly compression?: 'none' | 'gzip' | 'zstd';
  readonly architecture?: string;
}

export interface Descriptor {
  readonly mediaType: string;
  readonly digest: string;
  readonly size: number;
  readonly platform?: { readonly os: string; readonly architecture: string; readonly variant?: string };
  readonly annotations?: Readonly<Record<string, string>>;
}

export const ownArchitecture: string = process.arch === 'x64' ? 'amd64' : process.arch;
const OCI = 'application/vnd.oci.image';
const TAG = 'org.opencontainers.image.ref.name';

/** Adds an image to the OCI layout in `folder`, in place of one with the same tag. Returns its reference, `oci:FOLDER:TAG`. */
export async function buildImage(folder: string, tag: string, spec: ImageSpec): Promise<string> {
  return tagImage(folder, tag, await writeManifest(folder, spec));
}

export async function writeManifest(folder: string, spec: ImageSpec): Promise<Descriptor> {
  const { config = {}, compression = 'none', architecture = ownArchitecture } = spec;
  const tars = await Promise.all(spec.layers.map(tarOf));
  const compress = {
    none: (tar: Uint8Array) => tar,
    gzip: (tar: Uint8Array) => gzipSync(tar, { level: 1 }),
    zstd: (tar: Uint8Array) => execFileSync('zstd', ['-1', '--stdout'], { input: tar, maxBuffer: 2 ** 30 }),
  }[compression];
  const layers = tars.map((tar) =>
    writeBlob(folder, `${OCI}.layer.v1.tar${compression === 'none' ? '' : `+${compression}`}`, compress(tar)),
  );
  const rootfs = { type: 'layers', diff_ids: tars.map(sha256Digest) };
  // Podman builds only on an image with an entry for each layer.
  const history = tars.map(() => ({}));
  const configBlob = writeBlob(folder, `${OCI}.config.v1+json`, JSON.stringify({ os: 'linux', architecture, config, rootfs, history }));
  const mediaType = `${OCI}.manifest.v1+json`;
  return writeBlob(folder, mediaType, JSON.stringify({ schemaVersion: 2, mediaType, config: configBlob, layers }));
}

export function writeIndex(folder: string, manifests: readonly Descriptor[]): Descriptor {
  const mediaType = `${OCI}.index.v1+json`;
  return writeBlob(folder, mediaType, JSON.stringify({ schemaVersion: 2, mediaType, manifests }));
}

export function writeBlob(folder: string, mediaType: string, bytes: Uint8Array | string): Descriptor {
  const digest = sha256Digest(bytes);
  fs.mkdirSync(join(folder, 'blobs/sha256'), { recursive: true });
  fs.writeFileSync(join(folder, 'blobs/sha256', digest.slice(7)), bytes);
  return { mediaType, digest, size: Buffer.byteLength(bytes) };
}

export function tagImage(folder: string, tag: string, image: Descriptor): string {
  const file = join(folder, 'index.json');
  const earlier: Descriptor[] = fs.existsSync(file) ? JSON.parse(fs.readFileSync(file, 'utf8')).manifests : [];
  const manifests = [...earlier.filter(({ annotations }) => annotations?.[TAG] !== tag), { ...image, annotations: { [TAG]: tag } }];
  fs.writeFileSync(file, JSON.stringify({ schemaVersion: 2, manifests }));
  fs.writeFileSync(join(folder, 'oci-layout'), '{"imageLayoutVersion":"1.0.0"}');
  return `oci:${folder}:${tag}`;
}

export async function tarOf(layer: Layer): Promise<Uint8Array> {
  if (layer instanceof Uint8Array) return layer;
  const entries = (typeof layer === 'string' ? [{ path: '.', from: layer }] : layer).flatMap(withHostFiles);
  return packTar(
    entries.map(({ path, content, symlink, hardLink, type: given, mode, uid = 0, gid = 0, mtime = new Date(1_700_000_000_000) }) => {
      const body = typeof content === 'string' ? Buffer.from(content) : (content ?? new Uint8Array());
      const type = given ?? (symlink ? 'symlink' : hardLink ? 'link' : content === undefined ? 'directory' : 'file');
      const isExecutable = type === 'directory' || (typeof content === 'string' && content.startsWith('#!'));
      const name = path.replace(/^\/+/, '') || '.';
      const header = { name, type, size: body.length, linkname: symlink ?? hardLink ?? '', uid, gid, mtime };
      return { header: { ...header, mode: mode ?? (isExecutable ? 0o755 : 0o644) }, body };
    }),
  );
}

function withHostFiles({ from, ...entry }: Entry): Entry[] {
  if (from === undefined) return [entry];
  const stats = fs.statSync(from);
  const own = { mode: stats.mode & 0o7777, mtime: stats.mtime, ...entry };
  if (!stats.isDirectory()) return [{ ...own, content: fs.readFileSync(from) }];
  const { mode: _, ...inherited } = entry;
  const children = fs.readdirSync(from, { withFileTypes: true }).flatMap((child) => {
    const path = join(entry.path, child.name);
    const source = join(from, child.name);
    return withHostFiles({ ...inherited, path, ...(child.isSymbolicLink() ? { symlink: fs.readlinkSync(source) } : { from: source }) });
  });
  return [own, ...children];
}

/**
 * A layer with installed programs and the shared libraries that they need, at the host's paths. A path may be a name on PATH, or a folder,
 * which is taken whole. Links on the way, such as `/bin` and `/lib64`, stay links. Libraries that a program opens itself must be named.
 */
export function programLayer(paths: readonly string[]): Entry[] {
  const entries = new Map<string, Entry>();
  const add = (path: string): string => {
    let reached = '/';
    for (const name of path.split('/').filter(Boolean)) {
      const next = join(reached, name);
      const stats = fs.lstatSync(next);
      const symlink = stats.isSymbolicLink() ? fs.readlinkSync(next) : undefined;
      entries.set(next, { path: next, ...(symlink ? { symlink } : stats.isFile() ? { from: next } : {}) });
      reached = symlink === undefined ? next : add(symlink.startsWith('/') ? symlink : `${reached}/${symlink}`);
    }
    return reached;
  };
  const filesIn = (path: string): string[] => {
    if (!fs.existsSync(path)) return [];
    const real = add(path);
    const isFolder = fs.statSync(real).isDirectory();
    return isFolder ? fs.readdirSync(real).flatMap((name) => (entries.has(join(real, name)) ? [] : filesIn(join(real, name)))) : [real];
  };
  const files = paths.map(installed).flatMap(filesIn);
  const programs = files.filter((file) => /\.so(\.|$)/.test(file) || (fs.statSync(file).mode & 0o100) !== 0);
  const { stdout } = spawnSync('ldd', programs, { encoding: 'utf8', maxBuffer: 2 ** 26 });
  for (const [, library = ''] of stdout.matchAll(/(\/\S+) \(0x/g)) add(library);
  return [...entries.values()];
}

function installed(name: string): string {
  const candidates = name.includes('/') ? [name] : (process.env['PATH'] ?? '').split(':').map((folder) => join(folder, name));
  const path = candidates.find((candidate) => fs.existsSync(candidate));
  if (path === undefined) throw new Error(`${name} is not installed`);
  return path;
}

export interface Registry {
  /** `127.0.0.1:PORT`. */
  readonly address: string;
  /** Pushes all platforms of an image as `name`, such as `app:1`, with further `flags` of `skopeo copy`. Returns `docker://ADDRESS/NAME`. */
  push(ociReference: string, name: string, flags?: readonly string[]): Promise<string>;
  stop(): Promise<void>;
}

/** Starts `docker-registry` on loopback, with plain HTTP. */
export async function startRegistry(): Promise<Registry> {
  const probe = createServer().listen(0, '127.0.0.1');
  await once(probe, 'listening');
  const address = `127.0.0.1:${(probe.address() as AddressInfo).port}`;
  await once(probe.close(), 'close');
  const folder = fs.mkdtempSync(join(tmpdir(), 'faultline-registry-'));
  const storage = { filesystem: { rootdirectory: join(folder, 'data') }, delete: { enabled: true } };
  fs.writeFileSync(join(folder, 'config.yml'), JSON.stringify({ version: '0.1', storage, http: { addr: address } }));
  const server = spawn('setpriv', ['--pdeathsig=KILL', '--', 'docker-registry', 'serve', join(folder, 'config.yml')], { stdio: 'ignore' });
  const ended = once(server, 'exit');
  await until('the registry to answer', async () => {
    if (server.exitCode !== null) throw new Error(`docker-registry exited with ${server.exitCode}`);
    return (await fetch(`http://${address}/v2/`).catch(() => undefined))?.ok === true;
  });
  return {
    address,
    async push(ociReference, name, flags = []) {
      const target = `docker://${address}/${name}`;
      await promisify(execFile)('skopeo', ['copy', '--quiet', '--all', '--dest-tls-verify=false', ...flags, ociReference, target]);
      return target;
    },
    async stop() {
      server.kill('SIGKILL');
      await ended;
      fs.rmSync(folder, { recursive: true, force: true });
    },
  };
}
