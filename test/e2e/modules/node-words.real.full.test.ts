/** Nothing that a node or its module says is lost, and nothing of it is taken for more than it is. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { latestRun, makeFolder, runBuilt, startCli } from '../support/cli.ts';
import { writeSmallSystem } from '../support/small-system.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

async function run(name: string, system: Parameters<typeof writeSmallSystem>[2], suite: object = {}) {
  writeSmallSystem(folder.path, name, system, { timeLimit: '1s', ...suite });
  const { code, stdout, stderr } = await runBuilt(folder.path, 'run', `${name}.yaml`);
  return { code, output: stdout + stderr, log: () => readFileSync(join(latestRun(folder.path), 'logs', 'n1.log'), 'utf8') };
}

describe('the log of a node', () => {
  it.each([
    ['as it is', {}],
    ['with a secret to mask', { API_TOKEN: 'zq81-unguessable' }],
  ])('keeps what was written before a script opens /dev/stdout and /dev/stderr again, %s', async (_, env) => {
    const starts = 'echo "FAULTLINE_ALWAYS the lock is free: false"; echo two >/dev/stdout; echo three >/dev/stderr; echo four; exec "$@"';
    const { code, output, log } = await run('reopened', { starts, env });
    expect(log()).toBe('--- n1, start 1 ---\nFAULTLINE_ALWAYS the lock is free: false\ntwo\nthree\nfour\n');
    expect(code, output).toBe(1);
  });

  const survives = { atOperation: "if (count === 20) console.error('panic: runtime error: index out of range [3]')" };
  const onlyStatistics = { checkers: ['statistics'], timeLimit: '2s' };

  it('is searched for panics that the server survives, which are mentioned with time and place', async () => {
    const { code, output } = await run('survives', survives, onlyStatistics);
    expect(output).toMatch(/note +n1 logged "panic: runtime error: index out of range \[3\]" at \d+\.\d+ s \(logs\/n1\.log:2\)/);
    expect(code, output).toBe(0);
  });

  it('is a violation if a line matches a pattern of the module', async () => {
    const { code, output } = await run('declared', { ...survives, fields: 'logPatterns: [/^panic: /g]' }, onlyStatistics);
    expect(output).toMatch(/^VIOLATION +A node reported a fatal error: n1 logged at \d+\.\d+ s: panic: runtime error/m);
    expect(code).toBe(1);
  });

  it('keeps the names of nodes and public values, and masks other values', async () => {
    const env = { MEMBER: 'broker@n1.local', KIND: 'replicated', OTHER: 'n1-8f3Kq0zzP2' };
    const { log } = await run('masked', { env, starts: 'echo $MEMBER $KIND $OTHER; exec "$@"', fields: "publicEnv: ['KIND']" });
    expect(log()).toContain('broker@n1.local replicated ***\n');
  });
});

describe("a module's status", () => {
  /** The function works until the server has had an operation. */
  const statusThat = (fails: string) => ({
    atOperation: "fs.writeFileSync(dataFolder + '/used', '')",
    fields: `launch: (start) => { start.state.used = start.dataFolder + '/used'; return small.launch(start); },
      converged: () => true,
      status: async ({ state }) => { if (fs.existsSync(state.used)) ${fails}; return {}; }`,
  });
  const refused = "throw new TypeError('fetch failed', { cause: Object.assign(new Error('read ECONNRESET'), { code: 'ECONNRESET' }) })";
  const restart = { readyTimeout: '3s', nemesis: { schedule: [{ kind: 'kill', target: 'n1', at: '500ms', for: '100ms' }] } };
  const pause = { nemesis: { schedule: [{ kind: 'pause', target: 'n1', at: '500ms', for: '100ms' }] } };

  it.each([
    ['after a fault', 'undefined.index', pause, /for n1, status threw TypeError: Cannot read prop.* at .*typo\.mjs:\d+/],
    ['with an error of its own', "throw new Error('no such column')", {}, /status threw Error: no such column/],
    ['after a restart', "JSON.parse('<')", { ...restart, checkers: ['statistics'] }, /after a restart of n1, status threw SyntaxError/],
  ])('is shown and is no violation if it throws %s', async (_, fails, suite, shown) => {
    const { code, output } = await run('typo', statusThat(fails), { convergence: '200ms', ...suite });
    expect(output).toMatch(shown);
    expect(code, output).toBe(2);
  });

  it('is the mistake of the module if it throws from the start', async () => {
    const { code, output } = await run('typo', { fields: 'status: async () => undefined.index' }, { readyTimeout: '2s' });
    expect(output).toMatch(/Your system's module made a mistake: .*TypeError/);
    expect(code, output).toBe(255);
  });

  it('shows a silent node if the connection fails, and the finding quotes the error', async () => {
    const { code, output } = await run('silent', statusThat(refused), { convergence: '200ms', limits: { harnessLag: '1m' } });
    expect(output).toMatch(/The last probe of n1: .*fetch failed \(read ECONNRESET\)/);
    expect(code, output).toBe(1);
  });
});

