/** Draws campaigns, and compares what each output says with the drawn findings. */
import { expect, it } from 'vitest';
import { checkCampaign, Gate } from '../../../src/campaign/gate/index.ts';
import { type CheckerResult, drawInteger, drawUnit, goal } from '../../../src/core/index.ts';
import { formatRuns, renderJunit, renderMarkdown } from '../../../src/report/index.ts';
import { useCampaigns } from '../../../src/report/test-support/browser.ts';
import { readJunit } from '../../../src/report/test-support/junit-schema.ts';
import { buildVerdict, summarize } from '../../../src/run/index.ts';
import { raftSmokePlan } from '../../../src/run/test-support/plan.ts';

const openPage = useCampaigns();
const names = ['ash', 'birch', 'cedar', 'elm', 'fir', 'oak'];
const untested = goal({ what: 'db is killed', test: 'kills', place: 'db', lack: 'it was not', advice: '', required: false }, false);

function drawCampaign(seed: number) {
  const accepted = names.filter((name) => drawUnit(seed, 'known', name) < 0.6);
  const plan = { ...raftSmokePlan, known: accepted.map((invariant) => ({ invariant, reason: `${invariant} can wait` })) };
  const runCount = drawInteger(1, 6, seed, 'runs');
  const missesLimit = drawUnit(seed, 'limit') < 0.15;
  const isUndecided = drawUnit(seed, 'undecided') < 0.25;
  const entry = { name: plan.name, planned: { all: runCount, here: runCount }, ...(missesLimit && { limits: { minOk: 1 } }) };
  const gate = new Gate([entry]);
  const brokenInRuns = Array.from({ length: runCount }, (_, run) =>
    names.filter((name) => drawUnit(seed, run, name) < drawUnit(seed, 'share') / 2),
  );
  const checked = brokenInRuns.map((broken, run) => {
    const results = { invariants: resultWith(broken, isUndecided) };
    const facts = { startedAt: new Date(0), durationMs: 1, history: [], faults: [], goals: [untested], reproduce: 'again', remarks: [] };
    return gate.add(summarize(buildVerdict({ ...facts, plan: { ...plan, seed: run }, results })));
  });
  const outcomes = checked.map(({ outcome }) => outcome);
  const summary = { ...checkCampaign(gate, outcomes), runs: checked.map(({ run }) => run) };

  const found = names.filter((name) => brokenInRuns.flat().includes(name));
  const known = found.filter((name) => accepted.includes(name));
  const withoutViolation = isUndecided ? 'inconclusive' : 'pass';
  const outcome = known.length < found.length || missesLimit ? 'violation' : withoutViolation;
  return {
    document: { summary, suite: 'trees', startedAt: new Date(0), reasons: [], entries: [entry] },
    truth: { outcome, found, known, namesGap: outcome === 'pass' },
  };
}

function resultWith(broken: readonly string[], isUndecided: boolean): CheckerResult {
  const findings = broken.map((invariant) => ({ rule: 'rows-found', invariant, title: `the ${invariant} fell`, message: 'It fell.' }));
  if (findings.length > 0) return { verdict: 'invalid', findings, ...(isUndecided && { undecided: 'no answer' }) };
  return isUndecided ? { verdict: 'unknown', reason: 'no answer', findings } : { verdict: 'valid', findings };
}

function read(text: string, outcome = /pass|violation|inconclusive/i.exec(text)?.[0]) {
  return {
    outcome: outcome?.toLowerCase(),
    found: names.filter((name) => text.includes(`${name} fell`)),
    known: names.filter((name) => text.includes(`${name} can wait`)),
    namesGap: text.includes('kills of db'),
  };
}

function outcomeOfJunit(xml: string) {
  expect(readJunit(xml).length).toBeGreaterThan(0);
  if (xml.includes('<failure')) return 'violation';
  return xml.includes('<error') ? 'inconclusive' : 'pass';
}

it('terminal, page, JSON, JUnit and Markdown have the same outcome, findings and gaps', async () => {
  const kindsInBrowser = new Set<string>();
  for (let seed = 1; seed <= 300; seed += 1) {
    const { document, truth } = drawCampaign(seed);
    const { outcome, findings, notTested } = document.summary;
    const xml = renderJunit(document);
    expect(read(JSON.stringify({ outcome, findings, notTested })), `JSON of ${seed}`).toEqual(truth);
    expect(read(formatRuns(document, { color: false })), `terminal of ${seed}`).toEqual(truth);
    expect(read(renderMarkdown(document)), `Markdown of ${seed}`).toEqual(truth);
    expect(read(xml, outcomeOfJunit(xml)), `JUnit of ${seed}`).toEqual(truth);

    // A browser is slow, so it gets the first campaign of each kind.
    const kind = [outcome, truth.known.length > 0, Math.min(2, truth.found.length - truth.known.length)].join();
    if (kindsInBrowser.has(kind)) continue;
    kindsInBrowser.add(kind);
    const { page } = await openPage(document);
    expect(read(await page.locator('main > :first-child').innerText()), `page of ${seed}`).toEqual(truth);
  }
  expect(kindsInBrowser.size).toBe(10);
});
