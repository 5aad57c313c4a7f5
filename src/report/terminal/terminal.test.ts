import { describe, expect, it } from 'vitest';
import type { Outcome } from '../../core/index.ts';
import { hostileText, makeCampaign, makeRun } from '../test-support/runs/index.ts';
import {
  type CampaignReport,
  colorsWanted,
  formatCampaign,
  formatReplay,
  formatRuns,
  formatVerdict,
  type ProgressState,
  progressLine,
  simProgressLine,
} from './index.ts';

const verdictOf = (outcome: Outcome, hostile?: string) =>
  makeRun({ operationCount: 100, outcome, ...(hostile === undefined ? {} : { hostile }) }).verdict;

describe('the verdict in the terminal', () => {
  it('has outcome, checkers, findings, report and command in less than 25 lines', () => {
    const text = formatVerdict(verdictOf('violation'), { color: false });
    expect(text).toMatch(/^VIOLATION {2}Stale read: n2 answered a read of k3 with an old value\n/);
    expect(text).toContain('✗ linearizability  invalid  1 of 8 keys are not linearizable');
    expect(text).not.toContain('performance');
    expect(text).toContain('  load        99 ok, 1 refused, 0 unknown\n');
    expect(formatVerdict({ ...verdictOf('broken'), faults: [] }, { color: false })).toMatch(/faults +none injected/);
    expect(text).toContain('results/smoke/20261121T063725.123Z-7/report.html');
    expect(text).toContain('npx faultline run smoke --seed 7 --bug stale-read@n2');
    expect(text.split('\n').length).toBeLessThan(25);
  });

  it.each([
    ['pass', /^PASS {2}Linearizable and safe under 5 faults/],
    ['inconclusive', /^INCONCLUSIVE .*\n[\s\S]*\? linearizability {2}unknown {2}the memory budget/],
    [
      'broken',
      /^BROKEN {2}Your service did not start: n3 was not ready within 10000 ms: Error: no quorum\n[\s\S]*\n {4}Error: no quorum\n/,
    ],
  ] as const)('begins with the outcome and its explanation: %s', (outcome, expected) => {
    expect(formatVerdict(verdictOf(outcome), { color: false })).toMatch(expected);
  });

  it('has one count of faults, and tells those without an effect only if verbose', () => {
    const fault = { id: 'f1', kind: 'kill', target: ['n3'], state: 'in-force' } as const;
    const faults = [fault, { ...fault, ofCore: true }, { ...fault, state: 'idle' }, { ...fault, state: 'merged' }] as const;
    const verdict = { ...verdictOf('pass'), faults };
    expect(formatVerdict(verdict, { color: false })).toMatch(/^PASS .* under 2 faults\n/);
    expect(formatVerdict(verdict, { verbose: true })).toContain('2 took effect, 1 had no effect, 1 found the target already stopped\n');
    expect(formatVerdict({ ...verdict, faults: [{ ...fault, state: 'missing' }] })).toContain('none took effect, 1 failed\n');
  });

  it('gives what was not tested a line for each remedy', () => {
    const goals = ['pauses', 'partitions'].map((test) => ({ what: test, test, required: false, advice: `Add ${test}` }));
    expect(formatVerdict({ ...verdictOf('pass'), goals })).toContain(
      '  not tested  pauses. Add pauses\n  not tested  partitions. Add partitions\n',
    );
  });

  it.each(['pass', 'violation', 'inconclusive'] as const)('says once that the run was starved: %s', (outcome) => {
    const starved = { ...verdictOf(outcome), starvation: { loadEndMs: 1, duringLoad: 'its load stood still' } };
    for (const verdict of [starved, { ...starved, note: 'the run was starved: its load stood still' }])
      expect(formatVerdict(verdict).match(/the run was starved: its load stood still/g)).toHaveLength(1);
  });

  it('tells a pass in a few lines, with what limits it, and names rules only if verbose', () => {
    const results = {
      rules: { verdict: 'valid', findings: [], rules: { kept: 3, unseen: 0 }, notEvaluated: { unseen: 'a restart' } },
      set: { verdict: 'valid', findings: [], figures: { stableLatencyMaxMs: 812 } },
    } as const;
    const verdict = { ...verdictOf('pass'), results, sometimes: { rare: false } };
    const text = formatVerdict(verdict, { color: false });
    expect(text.match(/^ {2}\w+/gm)?.join('')).toBe('  load  figures  report  again');
    expect(text).toContain('  figures     stable latency max 812 ms\n');
    const verbose = formatVerdict(verdict, { color: false, verbose: true });
    for (const part of [
      '1 of 2 rules evaluated',
      '  tested      outages of up to',
      'unseen  not evaluated, needs a restart',
      'sometimes   0 of 1 reached',
      '812 ms (stableLatencyMaxMs)',
    ])
      expect(verbose).toContain(part);
  });

  it.each([
    [{ nextLevel: 'write a trace' }, 'To check more, write a trace'],
    [{}, 'The report says what each needs'],
  ])('does not call a pass safe if most rules were not checked: %o', (more, remedy) => {
    const valid = { verdict: 'valid', findings: [] } as const;
    const protocol = { ...valid, rules: { a: 3, b: 0, c: 0 }, notEvaluated: { b: 'votes', c: 'commits' }, ...more };
    const text = formatVerdict({ ...verdictOf('pass'), results: { linearizability: valid, protocol } }, { color: false });
    expect(text).toMatch(/^PASS {2}Linearizable under 5 faults/);
    expect(text).toContain(`  not checked 2 of 3 rules of protocol. ${remedy}\n`);
  });

  it('shows one finding of each kind, and counts its repetitions', () => {
    const verdict = verdictOf('violation');
    const finding = { rule: 'x', message: 'This is wrong.' };
    const text = formatVerdict({ ...verdict, results: { a: { verdict: 'invalid', findings: Array(12).fill(finding) } } }, { color: false });
    expect(text.match(/This is wrong\./g)).toHaveLength(1);
    expect(text).toMatch(/^VIOLATION {2}X\n\n {4}This is wrong\.\n {4}\(and 11 more of this kind\)\n/);
  });

  it.each([
    [{ anomaly: 'duplicate write' }, 'its reply was lost'],
    [{ anomaly: 'lost write', advice: { cause: 'Its own cause.', fix: 'Its own fix.' } }, 'Its own fix.'],
    [{ anomaly: 'lost update' }, 'SELECT FOR UPDATE'],
    [{ anomaly: 'write skew (G2-item)' }, 'Snapshot isolation allows'],
    [{ anomaly: 'stale read' }, 'still leads'],
  ])('says once what went wrong, and what usually causes and fixes it: %j', (about, advice) => {
    const title = '"paid" does not hold';
    const findings = [{ rule: 'own', title, message: 'This happened.', about }];
    const results = { a: { verdict: 'invalid', reason: title, findings } } as const;
    const text = formatVerdict({ ...verdictOf('violation'), results }, { color: false });
    expect(text.split(title)).toHaveLength(2);
    expect(/This happened\.\n\n {2}usual cause .+\n {2}usual fix .+\n/.exec(text)?.[0]).toContain(advice);
  });

  it.each([
    ['the clock is wrong', 'The clock is wrong.', 'It matters.'],
    ['the clock is wrong', 'The clock is wrong. It shows 1.5.', 'It shows 1.5.'],
    ['no service: the clock is wrong', 'Nobody served in 1.5 s: the clock is wrong. n1 leads.', 'Nobody served in 1.5 s. n1 leads.'],
  ])('does not repeat the headline "%s" in "%s"', (title, message, shown) => {
    const findings = [{ rule: 'own', title, message, about: { why: 'It matters.' } }];
    const results = { a: { verdict: 'invalid', reason: message, findings } } as const;
    const text = formatVerdict({ ...verdictOf('violation'), results }, { color: false });
    expect(text).toContain(`\n\n    ${shown}\n\n  ✗ a  invalid\n`);
    const first = { run: { ...run, headline: title }, message, finding: { checker: 'a', rule: 'own' } };
    for (const each of [text, formatCampaign({ ...report, first })]) expect(each.match(/clock is wrong/g)).toHaveLength(1);
  });

  it('says once that a service did not start, without the checkers that had nothing to check', () => {
    const results = { liveness: { verdict: 'unknown', reason: 'it ended early', findings: [] } } as const;
    const verdict = { ...verdictOf('broken'), results, ops: { ok: 0, fail: 0, info: 0 } };
    expect(formatVerdict(verdict).match(/was not ready|ended early/g)).toEqual(['was not ready']);
    expect(formatVerdict(verdict, { verbose: true })).toContain('ended early');
  });

  it('points to the manual only if the run has decided nothing', () => {
    const outcomes = ['pass', 'violation', 'inconclusive', 'broken'] as const;
    const pointing = outcomes.filter((outcome) => formatVerdict(verdictOf(outcome)).includes('docs/troubleshooting.md'));
    expect(pointing).toEqual(['inconclusive', 'broken']);
  });

  it('shows the finding of the headline first', () => {
    const early = { rule: 'vote-durability', message: 'Nothing was durable.' };
    const second = { rule: 'election-safety', message: 'n3 voted twice.', about: { rank: 1 } };
    const worst = {
      rule: 'election-safety',
      message: 'Two led.',
      title: 'term 2 had two leaders, n1 and n2',
      harm: 'split',
      about: { rank: 0 },
    } as const;
    const findings = [early, early, early, early, second, worst];
    const verdict = { ...verdictOf('violation'), results: { a: { verdict: 'invalid', findings } } } as const;
    expect(formatVerdict(verdict, { color: false })).toMatch(/Two led\..*may be consequences:\n +Election safety\n +Vote durability\n/s);
    const text = formatVerdict(verdict, { color: false, verbose: true });
    expect(text).toMatch(/^VIOLATION {2}Split brain: term 2 had two leaders, n1 and n2\n/);
    const shown = ['Two led.', 'n3 voted twice.', 'Nothing was durable.'].map((message) => text.indexOf(message));
    expect(Math.min(...shown)).toBeGreaterThan(0);
    expect(shown).toEqual([...shown].sort((a, b) => a - b));
  });

  it('keeps the lines of a note, and gives the duration of a simulated run in virtual time', () => {
    const verdict = { ...verdictOf('violation'), note: 'a story:\n  1 s  once\nShrunk.', durationMs: 8870, wallMs: 142 };
    const text = formatVerdict(verdict, { color: false });
    expect(text).toContain('  note        a story:\n                1 s  once\n              Shrunk.\n');
    expect(formatVerdict(verdict, { verbose: true })).toContain('  time        8.9 s of virtual time (0.1 s)\n');
  });

  it('does not claim that a run with a violation proves nothing', () => {
    const verdict = verdictOf('violation');
    const vacuity = { verdict: 'unknown', reason: 'the run proves nothing: 1 of 1 faults met no traffic', findings: [] } as const;
    const results = { ...verdict.results, vacuity };
    expect(formatVerdict({ ...verdict, results })).not.toContain('too little happened');
    const text = formatVerdict({ ...verdict, results }, { color: false, verbose: true });
    expect(text).not.toContain('proves nothing');
    expect(text).toMatch(/goals +not met {2}too little happened for a pass: 1 of 1 faults met no traffic/);
    const inconclusive = verdictOf('inconclusive');
    expect(formatVerdict({ ...inconclusive, results: { vacuity } }, { color: false })).toContain(
      'coverage  not met  the run proves nothing: 1 of 1',
    );
  });

  it('cuts long explanations unless it is verbose', () => {
    const long = `${'Something happened. '.repeat(60)}The end.`;
    const results = {
      a: { verdict: 'invalid', findings: [{ rule: 'own', message: long }] },
      b: { verdict: 'unknown', reason: long, findings: [] },
    } as const;
    const text = (verbose: boolean) => formatVerdict({ ...verdictOf('violation'), results }, { color: false, verbose });
    expect(text(false)).not.toContain('The end.');
    expect(text(true).match(/The end\./g)).toHaveLength(2);
  });

  it('lists the checkers after a mistake of the module only if it is verbose', () => {
    const results = { a: { verdict: 'unknown', reason: 'nothing to check', findings: [] } } as const;
    const verdict = { ...verdictOf('broken'), code: 'system-module-failed', results };
    expect(formatVerdict(verdict, { color: false })).not.toContain('nothing to check');
    expect(formatVerdict(verdict, { color: false, verbose: true })).toContain('nothing to check');
  });

  it('shows the command that creates a missing report', () => {
    const text = formatVerdict(verdictOf('inconclusive'), { color: false, reportBy: 'npx faultline report results/x' });
    expect(text).toContain('  report      npx faultline report results/x\n');
    expect(text).not.toContain('report.html');
  });

  it('has no control characters from values', () => {
    const text = formatVerdict(verdictOf('violation', `\u001b]0;title\u0007${'x'.repeat(100_000)}`), { color: false });
    expect(text.replaceAll('\n', '')).not.toMatch(/\p{Cc}/u);
    expect(text.length).toBeLessThan(5000);
  });
});

