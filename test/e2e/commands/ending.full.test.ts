/** The end of the program if a loaded module exits, waits forever, throws or prints. The runs are simulated, because they are faster. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import type { CampaignSummary } from '../../../src/core/index.ts';
import { type CliResult, makeFolder, runBuilt, startCli } from '../support/cli.ts';
import { writeSuite } from '../support/suites.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

const built = new URL('../../../dist/nodes/raft/system.js', import.meta.url).href;
const bad = '{ name: bad, seeds: 1, bug: stale-read }';
const good = '{ name: good, seeds: 1..2, timeLimit: 500ms, nemesis: none }';

/** Capacity of a pipe on Linux. */
const pipeBytes = 65_536;

/** A suite whose system executes this code when it is loaded, or after the first run. */
function suiteOf(name: string, code: string, entries: readonly string[], when: 'loaded' | 'after-run' = 'loaded'): string {
  // A simulated run blocks the thread, so code that it schedules runs after it. `setImmediate` throws during a run, so it is saved before.
  const afterRun = [
    'let isBegun = false;',
    'const later = setImmediate;',
    `const act = () => { ${code} };`,
    'const simulate = (launch) => { if (!isBegun) later(act); isBegun = true; return raft.simulate(launch); };',
    `export default { ...raft, name: '${name}', simulate };`,
  ];
  const loaded = [code, `export default { ...raft, name: '${name}' };`];
  const lines = [`import { raft } from '${built}';`, ...(when === 'loaded' ? loaded : afterRun)];
  writeFileSync(join(folder.path, `${name}.mjs`), lines.join('\n'));
  return writeSuite(
    folder.path,
    name,
    entries.map((entry) => entry.replace(' }', `, system: ./${name}.mjs }`)),
  );
}

async function run(suite: string, ...args: string[]): Promise<CliResult & { readonly summary: CampaignSummary }> {
  const result = await runBuilt(folder.path, 'run', suite, '--world', 'simulated', '--reporter', 'json', ...args);
  return { ...result, summary: JSON.parse(result.stdout) as CampaignSummary };
}

describe('a program that exits before its command has finished', () => {
  it('is broken if a module calls process.exit', async () => {
    const { code, stderr, summary } = await run(suiteOf('leaves', 'process.exit(0);', [good], 'after-run'));
    expect([code, summary.outcome, summary.error?.code]).toEqual([255, 'broken', 'ended-early']);
    expect(stderr).toContain('something in it called process.exit');
  });

  it('keeps a violation that was found before', async () => {
    const { code, summary } = await run(suiteOf('late-leaves', 'process.exit(0);', [bad, good], 'after-run'));
    expect([code, summary.outcome]).toEqual([1, 'violation']);
    expect(summary.runs[0]).toMatchObject({ plan: 'late-leaves-bad', outcome: 'violation' });
  });

  it('is broken if a module waits forever', async () => {
    const { code, stderr, summary } = await run(suiteOf('waits', 'await new Promise(() => {});', [good]));
    expect([code, summary.error?.code]).toEqual([255, 'ended-early']);
    expect(stderr).toContain('never settled');
  });
});

describe('a module that leaves timers or prints', () => {
  it('does not keep the program running, and does not truncate a document that is longer than a pipe', async () => {
    const long = Array.from({ length: 70 }, (_, i) => `{ name: one-of-many-${i}, seeds: 1, timeLimit: 200ms, nemesis: none }`);
    const { code, stdout, summary } = await run(suiteOf('stays', 'setInterval(() => {}, 1000);', long));
    expect([code, summary.runs.length]).toEqual([0, 70]);
    expect(stdout.length).toBeGreaterThan(pipeBytes);
  });

  it('cannot change the outcome with an error after the command has finished', async () => {
    const { code, summary } = await run(suiteOf('closes-late', "setTimeout(() => { throw new Error('late'); }, 60_000);", [bad]));
    expect([code, summary.outcome]).toEqual([1, 'violation']);
  });

  it('prints to standard error, not to standard output', async () => {
    const { code, stderr, stdout } = await run(suiteOf('prints', "console.log('hello'); process.stdout.write('hallo\\n');", [good]));
    expect([code, stdout.includes('hello'), stdout.includes('hallo')]).toEqual([0, false, false]);
    expect(stderr).toMatch(/hello\nhallo\n/);
    const listed = await runBuilt(folder.path, 'list', 'systems', '--system', './prints.mjs');
    expect([listed.code, listed.stdout.includes('hello'), listed.stdout.includes('prints')]).toEqual([0, false, true]);
  });
});

describe('an uncaught error of a module', () => {
  it.each([
    ['an error', "throw new Error('pool closed late');", 'pool closed late'],
    ['null', 'throw null;', 'an error was thrown that nothing catches: null'],
    ['a value that cannot be converted to text', 'throw Object.create(null);', 'a value that cannot be shown'],
  ])('makes a campaign broken: %s', async (_, code, message) => {
    const quiet = await run(suiteOf('throws', code, ['{ name: good, seeds: 1..4, timeLimit: 200ms, nemesis: none }'], 'after-run'));
    expect([quiet.code, quiet.summary.outcome, quiet.summary.runs.length]).toEqual([255, 'broken', 4]);
    expect(quiet.summary.error).toEqual({ code: 'uncaught', message: expect.stringContaining(message) as unknown as string });
    expect(quiet.stderr).toContain(message);
  });

  it('does not hide a violation', async () => {
    const found = await run(
      suiteOf('throws', 'throw null;', [bad, '{ name: good, seeds: 1..3, timeLimit: 200ms, nemesis: none }'], 'after-run'),
    );
    expect([found.code, found.summary.outcome, found.summary.runs.length]).toEqual([1, 'violation', 4]);
  });
});

describe('an error while a module is loaded', () => {
  it('is printed without the values of --env', async () => {
    const module = suiteOf('prints-secret', "throw new Error('token ' + process.env.SECRET);", [good]);
    const args = ['run', module, '--reporter', 'json', '--env', 'SECRET', '--env=OTHER=other-secret'];
    const { code, stdout, stderr } = await startCli(folder.path, args, { SECRET: 's3cr3t-value' }).ended;
    expect([code, stdout.includes('s3cr3t'), stderr.includes('s3cr3t'), stdout.includes('token ***')]).toEqual([254, false, false, true]);
  });
});

describe('a run that cannot be carried out', () => {
  it('keeps a violation that was found before, and ends the campaign', async () => {
    const suite = writeSuite(folder.path, 'kept', [bad, good]);
    mkdirSync(join(folder.path, 'results'), { recursive: true });
    writeFileSync(join(folder.path, 'results', 'kept-good'), '');
    const { code, summary } = await run(suite);
    expect([code, summary.outcome]).toEqual([1, 'violation']);
    expect(summary.runs).toMatchObject([
      { plan: 'kept-bad', outcome: 'violation' },
      { plan: 'kept-good', outcome: 'broken' },
    ]);
    expect(summary.reasons).toEqual([expect.stringContaining('kept-good seed 1 could not be carried out: 1 run was not')]);
  });
});

describe('a program whose output streams are closed', () => {
  it('finishes with the correct exit code', async () => {
    const { child, ended } = startCli(folder.path, [
      'run',
      '--explore',
      'swarm',
      '--world',
      'simulated',
      '--bug',
      'stale-read',
      '--seed',
      '1',
    ]);
    child.stdout?.destroy();
    child.stderr?.destroy();
    expect((await ended).code).toBe(1);
  });
});
