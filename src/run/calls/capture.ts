/**
 * The traffic of a run, as a packet capture has it. Only the verdict tells which calls matter, so recording just copies bytes, and all
 * searching is left to runs with findings. The bytes are not masked. They go through one buffer to a file without a name, so no secret
 * stays on disk, however the run ends.
 */
import { closeSync, openSync, readSync, unlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type CallStories, errorCode, type Ms } from '../../core/index.ts';

const MIB = 1024 * 1024;
const CAPTURE_BYTES_MAX = 256 * MIB;
/** More than a socket of either world passes at once. */
const PAYLOAD_BYTES_MAX = MIB - 64;
const BUFFER_BYTES = MIB;

/** Where the fields of a record begin. */
const offsets = { kind: 0, subject: 1, value: 5, atMs: 9, length: 17, payload: 21 } as const;

/** `forward` is from the dialler to the target. The comments give a record's value or payload. */
export const recordKinds = {
  /** `DIALLER TARGET`; the value is 1 for a stream. */
  opened: 0,
  /** The bytes. */
  sentForward: 1,
  sentBack: 2,
  /** The value is the number of bytes. */
  deliveredForward: 3,
  deliveredBack: 4,
  /** The id of the fault, or nothing if the dialler has closed its socket. */
  disconnected: 5,
  ended: 6,
  /** `ROLE NODE TEXT`. */
  client: 7,
} as const;

type RecordKind = (typeof recordKinds)[keyof typeof recordKinds];

export interface CaptureRecord {
  readonly kind: RecordKind;
  /** The number of a connection, or the id of a client's call. */
  readonly subject: number;
  readonly value: number;
  readonly atMs: Ms;
  /** Valid until the next record is read. */
  readonly payload: Buffer;
  /** Grows with each record, also if the time does not. */
  readonly position: number;
}

export class Capture {
  /** Set when the bound is reached or a write has failed. Neither disturbs the run. */
  stopped: CallStories['stopped'];
  readonly #folder: string;
  readonly #now: () => Ms;
  readonly #bytesMax: number;
  readonly #buffer = Buffer.alloc(BUFFER_BYTES);
  #bufferedBytes = 0;
  #fileBytes = 0;
  #fd: number | undefined;
  #isClosed = false;

  /** The file is on the disk of `folder`. */
  constructor(folder: string, now: () => Ms, bytesMax: number = CAPTURE_BYTES_MAX) {
    this.#folder = folder;
    this.#now = now;
    this.#bytesMax = bytesMax;
  }

  add(kind: RecordKind, subject: number, value: number, payload: Uint8Array | string = ''): void {
    if (this.stopped !== undefined || this.#isClosed) return;
    const length = Buffer.byteLength(payload);
    if (length > PAYLOAD_BYTES_MAX) return this.#stop(`a message had more than ${PAYLOAD_BYTES_MAX} bytes`);
    if (!this.#makeRoom(offsets.payload + length)) return;
    const buffer = this.#buffer;
    const at = this.#bufferedBytes;
    buffer[at + offsets.kind] = kind;
    buffer.writeUInt32LE(subject >>> 0, at + offsets.subject);
    buffer.writeUInt32LE(value, at + offsets.value);
    buffer.writeDoubleLE(this.#now(), at + offsets.atMs);
    buffer.writeUInt32LE(length, at + offsets.length);
    if (typeof payload !== 'string') buffer.set(payload, at + offsets.payload);
    else if (length > 0) buffer.write(payload, at + offsets.payload);
    this.#bufferedBytes += offsets.payload + length;
  }

  *records(): Generator<CaptureRecord> {
    const block = Buffer.alloc(BUFFER_BYTES);
    for (let position = 0; this.#fd !== undefined && position < this.#fileBytes; ) {
      const readBytes = readSync(this.#fd, block, 0, Math.min(block.length, this.#fileBytes - position), position);
      const usedBytes = yield* recordsIn(block.subarray(0, readBytes), position);
      if (usedBytes === 0) throw new Error(`expected a record at byte ${position} of the captured traffic, got ${readBytes} bytes`);
      position += usedBytes;
    }
    yield* recordsIn(this.#buffer.subarray(0, this.#bufferedBytes), this.#fileBytes);
  }

  close(): void {
    if (this.#fd !== undefined) closeSync(this.#fd);
    this.#fd = undefined;
    this.#isClosed = true;
  }

  #makeRoom(byteCount: number): boolean {
    if (this.#fileBytes + this.#bufferedBytes + byteCount > this.#bytesMax)
      this.#stop(`it reached its bound of ${this.#bytesMax / MIB} MiB`);
    else if (this.#bufferedBytes + byteCount > BUFFER_BYTES) this.#flush();
    return this.stopped === undefined;
  }

  #flush(): void {
    try {
      if (this.#fd === undefined) {
        const path = join(this.#folder, '.capture');
        this.#fd = openSync(path, 'wx+', 0o600);
        unlinkSync(path);
      }
      writeFileSync(this.#fd, this.#buffer.subarray(0, this.#bufferedBytes));
      this.#fileBytes += this.#bufferedBytes;
      this.#bufferedBytes = 0;
    } catch (error) {
      this.#stop(`its file could not be written (${errorCode(error)})`);
    }
  }

  #stop(reason: string): void {
    this.stopped = { atMs: this.#now(), reason };
  }
}

/** Yields the complete records of a block, and returns their length. */
function* recordsIn(block: Buffer, position: number): Generator<CaptureRecord, number> {
  let at = 0;
  while (at + offsets.payload <= block.length) {
    const end = at + offsets.payload + block.readUInt32LE(at + offsets.length);
    if (end > block.length) break;
    yield {
      kind: block[at + offsets.kind] as RecordKind,
      subject: block.readUInt32LE(at + offsets.subject),
      value: block.readUInt32LE(at + offsets.value),
      atMs: block.readDoubleLE(at + offsets.atMs),
      payload: block.subarray(at + offsets.payload, end),
      position: position + at,
    };
    at = end;
  }
  return at;
}
