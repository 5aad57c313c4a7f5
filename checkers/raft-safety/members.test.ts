import { describe, expect, it } from 'vitest';
import type { NodeId } from '../../src/core/index.ts';
import type { Scenario, ScenarioNode } from './test-support/scenario.ts';
import { checkTrace, clusterWithLeader, expectBroken, type Trio, write } from './test-support/scenario-cluster.ts';

const all = ['n1', 'n2', 'n3'];

/** The newest entry of the node's log means these members to it. */
function follow(
  node: ScenarioNode,
  voters: readonly NodeId[],
  formerVoters: readonly NodeId[] | null = null,
  index = node.log.length,
): void {
  node.emit({ event: 'members', term: node.term, index, voters, formerVoters, learners: [] });
}

function propose(leader: ScenarioNode, voters: readonly NodeId[], formerVoters: readonly NodeId[] | null = null): void {
  leader.propose(`members ${leader.log.length}`);
  follow(leader, voters, formerVoters);
  leader.sync();
}

/** n1 removes n3: both steps are in its log, and n2 has them too. */
function withoutThird(): { scenario: Scenario; trio: Trio } {
  const { scenario, trio } = clusterWithLeader();
  const [n1, n2] = trio;
  propose(n1, ['n1', 'n2'], all);
  n2.follow(n1);
  follow(n2, ['n1', 'n2'], all);
  n1.commit(2, n2);
  propose(n1, ['n1', 'n2']);
  n2.follow(n1);
  follow(n2, ['n1', 'n2']);
  return { scenario, trio };
}

describe('changes of the members', () => {
  it('are allowed in two steps, and decide who counts', () => {
    const { scenario, trio } = withoutThird();
    const [n1, n2] = trio;
    n1.commit(3, n2);
    write('a:1', n1, n2);
    expect(checkTrace(scenario.items)).toMatchObject({ verdict: 'valid', findings: [] });
    n1.propose('a:2');
    n1.sync();
    trio[2].follow(n1);
    n1.commit(5, trio[2]);
    expect(expectBroken(scenario.items, 'commit-legality')[0]?.message).toContain('held by n1, n3: 1 of 2 voters is no majority');
  });

  it('need votes of a majority of both groups', () => {
    const { scenario, trio } = clusterWithLeader();
    const [n1, n2, n3] = trio;
    propose(n1, ['n1'], all);
    n1.campaign(2, n2);
    n1.lead(n1);
    expect(expectBroken(scenario.items, 'election-safety')[0]?.message).toBe(
      'n1 became leader of term 2 with the votes of n1: 1 of 3 former voters is no majority.',
    );
    expect(n3.term).toBe(1);
  });

  it('may not leave out the time in which both groups decide, or overlap', () => {
    const direct = clusterWithLeader();
    propose(direct.trio[0], ['n1', 'n2']);
    expect(expectBroken(direct.scenario.items, 'membership')[0]?.message).toBe(
      'n1, leader of term 1 (boot 1), replaced the voters n1, n2, n3 by the voters n1, n2 without a time in which both decide.',
    );

    const hasty = clusterWithLeader();
    propose(hasty.trio[0], ['n1', 'n2'], all);
    propose(hasty.trio[0], ['n1', 'n2']);
    expect(expectBroken(hasty.scenario.items, 'membership')[0]?.message).toContain('before it had committed the change at index 2');

    const { scenario, trio } = withoutThird();
    trio[0].commit(3, trio[1]);
    propose(trio[0], ['n1'], all);
    expect(expectBroken(scenario.items, 'membership')[0]?.message).toContain('named n1, n2, n3 as the former voters, but they were n1, n2');
  });

  it('mean the same to all nodes, at once', () => {
    const { scenario, trio } = clusterWithLeader();
    const [n1, n2] = trio;
    propose(n1, ['n1', 'n2'], all);
    n2.follow(n1);
    follow(n2, ['n2'], all);
    expect(expectBroken(scenario.items, 'membership')[0]?.message).toBe(
      'The entry at index 2 means the voters n1, n2 beside the former ones n1, n2, n3 to n1, and the voters n2 beside the former ones n1, n2, n3 to n2.',
    );

    const late = clusterWithLeader();
    propose(late.trio[0], ['n1', 'n2'], all);
    late.trio[1].follow(late.trio[0]);
    late.trio[1].campaign(2, late.trio[2]);
    late.trio[2].voteFor(late.trio[1]);
    late.trio[1].lead(late.trio[1], late.trio[2]);
    expect(expectBroken(late.scenario.items, 'membership')[0]?.message).toContain('though its log has newer members at index 2');
  });
});
