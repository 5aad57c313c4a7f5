import { expect, it } from 'vitest';
import { defined } from '../../core/index.ts';
import { link, ScriptedRun, service } from '../test-support/scripted-run.ts';
import { serviceRounds } from './service-rounds.ts';

const db = service('db');
const api = service('api', 1, { needs: ['db'], takesClients: true });

/** A default run in which the API gives up once a partition, or a pause of the database, has lasted for its timeout. */
function playRounds(timeoutMs: number, stallsMs?: number) {
  const timedOut = new Set<string>();
  let gaveUpAtMs = 0;
  const links = () => {
    const last = run.view.reports().at(-1);
    const isStall = last?.kind === 'partition' || (last?.kind === 'pause' && last.target.includes('db-1'));
    const hasEnded = last?.endedAtMs !== last?.beganAtMs;
    if (isStall && !hasEnded && run.nowMs - (last.beganAtMs ?? 0) >= timeoutMs) {
      timedOut.add(last.id);
      gaveUpAtMs = run.nowMs;
    }
    return [link(api, db, { gaveUpAtMs, abandonedAtMs: gaveUpAtMs })];
  };
  const run: ScriptedRun = new ScriptedRun({
    faults: ['kill', 'pause', 'partition-isolate'],
    services: [db, api],
    aims: { groups: ['application'], outagesMs: [5500], ...defined({ stallsMs }) },
    view: { links },
  });
  const faults = run.play(serviceRounds.run(run.runner));
  const firstKill = run.steps.findIndex(({ kind }) => kind === 'kill');
  const beforeKills = run.steps.slice(0, firstKill);
  return {
    faults: faults.slice(0, firstKill),
    timeoutCount: beforeKills.filter(({ id }) => timedOut.has(id)).length,
    firstKillMs: run.startsMs[firstKill] ?? 0,
  };
}

it.each([
  [500, 4800, 7],
  [1000, 4800, 6],
  [2000, 4800, 4],
  [2000, 28_800, 14],
])('lets a timeout of %i ms expire before the first restart, in %i ms more, %i times', (timeoutMs, stallsMs, count) => {
  const { timeoutCount, firstKillMs } = playRounds(timeoutMs, stallsMs);
  expect(timeoutCount).toBe(count);
  expect(firstKillMs - playRounds(timeoutMs).firstKillMs).toBeLessThanOrEqual(stallsMs);
});

it('keeps to its time if the caller never gives up', () => {
  const never = Number.POSITIVE_INFINITY;
  expect(playRounds(never, 4800).firstKillMs - playRounds(never).firstKillMs).toBeLessThanOrEqual(4800);
});

it('gives a plan of an earlier release its usual faults', () => {
  expect(playRounds(2000).faults).toEqual(['partition api.one 1000', 'pause api.one 1000', 'partition db lasting', 'pause db.one 1000']);
});
