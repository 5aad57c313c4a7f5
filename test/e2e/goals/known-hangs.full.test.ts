import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { runCli } from '../support/cli.ts';
import { type GoalRun, GoalSystems } from './support/systems.ts';

const systems = new GoalSystems();
afterAll(() => systems.remove());

const apiHang = ['--known', '{ checker: liveness, rule: no-recovery, service: api, reason: later }'];
const anyHang = ['--known', '{ checker: liveness, reason: later }'];
const restartsOf = ({ verdict }: GoalRun) => verdict.faults.filter(({ scenario }) => scenario === 'known-hang');
const rulesOf = ({ verdict }: GoalRun, known: boolean) =>
  (verdict.findings ?? []).filter(({ knownReason }) => (knownReason !== undefined) === known).map(({ rule }) => rule);

/** The options that accept what a run has printed under `to accept`. */
function accepting({ code, stdout }: GoalRun): string[] {
  expect(code, stdout).toBe(1);
  const entries = stdout.match(/\{ checker: .* \}/g) ?? [];
  return entries.flatMap((entry) => ['--known', entry.replace('""', 'later')]);
}

function suiteOf(system: string, keys: object): string[] {
  writeFileSync(join(systems.folder, 'suite.yaml'), JSON.stringify({ name: 'gate', system, rate: 20, seeds: 1, ...keys }));
  return ['suite.yaml', '--world', 'simulated'];
}

describe.each([
  ['api-hangs', 'no-recovery'],
  ['worker-hangs', 'rows-left'],
  ['api-throws', 'node-died'],
])('with the entry that a run prints for %s', (onError, rule) => {
  it('the run passes, and finds a second bug', async () => {
    const known = accepting(await systems.simulate(systems.shop({ ON_ERROR: onError })));
    const alone = await systems.simulate(systems.shop({ ON_ERROR: onError }), ...known);
    expect(alone.code, alone.stdout).toBe(0);
    expect(rulesOf(alone, true)).toEqual([rule]);

    // This bug shows only after the store was killed, which is long after the first error.
    const both = await systems.simulate(systems.shop({ ON_ERROR: onError, BUG: 'forgets' }), ...known);
    expect(both.code, both.stdout).toBe(1);
    expect(rulesOf(both, false)).toContain('effect-missing');
  });
});

describe('a known hang of a replica', () => {
  it('is dated, repeats in a replay, and counts for neither downtime nor recovery', async () => {
    const gate = { downtime: '2s', recovery: '2s' };
    const suite = suiteOf(systems.shop({ ON_ERROR: 'api-hangs' }), { nemesis: { scenarios: true }, gate });
    const run = await systems.run(...suite, ...apiHang);
    expect(run.code, run.stdout).toBe(0);
    const [first, second] = restartsOf(run);
    const [finding] = run.verdict.results['liveness']?.findings ?? [];
    expect(finding?.when?.toMs).toBeCloseTo(first?.beganAtMs ?? 0, 0);
    // The other action still works, which must not let the scenarios go on against the replica that hangs.
    const before = run.verdict.faults.filter(({ beganAtMs = 0 }) => beganAtMs < (first?.beganAtMs ?? 0));
    expect(new Set(before.map(({ scenario }) => scenario))).toEqual(new Set(['reset-storm']));
    expect(second).toMatchObject({ kind: 'kill', target: ['api-1'], state: 'in-force' });
    expect(run.verdict.figures?.downtime?.excused.knownMs).toBeGreaterThan(9000);
    expect((await runCli(systems.folder, 'replay', 'results/latest')).stdout).toContain('identical');
  });

  it('is repaired before the final queries of a written schedule, without a kill', async () => {
    const schedule = [{ kind: 'pause', target: 'store', at: '1s', for: '4s' }];
    const keys = { timeLimit: '6s', nemesis: { schedule }, limits: { minOkDuringFaults: 0 } };
    const run = await systems.run(...suiteOf(systems.shop({ ON_ERROR: 'api-hangs' }), keys), ...apiHang);
    expect(run.code, run.stdout).toBe(0);
    expect(restartsOf(run)).toMatchObject([{ kind: 'restart' }]);
    expect(run.goal('api takes writes again after the faults')).toHaveProperty('evidence');
  });

  it('does not take a slow call for the next hang', async () => {
    const schedule = [{ kind: 'pause', target: 'store', at: '3s', for: '6s' }];
    const keys = {
      timeLimit: '50s',
      rate: 2,
      concurrency: 1,
      attemptTimeout: '5s',
      convergence: '10s',
      nemesis: { schedule },
      limits: { minOkDuringFaults: 0 },
    };
    const run = await systems.run(...suiteOf(systems.shop({ ON_ERROR: 'api-hangs', ORDER_MS: '800' }), keys), ...apiHang);
    expect(run.code, run.stdout).toBe(0);
    expect(restartsOf(run)).toHaveLength(1);
    expect(restartsOf(run)[0]?.endedAtMs).toBeLessThan(45_000);
  });

  const kill = { kind: 'kill', target: 'store', at: '1s', for: '4s' };
  it.each([
    ['a schedule', { timeLimit: '30s', nemesis: { schedule: [kill] } }],
    ['listed faults', { nemesis: { scenarios: true, faults: ['kill'] } }],
    ['its own `convergence`', { nemesis: { scenarios: true }, convergence: '30s' }],
  ])('does not excuse a slow recovery in an entry with %s', async (_, keys) => {
    const gated = { ...keys, limits: { minOkDuringFaults: 0 }, gate: { downtime: '5s' } };
    const run = await systems.run(...suiteOf(systems.shop({ ON_ERROR: 'api-rests' }), gated), ...apiHang);
    expect(run.code, run.stdout).toBe(1);
    expect(run.stdout).toContain('✗ downtime');
    expect(restartsOf(run)).toEqual([]);
  });

  it('is repaired during the load of an entry with listed faults', async () => {
    const keys = { nemesis: { scenarios: true, faults: ['kill'] }, gate: { downtime: '5s' } };
    const run = await systems.run(...suiteOf(systems.shop({ ON_ERROR: 'api-hangs' }), keys), ...apiHang);
    expect(run.code, run.stdout).toBe(0);
    expect(rulesOf(run, true)).toEqual(['no-recovery']);
  });

  it('does not keep `shrink` from a second bug', async () => {
    const run = await systems.simulate(systems.shop({ ON_ERROR: 'api-hangs', BUG: 'forgets' }), ...apiHang);
    expect(restartsOf(run).length).toBeGreaterThan(0);
    const shrunk = await runCli(systems.folder, 'shrink', 'results/latest');
    expect(shrunk.stdout).toMatch(/ 1 fault: Lost write/);
    expect(shrunk.stdout).not.toContain('known-hang');
  });

  it('does not excuse the hang of another service', async () => {
    const run = await systems.simulate(systems.shop({ ON_ERROR: 'api-hangs' }), '--known', '{ service: store, reason: later }');
    expect(run.code).toBe(1);
    expect(restartsOf(run)).toEqual([]);
  });

  it('restarts nothing once it is fixed', async () => {
    const run = await systems.simulate(systems.shop(), ...apiHang);
    expect(run.code).toBe(0);
    expect(restartsOf(run)).toEqual([]);
    expect(run.stdout).toContain('not seen');
  });
});

