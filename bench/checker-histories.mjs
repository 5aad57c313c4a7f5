import { closeSync, openSync, writeSync } from 'node:fs';

/**
 * The history of concurrent clients of a correct register: half reads, half writes, each taking effect once between its call and its
 * return. Events are emitted one at a time, so that the same history can be objects, columns or lines.
 *
 *   values: number of different values; with 0, each write has its own value
 *   unknown: number of writes with an unknown outcome, evenly spread; their client continues with a new number, as in Jepsen
 *   swaps: share of writes that are compare-and-swaps from the value at their call. They fail, with the current value, if it has changed
 *   broken: a flaw that no order explains
 *     'early': near the end, a read returns a value whose only write is called later
 *     'stale': near the end, a read returns the first value
 *     'used-up': at the end, reads return 0 and 1 alternately, more often than the writes of unknown outcome can explain
 */
export function registerHistory({ operations, clients, values = 0, unknown = 0, swaps = 0, broken = 'no', seed = 1 }, emit) {
  const random = randomFrom(seed);
  const open = new Array(clients).fill(undefined);
  const processes = Array.from({ length: clients }, (_, i) => i);
  const unknownEvery = unknown === 0 ? 0 : Math.floor(operations / unknown);
  const brokenAt = broken === 'early' || broken === 'stale' ? Math.floor(operations * 0.9) : -1;
  let first = null;
  let state = null;
  let invoked = 0;
  let left = operations;
  let nextProcess = clients;
  let unknownLeft = unknown;
  let dueUnknown = 0;
  while (left > 0) {
    const client = Math.floor(random() * clients);
    const call = open[client];
    const process = processes[client];
    if (call === undefined) {
      if (invoked === operations) continue;
      invoked += 1;
      if (unknownEvery > 0 && invoked % unknownEvery === 0) dueUnknown += 1;
      const isWrite = random() < 0.5;
      const value = isWrite ? (values === 0 ? invoked : Math.floor(random() * values)) : null;
      const isSwap = isWrite && swaps > 0 && random() < swaps;
      open[client] = { isWrite, isSwap, expected: state, value, isDone: false, isLie: false };
      if (!isWrite && brokenAt >= 0 && invoked >= brokenAt && !open.lied) open.lied = open[client].isLie = true;
      if (isSwap) emit(process, 'invoke', 'cas', [state, value]);
      else emit(process, 'invoke', isWrite ? 'write' : 'read', value);
      continue;
    }
    if (!call.isDone && random() < 0.5) {
      takeEffect(call);
      continue;
    }
    open[client] = undefined;
    left -= 1;
    if (call.isSwap) {
      takeEffect(call);
      if (call.isDone === 'failed') emit(process, 'fail', 'cas', [call.expected, call.value], call.found);
      else emit(process, 'ok', 'cas', [call.expected, call.value]);
      continue;
    }
    if (call.isWrite && dueUnknown > 0 && unknownLeft > 0) {
      dueUnknown = dueUnknown - 1;
      unknownLeft = unknownLeft - 1;
      emit(process, 'info', 'write', call.value);
      processes[client] = nextProcess;
      nextProcess += 1;
      continue;
    }
    takeEffect(call);
    emit(process, 'ok', call.isWrite ? 'write' : 'read', call.isLie ? (broken === 'stale' ? first : impossible) : call.value);
  }
  if (broken === 'early') {
    emit(nextProcess, 'invoke', 'write', impossible);
    emit(nextProcess, 'ok', 'write', impossible);
  }
  for (let i = 0; broken === 'used-up' && i < unknown + 2; i += 1) {
    emit(nextProcess, 'invoke', 'read', null);
    emit(nextProcess, 'ok', 'read', i % 2);
  }

  function takeEffect(call) {
    if (call.isDone) return;
    call.isDone = call.isSwap && call.expected !== state ? 'failed' : true;
    call.found = state;
    if (call.isDone === 'failed') return;
    if (call.isWrite) first ??= call.value;
    if (call.isWrite) state = call.value;
    else call.value = state;
  }
}

/** A value that is written only after it was read. */
const impossible = 2_000_000_000;

export function asEvents(shape) {
  const events = [];
  registerHistory(shape, (process, type, f, value) => events.push({ process, type, f, value }));
  return events;
}

const types = { invoke: 0, ok: 1, fail: 2, info: 3 };
/** Stands for null in a column of values. */
const nothing = -0x80000000;

export function asColumns(shape) {
  const most = shape.operations * 2 + 2 * (shape.unknown ?? 0) + 4;
  const columns = {
    process: new Int32Array(most),
    type: new Uint8Array(most),
    f: new Uint8Array(most),
    functions: ['read', 'write'],
    value: new Int32Array(most),
  };
  let at = 0;
  registerHistory(shape, (process, type, f, value) => {
    columns.process[at] = process;
    columns.type[at] = types[type];
    columns.f[at] = f === 'write' ? 1 : 0;
    columns.value[at] = value === null ? nothing : value;
    at += 1;
  });
  const filled = Object.entries(columns).map(([name, column]) => [name, Array.isArray(column) ? column : column.subarray(0, at)]);
  return Object.fromEntries(filled);
}

const linesAtOnce = 10_000;

/**
 * Writes `keys` histories of `shape`, one after the other, to a file. Only the last `brokenKeys` of them have the flaw. `names`: other
 * names for `read` and `write`.
 */
export function writeJsonl(path, { keys = 1, brokenKeys = 1, names = {}, ...shape }) {
  const file = openSync(path, 'w');
  let lines = [];
  const flush = () => {
    writeSync(file, lines.join(''));
    lines = [];
  };
  let index = 0;
  for (let number = 0; number < keys; number += 1) {
    const key = keys === 1 ? 'x' : `x${number}`;
    const broken = number >= keys - brokenKeys ? shape.broken : 'no';
    registerHistory({ ...shape, operations: Math.floor(shape.operations / keys), broken }, (client, type, f, value, seen) => {
      const process = client + number * (shape.clients + 1);
      lines.push(
        `${JSON.stringify({ index, time: index * 10, process, type, f: names[f] ?? f, key, value, node: `n${(client % 3) + 1}`, seen })}\n`,
      );
      index += 1;
      if (lines.length === linesAtOnce) flush();
    });
  }
  flush();
  closeSync(file);
}

/** Few operations with `unknown` writes of unknown outcome, then one read that no order explains. */
export function unknownWrites(operations, unknown) {
  return { operations, clients: 5, unknown, broken: 'early', seed: 7 };
}

export function randomFrom(seed) {
  let state = seed >>> 0;
  return () => {
    state = (state + 0x6d2b79f5) >>> 0;
    let mixed = Math.imul(state ^ (state >>> 15), state | 1);
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61);
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32;
  };
}
