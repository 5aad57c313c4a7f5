import { describe, expect, it } from 'vitest';
import { hasBrowser } from '../../../test/support/browser.ts';
import { useBrowser } from '../test-support/browser.ts';

describe.skipIf(!hasBrowser())("a checker's lanes", () => {
  const open = useBrowser();

  it('are drawn on the time axis, as text, and without malformed parts', async () => {
    const spans = [
      { fromMs: 0, toMs: 1000, label: '<b>g1</b>' },
      { fromMs: 1200, toMs: 1700, label: 'g2' },
      { fromMs: 'soon', label: 'g3' },
    ];
    const data = { type: 'lanes', title: 'Owners', lanes: [{ name: 'shard 1', spans }, 'no lane'] };
    const { page, complaints } = await open(
      { operationCount: 100, outcome: 'pass' },
      { results: { owners: { verdict: 'valid', findings: [], data } } },
    );
    expect(await page.locator('.lanes h2').textContent()).toBe('Owners');
    expect(await page.locator('.lane span').allTextContents()).toEqual(['<b>g1</b>', 'g2']);
    const [first, second] = await Promise.all([0, 1].map((i) => page.locator('.lane span').nth(i).boundingBox()));
    expect((first?.width ?? 0) / (second?.width ?? 1)).toBeCloseTo(2, 1);
    expect(await page.locator('#figures-owners').count()).toBe(0);
    expect(complaints).toEqual([]);
  });
});
