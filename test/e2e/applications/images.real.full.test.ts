import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { buildSync } from 'esbuild';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { hasProgram } from '../../../nodes/test-support/programs.ts';
import { packageUrl } from '../../../src/core/index.ts';
import { buildImage, type ImageSpec, programLayer, type Registry, startRegistry } from '../../../src/images/test-support/images.ts';
import { Project } from '../support/containers.ts';

const project = new Project();
afterAll(() => project.remove());

describe.skipIf(!['skopeo', 'docker-registry', 'etcd', 'psql'].every((name) => hasProgram(name)))('images from a registry', () => {
  let registry: Registry;
  beforeAll(async () => {
    registry = await startRegistry();
  });
  afterAll(() => registry.stop());

  /** Returns its name, as a Compose file has it. */
  async function publish(name: string, spec: ImageSpec): Promise<string> {
    const built = await buildImage(join(project.folder, 'images'), name, { compression: 'gzip', ...spec });
    return (await registry.push(built, `${name}:1`)).replace('docker://', '');
  }

  describe('three nodes of etcd, in an image without a shell', () => {
    let image: string;
    beforeAll(async () => {
      image = await publish('etcd', { layers: [programLayer(['etcd'])] });
    });
    const store = (config: string) =>
      project.write(
        'etcd.yaml',
        `name: store\nservices:\n  db: { use: etcd, image: '${image}', replicas: 3, clients: true, config: { ${config} } }`,
      );
    const quick = 'heartbeatMs: 50, electionMs: 400';

    it('pass partitions, kills and power cuts', async () => {
      const steps = [
        '{ kind: partition, shape: isolate, target: db.leader, at: 500ms, for: 1500ms }',
        '{ kind: kill, target: db.one, at: 2500ms, for: 500ms }',
        '{ kind: power-cut, target: db.one, at: 4500ms, for: 500ms }',
      ];
      const suite = project.write('suite.yaml', `name: faults\nsystem: ${store(quick)}\ntimeLimit: 6s\nnemesis: { schedule: [${steps}] }`);
      // The process in the private network then has to ask for the image.
      const runs = await project.run(suite, '--seeds', '1..5', '--world', 'namespaces');
      const held = {
        outcome: 'pass',
        checkers: { linearizability: { verdict: 'valid' }, crashes: { verdict: 'valid' } },
        faults: Array(3).fill({ state: 'in-force' }),
        images: [{ reference: image, nodes: ['db-1', 'db-2', 'db-3'] }],
      };
      expect(runs).toMatchObject(Array(5).fill(held));
    });

    it('are caught with serializable reads', async () => {
      const how = ['--nemesis', 'partition-isolate', '--time-limit', '8s', '--seeds', '1..3', '--bail'];
      const runs = await project.run('--system', store(`${quick}, serializableReads: true`), ...how);
      expect(runs.at(-1)).toMatchObject({ outcome: 'violation', checkers: { linearizability: { verdict: 'invalid' } } });
    });
  });

  describe('a Compose file with an application, a migration and PostgreSQL', () => {
    const server = `const { Pool } = require('pg');
      const pool = new Pool({ connectionString: process.env.DB }).on('error', () => {}).on('connect', (client) => client.on('error', () => {}));
      const insert = (id) => pool.query('insert into debits values ($1)', [id]);
      if (process.argv[2] === 'migrate') pool.query('create table debits (id int)').then(() => pool.end());
      else require('node:http').createServer((request, response) => {
        const id = request.url.slice('/op/'.length);
        insert(id).catch((error) => (process.env.RETRY === 'yes' ? insert(id) : Promise.reject(error)))
          .then(() => response.end(), () => response.writeHead(503).end());
      }).listen(8080);`;
    const entrypoint = `#!/bin/sh -e
      if [ ! -e "$PGDATA/PG_VERSION" ]; then initdb -N -U shop; echo 'host all all all trust' >> "$PGDATA/pg_hba.conf"; fi
      exec "$@" -k /tmp -h '*'`;
    const system = `name: shop
compose: compose.yaml
services:
  db: { speaks: postgres, url: 'postgres://shop@{address}/postgres' }
actions:
  transfer: { service: api, request: 'POST /op/{id}' }
invariants:
  each transfer is stored once:
    once: transfer
    query: { service: db, sql: select id from debits }
`;

    beforeAll(async () => {
      const version = readdirSync('/usr/lib/postgresql').at(-1);
      const [bin, lib] = ['bin', 'lib'].map((name) => `/usr/lib/postgresql/${version}/${name}`);
      const programs = [
        ...['initdb', 'postgres', 'pg_isready'].map((name) => `${bin}/${name}`),
        `${lib}/plpgsql.so`,
        `${lib}/dict_snowball.so`,
      ];
      const postgres = await publish('postgres', {
        layers: [
          programLayer(['/bin/sh', ...programs, `/usr/share/postgresql/${version}`, '/usr/share/zoneinfo/Etc']),
          [
            { path: 'entry', content: entrypoint },
            { path: 'etc/passwd', content: 'postgres:x:999:999::/:/bin/sh\n' },
            { path: 'tmp', mode: 0o1777 },
            { path: 'pg', uid: 999, gid: 999, mode: 0o700 },
          ],
        ],
        config: {
          Entrypoint: ['/entry'],
          Cmd: ['postgres'],
          Env: [`PATH=${bin}`, 'PGDATA=/pg'],
          StopSignal: 'SIGINT',
          Volumes: { '/pg': {} },
          ExposedPorts: { '5432/tcp': {} },
        },
      });
      const stdin = { contents: server, resolveDir: fileURLToPath(packageUrl('.')) };
      const [bundle] = buildSync({ stdin, bundle: true, platform: 'node', write: false }).outputFiles;
      const layers = [programLayer([process.execPath]), [{ path: 'app.js', content: bundle?.text ?? '' }]];
      const app = await buildImage(join(project.folder, 'images'), 'app', {
        layers,
        config: { Entrypoint: [process.execPath, '/app.js'] },
      });
      project.write('shop/shop.yaml', system);
      project.write(
        'shop/compose.yaml',
        `x-app: &app
  image: ${app}
  environment: { DB: 'postgres://shop@db:5432/postgres', RETRY: '\${RETRY:-no}' }
services:
  db:
    image: ${postgres}
    volumes: ['data:/pg']
    healthcheck: { test: pg_isready -h /tmp -U shop -d postgres }
  migrate: { <<: *app, command: migrate, depends_on: { db: { condition: service_healthy } } }
  api: { <<: *app, ports: ['80:8080'], depends_on: { migrate: { condition: service_completed_successfully } } }
volumes: { data: {} }
`,
      );
    });
    const shop = ['--system', './shop/shop.yaml', '--time-limit', '8s', '--seed', '1'];

    it('passes, also under power cuts', async () => {
      const [run] = await project.run(...shop, '--nemesis', 'reset,power-cut');
      expect(run?.outcome, run?.explanation).toBe('pass');
      expect(run?.checkers).toMatchObject({
        invariants: { verdict: 'valid' },
        crashes: { verdict: 'valid' },
        vacuity: { verdict: 'valid' },
      });
      expect(run?.faults.find(({ kind }) => kind === 'power-cut')).toMatchObject({ state: 'in-force', target: ['db-1'] });
    });

    it('is caught if the application repeats an insert', async () => {
      project.write('shop/.env', 'RETRY=yes\n');
      expect((await project.run(...shop))[0]?.headline).toMatch(/^Duplicate write: "each transfer is stored once"/);
    });

    it('gets a system file from init, which doctor can try', async () => {
      await project.faultline('init', 'shop', '--compose');
      expect(project.read('shop/faultline/system.yaml')).toContain('db: { speaks: postgres');
      const edited = project.read('shop/faultline/system.yaml').replace(/url: '.*'/, "url: 'postgres://shop@{address}/postgres'");
      const file = project.write('shop/faultline/system.yaml', edited.replace('/items/', '/op/').replace('from items', 'from debits'));
      const { all, exitCode } = await project.faultline('doctor', '--system', file);
      expect([exitCode, all], all).toEqual([0, expect.stringMatching(/ok +the action create is acknowledged/)]);
    });
  });
});
