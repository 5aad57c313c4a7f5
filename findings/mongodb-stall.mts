/**
 * Measures how long two of three MongoDB servers take no write, if the primary fails while a secondary connects to it.
 * Usage: unshare -rn npx tsx mongodb-stall.mts MONGOD [--control]
 * With --control, the primary fails after that connection is set up.
 */
import { execFileSync, spawn } from 'node:child_process';
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Document, MongoClient } from 'mongodb';

const WAIT_MAX_MS = 600_000;
const POLL_MS = 100;
const [PRIMARY, HEALTHY, CONNECTING] = [27101, 27102, 27103];

const binary = process.argv[2] ?? 'mongod';
const isControl = process.argv.includes('--control');
const folder = mkdtempSync(join(tmpdir(), 'mongodb-stall-'));

interface Server {
  readonly host: string;
  readonly client: MongoClient;
  readonly kill: () => void;
}

function start(port: number): Server {
  const data = mkdtempSync(join(folder, `${port}-`));
  const child = spawn(binary, ['--replSet', 'stall', '--port', `${port}`, '--nounixsocket', '--dbpath', data, '--logpath', `${data}.log`]);
  const kill = (): void => void child.kill('SIGKILL');
  process.on('exit', kill);
  const host = `127.0.0.1:${port}`;
  return { host, client: new MongoClient(`mongodb://${host}/?directConnection=true&retryWrites=false`), kill };
}

const nft = (command: string): string => execFileSync('nft', [command], { encoding: 'utf8' });
const admin = (server: Server, command: Document): Promise<Document> => server.client.db('admin').command(command);

async function write(server: Server): Promise<boolean> {
  const events = server.client.db('stall').collection('events');
  return (await events.insertOne({}, { writeConcern: { w: 'majority', wtimeoutMS: 1000 } })).acknowledged;
}

async function until(what: string, holds: () => Promise<boolean>): Promise<void> {
  const deadline = Date.now() + WAIT_MAX_MS;
  while (!(await holds().catch(() => false))) {
    if (Date.now() > deadline) throw new Error(`waited ten minutes for ${what}. Logs: ${folder}`);
    await sleep(POLL_MS);
  }
}

async function syncFrom(server: Server, source: Server): Promise<void> {
  await until(`${server.host} to choose ${source.host}`, async () => {
    if ((await admin(server, { replSetGetStatus: 1 }))['syncSourceHost'] === source.host) return true;
    await admin(server, { replSetSyncFrom: source.host });
    await write(primary);
    await sleep(1000);
    return false;
  });
}

execFileSync('ip', ['link', 'set', 'lo', 'up']);
nft('add table inet stall; add set inet stall late { type inet_service; flags dynamic; }');
nft('add chain inet stall input { type filter hook input priority 0; }');

const [primary, healthy, connecting] = [start(PRIMARY), start(HEALTHY), start(CONNECTING)];
await Promise.all([primary, healthy, connecting].map((server) => admin(server, { ping: 1 })));
const members = [primary, healthy, connecting].map(({ host }, _id) => ({ _id, host, priority: _id === 0 ? 2 : 1 }));
await admin(primary, { replSetInitiate: { _id: 'stall', members } });
await until('the first write', () => write(primary));
await syncFrom(healthy, primary);
// A secondary first probes a source over a pooled connection, which has a timeout. This round fills the pool.
await syncFrom(connecting, primary);
await syncFrom(connecting, healthy);

if (!isControl) {
  // The primary still accepts a new connection, but no later packet of it arrives.
  nft(`add rule inet stall input tcp dport ${PRIMARY} tcp sport @late drop`);
  nft(`add rule inet stall input tcp dport ${PRIMARY} tcp flags syn add @late { tcp sport }`);
}
await syncFrom(connecting, primary);
// The healthy secondary gets ahead, so that only it can be elected.
await write(primary);
nft(`add rule inet stall input tcp dport ${PRIMARY} drop; add rule inet stall input tcp sport ${PRIMARY} drop`);
primary.kill();

const begin = Date.now();
await until('a write', () => Promise.any([healthy, connecting].map(write)));
console.log(`No write for ${Math.round((Date.now() - begin) / 1000)} s. Logs: ${folder}`);
process.exit();
