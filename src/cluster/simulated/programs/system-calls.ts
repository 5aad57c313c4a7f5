/** The system calls of one process for files, with the results and error codes of Linux. They take no time: `fs-operations.ts` adds it. */
import { constants } from 'node:fs';
import { getSystemErrorMap } from 'node:util';
import type { Boot } from './boot.ts';
import { devices, type FileSystem, fail, type Inode, type Place, type SyncMark, SystemFailure, Unsupported } from './file-system.ts';

const { O_RDONLY, O_WRONLY, O_RDWR, O_CREAT, O_EXCL, O_TRUNC, O_APPEND, O_DIRECTORY, O_NOFOLLOW, O_SYNC, O_DSYNC } = constants;
const { S_IFREG, S_IFDIR, S_IFLNK, S_IFCHR, X_OK } = constants;

const UMASK = 0o022;
const PERMISSIONS = 0o7777;
/** Node itself uses the lower descriptors. */
const FIRST_DESCRIPTOR = 17;

const systemErrors = new Map([...getSystemErrorMap()].map(([errno, [code, text]]) => [code, { errno, text }]));

/** `ENOENT: no such file or directory, rename 'a' -> 'b'` */
export function fileError(code: string, syscall: string, path?: string, dest?: string): Error {
  const { errno, text = 'unknown error' } = systemErrors.get(code) ?? {};
  const paths = (path === undefined ? '' : ` '${path}'`) + (dest === undefined ? '' : ` -> '${dest}'`);
  const error = Object.assign(new Error(`${code}: ${text}, ${syscall}${paths}`), { errno, code, syscall });
  return Object.assign(error, path === undefined ? {} : { path }, dest === undefined ? {} : { dest });
}

interface OpenFile {
  readonly inode: Inode;
  readonly flags: number;
  /** For a device: see `devices`. */
  readonly device: 0 | 1 | 2 | undefined;
  position: number;
  /** The range of its latest write. */
  written?: readonly [from: number, to: number];
}

export class SystemCalls {
  readonly boot: Boot;
  readonly files: FileSystem;
  readonly #open = new Map<number, OpenFile>();

  constructor(boot: Boot) {
    this.boot = boot;
    this.files = boot.disk;
    const inode = this.#existing('/dev/null');
    for (const device of [0, 1, 2] as const) this.#open.set(device, { inode, flags: O_RDWR, device, position: 0 });
  }

  /** Runs `act`, and turns its failure into the error of Node for this system call. */
  call<T>(syscall: string, paths: readonly string[], act: () => T): T {
    try {
      return act();
    } catch (error) {
      if (error instanceof Unsupported) this.boot.refuse(error.what);
      throw error instanceof SystemFailure ? fileError(error.code, syscall, ...paths) : error;
    }
  }

