import { describe, expect, it } from 'vitest';
import type { CheckContext, Finding } from '../../src/core/index.ts';
import { raftSafety } from './index.ts';
import { entry } from './test-support/scenario.ts';
import { checkTrace, clusterWithLeader, expectBroken, type Trio, write } from './test-support/scenario-cluster.ts';

/** n2 wins term 2 with the vote of n3. */
function n2Takes([, n2, n3]: Trio): void {
  n2.campaign(2, n3);
  n3.voteFor(n2);
  n2.lead(n2, n3);
}

describe('raft-safety on a correct trace', () => {
  it('finds nothing and counts every rule that had something to check', () => {
    const { scenario, trio } = clusterWithLeader();
    const [n1, n2, n3] = trio;
    write('a:1', n1, n2, n3);
    n2.read(2);
    n1.emit({ event: 'lease', term: 1, leaseMs: 0 });
    n1.propose('lost');
    n2Takes(trio);
    write('noop', n2, n3);
    n2.emit({ event: 'members', term: 2, index: 0, voters: ['n1', 'n2', 'n3'], formerVoters: null, learners: [] });
    n1.follow(n2);
    n1.commitFrom(n2);
    n3.start();
    n3.follow(n2);
    n3.commitFrom(n2);
    const { verdict, findings, counts } = checkTrace(scenario.items);
    expect(findings).toEqual([]);
    expect(verdict).toBe('valid');
    expect(Object.entries(counts ?? {}).filter(([, count]) => count === 0)).toEqual([]);
  });

  it('returns unknown without a trace, and for an empty trace', () => {
    expect(checkTrace([]).verdict).toBe('unknown');
    const session = raftSafety.open({
      plan: { limits: { checkerMemoryBytes: 1e9 } } as CheckContext['plan'],
      model: 'kv',
      traced: false,
      found: () => {},
    });
    expect(session.finish()).toMatchObject({ verdict: 'unknown', reason: 'the system writes no trace' });
  });

  it('reports a finding immediately, and again in the result', () => {
    const { scenario, trio } = clusterWithLeader();
    trio[1].read(null);
    const reported: Finding[] = [];
    const { findings } = checkTrace(scenario.items, (finding) => reported.push(finding));
    expect(reported).toEqual(findings);
    expect(reported[0]?.message).toContain('n2 (boot 1), follower in term 1, answered a read of "k"');
  });

  it('returns unknown when its memory budget is spent', () => {
    const { scenario } = clusterWithLeader();
    expect(checkTrace(scenario.items, () => {}, 512)).toMatchObject({
      verdict: 'unknown',
      reason: expect.stringContaining('memory budget'),
    });
  });
});

