import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll } from 'vitest';
import { buildTemplate, pages } from '../../../scripts/report-pages.mjs';
import { launchBrowser, type Opened, openPage } from '../../../test/support/browser.ts';
import type { BugTable, CheckerResult, RunSummary } from '../../core/index.ts';
import { collectCampaign } from '../campaign/index.ts';
import { collectReport } from '../data/index.ts';
import { renderBugs, renderCampaign, renderReport } from '../html/render.ts';
import type { CampaignDocument } from '../words/index.ts';
import { makeRun, type TestRun } from './runs/index.ts';

export interface Opening {
  readonly colorScheme?: 'light' | 'dark';
  readonly hash?: string;
  /** For the page of a run: results of further checkers. */
  readonly results?: Readonly<Record<string, CheckerResult>>;
}

/** Returns a function that opens the report of a made-up run as a file. */
export function useBrowser(): (run: TestRun, opening?: Opening) => Promise<Opened> {
  const open = usePages('run');
  return (run, opening) => {
    const source = makeRun(run);
    const verdict = { ...source.verdict, results: { ...source.verdict.results, ...opening?.results } };
    const render = (template: string) => renderReport(collectReport({ ...source, verdict }), { template });
    return open(`${run.outcome}-${run.operationCount}.html`, render, opening);
  };
}

/**
 * Returns a function that opens the page of a campaign as a file. The folder of a run in `results/` becomes a relative link; any other
 * folder becomes a link unchanged.
 */
export function useCampaigns(): (document: CampaignDocument, opening?: Opening) => Promise<Opened> {
  const open = usePages('campaign');
  const linkOf = ({ dir }: RunSummary): string | undefined =>
    dir?.startsWith('results/') === true ? `../${encodeURIComponent(dir)}/report.html` : dir;
  let count = 0;
  return (document, opening) => {
    count += 1;
    return open(`campaign-${count}.html`, (template) => renderCampaign(collectCampaign(document, { linkOf }), { template }), opening);
  };
}

/** Returns a function that opens the page of planted bugs as a file. */
export function useBugs(): (table: BugTable) => Promise<Opened> {
  const open = usePages('bugs');
  return (table) => open('bugs.html', (template) => renderBugs(table, { template }));
}

/** Starts a browser before the tests of a file and stops it afterwards. Returns a function that opens a page in this browser. */
export function usePages(
  kind: keyof typeof pages,
): (name: string, render: (template: string) => string, opening?: Opening) => Promise<Opened> {
  const folder = mkdtempSync(join(tmpdir(), 'faultline-report-'));
  let browser: Browser;
  let template = '';
  beforeAll(async () => {
    template = await buildTemplate(pages[kind]);
    browser = await launchBrowser();
  });
  afterAll(async () => {
    await browser?.close();
    rmSync(folder, { recursive: true, force: true });
  });
  return async (name, render, { colorScheme = 'light', hash = '' } = {}) => {
    const file = join(folder, name);
    writeFileSync(file, render(template));
    const opened = await openPage(browser, pathToFileURL(file).href + hash, 'file:', { colorScheme });
    await opened.page.waitForFunction(() => performance.getEntriesByName('faultline-drawn').length > 0);
    return opened;
  };
}

/** The time range in view, as displayed by the page. */
export async function shown(page: Page): Promise<string> {
  return (await page.locator('.timeline .window').textContent()) ?? '';
}
