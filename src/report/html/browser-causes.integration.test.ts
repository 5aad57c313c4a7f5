import type { Page } from 'playwright-core';
import { describe, expect, it } from 'vitest';
import { hasBrowser } from '../../../test/support/browser.ts';
import type { Finding } from '../../core/index.ts';
import { collectReport, type ReportSource } from '../data/index.ts';
import { shown, usePages } from '../test-support/browser.ts';
import { makeRun } from '../test-support/runs/index.ts';
import { explainOutcome } from '../words/index.ts';
import { renderReport } from './render.ts';

const scenario = { name: 'lagging-follower', description: 'It needs `timing`, and <b>votes</b>.' };
const stack = ['Error: the log is too short', '    at truncate (log.js:1:1)'];

/** A broken rule at 5.7 s, the stale read of the made-up run after it, and then three crashes in another scenario. */
function datedRun(): ReportSource {
  const source = makeRun({ operationCount: 2000, outcome: 'violation' });
  const { linearizability } = source.verdict.results;
  const at = (atMs: number) => ({ fromMs: atMs, toMs: atMs });
  const logs = { n1: { entries: [{ index: 9, term: 2 }], lastIndex: 9 }, n2: { entries: [{ index: 4, term: 1 }], lastIndex: 4 } };
  const rule: Finding = {
    rule: 'leader-completeness',
    title: 'n2 led without an entry',
    message: 'Its log is short.',
    node: 'n2',
    harm: 'lost',
    evidence: { type: 'logs', logs, index: 9 },
    when: at(5700),
    beforeDifference: { nodes: [{ node: 'n2', restarts: { count: 2, lastAtMs: 5500 } }] },
    scenarios: [scenario],
  };
  const failedNodes = ['n1', 'n3', 'n4'].map((node) => ({ node, what: 'exited', why: 'too short', lastLines: stack }));
  const crashes = failedNodes.map((failed, i) => ({
    rule: 'node-died',
    message: 'It died.',
    evidence: { type: 'crash', ...failed },
    when: at(8000 + i),
    scenarios: [{ name: 'restarts' }],
  }));
  const answers = (linearizability?.findings ?? []).map((finding) => ({ ...finding, when: at(5900) }));
  const consequence: Finding = { rule: 'log-matching', message: 'The logs differ.', when: at(6000), scenarios: [scenario] };
  const results = {
    crashes: { verdict: 'invalid', findings: crashes },
    linearizability: { verdict: 'invalid', findings: answers },
    rules: { verdict: 'invalid', findings: [rule, consequence] },
  } as const;
  const played = { state: 'tested', detail: 'f3' } as const;
  const scenarios = [
    { ...played, scenario: 'harmless', spans: [{ fromMs: 1000, toMs: 2000 }] },
    { ...played, scenario: scenario.name, description: scenario.description, spans: [{ fromMs: 5000, toMs: 7000 }] },
    { ...played, scenario: 'restarts', spans: [{ fromMs: 7500, toMs: 8500 }] },
  ];
  const goals = [{ what: 'n1 works again', test: 'recovery', place: 'n1', required: true, evidence: 'after f1', advice: '' }];
  const nextSteps = { scenario: 'npx faultline run --scenario lagging-follower', shrink: 'npx faultline shrink results/a' };
  const logLines = [5600, 5690, 5800].map((atMs, i) => ({ node: 'n2', line: i + 1, atMs, text: `<i>line ${i + 1}</i>` }));
  return { ...source, logLines, verdict: { ...source.verdict, results, failedNodes, scenarios, goals, nextSteps } };
}

