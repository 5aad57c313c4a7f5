/**
 * One node's file system on the disk model. The real files of the machine show through it until a program changes them, and no change
 * reaches them.
 *
 * Changes of names (creating, linking, renaming, removing) become durable in order, as in a journal. The fsync of a file or directory makes
 * those durable that concern it, and all earlier ones. The bytes of a file become durable by its own fsync or with age, not by a rename.
 * With `fileSystem: 'ext4'`, the rules of `Ext4Journal` keep more. With `posix`, only the fsync of a directory makes its names durable.
 */
import { constants, lstatSync, readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { posix } from 'node:path';
import { type NodeId, orUndefined, type ServiceNodes } from '../../../core/index.ts';
import type { DiskRule } from '../../capabilities.ts';
import { type Device, type DiskTally, Ext4Journal, type Loss, NameJournal, needsBlock, type Range } from '../../disk-model/index.ts';
import { SimulatedDisk } from '../disk.ts';
import { DiskFile } from '../disk-file.ts';
import type { ProgramWorld } from './layout.ts';
import { machineFile } from './machine.ts';

const { S_IFMT, S_IFREG, S_IFDIR, S_IFLNK, S_IFCHR } = constants;

/** Limits of Linux. */
const SYMLINKS_MAX = 40;
const NAME_BYTES_MAX = 255;
/** Files are held in memory. */
const FILE_BYTES_MAX: number = 256 * 1024 * 1024;
/** The time of files that no program has changed: 2020-01-01. */
const UNCHANGED_MS = 1_577_836_800_000;

/** A system call has failed with this `errno` code. */
export class SystemFailure {
  readonly code: string;

  constructor(code: string) {
    this.code = code;
  }
}

/** A system call asks for something that is not simulated. */
export class Unsupported {
  readonly what: string;

  constructor(what: string) {
    this.what = what;
  }
}

export function fail(code: string): never {
  throw new SystemFailure(code);
}

export class Inode {
  readonly number: number;
  /** The type and the permissions. Permissions are kept, but not enforced. */
  mode: number;
  links = 0;
  accessedMs: number;
  modifiedMs: number;
  changedMs: number;
  readonly bornMs: number;
  /** The number of the latest change of names that concerns this inode. */
  nameMark = 0;
  /** That of its creation. */
  bornMark = 0;
  /** Of a directory. Undefined hides the real file of that name. */
  readonly entries: Map<string, Inode | undefined> = new Map();
  /** Of a symbolic link. */
  target = '';
  readonly file: DiskFile;
  /** The real directory whose entries show through, or the real file whose bytes have not been read yet. */
  real: { readonly path: string; readonly size: number } | undefined;

  constructor(number: number, mode: number, file: DiskFile, nowMs: number) {
    this.number = number;
    this.mode = mode;
    this.accessedMs = nowMs;
    this.modifiedMs = nowMs;
    this.changedMs = nowMs;
    this.bornMs = nowMs;
    this.file = file;
    this.file.isNamed = true;
  }

  get type(): number {
    return this.mode & S_IFMT;
  }

  get isDirectory(): boolean {
    return this.type === S_IFDIR;
  }

  get size(): number {
    if (this.type === S_IFDIR) return 4096;
    return this.type === S_IFLNK ? Buffer.byteLength(this.target) : (this.real?.size ?? this.file.length);
  }

  modified(nowMs: number): void {
    this.modifiedMs = nowMs;
    this.changedMs = nowMs;
  }
}

/** Where a path leads. The last name need not exist. */
export interface Place {
  readonly directory: Inode;
  /** Empty for the root. */
  readonly name: string;
  readonly inode: Inode | undefined;
  /** The path without symbolic links, `.` and `..`. */
  readonly path: string;
}

/** What an fsync that is requested now will make durable. */
export interface SyncMark {
  readonly bytes: number;
  readonly names: number;
  readonly range: Range | undefined;
}

interface EntryChange {
  readonly directory: Inode;
  readonly name: string;
  readonly before: Inode | undefined;
  readonly after: Inode | undefined;
}

/** Whether the path describes the real machine, whose state no run may depend on. */
export function isOfMachine(path: string): boolean {
  return /^\/(proc|sys|dev)\//.test(path) && !Object.hasOwn(devices, path) && machineFile(path) === undefined;
}

/** The devices that exist, with the descriptor to which a write goes; 0: it goes nowhere. */
export const devices: Readonly<Record<string, 0 | 1 | 2>> = { '/dev/null': 0, '/dev/stdout': 1, '/dev/stderr': 2 };

export class FileSystem {
  readonly disk: SimulatedDisk;
  readonly #world: ProgramWorld;
  readonly #node: NodeId;
  readonly #dataFolder: string;
  #root: Inode;
  #inodeCount = 0;
  /** A rename changes two entries at once. */
  readonly #names: NameJournal<readonly EntryChange[]>;
  readonly #isPosix: boolean;
  readonly #ext4: Ext4Journal<readonly EntryChange[]> | undefined;
  readonly #device: Device;
  #writesThrough = false;

  constructor(world: ProgramWorld, node: NodeId, dataFolder: string, fileSystem?: ServiceNodes['fileSystem']) {
    const { seed, plan, loop, journal } = world;
    this.disk = new SimulatedDisk({ node, seed, plan: plan.disk, loop, journal });
    this.#device = { space: this.disk.space, now: this.disk.now, reorders: true, keepsCutBytes: fileSystem === 'posix' };
    const committed = (changes: readonly EntryChange[]): void => {
      for (const change of changes) this.#release(change);
    };
    this.#names = new NameJournal(committed, this.disk.now, fileSystem);
    this.#isPosix = fileSystem === 'posix';
    this.#ext4 = fileSystem === 'ext4' ? new Ext4Journal(this.#names, []) : undefined;
    this.#world = world;
    this.#node = node;
    this.#dataFolder = dataFolder;
    this.#root = this.#format();
  }

  /** How a fault has damaged the data. Undefined if it is intact. */
  get damage(): string | undefined {
    return this.disk.damage;
  }

  /** Whether a fault has made a call of the running process fail. */
  get hasFailed(): boolean {
    return this.disk.hasFailed;
  }

  crash(): void {
    this.disk.crash();
  }

  cutPower(): Loss {
    let lost: EntryChange[] = [];
    const loss = this.disk.cutPower(() => {
      lost = (this.#ext4 ?? this.#names).takeLost(this.disk.drawsOfCut('/')).flat();
    });
    this.#world.journal.record(this.#world.loop.nowUs, 'loss', this.#node, lost.length);
    const undone = lost.reverse().map((change) => {
      const { directory, name, before, after } = change;
      return directory.entries.get(name) === after ? setEntry(directory, name, before) : change;
    });
    this.#names.commit(this.#names.mark);
    for (const change of undone) this.#release(change);
    return loss;
  }

  apply(fault: string, rule: DiskRule | undefined): void {
    this.disk.apply(fault, rule);
  }

  tally(fault: string): DiskTally {
    return this.disk.tally(fault);
  }

  wipe(): void {
    this.disk.wipe();
    this.#forgetNames();
  }

  erase(): void {
    this.disk.erase();
    this.#forgetNames();
  }

  #forgetNames(): void {
    this.#names.clear();
    this.#root = this.#format();
  }

  readText(path: string): string | undefined {
    return orUndefined(() => {
      const { inode } = this.find(path, true);
      return inode && Buffer.from(this.fileOf(inode).content()).toString();
    });
  }

  /** What a new boot would read under this name in the data folder; no bytes if there is no such file. */
  read(name: string): Uint8Array {
    try {
      return this.find(`${this.#dataFolder}/${name}`, true).inode?.file.content() ?? new Uint8Array();
    } catch (error) {
      if (error instanceof SystemFailure) return new Uint8Array();
      throw error;
    }
  }

  /** Puts a file of the harness at this absolute path, and creates its folders. That is no change of the disk, so no fault undoes it. */
  provide(path: string, text: string): void {
    let directory = this.#root;
    for (const name of posix.dirname(path).split('/').filter(Boolean)) {
      const inner = this.#entry(directory, name) ?? this.#inode(S_IFDIR | 0o755, name);
      if (directory.entries.get(name) !== inner) setEntry(directory, name, inner);
      directory = inner;
    }
    setEntry(directory, posix.basename(path), this.#ofMachine(path, text));
  }

  /** Shows a folder of another file system at the same path. What is changed through this one is durable at once, without disk faults. */
  mount(other: FileSystem, folder: string): void {
    const { directory, name } = this.find(folder, false);
    setEntry(directory, name, other.find(folder, false).inode);
    this.#writesThrough = true;
  }

  /** Follows an absolute path. `follows`: also a symbolic link at its end. */
  find(path: string, follows: boolean): Place {
    const left = path.split('/').reverse();
    const steps: { readonly name: string; readonly inode: Inode }[] = [];
    const pathOf = (...more: string[]): string => `/${[...steps.map(({ name }) => name), ...more].join('/')}`;
    let linkCount = 0;
    for (let name = left.pop(); name !== undefined; name = left.pop()) {
      const directory = steps.at(-1)?.inode ?? this.#root;
      if (directory.type !== S_IFDIR) fail('ENOTDIR');
      if (name === '..') steps.pop();
      if (name === '' || name === '.' || name === '..') continue;
      if (Buffer.byteLength(name) > NAME_BYTES_MAX) fail('ENAMETOOLONG');
      const inode = this.#entry(directory, name);
      if (inode === undefined) return left.some((rest) => rest !== '') ? fail('ENOENT') : { directory, name, inode, path: pathOf(name) };
      if (inode.type === S_IFLNK && (follows || left.length > 0)) {
        linkCount += 1;
        if (linkCount > SYMLINKS_MAX) fail('ELOOP');
        if (inode.target.startsWith('/')) steps.length = 0;
        left.push(...inode.target.split('/').reverse());
      } else steps.push({ name, inode });
    }
    const { name, inode } = steps.at(-1) ?? { name: '', inode: this.#root };
    return { directory: steps.at(-2)?.inode ?? this.#root, name, inode, path: pathOf() };
  }

  /** The entries of a directory, sorted by name. */
  list(directory: Inode): [string, Inode][] {
    const { real, entries } = directory;
    const names = new Set([...entries.keys(), ...(real === undefined ? [] : onRealDisk(() => readdirSync(real.path)))]);
    return [...names].sort().flatMap((name) => {
      const inode = this.#entry(directory, name);
      return inode === undefined ? [] : [[name, inode]];
    });
  }

  create(place: Place, mode: number, nowMs: number, target = ''): Inode {
    const inode = this.#inode(mode, place.path, nowMs);
    if (needsBlock(mode, target)) {
      if (this.disk.space.freeCount === 0) this.#needSpace(inode.file);
      inode.file.occupy(0, 1);
    }
    inode.target = target;
    this.changeNames(nowMs, [place, inode]);
    inode.bornMark = inode.nameMark;
    return inode;
  }

  /** Gives each place its new inode, or removes its name. A power cut undoes all of these changes or none. */
  changeNames(nowMs: number, ...changes: readonly (readonly [Place, Inode | undefined])[]): void {
    const { journal, loop } = this.#world;
    for (const [place, inode] of changes) if (inode !== undefined && place.inode !== undefined) this.#ext4?.flush(inode.file);
    const mark = this.#names.mark + 1;
    for (const [{ directory, path }, inode] of changes) {
      journal.record(loop.nowUs, 'replace', this.#node, inode === undefined ? 0 : 1, path);
      directory.modified(nowMs);
      directory.nameMark = mark;
      if (inode === undefined) continue;
      inode.nameMark = mark;
      inode.changedMs = nowMs;
      inode.file.name = this.#shownName(path);
    }
    const entries = changes.map(([{ directory, name }, inode]) => setEntry(directory, name, inode));
    for (const { before } of entries) if (before?.links === 0) before.file.unlinked();
    this.#names.add(entries, entries);
    for (const { before, after } of entries) for (const inode of [before, after]) if (inode !== undefined) this.#ext4?.touch(inode.file);
  }

  /** The bytes of a regular file. */
  fileOf(inode: Inode): DiskFile {
    const { real, file } = inode;
    if (real === undefined) return file;
    expectSize(real.size);
    file.replace(onRealDisk(() => readFileSync(real.path)));
    inode.real = undefined;
    return file;
  }

  /** Returns how many bytes were written: on a full disk, those for which the file has space. */
  write(inode: Inode, offset: number, bytes: Uint8Array, nowMs: number): number {
    expectSize(offset + bytes.length);
    const file = this.fileOf(inode);
    const size = file.roomAt(offset, bytes.length);
    if (size === 0) this.#needSpace(file);
    else if (size < bytes.length) this.disk.needSpace(file);
    const write = (): void => this.disk.write(file, offset, bytes.subarray(0, size));
    if (this.#ext4 === undefined) write();
    else this.#ext4.write(file, write);
    this.#modified(inode, nowMs);
    return size;
  }

  resize(inode: Inode, length: number, nowMs: number): void {
    expectSize(length);
    const file = this.fileOf(inode);
    if (this.#ext4 === undefined) this.disk.resize(file, length);
    else this.#ext4.resize(file, () => this.disk.resize(file, length));
    this.#modified(inode, nowMs);
  }

  /** A descriptor of the file was closed. */
  close(inode: Inode): void {
    this.#ext4?.close(inode.file);
  }

  /** `range`: of a write with `O_SYNC` or `O_DSYNC`. */
  mark(inode: Inode, isDataOnly: boolean, range?: Range): SyncMark {
    const { isDirectory } = inode;
    const own = isDataOnly && !isDirectory ? inode.bornMark : inode.nameMark;
    const ofExt4 = this.#ext4 && (isDirectory ? this.#names.mark : this.#ext4.markOfSync(inode.file, isDataOnly, range));
    return { bytes: inode.file.mark, names: Math.max(own, ofExt4 ?? 0), range };
  }

  sync(inode: Inode, mark: SyncMark): void {
    const result = this.disk.sync(inode.file, mark.bytes, mark.range);
    if (result === 'skipped') return;
    if (result !== 'done') fail(result);
    if (inode.type === S_IFDIR) this.#names.commitDirectory(inode.number, mark.names);
    else if (!this.#isPosix) this.#names.commit(mark.names);
    this.#ext4?.synced();
  }

  #needSpace(file: DiskFile): void {
    const error = this.disk.needSpace(file);
    if (error !== undefined) fail(error);
  }

  #modified(inode: Inode, nowMs: number): void {
    inode.modified(nowMs);
    if (this.#writesThrough) inode.file.synced(inode.file.mark);
  }

  /** Frees the bytes of a file that has lost its last name, unless a power cut may bring one back. */
  #release({ before }: EntryChange): void {
    if (before === undefined || before.links > 0) return;
    if (!this.#names.pending.some((entries) => entries.some((entry) => entry.before === before))) this.disk.forget(before.file);
  }

  #entry(directory: Inode, name: string): Inode | undefined {
    const { entries, real } = directory;
    if (real === undefined || entries.has(name)) return entries.get(name);
    const inode = this.#showThrough(posix.join(real.path, name));
    setEntry(directory, name, inode);
    return inode;
  }

  #showThrough(path: string): Inode | undefined {
    if (isOfMachine(path)) throw new Unsupported(`The file ${path}`);
    if (Object.hasOwn(devices, path)) return this.#inode(S_IFCHR | 0o666, path);
    const content = machineFile(path);
    if (content !== undefined) return content === null ? undefined : this.#ofMachine(path, content);
    const stats = onRealDisk(() => lstatSync(path, { throwIfNoEntry: false }));
    if (stats === undefined) return undefined;
    const inode = this.#inode(stats.mode, path);
    if (stats.isSymbolicLink()) inode.target = onRealDisk(() => readlinkSync(path));
    else inode.real = { path, size: stats.size };
    return inode;
  }

  #ofMachine(path: string, content: string | readonly string[]): Inode {
    const inode = this.#inode(typeof content === 'string' ? S_IFREG | 0o444 : S_IFDIR | 0o555, path);
    if (typeof content === 'string') inode.file.replace(Buffer.from(content));
    else for (const name of content) setEntry(inode, name, this.#showThrough(`${path}/${name}`));
    return inode;
  }

  /** An empty data folder, in directories that hide real ones of the same name. */
  #format(): Inode {
    const root = this.#inode(S_IFDIR | 0o755, '/');
    root.real = { path: '/', size: 0 };
    root.links = 1;
    let directory = root;
    for (const name of this.#dataFolder.split('/').slice(1)) {
      const inner = this.#inode(S_IFDIR | 0o755, name);
      setEntry(directory, name, inner);
      directory = inner;
    }
    return root;
  }

  #inode(mode: number, path: string, nowMs = UNCHANGED_MS): Inode {
    this.#inodeCount += 1;
    return new Inode(this.#inodeCount, mode, new DiskFile(this.#shownName(path), this.#device), nowMs);
  }

  #shownName(path: string): string {
    return path.startsWith(`${this.#dataFolder}/`) ? path.slice(this.#dataFolder.length + 1) : path;
  }
}

/** Returns how to undo it. */
function setEntry(directory: Inode, name: string, inode: Inode | undefined): EntryChange {
  const before = directory.entries.get(name);
  if (inode === undefined && directory.real === undefined) directory.entries.delete(name);
  else directory.entries.set(name, inode);
  countLink(before, -1);
  countLink(inode, 1);
  return { directory, name, before, after: inode };
}

function countLink(inode: Inode | undefined, change: 1 | -1): void {
  if (inode === undefined) return;
  inode.links += change;
  inode.file.exists = inode.links > 0 && inode.type === S_IFREG;
}

function expectSize(length: number): void {
  if (length > FILE_BYTES_MAX) throw new Unsupported(`A file of more than ${FILE_BYTES_MAX / 1024 / 1024} MiB`);
}

function onRealDisk<T>(read: () => T): T {
  try {
    return read();
  } catch (error) {
    return fail((error as NodeJS.ErrnoException).code ?? 'EIO');
  }
}
