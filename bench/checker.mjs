/**
 * npm run bench -- checker [--histories DIR --only ID,files,transactions,registers,levels,eventual,memory,edn,table,start --scale 0.01]: measures the checker, each row in its own process.
 * DIR has the test data of Porcupine (etcd_NNN.log, cNN-ok.txt, cNN-bad.txt), possibly in a subfolder `porcupine`. Without it, those rows
 * are skipped with a note. All other histories are generated; `--scale` multiplies their length and the number of repetitions.
 * The figures are medians of the check alone, unless a row says otherwise.
 * The exit code is 1 if a measurement crashed. Run `npm run build` first.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import os from 'node:os';
import { join, resolve } from 'node:path';
import { performance } from 'node:perf_hooks';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { tsImport } from 'tsx/esm/api';
import { printEdn } from './checker-edn.mjs';
import { printEventual } from './checker-eventual.mjs';
import { hardRows } from './checker-hard-rows.mjs';
import { unknownWrites, writeJsonl } from './checker-histories.mjs';
import { printRegisters, printTransactions } from './checker-transactions.mjs';

const here = fileURLToPath(import.meta.url);
const oneRowTimeoutMs = 120_000;
const limits = { timeMs: 5_000, memoryBytes: 400_000_000 };
const generous = { timeMs: 40_000, memoryBytes: 2 ** 31 };
const clientCounts = [5, 10, 15, 20, 30];
const unknownCounts = [0, 5, 10, 20, 30, 40];
const startsMeasured = 15;
/** Number of runs for each file. The fastest is used, because other programs can only make a run slower. */
const filesMeasured = 3;

const { values: options } = parseArgs({
  options: { histories: { type: 'string' }, only: { type: 'string' }, scale: { type: 'string' }, row: { type: 'string' } },
});
const scaled = (count) => Math.ceil(count * Number(options.scale ?? 1));
const isChosen = (id) => options.only?.split(',').some((start) => id.startsWith(start)) ?? true;
if (options.row === undefined) await report();
else await measureOne(JSON.parse(options.row));

/** In the child: prints the figures as one line. */
async function measureOne({ measure, ...rest }) {
  const { measures } = await import('./checker-rows.mjs');
  const figures = measures[measure](rest);
  console.log(JSON.stringify({ ...figures, residentMegabytes: process.resourceUsage().maxRSS / 1000 }));
}

