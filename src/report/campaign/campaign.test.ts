import { describe, expect, it } from 'vitest';
import type { RunSummary } from '../../core/index.ts';
import { shortenToTitle, textAfterTitle, withStories } from '../result/index.ts';
import { formatRuns } from '../terminal/index.ts';
import { makeCampaign, manyRuns } from '../test-support/runs/index.ts';
import { type CampaignDocument, describeCampaign } from '../words/index.ts';
import { type CampaignPage, collectCampaign, RunList } from './index.ts';
import { RUNS_LISTED_MAX } from './run-list.ts';

const linkOf = ({ dir }: RunSummary): string | undefined => (dir === undefined ? undefined : `../${dir}`);
const pageOf = (document: CampaignDocument): CampaignPage => collectCampaign(document, { linkOf });
const stale = (seed: number, key: string, more: Partial<RunSummary> = {}): Partial<RunSummary> => ({
  seed,
  outcome: 'violation',
  headline: `Stale read: a read of ${key} saw an old value`,
  explanation: `Client 7 read ${key}.`,
  leading: { checker: 'linearizability', rule: 'not-linearizable', kind: 'stale-read' },
  ...more,
});
const twoLeaders = (seed: number): Partial<RunSummary> => ({
  seed,
  outcome: 'violation',
  headline: `Term ${seed} has two leaders, n1 and n2`,
  leading: { checker: 'raft-safety', rule: 'election-safety' },
});

