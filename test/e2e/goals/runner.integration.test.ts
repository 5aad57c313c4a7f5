/** What the runner does around each scenario, and scenarios by their names, in whole simulated runs. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import type { RunVerdict } from '../../../src/core/index.ts';
import { runCli } from '../support/cli.ts';
import { GoalSystems } from './support/systems.ts';

const systems = new GoalSystems();
afterAll(() => systems.remove());

function write(name: string, text: string): string {
  writeFileSync(join(systems.folder, name), text);
  return `./${name}`;
}

function resultOf({ scenarios = [] }: RunVerdict, name: string) {
  return scenarios.find(({ scenario }) => scenario === name);
}

it('a shrunk plan runs its scenarios in order, each only at its place', async () => {
  const { plan } = await systems.simulate(systems.shop(), '--scenario', 'graceful-stop');
  const turns = [
    { name: 'repeated-kills', place: 'store' },
    { name: 'graceful-stop', place: 'api' },
  ];
  const { code, verdict } = await systems.run(write('turns.json', JSON.stringify({ ...plan, aims: { ...plan.aims, turns } })));
  expect(code).toBe(0);
  expect(verdict.scenarios?.map(({ scenario, placeName }) => ({ name: scenario, place: placeName }))).toEqual(turns);
  const faults = verdict.faults.map(({ kind, target }) => `${kind} ${target}`);
  expect([...new Set(faults)]).toEqual(['kill store-1', 'restart api-1']);
});

describe('a server that stops taking writes after a scenario', () => {
  const runSulking = (sulkMs: number) => systems.simulate(systems.sulking(sulkMs));

  it('is judged before the next scenario restarts it', async () => {
    const { code, verdict } = await runSulking(1e9);
    expect(code).toBe(1);
    expect(verdict.results['liveness']?.findings).toMatchObject([{ rule: 'no-recovery' }]);
    expect(resultOf(verdict, 'long-pause')).toMatchObject({ didNotRecover: true });
    expect(verdict.faults.at(-1)).toMatchObject({ scenario: 'long-pause' });
    const shrunk = await runCli(systems.folder, 'shrink', 'results/latest', '--budget', '1s');
    expect(shrunk).toMatchObject({ code: 0, stdout: expect.stringContaining('Scenario long-pause') });
  });

  it('has failed if it comes back only after its deadline, during the final checks', async () => {
    const { verdict } = await runSulking(110_000);
    expect(verdict.goals?.find(({ id }) => id === 'writes-after-faults/cluster')).toHaveProperty('evidence');
    expect(verdict.results['liveness']?.findings).toMatchObject([{ rule: 'no-recovery' }]);
  });

  it('passes if it recovers within the deadline, and then gets the next scenario', async () => {
    const { code, verdict } = await runSulking(60_000);
    expect(code).toBe(0);
    expect(resultOf(verdict, 'reboot')).toMatchObject({ state: 'tested' });
  });
});

describe('a scenario by its name', () => {
  it('is repeated, has no other fault but snapshots, and its stored plan gives the same run', async () => {
    const faults = ['deposed-leader partition', 'deposed-leader log-compaction'];
    const { code, verdict } = await systems.simulate('raft', '--scenario', 'deposed-leader');
    expect(code).toBe(0);
    expect(new Set(verdict.faults.map(({ scenario, kind }) => `${scenario} ${kind}`))).toEqual(new Set(faults));
    expect(verdict.scenarios).toMatchObject([{ scenario: 'deposed-leader', state: 'tested' }]);
    expect(verdict.scenarios?.[0]?.spans.length).toBeGreaterThan(2);
    expect((await systems.run('results/latest/plan.json')).verdict.digest).toBe(verdict.digest);
  });

  it('causes the failovers that it needs', async () => {
    const { verdict } = await systems.simulate('raft', '--scenario', 'restart-after-failovers', '--time-limit', '1s');
    expect(verdict.faults.map(({ kind }) => kind)).toEqual(['partition', 'power-cut']);
  });

  it('makes the run inconclusive if the system does not promise what it needs', async () => {
    const { code, stdout, verdict } = await systems.simulate(systems.replicas('none'), '--scenario', 'deposed-leader');
    expect(code).toBe(2);
    expect(verdict.faults).toEqual([]);
    expect(stdout).toContain('whoServes');
  });

  it('says if a violation came before it, and advises no more time', async () => {
    const { code, verdict } = await systems.simulate('raft', '--scenario', 'deposed-leader', '--bug', 'stale-read');
    expect(code).toBe(1);
    expect(verdict.scenarios).toMatchObject([{ detail: 'the system had already failed a check', advice: 'Fix that failure first' }]);
  });

  it('is told apart from a schedule in the list', async () => {
    const { stdout } = await runCli(systems.folder, 'list', 'scenarios');
    expect(stdout).toMatch(/random-faults +A schedule, not for --scenario/);
    expect(stdout).toMatch(/deposed-leader +The leader/);
  });

  it('stays within `defaultFaults`', async () => {
    const system = systems.replicas('none', "defaultFaults: ['pause'],");
    const { code, verdict } = await systems.simulate(system, '--scenario', 'broken-link');
    expect(code).toBe(2);
    expect(verdict.faults).toEqual([]);
  });
});

it('says in a pass that the options have left the failovers out', async () => {
  const { code, stdout } = await systems.simulate('raft', '--nemesis', 'pause', '--time-limit', '6s', '--rate', '100');
  expect(code).toBe(0);
  expect(stdout).toMatch(/not tested.*the failover\s+scenarios/s);
});

const replicated = { name: 'store', services: { db: { use: 'raft', replicas: 3, clients: true } }, durable: true };

it('gives a replicated service of a system file the failovers', async () => {
  const { code, verdict } = await systems.simulate(write('store.yaml', JSON.stringify(replicated)));
  expect(code).toBe(0);
  for (const name of ['deposed-leader', 'restart-after-failovers', 'graceful-stop']) {
    expect(resultOf(verdict, name)).toMatchObject({ place: 'db', state: 'tested' });
  }
});

const withEpochs = `{ name: 'store', services: { db: {
  use: 'raft', replicas: 3, clients: true, readStatus: ({ role, term }) => ({ role, leads: role === 'leader', epoch: term }),
} } }`;

it.each([
  ['figure-eight', 'cluster/logs', 'figureEight', () => withEpochs],
  ['dependency-stall', 'application/outages', 'dependencyStall', () => readFileSync(join(systems.folder, systems.shop()), 'utf8')],
])('runs a copy of %s in a module', async (name, file, exported, fields) => {
  for (const path of ['situation', 'cluster/candidates', file]) {
    const source = readFileSync(new URL(`../../../src/scenarios/${path}.ts`, import.meta.url), 'utf8');
    mkdirSync(dirname(join(systems.folder, 'copied', path)), { recursive: true });
    write(`copied/${path}.ts`, source.replace(/(?:\.\.\/)+system\/index\.ts/, 'faultline/system'));
  }
  const system = write(
    `${name}.ts`,
    `import { ${exported} } from './copied/${file}.ts';
    export default { ...${fields()}, scenarios: [{ ...${exported}, name: 'copy' }] };`,
  );
  const copy = await systems.simulate(system, '--scenario', 'copy', '--time-limit', '3s');
  const original = await systems.simulate(system, '--scenario', name, '--time-limit', '3s');
  expect(copy.code).toBe(0);
  expect(copy.verdict.faults.at(-1)).toMatchObject({ scenario: 'copy' });
  expect(copy.plan.faults.map(({ kind }) => kind)).toEqual(original.plan.faults.map(({ kind }) => kind));
});
