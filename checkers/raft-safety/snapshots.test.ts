import { describe, expect, it } from 'vitest';
import type { TraceItem } from '../../src/core/index.ts';
import type { Scenario, ScenarioNode } from './test-support/scenario.ts';
import { checkTrace, clusterWithLeader, expectBroken, type Trio, write } from './test-support/scenario-cluster.ts';

/** n1 and n2 committed four entries and n1 made a snapshot of them; n3 has only the first. */
function clusterWithSnapshot(): { scenario: Scenario; trio: Trio } {
  const { scenario, trio } = clusterWithLeader();
  const [n1, n2] = trio;
  for (const command of ['a:1', 'a:2', 'a:3']) write(command, n1, n2);
  n1.compact();
  return { scenario, trio };
}

/** The follower installs the leader's snapshot, makes it durable and acknowledges it. */
function installFrom(leader: ScenarioNode, follower: ScenarioNode): void {
  follower.install(leader, leader.log.slice(0, leader.snapshotIndex));
  follower.persistSnapshot();
  acknowledgeSnapshot(leader, follower);
}

function acknowledgeSnapshot(leader: ScenarioNode, follower: ScenarioNode): void {
  follower.send(leader, { type: 'snapshot-reply', term: follower.term, success: true, matchIndex: follower.snapshotIndex });
}

/** The events in the order of a recorded run: node by node, in both directions. */
function nodeByNode({ items, nodes }: Scenario): TraceItem[][] {
  const traces = nodes.map(({ name }) => items.filter((item) => item.kind === 'event' && item.event.node === name));
  return [traces.flat(), traces.toReversed().flat()];
}

describe('snapshots', () => {
  it('are allowed, and continue a log', () => {
    const { scenario, trio } = clusterWithSnapshot();
    const [n1, n2, n3] = trio;
    installFrom(n1, n3);
    write('b:1', n1, n3);
    n3.start();
    n3.follow(n1);
    n3.commitFrom(n1);
    n2.follow(n1);
    n2.commitFrom(n1);
    n2.compact();
    n2.start();
    n1.start();
    n2.campaign(2, n3);
    n3.voteFor(n2);
    n2.lead(n2, n3);
    write('b:2', n2, n1, n3);
    for (const items of [scenario.items, ...nodeByNode(scenario)])
      expect(checkTrace(items)).toMatchObject({ verdict: 'valid', findings: [] });
  });

  it('must have the state of the nodes that applied the same index', () => {
    const stateHash = 'state without sessions';
    const own = clusterWithSnapshot();
    own.trio[1].compact(4, { stateHash });
    expect(expectBroken(own.scenario.items, 'state-machine-safety')[0]?.message).toContain(
      'n1 (boot 1) and a snapshot of n2 (boot 1) contain the same entries up to index 4 and hold different states',
    );

    const installed = clusterWithSnapshot();
    installed.trio[2].install(installed.trio[0], installed.trio[0].log, { stateHash });
    for (const items of nodeByNode(installed.scenario)) expectBroken(items, 'state-machine-safety');

    const found = clusterWithSnapshot();
    const [n1] = found.trio;
    const { hash = '', term = 0 } = n1.log[3] ?? {};
    n1.beginBoot();
    n1.recover(n1.disk, { snapshot: { index: 4, term, hash, stateHash } });
    expectBroken(found.scenario.items, 'state-machine-safety');
  });

  it('never go back', () => {
    const { scenario, trio } = clusterWithSnapshot();
    const [n1, n2] = trio;
    n2.install(n1, n1.log.slice(0, 2));
    n1.dropUpTo(3);
    expect(expectBroken(scenario.items, 'monotonic').map(({ message }) => message)).toEqual([
      'n2 (boot 1) had committed index 4, and replaced its state by a snapshot up to index 2.',
      'n1 (boot 1) had a snapshot up to index 4, and made an older one, up to index 3.',
    ]);
  });

  it('contain only what the node has applied', () => {
    const { scenario, trio } = clusterWithSnapshot();
    const [n1] = trio;
    n1.propose('b:1');
    n1.compact(5);
    expect(expectBroken(scenario.items, 'apply-after-commit')[0]?.message).toBe(
      'n1 (boot 1) made a snapshot up to index 5, but it had applied only up to index 4.',
    );
  });

  it('are installed only if a leader committed their last entry', () => {
    const { scenario, trio } = clusterWithSnapshot();
    const [n1, , n3] = trio;
    n1.propose('b:1');
    n3.install(n1, n1.log);
    expect(checkTrace(scenario.items)).toMatchObject({ verdict: 'unknown', reason: expect.stringContaining('ends without that commit') });
    n1.enterTerm(2);
    for (const items of [scenario.items, ...nodeByNode(scenario)])
      expect(expectBroken(items, 'apply-after-commit')[0]?.message).toContain(
        'n3 (boot 1) installed a snapshot up to index 5, but no leader committed that index',
      );
  });

  it('are durable before they are acknowledged', () => {
    const { scenario, trio } = clusterWithSnapshot();
    const [n1, , n3] = trio;
    n3.install(n1, n1.log);
    acknowledgeSnapshot(n1, n3);
    expectBroken(scenario.items, 'append-durability');
    n3.start();
    expectBroken(scenario.items, 'append-durability', 'recovery');
  });

  it('do not remove later entries that agree with them', () => {
    const { scenario, trio } = clusterWithSnapshot();
    const [n1, n2, n3] = trio;
    write('b:1', n1, n2);
    n3.follow(n1);
    n3.install(n1, n1.log.slice(0, 4));
    n3.log.splice(4);
    n3.persistSnapshot();
    n3.start();
    expect(expectBroken(scenario.items, 'recovery')[0]?.message).toContain('n3 (boot 2) had acknowledged index 5');
  });

  it.each([false, true])('replace a conflicting log, also after a restart; durable before the event: %s', (isDurableFirst) => {
    const { scenario, trio } = clusterWithLeader();
    const [n1, n2, n3] = trio;
    for (const command of ['lost:1', 'lost:2', 'lost:3']) n1.propose(command);
    n1.sync();
    n2.campaign(2, n3);
    n3.voteFor(n2);
    n2.lead(n2, n3);
    write('b:1', n2, n3);
    n2.compact();
    n1.enterTerm(2);
    n1.become('follower');
    if (isDurableFirst) n1.persist(...n2.rewritten(2).filter(({ kind }) => kind !== 'vote'));
    n1.install(n2, n2.log);
    n1.persistSnapshot();
    n1.start();
    write('b:2', n2, n1, n3);
    for (const items of [scenario.items, ...nodeByNode(scenario)])
      expect(checkTrace(items)).toMatchObject({ verdict: 'valid', findings: [] });
  });
});

