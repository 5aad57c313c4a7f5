import { describe, expect, it } from 'vitest';
import type { ScenarioResult } from '../../core/index.ts';
import { hasBrowser } from '../../test-browser.ts';
import { collectReport } from '../data/index.ts';
import { makeCampaign, makeRun, scenarioRuns } from '../test-runs/index.ts';
import { renderReport } from './render.ts';
import { shown, useCampaigns, usePages } from './test-browser.ts';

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
    expect(await section.innerText()).toMatch(/<b>stall<\/b>\s+failed.*reset\s+50 places: 50 tested\s+Not selected: outage/s);
    const before = await shown(page);
    await section.getByRole('button').first().click();
    await expect.poll(() => shown(page)).not.toBe(before);
    expect(complaints).toEqual([]);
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
    const texts = await page.getByRole('region', { name: 'Scenarios' }).locator('.figures').allInnerTexts();
    expect(texts).toEqual(['downtime 700 ms, recovery at least 90 ms', 'downtime 400 ms']);
    expect(complaints).toEqual([]);
  });
});

describe.skipIf(!hasBrowser())('the page of a campaign', () => {
  const open = useCampaigns();

  it('has a row for each scenario', async () => {
    const { page, complaints } = await open(makeCampaign('violation', scenarioRuns));
    expect(await page.locator('table.scenarios tbody tr').allInnerTexts()).toEqual([
      expect.stringMatching(/^first.*About first.*pass/s),
      expect.stringMatching(/^second.*violation.*Nobody serves/s),
      expect.stringMatching(/^third.*skipped.*it needs kills/s),
    ]);
    expect(complaints).toEqual([]);
  });
});