  open(path: string, flags: number, mode: number): number {
    const isNew = (flags & O_CREAT) !== 0 && (flags & O_EXCL) !== 0;
    const place = this.#find(path, !isNew && (flags & O_NOFOLLOW) === 0);
    if (isNew && place.inode !== undefined) fail('EEXIST');
    if (place.inode === undefined && (flags & O_CREAT) === 0) fail('ENOENT');
    if (place.inode === undefined && path.endsWith('/')) fail('EISDIR');
    const inode = place.inode ?? this.#create(place, S_IFREG, mode);
    const device = inode.type === S_IFCHR ? devices[place.path] : undefined;
    if (inode.type === S_IFLNK) fail('ELOOP');
    if (inode.type === S_IFDIR && (flags & (O_WRONLY | O_RDWR | O_CREAT)) !== 0) fail('EISDIR');
    if (inode.type !== S_IFDIR && (flags & O_DIRECTORY) !== 0) fail('ENOTDIR');
    if (inode.type !== S_IFDIR && inode.type !== S_IFREG && device === undefined) throw new Unsupported(`The special file ${place.path}`);
    if (inode.type === S_IFREG && (flags & O_TRUNC) !== 0 && inode.size > 0) this.files.resize(inode, 0, this.boot.wallMs());
    let descriptor = FIRST_DESCRIPTOR;
    while (this.#open.has(descriptor)) descriptor += 1;
    this.#open.set(descriptor, { inode, flags, device, position: 0 });
    return descriptor;
  }

  close(descriptor: number): void {
    this.files.close(this.#opened(descriptor).inode);
    this.#open.delete(descriptor);
  }

  /** Without a position, reads at the position of the descriptor and advances it. */
  read(descriptor: number, length: number, position: number | undefined): Uint8Array {
    const open = this.#opened(descriptor);
    if ((open.flags & O_WRONLY) !== 0) fail('EBADF');
    if (open.inode.type === S_IFDIR) fail('EISDIR');
    if (descriptor === 0 && this.boot.input !== undefined) this.boot.refuse('Reading standard input with fs', 'Use process.stdin.');
    const from = position ?? open.position;
    const bytes = this.files.fileOf(open.inode).content(from, from + length);
    if (position === undefined) open.position += bytes.length;
    return bytes;
  }

  write(descriptor: number, bytes: Uint8Array, position: number | undefined): number {
    const open = this.#opened(descriptor);
    const { inode, flags, device } = open;
    if (!isWritable(flags)) fail('EBADF');
    if (device === 1 || device === 2) this.boot.print(device, Buffer.from(bytes).toString());
    if (device !== undefined || bytes.length === 0) return bytes.length;
    const offset = (flags & O_APPEND) === 0 ? (position ?? open.position) : inode.size;
    const count = this.files.write(inode, offset, bytes, this.boot.wallMs());
    if (position === undefined) open.position = offset + count;
    open.written = [offset, offset + count];
    return count;
  }

  /** How a write to this descriptor reaches the disk. */
  writesOf(descriptor: number): 'none' | 'cached' | 'through' {
    const open = this.#open.get(descriptor);
    if (open?.inode.type !== S_IFREG) return 'none';
    return (open.flags & (O_SYNC | O_DSYNC)) === 0 ? 'cached' : 'through';
  }

  truncate(descriptor: number, length: number): void {
    const { inode, flags } = this.#opened(descriptor);
    if (!isWritable(flags) || inode.type !== S_IFREG) fail('EINVAL');
    this.files.resize(inode, length, this.boot.wallMs());
  }

  /** Undefined for a descriptor that is not open. */
  mark(descriptor: number, isDataOnly = false): SyncMark | undefined {
    const open = this.#open.get(descriptor);
    return open === undefined ? undefined : this.files.mark(open.inode, isDataOnly);
  }

  /** For the sync that ends a write with `O_SYNC` or `O_DSYNC`. */
  markOfWrite(descriptor: number): SyncMark | undefined {
    const open = this.#open.get(descriptor);
    return open && this.files.mark(open.inode, (open.flags & O_SYNC) !== O_SYNC, open.written);
  }

  sync(descriptor: number, mark: SyncMark | undefined): void {
    const { inode, device } = this.#opened(descriptor);
    if (device !== undefined) fail('EINVAL');
    this.files.sync(inode, mark ?? fail('EBADF'));
  }

  /** The inode of a descriptor or a path. */
  inode(of: number | string, follows = true): Inode {
    return typeof of === 'number' ? this.#opened(of).inode : this.#existing(of, follows);
  }

  /** Undefined if the path leads nowhere. */
  inodeIfAny(path: string, follows: boolean): Inode | undefined {
    try {
      return this.#find(path, follows).inode;
    } catch (error) {
      if (error instanceof SystemFailure) return undefined;
      throw error;
    }
  }

  access(path: string, mode: number): void {
    const { mode: has } = this.#existing(path);
    if ((mode & X_OK) !== 0 && (has & 0o111) === 0) fail('EACCES');
  }

  chmod(of: number | string, mode: number): void {
    const inode = this.inode(of);
    inode.mode = inode.type | (mode & PERMISSIONS);
  }

  realpath(path: string): string {
    const place = this.#find(path, true);
    return place.inode === undefined ? fail('ENOENT') : place.path;
  }

  readlink(path: string): string {
    const inode = this.#existing(path, false);
    return inode.type === S_IFLNK ? inode.target : fail('EINVAL');
  }

  list(path: string): [string, Inode][] {
    const inode = this.#existing(path);
    return inode.type === S_IFDIR ? this.files.list(inode) : fail('ENOTDIR');
  }

  mkdir(path: string, mode: number): void {
    this.#create(this.#free(path), S_IFDIR, mode);
  }

  symlink(target: string, path: string): void {
    this.files.create(this.#free(path), S_IFLNK | 0o777, this.boot.wallMs(), target === '' ? fail('ENOENT') : target);
  }

  link(existing: string, path: string): void {
    const inode = this.#existing(existing, false);
    const place = this.#free(path);
    if (inode.type === S_IFDIR) fail('EPERM');
    this.files.changeNames(this.boot.wallMs(), [place, inode]);
  }

  unlink(path: string): void {
    const place = this.#find(path, false);
    if ((place.inode ?? fail('ENOENT')).type === S_IFDIR) fail('EISDIR');
    this.files.changeNames(this.boot.wallMs(), [place, undefined]);
  }

  rmdir(path: string): void {
    const place = this.#find(path, false);
    if (/(^|\/)\.$/.test(path)) fail('EINVAL');
    this.#expectEmptyDirectory(place.inode ?? fail('ENOENT'));
    this.files.changeNames(this.boot.wallMs(), [place, undefined]);
  }

  rename(oldPath: string, newPath: string): void {
    const from = this.#find(oldPath, false);
    const to = this.#find(newPath, false);
    const inode = from.inode ?? fail('ENOENT');
    if (to.inode === inode) return;
    if (from.name === '' || to.name === '') fail('EBUSY');
    if (to.path.startsWith(`${from.path}/`)) fail('EINVAL');
    if (to.inode !== undefined && inode.type === S_IFDIR) this.#expectEmptyDirectory(to.inode);
    else if (to.inode?.type === S_IFDIR) fail(from.path.startsWith(`${to.path}/`) ? 'ENOTEMPTY' : 'EISDIR');
    this.files.changeNames(this.boot.wallMs(), [to, inode], [from, undefined]);
  }

  #expectEmptyDirectory(inode: Inode): void {
    if (inode.type !== S_IFDIR) fail('ENOTDIR');
    if (this.files.list(inode).length > 0) fail('ENOTEMPTY');
  }

  #create(place: Place, type: number, mode: number): Inode {
    return this.files.create(place, type | (mode & PERMISSIONS & ~UMASK), this.boot.wallMs());
  }

  #opened(descriptor: number): OpenFile {
    return this.#open.get(descriptor) ?? fail('EBADF');
  }

  #existing(path: string, follows = true): Inode {
    return this.#find(path, follows).inode ?? fail('ENOENT');
  }

  #free(path: string): Place {
    const place = this.#find(path.replace(/(?<=[^/])\/+$/, ''), false);
    return place.inode === undefined ? place : fail('EEXIST');
  }

  #find(path: string, follows: boolean): Place {
    if (path === '') fail('ENOENT');
    return this.files.find(path.startsWith('/') ? path : `${this.boot.cwd}/${path}`, follows);
  }
}

function isWritable(flags: number): boolean {
  return (flags & (O_WRONLY | O_RDWR)) !== O_RDONLY;
}