describe('the headline and the groups of a campaign', () => {
  it('begin with the headline of the run with the worst finding', () => {
    const page = pageOf(makeCampaign('violation', [{}, twoLeaders(2), twoLeaders(3), stale(4, 'k9'), stale(5, 'k1')]));
    expect(page.headline).toBe('Stale read: a read of k9 saw an old value, in nightly-kv seed 4, and the same in 1 more run');
    expect(page.lede).toEqual(['4 of 5 runs found a violation.']);
    expect(page.overview[0]?.lines).toEqual(page.groups.map(({ title, count }) => `${title} (in ${count} runs)`));
  });

  it('begin with the same run in the terminal and on the page', () => {
    const document = makeCampaign('violation', [twoLeaders(2), stale(4, 'k9'), { outcome: 'violation', headline: 'Of an old build' }]);
    expect(describeCampaign(document)).toMatch(
      /^3 of 3 runs found a violation: nightly-kv seed 4: Stale read: a read of k9 saw an old value/,
    );
    expect(pageOf(document).headline).toMatch(/^Stale read: a read of k9 saw an old value, in nightly-kv seed 4$/);
  });

  it('describe the campaign if no run found a violation', () => {
    expect(pageOf(makeCampaign('pass', [{}, {}])).headline).toBe('Nothing wrong was found in 2 runs');
    const gate = [{ limit: 'p99', state: 'failed', measured: '8 ms', allowed: 'at most 5 ms' } as const];
    expect(pageOf(makeCampaign('violation', [{}, {}], { gate, violated: 'limit' })).headline).toContain(
      'p99 latency: 8 ms measured, at most 5 ms allowed',
    );
    const reasons = ['it was interrupted: 3 runs were not carried out'];
    expect(pageOf(makeCampaign('inconclusive', [{}], { reasons })).headline).toContain('3 runs were not carried out');
  });

  it('tell a wrong answer by the steps of its run, and fold the message of the checker if there are none', () => {
    const leading = { checker: 'linearizability', rule: 'not-linearizable', kind: 'stale-read' };
    const dated = { ...leading, when: { fromMs: 1000, toMs: 1500 }, scenarios: [{ name: 'deposed-leader', description: 'It returns.' }] };
    const document = makeCampaign('violation', [stale(4, 'k9', { leading: dated, explanation: 'process 53 read k9.' })]);
    const story = { ...dated, headline: 'Stale read', of: leading, steps: ['Client 23 read k9.'], text: [], repeats: 0 };
    const told = pageOf(withStories(document, (run) => ({ ...run, stories: [{ ...story, consequences: [], log: [] }] })));
    expect(told.groups[0]).toMatchObject({ when: 'between 1.00 s and 1.50 s', scenarios: dated.scenarios, steps: ['Client 23 read k9.'] });
    expect(JSON.stringify([told.lede, { ...told.groups[0], first: null }])).not.toContain('process 53');
    expect(pageOf(document).groups[0]).toMatchObject({ example: '', steps: [], checkerMessage: 'process 53 read k9.' });
  });

  it('count later findings under the first one, and not as findings of their own', () => {
    const first = { checker: 'raft-safety', rule: 'election-safety', headline: 'Two leaders' };
    const later = { checker: 'linearizability', rule: 'not-linearizable', anomaly: 'stale read', headline: 'Stale read' };
    const leading = { checker: first.checker, rule: first.rule, when: { fromMs: 5, toMs: 5 } };
    const runs = [[first, later], [first], [first, later]].map((findings, i) => ({ ...twoLeaders(i + 1), leading, findings }));
    const firstRun = { seed: 1, reproduce: '' };
    const findings = [first, later].map((finding) => ({ ...finding, runCount: 3, firstRun }));
    const document = makeCampaign('violation', runs);
    const page = pageOf({ ...document, summary: { ...document.summary, findings } });
    expect(page.groups.map((group) => group.later)).toEqual([['Stale read (this kind in 2 of these 3 runs)']]);
    expect(page.lede).toEqual(['3 of 3 runs found a violation.']);
    expect(page.overview.map(({ label }) => label)).toEqual(['to accept']);
  });

  it('have one group for all runs that found the same bug', () => {
    const runs = [
      ...Array.from({ length: 40 }, (_, i) => stale(i + 3, `k${i}`)),
      ...Array.from({ length: 10 }, (_, i) => ({ seed: 60 + i })),
    ];
    const { groups, rows } = pageOf(makeCampaign('violation', runs));
    expect(groups).toHaveLength(1);
    expect(groups[0]).toMatchObject({
      title: 'Stale read: a read of k0 saw an old value',
      count: 40,
      first: { seed: 3 },
      entries: ['nightly-kv'],
    });
    expect(rows.filter(({ group }) => group === 0)).toHaveLength(40);
  });

  it('have different groups for different kinds, checkers and expectations', () => {
    const unknown = (name: string) => ({ outcome: 'inconclusive' as const, checkers: { [name]: { verdict: 'unknown' as const } } });
    const { groups } = pageOf(
      makeCampaign('violation', [
        stale(1, 'k1', { expected: true }),
        unknown('linearizability'),
        unknown('vacuity'),
        { outcome: 'inconclusive', vacuous: true },
        { outcome: 'broken', explanation: 'n3 never became ready within 10 s.' },
        { outcome: 'broken', explanation: 'n1 never became ready within 12 s.' },
        stale(7, 'k1', { leading: { checker: 'linearizability', rule: 'not-linearizable', kind: 'lost-write' } }),
        stale(8, 'k1'),
        stale(9, 'k2'),
      ]),
    );
    expect(groups.map(({ state, count }) => `${state} ${count}`)).toEqual([
      'violation 1',
      'violation 2',
      'broken 2',
      'inconclusive 1',
      'inconclusive 1',
      'inconclusive 1',
      'expected 1',
    ]);
    expect(groups[2]?.title).toBe('n3 never became ready within 10 s.');
    expect(groups[3]?.title).toBe('Could not be checked by linearizability');
  });

  it('have groups by headline for runs of old builds', () => {
    const { leading: _, ...old } = stale(1, 'k1');
    const { groups } = pageOf(makeCampaign('violation', [old, { ...old, headline: 'Stale read: a read of k22 saw an old value' }]));
    expect(groups.map(({ count }) => count)).toEqual([2]);
  });
});

