import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import type { RunVerdict } from '../../../src/core/index.ts';
import { until } from '../../support/wait.ts';
import { latestRun, main, makeFolder, runCli, startCli } from '../support/cli.ts';
import { writeSuite } from '../support/suites.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

const partitions = 'nemesis: { faults: [partition-leader], interval: 2s, duration: 1s }';
/** Without `raft-safety`, only the clients' answers show the bug. */
const staleRead = `bug: stale-read, checkers: [linearizability], ${partitions}`;
const staleReadInScenarios = 'bug: stale-read, checkers: [linearizability], nemesis: { scenarios: true }';

async function run(name: string, entry: string, ...args: string[]) {
  const suite = writeSuite(folder.path, name, [`{ name: kv, seeds: 1, ${entry} }`]);
  const result = await runCli(folder.path, 'run', suite, ...(args.includes('--world') ? [] : ['--world', 'simulated']), ...args);
  const dir = latestRun(folder.path);
  const verdict: RunVerdict = JSON.parse(readFileSync(join(dir, 'verdict.json'), 'utf8'));
  return { ...result, dir, verdict };
}

const cli = (...args: string[]) => runCli(folder.path, ...args);

describe('--stop-on-violation', () => {
  it.each(['simulated', 'local'])('ends the load of a %s run at a wrong answer, and still reads the keys', async (world) => {
    const { code, dir, verdict } = await run(`stop-${world}`, `timeLimit: 10m, ${staleRead}`, '--stop-on-violation', '--world', world);
    expect(code).toBe(1);
    expect(verdict.loadEnd?.reason).toBe('a violation was found, and --stop-on-violation was given');
    expect(verdict.findings?.[0]).toMatchObject({ checker: 'linearizability' });
    expect(readFileSync(join(dir, 'history.jsonl'), 'utf8')).toContain('"name":"final-reads"');
  });

  it.each([
    ['a wrong answer', staleRead],
    ['a finding in a trace', `bug: stale-read, ${partitions}`],
  ])('leaves a simulation that replays exactly, after %s', async (_, entry) => {
    const { dir, verdict } = await run('replayed', `timeLimit: 50s, ${entry}`, '--stop-on-violation');
    expect(verdict.durationMs).toBeLessThan(40_000);
    const replayed = await cli('replay', dir, '--reporter', 'json');
    expect(JSON.parse(replayed.stdout)).toMatchObject({ identical: true, comparedBy: 'events' });
  });

  // Drawn faults lose their hours before the search begins. Scenarios lose them in the search, so it must not be cut short.
  it.each([
    ['drawn faults', staleRead, '1s'],
    ['scenarios', staleReadInScenarios, '5m'],
  ])('leaves a run with %s that shrinks without its remaining hours, and says what it left out', async (_, entry, budget) => {
    const { dir, stdout } = await run('hours', `timeLimit: 8h, ${entry}`, '--stop-on-violation');
    expect(stdout).toMatch(/^ {2}again .* --stop-on-violation$/m);
    expect(stdout).toContain('the load ended early');
    expect(stdout).not.toMatch(/^ {2}faults .*(failed|none planned)/m);
    const shrunk = await cli('shrink', dir, '--budget', budget, '--reporter', 'json');
    expect(shrunk.code).toBe(0);
    const plan = JSON.parse(readFileSync(join(JSON.parse(shrunk.stdout).dir, 'plan.json'), 'utf8'));
    expect(plan.phases.safetyMs).toBeLessThan(60_000);
    const { before, after } = JSON.parse(shrunk.stdout);
    for (const field of ['nodes', 'operations', 'faults']) expect(after[field]).toBeLessThanOrEqual(before[field]);
  });

  it('leaves a run with scenarios whose load also ends early when the budget of shrink allows no search', async () => {
    const { dir } = await run('no-budget', `timeLimit: 8h, ${staleReadInScenarios}`, '--stop-on-violation');
    const shrunk = await cli('shrink', dir, '--budget', '1ms', '--reporter', 'json');
    const result = JSON.parse(shrunk.stdout);
    expect([shrunk.code, result.end]).toEqual([0, 'budget']);
    const verdict: RunVerdict = JSON.parse(readFileSync(join(result.dir, 'verdict.json'), 'utf8'));
    expect(verdict.outcome).toBe('violation');
    expect(verdict.durationMs).toBeLessThan(60_000);
  });

  it('changes nothing in a run without a violation', async () => {
    const plain = await run('plain', 'timeLimit: 5s');
    const watched = await run('plain', 'timeLimit: 5s', '--stop-on-violation');
    expect([watched.code, watched.verdict.digest]).toEqual([0, plain.verdict.digest]);
  });

  it('keeps the load of an entry that expects a violation', async () => {
    const { code, verdict } = await run('expected', `timeLimit: 20s, expect: violation, ${staleRead}`, '--stop-on-violation');
    expect([code, verdict.loadEnd]).toEqual([0, undefined]);
  });
});

