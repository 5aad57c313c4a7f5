import { expect, it } from 'vitest';
import { evictOldest } from './collections.ts';

it('evictOldest keeps the newest entries within the limit, and names the newest that it has removed', () => {
  const map = new Map<number, string>();
  let removedUpTo = 0;
  for (let key = 1; key <= 350; key += 1) {
    map.set(key, 'value');
    removedUpTo = evictOldest(map, 100) ?? removedUpTo;
    expect([...map.keys()]).toEqual(Array.from({ length: key - removedUpTo }, (_, i) => removedUpTo + 1 + i));
    expect(map.size).toBeLessThanOrEqual(100);
    expect(map.size).toBeGreaterThanOrEqual(Math.min(key, 90));
  }
});
