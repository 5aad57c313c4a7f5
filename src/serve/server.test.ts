import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { verdictText } from '../../test/e2e/support/runs-folder.ts';
import { type ResultsServer, serveResults } from './index.ts';
import type { ServerBounds } from './routes.ts';

const patient: ServerBounds = { connectionsMax: 1, requestMs: 60_000, stalledMs: 60_000, answerMs: 60_000 };
const run = '/runs/smoke/20261121T063725.123Z-7';
/** More than the socket buffers hold for a client that does not read. */
const LONG_BYTES = 64 * 1024 * 1024;

let root = '';
let server: ResultsServer | undefined;
const sockets: Socket[] = [];

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'faultline-server-'));
  const dir = join(root, 'smoke', '20261121T063725.123Z-7');
  mkdirSync(dir, { recursive: true });
  writeFileSync(join(dir, 'plan.json'), '{}');
  writeFileSync(join(dir, 'long.log'), Buffer.alloc(LONG_BYTES, 'x'));
});
afterEach(async () => {
  for (const socket of sockets.splice(0)) socket.destroy();
  await server?.close();
  rmSync(root, { recursive: true });
});

async function serve(bounds: Partial<ServerBounds>): Promise<ResultsServer> {
  server = await serveResults({ root, port: 0, watch: () => undefined, failed: () => undefined, bounds: { ...patient, ...bounds } });
  return server;
}

/** Opens a connection and sends this text. The socket is paused, so it reads nothing. */
function send({ port }: ResultsServer, text: string): Promise<Socket> {
  return new Promise((resolve, reject) => {
    const socket = connect(port, '127.0.0.1', () => socket.write(text, () => resolve(socket)));
    sockets.push(socket);
    socket.pause();
    socket.on('error', reject);
  });
}

const get = ({ port }: ResultsServer, path: string) => `GET ${path} HTTP/1.1\r\nHost: 127.0.0.1:${port}\r\n\r\n`;

/** Whether the server accepts another connection. */
async function isFree({ url }: ResultsServer): Promise<boolean> {
  return await fetch(url, { headers: { connection: 'close' } }).then(
    async (response) => (await response.text()) !== '' && response.status === 200,
    () => false,
  );
}

it('counts all faults of a long run, although it lists only the first', async () => {
  const faults = Array.from({ length: 1200 }, (_, i) => ({ id: `f${i}`, kind: 'kill', target: ['n1'], state: 'in-force' }));
  writeFileSync(join(root, 'smoke', '20261121T063725.123Z-7', 'verdict.json'), verdictText({ faults }));
  const response = await fetch(new URL(run, (await serve({ connectionsMax: 10 })).url));
  expect(await response.text()).toMatch(/1,200 faults.*1140 more are in verdict\.json/s);
});

it('serves a log at the relative address that the report links to', async () => {
  const logs = join(root, 'smoke', '20261121T063725.123Z-7', 'logs');
  mkdirSync(logs);
  writeFileSync(join(logs, 'n1.log'), 'ready');
  const report = new URL(`${run}/report`, (await serve({ connectionsMax: 10 })).url);
  expect(await (await fetch(new URL('logs/n1.log', report))).text()).toBe('ready');
  expect((await fetch(new URL('logs/n2.log', report))).status).toBe(404);
});

describe('the connection limit', () => {
  it.each<[string, Partial<ServerBounds>, (to: ResultsServer) => string]>([
    ['that sends nothing', { requestMs: 200 }, () => ''],
    ['that never ends its request', { requestMs: 200 }, () => 'GET / HTTP/1.1\r\nHost: '],
    ['that does not read its answer', { stalledMs: 200 }, (to) => get(to, `${run}/files/long.log`)],
    ['that sends two requests at once and reads no answer', { stalledMs: 200 }, (to) => get(to, `${run}/files/long.log`).repeat(2)],
  ])('closes a connection %s', async (_what, bounds, request) => {
    const to = await serve(bounds);
    expect(await isFree(to)).toBe(true);
    await send(to, request(to));
    await expect.poll(() => isFree(to), { interval: 100 }).toBe(true);
  });

  it('closes a connection whose client reads too slowly', async () => {
    const to = await serve({ answerMs: 500 });
    const socket = await send(to, get(to, `${run}/files/long.log`));
    const sip = setInterval(() => socket.read(1024), 10);
    try {
      await expect.poll(() => isFree(to), { interval: 100 }).toBe(true);
    } finally {
      clearInterval(sip);
    }
  });

  it('keeps a slow connection open within the time limits', async () => {
    const to = await serve({ connectionsMax: 2 });
    const socket = await send(to, get(to, `${run}/files/long.log`));
    expect(await isFree(to)).toBe(true);
    let bytes = 0;
    for await (const chunk of socket) {
      bytes += (chunk as Buffer).length;
      if (bytes > LONG_BYTES) break;
    }
    expect(bytes).toBeGreaterThan(LONG_BYTES);
  });
});
