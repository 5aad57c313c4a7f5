import { describe, expect, it } from 'vitest';
import type { Goal, RunSummary } from '../../core/index.ts';
import { writeGoals } from '../../run/goals/write-goals.ts';
import type { Probed } from '../../run/phases/recovery/write-probes.ts';
import { checkCampaign, Gate } from './gate.ts';
import { GoalTally } from './goal-tally.ts';

const kill = (place: string, evidence?: string): Goal => ({
  what: `${place} is killed under load`,
  test: 'kills',
  place,
  required: true,
  advice: 'Raise the rate',
  ...(evidence !== undefined && { evidence }),
});
const noLoad: Goal = { what: 'operations of the load succeed', test: 'load', required: true, advice: 'Try the client' };

function campaign(...runs: (readonly [plan: string, ...goals: Goal[]])[]) {
  const gate = new Gate([]);
  const outcomes = runs.map(([plan, ...goals], i) => {
    const isOpen = goals.some(({ evidence }) => evidence === undefined);
    const outcome = isOpen ? ({ outcome: 'inconclusive', vacuous: true } as const) : ({ outcome: 'pass' } as const);
    const run: RunSummary = {
      ...outcome,
      plan,
      seed: i + 1,
      goals,
      checkers: {},
      ops: { ok: 1, fail: 0, info: 0 },
      faults: [],
      reproduce: '',
    };
    return gate.add(run).outcome;
  });
  return { ...checkCampaign(gate, outcomes), reasons: gate.describeOpenGoals() };
}

describe('the goals of a campaign', () => {
  it('are met by any run of their entry', () => {
    const { outcome, goals } = campaign(['a', kill('api', 'f1'), kill('db')], ['a', kill('api'), kill('db', 'f2')]);
    expect(outcome).toBe('pass');
    expect(goals?.map(({ evidence }) => evidence)).toEqual(['seed 1: f1', 'seed 2: f2']);
  });

  it('are no reason for the outcome of an entry with a violation', () => {
    const tally = new GoalTally();
    const run = { seed: 1, goals: [kill('db')], checkers: {}, ops: { ok: 1, fail: 0, info: 0 }, faults: [], reproduce: '' };
    tally.add({ ...run, plan: 'a', outcome: 'violation' });
    tally.add({ ...run, plan: 'b', outcome: 'inconclusive', vacuous: true });
    expect(tally.describeOpen()).toEqual(['no run of b has shown that db is killed under load']);
    expect(tally.list()).toHaveLength(2);
  });

  it('stay open if no run meets them', () => {
    const result = campaign(['a', kill('api', 'f1'), kill('db')], ['a', kill('db')]);
    expect(result.outcome).toBe('inconclusive');
    expect(result.reasons).toEqual(['no run has shown that db is killed under load']);
    expect(campaign(['a', kill('db')]).outcome).toBe('inconclusive');
  });

  it('are not met by the runs of another entry', () => {
    expect(campaign(['a', kill('db')], ['b', kill('db', 'f1')])).toMatchObject({
      outcome: 'inconclusive',
      reasons: ['no run of a has shown that db is killed under load'],
    });
  });

  it('do not make up for a store that took no write after the faults of one run', () => {
    const plan = { system: { nodes: ['n1'] }, workload: {} } as never;
    const afterFaults = (state: Probed['state']) =>
      writeGoals([{ f: 'write', node: 'n1', mustStay: false, state, waitedMs: 0, errors: [] }], plan);
    expect(campaign(['a', ...afterFaults('acknowledged')], ['a', ...afterFaults('acknowledged')]).outcome).toBe('pass');
    expect(campaign(['a', ...afterFaults('acknowledged')], ['a', ...afterFaults('declined')]).outcome).toBe('inconclusive');
  });

  it('do not make up for a run that proves nothing', () => {
    expect(campaign(['a', kill('db'), noLoad], ['a', kill('db', 'f1'), { ...noLoad, evidence: '5' }]).outcome).toBe('inconclusive');
  });
});

it('lists a shared goal without a place until some run has met it', () => {
  const outage = { what: 'all nodes are killed', test: 'a kill of all nodes', required: false, advice: '', isShared: true };
  const placed = { what: 'db is killed', test: 'kills', place: 'db', required: true, advice: '', evidence: 'f1' };
  const tally = new GoalTally();
  const add = (seed: number, goals: object[]) => tally.add({ seed, goals } as never);
  add(1, [outage, placed]);
  expect(tally.list()).toContainEqual(outage);
  add(2, [{ ...outage, evidence: 'f2' }]);
  expect(tally.list()[0]?.evidence).toBe('seed 2: f2');
});

it('tells why a seed has missed a scenario, not that others left it to that seed', () => {
  const missed: Goal = { id: 'a/cluster', what: 'a is triggered', test: 'a', required: false, isShared: true, advice: 'Declare snapshots' };
  const leftToOthers: Goal = { ...missed, advice: 'Try more seeds', isForOtherSeeds: true };
  const tally = new GoalTally();
  for (const [seed, goal] of [leftToOthers, missed, leftToOthers].entries()) {
    tally.add({ seed, outcome: 'pass', goals: [goal], checkers: {}, ops: { ok: 1, fail: 0, info: 0 }, faults: [], reproduce: '' });
  }
  expect(tally.list()).toEqual([missed]);
});
