/**
 * The examples and stored plans of each release still run. These tests search for long, or have real runs that depend on random faults,
 * races or short deadlines. The other tests of releases are in releases.integration.test.ts.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { debianPython, hasProgram } from '../../../nodes/test-support/programs.ts';
import { findProgram } from '../../../src/cluster/local/system-programs.ts';
import { buildImage, programLayer } from '../../../src/images/test-support/images.ts';
import { startCli } from '../support/cli.ts';
import { at, built, readJson, runOf, useRelease } from './support/releases.ts';

// dd35473 has the module and the suite of ce345fe, and 093a4ed and 9c896c45 have all its examples.
describe.each([
  ['69bd3a9', 'local'],
  ['ce345fe', 'simulated'],
  ['c8378ab4', 'simulated'],
])('the module that %s documented', (release, world) => {
  useRelease(release);

  it(`passes in the world ${world}, and its bug is found`, async () => {
    expect(await built('run', 'examples/suite.yaml', '--world', world)).toMatchObject({ code: 0 });
  });
});

describe('the deprecated spellings of 69bd3a9', () => {
  useRelease('69bd3a9');

  it('`leads` aims a fault at the leader, and `tell` reaches the user', async () => {
    const module = `import { defineSystem } from 'faultline/system';
      import { raft } from './node_modules/faultline/dist/nodes/raft/system.js';
      const { launch, config, converged } = raft;
      export default defineSystem({
        name: 'mine', traced: true, framed: true, appliesOnce: true, launch, config, converged,
        client: (context) => (context.tell?.('hello from the client'), raft.client(context)),
        leads: (event) => (event.event === 'lead' ? event.term : undefined),
      });`;
    writeFileSync(at('mine.mjs'), module);
    const nemesis = { schedule: [{ kind: 'power-cut', target: 'leader', at: '1s', for: '1s' }] };
    const suite = {
      name: 'mine',
      system: './mine.mjs',
      nodes: 3,
      workload: 'kv',
      timeLimit: '6s',
      limits: { minOkDuringFaults: 0 },
      nemesis,
    };
    writeFileSync(at('mine.yaml'), JSON.stringify(suite));
    expect(await built('run', 'mine.yaml')).toMatchObject({ code: 0, stderr: expect.stringContaining('hello from the client') });
    const [{ state, target }] = readJson('results/latest/verdict.json').faults;
    expect(state).toBe('in-force');
    expect(readFileSync(at(`results/latest/trace/${target[0]}.jsonl`), 'utf8')).toMatch(/"boot":1,.*"event":"lead"/);
  });
});

describe('what dd35473 added', () => {
  useRelease('dd35473');

  it.each([
    ['run examples/queue/suite.yaml', 0],
    ['sim --system ./examples/protocol/system.mjs --nemesis kill,power-cut,pause --seeds 1..200 --bug early-answers --jobs 1', 1],
    ['bugs run stale-read --jobs 1 --baseline bugs.json', 0],
  ])('faultline %s', async (command, code) => {
    expect(await built(...command.split(' '))).toMatchObject({ code });
  });
});

describe('what 093a4ed added', () => {
  useRelease('093a4ed');

  it("the application's plan runs again on real processes", async () => {
    expect(await built('run', join(runOf('application'), 'plan.json'))).toMatchObject({ code: 0 });
  });

  it.skipIf(!hasProgram('psql'))('the documented system with PostgreSQL runs, and its bug is found', async () => {
    expect(
      await built('run', '--system', './application/booking.yaml', '--nemesis', 'none', '--time-limit', '2s', '--rate', '0'),
    ).toMatchObject({
      code: 1,
      stdout: expect.stringContaining('"no double booking" does not hold'),
    });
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

  it('the violation in a failover shrinks', async () => {
    const { code, stdout } = await built('shrink', runOf('failover'));
    expect(code).toBe(0);
    expect(stdout).toMatch(
      / [12] faults?: Leader completeness violated.*Then: .*missed an acknowledged write.*nothing else can be removed/s,
    );
  });

  it('the plan of the failovers runs again on real processes', async () => {
    expect(await built('run', join(runOf('real-failover'), 'plan.json'))).toMatchObject({ code: 0 });
    expect(readJson('results/latest/verdict.json').faults).not.toEqual([]);
  });
});

describe('what ccb0873b added', () => {
  useRelease('ccb0873b');

  it('the documented store and application have their bugs', async () => {
    const simulated = ['--world', 'simulated', '--seed', '1'];
    expect(await built('run', 'examples/faultline.yaml', ...simulated)).toMatchObject({ code: 1 });
    expect(await built('run', '--system', './application/shop.yaml', ...simulated)).toMatchObject({
      code: 1,
      stdout: expect.stringContaining('took effect more than once'),
    });
  });

  it.skipIf(!hasProgram('redis-server') || !hasProgram(debianPython, ['-c', 'import redis']))(
    'the plan with a client program runs again',
    async () => {
      const env = { PATH: dirname(debianPython) + delimiter + process.env['PATH'] };
      expect(await startCli(at(), ['run', join(runOf('program-client'), 'plan.json')], env).ended).toMatchObject({ code: 0 });
    },
  );
});

describe.each(['9c896c45', 'c8378ab4', 'ccb0873b'])('what %s stored', (release) => {
  useRelease(release);

  it('bugs.json is the baseline of a new search', async () => {
    expect(await built('bugs', 'run', 'stale-read', '--jobs', '1', '--baseline', 'bugs.json')).toMatchObject({ code: 0 });
  });
});
