/** History files with their right verdict. A row is never removed or changed: a release that judged it rightly has promised that verdict. */
import type { HistoryFileOptions } from '../index.ts';

export interface ReleasedInput {
  readonly name: string;
  readonly model: string;
  readonly text: string;
  readonly verdict: 'valid' | 'invalid' | 'unknown';
  readonly options?: HistoryFileOptions;
}

type Call = readonly [f: string, argument: unknown, answer?: unknown, ending?: object];

const jsonl = (...records: object[]): string => records.map((record) => `${JSON.stringify(record)}\n`).join('');

/** One operation after the other, each by a client of its own. */
function calls(...all: Call[]): string {
  return all
    .map(([f, value, answer = value, ending], process) =>
      jsonl({ process, type: 'invoke', f, value }, { process, type: 'ok', f, value: answer, ...ending }),
    )
    .join('');
}

/** One operation after the other, each in one row. */
function table(header: string, ...rows: string[]): string {
  return [`begin,finish,${header}`, ...rows.map((row, i) => `${10 * i},${10 * i + 5},${row}`)].join('\n');
}

function row(
  name: string,
  verdict: ReleasedInput['verdict'],
  model: string,
  text: string,
  options: HistoryFileOptions = {},
): ReleasedInput {
  return { name, verdict, model, text, options };
}

const write = (value: unknown, ending: object = {}): Call => ['write', value, value, ending];
const read = (value: unknown, ending: object = {}): Call => ['read', null, value, ending];
const add = (value: unknown): Call => ['add', value];
const failed = (error: string): object => ({ type: 'fail', error });
const leftInQueue = (ending: object): string => calls(['enqueue', 7], ['dequeue', null, null, ending]);
const missedAppend = (mark: object): string => calls(['txn', [['append', 'k', 7]]], ['txn', [['r', 'k', null]], [['r', 'k', []]], mark]);
const serializable = { consistency: 'serializable' };
const stoppedClock = Array.from({ length: 24 }, (_, i) => ({
  client: 1,
  op: i % 2 === 0 ? 'write' : 'read',
  value: i >> 1,
  start: 0,
  end: 0,
}));

