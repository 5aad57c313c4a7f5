import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { type CampaignOptions, runCampaign } from '../../../campaign/run-campaign.ts';
import { type SimPresetOptions, simPreset } from '../../../campaign/sim/preset.ts';
import { openBackwardsPool, smallEntry } from '../../../campaign/test-support/seeds.ts';
import type { RunSummary } from '../../../core/index.ts';
import type { SuiteEntry } from '../../../suite/index.ts';
import { createSeedView } from '../../output/seed-view.ts';

const root = mkdtempSync(join(tmpdir(), 'faultline-sim-'));
afterAll(() => rmSync(root, { recursive: true, force: true }));

interface Changes
  extends Partial<Pick<SimPresetOptions, 'seeds' | 'jobs' | 'openPool'>>,
    Partial<Pick<CampaignOptions, 'violationsMax' | 'listsRuns' | 'signal'>> {
  readonly entries?: readonly SuiteEntry[];
}

/** `lines`: what was printed while the campaign went on. */
async function campaign({
  entries = [smallEntry()],
  seeds = [1, 2, 3, 4, 5, 6],
  jobs = 3,
  openPool = openBackwardsPool,
  ...changes
}: Changes) {
  const fixed = { randomFaults: ['kill', 'partition-leader'], timeLimitMs: 2000, nodeCount: 3 } as const;
  const preset = simPreset({
    subject: { entries, strategy: 'swarm', fixed },
    seeds,
    jobs,
    openPool,
    reproduce: ({ seed }) => `again ${seed}`,
  });
  const options = { ...preset, root, violationsMax: 1, signal: new AbortController().signal, ...changes };
  const lines: string[] = [];
  const view = createSeedView({ show: () => {}, print: (line) => lines.push(line) }, options);
  const result = await runCampaign({ ...options, observer: view.observer });
  return { summary: result.summary, report: view.report(result), lines };
}

/** Without the fields that name the run's folder. */
const bare = ({ dir: _dir, nextSteps: _nextSteps, ...run }: RunSummary) => run;

describe('a campaign in the simulation', () => {
  it('lists every seed in order with its digest, and has the same result with any number of jobs', async () => {
    const one = await campaign({ jobs: 1 });
    const four = await campaign({ jobs: 4 });
    expect(one.summary.runs.map(({ seed }) => seed)).toEqual([1, 2, 3, 4, 5, 6]);
    expect(new Set(one.summary.runs.map(({ digest }) => digest)).size).toBe(6);
    expect(one.summary.runs[3]).toMatchObject({ seed: 4, reproduce: 'again 4', digest: expect.stringMatching(/^[0-9a-f]{64}$/) });
    expect(four.summary.runs.map(bare)).toEqual(one.summary.runs.map(bare));
    expect(four.report.faults).toEqual(one.report.faults);
  });

  it('stops at the violation of the lowest seed, even if another ended first, and keeps its run', async () => {
    const entries = [smallEntry(), smallEntry('stale-read')];
    const all = await campaign({ entries, violationsMax: Number.POSITIVE_INFINITY, jobs: 1 });
    expect(all.report).toMatchObject({ seedCount: 12, violationCount: 6, stoppedAtViolation: false, seedRanges: [[1, 6]] });
    const found = all.summary.runs.filter(({ outcome }) => outcome === 'violation').map(({ seed, leading }) => [seed, leading?.checker]);
    expect(found.map(([seed]) => seed)).toEqual([1, 2, 3, 4, 5, 6]);
    // The earliest finding is often a broken rule of the nodes, and scripts still get the anomaly that clients saw.
    const seen = all.summary.runs.filter(({ checkers }) => checkers['linearizability']?.verdict === 'invalid');
    expect(seen.map(({ leading }) => leading?.kind ?? leading?.anomaly)).not.toContain(undefined);
    expect(seen.some(({ leading }) => leading?.checker === 'raft-safety' && leading.borrowed !== undefined)).toBe(true);
    expect(all.report.others.map(({ seed, checker }) => [seed, checker])).toEqual(found.slice(1));
    for (const { dir = '' } of all.report.others) expect(existsSync(join(dir, 'report.html'))).toBe(true);
    const { summary, report, lines } = await campaign({ entries, jobs: 6 });
    expect(summary).toMatchObject({ outcome: 'violation', exitCode: 1, runs: [{ seed: 1 }, { seed: 1, outcome: 'violation' }] });
    expect(summary.runs.map(bare)).toEqual(all.summary.runs.slice(0, 2).map(bare));
    expect(lines).toEqual([expect.stringMatching(/^seed 1: violation: /)]);
    expect(report).toMatchObject({ stoppedAtViolation: true, seedCount: 2, plannedCount: 12, first: { run: { seed: 1 } } });
    const { dir = '', digest } = summary.runs[1] ?? {};
    expect(JSON.parse(readFileSync(join(dir, 'verdict.json'), 'utf8'))).toMatchObject({ outcome: 'violation', digest });
    expect(existsSync(join(dir, 'report.html'))).toBe(true);
    expect(summary.runs[0]?.dir).toBeUndefined();
  });

  it('is inconclusive with the finished runs if it is interrupted', async () => {
    const stop = new AbortController();
    const openPool: SimPresetOptions['openPool'] = (options) => {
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
