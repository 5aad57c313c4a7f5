/**
 * Answers the kernel's requests for one mounted disk. The kernel turns `msync` and each write with `O_SYNC` or `O_DSYNC` into writes and an
 * fsync, and sends the dirty pages of a shared mapping at the latest when the mapping ends. Such an fsync does not name its range.
 */
import { constants, read, statfsSync, writeFileSync, writev, writevSync } from 'node:fs';
import { constants as system } from 'node:os';
import { setTimeout as delay } from 'node:timers/promises';
import { promisify } from 'node:util';
import { type FileOperation, getOrInsert, type Ms } from '../../core/index.ts';
import { BLOCK_BYTES, Blocks, type DiskError, needsBlock, pagesOf, type Range } from '../disk-model/index.ts';
import { applyCall, classifyVolumeCall, type Name, type VolumeCall } from './calls.ts';
import { lackFileIn } from './commands.ts';
import type { FaultyDisk } from './faulty-disk.ts';
import { type Attributes, type Inode, Refusal, refuse } from './inode.ts';
import { NodeIds } from './node-ids.ts';
import {
  encodeAttributes,
  encodeEntry,
  encodeInit,
  encodeListing,
  encodeNoEntry,
  encodeOpened,
  encodeReply,
  encodeSpace,
  encodeStaleAttributes,
  encodeStaleEntry,
  encodeStalePages,
  encodeWritten,
  opcodes,
  PAGE_BYTES,
  REQUEST_BYTES_MAX,
  Request,
  ROOT_ID,
} from './protocol.ts';
import type { Quiescence } from './quiescence.ts';
import { INODES_MAX, NAME_BYTES_MAX, type Volume } from './volume.ts';
import type { WatchedDisk } from './watches.ts';
import { changeXattrs, readXattrs, valueToSet, XATTR_PREFIX } from './xattrs.ts';

const { S_IFDIR, S_IFLNK, O_DIRECT, O_DSYNC } = constants;
const setFlags = { mode: 1, uid: 2, gid: 4, size: 8, accessed: 16, modified: 32 } as const;
const renameFlags = { noReplace: 1, exchange: 2 } as const;
const allocateFlags = { keepSize: 1, punchHole: 2, zeroRange: 16 } as const;
/** The write comes from the page cache: a program has changed a shared mapping. */
const WRITE_FROM_CACHE = 1;
const SYNC_DATA_ONLY = 1;
/** The second byte of the `ioctl` commands of file systems, like FS_IOC_SETFLAGS. Others, as for terminals, fail on any disk. */
const FILE_SYSTEM_IOCTL = 0x66;
/** How long the reply to a failed write waits for the kernel to drop a page that the writer may have locked. */
const LOCKED_PAGE_MS: Ms = 250;

/** The requests that can complete a step of a workload. */
const completing = new Set<number>(
  (['write', 'fsync', 'fsyncdir', 'create', 'mkdir', 'link', 'unlink', 'rename', 'rename2', 'removexattr'] as const).map(
    (name) => opcodes[name],
  ),
);

/** Thrown for a request that a watch holds. */
const held = Symbol('held');

interface Watchers {
  readonly watched: WatchedDisk;
  /** Linux checks for SIGKILL after each page of a write. If this is set, each page is an operation. */
  readonly splitsWrites: boolean;
  /** Given if changes wait for the other threads of the workload. */
  readonly quiescence: Quiescence | undefined;
  /** Gets each call that was carried out, before the program gets its reply. */
  carriedOut(call: VolumeCall, operation: FileOperation | undefined, atMs: Ms, writingThread?: number): void;
}

export class Session {
  readonly #device: number;
  readonly #volume: Volume;
  readonly #disk: FaultyDisk;
  readonly #storage: string;
  readonly #watchers: Watchers;
  readonly #ids: NodeIds;
  readonly #held: Buffer[] = [];
  /** By handle: the entries that a directory had when its reading began. */
  readonly #listings = new Map<number, (readonly [string, Inode])[]>();
  /** By thread: what it has just written with `O_SYNC` or `O_DSYNC`. The kernel's fsync for that write comes next. */
  readonly #syncWrites = new Map<number, { readonly handle: number; readonly range: Range }>();
  /** Pages are dropped one range after the other, so that this occupies one thread of Node's pool. */
  #drops: Promise<unknown> = Promise.resolve();
  /** The pages that the kernel has read, and may have in its cache. */
  #readPages = new WeakMap<Inode, Blocks>();
  #hasLacked = false;
  /** The kernel's id of the request that is being answered. */
  #current = 0n;

