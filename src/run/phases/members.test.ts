import { expect, it } from 'vitest';
import { type Json, type Link, majority, type Observation, whoServesWith } from '../../core/index.ts';
import { mapServices } from '../../system/resolve.ts';
import { builtInSystems } from '../plan/systems.ts';
import { Members } from './members.ts';

/** Each status is an observation already. */
function learn(reports: readonly Observation[]) {
  const declared = mapServices(builtInSystems.get('raft') ?? expect.fail(), ({ observation, promises }) => ({
    observation: { ...observation, readStatus: (body) => body as Observation },
    promises: { ...promises, whoServes: majority },
  }));
  const members = new Members();
  const system = members.applyTo(declared);
  const statuses = new Map(reports.map((report, i) => [`n${i + 1}`, report as Json]));
  members.learn(system, statuses);
  const whoServes = whoServesWith(system, {});
  const serves = (up: string, cuts: Link[] = []) => whoServes({ nodes: [...statuses.keys()], up: up.split(' '), cuts }).length > 0;
  return { members, whoServes, serves };
}

const voters = ['n1', 'n2', 'n3'];

it.each([[voters], [['alpha', 'beta', 'gamma']]])('leaves the majority alone if three nodes report the voters %j', (named) => {
  const { members, whoServes } = learn([{ voters: named }, { voters: named }, {}]);
  expect([whoServes, members.nonVoters]).toEqual([majority, []]);
});

it('does not count members without a vote, as the leader knows them', () => {
  const { members, serves } = learn([{ voters: ['n1'] }, { leads: true, voters }, {}, {}, {}]);
  expect(members.nonVoters).toEqual(['n4', 'n5']);
  expect([serves('n1 n4 n5'), serves('n1 n2 n5')]).toEqual([false, true]);
});

it.each([
  [2, 1, 'n1 n2', 'n1 n3'],
  [3, 1, 'n1 n2 n3', 'n1 n2 n4'],
  [4, 1, 'n1 n2 n3', 'n1 n2 n5'],
  [2, 2, 'n1 n2 n3', 'n1 n3 n4'],
])('with %i voters that have data and %i without, %s must serve, but not %s', (holderCount, otherCount, enough, tooFew) => {
  const { serves } = learn(Array.from({ length: holderCount + otherCount }, (_, i) => ({ hasReplica: i < holderCount })));
  expect([serves(enough), serves(tooFew)]).toEqual([true, false]);
});

it('needs a member that may lead, with links to the others', () => {
  const { serves } = learn([{}, { canLead: false }, { canLead: false }]);
  const cuts = ['n2', 'n3'].map((to) => ({ from: 'n1', to }));
  expect([serves('n1 n3'), serves('n2 n3'), serves('n1 n2 n3', cuts)]).toEqual([true, false, false]);
});

it('counts voters outside the run as absent, but never excuses all of its nodes', () => {
  const { serves } = learn([{ voters: [...voters, 'a', 'b', 'c'] }, {}, {}]);
  expect([serves('n1 n2'), serves('n1 n2 n3')]).toEqual([false, true]);
});
