/** The scenarios whose evidence is in the links, epochs and answers to faults. `situations.full.test.ts` has those that a slow load starves. */
import { expect, it } from 'vitest';
import { describeUntested, type FaultStep, type FullScenario, openGoals } from '../core/index.ts';
import { ScriptedRun } from '../nemesis/test-scripted-run.ts';
import { registry } from './index.ts';

const leaders = ['n1', 'n2', 'n3', 'n1', 'n3', 'n2'];
const TERM_MS = 400;
const clients = { hasDeletes: false, repeatsCalls: false, count: () => 1000, withheldCount: () => 0 };

interface World {
  /** Whether faults of links and disks meet anything. */
  isBusy: boolean;
  edition?: 1 | 2;
}

/** Every 400 ms, the next node enters a new epoch, and then leads and takes the writes. */
function play(name: string, { isBusy, edition = 2 }: World) {
  const epoch = () => Math.floor(run.nowMs / TERM_MS);
  const leader = () => leaders[epoch() % leaders.length] ?? '';
  const acknowledgedAtMs = new Map([['n1', 0]]);
  acknowledgedAtMs.get = (node) => (node === leader() ? run.nowMs : undefined);
  const writes = new Map([['put', new Map([['n1', Number.POSITIVE_INFINITY]])]]);
  const react = (_: FaultStep) => ({ effect: { affected: isBusy ? 5 : 0 } });
  const run: ScriptedRun = new ScriptedRun({
    faults: ['partition-isolate', 'kill', 'pause'],
    aims: { hasFailovers: true, isChecked: true, scenarioFaults: ['delay', 'hold', 'kill-all', 'power-cut-all', 'slow-disk'] },
    activity: { acknowledgedAtMs, writes },
    view: { leaders: () => [leader()], epochOf: (node) => (node === leader() ? epoch() : 0), ...(edition === 2 && { clients }) },
    react,
  });
  const { scenario } = registry.find((each) => each.scenario.name === name) ?? expect.fail(name);
  run.playFirst(scenario as FullScenario<never>);
  const { results, goals } = run.verdict();
  return { result: results.find((each) => each.scenario === name), goals: goals.filter(({ id }) => id?.startsWith(`${name}/`)) };
}

it.each([
  ['split-vote', 'fewer than two followers asked for votes'],
  ['late-votes', 'no answer to n3 was held'],
  ['voter-restarts', 'no message of n3 was held'],
  ['late-append', 'no message was held'],
])('names the situation of %s if its faults meet nothing, and still counts the scenario', (name, lack) => {
  const { result, goals } = play(name, { isBusy: false });
  expect(result).toMatchObject({ state: 'tested', situation: { isSeen: false, lack } });
  expect(describeUntested(goals)).toBe(`the situation of ${name}`);
  expect(openGoals(goals)).toEqual([]);
});

it.each(['split-vote', 'late-votes', 'voter-restarts'])('sees the situation of %s if its faults meet messages', (name) => {
  const { result, goals } = play(name, { isBusy: true });
  expect(result).toMatchObject({ state: 'tested', situation: { isSeen: true } });
  expect(describeUntested(goals)).toBeUndefined();
});

it('looks for no situation in edition 1', () => {
  const { result, goals } = play('split-vote', { isBusy: false, edition: 1 });
  expect(result).toMatchObject({ state: 'tested' });
  expect(result).not.toHaveProperty('situation');
  expect(describeUntested(goals)).toBeUndefined();
});

it('has a situation for each scenario of clusters and databases that has no goal of its own', () => {
  const ofClusters = registry.filter(({ group, scenario }) => ['failover', 'database'].includes(group) && scenario.goal === undefined);
  expect(ofClusters.filter(({ scenario }) => scenario.situation === undefined).map(({ scenario }) => scenario.name)).toEqual([]);
});
