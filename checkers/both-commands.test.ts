/** The command `porcupine-wasm` and `faultline check` give the same verdict, warnings or refusal, however odd a record is. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import fc from 'fast-check';
import { models } from 'porcupine-wasm';
import { afterAll, expect, it } from 'vitest';
import { FaultlineError } from '../src/core/index.ts';
import { checkHistoryFile, type HistoryFileOptions } from './index.ts';
import { runCommand } from './porcupine-wasm/src/test-support/run-command.ts';
import { type Event, sampleOf } from './test-support/examples.ts';

const folder = mkdtempSync(join(tmpdir(), 'faultline-both-'));
afterAll(() => rmSync(folder, { recursive: true }));

interface Settings {
  readonly args: readonly string[];
  readonly options: HistoryFileOptions;
}

type Answer = { readonly verdict: string; readonly warnings: readonly string[] } | { readonly refusal: string };

const plain: Settings = { args: [], options: {} };

function answerOfFaultline(file: string, model: string, { options }: Settings): Answer {
  try {
    const { verdict, warnings } = checkHistoryFile(file, model, options);
    return { verdict, warnings };
  } catch (error) {
    if (error instanceof FaultlineError) return { refusal: error.code };
    throw error;
  }
}

function answerOfPackage(file: string, model: string, { args }: Settings): Answer {
  const { histories, error } = JSON.parse(runCommand(folder, file, '--model', model, '--reporter', 'json', ...args).stdout);
  if (error !== undefined) return { refusal: error.code };
  const [{ verdict, warnings = [] }] = histories;
  return { verdict, warnings };
}

/** The verdict, or the code of the refusal, on which both agree. */
function compare(text: string, model: string, settings: Settings = plain): string {
  const file = join(folder, 'history');
  writeFileSync(file, text);
  const answer = answerOfFaultline(file, model, settings);
  expect(answerOfPackage(file, model, settings), text.slice(0, 5000)).toEqual(answer);
  return 'refusal' in answer ? answer.refusal : answer.verdict;
}

const jsonl = (records: readonly object[]) => records.map((record) => `${JSON.stringify(record)}\n`).join('');

function table(records: readonly Event[]): string {
  const names = [...new Set(records.flatMap(Object.keys))];
  const cell = (value: unknown) => (typeof value === 'object' ? `"${JSON.stringify(value).replaceAll('"', '""')}"` : value);
  return [names, ...records.map((record) => names.map((name) => cell(record[name])))].map((row) => `${row.join(',')}\n`).join('');
}

const call = (f: string, value: unknown, ending: object = {}) => [
  { process: 90, type: 'invoke', f, value },
  { process: 90, type: 'ok', f, value, ...ending },
];

const oddEndings = fc.constantFrom<object>(
  { error: 'timeout' },
  { error: 'not found' },
  { success: false },
  { value: 'rejected' },
  { value: null },
  { value: undefined },
  { value: false },
  { zone: 'a' },
  { type: 'fail', error: 'not found' },
);
const oddCalls = fc.constantFrom([], [], [], call('ping', null), call('scan', 3));
const settingsOfAll = fc.constantFrom<Settings>(
  plain,
  { args: ['--skip-field', 'error'], options: { skipFields: ['error'] } },
  { args: ['--operation', 'scan='], options: { operations: { scan: '' } } },
);
const settingsOfRegisters = fc.constantFrom<Settings>(
  { args: ['--init', '1'], options: { init: 1 } },
  { args: ['--nil', 'nothing'], options: { nil: 'nothing' } },
  { args: ['--init', '1', '--nil', 'value'], options: { init: 1, nil: 'value' } },
);

it('both commands read random odd records alike', () => {
  const outcomes = new Set<string>();
  const cases = fc.constantFrom(...Object.keys(models)).chain((model) =>
    fc.record({
      model: fc.constant(model),
      seed: fc.nat(),
      changes: fc.array(fc.tuple(fc.nat(), oddEndings), { maxLength: 2 }),
      added: oddCalls,
      write: fc.constantFrom(jsonl, table),
      settings: ['register', 'cas-register', 'kv'].includes(model) ? fc.oneof(settingsOfAll, settingsOfRegisters) : settingsOfAll,
    }),
  );
  fc.assert(
    fc.property(cases, ({ model, seed, changes, added, write, settings }) => {
      const records: Event[] = sampleOf(model, seed).events.map((event) => ({ ...event }));
      const answers = records.filter(({ type }) => type === 'ok');
      for (const [position, ending] of changes) Object.assign(answers[position % answers.length] ?? {}, ending);
      outcomes.add(compare(write([...records, ...added]), model, settings));
    }),
    { numRuns: 250 },
  );
  expect([...outcomes]).toEqual(expect.arrayContaining(['valid', 'invalid', 'unclear-result']));
});

