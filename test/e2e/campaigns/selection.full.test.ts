import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import type { CampaignSummary, RunSummary } from '../../../src/core/index.ts';
import { makeFolder, runCli, runCliWith } from '../support/cli.ts';
import { writeSuite } from '../support/suites.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

async function run(
  suite: string,
  ...args: string[]
): Promise<{ code: number | null; stderr: string; summary: CampaignSummary; titles: string[] }> {
  const { code, stdout, stderr } = await runCli(folder.path, 'run', suite, '--world', 'simulated', '--reporter', 'json', ...args);
  const summary = JSON.parse(stdout) as CampaignSummary;
  return { code, stderr, summary, titles: titlesOf(summary.runs) };
}

function titlesOf(runs: readonly RunSummary[]): string[] {
  return runs.map(({ plan, seed }) => `${plan} ${seed}`);
}

/** The arguments that a shell passes to the program for this command. */
function argumentsOf(command: string): string[] {
  const echo = `npx() { shift; printf '%s\\n' "$@"; }; ${command}`;
  return execFileSync('sh', ['-c', echo], { encoding: 'utf8' }).trimEnd().split('\n');
}

const mixed = () => writeSuite(folder.path, 'mixed', ['{ name: good, seeds: [1, 3..4] }', '{ name: bad, seeds: 7, bug: stale-read }']);

