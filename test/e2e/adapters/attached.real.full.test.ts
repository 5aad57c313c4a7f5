/** The adapters `etcd` and `postgres` on clusters that already run, and that hold foreign data with the names of ours. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { hasProgram } from '../../../nodes/test-support/programs.ts';
import { packageUrl } from '../../../src/core/index.ts';
import { latestRun, makeFolder } from '../support/cli.ts';
import { type AttachedRun, expectPass, expectTwoPasses, runAttached } from './support/attached-runs.ts';
import { canStartPostgres, type RunningEtcd, type RunningPostgres, startEtcd, startPostgres } from './support/running-servers.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

const STRANGER_PAUSE_MS = 20;

const plainModule = `
  import { defineSystem, error, httpClient, ok } from '${packageUrl('dist/src/system/index.js')}';
  export default defineSystem({
    name: 'mine',
    status: '/version',
    operations: ['read', 'write'],
    client: httpClient({
      request({ key, value, readOnly }) {
        const body = readOnly ? { key: btoa(key) } : { key: btoa(key), value: btoa(value) };
        return { method: 'POST', path: readOnly ? '/v3/kv/range' : '/v3/kv/put', body };
      },
      result(operation, { status, body }) {
        if (status !== 200) return error('internal');
        return ok(body.count === '1' ? atob(body.kvs[0].value) : null);
      },
    }),
  });`;

describe.runIf(hasProgram('etcd'))('etcd', () => {
  let servers: RunningEtcd;
  beforeAll(async () => {
    servers = await startEtcd(folder.path);
  });
  afterAll(() => servers.stop());
  const run = (workload: string): AttachedRun => ({ folder: folder.path, system: 'etcd', workload, servers });

  function keepWriting(afterWrite: (revision: string) => unknown = () => {}): void {
    const write = async (): Promise<unknown> => afterWrite(Object((await servers.writeAsStranger())['header']).revision);
    const timer = setInterval(() => write().catch(() => {}), STRANGER_PAUSE_MS);
    onTestFinished(() => clearInterval(timer));
  }

  const workloads = ['kv', 'register', 'set', 'lock', 'list-append', 'rw-register', 'bank', 'watch', 'lease'];
  it.each(workloads)('passes %s twice while a stranger writes, and compacts nothing', async (workload) => {
    keepWriting();
    await expectTwoPasses(run(workload));
    await expect(servers.post('kv/range', { key: btoa('k0'), revision: '2' })).resolves.toMatchObject({ count: '1' });
  });

  it('passes twice with a module that knows nothing of prefixes', async () => {
    writeFileSync(join(folder.path, 'mine.mjs'), plainModule);
    await expectTwoPasses({ ...run('register'), system: './mine.mjs' });
  });

  it('passes watch while a stranger compacts', async () => {
    keepWriting((revision) => Number(revision) % 20 === 0 && servers.post('kv/compaction', { revision }));
    await expectPass(run('watch'));
  });

  it('refuses unique-ids, whose counter is not its own', async () => {
    const before = await servers.foreignData();
    const { error } = await runAttached(run('unique-ids'));
    expect(error?.message).toContain('"generate" of the workload unique-ids names no key');
    expect(await servers.foreignData()).toEqual(before);
  });
});

describe.runIf(canStartPostgres())('postgres', () => {
  let servers: RunningPostgres;
  beforeAll(async () => {
    servers = await startPostgres(folder.path);
  });
  afterAll(() => servers.stop());
  const run = (workload: string): AttachedRun => ({ folder: folder.path, system: 'postgres', workload, servers, env: servers.login });

  it.each(['list-append', 'rw-register', 'bank', 'register', 'kv', 'set'])('passes %s twice with a standby', async (workload) => {
    await expectTwoPasses(run(workload));
  });

  it('passes at one address with TLS, and stores no password', async () => {
    const env = { ...servers.login, PGSSLMODE: 'verify-full', PGSSLROOTCERT: servers.certificate };
    await expectPass({ ...run('list-append'), ports: servers.ports.slice(-1), env });
    const files = readdirSync(latestRun(folder.path), { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
    expect(files.map(({ name }) => name)).toContain('plan.json');
    const leaking = files.filter(({ parentPath, name }) => readFileSync(join(parentPath, name)).includes(servers.login.PGPASSWORD));
    expect(leaking).toEqual([]);
  });
});
