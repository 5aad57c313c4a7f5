/** The key `world` of a suite. Plans for `namespaces` need the command to start again, so a test of whole commands has those. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { makeFolder } from '../../../test/support/resources.ts';
import { writeBaseline } from '../../campaign/index.ts';
import type { RunFlags } from './options.ts';
import { planCampaign } from './plan-runs.ts';
import { chooseCampaignWorld, subjectWithoutPlans } from './subject.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

function write(name: string, ...lines: string[]): string {
  const file = join(folder.path, name);
  writeFileSync(file, lines.join('\n'));
  return file;
}

const suite = (...lines: string[]) => write('s.yaml', 'name: s', ...lines);
const defaults = (more = '') => `defaults: { system: raft, workload: kv, nodes: 3, seeds: 1, nemesis: { faults: [kill] }, ${more} }`;
const mixed = (more = '') => suite(defaults(more), 'entries: [{ name: virtual, world: simulated }, { name: real }]');
const plan = (file: string, flags: Partial<RunFlags> = {}, environment = {}) =>
  planCampaign([file], { bug: [], env: [], reporter: [], results: folder.path, ...flags }, environment);
const worldsOf = async (file: string, flags: Partial<RunFlags> = {}) =>
  (await plan(file, flags)).runs.map(({ expansion }) => expansion.plan.world).join(' ');

describe('the world of an entry', () => {
  it.each([
    ['local local', [defaults(), 'entries: [{}, {}]']],
    ['simulated', [defaults(), 'world: simulated']],
    ['simulated local', ['world: simulated', defaults(), 'entries: [{}, { world: local }]']],
    ['simulated local', [defaults('world: simulated'), 'entries: [{}, { world: local }]']],
    ['local simulated', ['world: simulated', defaults('world: local'), 'entries: [{}, { world: simulated }]']],
  ])('is %s for %j', async (expected, lines) => {
    expect(await worldsOf(suite(...lines))).toBe(expected);
  });

  it('gives way to --world, and to `sim`', async () => {
    const file = suite(defaults(), 'entries: [{ world: simulated }, { world: namespaces }]');
    expect(await worldsOf(file, { world: 'local' })).toBe('local local');
    expect(await worldsOf(file, { world: 'simulated' })).toBe('simulated simulated');
    const { entries } = await subjectWithoutPlans(file, { bug: [] }, 'simulated');
    expect(entries.map(({ world }) => world)).toEqual([undefined, undefined]);
  });

  it('gives way to --attach', async () => {
    const attach = write('cluster.yaml', 'name: mine', 'identity: echo mine', "nodes: { n1: '127.0.0.1:2379' }");
    const file = suite('system: etcd', 'workload: register', 'nemesis: none', 'world: namespaces');
    expect(await worldsOf(file, { attach })).toBe('attached');
  });

  it('gives the plan that --world gives, also with the default faults', async () => {
    const lines = ['system: raft', 'workload: kv', 'seeds: 1', 'nemesis: { scenarios: true }'];
    const [byOption] = (await plan(suite(...lines), { world: 'simulated' })).runs;
    const [byKey] = (await plan(suite(...lines, 'world: simulated'))).runs;
    expect(byKey?.expansion.plan).toEqual(byOption?.expansion.plan);
  });

  it('is not entered for an entry that is not selected', async () => {
    expect(await worldsOf(suite(defaults(), 'entries: [{ world: namespaces }, { name: plain }]'), { grep: 'plain' })).toBe('local');
  });

  it('does not move the stored plans of the suite', async () => {
    const [stored] = (await plan(mixed(), { grep: 'real' })).runs;
    write('stored.json', JSON.stringify(stored?.expansion.plan));
    expect(await worldsOf(suite('world: simulated', 'plans: stored.json', defaults()), { jobs: 2 })).toBe('local simulated');
  });
});

describe('a suite with a simulated and a real entry', () => {
  it('repeats only the real one, and prints commands without --world', async () => {
    const { runs } = await plan(mixed('repeat: 2'));
    expect(runs.map((run) => run.reproduce('').replace(/.*s\.yaml'? /, ''))).toEqual([
      "--seed 1 --grep '^s-virtual seed 1$'",
      "--seed 1 --grep '^s-real seed 1$' --repeat 1",
      "--seed 1 --grep '^s-real seed 1$' --repeat 1",
    ]);
  });

  it('keeps the worlds with --scenario, --shard and --budget', async () => {
    const file = suite(defaults(), 'entries: [{ world: simulated, nemesis: { scenarios: true } }, { nemesis: { scenarios: true } }]');
    expect(await worldsOf(file, { scenario: 'deposed-leader' })).toBe('simulated local');
    expect(await worldsOf(file, { shard: { index: 1, count: 2 } })).toBe('simulated');
    const { more } = await plan(file, { budget: '1m' });
    expect([more?.next(), more?.next()].map((next) => next?.value?.expansion.plan.world)).toEqual(['simulated', 'local']);
  });

  it('gives --env to the real one', async () => {
    const { runs } = await plan(mixed(), { env: ['TOKEN'] }, { TOKEN: 'a long secret' });
    expect(runs.map(({ expansion }) => expansion.plan.system.env)).toEqual([undefined, ['TOKEN']]);
  });

  it('refuses the options that a selected entry cannot follow', async () => {
    const file = mixed();
    await expect(plan(file, { explore: 'pct' })).rejects.toMatchObject({ code: 'explore-local' });
    await expect(plan(file, { upgradeTo: process.execPath })).rejects.toMatchObject({ code: 'upgrade-simulated' });
    await expect(plan(file, { keepRunning: true, grep: 'virtual' })).rejects.toMatchObject({ code: 'nothing-to-keep' });
    expect(await worldsOf(file, { explore: 'pct', grep: 'virtual' })).toBe('simulated');
    expect(await worldsOf(file, { jobs: 2, keepRunning: true })).toBe('simulated local');
    await expect(plan(suite('world: simulated', defaults()), { jobs: 2 })).rejects.toMatchObject({ code: 'jobs-simulated' });
  });

  it('measures and compares each baseline in the world of its entry', async () => {
    const file = mixed('gate: { baseline: baseline.json }');
    const { newBaselines } = await plan(file, { updateBaseline: true });
    expect(newBaselines.map(({ world }) => world)).toEqual(['simulated', 'local']);

    const figures = {
      latencyMs: [],
      p99Ms: [],
      recoveryMs: [],
      okCount: [],
      availabilityDuringFaults: [],
      cpuOfOthers: [],
      cpuWaiting: [],
    };
    const stored = { 's-virtual': { world: 'simulated', ...figures }, 's-real': { world: 'local', ...figures } } as const;
    writeBaseline(join(folder.path, 'baseline.json'), stored, 'test');
    expect((await plan(file)).gated.map(({ baseline }) => baseline?.world)).toEqual(['simulated', 'local']);
    await expect(plan(file, { world: 'local' })).rejects.toThrow(
      /local world for "s-virtual".* --world local --repeat 5 --update-baseline/,
    );
    writeBaseline(join(folder.path, 'baseline.json'), { ...stored, 's-virtual': stored['s-real'] }, 'test');
    await expect(plan(file)).rejects.toThrow(/simulated world for "s-virtual".*s\.yaml'? --repeat 5 --update-baseline/);
  });
});

describe('a system whose nodes have the same ports', () => {
  write(
    'fixed.mjs',
    "export default { name: 'fixed', ports: { client: 8000, peer: 7000 }, launch: () => ({ file: 'true', args: [] }), status: '/', client: () => ({}) };",
  );
  const ofFixed = 'system: ./fixed.mjs, workload: register';

  it.each([
    [2, ['world: local', `entries: [{ ${ofFixed} }]`]],
    [3, ['world: namespaces', 'defaults: { world: local }', `entries: [{ ${ofFixed} }]`]],
    [5, [defaults(), 'entries:', '  - {}', `  - { ${ofFixed}, world: local }`]],
  ])('is refused in `local`, at line %i', async (line, lines) => {
    const file = suite(...lines);
    expect(readFileSync(file, 'utf8').split('\n')[line - 1]).toContain('world: local');
    await expect(subjectWithoutPlans(file, { bug: [] }, undefined)).rejects.toMatchObject({
      exitCode: 254,
      message: expect.stringContaining('world: expected the world "namespaces" for fixed, got "local"'),
      place: { file, line },
    });
    await expect(subjectWithoutPlans(file, { bug: [] }, 'namespaces')).resolves.toBeDefined();
  });

  it('takes the other entries to `namespaces` only if it names no world', async () => {
    const worldOfOthers = async (key: string) => {
      const file = suite(defaults(), `entries: [{}, { ${ofFixed}, ${key} }]`);
      return chooseCampaignWorld(await subjectWithoutPlans(file, { bug: [] }, undefined), undefined);
    };
    expect(await worldOfOthers('')).toBe('namespaces');
    expect(await worldOfOthers('world: namespaces')).toBe('local');
  });
});