describe('faultline run', () => {
  it('runs every seed of a range, and every combination of a matrix', async () => {
    const suite = writeSuite(folder.path, 'matrix', [
      '{ name: m, seeds: 1..2, matrix: { nodes: [1, 3] }, nemesis: none, timeLimit: 500ms }',
    ]);
    const { titles } = await run(suite);
    expect(titles).toEqual(['matrix-m-nodes-1 1', 'matrix-m-nodes-1 2', 'matrix-m-nodes-3 1', 'matrix-m-nodes-3 2']);
  });

  it('runs only what --grep and --grep-invert select', async () => {
    const suite = mixed();
    const [some, inverted, refused] = await Promise.all([
      run(suite, '--grep', 'good seed [34]'),
      run(suite, '--grep', 'good', '--grep-invert', 'seed 3$'),
      run(suite, '--grep', '('),
    ]);
    expect(some.titles).toEqual(['mixed-good 3', 'mixed-good 4']);
    expect(inverted.titles).toEqual(['mixed-good 1', 'mixed-good 4']);
    expect(refused).toMatchObject({
      code: 254,
      stderr: expect.stringContaining('--grep: expected a regular expression'),
    });
  });

  it('repeats runs with --repeat, with equal digests in simulation', async () => {
    const { summary } = await run(mixed(), '--grep', 'good seed 1', '--repeat', '3');
    expect(summary.runs).toHaveLength(3);
    expect(new Set(summary.runs.map(({ digest }) => digest)).size).toBe(1);
    expect(new Set(summary.runs.map(({ dir }) => dir)).size).toBe(3);
  });

  it('reports a command for each run that repeats only this run', async () => {
    const suite = writeSuite(folder.path, 'one', [
      '{ name: m, seeds: [1, 11], matrix: { rate: [0, 50] }, nemesis: none, timeLimit: 500ms }',
      '{ name: m-rate-0.5, seeds: 1, nemesis: none, timeLimit: 500ms }',
    ]);
    const { summary, titles } = await run(suite);
    expect(titles).toHaveLength(5);
    const commands = summary.runs.map(({ reproduce }) => argumentsOf(reproduce));
    expect(commands.flat().filter((argument) => argument.includes('plan.json'))).toEqual([]);
    expect(commands[0]?.slice(-2)).toEqual(['--grep', '^one-m-rate-0 seed 1$']);
    const [, ...first] = commands[0] ?? [];
    const again = await runCli(folder.path, 'run', ...first, '--reporter', 'json');
    const [repeated, ...others] = (JSON.parse(again.stdout) as CampaignSummary).runs;
    expect(others).toEqual([]);
    expect(repeated).toMatchObject({ plan: 'one-m-rate-0', seed: 1, digest: summary.runs[0]?.digest });
  });

  it('takes the same options for seeds and for the end in `run` and `sim`', async () => {
    const count = async (...args: string[]) => {
      const { stdout } = await runCli(folder.path, ...args, '--bug', 'stale-read', '--time-limit', '3', '--reporter', 'json');
      const outcomes: string[] = JSON.parse(stdout).runs.map(({ outcome }: { outcome: string }) => outcome);
      return { all: outcomes.length, violations: outcomes.filter((outcome) => outcome === 'violation').length, last: outcomes.at(-1) };
    };
    expect(await count('sim', '--seed', '1..50', '--bail', '2', '--jobs', '2')).toMatchObject({ violations: 2, last: 'violation' });
    expect(await count('run', '--world', 'simulated', '--seeds', '1..3', '--keep-going')).toMatchObject({ all: 3 });
    expect(await runCli(folder.path, 'sim', '--bail', '--keep-going')).toMatchObject({ code: 254 });
  });

  it('stops after n failed runs with --bail, and reports how many runs are left', async () => {
    const suite = writeSuite(folder.path, 'bail', ['{ name: bad, seeds: 7..9, bug: stale-read }', '{ name: good, seeds: 1 }']);
    const [one, two] = await Promise.all([run(suite, '--bail'), run(suite, '--bail', '2')]);
    expect([one.code, one.summary.outcome, one.titles]).toEqual([1, 'violation', ['bail-bad 7']]);
    expect(one.stderr).toContain('it ended after 1 run that did not pass (--bail): 3 runs were not carried out');
    expect(two.titles).toEqual(['bail-bad 7', 'bail-bad 8']);
  });

  it('repeats only failed runs with --last-failed, until all have passed', async () => {
    const results = ['--results', 'last'];
    expect((await run(mixed(), '--last-failed', ...results)).code).toBe(254);
    await run(mixed(), ...results);
    const again = await run(mixed(), '--last-failed', ...results);
    expect([again.code, again.titles]).toEqual([1, ['mixed-bad 7']]);
    const fixed = writeSuite(folder.path, 'mixed', ['{ name: good, seeds: [1, 3..4] }', '{ name: bad, seeds: 7 }']);
    expect(await run(fixed, '--last-failed', ...results)).toMatchObject({ code: 0, titles: ['mixed-bad 7'] });
    expect(await run(fixed, '--last-failed', ...results)).toMatchObject({
      code: 254,
      stderr: expect.stringContaining('every run of the last campaign of mixed passed'),
    });
  });

  it('refuses --last-failed if the entry of a failed run is gone, and warns if the suite has changed', async () => {
    const results = ['--results', 'gone'];
    const entries = (first: string, bug: string) => [`{ name: ${first}, seeds: 1${bug} }`, `{ name: b, seeds: 1${bug} }`];
    await run(writeSuite(folder.path, 'gone', entries('a', ', bug: stale-read')), ...results);
    const renamed = await run(writeSuite(folder.path, 'gone', entries('c', '')), '--last-failed', ...results);
    expect([renamed.code, renamed.stderr.includes('the suite has no entry gone-a any more')]).toEqual([254, true]);
    const fixed = await run(writeSuite(folder.path, 'gone', entries('a', '')), '--last-failed', ...results);
    expect([fixed.code, fixed.stderr.includes('the suite, the options or Faultline changed since')]).toEqual([0, true]);
  });
});

