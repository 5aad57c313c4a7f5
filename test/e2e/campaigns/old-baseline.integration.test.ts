/** A missed limit of a baseline fails the gate only if the baseline has measured the same scenarios, faults and load. */
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeEach, describe, expect, it } from 'vitest';
import type { CampaignSummary } from '../../../src/core/index.ts';
import { makeFolder, runCli } from '../support/cli.ts';

const folder = makeFolder();
afterAll(() => folder.remove());
beforeEach(() => rmSync(join(folder.path, 'results'), { recursive: true, force: true }));

const cli = (...args: string[]) => runCli(folder.path, ...args);
const read = (name: string): string => readFileSync(join(folder.path, name), 'utf8');
const write = (name: string, text: string): void => writeFileSync(join(folder.path, name), text);

const run = ['run', 's.yaml', '--world', 'simulated'];
const renew = 'npx faultline run s.yaml --world simulated --repeat 5 --update-baseline';

function writeSuite(more: object = {}): void {
  const nemesis = { schedule: [{ kind: 'kill', target: 'n3', at: '1s', for: '1s' }] };
  const load = { workload: 'register', concurrency: 4, rate: 100, timeLimit: '3s', core: 0, limits: { minOkDuringFaults: 0 } };
  const suite = { name: 's', system: 'raft', nodes: 3, seeds: '1..2', ...load, nemesis, gate: { baseline: 'b.json' } };
  write('s.yaml', JSON.stringify({ ...suite, ...more }));
}

async function measure(more: object = {}): Promise<void> {
  writeSuite(more);
  expect(await cli(...run, '--update-baseline')).toMatchObject({ code: 0 });
}

/** Makes the stored throughput one that no run reaches, as if the system had become slower. */
function raiseBaseline(more: object = {}): void {
  changeBaseline({ okCount: [90_000, 90_000], ...more });
}

function changeBaseline(figures: object): void {
  const stored = JSON.parse(read('b.json'));
  write('b.json', JSON.stringify({ ...stored, entries: { s: { ...stored.entries.s, ...figures } } }));
}

async function summaryOf(...args: string[]): Promise<CampaignSummary> {
  return JSON.parse((await cli(...args, '--reporter', 'json')).stdout);
}

const throughputOf = ({ gate }: CampaignSummary) => gate?.find(({ limit }) => limit === 'baseline-ok');

describe('a baseline with a hash', () => {
  it('fails an unchanged entry that has become slower, in `run` and `sim`', async () => {
    await measure();
    const passed = await cli(...run);
    expect(passed).toMatchObject({ code: 0, stdout: expect.not.stringContaining('--update-baseline') });
    raiseBaseline();
    writeSuite({ description: 'Another text', seeds: '3..4', config: { heartbeatMs: 60 } });
    for (const command of [run, ['sim', 's.yaml']]) {
      const summary = await summaryOf(...command);
      expect(summary).toMatchObject({ exitCode: 1, violated: 'limit' });
      expect(throughputOf(summary)).not.toHaveProperty('renew');
    }
  });

  it('is undecided after a change of the load, until the command of each reporter has renewed it', async () => {
    await measure();
    writeSuite({ rate: 10 });
    const files = ['junit=junit.xml', 'markdown=summary.md', 'json=summary.json'].flatMap((each) => ['--reporter', each]);
    const { code, stdout } = await cli(...run, '--reporter', 'text', ...files);
    expect(code).toBe(2);
    for (const output of [stdout, read('junit.xml'), read('summary.md')]) {
      expect(output).toContain(renew);
      expect(output).toContain('that you trust');
    }
    expect(read('junit.xml')).not.toContain('<failure');
    expect(throughputOf(JSON.parse(read('summary.json')))).toMatchObject({ state: 'unmeasured', renew });
    expect(await cli(...run, '--reporter', 'github')).toMatchObject({ code: 2, stdout: expect.stringContaining(renew) });
    expect(await cli('sim', 's.yaml')).toMatchObject({ code: 2, stdout: expect.stringContaining(renew) });

    expect(await cli(...renew.split(' ').slice(2))).toMatchObject({ code: 0 });
    expect(await cli(...run)).toMatchObject({ code: 0 });
    // Twice the latency is within the ratio of 1.5 only if that is applied twice.
    const { entries } = JSON.parse(read('b.json'));
    changeBaseline({ latencyMs: entries.s.latencyMs.map((ms: number) => ms / 2) });
    expect(await cli(...run)).toMatchObject({ code: 1 });
  });

  it('passes a changed entry that meets its limits, and names the command', async () => {
    await measure();
    writeSuite({ rate: 101 });
    expect(await cli(...run)).toMatchObject({ code: 0, stdout: expect.stringContaining(renew) });
  });

  it('excuses neither an absolute limit nor a violation of a changed entry', async () => {
    await measure();
    raiseBaseline();
    writeSuite({ rate: 10, gate: { baseline: 'b.json', minOk: 5000 } });
    expect(await summaryOf(...run)).toMatchObject({ exitCode: 1, violated: 'limit' });
    writeSuite({ bug: 'stale-read', nemesis: { scenarios: true }, timeLimit: '28s' });
    expect(await summaryOf(...run)).toMatchObject({ exitCode: 1, violated: 'property' });
  });

  it.each([
    [100, 1, 'failed'],
    [10, 2, 'unmeasured'],
  ])('is judged by `merge` for shards with the rate %i', async (rate, exitCode, state) => {
    await measure();
    raiseBaseline();
    writeSuite({ rate });
    const results = `shards-${rate}`;
    for (const shard of ['1/2', '2/2']) expect(await cli(...run, '--shard', shard, '--results', results)).toMatchObject({ code: 0 });
    const merged = await summaryOf('merge', results);
    expect([merged.exitCode, throughputOf(merged)?.state]).toEqual([exitCode, state]);
    expect((await cli('merge', results)).stdout.includes(renew)).toBe(exitCode === 2);
  });

  it('gets the same hash from `faultline baseline`, even if the suite named no baseline', async () => {
    writeSuite({ gate: undefined });
    expect(await cli(...run)).toMatchObject({ code: 0 });
    expect(await cli('baseline', 'other.json')).toMatchObject({ code: 0 });
    await measure();
    const hashIn = (file: string): unknown => JSON.parse(read(file)).entries.s.planHash;
    expect(hashIn('other.json')).toMatch(/^[0-9a-f]{16}$/);
    expect(hashIn('other.json')).toBe(hashIn('b.json'));
  });
});

describe('a baseline without a hash', () => {
  it.each([
    ['a written schedule', 1, {}],
    ['named faults', 2, { nemesis: { faults: ['kill'], interval: '1s', duration: '300ms' } }],
    ['scenarios', 2, { nemesis: { scenarios: true } }],
    ['named faults and scenarios', 2, { nemesis: { faults: ['kill'], scenarios: true } }],
  ])('gives a missed limit of an entry with %s the exit code %i', async (_, code, more) => {
    await measure(more);
    raiseBaseline({ planHash: undefined, planVersion: 2 });
    const { code: actual, stdout } = await cli(...run);
    expect([actual, stdout.includes(renew)]).toEqual([code, code === 2]);
  });
});
