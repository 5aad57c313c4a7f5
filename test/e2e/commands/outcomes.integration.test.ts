import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { CampaignSummary } from '../../../src/core/index.ts';
import { type JunitCase, readJunit } from '../../../src/report/test-support/junit-schema.ts';
import { type CliResult, main, makeFolder, runCli, runCliWith } from '../support/cli.ts';
import { writeSuite } from '../support/suites.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

interface Expected {
  readonly what: string;
  readonly suite: () => string;
  readonly args?: readonly string[];
  readonly code: number;
  readonly outcome: CampaignSummary['outcome'];
  /** Default for a violation: `property`. */
  readonly violated?: CampaignSummary['violated'];
  /** The heading of every report, if it differs from the outcome. */
  readonly word?: string;
  /** The sentence on standard output or standard error. */
  readonly sentence: RegExp;
  /** The first annotation. */
  readonly annotation: RegExp;
  /** The JUnit test cases that did not pass. */
  readonly junit: readonly Partial<JunitCase>[];
}

const simulated = ['--world', 'simulated'];
const table: readonly Expected[] = [
  {
    what: 'a pass',
    suite: () => writeSuite(folder.path, 'good', ['{ name: kv, seeds: 1 }']),
    args: simulated,
    code: 0,
    outcome: 'pass',
    sentence: /^PASS {2}Linearizable and safe/m,
    annotation: /^::notice file=good\.yaml,title=Faultline%3A good%3A pass::Nothing wrong was found in 1 run$/,
    junit: [],
  },
  {
    what: 'a violation',
    suite: () => writeSuite(folder.path, 'bad', ['{ name: kv, seeds: 1, bug: stale-read }']),
    args: simulated,
    code: 1,
    outcome: 'violation',
    sentence: /^VIOLATION {2}.* without asking whether it still led$/m,
    annotation:
      /^::error file=bad\.yaml,title=Faultline%3A bad%3A violation::The run found a violation: bad-kv seed 1: .* without asking whether it still led/,
    junit: [{ kind: 'failure', name: 'seed 1', message: expect.stringMatching(/^Stale read: .* without asking/) as unknown as string }],
  },
  {
    what: 'a violation that is expected',
    suite: () => writeSuite(folder.path, 'control', ['{ name: kv, seeds: 1, bug: stale-read, expect: violation }']),
    args: simulated,
    code: 0,
    outcome: 'pass',
    sentence: /^EXPECTED {2}control-kv seed 1: the expected bug was found$/m,
    annotation: /^::notice .*::Nothing unexpected was found in 1 run; 1 violation that the suite expects was found/,
    junit: [],
  },
  {
    what: 'an expected violation that is not found',
    suite: () => writeSuite(folder.path, 'unfound', ['{ name: kv, seeds: 1, expect: violation }']),
    args: simulated,
    code: 1,
    outcome: 'violation',
    violated: 'limit',
    sentence:
      /^EXPECTED BUG NOT FOUND {2}unfound-kv is expected to find a bug and found none: .*\n\n {2}✗ expected violation of unfound-kv {2}found in 0 of 1 run, at least 1 is expected by unfound\.yaml/m,
    annotation: /^::error file=unfound\.yaml,title=Faultline%3A unfound%3A expected bug not found::/,
    word: 'expected bug not found',
    junit: [{ kind: 'failure', className: 'gate.unfound-kv', name: 'expected violation of unfound-kv' }],
  },
  {
    what: 'a limit that does not hold',
    suite: () => writeSuite(folder.path, 'slow', ['{ name: kv, seeds: 1 }'], ['gate: { minOk: 100000, availabilityDuringFaults: 1% }']),
    args: simulated,
    code: 1,
    outcome: 'violation',
    violated: 'limit',
    sentence: /✗ operations ok of slow-kv +\d+ operations, at least 100,000 operations allowed by slow\.yaml/,
    annotation:
      /^::error .*::No answer was wrong, but a limit of the gate does not hold: operations ok of slow-kv: \d+ operations measured, at least 100,000 operations allowed/,
    junit: [{ kind: 'failure', className: 'gate.slow-kv' }],
  },
  {
    what: 'an inconclusive run',
    suite: () => writeSuite(folder.path, 'vacuous', ['{ name: kv, seeds: 1, limits: { minOkDuringFaults: 100000 } }']),
    args: simulated,
    code: 2,
    outcome: 'inconclusive',
    sentence: /^INCONCLUSIVE {2}Not decided: only \d+ operations succeeded/m,
    annotation: /^::warning .*::Not decided: vacuous-kv seed 1: .*100000 are asked for/,
    junit: [{ kind: 'error', name: 'seed 1' }],
  },
  {
    what: 'a limit with nothing to measure',
    suite: () => writeSuite(folder.path, 'unmeasured', ['{ name: kv, seeds: 1, nemesis: none }'], ['gate: { recovery: 5s }']),
    args: simulated,
    code: 2,
    outcome: 'inconclusive',
    sentence: /\? recovery time of unmeasured-kv +not measured, at most 5,000 ms allowed by unmeasured\.yaml/,
    annotation: /^::warning .*recovery time of unmeasured-kv: nothing measured/,
    junit: [{ kind: 'error', className: 'gate.unmeasured-kv' }],
  },
  {
    what: 'a broken run',
    suite: () => writeSuite(folder.path, 'broken', ['{ name: kv, nodes: 1, seeds: 1, nemesis: none }']),
    args: ['--node-arg=--no-such-option'],
    code: 255,
    outcome: 'broken',
    sentence: /^BROKEN {2}Your service did not start: n1 exited with code \d+.*--no-such-option/m,
    annotation: /^::error .*::Your service did not start: n1 exited with code \d+.*--no-such-option.* \(broken-kv seed 1\)%0A/,
    junit: [{ kind: 'error', name: 'seed 1' }],
  },
  {
    what: 'a bad suite',
    suite: () => {
      writeFileSync(join(folder.path, 'typo.yaml'), 'name: typo\nsystem: raft\nworkload: kv\ngate: { p95: 1s }\n');
      return 'typo.yaml';
    },
    code: 254,
    outcome: 'broken',
    sentence: /^faultline: typo\.yaml:4:9: gate: unknown key "p95"; did you mean "p99"\?/m,
    annotation: /^::error file=typo\.yaml,line=4,col=9,title=Faultline%3A faultline run%3A broken::gate: unknown key "p95"/,
    junit: [{ kind: 'error', name: 'suite-unknown-key' }],
  },
  {
    what: 'an empty selection',
    suite: () => writeSuite(folder.path, 'empty', ['{ name: kv, seeds: 1..3 }']),
    args: [...simulated, '--grep', 'no such entry'],
    code: 254,
    outcome: 'broken',
    sentence: /^faultline: nothing to run: none of 3 runs \(entries: empty-kv\) is selected by --grep no such entry/m,
    annotation: /^::error .*::nothing to run/,
    junit: [{ kind: 'error', name: 'empty-selection' }],
  },
];