describe('elections', () => {
  it('reports two leaders of one term, with the votes of each', () => {
    const { scenario, trio } = clusterWithLeader();
    const [n1, n2, n3] = trio;
    n1.campaign(2, n2, n3);
    n3.voteFor(n1);
    n1.lead(n1, n3);
    n2Takes(trio);
    const findings = expectBroken(scenario.items, 'election-safety');
    expect(findings.map(({ message }) => message)).toEqual([
      'n3 voted for n1 (boot 1) and for n2 (boot 1) in term 2. A node has one vote in a term, even if it crashes.',
      'Term 2 has two leaders: n1 (boot 1, votes of n1, n3) and n2 (boot 1, votes of n2, n3). n3 voted for both: a node has one vote in a term, even if it crashes.',
    ]);
    expect(findings.map(({ evidence }) => evidence)).toEqual([
      { term: 2, voter: 'n3', candidates: ['n1', 'n2'] },
      { term: 2, leaders: ['n1', 'n2'] },
    ]);
  });

  it('reports a leader without a majority', () => {
    const { scenario, trio } = clusterWithLeader();
    trio[1].campaign(2, trio[2]);
    trio[1].lead(trio[1]);
    expectBroken(scenario.items, 'election-safety');
  });

  it('reports a vote that was never sent', () => {
    const { scenario, trio } = clusterWithLeader();
    trio[1].campaign(2, trio[2]);
    trio[1].lead(trio[1], trio[2]);
    expect(checkTrace(scenario.items)).toMatchObject({ verdict: 'unknown', reason: expect.stringContaining('ends without it') });
    trio[2].follow(trio[1]);
    const [finding] = expectBroken(scenario.items, 'election-safety');
    expect(finding?.title).toBe('n2 became leader of term 2 with a vote that n3 had not given');
    expect(finding?.message).toContain('n3 voted for nobody in that term');
  });

  it('reports a node that becomes leader of one term twice', () => {
    const { scenario, trio } = clusterWithLeader();
    const [n1, n2] = trio;
    n1.start();
    n1.lead(n1, n2);
    expectBroken(scenario.items, 'election-safety');
  });

  it('reports a vote that is not durable, and a second vote after the crash', () => {
    const { scenario, trio } = clusterWithLeader();
    const [n1, n2, n3] = trio;
    n2.campaign(2, n3);
    n3.enterTerm(2, 'n2');
    n3.grant(n2);
    n2.lead(n2, n3);
    n3.start();
    n1.campaign(2, n3);
    n3.voteFor(n1);
    const findings = expectBroken(scenario.items, 'vote-durability', 'recovery', 'election-safety');
    expect(findings[0]?.message).toBe(
      'n3 (boot 1) told n2 that it votes for it in term 2, but nothing of term 2 was durable on its disk (only term 1). After a crash it may vote again.',
    );
  });

  it('reports a candidate that asks for votes before its own vote is durable', () => {
    const { scenario, trio } = clusterWithLeader();
    trio[1].enterTerm(2, 'n2');
    trio[1].become('candidate');
    trio[1].askVote(trio[2]);
    expectBroken(scenario.items, 'vote-durability');
  });

  it('reports a later leader that lacks a committed entry', () => {
    const { scenario, trio } = clusterWithLeader();
    const [n1, n2, n3] = trio;
    n1.propose('a:1');
    n1.sync();
    n2.follow(n1);
    n1.commit(2, n2);
    n3.campaign(2, n2);
    n2.voteFor(n3);
    n3.lead(n3, n2);
    const [finding] = expectBroken(scenario.items, 'leader-completeness');
    expect(finding?.title).toBe('n3 led term 2 without an entry that n1 had committed');
    expect(finding?.message).toContain('n1 committed index 2 (an entry of term 1) in term 1, but the log of n3');
  });
});

