/** The objects of `fs` that stay open: file handles, directories and streams. */
import { EventEmitter } from 'node:events';
import realFs, { type Dirent } from 'node:fs';
import { createInterface, type Interface } from 'node:readline';
import type { Boot } from './boot.ts';
import { type FileOperations, PIECE_BYTES } from './fs-operations.ts';
import { expectNotAborted, type Options, parseFileOptions } from './fs-values.ts';
import { nodeError } from './refusals.ts';

export interface FsForms {
  readonly boot: Boot;
  promise(name: keyof FileOperations, args: readonly unknown[]): Promise<unknown>;
}

/** The methods of a `FileHandle` that only pass its descriptor to an operation. */
const handleMethods: Readonly<Record<string, keyof FileOperations>> = {
  read: 'read',
  readv: 'readv',
  write: 'write',
  writev: 'writev',
  sync: 'fsync',
  datasync: 'fdatasync',
  truncate: 'ftruncate',
  stat: 'fstat',
  chmod: 'fchmod',
  chown: 'fchown',
  utimes: 'futimes',
};

export class FileHandle extends EventEmitter {
  fd: number;
  readonly #forms: FsForms;
  readonly #pending = new Set<Promise<unknown>>();
  #closed: Promise<unknown> | undefined;

  static {
    for (const [method, name] of Object.entries(handleMethods))
      defineMethod(FileHandle.prototype, method, function (this: FileHandle, ...args: unknown[]) {
        return this.#call(name, args);
      });
    defineMethod(FileHandle.prototype, Reflect.get(Symbol, 'asyncDispose'), FileHandle.prototype.close);
  }

  constructor(forms: FsForms, descriptor: number) {
    super();
    this.#forms = forms;
    this.fd = descriptor;
  }

  /** Whether the data is a stream or another iterable of chunks. */
  static isChunked(data: unknown): data is AsyncIterable<unknown> {
    return (
      typeof data === 'object' && data !== null && !ArrayBuffer.isView(data) && (Symbol.iterator in data || Symbol.asyncIterator in data)
    );
  }

  readFile(options?: unknown): Promise<unknown> {
    return this.#call('readFile', [options]);
  }

  async writeFile(data: unknown, given?: unknown): Promise<void> {
    if (!FileHandle.isChunked(data)) return void (await this.#call('writeFile', [data, given, PIECE_BYTES]));
    const options = parseFileOptions(given);
    for await (const chunk of data) await this.#call('writeFile', [chunk, { ...options, flush: false }, PIECE_BYTES]);
    expectNotAborted(options);
    if (options['flush'] === true) await this.#call('fsync', []);
  }

  appendFile(data: unknown, options?: unknown): Promise<void> {
    return this.writeFile(data, options);
  }

  createReadStream(options?: unknown): realFs.ReadStream {
    return (this.#forms.boot.builtin('fs') as typeof realFs).createReadStream('', { ...parseFileOptions(options), fd: this } as never);
  }

  createWriteStream(options?: unknown): realFs.WriteStream {
    return (this.#forms.boot.builtin('fs') as typeof realFs).createWriteStream('', { ...parseFileOptions(options), fd: this } as never);
  }

  readLines(options?: unknown): Interface {
    return createInterface({ input: this.createReadStream(options), crlfDelay: Number.POSITIVE_INFINITY });
  }

  readableWebStream(): never {
    return this.#forms.boot.refuse('filehandle.readableWebStream');
  }

  /** Waits for the calls in progress. */
  async close(): Promise<void> {
    if (this.#closed === undefined) {
      const descriptor = this.fd;
      this.fd = -1;
      this.#closed = Promise.allSettled(this.#pending).then(() => this.#forms.promise('close', [descriptor]));
      this.emit('close');
    }
    await this.#closed;
  }

  async #call(name: keyof FileOperations, args: readonly unknown[]): Promise<unknown> {
    if (this.fd === -1) throw Object.assign(nodeError(Error, 'EBADF', 'file closed'), { syscall: name });
    const call = this.#forms.promise(name, [this.fd, ...args]);
    this.#pending.add(call);
    try {
      return await call;
    } finally {
      this.#pending.delete(call);
    }
  }
}

/** An open directory, with the entries that it had when it was opened. */
export class Dir {
  readonly path: string;
  readonly #boot: Boot;
  #entries: Dirent[] | undefined;

  constructor(boot: Boot, path: string, entries: Dirent[]) {
    this.path = path;
    this.#boot = boot;
    this.#entries = entries;
  }

  readSync(): Dirent | null {
    if (this.#entries === undefined) throw nodeError(Error, 'ERR_DIR_CLOSED', 'Directory handle was closed');
    return this.#entries.shift() ?? null;
  }

  closeSync(): void {
    this.readSync();
    this.#entries = undefined;
  }

  read(done?: (error: unknown, entry?: Dirent | null) => void): Promise<Dirent | null> | undefined {
    return this.#later(() => this.readSync(), done);
  }

  close(done?: (error: unknown) => void): Promise<void> | undefined {
    return this.#later(() => this.closeSync(), done);
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Dirent> {
    try {
      for (let entry = await this.read(); entry; entry = await this.read()) yield entry;
    } finally {
      await this.close();
    }
  }

  #later<T>(act: () => T, done: ((error: unknown, result?: T) => void) | undefined): Promise<T> | undefined {
    if (done === undefined) return new Promise((resolve) => this.#later(act, (_, result) => resolve(result as T)));
    const result = act();
    this.#boot.complete(0, () => done(null, result));
    return undefined;
  }
}

/** Node's own stream classes, on the functions of this `fs`. Libraries extend and patch them, so each process has its own. */
export function streamClasses(fs: Record<string, unknown>): object {
  const ReadStream = streamClass(realFs.ReadStream, fs);
  const WriteStream = streamClass(realFs.WriteStream, fs);
  return {
    ReadStream,
    WriteStream,
    FileReadStream: ReadStream,
    FileWriteStream: WriteStream,
    createReadStream: (...args: unknown[]) => Reflect.construct(ReadStream, args),
    createWriteStream: (...args: unknown[]) => Reflect.construct(WriteStream, args),
  };
}

type StreamClass = (this: object, path: unknown, options: unknown) => object;

function streamClass(real: typeof realFs.ReadStream | typeof realFs.WriteStream, fs: object): StreamClass {
  function Stream(this: object, path: unknown, given: unknown): object {
    if (!(this instanceof real)) return Reflect.construct(Stream, [path, given]);
    const options = parseFileOptions(given);
    const { fd } = options;
    const source = fd instanceof FileHandle ? throughHandle(fd, fs) : { fs: options['fs'] ?? fs };
    Reflect.apply(real, this, [path, { ...options, ...source }]);
    return this;
  }
  Stream.prototype = Object.create(real.prototype, { constructor: { value: Stream, writable: true, configurable: true } });
  return Object.defineProperty(Stream, 'name', { value: real.name });
}

function throughHandle(handle: FileHandle, fs: object): Options {
  const close = (_: number, done: (error?: unknown) => void): void => void handle.close().then(() => done(), done);
  return { fd: handle.fd, fs: { ...fs, close } };
}

function defineMethod(owner: object, key: PropertyKey, value: unknown): void {
  Object.defineProperty(owner, key, { value, writable: true, configurable: true });
}
