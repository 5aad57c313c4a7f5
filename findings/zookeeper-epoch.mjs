// Shows without Faultline that a ZooKeeper server never joins its ensemble after it has failed to lead a few times.
// Usage: node zookeeper-epoch.mjs [CLASS_PATH]
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';

const [classPath = '/usr/share/java/zookeeper.jar:/usr/share/java/slf4j-simple.jar'] = process.argv.slice(2);
const HOST = '127.0.0.1';
const RELAY_PORT = 8800;
const clientPort = (id) => 8810 + id;
const quorumPort = (id) => 8820 + id;
const electionPort = (id) => 8830 + id;
const folder = mkdtempSync(join(tmpdir(), 'zookeeper-epoch-'));
const servers = new Map();
let refusal = 'nothing about epochs';

function start(id) {
  const data = join(folder, `${id}`);
  const members = [1, 2, 3].map((other) => {
    const port = id === 1 && other === 3 ? RELAY_PORT : quorumPort(other);
    return `server.${other}=${HOST}:${port}:${electionPort(other)}`;
  });
  const timing = ['tickTime=500', 'initLimit=10', 'syncLimit=5'];
  const own = [`dataDir=${data}`, `clientPort=${clientPort(id)}`, `clientPortAddress=${HOST}`, 'admin.enableServer=false'];
  mkdirSync(data, { recursive: true });
  writeFileSync(join(data, 'myid'), `${id}`);
  writeFileSync(join(data, 'zoo.cfg'), [...own, ...timing, ...members].join('\n'));
  const args = ['-cp', classPath, 'org.apache.zookeeper.server.quorum.QuorumPeerMain', join(data, 'zoo.cfg')];
  const server = spawn('java', args, { stdio: ['ignore', 'ignore', 'pipe'] });
  server.stderr.on('data', (chunk) => {
    refusal = /Leaders epoch.*/.exec(chunk)?.[0] ?? refusal;
  });
  servers.set(id, server);
}

async function kill(id) {
  const server = servers.get(id);
  if (server.kill('SIGKILL')) await once(server, 'exit');
}

async function modeOf(id) {
  const socket = connect(clientPort(id), HOST);
  socket.write('srvr');
  const answer = await text(socket).catch(() => '');
  return /Mode: (\w+)/.exec(answer)?.[1];
}

function acceptedEpochOf(id) {
  const file = join(folder, `${id}`, 'version-2', 'acceptedEpoch');
  return existsSync(file) ? Number(readFileSync(file, 'utf8')) : 0;
}

async function withinMinute(condition) {
  const deadline = Date.now() + 60_000;
  while (Date.now() < deadline) {
    if (await condition()) return true;
    await delay(500);
  }
  return false;
}

// Server 3 hears server 1, but its answers are lost until the link is healed.
let isHealed = false;
const relay = createServer((follower) => {
  const leader = connect(quorumPort(3), HOST);
  follower.on('error', () => leader.destroy()).pipe(leader);
  leader.on('error', () => follower.destroy());
  if (isHealed) leader.pipe(follower);
  else leader.resume();
}).listen(RELAY_PORT, HOST);

try {
  start(1);
  start(3);
  if (!(await withinMinute(() => acceptedEpochOf(3) >= 3))) throw new Error('server 3 did not try to lead three times');
  await kill(3);
  isHealed = true;
  start(2);
  if (!(await withinMinute(() => modeOf(2)))) throw new Error('servers 1 and 2 elected no leader');
  start(3);
  const hasJoined = await withinMinute(() => modeOf(3));
  console.log(hasJoined ? 'Server 3 has joined.' : `Server 3 has not joined in a minute. It logs: ${refusal}`);
} finally {
  for (const id of servers.keys()) await kill(id);
  relay.close();
  rmSync(folder, { recursive: true });
}
