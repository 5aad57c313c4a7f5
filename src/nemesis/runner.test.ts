import { expect, it } from 'vitest';
import type { FullScenario, FullScenarioContext, Scenario, ScenarioContext, ScenarioPlace } from '../core/index.ts';
import { chooseFaults } from './profiles/index.ts';
import { ScriptedRun } from './test-support/scripted-run.ts';

const pause = { kind: 'pause', target: 'n2' } as const;

function play(fields: Partial<FullScenario<ScenarioPlace>>, setting: object = {}) {
  const definition = { name: 'mine', uses: ['pause'], run: (_: unknown, context: ScenarioContext) => context.inject(pause), ...fields };
  const usual = { faults: ['pause', 'kill'], plan: { world: 'simulated' as const }, aims: { overtimeMs: 0 }, timeLimitMs: 0 };
  const run = new ScriptedRun({ ...usual, system: { scenarios: [definition] }, ...setting });
  const faults = run.play(chooseFaults(run.runner, []));
  const { goals, results } = run.verdict();
  const isMine = ({ scenario }: { scenario?: string }) => scenario === 'mine';
  return { run, faults, goals: goals.filter(isMine), results: results.filter(isMine) };
}

it('runs at each place, heals what is left, and has a goal for each', () => {
  const { run, faults, goals } = play({
    places: () => ['n1', 'n3'],
    run: (node, context) => context.inject({ kind: 'pause', target: String(node) }),
  });
  expect(faults).toEqual(['pause n1 lasting', 'pause n3 lasting']);
  expect(run.commands.join(' ')).toBe('await-work inject heal await-work inject heal await-work');
  expect(goals).toMatchObject([
    { id: 'mine/n1', evidence: 'f1' },
    { id: 'mine/n3', evidence: 'f2' },
  ]);
});

it('sees only the writes that were sent after a time, at the wanted nodes', () => {
  const seen: boolean[] = [];
  const places: Scenario<string>['places'] = (view) => {
    seen.push(view.hasWrittenSince(400), view.hasWrittenSince(600), view.hasWrittenSince(400, ['n1']), view.hasWrittenSince(400, ['n2']));
    return [];
  };
  play({ places }, { activity: { loadFromMs: 1000, writes: new Map([['write', new Map([['n1', 1500]])]]) } });
  expect(seen).toEqual([true, false, true, false]);
});

it('ends at a wait that is in vain, and leaves its goal open', () => {
  const { faults, goals } = play({
    *run(_, context) {
      yield* context.inject(pause);
      yield* context.until(() => false);
      yield* context.inject(pause);
    },
  });
  expect(faults).toHaveLength(1);
  expect(goals[0]?.lack).toContain('after f1 did not come within 10 s (`convergence`)');
});

it('ends a scenario that would go on for ever', () => {
  const { goals } = play({
    *run(_, context) {
      for (;;) yield* context.sleep(1000);
    },
  });
  expect(goals[0]?.lack).toContain('did not end within 2 min');
});

it('is not tested if its fault is ruled out or has no effect', () => {
  expect(play({}, { faults: ['kill'] })).toMatchObject({ faults: [], goals: [{ lack: expect.stringContaining('uses pause') }] });
  expect(play({}, { react: () => ({ state: 'idle' }) }).goals[0]?.lack).toContain('had no effect');
});

it('ends where the scenario gives up, with its reason', () => {
  const { faults, results } = play({
    *run(_, context) {
      yield* context.giveUp('no lease was taken');
      yield* context.inject(pause);
    },
  });
  expect(faults).toEqual([]);
  expect(results).toMatchObject([{ state: 'not-triggered', detail: 'no lease was taken' }]);
});

it('leaves out a place that is unavailable, with the advice of the scenario', () => {
  const { results } = play({ places: () => ['n1', 'n3'], unavailable: (node) => (node === 'n1' ? 'Give it a lease' : undefined) });
  expect(results).toMatchObject([
    { place: 'n1', state: 'unavailable', advice: 'Give it a lease', spans: [] },
    { place: 'n3', state: 'tested', detail: 'f1' },
  ]);
});

it('says when a drawn schedule has reached its bound', () => {
  const faults = Array.from({ length: 1000 }, (_, i) => ({ ...pause, id: `s${i}`, when: { atMs: i * 1000 }, forMs: 1 }));
  const remarksWith = (count: number) => new ScriptedRun({ faults: ['pause'], plan: { faults: faults.slice(0, count) } }).verdict().remarks;
  expect(remarksWith(1000).join()).toContain('a drawn schedule has at most 1000');
  expect(remarksWith(999)).toEqual([]);
});

it.each<[string, (context: FullScenarioContext) => unknown, string]>([
  ['a call without yield*', (context) => [context.inject(pause), context.sleep(1)], '`yield*` before inject'],
  ['yield without the star', (context) => [context.sleep(1)].values(), '`yield*` before sleep'],
  ['a function that is no generator', () => undefined, 'expected a generator'],
  ['a kind that `uses` lacks', (context) => context.inject({ kind: 'kill', target: 'n1' }), '`uses` lists (pause)'],
  ['an unknown node', (context) => context.inject({ kind: 'pause', target: 'n9' }), 'got "n9"'],
  ['an undefined target', (context) => context.inject({ kind: 'pause', target: undefined as never }), 'undefined'],
  ['an unknown field', (context) => context.inject({ ...pause, for: '1s' } as never), '"for"'],
  ['a timed fault without a duration', (context) => context.start(pause, {}), 'milliseconds'],
  ['a cluster of no service', (context) => context.cluster('n1' as never), '`view.services`'],
  ['a heal of nothing', (context) => context.heal(undefined as never), 'a result of `yield* inject(...)`'],
  ['a duration as text', (context) => context.sleep('1s' as never), 'milliseconds'],
  ['an async condition', (context) => context.until(async () => false), 'a value at once'],
  ['a condition that throws', (context) => context.until(() => JSON.parse('{')), 'SyntaxError'],
])('names the module and the scenario for %s', (_, run, message) => {
  const attempt = () => play({ run: (_place, context) => run(context) as never });
  expect(attempt).toThrow('./system.mjs: `run` of the scenario mine');
  expect(attempt).toThrow(message);
});