describe('the title of a group', () => {
  it('ends at a clause, and the text after it continues there', () => {
    const line = `Node n1 did not become ready: it must answer within 2000 ms, but it was answered with 503; ${'x '.repeat(60)}`;
    const title = shortenToTitle(line.trim());
    expect(title).toBe('Node n1 did not become ready: it must answer within 2000 ms, but it was answered with 503…');
    expect(textAfterTitle(title, `${line.trim()}\nIts log`)).toMatch(/^… x x .*x\nIts log$/s);
    expect(shortenToTitle('x'.repeat(500))).toHaveLength(120);
    expect(textAfterTitle(shortenToTitle('x'.repeat(500)), 'x'.repeat(500))).toHaveLength(500);
    expect(textAfterTitle('A stale read', 'A stale read of k1: it saw c3.')).toBe('A stale read of k1: it saw c3.');
  });
});

describe('the page of a campaign', () => {
  it('names the options that selected a part of the suite', () => {
    const document = makeCampaign('pass', [{}]);
    expect(pageOf(document)).not.toHaveProperty('part');
    expect(pageOf({ ...document, summary: { ...document.summary, part: '--grep stale' } }).part).toBe('--grep stale');
  });

  it('distinguishes runs of the same seed', () => {
    const page = pageOf(makeCampaign('violation', [stale(1, 'k1'), stale(1, 'k2'), stale(2, 'k3')]));
    expect(page.rows.map(({ repeat }) => repeat)).toEqual([', run 1 of 2', ', run 2 of 2', undefined]);
    expect(page.headline).toContain('in nightly-kv seed 1, run 1 of 2, and');
  });

  it('lists failed runs first, counts each outcome, and links runs that have a page', () => {
    const page = pageOf(manyRuns(60));
    expect(page.rows[0]?.state).toBe('violation');
    expect(page.rows.at(-1)?.state).toBe('pass');
    expect(page.counts).toEqual({ violation: 8, broken: 0, inconclusive: 2, expected: 1, pass: 49, skipped: 0 });
    expect(page.runCount).toBe(60);
    expect(page.rows[0]?.link).toMatch(/^\.\.\/results\//);
    expect(page.rows.at(-1)?.link).toBeUndefined();
  });

  it('lists missing runs', () => {
    expect(pageOf(manyRuns(60)).missing).toEqual([
      'nightly: shard 3/5 is missing: its runs are not checked',
      'kv-nodes-5: 14 of 16 runs ran',
    ]);
    const entries = [{ name: 'never', planned: { all: 6, here: 2 } }];
    expect(pageOf(makeCampaign('inconclusive', [], { entries })).missing).toEqual(['never was not run at all: 6 runs planned']);
    const shard = makeCampaign('inconclusive', [], { entries });
    expect(pageOf({ ...shard, summary: { ...shard.summary, shard: '1/3' } }).missing).toEqual(['never was not run at all: 2 runs planned']);
  });

  it('reports whether an expected violation was found', () => {
    expect(pageOf(manyRuns(60)).controls).toEqual([
      {
        entry: 'control',
        found: 1,
        ran: 1,
        state: 'met',
        sentence: 'found in 1 of 1 run, a violation by linearizability alone in at least one run is expected (seed 6, by linearizability)',
      },
    ]);
    const entries = [{ name: 'nightly-kv', planned: { all: 1, here: 1 }, expect: {} }];
    expect(pageOf(makeCampaign('violation', [{}], { entries })).controls).toMatchObject([{ state: 'failed', found: 0 }]);
  });

  it('marks an expected violation as unmeasured if its runs did not take place', () => {
    const entries = [{ name: 'control', planned: { all: 1, here: 1 }, expect: {} }];
    const limit = { limit: 'expected-violation', entry: 'control', measured: 'found in 0 of 0 runs', allowed: 'a violation' } as const;
    const gate = [{ ...limit, state: 'unmeasured', note: '0 of its 1 runs were carried out' } as const];
    expect(pageOf(makeCampaign('inconclusive', [{}], { entries, gate })).controls).toMatchObject([{ state: 'unmeasured' }]);
    expect(pageOf(makeCampaign('inconclusive', [{}], { entries })).controls).toMatchObject([{ state: 'unmeasured' }]);
  });

  it('has the first line of an error as title and the other lines as explanation', () => {
    const explanation = 'Its log is n1.log\nLook there.';
    const broken = { outcome: 'broken' as const, headline: 'Your service did not start: no answer', explanation };
    const document = makeCampaign('broken', [broken]);
    const page = pageOf(document);
    expect(page.groups[0]).toMatchObject({ title: 'Your service did not start: no answer', example: 'Its log is n1.log\nLook there.' });
    expect(page.rows[0]).toMatchObject({ headline: 'Your service did not start: no answer', explanation });
    expect(describeCampaign(document)).toMatch(/^Your service did not start: no answer \(nightly-kv seed 1\)$/);
  });

  it('arranges a matrix by its axes', () => {
    const [grid] = pageOf(manyRuns(60)).grids;
    expect(grid).toMatchObject({ name: 'nightly', columnKey: 'nodes', columns: ['3', '5'] });
    expect(grid?.rows.map(({ name, cells }) => [name, cells.map((cell) => cell?.name)])).toEqual([
      ['workload kv', ['kv-nodes-3', 'kv-nodes-5']],
      ['workload register', ['register-nodes-3', 'register-nodes-5']],
    ]);
    expect(grid?.rows[0]?.cells[0]?.failedLimits).toBe(1);
  });

  it('sums the coverage: faults by kind, rules by runs, verdicts by checker', () => {
    const figures = manyRuns(1).summary.runs[0]?.figures;
    if (figures === undefined) return expect.fail();
    const fault = { id: 'f', kind: 'kill', target: [], state: 'idle' } as const;
    const { coverage } = pageOf(makeCampaign('pass', [{ figures }, { faults: [fault, fault] }]));
    expect(coverage.faults).toEqual([{ kind: 'kill', seeds: 2, inForce: 1, idle: 2, merged: 0, missing: 0 }]);
    expect([coverage.measuredRuns, coverage.rules.length]).toEqual([1, 3]);
    expect(coverage.checkers).toEqual([{ name: 'linearizability', valid: 2, invalid: 0, unknown: 0 }]);
    expect(coverage.ops).toEqual({ ok: 4634, fail: 450, info: 14 });
  });

  it('counts runs that exceed the limit of the list, and lists the first runs of each result', () => {
    const list = new RunList();
    const bare = makeCampaign('violation', [{}, stale(1, 'k1'), { plan: 'other' }]).summary.runs;
    const passed = bare[0] ?? expect.fail();
    const found = bare[1] ?? expect.fail();
    const other = bare[2] ?? expect.fail();
    for (let seed = 0; seed < RUNS_LISTED_MAX; seed += 1) list.add({ ...passed, seed }, ['monotonic']);
    for (let seed = 0; seed < 1000; seed += 1) list.add({ ...found, seed });
    list.add(other);
    expect(list.runs.length).toBeLessThan(RUNS_LISTED_MAX + 100);
    const campaign = makeCampaign('violation', []);
    const document = { ...campaign, summary: { ...campaign.summary, runs: list.runs }, beyond: list.beyond };
    const page = pageOf(document);
    expect([page.runCount, page.counts.pass, page.counts.violation]).toEqual([21_001, 20_001, 1000]);
    expect([page.rows.length, page.unlisted, page.rows[0]?.state]).toEqual([RUNS_LISTED_MAX, 1001, 'violation']);
    expect(page.groups.map(({ count }) => count)).toEqual([1000]);
    expect(page.entries.find(({ name }) => name === 'other')?.ran).toBe(1);
    expect(page.coverage).toMatchObject({ rules: [{ name: 'monotonic', runs: 20_000 }], measuredRuns: 20_000 });
    expect(page.lede[0]).toBe('1,000 of 21,001 runs found a violation.');
    expect(formatRuns(document, { color: false })).toMatch(
      /in 1,000 of 21,001 runs[\s\S]*and the same in 999 more runs[\s\S]*21,001: 1,000 with a violation, 20,001 pass/,
    );
  });
});
