import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { Agent, request } from 'node:https';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest';
import { deadline } from '../../../test/support/wait.ts';
import { createTestAuthority, type TestAuthority } from '../test-support/certificates.ts';
import { ClientServer } from './client-server.ts';
import { MAX_HANDSHAKES, type NodeTls, readClientToken, readTls } from './security.ts';
import { createTransport, type Transport } from './transport.ts';

const localhost = '127.0.0.1';
const folder = mkdtempSync(join(tmpdir(), 'faultline-tls-'));
let ours: TestAuthority;
let strangers: TestAuthority;
let tls: NodeTls;

function read(ca: string, { cert, key }: { readonly cert: string; readonly key: string }): NodeTls {
  const found = readTls({ 'tls-ca': ca, 'tls-cert': cert, 'tls-key': key });
  if (found === undefined) throw new Error('no TLS');
  return found;
}

beforeAll(async () => {
  ours = await createTestAuthority(folder, 'ours');
  strangers = await createTestAuthority(folder, 'strangers');
  tls = read(ours.ca, await ours.sign('n1'));
});
afterAll(() => rmSync(folder, { recursive: true }));

const open: { close(): unknown }[] = [];
afterEach(() => {
  for (const thing of open.splice(0)) thing.close();
  vi.restoreAllMocks();
});

function file(name: string, text: string): string {
  writeFileSync(join(folder, name), text);
  return join(folder, name);
}

describe('the files for TLS', () => {
  it('are refused with the option and the reason if the node could not use them', async () => {
    const good = await ours.sign('good');
    const other = await ours.sign('other');
    expect(readTls({})).toBeUndefined();
    expect(() => readTls({ 'tls-cert': good.cert, 'tls-key': good.key })).toThrow('--tls-cert, --tls-key and --tls-ca');
    expect(() => read(join(folder, 'none.crt'), good)).toThrow(/--tls-ca: expected a readable file, got: ENOENT.*none\.crt/);
    expect(() => read('', good)).toThrow('--tls-ca: expected a readable file');
    expect(() => read(ours.ca, { ...good, key: other.key })).toThrow(/--tls-key: expected the key of the certificate in .*good\.crt/);
    expect(() => read(ours.ca, { ...good, key: good.cert })).toThrow('--tls-key: expected a private key');
    expect(() => read(ours.ca, { ...good, cert: good.key })).toThrow('--tls-cert: expected a certificate in PEM format');
    expect(() => read(strangers.ca, good)).toThrow(/--tls-cert: expected a certificate that a valid authority of .*strangers\.crt/);
    const expired = await ours.sign('expired', { days: 1 });
    expect(() => read(ours.ca, expired)).toThrow(/--tls-cert: expected a certificate that is valid now.*expired\.crt has one from/);
    const forServers = await ours.sign('server', { uses: { serverAuth: true } });
    expect(() => read(ours.ca, forServers)).toThrow('serverAuth and clientAuth');
  });

  it('may contain the certificates between the node and the authority', async () => {
    const { cert, key } = await ours.sign('n2');
    const chain = file('chain.crt', `${readFileSync(cert, 'utf8')}\n${readFileSync(ours.ca, 'utf8')}`);
    expect(read(ours.ca, { cert: chain, key }).cert).toContain('BEGIN CERTIFICATE');
  });
});

describe('the file with the token', () => {
  it('must have a token that is hard to guess, without which no node starts', () => {
    expect(readClientToken({})).toBeUndefined();
    expect(readClientToken({ 'client-token-file': file('token', 'a-long-enough-token\n') })).toBe('a-long-enough-token');
    for (const bad of ['', '\n', 'short', 'two words are no token'])
      expect(() => readClientToken({ 'client-token-file': file('bad', bad) }), bad).toThrow('--client-token-file: expected a token');
    expect(() => readClientToken({ 'client-token-file': '' })).toThrow('--client-token-file: expected a readable file');
  });
});

interface Member {
  readonly transport: Transport;
  readonly port: number;
  readonly received: string[];
}

/** Listens, and dials the given port as its only peer. */
async function startMember(node: string, peer: string, port: number, how: NodeTls | undefined): Promise<Member> {
  const received: string[] = [];
  const peers = { [peer]: { host: localhost, port } };
  const transport = createTransport({ node, system: 'toy', peers, tls: how, received: (_, payload) => received.push(String(payload)) });
  open.push(transport);
  const bound = await new Promise<number>((resolve, reject) =>
    transport.listen(localhost, 0, (error, at) => (error ? reject(error) : resolve(at))),
  );
  transport.dial();
  return { transport, port: bound, received };
}

function incoming({ transport }: Member): unknown {
  return (transport.statistics() as { in: unknown }).in;
}

