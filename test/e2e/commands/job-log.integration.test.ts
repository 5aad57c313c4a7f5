import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { withRelativeDir } from '../../../src/cli/output/job-log.ts';
import { makeFolder, runCliWith } from '../support/cli.ts';
import { writeSuite } from '../support/suites.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

/** A log as the CI system shows it, with every fold closed. */
interface ShownLog {
  readonly lines: readonly string[];
  /** Titles of the folds, in order. `lines` contains them too. */
  readonly folds: readonly string[];
  readonly isBalanced: boolean;
}

type Fold = (line: string) => { readonly begins?: string; readonly ends?: boolean };

// biome-ignore lint/suspicious/noControlCharactersInRegex: GitLab's marks begin with an escape character.
const gitlabMark = /^\u001b\[0Ksection_(start|end):\d+:(\w+)(?:\[collapsed=true\])?\r\u001b\[0K(.*)$/;

const marks: Readonly<Record<string, Fold>> = {
  github: (line) => (line.startsWith('::group::') ? { begins: line.slice('::group::'.length) } : { ends: line === '::endgroup::' }),
  gitlab(line) {
    const [, which, , title = ''] = gitlabMark.exec(line) ?? [];
    return which === 'start' ? { begins: title } : { ends: which === 'end' };
  },
  none: () => ({}),
};

function show(text: string, mark: Fold): ShownLog {
  const lines: string[] = [];
  const folds: string[] = [];
  let isOpen = false;
  let isBalanced = true;
  for (const line of text.trimEnd().split('\n')) {
    const { begins, ends } = mark(line);
    if (begins !== undefined || ends === true) {
      isBalanced &&= isOpen === (ends === true);
      isOpen = begins !== undefined;
    }
    if (begins !== undefined) {
      folds.push(begins);
      lines.push(begins);
    } else if (ends !== true && !isOpen) lines.push(line);
  }
  return { lines, folds, isBalanced: isBalanced && !isOpen };
}

/** Texts of at least 20 characters that end with a full stop. */
function sentencesIn(lines: readonly string[]): string[] {
  return lines.flatMap((line) => line.match(/\S[^.]{20,}\.(?= |$)/g) ?? []);
}

const command = /again {7}npx faultline run jobs\.yaml --world simulated --seed 1 --grep '\^jobs-bad seed 1\$'/;

describe.each([
  ['GitHub', 'github', { CI: 'true', GITHUB_ACTIONS: 'true' }],
  ['GitLab', 'gitlab', { CI: 'true', GITLAB_CI: 'true' }],
  ['any other system', 'none', { CI: 'true' }],
] as const)('the log of a job on %s', (_, name, env) => {
  let log: ShownLog;

  beforeAll(async () => {
    const entries = ['{ name: good, seeds: 1 }', '{ name: bad, seeds: 1, bug: stale-read }'];
    const control = '{ name: control, seeds: 1, bug: stale-read, expect: violation }';
    const suite = writeSuite(folder.path, 'jobs', [...entries, control], ['gate: { minOk: 1, availabilityDuringFaults: 1% }']);
    const reporter = name === 'github' ? 'text,github' : 'text';
    const args = ['run', suite, '--world', 'simulated', '--reporter', reporter];
    const { code, stdout, stderr } = await runCliWith(env, folder.path, ...args);
    expect(code).toBe(1);
    log = show(stderr + stdout, marks[name] ?? expect.fail());
  });

  it('folds the details of each run if the CI system can fold', () => {
    expect(log.isBalanced).toBe(true);
    const runs = [
      expect.stringMatching(/^PASS {2}jobs-good seed 1: Linearizable and safe under 2 faults; downtime [\d.]+ ms$/),
      expect.stringMatching(/^VIOLATION {2}jobs-bad seed 1: .* without asking whether it still led$/),
      'EXPECTED  jobs-control seed 1: the expected bug was found',
    ];
    expect(log.folds).toEqual(name === 'none' ? [] : name === 'github' ? [...runs, 'Annotations'] : runs);
    expect(log.lines.filter((line) => / seed 1: /.test(line))).toEqual(runs);
  });

  it('is short, and contains no line or sentence twice', () => {
    expect(log.lines.length).toBeLessThanOrEqual(40);
    const lines = log.lines.filter((line) => line !== '');
    expect(new Set(lines).size).toBe(lines.length);
    const sentences = sentencesIn(log.lines);
    expect(sentences.length).toBeGreaterThan(1);
    expect(new Set(sentences).size).toBe(sentences.length);
  });

  it('ends with the summary: the outcome, the finding and its command, and the limits', () => {
    const from = log.lines.findIndex((line) => /^VIOLATION {2}Your service gave wrong answers in 1 of 3 runs$/.test(line));
    const summary = log.lines.slice(from);
    expect(from).toBeGreaterThan(0);
    expect(summary[2]).toMatch(/^ {2}.* without asking whether it still led/);
    expect(summary[3]).toBe('  seen in     jobs-bad seed 1');
    expect(summary.filter((line) => command.test(line))).toHaveLength(1);
    expect(summary).toEqual(
      expect.arrayContaining([
        expect.stringMatching(/^ {2}Stale read: .* with an old value$/),
        '  - 5 limits hold',
        '  runs        3: 1 with a violation, 1 that found the expected bug, 1 pass',
        expect.stringContaining('{ checker: raft-safety, rule: read-unconfirmed, reason: "" }'),
        expect.stringMatching(/^ {2}expected +.* whether it still led \(jobs-control seed 1\)$/),
        expect.stringMatching(/^ {2}all runs {4}results\/jobs\/.*\.html$/),
      ]),
    );
    expect(summary.at(-1)).toMatch(/^ {2}shrink +npx faultline shrink results\/jobs-bad\//);
    expect(log.lines.filter((line) => line.startsWith('VIOLATION'))).toHaveLength(2);
  });
});

describe('the log of a job', () => {
  it('on Buildkite has a group for each run and an open one for the summary', async () => {
    const suite = writeSuite(folder.path, 'kite', ['{ name: good, seeds: 1..2 }']);
    const { stdout } = await runCliWith({ BUILDKITE: 'true' }, folder.path, 'run', suite, '--world', 'simulated');
    expect(stdout.match(/^(?:---|\+\+\+) .*$/gm)).toEqual([
      expect.stringMatching(/^--- PASS {2}kite-good seed 1: Linearizable and safe under 2 faults; downtime /),
      expect.stringMatching(/^--- PASS {2}kite-good seed 2: Linearizable and safe under 2 faults; downtime /),
      '+++ PASS  Nothing wrong was found in 2 runs',
    ]);
  });

  it('ends with the expected bug that was not found, or the limit that does not hold', async () => {
    const lastOf = async (name: string, entry: string, more: readonly string[]): Promise<string> => {
      const args = ['run', writeSuite(folder.path, name, [entry], more), '--world', 'simulated', '--reporter', 'json,github'];
      const { code, stderr } = await runCliWith({ GITHUB_ACTIONS: 'true' }, folder.path, ...args);
      expect(code).toBe(1);
      return stderr.slice(stderr.lastIndexOf('::endgroup::\n')).split('\n').slice(2).join('\n');
    };
    expect(await lastOf('blind', '{ name: control, seeds: 1, expect: violation }', [])).toMatch(
      /^EXPECTED BUG NOT FOUND {2}blind-control is expected to find a bug and found none: .*\n\n.*blind-control .*blind\.yaml/,
    );
    expect(await lastOf('slow', '{ name: kv, seeds: 1 }', ['gate: { minOk: 100000 }'])).toMatch(
      /^VIOLATION OF A LIMIT {2}.*\n\n {2}✗ operations ok of slow-kv {2}\d+ operations, at least 100,000 operations allowed by slow\.yaml/,
    );
  });
});

it('shows the folder of a run relative to the working folder', () => {
  expect(withRelativeDir({ dir: join(process.cwd(), 'results', 'smoke') })).toEqual({ dir: 'results/smoke' });
  expect(withRelativeDir({ dir: process.cwd() })).toEqual({ dir: '.' });
});
