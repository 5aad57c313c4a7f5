import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { Finding, JsonObject, RunVerdict } from '../../core/index.ts';
import { anyCharacter } from '../../core/test-support/characters.ts';
import { describeClientLoss, describeFinding, describeLoss, findingsInOrder, leadingFinding } from '../../findings/index.ts';
import {
  checkerReason,
  describeDuration,
  describeLimit,
  describeLoad,
  describeTarget,
  explainOutcome,
  formatCount,
  formatDuration,
  formatMs,
  formatNumber,
  readable,
  readableJson,
} from './index.ts';

const verdict: RunVerdict = {
  format: 1,
  plan: 'smoke',
  build: '1',
  startedAt: '2026-11-21T06:37:25.123Z',
  durationMs: 31_400,
  seed: 7,
  outcome: 'pass',
  checkers: {},
  ops: { ok: 5912, fail: 33, info: 41 },
  faults: [{ id: 'f1', kind: 'kill', target: ['n1'], state: 'in-force' }],
  goals: [],
  scenarios: [],
  reproduce: 'npx faultline run --seed 7',
  results: {},
};

describe('number formats', () => {
  it('group digits and choose the unit by size', () => {
    expect([0, 999, 1000, 1_234_567].map(formatCount)).toEqual(['0', '999', '1,000', '1,234,567']);
    expect([0.31, 4.25, 42.04, 310.4, 1250].map(formatMs)).toEqual(['0.31 ms', '4.25 ms', '42 ms', '310 ms', '1.25 s']);
    expect([31_400, 724_000, 7_500_000].map(formatDuration)).toEqual(['31.4 s', '12 min 4 s', '2 h 5 min']);
    expect([3, 1200, 0.5, 193.4213, -2000].map(formatNumber)).toEqual(['3', '1,200', '0.5', '193.421', '-2,000']);
  });
});

describe('readable text', () => {
  it('has escapes for control characters, direction marks and lone surrogates', () => {
    expect(readable('a\u001b[31mb\u202ec\ud800d\n')).toBe('a\\u001b[31mb\\u202ec\\ud800d\\u000a');
    expect(readable('two\nlines', { lines: true })).toBe('two\nlines');
    expect(readable('naïve 漢字 😀 </script>')).toBe('naïve 漢字 😀 </script>');
  });

  it('has no control character and no lone surrogate, whatever the input', () => {
    fc.assert(
      fc.property(fc.string({ unit: anyCharacter }), fc.integer({ min: 0, max: 0xffff }), (text, unit) => {
        const shown = readable(text + String.fromCharCode(unit));
        expect(shown).not.toMatch(/\p{Cc}|\p{Cs}/u);
        expect(readable(shown)).toBe(shown);
      }),
    );
  });

  it('has quotes around strings, so that they differ from numbers', () => {
    expect([1, '1', null, 'a"b'].map(readableJson)).toEqual(['1', '"1"', 'null', '"a\\"b"']);
  });
});

describe('the description of a run', () => {
  const load = { concurrency: 1, ratePerSecond: 40, attemptTimeoutMs: 1, operationTimeoutMs: 1 };
  const operation = { client: 0, atMs: 0, f: 'put', key: 'x', value: 1, readOnly: false };

  it('gives the duration in virtual time, with the real time in parentheses', () => {
    expect(describeDuration({ durationMs: 31_400 })).toBe('31.4 s');
    expect(describeDuration({ durationMs: 8870, wallMs: 142 })).toBe('8.9 s of virtual time (0.1 s)');
    expect(describeDuration({ durationMs: 380, wallMs: 12 })).toBe('0.4 s of virtual time (12 ms)');
    expect(explainOutcome({ ...verdict, durationMs: 8870, wallMs: 142 }).lede).toContain(
      'ended unknown, in 8.9 s of virtual time (0.1 s), while',
    );
  });

  it('gives the load as a rate or as a number of operations', () => {
    expect(describeLoad(load)).toBe('40 operations a second');
    expect(describeLoad({ ...load, ratePerSecond: 0 })).toBe('as fast as answers come');
    expect(describeLoad({ ...load, script: [operation, operation, operation] })).toBe('3 operations, one by one');
    expect(describeLoad({ ...load, script: [operation] })).toBe('1 operation, one by one');
    expect(describeLoad({ ...load, script: [] })).toBe('no operations');
  });

  it('does not claim that a run with a violation proves nothing', () => {
    const results = {
      vacuity: { verdict: 'unknown', reason: 'the run proves nothing: 1 of 1 faults met no traffic', findings: [] },
    } as const;
    expect(checkerReason({ outcome: 'violation', results }, 'vacuity')).toBe(
      'too little happened for a pass: 1 of 1 faults met no traffic',
    );
    expect(checkerReason({ outcome: 'inconclusive', results }, 'vacuity')).toBe('the run proves nothing: 1 of 1 faults met no traffic');
  });
});

