import { expect, it } from 'vitest';
import { invariants } from '../../checkers/invariants/index.ts';
import type { HistoryEvent, Plan } from '../core/index.ts';
import { serveAction } from './test-support/http.ts';

const ids = Array.from({ length: 60 }, (_, i) => 7001 + i);
const hasEffect = (id: number): boolean => id % 4 !== 1;

/** Checks `once` for calls of which three in four have an effect. */
async function judge(act: Awaited<ReturnType<typeof serveAction>>, isKept = hasEffect) {
  const events: object[] = [];
  for (const id of ids) {
    const call = { process: 1, f: 'act', value: { id }, node: 'api-1' };
    const result = await act({ id });
    events.push({ ...call, type: 'invoke' }, { ...result, ...call, type: result.type === 'ok' ? 'ok' : 'fail' });
  }
  const rows = ids.filter(isKept).map(String);
  events.push({ process: 0, f: 'q', type: 'invoke', value: { waitedMs: 9000 } });
  events.push({ process: 0, f: 'q', type: 'ok', value: { count: rows.length, rows } });
  const workload = { invariants: [{ name: 'booked', f: 'q', kind: 'once', action: 'act', withinMs: 1000 }] };
  const plan = { workload, system: { services: [{ name: 'api', nodes: ['api-1'], needs: [] }] }, faults: [] } as unknown as Plan;
  const session = invariants.open({ plan, model: undefined, traced: false, found: () => {} });
  for (const [index, event] of events.entries()) session.history({ index, time: index, ...event } as HistoryEvent);
  expect(JSON.stringify(events)).not.toContain('gebucht');
  return session.finish();
}

it.each<[string, (id: number) => unknown, string]>([
  ['a word in any field', (id) => ({ data: { stand: hasEffect(id) ? 'gebucht' : 'ausverkauft' } }), 'unknown'],
  ['a code', (id) => ({ ret: hasEffect(id) ? 0 : 40_013 }), 'unknown'],
  ['a text with the id', (id) => `${id} ${hasEffect(id) ? 'gebucht' : 'ausverkauft'}`, 'unknown'],
  ['a list of errors', (id) => ({ errors: hasEffect(id) ? [] : [{ text: 'voll' }] }), 'unknown'],
  ['nothing but a serial number and a shard', (id) => ({ stand: 'gebucht', serial: id * 3, shard: id % 3 }), 'invalid'],
])('calls without an effect that differ in %s', async (_, bodyOf, verdict) => {
  const act = await serveAction({ request: 'POST /{id}' }, ({ url = '' }, response) =>
    response.end(JSON.stringify(bodyOf(Number(url.slice(1))))),
  );
  expect(await judge(act)).toMatchObject({ verdict });
});

it.each([
  ['/step1', 'unknown'],
  ['/step2?failed', 'unknown'],
  ['/step2', 'invalid'],
])('calls without an effect that are redirected to %s', async (other, verdict) => {
  const act = await serveAction({ request: 'POST /{id}', expect: { status: 303 } }, ({ url = '' }, response) =>
    response.writeHead(303, { location: hasEffect(Number(url.slice(1))) ? '/step2' : other }).end(),
  );
  expect(await judge(act)).toMatchObject({ verdict });
});

it.each([
  ['GET /{id}', 'unknown'],
  ['GET /', 'invalid'],
])('an effect of a call that is refused after %s', async (request, verdict) => {
  const act = await serveAction({ steps: [{ request }, { request: 'POST /{id}' }], refused: [409] }, ({ method, url }, response) =>
    response.writeHead(method === 'GET' || url === '/7002' ? 200 : 409).end(),
  );
  expect(await judge(act)).toMatchObject({ verdict });
});

it('does not take the second in which calls were lost for an error code', async () => {
  const secondOf = (id: number): number => Math.floor(id / 10);
  const act = await serveAction({ request: 'POST /{id}' }, ({ url = '' }, response) =>
    response.end(JSON.stringify({ created: secondOf(Number(url.slice(1))) })),
  );
  expect(await judge(act, (id) => secondOf(id) !== 703)).toMatchObject({ verdict: 'invalid' });
});
