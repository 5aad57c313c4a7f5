/** A mistake in a module's code breaks the run. What a fault makes a correct module throw does not. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { packageUrl } from '../../../src/core/index.ts';
import { makeFolder, runBuilt } from '../support/cli.ts';
import { writeSmallSystem } from '../support/small-system.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

const library = `(await import('${packageUrl('dist/src/system/index.js')}'))`;

/** A client with `fetch`. `returns` sees `body` and `operation`. */
function fetching(returns: string, opens = "'http://' + host + ':' + port"): string {
  return `client: ${library}.asyncClient({
    open: async ({ host, port }) => ${opens},
    close() {},
    async attempt(url, operation) {
      const body = await (await fetch(url + '/' + encodeURIComponent(JSON.stringify(operation)))).json();
      return ${returns};
    },
  })`;
}

async function run(system: Parameters<typeof writeSmallSystem>[2], suite: object = {}, command = 'run', ...args: string[]) {
  writeSmallSystem(folder.path, 'mine', system, { timeLimit: '1s', ...suite });
  const { code, stdout, stderr } = await runBuilt(folder.path, command, 'mine.yaml', ...args);
  return { code, output: stdout + stderr };
}

const simulated = ['run', '--world', 'simulated'] as const;
/** Starts the server without a shell, which cannot be simulated. */
const direct = `launch: (start) => {
  const { args: [, , , file, ...args], ...command } = small.launch(start);
  return { ...command, file, args };
}`;
const pausedAtOnce = { nemesis: { schedule: [{ kind: 'pause', target: 'n1', at: '0ms', for: '300ms' }] }, finalReads: '1s' };
const onceUsed = (fails: string) => ({
  atOperation: "fs.writeFileSync(dataFolder + '/used', '')",
  fields: `launch: (start) => { start.state.used = start.dataFolder + '/used'; return small.launch(start); },
    converged: () => true, status: async ({ state }) => fs.existsSync(state.used) ? ${fails} : {}`,
});

describe('a mistake breaks the run, without a frame of Faultline', () => {
  const ofReads = (value: string) => ({ fields: fetching(`operation.f === 'read' ? ok(${value}) : ok()`) });

  it.each([
    ['a name in attempt', ofReads('bdy.value'), {}, /attempt threw: ReferenceError: bdy is not defined\n.*mine\.mjs:\d+/],
    ['a field in attempt', ofReads('body.dta.value'), {}, /attempt threw: TypeError/],
    ['a field in attempt, first reached after a fault', ofReads('body.dta.value'), pausedAtOnce, /attempt threw: TypeError/],
    ['a name in open', { fields: fetching('ok(body.value)', 'hst') }, {}, /open threw: ReferenceError/],
    ['an invalid URL', { fields: fetching('ok(body.value)', 'host.url') }, {}, /attempt threw: TypeError/],
    ['a name in ready', { fields: 'ready: async () => isRedy' }, {}, /ready threw: ReferenceError/],
    ['a name in status', onceUsed('stat'), pausedAtOnce, /status threw: ReferenceError/],
    ['a field in status', onceUsed('state.none.index'), { convergence: '200ms' }, /status threw: TypeError/],
    ['a field that converged compares', { fields: `converged: ${library}.sameStatus('indx')` }, {}, /to have a field "indx", got \{\}/],
    [
      'a name in a fault',
      { fields: 'faults: { flush: { description: "Flushes.", minNodes: 1, begin: async () => flsh } }' },
      { nemesis: { schedule: [{ kind: 'flush', target: 'n1', at: '200ms' }] } },
      /faults\.flush\.begin threw: ReferenceError/,
    ],
  ])('%s', async (_, system, suite, shown) => {
    const { code, output } = await run(system, suite);
    expect(output).toMatch(shown);
    expect(output).not.toMatch(/ at .*\/dist\//);
    expect(code, output).toBe(255);
  });

  it.each([
    ['an action', 'async () => ordr', 'async () => []', /the action order threw: ReferenceError/],
    ['a query', 'async () => {}', 'async (values) => values.none.rows', /the query of "all is done" threw: TypeError/],
  ])('in the call of %s', async (_, action, query, shown) => {
    const server = "require('node:http').createServer((_, response) => response.end()).listen(process.env.PORT, '127.0.0.1')";
    writeFileSync(join(folder.path, 'api.cjs'), server);
    writeFileSync(
      join(folder.path, 'app.mjs'),
      `export default ${library}.defineSystem({
        name: 'app',
        services: { api: { command: 'node api.cjs', env: { PORT: '{port}' } } },
        actions: { order: { service: 'api', call: ${action} } },
        invariants: { 'all is done': { eventually: { service: 'api', call: ${query} } } },
      });`,
    );
    const { code, stdout, stderr } = await runBuilt(folder.path, 'run', '--system', './app.mjs', '--nemesis', 'none', '--time-limit', '1s');
    expect(stdout + stderr).toMatch(shown);
    expect(code).toBe(255);
  });

  it.each([
    ['bdy.value', /attempt threw: ReferenceError/],
    ['body.dta.value', /attempt threw: TypeError/],
  ])('in a simulation: %s', async (value, shown) => {
    const { code, output } = await run({ fields: `${direct}, ${ofReads(value).fields}` }, pausedAtOnce, ...simulated);
    expect(output).toMatch(shown);
    expect(code, output).toBe(255);
  });

  it('and fails doctor', async () => {
    const { code, output } = await run({ fields: fetching("operation.f === 'write' ? ok(bdy.value) : ok(body.value)") }, {}, 'doctor');
    expect(output).toMatch(/no +the functions of the module\n.*attempt threw: ReferenceError/);
    expect(code).toBe(255);
  });
});

describe('a node that answers with null after a restart', () => {
  const oddFor = (answerCount: number) => ({
    atStart: `const isAgain = fs.existsSync(dataFolder + '/log');
      fs.appendFileSync(dataFolder + '/log', '');
      for (const line of fs.readFileSync(dataFolder + '/log', 'utf8').split('\\n').filter(Boolean)) store.set(...JSON.parse(line));
      store.set = (...pair) => { fs.appendFileSync(dataFolder + '/log', JSON.stringify(pair) + '\\n'); Map.prototype.set.apply(store, pair); }`,
    atOperation: `if (isAgain && count <= ${answerCount}) return response.setHeader('content-type', 'application/json').end('null')`,
  });
  const killed = {
    timeLimit: '3s',
    finalReads: '2s',
    limits: { minOkDuringFaults: 0 },
    nemesis: { schedule: [{ kind: 'kill', target: 'n1', at: '1s', for: '200ms' }] },
  };

  it.each([
    ['httpClient', ''],
    ['fetch', fetching('ok(body.value)')],
  ])('passes with %s if it recovers', async (_, fields) => {
    const { code, output } = await run({ ...oddFor(5), fields }, killed);
    expect(output).toMatch(/an attempt failed: /);
    expect(code, output).toBe(0);
  });

  it('passes in a simulation if it recovers', async () => {
    const { code, output } = await run({ ...oddFor(5), fields: direct }, killed, ...simulated);
    expect(output).toMatch(/an attempt failed: /);
    expect(code, output).toBe(0);
  });

  it('is inconclusive if it does not', async () => {
    const { code, output } = await run(oddFor(1e9), killed);
    expect(output).toMatch(/result threw: TypeError.*not held against/);
    expect(code, output).toBe(2);
  });
});
