import { isJsonObject, type Json, type NodeId, type System, settingsReader, type Workload } from '../../src/core/index.ts';
import { defineSystem, error, httpClient, ok } from '../../src/system/index.ts';
import { type DetectorConfig, detectors, noticesWithinMs } from './detector.ts';
import { WatchingNode } from './node.ts';
import { failureDetectorRules, plantedBugs } from './rules.ts';

const whoIsDead: Workload = {
  name: 'who-is-dead',
  description: 'Clients ask each node which others are alive.',
  about: {
    property: 'None between the answers: each node has an opinion of its own. `failure-detection` judges the nodes by their traces.',
    broken: 'A wrong suspicion that stays, or a crash that a node never notices.',
    cannotSee: 'Suspicions that begin and end between two questions. They are in the traces.',
    from: 'Chandra and Toueg, "Unreliable failure detectors for reliable distributed systems" (1996).',
  },
  checkers: ['failure-detection', 'statistics', 'performance'],
  // It changes nothing. But a run with reads only counts as one that proves nothing, and here answers are all there is.
  operations: { look: { weight: 100, answers: true, keyless: true } },
};

const defaultConfig: DetectorConfig = { detector: 'phi-accrual', intervalMs: 100, timeoutMs: 2000, threshold: 8 };

const readConfig = settingsReader(defaultConfig, ({ detector, intervalMs, timeoutMs, threshold }) => {
  if (!detectors.includes(detector)) return `detector must be ${detectors.join(', ')}, not ${String(detector)}`;
  if (intervalMs >= 3 && timeoutMs > intervalMs && timeoutMs <= 600_000 && threshold > 0) return undefined;
  const expected = 'expected an intervalMs of 3 or more, a greater timeoutMs of at most 600000, and a threshold above 0';
  return `${expected}, got ${intervalMs}, ${timeoutMs} and ${threshold}`;
});

/** Everything, as they may be wrong for a while. But they have no data, so faults of disks would prove nothing. */
const tolerated: readonly string[] = [
  ...['partition', 'delay', 'drop', 'duplicate', 'reorder', 'corrupt', 'hold', 'reset', 'throttle'],
  ...['kill', 'pause', 'power-cut', 'restart', 'clock'],
];

/** Failure detectors as a system under test. */
export const failureDetector: System = defineSystem(
  {
    name: 'failure-detector',
    description: 'Nodes that watch each other, by a fixed timeout, phi-accrual or SWIM, and say which of them have probably crashed.',
    protocol: { create: (env, { config, variant }) => new WatchingNode(env, readConfig(config), failureDetectorRules(variant)) },
    messageTypes: ['heartbeat', 'ping', 'ack'],
    config: defaultConfig,
    client: httpClient({
      request: () => ({ method: 'GET', path: '/nodes' }),
      result: (_, { status, body }) => (status === 200 ? ok(body) : error('bad-request')),
    }),
    workloads: [whoIsDead],
    variants: plantedBugs.map(({ replaces: _, ...variant }) => variant),
    timing: (settings) => {
      const config = readConfig(settings);
      const withinMs = noticesWithinMs(config, NODES_USUAL);
      return { roundMs: config.intervalMs, failoverMs: [withinMs, 2 * withinMs] };
    },
    drawSettings(draw, kept) {
      const { intervalMs } = readConfig({ intervalMs: draw('interval', [20, 50, 100]), ...kept });
      return { detector: draw('detector', detectors), intervalMs, timeoutMs: intervalMs * draw('timeout-factor', [5, 10, 20]) };
    },
    tolerates: (kind) => tolerated.includes(kind),
    // However few they are. But a node whose messages do not arrive is rightly suspected.
    whoServes: ({ up, cuts }) => (up.length > 0 && cuts.length === 0 ? [[...up]] : []),
    converged: (bodies) => bodies.size > 0 && describeApart(bodies) === undefined,
    describeStatus: (body) => {
      const suspects = suspectsIn(body);
      return `${isJsonObject(body) ? body['node'] : 'a node'} suspects ${suspects.length === 0 ? 'nobody' : suspects.join(', ')}`;
    },
    describeApart,
  },
  import.meta.url,
);

const NODES_USUAL = 5;

function describeApart(bodies: ReadonlyMap<NodeId, Json>): string | undefined {
  for (const [node, body] of bodies) {
    const alive = suspectsIn(body).find((suspect) => bodies.has(suspect));
    if (alive !== undefined) return `${node} suspects ${alive}, which is alive`;
  }
  return undefined;
}

function suspectsIn(body: Json): string[] {
  const suspects = isJsonObject(body) ? body['suspects'] : undefined;
  return Array.isArray(suspects) ? suspects.map(String) : [];
}
