/**
 * Consistent hashing (Karger et al., 1997). Keys and virtual nodes are hashed to positions on a ring. Each virtual node owns the range from
 * its position up to the next one. So a group that joins takes ranges only for itself, and a group that leaves gives away only its own.
 */
import { firstIndex, hash64 } from '../../src/runtime/index.ts';

/** Positions are 0 to this number, exclusive. */
export const RING_SIZE: number = 2 ** 32;

/** One state of the ring. Configuration 0 has no groups; each later one adds or removes groups. */
export type Configuration = {
  readonly number: number;
  /** In the order in which they joined. */
  readonly groups: readonly string[];
  /** The groups of the configuration before. */
  readonly formerGroups: readonly string[];
  /** For each group. */
  readonly virtualNodes: number;
  /** What decides the nodes of each group, in words. It never changes. */
  readonly layout: string;
};

export const emptyConfiguration: Configuration = { number: 0, groups: [], formerGroups: [], virtualNodes: 0, layout: '' };

/** Only the text in the first braces counts, as in Redis Cluster: `{cart7}.items` and `{cart7}.total` are always in one group. */
export function ringPosition(key: string): number {
  return hash32(/\{([^}]+)\}/.exec(key)?.[1] ?? key);
}

function hash32(text: string): number {
  return Number.parseInt(hash64(text).slice(0, 8), 16);
}

export class Ring {
  /** The start and the owner of each range, in order. The last range continues at position 0. */
  readonly ranges: readonly (readonly [start: number, owner: string])[];

  constructor(groups: readonly string[], virtualNodes: number) {
    const ranges = groups.flatMap((group) => Array.from({ length: virtualNodes }, (_, i) => [hash32(`${group}#${i}`), group] as const));
    this.ranges = ranges.sort(([a, first], [b, second]) => a - b || (first < second ? -1 : 1));
  }

  /** Undefined if the ring has no groups. */
  ownerAt(position: number): string | undefined {
    return this.ranges.at(firstIndex(this.ranges.length, (i) => (this.ranges[i]?.[0] ?? 0) > position) - 1)?.[1];
  }

  /** The part of the ring that the group owns, 0 to 1. */
  shareOf(group: string): number {
    const endOf = (i: number): number => this.ranges[i + 1]?.[0] ?? RING_SIZE + (this.ranges[0]?.[0] ?? 0);
    return this.ranges.reduce((sum, [start, owner], i) => sum + (owner === group ? endOf(i) - start : 0), 0) / RING_SIZE;
  }
}

/** The ring before and after a configuration. A move is all that passes from one group to another between them. */
export class RingChange {
  readonly before: Ring;
  readonly after: Ring;

  constructor({ groups, formerGroups, virtualNodes }: Configuration) {
    this.before = new Ring(formerGroups, virtualNodes);
    this.after = new Ring(groups, virtualNodes);
  }

  /** The groups from which this group gets ranges, and those to which it gives some. */
  movesOf(group: string): { readonly sources: string[]; readonly targets: string[] } {
    const sources = new Set<string>();
    const targets = new Set<string>();
    for (const [start] of [...this.before.ranges, ...this.after.ranges]) {
      const source = this.before.ownerAt(start);
      const target = this.after.ownerAt(start);
      if (source === undefined || target === undefined || source === target) continue;
      if (target === group) sources.add(source);
      if (source === group) targets.add(target);
    }
    return { sources: [...sources], targets: [...targets] };
  }
}