describe('the progress line', () => {
  const state: ProgressState = {
    phase: 'safety',
    elapsedMs: 12_400,
    totalMs: 20_000,
    okPerSecond: 198,
    ops: { ok: 2431, fail: 12, info: 3 },
    faults: [{ kind: 'partition', target: ['n2 -> n1', 'n1 -> n2'] }],
    leader: { node: 'n4', epoch: 'term 3' },
    findingCount: 1,
  };

  it('has phase, time left, rate, operations, findings, leader and faults', () => {
    expect(progressLine(state, { color: false })).toBe(
      'load 7.6 s left  198 ok/s  2,431 ok 12 fail 3 unknown  1 finding  n4 leads term 3  partition n2 | n1',
    );
  });

  it('names the scenario, and says why the load goes on after its time limit', () => {
    const { totalMs: _, ...late } = state;
    const line = progressLine({ ...late, scenario: 'total-outage', extensionReason: 'for open goals' }, { color: false });
    expect(line).toMatch(/^load 12\.4 s {2}past the time limit for open goals {2}total-outage {2}198 ok\/s/);
    expect(progressLine({ ...late, phase: 'core' }, { color: false })).toMatch(/^majority phase 12\.4 s {2}198/);
  });

  it('has "no leader" only for a system with leaders', () => {
    const { leader: _, ...nobody } = state;
    expect(progressLine(nobody, { color: false })).toContain('1 finding  no leader  partition');
    expect(progressLine({ ...nobody, leader: null }, { color: false })).toContain('1 finding  partition');
  });

  it('is cut to the width of the terminal, colours not counted', () => {
    const plain = progressLine(state, { color: false, width: 40 });
    expect(plain).toHaveLength(40);
    expect(plain.endsWith('…')).toBe(true);
    // biome-ignore lint/suspicious/noControlCharactersInRegex: colour codes begin with one.
    expect(progressLine(state, { color: true, width: 40 }).replace(/\u001b\[\d+m/g, '')).toBe(plain);
  });
});

const rates = { eventsPerSecond: 210_000.4, simulatedSecondsPerSecond: 640, seedsPerSecond: 82 };
const run = {
  dir: 'results/x/1',
  seed: 17,
  outcome: 'violation',
  checkers: {},
  ops: { ok: 1, fail: 0, info: 0 },
  faults: [],
  reproduce: 'npx faultline run --world simulated --seed 17',
} as const;
const report: CampaignReport = {
  outcome: 'violation',
  reasons: ['no bit-rot fault ever took effect'],
  seedRanges: [[1, 2000]],
  seedCount: 17,
  plannedCount: 2000,
  stoppedAtViolation: true,
  violationCount: 1,
  brokenCount: 0,
  vacuousCount: 2,
  vacuous: [{ seed: 4, reason: '3 of 4 faults met no traffic' }],
  others: [],
  unkeptCount: 0,
  first: { run, message: 'two\nlines', finding: { checker: 'raft-safety', rule: 'election-safety' } },
  faults: [{ kind: 'kill', seeds: 9, inForce: 1234, idle: 0, merged: 2, missing: 0 }],
  rates,
  elapsedMs: 2000,
};

describe('a campaign in the simulation', () => {
  it('has a progress line with rates and the time left', () => {
    const state = { done: 1234, total: 5000, elapsedMs: 15_048, failureCount: 0, rates };
    expect(simProgressLine(state, { color: false })).toBe(
      '1,234/5,000 seeds  82 seeds/s  640 simulated s/s  210,000 events/s  no finding  45.9 s left',
    );
  });

  it('ends with the first failing seed, its message, report and command', () => {
    const text = formatCampaign(report, { color: false });
    expect(text).toMatch(/^VIOLATION {2}Seed 17: Election safety/);
    for (const part of [
      '1..2000: 17 of 2,000 run',
      'stopped at the first violation',
      '2 of 17 (11.8 %)\n              seed 4: 3 of 4 faults met no traffic\n              and 1 more',
      'no bit-rot fault',
      '    two\n    lines',
    ])
      expect(text).toContain(part);
    expect(text).toContain('  faults      1,234 took effect\n');
    expect(formatCampaign(report, { color: false, verbose: true })).toMatch(/kill +1,234 +0 +2 +0\n/);
    expect(text).toContain('report      results/x/1/report.html\n  again       npx faultline run --world simulated --seed 17');
  });
});

describe('a campaign that continued after a violation', () => {
  it('lists the requested seeds and the other violations', () => {
    const others = [
      { seed: 9, checker: 'liveness', headline: 'A majority that was well did not serve', dir: 'results/x/2' },
      { seed: 10, checker: 'crashes', headline: 'A node died by itself' },
    ];
    const seedRanges = [
      [7, 7],
      [9, 10],
    ] as const;
    const text = formatCampaign({ ...report, others, seedRanges, seedCount: 3, plannedCount: 3, violationCount: 5 }, { color: false });
    expect(text).toContain('seeds       7, 9..10: all 3 run');
    expect(text).toContain(
      'other violations\n    seed 9  A majority that was well did not serve  results/x/2\n    seed 10  A node died by itself\n    and 2 more\n',
    );
  });
});

describe('the summary over several runs', () => {
  const plain = { color: false };
  const logLines = Array.from({ length: 13 }, (_, i) => `  line ${i + 1} of the log`);
  const limit = { limit: 'p99', state: 'failed', measured: '812 ms', allowed: 'at most 500 ms' } as const;

  it('lists each finding once, with its frequency, its first run and the command', () => {
    const stale = (key: string) =>
      ({
        outcome: 'violation',
        headline: `Stale read: a read of ${key} saw an old value`,
        explanation: `Key ${key} is wrong.`,
        leading: { checker: 'linearizability', rule: 'not-linearizable', kind: 'stale-read' },
      }) as const;
    const text = formatRuns(makeCampaign('violation', [{}, stale('k1'), stale('k2'), { outcome: 'violation', expected: true }]), plain);
    expect(text).toMatch(/^VIOLATION {2}Your service gave wrong answers in 2 of 4 runs\n/);
    expect(text).toContain(
      '\n  Stale read: a read of k1 saw an old value\n  seen in     nightly-kv seed 2, and the same in 1 more run\n\n    Key k1 is wrong.\n',
    );
    expect(text).toMatch(/\n {2}again {7}npx faultline run nightly\.yaml --seed 2\n$/);
    expect(text).not.toContain('Key k2');
    expect(text).toContain('runs        4: 2 with a violation, 1 that found the expected bug, 1 pass\n');
  });

  it('speaks of wrong answers only if each violation had one', () => {
    const wrong = { outcome: 'violation', leading: { checker: 'linearizability', rule: 'not-linearizable' } } as const;
    const unnoticed = { outcome: 'violation', leading: { checker: 'rules', rule: 'truncation' } } as const;
    const noticed = { ...unnoticed, findings: [{ ...wrong.leading, headline: 'Lost write' }] };
    expect(formatRuns(makeCampaign('violation', [wrong, unnoticed]), plain)).toContain('violated a guarantee in 2 of 2 runs');
    expect(formatRuns(makeCampaign('violation', [wrong, noticed]), plain)).toContain('gave wrong answers in 2 of 2 runs');
  });

  it('only counts the limits that a violation has left unmeasured', () => {
    const gate = [{ ...limit, state: 'unmeasured', measured: 'nothing', note: 'no run finished' }] as const;
    const stopped = formatRuns(makeCampaign('violation', [{ outcome: 'violation' }], { gate, violated: 'property' }), plain);
    expect(stopped).toContain('  - 1 limit not measured\n');
    expect(stopped).not.toContain('allowed');
    expect(formatRuns(makeCampaign('inconclusive', [{}], { gate }), plain)).toContain('not measured, at most 500 ms allowed');
  });

  it('lists the limits that do not hold with the file that sets them, and then the others', () => {
    const baseline = { ...limit, limit: 'baseline-p99', entry: 'nightly-kv', allowed: 'at most 2 times the stored 33.7 ms' } as const;
    const gate = [
      limit,
      baseline,
      { ...limit, limit: 'min-ok', state: 'met' },
      { ...limit, limit: 'recovery', state: 'deferred' },
    ] as const;
    const ratios = { latency: 1.6, p99: 2, recovery: 2, downtime: 1.5, ok: 0.8, availabilityDuringFaults: 0.95, named: [] };
    const entries = [{ name: 'nightly-kv', planned: { all: 1, here: 1 }, limits: { baseline: { file: 'base.json', ...ratios } } }];
    const text = formatRuns(makeCampaign('violation', [{}], { gate, violated: 'limit', entries }), plain);
    expect(text).toMatch(/^VIOLATION OF A LIMIT {2}No answer was wrong, but 2 limits of the gate do not hold\n/);
    expect(text).toMatch(/✗ p99 latency +812 ms, at most 500 ms allowed by suites\/nightly\.yaml\n/);
    expect(text).toMatch(
      /812 ms, at most 2 times the stored 33\.7 ms allowed by base\.json\n {2}✓ operations ok +812 ms, at most 500 ms allowed\n {2}- 1 limit left to/,
    );
    expect(text).toContain('  again       npx faultline run nightly.yaml --seed 1\n');
  });

  it('has at most 40 lines, including the last log lines of a node', () => {
    const crash = { dir: 'results/x', headline: 'n1 ended', explanation: ['The service ended. Its last lines:', ...logLines].join('\n') };
    const runs = Array.from(
      { length: 40 },
      (_, i) => ({ ...crash, outcome: 'violation', leading: { checker: 'a', rule: `r${i}` } }) as const,
    );
    const states = ['met', 'deferred', ...Array.from({ length: 38 }, () => 'failed' as const)] as const;
    const gate = states.map((state, i) => ({ ...limit, state, entry: `e${i}` }));
    const reasons = Array.from({ length: 40 }, (_, i) => `reason ${i}`);
    const text = formatRuns(makeCampaign('violation', runs, { gate, reasons, page: 'all.html' }), plain);
    for (const line of logLines) expect(text).toContain(`\n    ${line}\n`);
    expect(text.trimEnd().split('\n').length).toBeLessThanOrEqual(40);
    expect(text).toContain('and 37 more kinds of findings');
    expect(text).toContain('and 34 more limits like these');
  });

  it('has no control characters from values', () => {
    const run = { outcome: 'broken', headline: hostileText, explanation: hostileText, plan: hostileText, reproduce: hostileText } as const;
    const text = formatRuns(makeCampaign('broken', [run], { reasons: [hostileText], page: hostileText }), plain);
    expect(text.replaceAll('\n', '')).not.toMatch(/\p{Cc}/u);
  });
});

describe('a run that was repeated', () => {
  const verdict = { ...verdictOf('pass'), digest: 'abc' };

  it('is reported as identical', () => {
    const replay = { same: true, comparedBy: 'events', verdict, recorded: verdict, eventCount: 1234, remarks: [] } as const;
    expect(formatReplay(replay, { color: false })).toMatch(/^identical\n[\s\S]*events {4}1,234\n {2}digest {4}abc\n$/);
  });

  it('shows the first event that differs', () => {
    const difference = { number: 42, recorded: '1.000 deliver' };
    const recorded = { ...verdictOf('violation'), digest: 'def' };
    const replay = { same: false, comparedBy: 'events', verdict, recorded, eventCount: 41, difference, remarks: ['a remark'] } as const;
    const text = formatReplay(replay, { color: false });
    expect(text).toMatch(/^different\n {2}a remark\n/);
    expect(text).toContain('recorded  violation');
    expect(text).toMatch(/number 42 [\s\S]*recorded {2}1.000 deliver\n +now {7}nothing: the run has ended\n$/);
  });
});

describe('colours', () => {
  it('are used in terminals, unless NO_COLOR or FORCE_COLOR is set', () => {
    expect(colorsWanted({ isTTY: true }, {})).toBe(true);
    expect(colorsWanted({ isTTY: true }, { NO_COLOR: '1', FORCE_COLOR: '1' })).toBe(false);
    expect(colorsWanted({ isTTY: true }, { TERM: 'dumb' })).toBe(false);
    expect(colorsWanted({}, { CI: 'true' })).toBe(false);
    expect(colorsWanted({}, { FORCE_COLOR: '1' })).toBe(true);
  });
});