describe('shards', () => {
  const sharded = () =>
    writeSuite(
      folder.path,
      'sharded',
      ['{ name: good, seeds: 1..3 }', '{ name: control, seeds: 7..8, bug: stale-read, expect: violation }'],
      ['gate: { minOk: 5, coverage: { rules: 3, faultsInForce: 1% } }'],
    );
  const shard = (i: number, n: number, results = `shard-${i}`) => run(sharded(), '--shard', `${i}/${n}`, '--results', results);
  const merge = async (...args: string[]) => {
    const { code, stdout, stderr } = await runCli(folder.path, 'merge', ...args, '--reporter', 'json');
    const summary = JSON.parse(stdout) as CampaignSummary;
    return { code, stderr, summary, titles: titlesOf(summary.runs) };
  };

  it('split the runs, and are merged into one result', async () => {
    const parts = await Promise.all([shard(1, 3), shard(2, 3), shard(3, 3)]);
    expect(parts.map(({ code }) => code)).toEqual([0, 0, 0]);
    expect(parts.map(({ summary }) => summary.shard)).toEqual(['1/3', '2/3', '3/3']);
    expect(parts.map(({ titles }) => titles)).toEqual([
      ['sharded-good 1', 'sharded-control 7'],
      ['sharded-good 2', 'sharded-control 8'],
      ['sharded-good 3'],
    ]);
    // Limits that need all shards are deferred to `merge`.
    expect(parts[2]?.summary.gate?.filter(({ state }) => state === 'deferred').map(({ limit }) => limit)).toEqual([
      'expected-violation',
      'coverage-faults',
    ]);
    const { code, summary } = await merge('shard-1', 'shard-2', 'shard-3');
    expect([code, summary.outcome, summary.runs.length]).toEqual([0, 'pass', 5]);
    expect(summary.gate?.every(({ state }) => state === 'met')).toBe(true);
    expect(summary.gate).toContainEqual(expect.objectContaining({ limit: 'expected-violation', measured: 'found in 2 of 2 runs' }));
    for (const { dir } of summary.runs) expect(readdirSync(dir ?? '')).toContain('report.html');
  });

  it('are found in a common folder, even if their results were moved', async () => {
    mkdirSync(join(folder.path, 'artifacts'));
    for (const i of [1, 2, 3])
      cpSync(join(folder.path, `shard-${i}`), join(folder.path, 'artifacts', `results-${i}`), { recursive: true, verbatimSymlinks: true });
    const { code, summary } = await merge('artifacts');
    expect([code, summary.runs.length]).toEqual([0, 5]);
    expect(summary.runs[0]?.dir).toContain(join('artifacts', 'results-1'));
    // A campaign in the common folder itself is merged too.
    await run(mixed(), '--results', 'artifacts', '--grep', 'good seed 1');
    expect((await merge('artifacts')).titles).toHaveLength(6);
  });

  it('are inconclusive if one is missing', async () => {
    const { code, summary, stderr } = await merge('shard-1', 'shard-3');
    expect([code, summary.outcome]).toEqual([2, 'inconclusive']);
    expect(stderr).toContain('sharded: shard 2/3 is missing: its runs are not checked');
    expect(summary.reasons).toEqual(['sharded: shard 2/3 is missing: its runs are not checked']);
  });

  it('are a violation if one shard found one, and are refused if a file has an unknown format', async () => {
    const names = readdirSync(join(folder.path, 'shard-2', 'sharded'));
    const file = join(folder.path, 'shard-2', 'sharded', names.find((name) => name.endsWith('.campaign.json')) ?? '');
    const text = readFileSync(file, 'utf8');
    const record = JSON.parse(text) as { summary: { runs: RunSummary[] } };
    const changed = (change: (run: RunSummary) => RunSummary) =>
      writeFileSync(file, JSON.stringify({ ...record, summary: { ...record.summary, runs: record.summary.runs.map(change) } }));
    try {
      changed((run) => (run.plan === 'sharded-good' ? { ...run, outcome: 'violation' } : run));
      expect(await merge('shard-1', 'shard-2', 'shard-3')).toMatchObject({ code: 1, summary: { outcome: 'violation' } });
      writeFileSync(file, '{ "format": 99 }');
      expect(await merge('shard-1', 'shard-2', 'shard-3')).toMatchObject({
        code: 254,
        summary: { error: { code: 'campaign-unknown-format' } },
      });
    } finally {
      writeFileSync(file, text);
    }
  });

  it('are refused if they belong to different campaigns', async () => {
    await run(writeSuite(folder.path, 'sharded', ['{ name: good, seeds: 1..3, rate: 100 }']), '--shard', '2/3', '--results', 'strange');
    const { code, summary } = await merge('shard-1', 'strange', 'shard-3');
    expect([code, summary.error?.code]).toEqual([254, 'merge-mismatch']);
  });

  it('are refused if they have no runs, or if their seeds would differ', async () => {
    const drawn = writeSuite(folder.path, 'drawn', ['{ name: kv }']);
    const [last, zeroth, unseeded, nothing] = await Promise.all([
      run(mixed(), '--shard', '5/5'),
      run(mixed(), '--shard', '0/5'),
      run(drawn, '--shard', '1/2'),
      merge('nowhere'),
    ]);
    expect(last).toMatchObject({ code: 254, stderr: expect.stringContaining('there are only 4 runs') });
    expect(zeroth).toMatchObject({ code: 254 });
    expect(unseeded).toMatchObject({ code: 254, stderr: expect.stringContaining('drawn-kv has no seeds') });
    expect(nothing).toMatchObject({ code: 254, summary: { error: { code: 'nothing-to-merge' } } });
  });

  it('can be created by `sim` and merged', async () => {
    const sim = (i: number) =>
      runCli(folder.path, 'sim', sharded(), '--seeds', '1..4', '--shard', `${i}/2`, '--results', `sim-${i}`, '--jobs', '1');
    const [one, two] = await Promise.all([sim(1), sim(2)]);
    const { code, summary } = await merge('sim-1', 'sim-2');
    expect([one.code, two.code, code], one.stdout + two.stdout).toEqual([0, 0, 0]);
    expect(titlesOf(summary.runs).sort()).toEqual(
      [1, 2, 3, 4].flatMap((seed) => [`sharded-control ${seed}`, `sharded-good ${seed}`]).sort(),
    );
    rmSync(join(folder.path, 'sim-2'), { recursive: true });
    expect((await merge('sim-1')).code).toBe(2);
  });
});

