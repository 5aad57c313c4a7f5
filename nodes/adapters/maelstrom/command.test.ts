/** `faultline maelstrom test`, with simulated nodes. */
import { cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { makeFolder, runBuilt, runCli, startCli, until } from '../../../test/e2e/support/cli.ts';

const folder = makeFolder();
afterAll(() => folder.remove());
cpSync(new URL('../../../docs/examples/maelstrom', import.meta.url), folder.path, { recursive: true });

const command = (line: string) => runCli(folder.path, 'maelstrom', 'test', '--world', 'simulated', '--seed', '1', ...line.split(' '));
const stored = (name: string) => readFileSync(join(folder.path, 'store/latest', name), 'utf8');
const history = () =>
  stored('history.jsonl')
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));

/** Tests a node that consists of these handlers. */
function testNode(handlers: string, line: string) {
  const source = `#!/usr/bin/env node\nimport { Failure, node, on, request } from './node.mjs';\n${handlers}`;
  const name = `own-${readdirSync(folder.path).length}.mjs`;
  writeFileSync(join(folder.path, name), source, { mode: 0o755 });
  return command(`--bin ${name} --node-count 2 --time-limit 5 --rate 20 ${line}`);
}

describe('the options', () => {
  it("have Maelstrom's defaults", async () => {
    expect((await command('--bin lin-kv-wrong.mjs')).code).toBe(0);
    expect(JSON.parse(stored('plan.json'))).toMatchObject({
      name: 'lin-kv',
      system: { nodes: ['n1', 'n2', 'n3', 'n4', 'n5'], config: { latencyMs: 0, topology: 'grid', minOkFraction: 0 } },
      load: { concurrency: 5, ratePerSecond: 5, operationTimeoutMs: 1000 },
      phases: { readyTimeoutMs: 10_000, safetyMs: 60_000 },
      faults: [],
    });
  });

  it('take nodes, clients, fractions and arguments of the program', async () => {
    writeFileSync(join(folder.path, 'nodes.txt'), '\uFEFFa1\r\na2\r\n');
    await command('-w echo --bin echo.mjs --nodes-file nodes.txt -n b1 -n b2 --concurrency 2n --rate 0.5 --no-ssh x -- --y');
    expect(JSON.parse(stored('plan.json'))).toMatchObject({
      system: { nodes: ['a1', 'a2', 'b1', 'b2'], args: ['x', '--y'] },
      load: { concurrency: 8, ratePerSecond: 0.5, operationTimeoutMs: 5000 },
    });
  });

  it('send no request at the rate 0, which proves nothing', async () => {
    expect((await command('-w echo --bin echo.mjs --rate 0')).code).toBe(2);
    expect(history().filter(({ type }) => type === 'invoke')).toEqual([]);
    expect(stored('results.edn')).toMatch(/\n :valid\? :unknown}\n$/);
  });

  it('take any number of writes per key', async () => {
    expect(
      (await command('-w txn-list-append --bin txn-list-append.mjs --time-limit 3 --max-writes-per-key 9223372036854775807')).code,
    ).toBe(0);
  });

  it('warn of an en dash', async () => {
    const { code, stderr } = await command('-w echo --bin echo.mjs --time-limit 1 \u2013-nemesis partition');
    expect([code, stderr]).toEqual([0, expect.stringMatching(/en dash .* Type it with hyphens: --nemesis\n/)]);
  });

  it.each([
    ['-w echo', '--bin: expected this option'],
    ['--bin missing.py', 'missing.py does not exist'],
    ['--bin echo.mjs -w set', '--workload: expected one of echo, unique-ids'],
    ['--bin echo.mjs --node-count 0', '--node-count: expected a whole number from 1 to 99, got "0"'],
    ['--bin echo.mjs --nodes 3', 'For a number of nodes, use --node-count'],
    ['--bin echo.mjs --nodes n1,n1', 'expected different names'],
    ['--bin echo.mjs --concurrency n', '--concurrency: expected 1 to 1000 clients'],
    ['--bin echo.mjs --time-limit 10s', '--time-limit: expected seconds without a unit'],
    ['--bin echo.mjs --rate=-1', '--rate: expected a number from 0'],
    ['--bin echo.mjs --availability 99', '--availability: expected total, or a number from 0 to 1'],
    ['--bin echo.mjs --consistency-models acid', '--consistency-models: expected one of read-uncommitted'],
    ['--bin echo.mjs --nemesis kill-leader', 'it is not known who leads'],
    ['--bin echo.mjs --latncy 1', 'Did you mean --latency?'],
  ])('refuse %s', async (line, message) => {
    expect(await command(line)).toMatchObject({ code: 254, stderr: expect.stringContaining(message) });
  });

  it('shape the transactions', async () => {
    const options = '--key-count 2 --max-txn-length 2 --max-writes-per-key 3 --consistency-models read-committed,serializable';
    expect((await command(`-w txn-list-append --bin txn-list-append.mjs --rate 50 --time-limit 2 ${options}`)).code).toBe(0);
    const transactions: [string, number, number][][] = history().flatMap(({ type, value }) => (type === 'invoke' ? [value] : []));
    const appends = transactions.flat().filter(([f]) => f === 'append');
    expect(new Set(transactions.map(({ length }) => length))).toEqual(new Set([1, 2]));
    expect(new Set(appends.map(([, , element]) => element))).toEqual(new Set([1, 2, 3]));
    expect(new Set(appends.map(String)).size).toBe(appends.length);
    expect(JSON.parse(stored('plan.json')).workload.consistency).toBe('serializable');
    expect(stored('history.edn')).toMatch(/:f :txn, :value \[\[:append \d+ 1\] \[:r \d+ nil\]\]/);
    expect((await runCli(folder.path, 'check', 'store/latest/history.edn', '--model', 'list-append')).code).toBe(0);
  });
});

