import { existsSync, readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import type { Plan } from '../../../src/core/index.ts';
import { directedEntry, expandEntry, overrideEntry } from '../../../src/run/index.ts';
import { makeFolder, runCli, startCli, until } from '../support/cli.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

/** Writes a plan file: the first power cut of a directed plan with its bug, simulated unless `change` says otherwise. */
function writePlan(name: string, change: (plan: Plan) => Plan = (plan) => plan): string {
  const { plan } = expandEntry(
    overrideEntry(directedEntry('raft', 'ack-before-fsync', name), { bugs: ['ack-before-fsync'], nodeArgs: [] }),
    1,
  );
  const file = join(folder.path, `${name}.json`);
  const short = { ...plan, world: 'simulated', faults: plan.faults.slice(0, 1), phases: { ...plan.phases, safetyMs: 4000 } } as const;
  writeFileSync(file, JSON.stringify(change(short)));
  return file;
}

it('shrinks a plan, describes the violation, and stores a run that can be shrunk again', async () => {
  // The budget is never reached, so the result does not depend on the speed of the machine.
  const text = await runCli(folder.path, 'shrink', writePlan('lost'), '--budget', '1h');
  expect(text).toMatchObject({ code: 0 });
  expect(text.stdout).toMatch(/^\d nodes?, \d operations?, \d faults?: .+ not on its own disk yet\.\n/);
  expect(text.stdout).toMatch(/^ {2}Then: .+ acknowledged( write)?\b/m);
  expect(text.stdout).toContain('npx faultline replay');
  const json = await runCli(folder.path, 'shrink', 'results/latest', '--reporter', 'json', '--budget', '1h');
  expect(json.code).toBe(0);
  const { before, after, dir, digest, ...others } = JSON.parse(json.stdout);
  expect(others).toEqual({ end: 'minimal' });
  expect(before).toEqual(after);
  expect(after.operations).toBeLessThanOrEqual(8);
  expect(after.faults).toBeLessThanOrEqual(6);
  expect(dir).toBe(realpathSync(join(folder.path, 'results', 'latest')));
  expect(JSON.parse(readFileSync(join(dir, 'verdict.json'), 'utf8'))).toMatchObject({ digest, outcome: 'violation' });
  expect(existsSync(join(dir, 'report.html'))).toBe(true);
});

it('returns the smallest plan so far when it is interrupted', async () => {
  const { child, ended } = startCli(folder.path, ['shrink', writePlan('interrupted'), '--reporter', 'json']);
  let stderr = '';
  child.stderr?.on('data', (bytes) => {
    stderr += String(bytes);
  });
  // The program handles signals at the latest when it reports its first trial.
  await until('the first trial', () => stderr.includes('1 trial:'));
  child.kill('SIGINT');
  const { code, stdout } = await ended;
  expect(code).toBe(0);
  expect(JSON.parse(stdout)).toMatchObject({ after: { nodes: expect.any(Number) } });
});

it('shrinks a default run to a part of one scenario, tells its elections, and passes without the bug', async () => {
  expect((await runCli(folder.path, 'run', '--bug', 'answer-by-index', '--world', 'simulated', '--seed', '11')).code).toBe(1);
  const { code, stdout, stderr } = await runCli(folder.path, 'shrink', 'results/latest', '--budget', '1h');
  expect(code).toBe(0);
  // The last step has the size of the result.
  const [size] = stdout.split(':');
  expect(stderr.trimEnd().split('\n').at(-1)).toMatch(new RegExp(`^\\d+ s, \\d+ trials: ${size}$`));
  expect(stdout.match(/^ {2}Scenario [a-z-]+: /gm)).toHaveLength(1);
  expect(stdout.match(/ n\d becomes the leader of term \d+$/gm)?.length).toBeGreaterThan(1);
  const plan: Plan = JSON.parse(readFileSync(join(folder.path, 'results', 'latest', 'plan.json'), 'utf8'));
  expect(plan.faults.length).toBeLessThanOrEqual(3);
  expect(plan.limits.maxIdleFaults).toBeUndefined();
  writeFileSync(join(folder.path, 'fixed.json'), JSON.stringify({ ...plan, system: { ...plan.system, variants: {} } }));
  expect((await runCli(folder.path, 'run', 'fixed.json')).code).toBe(0);
});

it('refuses a run that lacks its environment, has no violation, or does not exist', async () => {
  const cases: readonly [string, string][] = [
    [writePlan('local', (plan) => ({ ...plan, world: 'local', system: { ...plan.system, env: ['PASSWORD'] } })), 'env-missing'],
    [writePlan('right', (plan) => ({ ...plan, system: { ...plan.system, variants: {} } })), 'no-violation'],
    ['no-such-run', 'run-not-found'],
    [join(folder.path, 'missing.json'), 'unreadable'],
  ];
  for (const [run, errorCode] of cases) {
    const { code, stdout, stderr } = await runCli(folder.path, 'shrink', run, '--reporter', 'json');
    expect(code).toBe(254);
    expect(JSON.parse(stdout)).toMatchObject({ outcome: 'broken', exitCode: 254, error: { code: errorCode } });
    expect(stderr).toContain('faultline: ');
  }
  expect((await runCli(folder.path, 'shrink', writePlan('budget'), '--budget', 'soon')).code).toBe(254);
});
