#!/usr/bin/env zx
/**
 * npm run bench -- merge [--shards 1000 --runs 1000 --samples 30]: time and memory of `faultline merge` for the shards of a large campaign,
 * compared with only parsing their files. The runs are the samples of a real shard, with other seeds and digests; one in a hundred is a
 * violation. Build first (`npm run build`).
 */
import { createHash } from 'node:crypto';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { fileURLToPath } from 'node:url';
import { removeAtExit } from './interrupts.mjs';

const program = fileURLToPath(new URL('../dist/src/cli/main.js', import.meta.url));
const shardCount = Number(argv.shards ?? 1000);
const runCount = Number(argv.runs ?? 1000);
const sampleCount = Number(argv.samples ?? 30);
const folder = mkdtempSync(path.join(tmpdir(), 'faultline-merge-'));
removeAtExit(folder);

const sample = await sampleRuns();
const results = path.join(folder, 'results', sample.record.suite);
mkdirSync(results, { recursive: true });
let bytes = 0;
for (let index = 1; index <= shardCount; index += 1) {
  const text = JSON.stringify(shardOf(index));
  bytes += text.length;
  writeFileSync(path.join(results, `20260101T000000.000Z-shard-${index}-of-${shardCount}.campaign.json`), text);
}
const runs = shardCount * runCount;
echo(
  `${shardCount} shards with ${runs.toLocaleString('en')} runs: ${(bytes / 1e6).toFixed(0)} MB, ${Math.round(bytes / runs)} bytes per run`,
);

const parsing = `const fs = require('fs'); for (const name of fs.readdirSync(process.argv[1])) JSON.parse(fs.readFileSync(process.argv[1] + '/' + name, 'utf8'))`;
const limit = await measure(['-e', parsing, results]);
const merge = await measure([program, 'merge', path.join(folder, 'results')]);
echo(`only parsing   ${describe(limit)}`);
echo(`merge          ${describe(merge)}   ${(merge.seconds / limit.seconds).toFixed(1)} times as long`);
echo(merge.output.trim());

/** A shard with runs that passed, and one with a violation. */
async function sampleRuns() {
  const at = path.join(folder, 'sample');
  await $`node ${program} sim --seeds ${`1..${2 * sampleCount}`} --keep-going --shard 1/2 --results ${at}`.nothrow().quiet();
  await $`node ${program} sim --bug stale-read --seeds 1..4 --keep-going --shard 1/2 --results ${at}`.nothrow().quiet();
  const files = readdirSync(at, { recursive: true }).filter((name) => name.endsWith('.campaign.json'));
  const records = files.map((name) => JSON.parse(readFileSync(path.join(at, name), 'utf8')));
  const passing = records.find(({ summary }) => summary.outcome === 'pass');
  const failing = records.find(({ summary }) => summary.outcome === 'violation');
  const { dir, ...violation } = failing.summary.runs.find(({ outcome }) => outcome === 'violation');
  return { record: passing, runs: passing.summary.runs, violation: { ...violation, plan: passing.entries[0].name } };
}

function shardOf(index) {
  const { record } = sample;
  const own = Array.from({ length: runCount }, (_, i) => {
    const seed = i * shardCount + index;
    const run = i % 100 === 99 ? sample.violation : sample.runs[i % sample.runs.length];
    return { ...run, seed, digest: createHash('sha256').update(String(seed)).digest('hex') };
  });
  const entries = [{ ...record.entries[0], planned: { all: shardCount * runCount, here: runCount } }];
  const summary = { outcome: 'violation', exitCode: 1, violated: 'property', runs: own };
  return { ...record, shard: { index, count: shardCount }, entries, plannedCount: runCount, summary };
}

async function measure(args) {
  const began = performance.now();
  const atExit = 'data:text/javascript,process.on("exit",()=>console.error("\\n"+process.resourceUsage().maxRSS))';
  const { stdout, stderr } = await $`node --import ${atExit} ${args}`.nothrow().quiet();
  return { seconds: (performance.now() - began) / 1000, mebibytes: Number(stderr.trim().split('\n').at(-1)) / 1024, output: stdout };
}

function describe({ seconds, mebibytes }) {
  return `${seconds.toFixed(1)} s, ${Math.round(mebibytes)} MiB`;
}
