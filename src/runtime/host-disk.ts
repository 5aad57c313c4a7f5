import { getOrInsert, type JsonObject } from '../core/index.ts';
import { copyBytes } from './bytes.ts';
import type { Disk, StoragePort } from './env.ts';
import type { StepQueue } from './step-queue.ts';

interface HostDiskOptions {
  readonly storage: StoragePort;
  readonly steps: StepQueue;
  /** Reports newly durable records, before the protocol's callback runs. */
  persisted(file: string, length: number, records: readonly JsonObject[], group?: string): void;
  /** Reports that a file is about to be replaced, in the step that asks for it. */
  replacing(file: string, group?: string): void;
  /** Ends the node. */
  fatal(reason: string): void;
}

export const fileNamePattern: RegExp = /^[A-Za-z0-9][A-Za-z0-9._-]{0,99}$/;

export function requireFileName(name: string): void {
  if (!fileNamePattern.test(name))
    throw new RangeError(`'${name}' is no file name: 1 to 100 letters, digits, '.', '_' and '-', not beginning with '.'`);
}

/** The disk that a protocol uses. Its calls reach the storage at the end of their step, and each callback is a step. */
export function createHostDisk({ storage, steps, persisted, replacing, fatal }: HostDiskOptions): Disk {
  const written = new WrittenRecords();

  function sync(name: string, done: () => void): void {
    requireFileName(name);
    const mark = written.mark(name);
    const answer = (error: Error | undefined, length: number) => {
      // After a failed fsync the contents of the disk are unknown, and a second fsync could wrongly succeed. So the node always ends.
      if (error !== undefined) return fatal(`cannot sync ${name}: ${error.message}`);
      const records = written.synced(name, mark, length);
      if (records !== undefined) persisted(name, length, records);
      done();
    };
    steps.later(() => storage.sync(name, (error, length) => steps.runWith(answer, error, length)));
  }

  return {
    read(name, done) {
      requireFileName(name);
      const answer = (error: Error | undefined, bytes: Uint8Array | undefined) => {
        if (error !== undefined || bytes === undefined) done(error, bytes);
        else sync(name, () => done(undefined, bytes));
      };
      steps.later(() => storage.read(name, (error, bytes) => steps.runWith(answer, error, bytes)));
    },
    append(name, bytes, about, done) {
      requireFileName(name);
      const copy = copyBytes(bytes);
      const records = [...about];
      const answer = (error?: Error) => {
        if (error === undefined) written.appended(name, records);
        done(error);
      };
      steps.later(() => storage.append(name, copy, (error) => steps.runWith(answer, error, undefined)));
    },
    sync,
    ofGroup: (group) =>
      createHostDisk({
        storage,
        steps,
        fatal,
        persisted: (file, length, records) => persisted(file, length, records, group),
        replacing: (file) => replacing(file, group),
      }),
    replace(name, bytes, about, done) {
      requireFileName(name);
      const copy = copyBytes(bytes);
      const records = [...about];
      const answer = (error?: Error) => {
        if (error !== undefined) return fatal(`cannot replace ${name}: ${error.message}`);
        persisted(name, bytes.length, written.replaced(name, records, bytes.length));
        done();
      };
      replacing(name);
      steps.later(() => storage.replace(name, copy, (error) => steps.runWith(answer, error, undefined)));
    },
  };
}

/** Number of a file's records whose write had called back at one moment. */
interface Mark {
  readonly generation: number;
  readonly count: number;
}

interface FileRecords {
  /** Number of times the file was replaced. A mark of an earlier generation does not apply to the current contents. */
  generation: number;
  /** Records that are written, but not yet durable. */
  waiting: JsonObject[];
  /** Number of records removed from `waiting` because they became durable. */
  durableCount: number;
  durableLength: number;
}

/**
 * Keeps the protocol's descriptions of bytes that are written but not yet durable. So a `persist` event lists exactly what an fsync
 * covered: writes that had called back when the fsync was requested, and nothing that was written while it ran.
 */
class WrittenRecords {
  readonly #files = new Map<string, FileRecords>();

  appended(name: string, about: readonly JsonObject[]): void {
    this.#file(name).waiting.push(...about);
  }

  mark(name: string): Mark {
    const { generation, durableCount, waiting } = this.#file(name);
    return { generation, count: durableCount + waiting.length };
  }

  /** Returns the records that a sync requested at `mark` made durable, or undefined if nothing became durable. */
  synced(name: string, mark: Mark, length: number): readonly JsonObject[] | undefined {
    const file = this.#file(name);
    // The file was replaced in the meantime, which already made its whole contents durable.
    if (mark.generation !== file.generation) return undefined;
    const records = file.waiting.splice(0, mark.count - file.durableCount);
    const grown = length > file.durableLength;
    file.durableCount += records.length;
    file.durableLength = length;
    return records.length > 0 || grown ? records : undefined;
  }

  replaced(name: string, about: readonly JsonObject[], length: number): readonly JsonObject[] {
    const { generation } = this.#file(name);
    this.#files.set(name, { generation: generation + 1, waiting: [], durableCount: 0, durableLength: length });
    return [{ kind: 'reset' }, ...about];
  }

  #file(name: string): FileRecords {
    return getOrInsert(this.#files, name, () => ({ generation: 0, waiting: [], durableCount: 0, durableLength: 0 }));
  }
}
