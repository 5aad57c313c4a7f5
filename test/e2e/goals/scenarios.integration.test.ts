/** Scenarios of a module, and the pace of services, in whole simulated runs. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { runCli } from '../support/cli.ts';
import { GoalSystems } from './support/systems.ts';

const systems = new GoalSystems();
afterAll(() => systems.remove());
const short = ['--time-limit', '3s', '--nemesis', 'partition-isolate'];

function withScenario(bug: string, rest: string, uses = 'partition'): string {
  return systems.replicas(
    bug,
    `scenarios: [{ name: 'lonely', uses: ['${uses}'], places: () => ['n2'], *run(node, { view, inject, heal, until, sleep }) {
      const fault = yield* inject({ kind: 'partition', shape: 'isolate', target: node });
      ${rest}
    } }],`,
  );
}

const longPartition = `yield* sleep(8000);
  yield* heal(fault);
  const healedMs = view.nowMs();
  yield* until(() => view.hasWrittenSince(healedMs, fault.nodes));`;

describe('a scenario of a module', () => {
  it('meets its goal, is listed, and is repeated by the stored plan', async () => {
    const system = withScenario('none', longPartition);
    const { verdict, stdout } = await systems.simulate(system, ...short, '--verbose');
    expect(verdict.outcome).toBe('pass');
    expect(stdout).toMatch(/^✓ lonely +8\.0 s {2}downtime /);
    expect(verdict.goals).toContainEqual(expect.objectContaining({ id: 'lonely/n2', evidence: expect.any(String) }));
    expect(stdout).toContain('tested      outages of up to 8.0 s; the scenario lonely');
    expect((await systems.run('results/latest/plan.json')).verdict.digest).toBe(verdict.digest);
    expect((await runCli(systems.folder, 'list', 'scenarios', '--system', system)).stdout).toMatch(/reset-storm.*lonely/s);
  });

  it('finds a bug that the default faults miss, and its run can be shrunk', async () => {
    expect((await systems.simulate(systems.replicas('split-brain'), ...short)).code).toBe(0);
    expect((await systems.simulate(withScenario('split-brain', longPartition), ...short)).code).toBe(1);
    expect(await runCli(systems.folder, 'shrink', 'results/latest', '--budget', '1s')).toMatchObject({ code: 0 });
  });

  it('also runs in a seed of the swarm', async () => {
    const system = withScenario('none', longPartition);
    const { verdict } = await systems.run('--system', system, '--world', 'simulated', '--explore', 'swarm', '--seed', '1', '--nodes', '3');
    expect(verdict.goals).toContainEqual(expect.objectContaining({ id: 'lonely/n2', evidence: expect.any(String) }));
  });

  it('is not tested if it waits in vain', async () => {
    const { code, stdout } = await systems.simulate(withScenario('none', 'yield* until(() => false, 1000);'), ...short);
    expect(code).toBe(0);
    expect(stdout).toMatch(/not tested .*lonely of n2/);
    expect(stdout).toContain('did not come within 1 s');
  });

  it('is listed by `sim` if no seed has tested it', async () => {
    const options = ['--seeds', '1..2', '--jobs', '1', '--nodes', '3', '--time-limit', '3s', '--nemesis', 'pause'];
    const { code, stdout } = await runCli(systems.folder, 'sim', '--system', withScenario('none', ''), ...options);
    expect(code).toBe(0);
    expect(stdout).toMatch(/not tested .*the scenario lonely/);
  });

  it('breaks the run if it throws, after its fault is healed', async () => {
    const system = withScenario('none', 'yield* sleep(500); misspelt();');
    await expect(systems.simulate(system, ...short)).rejects.toThrow(/scenario lonely threw: ReferenceError: misspelt/);
    const verdict = JSON.parse(readFileSync(join(systems.folder, 'results/latest/verdict.json'), 'utf8'));
    expect(verdict).toMatchObject({ outcome: 'broken', code: 'system-module-failed' });
    expect(verdict.note ?? '').not.toContain('scenario');
    expect(verdict.faults.at(-1)).toMatchObject({ kind: 'partition', target: ['n2'], endedAtMs: expect.any(Number) });
  });

  it('is refused if it uses an unknown kind', async () => {
    await expect(systems.simulate(withScenario('none', '', 'partiton'))).rejects.toThrow('did you mean "partition"');
  });
});

it('paces the faults of services by `nemesis.interval`', async () => {
  const nemesis = { faults: ['pause'], interval: '4s', duration: '200ms' };
  const suite = { name: 'paced', system: systems.shop(), timeLimit: '15s', rate: 20, nemesis, limits: { minOkDuringFaults: 0 } };
  writeFileSync(join(systems.folder, 'suite.yaml'), JSON.stringify(suite));
  const { verdict } = await systems.run('suite.yaml', '--world', 'simulated', '--seed', '1');
  expect(verdict).toMatchObject({ outcome: 'pass', faults: { length: 4 } });
});
