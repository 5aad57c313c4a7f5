/**
 * Every adapter passes a real run with one written fault. By default a node that does not lead is killed under load. It must then restart
 * from its files, catch up and serve again.
 */
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { systems } from '../../../nodes/index.ts';
import { type FaultKind, type JsonObject, packageUrl } from '../../../src/core/index.ts';
import { makeFolder } from '../support/cli.ts';
import { patientSentinel, runSystem } from './support/systems.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

const adapters = [...systems].filter(([name]) => existsSync(packageUrl(`nodes/adapters/${name}`)));

const exceptions: Readonly<Record<string, { readonly kind?: FaultKind; readonly config?: JsonObject }>> = {
  redis: { config: patientSentinel },
  // The library stores neither terms nor votes, so a restarted node may vote twice.
  pysyncobj: { kind: 'pause' },
};

/** These limits only end a hang. */
const timeouts = {
  attemptTimeout: '20s',
  operationTimeout: '20s',
  readyTimeout: '3m',
  convergence: '2m',
  finalReads: '2m',
  stopTimeout: '1m',
};

it('finds the adapters, also each that has an exception', () => {
  expect(adapters.map(([name]) => name)).toEqual(expect.arrayContaining(Object.keys(exceptions)));
});

it.for(adapters)('%s passes with a written fault', async ([name, system], { skip }) => {
  const { kind = 'kill', config = {} } = exceptions[name] ?? {};
  const nodes = Math.min(3, system.maxNodes ?? 3);
  const target = system.readStatus === undefined || nodes === 1 ? `n${nodes}` : 'follower';
  const suite = {
    name,
    system: name,
    nodes,
    config,
    workload: system.defaultWorkload ?? system.workloads?.[0]?.name ?? 'kv',
    concurrency: 6,
    rate: 60,
    timeLimit: '3s',
    ...timeouts,
    nemesis: { schedule: [{ kind, target, at: '1s', for: '1s' }] },
    // How many operations fit into the fault depends on the machine.
    limits: { minOk: 100, minOkDuringFaults: 0 },
  };
  writeFileSync(join(folder.path, `${name}.yaml`), JSON.stringify(suite));

  const { outcome, runs, error, stderr } = await runSystem(folder.path, name, [`${name}.yaml`], skip);
  expect(outcome, stderr + JSON.stringify(error ?? runs[0]?.checkers)).toBe('pass');
  expect(runs).toMatchObject([{ outcome: 'pass', faults: [{ kind, state: 'in-force' }] }]);
  expect(runs[0]?.ops.ok).toBeGreaterThanOrEqual(100);
});
