import { existsSync, mkdtempSync, readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { type HistoryEvent, orUndefined } from '../../../src/core/index.ts';
import { LEAK, untilGone } from '../../support/wait.ts';
import { latestRun, makeFolder, processesOf, runCli, startCli, until } from '../support/cli.ts';
import { guardOf, listeningSockets, nodeProcess, stateOf, stillListening } from '../support/leftovers.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

const suite = join(folder.path, 'overlap.yaml');
// The kills last longer than the test, which ends the run early.
const kills = Array.from({ length: 190 }, (_, i) => `    - { kind: kill, target: n2, at: ${1 + 3 * i}s, for: 200ms }\n`);
writeFileSync(
  suite,
  `name: overlap
system: raft
nodes: 3
workload: kv
timeLimit: 10m
seeds: 1
nemesis:
  schedule:
    - { kind: pause, target: n1, at: 500ms, for: 9m }
${kills.join('')}`,
);

describe('a run that is ended early', () => {
  it('leaves no process or socket if it is killed while a node is paused and another starts, and can be checked', async () => {
    const { child, ended } = startCli(folder.path, ['run', suite]);
    const harness = child.pid ?? 0;
    await freezeInRestart(harness);
    expect(stateOf(nodeProcess(folder.path, 'n1')?.pid ?? 0)).toBe('T');
    const guard = guardOf(harness) ?? 0;
    const pids = processesOf(folder.path).map(Number);
    const sockets = listeningSockets([harness, ...pids]);
    expect([pids.length, stateOf(guard)]).toEqual([3, 'S']);
    // Two sockets of each running node, and those of the proxies.
    expect(sockets.length).toBeGreaterThan(4);

    child.kill('SIGKILL');
    await ended;
    await untilGone('every process', () => processesOf(folder.path).length === 0);
    await until('the guard to remove the working folder', () => !existsSync(join(latestRun(folder.path), 'work')));
    await untilGone('the guard', () => stateOf(guard) === undefined || stateOf(guard) === 'Z');
    expect(stillListening(sockets), LEAK).toEqual([]);
    expect(activeFaults()).toEqual(['pause n1', 'kill n2']);
    const checked = await runCli(folder.path, 'check', 'results/latest', '--reporter', 'json');
    expect(checked.code).toBe(2);
    expect(JSON.parse(checked.stdout)).toMatchObject({
      outcome: 'inconclusive',
      runs: [{ checkers: { linearizability: { verdict: 'valid' } } }],
    });
  });

  it('is still a violation in `check` if it is killed after a finding', async () => {
    const { child, ended } = startCli(folder.path, ['run', suite, '--bug', 'stale-read']);
    let stderr = '';
    child.stderr?.on('data', (bytes) => {
      stderr += String(bytes);
    });
    await until('a finding', () => stderr.includes('found by raft-safety'));
    child.kill('SIGKILL');
    await ended;
    await untilGone('every process', () => processesOf(folder.path).length === 0);
    expect((await runCli(folder.path, 'check', 'results/latest')).code).toBe(1);
  });

  it('does not wait after Ctrl-C for a node that never becomes ready again', async () => {
    const cwd = mkdtempSync(join(folder.path, 'unready-'));
    await runCli(cwd, 'init', '--own');
    const module = join(cwd, 'faultline', 'system.mjs');
    const library = new URL('../../../dist/src/system/index.js', import.meta.url).href;
    writeFileSync(module, readFileSync(module, 'utf8').replace("'faultline/system'", JSON.stringify(library)));
    const server = join(cwd, 'faultline', 'server.mjs');
    const hangsInSecondBoot = `
      import * as files from 'node:fs';
      const mark = process.argv[process.argv.indexOf('--data') + 1] + '/started';
      if (files.existsSync(mark)) await new Promise(() => setInterval(() => {}, 1000));
      files.writeFileSync(mark, '');`;
    writeFileSync(server, `${hangsInSecondBoot}\n${readFileSync(server, 'utf8')}`);
    const nemesis = { schedule: [{ kind: 'kill', target: 'n1', at: '100ms', for: '9m' }] };
    const settings = { system: './faultline/system.mjs', nodes: 1, workload: 'register', timeLimit: '10m', readyTimeout: '1h', nemesis };
    writeFileSync(join(cwd, 'suite.yaml'), JSON.stringify({ name: 'unready', seeds: 1, ...settings }));
    const { child, ended } = startCli(cwd, ['run', 'suite.yaml']);
    await until(
      'the kill',
      () => orUndefined(() => readFileSync(join(latestRun(cwd), 'history.jsonl'), 'utf8'))?.includes('fault-begin') === true,
    );
    child.kill('SIGINT');
    const { code, stdout, stderr } = await ended;
    expect(code, stdout + stderr).toBe(2);
    expect(processesOf(cwd), LEAK).toEqual([]);
  });

  it('is inconclusive after Ctrl-C, with a verdict and a report, and leaves no process or socket', async () => {
    const earlier = realpathSync(latestRun(folder.path));
    const { child, ended } = startCli(folder.path, ['run', suite, '--reporter', 'json']);
    await until('the pause', () => realpathSync(latestRun(folder.path)) !== earlier && activeFaults().join() === 'pause n1');
    const sockets = listeningSockets([child.pid ?? 0, ...processesOf(folder.path).map(Number)]);
    process.kill(-(child.pid ?? 0), 'SIGINT');
    const { code, stdout } = await ended;
    expect(code).toBe(2);
    expect(JSON.parse(stdout)).toMatchObject({ outcome: 'inconclusive', exitCode: 2 });
    expect(processesOf(folder.path), LEAK).toEqual([]);
    expect(stillListening(sockets), LEAK).toEqual([]);
    expect(existsSync(join(latestRun(folder.path), 'work')), LEAK).toBe(false);
    expect(existsSync(join(latestRun(folder.path), 'verdict.json'))).toBe(true);
    expect(existsSync(join(latestRun(folder.path), 'report.html'))).toBe(true);
  });
});

/**
 * Stops the harness while n1 is paused and n2 is restarting: the new process of n2 exists, and the history does not contain the end of
 * the kill yet. If the harness was stopped too late, it continues, and the next restart is tried.
 */
async function freezeInRestart(harness: number): Promise<void> {
  for (let boot = 2; ; boot += 1) {
    await until(`start ${boot} of n2`, () => (nodeProcess(folder.path, 'n2')?.boot ?? 0) >= boot);
    process.kill(harness, 'SIGSTOP');
    await until('the harness to be stopped', () => stateOf(harness) === 'T');
    if (activeFaults().join() === 'pause n1,kill n2') return;
    process.kill(harness, 'SIGCONT');
  }
}

/** Faults of the newest run that have begun and not ended. */
function activeFaults(): string[] {
  const active = new Map<string, string>();
  for (const { f, value } of eventsOf(join(latestRun(folder.path), 'history.jsonl'))) {
    const { id, kind, target } = value as { readonly id: string; readonly kind: string; readonly target: readonly string[] };
    if (f === 'fault-begin') active.set(id, `${kind} ${target.join()}`);
    if (f === 'fault-end') active.delete(id);
  }
  return [...active.values()];
}

/** The nemesis events of a history. The last line is left out, because it may be incomplete. */
function eventsOf(file: string): HistoryEvent[] {
  const lines = existsSync(file) ? readFileSync(file, 'utf8').split('\n').slice(0, -1) : [];
  return lines.map((line) => JSON.parse(line) as HistoryEvent).filter(({ process }) => process === 'nemesis');
}
