import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { simulatedHistory } from '../../../checkers/eventual/test-support/stores.ts';
import { checkHistoryFile } from '../../../src/registry/index.ts';
import { makeFolder, runCli } from '../support/cli.ts';

const folder = makeFolder();
afterAll(() => folder.remove());
const cli = (command: string) => runCli(folder.path, ...command.split(' '));

function saved(name: string, text: string): string {
  writeFileSync(join(folder.path, name), text);
  return join(folder.path, name);
}

it("prints what the manual shows for the manual's history, and has the same in JSON", async () => {
  const manual = readFileSync(new URL('../../../docs/guides/eventual.md', import.meta.url), 'utf8');
  saved('history.jsonl', /```json\n(.*?)```/s.exec(manual)?.[1] ?? '');
  const { code, stdout } = await cli('check history.jsonl --model set-full --reporter text --reporter json=out.json');
  expect(code).toBe(1);
  expect(manual).toContain(stdout.replace(/[\d.]+ ms\n/, '2.4 ms\n'));
  const [{ data, findings }] = JSON.parse(readFileSync(join(folder.path, 'out.json'), 'utf8')).histories;
  expect(data).toMatchObject({ stableCount: 1, missingCount: 1 });
  expect(findings).toMatchObject([
    { rule: 'missing-element', evidence: { type: 'operations', operations: [{}, { line: 4, isWrong: true }, {}] } },
  ]);
});

it('names the key of a finding, and counts its repetitions', async () => {
  const call = (f: string, key: string, value: number | null, answer = value) =>
    [
      { type: 'invoke', value },
      { type: 'ok', value: answer },
    ].map((event) => JSON.stringify({ process: 0, f, key, ...event }));
  saved('queues.jsonl', [...call('enqueue', 'a', 1), ...call('dequeue', 'b', null, 1)].join('\n'));
  expect((await cli('check queues.jsonl --model total-queue')).stdout).toContain('not enqueued (key b)\n');
  const keys = ['a', 'b', 'c', 'd', 'e'];
  saved('registers.jsonl', keys.flatMap((key) => [...call('write', key, 1), ...call('read', key, null, 2)]).join('\n'));
  expect((await cli('check registers.jsonl --model cas-register')).stdout).toContain(
    'Garbage read: a read of a saw a value that nobody wrote to that key (and 4 more of this kind)',
  );
});

it('keeps 64-bit ids exact in EDN and JSON', () => {
  const edn = (id: string) => `{:type :invoke, :f :generate, :process 0}\n{:type :ok, :f :generate, :process 0, :value ${id}}\n`;
  const json = (id: string) => `{"type":"invoke","f":"generate","process":0}\n{"type":"ok","f":"generate","process":0,"value":${id}}\n`;
  for (const write of [edn, json]) {
    const check = (...ids: string[]) => checkHistoryFile(saved('ids', ids.map(write).join('')), 'unique-ids');
    expect(check('9223372036854775806', '9223372036854775807').verdict).toBe('valid');
    expect(check('9223372036854775807', '9223372036854775807').findings[0]?.message).toContain('the id 9223372036854775807.');
  }
});

it.each([
  ['set-full', 'misses a node'],
  ['pn-counter', 'drops'],
  ['unique-ids', 'repeats'],
  ['total-queue', 'drops'],
  ['kafka', 'skips'],
  ['watch', 'skips'],
])('a long file of %s is streamed, and gets the result of the general reader', (model, mistake) => {
  const lines = simulatedHistory(model, 1, mistake, 0).map((event) => JSON.stringify(event).replace(/"(\d+)n"/g, '$1'));
  const check = (padding: string) => ({ ...checkHistoryFile(saved('long.jsonl', `${lines.join('\n')}\n${padding}\n`), model), ms: 0 });
  expect(check(' '.repeat(2 ** 20))).toEqual({ ...check(''), verdict: 'invalid' });
});

it('refuses an option that the model would ignore, and names the line of a bad value', () => {
  const path = saved('bad.edn', '{:type :invoke, :f :read, :process 0}\n{:type :ok, :f :read, :process 0, :value 7}\n');
  expect(() => checkHistoryFile(path, 'g-counter', { init: 5 })).toThrow('no use for the option init');
  expect(() => checkHistoryFile(path, 'broadcast')).toThrow(expect.objectContaining({ code: 'bad-value', place: { file: path, line: 2 } }));
});

it('does not blame the system for values that the file lacks', () => {
  const check = (added: string, read: string) => {
    const events = [`"invoke","f":"broadcast"${added}`, '"ok","f":"broadcast"', '"invoke","f":"read"', `"ok","f":"read"${read}`];
    return checkHistoryFile(saved('unclear.jsonl', events.map((event) => `{"process":0,"type":${event}}\n`).join('')), 'broadcast');
  };
  expect(check(',"value":1', ',"value":null').verdict).toBe('invalid');
  expect(check(',"value":1', '')).toMatchObject({ verdict: 'unknown', reason: expect.stringContaining('line 4') });
  expect(() => check(',"value":1', ',"value":null,"messages":[1]')).toThrow('--field output=messages');
  expect(() => check(',"message":1', ',"value":[1]')).toThrow('--field value=NAME');
});

it('a run explains its finding, and its history and export get its verdict', async () => {
  const faults = '--bug ack-before-fsync --nemesis power-cut-all --time-limit 6s';
  const run = await cli(`sim --workload broadcast --checkers broadcast ${faults} --seeds 1..20 --jobs 1`);
  expect(run.stdout).toMatch(/#\d+ \(client \d+ at n\d\): final read of \d+ elements?, without \d+/);
  await cli('report latest --export jepsen-edn --output history.edn');
  const { stdout } = await cli('check results/latest/history.jsonl history.edn --model broadcast --reporter json');
  const [own, ...exported] = JSON.parse(stdout).histories.map(({ verdict, data }: Record<string, unknown>) => ({ verdict, data }));
  expect(own.verdict).toBe('invalid');
  expect(exported).toEqual([own]);
});