async function report() {
  const cpus = os.cpus();
  console.log(
    `${cpus.length} cores of ${cpus[0]?.model ?? 'an unknown kind'}, Node ${process.version}, load ${os.loadavg()[0].toFixed(1)}\n`,
  );
  if (options.scale !== undefined) console.log(`Generated histories have ${options.scale} times the stated number of operations.\n`);
  const folder = mkdtempSync(join(os.tmpdir(), 'bench-checker-'));
  try {
    console.log('| id | what | ours | first run | goal | verdicts | memory |\n|---|---|---|---|---|---|---|');
    for (const row of rows(folder)) if (isChosen(row.id)) printRow(row);
    if (isChosen('files')) printFiles(folder);
    printTransactions(folder, scaled(1_000_000), isChosen);
    printRegisters(folder, scaled(100_000), isChosen);
    if (['sequential', 'causal', 'predicates'].some((id) => isChosen(`levels-${id}`)))
      (await tsImport('./checker-levels.ts', import.meta.url)).printLevels(folder, scaled(100_000), isChosen);
    printEventual(folder, scaled(1_000_000), isChosen);
    for (const count of [100_000, 1_000_000]) printEdn(folder, scaled(count), isChosen);
    if (isChosen('table')) printTable();
    if (isChosen('start')) await printStart();
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** `goal`: the required time in milliseconds, or another requirement. */
function rows(temporary) {
  const histories = historiesFolder();
  const recorded = (id, what, pattern, model) => ({
    id,
    what,
    needsHistories: true,
    row: { measure: 'recorded', folder: histories, pattern, model, limits: generous },
  });
  const register = (id, what, shape, goal) => ({
    id,
    what,
    goal,
    row: { measure: 'register', shape, limits },
  });
  const columns = (id, what, operations, goal) => ({
    id,
    what,
    goal,
    row: { measure: 'columns', shape: { operations, clients: 10 }, limits: generous },
  });
  const path = join(temporary, 'million.jsonl');
  const hard = { operations: 10_000, values: 5, unknown: 50 };
  return [
    recorded('1', 'all etcd logs together (slowest in brackets)', '^etcd_.*\\.log$', 'cas-register'),
    recorded('2a', 'kv c10-ok', '^c10-ok', 'kv'),
    recorded('2b', 'kv c10-bad', '^c10-bad', 'kv'),
    recorded('2c', 'kv c50-ok', '^c50-ok', 'kv'),
    recorded('2d', 'kv c50-bad, every key', '^c50-bad', 'kv'),
    columns('3a', '1,000,000 operations, unique writes, from columns', 1_000_000, '150'),
    {
      id: '3b',
      what: 'the same from a JSONL file, reading included',
      goal: '2000 (600 MB)',
      prepare: () => writeJsonl(path, { operations: scaled(1_000_000), clients: 10 }),
      row: { measure: 'jsonl', path, limits: generous },
    },
    columns('3c', '10,000,000 operations from columns', 10_000_000, '2000'),
    register('4a', '10,000 operations, 20 clients, unique writes', { operations: 10_000, clients: 20 }, '10'),
    ...[5, 10, 15, 20].flatMap((clients) => [
      register(`4-${clients}v`, `10,000 operations, ${clients} clients, values 0 to 4, 50 unknown`, { ...hard, clients }, '5000 (500 MB)'),
      register(`4-${clients}b`, 'the same, broken', { ...hard, clients, broken: 'early' }, clients <= 15 ? '5000 (500 MB)' : 'or unknown'),
    ]),
    register(
      '4-u',
      '10 clients, broken by reads that use up the unknown writes',
      { ...hard, clients: 10, broken: 'used-up' },
      '5000 (500 MB)',
    ),
    register('5', '200 operations, 19 unknown writes, broken', unknownWrites(200, 19), '20'),
    ...hardRows(limits),
  ];
}

function historiesFolder() {
  if (options.histories === undefined) return undefined;
  // npm runs scripts in the folder of the project; INIT_CWD is the folder in which it was called.
  const folder = resolve(process.env.INIT_CWD ?? '.', options.histories);
  return existsSync(join(folder, 'porcupine')) ? join(folder, 'porcupine') : folder;
}

function printRow({ id, what, goal = '', needsHistories, prepare, row }) {
  if (needsHistories && row.folder === undefined) {
    console.log(`| ${id} | ${what} | skipped: needs --histories DIR | | ${goal} | | |`);
    return;
  }
  prepare?.();
  const figures = inChild(row);
  const slowest = figures.slowestMs !== undefined && figures.files > 1 ? ` (${ms(figures.slowestMs)})` : '';
  const memory = figures.residentMegabytes === undefined ? '' : `${Math.round(figures.residentMegabytes)} MB`;
  console.log(
    `| ${id} | ${what} | ${timeOf(figures)}${slowest} | ${figures.firstMs === undefined ? '' : ms(figures.firstMs)} | ${goal} | ${verdictsOf(figures)} | ${memory} |`,
  );
}

/** Compares a valid and an invalid long file, read and explained as by `faultline check FILE`, to measure the cost of findings. */
function printFiles(folder) {
  const operations = scaled(1_000_000);
  const kv = { read: 'get', write: 'put' };
  const files = [
    ['register, one key, a stale read', 'register', { broken: 'stale' }],
    ['register, one key, a value from the future', 'register', { broken: 'early' }],
    ['kv, 100 keys, one invalid', 'kv', { names: kv, keys: 100, broken: 'stale' }],
    ['kv, 100 keys, all invalid', 'kv', { names: kv, keys: 100, brokenKeys: 100, broken: 'stale' }],
    ['cas-register, 10,000 keys, all invalid', 'cas-register', { keys: scaled(10_000), brokenKeys: scaled(10_000), broken: 'stale' }],
    ['cas-register, one key, a third of the writes swaps, a stale read', 'cas-register', { swaps: 0.3, broken: 'stale' }],
  ];
  console.log('\n1,000,000 operations from a file of JSON lines, findings included\n');
  console.log('| what | valid | invalid | ratio | valid, memory | invalid, memory | ratio |\n|---|---|---|---|---|---|---|');
  for (const [what, model, shape] of files) {
    const [valid, invalid] = ['no', shape.broken].map((broken) => {
      const path = join(folder, 'history.jsonl');
      writeJsonl(path, { operations, clients: 10, ...shape, broken });
      const runs = Array.from({ length: scaled(filesMeasured) }, () => inChild({ measure: 'file', path, model, limits: generous }));
      return runs.sort((a, b) => a.ms - b.ms)[0];
    });
    const megabytes = [valid, invalid].map(({ residentMegabytes = Number.NaN }) => residentMegabytes);
    const isRight = valid.invalid === 0 && invalid.invalid > 0 ? '' : ' (wrong verdict)';
    console.log(
      `| ${what}${isRight} | ${timeOf(valid)} | ${timeOf(invalid)} | ${(invalid.ms / valid.ms).toFixed(2)} | ${megabytes.map((size) => `${Math.round(size)} MB`).join(' | ')} | ${(megabytes[1] / megabytes[0]).toFixed(2)} |`,
    );
  }
}

function printTable() {
  console.log('\n10,000 operations, values 0 to 4: milliseconds for a valid history / for an invalid one\n');
  console.log(
    `| clients | ${unknownCounts.map((count) => `${count} unknown`).join(' | ')} |\n|---|${unknownCounts.map(() => '---|').join('')}`,
  );
  let undecided = 0;
  for (const clients of clientCounts) {
    const cells = unknownCounts.map((unknown) => {
      const both = ['no', 'early'].map((broken) =>
        inChild({ measure: 'register', shape: { operations: 10_000, clients, values: 5, unknown, broken }, limits }),
      );
      undecided += both.filter((figures) => figures.unknown !== 0).length;
      return both.map((figures) => (figures.unknown === 0 ? timeOf(figures) : 'unknown')).join(' / ');
    });
    console.log(`| ${clients} | ${cells.join(' | ')} |`);
  }
  console.log(
    `\n${undecided} of ${clientCounts.length * unknownCounts.length * 2} undecided within ${limits.timeMs / 1000} s and ${limits.memoryBytes / 1e6} MB of search`,
  );
}

/** Measures a process that imports the package and checks ten operations, compared with one that does nothing. */
async function printStart() {
  const dist = new URL('../checkers/porcupine-wasm/dist/', import.meta.url);
  const sizes = await Promise.all(['kernel', 'zones', 'columns'].map((name) => moduleBytes(dist, name)));
  const script = `const { check, register } = await import(${JSON.stringify(new URL('node.js', dist).href)});
    const history = Array.from({ length: 20 }, (_, i) => ({ process: 0, type: i % 2 ? 'ok' : 'invoke', f: 'write', value: i >> 1 }));
    if (check(register, history).verdict !== 'valid') throw new Error('not valid');`;
  // Alternately, so that other programs on the machine affect both.
  const pairs = Array.from({ length: scaled(startsMeasured) }, () => ({ bare: startMs('0'), checking: startMs(script) }));
  const bare = median(pairs.map((pair) => pair.bare));
  const beyond = median(pairs.map((pair) => pair.checking - pair.bare));
  console.log(`\n| 6a | the WebAssembly modules | ${sizes.join(' + ')} bytes | 65536 bytes |`);
  console.log(
    `| 6b | importing the package and checking ten operations, without the start of Node in ${ms(bare)} ms | ${ms(beyond)} | 60 |`,
  );
}

async function moduleBytes(dist, name) {
  const source = await import(new URL(`${name}-bytes.js`, dist).href);
  return Buffer.from(source[`${name}Base64`], 'base64').length;
}

function startMs(script) {
  const started = performance.now();
  execFileSync(process.execPath, ['--input-type=module', '-e', script]);
  return performance.now() - started;
}

function median(times) {
  return times.sort((a, b) => a - b)[times.length >> 1];
}

function inChild({ shape, ...rest }) {
  const row = { ...rest, shape: shape && { ...shape, operations: scaled(shape.operations) } };
  const child = spawnSync(process.execPath, ['--max-old-space-size=4096', here, '--row', JSON.stringify(row)], {
    encoding: 'utf8',
    timeout: oneRowTimeoutMs,
  });
  if (child.status === 0) return JSON.parse(child.stdout);
  if (child.error?.code !== 'ETIMEDOUT') process.exitCode = 1;
  const why =
    child.error?.code === 'ETIMEDOUT'
      ? `no end within ${oneRowTimeoutMs / 1000} s`
      : (child.stderr.match(/^\w*Error.*$/m)?.[0] ?? `ended with ${child.status}`);
  return { missing: why, unknown: 1 };
}

function timeOf(figures) {
  return figures.missing ?? ms(figures.ms);
}

function verdictsOf({ valid, invalid, unknown, missing }) {
  if (missing !== undefined) return '';
  return Object.entries({ valid, invalid, unknown })
    .filter(([, count]) => count > 0)
    .map(([verdict, count]) => `${count} ${verdict}`)
    .join(', ');
}

function ms(value) {
  return value >= 100 ? value.toFixed(0) : value.toPrecision(2);
}
