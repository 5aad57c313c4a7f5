import { describe, expect, it } from 'vitest';
import { collectCampaign } from './campaign/index.ts';
import { renderJunit } from './junit.ts';
import { renderMarkdown } from './markdown.ts';
import { formatRuns, formatScenarioRuns, formatVerdict } from './terminal/index.ts';
import { makeCampaign, makeRun, ofScenario, scenarioRuns, unavailable } from './test-support/runs/index.ts';
import { describeCampaign } from './words/index.ts';

const plain = { color: false };
const campaign = makeCampaign('violation', scenarioRuns);
const skipped = ofScenario('third', unavailable);
const { verdict } = makeRun({ operationCount: 20, outcome: 'pass' });

describe('runs of single scenarios', () => {
  it('get a line each', () => {
    expect(formatScenarioRuns(campaign.summary.runs, plain).trimEnd().split('\n')).toEqual([
      '✓ first    23.7 s',
      '✗ second   23.7 s  Nobody serves',
      '- third            it needs kills. Allow them.',
    ]);
  });

  it('are told apart by their seeds, and a skipped seed does not hide a tested one', () => {
    const document = makeCampaign('pass', [skipped, { ...ofScenario('third'), seed: 2 }]);
    expect(formatScenarioRuns(document.summary.runs, plain)).toMatch(/^- third seed 1 .*\n✓ third seed 2 /);
    const { scenarios } = collectCampaign(document, { linkOf: () => undefined });
    expect(scenarios).toMatchObject([{ name: 'third', worst: { state: 'pass' }, sameCount: 1, runCount: 2 }]);
  });

  it('are test cases in JUnit, and rows in Markdown', () => {
    expect(renderJunit(campaign)).toContain('tests="3" failures="1" errors="0" skipped="1"');
    expect(renderJunit(campaign)).toMatch(/name="third, seed 1".*<skipped message="it needs kills. Allow them."/s);
    expect(renderMarkdown(campaign)).toContain('- ❌ 1 failed: second\n- ✅ 1 passed\n- ➖ 1 not judged\n');
    expect(renderMarkdown(makeCampaign('pass', [ofScenario('first'), skipped]))).toContain(
      '| ➖ | third |  |  | it needs kills. Allow them. |',
    );
  });

  it('never read as a pass if they were skipped', () => {
    expect(formatRuns(campaign, plain)).toContain('3: 1 with a violation, 1 pass, 1 skipped');
    expect(describeCampaign(makeCampaign('pass', [ofScenario('first'), skipped]))).toMatch(/in 1 run; 1 more was skipped$/);
    expect(formatRuns(makeCampaign('pass', [skipped]), plain)).toMatch(/^SKIPPED {2}Every scenario/);
    expect(formatVerdict({ ...verdict, ...skipped }, plain)).toMatch(/^SKIPPED {2}The scenario third was not tested.*Allow them/s);
  });
});

it('names the scenario from which the system did not recover', () => {
  const stuck = { ...verdict, ...ofScenario('stall', { place: 'db', didNotRecover: true }) };
  expect(formatVerdict(stuck, plain)).toContain('scenario    the system did not recover from stall at db');
  expect(formatRuns(campaign, plain)).toContain('the system did not recover from second');
});

it('says that a pass had no faults', () => {
  expect(formatVerdict({ ...verdict, faults: [] }, plain)).toMatch(/^PASS .* without faults\n/);
  expect(describeCampaign(makeCampaign('pass', [{ faults: [] }]))).toBe('Nothing wrong was found in 1 run without faults');
  expect(describeCampaign(makeCampaign('pass', [{ faults: [] }, {}]))).toBe('Nothing wrong was found in 2 runs');
});
