/**
 * Third-party programs that need an address for each node. Their clusters start slowly, so only the controls run here. That each database
 * passes with its default settings is tested in `../adapters/default-runs.real.full.test.ts`.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { defaultConfig as galeraConfig } from '../../../nodes/adapters/galera/server.ts';
import { hasProgram, reportMissing } from '../../../nodes/test-support/programs.ts';
import { canUseNamespaces } from '../../../src/cluster/namespaces/index.ts';
import { type CampaignSummary, packageUrl, type RunVerdict } from '../../../src/core/index.ts';
import { tryUntilFound } from '../support/chance.ts';
import { makeFolder, runBuilt } from '../support/cli.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

async function run(...args: string[]) {
  const { stdout, stderr } = await runBuilt(folder.path, 'run', ...args, '--reporter', 'json');
  const [summary] = (JSON.parse(stdout) as CampaignSummary).runs;
  if (summary?.dir === undefined) throw new Error(`expected a run, got ${stdout}${stderr}`);
  const { results } = JSON.parse(readFileSync(join(resolve(folder.path, summary.dir), 'verdict.json'), 'utf8')) as RunVerdict;
  return { ...summary, results };
}

function runSuite(suite: object) {
  const timeoutFactor = { readyTimeout: '3m', convergence: '2m', finalReads: '2m', stopTimeout: '30s', limits: { minOkDuringFaults: 0 } };
  writeFileSync(join(folder.path, 'suite.yaml'), JSON.stringify({ name: 'short', nodes: 3, seeds: 1, ...timeoutFactor, ...suite }));
  return run('suite.yaml');
}

const namespaces = canUseNamespaces();
if (namespaces !== true) reportMissing(`the world namespaces (${namespaces})`);
const hasNamespaces = namespaces === true;

describe.skipIf(!hasNamespaces)('a driver that sends everything to n2, which forgets every fifth write', () => {
  function runDriver(more: string, suite: object = {}) {
    const server = `let value = null, count = 0;
      require('http').createServer((request, response) => {
        const [, f, text] = request.url.split('/');
        if (f === 'write' && (++count % 5 > 0 || process.argv[1])) value = text;
        response.end(JSON.stringify(value));
      }).listen(4000)`;
    const module = `
      import { asyncClient, defineSystem, ok } from '${packageUrl('dist/src/system/index.js')}';
      export default defineSystem({
        name: 'routed',
        ports: { client: 4000, peer: 4000 },
        operations: ['read', 'write'],
        converged: () => true,
        launch: ({ args }) => ({ file: process.execPath, args: ['-e', ${JSON.stringify(server)}, ...args] }),
        client: (context) => asyncClient({
          open: async () => ({}),
          close() {},
          attempt: async (_, { f, value }) => ok(await (await fetch('http://n2:4000/' + f + '/' + value)).json(), ${more}),
        })(context),
      });`;
    writeFileSync(join(folder.path, 'routed.mjs'), module);
    return runSuite({
      system: './routed.mjs',
      workload: { name: 'register', keys: 1, operationsPerRotation: 9999 },
      timeLimit: '3s',
      // An attempt that times out is recorded at the node that was asked.
      attemptTimeout: '1m',
      operationTimeout: '1m',
      nemesis: 'none',
      ...suite,
    });
  }

  it('gets a finding that names no node', async () => {
    const { outcome, headline, note, results } = await runDriver('{}');
    expect(outcome).toBe('violation');
    expect(`${headline} ${results['linearizability']?.findings[0]?.message}`).not.toMatch(/\bn[13]\b/);
    expect(note).toContain('the client chooses nodes itself');
  });

  it('gets a finding that names n2 if its results have the address', async () => {
    const { results } = await runDriver("{ node: context.hosts.n2 + ':4000' }");
    expect(new Set(results['linearizability']?.findings[0]?.message.match(/\bn\d\b/g))).toEqual(new Set(['n2']));
  });

  it('has not tested the other nodes', async () => {
    const nemesis = { schedule: [{ kind: 'pause', target: 'n3', at: '200ms', for: '2s' }] };
    const { checkers } = await runDriver("{ node: 'n2' }", {
      args: ['correct'],
      timeLimit: '4s',
      nemesis,
      limits: { minOkDuringFaults: 1 },
    });
    expect(checkers['vacuity']).toEqual({
      verdict: 'unknown',
      reason: expect.stringContaining('no client reached n1 during most of the faults'),
      reasons: [expect.stringContaining('no client reached n1 during most of the faults')],
    });
  });
});

describe.for([
  { system: 'mongodb', control: 'write-concern-1', checker: 'linearizability', needs: ['mongod', '--version'] },
  { system: 'zookeeper', control: 'reads-without-sync', checker: 'linearizability', needs: ['ls', '/usr/share/java/zookeeper.jar'] },
  { system: 'galera', control: 'lost-update', checker: 'list-append', needs: ['ls', galeraConfig.provider] },
])('$system', ({ system, control, checker, needs: [program = '', ...args] }) => {
  const isMissing = !hasNamespaces || !hasProgram(program, args);

  it.skipIf(isMissing)(`is caught by the control ${control}`, { timeout: 1_800_000 }, async ({ annotate }) => {
    const verdictWith = async (seed: string) =>
      (await run('--system', system, '--plan', control, '--seed', seed)).results[checker]?.verdict;
    const verdict = await tryUntilFound(annotate, verdictWith, (each) => each === 'invalid');
    expect(verdict).toBe('invalid');
  });
});

/** Serf probes its members by UDP, so they would stay alive if a partition cut only TCP. The agents join by address, without mDNS. */
const serfModule = `
  import { execFile } from 'node:child_process';
  import { setTimeout as delay } from 'node:timers/promises';
  import { promisify } from 'node:util';
  import { asyncClient, defineSystem, ok } from 'faultline/system';

  async function members(host, ...filter) {
    const { stdout } = await promisify(execFile)('serf', ['members', '-format=json', '-rpc-addr=' + host + ':7373', ...filter]);
    return JSON.parse(stdout).members ?? [];
  }
  const alive = async (host) => (await members(host, '-status=alive')).map(({ name }) => name).sort().join(' ');

  async function untilViews({ nodes, hosts, signal }, wanted) {
    for (;;) {
      const views = await Promise.all(nodes.map((node) => alive(hosts[node])));
      if (views.join() === wanted.join()) return views;
      await delay(300, undefined, { signal });
    }
  }
  const together = Array(3).fill('n1 n2 n3');

  export default defineSystem({
    name: 'serf',
    ports: { client: 7373, peer: 7946 },
    launch: ({ node, host, hosts }) => ({
      file: 'serf',
      args: ['agent', '-node=' + node, '-bind=' + host, '-rpc-addr=' + host + ':7373', '-retry-join=' + hosts.n1, '-retry-interval=1s'],
    }),
    status: ({ host }) => alive(host),
    bootstrap: (cluster) => untilViews(cluster, together),
    operations: ['read'],
    client: asyncClient({
      open: async ({ host }, node) => ({ host, node }),
      attempt: async ({ host, node }, { key }) => ok((await members(host, '-name=' + node))[0].tags[key] ?? null),
      close() {},
    }),
    faults: {
      split: {
        description: 'partitions n3 until every agent has noticed, and lets it join again',
        begin: {
          async control(cluster) {
            cluster.isolate('n3');
            const apart = await untilViews(cluster, ['n1 n2', 'n1 n2', 'n3']);
            cluster.heal('n3');
            await cluster.run('n3', { file: 'serf', args: ['join', '-rpc-addr=' + cluster.hosts.n3 + ':7373', cluster.hosts.n1] });
            return { apart, healed: await untilViews(cluster, together) };
          },
        },
      },
    },
  });`;

it.skipIf(!hasNamespaces || !hasProgram('serf', ['version']))('a partition separates the UDP gossip of Serf', async () => {
  const library = new URL('../../../dist/src/system/index.js', import.meta.url).href;
  writeFileSync(join(folder.path, 'serf.mjs'), serfModule.replace("'faultline/system'", JSON.stringify(library)));
  const nemesis = { schedule: [{ kind: 'split', target: 'n3', at: '100ms', for: '10ms' }] };
  const load = { workload: 'register', concurrency: 1, rate: 2, timeLimit: '1s', checkers: ['statistics'] };
  const { faults, explanation } = await runSuite({ system: './serf.mjs', ...load, nemesis });
  const answer = { apart: ['n1 n2', 'n1 n2', 'n3'], healed: ['n1 n2 n3', 'n1 n2 n3', 'n1 n2 n3'] };
  expect(faults, explanation).toMatchObject([{ state: 'in-force', effect: { answer } }]);
});
