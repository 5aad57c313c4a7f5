import { describe, expect, it } from 'vitest';
import { hasBrowser } from '../../../test/support/browser.ts';
import { type FaultReport, goal } from '../../core/index.ts';
import { collectReport } from '../data/index.ts';
import { shown, usePages } from '../test-support/browser.ts';
import { makeRun } from '../test-support/runs/index.ts';
import { renderReport } from './render.ts';

function longRun() {
  const source = makeRun({ operationCount: 200, outcome: 'violation' });
  const reset: FaultReport = { id: '', kind: 'reset', target: [], state: 'in-force', effect: { connectionsReset: 2 } };
  const faults: FaultReport[] = [
    ...source.verdict.faults,
    ...Array.from({ length: 20 }, (_, i) => ({ ...reset, id: `r${i}`, scenario: '<b>storm</b>' })),
    { ...reset, id: 'late', state: 'missing', scenario: 'broken-link' },
    { id: 'stop', kind: 'restart', target: ['n1'], state: 'in-force', restarts: [{ node: 'n1', fromMs: 100, toMs: 900 }] },
  ];
  const goals = faults.map(({ id }) => goal({ what: id, test: `test ${id}`, place: 'api', lack: '', advice: '' }, id));
  return collectReport({ ...source, verdict: { ...source.verdict, faults, goals }, logTails: { n1: ['ready'] } });
}

describe.skipIf(!hasBrowser())('the page of a long run', () => {
  const openPage = usePages('run');
  const open = () => openPage('long.html', (template) => renderReport(longRun(), { template }));

  it('leads to each section and to the logs, and keeps the view of the timeline', async () => {
    const { page, complaints } = await open();
    await page.emulateMedia({ reducedMotion: 'reduce' });
    const view = await shown(page);
    const reached: (string | undefined)[] = [];
    for (const button of await page.locator('nav button').all()) {
      await button.click();
      reached.push(await page.evaluate(() => document.activeElement?.id));
    }
    expect(reached).toEqual(expect.arrayContaining(['findings', 'run', 'load', 'goals', 'faults', 'logs']));
    expect(reached).not.toContain('');
    expect(await page.locator('table.goals').isVisible()).toBe(true);
    expect((await page.locator('nav').boundingBox())?.y).toBe(0);
    expect(await shown(page)).toBe(view);
    expect(await page.getByRole('link', { name: 'n1.log' }).getAttribute('href')).toBe('logs/n1.log');
    expect(complaints).toEqual([]);
  });

  it('folds the faults by scenario, and fits 1200 pixels', async () => {
    const { page, complaints } = await open();
    await page.setViewportSize({ width: 1200, height: 800 });
    const storm = page.locator('.fault-group', { hasText: '<b>storm</b> 20 × reset' });
    expect(await storm.locator('table').isVisible()).toBe(false);
    expect(await page.locator('.fault-group[open] summary').allTextContents()).toContain('broken-link 1 × reset; 1 missing');
    await storm.locator('summary').click();
    expect(await storm.locator('.effect').first().textContent()).toBe('broke 2 connections');
    expect(await page.locator('.timeline .legend').textContent()).toContain('graceful restart');
    await page.locator('#goals').click();
    for (const id of ['goals', 'faults']) {
      const panel = page.locator(`[aria-labelledby=${id}] .panel`);
      expect(await panel.isVisible()).toBe(true);
      expect(await panel.evaluate(({ scrollWidth, clientWidth }) => scrollWidth - clientWidth)).toBe(0);
    }
    expect(complaints).toEqual([]);
  });
});
