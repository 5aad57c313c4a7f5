/** The calls on all disks of one server, in the order in which they were carried out. */
import { fstatSync, openSync } from 'node:fs';
import type { FileOperation, Ms, NodeId } from '../../core/index.ts';
import type { VolumeCall } from './calls.ts';

export const RECORDED_OPERATIONS_MAX = 50_000;
export const RECORDED_BYTES_MAX: number = 256 * 1024 * 1024;
/** Closing a file and setting its times are calls too, but no operations. */
const RECORDED_CALLS_MAX = 10 * RECORDED_OPERATIONS_MAX;

export interface RecordedCall {
  readonly disk: NodeId;
  readonly call: VolumeCall;
  readonly operation?: FileOperation | undefined;
  /** Since 1970. */
  readonly atMs: Ms;
  /** How many bytes the program had printed before the call. */
  readonly printed: number;
  /** Whether it has called `sync` or `syncfs` since the call before. */
  readonly followsSync: boolean;
}

/** The files whose lengths are noted at each call. */
export interface Witnesses {
  /** The program's standard output. */
  readonly output: string;
  /** Linux does not pass `sync` and `syncfs` to a FUSE disk, so a tracer appends them to this file. */
  readonly syncs: string;
}

export class Recording {
  readonly calls: RecordedCall[] = [];
  readonly #output: number;
  readonly #syncs: number;
  readonly #overflowed: () => void;
  #operationCount = 0;
  #byteCount = 0;
  #syncsLength = 0;

  /** `overflowed` is called once, when a limit is exceeded and the record ends. */
  constructor({ output, syncs }: Witnesses, overflowed: () => void) {
    this.#output = openSync(output, 'r');
    this.#syncs = openSync(syncs, 'r');
    this.#overflowed = overflowed;
  }

  /** To be called before the program gets its reply. */
  add(disk: NodeId, call: VolumeCall, operation: FileOperation | undefined): void {
    if (this.#isFull()) return;
    if (operation !== undefined) this.#operationCount += 1;
    if (call.type === 'write') this.#byteCount += call.bytes.length;
    // The bytes of a write are in the buffer of the next request.
    const kept = call.type === 'write' ? { ...call, bytes: new Uint8Array(call.bytes) } : call;
    const [printed, syncsLength] = [fstatSync(this.#output).size, fstatSync(this.#syncs).size];
    this.calls.push({ disk, call: kept, operation, atMs: Date.now(), printed, followsSync: syncsLength > this.#syncsLength });
    this.#syncsLength = syncsLength;
    if (this.#isFull()) this.#overflowed();
  }

  #isFull(): boolean {
    return this.#operationCount > RECORDED_OPERATIONS_MAX || this.#byteCount > RECORDED_BYTES_MAX || this.calls.length > RECORDED_CALLS_MAX;
  }
}