describe.skipIf(!hasBrowser())('the page of a violation', () => {
  const openPage = usePages('run');
  const source = datedRun();
  const data = collectReport(source);
  const open = (hash = '') => openPage('dated.html', (template) => renderReport(data, { template }), { hash });
  const momentOf = (page: Page) => page.locator('.moment h3').textContent();

  it('leads with the first finding and its scenario, then the harm, and folds their possible consequences', async () => {
    const { page, complaints } = await open();
    expect(await page.locator('h1').textContent()).toBe(explainOutcome(source.verdict).headline);
    expect(await page.locator('h1').textContent()).toBe('Stale read: n2 led without an entry');
    const outcome = await page.locator('.outcome').innerText();
    expect(outcome).toContain('n2 led without an entry at 5.70 s, in lagging-follower');
    expect(await page.locator('.test .reason').first().textContent()).toBe('It needs timing, and <b>votes</b>.');
    expect(outcome).toMatch(/Which node did it\s+Finding 1: n2\n/);
    expect(outcome).not.toContain('at truncate');
    expect(outcome).toMatch(/--scenario lagging-follower\s+run alone.*shrink results\/a/s);
    expect(await page.locator('.finding[open] > summary .flag').allTextContents()).toEqual(['1', '2', '3']);
    expect(await page.locator('#finding-1 h4').textContent()).toBe('The logs of n1 and n2, which differ at index 9');
    expect(await page.locator('#finding-2 .facts li').first().textContent()).toContain('was acknowledged');
    expect(await page.locator('section > div > .findings > summary').textContent()).toBe(
      'Possible consequences of finding 1: 1 finding of 1 kind',
    );
    expect(await page.locator('#finding-4').isVisible()).toBe(false);
    expect(await page.locator('.finding .flag').allTextContents()).toEqual(['1', '2', '4', '3', '3.2', '3.3']);
    expect(await page.locator('.goals .valid').count()).toBe(0);
    expect(await page.locator('header').textContent()).toContain('2,000 operations');
    expect(complaints).toEqual([]);
  });

  it('has a later crash on the first screen with its error, and shows both scenarios in red', async () => {
    const { page, complaints } = await open();
    await page.emulateMedia({ reducedMotion: 'reduce' });
    const crash = page.locator('.headlines li').last();
    expect(await crash.innerText()).toBe('3 Node died: n1 exited: too short at 8.00 s, in restarts');
    expect((await crash.boundingBox())?.y).toBeLessThan(400);
    expect((await page.locator('main h2').allTextContents()).slice(0, 2)).toEqual(['Scenarios', 'What happened']);
    expect(await page.locator('.test .name').allTextContents()).toEqual(['✗lagging-follower', '✗restarts', '✓harmless']);
    expect(await page.locator('.test:has(.name.invalid):not(:has(.valid))').count()).toBe(2);
    await crash.getByRole('link').click();
    await expect.poll(() => momentOf(page)).toBe('The nodes at 8.000 s');
    expect((await page.locator('#finding-3').boundingBox())?.y).toBeLessThan(100);
    expect(await page.locator('#finding-3 .log').first().innerText()).toContain('at truncate');
    expect(complaints).toEqual([]);
  });

  it('draws the wrong answer above a time axis, with the fault of that time', async () => {
    const { page } = await open();
    const diagram = page.locator('#finding-2 svg.diagram').first();
    const times = await page.locator('#finding-2 .operations').first().locator('td.number').allTextContents();
    const ticks = (await diagram.locator('.ticks text').allTextContents()).filter((text) => text.endsWith(' s'));
    expect(ticks.length).toBeGreaterThan(2);
    expect(ticks).toEqual(ticks.toSorted());
    expect(ticks.at(-1)).toBe(times.toSorted().at(-1));
    expect(await diagram.locator('g:has(> .fault) text').allTextContents()).toEqual([expect.stringMatching(/^partition, isolate: n2 /)]);
  });

  it('tells the restarts of nodes whose data differs', async () => {
    const { page } = await open();
    expect(await page.locator('#finding-1').innerText()).toContain('Seen on n2 until then: 2 restarts (the last at 5.50 s).');
  });

  it('opens a repeated finding by its address', async () => {
    const { page, complaints } = await open('#finding=3.2');
    expect(await page.locator('[id="finding-3.2"] .log').innerText()).toContain('at truncate');
    expect(await momentOf(page)).toBe('The nodes at 8.001 s');
    expect(complaints).toEqual([]);
  });

  it('names the scenario on the timeline, and selects a moment by click, key and address', async () => {
    const { page, complaints } = await open();
    const rowOfN2 = page.locator('.moment-nodes > li').nth(1);
    expect(await rowOfN2.innerText()).toMatch(/^n2 leader in term \d+\s.*<i>line 1<\/i>\s+5.690 s <i>line 2<\/i>/s);
    expect(await rowOfN2.innerText()).not.toContain('line 3');

    await page.locator('.plot').click({ position: { x: 1100, y: 72 } });
    expect(await page.locator('.card.pinned b').textContent()).toBe('lagging-follower');
    const clicked = await momentOf(page);
    expect(clicked).not.toBe('The nodes at 5.700 s');
    await page.keyboard.press('e');
    await expect.poll(() => momentOf(page)).not.toBe(clicked);
    const stepped = await momentOf(page);
    await page.keyboard.press('e');
    await expect.poll(() => momentOf(page)).not.toBe(stepped);
    await page.keyboard.press('q');
    await expect.poll(() => momentOf(page)).toBe(stepped);
    await page.keyboard.press('Escape');
    await page.locator('.moment').waitFor({ state: 'detached' });

    await page.evaluate(() => window.location.assign('#t=5000,6000&at=5801'));
    await expect.poll(() => rowOfN2.innerText()).toContain('line 3');
    expect(await shown(page)).toContain('5.000 s to 6.000 s');
    await page.keyboard.press('d');
    await expect.poll(() => page.evaluate(() => window.location.hash)).toBe('#t=5200,6200&at=5801');
    expect(complaints).toEqual([]);
  });

  it('fits 400 pixels with everything unfolded, and does not shrink its diagrams', async () => {
    const { page, complaints } = await open();
    await page.setViewportSize({ width: 400, height: 800 });
    await page.evaluate(() => {
      for (const details of document.querySelectorAll('details')) details.open = true;
    });
    await expect.poll(() => page.evaluate(() => document.documentElement.scrollWidth)).toBe(400);
    const diagram = page.locator('svg.diagram').first();
    await expect
      .poll(() => diagram.evaluate((svg: SVGSVGElement) => Math.round((svg.clientWidth / svg.viewBox.baseVal.width) * 10)))
      .toBe(10);
    const call = await page
      .locator('.operations code')
      .first()
      .evaluate((code) => code.getClientRects().length);
    expect(call).toBe(1);
    expect(complaints).toEqual([]);
  });
});
