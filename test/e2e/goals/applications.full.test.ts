import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { runCli } from '../support/cli.ts';
import { GoalSystems } from './support/systems.ts';

const systems = new GoalSystems();
afterAll(() => systems.remove());

describe('the default run of an application', () => {
  const leftToOtherSeeds =
    /not tested {2}longer outages\..*\n.*silent-connections.*\n {2}not tested {2}downtime \(30 s\), idle downtime \(30 s\), idle stalls \(30 s\) of store\./;

  it('passes a correct one with every goal met, and its plan repeats it', async () => {
    const run = await systems.simulate(systems.shop());
    expect(run.verdict.outcome).toBe('pass');
    expect(run.stdout).toMatch(leftToOtherSeeds);
    const testsAt = (place: string) => run.verdict.goals?.filter((goal) => goal.place === place && goal.evidence).map(({ test }) => test);
    for (const service of ['store', 'api', 'worker'])
      expect(testsAt(service)).toEqual(expect.arrayContaining(['kills', 'pauses', 'partitions', 'recovery']));
    for (const link of ['api > store', 'worker > store'])
      expect(testsAt(link)).toEqual(['resets (RST)', 'closes (FIN)', 'lost replies', 'split replies', 'truncated replies']);
    expect(run.plan.faults.map(({ id }) => id)).toEqual(run.verdict.faults.map(({ id }) => id));

    const again = await systems.run('results/latest/plan.json');
    expect(again.verdict.digest).toBe(run.verdict.digest);
    expect(again.plan.faults).toEqual(run.plan.faults);
    expect(await runCli(systems.folder, 'check', 'results/latest')).toMatchObject({ code: 0 });
  });

  it.each([
    ['from-memory', 'effect-missing'],
    ['repeats', 'effect-repeated'],
    ['read-only', 'no-recovery'],
  ])('finds the bug %s', async (bug, rule) => {
    const { verdict } = await systems.simulate(systems.shop({ BUG: bug }));
    expect(verdict.outcome).toBe('violation');
    expect(Object.values(verdict.results).flatMap(({ findings }) => findings.map((finding) => finding.rule))).toContain(rule);
  });

  it('does not take one success in four for a recovery', async () => {
    const { verdict } = await systems.simulate(systems.shop({ BUG: 'dead-pool' }));
    expect(verdict.outcome).toBe('inconclusive');
    expect(verdict.results['liveness']?.reason).toMatch(/api-1 carried out only \d+ of \d+ actions order/);
  });

  it('loses enough replies to affect a write that comes after 25 reads', async () => {
    const { verdict, goal } = await systems.simulate(systems.shop({ BUG: 'chatty' }), '--nemesis', 'reset');
    expect(verdict.results['invariants']?.findings.map(({ rule }) => rule)).toEqual(['effect-repeated']);
    // Half of the calls are of `look`, which has no round trip.
    expect(goal('the link from api to store loses enough replies to affect each round trip of a call')?.evidence).toMatch(
      /about 1\d round trips/,
    );
  });

  it('judges a stuck worker before a kill can repair it, and shrinks that run', async () => {
    const { verdict } = await systems.simulate(systems.shop({ BUG: 'stuck' }));
    expect(verdict.results['invariants']?.findings.map(({ rule }) => rule)).toEqual(['rows-left']);
    expect(verdict.faults.filter(({ kind }) => kind === 'kill')).toEqual([]);
    expect(verdict.note).toContain('worker-1 did not recover');
    expect(await runCli(systems.folder, 'shrink', 'results/latest', '--budget', '3s')).toMatchObject({ code: 0 });
  });

  it('does not take the queries before the kills for those after them', async () => {
    const { code, stdout } = await systems.simulate(systems.shop({ BUG: 'unreadable' }));
    expect(code).toBe(2);
    expect(stdout).toContain('"ordered once" was not evaluated after the faults');
  });

  it('passes a pause from one replica to the next without a rest, and kills them several times', async () => {
    const { faults } = (await systems.simulate(systems.shop({}, 2))).verdict;
    const ofWorkers = (kind: string) => faults.filter((fault) => fault.kind === kind && String(fault.target).startsWith('worker'));
    const [first, second, third] = ofWorkers('pause');
    expect(second?.target).not.toEqual(first?.target);
    expect(third?.target).toEqual(first?.target);
    expect(second?.beganAtMs).toBeCloseTo((first?.endedAtMs ?? 0) - 100, -1);
    expect(ofWorkers('kill').length).toBeGreaterThanOrEqual(3);
  });

  it('lists a link that becomes busy only after the load as not tested', async () => {
    await systems.simulate(systems.shop({ BUSY_FROM_ID: 'Infinity' }));
    const history = readFileSync(join(systems.folder, 'results/latest/history.jsonl'), 'utf8');
    const firstAfterLoad = /"name":"heal".*?"invoke"[^\n]*"id":(\d+)/s.exec(history)?.[1] ?? expect.fail('no call after the load');
    const { verdict, stdout } = await systems.simulate(systems.shop({ BUSY_FROM_ID: firstAfterLoad }));
    expect(verdict.outcome).toBe('pass');
    expect(stdout).toMatch(/not tested .*the link from worker to api/);
  });

  it('affects each request of a worker that runs on a timer', async () => {
    const correct = await systems.simulate(systems.shop({ TIMER_MS: '5000' }), '--rate', '10');
    expect(correct.code, correct.stdout).toBe(0);
    expect(correct.stdout).toMatch(leftToOtherSeeds);
    const wrong = await systems.simulate(systems.shop({ TIMER_MS: '5000', BUG: 'second-reply' }), '--rate', '10');
    expect(wrong.verdict.results['crashes']?.verdict).toBe('invalid');
  });

  it('waits for a worker that starts slowly, also after its kill', async () => {
    const { verdict, goal } = await systems.simulate(systems.shop({ START_MS: '9000' }));
    expect(verdict.outcome).toBe('pass');
    expect(verdict.faults[0]?.beganAtMs).toBeGreaterThan(9000);
    expect(goal('worker is killed under load')?.evidence).toBeDefined();
  });
});