  /** `device`: the descriptor of /dev/fuse that was mounted. */
  constructor(device: number, volume: Volume, disk: FaultyDisk, storage: string, watchers: Watchers) {
    this.#watchers = watchers;
    this.#device = device;
    this.#volume = volume;
    this.#disk = disk;
    this.#storage = storage;
    this.#ids = new NodeIds(volume);
  }

  /** Serves until the disk is unmounted. The read occupies one thread of Node's pool. */
  serve(): void {
    const buffer = Buffer.allocUnsafeSlow(REQUEST_BYTES_MAX);
    const next = (): void =>
      read(this.#device, buffer, 0, buffer.length, null, (error, size) => {
        if (error?.code === 'ENODEV') return;
        if (error === null) this.#receiveInTurn(buffer.subarray(0, size));
        else if (!['ENOENT', 'EINTR', 'EAGAIN'].includes(error.code ?? '')) throw error;
        next();
      });
    next();
  }

  /** Calls `change`, which may change the volume in any way, and makes the kernel forget all that it has cached. Open files become stale. */
  async withoutCaches<Result>(change: () => Result): Promise<Result> {
    const names = [...this.#volume.root.entries.keys()];
    const result = change();
    this.#ids.renew();
    this.#readPages = new WeakMap();
    this.#send(encodeStaleAttributes(ROOT_ID));
    // Not in this thread: the holder of the root's lock may be waiting for an answer.
    for (const name of names) await promisify(writev)(this.#device, encodeStaleEntry(ROOT_ID, name)).catch(throwUnlessGone);
    return result;
  }

  /** Receives the requests again that a watch has held. */
  retryHeld(): void {
    for (const bytes of this.#held.splice(0)) this.#receive(bytes);
  }

  #receiveInTurn(bytes: Buffer): void {
    const { quiescence } = this.#watchers;
    const { opcode, thread } = new Request(bytes);
    if (quiescence === undefined || !completing.has(opcode)) return this.#receive(bytes);
    const copy = Buffer.from(bytes);
    void quiescence.reached(thread).then(() => this.#receive(copy));
  }

  #receive(bytes: Buffer): void {
    const request = new Request(bytes);
    this.#current = request.unique;
    try {
      const parts = this.#answer(request);
      if (parts !== undefined) this.#send(encodeReply(request.unique, 0, parts));
    } catch (error) {
      if (error === held) return void this.#held.push(Buffer.from(bytes));
      if (!(error instanceof Refusal)) throw error;
      if (error.lack !== undefined) this.#noteLack(`${error.lack} is not supported`);
      this.#send(encodeReply(request.unique, -system.errno[error.code], []));
    }
  }

  #noteLack(description: string): void {
    if (!this.#hasLacked) writeFileSync(lackFileIn(this.#storage), description);
    this.#hasLacked = true;
  }

  #send(message: readonly Uint8Array[]): void {
    try {
      writevSync(this.#device, message);
    } catch (error) {
      throwUnlessGone(error);
    }
  }

  /** Undefined if the request gets no reply, or a later one. */
  #answer(request: Request): Uint8Array[] | undefined {
    switch (request.opcode) {
      case opcodes.init:
        return [encodeInit(request)];
      case opcodes.forget:
        this.#ids.forget(request.nodeId, request.u64(0));
        return undefined;
      case opcodes.batchForget:
        for (let i = 0; i < request.u32(0); i += 1) this.#ids.forget(request.u64(8 + 16 * i), request.u64(16 + 16 * i));
        return undefined;
      case opcodes.interrupt:
        this.#disk.hurry(request.body.readBigUInt64LE(0));
        return undefined;
      case opcodes.statfs:
        return [this.#space()];
      case opcodes.releasedir:
        this.#listings.delete(request.u64(0));
        return [];
      case opcodes.release: {
        const closed = this.#ids.find(request.nodeId);
        if (closed !== undefined) this.#apply({ type: 'close', inode: closed.number });
        return [];
      }
      case opcodes.destroy:
        return [];
      default:
        return this.#answerAbout(this.#ids.inode(request.nodeId), request);
    }
  }

  #answerAbout(inode: Inode, request: Request): Uint8Array[] | undefined {
    const volume = this.#volume;
    const nameAt = (offset: number): Name => ({ directory: inode.number, name: request.names(offset)[0] ?? '' });
    switch (request.opcode) {
      case opcodes.lookup: {
        const found = volume.find({ directory: inode, name: nameAt(0).name });
        if (found !== undefined) return [this.#entry(found)];
        // `withoutCaches` does not know which missing names of the root the kernel would have to forget.
        return inode === volume.root ? refuse('ENOENT') : [encodeNoEntry()];
      }
      case opcodes.getattr:
        return [encodeAttributes(inode)];
      case opcodes.setattr:
        this.#setAttributes(inode, request);
        return [encodeAttributes(inode)];
      case opcodes.readlink:
        return [Buffer.from(inode.target, 'latin1')];
      case opcodes.symlink:
        return [this.#entry(this.#create(nameAt(0), S_IFLNK | 0o777, request, request.names(0)[1]))];
      case opcodes.mknod:
        return [this.#entry(this.#create(nameAt(16), request.u32(0), request))];
      case opcodes.mkdir:
        return [this.#entry(this.#create(nameAt(8), S_IFDIR | request.u32(0), request))];
      case opcodes.create:
        return [this.#entry(this.#create(nameAt(16), request.u32(4), request)), encodeOpened(this.#disk.newHandle())];
      case opcodes.tmpfile:
        return [this.#entry(this.#create(undefined, request.u32(4), request)), encodeOpened(this.#disk.newHandle())];
      case opcodes.link:
        return [this.#entry(this.#apply({ type: 'link', at: nameAt(8), inode: this.#ids.inode(request.u64(0)).number }))];
      case opcodes.unlink:
      case opcodes.rmdir:
        this.#apply({ type: 'remove', at: nameAt(0) });
        return [];
      case opcodes.rename:
        return this.#rename(inode, request, request.names(8), 0);
      case opcodes.rename2:
        return this.#rename(inode, request, request.names(16), request.u32(8));
      case opcodes.open:
      case opcodes.opendir:
        return [encodeOpened(this.#disk.newHandle())];
      case opcodes.read:
        this.#pagesOf(inode).add(request.u64(8), request.u64(8) + request.u32(16));
        return [volume.read(inode, request.u64(8), request.u32(16))];
      case opcodes.write:
        return this.#write(inode, request);
      case opcodes.fallocate:
        return this.#allocate(inode, request);
      case opcodes.readdir:
        return [this.#list(inode, request)];
      case opcodes.fsync:
      case opcodes.fsyncdir:
        return this.#sync(inode, request);
      case opcodes.getxattr:
      case opcodes.listxattr:
        return [readXattrs(inode, request)];
      case opcodes.setxattr:
      case opcodes.removexattr:
        this.#changeXattr(inode, request);
        return [];
      case opcodes.ioctl: {
        const command = request.u32(12);
        return refuse('ENOSYS', ((command >> 8) & 0xff) === FILE_SYSTEM_IOCTL ? `the ioctl 0x${command.toString(16)}` : undefined);
      }
      default:
        // The kernel does not ask again. It does the work itself, as for `lseek` and `copy_file_range`.
        return refuse('ENOSYS');
    }
  }

  #entry(inode: Inode): Buffer {
    return encodeEntry(this.#ids.lookUp(inode), inode);
  }

  #apply(call: VolumeCall): Inode {
    const { operation, error } = this.#admit(call);
    return error === undefined ? this.#carryOut(call, operation) : refuse(error);
  }

  /** Lets the watches see the call. Throws `held` if the call must wait, so nothing may have changed before. */
  #admit(call: VolumeCall): { readonly operation: FileOperation | undefined; readonly error?: DiskError | undefined } {
    const operation = classifyVolumeCall(this.#volume, call);
    const effect = operation && this.#watchers.watched.meet(operation, this.#current);
    if (effect === 'hold') throw held;
    return { operation, error: effect };
  }

  #carryOut(call: VolumeCall, operation: FileOperation | undefined, writingThread?: number): Inode {
    const atMs = Date.now();
    const inode = applyCall(this.#volume, call, atMs);
    this.#watchers.carriedOut(call, operation, atMs, writingThread);
    return inode;
  }

  #create(at: Name | undefined, mode: number, { uid, gid }: Request, target = ''): Inode {
    if (needsBlock(mode, target) && this.#volume.space.freeCount === 0 && this.#disk.deniesSpace()) refuse('ENOSPC');
    return this.#apply({ type: 'create', ...(at && { at }), mode, owner: { uid, gid }, target });
  }

  #changeXattr(inode: Inode, request: Request): void {
    const [removed] = request.opcode === opcodes.removexattr ? request.names(0) : [];
    const [set] = request.opcode === opcodes.setxattr ? request.names(8) : [];
    if (set === `${XATTR_PREFIX}lack`) this.#noteLack(valueToSet(request, set).toString());
    else if (removed === `${XATTR_PREFIX}sync`) this.#syncAll({ type: 'sync', inode: inode.number });
    else if (removed === `${XATTR_PREFIX}syncfs`) this.#syncAll({ type: 'syncfs', inode: inode.number });
    else this.#apply({ type: 'attributes', inode: inode.number, attributes: { xattrs: changeXattrs(inode, request) } });
  }

  #syncAll(call: VolumeCall): void {
    const { operation, error } = this.#admit(call);
    if (this.#watchers.watched.isRefusing) refuse('EIO');
    if (error !== undefined) {
      for (const file of this.#volume.unsyncedFiles) this.#failSync(file);
      refuse(error);
    }
    this.#carryOut(call, operation);
  }

  #failSync(inode: Inode): void {
    this.#disk.failSync(inode);
    this.#watchers.carriedOut({ type: 'failed-sync', inode: inode.number }, undefined, Date.now());
  }

  #sync(inode: Inode, request: Request): undefined {
    const { unique, thread } = request;
    const handle = request.u64(0);
    const isDataOnly = (request.u32(8) & SYNC_DATA_ONLY) !== 0;
    const written = this.#syncWrites.get(thread);
    const range = written?.handle === handle ? written.range : undefined;
    const call = { type: isDataOnly ? 'fdatasync' : 'fsync', inode: inode.number, range } as const;
    const { operation, error } = this.#admit(call);
    this.#syncWrites.delete(thread);
    if (this.#watchers.watched.isRefusing) refuse('EIO');
    if (error !== undefined) this.#failSync(inode);
    this.#disk.sync(unique, inode, handle, this.#volume.mark(inode, isDataOnly, range), (failure) => {
      if (failure === undefined) this.#watchers.carriedOut(call, operation, Date.now());
      this.#send(encodeReply(unique, failure === undefined ? 0 : -system.errno[failure], []));
    });
    return undefined;
  }

  /** On a full disk, a write ends at the first block for which there is no space. */
  #write(inode: Inode, request: Request): Uint8Array[] | undefined {
    const { unique, nodeId } = request;
    const offset = request.u64(8);
    const size = request.u32(16);
    const bytes = request.body.subarray(40, 40 + size);
    const isDirect = (request.u32(32) & O_DIRECT) !== 0;
    // The kernel writes a mapping back by itself, also for a killed program. A program could not notice that this has failed.
    const isMapped = (request.u32(20) & WRITE_FROM_CACHE) !== 0;
    const call = { type: 'write', inode: inode.number, offset, bytes, isDirect, isMapped } as const;
    const isSplit = this.#watchers.splitsWrites && !isMapped && !isDirect;
    const ends = isSplit ? pagesOf(offset, offset + size).map((page) => Math.min(size, page + PAGE_BYTES - offset)) : [size];
    let count = 0;
    let error: DiskError | undefined;
    for (const end of ends) {
      const part = { ...call, offset: offset + count, bytes: bytes.subarray(count, end) };
      const admitted = isMapped ? { operation: classifyVolumeCall(this.#volume, part), error } : this.#admit(part);
      const room = admitted.error === undefined ? inode.file.roomAt(part.offset, part.bytes.length) : 0;
      error = admitted.error ?? (room < part.bytes.length && !isMapped && this.#disk.deniesSpace() ? 'ENOSPC' : undefined);
      const written = error === undefined ? part.bytes : part.bytes.subarray(0, room);
      const operation = admitted.operation && count > 0 ? { ...admitted.operation, isRest: true as const } : admitted.operation;
      if (written.length > 0) this.#carryOut({ ...part, bytes: written }, operation, request.thread);
      count += written.length;
      if (error !== undefined) break;
    }
    if (count > 0 && !isMapped && (request.u32(32) & O_DSYNC) !== 0) this.#noteSyncWrite(request, [offset, offset + count]);
    if (error === undefined) {
      this.#disk.wrote();
      return [encodeWritten(size)];
    }
    const reply = count > 0 ? encodeReply(unique, 0, [encodeWritten(count)]) : encodeReply(unique, -system.errno[error], []);
    void this.#failWrite(nodeId, offset + count, offset + size, inode, reply);
    return undefined;
  }

  /** One call of the program can be several requests. */
  #noteSyncWrite(request: Request, [from, to]: Range): void {
    const handle = request.u64(0);
    const earlier = this.#syncWrites.get(request.thread);
    const [earlierFrom, earlierTo] = earlier?.handle === handle ? earlier.range : [from, to];
    this.#syncWrites.set(request.thread, { handle, range: [Math.min(from, earlierFrom), Math.max(to, earlierTo)] });
  }

  /**
   * The kernel copies the bytes of a write into its cache before it asks, and some versions leave them there if the write fails. So these
   * pages are dropped before the reply. A last page that was not cached and is written only in part is not readable, and the writer keeps
   * it locked until the reply. So that page is left out unless the kernel has read it. It may have been evicted since, so the wait is
   * bounded.
   */
  async #failWrite(nodeId: number, from: number, to: number, inode: Inode, reply: Uint8Array[]): Promise<void> {
    const lastPage = to - (to % PAGE_BYTES);
    const end = lastPage < inode.size && this.#pagesOf(inode).endFrom(lastPage) > lastPage ? to : lastPage;
    if (from < end) {
      this.#pagesOf(inode).remove(from - (from % PAGE_BYTES), Math.ceil(end / PAGE_BYTES) * PAGE_BYTES);
      const drop = () => promisify(writev)(this.#device, encodeStalePages(nodeId, from, end)).catch(throwUnlessGone);
      this.#drops = this.#drops.then(drop);
      await Promise.race([this.#drops, delay(LOCKED_PAGE_MS)]);
    }
    this.#send(reply);
  }

  #pagesOf(inode: Inode): Blocks {
    return getOrInsert(this.#readPages, inode, () => new Blocks());
  }

  #setAttributes(inode: Inode, request: Request): void {
    const has = (flag: number): boolean => (request.u32(0) & flag) !== 0;
    if (has(setFlags.size)) this.#apply({ type: 'truncate', inode: inode.number, length: request.u64(16) });
    const attributes: Attributes = {};
    if (has(setFlags.mode)) attributes.mode = inode.type | (request.u32(68) & 0o7777);
    if (has(setFlags.uid)) attributes.uid = request.u32(76);
    if (has(setFlags.gid)) attributes.gid = request.u32(80);
    if (has(setFlags.accessed)) attributes.accessedNs = request.timeNs(32, 56);
    // The time that comes with a length is not the program's choice, and the truncation has set it.
    if (has(setFlags.modified) && !has(setFlags.size)) attributes.modifiedNs = request.timeNs(40, 60);
    this.#apply({ type: 'attributes', inode: inode.number, attributes });
  }

  #rename(directory: Inode, request: Request, [name = '', newName = '']: readonly string[], flags: number): [] {
    const from = { directory: directory.number, name };
    const at = { directory: this.#ids.inode(request.u64(0)).number, name: newName };
    // The kernel has already refused a rename that must not replace and would.
    if (flags !== 0 && flags !== renameFlags.noReplace && flags !== renameFlags.exchange) refuse('EINVAL');
    this.#apply({ type: flags === renameFlags.exchange ? 'exchange' : 'rename', from, at });
    return [];
  }

  #allocate(inode: Inode, request: Request): [] {
    const { keepSize, punchHole, zeroRange } = allocateFlags;
    const from = request.u64(8);
    const to = from + request.u64(16);
    const flags = request.u32(24);
    if ((flags & ~(keepSize | punchHole | zeroRange)) !== 0) refuse('ENOTSUP', `fallocate with the mode ${flags}`);
    const frees = (flags & punchHole) !== 0;
    if (!frees && inode.file.roomAt(from, to - from) < to - from && this.#disk.deniesSpace()) refuse('ENOSPC');
    const how = { clears: frees || (flags & zeroRange) !== 0, frees, extend: (flags & keepSize) === 0 };
    this.#apply({ type: 'fallocate', inode: inode.number, from, to, how });
    return [];
  }

  #list(directory: Inode, request: Request): Buffer {
    const handle = request.u64(0);
    const from = request.u64(8);
    let entries = this.#listings.get(handle);
    if (entries === undefined || from === 0) {
      entries = [['.', directory], ['..', directory.place?.directory ?? directory], ...directory.entries];
      this.#listings.set(handle, entries);
    }
    return encodeListing(entries, from, request.u32(16));
  }

  /** The space is that of the real file system. */
  #space(): Buffer {
    const real = statfsSync(this.#storage);
    const leftCount = Math.floor((this.#volume.space.freeCount * BLOCK_BYTES) / real.bsize);
    const free = { bfree: Math.min(real.bfree, leftCount), bavail: Math.min(real.bavail, leftCount) };
    return encodeSpace({ ...real, ...free, files: INODES_MAX, ffree: INODES_MAX - this.#volume.inodeCount }, NAME_BYTES_MAX);
  }
}

/** The kernel may have aborted the request, forgotten the name, or unmounted the disk. */
function throwUnlessGone(error: unknown): void {
  if (!['ENOENT', 'ENODEV'].includes((error as NodeJS.ErrnoException).code ?? '')) throw error;
}
