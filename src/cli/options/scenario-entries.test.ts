import { afterAll, describe, expect, it } from 'vitest';
import { makeFolder } from '../../../test/support/resources.ts';
import { planNameLengthMax, sequenceOf } from '../../core/index.ts';
import { planSimulated, plansOf, writeEntries } from '../test-support/planning.ts';
import type { RunFlags } from './options.ts';
import { planCampaign } from './plan-runs.ts';
import { subjectWithoutPlans } from './subject.ts';

const folder = makeFolder();
afterAll(() => folder.remove());
const suite = (...entries: string[]) => writeEntries(folder.path, ...entries);
const flagsOfRun = { bug: [], env: [], reporter: [], results: folder.path };
const two = 'deposed-leader,figure-eight';

async function entriesOf(flags: Partial<RunFlags>, file?: string) {
  return (await subjectWithoutPlans(file, { bug: [], ...flags }, 'local')).entries;
}

describe('--scenario', () => {
  it('plans one run for each name, with one seed and a command for that scenario alone', async () => {
    const { runs } = await planSimulated({ scenario: `${two},figure-eight`, jobs: 'auto' });
    const seed = runs[0]?.expansion.plan.seed;
    expect(runs.map(({ expansion }) => expansion.plan.name)).toEqual(two.split(','));
    expect(runs[1]?.reproduce('')).toBe(`npx faultline run --scenario figure-eight --world simulated --seed ${seed}`);
  });

  it.each([{ grep: 'figure' }, { shard: { index: 2, count: 2 } }])('is narrowed by %j', async (flags) => {
    expect(await plansOf({ scenario: two, seed: '1', ...flags })).toMatchObject([{ name: 'figure-eight' }]);
  });

  it('requires only the scenarios that are named', async () => {
    const entries = await entriesOf({ scenario: 'all,figure-eight' });
    const required = entries.filter(({ nemesis }) => nemesis.kind === 'random' && nemesis.only?.isRequired);
    expect(entries.length).toBeGreaterThan(5);
    expect(required).toMatchObject([
      { name: 'figure-eight', limits: { minOkDuringFaults: 0 }, open: expect.arrayContaining(['faults', 'timeLimit']) },
    ]);
  });

  it('takes --jobs for the simulated scenarios of a suite', async () => {
    const file = suite(`name: a, nodes: 3, seeds: 1, nemesis: { scenarios: [${two}] }`);
    const { runs } = await planCampaign([file], { ...flagsOfRun, world: 'simulated', jobs: 2 }, {});
    expect(runs).toHaveLength(2);
  });

  it.each<[Partial<RunFlags>, true | undefined]>([
    [{}, true],
    [{ scenario: 'all,deposed-leader' }, undefined],
    [{ grep: 'broken-link' }, undefined],
    [{ timeLimit: '8s' }, undefined],
    [{ world: 'simulated' }, undefined],
  ])('with %j, gives `endsAtEvidence` the value %s', async (flags, expected) => {
    const { runs } = await planCampaign([], { ...flagsOfRun, scenario: 'all', grep: 'deposed-leader', ...flags }, {});
    expect(runs.map(({ expansion }) => sequenceOf(expansion.plan)?.endsAtEvidence)).toEqual([expected]);
  });

  it('keeps to --nemesis and --time-limit', async () => {
    const [entry] = await entriesOf({ scenario: two, nemesis: 'partition', timeLimit: '5s' });
    expect(entry?.nemesis).toMatchObject({ randomFaults: ['partition'], only: { name: 'deposed-leader' } });
    expect(entry?.open).toEqual(['pace', 'concurrency', 'rate', 'interval']);
  });

  it('does not select the directed plan of a bug', async () => {
    const [entry] = await entriesOf({ scenario: 'figure-eight', bug: ['commit-previous-term'] });
    expect(entry?.nemesis).toMatchObject({ only: { name: 'figure-eight' } });
  });

  it.each<[Partial<RunFlags>, string]>([
    [{ scenario: 'figure-8' }, 'did you mean "figure-eight"?'],
    [{ scenario: ',' }, 'got none'],
    [{ scenario: two, nemesis: 'none' }, 'either --scenario or --nemesis none'],
    [{ scenario: two, plan: 'stale-read' }, 'either --scenario or --plan'],
    [{ scenario: two, explore: 'swarm' }, 'either --scenario or --explore swarm'],
    [{ nemesis: 'figure-eight' }, 'use --scenario figure-eight'],
  ])('refuses %j', async (flags, message) => {
    await expect(plansOf(flags)).rejects.toThrow(message);
  });

  it('is refused with nothing but controls', async () => {
    await expect(plansOf({ scenario: two }, suite('expect: violation'))).rejects.toThrow('an entry that should pass');
  });

  it('applies to the entries with drawn faults, without their gate', async () => {
    const faults = 'nemesis: { faults: [partition] }';
    const file = suite(
      'name: calm',
      `name: a, ${faults}, gate: { baseline: none.json }`,
      `${faults}, expect: violation`,
      `name: b, ${faults}`,
    );
    const { runs, gated, newBaselines } = await planSimulated({ scenario: 'deposed-leader', seed: '1' }, file);
    expect(gated.map(({ name, limits }) => ({ name, limits }))).toEqual([{ name: 's-a-deposed-leader' }, { name: 's-b-deposed-leader' }]);
    expect(newBaselines).toEqual([]);
    expect(runs[1]?.reproduce('')).toContain("--grep '^s-b-deposed-leader seed 1$'");
  });

  it('gives the default faults to a suite that draws none', async () => {
    const [entry] = await entriesOf({ scenario: two }, suite('name: calm'));
    const [builtIn] = await entriesOf({ scenario: two });
    expect(entry?.nemesis).toEqual(builtIn?.nemesis);
  });
});

