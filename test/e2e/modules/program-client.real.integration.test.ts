/** A client that is a program: its protocol, its failures, and its end. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { LEAK, untilGone } from '../../support/wait.ts';
import { latestRun, makeFolder, processesOf, runCli, startCli, until } from '../support/cli.ts';
import { stateOf } from '../support/leftovers.ts';
import { type ProgramSystem, writeProgramSystem } from './support/program-client.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

const short = { timeLimit: '1s', limits: { minOk: 20 } };
const readOfRun = (file: string): string => readFileSync(join(latestRun(folder.path), file), 'utf8');
const readLog = (): string => readOfRun('logs/client-program.log');

async function run(name: string, system: ProgramSystem, suite: object = short, ...flags: string[]) {
  writeProgramSystem(folder.path, name, system, suite);
  const { code, stdout, stderr } = await runCli(folder.path, 'run', `${name}.yaml`, ...flags);
  return { code, output: stdout + stderr };
}

it('one process serves all clients, gets the settings, and is ready before the load', async () => {
  const { code, output } = await run('passes', {
    // It is ready only after the node, which has no more to do by then than to wait for the program.
    atStart: `console.error(JSON.stringify(run));
      while (!fs.existsSync('node-asked')) await new Promise((resolve) => setTimeout(resolve, 10));
      process.stdin.on('end', () => console.error('input ended'))`,
    atRequest: 'console.error(line)',
    server: { atStart: `setTimeout(() => fs.writeFileSync(${JSON.stringify(join(folder.path, 'node-asked'))}, ''), 1500)` },
    fields: "config: { level: 'quorum' }",
  });
  expect(code, output).toBe(0);
  expect(readOfRun('history.jsonl')).not.toContain('timeout');
  const [heading, ofRun = '', ...rest] = readLog().trim().split('\n');
  expect([heading, rest.pop()]).toEqual(['--- client-program ---', 'input ended']);
  expect(JSON.parse(ofRun)).toEqual({ workload: 'register', nodes: ['n1'], config: { level: 'quorum' }, attemptTimeoutMs: 1000 });
  const requests = rest.map((line) => JSON.parse(line));
  expect(new Set(requests.map(({ client }) => client))).toEqual(new Set(['c0', 'c1']));
  expect(requests.find(({ f }) => f === 'read')).toEqual({
    id: expect.any(Number),
    client: expect.any(String),
    node: 'n1',
    address: expect.stringMatching(/^127\.0\.0\.1:\d+$/),
    f: 'read',
    key: 'k0',
    value: null,
    readOnly: true,
    session: expect.stringMatching(/^p\d+$/),
    sequence: expect.any(Number),
  });
});

it('a wrong answer of the system is a violation', async () => {
  const { code, output } = await run('forgets', { server: { atOperation: 'store.clear()' } });
  expect(code, output).toBe(1);
});

it('an attempt that times out is abandoned, and its late answer is dropped', async () => {
  const atRequest = `
    if (request.abandon) { console.error('abandoned', request.id); return answer({ type: 'ok', value: 'never written' }); }
    if (request.readOnly && !globalThis.held) return void (globalThis.held = true);`;
  const { code, output } = await run('late', { atRequest }, { ...short, timeLimit: '2s' });
  expect(code, output).toBe(0);
  expect(readLog()).toMatch(/abandoned \d+/);
  expect(readOfRun('history.jsonl')).not.toContain('never written');
});

const impatient = { timeLimit: '500ms', attemptTimeout: '200ms', operationTimeout: '200ms', finalReads: '1s', limits: { minOk: 5 } };

it('a program that stops sending is not held against the node', async () => {
  const { code, output } = await run('stuck', { atRequest: 'if (count > 10) return' }, impatient);
  expect(code, output).toBe(2);
  expect(output).toContain('had not sent those requests to the nodes');
});

it('a node that hangs is a violation, even if the program waits for it and sends no more', async () => {
  // The program cannot tell by its own count when the node hangs, because it also counts the lines that abandon a slow attempt.
  const marker = JSON.stringify(join(folder.path, 'node-hangs'));
  const server = { atOperation: `if (count > 10) return fs.writeFileSync(${marker}, '')` };
  const system = { atRequest: `if (fs.existsSync(${marker})) return`, server };
  const { code, output } = await run('waits', system, impatient);
  expect(code, output).toBe(1);
  expect(output).toContain('answered no client');
});

it('a program may write null for each field that it does not set', async () => {
  const atRequest = `
    const unset = { value: null, error: null, seen: null, hint: null, node: null };
    const store = (globalThis.store ??= new Map());
    const found = store.get(request.key) ?? null;
    if (request.f === 'cas' && found !== request.value[0]) return answer({ ...unset, type: 'error', error: 'precondition-failed' });
    if (!request.readOnly) store.set(request.key, request.f === 'cas' ? request.value[1] : request.value);
    return answer({ ...unset, type: 'ok', value: found })`;
  const workload = { name: 'register', keys: 1, mix: { read: 20, write: 40, cas: 40 } };
  const { code, output } = await run('unset', { atRequest, fields: "operations: ['read', 'write', 'cas']" }, { ...short, workload });
  expect(code, output).toBe(0);
  expect(readOfRun('history.jsonl')).toContain('precondition-failed');
});

it('the version is that of the program which --env chooses', async () => {
  const fields = "version: () => ({ file: 'sh', args: ['-c', 'echo small $CHANNEL $TOKEN'], env: { CHANNEL: 'stable' } })";
  await run('version', { fields }, { ...short, timeLimit: '100ms' }, '--env', 'CHANNEL=beta', '--env', 'TOKEN=sesame');
  expect(JSON.parse(readOfRun('verdict.json')).systemVersion).toBe('small beta ***');
});

const lastWords = "console.error('last words')";

it.each<[string, ProgramSystem, RegExp]>([
  ['exits', { atRequest: `if (count === 10) { ${lastWords}; process.exit(3); }` }, /exited with code 3/],
  ['exits-well', { atStart: `${lastWords}; process.exit(0)` }, /exited with code 0/],
  [
    'chatters',
    { atRequest: `if (count === 10) { ${lastWords}; console.log('hello'); }` },
    /Expected one JSON object on each line, got: hello/,
  ],
  ['omits-values', { atRequest: `${lastWords}; return answer({ type: 'ok' })` }, /a `value` in the answer to `read`/],
  ['floods', { atStart: `${lastWords}; process.stdout.write('x'.repeat(17 * 2 ** 20))` }, /a line of at most 16777216 bytes/],
  ['closes', { atRequest: `if (count === 1) { ${lastWords}; fs.closeSync(1); } return` }, /closed its standard output/],
])('a program that %s breaks the run, which shows its last output', async (name, system, expected) => {
  const { code, output } = await run(name, system, { timeLimit: '100s' });
  expect(code, output).toBe(255);
  expect(output).toMatch(/BROKEN +Your client program ended the run/);
  const { reason } = JSON.parse(readOfRun('verdict.json'));
  expect(reason).toMatch(expected);
  expect(output).toContain('last words');
  expect(processesOf(folder.path), LEAK).toEqual([]);
});

it('a program that is not ready in time breaks the run, and is killed', async () => {
  const atStart = 'console.error(process.pid); await new Promise(() => setInterval(() => {}, 1000))';
  const { code, output } = await run('silent', { atStart }, { readyTimeout: '3s' });
  expect(code, output).toBe(255);
  expect(output).toContain('did not print {"ready":true} within 3 s (`readyTimeout`)');
  expect(stateOf(Number(readLog().split('\n')[1])), LEAK).toBeUndefined();
});

it('a missing program breaks the run', async () => {
  const { code, output } = await run('missing', { options: "command: './not-built --flag'" });
  expect(code, output).toBe(255);
  expect(output).toMatch(/`\.\/not-built --flag` could not be started/);
});

it('secrets are masked in its log and in its failure', async () => {
  const system = {
    options: "env: { DB_PASSWORD: 'pw-of-the-module-81' }",
    atStart: "console.error('a', process.env.DB_PASSWORD, 'b', process.env.TOKEN); console.log(process.env.TOKEN)",
  };
  const { code, output } = await run('secrets', system, short, '--env', 'TOKEN=token-of-the-flag-52');
  expect(code, output).toBe(255);
  expect(readLog()).toMatch(/^a \S+ b \S+$/m);
  expect(output + readLog() + readOfRun('verdict.json')).not.toMatch(/pw-of-the|token-of-the|undefined/);
});

it('the guard ends the program and its children after a kill of the harness', async () => {
  const atStart = `
    const child = (await import('node:child_process')).spawn('sleep', ['600'], { detached: true, stdio: 'ignore' });
    setInterval(() => {}, 1000);
    fs.writeFileSync('pids.tmp', JSON.stringify([process.pid, child.pid]));
    fs.renameSync('pids.tmp', 'pids')`;
  writeProgramSystem(folder.path, 'orphan', { atStart }, { timeLimit: '100s' });
  const { child, ended } = startCli(folder.path, ['run', 'orphan.yaml']);
  await until('the program', () => existsSync(join(folder.path, 'pids')));
  const pids: number[] = JSON.parse(readFileSync(join(folder.path, 'pids'), 'utf8'));
  const living = (): number[] => pids.filter((pid) => !['Z', undefined].includes(stateOf(pid)));
  expect(living()).toEqual(pids);
  child.kill('SIGKILL');
  await ended;
  await untilGone('its processes', () => living().length === 0);
});

it('doctor names a program that fails, and goes no further', async () => {
  writeProgramSystem(folder.path, 'sick', { atStart: "throw new Error('no driver')" });
  const { code, stdout } = await runCli(folder.path, 'doctor', 'sick.yaml');
  expect(code, stdout).toBe(255);
  expect(stdout).toMatch(/^no +the client program\n.*exited with code 1[\s\S]*results\/doctor\/logs\/client-program\.log[\s\S]*no driver/m);
  expect(stdout).not.toContain('a client changes something');
});

it('the simulation refuses it', async () => {
  const launch = "launch: ({ ports }) => ({ file: 'node', args: ['simulated.cjs', String(ports.client)], listens: ports })";
  const { code, output } = await run('simulated', { fields: launch }, short, '--world', 'simulated');
  expect(code, output).toBe(255);
  expect(output).toContain('programClient cannot be simulated');
});
