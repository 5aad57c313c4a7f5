import { describe, expect, it } from 'vitest';
import { hasBrowser } from '../../../test/support/browser.ts';
import type { ScenarioResult } from '../../core/index.ts';
import { collectReport } from '../data/index.ts';
import { shown, useCampaigns, usePages } from '../test-support/browser.ts';
import { makeCampaign, makeRun, scenarioRuns } from '../test-support/runs/index.ts';
import { renderReport } from './render.ts';

describe.skipIf(!hasBrowser())('the page of a run', () => {
  const open = usePages('run');

  it('has a row for each scenario, the failed one first, and leads to its time', async () => {
    const source = makeRun({ operationCount: 200, outcome: 'violation' });
    const tested: ScenarioResult = { scenario: 'reset', state: 'tested', detail: 'twice', spans: [{ fromMs: 100, toMs: 900 }] };
    const scenarios: ScenarioResult[] = [
      ...Array.from({ length: 50 }, (_, i) => ({ ...tested, place: `link ${i}` })),
      { ...tested, scenario: '<b>stall</b>', didNotRecover: true },
      { scenario: 'outage', state: 'not-selected', detail: 'it was left out', spans: [] },
    ];
    const data = collectReport({ ...source, verdict: { ...source.verdict, scenarios } });
    const { page, complaints } = await open('scenarios.html', (template) => renderReport(data, { template }));
    const section = page.getByRole('region', { name: 'Scenarios' });
    expect(await section.innerText()).toMatch(
      /<b>stall<\/b>.*did not recover.*reset.*50 places: 50 tested\s+1 more scenario: 1 not selected$/s,
    );
    expect(await section.getByRole('img').evaluateAll((signs) => signs.map(({ ariaLabel }) => ariaLabel))).toEqual(['failed', 'passed']);
    await section.locator('.more-tests > summary').click();
    expect(await section.innerText()).toMatch(/outage\s+not selected$/);
    await section.locator('summary').first().click();
    const before = await shown(page);
    await section.getByRole('button').first().click();
    await expect.poll(() => shown(page)).not.toBe(before);
    expect(complaints).toEqual([]);
  });

  it('names links and faults in words', async () => {
    const source = makeRun({ operationCount: 200, outcome: 'pass' });
    const place = 'api > db';
    const scenarios: ScenarioResult[] = [{ scenario: 'cut', place, state: 'tested', detail: 'f3', spans: [{ fromMs: 100, toMs: 900 }] }];
    const goals = [{ what: 'it is cut', test: 'partitions', place, required: true, evidence: 'after f3', advice: '' }];
    const data = collectReport({ ...source, verdict: { ...source.verdict, scenarios, goals } });
    const { page } = await open('places.html', (template) => renderReport(data, { template }));
    expect(await page.locator('.test li').textContent()).toContain('the link from api to db: f3 (partition)');
    expect(await page.locator('table.goals').textContent()).toMatch(/^the link from api to db.*after f3 \(partition\)/);
  });

  it('gives the longest downtime and recovery of each scenario', async () => {
    const source = makeRun({ operationCount: 200, outcome: 'pass' });
    const scenarios = ['reset', 'stall', 'idle'].map(
      (scenario): ScenarioResult => ({ scenario, state: 'tested', detail: 'once', spans: [{ fromMs: 100, toMs: 900 }] }),
    );
    const figures = {
      okCount: 200,
      duringFaults: { answered: 0, asked: 0, p99Ms: null },
      p99Ms: null,
      latencyMs: null,
      recovery: { longestMs: 90, count: 2, cutShort: { longestMs: null, count: 0 } },
      rules: [],
      lag: { ms: 0, operations: 0 },
      scenarios: [
        { scenario: 'reset', place: 'a', downtimeMs: 700, recoveryMs: 20 },
        { scenario: 'reset', place: 'b', downtimeMs: 300, recoveryMs: 90, cutShort: ['downtimeMs', 'recoveryMs'] as const },
        { scenario: 'stall', downtimeMs: 400, recoveryMs: null },
        { scenario: 'idle', downtimeMs: null, recoveryMs: null },
      ],
    };
    const data = collectReport({ ...source, verdict: { ...source.verdict, scenarios, figures } });
    const { page, complaints } = await open('figures.html', (template) => renderReport(data, { template }));
    const section = page.getByRole('region', { name: 'Scenarios' });
    expect(await section.innerText()).toMatch(/reset\s+0.8 s\s+downtime 700 ms.*stall\s+0.8 s\s+downtime 400 ms/s);
    for (const summary of await section.locator('summary').all()) await summary.click();
    const texts = await section.locator('.figures').allInnerTexts();
    expect(texts).toEqual(['downtime 700 ms, recovery at least 90 ms', 'downtime 400 ms']);
    expect(complaints).toEqual([]);
  });
});

describe.skipIf(!hasBrowser())('the page of a campaign', () => {
  const open = useCampaigns();

  it('has a row for each scenario, the worst first, above the findings', async () => {
    const { page, complaints } = await open(makeCampaign('violation', scenarioRuns));
    const rows = page.locator('.test');
    expect(await rows.allInnerTexts()).toEqual([
      expect.stringMatching(/^✗second.*violation.*Nobody serves$/s),
      expect.stringMatching(/^✓first.*pass$/s),
      expect.stringMatching(/^–third.*skipped.*it needs kills/s),
    ]);
    await rows.nth(1).locator('.number').click();
    expect(await rows.nth(1).innerText()).toContain('About first');
    expect((await page.locator('main h2').allTextContents()).slice(0, 2)).toEqual(['Scenarios', 'What was found']);
    expect(complaints).toEqual([]);
  });
});
