import { type CutDraw, type Device, type FileBytes, FileModel, type Loss } from '../disk-model/index.ts';

/** Probability that a new file that was never synced still exists after a power cut. */
const KEEP_NAME_PROBABILITY = 0.2;

const noBytes = new Uint8Array();

/** A file of the disk model in memory. A write can be torn at any byte. */
export class DiskFile extends FileModel {
  name: string;
  exists = false;
  /** Whether the file certainly exists after a power cut. */
  isNamed = false;
  /** Time at which the last call for this file ends. */
  busyUntilUs = 0;
  readonly #memory: MemoryBytes;

  constructor(name: string, device: Device) {
    const memory = new MemoryBytes();
    super(memory, 1, device);
    this.#memory = memory;
    this.name = name;
  }

  /** The end of the durable bytes that at least two writes follow. */
  get oldEnd(): number {
    const { durableLength } = this;
    return this.#memory.starts.filter((start) => start < durableLength).at(-2) ?? 0;
  }

  /** Writes the bytes over older ones. Zeros are at the end, where they belong. */
  misdirect(offset: number, bytes: Uint8Array): void {
    this.write(this.length, new Uint8Array(bytes.length));
    this.#memory.array.set(bytes, offset);
  }

  flip(offset: number): void {
    const { array } = this.#memory;
    array[offset] = (array[offset] ?? 0) ^ 0x10;
  }

  /** Atomic, and durable at once. */
  replace(bytes: Uint8Array): void {
    this.#memory.array = new Uint8Array(bytes);
    this.#memory.length = bytes.length;
    this.#memory.starts = [0];
    this.free(0);
    this.occupy(0, bytes.length);
    this.exists = true;
    this.isNamed = true;
    this.synced(this.mark);
  }

  /** Loses all changes that were not synced, or the later ones. Those that remain are durable. */
  cut(draw: CutDraw, tornProbability: number): Loss {
    if (this.writeBackOld()) this.isNamed = true;
    if (!this.isNamed && draw('name') >= KEEP_NAME_PROBABILITY) {
      const lostBytes = this.length;
      this.truncate(0);
      this.exists = false;
      return { lostBytes, torn: false };
    }
    this.isNamed ||= this.exists;
    const { lostBytes, torn } = this.loseUnsynced(draw, tornProbability);
    return { lostBytes, torn };
  }
}

class MemoryBytes implements FileBytes {
  /** All its bytes after the end of the file are zeros. */
  array: Uint8Array = noBytes;
  length = 0;
  /** The offset of each write at the end of the file, oldest first. */
  starts: number[] = [];

  read(from: number, to: number): Uint8Array {
    return this.array.slice(from, Math.min(to, this.length));
  }

  write(offset: number, bytes: Uint8Array): void {
    const end = offset + bytes.length;
    if (offset >= this.length) this.starts.push(offset);
    if (end > this.length) this.setLength(end);
    this.array.set(bytes, offset);
  }

  setLength(length: number): void {
    if (length < this.length) {
      this.array.fill(0, length, this.length);
      this.starts = this.starts.filter((start) => start < length);
    } else if (length > this.array.length) {
      const larger = new Uint8Array(Math.max(length, this.array.length * 2, 1024));
      larger.set(this.array.subarray(0, this.length));
      this.array = larger;
    }
    this.length = length;
  }
}
