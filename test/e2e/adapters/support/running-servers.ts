/** Clusters on loopback that a test starts itself, and that hold data of somebody else. */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, chownSync, mkdirSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import pg from 'pg';
import { defaultConfig, findPostgresProgram } from '../../../../nodes/adapters/postgres/server.ts';
import { hasProgram } from '../../../../nodes/test-support/programs.ts';
import { type JsonObject, orUndefined } from '../../../../src/core/index.ts';
import { killAfterFile } from '../../../support/resources.ts';
import { until } from '../../../support/wait.ts';

/** Not 127.0.0.1, so that an adapter which assumes that address fails. */
export const host = '127.0.0.2';
const NOBODY = 65_534;

export interface RunningServers {
  /** The client port of each server. */
  readonly ports: readonly number[];
  /** Everything that is not of a run. */
  foreignData(): Promise<unknown>;
  /** The prefixes of the runs that have stored something. */
  prefixes(): Promise<string[]>;
  stop(): Promise<void>;
}

export interface RunningEtcd extends RunningServers {
  post(path: string, body: JsonObject): Promise<JsonObject>;
  /** Changes the one foreign key that `foreignData` leaves out. */
  writeAsStranger(): Promise<JsonObject>;
}

const prefixPattern = /^fl[a-z0-9]{10}_/;
const base64 = (text: string): string => Buffer.from(text).toString('base64');

/** Three members, whose names are not those of nodes. */
export async function startEtcd(folder: string): Promise<RunningEtcd> {
  const free = await freePorts(6);
  const members = ['alpha', 'beta', 'gamma'].map((name, i) => ({
    name,
    client: `http://${host}:${free[i]}`,
    peer: `http://${host}:${free[i + 3]}`,
  }));
  const children = members.map(({ name, client, peer }) =>
    startServer('etcd', [
      ...['--name', name, '--data-dir', join(folder, name)],
      ...['--listen-client-urls', client, '--advertise-client-urls', client],
      ...['--listen-peer-urls', peer, '--initial-advertise-peer-urls', peer],
      ...['--initial-cluster', members.map((member) => `${member.name}=${member.peer}`).join(',')],
    ]),
  );
  async function post(path: string, body: JsonObject): Promise<JsonObject> {
    const response = await fetch(`${members[0]?.client}/v3/${path}`, { method: 'POST', body: JSON.stringify(body) });
    if (!response.ok) throw new Error(await response.text());
    return (await response.json()) as JsonObject;
  }
  const put = (key: string): Promise<JsonObject> => post('kv/put', { key: base64(key), value: base64('not JSON') });
  async function entries(): Promise<{ readonly name: string }[]> {
    const { kvs } = await post('kv/range', { key: 'AA==', range_end: 'AA==' });
    return (kvs as JsonObject[]).map((entry) => ({ ...entry, name: Buffer.from(String(entry['key']), 'base64').toString() }));
  }
  await until('etcd to accept a write', () => succeeds(put('k0')));
  for (const key of ['k1', 'k0/c1.1', 'a0', 'ids', 'lease0', 'faultline-filler']) await put(key);
  return {
    ports: free.slice(0, 3),
    post,
    writeAsStranger: () => put('kept-busy'),
    foreignData: async () => (await entries()).filter(({ name }) => !prefixPattern.test(name) && name !== 'kept-busy'),
    prefixes: async () => prefixesOf((await entries()).map(({ name }) => name)),
    stop: () => stopServers(children, 'SIGKILL'),
  };
}

export interface RunningPostgres extends RunningServers {
  /** The variables with which a user who is no superuser logs in. */
  readonly login: { readonly PGUSER: string; readonly PGPASSWORD: string; readonly PGDATABASE: string };
  /** The file of the server's own certificate. */
  readonly certificate: string;
}

export function canStartPostgres(): boolean {
  return hasProgram(orUndefined(() => findPostgresProgram(defaultConfig, 'postgres')) ?? 'postgres') && hasProgram('openssl', ['version']);
}

