/** A command replaces its own earlier output and what an option names, but no other file, and none of its inputs. */
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, readlinkSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { exportFormats } from '../../../src/report/index.ts';
import { type CliResult, makeFolder, runCli } from '../support/cli.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

const releases = fileURLToPath(new URL('../../releases', import.meta.url));
const suite = 'name: small\nsystem: raft\nnodes: 3\nworkload: kv\nworld: simulated\ntimeLimit: 2s\nseeds: 1\nnemesis: none\n';
const at = (path: string): string => join(folder.path, path);
const read = (path: string): string => readFileSync(at(path), 'utf8');
const cli = (...args: string[]): Promise<CliResult> => runCli(folder.path, ...args);

function write(path: string, text: string): void {
  mkdirSync(dirname(at(path)), { recursive: true });
  writeFileSync(at(path), text);
}

async function expectRefused(file: string, message: string, ...args: string[]): Promise<void> {
  const before = read(file);
  expect(await cli(...args)).toMatchObject({ code: 254, stderr: expect.stringContaining(message) });
  expect(read(file)).toBe(before);
}

async function expectDoneTwice(...args: string[]): Promise<void> {
  for (const result of [await cli(...args), await cli(...args)]) expect(result.code, result.stderr).toBe(0);
}

beforeAll(async () => {
  write('small.yaml', suite);
  expect(await cli('run', 'small.yaml')).toMatchObject({ code: 0 });
});

describe('a baseline', () => {
  it.each([
    ['a suite', suite],
    ['other JSON', '{ "name": "mine", "entries": {} }'],
  ])('does not replace %s', async (_, text) => {
    write('mine', text);
    await expectRefused('mine', 'expected a baseline or no file', 'baseline', 'mine');
  });

  it('is refused before the first run if the suite names another file for it', async () => {
    write('gated.yaml', `${suite}gate: { baseline: gated.yaml }\n`);
    await expectRefused('gated.yaml', 'expected a baseline or no file', 'run', 'gated.yaml', '--update-baseline', '--results', 'gated');
    expect(existsSync(at('gated'))).toBe(false);
  });

  it('replaces an empty file, itself, and one with a conflict of a merge', async () => {
    write('base.json', '');
    await expectDoneTwice('baseline', 'base.json');
    const whole = read('base.json');
    write('base.json', whole.replace(/ {2}"build".*\n/, '<<<<<<< ours\n$&=======\n$&>>>>>>> theirs\n'));
    expect(await cli('baseline', 'base.json')).toMatchObject({ code: 0 });
    expect(read('base.json')).toBe(whole);
  });

  it.each(readdirSync(releases))('replaces that of the release %s', async (release) => {
    cpSync(join(releases, release, 'baseline.json'), at('old.json'));
    expect(await cli('baseline', 'old.json')).toMatchObject({ code: 0 });
    expect(Object.keys(JSON.parse(read('old.json')).entries)).toEqual(['small']);
  });
});

describe('a folder that an option names', () => {
  it('keeps its index.html in a merge, unless that is the page of a campaign', async () => {
    write('site/index.html', '<!doctype html><title>Faultline campaign</title>Our results');
    await expectRefused('site/index.html', 'expected the page of a campaign', 'merge', 'results', '--output', 'site');
    await expectDoneTwice('merge', 'results', '--output', 'merged');
  });

  it.each(Object.keys(exportFormats))('gives an export as %s only the place of an earlier one', async (format) => {
    const command = ['report', '--export', format, '--output', `${format}/`];
    await expectDoneTwice(...command);
    const files = readdirSync(at(format));
    expect(files).toHaveLength(1);
    write(join(format, ...files), 'my notes');
    await expectRefused(join(format, ...files), 'expected an export of this format', ...command);
  });

  const bugs = ['bugs', 'run', 'stale-read', '--seeds', '1..1', '--repeat', '1', '--jobs', '1', '--results'];

  it.each(['bugs.json', 'bugs.md', 'bugs.html'])('keeps a %s of the user', async (name) => {
    write(`with-${name}/bugs/${name}`, 'my list of bugs');
    await expectRefused(`with-${name}/bugs/${name}`, 'of planted bugs or no file', ...bugs, `with-${name}`);
  });

  it('gets the table of bugs again, also over that of a release', async () => {
    cpSync(join(releases, 'dd35473/bugs.json'), at('tables/bugs/bugs.json'));
    await expectDoneTwice(...bugs, 'tables');
  });

  it('keeps what else is in the folder of the logs of doctor', async () => {
    write('clinic/doctor/logs/notes.txt', 'my notes');
    await expectRefused('clinic/doctor/logs/notes.txt', 'expected only .log files', 'doctor', '--system', 'raft', '--results', 'clinic');
  });

  it('keeps a file or a link of the user with the name latest', async () => {
    write('with-file/latest', '1.2.0');
    mkdirSync(at('with-link'));
    symlinkSync('v1.2.0', at('with-link/latest'));
    for (const results of ['with-file', 'with-link']) {
      const warning = expect.stringContaining('latest could not be pointed at this run');
      expect(await cli('run', 'small.yaml', '--results', results)).toMatchObject({ code: 0, stderr: warning });
      expect(await cli('report', 'latest', '--results', results)).toMatchObject({ code: 0 });
      expect(await cli('clean', '--keep', '0', '--results', results)).toMatchObject({ code: 0 });
    }
    expect([read('with-file/latest'), readlinkSync(at('with-link/latest'))]).toEqual(['1.2.0', 'v1.2.0']);
  });

  it('loses only our campaigns to clean', async () => {
    const others = ['spring.campaign.html', 'spring.campaign.json', 'tests.failures.json'];
    await cli('run', 'small.yaml', '--results', 'mixed');
    for (const name of others) write(`mixed/small/${name}`, 'mine');
    expect(await cli('clean', '--keep', '0', '--results', 'mixed')).toMatchObject({ code: 0 });
    expect(readdirSync(at('mixed/small')).sort()).toEqual(others);
  });
});