describe('a worker that exits', () => {
  function simulate(env: Record<string, string>, storeKilledAt: string) {
    const schedule = [
      { kind: 'kill', target: 'worker', at: '1s', for: '500ms' },
      { kind: 'kill', target: 'store', at: storeKilledAt, for: '2s' },
    ];
    const suite = { name: 'start', system: systems.shop({ START_MS: '1500', ...env }), timeLimit: '8s', rate: 20, nemesis: { schedule } };
    writeFileSync(join(systems.folder, 'suite.yaml'), JSON.stringify({ ...suite, limits: { minOkDuringFaults: 5 } }));
    return systems.run('suite.yaml', '--world', 'simulated', '--seed', '1');
  }

  it('is excused while it starts', async () => {
    const { verdict } = await simulate({ BUG: 'exits' }, '2s');
    expect(verdict.outcome).toBe('pass');
    expect(verdict.note).toMatch(/worker-1 exited .* took a dependency away.*started again/);
  });

  it('has failed to start if the load has not begun', async () => {
    const headline = 'BROKEN  Your service did not start: worker-1 exited with code 1: Error: a setting is missing';
    await expect(simulate({ BUG: 'never-starts' }, '2s')).rejects.toThrow(headline);
  });

  it('has crashed once it has worked', async () => {
    expect((await simulate({ BUG: 'exits' }, '5s')).verdict.results['crashes']?.verdict).toBe('invalid');
  });
});

describe('what the options rule out', () => {
  it('is not required, but the pass lists it', async () => {
    const { code, stdout } = await systems.simulate(systems.shop(), '--nemesis', 'kill');
    expect(code).toBe(0);
    expect(stdout).toContain('not tested  pauses of store, api, worker. Add pause to the faults\n');
    expect(stdout).toContain('not tested  partitions of store, api, worker. Add partition to the faults\n');
    expect(stdout).toContain('lost replies on the links from api to store, from worker to store. Add reset to the faults\n');
  });

  it('includes what does not fit into a short time limit', async () => {
    const { code, stdout, verdict } = await systems.simulate(systems.shop(), '--time-limit', '2s');
    expect(code).toBe(0);
    expect(stdout).toMatch(/not tested .*kills/);
    expect(verdict.durationMs).toBeLessThan(8000);
  });
});