/** A primary, which has the last port, and a synchronous standby. */
export async function startPostgres(folder: string): Promise<RunningPostgres> {
  const [standbyPort = 0, primaryPort = 0] = await freePorts(2);
  const login = { PGUSER: 'tester', PGPASSWORD: 'correct-horse-4711', PGDATABASE: 'staging' };
  const home = join(folder, 'postgres');
  mkdirSync(home);
  // PostgreSQL refuses to run as root.
  const user = process.getuid?.() === 0 ? { uid: NOBODY, gid: NOBODY } : {};
  if (user.uid !== undefined) {
    chmodSync(folder, 0o755);
    chownSync(home, NOBODY, NOBODY);
  }
  const options = { ...user, cwd: home };
  const run = (file: string, ...args: string[]): unknown => execFileSync(file, args, { ...options, stdio: 'pipe' });
  const program = (name: string): string => findPostgresProgram(defaultConfig, name);
  const start = (name: string, port: number, ...settings: string[]): ChildProcess => {
    const all = [`port=${port}`, `listen_addresses=${host}`, 'unix_socket_directories=', 'ssl=on', ...settings];
    return startServer(program('postgres'), ['-D', name, ...all.flatMap((setting) => ['-c', setting])], options);
  };
  async function query(port: number, database: string, statement: string): Promise<JsonObject[]> {
    const client = new pg.Client({ host, port, user: 'postgres', database, ssl: false });
    await client.connect();
    return client
      .query(statement)
      .then(({ rows }) => rows)
      .finally(() => client.end());
  }
  const inStaging = (statement: string): Promise<JsonObject[]> => query(primaryPort, 'staging', statement);

  run(program('initdb'), '-D', 'primary', '-U', 'postgres', '--auth', 'trust', '--no-sync', '--no-locale');
  const rules = ['host all tester 127.0.0.0/8 scram-sha-256', 'host all,replication postgres 127.0.0.0/8 trust'];
  writeFileSync(join(home, 'primary', 'pg_hba.conf'), `${rules.join('\n')}\n`);
  const subject = ['-subj', '/CN=staging', '-addext', `subjectAltName=IP:${host}`];
  run(
    'openssl',
    'req',
    '-x509',
    '-newkey',
    'rsa:2048',
    '-nodes',
    '-keyout',
    'primary/server.key',
    '-out',
    'primary/server.crt',
    ...subject,
  );
  const primary = start('primary', primaryPort, 'synchronous_standby_names=*', 'password_encryption=scram-sha-256');
  await until('the primary', () => succeeds(query(primaryPort, 'postgres', 'select 1')));
  run(program('pg_basebackup'), '-D', 'standby', '-h', host, '-p', `${primaryPort}`, '-U', 'postgres', '-R', '-c', 'fast', '--no-sync');
  const standby = start('standby', standbyPort);
  await query(primaryPort, 'postgres', `create user tester password '${login.PGPASSWORD}'`);
  await query(primaryPort, 'postgres', 'create database staging');
  // The user may change the foreign tables, so only the adapter protects them.
  await inStaging(`
    grant create on schema public to tester;
    set role tester;
    create table kv as select 'k0' as key, 'not JSON' as value;
    create table faultline as select 'k0' as k, 'not JSON' as v;
    create table boots as select now() as started;
    create table k0 as select 1 as id`);
  await until('the standby', () => succeeds(query(standbyPort, 'staging', 'table k0')));

  const tables = async (): Promise<string[]> =>
    (await inStaging("select tablename from pg_tables where schemaname = 'public' order by 1")).map(({ tablename }) => String(tablename));
  return {
    ports: [standbyPort, primaryPort],
    login,
    certificate: join(home, 'primary', 'server.crt'),
    async foreignData() {
      const foreign = (await tables()).filter((name) => !prefixPattern.test(name));
      return Promise.all(foreign.map(async (name) => [name, await inStaging(`select xmin::text, * from ${name}`)]));
    },
    prefixes: async () => prefixesOf(await tables()),
    stop: () => stopServers([standby, primary], 'SIGQUIT'),
  };
}

function prefixesOf(names: readonly string[]): string[] {
  return [...new Set(names.flatMap((name) => prefixPattern.exec(name)?.[0] ?? []))];
}

export function startServer(file: string, args: readonly string[], options = {}): ChildProcess {
  const child = spawn(file, args, { ...options, stdio: 'ignore', detached: true });
  killAfterFile(child);
  return child;
}

export async function stopServers(children: readonly ChildProcess[], signal: NodeJS.Signals): Promise<void> {
  const running = children.filter(({ exitCode, signalCode }) => exitCode === null && signalCode === null);
  const exits = running.map((child) => once(child, 'exit'));
  for (const child of running) child.kill(signal);
  await Promise.all(exits);
}

export async function freePorts(count: number): Promise<number[]> {
  const servers = Array.from({ length: count }, () => createServer().listen(0, host));
  await Promise.all(servers.map((server) => once(server, 'listening')));
  const ports = servers.map((server) => (server.address() as AddressInfo).port);
  await Promise.all(servers.map((server) => once(server.close(), 'close')));
  return ports;
}

function succeeds(promise: Promise<unknown>): Promise<boolean> {
  return promise.then(
    () => true,
    () => false,
  );
}
