import { describe, expect, it } from 'vitest';
import { hasBrowser } from '../../../test/support/browser.ts';
import type { CrashFinding } from '../../core/index.ts';
import { usePages } from '../test-support/browser.ts';
import { summarizeCrashSearch } from '../words/index.ts';
import { renderCrashSearch } from './render.ts';

const finding: CrashFinding = {
  rule: 'missing-fsync',
  anomaly: 'missing fsync',
  kind: 'power-cut',
  point: 2,
  headline: 'Missing fsync: <img src=x>',
  operations: [
    { number: 2, text: `write ${'long'.repeat(30)}`, isLost: true },
    { number: 3, text: 'fsync .' },
  ],
  lastLine: 'saved 1',
  loss: ['loses "write log"'],
  models: { ext4: false, default: true, posix: true },
  ending: 'exited with code 1',
  output: ['<script>alert(1)</script>'],
  folder: 'finding-1',
  reproduce: 'npx faultline crash finding-1',
};
const result = { operations: 3, points: 4, coveredPoints: 4, coveredByKind: { 'power-cut': 4 }, states: 5, doubts: [], notes: [] };

describe.skipIf(!hasBrowser())('the page of a crash search', () => {
  const open = usePages('crash');

  it('shows a finding as text, also on a phone', async () => {
    const run = { ...summarizeCrashSearch({ ...result, findings: [finding] }), seed: 1, reproduce: 'npx faultline crash' };
    const { page, complaints } = await open('crash.html', (template) => renderCrashSearch(run, { template }));
    expect(await page.locator('h1').textContent()).toBe(finding.headline);
    expect(await page.locator('h3').textContent()).toBe('The evidence');
    expect(await page.locator('dd p').allTextContents()).toContain('3  fsync .  (not reached)');
    expect(await page.locator('dd .invalid').allTextContents()).toEqual([
      expect.stringMatching(/^2 {2}write .*\(lost\)$/),
      '   --- power cut ---',
    ]);
    expect(await page.locator('dd').allTextContents()).toEqual(
      expect.arrayContaining(['fails on default, posix; passes at this point on ext4', 'exited with code 1:<script>alert(1)</script>']),
    );
    await page.setViewportSize({ width: 360, height: 700 });
    expect(await page.evaluate(() => document.documentElement.scrollWidth)).toBeLessThanOrEqual(360);
    expect(complaints).toEqual([]);
  });

  it('names what a pass has not tried, and how to try it', async () => {
    const goals = [{ what: 'I/O errors are tried', test: 'I/O errors', required: false, advice: 'Try --nemesis io-error' }];
    const run = { ...summarizeCrashSearch({ ...result, findings: [], goals }), seed: 1, reproduce: 'npx faultline crash' };
    const { page } = await open('pass.html', (template) => renderCrashSearch(run, { template }));
    expect(await page.locator('.overview').textContent()).toBe('Not testedI/O errors. Try --nemesis io-error');
  });
});
