import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { readCampaigns } from '../store/index.ts';
import { type CampaignKeeper, openCampaignRecord } from './campaign-record.ts';
import { runOf } from './test-support/histories.ts';

let root = '';
let keeper: CampaignKeeper;
const planned = [1, 2, 3].map((seed) => ({ plan: 'kv', seed }));

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'faultline record '));
  const gated = [{ name: 'kv', planned: { all: 3, here: 3 } }];
  keeper = openCampaignRecord(root, { kind: 'run', suite: 's', startedAt: new Date(), definition: 'd', selection: 'e', gated, planned });
});
afterEach(() => rmSync(root, { recursive: true }));

const stored = () => {
  const [campaign] = readCampaigns(root);
  return campaign && { ...campaign.record, summary: { ...campaign.record.summary, runs: campaign.readRuns() } };
};

describe('the record of a campaign', () => {
  it('lists all runs as left out before the first run', () => {
    expect(stored()).toMatchObject({
      plannedCount: 3,
      left: planned,
      leftBecause: 'it did not finish, or is still running',
      summary: { outcome: 'inconclusive', runs: [] },
    });
  });

  it('has a failed run at once, and all runs at the end', () => {
    keeper.keep([runOf('kv', 1, { outcome: 'violation' })], () => planned.slice(1));
    expect(stored()).toMatchObject({ left: planned.slice(1), summary: { runs: [{ seed: 1, outcome: 'violation' }] } });
    const summary = { outcome: 'violation', exitCode: 1, runs: planned.map(({ seed }) => runOf('kv', seed)) } as const;
    expect(keeper.close(summary, [], undefined)).toBe(summary);
    expect(stored()).toMatchObject({ left: [], summary: { outcome: 'violation' } });
    expect(stored()).not.toHaveProperty('leftBecause');
    expect(readdirSync(join(root, 's'))).toHaveLength(1);
  });

  it('is written again if it was deleted meanwhile', () => {
    rmSync(join(root, 's'), { recursive: true });
    keeper.keep([runOf('kv', 1, { outcome: 'broken' })], () => planned.slice(1));
    expect(stored()?.summary.runs).toHaveLength(1);
  });

  it('makes the campaign broken if it cannot be written, unless there is a violation', () => {
    rmSync(join(root, 's'), { recursive: true });
    writeFileSync(join(root, 's'), 'a file where a folder must be');
    expect(() => keeper.keep([runOf('kv', 1, { outcome: 'violation' })], () => planned.slice(1))).not.toThrow();
    const runs = [runOf('kv', 1)];
    expect(keeper.close({ outcome: 'violation', exitCode: 1, runs }, [], undefined)).toMatchObject({ outcome: 'violation', exitCode: 1 });
    expect(keeper.close({ outcome: 'pass', exitCode: 0, runs }, [], undefined)).toMatchObject({
      outcome: 'broken',
      exitCode: 255,
      error: { code: 'results-unwritable' },
    });
  });
});
