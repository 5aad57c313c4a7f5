import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import { createServer as createHttpsServer } from 'node:https';
import { createServer as createTcpServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { brotliCompressSync, deflateSync, gzipSync } from 'node:zlib';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { deadline } from '../../test/support/wait.ts';
import type { Connection, Reply, Request } from '../core/index.ts';
import { createTestAuthority } from '../runtime/test-support/certificates.ts';
import { createClientConnection, readCredentials } from './client-connection.ts';
import { http1, stream } from './framings.ts';
import { listen, openRig, type Rig } from './test-support/rig.ts';

const eventually = (check: () => void): Promise<void> => vi.waitFor(check, { ...deadline, interval: 2 });

/** A server that answers with what it was requests, and remembers it. */
let server: Server;
let requests: string[];
let sockets: Set<Socket>;
let rig: Rig;
let connections: Connection[];

beforeEach(async () => {
  requests = [];
  sockets = new Set();
  connections = [];
  server = createServer({ keepAliveTimeout: 60_000 }, (request, response) => {
    let body = '';
    request.on('data', (chunk) => {
      body += String(chunk);
    });
    request.on('end', () => {
      requests.push(`${request.method} ${request.url} ${body}`.trim());
      response.end(JSON.stringify({ url: request.url, body: body === '' ? null : JSON.parse(body) }));
    });
  });
  server.on('connection', (socket) => {
    sockets.add(socket);
    socket.on('close', () => sockets.delete(socket));
  });
  rig = await openRig(http1);
  rig.target = await listen(server);
});

afterEach(async () => {
  for (const connection of connections) connection.close();
  await rig.close();
  server.closeAllConnections();
  await new Promise((resolve) => server.close(resolve));
});

function client(): Connection {
  const connection = createClientConnection(rig.proxy);
  connections.push(connection);
  return connection;
}

const ask = (connection: Connection, request: Request): Promise<Reply> => new Promise((resolve) => connection.send(request, resolve));
const get = (path: string): Request => ({ method: 'GET', path });
const put = (path: string, value: string): Request => ({ method: 'PUT', path, body: { value } });
const answer = (url: string, body: unknown = null): unknown => ({ ok: true, response: { status: 200, body: { url, body } } });

describe('requests', () => {
  it('share one connection, which the first request opens', async () => {
    const connection = client();
    expect(rig.proxy.statistics.acceptedConnections).toBe(0);
    for (let i = 0; i < 5; i += 1) expect(await ask(connection, get(`/${i}`))).toEqual(answer(`/${i}`));
    expect(await ask(connection, put('/k', 'é'))).toEqual(answer('/k', { value: 'é' }));
    expect(requests.at(-1)).toBe('PUT /k {"value":"é"}');
    expect([connection.open, rig.proxy.statistics.acceptedConnections]).toEqual([true, 1]);
  });

  const list = { ok: true, response: { status: 200, body: [1, 1] } };
  it.each([
    ['gzip', gzipSync('[1,1]'), list],
    ['Deflate', deflateSync('[1,1]'), list],
    ['br', brotliCompressSync('[1,1]'), list],
    ['identity', '\ufeff[1,1]', list],
    ['gzip', '', { ok: true, response: { status: 200, body: null } }],
    ['gzip', gzipSync('[1,1]').subarray(0, 14), { ok: false, error: 'malformed' }],
    ['zstd', Buffer.from('28b52ffd', 'hex'), { ok: false, error: 'malformed' }],
  ])('never take encoded JSON for a text: %s', async (encoding, body, reply) => {
    server.removeAllListeners('request').on('request', (_request, response) => response.setHeader('content-encoding', encoding).end(body));
    expect(await ask(client(), { ...get('/'), acceptsText: true })).toEqual(reply);
  });

  it('are refused during another request', () => {
    const connection = client();
    connection.send(get('/a'), () => {});
    expect(() => connection.send(get('/b'), () => {})).toThrow(/one request at a time/);
  });

  it('get no answer after `close`', async () => {
    const connection = client();
    const replies: Reply[] = [];
    connection.send(get('/a'), (reply) => replies.push(reply));
    connection.close();
    connection.send(get('/b'), (reply) => replies.push(reply));
    expect(await ask(client(), get('/c'))).toEqual(answer('/c'));
    expect([replies, connection.open]).toEqual([[], false]);
  });
});

describe('a connection that fails', () => {
  it('is `refused` if nothing was forwarded: the target is down, the proxy refuses, or nothing listens', async () => {
    const target = rig.target;
    rig.target = undefined;
    const connection = client();
    expect(await ask(connection, put('/a', 'x'))).toEqual({ ok: false, error: 'refused' });
    expect(connection.open).toBe(false);
    expect(await ask(connection, get('/a'))).toEqual({ ok: false, error: 'refused' });
    rig.target = target;
    rig.apply('f1', { kind: 'refuse' });
    expect(await ask(client(), put('/a', 'x'))).toEqual({ ok: false, error: 'refused' });
    const nobody = createTcpServer();
    const address = await listen(nobody);
    await new Promise((resolve) => nobody.close(resolve));
    expect(await ask(createClientConnection({ address, refused: () => false }), get('/a'))).toEqual({ ok: false, error: 'refused' });
    expect(requests).toEqual([]);
  });

  it('is `reset` if anything may have been forwarded', async () => {
    const connection = client();
    rig.applyBack('lost', { kind: 'drop', match: { type: 'response' } });
    const reply = ask(connection, put('/a', 'x'));
    await eventually(() => expect(requests).toHaveLength(1));
    rig.apply('f1', { kind: 'reset' });
    expect(await reply).toEqual({ ok: false, error: 'reset' });
    rig.table.remove('lost');
    const second = client();
    await ask(second, get('/b'));
    for (const socket of sockets) socket.destroy();
    await eventually(() => expect(second.open).toBe(false));
  });

  it.each([
    ['HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\n<p>', { ok: false, error: 'malformed' }],
    ['what?\r\n\r\n', { ok: false, error: 'malformed' }],
    ['HTTP/1.1 200 OK\r\nContent-Length: 30\r\n\r\n{"a":', { ok: false, error: 'reset' }],
    // Without a length a killed node's answer ends like a whole one.
    ['HTTP/1.1 400 Bad Request\r\nConnection: close\r\n\r\n', { ok: false, error: 'malformed' }],
    ['HTTP/1.0 200 OK\r\n\r\n', { ok: false, error: 'malformed' }],
    ['HTTP/1.0 200 OK\r\n\r\n{"value":', { ok: false, error: 'malformed' }],
    ['HTTP/1.0 200 OK\r\n\r\n1', { ok: false, error: 'malformed' }],
    ['HTTP/1.0 200 OK\r\n\r\n12\n', { ok: true, response: { status: 200, body: 12 } }],
    ['HTTP/1.0 200 OK\r\n\r\n{"value":1}', { ok: true, response: { status: 200, body: { value: 1 } } }],
    ['HTTP/1.0 200 OK\r\n\r\nnull', { ok: true, response: { status: 200, body: null } }],
    ['HTTP/1.0 204 No Content\r\nConnection: close\r\n\r\n', { ok: true, response: { status: 204, body: null } }],
    [`HTTP/1.1 200 OK\r\nContent-Length: ${2 ** 30}\r\n\r\n{}`, { ok: false, error: 'malformed' }],
    ['HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\nzz\r\n{}', { ok: false, error: 'malformed' }],
    ['HTTP/1.1 400 Bad Request\r\nContent-Length: 0\r\nConnection: close\r\n\r\n', { ok: true, response: { status: 400, body: null } }],
    ['HTTP/1.1 200 OK\r\nContent-Length: 1\r\nConnection: close\r\n\r\n1', { ok: true, response: { status: 200, body: 1 } }],
  ])('returns the response or the error: %j', async (bytes, expected) => {
    const odd = createTcpServer((socket) => {
      socket.on('error', () => {});
      socket.once('data', () => socket.end(bytes));
    });
    rig.target = await listen(odd);
    const connection = client();
    expect(await ask(connection, get('/a'))).toEqual(expected);
    expect(connection.open).toBe(false);
    await new Promise((resolve) => odd.close(resolve));
  });
});

it('ignores an interim response (1xx)', async () => {
  const slow = createTcpServer((socket) => {
    socket.on('error', () => {});
    socket.once('data', () => socket.write('HTTP/1.1 102 Processing\r\n\r\nHTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\n17'));
  });
  rig.target = await listen(slow);
  const connection = client();
  expect(await ask(connection, get('/a'))).toEqual({ ok: true, response: { status: 200, body: 17 } });
  connection.close();
  await new Promise((resolve) => slow.close(resolve));
});

describe('faults of messages on HTTP', () => {
  it('drop a request and everything after it on its connection, but not on a new one', async () => {
    const connection = client();
    await ask(connection, get('/a'));
    rig.apply('f1', { kind: 'drop', match: { type: 'request', fields: { method: 'PUT' } } });
    const replies: Reply[] = [];
    connection.send(put('/b', 'x'), (reply) => replies.push(reply));
    await eventually(() => expect(rig.table.effect('f1').affected).toBe(1));
    rig.table.remove('f1');
    expect(await ask(client(), get('/c'))).toEqual(answer('/c'));
    expect([requests, replies, connection.open]).toEqual([['GET /a', 'GET /c'], [], true]);
  });

  it('drop a request and those that arrived in the same chunk', async () => {
    rig.apply('f1', { kind: 'drop', match: { type: 'request', fields: { method: 'PUT' } } });
    rig.dial().socket.write('PUT /a HTTP/1.1\r\nhost: n1\r\ncontent-length: 0\r\n\r\nGET /b HTTP/1.1\r\nhost: n1\r\n\r\n');
    await eventually(() => expect(rig.table.effect('f1').affected).toBe(1));
    // Whatever the proxy had let through would be there before this.
    expect(await ask(client(), get('/c'))).toEqual(answer('/c'));
    expect(requests).toEqual(['GET /c']);
  });

  it('drop a response after the request took effect', async () => {
    rig.applyBack('f1', { kind: 'drop', match: { type: 'response' } });
    const replies: Reply[] = [];
    client().send(put('/a', 'x'), (reply) => replies.push(reply));
    await eventually(() => expect(rig.table.effect('f1').affected).toBe(1));
    rig.table.remove('f1');
    expect(await ask(client(), get('/b'))).toEqual(answer('/b'));
    expect([requests.length, replies]).toEqual([2, []]);
  });

  it('hold a request until the fault ends, even if its client has closed the connection', async () => {
    rig.apply('f1', { kind: 'hold', match: { fields: { method: 'PUT' } } });
    const gone = client();
    gone.send(put('/late', 'x'), () => {});
    const waiting = client();
    const reply = ask(waiting, put('/waits', 'y'));
    await eventually(() => expect(rig.table.effect('f1').affected).toBe(2));
    gone.close();
    expect(await ask(client(), get('/b'))).toEqual(answer('/b'));
    rig.table.remove('f1');
    expect(await reply).toEqual(answer('/waits', { value: 'y' }));
    await eventually(() => expect(requests.slice().sort()).toEqual(['GET /b', 'PUT /late {"value":"x"}', 'PUT /waits {"value":"y"}']));
  });

  it('duplicate a request on another connection, and drop the second response', async () => {
    const connection = client();
    rig.apply('f1', { kind: 'duplicate' });
    rig.applyBack('f2', { kind: 'duplicate' });
    expect(await ask(connection, put('/a', 'x'))).toEqual(answer('/a', { value: 'x' }));
    await eventually(() => expect(requests).toEqual(['PUT /a {"value":"x"}', 'PUT /a {"value":"x"}']));
    rig.table.remove('f1');
    expect(await ask(connection, get('/b'))).toEqual(answer('/b'));
    await eventually(() => expect(sockets.size).toBe(1));
    expect(rig.table.effect('f2').seen).toBe(0);
  });

  it('delay both directions, and ignore rules that HTTP does not support', async () => {
    rig.apply('slow', { kind: 'delay', latencyMs: 5 });
    rig.applyBack('slow back', { kind: 'delay', latencyMs: 5, jitterMs: 5 });
    rig.apply('impossible', { kind: 'corrupt' }, { kind: 'reorder', withinMs: 10 });
    const connection = client();
    for (let i = 0; i < 3; i += 1) expect(await ask(connection, get(`/${i}`))).toEqual(answer(`/${i}`));
    expect(rig.table.effect('slow').affected).toBe(3);
    expect(rig.table.effect('slow back').affected).toBe(3);
    expect(rig.table.effect('impossible').seen).toBe(0);
  });
});

describe('a connection with TLS', () => {
  it('sends the token through a proxy that sees only a stream, and no byte of a request to a stranger', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'faultline-tls-'));
    const ours = await createTestAuthority(folder, 'ours');
    const strangers = await createTestAuthority(folder, 'strangers');
    const { cert, key } = await ours.sign('n1');
    const seen: unknown[] = [];
    const secure = createHttpsServer({ cert: readFileSync(cert), key: readFileSync(key) }, ({ url, headers }, response) => {
      seen.push([url, headers.authorization]);
      response.end('"yes"');
    });
    const encrypted = await openRig(stream);
    encrypted.target = await listen(secure);
    const reach = ({ ca }: { readonly ca: string }): Connection => {
      const connection = createClientConnection(encrypted.proxy, { ...readCredentials({ caFile: ca }), token: 'our-token' });
      connections.push(connection);
      return connection;
    };
    const known = reach(ours);
    expect(await ask(known, get('/a'))).toEqual({ ok: true, response: { status: 200, body: 'yes' } });
    expect(await ask(known, get('/b'))).toMatchObject({ ok: true });
    expect(await ask(reach(strangers), get('/c'))).toEqual({ ok: false, error: 'refused' });
    expect(seen).toEqual([
      ['/a', 'Bearer our-token'],
      ['/b', 'Bearer our-token'],
    ]);
    known.close();
    await encrypted.close();
    await new Promise((resolve) => secure.close(resolve));
    rmSync(folder, { recursive: true });
  });
});
