/**
 * The functions of `fs`, each written once for its synchronous, callback and promise forms. A function is a generator that checks its
 * arguments, and then yields before each system call. There time passes, other calls may complete, and the power may fail.
 */
import { constants, type Dirent } from 'node:fs';
import { posix } from 'node:path';
import type { Inode } from './file-system.ts';
import {
  asBigints,
  createDirent,
  createStats,
  descriptorOf,
  encodeData,
  encoded,
  expectNotAborted,
  millisecondsOf,
  modeOf,
  type Options,
  parseFileOptions,
  parseFilePosition,
  parseOpenFlags,
  type Stats,
  validateBuffer,
  validateInteger,
  validatePath,
  wrongType,
} from './fs-values.ts';
import { nodeError } from './refusals.ts';
import { fileError, type SystemCalls } from './system-calls.ts';

const { O_CREAT, O_TRUNC, S_IFDIR, S_IFLNK, COPYFILE_EXCL } = constants;

/** What the next system call does: `look` changes nothing on the disk, `name` changes a directory, `write` the bytes of a file. */
export type CallKind = 'look' | 'name' | 'write' | 'sync';
export type Steps<Result> = Generator<CallKind, Result, void>;

/** The promise forms of Node write a file in pieces of this length, so other writes and a kill can come between them. */
export const PIECE_BYTES: number = 512 * 1024;

const TEMPORARY_LETTERS = 'abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789';
const FREE_BLOCKS = 2 ** 24;

/** The public methods have the names and arguments of Node's functions. */
export class FileOperations {
  readonly #calls: SystemCalls;
  readonly #draw: () => number;

  constructor(calls: SystemCalls) {
    this.#calls = calls;
    this.#draw = calls.boot.draws('mkdtemp');
  }

