/** Whole simulated runs of the reference Raft, in which the situation of a scenario does or cannot arise. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it, vi } from 'vitest';
import { shrinkRun } from '../../../src/campaign/index.ts';
import { registry } from '../../../src/scenarios/index.ts';
import { parsePlan } from '../../../src/suite/index.ts';
import { GoalSystems } from './support/systems.ts';

const systems = new GoalSystems();
afterAll(() => systems.remove());

async function runAlone(name: string, ...options: string[]) {
  const run = await systems.run('--world', 'simulated', '--scenario', name, '--seed', '1', ...options);
  return { ...run, result: run.verdict.scenarios?.find(({ scenario }) => scenario === name) };
}

function expectUnseen({ code, stdout, result }: Awaited<ReturnType<typeof runAlone>>, name: string, lack: RegExp): void {
  expect(result).toMatchObject({ state: 'tested', situation: { isSeen: false, lack: expect.stringMatching(lack) } });
  expect(stdout).toMatch(new RegExp(`not tested +the situation of ${name}`));
  expect(stdout).toContain(`its situation was not seen: ${result?.situation?.lack}\n`);
  expect(code).toBe(0);
}

function readLines(file: string) {
  const lines = readFileSync(join(systems.folder, 'results/latest', file), 'utf8').split('\n');
  return lines.filter((line) => line !== '').map((line) => JSON.parse(line));
}

/** A simulated disk has no file operations to watch. ../faults/tasks.real.full.test.ts has the scenario that needs them. */
const simulated = registry.filter(({ watchesFiles }) => watchesFiles !== true);
const withSituation = simulated.flatMap(({ scenario }) => (scenario.situation === undefined ? [] : scenario.name));

it.each(withSituation)('sees the situation of %s under the default load', async (name) => {
  const { code, result, stdout } = await runAlone(name);
  expect(result).toMatchObject({ state: 'tested', situation: { isSeen: true } });
  expect(stdout).not.toContain('the situation of');
  expect(code).toBe(0);
});

describe('a pass names the situation that cannot arise', () => {
  it.each([
    ['deposed-leader', /acknowledged/],
    ['fresh-commit', /no write was acknowledged/],
    ['lagging-candidate', /of 10 writes/],
    ['stale-leader-returns', /no more writes open/],
    ['restart-after-failovers', /without an answer/],
    ['unanswered-leader', /no write was left open/],
    ['late-append', /acknowledged/],
    ['figure-eight', /no write was left open/],
    ['third-leader', /of 40 writes/],
    ['slow-catch-up', /of 40 writes/],
    ['member-returns', /fewer than 30 writes/],
    ['change-in-partition', /never reported|no write/],
    ['snapshot-catch-up', /fewer than 30 writes/],
    ['busy-snapshots', /of 30 writes/],
    ['snapshot-restart', /fewer than 30 writes/],
    ['lagging-voter', /of 10 writes/],
    ['interrupted-transfer', /fewer than 30 writes/],
    ['outdated-snapshot', /fewer than 30 writes/],
  ])('in %s with one slow client', async (name, lack) => {
    expectUnseen(await runAlone(name, '--concurrency', '1', '--rate', '1', '--time-limit', '1s'), name, lack);
  });

  it('and asks for the report of voters, not for more load, if that is missing', async () => {
    const { stdout } = await runAlone('change-in-partition', '--time-limit', '1s');
    expect(stdout).toMatch(/never reported `voters` without n\d\n.*change-in-partition\. Let `readStatus` return/s);
  });

  it('in a command with several scenarios', async () => {
    const options = ['--concurrency', '1', '--rate', '1', '--time-limit', '1s', '--seed', '1'];
    const { code, stdout } = await systems.run('--world', 'simulated', '--scenario', 'deposed-leader,third-leader', ...options);
    expect(stdout).toMatch(/✓ third-leader .* its situation was not seen: only \d of 40 writes/);
    expect(stdout).toMatch(/not tested +the situations of deposed-leader, third-leader\. A higher rate/);
    expect(code).toBe(0);
  });

  it('in full-speed with one client', async () => {
    expectUnseen(await runAlone('full-speed', '--concurrency', '1'), 'full-speed', /single client/);
  });

  it('in mixed-faults with one fault', async () => {
    const suite = {
      name: 'one-fault',
      system: 'raft',
      workload: 'kv',
      nemesis: { scenarios: ['mixed-faults'], faults: ['partition-leader'] },
    };
    writeFileSync(join(systems.folder, 'one-fault.yaml'), JSON.stringify(suite));
    expectUnseen(await runAlone('mixed-faults', 'one-fault.yaml'), 'mixed-faults', /had ended/);
  });
});

