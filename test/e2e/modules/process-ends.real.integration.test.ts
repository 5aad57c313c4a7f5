/** Each way in which a process can end besides the death of its node, and the nearest end that is no crash. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { latestRun, makeFolder, runBuilt } from '../support/cli.ts';
import { writeSmallSystem } from '../support/small-system.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

async function run(system: Parameters<typeof writeSmallSystem>[2], suite: object = {}) {
  writeSmallSystem(folder.path, 'ends', system, {
    timeLimit: '500ms',
    checkers: ['statistics'],
    limits: { minOk: 30, minOkDuringFaults: 0 },
    ...suite,
  });
  return await verdictOf('ends.yaml');
}

async function verdictOf(...args: string[]) {
  const { code, stdout, stderr } = await runBuilt(folder.path, 'run', ...args);
  const { results, note = '' } = JSON.parse(readFileSync(join(latestRun(folder.path), 'verdict.json'), 'utf8'));
  return { code, note, output: stdout + stderr, rules: results.crashes.findings.map(({ rule }: { rule: string }) => rule) };
}

const atStop = (code: string) => `process.on('SIGTERM', () => { ${code} })`;
const restart = { nemesis: { schedule: [{ kind: 'restart', target: 'n1', at: '200ms', for: '10ms' }] } };

describe('an orderly stop', () => {
  it.each([
    ['a signal of a crash', { atStart: atStop("process.kill(process.pid, 'SIGBUS')") }, /n1 was ended by SIGBUS while it stopped/],
    ['an uncaught error', { atStart: atStop('undefined.close()') }, /n1 exited with code 1 while it stopped: TypeError/],
    [
      'an uncaught error below a wrapper that has ended already',
      { atStart: atStop('setTimeout(() => undefined.close(), 50)'), starts: '"$@"; :' },
      /n1 lost a process while it stopped: TypeError/,
    ],
  ])('at the end of the run is a crash with %s', async (_, system, headline) => {
    const { code, output, rules } = await run(system);
    expect(output).toMatch(headline);
    expect([code, rules]).toEqual([1, ['died-in-stop']]);
  });

  it('of a restart is one too, and the node starts again', async () => {
    const crashesOnce = "if (!fs.existsSync(dataFolder + '/once')) { fs.writeFileSync(dataFolder + '/once', ''); process.abort(); }";
    const { code, output, rules } = await run({ atStart: atStop(`${crashesOnce} process.exit()`) }, restart);
    expect(output).toMatch(/n1 was ended by SIGABRT while it stopped.*SIGTERM for a restart/s);
    expect([code, rules]).toEqual([1, ['died-in-stop']]);
    expect(readFileSync(join(latestRun(folder.path), 'logs/n1.log'), 'utf8')).toContain('--- n1, start 2 ---');
  });

  const dump = 'SIGQUIT: quit\\nPC=0x1 m=0\\n\\ngoroutine 1 [chan receive]:\\nmain.main()\\n\\t/src/main.go:9 +0x1d';
  it.each([
    ['exit status 143', { atStart: atStop('process.exit(143)') }],
    ['exit status 1 after a logged error', { atStart: atStop("console.error(new Error('connections were open')); process.exit(1)") }],
    [
      'the dump that its signal has asked for',
      { atStart: `process.on('SIGQUIT', () => { console.error('${dump}'); process.exit(2) })`, fields: "stopSignal: 'SIGQUIT'" },
    ],
    ['an uncaught error that `restart` allows', { atStart: atStop('undefined.close()'), fields: "restart: 'on-failure'" }],
  ])('is no crash with %s', async (_, system) => {
    const { code, output } = await run(system, restart);
    expect(code, output).toBe(0);
  });

  it('that takes a kill passes, and says so', async () => {
    const { code, note } = await run({ atStart: atStop('') }, { stopTimeout: '300ms' });
    expect(note).toContain('n1 did not stop within 0.3 s after SIGTERM, and had to be killed');
    expect(code).toBe(0);
  });

  it('leaves a service its dependency until it has ended', async () => {
    const listen = "require('node:http').createServer((_, response) => response.end('{}')).listen(process.env.PORT, '127.0.0.1');";
    const saysGoodbye = atStop('setTimeout(() => fetch(process.env.STORE).then(() => process.exit()), 300)');
    writeFileSync(join(folder.path, 'store.cjs'), listen);
    writeFileSync(join(folder.path, 'api.cjs'), `${listen} ${saysGoodbye}`);
    const services = {
      api: { command: 'node api.cjs', needs: ['store'], env: { PORT: '{port}', STORE: 'http://{store.address}/' } },
      store: { command: 'node store.cjs', env: { PORT: '{port}' } },
    };
    const actions = { order: { service: 'api', request: 'POST /orders/{id}' } };
    writeFileSync(join(folder.path, 'two.yaml'), JSON.stringify({ name: 'two', services, actions }));
    const { code, output } = await verdictOf('--system', './two.yaml', '--nemesis', 'none', '--time-limit', '500ms');
    expect(code, output).toBe(0);
  });
});

describe('below a supervisor', () => {
  const starts = 'while :; do "$@"; done';
  const once = (code: string) =>
    `if (count === 10 && !fs.existsSync(dataFolder + '/once')) { fs.writeFileSync(dataFolder + '/once', ''); ${code} }`;
  const panic = "console.error('panic: runtime error: index out of range [3]\\n\\ngoroutine 7 [running]:');";

  it.each([
    ['an uncaught error', "throw new RangeError('seat 4')", /n1 lost a process at \d\.\d+ s: RangeError: seat 4/],
    ["Go's panic", `${panic} process.exit(2)`, /n1 lost a process at .*: panic: runtime error/],
    ['a signal that the shell reports', "process.kill(process.pid, 'SIGSEGV')", /n1 lost a process at .*Segmentation fault/],
  ])('%s is a crash', async (_, code, headline) => {
    const result = await run({ starts, atOperation: once(code) });
    expect(result.output).toMatch(headline);
    expect([result.code, result.rules]).toEqual([1, ['process-died']]);
  });

  it.each([
    ['a panic that the server logs and survives', { atOperation: once(panic) }],
    ['a worker that is replaced on purpose', { atOperation: once('process.exit(0)') }],
    ['a worker that logs an error and exits', { atOperation: once("console.error(new Error('too old')); process.exit(1)") }],
    ['an uncaught error that `restart` allows', { atOperation: once("throw new Error('x')"), fields: "restart: 'on-failure'" }],
    ['a script that fails before the server starts', { starts: `"$1" -e 'setTimeout(() => undefined.x, 100)'; ${starts}` }],
  ])('%s is no crash', async (_, system) => {
    const { code, output } = await run({ starts, ...system });
    expect(code, output).toBe(0);
  });

  it('a crash that ends the supervisor too is one finding', async () => {
    const { rules } = await run({ starts: '"$@"; sleep 0.6; exit 1', atOperation: once("throw new Error('seat 4')") });
    expect(rules).toEqual(['node-died']);
  });
});

it('the report of a race detector is a finding, with the lines that follow it', async () => {
  const report = '==================\\nWARNING: DATA RACE\\nWrite at 0x00c000012345 by goroutine 7:\\n  main.apply()';
  const { code, output, rules } = await run({ atOperation: `if (count === 5) console.error('${report}')` });
  expect(output).toMatch(/A sanitizer found an error: n1 logged at .*DATA RACE.*The log of n1 has.*main\.apply\(\)/s);
  expect([code, rules]).toEqual([1, ['sanitizer-report']]);
});
