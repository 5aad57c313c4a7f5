#!/usr/bin/env zx
/**
 * npm run same -- OLD_BUILD: compares the output of this build with that of another build, for the same recorded runs. OLD_BUILD is a
 * checkout that is installed and built.
 *
 * The old build records runs: each planted bug that 20 seeds find, a majority phase, real processes, a third-party system, and a campaign
 * in two shards. Then each build checks copies of these runs, builds the pages, exports every format and merges the shards. The differences
 * are printed by file and key, and the exit code is 1 if there are any. Builds, dates and check times are ignored.
 * With `--quick` after OLD_BUILD, it records only a few simulated runs, and exports one format.
 */
import { cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { gunzipSync } from 'node:zlib';
import { removeAtExit } from './interrupts.mjs';

/** Maximum number of printed differences for each file. The others are counted. */
const SHOWN_DIFFERENCES = 12;
/** Longer lists are compared without their order, because a missing item would make all later items differ. */
const ORDERED_ITEMS_MAX = 100;
const exportFormats = argv.quick ? ['csv'] : ['chrome-trace', 'shiviz', 'jepsen-edn', 'csv'];
/** Keys that differ in every run. */
const ignoredKeys = new Set(['checkMs']);
const suite = {
  system: 'raft',
  nodes: 3,
  workload: 'kv',
  timeLimit: '4s',
  limits: { minOkDuringFaults: 5 },
  nemesis: { faults: ['partition-halves', 'kill'], interval: '1s', duration: '500ms' },
};

const oldCheckout = argv._.at(-1);
const checkouts = { old: path.resolve(String(oldCheckout)), new: fileURLToPath(new URL('..', import.meta.url)) };
for (const checkout of Object.values(checkouts))
  if (oldCheckout === undefined || !existsSync(programOf(checkout))) {
    echo(`usage: npm run same -- OLD_BUILD, a checkout of Faultline that is installed and built; ${programOf(checkout)} does not exist`);
    process.exit(254);
  }

const folder = mkdtempSync(path.join(tmpdir(), 'faultline-same-'));
removeAtExit(folder);
await record();
const count = compare(await outputsOf(checkouts.old), await outputsOf(checkouts.new));
echo(count === 0 ? 'no differences' : `${count} differences`);
process.exitCode = count === 0 ? 0 : 1;

/** Records the runs with the old build. */
async function record() {
  const { systems } = await import(pathToFileURL(path.join(checkouts.old, 'dist/nodes/index.js')));
  const { variants, plans } = systems.get('raft');
  const bugs = variants.map(({ name }) => name);
  // A third-party system: a module without a trace or message frames.
  cpSync(path.join(checkouts.new, 'bench/majority'), path.join(folder, 'own'), { recursive: true });
  mkdirSync(path.join(folder, 'node_modules'));
  symlinkSync(checkouts.old, path.join(folder, 'node_modules/faultline'));
  const suites = {
    core: { core: '3s' },
    sharded: { seeds: argv.quick ? '3..4' : '3..6', gate: { minOk: 1, p99: '1s' } },
    own: { system: './own/system.mjs', workload: { name: 'register', mix: { read: 50, write: 50 } } },
  };
  for (const [name, more] of Object.entries(suites))
    writeFileSync(path.join(folder, `${name}.yaml`), JSON.stringify({ name, ...suite, ...more }));

  const runs = [
    ...(argv.quick ? ['stale-read'] : bugs).map((bug) => [
      undefined,
      ['sim', '--bug', bug, ...(bug in plans ? ['--plan', bug] : ['--explore', 'swarm']), '--seeds', '1..20'],
    ]),
    [1, ['run', '--bug', 'stale-read', '--seed', '1']],
    [0, ['run', 'core.yaml', '--world', 'simulated', '--seed', '1']],
    [0, ['run', 'sharded.yaml', '--seed', '1']],
    ...[1, 2].map((shard) => [0, ['run', 'sharded.yaml', '--world', 'simulated', '--shard', `${shard}/2`]]),
    [0, ['run', 'own.yaml', '--seed', '1']],
    [1, ['run', 'own.yaml', '--seed', '1'], { MAJORITY_VARIANT: 'local-reads' }],
  ];
  for (const [i, [exitCode, args, env]] of runs.entries()) {
    if (argv.quick && args[0] === 'run' && !args.includes('simulated')) continue;
    echo(`recording: faultline ${args.join(' ')}`);
    const ended = await faultline(checkouts.old, [...args, '--results', `recorded/${i + 1}`], env);
    // A rare bug may need more seeds. Its search then records nothing.
    if (exitCode === undefined && [0, 2].includes(ended.exitCode)) echo('  not found');
    else if (ended.exitCode !== (exitCode ?? 1))
      throw new Error(`expected exit code ${exitCode ?? 1}, got ${ended.exitCode}:\n${ended.stdout}${ended.stderr}`);
  }
}

/** All outputs of a build for the recorded runs, by file or command. */
async function outputsOf(checkout) {
  echo(`checking with ${checkout}`);
  rmSync(path.join(folder, 'checked'), { recursive: true, force: true });
  cpSync(path.join(folder, 'recorded'), path.join(folder, 'checked'), { recursive: true, verbatimSymlinks: true });
  const folders = runFolders('checked');
  const shards = folders
    .map((run) => run.split('/').slice(0, 2).join('/'))
    .filter((results) => existsSync(path.join(folder, results, 'sharded')));
  const outputs = new Map();
  const runCommand = async (name, ...args) => {
    const { exitCode, stdout, stderr } = await faultline(checkout, args);
    // Either one line of JSON, or text.
    const output = /^[[{]/.test(stdout) ? JSON.parse(stdout) : stdout.split('\n');
    outputs.set(name, { exitCode, output, errors: stderr.split('\n') });
  };
  await runCommand('check', 'check', ...folders, '--reporter', 'json');
  await runCommand('check, as text', 'check', ...folders);
  await runCommand(
    'merge',
    'merge',
    ...new Set(shards),
    '--output',
    'checked/merged',
    '--reporter',
    'json,junit=checked/junit.xml,markdown=checked/summary.md',
  );
  await runCommand('report', 'report', ...folders);
  const { decodePayload } = await import(pathToFileURL(find(path.join(checkout, 'dist/src/report'), /^payload\.js$/)));
  for (const run of folders) {
    outputs.set(`${run}/verdict.json`, JSON.parse(readFileSync(path.join(folder, run, 'verdict.json'), 'utf8')));
    outputs.set(`${run}/report.html`, decodePayload(pageData(path.join(folder, run, 'report.html'))));
    for (const format of exportFormats) await runCommand(`${run} as ${format}`, 'report', run, '--export', format, '--output', '-');
  }
  outputs.set('merged/index.html', JSON.parse(pageData(path.join(folder, 'checked/merged/index.html')).toString()));
  for (const file of ['junit.xml', 'summary.md']) outputs.set(file, readFileSync(path.join(folder, 'checked', file), 'utf8').split('\n'));
  return outputs;
}

/** Prints the differences, and returns their number. */
function compare(before, after) {
  let count = 0;
  for (const name of new Set([...before.keys(), ...after.keys()])) {
    // The same field of all items of a list counts as one difference.
    const differences = new Map();
    for (const difference of differ(before.get(name), after.get(name))) {
      const at = difference.at.replaceAll(/\b\d+\b/g, '*');
      differences.set(at, [...(differences.get(at) ?? []), difference]);
    }
    if (differences.size === 0) continue;
    count += differences.size;
    echo(`${name}: ${differences.size} differences`);
    for (const [at, found] of [...differences].slice(0, SHOWN_DIFFERENCES)) {
      const [{ was, is }] = found;
      echo(`  ${at}${found.length === 1 ? '' : `, ${found.length} times`}\n    was ${excerpt(was)}\n    is  ${excerpt(is)}`);
    }
  }
  return count;
}

function* differ(was, is, at = '') {
  if (Array.isArray(was) && Array.isArray(is) && Math.max(was.length, is.length) > ORDERED_ITEMS_MAX) {
    const removed = without(was, is);
    const added = without(is, was);
    for (let i = 0; i < Math.max(removed.length, added.length); i += 1) yield { at: `${at}.${i}`, was: removed[i], is: added[i] };
  } else if (typeof was === 'object' && typeof is === 'object' && was !== null && is !== null) {
    for (const key of new Set([...Object.keys(was), ...Object.keys(is)]))
      if (!ignoredKeys.has(key)) yield* differ(was[key], is[key], at === '' ? key : `${at}.${key}`);
  } else if (masked(was) !== masked(is)) yield { at, was, is };
}

/** The items that are missing in the other list, or are less frequent there. */
function without(items, others) {
  const counts = new Map();
  for (const other of others.map(keyOf)) counts.set(other, (counts.get(other) ?? 0) + 1);
  return items.filter((item) => {
    const left = counts.get(keyOf(item)) ?? 0;
    counts.set(keyOf(item), left - 1);
    return left <= 0;
  });
}

function keyOf(item) {
  return masked(JSON.stringify(item));
}

/** Replaces texts that differ in every build or process. */
function masked(value) {
  return typeof value === 'string' ? value.replaceAll(/\d+\.\d+\.\d+\+[\da-f]{6,}/g, 'BUILD').replaceAll(/\(node:\d+\)/g, '') : value;
}

function excerpt(value) {
  const text = JSON.stringify(value) ?? 'nothing';
  return text.length > 300 ? `${text.slice(0, 300)}…` : text;
}

/** The compressed data in a page. */
function pageData(file) {
  const base64 = /<template id="?data"?>\s*([\w+/=]+)/.exec(readFileSync(file, 'utf8'))?.[1];
  if (base64 === undefined) throw new Error(`${file} contains no data`);
  return gunzipSync(Buffer.from(base64, 'base64'));
}

function runFolders(within) {
  return readdirSync(path.join(folder, within), { withFileTypes: true }).flatMap((entry) => {
    if (!entry.isDirectory()) return [];
    const inside = `${within}/${entry.name}`;
    return existsSync(path.join(folder, inside, 'verdict.json')) ? [inside] : runFolders(inside);
  });
}

function find(within, pattern) {
  const file = readdirSync(within, { recursive: true }).find((name) => pattern.test(path.basename(name)));
  if (file === undefined) throw new Error(`no ${pattern} in ${within}`);
  return path.join(within, file);
}

function programOf(checkout) {
  return path.join(checkout, 'dist/src/cli/main.js');
}

async function faultline(checkout, args, env = {}) {
  return $({
    cwd: folder,
    env: { ...process.env, CI: '', ...env },
    nothrow: true,
    quiet: true,
  })`${process.execPath} ${programOf(checkout)} ${args}`;
}
