/** What `crypto` draws at random, from the seed instead of OpenSSL. */

import crypto, { type KeyObject } from 'node:crypto';
import type { Boot } from './boot.ts';
import { validateInteger } from './fs-values.ts';

/** A private key of these types is any bytes of this length. In PKCS #8, they follow this prefix. */
const rawKeyTypes: Readonly<Record<string, readonly [prefix: string, length: number]>> = {
  ed25519: ['302e020100300506032b657004220420', 32],
  x25519: ['302e020100300506032b656e04220420', 32],
  ed448: ['3047020100300506032b6571043b0439', 57],
  x448: ['3046020100300506032b656f043a0438', 56],
};

export class SeededRandom {
  readonly #boot: Boot;
  readonly #draw: () => number;

  constructor(boot: Boot) {
    this.#boot = boot;
    this.#draw = boot.draws('crypto');
  }

  bytes(size: unknown): Buffer {
    const length = validateInteger(typeof size === 'number' ? Math.trunc(size) : size, 'size', 0, 2 ** 31 - 1);
    const { world, node, number } = this.#boot;
    // A draw alone has too few bits to make identifiers of all nodes and boots distinct.
    const key = `${world.seed} ${node} ${number} ${this.#draw()}`;
    return crypto.createHash('shake128', { outputLength: length }).update(key).digest();
  }

  /** `offset` and `size` count elements. */
  fill(buffer: unknown, offset = 0, size?: number): unknown {
    const view = ArrayBuffer.isView(buffer) ? buffer : undefined;
    // Node's own function checks the arguments. Its bytes are overwritten.
    crypto.randomFillSync(buffer as Uint8Array, offset, size);
    const bytes =
      view === undefined ? new Uint8Array(buffer as ArrayBuffer) : new Uint8Array(view.buffer, view.byteOffset, view.byteLength);
    const width: number = Object(buffer).BYTES_PER_ELEMENT ?? 1;
    const from = Math.trunc(offset * width);
    bytes.set(this.bytes(size === undefined ? bytes.length - from : size * width), from);
    return buffer;
  }

  values(array: unknown): unknown {
    crypto.getRandomValues(array as Uint8Array<ArrayBuffer>);
    return this.fill(array);
  }

  integer(first: unknown, second: unknown): number {
    const [min, max] = (second === undefined ? [0, first] : [first, second]) as [number, number];
    crypto.randomInt(min, max);
    return min + Math.floor(this.#draw() * (max - min));
  }

  uuid(): string {
    const bytes = this.bytes(16);
    bytes.writeUInt8((bytes.readUInt8(6) & 0x0f) | 0x40, 6);
    bytes.writeUInt8((bytes.readUInt8(8) & 0x3f) | 0x80, 8);
    return bytes.toString('hex').replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
  }

  privateKey(type: string): KeyObject {
    const [prefix, length] = rawKeyTypes[type] ?? this.#boot.refuse(`Generating a key pair of the type ${type}`, keyAdvice);
    return crypto.createPrivateKey({ key: Buffer.concat([Buffer.from(prefix, 'hex'), this.bytes(length)]), format: 'der', type: 'pkcs8' });
  }
}

const keyAdvice = 'OpenSSL would take real random numbers. Read the key from a file, or use Ed25519 or X25519.';
