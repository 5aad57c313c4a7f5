import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { makeFolder, runCli, runCliWith } from '../support/cli.ts';
import { writeSmallSystem } from '../support/small-system.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

describe('the environment of a launch command', () => {
  const env = {
    DB_PASSWORD: 'hunter2',
    LICENCE: 'Zq81-xx7P-0042',
    DB_URL: 'db://me:swordfish@127.0.0.1/x',
    DATA: '/tmp/some/data',
    PORT: '5432',
  };
  // Four characters also occur by chance within the base64 of a page.
  const secret = /hunter2|Zq81(?![\w+/=])|swordfish/;
  const crash = `throw new Error(${JSON.stringify(Object.keys(env))}.map((name) => process.env[name]).join(' '))`;
  const shown = 'Error: *** *** db://me:***@127.0.0.1/x /tmp/some/data 5432';

  it.each([
    ['start', { atStart: crash }, 255],
    ['load', { atOperation: `if (count === 5) ${crash}` }, 1],
  ])('has its secrets masked in every output and file after a crash during the %s', async (name, system, exitCode) => {
    writeSmallSystem(folder.path, name, { ...system, env }, { convergence: '200ms', finalReads: '200ms' });
    const reporters = `text,github,junit=${name}/junit.xml,markdown=${name}/summary.md`;
    const { code, stdout, stderr } = await runCli(folder.path, 'run', `${name}.yaml`, '--results', name, '--reporter', reporters);
    expect(code, stdout + stderr).toBe(exitCode);
    expect(stdout).toContain(shown);
    expect(stdout + stderr).not.toMatch(secret);
    expect(readFileSync(join(folder.path, name, 'latest', 'logs', 'n1.log'), 'utf8')).toContain(shown);
    const files = readdirSync(join(folder.path, name), { recursive: true, encoding: 'utf8' }).map((file) => join(folder.path, name, file));
    expect(files.filter((file) => statSync(file).isFile() && secret.test(readFileSync(file, 'utf8')))).toEqual([]);
  });

  it('has its secrets masked by doctor', async () => {
    writeSmallSystem(folder.path, 'tried', { atStart: crash, env });
    const { stdout } = await runCli(folder.path, 'doctor', '--system', './tried.mjs', '--nodes', '1');
    expect(stdout).toContain(shown);
    expect(stdout).not.toMatch(secret);
  });
});

describe('a log line that looks like a workflow command', () => {
  const lines = ['::warning::from-node', 'at noon ##[warning]from-node'];
  writeSmallSystem(folder.path, 'noisy', { atStart: `console.log(${JSON.stringify(lines.join('\n'))}); process.exit(1)` });

  it.each([
    ...['text,github', 'json', 'junit', 'markdown'].map((reporter) => `run noisy.yaml --reporter ${reporter}`),
    'doctor --system ./noisy.mjs --nodes 1',
  ])('is only text in the output of %s', async (command) => {
    const { stdout, stderr } = await runCliWith({ GITHUB_ACTIONS: 'true' }, folder.path, ...command.split(' '));
    expect(stdout).toContain('from-node');
    // The runner reads at most one command in a line, so the rest of our own commands is data.
    const others = (stdout + stderr).split('\n').filter((line) => !/^::(?:group::|endgroup::|error )/.test(line));
    expect(others.filter((line) => /^\s*::|##\[/.test(line))).toEqual([]);
    if (command.endsWith('json')) expect(JSON.parse(stdout).runs[0].failedNodes[0].lastLines).toEqual(lines);
  });
});
