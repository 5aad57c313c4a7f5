import { describe, expect, it } from 'vitest';
import { hasBrowser } from '../../../test/support/browser.ts';
import { goal, storedDataGoals } from '../../core/index.ts';
import { collectReport } from '../data/index.ts';
import { usePages } from '../test-support/browser.ts';
import { makeRun } from '../test-support/runs/index.ts';
import { renderReport } from './render.ts';

describe.skipIf(!hasBrowser())('the page of a pass', () => {
  const openPage = usePages('run');

  it('says at its top what was not tested, and how to test that', async () => {
    const source = makeRun({ operationCount: 100, outcome: 'pass' });
    const results = { invariants: { verdict: 'valid', findings: [] } } as const;
    const data = collectReport({ ...source, verdict: { ...source.verdict, results, goals: storedDataGoals({ invariants: [] }) } });
    const { page, complaints } = await openPage('no-invariants.html', (template) => renderReport(data, { template }));
    expect(await page.locator('h1').textContent()).toMatch(/^No checker found anything wrong/);
    expect(await page.locator('.outcome').innerText()).toMatch(/Not tested\s+lost or duplicate effects.*\. To check the stored data/s);
    expect(complaints).toEqual([]);
  });

  it('is inconclusive if it misses a limit of an old baseline, and has the command that renews it', async () => {
    const source = makeRun({ operationCount: 100, outcome: 'pass' });
    const renew = 'npx faultline run s.yaml --update-baseline';
    const missed = { limit: 'baseline-ok', state: 'unmeasured', measured: '99 operations', allowed: 'at least 500', renew } as const;
    const data = collectReport({ ...source, verdict: { ...source.verdict, missedLimits: [missed] } });
    const { page, complaints } = await openPage('old-baseline.html', (template) => renderReport(data, { template }));
    expect(await page.locator('h1').textContent()).toMatch(/^Not decided/);
    expect(await page.locator('.outcome .command code').allTextContents()).toContain(renew);
    expect(complaints).toEqual([]);
  });

  it('counts a long list of gaps, and names each on request', async () => {
    const source = makeRun({ operationCount: 100, outcome: 'pass' });
    const places = ['api', 'db', 'cache', 'queue', 'mailer'];
    const goals = places.map((place) => goal({ what: place, test: 'kills', place, lack: 'no time', advice: '', required: false }, false));
    const data = collectReport({ ...source, verdict: { ...source.verdict, goals, note: 'the disks were slow' } });
    const { page, complaints } = await openPage('gaps.html', (template) => renderReport(data, { template }));
    const banner = page.locator('.outcome');
    expect(await banner.innerText()).toMatch(
      /Load\s+99 ok, 1 refused, 0 unknown.*kills of api, db, cache and 2 more.*the disks were slow/s,
    );
    await banner.getByRole('button', { name: 'in full' }).click();
    await expect.poll(() => banner.innerText()).toContain('kills of api, db, cache, queue, mailer');
    expect(await page.locator('table.goals').isVisible()).toBe(false);
    expect(complaints).toEqual([]);
  });
});