describe('a wrong answer during a long run with known findings', () => {
  const runWith = (known: string) => run('known', `timeLimit: 121s, rate: 10, known: [{ ${known}, reason: filed }], ${staleRead}`);

  it('is printed at once if they are of another checker', async () => {
    const { code, stderr } = await runWith('checker: crashes');
    expect([code, stderr]).toEqual([1, expect.stringMatching(/^found by linearizability: Stale read/m)]);
  });

  it('is not printed if it may be one of them', async () => {
    const { code, stderr } = await runWith('rule: not-linearizable');
    expect([code, stderr]).toEqual([0, expect.not.stringContaining('found by')]);
  });
});

describe('a limit', () => {
  it('of the disk ends the load, and the run stays inconclusive when it is checked again or replayed', async () => {
    const { code, stdout, dir, verdict } = await run('disk', 'timeLimit: 10m, limits: { diskMiB: 1, minOkDuringFaults: 1 }');
    expect(code).toBe(2);
    expect(stdout.replace(/\s+/g, ' ')).toContain('limits.diskMiB allows 1 MiB');
    expect(verdict.checkers['linearizability']).toEqual({ verdict: 'valid' });
    expect((await cli('check', dir)).code).toBe(2);
    expect(JSON.parse((await cli('replay', dir, '--reporter', 'json')).stdout)).toMatchObject({ identical: true });
  });

  it('of the memory ends the load on real processes', async () => {
    const { code, verdict } = await run('memory', 'timeLimit: 10m, limits: { memoryMiB: 1 }', '--world', 'local');
    expect(code).toBe(2);
    expect(verdict.reason).toMatch(/^a limit ended the load after .*; Faultline used .* limits\.memoryMiB allows 1 MiB$/);
  });

  it('that ends a control leaves open whether its bug is found', async () => {
    const { code, stdout } = await run('control', 'timeLimit: 10m, expect: violation, limits: { memoryMiB: 1 }');
    expect(code).toBe(2);
    expect(stdout.replace(/\s+/g, ' ')).toContain('1 of its 1 runs ended early: a limit ended the load');
    expect((await run('control', 'timeLimit: 2s, expect: violation')).code).toBe(1);
  });

  it('is the reason that a suite gives, instead of the faults and goals that were left', async () => {
    const entries = ['memoryMiB', 'diskMiB'].map(
      (key) => `{ name: ${key}, seeds: 1..2, timeLimit: 1m, limits: { ${key}: 1 }, ${partitions} }`,
    );
    const suite = writeSuite(folder.path, 'reasons', entries);
    const { code, stdout } = await cli('run', suite, '--world', 'simulated', '--explore', 'random', '--reporter', 'text,markdown=cut.md');
    expect(code).toBe(2);
    const text = stdout.replace(/\s+/g, ' ');
    for (const key of ['memoryMiB', 'diskMiB']) expect(text).toContain(`limits.${key} allows 1 MiB`);
    expect(text).not.toMatch(/vacuity|never became active|has shown/);
    expect(readFileSync(join(folder.path, 'cut.md'), 'utf8')).not.toMatch(/\d failed \|/);
  });

  it('does not hide a violation', async () => {
    const { code, verdict } = await run('both', `timeLimit: 10m, limits: { diskMiB: 10 }, ${staleRead}`);
    expect([code, verdict.loadEnd?.reason]).toEqual([1, expect.stringContaining('limits.diskMiB')]);
  });
});

