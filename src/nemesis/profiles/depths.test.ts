import { expect, it } from 'vitest';
import { isMet, outagesWithin } from '../../core/index.ts';
import { link, ScriptedRun, service } from '../test-support/scripted-run.ts';
import { independentGroups, longerOutageGoals } from './depths.ts';
import { serviceRounds } from './service-rounds.ts';

const db = service('db');
const api = service('api', 1, { needs: ['db'] });

function scripted(timeLimitMs: number, more: Partial<ConstructorParameters<typeof ScriptedRun>[0]> = {}) {
  return new ScriptedRun({
    faults: ['kill', 'pause', 'reset', 'partition-isolate'],
    services: [db, api],
    links: [link(api, db)],
    timeLimitMs,
    aims: {
      groups: ['application'],
      outagesMs: outagesWithin(timeLimitMs, false),
      scenarioFaults: ['hold', 'fragment', 'restart', 'pause-load'],
    },
    ...more,
  });
}

it.each([
  [20_000, 5500, /30 s.*--time-limit 2m/],
  [120_000, 30_900, /--time-limit 10m/],
  [600_000, 65_000, /--time-limit 30m/],
])('meets the goals of outages within a time limit of %i ms, and names the next depth', (untilMs, longestMs, advice) => {
  const run = scripted(untilMs);
  const goals = () => run.verdict().goals.filter(({ id = '' }) => /dependency|graceful/.test(id));
  expect(goals().filter(isMet)).toEqual([]);
  run.play(serviceRounds.run(run.runner));
  expect(goals().filter((goal) => !isMet(goal))).toEqual([]);
  expect(goals().some(({ id }) => id?.endsWith('/idle'))).toBe(untilMs > 20_000);
  expect(
    Math.max(...run.view.reports().map(({ kind, beganAtMs = 0, endedAtMs = 0 }) => (kind === 'kill' ? endedAtMs - beganAtMs : 0))),
  ).toBe(longestMs);
  expect(longerOutageGoals(run.runner)[0]?.advice).toMatch(advice);
});

it.each([
  ['never', Number.POSITIVE_INFINITY, 30_900],
  ['after 10 s', 10_000, 21_000],
  ['at once', 400, 15_750],
])('ends a stall by a caller that gives up %s', (_, afterMs, lengthMs) => {
  const run: ScriptedRun = scripted(120_000, {
    view: { links: () => [link(api, db, { gaveUpAtMs: run.nowMs - (run.startsMs[0] ?? 0) >= afterMs ? run.nowMs : 0 })] },
  });
  run.attempt('dependency-stall/db/30900');
  expect(run.nowMs - (run.startsMs[0] ?? 0)).toBe(lengthMs);
});

it('keeps to the kinds of fault that are allowed', () => {
  const run = scripted(20_000, { faults: ['partition-isolate'], aims: { groups: ['application'], outagesMs: [5500] } });
  run.play(serviceRounds.run(run.runner));
  expect(new Set(run.steps.map(({ kind }) => kind))).toEqual(new Set(['partition']));
});

it('silences each link only once, however long the run is', () => {
  const run = scripted(600_000, { faults: ['blackhole'], aims: {} });
  expect(run.play(serviceRounds.run(run.runner))).toEqual(['delay api>db lasting', 'blackhole db>api 5000']);
});

it('never takes a service away together with one that it calls', () => {
  const cache = service('cache');
  const { view } = scripted(20_000, { services: [db, cache, api] }).runner;
  expect(independentGroups(view.services, view)).toMatchObject([[db, cache], [api]]);
});

it('has one stall and one downtime in a default run of a chain, and leaves the goal of its middle open', () => {
  const web = service('web', 1, { needs: ['api'] });
  const run = scripted(20_000, { services: [db, api, web], links: [link(api, db), link(web, api)] });
  run.play(serviceRounds.run(run.runner));
  const long = run.view.reports().filter(({ kind, beganAtMs = 0, endedAtMs = 0 }) => kind !== 'delay' && endedAtMs - beganAtMs > 5000);
  expect(new Set(long.map(({ endedAtMs }) => endedAtMs)).size).toBe(2);
  const ids = ['stall/db', 'stall/api', 'down/db', 'down/api'];
  expect(ids.map((id) => run.goal(`dependency-${id}/5500`)?.evidence !== undefined)).toEqual([true, true, true, false]);
});