describe.each(table)('$what', ({ what, suite, args = [], code, outcome, violated, word, sentence, annotation, junit }) => {
  const at = (name: string): string => join(folder.path, 'out', what.replaceAll(' ', '-'), name);
  let result: CliResult;
  beforeAll(async () => {
    const reporters = `junit=${at('junit.xml')},github,markdown=${at('report.md')}`;
    const summary = join(folder.path, `${what}.md`);
    writeFileSync(summary, '');
    const all = ['run', suite(), ...args, '--reporter', `json=${at('run.json')}`, '--reporter', reporters, '--reporter', 'text'];
    result = await runCliWith({ GITHUB_STEP_SUMMARY: summary }, folder.path, ...all);
  });

  it('has the same exit code in the process and in the JSON document', () => {
    const document = JSON.parse(readFileSync(at('run.json'), 'utf8')) as CampaignSummary;
    expect([result.code, document.exitCode, document.outcome]).toEqual([code, code, outcome]);
    expect(document.violated).toBe(outcome === 'violation' ? (violated ?? 'property') : undefined);
    expect(document.reason !== undefined).toBe(violated === 'limit');
  });

  it('is explained in one sentence, without a stack trace', () => {
    expect(result.stdout + result.stderr).toMatch(sentence);
    expect(result.stdout + result.stderr).not.toMatch(/\n\s+at /);
  });

  it('has a GitHub annotation', () => {
    const commands = result.stdout.split('\n').filter((line) => line.startsWith('::'));
    expect(commands[0]).toMatch(annotation);
  });

  it('has JUnit test cases', () => {
    const cases = readJunit(readFileSync(at('junit.xml'), 'utf8'));
    expect(cases.length).toBeGreaterThan(0);
    expect(cases.filter(({ kind }) => kind !== 'passed')).toMatchObject(junit);
  });

  it('has a Markdown summary, also in the GitHub step summary', () => {
    const markdown = readFileSync(at('report.md'), 'utf8');
    expect(markdown.split('\n')[0]).toBe(
      `## ${code === 0 ? '✅' : '❌'} Faultline: ${code === 254 ? 'faultline run' : suite().replace('.yaml', '')}: ${(word ?? (violated === 'limit' ? 'violation of a limit' : outcome)).toUpperCase()}`,
    );
    expect(readFileSync(join(folder.path, `${what}.md`), 'utf8')).toBe(markdown);
  });
});

