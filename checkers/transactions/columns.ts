/** Collections of 32-bit integers in typed arrays. Millions of entries cost the garbage collector nothing. */

/** Stands for a missing transaction, step, version or edge. */
export const NONE = -1;

/** A list that grows. */
export class Column {
  length: number;
  private items: Int32Array;

  constructor(length = 0, fill = 0) {
    this.length = length;
    this.items = new Int32Array(Math.max(length, 16));
    if (fill !== 0) this.items.fill(fill);
  }

  get(index: number): number {
    return this.items[index] as number;
  }

  set(index: number, value: number): void {
    this.items[index] = value;
  }

  /** Returns the index of the new item. */
  push(value: number): number {
    if (this.length === this.items.length) this.reserve(this.length * 2);
    this.items[this.length] = value;
    return this.length++;
  }

  pop(): number {
    return this.get(--this.length);
  }

  /** Avoids copies while the list grows to this length. Memory that stays unused is never touched. */
  reserve(capacity: number): void {
    if (capacity <= this.items.length) return;
    const items = new Int32Array(capacity);
    items.set(this.items);
    this.items = items;
  }
}

/** Numbers pairs of integers from 0, in the order in which they are added. A hash table with linear probing. */
export class PairTable {
  readonly first: Column = new Column();
  readonly second: Column = new Column();
  /** The number of a pair plus one; zero in an empty slot. */
  private slots = new Int32Array(64);

  get size(): number {
    return this.first.length;
  }

  /** The number of the pair, or NONE. */
  find(first: number, second: number): number {
    return (this.slots[this.slotOf(first, second)] as number) - 1;
  }

  /** The number of the pair, which is `size` before the call if the pair is new. */
  add(first: number, second: number): number {
    const slot = this.slotOf(first, second);
    const known = this.slots[slot] as number;
    if (known !== 0) return known - 1;
    const pair = this.first.push(first);
    this.second.push(second);
    this.slots[slot] = pair + 1;
    if (this.size * 2 > this.slots.length) this.grow();
    return pair;
  }

  private slotOf(first: number, second: number): number {
    const mask = this.slots.length - 1;
    for (let slot = hash(first, second) & mask; ; slot = (slot + 1) & mask) {
      const pair = (this.slots[slot] as number) - 1;
      if (pair === NONE || (this.first.get(pair) === first && this.second.get(pair) === second)) return slot;
    }
  }

  private grow(): void {
    const slots = new Int32Array(this.slots.length * 4);
    const mask = slots.length - 1;
    for (let pair = 0; pair < this.size; pair += 1) {
      let slot = hash(this.first.get(pair), this.second.get(pair)) & mask;
      while (slots[slot] !== 0) slot = (slot + 1) & mask;
      slots[slot] = pair + 1;
    }
    this.slots = slots;
  }
}

function hash(first: number, second: number): number {
  const mixed = Math.imul(Math.imul(first, 0x9e3779b1) ^ second, 0x85ebca6b);
  const spread = Math.imul(mixed ^ (mixed >>> 15), 0xc2b2ae35);
  return spread ^ (spread >>> 16);
}
