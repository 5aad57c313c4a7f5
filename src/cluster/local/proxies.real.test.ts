import { connect, createServer, type Server } from 'node:net';
import { afterEach, describe, expect, it } from 'vitest';
import type { NodeId, System } from '../../core/index.ts';
import { createLinkTable, type LinkTable } from '../../network/index.ts';
import { resolved } from '../../system/test-support/resolve.ts';
import { createLocalClock } from './clock.ts';
import { createPortPool } from './ports.ts';
import { openProxies, type Proxies } from './proxies.ts';

const clock = createLocalClock();
const open: { readonly proxies: Proxies; readonly server: Server }[] = [];

afterEach(async () => {
  for (const { proxies, server } of open.splice(0)) {
    await new Promise<void>((closed) => proxies.close(closed));
    await new Promise((closed) => server.close(closed));
  }
});

/** Two nodes, of which the second returns everything that it receives. */
async function openEcho(system: Partial<System>, diallerOf = (): NodeId | undefined => undefined): Promise<Opened> {
  const server = createServer((socket) => socket.pipe(socket));
  await new Promise<void>((listening) => server.listen(0, '127.0.0.1', listening));
  const address = server.address();
  const port = typeof address === 'object' ? (address?.port ?? 0) : 0;
  const table = createLinkTable({ seed: 1, now: () => clock.now(), after: (ms, run) => clock.timer(ms, run) });
  const proxies = await new Promise<Proxies>((done, refused) => {
    const options = {
      nodes: ['n1', 'n2'],
      system: resolved({ describeFrame: () => undefined, ...system }),
      credentialsOf: () => ({}),
      table,
      portPool: createPortPool(),
      heard: () => {},
      ports: () => ({ peer: port, client: port, status: port }),
      peerPort: () => port,
      sidecarPort: () => port,
      diallerOf,
      sent: () => {},
      failed: refused,
    };
    openProxies(options, (error, opened) => (error === undefined ? done(opened) : refused(error)));
  });
  for (const node of ['n1', 'n2']) proxies.setRunning(node, true);
  await new Promise(setImmediate);
  open.push({ proxies, server });
  return { proxies, table };
}

interface Opened {
  readonly proxies: Proxies;
  readonly table: LinkTable;
}

describe('the messages between nodes', () => {
  it('are a stream if the system has its own protocol, even if they begin like a frame', async () => {
    const { proxies } = await openEcho({});
    const [host = '', port = ''] = (proxies.peers('n1')['n2'] ?? '').split(':');
    // As a header of ours this would promise a frame of 1000 bytes.
    const sent = Buffer.from([0, 0, 3, 232, 1, 2, 3, 4, 5, 6, 7, 8]);
    const socket = connect(Number(port), host);
    let received = Buffer.alloc(0);
    const all = new Promise<void>((done) => {
      socket.on('data', (bytes) => {
        received = Buffer.concat([received, bytes]);
        if (received.length >= sent.length) done();
      });
    });
    socket.write(sent);
    await all;
    socket.destroy();
    expect(received).toEqual(sent);
  });
});

describe('the address that all nodes know of a node', () => {
  /** Whether the connection is served: an answer, or its end. */
  const ask = async ({ proxies }: Opened): Promise<string> => {
    const [host = '', port = ''] = (proxies.addresses()['n2'] ?? '').split(':');
    const socket = connect(Number(port), host);
    socket.write('hello');
    return new Promise((done) => {
      socket.on('data', (bytes) => {
        done(String(bytes));
        socket.destroy();
      });
      socket.on('error', () => done('reset'));
    });
  };

  it('leads through the proxy of the link from whoever dials', async () => {
    const opened = await openEcho({}, () => 'n1');
    opened.table.apply('f1', 1, [{ link: { from: 'n1', to: 'n2' }, rule: { kind: 'refuse' } }]);
    expect(await ask(opened)).toBe('reset');
    opened.table.remove('f1');
    expect(await ask(opened)).toBe('hello');
  });

  it('lets a node dial itself, but nobody who is no node', async () => {
    expect(await ask(await openEcho({}, () => 'n2'))).toBe('hello');
    expect(await ask(await openEcho({}))).toBe('reset');
  });
});
