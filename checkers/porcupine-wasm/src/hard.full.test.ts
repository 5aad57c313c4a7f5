import { expect, test } from 'vitest';
import { searchHard } from './check.ts';
import { partition } from './history.ts';
import { withKernel } from './kernel.ts';
import type { Model } from './model.ts';
import { kv, models } from './models/index.ts';
import { type SearchResult, search } from './search.ts';
import type { ModelName } from './test-support/brute-force.ts';
import { randomHistory, type Shape } from './test-support/random-history.ts';
import { type RandomNumber, randomFrom } from './test-support/random-number.ts';
import { specifications } from './test-support/specifications.ts';

const limits = { deadline: Number.POSITIVE_INFINITY, memoryBytes: 2 ** 28, configurations: Number.POSITIVE_INFINITY, joinStates: true };

function drawn(random: RandomNumber, model: Shape['model'], i: number): Parameters<typeof randomHistory>[1] {
  return {
    model,
    operations: 10 + (i % 60),
    processes: 2 + (i % 4),
    unknown: 0.15,
    values: 1 + Math.floor(random() * 5),
    lies: i % 3,
    key: 'x',
  };
}

const names = Object.keys(specifications) as ModelName[];
const roundsPerModel = 300 * Number(process.env['FUZZ_ROUNDS'] ?? 1);
/** So few configurations that the narrow search must go back and continue with more of them. */
const little = { narrowTo: 2, reuseConfigurations: [50, 2_000] } as const;

test.each(names)('%s: narrow searches and searches with reuse never contradict the full search', (name) => {
  const model = models[name] as Model;
  const random = randomFrom(21);
  const seen = { foundNarrow: 0, refutedWithReuse: 0, sameEvent: 0 };
  for (let i = 0; i < roundsPerModel; i += 1) {
    const history = randomHistory(random, drawn(random, name, i));
    for (const part of partition(model, history)) {
      if (part.candidates.length === 0) continue;
      const run = (more: object): SearchResult => withKernel((hosted) => search(hosted, model, part, { ...limits, ...more }));
      const full = run({ configurations: 4_000 });
      if (full.verdict === 'unknown') continue;
      const narrow = run({ narrowTo: 2 });
      const reuse = run({ reuse: true, configurations: little.reuseConfigurations[1] });
      const description = JSON.stringify(history);
      if (narrow.verdict === 'valid' && full.verdict !== 'valid') expect.fail(`found by the narrow search only: ${description}`);
      if (reuse.verdict === 'invalid' && (full.verdict !== 'invalid' || full.at > reuse.at))
        expect.fail(`refuted with reuse only: ${description}`);
      if (narrow.verdict === 'invalid' && narrow.certain && full.verdict === 'valid')
        expect.fail(`invalid and certain, but valid in the full search: ${description}`);
      const both = withKernel((hosted) => searchHard(hosted, model, part, { ...limits, effort: little }));
      if (both.verdict !== full.verdict || (both.verdict === 'invalid' && full.verdict === 'invalid' && both.at !== full.at)) {
        expect.fail(`the combined search returned ${both.verdict}: ${description}`);
      }
      if (narrow.verdict === 'valid') seen.foundNarrow += 1;
      if (reuse.verdict === 'invalid') seen.refutedWithReuse += 1;
      if (narrow.verdict === 'invalid' && reuse.verdict === 'invalid' && narrow.at === reuse.at) seen.sameEvent += 1;
    }
  }
  for (const count of Object.values(seen)) expect(count).toBeGreaterThan(roundsPerModel / 12);
});

test.each(['cas-register', 'kv'] as const)('%s: the search stays within any budget', (name) => {
  const model = models[name] ?? kv;
  const random = randomFrom(22);
  for (let i = 0; i < 300; i += 1) {
    const history = randomHistory(random, { ...drawn(random, name, i), operations: 200, unknown: 0.2 });
    for (const part of partition(model, history)) {
      const configurations = Math.floor(random() * 300);
      const memoryBytes = Math.floor(2 ** (10 + random() * 14));
      const result = withKernel((hosted) => searchHard(hosted, model, part, { ...limits, configurations, memoryBytes }));
      // A search ends when it exceeds the limit by one configuration.
      expect(result.configurations).toBeLessThanOrEqual(configurations + 5);
      if (result.verdict === 'unknown') expect(['memory', 'configurations']).toContain(result.budget);
    }
  }
});
