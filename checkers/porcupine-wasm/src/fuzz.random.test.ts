import { expect, test } from 'vitest';
import type { ModelName } from './test-support/brute-force.ts';
import { fuzzRound } from './test-support/fuzz-round.ts';
import { hardRound } from './test-support/hard-round.ts';
import { specifications } from './test-support/specifications.ts';

/** `FUZZ_ROUNDS=10` tries ten times as many histories; `npm run fuzz` goes on until it is stopped. */
const rounds = Number(process.env['FUZZ_ROUNDS'] ?? 1);
const historiesPerModel = 3_000 * rounds;
const names = Object.keys(specifications) as ModelName[];

test.each(names)('%s has the same verdicts as trying every order', (model) => {
  const seed = Number(process.env['FUZZ_SEED'] ?? 1) * 1_000_003;
  let invalid = 0;
  for (let i = 0; i < historiesPerModel; i += 1) if (fuzzRound(model, seed + i) === 'invalid') invalid += 1;
  // Both verdicts must be common, so that both are tested.
  expect(invalid).toBeGreaterThan(0.1 * historiesPerModel);
  expect(invalid).toBeLessThan(0.9 * historiesPerModel);
});

const hardHistoriesPerModel = 600 * rounds;

test.each(names)('%s has the same verdicts as trying every order if it is checked like a hard partition', (model) => {
  const seed = Number(process.env['FUZZ_SEED'] ?? 1) * 2_000_003;
  const seen = { invalid: 0, foundNarrow: 0, refutedWithReuse: 0 };
  for (let i = 0; i < hardHistoriesPerModel; i += 1) {
    const { verdict, foundNarrow, refutedWithReuse } = hardRound(model, seed + i);
    if (verdict === 'invalid') seen.invalid += 1;
    if (foundNarrow) seen.foundNarrow += 1;
    if (refutedWithReuse) seen.refutedWithReuse += 1;
  }
  for (const count of Object.values(seen)) expect(count).toBeGreaterThan(0.1 * hardHistoriesPerModel);
});
