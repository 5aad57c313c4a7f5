/** How a simulated search spends its seeds. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { drawPlan, type Fixed } from '../../../src/campaign/index.ts';
import { cheapFirst } from '../../../src/campaign/sim/cheap-first.ts';
import { subjectWithoutPlans } from '../../../src/cli/options/subject.ts';
import { type CampaignSummary, sequenceOf, soleScenarioOf } from '../../../src/core/index.ts';
import { withScenarioSequence } from '../../../src/run/index.ts';
import { makeFolder } from '../../support/resources.ts';
import { runCli } from '../support/cli.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

async function summaryOf(...args: string[]): Promise<CampaignSummary> {
  return JSON.parse((await runCli(folder.path, ...args, '--reporter', 'json')).stdout);
}

async function drawerOf(flags: object, fixed: Fixed = {}) {
  const { entries, systems } = await subjectWithoutPlans(undefined, { bug: [], ...flags }, 'simulated');
  const [entry] = entries;
  if (entry === undefined) throw new Error('expected an entry');
  return (seed: number) => drawPlan(entry, seed, 'deep', fixed, systems);
}

it('gives successive seeds different scenarios, whatever bug is planted', async () => {
  const seeds = Array.from({ length: 20 }, (_, i) => 1000 + 2 * i);
  const [correct, buggy] = [await drawerOf({}), await drawerOf({ bug: ['stale-read'] })];
  const names = seeds.map((seed) => soleScenarioOf(correct(seed).plan)?.name);
  expect(new Set(names).size).toBe(seeds.length);
  expect(seeds.map((seed) => soleScenarioOf(buggy(seed).plan)?.name)).toEqual(names);
});

it('keeps the time limit and the rate that the user has given', async () => {
  const draw = await drawerOf({ timeLimit: '12s', rate: 150 }, { timeLimitMs: 12_000, ratePerSecond: 150 });
  expect(draw(2).plan).toMatchObject({ aims: { askedBy: 'search' }, phases: { safetyMs: 12_000 }, load: { ratePerSecond: 150 } });
});

it('draws no scenario that is known to be skipped', async () => {
  const draw = await drawerOf({ rate: 50 }, { ratePerSecond: 50 });
  const names = Array.from({ length: 110 }, (_, i) => soleScenarioOf(draw(2 * i).plan)?.name);
  expect(names).toContain('system-faults');
  expect(names).not.toContain('full-speed');
});

it('leaves only short runs of a built-in system to the main thread', async () => {
  const suitsMainThread = async (flags: object, fixed?: Fixed) => {
    const draw = await drawerOf(flags, fixed);
    return cheapFirst([1, 2], (seed) => [draw(seed)]).suitMainThread;
  };
  expect(await suitsMainThread({})).toBe(true);
  expect(await suitsMainThread({ timeLimit: '10m' }, { timeLimitMs: 600_000 })).toBe(false);
  expect(await suitsMainThread({ system: resolve('bench/late-bug.mjs') })).toBe(false);
});

it('lets shrink make an ordinary run of one scenario from such a seed', async () => {
  const { plan, system } = (await drawerOf({}))(2);
  expect(sequenceOf(plan)?.drawnFrom).toContain('fresh-commit');
  expect(withScenarioSequence(plan, [{ name: 'fresh-commit' }], system)?.aims).not.toHaveProperty('drawnFrom');
});

it('names the scenarios that no seed has triggered, and lists its seeds in order as ordinary runs', async () => {
  const { outcome, runs, goals = [] } = await summaryOf('sim', '--seeds', '1..4');
  expect([outcome, runs.map(({ seed }) => seed)]).toEqual(['pass', [1, 2, 3, 4]]);
  expect(runs.map(({ onlyScenario }) => onlyScenario)).toEqual([undefined, undefined, undefined, undefined]);
  const ofScenarios = goals.filter(({ test }) => test.startsWith('the scenario '));
  expect(ofScenarios.filter(({ evidence }) => evidence !== undefined).map(({ id }) => id)).toEqual([
    'fresh-commit/cluster',
    'lagging-candidate/cluster',
  ]);
  expect(ofScenarios.find(({ id }) => id === 'figure-eight/cluster')).toMatchObject({ lack: 'the seed has another scenario' });
});

it('tries cheap seeds before the whole run of a suite, and reports the same one with any number of jobs', async () => {
  writeFileSync(join(folder.path, 'suite.yaml'), 'name: own\nsystem: raft\nworkload: kv\nnemesis: { scenarios: true }\n');
  const search = (...more: string[]) => summaryOf('sim', 'suite.yaml', '--bug', 'stale-read', '--seeds', '1..20', ...more);
  const [{ runs }, withThree] = [await search(), await search('--jobs', '3')];
  expect(runs).toMatchObject([{ outcome: 'violation' }]);
  const [{ seed = 1, digest, dir = '', reproduce = '' } = {}] = runs;
  expect(seed).not.toBe(1);
  expect(withThree.runs).toMatchObject([{ seed, digest }]);
  expect(JSON.parse(readFileSync(resolve(folder.path, dir, 'verdict.json'), 'utf8'))).toMatchObject({ digest, reproduce });
  expect(existsSync(resolve(folder.path, dir, 'report.html'))).toBe(true);
  expect((await summaryOf(...reproduce.split(' ').slice(2))).runs).toMatchObject([{ digest }]);
});
