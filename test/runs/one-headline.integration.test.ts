import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { toldCampaign } from '../../src/campaign/campaign-record.ts';
import { replayRun } from '../../src/campaign/sim/index.ts';
import type { FaultStep, Plan, RunSummary, RunVerdict, TraceEvent } from '../../src/core/index.ts';
import { leadingFinding, outlineViolation } from '../../src/findings/index.ts';
import {
  type CampaignDocument,
  collectReport,
  formatCampaign,
  formatReplay,
  formatRuns,
  formatVerdict,
  type ReportData,
  renderAnnotations,
  renderJunit,
  renderMarkdown,
} from '../../src/report/index.ts';
import { openRun as openPage } from '../../src/report/story/run.ts';
import { storyOf } from '../../src/report/story/story.ts';
import { resolvePlan } from '../../src/run/plan/expand.ts';
import { observationsOf } from '../../src/run/plan/systems.ts';
import { recheckRun } from '../../src/run/recheck-run.ts';
import { summarize } from '../../src/run/record/verdict.ts';
import { stepsOf } from '../../src/run/record/write-report.ts';
import { simulateRun } from '../../src/run/simulated-run.ts';
import { simulatedPlan } from '../../src/run/test-support/simulated.ts';
import { readVerdict } from '../../src/serve/runs/read-run.ts';
import { openRun } from '../../src/store/index.ts';
import { parsePlan } from '../../src/suite/index.ts';

const base = {
  ...simulatedPlan,
  workload: { ...simulatedPlan.workload, keyCount: 8 },
  load: { ...simulatedPlan.load, concurrency: 6, ratePerSecond: 200 },
};
const isolated = (id: string, atMs: number): FaultStep => ({
  id,
  kind: 'partition',
  shape: 'isolate',
  target: 'leader',
  when: { atMs },
  forMs: 800,
});

/** Leaders answer reads without confirming that they still lead, and are isolated twice: many keys have wrong answers of several kinds. */
const staleReads: Plan = {
  ...base,
  seed: 1,
  system: { ...base.system, variants: { n1: 'stale-read', n2: 'stale-read', n3: 'stale-read' } },
  faults: [isolated('f0', 700), isolated('f1', 1900)],
};

/** One node has the same bug. The others acknowledge writes before they are on disk, and all lose power: one of many wrong keys lost a write. */
const lostWrite: Plan = {
  ...base,
  seed: 24,
  system: { ...base.system, variants: { n1: 'stale-read', n2: 'ack-before-fsync', n3: 'ack-before-fsync' } },
  faults: [isolated('f0', 700), { id: 'f1', kind: 'power-cut', target: 'all', when: { atMs: 1900 }, forMs: 200 }],
};

const historyAlone = { checkers: ['linearizability'] };

