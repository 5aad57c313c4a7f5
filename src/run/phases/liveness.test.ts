import { describe, expect, it } from 'vitest';
import { raft } from '../../../nodes/raft/system.ts';
import { GRACE_FACTOR, type Json, type Plan } from '../../core/index.ts';
import { resolved } from '../../system/test-support/resolve.ts';
import { raftSmokePlan } from '../test-support/plan.ts';
import type { LivenessEvidence } from './evidence.ts';
import { livenessOf, livenessRemarks } from './liveness.ts';
import type { MajorityResult } from './majority-check.ts';
import { timeoutFactorOf } from './recovery/convergence.ts';
import type { NodeAnswers } from './recovery/final-reads.ts';

const plan: Plan = {
  ...raftSmokePlan,
  phases: { ...raftSmokePlan.phases, coreMs: 1000, convergenceMs: 2000 },
  core: { stops: [{ node: 'n3', how: 'cut-off' }], cuts: [] },
  world: 'simulated',
};
const body = (node: string, appliedIndex: number, more: object = {}): Json => ({
  node,
  role: node === 'n2' ? 'leader' : 'follower',
  term: 3,
  leader: 'n2',
  commitIndex: 82,
  appliedIndex,
  stateHash: 'abc',
  log: { entries: 82 },
  ...more,
});
const bodies = new Map([
  ['n1', body('n1', 0)],
  ['n2', body('n2', 82)],
]);
const stuck: MajorityResult = { state: 'stuck', waitedMs: 1000, waitedFor: 'agreement', bodies };
const apart: LivenessEvidence['convergence'] = { state: 'apart', waitedMs: 2034, bodies };
const converged: LivenessEvidence['convergence'] = { state: 'converged', afterMs: 12.3 };

const answersOf = (okCount: number, errors: NodeAnswers['errors']): NodeAnswers => ({ okCount, errors, unanswered: errors });