describe('traces: retain-on-failure', () => {
  const hasTraces = (dir: string) => ['trace', 'events.log'].map((name) => existsSync(join(dir, name)));

  it('removes the traces of a pass, which can still be checked, replayed and reported', async () => {
    const { code, dir } = await run('discarded', 'traces: retain-on-failure');
    expect([code, hasTraces(dir)]).toEqual([0, [false, false]]);
    const checked = await cli('check', dir, '--reporter', 'json');
    expect(checked.code).toBe(0);
    expect(JSON.parse(checked.stdout).runs[0].note).toContain('raft-safety did not run again');
    expect((await cli('replay', dir)).code).toBe(0);
    expect((await cli('report', dir)).code).toBe(0);
  });

  it.each([
    ['a violation', `timeLimit: 10s, ${staleRead}`, 1],
    ['an inconclusive run', 'limits: { minOkDuringFaults: 100000 }', 2],
    ['a run that misses a limit of the gate', 'gate: { minOk: 100000 }', 1],
  ])('keeps those of %s', async (_, entry, expected) => {
    const { code, dir } = await run('kept', `traces: retain-on-failure, ${entry}`);
    expect([code, hasTraces(dir)]).toEqual([expected, [true, true]]);
  });
});

it('checks a history that does not fit into memory like a short one, and leaves no temporary file', async () => {
  const { code, dir, verdict } = await run('spilled', `timeLimit: 14s, nodes: 1, concurrency: 60, rate: 1800, nemesis: none`);
  expect(code).toBe(0);
  const events = readFileSync(join(dir, 'history.jsonl'), 'utf8').trim().split('\n');
  expect(events.length).toBeGreaterThan(40_000);
  expect(verdict.ops.ok).toBe(events.filter((line) => line.includes('"type":"ok"')).length);
  expect(verdict.results['linearizability']?.counts?.['operations']).toBe(events.filter((line) => line.includes('"type":"invoke"')).length);
  expect(readdirSync(dir).filter((name) => name.startsWith('.'))).toEqual([]);
  const checked = await cli('check', dir, '--reporter', 'json');
  expect(JSON.parse(checked.stdout).runs[0]).toMatchObject({ outcome: 'pass', ops: verdict.ops });
});

// The mount is private to the command, and disappears with it.
const canMount = spawnSync('unshare', ['-rm', 'mount', '-t', 'tmpfs', 'none', folder.path]).status === 0;

it.skipIf(!canMount).each(['1m', '2m', '3m', '4m'])('a full results disk of %s breaks a simulated run, and blames no node', (size) => {
  mkdirSync(join(folder.path, 'small'), { recursive: true });
  const script = `mount -t tmpfs -o size=${size} none small && exec "$@"`;
  const command = [process.execPath, main, 'run', '--world', 'simulated', '--seed', '1', '--results', 'small'];
  const { status, stdout, stderr } = spawnSync('unshare', ['-rm', 'sh', '-c', script, 'sh', ...command], {
    cwd: folder.path,
    encoding: 'utf8',
  });
  expect(status, stdout + stderr).toBe(255);
  expect(stdout).toMatch(/^BROKEN.*ENOSPC/ms);
  expect(stdout).not.toContain('crashed');
});

describe('an interrupted run', () => {
  /** Sends the signal when the first fault has ended. */
  async function interrupt(signal: NodeJS.Signals, results: string, ...args: string[]) {
    const { child, ended } = startCli(folder.path, ['run', ...args, '--seed', '1', '--time-limit', '10m', '--results', results]);
    const readFile = (name: string): string => {
      const path = join(folder.path, results, 'latest', name);
      return existsSync(path) ? readFileSync(path, 'utf8') : '';
    };
    await until('a fault', () => readFile('history.jsonl').includes('fault-end'));
    child.kill(signal);
    return { ...(await ended), verdict: readFile('verdict.json') };
  }

  it('does not blame a node for the majority phase that it left out', async () => {
    const { code, verdict } = await interrupt('SIGINT', 'interrupted');
    expect(code).toBe(2);
    expect(verdict).not.toContain('never asked to serve');
  });

  it.each(['SIGINT', 'SIGTERM'] as const)('of a control leaves open whether its bug is found, after %s', async (signal) => {
    const suite = writeSuite(folder.path, signal, [`{ name: kv, expect: violation, ${partitions} }`]);
    const { code, stdout } = await interrupt(signal, signal, suite);
    expect(code).toBe(2);
    expect(stdout.replace(/\s+/g, ' ')).toContain(`1 of its 1 runs ended early: interrupted by ${signal}`);
  });
});
