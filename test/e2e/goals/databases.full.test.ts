/** The scenarios for databases, on the simulated reference Raft. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { drawPlan } from '../../../src/campaign/index.ts';
import { planCampaign } from '../../../src/cli/options/plan-runs.ts';
import { subjectWithoutPlans } from '../../../src/cli/options/subject.ts';
import { hasAllScenarios, hasGroup, soleScenarioOf } from '../../../src/core/index.ts';
import { simulateRun } from '../../../src/run/index.ts';
import { registry } from '../../../src/scenarios/index.ts';
import { runCli } from '../support/cli.ts';
import { type GoalRun, GoalSystems } from './support/systems.ts';

const systems = new GoalSystems();
afterAll(() => systems.remove());

function simulate(...options: string[]) {
  return systems.run('--world', 'simulated', '--seed', '1', ...options);
}

function once(scenario: string, ...options: string[]) {
  return simulate('--scenario', scenario, '--time-limit', '2s', ...options);
}

function write(name: string, text: string): string {
  writeFileSync(join(systems.folder, name), text);
  return join(systems.folder, name);
}

function raftWith(name: string, fields: string): string {
  const module = new URL('../../../dist/nodes/raft/system.js', import.meta.url);
  return write(
    `${name}.mjs`,
    `import { raft } from '${module}'; export default { ...raft, name: '${name}', defaultWorkload: 'kv', ${fields} };`,
  );
}

function namesIn({ verdict }: GoalRun, wanted: string): string[] {
  return (verdict.scenarios ?? []).filter(({ state }) => state === wanted).map(({ scenario }) => scenario);
}

it.each([
  ['member-returns', 'learners-counted'],
  ['change-in-partition', 'next-change-too-early'],
  ['snapshot-catch-up', 'conflict-kept-behind-snapshot'],
  ['snapshot-restart', 'snapshot-without-sessions'],
  ['interrupted-transfer', 'snapshot-without-sessions'],
  ['interrupted-compaction', 'snapshot-without-sessions'],
  ['outdated-snapshot', 'older-snapshot-installed'],
  ['candidate-restarts', 'vote-forgotten'],
  ['system-faults', 'members-changed-in-one-step'],
])('%s passes correct nodes, and finds %s', async (scenario, bug) => {
  expect(await once(scenario)).toMatchObject({ code: 0 });
  expect(await once(scenario, '--bug', bug)).toMatchObject({ code: 1 });
});

it('lagging-voter shows clients a vote and an entry that a follower had not synced', async () => {
  const options = ['--checkers', 'linearizability'];
  expect(await once('lagging-voter', ...options)).toMatchObject({ code: 0 });
  expect(await once('lagging-voter', ...options, '--bug', 'vote-before-durable')).toMatchObject({ code: 1 });
  expect(await once('lagging-voter', ...options, '--bug', 'ack-before-fsync')).toMatchObject({ code: 1 });
});

it('lagging-voter lets the new leader return while a restarted voter still has time to become ready', async () => {
  const hangsOnce = 'simulate: (launch) => Object.assign(raft.simulate(launch), launch.boot === 2 && { start() {} })';
  const options = ['--nodes', '3', '--rate', '20'];
  const { verdict, plan } = await once('lagging-voter', '--system', raftWith('hangs-once', hangsOnce), ...options);
  const crashIndex = verdict.faults.findIndex(({ kind }) => kind === 'power-cut');
  const [crash, newLeaderCut] = verdict.faults.slice(crashIndex);
  expect(newLeaderCut).toMatchObject({ kind: 'partition' });
  expect(newLeaderCut?.endedAtMs).toBeLessThan((crash?.beganAtMs ?? 0) + plan.phases.readyTimeoutMs);
  expect(verdict.outcome).toBe('pass');
});

it('unsynced-ack shows the clients of one node a write that was not synced', async () => {
  const options = ['--nodes', '1', '--checkers', 'linearizability'];
  expect(await once('unsynced-ack', ...options)).toMatchObject({ code: 0 });
  expect(await once('unsynced-ack', ...options, '--bug', 'leader-counts-unsynced')).toMatchObject({ code: 1 });
});

it.each([
  ['1', 'tested'],
  ['3', 'unavailable'],
])('with `durableIf` for a single node, unsynced-ack on %s is %s', async (nodeCount, state) => {
  const system = raftWith('durable-alone', 'durable: undefined, durableIf: ({ heartbeatMs }, count) => heartbeatMs > 0 && count === 1');
  expect(namesIn(await once('unsynced-ack', '--system', system, '--nodes', nodeCount), state)).toEqual(['unsynced-ack']);
});

it('snapshot-catch-up keeps a second node of five away until the leader has been replaced again', async () => {
  const { verdict } = await once('snapshot-catch-up', '--nodes', '5');
  // The first partition is the brief absence.
  const [, latecomer, laggard, successor] = verdict.faults.filter(({ kind }) => kind === 'partition');
  expect(latecomer?.target).not.toEqual(laggard?.target);
  expect(laggard?.endedAtMs).toBeLessThan(successor?.beganAtMs ?? 0);
  expect(latecomer?.endedAtMs).toBeGreaterThan(successor?.beganAtMs ?? Infinity);
});

it('snapshot-restart stops its node while the syncs are slow', async () => {
  const { verdict } = await once('snapshot-restart');
  const slow = verdict.faults.find(({ kind }) => kind === 'slow-disk');
  const crash = verdict.faults.find(({ kind }) => kind === 'power-cut' || kind === 'kill');
  expect(slow).toMatchObject({ state: 'in-force', target: crash?.target });
  expect(slow?.endedAtMs).toBeGreaterThanOrEqual(crash?.beganAtMs ?? Infinity);
});

it('unsynced-ack leaves a cluster with short timeouts a leader', async () => {
  const system = raftWith('hasty', 'config: { ...raft.config, heartbeatMs: 20, electionTimeoutMs: [80, 120] }');
  expect(await once('unsynced-ack', '--system', system, '--rate', '50')).toMatchObject({ code: 0 });
});

it('judges a node that stays behind before a repeat can repair it', async () => {
  const { verdict } = await simulate('--scenario', 'candidate-restarts', '--bug', 'newer-term-in-reply-ignored', '--rate', '50');
  expect(verdict.results['liveness']?.findings[0]).toMatchObject({ rule: 'no-convergence' });
});

it('a default run has a snapshot, a new member and full speed, names the rest, and can be checked again', async () => {
  const run = await simulate();
  expect(namesIn(run, 'tested')).toEqual(expect.arrayContaining(['snapshot-catch-up', 'member-returns', 'full-speed']));
  expect(run.stdout).toMatch(/not tested +\d faults of the system; \d scenarios\. Use --scenario all/);
  const { stdout: verbose } = await runCli(systems.folder, 'check', 'results/latest', '--verbose');
  expect(verbose).toMatch(/not tested +the faults leadership-transfer, snapshot.*; the scenarios .*change-in-partition/);
  const fullSpeed = run.verdict.scenarios?.find(({ scenario }) => scenario === 'full-speed');
  const { fromMs = 0, toMs = 0 } = fullSpeed?.spans[0] ?? {};
  const perSecond = (1000 * Number.parseInt(fullSpeed?.detail.replace(',', '') ?? '', 10)) / (toMs - fromMs);
  expect(perSecond).toBeGreaterThan(5 * run.plan.load.ratePerSecond);
  expect(await runCli(systems.folder, 'check', 'results/latest')).toMatchObject({ code: 0 });
});

it('keeps a rate that the user has given', async () => {
  expect(namesIn(await once('full-speed', '--rate', '50'), 'unavailable')).toEqual(['full-speed']);
});

it('does not count a catch-up from the log', async () => {
  const system = raftWith('keeps-log', "faults: { snapshot: { ...raft.faults.snapshot, purpose: 'snapshot' } }");
  const { code, stdout } = await once('snapshot-catch-up', '--system', system, '--rate', '20');
  expect(code).toBe(2);
  expect(stdout).toContain('was not seen to install a snapshot');
});

it('needs no fault if a setting makes snapshots frequent', async () => {
  const observe = 'observe: (event) => ({ installedSnapshots: 0, ...raft.observe(event) })';
  const system = raftWith('frequent', `faults: {}, config: { ...raft.config, snapshotEntries: 10 }, ${observe}`);
  expect(await once('snapshot-catch-up', '--system', system, '--rate', '100')).toMatchObject({ code: 0 });
});

it.each(['slow-catch-up', 'each-node', 'disk-with-data'])('%s aims only at nodes that hold a replica', async (scenario) => {
  const observe = "observe: (event) => ({ ...raft.observe(event), hasReplica: !['n4', 'n5'].includes(event.node) })";
  const options = ['--nodes', '5', '--nemesis', 'partition-isolate,power-cut', '--rate', '20', '--time-limit', '25s'];
  const { verdict, plan } = await simulate('--system', raftWith('three-of-five', observe), '--scenario', scenario, ...options);
  // Unlike in a real store, n4 and n5 can lead here.
  const drawn = verdict.faults.filter(({ id }) => Object(plan.faults.find((step) => step.id === id)).target !== 'leader');
  const affected = drawn.filter(({ kind }) => kind === 'partition' || kind === 'power-cut').flatMap(({ target }) => target);
  expect(affected.length).toBeGreaterThan(5);
  expect(affected.filter((node) => ['n4', 'n5'].includes(node))).toEqual([]);
});

it('a suite that names its faults keeps its scenarios, and says so', async () => {
  const suite = {
    name: 'named',
    system: 'raft',
    workload: 'kv',
    timeLimit: '10s',
    nemesis: { scenarios: true, faults: ['partition-leader', 'kill'] },
  };
  const run = await simulate(write('named.yaml', JSON.stringify(suite)));
  expect(run.plan.aims?.agenda.groups).not.toContain('database');
  expect(run.stdout).toMatch(/not tested +the scenarios for databases/);
});

const budgetFlags = { bug: [], env: [], reporter: [], results: 'results', budget: '1m', nodes: 5 };
const ofClusters = registry.filter(({ group }) => group === 'failover' || group === 'database');

const needOwnSeeds = ofClusters.filter(({ ownSeedMs }) => ownSeedMs !== undefined).map(({ scenario }) => scenario.name);

it('the run with all scenarios follows those that need a seed of their own', async () => {
  const { more } = await planCampaign([], budgetFlags, {});
  const drawn = Array.from({ length: needOwnSeeds.length + 1 }, () => more?.next().value?.expansion.plan ?? expect.fail());
  const [shared] = drawn.filter((plan) => !needOwnSeeds.includes(soleScenarioOf(plan)?.name ?? ''));
  expect(shared?.aims?.kind).toBe('rounds');
  expect(shared?.aims && hasAllScenarios(shared.aims.agenda)).toBe(true);
});

it('the seeds of a simulated search attempt each scenario and each fault of the system', async () => {
  const { entries, systems: known } = await subjectWithoutPlans(undefined, { bug: [], nodes: 5 }, 'simulated');
  const seeds = Array.from({ length: 4 * ofClusters.length }, (_, i) => 2 * i);
  const drawn = entries.flatMap((entry) => seeds.map((seed) => drawPlan(entry, seed, 'deep', { nodeCount: 5 }, known)));
  const oneOfEach = new Map(drawn.map((expansion) => [soleScenarioOf(expansion.plan)?.name, expansion]));
  const verdicts = [...oneOfEach.values()].map((expansion) => simulateRun({ expansion, reproduce: () => '' }).verdict);
  expect(new Set(verdicts.map(({ outcome }) => outcome))).toEqual(new Set(['pass']));
  const attempted = verdicts.flatMap(({ scenarios = [] }) => scenarios.filter(({ spans }) => spans.length > 0));
  // Only a search on real processes gives these a seed.
  expect(needOwnSeeds).toEqual(['overlapping-tasks', 'file-points']);
  const wanted = ofClusters.map(({ scenario }) => scenario.name).filter((name) => !needOwnSeeds.includes(name));
  expect(new Set(attempted.map(({ scenario }) => scenario))).toEqual(new Set(wanted));
  expect(verdicts.flatMap(({ faults }) => faults.map(({ kind }) => kind))).toEqual(
    expect.arrayContaining(Object.keys(drawn[0]?.system.catalog.faults ?? {})),
  );
});

it.each(['random', 'swarm'] as const)('with %s, the clients of transactions share their keys', async (strategy) => {
  const { entries, systems: known } = await subjectWithoutPlans('smoke', { bug: [], workload: 'list-append' }, 'simulated');
  const { plan } = drawPlan(entries[0] ?? expect.fail(), 1, strategy, { workload: 'list-append' }, known);
  expect(plan.workload).toHaveProperty('changesPerKey');
  expect(hasGroup(plan, 'database')).toBe(strategy === 'random');
});
