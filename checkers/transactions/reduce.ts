/** Delta debugging: removes ever smaller parts of the items while `remains` holds, until no single item can be removed or `mustStop`. */
export function reduce<Item>(
  items: readonly Item[],
  remains: (kept: readonly Item[]) => boolean,
  mustStop: () => boolean,
): readonly Item[] {
  let kept = items;
  for (let size = Math.ceil(kept.length / 2); size > 0; ) {
    const before = kept.length;
    for (let start = 0; start < kept.length; ) {
      if (mustStop()) return kept;
      const rest = [...kept.slice(0, start), ...kept.slice(start + size)];
      if (remains(rest)) kept = rest;
      else start += size;
    }
    size = size === 1 && kept.length < before ? 1 : Math.floor(size / 2);
  }
  return kept;
}
