import { expect, it } from 'vitest';
import { createPortPool } from './ports.ts';

function reserve(count: number): Promise<{ readonly ports: readonly number[]; release(): void }> {
  const { take, release } = createPortPool();
  return new Promise((resolve, reject) =>
    take(count, (error, ports) => (error === undefined ? resolve({ ports, release }) : reject(error))),
  );
}

it('never gives a port to two runs, even though no node listens on it', async () => {
  // Random choice alone would make about 20 pairs of these overlap.
  const runs = await Promise.all(Array.from({ length: 150 }, () => reserve(20)));
  for (const { release } of runs) release();
  expect(new Set(runs.flatMap(({ ports }) => ports)).size).toBe(150 * 20);
});

it('reuses released ports: a campaign has more runs than there are blocks', async () => {
  for (let run = 0; run < 1600; run += 1) {
    const { ports, release } = await reserve(1);
    release();
    expect(ports).toHaveLength(1);
  }
});
