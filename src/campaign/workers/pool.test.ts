import { expect, it } from 'vitest';
import { until } from '../../../test/support/wait.ts';
import { openPool, type PoolWorker } from './pool.ts';

/** Workers whose jobs go on until the test ends them, or until they are interrupted. */
function heldJobs() {
  const ends = new Map<string, (result: string) => void>();
  const openWorker = (): PoolWorker<string, string> => ({
    run: (job, signal) =>
      new Promise((resolve) => {
        ends.set(job, resolve);
        signal.addEventListener('abort', () => resolve(String(signal.reason)));
      }),
  });
  const begun = (): string[] => [...ends.keys()];
  return { openWorker, begun, end: (job: string) => ends.get(job)?.(`${job} ended`) };
}

const two = (): number => 2;

it('begins jobs in order, as many at a time as its size, and uses its workers again', async () => {
  const { openWorker, begun, end } = heldJobs();
  let workerCount = 0;
  const pool = openPool(two, () => {
    workerCount += 1;
    return openWorker();
  });
  const results = Promise.all(['a', 'b', 'c'].map(pool.run));
  await until('two jobs', () => begun().length >= 2);
  expect(begun()).toEqual(['a', 'b']);
  end('b');
  await until('the third job', () => begun().includes('c'));
  end('c');
  end('a');
  expect(await results).toEqual(['a ended', 'b ended', 'c ended']);
  expect(workerCount).toBe(2);
});

it('skips the jobs beyond its limit, and interrupts those that have begun only with a reason', async () => {
  const { openWorker, begun, end } = heldJobs();
  const pool = openPool(two, openWorker);
  const [a, b, c] = ['a', 'b', 'c'].map(pool.run);
  await until('two jobs', () => begun().length >= 2);
  pool.limit(1);
  end('b');
  expect([await b, await c, await pool.run('d')]).toEqual(['b ended', undefined, undefined]);
  pool.limit(0, 'interrupted');
  expect(await a).toBe('interrupted');
});

it('skips a job without waiting for a worker that is still starting', async () => {
  const { openWorker } = heldJobs();
  const pool = openPool(two, () => ({ ...openWorker(), start: () => new Promise<void>(() => {}) }));
  const result = pool.run('a');
  pool.limit(0);
  expect(await result).toBeUndefined();
});

it('rejects waiting and later jobs if a worker cannot start', async () => {
  const { openWorker } = heldJobs();
  const pool = openPool(two, () => ({ ...openWorker(), start: () => Promise.reject(new Error('no memory')) }));
  await expect(pool.run('a')).rejects.toThrow('no memory');
  await expect(pool.run('b')).rejects.toThrow('no memory');
});

it('begins a job that waits when it has grown', async () => {
  const { openWorker, begun } = heldJobs();
  let size = 1;
  const pool = openPool(() => size, openWorker);
  for (const job of ['a', 'b']) void pool.run(job);
  await until('the first job', () => begun().length > 0);
  expect(begun()).toEqual(['a']);
  size = 2;
  pool.feed();
  await until('the second job', () => begun().includes('b'));
});
