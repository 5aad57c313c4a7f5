/**
 * What each release stored, documented and exported works with this build. docs/contributing.md describes the fixtures. Every run here
 * is simulated with fixed seeds; real runs and long searches are in releases.real.full.test.ts.
 */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, existsSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { hasProgram } from '../../../nodes/test-support/programs.ts';
import { addSystemCommands } from '../../../src/cli/commands/system/command.ts';
import { knownNames } from '../../../src/cli/options/subject.ts';
import { createProgram } from '../../../src/cli/program.ts';
import type { FaultReport, GateResult, Goal } from '../../../src/core/index.ts';
import { serveResults } from '../../../src/serve/index.ts';
import { loadSuite, readAttachFile } from '../../../src/suite/index.ts';
import { runBuilt } from '../support/cli.ts';
import { repository } from '../support/own-project.ts';
import { type Surface, surfaceOf } from '../support/surface.ts';
import { at, built, cli, edit, fixtures, readJson, runOf, unpack, useProject, useRelease } from './support/releases.ts';

const releases = readdirSync(fixtures);
const simulated = ['--world', 'simulated', '--explore', 'random'];

const pageOf = (plan: string) => runOf(plan).replace('results', '/runs');
const filesOf = (release: string, folder: string) =>
  existsSync(join(fixtures, release, folder)) ? readdirSync(join(fixtures, release, folder)) : [];

/** The pages that `faultline serve` has at these paths. */
async function served(...paths: string[]): Promise<string[]> {
  const server = await serveResults({ root: at('results'), port: 0, watch: () => undefined, failed: console.error });
  const read = async (path: string) => {
    const response = await fetch(new URL(path, server.url));
    expect(response.status, path).toBe(200);
    return response.text();
  };
  try {
    await expect.poll(() => read('/')).not.toContain('Still reading');
    return await Promise.all(paths.map(read));
  } finally {
    await server.close();
  }
}

async function baselineStates(...args: string[]): Promise<Record<string, string>> {
  const { gate }: { gate: GateResult[] } = JSON.parse((await cli(...args, '--reporter', 'json')).stdout);
  return Object.fromEntries(gate.filter(({ limit }) => limit.startsWith('baseline-')).map(({ limit, state }) => [limit.slice(9), state]));
}

/** What the verdict of a run says about the faults that the run added for its goals. */
function addedFaultsOf(run: string): FaultReport[] {
  const added: string[] = readJson(join(run, 'plan.json')).aims.added;
  const faults: FaultReport[] = readJson(join(run, 'verdict.json')).faults;
  return faults.filter(({ id }) => added.includes(id));
}

const allMet = { p99: 'met', recovery: 'met', ok: 'met', availability: 'met' };

describe('the interfaces of all releases', () => {
  useProject();

  it('have no export, flag, name or suite key that is gone', async () => {
    const program = await createProgram((await createProgram([])).commands.map((command) => command.name()));
    await addSystemCommands(program, '');
    const now = surfaceOf(repository, program);
    const gone = releases.flatMap((release) => {
      const released: Surface = JSON.parse(readFileSync(join(fixtures, release, 'surface.json'), 'utf8'));
      return Object.entries(released).flatMap(([where, names]) =>
        names.filter((name) => !now[where]?.includes(name)).map((name) => `${release}: ${where} ${name}`),
      );
    });
    // The help does not list a deprecated value; a test below uses it.
    expect(gone.filter((name) => !name.endsWith('--explore guided'))).toEqual([]);
  });

  it('have types, typed code and modules that still compile', () => {
    for (const release of releases) unpack(release, at(release));
    symlinkSync(join(repository, 'checkers/porcupine-wasm'), at('node_modules/porcupine-wasm'));
    const compilerOptions = {
      module: 'nodenext',
      strict: true,
      noUncheckedIndexedAccess: true,
      noEmit: true,
      // The compiler must then be able to name the type of everything that a user exports, like the result of `defineSystem`.
      declaration: true,
      allowJs: true,
      types: ['node'],
      typeRoots: [join(repository, 'node_modules/@types')],
    };
    writeFileSync(at('tsconfig.json'), JSON.stringify({ compilerOptions, include: ['*/*.mts', '*/examples/**/system.mjs'] }));
    const { status, stdout } = spawnSync(join(repository, 'node_modules/.bin/tsc'), ['-p', at()], { encoding: 'utf8' });
    expect({ status, stdout }).toEqual({ status: 0, stdout: '' });
  });
});