describe('the effect of a violation on clients', () => {
  const found = (kind: string, more: object = {}): Finding => ({
    rule: 'not-linearizable',
    message: 'Wrong.',
    evidence: { anomaly: { kind, missed: { f: 'put', input: 5 } }, operation: { f: 'get', output: 3 }, ...more },
  });
  const loss = (...findings: Finding[]) => describeClientLoss({ ops: verdict.ops, results: { checker: { verdict: 'invalid', findings } } });
  const broken = {
    verdict: 'invalid',
    findings: [{ rule: 'recovery', message: 'Forgot.', trace: [{ node: 'n1', boot: 1, seq: 1 }] }],
  } as const;

  it('is a wrong answer, or the number of lost writes', () => {
    expect(loss(found('stale-read'))).toBe('A client read 3 after 5 had been acknowledged.');
    expect(loss(found('missed-write', { operation: { f: 'cas', output: null } }))).toMatch(/^A client got an answer that ignores/);
    expect(loss(found('stale-read'), found('lost-write'))).toBe('An acknowledged write is gone: 5.');
    expect(loss(found('lost-write'), found('lost-write'))).toBe('At least 2 acknowledged writes are gone.');
  });

  it('is said first if an old answer may look like a lost write', () => {
    expect(describeLoss(found('stale-read'))).toContain('still existed afterwards');
    expect(describeLoss(found('missed-write'))).toContain('does not show whether the write was lost');
    expect(describeLoss(found('lost-write'))).toBe('');
  });

  it('is none if only nodes broke their rules and all answers were checked', () => {
    const valid = { verdict: 'valid', findings: [] } as const;
    const { ops } = verdict;
    expect(describeClientLoss({ ops, results: { 'raft-safety': broken, linearizability: valid } })).toMatch(/^No client noticed/);
    expect(describeClientLoss({ ops, results: { 'raft-safety': broken } })).toMatch(/^Clients lost nothing, as far as the record shows/);
    expect(describeClientLoss({ ops: { ok: 0, fail: 0, info: 0 }, results: { 'raft-safety': broken } })).toMatch(
      /^Nothing is lost: no client/,
    );
  });

  it('is the service if the nodes did not serve, and unknown if they only disagree', () => {
    expect(loss({ rule: 'core-stuck', message: 'Stuck.', evidence: { waitedFor: 'write' } })).toMatch(/^No write succeeded/);
    expect(loss({ rule: 'core-stuck', message: 'Apart.' })).toMatch(/^74 of 5986 operations/);
    expect(loss({ rule: 'no-convergence', message: 'Apart.' })).toBeUndefined();
  });
});

describe('the sentence for a wrong answer', () => {
  const sentence = (anomaly: JsonObject, operation: JsonObject = {}) =>
    describeFinding({
      rule: 'not-linearizable',
      key: 'k1',
      evidence: { anomaly, operation: { f: 'get', output: 'b', outcome: 'ok', node: 'n2', ...operation } },
    });

  it('names the write and where its value was seen', () => {
    const wrote = { f: 'put', input: 'b' };
    expect(sentence({ kind: 'failed-write-seen', wrote })).toBe(
      'Aborted read: a write to k1 that was reported as failed took effect, and a client saw "b" at n2',
    );
    // Histories of other tools have no nodes, and those of old builds no write.
    expect(sentence({ kind: 'failed-write-seen', wrote }, { node: null })).toBe(
      'Aborted read: a write to k1 that was reported as failed took effect, and a client saw "b"',
    );
    expect(sentence({ kind: 'failed-write-seen' })).toBe('Aborted read: a write to k1 that was reported as failed took effect');
  });

  it('names the append that was applied twice, and a value that came back', () => {
    expect(sentence({ kind: 'applied-twice', wrote: { f: 'append', input: ' x' } })).toBe(
      'Duplicate write: the append of " x" to k1 was applied twice',
    );
    expect(sentence({ kind: 'value-returned', wrote: { f: 'cas', input: ['a', 'b'] } })).toBe(
      'Stale read or duplicate write: a read of k1 saw "b" again after a newer write',
    );
  });

  it('blames the system for a lost write without a key', () => {
    const finding = { rule: 'not-linearizable', evidence: { anomaly: { kind: 'lost-write' } } };
    expect(describeFinding(finding)).toBe('Lost write: the system lost a write that was acknowledged');
  });

  it('names the answer if no kind of anomaly is certain', () => {
    const end = 'which contradicts other answers';
    expect(sentence({ kind: 'unexplained' })).toBe(`Not linearizable: a read of k1 saw "b", ${end}`);
    expect(sentence({ kind: 'unexplained' }, { f: 'enqueue', input: 7, output: 7 })).toBe(
      `Not linearizable: an enqueue of k1 succeeded, ${end}`,
    );
    expect(sentence({ kind: 'unexplained' }, { f: 'dequeue', output: 7 })).toBe(`Not linearizable: a dequeue of k1 returned 7, ${end}`);
    expect(sentence({ kind: 'unexplained' }, { f: 'cas', input: ['a', 'b'], outcome: 'fail', seen: 'c' })).toBe(
      `Not linearizable: a cas of k1 saw "c", ${end}`,
    );
  });
});

