/** A run on real processes leaves no processes behind, whether the test that started it aborts it or is killed. */
import { spawn } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { latestRun, processesOf, until } from '../../test/e2e/support/cli.ts';
import { makeProject } from '../../test/e2e/support/own-project.ts';
import { LEAK, untilGone } from '../../test/support/wait.ts';

const folder = makeProject();
afterAll(() => folder.remove());

/** A test program with a run of ten minutes. It prints the error that the run ended with. */
const script = join(folder.path, 'test.mjs');
writeFileSync(
  script,
  `import { run } from 'faultline';
  const listened = process.eventNames().length;
  const stop = new AbortController();
  process.stdin.once('data', () => stop.abort(new Error('stopped')));
  const ended = await run({ nodes: 3, timeLimit: '10m', seed: 1, signal: stop.signal }).catch((error) => error);
  console.log(ended.message, process.eventNames().length - listened);
  process.exit();`,
);

it.each(['an abort', 'a kill'])('%s of the test ends its run cleanly', async (end) => {
  const test = spawn(process.execPath, [script], { cwd: folder.path, stdio: ['pipe', 'pipe', 'inherit'] });
  let output = '';
  test.stdout.on('data', (bytes) => {
    output += String(bytes);
  });
  const closed = new Promise((resolve) => test.once('close', resolve));
  await until('three nodes', () => processesOf(folder.path).length === 3);
  if (end === 'a kill') test.kill('SIGKILL');
  else test.stdin.write('stop\n');
  await closed;
  expect(output).toBe(end === 'a kill' ? '' : 'stopped 0\n');
  // An aborted test waits for its run. A killed test cannot, so this test does.
  if (end === 'a kill') await untilGone('the program', () => existsSync(join(latestRun(folder.path), 'report.html')));
  expect(processesOf(folder.path), LEAK).toEqual([]);
  expect(existsSync(join(latestRun(folder.path), 'verdict.json'))).toBe(true);
  expect(existsSync(join(latestRun(folder.path), 'work')), LEAK).toBe(false);
});

it('a test that is killed at once leaves no program running', async () => {
  const early = join(folder.path, 'early.mjs');
  writeFileSync(
    early,
    `import { run } from 'faultline';
    void run({ timeLimit: '10m', seed: 1, results: ${JSON.stringify(folder.path)} });
    process.kill(process.pid, 'SIGKILL');`,
  );
  const test = spawn(process.execPath, [early], { cwd: folder.path, stdio: 'inherit' });
  await new Promise((resolve) => test.once('close', resolve));
  await untilGone('the program', () => !isRunning(`--results=${folder.path}`));
});

/** Whether a process has this argument. */
function isRunning(argument: string): boolean {
  return readdirSync('/proc').some((pid) => {
    try {
      return /^\d+$/.test(pid) && readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0').includes(argument);
    } catch {
      return false;
    }
  });
}
