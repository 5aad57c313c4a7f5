import { expect, it } from 'vitest';
import { isMet } from '../../core/index.ts';
import { onlyWhile } from '../combinators.ts';
import { ScriptedRun } from '../test-support/scripted-run.ts';
import { failoverCases, failoverRounds } from './failovers.ts';

const all = ['delay', 'hold', 'kill-all', 'power-cut-all'];
const leaders = ['n1', 'n2', 'n3', 'n1', 'n3', 'n2'];

/** Every `termMs`, the next node enters a new epoch, and then leads and takes the writes. */
function play({
  scenarioFaults = all,
  termMs = 400,
  timeLimitMs = 120_000,
  servesFromMs = 0,
  servesUntilMs = Infinity,
  reportsRoles = true,
  system = {},
}) {
  const epoch = (): number => Math.floor(run.nowMs / termMs);
  const leader = () => leaders[epoch() % leaders.length] ?? '';
  const acknowledgedAtMs = new Map();
  acknowledgedAtMs.get = (node) => (node === leader() && run.nowMs >= servesFromMs ? Math.min(run.nowMs, servesUntilMs) : undefined);
  Object.defineProperty(acknowledgedAtMs, 'size', { get: () => (run.nowMs < servesFromMs ? 0 : 1) });
  const run: ScriptedRun = new ScriptedRun({
    faults: ['partition-isolate', 'kill', 'pause'],
    aims: { groups: ['failover'], checksRecovery: true, scenarioFaults },
    timeLimitMs,
    system,
    activity: { acknowledgedAtMs },
    view: reportsRoles ? { leaders: () => [leader()], epochOf: (node) => (node === leader() ? epoch() : 0) } : {},
  });
  const faults = run.play(onlyWhile(() => run.runner.hasRoom(), failoverRounds(run.runner, run.runner.view.services[0] ?? expect.fail())));
  const goals = run.verdict().goals.filter(({ what }) => what.endsWith('is triggered'));
  const open = Object.fromEntries(goals.filter((goal) => !isMet(goal)).map(({ id = '', advice }) => [id.split('/')[0], advice]));
  return { run, faults, goals, open, kinds: new Set(run.steps.map(({ kind }) => kind)) };
}

it('triggers each scenario, and fills the time limit', () => {
  const { run, goals, open, faults } = play({});
  expect(goals).toHaveLength(failoverCases(run.runner).length);
  expect(open).toEqual({});
  expect(faults).toContain('power-cut all 20');
  expect(run.nowMs).toBeGreaterThan(115_000);
  expect(play({}).faults).toEqual(faults);
});

it('injects only what the plan allows, and says what the other scenarios need', () => {
  const { kinds, open, faults } = play({ scenarioFaults: [] });
  expect([...kinds].sort()).toEqual(['kill', 'partition', 'pause']);
  expect(faults.filter((fault) => fault.startsWith('kill') && !fault.startsWith('kill one'))).toEqual([]);
  expect(open['split-vote']).toBe('Add hold to the faults');
  expect(open['restart-after-failovers']).toContain('durable: true');
  expect(open).not.toHaveProperty('stale-leader-returns');
});

it('does not advise more time for a scenario that the system does not tolerate', () => {
  const { open } = play({ system: { tolerates: (kind: string) => kind !== 'reorder' } });
  expect(open['late-append']).toContain('let `tolerates` allow `reorder`');
});

it('follows the writes if no node reports its role', () => {
  // A successor must still lead when it is partitioned.
  expect(Object.keys(play({ reportsRoles: false, termMs: 1400 }).open)).toEqual([
    'late-votes',
    'voter-restarts',
    'unsynced-leader',
    'figure-eight',
  ]);
});

it('waits for a failover that is much slower than the default timing', () => {
  expect(play({ termMs: 8000 }).open).not.toHaveProperty('deposed-leader');
});