describe('logs', () => {
  it('reports a leader that removes entries, or appends entries of another term', () => {
    const { scenario, trio } = clusterWithLeader();
    const [n1] = trio;
    n1.propose('a:1');
    n1.truncate(2);
    n1.append(entry(n1.log.at(-1), 0, 'old'));
    expectBroken(scenario.items, 'leader-append-only', 'truncation', 'log-matching');
  });

  it('reports different entries of the same index and term', () => {
    const { scenario, trio } = clusterWithLeader();
    const [n1, n2] = trio;
    n1.propose('a:1');
    n2.append(entry(n2.log.at(-1), 1, 'b:1'));
    const [finding] = expectBroken(scenario.items, 'log-matching');
    expect(finding?.title).toBe('n1 and n2 had two different entries of term 1 at index 2');
    expect(finding?.message).toContain('Two entries of index 2 and term 1 differ: n2 (boot 1) has');
    expect(finding?.evidence).toMatchObject({ index: 2, logs: { n2: { lastIndex: 2 }, 'n1 then': { lastIndex: 2 } } });
  });

  it('reports a hole in a log', () => {
    const { scenario, trio } = clusterWithLeader();
    trio[1].emit({ event: 'append', term: 1, role: 'follower', firstIndex: 3, terms: [1], hashes: ['00000000000000aa'] });
    expectBroken(scenario.items, 'log-matching');
  });

  it('reports a follower that removes committed entries, or entries that it acknowledged in the same term', () => {
    const { scenario, trio } = clusterWithLeader();
    const [n1, n2, n3] = trio;
    n2.truncate(1);
    n1.propose('a:1');
    n3.follow(n1);
    n3.truncate(2);
    const findings = expectBroken(scenario.items, 'truncation');
    expect(findings.map(({ title }) => title)).toEqual([
      'n2 removed entries that it had committed',
      'n3 removed entries that it had acknowledged',
    ]);
    expect(findings.map(({ message }) => message)).toEqual([
      'n2 (boot 1) removed the entries from index 1 on in term 1, though it had committed index 1.',
      'n3 (boot 1) removed the entries from index 2 on in term 1, though it had acknowledged index 2 to the leader of that term: no acknowledged entry can conflict.',
    ]);
  });

  it.each(['before', 'after'])('reports a follower that removes an entry which its leader has too, seen %s the election', (order) => {
    const { scenario, trio } = clusterWithLeader();
    const [n1, n2, n3] = trio;
    n1.propose('a:1');
    for (const node of [n2, n3]) node.append(...n1.log.slice(1));
    const remove = (): void => {
      n3.enterTerm(2, 'n2');
      n3.truncate(2);
    };
    if (order === 'before') remove();
    n2.enterTerm(2, 'n2');
    n2.become('candidate');
    n2.persistVote();
    n2.lead(n2, n3);
    if (order === 'after') remove();
    const truncations = checkTrace(scenario.items).findings.filter(({ rule }) => rule === 'truncation');
    expect(truncations.map(({ message }) => message)).toEqual([
      'n3 (boot 1) removed the entries from index 2 on in term 2, though the leader of that term has the same entry.',
    ]);
  });

  it('reports an acknowledgement of entries that are not durable, and a restart without them', () => {
    const { scenario, trio } = clusterWithLeader();
    const [n1, n2] = trio;
    n1.propose('a:1');
    n2.append(...n1.log.slice(1));
    n2.acknowledge(n1);
    n2.start();
    const findings = expectBroken(scenario.items, 'append-durability', 'recovery');
    expect(findings.map(({ message }) => message)).toEqual([
      'n2 (boot 1) acknowledged index 2 to n1 in term 1, but only the entries up to index 1 were durable on its disk.',
      'n2 (boot 2) had acknowledged index 2 (an entry of term 1) to n1 in term 1 and came back without it: its log ends at index 1 (term 1).',
    ]);
  });

  it('reports an acknowledgement of entries that a restart found only in the page cache, before the next fsync', () => {
    const { scenario, trio } = clusterWithLeader();
    const [n1, n2] = trio;
    n1.propose('a:1');
    n2.append(...n1.log.slice(1));
    n2.start({ ...n2.disk, log: n2.log });
    n2.persist();
    n2.acknowledge(n1);
    expect(checkTrace(scenario.items).verdict).toBe('valid');
    n2.append(entry(n2.log.at(-1), 1, 'a:2'));
    n2.start({ ...n2.disk, log: n2.log });
    n2.acknowledge(n1);
    expectBroken(scenario.items, 'append-durability');
  });

  it('reports a restart without a durable entry, in a lower term, or with another vote', () => {
    const { scenario, trio } = clusterWithLeader();
    const [, n2, n3] = trio;
    n2.start({ log: [], term: 1, votedFor: 'n1' });
    n3.start({ ...n3.disk, term: 0 });
    const lost = expectBroken(scenario.items, 'recovery');
    expect(lost.map(({ title }) => title)).toEqual(['n2 lost entries that it had acknowledged', 'n3 forgot its term']);
    expect(lost.map(({ message }) => message)).toEqual([
      expect.stringContaining('n2 (boot 2) had acknowledged index 1'),
      'n3 (boot 2) came back in term 0, though term 1 was durable.',
    ]);
    const other = clusterWithLeader();
    other.trio[1].start({ ...other.trio[1].disk, votedFor: 'n3' });
    expect(expectBroken(other.scenario.items, 'recovery')[0]?.message).toContain(
      'with a vote for n3, though it had voted for n1 in that term',
    );
  });

  it('allows a restart to find entries, or a truncation, that were not durable yet', () => {
    const { scenario, trio } = clusterWithLeader();
    const [n1, n2, n3] = trio;
    n1.propose('a:1');
    n1.sync();
    n2Takes(trio);
    n2.propose('noop');
    n2.sync();
    n1.enterTerm(2);
    n1.persistVote();
    n1.become('follower');
    n1.truncate(2);
    n1.append(...n2.log.slice(1));
    const { log } = n1;
    n1.start();
    n1.start({ ...n1.disk, log });
    n1.follow(n2);
    n3.follow(n2);
    expect(checkTrace(scenario.items)).toMatchObject({ verdict: 'valid', findings: [] });
  });
});
