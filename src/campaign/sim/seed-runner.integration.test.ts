import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { smallEntry } from '../test-support/seeds.ts';
import { keepRun, SeedRunner } from './seed-runner.ts';

const root = mkdtempSync(join(tmpdir(), 'faultline-sim-'));
afterAll(() => rmSync(root, { recursive: true, force: true }));

describe('a failing run that is repeated to keep it', () => {
  const runner = new SeedRunner({ entries: [smallEntry()], strategy: 'swarm', fixed: { timeLimitMs: 1000 } });
  const job = { seed: 3, entry: 0 };
  const { run } = runner.run(job);

  it('has the same result', async () => {
    const kept = await keepRun({ expansion: runner.expand(job), run, root, reproduce: () => 'again' });
    expect(kept.problem).toBeUndefined();
    expect(kept.run).toEqual({ ...run, reproduce: 'again', dir: kept.run.dir });
  });

  it("has a folder that ends in the campaign's seed, even if the plan has another", async () => {
    const kept = await keepRun({ expansion: runner.expand(job), run: { ...run, seed: 73 }, root, reproduce: () => 'again' });
    expect(kept.run).toMatchObject({ seed: 73, dir: expect.stringMatching(/Z-73$/), digest: run.digest });
  });

  it('keeps its result but no folder if the second run is interrupted', async () => {
    const empty = join(root, 'interrupted');
    const kept = await keepRun({ expansion: runner.expand(job), run, root: empty, reproduce: () => 'again', whyInterrupt: () => 'Ctrl-C' });
    expect(kept).toEqual({ run });
    expect(readdirSync(empty)).toEqual([]);
  });

  it('is broken if its digest differs', async () => {
    const kept = await keepRun({ expansion: runner.expand(job), run: { ...run, digest: 'another' }, root, reproduce: () => 'again' });
    expect(kept.problem?.code).toBe('not-deterministic');
    expect(kept.run).toMatchObject({ seed: 3, outcome: 'broken', note: expect.stringContaining('run twice') });
  });
});