describe('a file that an option names as an output', () => {
  const isInput = 'expected a file that this command does not read';

  it('is replaced, whatever it holds', async () => {
    write('out.json', 'anything');
    write('out.csv', 'anything');
    await expectDoneTwice('run', 'small.yaml', '--results', 'named', '--reporter', 'json=out.json', '--reporter=text=run');
    await expectDoneTwice('report', '--export', 'csv', '--output', 'out.csv');
    expect([JSON.parse(read('out.json')).outcome, read('out.csv')]).toEqual(['pass', expect.stringContaining('invoke_index')]);
  });

  it('is refused if it is the suite, also by a link, or beside another mistake', async () => {
    symlinkSync('small.yaml', at('link.xml'));
    await expectRefused('small.yaml', isInput, 'run', 'small.yaml', '--reporter', 'json=./small.yaml');
    await expectRefused('small.yaml', isInput, 'sim', 'small.yaml', '--reporter', 'text,junit=link.xml');
    await expectRefused('small.yaml', isInput, 'run', 'small.yaml', '--reporter=json=small.yaml', '--no-such-option');
  });

  it('is refused before the first run if the suite names it', async () => {
    write('compared.yaml', `${suite}gate: { baseline: compared.json }\n`);
    await cli('baseline', 'compared.json');
    await expectRefused('compared.json', isInput, 'run', 'compared.yaml', '--reporter', 'json=compared.json', '--results', 'compared');
    write('mine.mjs', 'export default {};');
    write('module.yaml', suite.replace('raft', './mine.mjs'));
    await expectRefused('mine.mjs', isInput, 'run', 'module.yaml', '--reporter', 'text=mine.mjs', '--results', 'compared');
    expect(existsSync(at('compared'))).toBe(false);
  });

  it('is refused if it is the program of a crash search', async () => {
    write('work.sh', 'true');
    await expectRefused('work.sh', isInput, 'crash', '--run', 'sh work.sh {dir}', '--check', 'ls {dir}', '--reporter', 'text=work.sh');
  });

  it('is refused if it is the history that is checked', async () => {
    write('store/history.edn', '{:process 0, :type :invoke, :f :read, :value nil}\n');
    for (const path of ['store', 'store/history.edn'])
      await expectRefused('store/history.edn', isInput, 'check', path, '--model', 'cas-register', '--reporter', 'html=store/history.edn');
  });

  it('is refused if it belongs to the record that is read', async () => {
    const history = 'results/latest/history.jsonl';
    await expectRefused(history, isInput, 'report', '--export', 'csv', '--output', history);
    await expectRefused(history, isInput, 'check', 'results/latest', '--reporter', `json=${history}`);
    await expectRefused('results/latest/plan.json', isInput, 'replay', 'latest', '--reporter', 'json=results/latest/plan.json');
    const [name = ''] = readdirSync(at('results/small')).filter((each) => each.endsWith('.campaign.json'));
    const campaign = join('results/small', name);
    await expectRefused(campaign, isInput, 'merge', 'results', '--reporter', `json=${campaign}`);
  });
});
