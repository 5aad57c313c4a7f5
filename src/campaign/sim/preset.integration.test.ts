import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import type { RunSummary } from '../../core/index.ts';
import type { SuiteEntry } from '../../suite/index.ts';
import { runSimCampaign, type SimCampaignOptions, type SimCampaignResult } from './preset.ts';
import { keepRun, SeedRunner } from './seed-runner.ts';
import { openBackwardsPool, smallEntry } from './test-seeds.ts';

const root = mkdtempSync(join(tmpdir(), 'faultline-sim-'));
afterAll(() => rmSync(root, { recursive: true, force: true }));

type Changes = Partial<SimCampaignOptions> & {
  readonly entries?: readonly SuiteEntry[];
  readonly safetyMs?: number;
};

function campaign(changes: Changes): Promise<SimCampaignResult> {
  const { entries = [smallEntry()], safetyMs = 2000, ...options } = changes;
  return runSimCampaign({
    subject: { entries, strategy: 'swarm', fixed: { randomFaults: ['kill', 'partition-leader'], safetyMs, nodeCount: 3 } },
    seeds: [1, 2, 3, 4, 5, 6],
    jobs: 3,
    root,
    violationsMax: 1,
    listsRuns: true,
    reproduce: (seed) => `again ${seed}`,
    observer: { running: () => {}, failed: () => {} },
    openPool: openBackwardsPool,
    signal: new AbortController().signal,
    ...options,
  });
}

/** Without the fields that name the run's folder. */
const bare = ({ dir: _dir, nextSteps: _nextSteps, ...run }: RunSummary) => run;

describe('a campaign in the simulation', () => {
  it('lists every seed in order with its digest, and has the same result with any number of jobs', async () => {
    const [one, four] = [await campaign({ jobs: 1 }), await campaign({ jobs: 4 })];
    expect(one.summary.runs.map(({ seed }) => seed)).toEqual([1, 2, 3, 4, 5, 6]);
    expect(new Set(one.summary.runs.map(({ digest }) => digest)).size).toBe(6);
    expect(one.summary.runs[3]).toMatchObject({ seed: 4, reproduce: 'again 4', digest: expect.stringMatching(/^[0-9a-f]{64}$/) });
    expect(four.summary.runs.map(bare)).toEqual(one.summary.runs.map(bare));
    expect(four.report.faults).toEqual(one.report.faults);
  });

  it('stops at the violation of the lowest seed, even if another ended first, and keeps its run', async () => {
    const failed: number[] = [];
    const observer = { running: () => {}, failed: (run: RunSummary) => failed.push(run.seed) };
    const entries = [smallEntry(), smallEntry('stale-read')];
    const all = await campaign({ entries, violationsMax: Number.POSITIVE_INFINITY, jobs: 1 });
    expect(all.report).toMatchObject({ seedCount: 12, violationCount: 6, stoppedAtViolation: false, seedRanges: [[1, 6]] });
    const found = all.summary.runs.filter(({ outcome }) => outcome === 'violation').map(({ seed, leading }) => [seed, leading?.checker]);
    expect(found.map(([seed]) => seed)).toEqual([1, 2, 3, 4, 5, 6]);
    expect(all.report.others.map(({ seed, checker }) => [seed, checker])).toEqual(found.slice(1));
    for (const { dir = '' } of all.report.others) expect(existsSync(join(dir, 'report.html'))).toBe(true);
    const { summary, report } = await campaign({ entries, jobs: 6, observer });
    expect(summary).toMatchObject({ outcome: 'violation', exitCode: 1, runs: [{ seed: 1 }, { seed: 1, outcome: 'violation' }] });
    expect(summary.runs.map(bare)).toEqual(all.summary.runs.slice(0, 2).map(bare));
    expect(failed).toEqual([1]);
    expect(report).toMatchObject({ stoppedAtViolation: true, seedCount: 2, plannedCount: 12, first: { run: { seed: 1 } } });
    const { dir = '', digest } = summary.runs[1] ?? {};
    expect(JSON.parse(readFileSync(join(dir, 'verdict.json'), 'utf8'))).toMatchObject({ outcome: 'violation', digest });
    expect(existsSync(join(dir, 'report.html'))).toBe(true);
    expect(summary.runs[0]?.dir).toBeUndefined();
  });

  it('is inconclusive with the finished runs if it is interrupted', async () => {
    const stop = new AbortController();
    const openPool: SimCampaignOptions['openPool'] = (options) => {
      const pool = openBackwardsPool(options);
      return { ...pool, run: (job) => pool.run(job).finally(() => stop.abort('interrupted')) };
    };
    const { summary, report } = await campaign({ jobs: 1, signal: stop.signal, openPool });
    expect(summary).toMatchObject({ outcome: 'inconclusive', exitCode: 2, runs: [{ seed: 1 }] });
    expect(report.reasons.join()).toContain('5 seeds were not run');
  });

  it('has no list of runs without `listsRuns`', async () => {
    const { summary, report } = await campaign({ listsRuns: false, seeds: [1, 2] });
    expect([summary.runs, report.seedCount]).toEqual([[], 2]);
  });
});

describe('a failing run that is repeated to keep it', () => {
  const runner = new SeedRunner({ entries: [smallEntry()], strategy: 'swarm', fixed: { safetyMs: 1000 } });
  const job = { seed: 3, entry: 0 };
  const { run } = runner.run(job);

  it('has the same result', () => {
    const kept = keepRun({ expansion: runner.expand(job), run, root, reproduce: () => 'again' });
    expect(kept.problem).toBeUndefined();
    expect(kept.run).toEqual({ ...run, reproduce: 'again', dir: kept.run.dir });
  });

  it("has a folder that ends in the campaign's seed, even if the plan has another", () => {
    const kept = keepRun({ expansion: runner.expand(job), run: { ...run, seed: 73 }, root, reproduce: () => 'again' });
    expect(kept.run).toMatchObject({ seed: 73, dir: expect.stringMatching(/Z-73$/), digest: run.digest });
  });

  it('is broken if its digest differs', () => {
    const kept = keepRun({ expansion: runner.expand(job), run: { ...run, digest: 'another' }, root, reproduce: () => 'again' });
    expect(kept.problem?.code).toBe('not-deterministic');
    expect(kept.run).toMatchObject({ seed: 3, outcome: 'broken', note: expect.stringContaining('run twice') });
  });
});
