import { fileURLToPath } from 'node:url';
import { type DirectedPlan, type FaultStep, isJsonObject, type Ms, type System } from '../../../src/core/index.ts';
import { defineSystem, error, httpClient, majority, ok, sameStatus } from '../../../src/system/index.ts';

interface PySyncObjConfig {
  /** The interpreter that has the package `pysyncobj`. */
  readonly python: string;
  /** Whether nodes answer reads from their own copies, which may be stale. */
  readonly localReads: boolean;
  /** `logCompactionMinEntries`: a node with more entries replaces them by a dump of its data. 0: it never does. */
  readonly compactionEntries: number;
  /** `logCompactionBatchSize` and `appendEntriesBatchSizeBytes`: how much of a dump or of its log a leader sends at once. 0 keeps the defaults. */
  readonly batchBytes: number;
}

const defaultConfig: PySyncObjConfig = { python: 'python3', localReads: false, compactionEntries: 0, batchBytes: 0 };

const plans: Readonly<Record<string, DirectedPlan>> = {
  'power-cuts': {
    description: 'All nodes lose power at one instant, twice. The library never syncs its journal (PySyncObj#84).',
    nodeCount: 3,
    phases: { safetyMs: 12_000 },
    limits: { minOkDuringFaults: 0 },
    faults: [stop('f1', 'power-cut', 'all', 3000, 500), stop('f2', 'power-cut', 'all', 8000, 500)],
  },
  restarts: {
    description:
      'After some elections all nodes are killed, and one comes back later. The terms begin again at 0, so its old log looks newer than what the others commit meanwhile (PySyncObj#201).',
    nodeCount: 3,
    phases: { safetyMs: 16_000 },
    limits: { minOkDuringFaults: 0 },
    faults: [
      ...[1000, 3500, 6000].map((atMs, i) => stop(`f${i + 1}`, 'kill', 'leader', atMs, 300)),
      stop('f4', 'kill', 'all', 10_000, 100),
      stop('f5', 'kill', 'one', 10_000, 1200),
    ],
  },
};

function stop(id: string, kind: 'kill' | 'power-cut', target: string, atMs: Ms, forMs: Ms): FaultStep {
  return { id, kind, target, when: { atMs }, forMs };
}

/** PySyncObj (0.3.11), a Raft library for Python, with a small server around it. */
export const pysyncobj: System = defineSystem({
  name: 'pysyncobj',
  description: 'A dictionary replicated by PySyncObj, a Raft library for Python.',
  logPatterns: [/^Exception in thread /],
  config: defaultConfig,
  version: ({ python }) => ({
    file: python,
    args: ['-c', 'from pysyncobj.version import VERSION; print("PySyncObj", VERSION)'],
  }),
  launch({ node, addresses, ports, dataFolder, config, args }) {
    const others = Object.keys(addresses).filter((other) => other !== node);
    return {
      file: config.python,
      args: [
        ...[
          fileURLToPath(new URL('./server.py', import.meta.url)),
          `${addresses[node]}`,
          others.map((other) => addresses[other]).join(','),
        ],
        ...[`${ports.peer}`, `${ports.client}`, dataFolder, ...args],
      ],
      env: { COMPACTION_ENTRIES: `${config.compactionEntries ?? 0}`, BATCH_BYTES: `${config.batchBytes ?? 0}` },
      listens: { client: ports.client, peer: ports.peer },
    };
  },
  converged: sameStatus('data'),
  readStatus(body) {
    if (!isJsonObject(body)) return undefined;
    const leads = body['leads'] === true;
    return { role: leads ? 'leader' : 'follower', leads, epoch: Number(body['term']) };
  },
  epochName: 'term',
  whoServes: majority,
  tolerates: (kind) => kind !== 'bit-rot',
  timing: () => ({ roundMs: 100, failoverMs: [400, 1400] }),
  otherWorkloads: ['register'],
  drawSettings: (draw) => ({ compactionEntries: draw('compactionEntries', [0, 2, 50]), batchBytes: draw('batchBytes', [0, 64, 1024]) }),
  plans,
  client: httpClient({
    request: ({ f, key, value = null, readOnly = false }, _, { config }) => ({
      method: 'POST',
      path: '/',
      body: { f, key, value, local: readOnly && config.localReads },
    }),
    result({ readOnly }, { status, body }) {
      if (status === 503) return error('temporarily-unavailable');
      if (status !== 200 || !isJsonObject(body)) return error('internal');
      if ('seen' in body) return error('precondition-failed', { seen: body['seen'] ?? null });
      return ok(readOnly === true ? (body['value'] ?? null) : null);
    },
  }),
});
