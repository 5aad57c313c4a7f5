/**
 * The rows `eventual` of checker.mjs: the CPU time and memory of `faultline check FILE` for sets, counters, ids, queues, logs and watches, as a
 * whole process, against a process that only reads the same file and calls `JSON.parse` on each line.
 */
import { closeSync, openSync, statSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { measure, megabytes, onlyParsing, program, withLimit } from './checker-transactions.mjs';

const clients = 10;
const nodes = 5;

/** `count`: the number of operations, without the final reads. */
export function printEventual(folder, count, isChosen) {
  const rows = [
    ['set-keys', 'set-full', '100 operations a key, half of them reads', (draw) => manySets(draw, count)],
    ['set-lost', 'set-full', 'the same, 1 add in 100 lost', (draw) => manySets(draw, count, 100), 'invalid'],
    ['broadcast', 'broadcast', 'one set, 10 reads', () => oneSet(count, (messages) => [...messages])],
    ['shuffled', 'broadcast', 'the same, each read shuffled', (draw) => oneSet(count, (messages) => shuffled(draw, messages))],
    ['g-counter', 'g-counter', '1 add in 100 unknown', (draw) => counter(draw, count, 0)],
    ['pn-counter', 'pn-counter', '1 add in 100 unknown', (draw) => counter(draw, count, -5)],
    ['ids', 'unique-ids', '64-bit integers', () => ids(count)],
    ['queue', 'total-queue', 'one queue', (draw) => queue(draw, count)],
    ['kafka', 'kafka', '32 sends a key', (draw) => logs(draw, count)],
    ['watch', 'watch', '2 writes in 100 unknown, compactions', (draw) => watches(draw, count)],
    ['watch-short', 'watch', 'the same, a tenth of the length', (draw) => watches(draw, Math.ceil(count / 10))],
  ].filter(([id]) => isChosen(`eventual-${id}`));
  if (rows.length === 0) return;
  console.log(`\n${count.toLocaleString('en')} operations from a file of JSON lines; CPU seconds\n`);
  console.log('| model | history | file | only parsing | check | ratio (goal: 3) | memory | verdict |\n|---|---|---|---|---|---|---|---|');
  const seconds = {};
  const limited = [];
  for (const [id, model, what, operationsOf, expected = 'valid'] of rows) {
    const path = join(folder, 'eventual.jsonl');
    writeOperations(path, operationsOf(seededDraw()));
    const parsing = measure(['-e', onlyParsing, path]);
    const checking = measure([program, 'check', path, '--model', model, '--budget', '10m', '--reporter', 'json']);
    const [{ verdict }] = JSON.parse(checking.stdout).histories;
    if (verdict !== expected) process.exitCode = 1;
    seconds[id] = checking.seconds;
    const figures = [parsing.seconds, checking.seconds, checking.seconds / parsing.seconds].map((figure) => figure.toFixed(2));
    const cells = [model, what, megabytes(statSync(path).size), ...figures, megabytes(checking.bytes)];
    console.log(`| ${cells.join(' | ')} | ${verdict === expected ? verdict : 'wrong verdict'} |`);
    if (isChosen('memory')) limited.push(withLimit(path, model, id, checking.bytes));
  }
  const ratio = seconds.watch / seconds['watch-short'];
  if (ratio > 0) console.log(`\nwatch, ten times the length: ${ratio.toFixed(1)} times the CPU time (goal: 12)`);
  if (limited.length > 0) console.log(`\n${limited.join('\n')}`);
}

export function seededDraw() {
  let state = 1;
  return (bound) => {
    state = (Math.imul(state, 1664525) + 1013904223) >>> 0;
    return Math.floor((state / 2 ** 32) * bound);
  };
}

/** The operations take effect in their order. Each overlaps those of the other clients, but the first final one waits for all. */
export function writeOperations(path, operations) {
  const file = openSync(path, 'w');
  const open = [];
  let index = 0;
  let turn = 0;
  let text = '';
  let isFinal = false;
  const emit = ({ process, f, key, final }, type, value) => {
    const event = { index, time: index * 50_000, process, type, f, key, value, node: `n${process % nodes}`, final };
    text += `${JSON.stringify(event).replace(/"(\d+)n"/, '$1')}\n`;
    index += 1;
    if (text.length < 2 ** 20) return;
    writeSync(file, text);
    text = '';
  };
  const completeAllBut = (left) => {
    for (const { type = 'ok', value, answer = value, ...call } of open.splice(0, open.length - left)) emit(call, type, answer);
  };
  for (const operation of operations) {
    completeAllBut(operation.final && !isFinal ? 0 : Math.min(open.length, clients - 1));
    isFinal = operation.final;
    open.push({ ...operation, process: turn++ % clients });
    emit(open.at(-1), 'invoke', operation.value);
  }
  completeAllBut(0);
  writeSync(file, text);
  closeSync(file);
}

function* onEveryNode(operation) {
  for (let node = 0; node < nodes; node += 1) yield { ...operation, final: true };
}

export function* manySets(draw, count, oneLostIn = 0, lag = 8) {
  const sets = [];
  for (let i = 0; i < count; i += 1) {
    if (i % 100 === 0) sets.push([]);
    const key = `k${sets.length - 1}`;
    const elements = sets.at(-1);
    if (draw(2) === 0) yield { f: 'read', key, value: null, answer: elements.slice(0, Math.max(0, elements.length - draw(lag))) };
    else {
      if (oneLostIn === 0 || draw(oneLostIn) > 0) elements.push(i);
      yield { f: 'add', key, value: i };
    }
  }
  for (const [i, answer] of sets.entries()) yield* onEveryNode({ f: 'read', key: `k${i}`, value: null, answer });
}

/** A read lists the whole set, so a file can hold only few of them. */
export function* oneSet(count, read) {
  const messages = [];
  for (let i = 1; i <= count; i += 1) {
    if (i % Math.ceil(count / 5) === 0) yield { f: 'read', value: null, answer: read(messages) };
    else yield { f: 'broadcast', value: messages.push(messages.length + 1) };
  }
  for (const operation of onEveryNode({ f: 'read', value: null })) yield { ...operation, answer: read(messages) };
}

function shuffled(draw, items) {
  const result = [];
  for (const [i, item] of items.entries()) {
    const other = draw(i + 1);
    result.push(result[other] ?? item);
    result[other] = item;
  }
  return result;
}

export function* counter(draw, count, lowest) {
  let sum = 0;
  for (let i = 0; i < count; i += 1) {
    const value = lowest + draw(5 - lowest);
    const type = draw(100) === 0 ? 'info' : 'ok';
    if (draw(2) === 0) yield { f: 'read', value: null, answer: sum };
    else {
      if (type === 'ok' || draw(2) === 0) sum += value;
      yield { f: 'add', value, type };
    }
  }
  yield* onEveryNode({ f: 'read', value: null, answer: sum });
}

export function* ids(count) {
  for (let i = 0; i < count; i += 1) yield { f: 'generate', value: null, answer: `${2n ** 62n + BigInt(i) * 4099n}n` };
}

export function* queue(draw, count) {
  let enqueued = 0;
  let dequeued = 0;
  const dequeue = () => ({ f: 'dequeue', value: null, answer: dequeued < enqueued ? dequeued++ : null });
  for (let i = 0; i < count; i += 1) yield draw(2) === 0 ? { f: 'enqueue', value: enqueued++ } : dequeue();
  while (dequeued < enqueued) yield { ...dequeue(), final: true };
  yield* onEveryNode(dequeue());
}

/** Two consumers follow each key. A poll that returned messages is followed by a commit. */
export function* logs(draw, count) {
  const all = [];
  const poll = ({ key, messages }, from) => ({
    f: 'poll',
    value: [['poll', { [key]: from }]],
    answer: [['poll', { [key]: [...messages.entries()].slice(from) }]],
  });
  for (let i = 0; i < count; i += 1) {
    if ((all.at(-1)?.messages.length ?? 32) === 32) all.push({ key: String(all.length), messages: [], positions: [0, 0], committed: 0 });
    const log = all.at(-1);
    const { key, messages, positions } = log;
    const consumer = draw(4);
    if (consumer >= 2) {
      yield { f: 'send', value: [['send', key, i]], answer: [['send', key, [messages.push(i) - 1, i]]] };
      continue;
    }
    yield poll(log, positions[consumer]);
    if (positions[consumer] === messages.length) continue;
    positions[consumer] = messages.length;
    log.committed = messages.length - 1;
    i += 1;
    yield { f: 'commit-offsets', value: { [key]: log.committed } };
  }
  for (const log of all) {
    yield* onEveryNode(poll(log, 0));
    yield* onEveryNode({ f: 'list-committed-offsets', value: [log.key], answer: { [log.key]: log.committed } });
  }
}

/** One watcher reads 20 changes at a time. It falls behind each compaction, and resumes from a snapshot, so nobody sees some changes. */
export function* watches(draw, count) {
  const changes = [];
  const state = new Map();
  let from = 1;
  let compacted = 0;
  const watch = (most) => {
    const value = { from };
    const events = changes.slice(from - 1, from - 1 + most);
    from += events.length;
    return { f: 'watch', value, answer: { events } };
  };
  for (let i = 0; i < count; i += 1) {
    if (from < compacted) {
      yield { f: 'watch', value: { from }, answer: { compacted } };
      yield { f: 'list', value: null, answer: { revision: changes.length, entries: [...state.values()] } };
      from = changes.length + 1;
    } else if (i % 500 === 250) {
      compacted = changes.length;
      yield { f: 'compact', value: compacted };
    } else if (draw(40) === 0) yield watch(20);
    else {
      const key = `k${draw(100)}`;
      const value = draw(3) === 0 ? null : i;
      const type = draw(50) === 0 ? 'info' : 'ok';
      const hasEffect = (type === 'ok' || draw(2) === 0) && (value !== null || state.has(key));
      if (hasEffect) changes.push([changes.length + 1, key, value]);
      if (hasEffect && value === null) state.delete(key);
      else if (hasEffect) state.set(key, changes.at(-1));
      yield { f: value === null ? 'delete' : 'put', key, value, type, answer: hasEffect && type === 'ok' ? changes.length : value };
    }
  }
  from = Math.max(from, compacted);
  yield { ...watch(count), final: true };
}
