import { ByteWriter, decodeRecords, type Env, type JsonObject, type RecordCodec, WriteAheadLog } from '../../src/runtime/index.ts';
import { type Command, writeCommand } from '../../src/state-machine/index.ts';
import { type LogEntry, type Message, readEntries, writeEntries } from './messages.ts';

export const LOG_FILE = 'log';
/** Maximum bytes of commands in one message. A larger command is sent alone. */
const MAX_BATCH_BYTES = 512 * 1024;

type LogRecord =
  | { readonly kind: 'view'; readonly view: number }
  | { readonly kind: 'entries'; readonly firstIndex: number; readonly entries: readonly LogEntry[] }
  /** The entries from this index on are no longer valid. */
  | { readonly kind: 'discard'; readonly fromIndex: number };

/** The ordered commands and the latest view that the node has entered, in memory and on disk. Indexes start at 1; 0 is before the first. */
export class CommandLog {
  readonly #file: WriteAheadLog<LogRecord>;
  readonly #entries: (LogEntry & { readonly size: number })[] = [];
  #view = 0;

  constructor(env: Env<Message>) {
    this.#file = new WriteAheadLog({ env, file: LOG_FILE, codec, describe: describeAll });
  }

  recover(done: (error?: Error) => void): void {
    this.#file.recover((error, records) => {
      if (error !== undefined) return done(error);
      for (const record of records) {
        if (record.kind === 'entries' && record.firstIndex !== this.lastIndex + 1)
          return done(new Error(`${LOG_FILE}: entries begin at ${record.firstIndex}, but the log ends at ${this.lastIndex}`));
        this.#take(record);
      }
      done();
    });
  }

  get view(): number {
    return this.#view;
  }

  get lastIndex(): number {
    return this.#entries.length;
  }

  get lastView(): number {
    return this.viewAt(this.lastIndex);
  }

  /** The view whose primary put the command at this index. */
  viewAt(index: number): number {
    return index === 0 ? 0 : this.entryAt(index).view;
  }

  entryAt(index: number): LogEntry {
    const entry = this.#entries[index - 1];
    if (entry === undefined) throw new RangeError(`the log has entries 1 to ${this.lastIndex}, not ${index}`);
    return entry;
  }

  /** The entries after this index, as many as fit into one message. */
  after(index: number): LogEntry[] {
    const batch: LogEntry[] = [];
    let bytes = 0;
    for (const entry of this.#entries.slice(index)) {
      bytes += entry.size;
      if (bytes > MAX_BATCH_BYTES && batch.length > 0) break;
      batch.push(entry);
    }
    return batch;
  }

  /** The last index before this one whose command is of an earlier view. */
  endOfEarlierViews(index: number): number {
    const view = this.viewAt(index);
    let end = index;
    while (end > 0 && this.viewAt(end) === view) end -= 1;
    return end;
  }

  /** A node never returns to an earlier view: it may have promised other nodes to ignore earlier primaries. */
  enterView(view: number): void {
    if (view <= this.#view) throw new RangeError(`the node is in view ${this.#view} and cannot enter view ${view}`);
    this.#write({ kind: 'view', view });
  }

  append(entries: readonly LogEntry[]): void {
    if (entries.length > 0) this.#write({ kind: 'entries', firstIndex: this.lastIndex + 1, entries });
  }

  discardFrom(fromIndex: number): void {
    this.#write({ kind: 'discard', fromIndex });
  }

  /** Runs `run` once everything written so far is durable, provided that the node is still in the same view then. */
  whenDurable(run: () => void): void {
    const view = this.#view;
    this.#file.whenDurable(this.#file.lastWrite, () => {
      if (view === this.#view) run();
    });
  }

  #write(record: LogRecord): void {
    this.#take(record);
    this.#file.write(record, describe(record));
  }

  #take(record: LogRecord): void {
    switch (record.kind) {
      case 'view':
        this.#view = record.view;
        return;
      case 'entries':
        for (const { view, command } of record.entries) {
          this.#entries.push({ view, command, size: commandSizeBytes(command) });
          // A node accepts commands of a view only in that view or a later one. So it has entered this view, even without a record of it.
          this.#view = Math.max(this.#view, view);
        }
        return;
      case 'discard':
        this.#entries.splice(record.fromIndex - 1);
    }
  }
}

/** The trace entries of a whole file. Empty if the file is damaged. */
export function describeLog(bytes: Uint8Array): JsonObject[] {
  const contents = decodeRecords(LOG_FILE, codec, bytes);
  return 'error' in contents ? [] : describeAll(contents.records);
}

function describeAll(records: readonly LogRecord[]): JsonObject[] {
  return records.map(describe);
}

/** Used only to measure a command. It is empty between calls. */
const sizes = new ByteWriter();

function commandSizeBytes(command: Command): number {
  writeCommand(sizes, command);
  const { length } = sizes;
  sizes.drop();
  return length;
}

/** The byte that a record begins with. */
const kinds = { view: 1, entries: 2, discard: 3 } as const;

const codec: RecordCodec<LogRecord> = {
  write(writer, record) {
    writer.byte(kinds[record.kind]);
    switch (record.kind) {
      case 'view':
        return writer.count(record.view);
      case 'entries':
        writer.count(record.firstIndex);
        return writeEntries(writer, record.entries);
      case 'discard':
        return writer.count(record.fromIndex);
    }
  },
  read(reader) {
    switch (reader.byte()) {
      case kinds.view:
        return { kind: 'view', view: reader.count() };
      case kinds.entries: {
        const firstIndex = reader.count();
        const entries = readEntries(reader);
        return entries === undefined ? undefined : { kind: 'entries', firstIndex, entries };
      }
      case kinds.discard:
        return { kind: 'discard', fromIndex: reader.count() };
      default:
        return undefined;
    }
  },
};

/** The trace entry of a record, written once the record is durable. */
function describe(record: LogRecord): JsonObject {
  if (record.kind !== 'entries') return { ...record };
  const { kind, firstIndex, entries } = record;
  return { kind, firstIndex, views: entries.map(({ view }) => view) };
}
