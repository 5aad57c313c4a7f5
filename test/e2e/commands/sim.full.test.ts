import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { CampaignSummary, Plan, RunSummary } from '../../../src/core/index.ts';
import { latestRun, makeFolder, runCli, startCli, until } from '../support/cli.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

const small = ['--time-limit', '2', '--nodes', '3', '--reporter', 'json'];

describe('a simulated campaign of a correct system', () => {
  it('prints one JSON document that does not depend on the number of jobs', async () => {
    const [one, three] = await Promise.all(
      ['1', '3'].map((jobs) => runCli(folder.path, 'sim', '--seeds', '1..8', '--jobs', jobs, ...small)),
    );
    expect([one?.code, three?.code], one?.stderr).toEqual([0, 0]);
    expect(one?.stdout).toMatch(/^\{[^\n]*\}\n$/);
    const [a, b] = [one, three].map((result) => JSON.parse(result?.stdout ?? '') as CampaignSummary);
    expect(Object.keys(a ?? {}).sort()).toEqual(['exitCode', 'outcome', 'rates', 'runs', 'sometimes']);
    expect(a?.runs.map(({ seed }) => seed)).toEqual([1, 2, 3, 4, 5, 6, 7, 8]);
    expect(b?.runs).toEqual(a?.runs);
    expect(Object.keys(a?.rates ?? {}).sort()).toEqual(['eventsPerSecond', 'seedsPerSecond', 'simulatedSecondsPerSecond']);
    expect(existsSync(join(folder.path, 'results'))).toBe(false);
  });

  it('ends cleanly after Ctrl-C, with the runs so far', async () => {
    const { child, ended } = startCli(folder.path, ['sim', '--seeds', '1..1000000', '--jobs', '1', '--reporter', 'json']);
    let stderr = '';
    child.stderr?.on('data', (bytes) => {
      stderr += String(bytes);
    });
    await until('the first line of progress', () => stderr.includes('seeds/s'));
    child.kill('SIGINT');
    const { code, stdout } = await ended;
    const summary = JSON.parse(stdout) as CampaignSummary;
    expect([code, summary.outcome]).toEqual([2, 'inconclusive']);
    expect(summary.runs.length).toBeGreaterThan(0);
  });
});

describe('a simulated campaign with a planted bug', () => {
  let first: RunSummary | undefined;
  beforeAll(async () => {
    const { code, stdout } = await runCli(folder.path, 'sim', '--bug', 'stale-read', '--seeds', '1..50', ...small);
    const summary = JSON.parse(stdout) as CampaignSummary;
    expect([code, summary.outcome]).toEqual([1, 'violation']);
    first = summary.runs.at(-1);
  });

  it('keeps only the run that fails, with a command that repeats it', async () => {
    expect(first).toMatchObject({ outcome: 'violation', dir: expect.stringContaining('bug-stale-read'), digest: expect.any(String) });
    const again = first?.reproduce.replace('npx faultline ', '').split(' ') ?? [];
    const { code, stdout } = await runCli(folder.path, ...again, '--reporter', 'json');
    const [run] = (JSON.parse(stdout) as CampaignSummary).runs;
    expect([code, run?.digest, run?.seed]).toEqual([1, first?.digest, first?.seed]);
    expect(run?.dir).not.toBe(first?.dir);
    const checked = await runCli(folder.path, 'check', first?.dir ?? '', '--reporter', 'json');
    expect([checked.code, (JSON.parse(checked.stdout) as CampaignSummary).runs[0]?.digest]).toEqual([1, first?.digest]);
  });

  it('can be replayed, and the first event that differs is shown', async () => {
    const dir = first?.dir ?? '';
    expect(await runCli(folder.path, 'replay', dir)).toMatchObject({ code: 0, stdout: expect.stringMatching(/^identical\n/) });
    const events = readFileSync(join(dir, 'events.log'), 'utf8').split('\n');
    writeFileSync(join(dir, 'events.log'), events.map((line, i) => (i === 41 ? `${line} more` : line)).join('\n'));
    const { code, stdout } = await runCli(folder.path, 'replay', dir);
    expect(code).toBe(1);
    expect(stdout).toContain('the first event that differs is number 42');
    expect(stdout).toContain(`recorded  ${events[41]} more`);
    expect(stdout).toContain(`now       ${events[41]}\n`);
  });
});

