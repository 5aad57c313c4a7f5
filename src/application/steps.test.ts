import { expect, it } from 'vitest';
import type { Answer } from './calls.ts';
import { Mistakes } from './mistakes.ts';
import { pick } from './paths.ts';
import { ActionCall, type ActionContext } from './steps.ts';

it.each([
  [{ json: null, isEmpty: true, headers: {} }, 'reset'],
  [{ json: '{"ok":tr', headers: {} }, 'reset'],
  [{ json: '{"ok":tr', headers: { 'content-length': ['8'] } }, 'unexpected'],
  [{ json: { ok: false }, headers: {} }, 'unexpected'],
  [{ json: 'no', headers: {} }, 'unexpected'],
])('a body that a kill may have cut off is no wrong answer: %j gives %s', async (answer, error) => {
  const answers = [{ json: { ok: true }, headers: {} }, answer];
  const session = {
    target: { nodes: ['api-1'] },
    call: async () => ({ status: 200, ...answers.shift() }),
    find: (path: string, { json }: Answer) => pick(json, path),
    capture: () => ({}),
  };
  const context = { mistakes: new Mistakes(() => expect.unreachable()), sessionOf: () => session } as unknown as ActionContext;
  const run = () => new ActionCall('a', { service: 'api', request: 'POST /', expect: { '$.ok': true } }, 'api-1', {}, context).run();
  await run();
  await expect(run()).rejects.toMatchObject({ error });
});
