// Typed code of a user of this release: a client that is a program, and a scenario that uses the whole view.
import { run } from 'faultline';
import { defineScenario, defineSystem, type FullScenarioView, programClient } from 'faultline/system';

const votersOf = (view: FullScenarioView, node: string): readonly string[] => view.replicas.votersOf(node) ?? [];

export const pauseVoters = defineScenario({
  name: 'pause-voters',
  description: 'The voters of each replicated service are paused in turn, until the epoch changes.',
  uses: ['pause'],
  places: (view) => view.clusters,
  *run(cluster, { view, inject, heal, until }) {
    const leader = yield* until(() => view.leaderOf(cluster));
    const epoch = view.epochOf(leader);
    const callers: string[] = view.callersOf(cluster).map(({ id }) => id);
    for (const node of votersOf(view, leader)) {
      const pause = yield* inject({ kind: 'pause', target: node });
      yield* until(() => view.epochOf(leader) !== epoch || callers.length > 0 || cluster.failoverMs === undefined);
      yield* heal(pause);
    }
  },
});

export const targets = (view: FullScenarioView): string[] => view.services.map((service) => service.target('leader'));

export const store = defineSystem({
  name: 'store',
  launch: ({ ports }) => ({ file: 'store', args: [`${ports.client}`], listens: { client: ports.client, peer: ports.peer } }),
  client: programClient({ command: ['python3', 'client.py'] }),
  scenarios: [pauseVoters],
});

export const oneScenario = () => run({ system: 'raft', scenario: 'deposed-leader' });
