import { expect, test } from 'vitest';
import { type ClientEvent, isJsonObject } from '../../src/core/index.ts';
import { checkHistory } from './index.ts';
import { recordAsyncStore } from './test-support/async-store.ts';

/** The write that the finding reports as lost, and the one that excludes it, as the indexes of their first events. */
function reportedLoss(events: readonly ClientEvent[]): number[] | undefined {
  const anomaly = checkHistory(events, 'kv').findings[0]?.evidence?.['anomaly'];
  if (!isJsonObject(anomaly) || anomaly['kind'] !== 'lost-write') return undefined;
  return ['missed', 'witness'].flatMap((part) => {
    const view = anomaly[part];
    return isJsonObject(view) && typeof view['invoke'] === 'number' ? [view['invoke']] : [];
  });
}

const mixes = [['put'], ['put', 'cas'], ['put', 'append'], ['put', 'append', 'cas', 'delete']];

test.each(mixes.map((calls) => [calls.join(', '), calls] as const))(
  '%s: no write is reported as lost if nodes are only behind',
  (_, calls) => {
    let invalid = 0;
    for (let seed = 0; seed < 200; seed += 1) {
      const { events } = recordAsyncStore(seed, { calls, failovers: 0, converges: seed % 2 === 0 });
      invalid += Number(checkHistory(events, 'kv').verdict === 'invalid');
      expect(reportedLoss(events), `seed ${seed}`).toBeUndefined();
    }
    expect(invalid).toBeGreaterThan(150);
  },
);

test.each(mixes.map((calls) => [calls.join(', '), calls] as const))('%s: every write that is reported as lost was lost', (_, calls) => {
  let found = 0;
  for (let seed = 0; seed < 200; seed += 1) {
    const { events, lost } = recordAsyncStore(seed, { calls, failovers: 2, converges: seed % 4 > 0 });
    const writes = reportedLoss(events);
    if (writes === undefined) continue;
    found += 1;
    expect(
      writes.some((write) => lost.has(write)),
      `seed ${seed}: ${writes}`,
    ).toBe(true);
  }
  expect(found).toBeGreaterThan(10);
});
