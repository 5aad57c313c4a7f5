/** The messages of the kernel's FUSE protocol 7.31, as <linux/fuse.h> defines them, on a little-endian machine. */
import type { StatsFs } from 'node:fs';
import type { Inode, Owner } from './inode.ts';

export const opcodes = {
  lookup: 1,
  forget: 2,
  getattr: 3,
  setattr: 4,
  readlink: 5,
  symlink: 6,
  mknod: 8,
  mkdir: 9,
  unlink: 10,
  rmdir: 11,
  rename: 12,
  link: 13,
  open: 14,
  read: 15,
  write: 16,
  statfs: 17,
  release: 18,
  fsync: 20,
  setxattr: 21,
  getxattr: 22,
  listxattr: 23,
  removexattr: 24,
  init: 26,
  opendir: 27,
  readdir: 28,
  releasedir: 29,
  fsyncdir: 30,
  create: 35,
  interrupt: 36,
  destroy: 38,
  ioctl: 39,
  batchForget: 42,
  fallocate: 43,
  rename2: 45,
  tmpfile: 51,
} as const;

export const ROOT_ID = 1;
const MINOR_VERSION = 31;
export const PAGE_BYTES = 4096;
const WRITE_BYTES_MAX = 1024 * 1024;
export const REQUEST_BYTES_MAX: number = WRITE_BYTES_MAX + PAGE_BYTES;
const REQUEST_HEADER_BYTES = 40;
const REPLY_HEADER_BYTES = 16;
/** Apart from a power cut, only the kernel changes anything, so it may keep names and attributes. */
const VALID_SECONDS = 86_400;
const NOTIFY_INVALIDATE_INODE = 2;
const NOTIFY_INVALIDATE_ENTRY = 3;
const OPEN_KEEP_CACHE = 2;
const NS_PER_SECOND = 1_000_000_000n;

/**
 * ASYNC_READ, BIG_WRITES, PARALLEL_DIROPS, MAX_PAGES, and HANDLE_KILLPRIV_V2, without which the kernel asks for an extended attribute before
 * each write. Without WRITEBACK_CACHE every write arrives before its call returns. Without POSIX_LOCKS and FLOCK_LOCKS the kernel keeps the
 * locks itself.
 */
const FEATURES = (1 << 0) | (1 << 5) | (1 << 18) | (1 << 22) | (1 << 28);

/** Offsets count from the end of the header. Its bytes are valid only until the next request is read. */
export class Request implements Owner {
  readonly opcode: number;
  readonly unique: bigint;
  readonly nodeId: number;
  readonly uid: number;
  readonly gid: number;
  readonly thread: number;
  readonly body: Buffer;

  constructor(bytes: Buffer) {
    this.opcode = bytes.readUInt32LE(4);
    this.unique = bytes.readBigUInt64LE(8);
    this.nodeId = Number(bytes.readBigUInt64LE(16));
    this.uid = bytes.readUInt32LE(24);
    this.gid = bytes.readUInt32LE(28);
    this.thread = bytes.readUInt32LE(32);
    this.body = bytes.subarray(REQUEST_HEADER_BYTES);
  }

  u32(offset: number): number {
    return this.body.readUInt32LE(offset);
  }

  u64(offset: number): number {
    return this.u32(offset) + this.u32(offset + 4) * 2 ** 32;
  }

  timeNs(secondsOffset: number, nanosecondsOffset: number): bigint {
    return this.body.readBigInt64LE(secondsOffset) * NS_PER_SECOND + BigInt(this.u32(nanosecondsOffset));
  }

  /** The strings from this offset on. Each ends with a zero byte. */
  names(offset: number): string[] {
    return this.body.toString('latin1', offset).split('\0');
  }
}

/** `status`: zero, a negative `errno`, or the code of a notification. */
export function encodeReply(unique: bigint, status: number, parts: readonly Uint8Array[]): Uint8Array[] {
  const header = Buffer.allocUnsafe(REPLY_HEADER_BYTES);
  header.writeUInt32LE(parts.reduce((sum, { length }) => sum + length, REPLY_HEADER_BYTES));
  header.writeInt32LE(status, 4);
  header.writeBigUInt64LE(unique, 8);
  return [header, ...parts];
}

/** Tells the kernel to ask for the attributes again. The offset -1 leaves the pages alone, so the kernel waits for no lock. */
export function encodeStaleAttributes(nodeId: number): Uint8Array[] {
  const body = zeroed(24);
  writeU64(body, 0, nodeId);
  body.writeBigInt64LE(-1n, 8);
  return encodeReply(0n, NOTIFY_INVALIDATE_INODE, [body]);
}

/** Tells the kernel to drop the pages of this range. The kernel waits for the lock of each. */
export function encodeStalePages(nodeId: number, from: number, to: number): Uint8Array[] {
  const body = zeroed(24);
  for (const [i, value] of [nodeId, from, to - from].entries()) writeU64(body, 8 * i, value);
  return encodeReply(0n, NOTIFY_INVALIDATE_INODE, [body]);
}