describe('a known hang of a cluster', () => {
  it('is repaired, and the next scenario follows', async () => {
    const run = await systems.simulate(systems.sulking(1e9), ...anyHang);
    expect(run.code, run.stdout).toBe(0);
    expect(rulesOf(run, true)).toEqual(['no-recovery']);
    expect(restartsOf(run)).toHaveLength(1);
    expect(run.verdict.scenarios?.find(({ scenario }) => scenario === 'reboot')).toMatchObject({ state: 'tested' });
  });

  const withMajorityPhase = "whoServes: ({ up, cuts }) => (up.includes('n1') && cuts.length === 0 ? [up] : []),";
  it.each(['', withMajorityPhase])('is repaired at the replicas that hang %s', async (fields) => {
    const system = systems.replicas('stuck', fields);
    const run = await systems.simulate(system, ...accepting(await systems.simulate(system)));
    expect(run.code, run.stdout).toBe(0);
    expect(restartsOf(run).length).toBeGreaterThan(0);
    expect(restartsOf(run).flatMap(({ target }) => target)).not.toContain('n1');
  });

  it('does not need the goal that a majority serves, if that is the finding', async () => {
    const system = systems.replicas('none', 'whoServes: majority,');
    const run = await systems.simulate(system, ...accepting(await systems.simulate(system)));
    expect(rulesOf(run, true)).toEqual(['core-stuck']);
    expect(run.verdict.goals?.map(({ test }) => test)).not.toContain('service by a majority');
  });

  it('is left alone if the system does not tolerate a restart', async () => {
    const system = systems.sulking(1e9, "tolerates: (kind) => kind !== 'restart',");
    const run = await systems.simulate(system, ...anyHang);
    expect(restartsOf(run)).toEqual([]);
    expect(run.verdict.note).toContain('did not lead to a restart of n1');
  });
});

it('judges the recoveries that a known crash has delayed', async () => {
  const schedule = [{ kind: 'kill', target: 'store', at: '1s', for: '300ms' }];
  const known = [{ checker: 'crashes', service: 'api', reason: 'later' }];
  const keys = { timeLimit: '4s', nemesis: { schedule }, limits: { minOkDuringFaults: 0 }, known, gate: { recovery: '2s' } };
  const run = await systems.run(...suiteOf(systems.shop({ ON_ERROR: 'api-throws' }), keys));
  expect(run.code, run.stdout).toBe(0);
  expect(run.verdict.figures?.recovery).toMatchObject({ count: 1, besideKnown: { othersMs: null } });
});

describe('a control with a lost write and a crash that is not known', () => {
  const kill = (target: string, at: string) => ({ schedule: [{ kind: 'kill', target, at, for: '200ms' }] });
  it.each([
    ['passes if no answer depended on the dead node', 'n3', kill('n1', '2900ms'), '', 0],
    ['fails if that node had the data', 'n1', 'none', '', 1],
    ['fails if the run has killed only another node', 'n1', kill('n2', '500ms'), '', 1],
    ['passes if that node had promised to keep the data', 'n1', 'none', 'durable: true,', 0],
  ])('%s', async (_, crashing, nemesis, fields, code) => {
    const keys = { workload: 'register', timeLimit: '3200ms', nemesis, limits: { minOkDuringFaults: 0 }, expect: 'violation' };
    const run = await systems.run(...suiteOf(systems.replicas(`forgetful+${crashing}`, fields), keys));
    expect(run.verdict.checkers).toMatchObject({ linearizability: { verdict: 'invalid' }, crashes: { verdict: 'invalid' } });
    expect(run.code, run.stdout).toBe(code);
  });
});
