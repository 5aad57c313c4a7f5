import { expect, it } from 'vitest';
import { type SeedResult, SeedRunner, type SimJob } from '../sim/seed-runner.ts';
import { smallEntry } from '../test-support/seeds.ts';
import { openThreadPool } from './thread.ts';

const subject = { entries: [smallEntry()], strategy: 'swarm', fixed: {} } as const;

class CountingRunner extends SeedRunner {
  runCount = 0;

  override run(job: SimJob): SeedResult {
    this.runCount += 1;
    return super.run(job);
  }
}

it('runs seeds in this thread until the warm-up is over, and then in another one, with the same digest', async () => {
  const ownRunner = new CountingRunner(subject);
  const pool = openThreadPool({ jobs: 2, startsWithOne: true, ownRunner, subject });
  const digests: (string | undefined)[] = [];
  try {
    while (digests.length === ownRunner.runCount) digests.push((await pool.run({ seed: 1, entry: 0 }))?.run.digest);
  } finally {
    await pool.close();
  }
  expect(ownRunner.runCount).toBeGreaterThan(0);
  expect([...new Set(digests)]).toEqual([expect.any(String)]);
});

it('runs no seed in this thread if all threads start at once', async () => {
  const ownRunner = new CountingRunner(subject);
  const pool = openThreadPool({ jobs: 2, ownRunner, subject });
  const result = await pool.run({ seed: 1, entry: 0 }).finally(pool.close);
  expect([result?.run.outcome, ownRunner.runCount]).toEqual(['pass', 0]);
});
