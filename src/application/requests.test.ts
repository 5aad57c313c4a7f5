import type { ServerResponse } from 'node:http';
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { drawUnit } from '../core/index.ts';
import { CallFailure } from './calls.ts';
import { Cookies } from './requests.ts';
import { serveAction } from './test-support/http.ts';

const ok = { type: 'ok' };

it.each(['utf8', 'latin1'] as const)('sends any text in a header to a server that reads %s', async (encoding) => {
  let bytes = Buffer.alloc(0);
  const act = await serveAction({ request: 'POST /', headers: { guest: '{name}' }, expect: { $: '{name}' } }, ({ headers }, response) => {
    bytes = Buffer.from(String(headers['guest']), 'latin1');
    response.end(JSON.stringify(bytes.toString(encoding)));
  });
  const property = fc.asyncProperty(fc.string({ unit: fc.constantFrom(...'aàĊč名🙂') }), async (name) => {
    expect(await act({ name })).toMatchObject(ok);
    expect(bytes.toString()).toBe(name);
  });
  await fc.assert(property, { seed: 1, numRuns: 30 });
});

it('does not excuse a body that comes back in other letters', async () => {
  const act = await serveAction({ request: 'POST /', body: 'é', expect: { $: 'é' } }, (_, response) => response.end('"Ã©"'));
  expect(await act()).toMatchObject({ error: 'unexpected' });
});

it.each(['voil\xc3\xa0', '\xe9\xff', 'a%3D'])('sends the captured bytes %j back unchanged', async (bytes) => {
  let seen = {};
  const login = { request: 'GET /', capture: { a: 'header etag', b: 'cookie c', c: 'cookie d decoded' } };
  const act = await serveAction(
    { request: 'POST /', headers: { a: '{a}', b: '{b}', c: '{c}' } },
    ({ headers }, response) => {
      seen = headers;
      response.writeHead(200, { etag: bytes, 'set-cookie': [`c=${bytes}`, 'd=x+%3D'] }).end();
    },
    login,
  );
  await act();
  expect(seen).toMatchObject({ a: bytes, b: bytes, c: 'x+=', cookie: `c=${bytes}; d=x+%3D` });
});

it('encodes the path that a function gives', async () => {
  const act = await serveAction({ request: () => 'GET /a Ċ', expect: { $: '/a%20%C4%8A' } }, ({ url }, response) => response.end(url));
  expect(await act()).toMatchObject(ok);
});

it.each([
  ['7', '/v1/rooms/7'],
  ['../keys/\xc3\xa0', '/v1/keys/%C3%A0'],
  ['?page=2', '/v1/rooms/new?page=2'],
])('resolves the link %s against the request that got it', async (location, path) => {
  const steps = [
    { request: 'POST /v1/rooms/new', capture: { link: 'header location' } },
    { request: 'GET /other' },
    { request: 'GET {link}', expect: { $: path } },
  ];
  const act = await serveAction({ steps }, ({ url = '' }, response) => response.writeHead(200, { location }).end(Buffer.from(url)));
  expect(await act()).toMatchObject(ok);
});

it.each([
  ['abc', '/abc'],
  ['./abc', '/v1/abc'],
])('follows %s from a body to %s', async (link, path) => {
  const steps = [
    { request: 'POST /v1/shorten', capture: { link: '$.link' } },
    { request: 'GET {link}', expect: { '$.url': path } },
  ];
  const act = await serveAction({ steps }, ({ url }, response) => response.end(JSON.stringify({ link, url })));
  expect(await act()).toMatchObject(ok);
});

it.each([
  ['http://127.0.0.1/rooms/done', ok],
  ['done', ok],
  ['/done', { error: 'redirected' }],
  ['done?failed', { error: 'redirected' }],
])('compares the Location %s as a link', async (location, result) => {
  const action = { request: 'POST /rooms/new', expect: { status: 303, 'header Location': '/rooms/done' } };
  const act = await serveAction(action, (_, response) => response.writeHead(303, { location }).end());
  expect(await act()).toMatchObject(result);
});

it.each([
  [303, {}, ok],
  [308, {}, { error: 'login-failed' }],
  [307, { 'set-cookie': 'session=1' }, ok],
])('reads a login that gets %d with %j', async (status, headers, result) => {
  const login = { request: 'POST /in' };
  const act = await serveAction(
    { request: 'POST /' },
    ({ url }, response) => response.writeHead(url === '/in' ? status : 200, headers).end(),
    login,
  );
  expect(await act()).toMatchObject(result);
});

it('lets cookies expire by the clocks of the run and the server', () => {
  let nowMs = 0;
  const cookies = new Cookies(() => nowMs);
  const date = (second: number): string => new Date(Date.UTC(2099, 0, 1, 0, 0, second)).toUTCString();
  cookies.keep(['a=1; Max-Age=5', `b=1; Expires=${date(6)}`, `c=1; Expires=${date(0)}`, 'd=1'], '/', date(1));
  expect(cookies.headerFor('/')).toBe('a=1; b=1; d=1');
  nowMs = 5000;
  expect(cookies.headerFor('/')).toBe('d=1');
});