it("refuses a workload of Faultline that is not one of Maelstrom's", async () => {
  const result = await runCli(folder.path, 'run', '--system', 'maelstrom', '--binary', 'echo.mjs', '--workload', 'register');
  expect(result).toMatchObject({ code: 254, stderr: expect.stringContaining('expected a workload of "maelstrom" (echo, ') });
});

describe('the folder of a run', () => {
  it('leaves no link behind when it is cleaned', async () => {
    await command('-w echo --bin echo.mjs --time-limit 1 --results cleaned');
    expect(readdirSync(join(folder.path, 'cleaned/echo'))).toContain('latest');
    await runCli(folder.path, 'clean', '--keep', '0', '--results', 'cleaned');
    expect(readdirSync(join(folder.path, 'cleaned'), { recursive: true }).filter((name) => name.includes('latest'))).toEqual([]);
  });

  it("has Maelstrom's files", async () => {
    const { stdout } = await command('-w echo --bin echo.mjs --node-count 1 --time-limit 2');
    const { ops, dir } = JSON.parse(stored('verdict.json'));
    expect(stdout).toMatch(/\nEverything looks good!\n$/);
    expect(dir).toMatch(/\/store\/echo\/\d{8}T/);
    expect(stored('results.edn')).toContain(`:ok-count ${ops.ok},`);
    expect(stored('results.edn')).toContain(':ok-fraction 1.0}');
    expect(stored('results.edn')).toContain(`:clients {:send-count ${2 * ops.ok + 2},`);
    expect(stored('results.edn')).toMatch(/\n :valid\? true}\n$/);
    expect(stored('history.edn')).toMatch(/:type :ok, :process 0, :f :echo, :value "Please echo \d+"/);
    expect(stored('node-logs/n0.log')).toContain('"type":"init"');
  });

  it('has a history of lin-kv that gets the same verdict', async () => {
    expect((await command('--bin lin-kv-wrong.mjs --nemesis partition --rate 30 --time-limit 10')).code).toBe(1);
    expect(stored('results.edn')).toMatch(/:workload {:valid\? false,[\s\S]*\n :valid\? false}\n$/);
    expect((await runCli(folder.path, 'check', 'store/latest/history.edn', '--model', 'cas-register')).code).toBe(1);
  });
});

it('`maelstrom serve` serves the folder store', async () => {
  const { child, ended } = startCli(folder.path, ['maelstrom', 'serve', '-p', '0']);
  let output = '';
  child.stderr?.on('data', (bytes) => {
    output += bytes;
  });
  await until('the server', () => output.includes('serving store,'));
  child.kill('SIGTERM');
  expect(await ended).toMatchObject({ code: 0, stdout: expect.stringMatching(/^http:\/\/127\.0\.0\.1:\d+/) });
});

