/** A disk in memory, which can be read from a real folder and written to one. */
import { spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { applyCall, type Inode, RECORDED_BYTES_MAX, Volume, type VolumeCall } from '../cluster/fuse/index.ts';
import { badInput, getOrInsert, type Ms, type System } from '../core/index.ts';
import { PagedBytes } from './paged-bytes.ts';
import { canMakeSystemCalls, changeFiles, type FileChange, readXattrs } from './system-calls.ts';

const { S_IFLNK, S_IFIFO, S_IFSOCK } = fs.constants;
export const FOLDER_MODE = 0o755;
const self = { uid: process.getuid?.() ?? 0, gid: process.getgid?.() ?? 0 };

export class DiskState {
  readonly volume: Volume;
  readonly #files = new Map<number, PagedBytes>();
  readonly #fileSystem: System['fileSystem'];
  readonly #lastUses: ReadonlyMap<number, number>;

  /** `lastUses`: by inode, the index of the last call that needs it. A program may write to a file that has lost its name. */
  constructor(fileSystem: System['fileSystem'], now: () => Ms, lastUses: ReadonlyMap<number, number> = new Map()) {
    const storage = { bytesOf: (number: number) => this.#bytesOf(number), remove: (number: number) => void this.#files.delete(number) };
    this.volume = new Volume({ seed: 0, node: '', storage, fileSystem, now, isReplay: true, mode: FOLDER_MODE, ...self });
    this.#fileSystem = fileSystem;
    this.#lastUses = lastUses;
  }

  /** `content` is durable. */
  fill(content: readonly VolumeCall[]): void {
    for (const call of content) this.apply(call, Date.now(), -1);
    this.volume.syncAll();
  }

  apply(call: VolumeCall, atMs: Ms, index: number): void {
    const inode = applyCall(this.volume, call, atMs);
    if (call.type === 'create' && this.#lastUses.has(inode.number)) this.volume.hold(inode);
    if ('inode' in call && this.#lastUses.get(call.inode) === index) this.volume.release(inode);
  }

  copy(now: () => Ms): DiskState {
    const copy = new DiskState(this.#fileSystem, now, this.#lastUses);
    for (const [number, bytes] of this.#files) copy.#files.set(number, bytes.copy());
    copy.volume.copyFrom(this.volume);
    return copy;
  }

  /** Equal for equal names, permissions, owners, times that were set, extended attributes and contents. */
  digest(): string {
    const describe = ([path, { number, mode, uid, gid, links, target, xattrs, setTimeNs }]: [string, Inode]): string => {
      const attributes = `${mode} ${uid} ${gid} ${setTimeNs} ${links} ${target}`;
      const extended = JSON.stringify([...xattrs].map(([name, value]) => [name, ...value]));
      return `${path}\0${attributes}\0${extended}${this.#bytesOf(number).digest()}\n`;
    };
    return [...this.#walk()].map(describe).sort().join('');
  }

  /** Creates the folder. `change` is applied to each page of a file. */
  writeTo(folder: string, change = (page: Uint8Array): Uint8Array => page): void {
    const written = new Map<Inode, Buffer>();
    const links: (readonly [Buffer, Buffer])[] = [];
    const changes: FileChange[] = [];
    for (const [name, inode] of this.#walk()) {
      const path = Buffer.concat([Buffer.from(folder), Buffer.from(name, 'latin1')]);
      const first = written.get(inode);
      if (first !== undefined) links.push([first, path]);
      else if (inode.isDirectory) fs.mkdirSync(path, { recursive: true });
      else if (inode.type === S_IFLNK) fs.symlinkSync(Buffer.from(inode.target, 'latin1'), path);
      else if (inode.type === S_IFIFO) spawnSync('mkfifo', ['--', path.toString()]);
      else if (inode.type === S_IFSOCK) changes.push(['mknodat', path]);
      else writeFile(path, this.#bytesOf(inode.number), change);
      if (first !== undefined) continue;
      written.set(inode, path);
      for (const [key, value] of inode.xattrs) changes.push(['lsetxattr', path, Buffer.from(key, 'latin1'), value]);
    }
    changeFiles(changes);
    for (const [first, path] of links) fs.linkSync(first, path);
    for (const [{ type, mode, uid, gid, accessedNs, modifiedNs }, path] of written) {
      if (uid !== self.uid || gid !== self.gid) fs.lchownSync(path, uid, gid);
      if (type !== S_IFLNK) fs.chmodSync(path, mode & 0o7777);
      fs.lutimesSync(path, utimeSeconds(accessedNs), utimeSeconds(modifiedNs));
    }
    const inexact = [...written].filter(([{ accessedNs, modifiedNs }]) => [accessedNs, modifiedNs].some((ns) => ns % 1000n !== 0n));
    if (inexact.length > 0 && canMakeSystemCalls())
      changeFiles(inexact.map(([inode, path]) => ['utimensat', path, encodeTimespecs(inode)]));
  }

  #bytesOf(number: number): PagedBytes {
    return getOrInsert(this.#files, number, () => new PagedBytes());
  }

  *#walk(path = '', inode: Inode = this.volume.root): Generator<[string, Inode]> {
    yield [path, inode];
    for (const [name, entry] of inode.entries) yield* this.#walk(`${path}/${name}`, entry);
  }
}

/** The calls that give an empty volume the content of this folder. */
export function folderToVolumeCalls(folder: string): VolumeCall[] {
  const calls: VolumeCall[] = [];
  /** The volume's number for each real inode. */
  const numbers = new Map<bigint, number>();
  let byteCount = 0;
  /** In the order of the numbers. */
  const paths: Buffer[] = [];
  add(Buffer.from(folder));
  for (const [i, xattrs] of (canMakeSystemCalls() ? readXattrs(paths) : []).entries())
    if (xattrs.size > 0) calls.push({ type: 'attributes', inode: i + 1, attributes: { xattrs } });
  return calls;

  function add(path: Buffer, at?: { directory: number; name: string }): void {
    const stat = fs.lstatSync(path, { bigint: true });
    const known = numbers.get(stat.ino);
    if (at !== undefined && known !== undefined) return void calls.push({ type: 'link', at, inode: known });
    const inode = numbers.size + 1;
    numbers.set(stat.ino, inode);
    paths.push(path);
    const mode = Number(stat.mode);
    const owner = { uid: Number(stat.uid), gid: Number(stat.gid) };
    if (at !== undefined)
      calls.push({ type: 'create', at, mode, owner, target: stat.isSymbolicLink() ? fs.readlinkSync(path, 'latin1') : '' });
    byteCount += Number(stat.isFile() ? stat.size : 0);
    if (byteCount > RECORDED_BYTES_MAX)
      throw badInput('set-up-too-large', `--set-up: expected at most ${RECORDED_BYTES_MAX / 2 ** 20} MiB of files, got more`);
    if (stat.isFile() && stat.size > 0) calls.push({ type: 'write', inode, offset: 0, bytes: fs.readFileSync(path) });
    for (const name of stat.isDirectory() ? fs.readdirSync(path, 'latin1') : [])
      add(Buffer.concat([path, Buffer.from(`/${name}`, 'latin1')]), { directory: inode, name });
    calls.push({ type: 'attributes', inode, attributes: { mode, ...owner, accessedNs: stat.atimeNs, modifiedNs: stat.mtimeNs } });
  }
}

/** Node cuts a time off after the microsecond, and a double is less exact than a nanosecond. So this is the middle of the microsecond. */
function utimeSeconds(ns: bigint): number {
  return (Number(ns / 1000n) + 0.5) / 1e6;
}

/** Two `struct timespec`. */
function encodeTimespecs({ accessedNs, modifiedNs }: Inode): Uint8Array {
  const parts = [accessedNs, modifiedNs].flatMap((ns) => {
    const fraction = ((ns % 1_000_000_000n) + 1_000_000_000n) % 1_000_000_000n;
    return [(ns - fraction) / 1_000_000_000n, fraction];
  });
  return new Uint8Array(BigInt64Array.from(parts).buffer);
}

function writeFile(path: Buffer, bytes: PagedBytes, change: (page: Uint8Array) => Uint8Array): void {
  const fd = fs.openSync(path, 'wx');
  try {
    const runs: { offset: number; end: number; pages: Uint8Array[] }[] = [];
    for (const [offset, page] of bytes.pages()) {
      const run = runs.at(-1)?.end === offset ? runs.pop() : undefined;
      const pages = run?.pages ?? [];
      pages.push(change(page));
      runs.push({ offset: run?.offset ?? offset, end: offset + page.length, pages });
    }
    for (const { offset, end, pages } of runs)
      if (fs.writevSync(fd, pages, offset) < end - offset) throw new Error(`${path} could not be written whole. Is the disk full?`);
    fs.ftruncateSync(fd, bytes.length);
  } finally {
    fs.closeSync(fd);
  }
}