describe('an absence', () => {
  it('spans deletes, whose keys are not written again', async () => {
    const { verdict } = await runAlone('snapshot-catch-up', '--time-limit', '1s');
    const cut = verdict.faults.filter(({ kind }) => kind === 'partition')[1];
    const history = readLines('history.jsonl').filter(({ type }) => type === 'ok');
    const isDuringCut = ({ time }: { time: number }) => time / 1e6 > (cut?.beganAtMs ?? 0) && time / 1e6 < (cut?.endedAtMs ?? 0);
    const lastWrites = new Map(history.filter(({ f }) => f !== 'get').map((event) => [event.key, event]));
    expect([...lastWrites.values()].filter((event) => event.f === 'delete' && isDuringCut(event)).length).toBeGreaterThanOrEqual(3);
  });
});

describe('a call that is repeated across a snapshot and a restart', () => {
  it('has its first reply before the power cut, and ends after it', async () => {
    const { verdict } = await runAlone('busy-snapshots', '--time-limit', '1s');
    const restart = verdict.faults.find(({ kind }) => kind === 'power-cut');
    const withheld = readLines('notes.jsonl').find(({ error }) => error === 'reply-withheld');
    const end = readLines('history.jsonl').find(({ process, index }) => process === withheld.process && index > withheld.invocation);
    expect(withheld.atMs).toBeLessThan(restart?.beganAtMs ?? 0);
    expect(end).toMatchObject({ type: 'ok', f: 'append' });
    expect(end.time / 1e6).toBeGreaterThan(restart?.endedAtMs ?? Number.POSITIVE_INFINITY);
  });

  it('shows a snapshot without sessions to the clients', async () => {
    const options = ['--bug', 'snapshot-without-sessions', '--checkers', 'linearizability', '--time-limit', '1s'];
    const { code, verdict } = await runAlone('busy-snapshots', ...options);
    expect(verdict.results['linearizability']?.verdict).toBe('invalid');
    expect(code).toBe(1);
  });
});

describe('snapshots throughout', () => {
  const repeatedIn = ({ plan }: Awaited<ReturnType<typeof runAlone>>) => plan.faults.filter(({ everyMs }) => everyMs !== undefined);

  it('come in every other attempt, on every node', async () => {
    const run = await runAlone('deposed-leader');
    expect(repeatedIn(run)).toHaveLength(Math.ceil((run.result?.spans.length ?? 0) / 2));
    const { effect } = run.verdict.faults.find(({ id }) => id === repeatedIn(run)[0]?.id) ?? {};
    expect(Object.keys(Object(effect).doneAtMs).sort()).toEqual(run.plan.system.nodes);
  });

  it('leave the logs alone in the first attempt of a scenario that repairs them', async () => {
    expect(repeatedIn(await runAlone('third-leader', '--time-limit', '1s'))).toEqual([]);
  });

  it('are repeated exactly by the stored plan', async () => {
    const { verdict, plan } = await runAlone('deposed-leader');
    writeFileSync(join(systems.folder, 'stored.json'), JSON.stringify(plan));
    expect((await systems.run('stored.json')).verdict.digest).toBe(verdict.digest);
  });
});