describe('a restart from a snapshot', () => {
  it('must not have a gap between the snapshot and the log', () => {
    const { scenario, trio } = clusterWithSnapshot();
    const [n1, n2] = trio;
    write('b:1', n1, n2);
    write('b:2', n1, n2);
    n1.beginBoot();
    n1.recover(n1.disk, { terms: [1], hashes: n1.log.slice(-1).map(({ hash }) => hash) });
    expect(expectBroken(scenario.items, 'recovery')[0]?.message).toBe(
      'n1 (boot 2) came back with a snapshot up to index 4 and a log that ends at index 6 but has only 1 entries: there is a gap between them.',
    );
  });

  it('must find the newest durable snapshot, and what followed it', () => {
    const { scenario, trio } = clusterWithSnapshot();
    const [n1, n2] = trio;
    n1.start({ ...n1.disk, snapshotIndex: 2 });
    expect(expectBroken(scenario.items, 'recovery')[0]?.message).toBe(
      'n1 (boot 2) had a snapshot up to index 4 durable and came back with an older one, up to index 2.',
    );

    const shorter = clusterWithSnapshot();
    write('b:1', shorter.trio[0], shorter.trio[1]);
    shorter.trio[0].start({ ...shorter.trio[0].disk, log: shorter.trio[0].log.slice(0, 4) });
    expect(expectBroken(shorter.scenario.items, 'recovery')[0]?.message).toContain('had index 5 (an entry of term 1) durable');
    expect(n2.snapshotIndex).toBe(0);
  });

  it('continues to apply after the snapshot', () => {
    const { scenario, trio } = clusterWithSnapshot();
    const [n1, n2] = trio;
    for (const command of ['b:1', 'b:2']) write(command, n1, n2);
    n1.start();
    n1.commitIndex = 6;
    const { hash = '' } = n1.log[5] ?? {};
    n1.emit({ event: 'commit', term: 1, role: 'follower', index: 6, entryTerm: 1, hash, matches: null, leader: 'n2' });
    n1.apply(6);
    expect(expectBroken(scenario.items, 'apply-after-commit')[0]?.message).toContain('the last index that it had applied was 4');
  });
});

describe('events of snapshots', () => {
  it.each(['compact', 'install', 'boot'])('make the verdict unknown if %s lacks a field', (name) => {
    const { scenario, trio } = clusterWithSnapshot();
    trio[2].install(trio[0], trio[0].log);
    trio[0].start();
    const damaged = scenario.items.map((item): TraceItem => {
      if (item.kind === 'gap' || item.event.event !== name) return item;
      return { kind: 'event', event: { ...item.event, ...(name === 'boot' ? { snapshot: { index: 4 } } : { stateHash: null }) } };
    });
    expect(checkTrace(damaged)).toMatchObject({ verdict: 'unknown', findings: [], reason: expect.stringContaining('lacks a field') });
  });
});

describe('memory', () => {
  const WRITES = 300;
  const MEMORY_BYTES = 256 * 150;

  function longRun(compactsEvery: number): Scenario {
    const { scenario, trio } = clusterWithLeader();
    for (let i = 1; i <= WRITES; i += 1) {
      write(`a:${i}`, ...trio);
      if (i % compactsEvery === 0) for (const node of trio) node.compact();
    }
    return scenario;
  }

  it('is freed when every node has a snapshot', () => {
    expect(checkTrace(longRun(20).items, () => {}, MEMORY_BYTES)).toMatchObject({ verdict: 'valid', findings: [] });
    expect(checkTrace(longRun(WRITES).items, () => {}, MEMORY_BYTES).reason).toContain('memory budget');
  });

  it('still knows which writes took effect', () => {
    const { trio, scenario } = clusterWithLeader();
    for (const command of ['a:1', 'a:2', 'a:4', 'a:5']) write(command, ...trio);
    for (const node of trio) node.compact();
    write('a:3', ...trio);
    for (const node of trio) node.compact();
    expect(checkTrace(scenario.items).verdict).toBe('valid');
    write('a:2', ...trio);
    expect(expectBroken(scenario.items, 'exactly-once')[0]?.message).toContain('Write 2 of session a took effect twice: before index 6');
  });
});