// Few random histories have both.
it('both commands refuse a history that is invalid without its unknown operation', () => {
  const records = [...call('write', 7), ...call('ping', null), ...call('read', null, { value: 8 })];
  expect(compare(jsonl(records), 'register')).toBe('unknown-operation');
});

it.each([0, 2 ** 23])('an ok that reports a failure proves no violation in a file with %i further bytes', (bytes) => {
  const padding = { process: 'nemesis', type: 'info', f: 'start', value: 'x'.repeat(bytes) };
  const textWith = (ending: object) =>
    jsonl([...call('write', 7), ...call('write', 8, ending), ...call('read', null, { value: 7 }), padding]);
  expect(compare(textWith({}), 'register')).toBe('invalid');
  expect(compare(textWith({ error: 'timeout' }), 'register')).toBe('unclear-result');
  expect(compare(textWith({ value: 'rejected' }), 'register')).toBe('unclear-result');
  const skipping = { args: ['--skip-field', 'error'], options: { skipFields: ['error'] } };
  expect(compare(textWith({ error: 'timeout' }), 'register', skipping)).toBe('invalid');
});

/** One operation of a Jepsen file: its name, and the values of its call and of its `ok`, in EDN. */
type Step = readonly [f: string, called: string, returned: string];

function edn(steps: readonly Step[]): string {
  const line = (type: string, f: string, value: string) => `{:process 0, :type :${type}, :f :${f}, :value ${value}}\n`;
  return steps.map(([f, called, returned]) => line('invoke', f, called) + line('ok', f, returned)).join('');
}

it("the ok of a write in Jepsen's format replaces its call only where nothing else explains a read", () => {
  const style = fc.constantFrom('repeats', 'previous', 'stamped');
  // A read is `age` writes behind.
  const write = fc.record({ style, isCas: fc.boolean(), age: fc.constantFrom(0, 0, 0, 1, 2) });
  fc.assert(
    fc.property(fc.array(write, { minLength: 1, maxLength: 6 }), fc.constantFrom('nil', '0'), (writes, init) => {
      const stored: string[] = [init];
      const steps = writes.flatMap(({ style, isCas, age }, i): Step[] => {
        const previous = stored.at(-1) ?? init;
        const called = String(i + 1);
        const value = style === 'stamped' ? `{:data ${called}, :revision ${i}}` : called;
        stored.push(value);
        // A stamped value that a later write returns is explained by two oks, so the history would have two meanings.
        const returned = style === 'previous' && !previous.startsWith('{') ? previous : value;
        const change: Step = isCas ? ['cas', `[${previous} ${called}]`, `[${previous} ${value}]`] : ['write', called, returned];
        return [change, ['read', 'nil', stored.at(-1 - age) ?? init]];
      });
      const settings: Settings = init === 'nil' ? plain : { args: ['--init', '0'], options: { init: 0 } };
      expect(compare(edn(steps), 'cas-register', settings)).toBe(writes.every(({ age }) => age === 0) ? 'valid' : 'invalid');
    }),
    { numRuns: 80 },
  );
});

it("the value of an ok counts in Jepsen's format, also in a long file, and in no other format", () => {
  const steps: Step[] = [
    ['write', '1', '101'],
    ['read', 'nil', '101'],
  ];
  const padding = `{:process :nemesis, :type :info, :f :start, :value "${'x'.repeat(2 ** 10)}"}\n`.repeat(2 ** 13);
  expect(compare(edn(steps) + padding, 'register')).toBe('valid');
  expect(compare(jsonl([...call('write', 1, { value: 101 }), ...call('read', null, { value: 101 })]), 'register')).toBe('invalid');
});

it('the value of an ok counts in the order of times too', () => {
  const seconds = [5, 6, 1, 7];
  const lines = (edn([['write', '1', '101']]) + edn([['read', 'nil', '101']]).replaceAll(':process 0', ':process 1')).trim().split('\n');
  const timed = lines.map((line, i) => line.replace('}', `, :time ${seconds[i]}000000000}\n`));
  expect(compare(timed.join(''), 'register')).toBe('valid');
});

it('a put that returns what appends have made does not explain a stale get', () => {
  const steps: Step[] = [
    ['append', '"a"', '"a"'],
    ['append', '"b"', '"b"'],
    ['put', '"c"', '"ab"'],
    ['get', 'nil', '"ab"'],
  ];
  expect(compare(edn(steps), 'kv')).toBe('invalid');
});