it('claims no failover if the leader is never replaced', () => {
  const { goals } = play({ termMs: Infinity });
  const met = goals.filter(isMet).map(({ id }) => id);
  expect(met).toEqual(['restart-after-failovers/cluster', 'mixed-faults/cluster', 'slow-catch-up/cluster']);
});

it('restarts nothing once the cluster has stopped serving', () => {
  expect([...play({ servesUntilMs: 600 }).kinds]).toEqual(['partition']);
});

it('has a cluster judged that does not serve after a scenario, and reads back from one that does', () => {
  expect(play({ servesUntilMs: 600 }).run.commands.at(-1)).toBe('demand-service');
  const { run } = play({ timeLimitMs: 20_000 });
  expect(run.commands).not.toContain('demand-service');
  expect(run.commands.filter((type) => type === 'read-back')).toHaveLength(run.runner.cases.flatMap(({ attempts }) => attempts).length);
});

it('gives the scenarios their whole time after a slow start', () => {
  const { run, open } = play({ servesFromMs: 25_000, timeLimitMs: 20_000 });
  expect(run.startsMs[0]).toBeGreaterThan(25_000);
  expect(run.nowMs).toBeGreaterThan(40_000);
  expect(open).not.toHaveProperty('split-vote');
});

it('says so if the first write never succeeds', () => {
  const { run, faults, open } = play({ servesFromMs: Infinity, timeLimitMs: 20_000 });
  expect(faults).toEqual([]);
  expect(run.verdict().remarks.join()).toContain('in vain for a first write');
  expect(open['deposed-leader']).toContain('`readyTimeout`');
});

it('names `timing` if a new leader takes no writes within the time of a failover', () => {
  expect(play({ termMs: 2000, servesUntilMs: 1500 }).open['deposed-leader']).toMatch(/`timing` .* longer than \d/);
});

it('has faults in each minute of a long run', () => {
  const { run } = play({ timeLimitMs: 12 * 60_000 });
  expect(run.steps.length).toBeGreaterThan(1000);
  expect(new Set(run.startsMs.map((atMs) => Math.floor(atMs / 60_000))).size).toBeGreaterThanOrEqual(12);
});

it('lists the scenarios for which the time limit leaves no room', () => {
  expect(play({ timeLimitMs: 4000 }).open['late-append']).toBe('Raise the time limit');
});

/** Every node acknowledges writes, and none reports a role. Writes stall for 600 ms when a fault takes the leader away. */
function playWithForwarding(leader: string | undefined) {
  let stalledAtMs = -Infinity;
  const acknowledgedAtMs = new Map();
  acknowledgedAtMs.get = () => (run.nowMs < stalledAtMs + 600 ? stalledAtMs : run.nowMs);
  const run: ScriptedRun = new ScriptedRun({
    faults: ['partition-isolate'],
    aims: { groups: ['failover'], scenarioFaults: ['hold'] },
    timeLimitMs: 4000,
    activity: { acknowledgedAtMs },
    react(step, atMs) {
      if (String('from' in step ? step.from : step.target) === leader) stalledAtMs = atMs;
      return undefined;
    },
  });
  const partitions = run
    .play(failoverRounds(run.runner, run.runner.view.services[0] ?? expect.fail()))
    .filter((fault) => fault.startsWith('partition'));
  return {
    partitions,
    goal: run
      .verdict()
      .goals.filter(({ what }) => what.endsWith('is triggered'))
      .find(({ id }) => id === 'deposed-leader/cluster'),
  };
}

it.each(['n1', 'n2', 'n3'])('finds the leader %s behind followers that forward writes', (leader) => {
  const { partitions, goal } = playWithForwarding(leader);
  expect(partitions[0]).toBe(`partition ${leader} lasting`);
  expect(goal).toHaveProperty('evidence');
});

it('claims no failover if writes go on as before', () => {
  const { goal } = playWithForwarding(undefined);
  expect(goal).not.toHaveProperty('evidence');
  expect(goal).toMatchObject({ advice: expect.stringContaining('readStatus'), hasRemedy: true });
});
