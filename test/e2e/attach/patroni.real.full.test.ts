/** Real Patroni, which stops a primary that cannot renew its lock, and starts it again as a standby. */
import { existsSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, beforeEach, describe, expect, it } from 'vitest';
import { hasProgram } from '../../../nodes/test-support/programs.ts';
import { etcdProgram, hasLab, type Lab, type LabProgram, startLab } from '../support/lab.ts';
import { makeProject } from '../support/own-project.ts';
import { attachInLab, writeAttachFile } from './support/attached-lab.ts';

const { path: cwd, remove } = makeProject();
afterAll(remove);

const VERSIONS = '/usr/lib/postgresql';
const programs = join(VERSIONS, (existsSync(VERSIONS) ? readdirSync(VERSIONS).at(-1) : undefined) ?? '', 'bin');
const hasAll = hasLab('ssh') && [join(programs, 'postgres'), 'patroni', 'etcd'].every((name) => hasProgram(name, ['--version']));

/** Each host has a member of etcd, so a partitioned host loses its lock. 20 s is the shortest lock that Patroni accepts. */
const patroniProgram: LabProgram = (node, address, addresses) => {
  const settings = {
    scope: 'lab',
    name: node,
    restapi: { listen: `${address}:8008`, connect_address: `${address}:8008` },
    etcd3: { host: `${address}:2379` },
    watchdog: { mode: 'off' },
    bootstrap: {
      initdb: ['no-sync', 'data-checksums'],
      dcs: {
        ttl: 20,
        loop_wait: 2,
        retry_timeout: 3,
        synchronous_mode: true,
        synchronous_mode_strict: true,
        postgresql: { use_pg_rewind: true },
      },
    },
    postgresql: {
      bin_dir: programs,
      data_dir: '/run/patroni/data',
      pgpass: '/run/patroni/pgpass',
      listen: `${address}:5432`,
      connect_address: `${address}:5432`,
      parameters: { unix_socket_directories: '/run/patroni', shared_buffers: '16MB', dynamic_shared_memory_type: 'mmap' },
      pg_hba: ['local all all trust', 'host all,replication all all trust'],
      authentication: { superuser: { username: 'postgres' }, replication: { username: 'postgres' } },
    },
  };
  return [
    `(${etcdProgram(node, address, addresses)}) > /run/etcd.log 2>&1 &`,
    'install -d -o nobody /run/patroni',
    `echo '${JSON.stringify(settings)}' > /run/patroni.yaml`,
    'exec setpriv --reuid nobody --regid 65534 --clear-groups patroni /run/patroni.yaml',
  ].join('\n');
};

const longPartition = {
  name: 'demotion',
  system: 'postgres',
  workload: 'register',
  rate: 20,
  timeLimit: '35s',
  limits: { minOkDuringFaults: 0 },
  nemesis: { schedule: [{ kind: 'partition', shape: 'isolate', target: 'leader', at: '1s', for: '28s' }] },
};

describe.skipIf(!hasAll)('Patroni', { timeout: 600_000 }, () => {
  let lab: Lab;

  beforeEach(async () => {
    lab = await startLab({ transport: 'ssh', program: patroniProgram });
    const roles = async (): Promise<string[]> => {
      const { members } = JSON.parse(await lab.on('n1', `curl -sf --noproxy '*' ${lab.addresses['n1']}:8008/cluster`));
      return members.flatMap(({ role, state }: { role: string; state: string }) => (/running|streaming/.test(state) ? role : [])).sort();
    };
    await expect.poll(roles, { timeout: 120_000, interval: 500 }).toEqual(['leader', 'replica', 'sync_standby']);
    writeFileSync(join(cwd, 'demotion.yaml'), JSON.stringify(longPartition));
  }, 180_000);
  afterEach(() => lab?.stop());

  function run(keys: object, ...args: string[]) {
    const nodes = Object.fromEntries(lab.nodes.map((node) => [node, `${lab.addresses[node]}:5432`]));
    writeAttachFile(cwd, lab, { nodes, pid: 'head -n 1 /run/patroni/data/postmaster.pid', kill: undefined, start: 'true', ...keys });
    return attachInLab(lab, cwd, 'run', ...args).ended;
  }

  it('passes three default runs, and a partition of its primary that outlasts its lock, with the declaration', async () => {
    const declared = { plannedRestarts: true, logs: undefined };
    for (const seed of ['1', '2', '3']) {
      const { code, stdout, stderr } = await run(declared, '--system', 'postgres', '--seed', seed);
      expect(code, stdout + stderr).toBe(0);
    }
    const { code, stdout } = await run(declared, 'demotion.yaml', '--seed', '1');
    expect([code, stdout]).toEqual([0, expect.stringMatching(/a manager restarted n\d.*`plannedRestarts`/)]);
  });

  it('passes that partition with its log in place of the declaration', async () => {
    const { code, stdout } = await run({}, 'demotion.yaml', '--seed', '1');
    expect([code, stdout]).toEqual([0, expect.stringMatching(/a manager restarted n\d.*the log shows/)]);
  });

  it('fails it with neither, and the finding names the declaration', async () => {
    const { code, stdout } = await run({ logs: undefined }, 'demotion.yaml', '--seed', '1');
    expect([code, stdout]).toEqual([1, expect.stringMatching(/A node crashed.*`plannedRestarts: true`/s)]);
  });
});
