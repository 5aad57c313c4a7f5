import { closeSync, constants, ftruncateSync, mkdirSync, openSync, readSync, rmSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import type { FileBytes } from '../disk-model/index.ts';

const OPEN_FILES_MAX = 64;

/** Stores the bytes of a disk's files, by the number of their inode. */
export interface FileStore {
  bytesOf(number: number): FileBytes;
  remove(number: number): void;
}

/** The bytes of a disk's files, each in a real file that is never synced. So their size costs no memory. */
export class BackingFiles implements FileStore {
  readonly folder: string;
  /** Descriptors by inode number, in the order in which they were opened. */
  readonly #open = new Map<number, number>();

  constructor(folder: string) {
    mkdirSync(folder, { recursive: true });
    this.folder = folder;
  }

  bytesOf(number: number): FileBytes {
    return new BackedBytes(this, number);
  }

  /** The real file is created when it is first needed. */
  descriptor(number: number): number {
    const known = this.#open.get(number);
    if (known !== undefined) return known;
    const [oldest] = this.#open.keys();
    if (oldest !== undefined && this.#open.size >= OPEN_FILES_MAX) this.#close(oldest);
    const fd = openSync(join(this.folder, `${number}`), constants.O_RDWR | constants.O_CREAT, 0o600);
    this.#open.set(number, fd);
    return fd;
  }

  remove(number: number): void {
    this.#close(number);
    rmSync(join(this.folder, `${number}`), { force: true });
  }

  #close(number: number): void {
    const fd = this.#open.get(number);
    if (fd !== undefined) closeSync(fd);
    this.#open.delete(number);
  }
}

class BackedBytes implements FileBytes {
  length = 0;
  readonly #files: BackingFiles;
  readonly #number: number;

  constructor(files: BackingFiles, number: number) {
    this.#files = files;
    this.#number = number;
  }

  read(from: number, to: number): Uint8Array {
    const bytes = Buffer.allocUnsafeSlow(Math.max(0, Math.min(to, this.length) - from));
    for (let at = 0; at < bytes.length; ) {
      const count = readSync(this.#files.descriptor(this.#number), bytes, at, bytes.length - at, from + at);
      if (count === 0) throw new Error(`the file ${this.#number} in ${this.#files.folder} was shortened or removed by another process`);
      at += count;
    }
    return bytes;
  }

  write(offset: number, bytes: Uint8Array): void {
    const fd = this.#files.descriptor(this.#number);
    for (let at = 0; at < bytes.length; ) at += writeSync(fd, bytes, at, bytes.length - at, offset + at);
    this.length = Math.max(this.length, offset + bytes.length);
  }

  setLength(length: number): void {
    if (length !== this.length) ftruncateSync(this.#files.descriptor(this.#number), length);
    this.length = length;
  }
}
