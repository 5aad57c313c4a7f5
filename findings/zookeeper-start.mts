/**
 * Shows without Faultline that a ZooKeeper follower never starts again if it is killed just before it stores a new epoch.
 * Usage: npx tsx zookeeper-start.mts openat|write [CLASS_PATH]
 * strace kills the follower at its first such call for the file currentEpoch.tmp.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';

const [call = 'openat', classPath = '/usr/share/java/zookeeper.jar:/usr/share/java/slf4j-simple.jar'] = process.argv.slice(2);
const HOST = '127.0.0.1';
const IDS = [1, 2, 3];
const WAIT_MS = 60_000;
const folder = mkdtempSync(join(tmpdir(), 'zookeeper-start-'));
const servers = new Map<number, ChildProcess>();
let lastError = 'no error';

function start(id: number, wrapper: readonly string[] = []): void {
  const data = join(folder, `${id}`);
  const members = IDS.map((other) => `server.${other}=${HOST}:${8820 + other}:${8830 + other}`);
  const own = [`dataDir=${data}`, `clientPort=${8810 + id}`, `clientPortAddress=${HOST}`, 'admin.enableServer=false'];
  mkdirSync(data, { recursive: true });
  writeFileSync(join(data, 'myid'), `${id}`);
  writeFileSync(join(data, 'zoo.cfg'), [...own, 'tickTime=500', 'initLimit=20', 'syncLimit=10', ...members].join('\n'));
  const java = ['java', '-cp', classPath, 'org.apache.zookeeper.server.quorum.QuorumPeerMain', join(data, 'zoo.cfg')];
  const [file = '', ...args] = [...wrapper, ...java];
  const server = spawn(file, args, { stdio: ['ignore', 'ignore', 'pipe'] });
  server.stderr.on('data', (chunk: Buffer) => {
    if (id === 1) lastError = /Caused by: (.*)/.exec(`${chunk}`)?.[1] ?? lastError;
  });
  servers.set(id, server);
}

async function kill(id: number): Promise<void> {
  const server = servers.get(id);
  if (server?.kill('SIGKILL')) await once(server, 'exit');
}

function hasExited(id: number): boolean {
  const server = servers.get(id);
  return (server?.exitCode ?? server?.signalCode ?? null) !== null;
}

async function serves(id: number): Promise<boolean> {
  const socket = connect(8810 + id, HOST);
  socket.write('srvr');
  return (await text(socket).catch(() => '')).includes('Mode:');
}

async function waitFor(what: string, condition: () => boolean | Promise<boolean>): Promise<void> {
  const deadline = Date.now() + WAIT_MS;
  while (!(await condition())) {
    if (Date.now() > deadline) throw new Error(`waited in vain until ${what}`);
    await delay(200);
  }
}

async function startAndWait(ids: readonly number[]): Promise<void> {
  for (const id of ids) start(id);
  for (const id of ids) await waitFor(`server ${id} serves`, () => serves(id));
}

/** A new session is a transaction. Its request has a length, a timeout, and zeros for the last zxid, the session and the password. */
async function commitTransaction(id: number): Promise<void> {
  const request = Buffer.alloc(48);
  request.writeInt32BE(44, 0);
  request.writeInt32BE(10_000, 16);
  request.writeInt32BE(16, 28);
  const socket = connect(8810 + id, HOST);
  socket.write(request);
  await once(socket, 'data');
  socket.destroy();
}

try {
  await startAndWait(IDS);
  await commitTransaction(1);
  for (const id of IDS) await kill(id);
  await startAndWait([2, 3]);
  await commitTransaction(2);

  const file = join(folder, '1', 'version-2', 'currentEpoch.tmp');
  start(1, ['strace', '-f', '-o', '/dev/null', '-P', file, '-e', `trace=${call}`, '-e', `inject=${call}:signal=KILL`]);
  await waitFor('server 1 is killed', () => hasExited(1));
  for (const count of [1, 2]) {
    start(1);
    await waitFor('server 1 serves or exits', async () => hasExited(1) || (await serves(1)));
    console.log(hasExited(1) ? `Start ${count} of server 1 fails: ${lastError}` : `Start ${count} of server 1 succeeds.`);
    await kill(1);
  }
} finally {
  for (const id of IDS) await kill(id);
  rmSync(folder, { recursive: true });
}