describe('the target of a fault', () => {
  const cut = (left: string[], right: string[]) => left.flatMap((a) => right.flatMap((b) => [`${a} -> ${b}`, `${b} -> ${a}`]));

  it('is shortened to nodes, two sides or a direction', () => {
    expect(describeTarget([])).toBe('');
    expect(describeTarget(['n1', 'n3'])).toBe('n1 n3');
    expect(describeTarget(cut(['n2'], ['n1', 'n3']))).toBe('n2 | n1 n3');
    expect(describeTarget(cut(['n1', 'n4', 'n5'], ['n2', 'n3']))).toBe('n2 n3 | n1 n4 n5');
    expect(describeTarget(['n1 -> n2', 'n1 -> n3'])).toBe('n1 -> n2 n3');
    expect(describeTarget(['n1 -> n2', 'n2 -> n3', 'n3 -> n1'])).toBe('3 links');
    expect(describeTarget(['n4 -> n2', 'n4 -> n3', 'n1 -> n2'])).toBe('3 links');
    expect(describeTarget(Array.from({ length: 9 }, (_, i) => `c${i}`))).toBe('c0 c1 c2 c3 c4 c5 and 3 more');
  });
});

describe('the explanation of an outcome', () => {
  const finding = { rule: 'not-linearizable', message: 'n2 told client 7 of 41 after 44 was acknowledged', key: 'k3', findings: [] };

  it('lists what a pass has proven', () => {
    const results = {
      linearizability: { verdict: 'valid', findings: [], counts: { keys: 24 } },
      'raft-safety': { verdict: 'valid', findings: [], rules: { 'election-safety': 5, 'log-matching': 100, truncation: 0 } },
    } as const;
    const { headline, lede } = explainOutcome({ ...verdict, results });
    expect(headline).toBe('Linearizable and safe under 1 fault');
    expect(lede).toContain('24 keys');
    expect(lede).toContain('no rule: 2 rules checked, 105 times in all');
    expect(lede).toContain('5,912 operations succeeded');
    expect(lede).toContain('while 1 fault took effect');
  });

  it('does not claim a property that no checker checked', () => {
    const { headline, lede } = explainOutcome({ ...verdict, results: { statistics: { verdict: 'valid', findings: [] } } });
    expect(headline).toBe('No checker found anything wrong under 1 fault');
    expect(lede).not.toMatch(/linearizable|Raft/);
  });

  it('leads with the first finding of a violation and counts the others', () => {
    const results = { linearizability: { verdict: 'invalid', findings: [finding, finding, finding] } } as const;
    expect(explainOutcome({ ...verdict, outcome: 'violation', results })).toEqual({
      headline: 'Not linearizable (key k3)',
      lede: 'n2 told client 7 of 41 after 44 was acknowledged. 2 more findings.',
    });
  });

  it('gives the reasons of an inconclusive run and of a broken one', () => {
    const results = { linearizability: { verdict: 'unknown', reason: 'the budget was spent', findings: [] } } as const;
    expect(explainOutcome({ ...verdict, outcome: 'inconclusive', results }).lede).toBe('Linearizability: the budget was spent.');
    const broken = explainOutcome({ ...verdict, outcome: 'broken', reason: 'the disk is full\n    at write (a.js:1:1)\nFree some space' });
    expect(broken.headline).toBe('The harness itself failed: the disk is full');
    expect(broken.lede).toMatch(/^ {4}at write \(a\.js:1:1\)\nFree some space\. The run proves nothing about the system\.$/);
  });

  it('names the service, the module or the harness as the cause of a broken run', () => {
    const broken = { ...verdict, outcome: 'broken' } as const;
    const failed = {
      node: 'n1',
      what: 'exited with code 1',
      lastLines: ['starting', 'invalid port', 'usage: shop PORT'],
      expected: 'To be ready, n1 must answer.',
    };
    const why = "Error: Cannot find module 'x'";
    expect(explainOutcome({ ...broken, code: 'node-not-ready', reason: 'long', failedNodes: [{ ...failed, why }] })).toEqual({
      headline: `Your service did not start: n1 exited with code 1: ${why}`,
      lede: 'To be ready, n1 must answer. Nothing was tested.',
    });
    const headlineOf = (code: string, more = {}) => explainOutcome({ ...broken, code, reason: './shop.mjs: it threw', ...more }).headline;
    expect(headlineOf('node-not-ready', { failedNodes: [failed] })).toBe(
      'Your service did not start: n1 exited with code 1; its log ends with "invalid port"',
    );
    expect(headlineOf('system-module-failed')).toBe("Your system's module made a mistake: ./shop.mjs: it threw");
    expect(headlineOf('processes-left')).toBe('The harness itself failed: ./shop.mjs: it threw');
  });

  it('does not refer to text around it', () => {
    const { headline } = explainOutcome({ ...verdict, outcome: 'inconclusive', reason: 'interrupted by SIGINT' });
    expect(headline).toBe('Not decided: interrupted by SIGINT');
    for (const outcome of ['violation', 'broken', 'inconclusive'] as const)
      expect(
        explainOutcome({ ...verdict, outcome, results: { linearizability: { verdict: 'invalid', findings: [finding, finding] } } }).lede,
      ).not.toMatch(/below/);
  });

  it('gives the measured and the allowed value of a limit', () => {
    const result = { state: 'failed', measured: 'found in 0 of 2 runs', allowed: 'a violation in at least one run' } as const;
    expect(describeLimit({ ...result, limit: 'expected-violation', entry: 'x' })).toBe(
      'expected violation of x: found in 0 of 2 runs, a violation in at least one run is expected',
    );
    expect(describeLimit({ limit: 'p99', state: 'failed', measured: '8 ms', allowed: 'at most 5 ms', note: 'seed 3' })).toBe(
      'p99 latency: 8 ms measured, at most 5 ms allowed (seed 3)',
    );
  });

  it('sorts findings by proof, then by severity, and keeps the order of equal ones', () => {
    const kind = (name: string, key: string) => ({ ...finding, key, evidence: { anomaly: { kind: name } } });
    const linearizability = [kind('missed-write', 'k1'), kind('stale-read', 'k2'), kind('stale-read', 'k3'), kind('stale-read', 'k4')];
    const found = findingsInOrder({
      liveness: { verdict: 'unknown', findings: [kind('lost-write', 'k0')] },
      'raft-safety': { verdict: 'invalid', findings: [{ rule: 'election-safety', message: 'Two led.' }] },
      linearizability: { verdict: 'invalid', findings: linearizability },
    });
    expect(found.map(({ finding: { key, rule } }) => key ?? rule)).toEqual(['k2', 'k3', 'k4', 'k1', 'election-safety', 'k0']);
    expect(leadingFinding({ liveness: { verdict: 'unknown', findings: [finding] } })).toBeUndefined();
  });

  it('sorts a crash before the missing service that it caused', () => {
    const found = (rule: string) => ({ verdict: 'invalid', findings: [{ rule, message: 'x' }] }) as const;
    expect(leadingFinding({ liveness: found('no-service'), crashes: found('node-died') })?.finding.rule).toBe('node-died');
    expect(leadingFinding({ liveness: found('no-service'), vacuity: found('nothing') })?.finding.rule).toBe('nothing');
  });

  it('describes an unknown rule by its name', () => {
    expect(describeFinding({ rule: 'lost-update' })).toBe('Lost update');
    expect(describeFinding({ rule: 'lost-update', key: 'x'.repeat(500) }).length).toBeLessThan(100);
  });
});
