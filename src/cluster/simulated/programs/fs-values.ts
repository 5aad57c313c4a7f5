/** The arguments of the functions of `fs`, checked as Node does, and the objects that these functions return. */
import { constants, Dirent } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { inspect, types } from 'node:util';
import type { Boot } from './boot.ts';
import { type Inode, isOfMachine } from './file-system.ts';
import { nodeError } from './refusals.ts';

const { O_RDONLY, O_WRONLY, O_RDWR, O_CREAT, O_EXCL, O_TRUNC, O_APPEND, O_SYNC } = constants;
const { S_IFMT, S_IFREG, S_IFDIR, S_IFLNK, S_IFCHR, S_IFBLK, S_IFIFO, S_IFSOCK } = constants;

export interface Options {
  readonly encoding?: BufferEncoding | 'buffer' | null;
  readonly signal?: AbortSignal;
  readonly [name: string]: unknown;
}

export function wrongType(name: string, expected: string, value: unknown): Error {
  return nodeError(TypeError, 'ERR_INVALID_ARG_TYPE', `The "${name}" argument must be ${expected}. Received ${inspect(value)}`);
}

function wrongValue(name: string, value: unknown, reason = 'is invalid'): Error {
  return nodeError(TypeError, 'ERR_INVALID_ARG_VALUE', `The argument '${name}' ${reason}. Received ${inspect(value)}`);
}

export function validatePath(boot: Boot, value: unknown, name = 'path'): string {
  const path = value instanceof URL ? fileURLToPath(value) : types.isUint8Array(value) ? Buffer.from(value).toString() : value;
  if (typeof path !== 'string') throw wrongType(name, 'of type string or an instance of Buffer or URL', value);
  if (path.includes('\0')) throw wrongValue(name, value, 'must be a string, Uint8Array, or URL without null bytes');
  // Refused here, because the program's line is no longer on the stack when an asynchronous call is carried out.
  if (isOfMachine(path)) boot.refuse(`The file ${path}`);
  return path;
}

export function validateInteger(value: unknown, name: string, least = 0, most: number = Number.MAX_SAFE_INTEGER): number {
  if (typeof value !== 'number') throw wrongType(name, 'of type number', value);
  if (Number.isInteger(value) && value >= least && value <= most) return value;
  const range = Number.isInteger(value) ? `>= ${least} && <= ${most}` : 'an integer';
  throw nodeError(RangeError, 'ERR_OUT_OF_RANGE', `The value of "${name}" is out of range. It must be ${range}. Received ${value}`);
}

export function descriptorOf(value: unknown): number {
  return validateInteger(value, 'fd', 0, 2 ** 31 - 1);
}

/** Undefined: the position of the descriptor. */
export function parseFilePosition(value: unknown): number | undefined {
  const position = typeof value === 'bigint' ? Number(value) : value;
  return typeof position === 'number' && Number.isInteger(position) && position >= 0 ? position : undefined;
}

export function modeOf(value: unknown, usual?: number): number {
  if (typeof value !== 'string') return validateInteger(value ?? usual, 'mode', 0, 2 ** 32 - 1);
  if (!/^[0-7]+$/.test(value)) throw wrongValue('mode', value, 'must be a 32-bit unsigned integer or an octal string');
  return Number.parseInt(value, 8);
}

const flagsOfLetter: Readonly<Record<string, number>> = {
  r: O_RDONLY,
  w: O_WRONLY | O_CREAT | O_TRUNC,
  a: O_WRONLY | O_CREAT | O_APPEND,
  x: O_EXCL,
  s: O_SYNC,
};

export function parseOpenFlags(value: unknown): number {
  if (typeof value === 'number') return value;
  if (typeof value !== 'string' || !/^(r|rs|sr|w|wx|xw|a|ax|xa|as|sa)\+?$/.test(value)) throw wrongValue('flags', value);
  const flags = [...value].reduce((sum, letter) => sum | (flagsOfLetter[letter] ?? 0), 0);
  return value.endsWith('+') ? (flags & ~O_WRONLY) | O_RDWR : flags;
}

/** A string stands for the encoding. */
export function parseFileOptions(value: unknown): Options {
  if (value === undefined || value === null || typeof value === 'function') return {};
  if (typeof value !== 'string' && typeof value !== 'object') throw wrongType('options', 'one of type string or object', value);
  const options = (typeof value === 'string' ? { encoding: value } : value) as Options;
  const { encoding } = options;
  if (encoding && encoding !== 'buffer' && !Buffer.isEncoding(encoding)) throw wrongValue('encoding', encoding, 'is invalid encoding');
  return options;
}

