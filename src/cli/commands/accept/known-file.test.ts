import { chmodSync, lstatSync, readdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { makeFolder } from '../../../../test/support/resources.ts';
import { formatCommand, knownFilesOf, parseCommand, withKnownFile } from '../../../report/index.ts';
import { acceptCommand } from '../../../report/words/index.ts';
import { shippedSuite } from '../../../suite/index.ts';
import { addToKnownFile, chooseKnownFile, readKnownFile } from './known-file.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

const path = (name: string): string => join(folder.path, name);
const entry = { rule: 'b', reason: 'é' };
const lines = 'known:\r\n  - { rule: b, reason: "é" }\r\n';

function write(name: string, content: string | Buffer): string {
  writeFileSync(path(name), content);
  return path(name);
}

describe('addToKnownFile', () => {
  it.each([
    ['UTF-8', (text: string) => Buffer.from(text)],
    ['UTF-16LE', (text: string) => Buffer.from(text, 'utf16le')],
    ['UTF-16BE', (text: string) => Buffer.from(text, 'utf16le').swap16()],
  ])('keeps %s and its byte order mark', (_, encode) => {
    const file = write('marked.yaml', encode('\ufeffname: s\r\n'));
    addToKnownFile(file, [entry]);
    expect(readFileSync(file)).toEqual(encode(`\ufeffname: s\r\n${lines}`));
    expect(readKnownFile(file)).toEqual([entry]);
  });

  it('keeps a link and the mode', () => {
    chmodSync(write('real.yaml', 'name: s\n'), 0o662);
    symlinkSync('real.yaml', path('link.yaml'));
    addToKnownFile(path('link.yaml'), [entry]);
    expect(lstatSync(path('link.yaml')).isSymbolicLink()).toBe(true);
    expect(statSync(path('real.yaml')).mode & 0o777).toBe(0o662);
    expect(readKnownFile(path('real.yaml'))).toEqual([entry]);
  });

  it('creates a file and its folder, also behind a link', () => {
    symlinkSync('new/known.yaml', path('dangling.yaml'));
    addToKnownFile(path('dangling.yaml'), [entry]);
    expect(readdirSync(path('new'))).toEqual(['known.yaml']);
  });

  it('changes nothing if bytes would be lost', () => {
    const bytes = Buffer.from('# é\nname: s\n', 'latin1');
    expect(() => addToKnownFile(write('latin.yaml', bytes), [entry])).toThrow('save it as UTF-8');
    expect(readFileSync(path('latin.yaml'))).toEqual(bytes);
  });
});

describe('chooseKnownFile', () => {
  const suite = write('suite.yaml', '');
  const list = write('list.yaml', '');

  it('takes the option, the suite, or the only file of --known', () => {
    expect(chooseKnownFile('new.yaml', ['run', suite])).toBe('new.yaml');
    expect(chooseKnownFile(undefined, ['sim', suite, '--known', list])).toBe(suite);
    for (const command of [['run', 'smoke'], ['run', 'plan.json'], ['crash'], ['raft', 'test']])
      expect(chooseKnownFile(undefined, [...command, '--known', '{ rule: a, reason: b }', '--known', list])).toBe(list);
  });

  it.each([
    [['run']],
    [['run', 'smoke']],
    [['run', shippedSuite('smoke')]],
    [['run', 'elsewhere.yaml']],
    [['run', '--known', suite, '--known', list]],
    [['raft', 'test', '--', '--known', list]],
  ])('asks for a file after %j', (command) => {
    expect(() => chooseKnownFile(undefined, command)).toThrow('give --known FILE');
  });

  it.each([
    [['run', suite], undefined],
    [['sim', suite, '--known', list], undefined],
    [['run', 'smoke', '--known', list], undefined],
    [['run'], 'known.yaml'],
    [['run', 'smoke'], 'known.yaml'],
    [['run', shippedSuite('smoke')], 'known.yaml'],
    [['run', 'results/a/plan.json'], 'known.yaml'],
    [['run', '--known', '{ rule: a, reason: b }'], 'known.yaml'],
    [['run', '--known', suite, '--known', list], 'known.yaml'],
    [['raft', 'test', '--', '--known', list], 'known.yaml'],
  ])('has a file for the command that is printed after %j', (command, expected) => {
    const [given] = knownFilesOf(parseCommand(acceptCommand(undefined, { reproduce: formatCommand(command) })));
    expect(given).toBe(expected);
    expect([suite, list, 'known.yaml']).toContain(chooseKnownFile(given, command));
  });

  it('refuses a shipped suite, also behind a link', () => {
    symlinkSync(shippedSuite('smoke'), path('shipped.yaml'));
    expect(() => chooseKnownFile(path('shipped.yaml'), ['run'])).toThrow('a file of your own');
  });
});

it('reads a stored command back, and adds --known before the arguments of the program', () => {
  const command = ['raft', 'test', '', "it's", 'a  b\n', '\\', '$1 "x"', '--', '-v'];
  expect(parseCommand(formatCommand(command))).toEqual(command);
  expect(withKnownFile(command, 'k').slice(-4)).toEqual(['--known', 'k', '--', '-v']);
});
