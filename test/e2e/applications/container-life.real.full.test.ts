/** What faults and verdicts make of Compose services that share a volume, run once, or open several ports or none. */
import { chownSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { hasProgram } from '../../../nodes/test-support/programs.ts';
import { Project } from '../support/containers.ts';
import { buildAppImage, writeLifeSuite } from './support/life.ts';
import { sh } from './support/probes.ts';

const project = new Project();
afterAll(() => project.remove());

const suiteOf = writeLifeSuite.bind(undefined, project);

describe.skipIf(!hasProgram('busybox', ['true']))('a Compose project', () => {
  beforeAll(() => buildAppImage(project));
  const db = { expose: [80], volumes: ['data:/data'] };
  const cut = { kind: 'power-cut', target: 'db' };

  it.each([
    ['a volume', 'data:/data', 'data:/data:ro'],
    ['a part of a folder', './site/db:/data', './site:/site'],
  ])('loses unsynced writes to %s that another service sees', async (_, written, seen) => {
    project.write('site/page', 'text');
    const services = { db: { ...db, volumes: [written] }, backup: { ...sh('sleep 999'), volumes: [seen] } };
    const [run] = await project.run(suiteOf(services, { fault: cut, afterWrite: 'true' }));
    expect(run).toMatchObject({ headline: expect.stringMatching(/^Lost write/), faults: [{ target: ['db-1', 'backup-1'] }] });
  });

  it.each(['power-cut', 'kill'])('shows synced writes to a reader that started first, after a %s of the writer', async (kind) => {
    const services = { db: { ...db, depends_on: ['backup'] }, backup: { ...sh('sleep 999'), volumes: ['data:/data:ro'] } };
    const [run] = await project.run(suiteOf(services, { fault: { ...cut, kind }, reader: 'backup' }));
    expect(run?.outcome, run?.explanation).toBe('pass');
  });

  it.skipIf(process.getuid?.() !== 0).each([
    ['owner', 70, -1],
    ['group', -1, 70],
  ])('writes to mounted files of another %s', async (name, uid, gid) => {
    project.write(`${name}/app/logs/old`, 'old');
    for (const path of ['logs', 'logs/old']) chownSync(join(project.folder, name, 'app', path), uid, gid);
    const writer = { ...db, ...sh('cd /site/app/logs && echo er >> old && mv old new && cat new && serve'), volumes: [`./${name}:/site`] };
    const [run] = await project.run(suiteOf({ db: writer }));
    expect(run?.log('db-1')).toMatch(/^older$/m);
    expect(project.read(`${name}/app/logs/old`)).toBe('old');
  });

  it('waits for the port that its action names, and not for that of a side program', async () => {
    const services = { db: { entrypoint: ['sh', '-c', 'httpd -p 79; sleep 999'] } };
    const { all } = await project.faultline(
      'run',
      suiteOf(services, { afterWrite: 'nc localhost 80', changes: { db: { readyTimeout: '6s' } } }),
    );
    expect(all).toContain('waiting for db-1 to open port 80. If db serves on another one, give it `ports`; if on none, `worker: true`');
  });

  it.each([
    ['first', [80, 79]],
    ['second', [79, 80]],
  ])('fails if its %s published port stays closed', async (_, ports) => {
    const watcher = sh('httpd -p 80; own=$(pidof httpd); httpd -p 79; await "ls /data/[0-9]*"; kill $own; sleep 999');
    const [run] = await project.run(
      suiteOf({ db: { ...watcher, ports, healthcheck: { test: 'nc localhost 79' } } }, { convergence: '2s' }),
    );
    expect(run?.outcome, run?.explanation).toBe('violation');
    expect(JSON.stringify(run?.checkers)).toContain('its port 80 is closed');
  });

  it.each([
    [undefined, 'violation'],
    [true, 'pass'],
  ])('takes a service that opens the port of its image for a server (worker: %s)', async (worker, outcome) => {
    const watcher = { ...sh('httpd -p 79; touch /up; sleep 999'), healthcheck: { test: 'ls /up' } };
    const options = { afterWrite: '(killall httpd; true)', changes: { db: { worker } }, convergence: worker ? '60s' : '2s' };
    const [run] = await project.run(suiteOf({ db: watcher }, options));
    expect(run?.outcome, run?.explanation).toBe(outcome);
    expect(JSON.stringify(run?.checkers).includes('its port 79 is closed')).toBe(outcome === 'violation');
  });

  it.each([
    [[80], ['resets reach port 3000 of api']],
    [[80, 3000], []],
  ])('names a dialled port that resets miss (expose: %j)', async (expose, open) => {
    const api = { ...sh('httpd -p 3000 -h /etc; serve'), expose };
    const dialler = { ...db, ...sh('await "wget -O- api:3000/passwd"; serve'), depends_on: ['api'] };
    const [run] = await project.run(suiteOf({ db: dialler, api }, { fault: { kind: 'reset', between: ['db', 'api'] } }));
    expect(run?.goals?.map(({ what }) => what).filter((what) => what.startsWith('resets reach'))).toEqual(open);
  });

  it('waits for a service that only a step dials, by its name in the Compose file', async () => {
    const steps = [{ service: 'my_api', request: 'GET /passwd' }];
    const [run] = await project.run(suiteOf({ db, my_api: sh('httpd -f -p 79 -h /etc') }, { steps }));
    expect(run?.outcome, run?.explanation).toBe('pass');
    const { services } = JSON.parse(project.read('results/latest/plan.json')).system;
    expect(services).toContainEqual(expect.objectContaining({ name: 'my-api', runs: 'server' }));
  });

  it.each([
    ['on-failure:1', undefined, 255],
    ['on-failure:2', undefined, 0],
    ['on-failure:1', 'on-failure', 0],
  ])('limits the restarts of a program that fails twice (%s, replaced by %s)', async (restart, own, exitCode) => {
    const failing = { ...db, ...sh('echo >> /starts; test $(wc -l < /starts) = 3 && serve'), restart };
    expect(await project.faultline('run', suiteOf({ db: failing }, { changes: { db: { restart: own } } }))).toMatchObject({ exitCode });
  });

  it('lets a program use a grace period beyond the default', async () => {
    const slow = { ...db, ...sh('trap "sleep 11; echo drained; exit" TERM; serve & wait'), stop_grace_period: '1m' };
    const [run] = await project.run(suiteOf({ db: slow }, { fault: { kind: 'restart', target: 'db' } }));
    expect(run?.log('db-1')).toMatch(/^drained$/m);
  });

  it.each([
    [[], ['power cuts of what db-1 wrote to /srv/ids']],
    [['/srv/ids'], []],
  ])('names a mounted file that a power cut misses (data: %j)', async (data, missed) => {
    project.write('ids', 'old');
    const services = { db: { ...db, ...sh('echo new >> /srv/ids && serve'), volumes: ['data:/data', './ids:/srv/ids'] } };
    const [run] = await project.run(suiteOf(services, { fault: cut, changes: { db: { data } } }));
    expect(run?.outcome, run?.explanation).toBe('pass');
    expect(run?.goals?.map(({ test }) => test).filter((test) => test.includes('wrote to'))).toEqual(missed);
    expect(project.read('ids')).toBe('old');
  });

  it('lets a health check take longer than other probes', async () => {
    const healthcheck = { test: 'ls /checked || { sleep 11; touch /checked; }', timeout: '1m' };
    const [run] = await project.run(suiteOf({ db: { ...db, healthcheck } }));
    expect(run?.outcome, run?.explanation).toBe('pass');
  });

  it('refuses connections to a server until it listens, though they pass a proxy', async () => {
    const api = { ...db, ...sh('touch /data/started; await "ls /data/dialled"; serve') };
    const script = 'await "ls /data/started"; nc api 80; touch /data/dialled; await "nc api 80"; serve';
    const [run] = await project.run(suiteOf({ db: { ...db, ...sh(script) }, api }, { fault: { kind: 'reset', between: ['db', 'api'] } }));
    expect(run?.log('db-1')).toMatch(/Connection refused\nserving/);
  });

  it('needs no field for a script that ends before the faults', async () => {
    const [run] = await project.run(
      suiteOf({ db: { ...db, depends_on: ['seed'] }, seed: sh('true') }, { changes: { seed: { ready: { exec: 'false' } } }, fault: cut }),
    );
    expect(run).toMatchObject({ outcome: 'pass', note: expect.stringContaining('seed-1 ended with exit code 0') });
    expect(run?.goals?.filter(({ what }) => what.includes('seed'))).toEqual([]);
  });

  it.each([
    [undefined, 254, 'Give seed `job: true` if it runs once'],
    [false, 1, 'seed-1 exited'],
  ])('does not guess why a worker ends with 0 after a fault (job: %s)', async (job, exitCode, text) => {
    // The health check keeps each start waiting until the script has got as far as it will.
    const seed = {
      ...sh('test ! -e /again || exit 0; touch /again /run/up; sleep 999'),
      tmpfs: '/run',
      healthcheck: { test: 'ls /run/up' },
    };
    const suite = suiteOf({ db, seed }, { fault: { kind: 'kill', target: 'seed' }, changes: { seed: { job } } });
    expect(await project.faultline('run', suite)).toMatchObject({ exitCode, all: expect.stringContaining(text) });
  });
});
