/**
 * The module `fs` of one process. A synchronous call blocks the process for its drawn duration. The system calls of the other forms take
 * effect after theirs, so calls that a program does not wait for complete in an order that the seed chooses, as in Node's thread pool.
 */
import realFs from 'node:fs';
import { promisify } from 'node:util';
import type { Boot } from './boot.ts';
import { Dir, FileHandle, type FsForms, streamClasses } from './fs-objects.ts';
import { type CallKind, FileOperations, PIECE_BYTES, type Steps } from './fs-operations.ts';
import { parseFileOptions, Stats, wrongType } from './fs-values.ts';
import { refusing } from './refusals.ts';
import { SystemCalls } from './system-calls.ts';

type Name = keyof FileOperations;
type Callback = (error: unknown, ...results: unknown[]) => void;
type Member = (...args: unknown[]) => unknown;

const names = Object.getOwnPropertyNames(FileOperations.prototype).filter((name) => name !== 'constructor') as Name[];
/** These pass their second argument back after the number of bytes. With `util.promisify` and in a `FileHandle`, both have names. */
const resultNames: Partial<Record<Name, readonly [string, string]>> = {
  read: ['bytesRead', 'buffer'],
  readv: ['bytesRead', 'buffers'],
  write: ['bytesWritten', 'buffer'],
  writev: ['bytesWritten', 'buffers'],
};
const DEFAULT_READ_BYTES = 16 * 1024;

export function createFs(boot: Boot): object {
  const forms = new Forms(boot);
  const own: Record<string, unknown> = { Stats, Dir, Dirent: realFs.Dirent, _toUnixTimestamp: Reflect.get(realFs, '_toUnixTimestamp') };
  for (const name of names) {
    const withCallback: Member = (...args) => forms.callback(name, args);
    if (name in resultNames) Reflect.set(withCallback, promisify.custom, (...args: unknown[]) => forms.promise(name, args));
    own[name] = withCallback;
    own[`${name}Sync`] = (...args: unknown[]) => forms.sync(name, args);
  }
  for (const name of ['realpath', 'realpathSync']) Object.assign(own[name] as Member, { native: own[name] });
  const fs = refusing(boot, 'fs', realFs, { ...own, ...existsFunctions(boot, forms), promises: createPromises(boot, forms) });
  return Object.assign(fs, streamClasses(fs));
}

function existsFunctions(boot: Boot, forms: Forms): object {
  const exists = (path: unknown, done: (exists: boolean) => void): void => {
    if (typeof done !== 'function') throw wrongType('cb', 'of type function', done);
    try {
      forms.callback('access', [path, (error: unknown) => done(error === null)]);
    } catch {
      boot.assertAlive();
      done(false);
    }
  };
  Reflect.set(exists, promisify.custom, (path: unknown) => new Promise((resolve) => exists(path, resolve)));
  const existsSync = (path: unknown): boolean => {
    try {
      forms.sync('access', [path]);
      return true;
    } catch {
      boot.assertAlive();
      return false;
    }
  };
  return { exists, existsSync };
}

function createPromises(boot: Boot, forms: Forms): object {
  const own: Record<string, Member> = {};
  for (const name of names) if (name in realFs.promises) own[name] = (...args) => forms.promise(name, args);
  const open = async (...args: unknown[]): Promise<FileHandle> => new FileHandle(forms, (await forms.promise('open', args)) as number);
  const writing = (name: 'writeFile' | 'appendFile', flag: string) => async (file: unknown, data: unknown, given: unknown) => {
    if (file instanceof FileHandle) return file.writeFile(data, given);
    if (!FileHandle.isChunked(data)) return forms.promise(name, [file, data, given, PIECE_BYTES]);
    const options = parseFileOptions(given);
    const handle = await open(file, options['flag'] ?? flag, options['mode']);
    return handle.writeFile(data, options).finally(() => handle.close());
  };
  return refusing(boot, 'fs.promises', realFs.promises, {
    ...own,
    open,
    readFile: (file: unknown, given: unknown) =>
      file instanceof FileHandle ? file.readFile(given) : forms.promise('readFile', [file, given]),
    writeFile: writing('writeFile', 'w'),
    appendFile: writing('appendFile', 'a'),
  });
}

