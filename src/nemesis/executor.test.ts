import { expect, it } from 'vitest';
import { awaitEnd, fromCallback, heal, inject, type Script, sleep } from '../core/index.ts';
import { asScenario } from './combinators.ts';
import { DecisionLog } from './decision-log.ts';
import { Executor } from './executor.ts';
import { nodes, play } from './test-support/play.ts';
import { ScriptedRun, service } from './test-support/scripted-run.ts';

const pause = { kind: 'pause', target: ['n1'] } as const;
const kill = { kind: 'kill', target: ['n2'] } as const;

/** Runs a script on the test world's cluster for a minute. `hasRecovered` is the result of each check. */
function execute(script: (compute: (ms: number) => void) => Script, hasRecovered = true) {
  const { world, nemesis } = play([]);
  const virtual = world.cluster.clock;
  // As on real processes, the time goes on while the script computes.
  let computedMs = 0;
  const clock = { now: () => virtual.now() + computedMs, timer: virtual.timer.bind(virtual), cancel: virtual.cancel.bind(virtual) };
  const compute = (ms: number) => {
    computedMs += ms;
  };
  const scripted = new ScriptedRun({ faults: [], services: [service('app', 1, { nodes })], activity: { workedAtMs: () => clock.now() } })
    .view;
  const decisions = new DecisionLog(Object.freeze(scripted.plan));
  const events: string[] = [];
  const executor = new Executor({
    view: { ...scripted, elapsedMs: () => clock.now(), decided: () => decisions.toPlan() },
    clock,
    nemesis,
    decisions,
    readBack: { begin: () => void events.push('read back'), isDone: () => true },
    judgeRecovery: () =>
      fromCallback((done) => {
        events.push('check');
        done(hasRecovered);
      }),
    failed: ({ message }) => events.push(message),
  });
  const planOfChecker = decisions.planForCheckers();
  executor.run(script(compute), () => events.push('done'));
  world.runUntil(60_000);
  return { world, nemesis, executor, events, planOfChecker, given: scripted.plan, steps: decisions.toPlan().faults };
}

function* pauseThenKill(): Script {
  yield* awaitEnd(yield* inject(pause, { forMs: 100 }));
  yield* inject(kill, { forMs: 100 });
}

it('logs how long a healed fault has lasted, and leaves the plan unchanged', () => {
  const { world, steps, given, planOfChecker } = execute(function* () {
    yield* sleep(1000);
    const id = yield* inject(pause);
    yield* sleep(300);
    yield* heal(id);
  });
  // The test world takes 5 ms to pause a node.
  expect(steps).toEqual([{ ...pause, id: 'f1', when: { atMs: 1000 }, forMs: 306 }]);
  expect(world.cluster.state('n1')).toBe('up');
  expect(given.faults).toEqual([]);
  expect(planOfChecker.faults).toEqual(steps);
});

it('notes when a script was computing, but not when it was waiting', () => {
  const { executor } = execute(function* (compute) {
    yield* sleep(1000);
    compute(100);
    yield* sleep(500);
    compute(1);
    yield* sleep(500);
    compute(80);
  });
  expect(executor.busySpans).toEqual([
    { fromMs: 1000, toMs: 1100 },
    { fromMs: 2101, toMs: 2181 },
  ]);
});

it('checks the recovery before a restart', () => {
  expect(execute(pauseThenKill)).toMatchObject({ events: ['check', 'done'], steps: [pause, kill] });
});

it('ends the script instead of restarting a system that is stuck', () => {
  const { events, steps, executor } = execute(pauseThenKill, false);
  expect(events).toEqual(['check', 'done']);
  expect(steps).toMatchObject([pause]);
  expect(executor.stuckNodes).toBeDefined();
});

it('demands no recovery while a fault is active', () => {
  const { events, steps } = execute(function* () {
    yield* inject(pause);
    yield* inject(kill);
  }, false);
  expect(events).toEqual(['done']);
  expect(steps).toMatchObject([pause, kill]);
});

it('reports the error of a script, and heals its faults afterwards', () => {
  const { world, executor, events } = execute(function* () {
    yield* inject(kill);
    throw new Error('a mistake');
  });
  expect(world.cluster.state('n2')).toBe('down');
  executor.healAll(() => events.push('healed'));
  world.runUntil(70_000);
  expect(events).toEqual(['a mistake', 'healed']);
  expect(world.cluster.state('n2')).toBe('up');
});

it('reports each fault under the innermost scenario that injected it', () => {
  function* outer(): Script {
    yield* heal(yield* asScenario('inner', inject(pause)));
    yield* inject(kill, { isBackground: true });
  }
  const { nemesis } = execute(() => asScenario('outer', outer()));
  expect(nemesis.reports().map(({ scenario }) => scenario)).toEqual(['inner', 'outer']);
});

it('reports when each node of a rolling restart had its turn', () => {
  const { nemesis } = execute(function* () {
    yield* inject({ kind: 'restart', target: ['n1', 'n2'] }, { forMs: 30_000 });
  });
  const restarts = nemesis.reports()[0]?.restarts ?? [];
  expect(restarts.map(({ node }) => node).sort()).toEqual(['n1', 'n2']);
  expect(restarts[1]?.fromMs).toBe(restarts[0]?.toMs);
  for (const { fromMs, toMs } of restarts) expect(toMs).toBeGreaterThan(fromMs);
});