/** Tells the kernel to forget a name, and all names below it. The kernel waits for the lock of the directory. */
export function encodeStaleEntry(directoryId: number, name: string): Uint8Array[] {
  const body = zeroed(16 + name.length + 1);
  writeU64(body, 0, directoryId);
  body.writeUInt32LE(name.length, 8);
  body.write(name, 16, 'latin1');
  return encodeReply(0n, NOTIFY_INVALIDATE_ENTRY, [body]);
}

export function encodeInit(request: Request): Buffer {
  const body = zeroed(64);
  body.writeUInt32LE(7, 0);
  body.writeUInt32LE(Math.min(MINOR_VERSION, request.u32(4)), 4);
  body.writeUInt32LE(request.u32(8), 8);
  body.writeUInt32LE(request.u32(12) & FEATURES, 12);
  body.writeUInt32LE(WRITE_BYTES_MAX, 20);
  body.writeUInt16LE(WRITE_BYTES_MAX / PAGE_BYTES, 28);
  return body;
}

/** A new file of `O_TMPFILE` must have one link here, which the kernel then takes away. */
export function encodeEntry(nodeId: number, inode: Inode): Buffer {
  const body = encodeNoEntry();
  writeU64(body, 0, nodeId);
  writeU64(body, 24, VALID_SECONDS);
  writeAttributes(body.subarray(40), inode, Math.max(1, inode.linkCount));
  return body;
}

/** Unlike the error ENOENT, the kernel remembers this answer. */
export function encodeNoEntry(): Buffer {
  const body = zeroed(128);
  writeU64(body, 16, VALID_SECONDS);
  return body;
}

export function encodeAttributes(inode: Inode): Buffer {
  const body = zeroed(104);
  writeU64(body, 0, VALID_SECONDS);
  writeAttributes(body.subarray(16), inode, inode.linkCount);
  return body;
}

export function encodeOpened(handle: number): Buffer {
  const body = zeroed(16);
  writeU64(body, 0, handle);
  body.writeUInt32LE(OPEN_KEEP_CACHE, 8);
  return body;
}

/** Also the answer to a question for the size of extended attributes. */
export function encodeWritten(size: number): Buffer {
  const body = zeroed(8);
  body.writeUInt32LE(size);
  return body;
}

export function encodeSpace({ blocks, bfree, bavail, files, ffree, bsize }: Omit<StatsFs, 'type'>, nameBytesMax: number): Buffer {
  const body = zeroed(80);
  for (const [i, count] of [blocks, bfree, bavail, files, ffree].entries()) writeU64(body, 8 * i, count);
  for (const [i, bytes] of [bsize, nameBytesMax, bsize].entries()) body.writeUInt32LE(bytes, 40 + 4 * i);
  return body;
}

/** The entries from the index `from` on that fit into `size` bytes. */
export function encodeListing(entries: readonly (readonly [string, Inode])[], from: number, size: number): Buffer {
  const body = zeroed(size);
  let at = 0;
  for (let i = from, entry = entries[i]; entry !== undefined; i += 1, entry = entries[i]) {
    const [name, inode] = entry;
    const end = at + 24 + 8 * Math.ceil(name.length / 8);
    if (end > size) break;
    writeU64(body, at, inode.number);
    writeU64(body, at + 8, i + 1);
    body.writeUInt32LE(name.length, at + 16);
    body.writeUInt32LE(inode.type >> 12, at + 20);
    body.write(name, at + 24, 'latin1');
    at = end;
  }
  return body.subarray(0, at);
}

function writeAttributes(body: Buffer, inode: Inode, linkCount: number): void {
  writeU64(body, 0, inode.number);
  writeU64(body, 8, inode.size);
  writeU64(body, 16, Math.ceil(inode.size / PAGE_BYTES) * (PAGE_BYTES / 512));
  for (const [i, ns] of [inode.accessedNs, inode.modifiedNs, inode.changedNs].entries()) {
    const fraction = ((ns % NS_PER_SECOND) + NS_PER_SECOND) % NS_PER_SECOND;
    body.writeBigInt64LE((ns - fraction) / NS_PER_SECOND, 24 + 8 * i);
    body.writeUInt32LE(Number(fraction), 48 + 4 * i);
  }
  for (const [i, value] of [inode.mode, linkCount, inode.uid, inode.gid, 0, PAGE_BYTES].entries()) body.writeUInt32LE(value, 60 + 4 * i);
}

function writeU64(body: Buffer, offset: number, value: number): void {
  body.writeUInt32LE(value % 2 ** 32, offset);
  body.writeUInt32LE(Math.floor(value / 2 ** 32), offset + 4);
}

/** Unlike `Buffer.alloc`, this takes small buffers from Node's pool. */
function zeroed(size: number): Buffer {
  return Buffer.allocUnsafe(size).fill(0);
}
