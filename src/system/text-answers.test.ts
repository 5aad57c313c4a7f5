import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import type { AttemptResult, ClientContext, Response } from '../core/index.ts';
import { createClientConnection } from '../network/index.ts';
import { type HttpRequest, httpClient } from './http-client.ts';
import { error, ok } from './results.ts';

type Result = (response: Response) => AttemptResult;

const malformed = error('malformed');

const forText: Result = ({ status, body }) => {
  if (status === 200) return ok(body);
  if (status === 404) return ok(null);
  return error(status === 409 ? 'precondition-failed' : 'not-leader');
};

it.each([
  ['read', 200, 'blue', ok('blue')],
  ['read', 404, 'unknown key', ok(null)],
  ['write', 200, 'stored', ok('stored')],
  ['cas', 409, 'differs', error('precondition-failed')],
  ['write', 307, 'follower', error('not-leader')],
  ['write', 429, 'busy', error('not-leader')],
  ['read', 503, 'follower', error('not-leader')],
])('gives result the text of a %s with %i', async (f, status, text, expected) => {
  expect(await attempts(f, forText, [whole(status, text)])).toEqual([expected]);
});

it.each([
  ['HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nbl\r\n0\r\n\r\n', ok('bl')],
  ['HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nbl\r\n', error('reset')],
  ['HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\nbl', error('reset')],
  ['HTTP/1.0 200 OK\r\n\r\nbl', malformed],
])('accepts only a text that is certainly complete: %j', async (answer, expected) => {
  expect(await attempts('read', forText, [answer])).toEqual([expected]);
});

const byField: Result = ({ body }) => (Object(body).error ? error('internal') : ok(Object(body).value ?? null));

it.each<[string, string, number, Result]>([
  ['a success', 'write', 500, byField],
  ['a missing key, whatever the status', 'read', 404, byField],
  ['a missing key', 'read', 200, byField],
  ['no value', 'read', 200, ({ body }) => ok(Object(body).value)],
  ['an exception', 'read', 200, ({ body }) => ok(Object(body).rows[0])],
  ['no error code', 'write', 400, ({ status, body }) => (status === 200 ? ok() : error(Object(body).code))],
  ['a definite error', 'write', 500, ({ status }) => (status === 200 ? ok() : error('bad-request'))],
  ['another value', 'cas', 503, ({ status }) => (status === 200 ? ok() : error('precondition-failed'))],
])('leaves the attempt indefinite if a function for JSON turns an error page into %s', async (_, f, status, result) => {
  expect(await attempts(f, result, [whole(status, 'Something broke')])).toEqual([malformed]);
});

it('takes no text for a success where the store usually answers JSON', async () => {
  expect(await attempts('read', forText, [whole(404, '{}'), whole(404, 'no route')])).toEqual([ok(null), malformed]);
  expect(await attempts('read', forText, [whole(200, '7'), whole(200, 'blue')])).toEqual([ok(7), ok('blue')]);
});

it.each([303, 408, 499, 503])('leaves a write unknown after a text with %i, and names the declaration', async (status) => {
  const warnings: string[] = [];
  const warn = (text: string): void => void warnings.push(text);
  expect(await attempts('write', forText, [whole(status, 'Timeout')], {}, { warn })).toEqual([malformed]);
  expect(warnings).toEqual([expect.stringContaining('acceptsText: true')]);
});

/** The store refuses with 503 and the like. `read` makes an error of the body. */
function refusing(read: (text: string) => AttemptResult): Result {
  return ({ status, body }) => (status === 200 ? ok() : read(String(body)));
}

const knowsStandby = refusing((text) => error(text.includes('standby') ? 'not-leader' : 'no-leader'));

it.each([303, 408, 499, 503])('counts a refusal with %i if result has recognized its text', async (status) => {
  const answers = [whole(status, 'I am a standby'), whole(status, 'deadline exceeded')];
  expect(await attempts('write', knowsStandby, answers)).toEqual([error('not-leader'), malformed]);
});

it.each<[string, Result, AttemptResult]>([
  ['only asks whether there is one', refusing((text) => error(text === '' ? 'internal' : 'no-leader')), malformed],
  ['passes it on as a hint', refusing((text) => error('not-leader', { hint: text })), malformed],
  ['finds the leader in it', refusing((text) => error('not-leader', { hint: text.slice(4) })), error('not-leader', { hint: 'n1' })],
  ['cannot do without it', refusing((text) => error(/ask/.test(text) ? 'not-leader' : JSON.parse(text))), error('not-leader')],
  ['claims another value', refusing((text) => error(/ask/.test(text) ? 'precondition-failed' : 'internal')), malformed],
])('judges a text with 503 if result %s', async (_, result, expected) => {
  expect(await attempts('write', result, [whole(503, 'ask n1')])).toEqual([expected]);
});

it('keeps a 503 in JSON definite', async () => {
  expect(await attempts('write', forText, [whole(503, '{}')])).toEqual([error('not-leader')]);
});

it('sends the next write on from a follower that answers in text, without asking it', async () => {
  const answers = [whole(503, 'follower'), whole(200, 'never asked'), whole(200, 'leads now')];
  const results = await attempts('write', forText, answers, {}, { nodes: ['n1', 'n2'] });
  expect(results).toEqual([malformed, error('not-leader'), ok('leads now')]);
});

it.each([500, 503])('counts every result for a %i if the request accepts text', async (status) => {
  expect(await attempts('write', forText, [whole(status, 'follower')], { acceptsText: true })).toEqual([error('not-leader')]);
});

function whole(status: number, body: string): string {
  return `HTTP/1.1 ${status} Any\r\nConnection: close\r\nContent-Length: ${body.length}\r\n\r\n${body}`;
}

/** The results of one client, which makes an attempt for each answer of the server. */
async function attempts(
  f: string,
  result: Result,
  answers: readonly string[],
  more: Partial<HttpRequest> = {},
  context: Partial<ClientContext> = {},
): Promise<AttemptResult[]> {
  const results: AttemptResult[] = [];
  const server = createServer((socket) => {
    socket.on('error', () => {});
    socket.once('data', () => socket.end(answers[results.length] ?? ''));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const address = { host: '127.0.0.1', port: (server.address() as AddressInfo).port };
  const open = httpClient({ request: () => ({ method: 'POST', path: '/', ...more }), result: (_, response) => result(response) });
  const clock = { timer: (ms: number, fire: () => void) => setTimeout(fire, ms) } as never;
  const client = open({
    clock,
    nodes: ['n1'],
    config: {},
    connect: () => createClientConnection({ address, refused: () => false }),
    ...context,
  });
  onTestFinished(() => {
    client.close();
    server.close();
  });
  const operation = { f, key: 'colour', value: null, readOnly: f === 'read' };
  for (const sequence of answers.keys())
    results.push(await new Promise((resolve) => client.attempt('n1', operation, { session: 'p0', sequence }, resolve)));
  return results;
}
