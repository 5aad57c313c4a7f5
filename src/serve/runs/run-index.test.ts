import { mkdirSync, mkdtempSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { verdictText } from '../../../test/e2e/support/runs-folder.ts';
import { renderPage } from '../page/layout.tsx';
import { runsPage } from '../page/runs.tsx';
import { listedRunStatus, parseQuery, RunIndex, search } from './run-index.ts';

let root: string;

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'faultline-index-'));
});

afterEach(() => rmSync(root, { recursive: true }));

function store(number: number, verdict: string | undefined, plan = 'smoke'): string {
  const dir = join(root, plan, `20261121T0637${String(number).padStart(2, '0')}.000Z-${number}`);
  mkdirSync(dir, { recursive: true });
  writeFileSync(join(dir, 'plan.json'), '{}');
  if (verdict !== undefined) writeFileSync(join(dir, 'verdict.json'), verdictText({ outcome: verdict }));
  return dir;
}

/** Sets the folder's modification time to a minute ago. */
function makeOld(dir: string): void {
  const longAgo = new Date(Date.now() - 60_000);
  utimesSync(dir, longAgo, longAgo);
}

async function read(index: RunIndex) {
  await index.refresh();
  return index.listing.runs.map(({ seed, outcome }) => `${seed} ${outcome ?? 'none'}`);
}

describe('RunIndex', () => {
  it('says of a run that passed if its command did not', async () => {
    for (const [i, outcome] of ['pass', 'inconclusive'].entries()) {
      const runs = [{ dir: relative(root, store(i, 'pass')), outcome: 'pass' }];
      writeFileSync(join(root, 'smoke', `${i}.campaign.json`), JSON.stringify({ summary: { outcome, runs } }));
    }
    const index = new RunIndex(root);
    await index.refresh();
    expect(index.listing.runs.map(({ headline }) => headline?.includes('its command did not'))).toEqual([true, false]);
  });

  it('lists runs newest first, and finds them only by plan and name', async () => {
    for (const number of [3, 1, 2]) store(number, 'pass');
    const index = new RunIndex(root);
    expect(await read(index)).toEqual(['3 pass', '2 pass', '1 pass']);
    expect(index.find('smoke', '20261121T063702.000Z-2')?.seed).toBe(2);
    for (const [plan, name] of [
      ['smoke', '..'],
      ['..', 'smoke'],
      ['__proto__', 'x'],
      ['', ''],
      ['smoke', '20261121T063702.000Z-2/'],
    ] as const)
      expect(index.find(plan, name)).toBeUndefined();
  });

  it('reads a run again only if its folder has changed', async () => {
    const kept = store(1, 'pass');
    const changed = store(2, undefined);
    makeOld(kept);
    makeOld(changed);
    const index = new RunIndex(root);
    expect(await read(index)).toEqual(['2 none', '1 pass']);
    // Overwriting a file does not change the folder's modification time. Faultline never overwrites files in a run's folder.
    writeFileSync(join(kept, 'verdict.json'), verdictText({ outcome: 'broken' }));
    writeFileSync(join(changed, 'verdict.json'), verdictText({ outcome: 'violation' }));
    store(3, 'pass', 'other');
    await expect.poll(() => read(index)).toEqual(['3 pass', '2 violation', '1 pass']);
    rmSync(join(root, 'smoke'), { recursive: true });
    await expect.poll(() => read(index)).toEqual(['3 pass']);
  });

  it('shows why a run could not be checked, and marks expected violations', async () => {
    const write = (number: number, outcome: string, more: object): void =>
      writeFileSync(join(store(number, undefined), 'verdict.json'), verdictText({ outcome, results: {}, ...more }));
    write(1, 'broken', { reason: 'n1 did not become ready\nIts log is n1.log' });
    write(2, 'inconclusive', { results: { vacuity: { verdict: 'unknown', reason: 'only 8 operations\nsucceeded', findings: [] } } });
    write(3, 'violation', { expected: true, results: { mine: { verdict: 'invalid', reason: 'found', findings: [] } } });
    write(4, 'pass', { expected: true });
    const index = new RunIndex(root);
    await index.refresh();
    expect(index.listing.runs.map((run) => [listedRunStatus(run), run.headline])).toEqual([
      ['pass', 'No checker found anything wrong without faults'],
      ['expected', 'mine found a violation'],
      ['inconclusive', 'Only 8 operations succeeded.'],
      ['broken', 'The harness itself failed: n1 did not become ready'],
    ]);
    const page = renderPage(runsPage(root, index.listing, parseQuery(new URLSearchParams('outcome=expected')), []));
    expect(page).toContain('violation, expected');
    expect(search(index.listing.runs, 'outcome:violation')).toHaveLength(1);
  });

  it('says why a verdict cannot be read, and keeps its outcome', async () => {
    writeFileSync(join(store(1, undefined), 'verdict.json'), verdictText({ outcome: 'violation', ops: [] }));
    writeFileSync(join(store(2, undefined), 'verdict.json'), verdictText({ format: 2 }));
    const index = new RunIndex(root);
    expect(await read(index)).toEqual(['2 pass', '1 violation']);
    expect(index.listing.runs.map(({ trouble }) => trouble)).toEqual([
      expect.stringContaining('a newer version of Faultline'),
      expect.stringContaining('`ops` is missing or invalid'),
    ]);
  });

  it('keeps only the newest runs, and the page shows how many are left out', async () => {
    for (let number = 1; number <= 5; number += 1) store(number, 'pass');
    const index = new RunIndex(root, 3);
    expect(await read(index)).toEqual(['5 pass', '4 pass', '3 pass']);
    expect(index.listing.omitted).toBe(2);
    const page = renderPage(runsPage(root, index.listing, parseQuery(new URLSearchParams()), []));
    expect(page).toContain('Only the newest 3 runs are shown; 2 older runs are left out.');
  });

  it('draws the trend of the downtime, without the runs of releases that did not measure it', async () => {
    store(1, 'pass');
    for (const [number, ms] of [
      [2, 1500],
      [3, 40],
    ] as const) {
      writeFileSync(join(store(number, undefined), 'verdict.json'), verdictText({ figures: { rules: [], downtime: { ms } } }));
    }
    const index = new RunIndex(root);
    await index.refresh();
    const page = renderPage(runsPage(root, index.listing, parseQuery(new URLSearchParams()), []));
    expect(page).toContain('downtime of 2 runs, from 40 ms to 1.5 s');
    expect(page).toContain('downtime, last 40 ms');
  });

  it('shows the number of unread runs during the first read', () => {
    const listing = { runs: [], unread: 12_000, omitted: 0 };
    expect(renderPage(runsPage(root, listing, parseQuery(new URLSearchParams()), []))).toContain('0 runs are read, 12,000 are not yet');
  });
});