it.each([
  [2, ok],
  [0, { error: 'unexpected' }],
])('takes another success only for a repeat, with retry: %d', async (retry, result) => {
  let isKnown = false;
  let losesReply = retry > 0;
  const act = await serveAction({ request: 'PUT /', retry, expect: { status: 201, '$.room': 1 } }, (_, response) => {
    if (!isKnown) return response.writeHead(201).end('{"room":1}');
    if (!losesReply) return response.writeHead(204).end();
    losesReply = false;
    return response.destroy();
  });
  await act();
  isKnown = true;
  expect(await act()).toMatchObject(result);
});

it.each([
  ['{"room":1}', ok],
  ['{"room":2}', { error: 'unexpected' }],
  ['{}', { error: 'unexpected' }],
  ['{"booked":"before"}', ok],
  ['booked before', ok],
  ['{"booked":"before","room":2}', { error: 'unexpected' }],
])('demands the expected value or a note in the body %s of a repeat', async (body, result) => {
  let count = 0;
  const act = await serveAction({ request: 'POST /', retry: 2, expect: { status: 201, '$.room': 1 } }, (_, response) => {
    count += 1;
    if (count === 1) return response.writeHead(201).end('{"room":1}');
    return count === 2 ? response.destroy() : response.writeHead(200).end(body);
  });
  await act();
  expect(await act()).toMatchObject(result);
});

type Reply = [status: number, body: object];
const note: Reply = [200, { state: 'known' }];

it.each<[string, Reply, Reply, object]>([
  ['a note, and then the result', note, [201, { room: 1 }], ok],
  ['a note, and then a wrong result', note, [201, { room: 2 }], { error: 'unexpected' }],
  ['only notes', note, note, { error: 'unexpected' }],
  ['a note with the status of a result', [201, note[1]], [201, { room: 1 }], { error: 'unexpected' }],
  ['a part of the result', [200, { number: 9, state: 'new' }], [201, { room: 1 }], { error: 'unexpected' }],
])('judges two open attempts that get %s', async (_, early, late, result) => {
  const overlapping = Array.from({ length: 50 }, (_, id) => id).find((id) => drawUnit(id, 'overlap', 0) < 0.25) ?? 0;
  const open: ServerResponse[] = [];
  const reply = (response: ServerResponse | undefined, [status, body]: Reply) => response?.writeHead(status).end(JSON.stringify(body));
  const act = await serveAction({ request: 'POST /{id}', retry: 1, expect: { '$.room': 1 } }, ({ url }, response) => {
    if (url !== `/${overlapping}`) return reply(response, [201, { room: 1, state: 'new', number: url }]);
    if (open.push(response) < 2) return undefined;
    reply(response, early);
    return setTimeout(() => reply(open[0], late), 20);
  });
  await act({ id: 100 });
  await act({ id: 101 });
  expect(await act({ id: overlapping })).toMatchObject(result);
});

it.each<[Reply, object]>([
  [[201, { room: 1, state: 'new' }], ok],
  [[201, { room: 1, state: 'lost' }], { error: 'unexpected' }],
])('waits for the result %j if the first answer of a run is a note', async (late, result) => {
  const overlapping = Array.from({ length: 50 }, (_, id) => id).find((id) => drawUnit(id, 'overlap', 0) < 0.25) ?? 0;
  const open: ServerResponse[] = [];
  const act = await serveAction({ request: 'POST /', retry: 1, expect: { '$.state': 'new', '$.room': 1 } }, (_, response) => {
    if (open.push(response) < 2) return;
    response.writeHead(note[0]).end(JSON.stringify(note[1]), () => open[0]?.writeHead(late[0]).end(JSON.stringify(late[1])));
  });
  expect(await act({ id: overlapping })).toMatchObject(result);
});

it.each([
  ['GET /hold/{id}', 'interrupted'],
  ['GET /form', 'refused'],
])('knows whether %s may have stored the id of an action that was not carried out', async (request, error) => {
  const notCarriedOut = (): never => {
    throw new CallFailure('refused');
  };
  const act = await serveAction({ steps: [{ request }, { call: notCarriedOut }] }, (_, response) => response.end('{}'));
  expect(await act()).toMatchObject({ error });
});

it('takes the only match of a filter for its value', async () => {
  const guests = [
    { name: "D'Arcy", room: 4 },
    { name: 'Wu', room: 5 },
  ];
  const steps = [
    { request: 'GET /', capture: { room: '$[?@.room < 5].room' } },
    { request: 'GET /', expect: { "$[?@.name == '{name}'].room": '{room}', '$[?@.room == 5].name': ['Wu'] } },
  ];
  const act = await serveAction({ steps }, (_, response) => response.end(JSON.stringify(guests)));
  expect(await act({ name: 'Nobody' })).toMatchObject({ error: 'unmatched' });
  expect(await act({ name: "D'Arcy" })).toMatchObject(ok);
  expect(await act({ name: 'Wu' })).toMatchObject({ error: 'unexpected' });
  expect(await act({ name: 'Nobody' })).toMatchObject({ error: 'unexpected' });
});
