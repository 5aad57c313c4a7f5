import { existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { CampaignSummary, Plan } from '../../../src/core/index.ts';
import { untilGone } from '../../support/wait.ts';
import { type CliResult, latestRun, makeFolder, processesOf, runCli, runCliWith, startCli, until } from '../support/cli.ts';
import { guardOf } from '../support/leftovers.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

const token = 's3cr3t-t0ken-value';
/** Makes a node print its token, and crash at the third write of its first boot with the token in the error message. */
const leak = `
const { Server } = require('node:http');
const token = process.env.TOKEN;
console.error('my token is ' + token);
const { emit } = Server.prototype;
const isFirst = process.argv[process.argv.indexOf('--boot') + 1] === '1';
let writes = 0;
Server.prototype.emit = function (name, request, ...rest) {
  if (name === 'request' && request.method !== 'GET') writes += 1;
  if (isFirst && writes === 3) throw new Error('no use for ' + JSON.stringify({ token }));
  return emit.call(this, name, request, ...rest);
};
`;

describe('--env', () => {
  let first: CliResult;
  let files: ReadonlyMap<string, string>;
  const tiny = ['--nodes', '1', '--nemesis', 'none', '--time-limit', '3s'];
  const leaking = () => ['--env', `NODE_OPTIONS=--require "${join(folder.path, 'leak.cjs')}"`];

  beforeAll(async () => {
    writeFileSync(join(folder.path, 'leak.cjs'), leak);
    first = await runCli(folder.path, 'run', ...tiny, '--env', `TOKEN=${token}`, ...leaking(), '--reporter', 'json');
    files = filesBelow(join(folder.path, 'results'));
  });

  it('sets the variable in every node', () => {
    expect(readFileSync(join(latestRun(folder.path), 'logs', 'n1.log'), 'utf8')).toContain('my token is ***');
  });

  it('stores the value in no file: plan, log, verdict, report or campaign', () => {
    expect(files.size).toBeGreaterThan(6);
    for (const [name, text] of files) expect(text.includes(token) ? name : '').toBe('');
    expect(first.stdout + first.stderr).not.toContain(token);
    const verdict = readFileSync(join(latestRun(folder.path), 'verdict.json'), 'utf8');
    expect(verdict).toContain('no use for');
    expect(verdict).toMatch(/no use for \{[^}]*\*\*\*/);
    expect(files.get('report.html')).toContain('no use for');
    const plan = JSON.parse(readFileSync(join(latestRun(folder.path), 'plan.json'), 'utf8')) as Plan;
    expect(plan.system.env).toEqual(['TOKEN', 'NODE_OPTIONS']);
    expect((JSON.parse(first.stdout) as CampaignSummary).runs[0]?.reproduce).toMatch(/ --env TOKEN --env NODE_OPTIONS$/);
  });

  it('is required again to repeat a plan, and takes a value from the environment of the command', async () => {
    const again = ['run', join('results', 'latest', 'plan.json'), '--reporter', 'json'];
    const without = await runCli(folder.path, ...again);
    expect(without).toMatchObject({ code: 254, stderr: expect.stringContaining('--env TOKEN=VALUE --env NODE_OPTIONS=VALUE') });
    const replay = ['replay', 'results/latest', '--world', 'local', '--repeat', '1'];
    const replayed = await runCli(folder.path, ...replay, '--env', `TOKEN=${token}`, '--env', 'NODE_OPTIONS=');
    expect(replayed.stdout, replayed.stderr).toContain('fails 0 of 1 on real processes');
    const unset = await runCli(folder.path, ...again, '--env', 'TOKEN', '--env', 'NODE_OPTIONS=');
    expect(unset).toMatchObject({ code: 254, stderr: expect.stringContaining('your own environment has no TOKEN') });
    const fromEnvironment = await runCliWith({ TOKEN: token }, folder.path, ...again, '--env', 'TOKEN', '--env', 'NODE_OPTIONS=');
    expect(fromEnvironment.code).toBe(0);
  });

  it('is refused if an argument of the nodes contains its value, without printing the value', async () => {
    const args = [
      'run',
      ...tiny,
      '--env',
      `TOKEN=${token}`,
      '--node-arg',
      `--token=${token}`,
      '--results',
      'refused',
      '--reporter',
      'json',
    ];
    const { code, stdout, stderr } = await runCli(folder.path, ...args);
    expect([code, (JSON.parse(stdout) as CampaignSummary).error?.code, existsSync(join(folder.path, 'refused'))]).toEqual([
      254,
      'secret-in-plan',
      false,
    ]);
    expect(stdout + stderr).not.toContain(token);
  });

  it.each([[['--env', '=x']], [['--env', 'A B=x']], [['--env', 'TOKEN=value', '--world', 'simulated']]])(
    '%j is bad usage',
    async (args) => {
      expect((await runCli(folder.path, 'run', ...tiny, ...args)).code).toBe(254);
    },
  );
});

describe('a killed run with a secret', () => {
  /** Repeatedly writes its token to the log and the trace, in all encodings that are masked. */
  const chatty = `
const { appendFileSync } = require('node:fs');
const token = process.env.TOKEN;
const trace = process.argv[process.argv.indexOf('--trace') + 1];
const forms = [token, JSON.stringify({ token }), encodeURIComponent(token), Buffer.from('user:' + token).toString('base64'), Buffer.from(token).toString('hex')];
setInterval(() => {
  for (const form of forms) {
    process.stderr.write('auth ' + form.slice(0, 9));
    process.stderr.write(form.slice(9) + '\\n');
  }
  appendFileSync(trace, JSON.stringify({ forms }) + '\\n');
}, 50);
`;
  const forms = [token, Buffer.from(`user:${token}`).toString('base64').slice(8, -4), Buffer.from(token).toString('hex')];

  async function startChatty(): Promise<{ harness: number; ended: Promise<CliResult>; cwd: string }> {
    const cwd = join(folder.path, `chatty ${readdirSync(folder.path).length}`);
    mkdirSync(cwd);
    writeFileSync(join(cwd, 'chatty.cjs'), chatty);
    const args = ['run', '--nodes', '3', '--nemesis', 'none', '--time-limit', '1h', '--env', `TOKEN=${token}`];
    const { child, ended } = startCli(cwd, [...args, '--env', `NODE_OPTIONS=--require "${join(cwd, 'chatty.cjs')}"`]);
    const has = (file: string): boolean => existsSync(file) && readFileSync(file, 'utf8').includes('***');
    await until('three nodes', () => processesOf(cwd).length === 3);
    await until('a filtered log and trace of each', () =>
      ['n1', 'n2', 'n3'].every(
        (node) => has(join(latestRun(cwd), 'logs', `${node}.log`)) && has(join(latestRun(cwd), 'unmasked', 'trace', `${node}.jsonl`)),
      ),
    );
    return { harness: child.pid ?? 0, ended, cwd };
  }

  function expectNoSecretIn(cwd: string): void {
    const files = filesBelow(join(cwd, 'results'));
    expect(files.size).toBeGreaterThan(6);
    for (const [name, text] of files) for (const form of forms) expect(text.includes(form) ? name : '').toBe('');
  }

  it('stores no secret if nodes, guard and harness are killed at once', async () => {
    const { harness, ended, cwd } = await startChatty();
    const all = [guardOf(harness) ?? 0, harness, ...processesOf(cwd).map(Number)];
    expect(all).toHaveLength(5);
    for (const pid of all) process.kill(pid, 'SIGKILL');
    await ended;
    await untilGone('the nodes', () => processesOf(cwd).length === 0);
    expectNoSecretIn(cwd);
  });

  it('stores no secret if only the harness is killed, and keeps the logs of the nodes', async () => {
    const { harness, ended, cwd } = await startChatty();
    process.kill(harness, 'SIGKILL');
    await ended;
    await until('the guard to remove the working folder', () => !existsSync(join(latestRun(cwd), 'work')));
    expectNoSecretIn(cwd);
    for (const node of ['n1', 'n2', 'n3']) expect(readFileSync(join(latestRun(cwd), 'logs', `${node}.log`), 'utf8')).toContain('auth ***');
    expect((await runCli(cwd, 'check', 'results/latest', '--reporter', 'json')).code).not.toBe(0);
  });
});

/** The texts of all files below a folder, by name. Compressed data in reports is unpacked. */
function filesBelow(top: string): Map<string, string> {
  const paths = readdirSync(top, { recursive: true, encoding: 'utf8' }).filter((name) => statSync(join(top, name)).isFile());
  return new Map(
    paths.map((path) => {
      const text = readFileSync(join(top, path), 'utf8');
      const packed = path.endsWith('.html') ? (text.match(/[A-Za-z0-9+/]{1000,}={0,2}/g) ?? []) : [];
      const unpacked = packed.flatMap((part) => {
        const bytes = Buffer.from(part, 'base64');
        return bytes[0] === 0x1f && bytes[1] === 0x8b ? [gunzipSync(bytes).toString('utf8')] : [];
      });
      return [path.split('/').at(-1) ?? path, [text, ...unpacked].join('\n')];
    }),
  );
}