describe('a connected majority that elects nobody', () => {
  const options = ['--bug', 'longer-log-never-votes', '--checkers', 'linearizability'];

  it('is a violation in its scenario, although the healed cluster recovers', async () => {
    const { code, verdict, result, stdout } = await runAlone('stale-leader-returns', '--nodes', '3', ...options);
    expect(verdict.results['liveness']?.findings).toMatchObject([{ rule: 'core-stuck', scenarios: [{ name: 'stale-leader-returns' }] }]);
    expect(result).toMatchObject({ didNotRecover: true, hasFailedWait: true });
    expect(stdout).toContain('a connected majority served no write in stale-leader-returns');
    expect(stdout).not.toContain('did not recover');
    expect(verdict.results['liveness']?.findings[0]?.message).toMatch(/the scenario had waited [\d.]+ s for them/);
    expect(code).toBe(1);
  });

  it('is not made larger by shrink, and a plan from which nothing is removed comes back as it was', async () => {
    const { verdict } = await runAlone('stale-leader-returns', '--nodes', '3', ...options);
    const plan = parsePlan(readFileSync(join(systems.folder, 'results/latest/plan.json'), 'utf8'), 'plan.json');
    const root = join(systems.folder, 'results');
    const shrink = async (isInterrupted: boolean) => {
      // The search begins when it first reads the time of its budget.
      const now = vi.fn(() => 0);
      const interrupted = (): boolean => isInterrupted && now.mock.calls.length > 0;
      const result = await shrinkRun({ plan, recorded: verdict, root, budgetMs: 1, now, interrupted });
      return 'shrunk' in result ? result.shrunk : expect.fail(result.notReproduced);
    };
    const { before, after } = await shrink(false);
    for (const field of ['nodes', 'operations', 'faults'] as const) expect(after[field]).toBeLessThanOrEqual(before[field]);
    expect(await shrink(true)).toMatchObject({ after: before, isUnchanged: true, digest: verdict.digest });
  });

  it('does not end the faults if the finding is known', async () => {
    const known = '{ checker: liveness, rule: core-stuck, reason: planted }';
    const { verdict, result } = await runAlone('stale-leader-returns', '--nodes', '3', '--time-limit', '40s', '--known', known, ...options);
    expect(verdict.results['liveness']?.findings).toMatchObject([{ rule: 'core-stuck', knownReason: 'planted' }]);
    expect(result?.spans.length).toBeGreaterThan(1);
    expect(verdict.outcome).not.toBe('violation');
  });
});

describe('a correct system whose first failover takes longer than the run waits', () => {
  const raft = new URL('../../../dist/nodes/raft/system.js', import.meta.url);

  function runSlow(name: string, timing: string) {
    const module = `import { raft } from '${raft}';\nexport default { ...raft, name: 'slow', timing: ${timing} };`;
    const suite = {
      name,
      system: `./${name}.mjs`,
      nodes: 3,
      workload: 'kv',
      rate: 10,
      config: { electionTimeoutMs: [60_000, 70_000] },
      readyTimeout: '3m',
      convergence: '5s',
      nemesis: { scenarios: ['deposed-leader'] },
    };
    writeFileSync(join(systems.folder, `${name}.mjs`), module);
    writeFileSync(join(systems.folder, `${name}.yaml`), JSON.stringify(suite));
    return runAlone('deposed-leader', `${name}.yaml`);
  }

  it('is undecided if it declares no timing', async () => {
    const { code, verdict, stdout } = await runSlow('untimed', 'undefined');
    expect(verdict.results['liveness']?.findings).toEqual([]);
    expect(stdout).toContain('`timing`');
    expect(code).toBe(2);
  });

  it('is a violation if it declares a quick failover', async () => {
    const { code, result } = await runSlow('timed', '() => ({ roundMs: 100, failoverMs: [500, 1000] })');
    expect(result).toMatchObject({ hasFailedWait: true });
    expect(code).toBe(1);
  });
});
