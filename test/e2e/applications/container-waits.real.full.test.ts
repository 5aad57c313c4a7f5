/** The times that a container gets to stop, to start and to finish, each beside the program that exceeds them. */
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

  it.each([
    [undefined, true],
    ['1s', false],
  ])('lets a program drain for 6 s unless its grace period is shorter (%s)', async (grace, hasDrained) => {
    const slow = { ...db, ...sh('trap "sleep 6; echo drained; exit" TERM; serve & wait'), stop_grace_period: grace };
    const [run] = await project.run(suiteOf({ db: slow }, { fault: { kind: 'restart', target: 'db' } }));
    expect(run?.faults).toMatchObject([{ state: 'in-force' }]);
    expect(/^drained$/m.test(run?.log('db-1') ?? '')).toBe(hasDrained);
  });

  it.each([
    ['sleep 6', undefined, 'pass'],
    ['sleep 999', '8s', 'violation'],
  ])('gives a restarted service its start period, and no more (%s)', async (warmUp, readyTimeout, outcome) => {
    const cache = {
      ...sh(`httpd -p 80; mkdir /again || ${warmUp}; touch /run/up; sleep 999`),
      expose: [80],
      tmpfs: '/run',
      healthcheck: { test: 'ls /run/up', start_period: '1m' },
    };
    const options = { fault: { kind: 'kill', target: 'cache' }, convergence: '1s', changes: { cache: { readyTimeout } } };
    const [run] = await project.run(suiteOf({ db: { ...db, depends_on: ['cache'] }, cache }, options));
    expect(run?.outcome, run?.explanation).toBe(outcome);
  });

  it.each([
    { slowly: 'sleep 11; rm /run/slow', timeout: '1m', convergence: '60s', outcome: 'pass' },
    { slowly: 'sleep 999', timeout: '11s', readyTimeout: '4s', convergence: '1s', outcome: 'violation' },
  ])('lets a health check take longer than other probes, but not for ever ($slowly)', async (row) => {
    const { slowly, timeout, readyTimeout, convergence, outcome } = row;
    const cache = {
      ...sh('mkdir /again || touch /run/slow; httpd -p 80; touch /run/up; sleep 999'),
      expose: [80],
      tmpfs: '/run',
      healthcheck: { test: `ls /run/up && if ls /run/slow; then ${slowly}; fi`, timeout },
    };
    const options = { fault: { kind: 'kill', target: 'cache' }, convergence, changes: { cache: { readyTimeout } } };
    const [run] = await project.run(suiteOf({ db: { ...db, depends_on: ['cache'] }, cache }, options));
    expect(run?.outcome, run?.explanation).toBe(outcome);
  });

  it.each([
    ['sleep 5', undefined, 254, 'Give seed `job: true` if it runs once'],
    ['sleep 999', '8s', 1, 'seed-1 exited with code 3'],
  ])('observes whether a program that a fault has failed runs once (%s)', async (rest, readyTimeout, exitCode, text) => {
    const seed = { ...sh(`mkdir /again || exec ${rest}; while nc db 80; do sleep 0.05; done; exit 3`), depends_on: ['db'] };
    const suite = suiteOf({ db, seed }, { fault: { kind: 'kill', target: 'db', for: '1s' }, changes: { seed: { readyTimeout } } });
    expect(await project.faultline('run', suite)).toMatchObject({ exitCode, all: expect.stringContaining(text) });
  });
});