describe('a user’s suite', () => {
  it('keeps its settings in simulation', async () => {
    const suite =
      'name: mine\nsystem: raft\nnodes: 4\nworkload: { name: kv, keys: 2 }\nconcurrency: 7\nrate: 50\ntimeLimit: 3s\nnemesis: { faults: [kill], interval: 1s, duration: 500ms }\n';
    writeFileSync(join(folder.path, 'mine.yaml'), suite);
    const { code, stderr } = await runCli(folder.path, 'run', 'mine.yaml', '--world', 'simulated', '--seed', '3', '--verbose');
    expect(code, stderr).toBe(0);
    const plan = JSON.parse(readFileSync(join(latestRun(folder.path), 'plan.json'), 'utf8')) as Plan;
    expect(plan.system.nodes).toHaveLength(4);
    expect(plan).toMatchObject({ load: { concurrency: 7, ratePerSecond: 50 }, workload: { keyCount: 2 }, phases: { safetyMs: 3000 } });
    expect([...new Set(plan.faults.map(({ kind }) => kind))]).toEqual(['kill']);
    const ofMajorityPhase = (plan.core?.stops.length ?? 0) + (plan.core?.cuts.length ?? 0);
    const counts = `${plan.faults.length + ofMajorityPhase} fault${plan.faults.length + ofMajorityPhase === 1 ? '' : 's'}`;
    expect(stderr).toContain(`mine: 4 raft nodes, workload kv, ${counts}, simulated, seed 3, strategy swarm\n`);
  });
});

it('runs the seeds of all --seed options and a suite after --bail, and warns of a misspelt setting', async () => {
  const config = '{ electionTimeoutMS: 300, zebra: 1 }';
  writeFileSync(join(folder.path, 'slip.yaml'), `name: slip\nsystem: raft\nworkload: kv\nconfig: ${config}\n`);
  const { stdout, stderr } = await runCli(folder.path, 'sim', '--seed', '1', '--seeds', '2..3', '--bail', 'slip.yaml', ...small);
  expect((JSON.parse(stdout) as CampaignSummary).runs.map(({ seed }) => seed)).toEqual([1, 2, 3]);
  expect(stderr.match(/.*declares no.*/g)).toEqual([
    'faultline: slip.yaml: config: the system declares no setting "electionTimeoutMS"; did you mean "electionTimeoutMs"?',
  ]);
});

describe('bad usage', () => {
  it.concurrent.each([
    [['sim', '--seeds', '5..1'], '--seeds'],
    [['sim', '--seeds', 'many'], '1..5000'],
    [['sim', '--jobs', '0'], '--jobs'],
    [['sim', '--time-limit', '0'], 'a duration above 0'],
    [['shrink', 'no-such-run', '--budget', '0'], '--budget'],
    [['sim', '--explore', 'luck'], 'swarm'],
    [['sim', '--bug', 'no-such-bug'], 'stale-read'],
    [['sim', '--nemesis', 'earthquake'], 'earthquake'],
    [['run', '--world', 'elsewhere'], 'simulated'],
    [['replay', 'no-such-run'], 'no-such-run'],
  ])('%j exits 254 with the expected value', async (args, word) => {
    const { code, stdout, stderr } = await runCli(folder.path, ...args, '--reporter', 'json');
    expect(code).toBe(254);
    expect(stderr).toContain(word);
    expect(JSON.parse(stdout)).toMatchObject({ outcome: 'broken', exitCode: 254, runs: [] });
  });
});
