/** Operations on maps and lists that the standard library of Node 20 lacks. */

/** The value of `key`. If the map has none, `create` makes one, and the map keeps it. */
export function getOrInsert<Key, Value>(
  map: { get(key: Key): Value | undefined; set(key: Key, value: Value): unknown },
  key: Key,
  create: () => NoInfer<Value>,
): Value {
  const known = map.get(key);
  if (known !== undefined) return known;
  const value = create();
  map.set(key, value);
  return value;
}

/** Appends an item to the list of `key`. */
export function addTo<Key, Item>(lists: Map<Key, Item[]>, key: Key, item: Item): void {
  getOrInsert(lists, key, () => []).push(item);
}

/**
 * If the map has more than `sizeMax` entries, removes the oldest tenth, and returns the newest key among them. Removing one at a time would
 * be slow: to find the first key, V8 passes all entries that were deleted before it.
 */
export function evictOldest<Key>(map: Map<Key, unknown>, sizeMax: number): Key | undefined {
  if (map.size <= sizeMax) return undefined;
  for (const key of map.keys()) {
    map.delete(key);
    if (map.size <= 0.9 * sizeMax) return key;
  }
  return undefined;
}

/** Binary search: the first index for which `holds` is true, or `length` if there is none. `holds` must be true for all later indexes. */
export function firstIndex(length: number, holds: (index: number) => boolean): number {
  let low = 0;
  let high = length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (holds(middle)) high = middle;
    else low = middle + 1;
  }
  return low;
}

/** Joins consecutive integers to ranges that include both ends: 3, 17, 18, 19 become [3, 3] and [17, 19]. */
export function consecutiveRanges(integers: readonly number[]): [first: number, last: number][] {
  const ranges: [number, number][] = [];
  for (const integer of integers) {
    const previous = ranges.at(-1);
    if (previous?.[1] === integer - 1) previous[1] = integer;
    else ranges.push([integer, integer]);
  }
  return ranges;
}

/** The bytes of all parts in one array. A single part is returned itself, not a copy. */
export function joinBytes(parts: readonly Uint8Array[]): Uint8Array {
  const [first] = parts;
  if (first !== undefined && parts.length === 1) return first;
  const joined = new Uint8Array(parts.reduce((sum, part) => sum + part.length, 0));
  let offset = 0;
  for (const part of parts) {
    joined.set(part, offset);
    offset += part.length;
  }
  return joined;
}

/** Calls `act` for all items at once, and `done` when all have finished: at once if there are none. */
export function forAll<Item>(items: readonly Item[], act: (item: Item, done: () => void) => void, done: () => void): void {
  let left = items.length;
  if (left === 0) return done();
  for (const item of items)
    act(item, () => {
      left -= 1;
      if (left === 0) done();
    });
}

export function mapValues<A, B>(map: Readonly<Record<string, A>>, change: (value: A) => B): Record<string, B> {
  return Object.fromEntries(Object.entries(map).map(([name, value]) => [name, change(value)]));
}
