/**
 * In a project that installed only the packed file: the example's test, every command of the README and docs/guides/suites.md, and the
 * other commands of the program.
 */
import { spawn, spawnSync } from 'node:child_process';
import { chmodSync, cpSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { optimizeLater } from '../support/cli.ts';
import { makeInstalledProject, repository, shortenOwnSuite } from '../support/own-project.ts';
import { save, stepsOf } from './support/pages.ts';

const folder = makeInstalledProject();
const project = folder.path;
const programs = join(project, 'node_modules', '.bin');
afterAll(() => folder.remove());

const readText = (path: string): string => readFileSync(join(repository, path), 'utf8');

describe('the test of the example', () => {
  const installed = join(project, 'node_modules', 'faultline');
  const store = join(project, 'store');

  it('passes, and its assertion explains the violation if the store has a bug', () => {
    symlinkSync(join(repository, 'node_modules', 'vitest'), join(project, 'node_modules', 'vitest'));
    cpSync(join(installed, 'dist/src/cli/commands/init/templates/own-system'), store, { recursive: true });
    cpSync(join(installed, 'docs/examples/own-system/faults.spec.mjs'), join(store, 'faults.spec.mjs'));
    const text = readFileSync(join(store, 'faults.spec.mjs'), 'utf8');
    writeFileSync(
      join(store, 'bug.spec.mjs'),
      text.replace('run({ ...store,', "run({ ...store, bug: 'local-reads', stopOnViolation: true,"),
    );
    const { status, stdout, stderr } = runVitest();
    expect([status, stdout]).toEqual([1, expect.stringContaining('1 failed | 1 passed')]);
    expect(stdout).toContain('✓ faults.spec.mjs');
    expect(stderr).toContain('Your service gave wrong answers');
    expect(stderr).toMatch(/ report +\/.+\/store\/results\/.+\/report\.html\n.* again +npx faultline run .*--bug local-reads/);
  });

  function runVitest(): ReturnType<typeof spawnSync> {
    // Without the environment of this test run, which would change Vitest's behaviour.
    const env = { PATH: process.env['PATH'], HOME: process.env['HOME'], NO_COLOR: '1' };
    return spawnSync(process.execPath, ['../node_modules/vitest/vitest.mjs', 'run', '--maxWorkers=1', '--no-isolate'], {
      cwd: store,
      env,
      encoding: 'utf8',
    });
  }
});

/** What the two pages do not show. Most of these commands use the results of earlier ones. */
const otherCommands = [
  'run --nodes 3 --nemesis partition-leader,kill --time-limit 5s',
  'check results/latest',
  'check results/latest/history.jsonl --model kv',
  'check results/latest/trace --checkers raft-safety',
  'report results/latest --open',
  'report results/latest --export csv',
  'serve',
  'run --scenario deposed-leader,lagging-candidate --world simulated --seed 1',
  'init --only suite',
  'run faultline.yaml --world simulated --seed 7',
  'baseline baseline.json',
  'run faultline.yaml --world simulated --seed 7 --shard 1/2 --results shard-1',
  'run faultline.yaml --world simulated --seed 7 --shard 2/2 --results shard-2',
  'merge shard-1 shard-2 --output all',
  'sim --seeds 1..20',
  'sim --bug commit-previous-term',
  'replay results/latest',
  'shrink results/latest',
  'run results/latest/plan.json',
  'bugs',
  'bugs run stale-read ack-before-fsync',
  'bugs run stale-read --world local',
  'list',
  'list kill-leader',
  'doctor',
  'doctor faultline.yaml',
  'clean --keep 20',
  'maelstrom test --help',
  'raft --help',
].map((command) => `npx faultline ${command}`);

describe('the README, the page on suites, and the other commands', () => {
  const suitesPage = readText('docs/guides/suites.md');
  const pages = readText('README.md') + suitesPage;
  const shownCommands = [...pages.matchAll(/^ {4}(npx faultline .+?)(?: {2,}.*)?$|`(npx faultline [^`]+)`/gm)].map(
    ([, line, inline]) => line ?? inline ?? '',
  );
  const commands = [...shownCommands, ...otherCommands];

  beforeAll(() => {
    for (const step of stepsOf(suitesPage)) if (step.kind === 'file') save(project, step);
  });

  it('has commands', () => {
    expect(shownCommands.length).toBeGreaterThan(7);
    // `--open` starts this program instead of a browser.
    writeFileSync(join(programs, 'xdg-open'), '#!/bin/sh\n');
    chmodSync(join(programs, 'xdg-open'), 0o755);
  });

  // In the order of the pages, because most commands use the results of earlier ones.
  it.each(commands)('%s', async (command) => {
    if (command.endsWith(' run faultline/suite.yaml')) shortenOwnSuite(join(project, 'faultline', 'suite.yaml'));
    if (command.includes(' counter.py '))
      cpSync(join(project, 'node_modules/faultline/docs/examples/crash/counter.py'), join(project, 'counter.py'));
    const { code, output } = await enter(command, { npx: command === commands[0] });
    expect(code, output).toBe(expectedCode(command));
  });
});

function expectedCode(command: string): number {
  return command.includes('--bug') || command.includes('plan.json') ? 1 : 0;
}

/** Options that make a command shorter, and change nothing that is tested here. */
function faster(command: string): string {
  // The first violation suffices, and real processes need not go on for ten seconds.
  if (command.includes(' run --bug ') || command.endsWith(' run faultline/suite.yaml')) return ' --stop-on-violation';
  // With a fixed seed, the run has the same faults each time.
  if (command.includes(' run --nodes ')) return ' --rate 50 --seed 1';
  // The tests of `ci-recipes` run the suite of `init` in full.
  if (command.includes(' run faultline.yaml ')) return ' --time-limit 4s';
  // The load under which each fault is tried grows with the number of nodes.
  if (command.includes(' doctor ')) return ' --nodes 2';
  // Twenty seeds are not worth a second worker.
  if (command.includes(' sim --bug ') || command.includes(' bugs run ')) return ' --jobs 1';
  if (command.includes(' sim ')) return ' --jobs 1 --nodes 3 --rate 20';
  return command.includes(' shrink ') ? ' --budget 1s' : '';
}

/** Runs a command in a shell. `faultline serve` is ended with Ctrl-C when it has started. */
function enter(command: string, { npx = false } = {}): Promise<{ readonly code: number | null; readonly output: string }> {
  // For an installed package, npx only starts the program in `.bin`, which is faster without npx.
  const installed = npx ? command : command.replace('npx faultline', `exec node ${optimizeLater} node_modules/.bin/faultline`);
  const line = `${installed}${faster(command)}`;
  // The commands must not detect CI, even if this test runs there.
  const env = { ...process.env, CI: '', PATH: `${programs}:${process.env['PATH']}` };
  const child = spawn('sh', ['-c', line], { cwd: project, env, stdio: ['ignore', 'pipe', 'pipe'], detached: true });
  let isRunning = true;
  child.on('exit', () => {
    isRunning = false;
  });
  const signal = (name: NodeJS.Signals): void => {
    if (isRunning && child.pid !== undefined) process.kill(-child.pid, name);
  };
  // If the test fails, the program may still be running.
  onTestFinished(() => signal('SIGKILL'));
  let output = '';
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (bytes) => {
      const isServing = output.includes('Ctrl-C');
      output += String(bytes);
      if (command.endsWith(' serve') && !isServing && output.includes('Ctrl-C')) signal('SIGINT');
    });
  return new Promise((resolve) => child.on('close', (code) => resolve({ code, output })));
}
