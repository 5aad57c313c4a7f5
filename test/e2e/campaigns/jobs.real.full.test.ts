import { existsSync, mkdtempSync, readdirSync, readFileSync, readlinkSync, realpathSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { reportMissing } from '../../../nodes/test-support/programs.ts';
import { canUseNamespaces } from '../../../src/cluster/namespaces/index.ts';
import { type CampaignSummary, orUndefined, type RunVerdict } from '../../../src/core/index.ts';
import { isBusy } from '../../../src/run/index.ts';
import { LEAK, untilGone } from '../../support/wait.ts';
import { keepBusy, occupyCore } from '../support/busy-core.ts';
import { latestRun, makeFolder, processesOf, runCli, startCli, until } from '../support/cli.ts';
import { guardOf, stateOf } from '../support/leftovers.ts';
import { writeSmallSystem } from '../support/small-system.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

const possible = canUseNamespaces();
if (possible !== true) reportMissing(`the world namespaces (${possible})`);
const worlds = possible === true ? ['local', 'namespaces'] : ['local'];

/**
 * A project with a small system. Each process that runs it writes a file `PID.worker` at its first operation. `inWorker` is run then too,
 * and sees `isFirst`: whether this is the project's first run that came so far.
 */
function project(suite: object, { atOperation = '', inWorker = '', fields = '', atStart = '', starts = 'exec "$@"' } = {}): string {
  const cwd = realpathSync(mkdtempSync(join(folder.path, 'project-')));
  const client = `client: httpClient({
    request(operation) {
      if (globalThis.isFirst === undefined) {
        globalThis.isFirst = true;
        try { fs.mkdirSync('first'); } catch { globalThis.isFirst = false; }
        fs.writeFileSync(process.pid + '.worker', '');
        ${inWorker};
      }
      return { method: 'POST', path: '/' + encodeURIComponent(JSON.stringify(operation)) };
    },
    result: (_, { body }) => ok(body.value),
  })`;
  const base = { timeLimit: '500ms', readyTimeout: '2m', seeds: '1..2' };
  writeSmallSystem(cwd, 'small', { atStart, starts, atOperation, fields: `${client}, ${fields}` }, { ...base, ...suite });
  return cwd;
}

function start(cwd: string, args: string) {
  const { child, ended } = startCli(cwd, ['run', 'small.yaml', '--reporter', 'json', ...args.split(' ')]);
  return { pid: child.pid ?? 0, ended, summary: async () => JSON.parse((await ended).stdout) as CampaignSummary };
}

const workersOf = (cwd: string): number[] =>
  readdirSync(cwd).flatMap((name) => (name.endsWith('.worker') ? [Number.parseInt(name, 10)] : []));
const outcomesOf = ({ runs }: CampaignSummary): string[] => runs.map(({ outcome }) => outcome);
const runsOf = (cwd: string): string[] =>
  readdirSync(join(cwd, 'results/small'), { withFileTypes: true }).flatMap((each) =>
    each.isDirectory() ? [join(cwd, 'results/small', each.name)] : [],
  );

const stallFor = (ms: number): string => `Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ${ms})`;
/** Blocks the worker's event loop for longer than the harness may be late. */
const stall = stallFor(300);
const wrongReads = "store.get = () => 'never written'";

describe.each(worlds)('two runs at one time in the world %s', (world) => {
  /** Returns when both runs have load. They would last longer than the test. */
  async function startTwo(args: string, inWorker = '') {
    const cwd = project({ timeLimit: '10m', rate: 20 }, { inWorker });
    const command = start(cwd, `--jobs 2 --world ${world} ${args}`);
    await until('two workers with load', () => workersOf(cwd).length === 2);
    const workers = workersOf(cwd);
    const guards = workers.map((pid) => guardOf(pid) ?? 0);
    expect(guards).not.toContain(0);
    const untilNothingIsLeft = async (): Promise<void> => {
      await untilGone('the workers and guards', () => [...workers, ...guards].every((pid) => ['Z', undefined].includes(stateOf(pid))));
      expect(processesOf(cwd), LEAK).toEqual([]);
      expect(
        runsOf(cwd).filter((dir) => existsSync(join(dir, 'work'))),
        LEAK,
      ).toEqual([]);
    };
    return { ...command, cwd, workers, untilNothingIsLeft };
  }

  it('end in order at Ctrl-C, and show a secret only to the nodes', async () => {
    const secret = 'hunter2-hunter2';
    const { pid, cwd, workers, summary, untilNothingIsLeft } = await startTwo(`--seeds 1..3 --env TOKEN=${secret}`);
    const has = (of: number | string, file: string): boolean =>
      orUndefined(() => readFileSync(`/proc/${of}/${file}`, 'utf8').includes(secret)) === true;
    expect(workers.filter((each) => has(each, 'cmdline') || has(each, 'environ'))).toEqual([]);
    expect(processesOf(cwd).filter((each) => has(each, 'environ')).length).toBeGreaterThanOrEqual(2);
    const networks = new Set(workers.map((each) => readlinkSync(`/proc/${each}/ns/net`)));
    expect(networks.size).toBe(world === 'local' ? 1 : 2);

    process.kill(-pid, 'SIGINT');
    const result = await summary();
    expect([result.exitCode, ...outcomesOf(result)]).toEqual([2, 'inconclusive', 'inconclusive']);
    await untilNothingIsLeft();
    expect(runsOf(cwd).filter((dir) => existsSync(join(dir, 'guard.log')))).toEqual([]);
  });

  it('leave nothing after kill -9 of the command, and are no pass for `merge`', async () => {
    // In namespaces the command that was started inside first gives a worker two minutes.
    const hang = world === 'local' ? `if (isFirst) ${stallFor(600_000)}` : '';
    const { pid, cwd, ended, untilNothingIsLeft } = await startTwo('--budget 1h', hang);
    process.kill(pid, 'SIGKILL');
    await ended;
    await untilNothingIsLeft();
    expect((await runCli(cwd, 'merge', 'results')).code).toBe(2);
  });

  it('have one broken run after kill -9 of its worker, while the other goes on', async () => {
    const { pid, cwd, workers, summary, untilNothingIsLeft } = await startTwo('--seeds 1..2');
    const [killed = 0, other = 0] = workers;
    process.kill(killed, 'SIGKILL');
    await until('the worker to be gone', () => stateOf(killed) === undefined);
    expect(['R', 'S', 'D']).toContain(stateOf(other));
    process.kill(pid, 'SIGINT');
    const result = await summary();
    expect(result).toMatchObject({ exitCode: 255, error: { code: 'worker-ended', message: expect.stringContaining('SIGKILL') } });
    expect(outcomesOf(result).sort()).toEqual(['broken', 'inconclusive']);
    await untilNothingIsLeft();
    expect((await runCli(cwd, 'merge', 'results')).code).toBe(255);
  });
});

describe('a starved run', () => {
  /** The nodes of a run never agree if this JavaScript is true in its worker. */
  const stuckIf = (condition: string): string => `converged: () => !(${condition})`;
  const quickly = { convergence: '2s', limits: { minOk: 20 } };

  it('is inconclusive without jobs too, also when it is checked again', async () => {
    const cwd = project(quickly, { starts: occupyCore(), atStart: keepBusy, fields: stuckIf('globalThis.isFirst') });
    const { runs } = await start(cwd, '--seed 1').summary();
    const note = expect.stringContaining('the run was starved');
    expect(runs).toMatchObject([{ outcome: 'inconclusive', note }]);
    expect((await runCli(cwd, 'check', latestRun(cwd))).code).toBe(2);
  });

  it.each([1, 2])('is not one whose node idles on a full core, with --jobs %i', async (jobs) => {
    const cwd = project(quickly, { starts: occupyCore(), inWorker: stall, fields: stuckIf('globalThis.isFirst') });
    expect(outcomesOf(await start(cwd, `--seed 1 --jobs ${jobs}`).summary())).toEqual(['violation']);
  });

  it('is repeated alone before a liveness finding counts', async () => {
    const cwd = project(quickly, { starts: occupyCore(), atStart: keepBusy, fields: stuckIf('globalThis.isFirst') });
    const { ended, summary } = start(cwd, '--jobs 2');
    const { runs, outcome } = await summary();
    expect((await ended).stderr).toMatch(/small seed \d was starved, and will be repeated alone/);
    expect(runs.map(({ seed }) => seed)).toEqual([1, 2]);
    expect(outcome).toBe('pass');
    const verdicts = runsOf(cwd).map((dir) => JSON.parse(readFileSync(join(dir, 'verdict.json'), 'utf8')));
    expect(verdicts.map((each) => each.outcome)).not.toContain('violation');
    expect(verdicts.map(({ checkers }) => checkers.liveness.reason).join()).toMatch(/the run was starved/);
    const repeat = verdicts.find(({ note }) => /^repeated alone, because its first run/.test(note));
    const endOf = ({ startedAt, durationMs }: RunVerdict): number => Date.parse(startedAt) + durationMs;
    const earlier = verdicts.filter(({ startedAt }) => startedAt < repeat.startedAt);
    expect([earlier.length, earlier.filter((each) => endOf(each) > Date.parse(repeat.startedAt))]).toEqual([2, []]);
  });

  it('is repeated alone before a limit counts', async () => {
    const cwd = project({ gate: { minOk: 100_000 } }, { inWorker: stall });
    const { runs, gate } = await start(cwd, '--jobs 2').summary();
    expect(runs.map(({ note }) => note?.startsWith('repeated alone'))).toEqual([true, true]);
    // Other test files may keep the machine busy during the repeats too.
    const state = runs.every(({ figures }) => isBusy(figures?.cpu)) ? 'unmeasured' : 'failed';
    expect(gate?.find(({ limit }) => limit === 'min-ok')?.state).toBe(state);
  });

  it('counts with a wrong answer, ends the campaign with --bail, and is repeated by --last-failed', async () => {
    const cwd = project({ seeds: '1..3' }, { inWorker: stall, atOperation: wrongReads });
    const result = await start(cwd, '--jobs 2 --bail').summary();
    expect([result.exitCode, ...outcomesOf(result), runsOf(cwd).length]).toEqual([1, 'violation', 'violation', 2]);
    expect(result.runs[1]?.reproduce).toBe('npx faultline run small.yaml --seed 2');
    expect(realpathSync(latestRun(cwd))).toBe(result.runs[0]?.dir);
    const again = await start(cwd, '--jobs auto --last-failed --grep 3|2').summary();
    expect(again.runs.map(({ seed, outcome }) => [seed, outcome])).toEqual([
      [2, 'violation'],
      [3, 'violation'],
    ]);
  });
});

it('--stop-on-violation ends the other runs', async () => {
  const cwd = project({ seeds: 1, matrix: { timeLimit: ['500ms', '10m', '11m'] } }, { atOperation: wrongReads });
  const { runs } = await start(cwd, '--jobs 2 --stop-on-violation').summary();
  expect(runs).toMatchObject([{ outcome: 'violation' }, {}]);
});

it('`bugs run` finds a bug on two clusters at one time, and leaves the link to the latest run alone', async () => {
  const cwd = project({});
  await start(cwd, '--seed 1').ended;
  const before = readlinkSync(latestRun(cwd));
  const search = ['bugs', 'run', 'stale-read', '--world', 'local', '--jobs', '2', '--budget', '240s'];
  const { code, stdout, stderr } = await startCli(cwd, search).ended;
  expect(code, stdout + stderr).toBe(0);
  expect(stdout).toContain('1 of 1 bug found');
  expect(readlinkSync(latestRun(cwd))).toBe(before);
});

describe('--budget', () => {
  const simulated = 'run --world simulated --nodes 3 --time-limit 2s --rate 50 --nemesis none'.split(' ');

  it('runs new seeds, groups their failures, and leaves a record for `merge`', async () => {
    const cwd = project({}, { atOperation: wrongReads });
    const { code, stdout } = await runCli(cwd, 'run', 'small.yaml', '--budget', '1h', '--bail', '2');
    expect([code, new Set(runsOf(cwd).map((dir) => /\d+$/.exec(dir)?.[0])).size]).toEqual([1, 2]);
    expect(stdout).toMatch(/seen in {5}small seed \d+, and the same in 1 more run/);
    expect((await runCli(cwd, 'merge', 'results')).code).toBe(1);
  });

  it('passes when its time is over', async () => {
    const cwd = project({});
    const { code, stdout } = await runCli(cwd, ...simulated, '--explore', 'random', '--budget', '1s', '--reporter', 'json');
    expect([code, JSON.parse(stdout).runs.length > 0]).toEqual([0, true]);
    expect((await runCli(cwd, 'merge', 'results')).code).toBe(0);
  });

  it('is no pass without a run', async () => {
    const { code, stdout } = await runCli(project({}), 'run', 'small.yaml', '--budget', '0.001ms');
    expect([code, stdout]).toEqual([2, expect.stringContaining('its budget was spent (--budget): 1 run was not carried out')]);
  });

  it('ends after three broken runs in a row', async () => {
    const cwd = project({}, { fields: "launch() { throw new Error('no program'); }" });
    const { code, stdout } = await runCli(cwd, 'run', 'small.yaml', '--budget', '1h');
    expect([code, stdout]).toEqual([255, expect.stringContaining('it ended after 3 broken runs in a row')]);
  });
});

it.each([
  ['--jobs 2 --keep-running', 'cannot be used with'],
  ['--jobs 2 --world simulated', 'faultline sim'],
  ['--jobs some', '--jobs'],
  ['--budget 1m --seed 7', 'cannot be used with'],
  ['--budget 0', 'above 0'],
])('refuses run %s', async (args, message) => {
  expect(await runCli(folder.path, 'run', ...args.split(' '))).toMatchObject({ code: 254, stderr: expect.stringContaining(message) });
});