async function expectDelivery(from: Member, to: Member): Promise<void> {
  await vi.waitFor(() => {
    from.transport.send('n2', Buffer.from('hello'));
    expect(to.received).toContain('hello');
  }, deadline);
}

describe('members with TLS', () => {
  it('exchange messages, and refuse whoever has no certificate of their authority', async () => {
    const printed = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
    const n2 = await startMember('n2', 'n1', 9, tls);
    const stranger = read(strangers.ca, await strangers.sign('n1'));
    // It accepts the certificate of n2, so only n2 can refuse it.
    const intruders = [
      await startMember('n1', 'n2', n2.port, { ...stranger, ca: tls.ca }),
      await startMember('n1', 'n2', n2.port, undefined),
    ];
    await vi.waitFor(() => expect(incoming(n2)).toMatchObject({ failedHandshakes: expect.toSatisfy((count) => count > 4) }), deadline);
    for (const { transport } of intruders) transport.send('n2', Buffer.from('let me in'));
    await expectDelivery(await startMember('n1', 'n2', n2.port, tls), n2);
    expect(n2.received).not.toContain('let me in');
    expect(incoming(n2)).toMatchObject({ messagesIn: n2.received.length });
    const refusals = printed.mock.calls.map(([line]) => String(line)).filter((line) => line.includes('of a node was refused'));
    expect(refusals.length).toBeGreaterThan(0);
    expect(new Set(refusals).size).toBe(refusals.length);
  });

  it('send nothing to a node that has no certificate of their authority', async () => {
    const printed = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
    const stranger = read(strangers.ca, await strangers.sign('n2'));
    const n2 = await startMember('n2', 'n1', 9, { ...stranger, ca: tls.ca });
    const n1 = await startMember('n1', 'n2', n2.port, tls);
    await vi.waitFor(() => expect(printed).toHaveBeenCalledWith(expect.stringMatching(/^the TLS connection to n2 was refused/)), deadline);
    n1.transport.send('n2', Buffer.from('secret'));
    expect(n1.transport.statistics()).toMatchObject({ out: { n2: { connected: false, messagesOut: 0 } } });
  });

  it('are not kept out by handshakes that never finish', async () => {
    vi.spyOn(process.stderr, 'write').mockReturnValue(true);
    const n2 = await startMember('n2', 'n1', 9, { ...tls, handshakeTimeout: 200 });
    let ended = 0;
    const silent = Array.from({ length: MAX_HANDSHAKES + 10 }, () => {
      const socket = connect(n2.port, localhost);
      socket.on('error', () => {});
      socket.on('close', () => (ended += 1));
      open.push({ close: () => socket.destroy() });
      return socket.resume();
    });
    await expectDelivery(await startMember('n1', 'n2', n2.port, tls), n2);
    await vi.waitFor(() => expect(ended).toBe(silent.length), deadline);
  });
});

describe('the server for clients with TLS and a token', () => {
  it('answers 401 to every request without the token, and closes the connection', async () => {
    const asked: unknown[] = [];
    const server = new ClientServer({
      request: ({ headers }, respond) => {
        asked.push(headers?.['authorization']);
        respond({ status: 200, body: 'yes' });
        return 1;
      },
      cancelled: () => {},
      metrics: () => 'metrics',
      tls,
      token: 'the-right-token-of-all',
    });
    open.push(server);
    const port = await new Promise<number>((resolve) => server.listen(localhost, 0, (_, at) => resolve(at)));
    const agent = new Agent({ ca: tls.ca, keepAlive: true });
    open.push({ close: () => agent.destroy() });
    const ask = (path: string, authorization?: string): Promise<unknown[]> =>
      new Promise((resolve, reject) => {
        const headers = authorization === undefined ? {} : { authorization };
        const sent = request({ host: localhost, port, path, headers, agent }, (response) => {
          response.resume();
          resolve([response.statusCode, response.headers.connection]);
        });
        sent.on('error', reject);
        sent.end();
      });
    for (const path of ['/kv/a', '/status', '/metrics'])
      for (const wrong of [undefined, 'Bearer the-right-token-of-al', 'the-right-token-of-all', 'Bearer '])
        expect(await ask(path, wrong), `${path} ${wrong}`).toEqual([401, 'close']);
    expect(asked).toEqual([]);
    for (const path of ['/kv/a', '/status', '/metrics'])
      expect(await ask(path, 'Bearer the-right-token-of-all')).toEqual([200, 'keep-alive']);
    // The protocol never sees the token, so it cannot write it anywhere.
    expect(asked).toEqual([undefined, undefined]);
    expect(server.statistics()).toMatchObject({ unauthorized: 12, failedHandshakes: 0 });
  });
});