describe('nemesis.scenarios', () => {
  it('gives each scenario a valid name of its own', async () => {
    const list = 'nemesis: { scenarios: [figure-eight] }';
    const file = suite(`name: a, ${list}`, 'name: a-figure-eight', `name: ${'x'.repeat(planNameLengthMax - 2)}, ${list}`);
    const names = (await entriesOf({}, file)).map(({ name }) => name);
    expect(names).toEqual(['s-a-figure-eight-2', 's-a-figure-eight', expect.stringMatching(/x-figure-eight$/)]);
    expect(names[2]).toHaveLength(planNameLengthMax);
  });

  it('takes a single name without brackets', async () => {
    const entries = await entriesOf({}, suite('name: a, nemesis: { scenarios: figure-eight }'));
    expect(entries).toMatchObject([{ nemesis: { only: { name: 'figure-eight', isRequired: true } } }]);
  });

  it.each([
    ['figure-8', 'did you mean "figure-eight"?'],
    ['[figure-8]', 'did you mean "figure-eight"?'],
    ['[]', 'a list with a length of at least 1'],
    ['all, schedule: []', 'no scenarios beside `schedule`'],
  ])('refuses %s at its line', async (value, message) => {
    await expect(entriesOf({}, suite(`nemesis: { scenarios: ${value} }`))).rejects.toMatchObject({
      message: expect.stringContaining(message),
      place: { line: 4 },
    });
  });

  it.each(['raft', 'two-phase-commit'])('alone gives the faults of a plain run of %s', async (system) => {
    const [plain] = await entriesOf({ system, nodes: 5 });
    const [entry] = await entriesOf({ system }, suite('nemesis: { scenarios: true }'));
    expect(entry).toMatchObject({ nemesis: plain?.nemesis, limits: plain?.limits, phases: plain?.phases });
    expect(entry?.open).toEqual(expect.arrayContaining(['faults', 'timeLimit']));
  });

  it('beside `faults` leaves the faults and the time limit alone', async () => {
    const [entry] = await entriesOf({}, suite('nemesis: { faults: [kill], scenarios: true }'));
    expect(entry).toMatchObject({ nemesis: { randomFaults: ['kill'] }, open: ['nodes', 'interval', 'duration'] });
  });
});
