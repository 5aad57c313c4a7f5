import { describe, expect, it } from 'vitest';
import { storedDataGoals } from '../../core/index.ts';
import { hasBrowser } from '../../test-browser.ts';
import { collectReport } from '../data/index.ts';
import { makeRun } from '../test-runs/index.ts';
import { renderReport } from './render.ts';
import { usePages } from './test-browser.ts';

describe.skipIf(!hasBrowser())('the page of a pass', () => {
  const openPage = usePages('run');

  it('says at its top what was not tested, and how to test that', async () => {
    const source = makeRun({ operationCount: 100, outcome: 'pass' });
    const results = { invariants: { verdict: 'valid', findings: [] } } as const;
    const data = collectReport({ ...source, verdict: { ...source.verdict, results, goals: storedDataGoals({ invariants: [] }) } });
    const { page, complaints } = await openPage('no-invariants.html', (template) => renderReport(data, { template }));
    expect(await page.locator('h1').textContent()).toMatch(/^No checker found anything wrong/);
    expect(await page.locator('.outcome').innerText()).toMatch(/Not tested\s+lost or duplicate effects.*Try\s+To check the stored data/s);
    expect(complaints).toEqual([]);
  });
});
