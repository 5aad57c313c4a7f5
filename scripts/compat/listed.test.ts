import { existsSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { makeFolder } from '../../test/support/resources.ts';
import type { Command } from './command.ts';
import type { ChangedExitCode } from './compare.ts';
import { type Difference, readEntries } from './listed.ts';
import { repository } from './release.ts';
import { reportOf } from './report.ts';

const folder = makeFolder();
afterAll(folder.remove);

const command: Command = { source: 'a.test.ts > passes', program: 'faultline', args: ['run', 'a.yaml'], cwd: '/', env: {}, inputs: [] };
const changed: ChangedExitCode = { kind: 'exit-code', command, from: 0, to: 1, output: 'a run\nVIOLATION  Lost write\n' };
const inNewest: ChangedExitCode = { ...changed, inNewestEdition: true };
const lost: Difference = { kind: 'field', command, field: 'standard output: outcome' };
const mistyped: Difference = { kind: 'type', example: 'a.mts', line: 3, message: 'TS2339: no member' };

function entriesOf(text: string) {
  const file = join(folder.path, 'differences.yaml');
  writeFileSync(file, text);
  return readEntries(file);
}

function report(differences: Difference[], list = '', unsteady: ChangedExitCode[] = []) {
  return reportOf({ commandCount: 10, exampleCount: 1, differences, unsteady }, entriesOf(list), 'differences.yaml');
}

it.each([
  [changed, '{ source: a.test.ts, from: 0, to: 1, wasWrong: the write is lost }', 0],
  [changed, '{ source: a.test.ts, command: a.yaml, from: 0, to: 1, inseparableFrom: a lossy store }', 0],
  [changed, '{ source: a.test.ts, from: 0, to: 2, wasWrong: another change }', 1],
  [changed, '{ source: b.test.ts, from: 0, to: 1, wasWrong: another test }', 1],
  [changed, '{ source: a.test.ts, command: b.yaml, from: 0, to: 1, wasWrong: another command }', 1],
  [inNewest, '{ source: a.test.ts, from: 0, to: 1, inNewestEdition: true, wasWrong: the store lacks its fsync }', 0],
  [inNewest, '{ source: a.test.ts, from: 0, to: 1, wasWrong: another edition }', 1],
  [changed, '{ source: a.test.ts, from: 0, to: 1, inNewestEdition: true, wasWrong: another edition }', 1],
  [lost, '{ source: a.test.ts, field: "standard output: outcome", wasWrong: it was untrue }', 0],
  [lost, '{ source: a.test.ts, from: 0, to: 1, wasWrong: another kind }', 1],
  [mistyped, '{ example: a.mts, message: TS2339, wasWrong: the member never had a value }', 0],
  [mistyped, '{ example: a.mts, message: TS2345, wasWrong: another error }', 1],
])('an entry accepts only its own difference (%#)', (difference, entry, exitCode) => {
  expect(report([difference], `- ${entry}`).exitCode).toBe(exitCode);
  expect(report([difference]).exitCode).toBe(1);
});

it('a break names its test, its command and the new verdict', () => {
  expect(report([changed]).text).toMatch(
    /exit code 0 became 1: a.test.ts > passes\n +faultline run a.yaml\n +now: VIOLATION {2}Lost write\n/,
  );
  expect(report([inNewest]).text).toContain('exit code 0 became 1 in the newest edition: a.test.ts');
});

it.each(['{ source: a, from: 0, to: 1 }', '{ source: a, from: 0, to: 1, wasWrong: " " }', '{ source: a, from: 0, to: 1, meant: yes }'])(
  'the entry %s is refused, because it gives no allowed reason',
  (entry) => {
    expect(() => entriesOf(`- ${entry}`)).toThrow(/Entry 1 of .* `wasWrong` or `inseparableFrom`/);
  },
);

it('a comparison of too few commands is no pass', () => {
  expect(report([], '', [changed]).exitCode).toBe(0);
  expect(report([], '', [changed, changed]).exitCode).toBe(2);
  expect(reportOf({ commandCount: 0, exampleCount: 0, differences: [], unsteady: [] }, [], '').exitCode).toBe(2);
});

it('the checked-in lists are valid', () => {
  const releases = join(repository, 'test/releases');
  const lists = readdirSync(releases).map((name) => join(releases, name, 'differences.yaml'));
  expect(lists.filter(existsSync).flatMap(readEntries)).not.toEqual([]);
});
