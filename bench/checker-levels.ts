/**
 * The rows `levels` of checker.mjs: the CPU time of `faultline check` for sequential and causal keys and for predicates, as a whole process.
 * Each is compared with a tenth of its length, and with as many register transactions.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Draw, drawsOf } from '../checkers/transactions/test-support/histories.ts';
import { measure, megabytes, program, registerHistory } from './checker-transactions.mjs';

const CLIENTS = 10;
/** A read at a follower misses up to this many writes. */
const LAG_MAX = 40;
const LIVE_KEYS = 5;
/** After this many operations, one of the live keys is replaced. */
const OPERATIONS_PER_KEY = { register: 20, rows: 4 } as const;

interface Row {
  readonly id: string;
  readonly what: string;
  readonly options: readonly string[];
  history(count: number): readonly object[];
}

const registers = ['--model', 'cas-register', '--consistency'];
const rows: readonly Row[] = [
  { id: 'sequential', what: 'reads at lagging followers, `sequential`', options: [...registers, 'sequential'], history: followerReads },
  { id: 'causal', what: 'the same, `causal`', options: [...registers, 'causal'], history: followerReads },
  {
    id: 'predicates',
    what: 'predicates, `serializable`',
    options: ['--model', 'closed-predicate', '--consistency', 'serializable'],
    history: bookings,
  },
];

export function printLevels(folder: string, count: number, isChosen: (id: string) => boolean): void {
  const chosen = rows.filter(({ id }) => isChosen(`levels-${id}`));
  if (chosen.length === 0) return;
  const path = join(folder, 'levels.jsonl');
  const reference = check(path, registerHistory({ count }), ['--model', 'rw-register', '--consistency', 'serializable']);
  console.log(
    `\n${count.toLocaleString('en')} operations; CPU seconds. As many rw-register transactions take ${reference.seconds.toFixed(2)}\n`,
  );
  console.log(
    '| history | check | against a tenth (goal: 12) | against transactions (goal: 2) | memory | result |\n|---|---|---|---|---|---|',
  );
  for (const { what, options, history } of chosen) {
    const short = check(path, history(Math.ceil(count / 10)), options);
    const { seconds, bytes, verdict } = check(path, history(count), options);
    if (verdict !== 'valid') process.exitCode = 1;
    const figures = [seconds, seconds / short.seconds, seconds / reference.seconds].map((figure) => figure.toFixed(2));
    console.log(`| ${[what, ...figures, megabytes(bytes), verdict === 'valid' ? verdict : `wrong verdict: ${verdict}`].join(' | ')} |`);
  }
}

function check(path: string, events: readonly object[], options: readonly string[]): { seconds: number; bytes: number; verdict: string } {
  writeFileSync(path, events.map((event, index) => `${JSON.stringify({ index, ...event })}\n`).join(''));
  const { stdout, seconds, bytes } = measure([program, 'check', path, ...options, '--budget', '10m', '--reporter', 'json']);
  return { seconds, bytes, verdict: JSON.parse(stdout).histories[0].verdict };
}

type Perform = (client: number, ordinal: number, draw: Draw) => { readonly call: object; readonly answer: object };

/** The operations of the clients overlap, and each takes effect at its invocation. */
function interleave(count: number, perform: Perform): object[] {
  const draw = drawsOf(1);
  const events: object[] = [];
  const open = new Map<number, object>();
  for (let ordinal = 0; ordinal < count; ) {
    const process = draw(CLIENTS);
    const completion = open.get(process);
    if (completion === undefined) {
      const { call, answer } = perform(process, ordinal, draw);
      ordinal += 1;
      events.push({ process, type: 'invoke', ...call });
      open.set(process, { process, type: 'ok', ...call, ...answer });
    } else {
      events.push(completion);
      open.delete(process);
    }
  }
  return [...events, ...open.values()];
}

/** The mix of the workload `register`. A read is not older than what its client has seen. */
function followerReads(count: number): object[] {
  const logs = new Map<string, number[]>();
  const seen = new Array<number>(CLIENTS).fill(0);
  const lastRead = new Map<string, number | null>();
  let latest = 0;
  return interleave(count, (client, ordinal, draw) => {
    const key = `k${Math.floor(ordinal / OPERATIONS_PER_KEY.register) + draw(LIVE_KEYS)}`;
    const log = logs.get(key) ?? [];
    logs.set(key, log);
    const kind = draw(4);
    if (kind < 2) {
      const index = Math.max(seen[client] ?? 0, latest - draw(LAG_MAX));
      const value = log.findLast((written) => written <= index) ?? null;
      seen[client] = index;
      lastRead.set(`${client} ${key}`, value);
      return { call: { f: 'read', key, value: null }, answer: { value } };
    }
    const expected = lastRead.get(`${client} ${key}`) ?? null;
    const present = log.at(-1) ?? null;
    const isRefused = kind === 3 && expected !== present;
    latest += 1;
    seen[client] = latest;
    if (!isRefused) log.push(latest);
    const call = kind === 2 ? { f: 'write', key, value: latest } : { f: 'cas', key, value: [expected, latest] };
    return { call, answer: isRefused ? { type: 'fail', error: 'precondition-failed', seen: present } : {} };
  });
}

/** The steps of the workload `closed-predicate`, on a serial store. */
function bookings(count: number): object[] {
  const groups = new Map<string, Set<string>>();
  const ownRows = new Map<number, { readonly row: string; readonly rows: Set<string> }>();
  return interleave(count, (client, ordinal, draw) => {
    const own = draw(4) === 0 ? ownRows.get(client) : undefined;
    if (own !== undefined) ownRows.delete(client);
    const steps: unknown[][] = [];
    for (let left = 1 + draw(3); left > 0; left -= 1) {
      const group = `k${Math.floor(ordinal / OPERATIONS_PER_KEY.rows) + draw(LIVE_KEYS)}`;
      const rows = groups.get(group) ?? new Set();
      groups.set(group, rows);
      const access = draw(20);
      if (access < 18) steps.push(['rp', ['=', group], Object.fromEntries([...rows].map((row) => [row, group]))]);
      if (access < 9) continue;
      const row = `${group}/${ordinal}.${left}`;
      rows.add(row);
      ownRows.set(client, { row, rows });
      steps.push(['insert', row, group]);
    }
    if (own?.rows.delete(own.row) === true) steps.push(['delete', own.row]);
    return { call: { f: 'txn', value: steps.map((step) => (step[0] === 'rp' ? step.with(2, null) : step)) }, answer: { value: steps } };
  });
}