/** Carries out an operation in each of the three forms. */
class Forms implements FsForms {
  readonly boot: Boot;
  readonly #calls: SystemCalls;
  readonly #operations: FileOperations;
  readonly #draw: () => number;

  constructor(boot: Boot) {
    this.boot = boot;
    this.#calls = new SystemCalls(boot);
    this.#operations = new FileOperations(this.#calls);
    this.#draw = boot.draws('fs');
  }

  sync(name: Name, args: readonly unknown[]): unknown {
    const steps = this.#begin(name, args);
    for (;;) {
      const { done, value } = steps.next();
      if (done === true) return this.#result(name, args, value);
      this.#before(value);
      this.boot.block(this.#durationUs(value));
    }
  }

  callback(name: Name, all: readonly unknown[]): void {
    const at = all.findLastIndex((argument) => argument !== undefined);
    const given = all[at];
    const isOptional = name === 'close' && at === 0;
    if (typeof given !== 'function' && !isOptional) throw wrongType('cb', 'of type function', given);
    const done = isOptional ? throwIfFailed : (given as Callback);
    const args = withBuffer(name, isOptional ? all : all.slice(0, at));
    this.#start(name, args, (error, result) => {
      if (name in resultNames) done(error, result ?? 0, args[1]);
      else if (error !== null || result === undefined) done(error);
      else done(null, result);
    });
  }

  async promise(name: Name, all: readonly unknown[]): Promise<unknown> {
    const args = withBuffer(name, all);
    const result = await new Promise((resolve, reject) =>
      this.#start(name, args, (error, value) => (error === null ? resolve(value) : reject(error))),
    );
    const [count, data] = resultNames[name] ?? [];
    return count === undefined || data === undefined ? result : { [count]: result, [data]: args[1] };
  }

  /** Throws if an argument is wrong. All other errors go to `done`. */
  #start(name: Name, args: readonly unknown[], done: (error: unknown, result?: unknown) => void): void {
    const steps = this.#begin(name, args);
    const proceed = (step: IteratorResult<CallKind, unknown>): void => {
      if (step.done === true) return done(null, this.#result(name, args, step.value));
      this.boot.complete(this.#durationUs(step.value), () => {
        this.#before(step.value);
        let next: IteratorResult<CallKind, unknown>;
        try {
          next = steps.next();
        } catch (error) {
          this.boot.assertAlive();
          return done(error);
        }
        proceed(next);
      });
    };
    proceed(steps.next());
  }

  #begin(name: Name, args: readonly unknown[]): Steps<unknown> {
    this.boot.assertAlive();
    return Reflect.apply(this.#operations[name], this.#operations, args);
  }

  #before(kind: CallKind): void {
    if (kind === 'look') this.boot.assertAlive();
    else this.boot.mayDie();
  }

  /** A slow disk delays writes and syncs. Other calls are served from memory. */
  #durationUs(kind: CallKind): number {
    const { writeMs, syncMs } = this.boot.world.plan.disk;
    if (kind === 'write' || kind === 'sync') return this.#calls.files.disk.latencyUs(kind === 'sync' ? syncMs : writeMs);
    return (writeMs[0] + (writeMs[1] - writeMs[0]) * this.#draw()) * 1000;
  }

  #result(name: Name, [path]: readonly unknown[], value: unknown): unknown {
    return name === 'opendir' ? new Dir(this.boot, String(path), value as realFs.Dirent[]) : value;
  }
}

/** An asynchronous `read` may have its buffer among its options, or none at all. */
function withBuffer(name: Name, args: readonly unknown[]): readonly unknown[] {
  const [fd, second] = args;
  if (name !== 'read' || ArrayBuffer.isView(second) || (second !== undefined && typeof second !== 'object')) return args;
  return [fd, parseFileOptions(second)['buffer'] ?? Buffer.alloc(DEFAULT_READ_BYTES), second];
}

function throwIfFailed(error: unknown): void {
  if (error !== null) throw error;
}
