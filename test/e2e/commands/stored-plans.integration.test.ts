import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { CampaignSummary, Plan } from '../../../src/core/index.ts';
import { runCli } from '../support/cli.ts';
import { makeProject } from '../support/own-project.ts';

const system = `import { defineSystem, httpClient, ok } from 'faultline/system';
export default defineSystem({
  name: 'store',
  config: { binary: '' },
  operations: ['read', 'write'],
  status: '/status',
  launch: ({ ports, config }) => ({ file: 'node', args: [config.binary, String(ports.client)], listens: { client: ports.client, peer: ports.client } }),
  client: httpClient({
    request: ({ f, key, value }) => ({ method: 'POST', path: ['', f, key, value].join('/') }),
    result: (_, { body }) => ok(body),
  }),
});`;

const servers = {
  buggy: 'reply(null)',
  fixed: "if (f === 'write') setTimeout(() => reply(data[key] = value), 300); else reply(data[key] ?? null)",
  unreadable: "if (f === 'read') request.socket.destroy(); else reply(null)",
};

const origin = makeProject();
const checkout = makeProject();
let shrunk: Plan;

function write(name: string, text: string, folder = checkout.path): void {
  mkdirSync(dirname(join(folder, name)), { recursive: true });
  writeFileSync(join(folder, name), text);
}

function serverOf(handler: string): string {
  return `const data = {};
require('node:http').createServer((request, response) => {
  const [, f, key, value] = request.url.split('/');
  const reply = (body) => response.end(JSON.stringify(body));
  ${handler};
}).listen(Number(process.argv[2]), '127.0.0.1');`;
}

function planFor(server: keyof typeof servers, changes: object = {}): string {
  return JSON.stringify({ ...shrunk, ...changes }).replace('buggy.cjs', `${server}.cjs`);
}

async function run(...args: string[]): Promise<CampaignSummary> {
  return JSON.parse((await runCli(checkout.path, 'run', ...args, '--reporter', 'json')).stdout);
}

async function outcomesOf(...args: string[]): Promise<string[]> {
  const { runs, error } = await run(...args);
  expect(error).toBeUndefined();
  return runs.map(({ plan, outcome }) => `${plan} ${outcome}`);
}

beforeAll(async () => {
  write('system.mjs', system, origin.path);
  write('buggy.cjs', serverOf(servers.buggy), origin.path);
  const search = '--system ./system.mjs --binary ./buggy.cjs --nodes 1 --nemesis none --time-limit 1s --rate 50 --world simulated --seed 1';
  expect(await runCli(origin.path, 'run', ...search.split(' '))).toMatchObject({ code: 1 });
  expect(await runCli(origin.path, 'shrink', 'results/latest')).toMatchObject({ code: 0 });
  shrunk = JSON.parse(readFileSync(join(origin.path, 'results/latest/plan.json'), 'utf8'));
  write('system.mjs', system);
  for (const [name, handler] of Object.entries(servers)) write(`${name}.cjs`, serverOf(handler));
  write('kept/open.json', planFor('buggy'));
  write('kept/old/slow write.json', planFor('fixed'));
  write('kept/README.md', 'No plan.');
}, 300_000);

afterAll(() => {
  origin.remove();
  checkout.remove();
});

describe('a shrunk plan in another checkout', () => {
  it('names no folder of the first', () => {
    expect(JSON.stringify(shrunk)).not.toContain(origin.path);
  });

  it.each([
    ['buggy', 1, 2],
    ['fixed', 0, 2],
    ['unreadable', 2, 1],
  ] as const)('of the %s program exits with %i', async (server, exitCode, ok) => {
    write('one.json', planFor(server));
    expect(await run('one.json')).toMatchObject({ exitCode, runs: [{ ops: { ok } }] });
  });

  it('still ends at its time limit if an earlier release has stored it', async () => {
    write('one.json', planFor('fixed', { isShrunk: undefined }));
    expect(await run('one.json')).toMatchObject({ exitCode: 2, runs: [{ ops: { ok: 1 } }] });
  });

  it('earns its pass with a write if its script is empty', async () => {
    write('one.json', planFor('fixed', { load: { ...shrunk.load, script: [] } }));
    expect(await run('one.json')).toMatchObject({ exitCode: 0, runs: [{ ops: { ok: 1 } }] });
  });
});

describe('several plans', () => {
  it('are found in a folder, and selected like entries', async () => {
    expect(await outcomesOf('kept')).toEqual(['kept-slow-write pass', 'kept-open violation']);
    expect(await outcomesOf('kept', '--last-failed')).toEqual(['kept-open violation']);
    expect(await outcomesOf('kept', '--shard', '1/2')).toEqual(['kept-slow-write pass']);
  });

  it('run once each, under different names', async () => {
    write('open.json', planFor('fixed'));
    expect(await outcomesOf('kept/open.json', 'open.json', './open.json')).toEqual(['plans-open violation', 'plans-open-2 pass']);
  });

  it("run before a suite's entries", async () => {
    write('ci/all.yaml', '{ name: ci, plans: [../kept], system: raft, workload: kv, nodes: 1, timeLimit: 1s }');
    const outcomes = await outcomesOf('ci/all.yaml', '--world', 'simulated', '--seed', '2');
    expect(outcomes).toEqual(['ci-slow-write pass', 'ci-open violation', 'ci pass']);
  });

  it('get the limits of their suite, unless they are shrunk', async () => {
    write('whole.json', planFor('fixed', { isShrunk: undefined, phases: { ...shrunk.phases, safetyMs: 2000 } }));
    write('gate.yaml', '{ name: gate, plans: [kept/old, whole.json], gate: { minOk: 10 } }');
    const { exitCode, gate = [] } = await run('gate.yaml');
    expect(exitCode).toBe(1);
    expect(gate.filter(({ state }) => state !== 'met')).toMatchObject([{ entry: 'gate-whole' }]);
  });

  it.each([
    ['run empty', '"empty", which has none'],
    ['run kept only.yaml', '"only.yaml", which is neither'],
    ['run kept wrong', 'wrong/other.json'],
    ['run kept --nodes 3', 'instead of using --nodes'],
    ['run typo.yaml', 'typo.yaml:2:15: plans[1]: expected a plan'],
    ['sim only.yaml', 'has only plans'],
  ])('are refused in `%s`', async (command, message) => {
    write('empty/README.md', '');
    write('wrong/other.json', '{}');
    write('only.yaml', 'name: only\nplans: kept');
    write('typo.yaml', 'name: typo\nplans: [kept, kpet]');
    expect(await runCli(checkout.path, ...command.split(' '))).toMatchObject({ code: 254, stderr: expect.stringContaining(message) });
  });
});

it('runs the plans of a suite from another folder', async () => {
  write('far/plan-1.json', planFor('fixed'));
  write('far.yaml', 'name: far\nplans: [far]');
  const { code, stdout, stderr } = await runCli(join(checkout.path, 'far'), 'run', '../far.yaml');
  expect(code, stdout + stderr).toBe(0);
});

it('does not miss a known finding in a shrunk plan', async () => {
  const { outcome, unmatched } = await run('kept/old', '--known', '{ rule: node-died, reason: needs a reset }');
  expect({ outcome, unmatched }).toEqual({ outcome: 'pass', unmatched: undefined });
});
