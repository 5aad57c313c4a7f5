// Typed code of a user of this release: a module with settings, a client and a scenario, and calls of the API.
import { type CrashFinding, crash, run, simulate } from 'faultline';
import {
  type ClientContext,
  defineScenario,
  defineSystem,
  type FullScenarioView,
  httpClient,
  type JsonObject,
  type KeyLevel,
  majority,
  type NodeLaunch,
  ok,
  programClient,
  type System,
  type SystemDefinition,
} from 'faultline/system';

const votersOf = (view: FullScenarioView, node: string): readonly string[] => view.replicas.votersOf(node) ?? [];

export const pauseVoters = defineScenario({
  name: 'pause-voters',
  description: 'The voters of each replicated service are paused in turn, until the epoch changes.',
  uses: ['pause'],
  places: (view) => view.clusters,
  *run(cluster, { view, inject, heal, until }) {
    const leader = yield* until(() => view.leaderOf(cluster));
    const epoch = view.epochOf(leader);
    for (const node of votersOf(view, leader)) {
      const pause = yield* inject({ kind: 'pause', target: node });
      yield* until(() => view.epochOf(leader) !== epoch);
      yield* heal(pause);
    }
  },
});

export const store = defineSystem({
  name: 'store',
  config: { prefix: '/kv', tickMs: 100, readsLocally: false },
  launch: ({ config, ports }) => ({ file: 'store', args: [`${ports.client}`, config.tickMs.toFixed()] }),
  client: httpClient({
    request: ({ key }, _identity, { config }) => ({ method: 'GET', path: `${config.prefix.trim()}/${key}` }),
    result: (_operation, { body }) => ok(body),
  }),
  keyConsistency: ({ readsLocally }): KeyLevel => (readsLocally ? 'sequential' : 'linearizable'),
  whoServes: (view, settings) => (settings.readsLocally ? [] : majority(view)),
  scenarios: [pauseVoters],
});

const launch = ({ node, addresses, sidecars }: NodeLaunch) => ({ file: 'server', args: [`${addresses[node]}`, `${sidecars['monitor']?.port}`] });
const client = (context: ClientContext) => {
  const settings: JsonObject = context.config;
  context.warn?.(`${settings['mode']}`);
  return programClient({ command: ['python3', 'client.py'] })(context);
};
export const annotated: System = defineSystem({ name: 'annotated', launch, client });
export const wrapped = (inner: SystemDefinition, context: ClientContext, node: NodeLaunch) => [inner.client(context), inner.launch?.(node)];

export const shop = defineSystem({
  name: 'shop',
  services: { db: { use: 'postgres', schema: 'schema.sql' }, api: { command: 'node api.mjs', needs: ['db'] } },
  actions: { pay: { service: 'api', request: 'POST /payments/{id}' } },
  invariants: { stored: { once: 'pay', query: { service: 'db', sql: 'select id from payments' } } },
});

export const oneScenario = () => run({ system: 'raft', scenario: 'deposed-leader', edition: 2 });
export const search = () => simulate({ budget: '1m', jobs: 'auto' });

export async function findings(): Promise<readonly CrashFinding[] | undefined> {
  const { runs } = await crash({ run: 'work {dir}', check: 'check {dir}', budget: '5m' });
  return runs[0]?.crash?.findings;
}
