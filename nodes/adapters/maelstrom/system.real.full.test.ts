import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import type { CampaignSummary, RunSummary } from '../../../src/core/index.ts';
import { processesOf, runBuilt } from '../../../test/e2e/support/cli.ts';
import { makeProject, repository } from '../../../test/e2e/support/own-project.ts';
import { LEAK } from '../../../test/support/wait.ts';
import { maelstrom } from './system.ts';
import { testNode } from './test-support/runs.ts';

const folder = makeProject();
afterAll(() => folder.remove());

let runCount = 0;

async function run(world: string, more: object): Promise<RunSummary & { readonly dir: string }> {
  runCount += 1;
  const name = `run-${runCount}`;
  const load = { nodes: 3, concurrency: 6, rate: 100, timeLimit: '2s', attemptTimeout: '3s', operationTimeout: '3s', readyTimeout: '60s' };
  const suite = { name, system: 'maelstrom', config: { binary: testNode }, ...load, nemesis: 'none', limits: { minOkDuringFaults: 0 } };
  writeFileSync(join(folder.path, `${name}.yaml`), JSON.stringify({ ...suite, workload: maelstrom.defaultWorkload, ...more }));
  const { stdout, stderr } = await runBuilt(folder.path, 'run', `${name}.yaml`, '--world', world, '--seed', '1', '--reporter', 'json');
  const [summary] = (JSON.parse(stdout) as CampaignSummary).runs;
  if (summary?.dir === undefined) throw new Error(stdout + stderr);
  return { ...summary, dir: summary.dir };
}

const traceOf = (dir: string, node: string): string => readFileSync(join(dir, 'trace', `${node}.jsonl`), 'utf8');

describe.each(['local', 'simulated'])('in the world %s', (world) => {
  it('a node that keeps its data in lin-kv survives a kill and a pause', async () => {
    const schedule = [
      { kind: 'kill', target: 'n1', at: '500ms', for: '300ms' },
      { kind: 'pause', target: 'n2', at: '500ms', for: '300ms' },
    ];
    const { outcome, explanation, checkers, faults } = await run(world, { args: ['service'], timeLimit: '3s', nemesis: { schedule } });
    expect(outcome, explanation).toBe('pass');
    expect([checkers['linearizability'], checkers['crashes']]).toEqual([{ verdict: 'valid' }, { verdict: 'valid' }]);
    expect(faults.map(({ state }) => state)).toEqual(['in-force', 'in-force']);
    expect(processesOf(folder.path), LEAK).toEqual([]);
  });

  it('raft-safety reads the events on standard error', async () => {
    const { leading } = await run(world, { args: ['two-votes'], timeLimit: '300ms', checkers: ['raft-safety'] });
    expect(leading).toMatchObject({ checker: 'raft-safety', rule: 'election-safety' });
  });

  it('debug output on standard output is no violation, and is explained', async () => {
    expect(await run(world, { args: ['debug'], timeLimit: '60s' })).toMatchObject({
      outcome: 'broken',
      headline: expect.stringMatching(/n\d wrote a line that is not JSON \(line 2 of its standard output\): got a request/),
      explanation: expect.stringContaining('console.error'),
    });
  });

  it('the module in docs/guides/maelstrom.md works', async () => {
    const page = readFileSync(join(repository, 'docs/guides/maelstrom.md'), 'utf8');
    for (const [text, name = ''] of page.matchAll(/(?<=```js\n)\/\/ (\S+\.mjs)\n[\s\S]*?(?=```)/g))
      writeFileSync(join(folder.path, name), text);
    const { outcome, explanation, checkers } = await run(world, { system: './system.mjs', config: {}, nodes: 1, workload: 'register' });
    expect(outcome, explanation).toBe('pass');
    expect(checkers['linearizability']).toEqual({ verdict: 'valid' });
  });
});

it('an error in the protocol of a module is its own mistake', async () => {
  const protocol = "{ started() { throw new Error('oops'); }, read() {}, arrived() {}, request() {} }";
  const client = '{ attempt() {}, abandon() {}, close() {} }';
  const fields = `launch: () => ({ file: 'cat', args: [] }), stdio: () => (${protocol}), client: () => (${client})`;
  writeFileSync(join(folder.path, 'throws.mjs'), `export default { name: 'throws', ${fields} };`);
  const { outcome, headline } = await run('local', { system: './throws.mjs', config: {}, nodes: 1, workload: 'register' });
  expect([outcome, headline]).toEqual(['broken', expect.stringMatching(/module made a mistake.*stdio\.started.*oops/)]);
});

it('a shell script can open /dev/stdin and /dev/stdout', async () => {
  const binary = join(folder.path, 'node.sh');
  writeFileSync(binary, '#!/bin/sh\nread -r line </dev/stdin\necho "$line" | wc -c >/dev/stdout\nsleep 60\n', { mode: 0o755 });
  const { headline } = await run('local', { config: { binary }, nodes: 1, concurrency: 2 });
  expect(headline).toMatch(/\(line 1 of its standard output\): {1,2}\d\d/);
});

it('a simulated run has faults by type, replays identically, and shrinks', async () => {
  const links = { from: 'n2', to: 'n1', at: '100ms', for: '1s' };
  const schedule = [
    { kind: 'duplicate', ...links, match: { type: 'write' } },
    { kind: 'kill', target: 'n1', at: '1500ms', for: '100ms' },
  ];
  // Without final reads, a drawn mix of mostly writes would hide the loss.
  const workload = { name: 'lin-kv', keys: 10, mix: { read: 3, write: 1 } };
  const { outcome, dir, faults } = await run('simulated', { workload, timeLimit: '3s', nemesis: { schedule } });
  expect([outcome, faults.map(({ state }) => state)]).toEqual(['violation', ['in-force', 'in-force']]);
  expect(traceOf(dir, 'n2')).toContain('"event":"send","to":"n1","type":"write"');
  expect(JSON.parse((await runBuilt(folder.path, 'replay', dir, '--reporter', 'json')).stdout)).toMatchObject({ identical: true });
  expect(await runBuilt(folder.path, 'check', dir, '--verbose')).toMatchObject({ code: 1, stdout: expect.stringMatching(/net +valid/) });
  await runBuilt(folder.path, 'shrink', dir);
  const shrunk = JSON.parse(readFileSync(join(folder.path, 'results/latest/plan.json'), 'utf8'));
  expect(shrunk.faults.map(({ kind }: { kind: string }) => kind)).toEqual(['kill']);
});

it('raft-safety accepts correct events among those of the router', async () => {
  const { checkers } = await run('simulated', { args: ['one-vote'], timeLimit: '300ms', checkers: ['raft-safety'] });
  expect(checkers['raft-safety']).toEqual({ verdict: 'valid' });
});

it('a simulated storm ends with an explanation', async () => {
  const { outcome, headline, explanation } = await run('simulated', { args: ['storm'] });
  expect([outcome, headline, explanation]).toEqual([
    'broken',
    expect.stringContaining('message storm'),
    expect.stringContaining('"flood"'),
  ]);
});