describe('replies', () => {
  const proxy = (types: string) => `for (const type of ${types}) on(type, (body) => request('lin-kv', body));`;

  it('with error 20 are wrong if the key was written', async () => {
    const handlers = `${proxy("['write', 'cas']")} on('read', () => { throw new Failure(20, 'no such key'); });`;
    const { code, stdout } = await testNode(handlers, '-w lin-kv');
    expect({ code, stdout }).toMatchObject({ code: 1, stdout: expect.stringContaining('✗ linearizability') });
    expect(stdout).toMatch(/Client \d wrote \d+ to key \d+ at n\d/);
    expect(stdout).toContain('This rule is stricter than Maelstrom, which draws no conclusion from the errors 20');
  });

  it('that stop coming give liveness no tick', async () => {
    const handlers = `let count = 0;
      for (const type of ['read', 'write', 'cas']) on(type, (body) => (node.id === 'n1' && ++count > 10 ? new Promise(() => {}) : request('lin-kv', body)));`;
    const { code, stdout } = await testNode(handlers, '-w lin-kv --time-limit 20');
    expect(stdout).toMatch(/\? liveness +unknown +n1 answered none of its last \d+ requests/);
    expect(code).toBe(2);
  });

  it('of services are in the trace of the node', async () => {
    await testNode(proxy("['read', 'write', 'cas']"), '-w lin-kv --latency 10');
    const events = stored('trace/n0.jsonl')
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line));
    expect(events).toContainEqual(expect.objectContaining({ event: 'service-message', service: 'lin-kv', isReply: false, type: 'write' }));
    expect(events).toContainEqual(
      expect.objectContaining({ service: 'lin-kv', isReply: true, type: 'read_ok', value: expect.any(Number) }),
    );
  });

  it('that are always malformed are a violation, and single ones a warning', async () => {
    const withExtra = (when: string) =>
      `${proxy("['read', 'cas']")} on('write', async (body) => ({ ...(await request('lin-kv', body)), ...(${when} && { key: 1 }) }));`;
    const mistake = 'sent a malformed reply: write_ok must not have the field "key"';
    expect(await testNode(withExtra('true'), '-w lin-kv')).toMatchObject({ code: 1, stdout: expect.stringContaining(mistake) });
    expect(await testNode(withExtra("node.id === 'n1'"), '-w lin-kv')).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('replies were malformed'),
    });
    // A process prints each warning once, so this needs a new one.
    const [, again = ''] = /again +npx faultline (.*)/.exec((await testNode(withExtra("node.id === 'n1'"), '-w lin-kv')).stdout) ?? [];
    expect((await runBuilt(folder.path, ...again.split(' '))).stderr).toContain(`n1 ${mistake}`);
  });

  it('prove nothing if a kind of request never succeeds', async () => {
    expect(await testNode(proxy("['read', 'write']"), '-w lin-kv')).toMatchObject({
      code: 2,
      stdout: expect.stringContaining('no cas succeeded (not-supported)'),
    });
  });

  it('with errors are never retried at another node, and count against --availability', async () => {
    const handlers = `for (const type of ['read', 'write', 'cas'])
      on(type, (body) => { if (node.id === 'n1') throw new Failure(11, 'busy'); return request('lin-kv', body); });`;
    expect((await testNode(handlers, '--availability 0.2')).code).toBe(0);
    const ofSecond = history().filter(({ process, type }) => process === 1 && type !== 'invoke');
    expect(new Set(ofSecond.map(({ node, type }) => `${node} ${type}`))).toEqual(new Set(['n1 fail']));
    expect(await testNode(handlers, '--availability total')).toMatchObject({ code: 1, stdout: expect.stringContaining('and all must') });
  });

  it('are required by echo, unless nodes are killed', async () => {
    const silent = "on('echo', ({ echo }) => (node.id === 'n1' ? new Promise(() => {}) : { echo }));";
    expect(await testNode(silent, '-w echo')).toMatchObject({ code: 1, stdout: expect.stringContaining('and did not answer in time') });
    expect((await command('-w echo --bin echo.mjs --nemesis kill,partition --time-limit 20')).code).toBe(0);
    expect(JSON.parse(stored('verdict.json')).ops.fail).toBeGreaterThan(0);
  });
});
