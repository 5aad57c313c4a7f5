import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import fc from 'fast-check';
import { afterAll, expect, it } from 'vitest';
import { campaignSeeds, seedsToRun } from '../../../src/cli/commands/sim/seeds.ts';
import { cutShard } from '../../../src/cli/options/plan-runs.ts';
import { countShardRuns } from '../../../src/cli/options/shard.ts';
import { parseSeeds, readInputFile } from '../../../src/suite/index.ts';
import { makeFolder, runCli } from '../support/cli.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

const suite = 'name: limits\nsystem: raft\nworkload: register\ntimeLimit: 2s\n';
const plan = readFileSync(new URL('../../fixtures/simulated-run-1/plan.json', import.meta.url), 'utf8');
const nested = (depth: number) => '['.repeat(depth) + ']'.repeat(depth);
const numbers = (length: number) => Array.from({ length }, (_, i) => i + 1);
const refusal = (message: string) => ({ code: 254, stderr: expect.stringContaining(message) });

function run(file: string, contents: string | Buffer, ...more: string[]) {
  writeFileSync(join(folder.path, file), contents);
  return runCli(folder.path, 'run', file, '--world', 'simulated', ...more);
}

it.each([
  ['5:19: args[1]: expected a finite value', 'args: &list [one, *list]'],
  ['200 levels of nesting', `config: { x: ${nested(199)} }`],
  ['200 levels of nesting', `config: { x: ${nested(100_000)} }`],
  ['200 levels of nesting', `args:\n${'- '.repeat(100_000)}x\nnodes: 3`],
  ['200 levels of nesting', `config: { x: &x ${nested(150)}, y: ${nested(150).replace('[]', '[*x]')} }`],
  ['10000 keys in a map', `config: { k${numbers(10_001).join(': 1, k')}: 1 }`],
  ['10000 keys in a map', `config:\n k${numbers(50_000).join(': 1\n k')}: 1`],
  ['limit of 1 MiB', '#'.repeat(2 ** 20)],
  ['at most 50000 runs', 'seeds: 0..50000'],
  ['10000000 seeds in all entries', `seeds: 1..900000\nmatrix: { rate: [${numbers(500)}] }`],
  ['10000 entries', `defaults: { matrix: { rate: [${numbers(1000)}] } }\nentries: [${'{},'.repeat(1000)}]`],
])('refuses a suite: %s', async (message, more) => {
  expect(await run('suite.yaml', `${suite}${more}\n`)).toMatchObject(refusal(message));
});

it('runs a suite at the limit of nesting, and its stored plan', async () => {
  expect(await run('suite.yaml', `${suite}seeds: 1\nconfig: { x: ${nested(198)} }`)).toMatchObject({ code: 0 });
  expect(await runCli(folder.path, 'replay', 'results/latest')).toMatchObject({ code: 0 });
});

it.each([
  ['256 levels of nesting', /"config": \{/, `"config": { "x": ${nested(100_000)},`],
  ['load.concurrency', /"concurrency": \d+/, '"concurrency": 1001'],
  ['system.nodes', /"nodes": \[/, `"nodes": [${numbers(99).map((i) => `"m${i}"`)},`],
  ['phases.safetyMs', /"safetyMs": [\d.]+/, '"safetyMs": 1e300'],
])('refuses a plan: %s', async (message, from, to) => {
  expect(await run('plan.json', plan.replace(from, to))).toMatchObject(refusal(message));
});

it.each([
  ['run --seed 1..900000 --repeat 900 --grep 7', 'at most 5000000 runs'],
  ['run --seed 1..100 --repeat 1000 --grep seed', 'at most 50000 runs'],
  ['sim --seeds 0..1000000', 'split the campaign with --shard'],
  ['sim --seeds 1..10000000 --shard 1/100', 'got 100000; use more shards'],
  ['sim --seeds 0..9007199254740991 --shard 1/1000', 'use several campaigns'],
  ['sim --seeds 1..3 --shard 4/4', 'only 3 runs'],
])('refuses faultline %s', async (command, message) => {
  expect(await runCli(folder.path, ...command.split(' '))).toMatchObject(refusal(message));
});

it('takes a file for a plan whatever the case of its extension', async () => {
  expect(await run('PLAN.JSON', plan.replace(/"concurrency": \d+/, '"concurrency": 1001'))).toMatchObject(refusal('load.concurrency'));
  for (const command of ['replay', 'shrink'])
    expect(await runCli(folder.path, command, 'PLAN.JSON')).toMatchObject(refusal('load.concurrency'));
});

it('runs a shard of 50 million seeds', async () => {
  const { code, stderr } = await runCli(
    folder.path,
    ...'sim --seeds 1..50000000 --shard 777/1000 --bug ack-before-fsync --jobs 1'.split(' '),
  );
  expect([code, stderr]).toEqual([1, expect.stringMatching(/seed \d*777: violation/)]);
});

it('gives a shard every n-th of the sorted, distinct seeds', () => {
  const range = fc.tuple(fc.nat(80), fc.nat(15)).map(([first, more]) => `${first}..${first + more}`);
  const property = fc.property(fc.array(range, { minLength: 1 }), fc.integer({ min: 1, max: 12 }), (ranges, count) => {
    const all = [...new Set(parseSeeds(ranges))].sort((a, b) => a - b);
    const campaign = campaignSeeds([], ranges.join());
    expect(
      campaignSeeds(
        ranges.map((each) => ({ seeds: parseSeeds(each) })),
        undefined,
      ),
    ).toEqual(campaign);
    for (const index of numbers(Math.min(count, all.length))) {
      const expected = cutShard(all, { index, count });
      expect(seedsToRun(campaign, 1, { index, count })).toEqual(expected);
      expect(countShardRuns(all.length, { index, count })).toBe(expected.length);
    }
  });
  fc.assert(property);
});

it('reads files with a byte order mark, in UTF-16, and with CR line ends', () => {
  const file = join(folder.path, 'encoded');
  const text = 'name: grüße\nnodes: 3\n';
  const utf16 = () => Buffer.from(`\ufeff${text}`, 'utf16le');
  for (const contents of [`\ufeff${text}`, utf16(), utf16().swap16(), text.replaceAll('\n', '\r')]) {
    writeFileSync(file, contents);
    expect(readInputFile(file)).toBe(text);
  }
  writeFileSync(file, text, 'utf16le');
  expect(() => readInputFile(file)).toThrow('save it as UTF-8');
  writeFileSync(file, text, 'latin1');
  expect(() => readInputFile(file)).toThrow('not valid UTF-8');
});