describe('the liveness result', () => {
  it('is unknown if the run ended before convergence', () => {
    expect(livenessOf({}, plan, resolved(raft))).toMatchObject({ verdict: 'unknown', findings: [] });
    expect(livenessOf({ majority: { state: 'served', afterMs: 1, againMs: 1 } }, plan, resolved(raft)).verdict).toBe('unknown');
  });

  it("is unknown if no operation of a user's system was ever answered ok", () => {
    const mine: Plan = { ...plan, system: { ...plan.system, from: './mine.mjs' } };
    const silent = answersOf(0, ['timeout', 'timeout']);
    const answers = new Map([['n1', silent]]);
    expect(livenessOf({ convergence: converged, answers, okCount: 0 }, plan, resolved(raft)).verdict).toBe('invalid');
    expect(livenessOf({ convergence: converged, answers, okCount: 1 }, mine, resolved(raft)).verdict).toBe('invalid');
    expect(livenessOf({ convergence: converged, answers, okCount: 0 }, mine, resolved(raft))).toMatchObject({
      verdict: 'unknown',
      reason: expect.stringContaining('nothing shows that the client of ./mine.mjs can talk to the system'),
    });
  });

  it("is unknown if `converged` of a user's system was false even before the load", () => {
    const mine: Plan = { ...plan, system: { ...plan.system, from: './mine.mjs' } };
    expect(livenessOf({ convergence: apart, togetherAtStart: true, okCount: 9 }, mine, resolved(raft)).verdict).toBe('invalid');
    expect(livenessOf({ convergence: apart, togetherAtStart: false, okCount: 9 }, plan, resolved(raft)).verdict).toBe('invalid');
    expect(livenessOf({ convergence: apart, togetherAtStart: false, okCount: 9 }, mine, resolved(raft))).toMatchObject({
      verdict: 'unknown',
      reason: expect.stringContaining('`converged` of ./mine.mjs may compare values that differ from node to node'),
    });
  });

  it('names the probe if a node has given no status since the start', () => {
    const mine: Plan = { ...plan, system: { ...plan.system, from: './mine.mjs' } };
    const failures = new Map([['n1', { reason: 'the connection was reset', isException: false }]]);
    const convergence = { ...apart, bodies: Object.assign(new Map([['n1', undefined]]), { failures }) };
    expect(livenessOf({ convergence, togetherAtStart: false, okCount: 9 }, mine, resolved(raft))).toMatchObject({
      verdict: 'unknown',
      reason: expect.stringContaining('n1 gave no answer when asked for its status (the connection was reset)'),
    });
  });

  it('is unknown if statuses differ without a `converged`, and invalid if one is missing', () => {
    const guessed = { ...raft, comparesAll: true };
    const bodies = (second: Json | undefined) =>
      new Map<string, Json | undefined>([
        ['n1', { version: 3, served: 7 }],
        ['n2', second],
      ]);
    const at = (second: Json | undefined) =>
      livenessOf({ convergence: { state: 'apart', waitedMs: 9, bodies: bodies(second) }, okCount: 9 }, plan, resolved(guessed));
    expect(at({ version: 3, served: 8 })).toMatchObject({ verdict: 'unknown', reason: expect.stringContaining('at the end (served): ') });
    expect(at(undefined).verdict).toBe('invalid');
  });

  it('is valid if followers refuse reads with `not-leader`, as long as another node answers', () => {
    const sends = answersOf(0, ['not-leader', 'not-leader']);
    const answered = (okCount: number) =>
      new Map([['n1', sends] as const, ['n2', answersOf(okCount, okCount > 0 ? [] : sends.errors)] as const]);
    expect(livenessOf({ convergence: converged, answers: answered(2), okCount: 9 }, plan, resolved(raft)).verdict).toBe('valid');
    expect(livenessOf({ convergence: converged, answers: answered(0), okCount: 9 }, plan, resolved(raft)).verdict).toBe('invalid');
  });

  it('does not count reads that a node refers to another one as failed', () => {
    const verdictWith = (errors: NodeAnswers['errors']) => {
      const answers = new Map([['n1', answersOf(0, errors)] as const, ['n2', answersOf(2, [])] as const]);
      return livenessOf({ convergence: converged, answers, okCount: 9 }, plan, resolved(raft)).verdict;
    };
    expect(verdictWith(['not-leader', 'timeout', 'not-leader'])).toBe('valid');
    expect(verdictWith(['not-leader', 'timeout', 'timeout'])).toBe('invalid');
  });

  it('is valid if the healed cluster converged, and the majority served or could not serve in theory', () => {
    expect(livenessOf({ convergence: converged }, plan, resolved(raft))).toEqual({
      verdict: 'valid',
      findings: [],
      data: { afterMs: 12, state: 'converged' },
    });
    for (const majority of [
      { state: 'served', afterMs: 1, againMs: 1 },
      { state: 'unavailable', why: 'so' },
    ] as const)
      expect(livenessOf({ majority, convergence: converged }, plan, resolved(raft))).toMatchObject({
        verdict: 'valid',
        data: { core: majority.state },
      });
  });

  it('is invalid for a stuck majority, with its missing nodes, the reason and the status of each node', () => {
    for (const convergence of [undefined, converged, { state: 'unavailable', why: 'so' }] as const) {
      const { verdict, findings } = livenessOf(
        { majority: stuck, ...(convergence === undefined ? {} : { convergence }) },
        plan,
        resolved(raft),
      );
      expect([verdict, findings.map(({ rule }) => rule)]).toEqual(['invalid', ['core-stuck']]);
      expect(findings[0]?.title).toBe('a healthy majority did not serve: the applied index differs (n1: 0, n2: 82)');
      expect(findings[0]?.message).toBe(
        'The majority (n1, n2; n3 cut off) did not serve within 1.0 s of virtual time (`core`): the applied index differs (n1: 0, n2: 82). ' +
          'n1 follows n2 in term 3, applied 0 of 82; n2 leads term 3, applied 82 of 82.',
      );
    }
  });

  it('names the failed probe, and how long the majority was held', () => {
    const majority = { ...stuck, waitedFor: 'write', heldMs: 900, trouble: 'the last, at n1, ended with no-leader' } as const;
    expect(livenessOf({ majority }, plan, resolved(raft)).findings[0]?.message).toContain(
      'The majority (n1, n2; n3 cut off) served at first, but 0.9 s later it did not serve again within 1.0 s of virtual time (`core`): ' +
        'no write was answered ok (the last, at n1, ended with no-leader). n1 follows',
    );
  });

  it('names the difference in a message of limited length, and has all statuses in the evidence', () => {
    const nodes = ['n1', 'n2', 'n3', 'n4', 'n5', 'n6', 'n7'];
    const messageOf = (more: (node: string) => Json | undefined) => {
      const all = new Map(nodes.map((node) => [node, more(node)]));
      const { findings } = livenessOf({ convergence: { state: 'apart', waitedMs: 2034, bodies: all } }, plan, resolved(raft));
      expect(findings[0]?.evidence?.['states']).toHaveLength(7);
      return findings[0]?.message ?? '';
    };
    const ends = (node: string) => node.slice(1);
    for (const [message, expected] of [
      [
        messageOf((node) => body(node, 82, { leader: null })),
        'within 2.0 s of virtual time (`convergence`): there is no leader. n1 follows nobody in term 3',
      ],
      [messageOf((node) => body(node, 82, node === 'n4' ? { leader: null } : {})), 'n4 knows of no leader'],
      [messageOf((node) => body(node, 82, { leader: node })), 'they name different leaders (n1: n1, n2: n2,'],
      [messageOf((node) => body(node, 82, { term: Number(ends(node)) })), 'they are in different terms (n1: 1,'],
      [messageOf((node) => body(node, 80)), 'have not applied all that is committed'],
      [messageOf((node) => body(node, 82, { stateHash: ends(node) })), 'the state differs at the same applied index'],
      [messageOf((node) => (node === 'n3' ? undefined : body(node, 82))), 'n3 does not answer'],
    ] as const) {
      expect(message).toContain(expected);
      expect(message).toMatch(/more in the evidence\.$/);
      expect(message.length).toBeLessThan(330);
    }
  });

  it('names the values that differ if the system does not describe its statuses', () => {
    const { describeStatus: _status, describeApart: _apart, ...plain } = raft;
    expect(livenessOf({ convergence: apart }, plan, resolved(plain)).findings[0]?.message).toBe(
      'With every fault ended and every node running, the nodes did not converge within 2.0 s of virtual time (`convergence`): appliedIndex is 0 on n1, 82 on n2.',
    );
    expect(livenessOf({ convergence: apart }, { ...plan, world: 'local' }, resolved(plain)).findings[0]?.message).toContain(
      'within 2 s (`convergence`): ',
    );
    const patient = { ...apart, waitedMs: 6010 };
    expect(livenessOf({ convergence: patient }, { ...plan, world: 'local' }, resolved(raft)).findings[0]?.message).toContain(
      'within 2 s (`convergence`), nor within 6 s: ',
    );
  });

  it('has both findings if neither the majority served nor the healed cluster converged', () => {
    const { findings, reason } = livenessOf({ majority: stuck, convergence: apart }, plan, resolved(raft));
    expect(findings.map(({ rule }) => rule)).toEqual(['core-stuck', 'no-convergence']);
    expect(reason).toBe(findings.map(({ message }) => message).join(' '));
  });

  it('is invalid for a node with the same data that answered none of its final reads', () => {
    const silent = answersOf(0, ['timeout', 'no-leader', 'timeout']);
    const answering = answersOf(1, ['timeout', 'timeout']);
    const answers = new Map<string, NodeAnswers>([
      ['n1', answering],
      ['n2', silent],
      ['n3', answersOf(0, [])],
    ]);
    for (const convergence of [converged, { state: 'slow', afterMs: 2500 }] as const) {
      const patient = { ...plan, phases: { ...plan.phases, finalReadsMs: 15_000 } };
      const { verdict, findings } = livenessOf({ convergence, answers }, patient, resolved(raft));
      expect([verdict, findings.length]).toEqual(['invalid', 1]);
      expect(findings[0]?.message).toContain('n2 was up');
      expect(findings[0]?.message).toContain('none of its 3 final reads was answered within 15.0 s: timeout (2), no-leader (1).');
    }
    // Nodes that did not converge are reported for that alone.
    expect(livenessOf({ convergence: apart, answers }, plan, resolved(raft)).findings.map(({ rule }) => rule)).toEqual(['no-convergence']);
  });

  it('needs two failed final reads', () => {
    const failed = (...errors: readonly 'timeout'[]): LivenessEvidence => ({
      convergence: converged,
      answers: new Map([['n1', answersOf(0, errors)]]),
    });
    expect(livenessOf(failed('timeout'), plan, resolved(raft)).verdict).toBe('valid');
    expect(livenessOf(failed('timeout', 'timeout'), plan, resolved(raft)).verdict).toBe('invalid');
  });

  it('is valid for a cluster that could not recover in theory', () => {
    expect(livenessOf({ convergence: { state: 'unavailable', why: 'so' } }, plan, resolved(raft))).toMatchObject({
      verdict: 'valid',
      reason: 'so',
    });
  });

  it('has notes on phases that were slow or impossible', () => {
    expect(livenessRemarks({ majority: stuck, convergence: converged })).toEqual([]);
    expect(
      livenessRemarks({ majority: { state: 'slow', afterMs: 20, againMs: 1500.4 }, convergence: { state: 'slow', afterMs: 2500 } }).map(
        (remark) => remark.replace(/ .*/, ''),
      ),
    ).toEqual(['slow:', 'slow:']);
    expect(livenessRemarks({ majority: { state: 'unavailable', why: 'a' }, convergence: { state: 'unavailable', why: 'b' } })).toEqual([
      'a',
      'b',
    ]);
  });
});

describe('timeout', () => {
  it('is greater than 1 only for real processes without a proven violation', () => {
    expect(timeoutFactorOf({ ...plan, world: 'local' }, false)).toBe(GRACE_FACTOR);
    expect(timeoutFactorOf({ ...plan, world: 'local' }, true)).toBe(1);
    expect(timeoutFactorOf({ ...plan, world: 'simulated' }, false)).toBe(1);
  });
});
