/** The probes and faults of the adapters with a key prefix, called directly, against servers that the test has started. */
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest';
import { etcd } from '../../../nodes/adapters/etcd/system.ts';
import { postgres } from '../../../nodes/adapters/postgres/system.ts';
import { hasProgram } from '../../../nodes/test-support/programs.ts';
import type { ProbeFunction } from '../../../src/core/index.ts';
import { deadline } from '../../support/wait.ts';
import { makeFolder } from '../support/cli.ts';
import { canStartPostgres, host, type RunningEtcd, type RunningPostgres, startEtcd, startPostgres } from './support/running-servers.ts';

const folder = makeFolder();
afterAll(() => folder.remove());
afterEach(() => vi.unstubAllEnvs());

const keyPrefix = 'fl0123456789_';

function call(probe: unknown, port = 0): Promise<unknown> {
  const ports = { client: port, peer: port, status: port };
  const node = { node: 'n1', host, ports, programs: {}, signal: new AbortController().signal, state: {}, keyPrefix };
  return Promise.resolve().then(() => (probe as ProbeFunction)(node));
}

describe.runIf(hasProgram('etcd'))('etcd', () => {
  let servers: RunningEtcd;
  beforeAll(async () => {
    servers = await startEtcd(folder.path);
  });
  afterAll(() => servers.stop());

  it('has a status that only its own keys change', async () => {
    const agree = (...bodies: unknown[]): boolean => etcd.converged(new Map(bodies.map((body, i) => [`n${i}`, body as never])));
    const first = await call(etcd.status, servers.ports[0]);
    await servers.writeAsStranger();
    const second = await call(etcd.status, servers.ports[0]);
    await servers.post('kv/put', { key: btoa(`${keyPrefix}k0`), value: btoa('1') });
    const third = await call(etcd.status, servers.ports[0]);
    expect([agree(first, second), agree(second, third)]).toEqual([true, false]);
  });

  it.each(['snapshot', 'compaction', 'member-change'])('keeps the foreign keys in the fault %s', async (name) => {
    const before = await servers.foreignData();
    // etcd refuses a new member until its voters have been connected for some time.
    await vi.waitFor(() => call(etcd.faults?.[name]?.begin, servers.ports[0]), deadline);
    expect(await servers.foreignData()).toEqual(before);
  });
});

describe.runIf(canStartPostgres())('postgres', () => {
  let servers: RunningPostgres;
  beforeAll(async () => {
    servers = await startPostgres(folder.path);
  });
  afterAll(() => servers.stop());

  function logIn(env: Readonly<Record<string, string>>): Promise<unknown> {
    for (const [name, value] of Object.entries({ ...servers.login, ...env })) vi.stubEnv(name, value);
    return call(postgres.ready, servers.ports[1]);
  }

  it.each(['disable', 'require'])('logs in with PGSSLMODE=%s', async (PGSSLMODE) => {
    await expect(logIn({ PGSSLMODE })).resolves.toBeDefined();
  });

  it.each(['verify-ca', 'verify-full'])('needs the authority with PGSSLMODE=%s', async (PGSSLMODE) => {
    await expect(logIn({ PGSSLMODE })).rejects.toThrow('self-signed');
    await expect(logIn({ PGSSLMODE, PGSSLROOTCERT: servers.certificate })).resolves.toBeDefined();
  });

  it('refuses an unknown mode and a wrong password', async () => {
    await expect(logIn({ PGSSLMODE: 'prefer' })).rejects.toThrow('PGSSLMODE: expected disable, require, verify-ca or verify-full');
    await expect(logIn({ PGSSLMODE: '', PGPASSWORD: 'wrong' })).rejects.toThrow('password authentication failed for user "tester"');
  });

  it('prepares its tables on the primary, and returns when the standby has them', async () => {
    await logIn({});
    const ports = (node: string) => ({ client: servers.ports[node === 'n1' ? 0 : 1] });
    const cluster = { nodes: ['n1', 'n2'], hosts: { n1: host, n2: host }, ports, keyPrefix, signal: new AbortController().signal };
    await postgres.prepare?.(cluster as never);
    const statuses = await Promise.all(servers.ports.map((port) => call(postgres.status, port)));
    expect(statuses).toMatchObject([{ standby: true }, { standby: false, timeline: 1 }]);
    expect(await servers.prefixes()).toEqual([keyPrefix]);
  });
});
