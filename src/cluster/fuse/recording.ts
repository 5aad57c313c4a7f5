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
}

export class Recording {
  readonly calls: RecordedCall[] = [];
  readonly #output: number;
  readonly #overflowed: () => void;
  #operationCount = 0;
  #byteCount = 0;

  /** `outputFile`: the program's standard output. `overflowed` is called once, when a limit is exceeded and the record ends. */
  constructor(outputFile: string, overflowed: () => void) {
    this.#output = openSync(outputFile, 'r');
    this.#overflowed = overflowed;
  }

  /** To be called before the program gets its reply. */
  add(disk: NodeId, call: VolumeCall, operation: FileOperation | undefined): void {
    if (this.#isFull()) return;
    if (operation !== undefined) this.#operationCount += 1;
    if (call.type === 'write') this.#byteCount += call.bytes.length;
    // The bytes of a write are in the buffer of the next request.
    const kept = call.type === 'write' ? { ...call, bytes: new Uint8Array(call.bytes) } : call;
    this.calls.push({ disk, call: kept, operation, atMs: Date.now(), printed: fstatSync(this.#output).size });
    if (this.#isFull()) this.#overflowed();
  }

  #isFull(): boolean {
    return this.#operationCount > RECORDED_OPERATIONS_MAX || this.#byteCount > RECORDED_BYTES_MAX || this.calls.length > RECORDED_CALLS_MAX;
  }
}
