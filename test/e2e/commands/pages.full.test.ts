/** The pages of whole runs stay short, and begin with the list of their tests. */
import { readdirSync, realpathSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { hasBrowser, launchBrowser, openPage } from '../../support/browser.ts';
import { latestRun, makeFolder, runBuilt } from '../support/cli.ts';

const PASS_HEIGHT_MAX_PX = 3500;
const LIST_TOP_MAX_PX = 600;
const PHONE_WIDTH_PX = 400;

describe.skipIf(!hasBrowser())('at 1280 pixels', () => {
  const { path, remove } = makeFolder('faultline-pages-');
  let browser: Browser;
  beforeAll(async () => {
    browser = await launchBrowser();
  });
  afterAll(async () => {
    await browser?.close();
    remove();
  });

  const run = (...options: string[]) => runBuilt(path, 'run', '--world', 'simulated', '--seed', '1', ...options);

  /** Opens the page, makes the checks, and then checks that it fits a phone. */
  async function check(file: string, checks: (page: Page) => Promise<void>): Promise<void> {
    const { page, complaints } = await openPage(browser, pathToFileURL(file).href, 'file:');
    await page.setViewportSize({ width: 1280, height: 800 });
    expect((await page.locator('.test').first().boundingBox())?.y).toBeLessThan(LIST_TOP_MAX_PX);
    await checks(page);
    await page.setViewportSize({ width: PHONE_WIDTH_PX, height: 800 });
    await expect.poll(() => page.evaluate(() => document.documentElement.scrollWidth)).toBe(PHONE_WIDTH_PX);
    expect(complaints).toEqual([]);
  }

  it('the page of a default pass is at most 3,500 pixels high', async () => {
    await run();
    await check(join(realpathSync(latestRun(path)), 'report.html'), async (page) => {
      expect(await page.locator('.outcome .word').textContent()).toBe('pass');
      expect(await page.locator('.test:visible').count()).toBeGreaterThan(10);
      expect(await page.evaluate(() => document.documentElement.scrollHeight)).toBeLessThanOrEqual(PASS_HEIGHT_MAX_PX);
    });
  });

  it('the list of all scenarios with one bug begins within 600 pixels', async () => {
    await run('--scenario', 'all', '--bug', 'stale-read');
    const folder = join(path, 'results/bug-stale-read-scenarios');
    const name = readdirSync(folder).find((each) => each.endsWith('.campaign.html')) ?? '';
    await check(join(folder, name), async (page) => {
      expect(await page.locator('.test').first().innerText()).toContain('Stale read');
    });
  });
});