/** By the releases that gave the right verdict. */
export const releasedInputs: Readonly<Record<string, readonly ReleasedInput[]>> = {
  '093a4ed and 9c896c45': [
    row(
      'null before the first write, with an initial value',
      'valid',
      'register',
      calls(read(null), read(3), read(null), write(7), read(7)),
      { init: 3 },
    ),
    row(
      'a late nil in a log of Jepsen, with an initial value',
      'valid',
      'register',
      '0 :invoke :write 7\n0 :ok :write 7\n0 :invoke :read nil\n0 :ok :read 7\n0 :invoke :read nil\n0 :ok :read nil\n',
      { init: 3 },
    ),
    row('reads that print integers as decimals', 'valid', 'register', table('op,value', 'write,7', 'read,7.0')),
    row('numbers beside lists in one column', 'valid', 'cas-register', table('op,value', 'write,7', 'cas,"[7,8]"', 'read,8')),
    row('a counter with integers and floats', 'valid', 'counter', table('op,value', 'add,2', 'add,2.0', 'read,4')),
    row('versions after an initial number', 'valid', 'register', table('op,value', 'read,3', 'write,2.5', 'write,2.50', 'read,2.50'), {
      init: 3,
    }),
    row('an unmarked read after the load', 'invalid', 'set-full', calls(add(7), add(8), read([8]))),
    row(
      'an unmarked read after an add that hangs',
      'invalid',
      'set-full',
      jsonl({ process: 9, type: 'invoke', f: 'add', value: 6 }) + calls(add(7), read([])),
    ),
    row('a stale transaction that is not final', 'valid', 'list-append', missedAppend({ final: false }), serializable),
    row('a dequeue that fails without an error', 'invalid', 'total-queue', leftInQueue({ type: 'fail' })),
    row('a skipped flag', 'invalid', 'register', calls(write(7), read(null, { success: false })), { skipFields: ['success'] }),
  ],
  '093a4ed': [
    ...['ttl', 'limit', 'expected', 'nx'].flatMap((name) => [
      row(`a pass with the field ${name}`, 'valid', 'register', calls(write(7, { [name]: 60 }), read(7))),
      row(`a violation with the field ${name}`, 'invalid', 'register', calls(write(7, { [name]: 60 }), read(null))),
    ]),
    row('a counter with the field by', 'valid', 'g-counter', calls(['add', 2, 2, { by: 'cron' }], read(2, { final: true }))),
    row('a column that varies', 'invalid', 'register', table('op,key,value,view', 'write,k,7,4', 'write,k,8,5', 'read,k,7,5')),
    row('a write that returns 0', 'invalid', 'register', calls(['write', 7, 0], read(null))),
    row('an add that finds its element', 'invalid', 'set', calls(['add', 7, 7, { type: 'info' }], ['add', 7, false], read([]))),
    ...['', 0, -1, 'none'].map((seen) =>
      row(`a read of ${JSON.stringify(seen)}`, 'invalid', 'register', calls(read(seen), write(7), read(7))),
    ),
    ...['7', [7], { value: 7 }].map((seen) =>
      row(`a read of ${JSON.stringify(seen)} for 7`, 'invalid', 'register', calls(write(7), read(seen))),
    ),
    row('an element of another type', 'invalid', 'set-full', calls(add(7), read(['7']))),
    row('a table of ids', 'valid', 'unique-ids', table('op,value', 'generate,a7', 'generate,a8')),
    ...[{ ok: false }, { error: 'redis: nil' }, { exception: 'KeyError' }].flatMap((sign) => [
      row(`a missing key with ${JSON.stringify(sign)}`, 'valid', 'register', calls(read(null, sign), write(7), read(7))),
      row(`a lost key with ${JSON.stringify(sign)}`, 'invalid', 'register', calls(write(7), read(null, sign))),
    ]),
    row('a delete that finds nothing', 'valid', 'kv', calls(['delete', null, null, { success: false }], ['put', 7], ['get', null, 7])),
    row('a read that found no host', 'valid', 'register', calls(write(7), read(null, failed('ENOTFOUND')), read(7))),
    ...['asyncio.QueueEmpty', 'ErrEmpty', 'EmptyQueueException', 'pop from an empty deque', 'the queue "jobs" is empty'].map((error) =>
      row(`the error ${error}`, 'invalid', 'total-queue', leftInQueue(failed(error))),
    ),
    row('an empty dequeue with a further field', 'invalid', 'total-queue', leftInQueue({ type: 'fail', view: 4 })),
    row('an error of Go', 'valid', 'register', table('op,value,err', 'write,7,', 'write,8,{}', 'read,7,')),
    row('one client with a coarse clock', 'valid', 'register', jsonl(...stoppedClock)),
  ],
  '9c896c45': [
    ...['retries exhausted', 'empty reply from the queue', 'server list is empty'].map((error) =>
      row(`the error ${error}`, 'unknown', 'total-queue', leftInQueue(failed(error))),
    ),
    row('a dequeue with an exception', 'unknown', 'total-queue', leftInQueue({ type: 'fail', exception: 'Refused' })),
    row('the error <nil>', 'invalid', 'register', table('op,value,err', 'write,7,<nil>', 'read,,<nil>')),
    row('a renamed operation', 'invalid', 'register', calls(['set', 7], read(null)), { operations: { set: 'write' } }),
  ],
  'no release yet': [
    row('null after a write, with an initial value', 'unknown', 'register', calls(write(7), read(7), read(null)), { init: 3 }),
    row('null after a write was read', 'unknown', 'register', calls(write(7, { type: 'info' }), read(7), read(null)), { init: 3 }),
    row('versions in a table', 'invalid', 'register', table('op,arg,result', 'write,2.5,', 'write,2.50,', 'read,,2.5')),
    row('cells that may be one number', 'unknown', 'register', table('op,value', 'write,2.0', 'write,2', 'read,2.0')),
    row('such cells beside a list of numbers', 'unknown', 'cas-register', table('op,value', 'write,2.5', 'write,2.50', 'cas,"[2.5,3]"')),
    row('cells that a list holds as strings', 'valid', 'set-full', table('op,value', 'add,7', 'read,"[""7""]"')),
    row('hashes that look like zero', 'valid', 'unique-ids', table('op,result', 'generate,0e17', 'generate,0e42')),
    row('a hash that looks like infinity', 'valid', 'register', table('op,value', 'write,7e4410', 'read,7e4410')),
    row('a final transaction', 'invalid', 'list-append', missedAppend({ 'final?': 'yes' }), serializable),
    row('a set that ends under load', 'unknown', 'set-full', calls(add(7), read([]), add(8))),
    row(
      'a set whose reader then fails',
      'unknown',
      'set-full',
      calls(add(7), read([]), read(null, failed('down'))).replaceAll('"process":2', '"process":1'),
    ),
  ],
};