describe('a baseline', () => {
  const plain = ['{ name: kv, seeds: 1..2 }', '{ name: control, seeds: 7, bug: stale-read, expect: violation }'];
  const compared = (baseline: string) => writeSuite(folder.path, 'base', plain, [`gate: { baseline: ${baseline} }`]);

  it('is written from the runs that passed, and later runs are compared with it', async () => {
    await run(writeSuite(folder.path, 'base', plain), '--results', 'base');
    expect(await runCli(folder.path, 'baseline', 'base.json', 'base')).toMatchObject({
      code: 0,
      stdout: 'base.json: 1 entry from 2 runs; 1 run that did not pass is left out\n',
    });
    // Only the runs with the latest options count.
    await run(writeSuite(folder.path, 'base', plain), '--results', 'ways', '--time-limit', '2s');
    await run(writeSuite(folder.path, 'base', plain), '--results', 'ways', '--time-limit', '3s');
    expect((await runCli(folder.path, 'baseline', 'ways.json', 'ways')).stdout).toMatch(/^ways.json: 1 entry from [12] runs?; /);
    const same = await run(compared('base.json'), '--results', 'base');
    expect([same.code, same.summary.outcome]).toEqual([0, 'pass']);
    const limits = Object.fromEntries((same.summary.gate ?? []).map(({ limit, state }) => [limit, state]));
    expect(limits).toMatchObject({ 'baseline-latency': 'met', 'baseline-recovery': 'met', 'baseline-ok': 'met' });
  });

  it('fails the gate if it is better than the new runs, and its value is shown', async () => {
    const stored = JSON.parse(readFileSync(join(folder.path, 'base.json'), 'utf8')) as { entries: Record<string, object> };
    const entries = { 'base-kv': { ...stored.entries['base-kv'], okCount: [9000, 9100] } };
    writeFileSync(join(folder.path, 'better.json'), JSON.stringify({ ...stored, entries }));
    const { code, summary, stderr } = await run(compared('{ file: better.json, ok: 0.5 }'), '--results', 'base');
    expect([code, summary.outcome, summary.violated]).toEqual([1, 'violation', 'limit']);
    expect(stderr).toMatch(
      /✗ operations ok against the baseline of base-kv +\d+ operations, at least 2,275 operations allowed by better\.json {2}baseline: 9,100 operations/,
    );
  });

  it('is measured by the first run if its file is missing, but in CI only with --update-baseline', async () => {
    const first = (env: Readonly<Record<string, string>>, ...args: string[]) =>
      runCliWith(env, folder.path, 'run', compared('first.json'), '--world', 'simulated', '--results', 'first', ...args);
    const refused = await first({ CI: 'true' });
    expect([refused.code, refused.stderr]).toEqual([
      254,
      expect.stringContaining(
        'first.json: the baseline of the suite does not exist yet. To measure it: npx faultline run base.yaml --world simulated --repeat 5 --update-baseline',
      ),
    ]);
    expect(await first({ CI: '' })).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('Wrote the baseline first.json: base-kv from 2 runs'),
    });
    const before = readFileSync(join(folder.path, 'first.json'), 'utf8');
    expect((await first({ CI: 'true' })).stdout).toContain('is expected (base-control); the other limits hold');
    expect(await first({ CI: 'true' }, '--update-baseline')).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('Wrote the baseline'),
    });
    expect(readFileSync(join(folder.path, 'first.json'), 'utf8')).toBe(before);
  });

  it('makes slower runs inconclusive if other programs used the CPU', async () => {
    const merged = join(folder.path, 'busy');
    for (const shard of ['1', '2']) {
      const results = join(merged, shard);
      expect((await run(compared('base.json'), '--shard', `${shard}/2`, '--results', results)).code).toBe(0);
      // Change the measurements to those of a busy machine. The folders of the runs are deleted, because `merge` compares them with the
      // file.
      for (const entry of ['base-kv', 'base-control']) rmSync(join(results, entry), { recursive: true, force: true });
      for (const name of readdirSync(join(results, 'base')).filter((each) => each.endsWith('.campaign.json'))) {
        const file = join(results, 'base', name);
        writeFileSync(
          file,
          readFileSync(file, 'utf8').replaceAll(/"latencyMs": ?[\d.]+,/g, '"latencyMs":9999,"cpu":{"others":0.8,"waiting":0.9},'),
        );
      }
    }
    const starved = await runCli(folder.path, 'merge', 'busy', '--reporter', 'text');
    expect([starved.code, starved.stdout]).toEqual([2, expect.stringMatching(/\? latency against the baseline of base-kv +9,999 ms/)]);
    expect(starved.stdout).toMatch(/the machine was busy: other programs used 80 % of the CPU \(pressure 90 %\)/);
    for (const shard of ['1', '2']) {
      const file = join(merged, shard, 'base', readdirSync(join(merged, shard, 'base')).find((each) => each.endsWith('.json')) ?? '');
      writeFileSync(file, readFileSync(file, 'utf8').replaceAll('"others":0.8,"waiting":0.9', '"others":0.1,"waiting":0.05'));
    }
    // If the machine was not busy, the limit does not hold.
    expect(await runCli(folder.path, 'merge', 'busy')).toMatchObject({
      code: 1,
      stdout: expect.stringContaining('other programs used 10 %'),
    });
  });

  it('is refused before the first run if it is invalid or does not fit the suite', async () => {
    const refused = async (text: string) => {
      writeFileSync(join(folder.path, 'odd.json'), text);
      return (await run(compared('odd.json'), '--results', 'odd')).summary.error?.code;
    };
    const stored = readFileSync(join(folder.path, 'base.json'), 'utf8');
    expect(await refused('{}')).toBe('bad-baseline');
    expect(await refused('nonsense')).toBe('bad-baseline');
    expect(await refused(stored.replace('"base-kv"', '"other"'))).toBe('baseline-incomplete');
    expect(await refused(stored.replace('simulated', 'local'))).toBe('baseline-world');
    expect(readdirSync(folder.path)).not.toContain('odd');
    expect((await runCli(folder.path, 'baseline', 'none.json', 'nowhere')).code).toBe(254);
  });
});
