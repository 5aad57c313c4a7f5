import { describe, expect, it } from 'vitest';
import { parseCampaign, parseVerdict } from './index.ts';

const run = {
  seed: 3,
  plan: 'kv',
  outcome: 'violation',
  reproduce: 'npx faultline run --seed 3',
  checkers: { linearizability: { verdict: 'invalid' } },
  faults: [{ id: 'f1', kind: 'kill', target: ['n1'], state: 'in-force' }],
  ops: { ok: 9, fail: 0, info: 1 },
  figures: { okCount: 9, rules: [] },
};
const results = { linearizability: { verdict: 'invalid', findings: [{ rule: 'not-linearizable', evidence: { any: 'thing' } }] } };
const verdict = { ...run, format: 1, build: '0.1.0', durationMs: 1000, results };

function campaignWith(summary: object, entries: readonly object[] = []): object {
  const identity = { format: 2, kind: 'run', suite: 's', definition: 'd', selection: 's', startedAt: '2026-12-25T12:00:00Z' };
  return { ...identity, entries, plannedCount: 1, left: [], summary: { outcome: 'violation', runs: [run], ...summary } };
}

describe('a verdict', () => {
  it('gets the lists that it lacks, keeps every field, and gets no figure', () => {
    const stored = { ...verdict, unknown: 1 };
    expect(parseVerdict(stored, 'v.json')).toEqual({ ...stored, goals: [], scenarios: [] });
  });

  it('keeps its goals and scenarios with their advice', () => {
    const scenarios = [{ scenario: 'file-points', state: 'not-selected', detail: 'old-edition', advice: 'Set `edition: 2`', spans: [] }];
    const stored = { ...verdict, scenarios, goals: [{ id: 'reads', advice: 'Set `edition: 2`' }] };
    expect(parseVerdict(stored, 'v.json')).toEqual(stored);
  });

  it('gets the joined reasons of a vacuous run as one, like its summary in a campaign', () => {
    const checkers = { vacuity: { verdict: 'unknown', reason: 'the run proves nothing: n1 said "busy; later"' } };
    const upgraded = parseVerdict({ ...verdict, checkers }, 'v.json');
    expect(upgraded.checkers['vacuity']?.reasons).toEqual(['n1 said "busy; later"']);
    const [summary] = parseCampaign(campaignWith({ runs: [{ ...run, checkers }] }), 'c.json').summary.runs;
    expect(summary).toEqual({ ...run, checkers: upgraded.checkers, goals: [], scenarios: [] });
  });

  it.each([
    [[], 'verdict-unknown-format', 'got something else'],
    [{ ...verdict, format: 2 }, 'verdict-unknown-format', 'a newer version of Faultline'],
    [{ ...verdict, outcome: 'fine' }, 'verdict-malformed', '`outcome` is missing or invalid'],
    [{ ...verdict, faults: [null] }, 'verdict-malformed', '`faults.0` is missing or invalid'],
    [{ ...verdict, results: { mine: { verdict: 'valid' } } }, 'verdict-malformed', '`results.mine.findings` is missing or invalid'],
  ])('is refused if it is damaged or newer (%#)', (stored, code, message) => {
    const error = { code, exitCode: 254, place: { file: 'v.json' }, message: expect.stringContaining(message) };
    expect(() => parseVerdict(stored, 'v.json')).toThrow(expect.objectContaining(error));
  });
});

describe('a campaign', () => {
  it('lists what it has not tested, if it has that only as a text', () => {
    const untestedOf = (summary: object) => parseCampaign(campaignWith(summary), 'c.json').summary.untested;
    expect(untestedOf({ notTested: 'kills; pauses' })).toEqual([{ what: 'kills; pauses', briefly: 'kills; pauses', remedy: '' }]);
    const untested = [{ what: 'kills', briefly: 'kills', remedy: 'Add kill' }];
    expect(untestedOf({ notTested: 'kills', untested })).toEqual(untested);
    expect(untestedOf({})).toBeUndefined();
  });

  it('gets its baseline of format 1 as lists, without a downtime', () => {
    const limits = { baseline: { file: 'b.json', named: [], p99: 2, recovery: 2, ok: 0.8, availabilityDuringFaults: 0.9 } };
    const entry = { name: 'kv', planned: { all: 1, here: 1 }, limits, baseline: { world: 'local', runs: 2, okCount: 16 } };
    const [upgraded] = parseCampaign(campaignWith({}, [entry]), 'c.json').entries;
    const unmeasured = { latencyMs: [], cpuOfOthers: [], cpuWaiting: [] };
    expect(upgraded?.baseline).toEqual({ world: 'local', comparesMedians: true, okCount: [16], ...unmeasured });
  });
});
