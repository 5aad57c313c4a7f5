/**
 * What each release stored works with this build. docs/contributing.md describes the fixtures. Every run here is simulated with fixed
 * seeds. Longer simulations are in releases.full.test.ts, and real runs in releases.real.full.test.ts.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, existsSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import { hasProgram } from '../../../nodes/test-support/programs.ts';
import type { FaultReport, GateResult, Goal, Outcome } from '../../../src/core/index.ts';
import { decodePayload } from '../../../src/report/html/payload.ts';
import type { ReportData } from '../../../src/report/index.ts';
import { serveResults } from '../../../src/serve/index.ts';
import { runBuilt } from '../support/cli.ts';
import { repository } from '../support/own-project.ts';
import {
  at,
  built,
  cli,
  edit,
  exitCodes,
  fixtures,
  pathsOf,
  readJson,
  releases,
  runOf,
  storedRunsOf,
  useRelease,
} from './support/releases.ts';

const simulated = ['--world', 'simulated', '--explore', 'random'];

const addressOf = (run: string) => run.replace('results', '/runs');
const pageOf = (plan: string) => addressOf(runOf(plan));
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

function reportOf(run: string): ReportData {
  const packed = /<template id="data">([^<]*)</.exec(readFileSync(at(run, 'report.html'), 'utf8'))?.[1] ?? '';
  return decodePayload(gunzipSync(Buffer.from(packed, 'base64')));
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

describe.each(releases)('release %s', (release) => {
  useRelease(release);

  const runs = storedRunsOf(release);
  const inResults = runs.filter(({ folder }) => folder.startsWith('results'));

  it('stored runs that keep their outcome when they are checked and reported', async () => {
    expect(runs.map(({ outcome }) => outcome)).toEqual(expect.arrayContaining(['pass', 'violation']));
    for (const { folder, outcome } of runs) {
      expect.soft(await cli('report', folder), folder).toMatchObject({ code: 0 });
      expect.soft(reportOf(folder).verdict.outcome, folder).toBe(outcome);
      expect.soft(await cli('check', folder), folder).toMatchObject({ code: exitCodes[outcome] });
    }
    // The server has the new reports too.
    await served(...inResults.map(({ folder }) => `${addressOf(folder)}/report`));
  });

  it('stored runs that are served with their outcome', async () => {
    const [list, ...pages] = await served('/', ...inResults.map(({ folder }) => addressOf(folder)));
    for (const [i, { name, folder, outcome }] of inResults.entries()) {
      expect.soft(list, folder).toContain(name);
      expect.soft(pages[i], folder).toContain(`${name}, seed `);
      expect.soft(pages[i], folder).toContain(`<section class="outcome ${outcome}"`);
    }
  });

  it('stored campaigns that keep their outcome when they are merged, and can be reported', async () => {
    const campaigns = pathsOf(release, /^(results|store)\/.*\.campaign\.json$/);
    expect(campaigns).not.toEqual([]);
    for (const [i, campaign] of campaigns.entries()) {
      const outcome: Outcome = readJson(campaign).summary.outcome;
      cpSync(at(dirname(campaign)), at(`only-${i}`, basename(dirname(campaign))), { recursive: true });
      expect.soft(await cli('report', campaign), campaign).toMatchObject({ code: 0 });
      expect.soft(await cli('merge', `only-${i}`), campaign).toMatchObject({ code: exitCodes[outcome] });
    }
  });

  it('stored a violation that can be exported, replayed and run again', async () => {
    const run = runOf('bug-stale-read-shrunk');
    for (const format of ['csv', 'jepsen-edn', 'shiviz', 'chrome-trace']) {
      const exported = await cli('report', run, '--export', format, '--output', '-');
      expect(exported).toMatchObject({ code: 0, stdout: expect.stringMatching(/n\d/) });
    }
    expect(await cli('replay', run)).toMatchObject({ code: 0, stdout: expect.stringMatching(/^(identical|same outcome)\n/) });
    expect(await cli('run', join(run, 'plan.json'))).toMatchObject({ code: 1 });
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
});

describe('the baseline of 69bd3a9', () => {
  useRelease('69bd3a9');

  it('updating one entry of a baseline of format 1 keeps the others usable', async () => {
    cpSync(at('stored.yaml'), at('other.yaml'));
    edit('other.yaml', 'name: stored', 'name: other');
    expect(await cli('run', 'other.yaml', ...simulated, '--update-baseline')).toMatchObject({ code: 0 });
    expect(readJson('baseline.json')).toMatchObject({ format: 2, entries: { other: {}, stored: { okCount: [16] } } });
    expect(await baselineStates('run', 'stored.yaml', ...simulated)).toEqual(allMet);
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
});

describe.each(['093a4ed', '9c896c45', 'c864e25e'])('what crash stored in %s', (release) => {
  useRelease(release);

  it('the search of crash points can be reported, merged and served', async () => {
    const [campaign = ''] = readdirSync(at('results/crash')).filter((name) => name.endsWith('.campaign.json'));
    expect(await cli('report', join('results/crash', campaign))).toMatchObject({ code: 0 });
    cpSync(at('results/crash'), at('search/crash'), { recursive: true });
    expect(await cli('merge', 'search')).toMatchObject({ code: 1, stdout: expect.stringContaining('Missing fsync') });
    const [page] = await served('/campaigns', `/campaigns/crash/${campaign.replace('.json', '.html')}`);
    expect(page).toMatch(/violation.*crash, 202[67]/s);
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

    it('has a plan that runs again, and begins the added faults in the same order', async () => {
      const run = runOf(name);
      const stored = addedFaultsOf(run).map(({ id, kind, target }) => ({ id, kind, target }));
      expect(await built('run', join(run, 'plan.json'))).toMatchObject({ code: 0 });
      // A later build may have more goals, and add faults for them.
      expect(addedFaultsOf('results/latest').slice(0, stored.length)).toMatchObject(stored);
    });
  });
});

describe('what c8378ab4 added', () => {
  useRelease('c8378ab4');

  it('the plan of the failovers injects the stored faults again, and finds its bug', async () => {
    const faultsOf = (run: string) => addedFaultsOf(run).map(({ id, kind, target }) => ({ id, kind, target }));
    const run = runOf('failover');
    const stored = faultsOf(run);
    expect(stored).toHaveLength(11);
    expect(await cli('run', join(run, 'plan.json'))).toMatchObject({ code: 1 });
    expect(faultsOf('results/latest').slice(0, stored.length)).toEqual(stored);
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

describe("a run with a module's fault whose name is now Faultline's", () => {
  useRelease('c864e25e');

  it('can be checked and reported', async () => {
    const run = runOf('stored');
    edit(join(run, 'plan.json'), '"kind": "kill"', '"kind": "blackhole"');
    expect(readJson(join(run, 'plan.json')).faults).toMatchObject([{ kind: 'blackhole', target: 'n3' }]);
    expect(await cli('check', run)).toMatchObject({ code: 0 });
    expect(await cli('report', run)).toMatchObject({ code: 0 });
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
