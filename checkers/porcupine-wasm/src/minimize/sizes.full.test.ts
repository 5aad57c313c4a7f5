import { expect, test } from 'vitest';
import { check } from '../check.ts';
import type { Model } from '../model.ts';
import { kv, models } from '../models/index.ts';
import { withInit } from '../models/operation.ts';
import type { ModelName } from '../test-support/brute-force.ts';
import { carelessStore } from '../test-support/careless-store.ts';
import { randomHistory } from '../test-support/random-history.ts';
import { randomFrom } from '../test-support/random-number.ts';
import { minimize } from './index.ts';

/** A number of operations that a person can read at once. */
const dozen = 12;
/** Histories that need more configurations are skipped. */
const decidedConfigurations = 50_000;
const names = Object.keys(models) as ModelName[];

/** Nearly unique values, and values that repeat a few times; with an even number of values, all values of a store are texts. */
test.each(names)('%s: the minimum of 150 operations has at most 12', (name) => {
  const model = models[name] as Model;
  let invalid = 0;
  for (const values of [1_001, 30, 31]) {
    for (let seed = 1; seed <= 4; seed += 1) {
      const random = randomFrom(seed * 31 + values);
      // A counter gets small numbers, because too many sums of large ones are possible.
      const shape = { model: name, operations: 150, processes: 4, unknown: 0.01, values: name === 'counter' ? 4 : values, lies: 3 };
      const history = randomHistory(random, shape);
      const result = check(model, history, { configurations: decidedConfigurations });
      if (result.verdict !== 'invalid') continue;
      const minimum = minimize(model, history, { result });
      invalid += 1;
      expect(minimum?.operations.length, `seed ${seed}, ${values} values`).toBeLessThanOrEqual(dozen);
      expect(check(model, minimum?.events ?? []).verdict).toBe('invalid');
    }
  }
  expect(invalid).toBeGreaterThan(1);
});

test.each([
  [10, 0.02],
  [50, 0.02],
  [50, 0.005],
])('%d clients of a store of texts with a share of %d wrong operations: each minimum has at most 12', (clients, wrong) => {
  const model = withInit(kv, '');
  const history = carelessStore(randomFrom(clients), { operations: 2_000, clients, keys: 10, wrong });
  const bad = check(model, history).partitions.filter(({ verdict }) => verdict === 'invalid');
  expect(bad.length).toBeGreaterThan(3);
  for (const { key } of bad) {
    const ofKey = history.filter((event) => event.key === key);
    const minimum = minimize(model, ofKey);
    expect(minimum?.operations.length, `key ${key}`).toBeLessThanOrEqual(dozen);
    expect(check(model, minimum?.events ?? []).verdict).toBe('invalid');
  }
});

test('a store of texts without wrong operations is linearizable', () => {
  const history = carelessStore(randomFrom(3), { operations: 600, clients: 20, keys: 4, wrong: 0 });
  expect(check(withInit(kv, ''), history).verdict).toBe('valid');
});
