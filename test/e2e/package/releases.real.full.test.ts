/** The stored plans of each release that run on real processes. The simulated ones are in releases.full.test.ts. */
import { delimiter, dirname, join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { debianPython, hasProgram } from '../../../nodes/test-support/programs.ts';
import { findProgram } from '../../../src/cluster/local/system-programs.ts';
import { buildImage, programLayer } from '../../../src/images/test-support/images.ts';
import { startCli } from '../support/cli.ts';
import { at, built, readJson, runOf, useRelease } from './support/releases.ts';

describe('what 093a4ed added', () => {
  useRelease('093a4ed');

  it("the application's plan runs again on real processes", async () => {
    expect(await built('run', join(runOf('application'), 'plan.json'))).toMatchObject({ code: 0 });
  });

  it.skipIf(!hasProgram('busybox', ['true']))('the plan of the Compose system runs again', async () => {
    const applets = ['sh', 'httpd', 'sync', 'ls'].map((name) => ({ path: `bin/${name}`, symlink: 'busybox' }));
    const busybox = { path: 'bin/busybox', from: findProgram('busybox') ?? '' };
    await buildImage(at('images'), 'busybox', { layers: [programLayer(['busybox']), [busybox, ...applets]] });
    const { ended } = startCli(at(), ['run', join(runOf('compose'), 'plan.json')], { XDG_CACHE_HOME: at('cache') });
    expect(await ended).toMatchObject({ code: 0 });
  });
});

describe('what c8378ab4 added', () => {
  useRelease('c8378ab4');

  it('the plan of the failovers runs again on real processes', async () => {
    expect(await built('run', join(runOf('real-failover'), 'plan.json'))).toMatchObject({ code: 0 });
    expect(readJson('results/latest/verdict.json').faults).not.toEqual([]);
  });
});

describe('what ccb0873b added', () => {
  useRelease('ccb0873b');

  it.skipIf(!hasProgram('redis-server') || !hasProgram(debianPython, ['-c', 'import redis']))(
    'the plan with a client program runs again',
    async () => {
      const env = { PATH: dirname(debianPython) + delimiter + process.env['PATH'] };
      expect(await startCli(at(), ['run', join(runOf('program-client'), 'plan.json')], env).ended).toMatchObject({ code: 0 });
    },
  );
});