/** Shares the memory of a view. */
export function validateBuffer(value: unknown, name = 'buffer'): Uint8Array {
  if (!ArrayBuffer.isView(value)) throw wrongType(name, 'an instance of Buffer, TypedArray, or DataView', value);
  return new Uint8Array(value.buffer, value.byteOffset, value.byteLength);
}

export function encodeData(value: unknown, encoding: unknown, name = 'data'): Uint8Array {
  if (typeof value === 'string') return Buffer.from(value, typeof encoding === 'string' ? (encoding as BufferEncoding) : 'utf8');
  if (!ArrayBuffer.isView(value)) throw wrongType(name, 'of type string or an instance of Buffer, TypedArray, or DataView', value);
  return validateBuffer(value);
}

/** A name or path in the encoding that the program has asked for. */
export function encoded(name: string, { encoding }: Options): string | Buffer {
  if (encoding === 'buffer') return Buffer.from(name);
  return encoding ? Buffer.from(name).toString(encoding) : name;
}

export function millisecondsOf(time: unknown): number {
  if (types.isDate(time)) return time.getTime();
  const seconds = typeof time === 'string' ? Number(time) : time;
  if (typeof seconds !== 'number' || !Number.isFinite(seconds)) throw wrongType('time', 'an instance of Date or an Time in seconds', time);
  return seconds * 1000;
}

export function expectNotAborted({ signal }: Options): void {
  if (signal?.aborted !== true) return;
  throw Object.assign(new Error('The operation was aborted', { cause: signal.reason }), { name: 'AbortError', code: 'ABORT_ERR' });
}

const fileTypes: readonly (readonly [test: string, type: number, ofEntry: string])[] = [
  ['isFile', S_IFREG, 'UV_DIRENT_FILE'],
  ['isDirectory', S_IFDIR, 'UV_DIRENT_DIR'],
  ['isSymbolicLink', S_IFLNK, 'UV_DIRENT_LINK'],
  ['isCharacterDevice', S_IFCHR, 'UV_DIRENT_CHAR'],
  ['isBlockDevice', S_IFBLK, 'UV_DIRENT_BLOCK'],
  ['isFIFO', S_IFIFO, 'UV_DIRENT_FIFO'],
  ['isSocket', S_IFSOCK, 'UV_DIRENT_SOCKET'],
];

export class Stats {
  declare mode: number | bigint;

  static {
    for (const [test, type] of fileTypes) {
      const value = function (this: Stats): boolean {
        return (Number(this.mode) & S_IFMT) === type;
      };
      Object.defineProperty(Stats.prototype, test, { value, writable: true, configurable: true });
    }
  }
}

const USER_ID = 1000;
const BLOCK_BYTES = 4096;

export function createStats(boot: Boot, inode: Inode, { bigint }: Options): Stats {
  const { mode, links, number, size } = inode;
  const owner = { nlink: inode.type === S_IFDIR ? links + 1 : links, uid: USER_ID, gid: USER_ID };
  const blocks = Math.ceil(size / BLOCK_BYTES) * (BLOCK_BYTES / 512);
  const numbers: Record<string, number> = { dev: 1, mode, ...owner, rdev: 0, blksize: BLOCK_BYTES, ino: number, size, blocks };
  const times = Object.entries({ atime: inode.accessedMs, mtime: inode.modifiedMs, ctime: inode.changedMs, birthtime: inode.bornMs });
  for (const [name, ms] of times) numbers[`${name}Ms`] = ms;
  const fields: Record<string, unknown> = bigint === true ? asBigints(numbers) : numbers;
  if (bigint === true) for (const [name, ms] of times) fields[`${name}Ns`] = BigInt(Math.round(ms * 1000)) * 1000n;
  for (const [name, ms] of times) fields[name] = new boot.global.Date(Math.round(ms));
  return Object.assign(new Stats(), fields);
}

export function asBigints(numbers: Readonly<Record<string, number>>): Record<string, bigint> {
  return Object.fromEntries(Object.entries(numbers).map(([name, value]) => [name, BigInt(Math.floor(value))]));
}

export function createDirent(name: string | Buffer, inode: Inode, directory: string): Dirent {
  const [, , ofEntry = 'UV_DIRENT_UNKNOWN'] = fileTypes.find(([, type]) => type === inode.type) ?? [];
  return Reflect.construct(Dirent, [name, Reflect.get(constants, ofEntry), directory]);
}