describe('reporters', () => {
  it('write GitHub annotations to standard error if a document is on standard output', async () => {
    const suite = writeSuite(folder.path, 'good', ['{ name: kv, seeds: 1 }']);
    const { code, stdout, stderr } = await runCli(folder.path, 'run', suite, ...simulated, '--reporter', 'json,github');
    expect(code).toBe(0);
    expect(JSON.parse(stdout)).toMatchObject({ outcome: 'pass' });
    expect(stderr).toMatch(/^::notice /m);
  });

  it.each(['json,junit', 'text,json', 'junit,junit', 'xml'])('%s is bad usage', async (reporters) => {
    const suite = writeSuite(folder.path, 'good', ['{ name: kv, seeds: 1 }']);
    expect((await runCli(folder.path, 'run', suite, '--reporter', reporters)).code).toBe(254);
  });

  it('escape GitHub commands in the output of a node', async () => {
    writeFileSync(join(folder.path, 'last-words.cjs'), "console.log('  ::error::injected\\n##[group]x'); process.exit(1);");
    const suite = writeSuite(folder.path, 'broken', ['{ name: kv, nodes: 1, seeds: 1, nemesis: none }']);
    const args = ['run', suite, '--env', `NODE_OPTIONS=--require "${join(folder.path, 'last-words.cjs')}"`, '--reporter', 'text,github'];
    const { code, stdout, stderr } = await runCliWith({ GITHUB_ACTIONS: 'true' }, folder.path, ...args);
    expect(code).toBe(255);
    expect(stdout).toContain('\\::error::injected');
    const commands = (stdout + stderr).split('\n').filter((line) => /^\s*(::|##\[)/.test(line));
    // The run's details and the annotations are folded; the only annotation names the run.
    expect(commands.map((command) => command.replace(/^::(\w+).*$/, '$1'))).toEqual(['group', 'endgroup', 'group', 'error', 'endgroup']);
    expect(commands[3]).toMatch(/^::error file=broken\.yaml,title=/);
  });

  it('make the outcome broken if they cannot write, but never hide a violation', async () => {
    writeFileSync(join(folder.path, 'a-file'), '');
    const good = writeSuite(folder.path, 'good', ['{ name: kv, seeds: 1 }']);
    const bad = writeSuite(folder.path, 'bad', ['{ name: kv, seeds: 1, bug: stale-read }']);
    const run = (suite: string) => runCli(folder.path, 'run', suite, ...simulated, '--reporter', 'junit=a-file/junit.xml,text');
    const full = (suite: string) =>
      spawnSync('sh', ['-c', `'${process.execPath}' '${main}' run ${suite} ${simulated.join(' ')} --reporter json > /dev/full`], {
        cwd: folder.path,
        encoding: 'utf8',
      });
    expect(full(good)).toMatchObject({ status: 255, stderr: expect.stringContaining('cannot write to standard output') });
    expect(full(bad).status).toBe(1);
    expect(await run(good)).toMatchObject({ code: 255, stderr: expect.stringContaining('cannot write a-file/junit.xml') });
    expect((await run(bad)).code).toBe(1);
  });
});
