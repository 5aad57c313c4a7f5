/** The seeds of `faultline sim`. A campaign is kept as ranges, so a shard of millions of seeds lists only its own. */
import { randomInt } from 'node:crypto';
import { badInput, consecutiveRanges, type Shard } from '../../../core/index.ts';
import { countSeeds, maxSeedCount, parseSeedRanges, type SeedRange, type SuiteEntry } from '../../../suite/index.ts';
import { DEFAULT_SEEDS } from '../../options/options.ts';
import { DRAWN_SEED_MAX, emptyShard, requireFewRuns } from '../../options/plan-runs.ts';
import { countShardRuns } from '../../options/shard.ts';

/** The seeds of all shards, in ascending order without duplicates. */
export function campaignSeeds(entries: readonly Pick<SuiteEntry, 'seeds'>[], option: string | undefined): SeedRange[] {
  const ofSuite =
    option === undefined ? entries.flatMap(({ seeds = [] }) => consecutiveRanges(seeds).map(([first, last]) => ({ first, last }))) : [];
  const ranges = ofSuite.length > 0 ? ofSuite : parseSeedRanges(option ?? DEFAULT_SEEDS, '--seeds');
  const merged: { first: number; last: number }[] = [];
  for (const range of ranges.sort((a, b) => a.first - b.first)) {
    const previous = merged.at(-1);
    if (previous !== undefined && range.first <= previous.last + 1) previous.last = Math.max(previous.last, range.last);
    else merged.push({ ...range });
  }
  return merged;
}

/** A campaign with a budget plans one new seed, and goes on with those that follow it. */
export function drawFirstSeed(): SeedRange[] {
  const first = randomInt(1, DRAWN_SEED_MAX);
  return [{ first, last: first }];
}

/** Every n-th seed for a shard, otherwise all. Throws before listing them if they are too many for one process. */
export function seedsToRun(ranges: readonly SeedRange[], entryCount: number, shard: Shard | undefined): number[] {
  const total = countSeeds(ranges);
  if (shard !== undefined) {
    if (shard.index > total) throw emptyShard(shard, total);
    requireFewRuns(countShardRuns(total, shard) * entryCount, shard);
  } else if (total > maxSeedCount)
    throw badInput('bad-seeds', `--seeds: expected at most ${maxSeedCount} seeds, got ${total}; split the campaign with --shard`);
  const seeds: number[] = [];
  let offset = (shard?.index ?? 1) - 1;
  for (const { first, last } of ranges) {
    for (; offset <= last - first; offset += shard?.count ?? 1) seeds.push(first + offset);
    offset -= last - first + 1;
  }
  return seeds;
}
