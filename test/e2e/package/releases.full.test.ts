/** The simulated plans, baselines and searches that each release stored run again. releases.integration.test.ts has the quick tests. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import type { FaultStep } from '../../../src/core/index.ts';
import { built, cli, exitCodes, fixtures, readJson, releases, runOf, storedRunsOf, useRelease } from './support/releases.ts';

/** This plan of edition 1 needs the steps that its scenario took then. */
const LOSES_ITS_BUG = 'failing-1';

describe("a plan whose bug today's scenarios miss", () => {
  useRelease('c864e25e');

  it('follows its stored faults, and its pass proves no fix', async () => {
    const run = runOf(LOSES_ITS_BUG);
    const replayed = await built('replay', run);
    expect(replayed).toMatchObject({ code: 1, stdout: expect.stringMatching(/^different outcome\n.*\n +outcome +pass/s) });
    expect(await built('run', join(run, 'plan.json'))).toMatchObject({ code: 0, stdout: expect.stringContaining('proves no fix') });
    const faultsOf = (folder: string) =>
      readJson(join(folder, 'plan.json')).faults.map(({ when: _when, forMs: _forMs, ...fault }: FaultStep) => fault);
    expect(faultsOf('results/latest')).toEqual(expect.arrayContaining(faultsOf(run)));
  });
});

describe.each(releases)('release %s', (release) => {
  useRelease(release);

  const simulated = storedRunsOf(release).filter(({ world, name }) => world === 'simulated' && name !== LOSES_ITS_BUG);

  it.each(simulated)('stored $folder, which replays and runs with its outcome', async ({ folder, outcome }) => {
    const replayed = await built('replay', folder);
    expect(replayed).toMatchObject({ code: 0, stdout: expect.stringMatching(/^(identical|same outcome)\n/) });
    expect(await built('run', join(folder, 'plan.json'))).toMatchObject({ code: exitCodes[outcome] });
  });

  it.each(['stored', 'bug-stale-read-shrunk'])('stored the run %s, whose replay has a stable digest', async (plan) => {
    const { stdout } = await cli('replay', runOf(plan));
    expect(stdout).toMatch(/digest +[0-9a-f]{64}/);
    expect((await cli('replay', runOf(plan))).stdout).toBe(stdout);
  });

  it('stored a run that can be exported', async () => {
    for (const format of ['csv', 'jepsen-edn', 'shiviz', 'chrome-trace']) {
      const exported = await cli('report', runOf('stored'), '--export', format, '--output', '-');
      expect(exported).toMatchObject({ code: 0, stdout: expect.stringContaining('n1') });
    }
  });

  it('stored a violation that shrinks', async () => {
    const { code, stdout } = await cli('shrink', runOf('bug-stale-read-shrunk'));
    expect(code).toBe(0);
    // The run of c864e25e appends, and the others write.
    const finding = release === 'c864e25e' ? 'missed an acknowledged write' : 'saw neither that write nor one that replaced it';
    expect(stdout).toMatch(new RegExp(`${finding}.*nothing else can be removed`, 's'));
  });
});

describe.each(releases.filter((release) => existsSync(join(fixtures, release, 'bugs.json'))))('the bugs.json of %s', (release) => {
  useRelease(release);

  it('is the baseline of a new search', async () => {
    expect(await cli('bugs', 'run', 'stale-read', '--jobs', '1', '--baseline', 'bugs.json')).toMatchObject({ code: 0 });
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
});

describe('what c864e25e added', () => {
  useRelease('c864e25e');

  it.each(['default-1.yaml', 'default-2.yaml'])('the default run of %s is compared with its baseline', async (suite) => {
    const { code, stdout } = await cli('run', suite, '--world', 'simulated', '--reporter', 'json');
    expect(JSON.parse(stdout).gate).toContainEqual(expect.objectContaining({ limit: 'baseline-ok', state: 'met' }));
    expect(code).toBe(0);
  });
});
