import { describe, expect, it } from 'vitest';
import { hasBrowser } from '../../../test/support/browser.ts';
import type { Finding } from '../../core/index.ts';
import { collectReport, type ReportSource } from '../data/index.ts';
import { shown, usePages } from '../test-support/browser.ts';
import { makeLongRun, makeRun } from '../test-support/runs/index.ts';
import { renderReport } from './render.ts';

describe.skipIf(!hasBrowser())('the page of a run with many faults', () => {
  const openPage = usePages('run');
  const open = (source: ReportSource, hash = '') =>
    openPage('many.html', (template) => renderReport(collectReport(source), { template }), { hash });
  const cellsOf = (rows: readonly string[]): string[] => rows.map((row) => row.replace(/\s+/g, ' ').trim());

  it('has a row for each scenario, and lists no fault if it has passed', async () => {
    const { page, complaints } = await open(makeLongRun({ seconds: 600, operationsPerSecond: 10 }));
    const section = page.getByRole('region', { name: 'Faults and their effects' });
    expect(cellsOf(await section.locator('tbody tr').allInnerTexts())).toEqual([
      'first tested 300 300 300 0 0 300 × pause',
      'second tested 300 300 240 60 0 300 × pause',
    ]);
    expect(await shown(page)).toMatch(/^0\.000 s to /);
    expect(complaints).toEqual([]);
  });

  it('opens at its first finding, and lists the faults near findings', async () => {
    const findings: Finding[] = [
      { rule: 'later', message: 'Again.', when: { fromMs: 590_700, toMs: 590_700 } },
      { rule: 'first', message: 'Wrong.', when: { fromMs: 500_700, toMs: 500_700 }, scenarios: [{ name: 'first' }] },
    ];
    const { page, complaints } = await open(makeLongRun({ seconds: 600, operationsPerSecond: 200, findings }));
    expect(await shown(page)).toMatch(/^500\.400 s to 501\.000 s/);
    expect(await page.locator('.fault-summary tbody tr').first().innerText()).toContain('ran during 1 finding');
    const near = page.locator('.fault-group[open]');
    expect(await near.locator('summary').innerText()).toMatch(/^Near finding 1 10 faults/);
    expect(await near.locator('tbody tr').first().innerText()).toMatch(/f496\s+first/);
    expect(await page.locator('.fault-group:not([open]) tbody tr').count()).toBe(10);
    await near.getByRole('button').first().click();
    await expect.poll(() => shown(page)).toMatch(/^495\.850 s to /);
    expect(await page.locator('#coverage + .panel').innerText()).toMatch(/120,000 operations of at least 1 key.*all near findings/s);
    expect(await page.locator('.load .caption').innerText()).toContain('Estimated from about 83 % of the operations');
    expect(complaints).toEqual([]);
  });

  it('says that the folder has no traces', async () => {
    const source = { ...makeRun({ operationCount: 200, outcome: 'pass' }), trace: [], lacksTraces: true };
    const { page, complaints } = await open(source, '#at=1000');
    expect(await page.locator('#coverage + .panel').innerText()).toContain('shows no messages and no trace events');
    expect(await page.locator('.moment').innerText()).toContain('has no traces');
    expect(complaints).toEqual([]);
  });
});