describe.each([
  ['by the history', { ...staleReads, ...historyAlone }, 'linearizability', /^Stale read.*: .*a read of k\d+ /],
  ['by the trace', staleReads, 'raft-safety', /^Stale read: n\d answered a read without asking/],
  ['with two bugs', lostWrite, 'raft-safety', /^Lost write: n\d acknowledged an entry before it was on disk$/],
] as const)('a recorded run with wrong answers for several keys: %s', (_, plan, checker, words) => {
  const root = mkdtempSync(join(tmpdir(), 'faultline-headline-'));
  let dir = '';
  let verdict: RunVerdict;
  let summary: RunSummary;
  let headline = '';
  let campaign: CampaignDocument;
  let data: ReportData;

  beforeAll(() => {
    const expansion = resolvePlan(plan);
    dir = simulateRun({ expansion, root, reproduce: () => 'again' }).verdict.dir ?? expect.fail();
    const reader = openRun(dir, parsePlan);
    verdict = reader.verdict() ?? expect.fail();
    summary = summarize(verdict);
    headline = summary.headline ?? expect.fail();
    campaign = {
      summary: { outcome: 'violation', exitCode: 1, runs: [summary] },
      suite: 'several',
      startedAt: new Date(verdict.startedAt),
      reasons: [],
    };
    const trace = [...reader.trace()].flatMap((item): TraceEvent[] => (item.kind === 'event' ? [item.event] : []));
    const observations = observationsOf(reader);
    data = collectReport({ plan: reader.plan, verdict, history: reader.history(), trace, observations, epochName: 'term' });
  });
  afterAll(() => rmSync(root, { recursive: true, force: true }));

  it('has findings of several keys and kinds', () => {
    const { findings = [] } = verdict.results['linearizability'] ?? {};
    expect(new Set(findings.map(({ key }) => key)).size).toBeGreaterThan(2);
    expect(headline).toMatch(words);
    const first = leadingFinding(verdict.results)?.finding ?? expect.fail();
    expect(summary.leading).toMatchObject({ checker, rule: first.rule, when: first.when });
    for (const { when } of findings) expect(first.when?.fromMs).toBeLessThanOrEqual(when?.toMs ?? 0);
  });

  it('has the same headline in the terminal, Markdown, JUnit and annotations', () => {
    expect(formatVerdict(verdict, { color: false })).toMatch(new RegExp(`^VIOLATION {2}${headline}\n`));
    expect(formatVerdict(verdict, { color: false }).split(headline)).toHaveLength(2);
    expect(renderMarkdown(campaign)).toContain(headline);
    expect(renderJunit(campaign)).toContain(`message="${headline}"`);
    expect(renderAnnotations(campaign).split('\n')[0]).toContain(headline);
    expect(renderAnnotations(campaign)).not.toContain('below');
  });

  it('has the same headline in the summary of `sim` and in a replay', () => {
    const finding = { checker: 'linearizability', rule: 'not-linearizable' };
    const rates = { eventsPerSecond: 1, simulatedSecondsPerSecond: 1, seedsPerSecond: 1 };
    const counts = { seedCount: 1, plannedCount: 1, violationCount: 1, brokenCount: 0, vacuousCount: 0, unkeptCount: 0, elapsedMs: 1 };
    const report = { outcome: 'violation', reasons: [], seedRanges: [], vacuous: [], others: [], faults: [], rates, ...counts } as const;
    const text = formatCampaign({ ...report, stoppedAtViolation: true, first: { run: summary, message: 'm', finding } }, { color: false });
    expect(text).toMatch(new RegExp(`^VIOLATION {2}Seed ${plan.seed}: ${headline}\n`));
    const replay = replayRun({ recorded: { plan: openRun(dir, parsePlan).plan, verdict }, strict: false });
    expect(formatReplay(replay, { color: false })).toContain(`outcome   violation: ${headline}\n`);
  });

  it('has the same headline in `serve`', () => {
    expect(readVerdict(dir)).toMatchObject({ headline });
  });

  it('has the same numbered steps in the terminal as on the page', () => {
    const { first, harm = first } = outlineViolation(verdict.results) ?? expect.fail();
    const sentences = storyOf(openPage(data), harm.finding)?.sentences ?? [];
    expect(sentences.length).toBeGreaterThan(2);
    const steps = sentences.map((sentence, i) => `    ${i + 1}. ${sentence}\n`).join('');
    const text = formatVerdict(verdict, { color: false, stepsOf });
    expect(text).toContain(steps);
    expect(text).not.toMatch(/process \d/i);
    expect(formatRuns(toldCampaign(campaign), { color: false })).toContain(steps);
  });

  it("has these steps once in Markdown, JUnit and annotations, and not the checker's message", () => {
    const { first, harm = first } = outlineViolation(verdict.results) ?? expect.fail();
    const [step = ''] = storyOf(openPage(data), harm.finding)?.sentences ?? [];
    const twice = toldCampaign({ ...campaign, summary: { ...campaign.summary, runs: [summary, { ...summary, seed: 99 }] } });
    for (const text of [renderMarkdown(twice), renderJunit(twice), renderAnnotations(twice)]) {
      expect(text.split(`1. ${step}`)).toHaveLength(2);
      expect(text).not.toMatch(/process \d/i);
    }
  });

  it("has the checker's message in the terminal if its folder is gone", () => {
    expect(formatVerdict({ ...verdict, dir: `${dir}-gone` }, { color: false, stepsOf })).toContain('is not linearizable. Process');
  });

  it('has the same headline when it is checked again', () => {
    expect(summarize(recheckRun(dir)).headline).toBe(headline);
  });
});
