/** Finds the ids of a run's calls in bytes of any protocol: as decimal digits, or as an integer of 32 bits in either byte order. */
import { FIRST_ACTION_ID } from '../../core/index.ts';

const ZERO = 0x30;

export class CallIds {
  readonly #ids = new Set<number>();
  #highest = 0;

  /** A script may have small ids. Those would match numbers of every kind, so they are never found. */
  add(id: number): void {
    this.#ids.add(id);
    this.#highest = Math.max(this.#highest, id);
  }

  /** One pass finds all ids, since a capture may have hundreds of megabytes. */
  foundIn(bytes: Uint8Array): Set<number> {
    const found = new Set<number>();
    const consider = (number: number): void => {
      if (number >= FIRST_ACTION_ID && number <= this.#highest && this.#ids.has(number)) found.add(number);
    };
    let decimal = 0;
    let bigEndian = 0;
    let littleEndian = 0;
    for (let at = 0; at < bytes.length; at += 1) {
      const byte = bytes[at] ?? 0;
      if (byte >= ZERO && byte <= ZERO + 9) decimal = decimal * 10 + (byte - ZERO);
      else {
        consider(decimal);
        decimal = 0;
      }
      bigEndian = (bigEndian << 8) | byte;
      littleEndian = (littleEndian >>> 8) | (byte << 24);
      if (at < 3) continue;
      consider(bigEndian);
      consider(littleEndian);
    }
    consider(decimal);
    return found;
  }
}

/** Decodes the bytes as UTF-8, with each binary form of the id written as `<int 1000001>`. */
export function decodeWithId(bytes: Buffer, id: number): string {
  const bigEndian = Buffer.alloc(4);
  bigEndian.writeUInt32BE(id);
  const littleEndian = Buffer.from(bigEndian).reverse();
  let text = bytes.toString('latin1');
  for (const form of [bigEndian, littleEndian]) text = text.replaceAll(form.toString('latin1'), `<int ${id}>`);
  return Buffer.from(text, 'latin1').toString();
}
