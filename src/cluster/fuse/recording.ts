/** The calls on all disks of one server, in the order in which they were carried out. */
import { createHash, type Hash } from 'node:crypto';
import { fstatSync, futimesSync, openSync, readlinkSync, readSync } from 'node:fs';
import { type FileOperation, type Ms, type NodeId, orUndefined } from '../../core/index.ts';
import type { VolumeCall } from './calls.ts';

export const RECORDED_OPERATIONS_MAX = 50_000;
export const RECORDED_BYTES_MAX: number = 256 * 1024 * 1024;
/** Closing a file and setting its times are calls too, but no operations. */
const RECORDED_CALLS_MAX = 10 * RECORDED_OPERATIONS_MAX;
/** A line that comes this long after the last operation follows a `wait`. */
const WAIT_MS: Ms = 3000;
const LOOK_EVERY_MS: Ms = 100;
const READ_BYTES_MAX = 1024 * 1024;

export interface RecordedCall {
  readonly disk: NodeId;
  readonly call: VolumeCall;
  readonly operation?: FileOperation | undefined;
  /** Since 1970. */
  readonly atMs: Ms;
  /** How many bytes the program had printed before the call. */
  readonly printed: number;
  /** For a write to the standard output or error of a process: the path of its executable. */
  readonly streamOf?: string | undefined;
}

export class Recording {
  readonly calls: RecordedCall[] = [];
  readonly #output: number;
  /** Of the printed bytes, each as it was first seen. */
  readonly #seen: Hash = createHash('sha256');
  readonly #overflowed: () => void;
  #operationCount = 0;
  #byteCount = 0;
  #printed = 0;
  #lastOperation: RecordedCall | undefined;

  /** `output`: the file with the program's standard output. `overflowed` is called once, when a limit is exceeded and the record ends. */
  constructor(output: string, overflowed: () => void) {
    this.#output = openSync(output, 'r');
    this.#overflowed = overflowed;
    setInterval(() => this.look(), LOOK_EVERY_MS).unref();
  }

  /** To be called before the program gets its reply. */
  add(disk: NodeId, call: VolumeCall, operation: FileOperation | undefined, atMs: Ms, writingThread?: number): void {
    if (this.#isFull()) return;
    this.look();
    if (operation !== undefined && operation.isRest !== true) this.#operationCount += 1;
    if (call.type === 'write') this.#byteCount += call.bytes.length;
    // The bytes of a write are in the buffer of the next request.
    const kept = call.type === 'write' ? { ...call, bytes: new Uint8Array(call.bytes) } : call;
    const streamOf = operation && writingThread ? programWithStream(writingThread, operation.file) : undefined;
    this.#push({ disk, call: kept, operation, atMs, printed: this.#printed, streamOf });
    if (this.#isFull()) this.#overflowed();
  }

  /** Changes become durable with age, so the moments before and after a long wait for a line are different points. */
  look(): void {
    const { size } = fstatSync(this.#output);
    if (size <= this.#printed) return;
    const atMs = Date.now();
    const last = this.#lastOperation;
    const call = { type: 'close', inode: 1 } as const;
    if (last !== undefined && atMs - last.atMs > WAIT_MS)
      this.#push({ disk: last.disk, call, operation: { call: 'wait', file: '.' }, atMs, printed: this.#printed });
    this.#hashOutput(this.#seen, this.#printed, size);
    this.#printed = size;
    // A line that replaces an equal one changes only this time.
    futimesSync(this.#output, 0, 0);
  }

  /** Whether printed bytes were truncated or overwritten. To be called after the program's end and a last `look`. */
  hasLostOutput(): boolean {
    if (this.#printed === 0) return false;
    if (fstatSync(this.#output).mtimeMs !== 0) return true;
    const kept = createHash('sha256');
    this.#hashOutput(kept, 0, this.#printed);
    return kept.digest('hex') !== this.#seen.copy().digest('hex');
  }

  #hashOutput(hash: Hash, from: number, to: number): void {
    for (let offset = from; offset < to; offset += READ_BYTES_MAX) {
      const bytes = Buffer.alloc(Math.min(READ_BYTES_MAX, to - offset));
      readSync(this.#output, bytes, 0, bytes.length, offset);
      hash.update(bytes);
    }
  }

  #push(recorded: RecordedCall): void {
    this.calls.push(recorded);
    if (recorded.operation !== undefined) this.#lastOperation = recorded;
  }

  #isFull(): boolean {
    return this.#operationCount > RECORDED_OPERATIONS_MAX || this.#byteCount > RECORDED_BYTES_MAX || this.calls.length > RECORDED_CALLS_MAX;
  }
}

/** The executable of a thread whose standard output or error is this file. A `stat` would ask the disk, and so wait for this process. */
function programWithStream(thread: number, file: string): string | undefined {
  const read = (link: string): string | undefined => orUndefined(() => readlinkSync(`/proc/${thread}/${link}`));
  return ['fd/1', 'fd/2'].some((link) => read(link)?.endsWith(`/${file}`)) ? read('exe') : undefined;
}
