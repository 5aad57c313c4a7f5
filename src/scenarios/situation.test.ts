/** The scenarios whose evidence is in the links, epochs and answers to faults. `situations.full.test.ts` has those that a slow load starves. */
import { expect, it } from 'vitest';
import { describeUntested, type FaultStep, type FullScenario, openGoals } from '../core/index.ts';
import { ScriptedRun } from '../nemesis/test-support/scripted-run.ts';
import { registry } from './index.ts';

const leaders = ['n1', 'n2', 'n3', 'n1', 'n3', 'n2'];
const TERM_MS = 400;
const clients = { hasDeletes: false, repeatsCalls: false, count: () => 1000, withheldCount: () => 0 };

interface World {
  /** Whether faults of links and disks meet anything. */
  isBusy: boolean;
  /** False as for a service of an application. */
  hasClients?: boolean;
  /** Whether no write succeeds while syncs are slow. */
  isOverloaded?: boolean;
}

/** Every 400 ms, the next node enters a new epoch, and then leads and takes the writes. */
function play(name: string, { isBusy, hasClients = true, isOverloaded = false }: World) {
  const epoch = () => Math.floor(run.nowMs / TERM_MS);
  // The others follow the leader a moment later.
  const epochOf = (node: string) => (node === leader() ? epoch() : Math.floor((run.nowMs - 20) / TERM_MS));
  const leader = () => leaders[epoch() % leaders.length] ?? '';
  const acknowledgedAtMs = new Map([['n1', 0]]);
  acknowledgedAtMs.get = (node) => (node === leader() ? run.nowMs : undefined);
  const writes = new Map([['put', new Map([['n1', Number.POSITIVE_INFINITY]])]]);
  const allWrites = writes.values.bind(writes);
  writes.values = () => (isOverloaded && run.steps.at(-1)?.kind === 'slow-disk' ? new Map().values() : allWrites());
  // Only the first compaction is answered.
  const react = ({ kind }: FaultStep) => {
    const isUnanswered = String(kind) === 'vacuum' && run.steps.filter((step) => step.kind === kind).length > 1;
    return { effect: { affected: isBusy ? 5 : 0 }, ...(isUnanswered && { state: 'merged' as const }) };
  };
  const run: ScriptedRun = new ScriptedRun({
    faults: ['partition-isolate', 'kill', 'pause', 'power-cut'],
    system: { durable: true, faults: { vacuum: { description: 'x', purpose: 'compaction', begin: { method: 'POST', path: '/vacuum' } } } },
    aims: {
      groups: ['failover'],
      only: { name, isRequired: false },
      scenarioFaults: ['delay', 'hold', 'kill-all', 'power-cut-all', 'slow-disk', 'vacuum'],
    },
    activity: { acknowledgedAtMs, writes },
    view: { leaders: () => [leader()], epochOf, ...(hasClients && { clients }) },
    react,
  });
  const { scenario } = registry.find((each) => each.scenario.name === name) ?? expect.fail(name);
  run.playFirst(scenario as FullScenario<never>);
  const { results, goals } = run.verdict();
  const result = results.find((each) => each.scenario === name);
  return { result, goals: goals.filter(({ id }) => id?.startsWith(name)), durationMs: run.nowMs };
}

it.each([
  ['split-vote', 'fewer than two followers asked for votes'],
  ['late-votes', 'no answer to n2 was held'],
  ['voter-restarts', 'no message of n2 was held'],
  ['unsynced-leader', 'no sync of n1 was delayed'],
  ['unsynced-ack', 'no sync was delayed'],
  ['late-append', 'no hold met the connection that carries the writes to n2, n3'],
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

it('ends the slow syncs of unsynced-ack soon if they overload the system, and names its situation', () => {
  const { result, durationMs } = play('unsynced-ack', { isBusy: true, isOverloaded: true });
  expect(result).toMatchObject({ state: 'tested', situation: { isSeen: false, lack: 'no write was acknowledged while syncs were slow' } });
  expect(durationMs).toBeLessThan(15_000);
  expect(play('unsynced-ack', { isBusy: true }).result).toMatchObject({ situation: { isSeen: true } });
  expect(play('unsynced-ack', { isBusy: true, isOverloaded: true, hasClients: false }).result?.state).toBe('not-triggered');
});

it('names the situation of candidate-restarts if no candidate is ever ahead of the others', () => {
  const { result, goals } = play('candidate-restarts', { isBusy: true });
  expect(result).toMatchObject({ state: 'tested', situation: { isSeen: false, lack: expect.stringContaining('had reached the epoch') } });
  expect(openGoals(goals)).toEqual([]);
});

it('names the situation of interrupted-compaction if the task never succeeds again', () => {
  const { result, goals } = play('interrupted-compaction', { isBusy: true });
  expect(result).toMatchObject({ state: 'tested', situation: { isSeen: false, lack: 'the vacuum after the crashes did not succeed' } });
  expect(openGoals(goals)).toEqual([]);
});

it('looks for no situation without clients to watch', () => {
  const { result, goals } = play('split-vote', { isBusy: false, hasClients: false });
  expect(result).toMatchObject({ state: 'tested' });
  expect(result).not.toHaveProperty('situation');
  expect(describeUntested(goals)).toBeUndefined();
});

it('has a situation for each scenario of clusters and databases that has no goal of its own', () => {
  const ofClusters = registry.filter(({ group, scenario }) => ['failover', 'database'].includes(group) && scenario.goal === undefined);
  expect(ofClusters.filter(({ scenario }) => scenario.situation === undefined).map(({ scenario }) => scenario.name)).toEqual([]);
});
