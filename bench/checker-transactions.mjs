/**
 * The rows `transactions` of checker.mjs: the CPU time and memory of `faultline check FILE --model list-append` or `rw-register`, as a
 * whole process, against a process that only reads the same file and calls `JSON.parse` on each line.
 */
import { spawnSync } from 'node:child_process';
import { closeSync, openSync, statSync, writeFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

export const program = fileURLToPath(new URL('../dist/src/cli/main.js', import.meta.url));
const liveKeys = 10;
const appendsPerKey = 32;

export const onlyParsing = `
  const { openSync, readSync } = require('node:fs');
  const [file, bytes] = [openSync(process.argv[1]), Buffer.alloc(2 ** 20)];
  let rest = '';
  for (let count; (count = readSync(file, bytes)) > 0; ) {
    const lines = (rest + bytes.toString('utf8', 0, count)).split('\\n');
    rest = lines.pop();
    for (const line of lines) JSON.parse(line);
  }`;
const printUsage = `data:text/javascript,process.on('exit', () => console.error(JSON.stringify(process.resourceUsage())))`;

/** `count`: the number of transactions. */
export function printTransactions(folder, count, isChosen) {
  const rows = [
    ['valid', 'valid', {}],
    ['short', 'valid, a tenth of the length', { count: Math.ceil(count / 10) }],
    ['clients', 'valid, 1,000 clients', { clients: 1000 }],
    ['texts', 'valid, keys and values are strings', { hasTexts: true }],
    ['stale', 'one stale read', { store: 'stale-once' }],
    ['skew', 'snapshot isolation', { store: 'snapshots' }],
    ['committed', 'read committed', { store: 'read-committed' }],
    ['component', 'lagging replicas: one component', { store: 'lagging' }],
  ].filter(([id]) => isChosen(`transactions-${id}`));
  if (rows.length === 0) return;
  console.log(`\n${count.toLocaleString('en')} list-append transactions from a file of JSON lines, at strict-serializable; CPU seconds\n`);
  console.log(
    '| history | file | only parsing | check | ratio (goal: 3) | memory (goal: 1000 MB) | first anomaly |\n|---|---|---|---|---|---|---|',
  );
  const seconds = {};
  const limited = [];
  for (const [id, what, shape] of rows) {
    const path = join(folder, 'transactions.jsonl');
    writeHistory(path, { count, clients: 10, store: 'serial', ...shape });
    const parsing = measure(['-e', onlyParsing, path]);
    const checking = measure([program, 'check', path, '--model', 'list-append', '--reporter', 'json']);
    const [{ verdict, anomalies }] = JSON.parse(checking.stdout).histories;
    const isRight = verdict === (shape.store === undefined ? 'valid' : 'invalid');
    if (!isRight) process.exitCode = 1;
    seconds[id] = checking.seconds;
    const figures = [parsing.seconds, checking.seconds, checking.seconds / parsing.seconds].map((figure) => figure.toFixed(2));
    const cells = [
      what,
      megabytes(statSync(path).size),
      ...figures,
      megabytes(checking.bytes),
      isRight ? (anomalies[0] ?? 'none') : 'wrong verdict',
    ];
    console.log(`| ${cells.join(' | ')} |`);
    if (isChosen('memory')) limited.push(withLimit(path, 'list-append', id, checking.bytes));
  }
  if (limited.length > 0) console.log(`\n${limited.join('\n')}`);
  const { valid, short, clients } = seconds;
  if (valid && short) console.log(`\nTen times the length: ${(valid / short).toFixed(1)} times the CPU time (goal: 12)`);
  if (valid && clients) console.log(`1,000 clients instead of 10: ${(clients / valid).toFixed(2)} times the CPU time (goal: 2)`);
}

/** The rows `registers`. `count`: the number of transactions; concatenated logs have a tenth of it. */
export function printRegisters(folder, count, isChosen) {
  const short = { count: Math.ceil(count / 10), isConcatenated: true };
  const rows = [
    ['valid', 'valid', {}],
    ['planted', 'one long fork that needs two case splits', { isPlanted: true }],
    ['keys', 'valid, 1,000 keys', { keyCount: 1000 }],
    ['lagging', 'valid, reads from lagging replicas', { lag: 50 }],
    ...[5, 50].flatMap((lag) => {
      const stale = { keyCount: 100, lag, writersLag: true };
      return [
        [`stale-${lag}`, `valid, 100 keys, snapshots lag by up to ${lag} commits (goal: 20)`, stale],
        [`stale-${lag}-planted`, 'the same with the long fork', { ...stale, isPlanted: true }],
        [`stale-${lag}-blind`, 'the same, valid, all writes blind', { ...stale, isBlind: true }],
        [`stale-${lag}-blind-planted`, 'the same with the long fork', { ...stale, isBlind: true, isPlanted: true }],
      ];
    }),
    ['concatenated', "valid, a tenth of the length, clients' logs concatenated", short],
    ['concatenated-planted', 'the same with the long fork', { ...short, isPlanted: true }],
  ].filter(([id]) => isChosen(`registers-${id}`));
  if (rows.length === 0) return;
  console.log(`\n${count.toLocaleString('en')} rw-register transactions of 10 clients, half of the writes blind; CPU seconds\n`);
  console.log(
    '| history | store and level | only parsing | check | ratio (goal at full length: 10) | memory | result |\n|---|---|---|---|---|---|---|',
  );
  for (const [, what, shape] of rows)
    for (const level of ['serializable', 'snapshot-isolation']) {
      const path = join(folder, 'registers.jsonl');
      const events = registerHistory({ count, hasSnapshots: level !== 'serializable', ...shape });
      writeFileSync(path, events.map((event, index) => `${JSON.stringify({ index, ...event })}\n`).join(''));
      const parsing = measure(['-e', onlyParsing, path]);
      const checking = measure([
        program,
        'check',
        path,
        '--model',
        'rw-register',
        '--consistency',
        level,
        '--budget',
        '10m',
        '--reporter',
        'json',
      ]);
      const [{ verdict, anomalies }] = JSON.parse(checking.stdout).histories;
      const isRight = verdict === (shape.isPlanted ? 'invalid' : 'valid');
      if (!isRight) process.exitCode = 1;
      const figures = [parsing.seconds, checking.seconds, checking.seconds / parsing.seconds].map((figure) => figure.toFixed(2));
      const result = isRight ? (anomalies[0] ?? verdict) : `wrong verdict: ${verdict}`;
      console.log(`| ${[what, level, ...figures, megabytes(checking.bytes), result].join(' | ')} |`);
    }
}

export function measure(args) {
  const { stdout, stderr } = spawnSync(process.execPath, ['--import', printUsage, ...args], { encoding: 'utf8', maxBuffer: 2 ** 28 });
  const { userCPUTime, systemCPUTime, maxRSS } = JSON.parse(stderr.trim().split('\n').at(-1));
  return { stdout, seconds: (userCPUTime + systemCPUTime) / 1e6, bytes: maxRSS * 1024 };
}

/** The rows `memory`: checks the file again with limits below the `bytes` that it needs. */
export function withLimit(path, model, name, bytes) {
  const results = [0.3, 0.55, 0.8].map((share) => {
    const limit = Math.max(2 ** 27, Math.round(bytes * share));
    const checking = measure([program, 'check', path, '--model', model, '--memory', String(limit), '--reporter', 'json']);
    return `${(checking.bytes / limit).toFixed(2)} of ${megabytes(limit)} (${JSON.parse(checking.stdout).histories[0].verdict})`;
  });
  return `${name}, peak memory with --memory (goal: 1.5): ${results.join(', ')}`;
}

export function megabytes(bytes) {
  return `${Math.round(bytes / 1e6)} MB`;
}

/** Transactions have 1 to 4 steps, and their appends take effect at their completion. `store` decides what their reads see. */
export function writeHistory(path, { count, clients, store, hasTexts = false }) {
  const draw = draws(1);
  let keyCount = 0;
  let index = 0;
  let invoked = 0;
  let text = '';
  const newKey = () => ({ name: hasTexts ? `k${keyCount++}` : keyCount++, drawn: 0, list: [], commits: [] });
  const keys = Array.from({ length: liveKeys }, newKey);
  const file = openSync(path, 'w');
  const emit = (process, type, value) => {
    text += `${JSON.stringify({ index, time: index * 50_000, process, type, f: 'txn', value })}\n`;
    index += 1;
    if (text.length < 2 ** 20) return;
    writeSync(file, text);
    text = '';
  };
  const drawStep = (process, position) => {
    const slot = draw(liveKeys);
    const key = keys[slot];
    if (draw(2) === 0) return { key };
    key.drawn += 1;
    if (key.drawn === appendsPerKey) keys[slot] = newKey();
    return { key, value: hasTexts ? `c${process}.${invoked}.${position}` : key.drawn };
  };
  const invoke = (process) => {
    const steps = Array.from({ length: 1 + draw(4) }, (_, position) => drawStep(process, position));
    invoked += 1;
    emit(process, 'invoke', stepsAsJson(steps));
    return { steps, start: index };
  };
  let isStale = store === 'stale-once';
  /** The index of the event at which the transaction's next read sees the store. */
  const snapshotOf = ({ steps, start }) => {
    if (store === 'snapshots') return start;
    if (steps.some(({ value }) => value !== undefined)) return index;
    if (store === 'read-committed') return start + draw(index - start + 1);
    if (store === 'lagging') return start - 100;
    if (!isStale || invoked < count / 2 || steps.length > 1 || !(steps[0].key.commits[0] < start - 1)) return index;
    isStale = false;
    return 0;
  };
  const complete = (process, transaction) => {
    const { steps, start } = transaction;
    if (store === 'snapshots' && steps.some(({ key, value }) => value !== undefined && key.commits.at(-1) >= start))
      return emit(process, 'fail', stepsAsJson(steps));
    const answers = steps.map(({ key, value }) => {
      if (value === undefined) {
        const at = snapshotOf(transaction);
        return ['r', key.name, key.list.filter((_, i) => key.commits[i] < at || key.commits[i] === index)];
      }
      key.list.push(value);
      key.commits.push(index);
      return ['append', key.name, value];
    });
    emit(process, 'ok', answers);
  };
  const open = new Array(clients);
  while (index < 2 * count) {
    const process = draw(clients);
    const running = open[process];
    if (running !== undefined) complete(process, running);
    open[process] = running === undefined && invoked < count ? invoke(process) : undefined;
  }
  writeSync(file, text);
  closeSync(file);
}

function stepsAsJson(steps) {
  return steps.map(({ key, value }) => (value === undefined ? ['r', key.name, null] : ['append', key.name, value]));
}

/**
 * A transaction accesses 1 to 4 keys: half of them it reads, a quarter it reads and writes, and a quarter it only writes. It starts and
 * commits at random moments between its two events, so their order does not give away that of the writes. With `hasSnapshots` it reads at
 * its start, and the first committer wins. A transaction without writes sees the store as it was up to `lag` commits ago; with
 * `hasSnapshots` and `writersLag`, every transaction does. `isBlind`: no write follows a read of its key on purpose.
 */
export function registerHistory({ count, clients = 10, keyCount = liveKeys, lag = 0, seed = 1, ...shape }) {
  const { hasSnapshots, writersLag, isBlind, isPlanted, isConcatenated } = shape;
  const draw = draws(seed);
  const versions = Array.from({ length: keyCount }, () => [{ commit: 0, value: null }]);
  const events = [];
  const open = new Map();
  let invoked = 0;
  let commits = 0;
  let written = 0;
  let mustPlant = isPlanted;
  const emit = (process, type, steps) => {
    const value = steps.map(([f, key, known]) => [f, key, f === 'r' && type !== 'ok' ? null : known]);
    events.push({ process, type, f: 'txn', value });
  };
  const access = () => {
    const key = draw(keyCount);
    return [['r'], ['r'], isBlind ? ['w'] : ['r', 'w'], ['w']][draw(4)].map((f) => [f, key, f === 'w' ? ++written : null]);
  };
  const commit = ({ steps, start }) => {
    const lags = (hasSnapshots && writersLag) || !steps.some(([f]) => f === 'w');
    const snapshot = Math.max(0, (hasSnapshots ? start : commits) - (lags ? draw(lag + 1) : 0));
    if (steps.some(([f, key]) => f === 'w' && versions[key].at(-1).commit > snapshot)) return 'fail';
    commits += 1;
    for (const step of steps) {
      const [f, key, value] = step;
      if (f === 'w') versions[key].push({ commit: commits, value });
      else step[2] = versions[key].findLast((version) => version.commit <= snapshot || version.commit === commits).value;
    }
    return 'ok';
  };
  while (invoked < count || open.size > 0) {
    const process = draw(clients);
    const running = open.get(process);
    if (running === undefined && mustPlant && invoked >= count / 2) {
      if (open.size > 0) continue;
      const planted = longFork.map((steps, key) => [...steps, ['r', key, versions[key].at(-1).value]]);
      for (const type of ['invoke', 'ok']) for (const [client, steps] of planted.entries()) emit(client, type, steps);
      mustPlant = false;
    } else if (running === undefined && invoked < count) {
      const steps = Array.from({ length: 1 + draw(4) }, access).flat();
      invoked += 1;
      emit(process, 'invoke', steps);
      open.set(process, { steps });
    } else if (running?.outcome !== undefined) {
      emit(process, running.outcome, running.steps);
      open.delete(process);
    } else if (running?.start !== undefined) running.outcome = commit(running);
    else if (running !== undefined) running.start = commits;
  }
  return isConcatenated ? events.sort((a, b) => a.process - b.process) : events;
}

/** Two writers of x, two of y, and a reader of each write that has seen both writers of the other key. No single order is forced. */
const longFork = ['x', 'y'].flatMap((key, i, keys) =>
  [1, 2].flatMap((value) => [
    [key, `${key}${value}`].map((name) => ['w', name, value]),
    [['r', key, value], ...[1, 2].map((other) => ['r', `${keys[1 - i]}${other}`, other])],
  ]),
);

function draws(seed) {
  let state = seed;
  return (bound) => {
    state = (Math.imul(state, 1664525) + 1013904223) >>> 0;
    return Math.floor((state / 2 ** 32) * bound);
  };
}
