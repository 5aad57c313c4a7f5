/**
 * The rows `edn` of checker.mjs: the CPU time and memory of `faultline check` for a history in EDN, as Jepsen writes it, against the same
 * history as JSON lines. Each figure is the least of a few whole processes.
 */
import { closeSync, openSync, readSync, statSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { counter, ids, logs, manySets, oneSet, queue, seededDraw, writeOperations } from './checker-eventual.mjs';
import { measure, megabytes, program } from './checker-transactions.mjs';

const repetitions = 2;
/** The linearizable set keeps the elements of every read, which then no longer fit into the heap. */
const setOperationsMax = 200_000;

/** `pairs`: keys are written as in Jepsen's independent tests. `sets`: reads return EDN sets. */
export function printEdn(folder, count, isChosen) {
  const rows = [
    ['register', (draw) => registers(draw, count, 'read', 'write'), { pairs: true }],
    ['cas-register', (draw) => registers(draw, count, 'read', 'write', 'cas'), { pairs: true }],
    ['kv', (draw) => registers(draw, count, 'get', 'put')],
    ['queue', (draw) => queue(draw, count)],
    ['set', (draw) => manySets(draw, count, 0, 1), { pairs: true, sets: true }],
    ['list-append', (draw) => transactions(draw, count, 'append')],
    ['rw-register', (draw) => transactions(draw, count, 'w')],
    ['bank', (draw) => bank(draw, count)],
    ['set-full', (draw) => manySets(draw, count), { pairs: true, sets: true }],
    ['broadcast', () => oneSet(count, (messages) => [...messages])],
    ['pn-counter', (draw) => counter(draw, count, -5)],
    ['unique-ids', () => ids(count)],
    ['total-queue', (draw) => queue(draw, count)],
    ['kafka', (draw) => logs(draw, count)],
  ].filter(([model]) => isChosen(`edn-${model}`) && (model !== 'set' || count <= setOperationsMax));
  if (rows.length === 0) return;
  console.log(`\n${count.toLocaleString('en')} operations as JSON lines and as EDN; CPU seconds\n`);
  console.log(
    '| model | EDN file | JSONL | EDN | ratio (goal: 2) | memory | ratio (goal: 1.5) | verdict |\n|---|---|---|---|---|---|---|---|',
  );
  for (const [model, operationsOf, form = {}] of rows) {
    const paths = ['jsonl', 'edn'].map((ending) => join(folder, `formats.${ending}`));
    writeOperations(paths[0], operationsOf(seededDraw()));
    convert(...paths, form);
    const [json, edn] = paths.map((path) => least(path, model));
    const isRight = json.verdict === 'valid' && edn.verdict === 'valid';
    if (!isRight) process.exitCode = 1;
    const seconds = [json.seconds, edn.seconds, edn.seconds / json.seconds].map((figure) => figure.toFixed(2));
    const cells = [model, megabytes(statSync(paths[1]).size), ...seconds, megabytes(edn.bytes), (edn.bytes / json.bytes).toFixed(2)];
    console.log(`| ${cells.join(' | ')} | ${isRight ? 'valid' : 'wrong verdict'} |`);
  }
}

function least(path, model) {
  const runs = Array.from({ length: repetitions }, () => measure([program, 'check', path, '--model', model, '--reporter', 'json']));
  const [seconds, bytes] = ['seconds', 'bytes'].map((figure) => Math.min(...runs.map((run) => run[figure])));
  return { seconds, bytes, verdict: JSON.parse(runs[0].stdout).histories?.[0]?.verdict };
}

function convert(from, to, form) {
  const input = openSync(from);
  const output = openSync(to, 'w');
  const bytes = Buffer.alloc(2 ** 20);
  let rest = '';
  for (let count = readSync(input, bytes); count > 0; count = readSync(input, bytes)) {
    const lines = (rest + bytes.toString('utf8', 0, count)).split('\n');
    rest = lines.pop();
    writeSync(output, lines.map((line) => `${asOperation(JSON.parse(line.replace(/\d{16,}/, '"$&n"')), form)}\n`).join(''));
  }
  for (const file of [input, output]) closeSync(file);
}

function asOperation({ index, time, type, process, f, key, value, node, final }, { pairs, sets }) {
  // Clojure prints a set in the order of hashes.
  const scrambled = () => value.toSorted((a, b) => Math.imul(a, 0x9e3779b1) - Math.imul(b, 0x9e3779b1));
  const text = sets && Array.isArray(value) ? `#{${scrambled().join(' ')}}` : asEdn(value);
  const keyed = pairs ? `:value ["${key}" ${text}]` : `${key === undefined ? '' : `:key "${key}", `}:value ${text}`;
  return `{:index ${index}, :time ${time}, :type :${type}, :process ${process}, :f :${f}, ${keyed}, :node "${node}"${final ? ', :final? true' : ''}}`;
}

function asEdn(value) {
  if (value === null) return 'nil';
  if (Array.isArray(value)) return `[${value.map(asEdn).join(' ')}]`;
  if (typeof value === 'object')
    return `{${Object.entries(value)
      .map((entry) => entry.map(asEdn).join(' '))
      .join(', ')}}`;
  return /^-?\d+n?$/.test(value) ? String(value).replace('n', '') : `:${value}`;
}

function* registers(draw, count, read, write, cas) {
  let present = null;
  for (let i = 0; i < count; i += 1) {
    const key = `k${Math.floor(i / 1000)}`;
    if (i % 1000 > 0 && draw(2) === 0) {
      yield { f: read, key, value: null, answer: present };
      continue;
    }
    yield cas !== undefined && i % 1000 > 0 && draw(4) === 0 ? { f: cas, key, value: [present, i] } : { f: write, key, value: i };
    present = i;
  }
}

/** Each key gets 32 writes. */
function* transactions(draw, count, write) {
  const live = Array.from({ length: 10 }, (_, key) => ({ key, values: [] }));
  let keys = live.length;
  for (let i = 0; i < count; i += 1) {
    const answer = Array.from({ length: 1 + draw(4) }, () => {
      const slot = draw(live.length);
      if (live[slot].values.length === 32) live[slot] = { key: keys++, values: [] };
      const { key, values } = live[slot];
      if (draw(2) === 0) return [write, key, values.push(values.length + 1)];
      return ['r', key, write === 'append' ? [...values] : (values.at(-1) ?? null)];
    });
    yield { f: 'txn', value: answer.map(([f, key, value]) => [f, key, f === 'r' ? null : value]), answer };
  }
}

function* bank(draw, count) {
  const balances = new Array(8).fill(1000);
  for (let i = 0; i < count; i += 1) {
    const from = draw(8);
    const to = draw(8);
    const amount = Math.min(balances[from], 1 + draw(5));
    if (draw(2) === 0) {
      yield { f: 'read', value: null, answer: { ...balances } };
      continue;
    }
    balances[from] -= amount;
    balances[to] += amount;
    yield { f: 'transfer', value: { from, to, amount } };
  }
}