describe.each(releases)('release %s', (release) => {
  useRelease(release);

  it.each([
    ['stored', 0],
    ['bug-stale-read-shrunk', 1],
  ])('stored the run %s, which keeps its verdict and can be reported, exported and run again', async (plan, code) => {
    const run = runOf(plan);
    expect(await cli('report', run)).toMatchObject({ code: 0 });
    for (const format of ['csv', 'jepsen-edn', 'shiviz', 'chrome-trace'])
      expect(await cli('report', run, '--export', format, '--output', '-')).toMatchObject({
        code: 0,
        stdout: expect.stringContaining('n1'),
      });
    expect(await cli('check', run)).toMatchObject({ code });
    expect(await cli('run', join(run, 'plan.json'))).toMatchObject({ code });
  });

  it.each(['stored', 'bug-stale-read-shrunk'])('stored the run %s, which replays with its outcome and a stable digest', async (plan) => {
    const run = runOf(plan);
    const first = await cli('replay', run);
    expect(first).toMatchObject({ code: 0, stdout: expect.stringMatching(/^(identical|same outcome)\n.*digest +[0-9a-f]{64}/s) });
    expect((await cli('replay', run)).stdout).toBe(first.stdout);
  });

  it('stored a violation that shrinks', async () => {
    const { code, stdout } = await cli('shrink', runOf('bug-stale-read-shrunk'));
    expect(code).toBe(0);
    expect(stdout).toMatch(/saw neither that write nor one that replaced it.*nothing else can be removed/s);
  });

  it('stored runs that are served', async () => {
    const pages = await served('/', pageOf('stored'));
    expect(pages[0]).toContain('bug-stale-read-shrunk');
    expect(pages[1]).toContain('stored, seed 1');
  });

  it('stored shards with a baseline, which can be merged and become a new baseline', async () => {
    expect(await baselineStates('merge', 'shard-1', 'shard-2')).toMatchObject(allMet);
    expect(await cli('baseline', 'baseline.json', 'shard-1', 'shard-2')).toMatchObject({ code: 0 });
    expect(await cli('run', 'stored.yaml', ...simulated)).toMatchObject({ code: 0 });
  });

  it('stored a baseline that passes the same load, and fails a lower throughput', async () => {
    const stored = readJson('baseline.json');
    expect(await cli('run', 'stored.yaml', ...simulated)).toMatchObject({ code: 0 });
    expect(readJson('baseline.json')).toEqual(stored);
    edit('baseline.json', /("okCount": \[?)[\d., ]*\d/, '$1900');
    expect(await baselineStates('run', 'stored.yaml', ...simulated)).toMatchObject({ ...allMet, ok: 'failed' });
    edit('baseline.json', /("okCount": \[?)900/, '$1"many"');
    expect(await cli('run', 'stored.yaml', ...simulated)).toMatchObject({
      code: 254,
      stderr: expect.stringContaining('entries.stored.okCount'),
    });
  });

  it.each(filesOf(release, 'data'))('stored a data folder of %s, whose values and sessions survive two boots', async (system) => {
    for (const expected of [2, 3]) {
      const args = [join(repository, 'dist/nodes', system, 'main.js'), '--id', 'n1', '--data', at('data', system)];
      const node = spawn(process.execPath, [...args, '--peer-port', '0', '--client-port', '0'], { stdio: ['ignore', 'pipe', 'inherit'] });
      const closed = once(node, 'close');
      try {
        const { clientPort } = JSON.parse(String((await Promise.race([once(node.stdout, 'data'), closed]))[0]));
        const ask = async (path: string, init?: RequestInit) =>
          (await (await fetch(`http://127.0.0.1:${clientPort}/kv/${path}`, init)).json()).value;
        await expect.poll(() => ask('x')).toBe(expected);
        // Each group of a sharded node elects its leader separately.
        for (const key of ['text', 'gone', 'json']) await expect.poll(() => ask(key)).toBeDefined();
        const headers = { 'faultline-session': 's', 'faultline-sequence': '1' };
        expect(await ask('text/append', { method: 'POST', body: '{"value":"once"}', headers })).toBe('once');
        expect([await ask('text'), await ask('gone'), await ask('json')]).toEqual(['once', null, { a: [-1.5, null, 'ü'] }]);
        expect(await ask('x', { method: 'PUT', body: '{"value":3}' })).toBe(3);
      } finally {
        node.kill('SIGKILL');
        await closed;
      }
    }
  });

  it.each(filesOf(release, 'suites'))('documented the suite %s', (file) => {
    expect(loadSuite(at('suites', file), knownNames()).entries).not.toEqual([]);
  });
});

describe('the deprecated spellings of 69bd3a9', () => {
  useRelease('69bd3a9');

  it('--explore guided runs swarm', async () => {
    const run = (strategy: string) => cli('run', '--world', 'simulated', '--seed', '1', '--time-limit', '2s', '--explore', strategy);
    expect((await run('guided')).stderr).toContain('--explore guided is deprecated; using swarm');
    const { digest } = readJson('results/latest/verdict.json');
    await run('swarm');
    expect(readJson('results/latest/verdict.json').digest).toBe(digest);
    expect(await run('guide')).toMatchObject({ code: 254, stderr: expect.stringContaining('random, swarm, pct') });
  });

  it('a gate limit without a unit is seconds', async () => {
    edit('stored.yaml', 'p99: 2s', 'p99: 2');
    expect(loadSuite(at('stored.yaml'), knownNames()).entries[0]?.gate).toMatchObject({ p99Ms: 2000 });
    expect(await cli('run', 'stored.yaml', ...simulated)).toMatchObject({
      code: 0,
      stderr: expect.stringMatching(/stored\.yaml:15:14: gate\.p99: .* read as 2s/),
    });
  });

  it('updating one entry of a baseline of format 1 keeps the others usable', async () => {
    cpSync(at('stored.yaml'), at('other.yaml'));
    edit('other.yaml', 'name: stored', 'name: other');
    expect(await cli('run', 'other.yaml', ...simulated, '--update-baseline')).toMatchObject({ code: 0 });
    expect(readJson('baseline.json')).toMatchObject({ format: 2, entries: { other: {}, stored: { okCount: [16] } } });
    expect(await baselineStates('run', 'stored.yaml', ...simulated)).toEqual(allMet);
  });
});

describe.each(['ce345fe', '093a4ed', '9c896c45'])("the transactions and Maelstrom's store of %s", (release) => {
  useRelease(release);

  it.each([
    ['results', 'transactions', cli],
    ['store', 'echo', built],
  ])('the run in %s/%s passes again, and can be reported and run', async (root, plan, runner) => {
    const run = runOf(plan, root);
    expect(await cli('check', run)).toMatchObject({ code: 0 });
    expect(await cli('report', run)).toMatchObject({ code: 0 });
    expect(await runner('run', join(run, 'plan.json'))).toMatchObject({ code: 0 });
  });
});

describe('what 093a4ed added', () => {
  useRelease('093a4ed');

  it.each([
    ['application', 'each payment is stored once'],
    ['compose', 'each note is kept'],
  ])('the run of the %s keeps its verdict, and can be reported and served', async (plan, invariant) => {
    const run = runOf(plan);
    expect(await cli('check', run)).toMatchObject({ code: 0, stdout: expect.stringContaining(`"${invariant}" holds`) });
    expect(await cli('report', run)).toMatchObject({ code: 0 });
    const [page] = await served(pageOf(plan), `${pageOf(plan)}/report`);
    expect(page).toContain('The invariants hold under 1 fault');
  });

  it('the documented application passes, and its bug is found', async () => {
    const run = () => built('run', '--system', './application/shop.yaml', '--world', 'simulated', '--seed', '1', '--time-limit', '6s');
    expect(await run()).toMatchObject({ code: 0 });
    edit('application/shop.yaml', "DEDUPLICATE: 'yes'", "DEDUPLICATE: 'no'");
    expect(await run()).toMatchObject({ code: 1, stdout: expect.stringContaining('each payment is stored once') });
  });

  it.each(['booking', 'patroni'])('the documented system %s.yaml is accepted', async (name) => {
    expect(await cli('list', name, '--system', `./application/${name}.yaml`)).toMatchObject({ code: 0, stderr: '' });
  });
});

describe.each(['093a4ed', '9c896c45'])('what crash stored in %s', (release) => {
  useRelease(release);

  it('the search of crash points can be reported, merged and served', async () => {
    const [campaign = ''] = readdirSync(at('results/crash')).filter((name) => name.endsWith('.campaign.json'));
    expect(await cli('report', join('results/crash', campaign))).toMatchObject({ code: 0 });
    cpSync(at('results/crash'), at('search/crash'), { recursive: true });
    expect(await cli('merge', 'search')).toMatchObject({ code: 1, stdout: expect.stringContaining('Missing fsync') });
    const [page] = await served('/campaigns', `/campaigns/crash/${campaign.replace('.json', '.html')}`);
    expect(page).toMatch(/violation.*crash, 2026/s);
  });

  it.skipIf(!hasProgram('python3'))('the finding of crash fails again, and passes with another check', async () => {
    const finding = join(runOf('crash'), 'finding-1');
    expect(await built('crash', finding)).toMatchObject({ code: 1, stdout: expect.stringContaining('ValueError') });
    expect(await built('crash', finding, '--check', 'test -e {dir}/counter')).toMatchObject({ code: 0 });
  });
});

describe('what 9c896c45 added', () => {
  useRelease('9c896c45');

  describe.each(['application', 'cluster'])('the run of the %s with goals', (name) => {
    it('has added faults, which are the evidence of goals', () => {
      const run = runOf(name);
      const added = addedFaultsOf(run).map(({ id }) => id);
      const goals: Goal[] = readJson(join(run, 'verdict.json')).goals;
      const metByAdded = goals.filter(({ evidence = '' }) => evidence.split(/\W+/).some((word) => added.includes(word)));
      expect(metByAdded).not.toEqual([]);
    });

    it('keeps its verdict and its goals', async () => {
      const run = runOf(name);
      const { goals } = readJson(join(run, 'verdict.json'));
      const { code, stdout } = await cli('check', run, '--reporter', 'json');
      expect(code).toBe(0);
      expect(JSON.parse(stdout)).toMatchObject({ outcome: 'pass', runs: [{ goals }] });
    });

    it('can be reported and served', async () => {
      expect(await cli('report', runOf(name))).toMatchObject({ code: 0 });
      const [page] = await served(pageOf(name), `${pageOf(name)}/report`);
      expect(page).toContain(`${name}, seed 1`);
    });

    it('has a plan that runs again, and begins the added faults in the same order', async () => {
      const run = runOf(name);
      const stored = addedFaultsOf(run).map(({ id, kind, target }) => ({ id, kind, target }));
      expect(await built('run', join(run, 'plan.json'))).toMatchObject({ code: 0 });
      // A later build may have more goals, and add faults for them.
      expect(addedFaultsOf('results/latest').slice(0, stored.length)).toMatchObject(stored);
    });
  });

  it.each(['payments', 'pooled'])('the documented system %s.yaml is accepted', async (name) => {
    expect(await cli('list', name, '--system', `./application/${name}.yaml`)).toMatchObject({ code: 0, stderr: '' });
  });
});

describe('what c8378ab4 added', () => {
  useRelease('c8378ab4');

  it.each([
    ['failover', 1],
    ['real-failover', 0],
    ['calls', 1],
  ])('the run %s keeps its verdict, and can be reported and served', async (plan, code) => {
    expect(await cli('check', runOf(plan))).toMatchObject({ code });
    expect(await cli('report', runOf(plan))).toMatchObject({ code: 0 });
    const [page] = await served(pageOf(plan), `${pageOf(plan)}/report`);
    expect(page).toContain(`${plan}, seed 1`);
  });

  it('the plan of the failovers injects the stored faults again, and finds its bug', async () => {
    const faultsOf = (run: string) => addedFaultsOf(run).map(({ id, kind, target }) => ({ id, kind, target }));
    const run = runOf('failover');
    const stored = faultsOf(run);
    expect(stored).toHaveLength(11);
    expect(await cli('run', join(run, 'plan.json'))).toMatchObject({ code: 1 });
    expect(faultsOf('results/latest').slice(0, stored.length)).toEqual(stored);
  });

  it.each([
    ['failover', cli],
    ['failover-shrunk', cli],
    ['calls', built],
  ])('the run %s replays with its outcome', async (plan, runner) => {
    const { code, stdout } = await runner('replay', runOf(plan));
    expect([code, stdout]).toEqual([0, expect.stringMatching(/^(identical|same outcome)\n/)]);
  });

  it('a new report has the stories of calls.json', async () => {
    const page = async () => {
      await cli('report', runOf('calls'));
      return readFileSync(at(runOf('calls'), 'report.html'), 'utf8');
    };
    const withStories = await page();
    rmSync(at(runOf('calls'), 'calls.json'));
    expect(withStories.length).toBeGreaterThan((await page()).length);
  });

  it('the bundle keeps its verdict, and its steps reproduce the violation', async () => {
    const violation = { code: 1, stdout: expect.stringContaining('Duplicate write') };
    expect(await cli('check', 'bundle')).toMatchObject(violation);
    expect(await cli('report', 'bundle')).toMatchObject({ code: 0 });
    for (const file of ['application/api.mjs', 'application/ledger.mjs']) cpSync(at(file), at('bundle', file));
    expect(await runBuilt(at('bundle'), 'run', 'plan.json')).toMatchObject(violation);
  });
});

describe('what ccb0873b added', () => {
  useRelease('ccb0873b');

  it.each([
    ['scenario-lagging-candidate', 1],
    ['scenario-lagging-candidate-shrunk', 1],
    ['members-member-returns', 0],
    ['bug-stale-read', 1],
    ['program-client', 0],
  ])('the run %s keeps its verdict, and can be reported and served', async (plan, code) => {
    expect(await cli('check', runOf(plan))).toMatchObject({ code });
    expect(await cli('report', runOf(plan))).toMatchObject({ code: 0 });
    const [page] = await served(pageOf(plan), `${pageOf(plan)}/report`);
    expect(page).toContain(`${plan}, seed 1`);
  });

  it.each(['scenario-lagging-candidate', 'scenario-lagging-candidate-shrunk', 'members-member-returns', 'bug-stale-read'])(
    'the run %s replays with its outcome',
    async (plan) => {
      const { code, stdout } = await cli('replay', runOf(plan));
      expect([code, stdout]).toEqual([0, expect.stringMatching(/^(identical|same outcome)\n/)]);
    },
  );

  it('the documented attach file is accepted', () => {
    expect(readAttachFile(at('staging.yaml'))).toMatchObject({ name: 'staging' });
  });
});

describe('a file of a newer format', () => {
  useRelease('dd35473');

  it('is named as such, and left as it is', async () => {
    const run = runOf('stored');
    const cases: [file: string, ...command: string[]][] = [
      ['baseline.json', 'run', 'stored.yaml', ...simulated],
      ['baseline.json', 'run', 'stored.yaml', ...simulated, '--update-baseline'],
      ['baseline.json', 'baseline', 'baseline.json'],
      ['bugs.json', 'bugs', 'run', '--baseline', 'bugs.json'],
      [join('shard-1/stored', ...readdirSync(at('shard-1/stored'))), 'merge', 'shard-1', 'shard-2'],
      [join(run, 'verdict.json'), 'report', run],
      [join(run, 'plan.json'), 'replay', run],
    ];
    for (const [file, ...command] of cases) {
      edit(file, /"format": ?\d+/, '"format":99');
      expect
        .soft(await cli(...command), command.join(' '))
        .toMatchObject({ code: 254, stderr: expect.stringMatching(/99.* a newer version of Faultline/) });
      expect(readJson(file).format).toBe(99);
    }
  });
});
