/** Signals end the commands that simulate. Each has work for hours here, so only the signal can end it. */
import { cpSync, existsSync, readdirSync, readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { simulate } from '../../../src/api/index.ts';
import { type CampaignSummary, orUndefined, type RunVerdict } from '../../../src/core/index.ts';
import { listRunFolders } from '../../../src/store/index.ts';
import { untilGone } from '../../support/wait.ts';
import { type CliResult, runBuilt, startCli, until } from '../support/cli.ts';
import { makeProject, repository } from '../support/own-project.ts';

const folder = makeProject();
afterAll(() => folder.remove());
const at = (...path: string[]): string => join(folder.path, ...path);
cpSync(join(repository, 'bench/programs'), folder.path, { recursive: true });
symlinkSync(join(repository, 'node_modules/express'), at('node_modules/express'));

const endless = ['--time-limit', '10h'];
const run = ['run', '--world', 'simulated', ...endless];

/** Sends the signal once `isReady` holds for the process. */
async function signalled(signal: NodeJS.Signals, args: readonly string[], isReady: (pid: number) => boolean): Promise<CliResult> {
  const { child, ended } = startCli(folder.path, args);
  await until('the command to be at work', () => isReady(child.pid ?? 0));
  child.kill(signal);
  return await ended;
}

function hasAnswers(results: string, runCount = 1): boolean {
  const historyOf = (dir: string): string => orUndefined(() => readFileSync(join(dir, 'history.jsonl'), 'utf8')) ?? '';
  return listRunFolders(at(results)).filter(({ dir }) => historyOf(dir).includes('"type":"ok"')).length >= runCount;
}

/** Node catches SIGINT and SIGTERM from its start, but SIGHUP only for a listener. Its bit is the lowest. */
function handlesSignals(pid: number): boolean {
  return /^SigCgt:\s+\w*[13579bdf]$/m.test(readFileSync(`/proc/${pid}/status`, 'utf8'));
}

/** Starting takes far less processor time than this. */
function isSimulating(pid: number): boolean {
  const userTicks = Number(readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]?.split(' ')[11]);
  return handlesSignals(pid) && userTicks > 300;
}

describe('a simulated run', () => {
  it.each([
    ['SIGINT', 'raft'],
    ['SIGTERM', 'raft'],
    ['SIGHUP', 'raft'],
    ['SIGTERM', './express/system.mjs'],
  ] as const)('ends at %s as a real one does, and replays identically: %s', async (signal, system) => {
    const results = `${signal}-${system.replaceAll(/\W/g, '')}`;
    const args = [...run, '--system', system, '--seed', '1', '--results', results];
    const { code, stdout, stderr } = await signalled(signal, args, () => hasAnswers(results));
    expect([code, stderr]).toEqual([2, expect.stringContaining(`${signal}: stopping`)]);
    expect(stdout).toContain(`INCONCLUSIVE  Not decided: interrupted by ${signal}`);
    const verdict: RunVerdict = JSON.parse(readFileSync(at(results, 'latest/verdict.json'), 'utf8'));
    expect(verdict).toMatchObject({ outcome: 'inconclusive', reason: `interrupted by ${signal}` });
    expect(['report.html', 'running.json'].map((name) => existsSync(at(results, 'latest', name)))).toEqual([true, false]);
    const replayed = await runBuilt(folder.path, 'replay', 'latest', '--results', results);
    expect(replayed).toMatchObject({ code: 0, stdout: expect.stringMatching(/^identical/) });
  });

  it('is the last of its campaign', async () => {
    const { code } = await signalled('SIGINT', [...run, '--seeds', '1..3', '--results', 'three'], () => hasAnswers('three'));
    expect([code, listRunFolders(at('three')).length]).toEqual([2, 1]);
  });

  it('ends in a worker process', async () => {
    const args = [...run, '--scenario', 'deposed-leader', '--seeds', '1..1000', '--jobs', '2', '--results', 'jobs', '--reporter', 'json'];
    const { code, stdout } = await signalled('SIGTERM', args, () => hasAnswers('jobs'));
    const { runs }: CampaignSummary = JSON.parse(stdout);
    expect([code, runs.filter(({ outcome }) => outcome === 'broken')]).toEqual([2, []]);
    expect(listRunFolders(at('jobs')).filter(({ dir }) => !existsSync(join(dir, 'verdict.json')))).toEqual([]);
  });

  it('keeps a violation that it has found, which can be shrunk, and a signal ends the first run of a shrink', async () => {
    const { child, ended } = startCli(folder.path, [...run, '--bug', 'stale-read', '--seed', '1', '--results', 'found']);
    let stderr = '';
    child.stderr?.on('data', (bytes) => {
      stderr += String(bytes);
    });
    await until('a finding', () => stderr.includes('found by'));
    child.kill('SIGINT');
    expect(await ended).toMatchObject({ code: 1 });
    const shrunk = await runBuilt(folder.path, 'shrink', 'found/latest', '--budget', '2s', '--results', 'shrunk');
    expect(shrunk.code, shrunk.stderr).toBe(0);
    // The plan alone does not say where the run has ended.
    const stopped = await signalled('SIGTERM', ['shrink', 'found/latest/plan.json', '--results', 'found'], handlesSignals);
    expect(stopped).toMatchObject({ code: 2, stderr: expect.stringContaining('the search was interrupted') });
    expect(listRunFolders(at('found'))).toHaveLength(1);
  });
});

describe('a seed in a thread', () => {
  it('is abandoned by sim, and counts as not run', async () => {
    const result = await signalled('SIGTERM', ['sim', '--seeds', '1..2', '--jobs', '1', ...endless, '--results', 'seeds'], isSimulating);
    expect(result).toMatchObject({ code: 2, stdout: expect.stringContaining('it was interrupted: 2 seeds were not run') });
    expect(existsSync(at('seeds'))).toBe(false);
  });

  it('is abandoned at the signal of the API', async () => {
    const signal = AbortSignal.timeout(3000);
    await expect(simulate({ seeds: '1..2', timeLimit: '10h', results: at('api'), signal })).rejects.toMatchObject({ name: 'TimeoutError' });
  });
});

describe('an export', () => {
  it.each(['chrome-trace', 'bundle'])('as %s leaves no temporary file at a signal', async (format) => {
    const results = `export-${format}`;
    await runBuilt(folder.path, 'run', '--world', 'simulated', '--time-limit', '20s', '--seed', '1', '--results', results);
    const isUnfinished = (): boolean => readdirSync(at(results, 'latest')).some((name) => name.endsWith('.tmp'));
    const { code } = await signalled('SIGINT', ['report', '--export', format, '--results', results], isUnfinished);
    expect(code).toBeNull();
    await untilGone('the temporary file', () => !isUnfinished());
  });
});
