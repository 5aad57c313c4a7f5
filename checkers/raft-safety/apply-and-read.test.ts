import { describe, expect, it } from 'vitest';
import type { TraceItem } from '../../src/core/index.ts';
import { Scenario } from './test-support/scenario.ts';
import { checkTrace, clusterWithLeader, expectBroken, leaderWithOldEntry, type Trio, write } from './test-support/scenario-cluster.ts';

describe('applied entries, answers and reads', () => {
  it('reports a node that applies an uncommitted entry, or leaves one out', () => {
    const { scenario, trio } = clusterWithLeader();
    const [n1, n2, n3] = trio;
    n1.propose('a:1');
    n1.apply(2);
    expect(expectBroken(scenario.items, 'apply-after-commit')[0]?.message).toBe(
      'n1 (boot 1) applied index 2, but it had committed only up to index 1.',
    );

    const hole = clusterWithLeader();
    write('a:1', ...hole.trio);
    hole.trio[2].start();
    hole.trio[2].commitIndex = 2;
    const { hash = '' } = hole.trio[2].log[1] ?? {};
    hole.trio[2].emit({ event: 'commit', term: 1, role: 'follower', index: 2, entryTerm: 1, hash, matches: null, leader: 'n1' });
    hole.trio[2].apply(2);
    expectBroken(hole.scenario.items, 'apply-after-commit');
    expect(n2.term + n3.term).toBe(2);
  });

  it('reports a node that applies another entry than its log has, and two nodes with different states at one index', () => {
    const { scenario, trio } = clusterWithLeader();
    const [n1, n2] = trio;
    n1.propose('a:1');
    n1.sync();
    n2.follow(n1);
    n1.commit(2, n2);
    const { hash = '' } = n1.log[1] ?? {};
    n2.emit({ event: 'commit', term: 1, role: 'follower', index: 2, entryTerm: 1, hash, matches: null, leader: 'n1' });
    n2.apply(2, { hash: 'ff' });
    expectBroken(scenario.items, 'apply-after-commit', 'state-machine-safety');

    const states = clusterWithLeader();
    states.trio[1].start();
    states.trio[1].emit({
      event: 'commit',
      term: 1,
      role: 'follower',
      index: 1,
      entryTerm: 1,
      hash: states.trio[1].log[0]?.hash ?? '',
      matches: null,
      leader: 'n1',
    });
    states.trio[1].apply(1, { stateHash: 'another state' });
    expect(expectBroken(states.scenario.items, 'state-machine-safety')[0]?.message).toContain('hold different states');
  });

  it('reports an answer before the write is applied, or for a write that was replaced', () => {
    const { scenario, trio } = clusterWithLeader();
    trio[0].propose('a:1');
    trio[0].emit({ event: 'reply', term: 1, index: 2, entryTerm: 1, session: 'a', sequence: 1 });
    trio[0].emit({ event: 'reply', term: 1, index: 1, entryTerm: 0, session: 'a', sequence: 1 });
    expect(expectBroken(scenario.items, 'apply-after-commit')).toHaveLength(2);
  });

  it('reports a write that takes effect twice, but not a second answer to one write', () => {
    const { scenario, trio } = clusterWithLeader();
    const [n1, n2, n3] = trio;
    write('a:1', n1, n2, n3);
    write('a:1', n1, n2, n3);
    expect(expectBroken(scenario.items, 'exactly-once')[0]?.message).toContain(
      'Write 1 of session a took effect twice: at index 2 (n1, boot 1) and at index 3 (n1, boot 1).',
    );

    const right = clusterWithLeader();
    write('a:1', ...right.trio);
    right.trio[0].start();
    expect(checkTrace(right.scenario.items).verdict).toBe('valid');
  });

  it('reports reads without a read index, or before the read index is applied', () => {
    const { scenario, trio } = clusterWithLeader();
    trio[0].read(null);
    trio[1].read(2);
    trio[2].read(1);
    trio[2].read(null);
    const findings = expectBroken(scenario.items, 'read-unconfirmed');
    expect(findings.map(({ message }) => message)).toEqual([
      'n1 (boot 1), leader in term 1, answered a read of "k" from its own state, without asking the others whether it still led.',
      'n2 (boot 1), follower in term 1, answered a read of "k" at index 1, though the confirmed read index is 2.',
      'n3 (boot 1), follower in term 1, answered a read of "k" from its own state, without asking a leader.',
    ]);
    expect(findings.map(({ title }) => title)).toEqual([
      'n1 answered a read without asking whether it still led',
      'n2 answered a read before it had applied all that was committed',
      'n3 answered a read without asking the leader',
    ]);
  });

  it('reports a read index that does not cover a commit from before the read, but none from after it', () => {
    const { scenario, trio } = clusterWithLeader();
    const [n1, n2, n3] = trio;
    const answer = (id: string): void => {
      n2.emit({ event: 'read', term: 1, role: 'follower', key: 'k', readIndex: 1, appliedIndex: 2, id });
    };
    n2.emit({ event: 'read-begin', term: 1, id: 'early' });
    write('a:1', n1, n2, n3);
    answer('early');
    expect(checkTrace(scenario.items).verdict).toBe('valid');

    n2.emit({ event: 'read-begin', term: 1, id: 'late' });
    answer('late');
    expect(expectBroken(scenario.items, 'read-unconfirmed').map(({ message }) => message)).toEqual([
      'n2 (boot 1), follower in term 1, answered a read of "k" with the read index 1, but n1 had committed index 2 before it got the read.',
    ]);
  });

  it('reports a read that a leader confirmed by answers from before it, unless it had a lease', () => {
    const confirm = ([n1, n2]: Trio, askedAfterRead: boolean, leaseMs = 0): void => {
      const heartbeat = { type: 'append', term: 1, previousIndex: 1, previousTerm: 1, count: 0, commitIndex: 1 } as const;
      const ask = (round: number): void => n1.send(n2, { ...heartbeat, round });
      n1.emit({ event: 'lease', term: 1, leaseMs });
      ask(7);
      n1.emit({ event: 'read-begin', term: 1, id: 'n1:1:1' });
      if (askedAfterRead) ask(8);
      n2.send(n1, { type: 'append-reply', term: 1, success: true, matchIndex: 1, round: askedAfterRead ? 8 : 7 });
      n1.emit({ event: 'read', term: 1, role: 'leader', key: 'k', readIndex: 1, appliedIndex: 1, id: 'n1:1:1' });
    };
    const wrong = clusterWithLeader();
    confirm(wrong.trio, false);
    expect(expectBroken(wrong.scenario.items, 'read-unconfirmed')[0]?.title).toBe('n1 confirmed a read by answers from before it');
    // The last one is over by the common clock, but perhaps not by the leader's own.
    for (const [askedAfterRead, leaseMs] of [
      [true, 0],
      [false, 100],
      [false, 1.9],
    ] as const) {
      const right = clusterWithLeader();
      confirm(right.trio, askedAfterRead, leaseMs);
      expect(checkTrace(right.scenario.items).verdict).toBe('valid');
    }
  });

  it('reports an election during a lease, and a lease that is still used after one, but none that was over or given up', () => {
    const elect = ([, n2, n3]: Trio): void => {
      n2.campaign(2, n3);
      n3.voteFor(n2);
      n2.lead(n2, n3);
    };
    const early = clusterWithLeader();
    early.trio[0].emit({ event: 'lease', term: 1, leaseMs: 1000 });
    elect(early.trio);
    const [finding] = expectBroken(early.scenario.items, 'leader-lease');
    expect(finding?.title).toBe('n1 still answered reads alone when n2 led already');

    const late = clusterWithLeader();
    elect(late.trio);
    late.trio[0].emit({ event: 'lease', term: 1, leaseMs: 1 });
    expect(expectBroken(late.scenario.items, 'leader-lease')[0]?.message).toContain('n2 had already been elected in term 2');

    for (const leaseMs of [0, 1]) {
      const right = clusterWithLeader();
      right.trio[0].emit({ event: 'lease', term: 1, leaseMs: 1000 });
      right.trio[0].emit({ event: 'lease', term: 1, leaseMs });
      elect(right.trio);
      expect(checkTrace(right.scenario.items).verdict).toBe('valid');
    }
  });

  it('tells a new leader that has committed nothing yet from one that was replaced or never elected', () => {
    const titleOf = (items: readonly TraceItem[]) => expectBroken(items, 'read-unconfirmed')[0]?.title;
    const reply = { type: 'read-index-reply', id: 'n2:1:1' } as const;
    const fresh = leaderWithOldEntry();
    fresh.trio[0].send(fresh.trio[1], { ...reply, term: 3, readIndex: 1 });
    expect(titleOf(fresh.items)).toBe('n1 confirmed a read before it knew what was committed');

    const over = clusterWithLeader();
    over.trio[0].emit({ event: 'role', term: 1, role: 'follower', from: 'leader', why: 'quorum-lost' });
    over.trio[0].send(over.trio[1], { ...reply, term: 1, readIndex: 1 });
    expect(titleOf(over.scenario.items)).toBe('n1 confirmed a read as leader of term 1, which was over');

    const replaced = clusterWithLeader();
    const [n1, n2, n3] = replaced.trio;
    n2.campaign(2, n3);
    n3.voteFor(n2);
    n2.lead(n2, n3);
    write('a:1', n2, n1, n3);
    n1.send(n3, { ...reply, term: 1, readIndex: 2 });
    expect(titleOf(replaced.scenario.items)).toBe('n1 confirmed a read as leader of term 1, though term 2 had a leader');

    const { scenario, trio } = clusterWithLeader();
    trio[0].enterTerm(2);
    trio[0].send(trio[1], { ...reply, term: 2, readIndex: 1 });
    expect(titleOf(scenario.items)).toBe('n1 confirmed a read as leader of term 2, in which it was not elected');
  });

  it('allows reads without a read index in a cluster of one node', () => {
    const alone = new Scenario('n1');
    const [n1] = alone.nodes;
    n1?.start();
    n1?.campaign(1);
    n1?.lead(n1);
    n1?.propose('noop');
    n1?.sync();
    n1?.commit(1);
    n1?.read(null);
    expect(checkTrace(alone.items)).toMatchObject({ verdict: 'valid', findings: [] });
  });
});