it('what a module prints is no command of a GitHub workflow', async () => {
  const fields =
    "bootstrap() { console.log('::error::one'); console.error('two ##[error]three'); process.stderr.write(Buffer.from(' ::stop-commands::x\\n')); }";
  writeSmallSystem(folder.path, 'printing', { fields }, { timeLimit: '500ms' });
  const { stdout, stderr } = await startCli(folder.path, ['run', 'printing.yaml'], { GITHUB_ACTIONS: 'true' }).ended;
  expect(stderr).toContain('\\::error::one\ntwo ##\\[error]three\n \\::stop-commands::x\n');
  expect(stdout).toMatch(/^::group::/m);
});

describe('doctor', () => {
  const slow = { starts: 'echo the first line; seq 40; sleep 2; exec "$@"' };
  const keptLog = () => readFileSync(join(folder.path, 'results', 'doctor', 'logs', 'n1.log'), 'utf8');

  it('waits as long as the option says, and keeps the logs', async () => {
    writeSmallSystem(folder.path, 'slow', slow);
    const { code, stdout } = await runBuilt(folder.path, 'doctor', '--system', './slow.mjs', '--nodes', '1', '--ready-timeout', '900ms');
    expect(stdout).toContain('was not ready within 900 ms');
    expect(stdout).toContain('The logs of the nodes are in results/doctor/logs.');
    expect(keptLog()).toContain('the first line');
    expect(code).toBe(255);
  });

  it("takes the module's readyTimeout, unless the suite has one", async () => {
    writeSmallSystem(folder.path, 'slow', { ...slow, fields: "readyTimeout: '800ms'" });
    expect((await runBuilt(folder.path, 'doctor', 'slow.yaml')).stdout).toContain('was not ready within 800 ms');
    writeSmallSystem(folder.path, 'slow', { ...slow, fields: "readyTimeout: '800ms'" }, { readyTimeout: '700ms' });
    expect((await runBuilt(folder.path, 'doctor', 'slow.yaml')).stdout).toContain('was not ready within 700 ms');
  });

  it('says why a workload does not work', async () => {
    writeSmallSystem(folder.path, 'refusing', {});
    const module =
      "import small from './refusing.mjs';\nconst attempt = (_n, _o, _i, done) => done({ type: 'error', error: 'bad-request' });";
    writeFileSync(
      join(folder.path, 'other.mjs'),
      `${module}\nexport default { ...small, client: () => ({ attempt, abandon() {}, close() {} }) };`,
    );
    const { stdout } = await runBuilt(folder.path, 'doctor', '--system', './other.mjs', '--nodes', '1', '--workload', 'unique-ids');
    expect(stdout).toMatch(/`generate` failed with the error `bad-request`.*\n +The workload was unique-ids/);
    expect(existsSync(join(folder.path, 'results', 'doctor', 'logs', 'n1.log'))).toBe(true);
  });
});