  open(file: unknown, flags?: unknown, mode?: unknown): Steps<number> {
    const path = this.#path(file);
    const bits = parseOpenFlags(flags ?? 'r');
    const permissions = modeOf(mode, 0o666);
    return this.#call((bits & (O_CREAT | O_TRUNC)) === 0 ? 'look' : 'name', 'open', [path], () =>
      this.#calls.open(path, bits, permissions),
    );
  }

  close(fd: unknown): Steps<void> {
    const descriptor = descriptorOf(fd);
    return this.#call('look', 'close', [], () => this.#calls.close(descriptor));
  }

  /** `rest`: offset, length and position, or an object with them. */
  *read(fd: unknown, buffer: unknown, ...rest: unknown[]): Steps<number> {
    const descriptor = descriptorOf(fd);
    const { bytes, position } = parseBufferRange(validateBuffer(buffer), rest);
    const read = yield* this.#call('look', 'read', [], () =>
      bytes.length === 0 ? bytes : this.#calls.read(descriptor, bytes.length, position),
    );
    bytes.set(read);
    return read.length;
  }

  *readv(fd: unknown, buffers: unknown, position?: unknown): Steps<number> {
    const views = validateBuffers(buffers);
    const all = new Uint8Array(views.reduce((sum, { length }) => sum + length, 0));
    const count = yield* this.read(fd, all, 0, all.length, position);
    let left = all.subarray(0, count);
    for (const view of views) {
      view.set(left.subarray(0, view.length));
      left = left.subarray(view.length);
    }
    return count;
  }

  /** `rest`: as for `read`, or the position and encoding of a string. */
  *write(fd: unknown, data: unknown, ...rest: unknown[]): Steps<number> {
    const descriptor = descriptorOf(fd);
    const all = encodeData(data, rest[1], 'buffer');
    const { bytes, position } =
      typeof data === 'string' ? { bytes: all, position: parseFilePosition(rest[0]) } : parseBufferRange(all, rest);
    const writes = this.#calls.writesOf(descriptor);
    let mark: ReturnType<SystemCalls['mark']>;
    const count = yield* this.#call(writes === 'none' ? 'look' : 'write', 'write', [], () => {
      const written = this.#calls.write(descriptor, bytes, position);
      if (writes === 'through') mark = this.#calls.markOfWrite(descriptor);
      return written;
    });
    if (writes === 'through') yield* this.#call('sync', 'write', [], () => this.#calls.sync(descriptor, mark));
    return count;
  }

  writev(fd: unknown, buffers: unknown, position?: unknown): Steps<number> {
    return this.write(fd, Buffer.concat(validateBuffers(buffers)), { position });
  }

  fsync(fd: unknown): Steps<void> {
    return this.#sync(descriptorOf(fd), 'fsync');
  }

  fdatasync(fd: unknown): Steps<void> {
    return this.#sync(descriptorOf(fd), 'fdatasync');
  }

  ftruncate(fd: unknown, length?: unknown): Steps<void> {
    const descriptor = descriptorOf(fd);
    const size = validateLength(length);
    return this.#call('write', 'ftruncate', [], () => this.#calls.truncate(descriptor, size));
  }

  truncate(file: unknown, length?: unknown): Steps<void> {
    const size = validateLength(length);
    return this.#using(file, 'r+', undefined, (descriptor) => this.ftruncate(descriptor, size));
  }

  *readFile(file: unknown, given?: unknown): Steps<Buffer | string> {
    const options = parseFileOptions(given);
    const bytes = yield* this.#using(file, options['flag'] ?? 'r', undefined, (descriptor) =>
      this.#call('look', 'read', [], () => {
        expectNotAborted(options);
        return this.#calls.read(descriptor, Number.POSITIVE_INFINITY, undefined);
      }),
    );
    const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
    return options.encoding ? buffer.toString(options.encoding as BufferEncoding) : buffer;
  }

  writeFile(file: unknown, data: unknown, given?: unknown, pieceBytes?: number): Steps<void> {
    return this.#writeFile(file, data, parseFileOptions(given), 'w', pieceBytes);
  }

  appendFile(file: unknown, data: unknown, given?: unknown, pieceBytes?: number): Steps<void> {
    return this.#writeFile(file, data, parseFileOptions(given), 'a', pieceBytes);
  }

  *copyFile(source: unknown, destination: unknown, mode?: unknown): Steps<void> {
    const paths = [this.#path(source, 'src'), this.#path(destination, 'dest')] as const;
    const flag = (validateInteger(mode ?? 0, 'mode', 0, 7) & COPYFILE_EXCL) === 0 ? 'w' : 'wx';
    const inode = yield* this.#call('look', 'copyfile', paths, () => this.#calls.inode(paths[0]));
    if (flag === 'w' && this.#inodeIfAny(paths[1], true) === inode) return;
    try {
      yield* this.writeFile(paths[1], yield* this.readFile(paths[0]), { flag });
      yield* this.chmod(paths[1], inode.mode);
    } catch (error) {
      throw fileError(Object(error).code, 'copyfile', ...paths);
    }
  }

  *cp(source: unknown, destination: unknown, given?: unknown): Steps<void> {
    const from = this.#path(source, 'src');
    const to = this.#path(destination, 'dest');
    const options = parseFileOptions(given);
    const { recursive, force = true, errorOnExist, dereference, filter, preserveTimestamps } = options;
    const isWanted = typeof filter === 'function' ? filter(from, to) : true;
    if (typeof Object(isWanted).then === 'function') this.#calls.boot.refuse('fs.cp with an asynchronous filter');
    const inode = yield* this.#call('look', 'lstat', [from], () => (isWanted ? this.#calls.inode(from, dereference === true) : undefined));
    if (inode === undefined) return;
    const absoluteFrom = this.#absolute(from);
    const absoluteTo = this.#absolute(to);
    if (`${absoluteTo}/`.startsWith(`${absoluteFrom}/`)) throw nodeError(Error, 'ERR_FS_CP_EINVAL', `Cannot copy ${from} into itself`);
    if (inode.type === S_IFDIR) {
      if (recursive !== true) throw nodeError(Error, 'ERR_FS_EISDIR', `Path is a directory: cp returned EISDIR (${from} is a directory)`);
      yield* this.mkdir(to, { recursive, mode: inode.mode });
      for (const [name] of yield* this.#list(from, 'opendir')) yield* this.cp(posix.join(from, name), posix.join(to, name), options);
      return;
    }
    if (this.#inodeIfAny(to, false) !== undefined) {
      if (force !== true && errorOnExist === true) throw nodeError(Error, 'ERR_FS_CP_EEXIST', `Target already exists: ${to}`);
      if (force !== true) return;
      yield* this.unlink(to);
    }
    yield* this.mkdir(posix.dirname(to), { recursive: true });
    if (inode.type !== S_IFLNK) yield* this.copyFile(from, to);
    else yield* this.symlink(options['verbatimSymlinks'] === true ? inode.target : posix.resolve(absoluteFrom, '..', inode.target), to);
    if (preserveTimestamps === true) yield* this.lutimes(to, inode.accessedMs / 1000, inode.modifiedMs / 1000);
  }

  stat(file: unknown, given?: unknown): Steps<Stats | undefined> {
    return this.#stat('stat', this.#path(file), parseFileOptions(given));
  }

  lstat(file: unknown, given?: unknown): Steps<Stats | undefined> {
    return this.#stat('lstat', this.#path(file), parseFileOptions(given));
  }

  fstat(fd: unknown, given?: unknown): Steps<Stats | undefined> {
    return this.#stat('fstat', descriptorOf(fd), parseFileOptions(given));
  }

  *statfs(file: unknown, given?: unknown): Steps<object> {
    const path = this.#path(file);
    const { bigint } = parseFileOptions(given);
    yield* this.#call('look', 'statfs', [path], () => this.#calls.inode(path));
    const blocks = 2 * FREE_BLOCKS;
    const free = Math.min(FREE_BLOCKS, this.#calls.files.disk.space.freeCount);
    const figures = { type: 0xef53, bsize: 4096, blocks, bfree: free, bavail: free, files: blocks, ffree: FREE_BLOCKS };
    return bigint === true ? asBigints(figures) : figures;
  }

  access(file: unknown, mode?: unknown): Steps<void> {
    const path = this.#path(file);
    const bits = validateInteger(mode ?? 0, 'mode', 0, 7);
    return this.#call('look', 'access', [path], () => this.#calls.access(path, bits));
  }

  chmod(file: unknown, mode: unknown): Steps<void> {
    const path = this.#path(file);
    const bits = modeOf(mode);
    return this.#call('look', 'chmod', [path], () => this.#calls.chmod(path, bits));
  }

  fchmod(fd: unknown, mode: unknown): Steps<void> {
    const descriptor = descriptorOf(fd);
    const bits = modeOf(mode);
    return this.#call('look', 'fchmod', [], () => this.#calls.chmod(descriptor, bits));
  }

  /** There is only one user, so the owner stays. */
  *chown(file: unknown): Steps<void> {
    yield* this.#inode('chown', this.#path(file));
  }

  *lchown(file: unknown): Steps<void> {
    yield* this.#inode('lchown', this.#path(file));
  }

  *fchown(fd: unknown): Steps<void> {
    yield* this.#inode('fchown', descriptorOf(fd));
  }

  utimes(file: unknown, accessed: unknown, modified: unknown): Steps<void> {
    return this.#setTimes('utime', this.#path(file), accessed, modified);
  }

  lutimes(file: unknown, accessed: unknown, modified: unknown): Steps<void> {
    return this.#setTimes('lutime', this.#path(file), accessed, modified);
  }

  futimes(fd: unknown, accessed: unknown, modified: unknown): Steps<void> {
    return this.#setTimes('futime', descriptorOf(fd), accessed, modified);
  }

  realpath(file: unknown, given?: unknown): Steps<string | Buffer> {
    const path = this.#path(file);
    const options = parseFileOptions(given);
    return this.#call('look', 'realpath', [path], () => encoded(this.#calls.realpath(path), options));
  }

  readlink(file: unknown, given?: unknown): Steps<string | Buffer> {
    const path = this.#path(file);
    const options = parseFileOptions(given);
    return this.#call('look', 'readlink', [path], () => encoded(this.#calls.readlink(path), options));
  }

  symlink(target: unknown, file: unknown): Steps<void> {
    const paths = [this.#path(target, 'target'), this.#path(file)] as const;
    return this.#call('name', 'symlink', paths, () => this.#calls.symlink(...paths));
  }

  link(existing: unknown, file: unknown): Steps<void> {
    const paths = [this.#path(existing, 'existingPath'), this.#path(file, 'newPath')] as const;
    return this.#call('name', 'link', paths, () => this.#calls.link(...paths));
  }

  rename(from: unknown, to: unknown): Steps<void> {
    const paths = [this.#path(from, 'oldPath'), this.#path(to, 'newPath')] as const;
    return this.#call('name', 'rename', paths, () => this.#calls.rename(...paths));
  }

  unlink(file: unknown): Steps<void> {
    const path = this.#path(file);
    return this.#call('name', 'unlink', [path], () => this.#calls.unlink(path));
  }

  /** With `recursive`, returns the first directory that it has made. */
  mkdir(file: unknown, given?: unknown): Steps<string | undefined> {
    const path = this.#path(file);
    const options = typeof given === 'number' || typeof given === 'string' ? { mode: given } : parseFileOptions(given);
    const mode = modeOf(options['mode'], 0o777);
    const withParents = (directory: string): string | undefined => {
      if (this.#calls.inodeIfAny(directory, true)?.type === S_IFDIR) return undefined;
      const parent = posix.dirname(directory);
      const first = parent !== directory && this.#calls.inodeIfAny(parent, false) === undefined ? withParents(parent) : undefined;
      if (first === undefined || this.#calls.inodeIfAny(directory, true) === undefined) this.#calls.mkdir(directory, mode);
      return first ?? directory;
    };
    const isRecursive = Reflect.get(options, 'recursive') === true;
    return this.#call('name', 'mkdir', [path], () => (isRecursive ? withParents(path) : void this.#calls.mkdir(path, mode)));
  }

  *mkdtemp(prefix: unknown, given?: unknown): Steps<string | Buffer> {
    const start = this.#path(prefix, 'prefix');
    const options = parseFileOptions(given);
    const letters = Array.from({ length: 6 }, () => TEMPORARY_LETTERS[Math.floor(this.#draw() * TEMPORARY_LETTERS.length)]);
    const path = start + letters.join('');
    yield* this.#call('name', 'mkdtemp', [`${start}XXXXXX`], () => this.#calls.mkdir(path, 0o700));
    return encoded(path, options);
  }

  rmdir(file: unknown, given?: unknown): Steps<void> {
    const path = this.#path(file);
    if (parseFileOptions(given)['recursive'] === true && this.#inodeIfAny(path, false)?.type === S_IFDIR) return this.rm(path, given);
    return this.#call('name', 'rmdir', [path], () => this.#calls.rmdir(path));
  }

  *rm(file: unknown, given?: unknown): Steps<void> {
    const path = this.#path(file);
    const { recursive, force } = parseFileOptions(given);
    try {
      const inode = yield* this.#inode('lstat', path);
      if (inode.type !== S_IFDIR) return yield* this.unlink(path);
      if (recursive !== true) throw nodeError(Error, 'ERR_FS_EISDIR', `Path is a directory: rm returned EISDIR (is a directory) ${path}`);
      for (const [name] of yield* this.#list(path, 'scandir')) yield* this.rm(`${path}/${name}`, { recursive, force: true });
      yield* this.rmdir(path);
    } catch (error) {
      if (force !== true || Object(error).code !== 'ENOENT') throw error;
    }
  }

  readdir(file: unknown, given?: unknown): Steps<unknown[]> {
    return this.#readdir(this.#path(file), parseFileOptions(given), 'scandir');
  }

  /** Returns all entries at once. */
  opendir(file: unknown, given?: unknown): Steps<Dirent[]> {
    return this.#readdir(this.#path(file), { ...parseFileOptions(given), withFileTypes: true }, 'opendir') as Steps<Dirent[]>;
  }

  *#readdir(path: string, options: Options, syscall: string): Steps<unknown[]> {
    const found: unknown[] = new this.#calls.boot.global.Array();
    const directories = [''];
    for (const directory of directories) {
      const parent = directory === '' ? path : posix.join(path, directory);
      for (const [name, inode] of yield* this.#list(parent, syscall)) {
        const inner = posix.join(directory, name);
        found.push(options['withFileTypes'] === true ? createDirent(encoded(name, options), inode, parent) : encoded(inner, options));
        if (options['recursive'] === true && inode.type === S_IFDIR) directories.push(inner);
      }
    }
    return found;
  }

  #list(path: string, syscall: string): Steps<[string, Inode][]> {
    return this.#call('look', syscall, [path], () => this.#calls.list(path));
  }

  *#writeFile(file: unknown, data: unknown, options: Options, flag: string, pieceBytes: unknown): Steps<void> {
    const bytes = encodeData(data, options.encoding);
    if (options.signal?.aborted === true) yield 'look';
    expectNotAborted(options);
    const length = pieceBytes === PIECE_BYTES ? PIECE_BYTES : bytes.length;
    yield* this.#using(file, options['flag'] || flag, options['mode'], (descriptor) => this.#writeAll(descriptor, bytes, length, options));
  }

  *#writeAll(descriptor: number, bytes: Uint8Array, pieceBytes: number, { flush }: Options): Steps<void> {
    let count = yield* this.write(descriptor, bytes.subarray(0, pieceBytes));
    while (count < bytes.length) count += yield* this.write(descriptor, bytes.subarray(count, count + pieceBytes));
    if (flush === true) yield* this.fsync(descriptor);
  }

  /** Opens a path for `use`, and closes it again. A descriptor stays open. */
  *#using<Result>(file: unknown, flags: unknown, mode: unknown, use: (descriptor: number) => Steps<Result>): Steps<Result> {
    if (typeof file === 'number') return yield* use(descriptorOf(file));
    const descriptor = yield* this.open(file, flags, mode);
    try {
      return yield* use(descriptor);
    } finally {
      yield* this.close(descriptor);
    }
  }

  #sync(descriptor: number, syscall: string): Steps<void> {
    const mark = this.#calls.mark(descriptor, syscall === 'fdatasync');
    return this.#call('sync', syscall, [], () => this.#calls.sync(descriptor, mark));
  }

  *#stat(syscall: string, of: string | number, options: Options): Steps<Stats | undefined> {
    try {
      return createStats(this.#calls.boot, yield* this.#inode(syscall, of), options);
    } catch (error) {
      if (options['throwIfNoEntry'] === false && ['ENOENT', 'ENOTDIR'].includes(Object(error).code)) return undefined;
      throw error;
    }
  }

  *#setTimes(syscall: string, of: string | number, accessed: unknown, modified: unknown): Steps<void> {
    const times = { accessedMs: millisecondsOf(accessed), modifiedMs: millisecondsOf(modified) };
    Object.assign(yield* this.#inode(syscall, of), times);
  }

  /** System calls whose names begin with `l` do not follow a symbolic link. */
  #inode(syscall: string, of: string | number): Steps<Inode> {
    return this.#call('look', syscall, typeof of === 'string' ? [of] : [], () => this.#calls.inode(of, !syscall.startsWith('l')));
  }

  #inodeIfAny(path: string, follows: boolean): Inode | undefined {
    return this.#calls.call('stat', [path], () => this.#calls.inodeIfAny(path, follows));
  }

  *#call<Result>(kind: CallKind, syscall: string, paths: readonly string[], act: () => Result): Steps<Result> {
    yield kind;
    return this.#calls.call(syscall, paths, act);
  }

  #path(value: unknown, name?: string): string {
    return validatePath(this.#calls.boot, value, name);
  }

  #absolute(path: string): string {
    return posix.resolve(this.#calls.boot.cwd, path);
  }
}

function parseBufferRange(
  view: Uint8Array,
  [first, second, third]: readonly unknown[],
): { bytes: Uint8Array; position: number | undefined } {
  const given = typeof first === 'object' && first !== null ? (first as Options) : { offset: first, length: second, position: third };
  const offset = validateInteger(given['offset'] ?? 0, 'offset', 0, view.length);
  const length = validateInteger(given['length'] ?? view.length - offset, 'length', 0, view.length - offset);
  return { bytes: view.subarray(offset, offset + length), position: parseFilePosition(given['position']) };
}

function validateBuffers(buffers: unknown): Uint8Array[] {
  if (!Array.isArray(buffers)) throw wrongType('buffers', 'an ArrayBufferView[]', buffers);
  return buffers.map((buffer) => validateBuffer(buffer, 'buffers'));
}

function validateLength(length: unknown): number {
  return Math.max(0, validateInteger(length ?? 0, 'len', Number.MIN_SAFE_INTEGER));
}
