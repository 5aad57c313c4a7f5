/** A node of the simulated reference Raft that stops taking part in the middle of a run. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { GoalSystems } from './support/systems.ts';

const systems = new GoalSystems();
afterAll(() => systems.remove());

const raft = new URL('../../../dist/nodes/raft/system.js', import.meta.url);
const module = `
import { raft } from '${raft}';

const scenario = (name, kind, target) => ({
  name,
  uses: [kind],
  *run(_, { inject, heal, sleep }) {
    const fault = yield* inject({ kind, target });
    yield* sleep(1000);
    yield* heal(fault);
    yield* sleep(1000);
  },
});

export default {
  ...raft,
  name: 'deaf-after-restart',
  defaultWorkload: 'kv',
  // The scenarios for these faults would restart n2 first.
  faults: {},
  scenarios: [scenario('before', 'pause', 'n3'), scenario('restart', 'kill', 'n2'), scenario('after', 'pause', 'n2')],
  simulate(launch) {
    if (launch.node !== 'n2' || launch.boot === 1) return raft.simulate(launch);
    const host = raft.simulate({ ...launch, ports: { ...launch.ports, send() {} } });
    host.message = () => {};
    return host;
  },
};`;

it('a stuck node is dated to the scenario in which its progress stopped', async () => {
  const path = join(systems.folder, 'deaf.mjs');
  writeFileSync(path, module);
  const options = ['--world', 'simulated', '--seed', '1', '--nodes', '3', '--rate', '20', '--time-limit', '10s'];
  const { code, verdict } = await systems.run('--system', path, ...options);
  expect(code).toBe(1);
  expect(verdict.results['liveness']?.findings).toMatchObject([{ rule: 'no-convergence', scenarios: [{ name: 'restart' }] }]);
});
