import { join } from 'node:path';
import { expect, it } from 'vitest';
import { crash, simulate } from '../../../src/api/index.ts';
import { copierProject } from './support/copier.ts';

const { path, system, cli } = copierProject();
const results = join(path, 'results');
const run = (quirks: object, known: string) =>
  cli('run', '--system', system(quirks), '--world', 'simulated', '--seed', '1', '--rate', '20', '--known', known);

it.each([
  ['crashes', { awayMs: 0, whenAway: 'exit' }, '{ rule: node-died, service: copier, reason: r }'],
  ['stops working', { timeoutMs: 3000, atTimeout: 'stop' }, '{ anomaly: missing effect, service: copier, reason: r }'],
  ['loses data', { trustsEnd: true }, '{ rule: effect-missing, reason: r }'],
])('goes on with the faults when a service %s in a known way', async (_, quirks, known) => {
  const alone = await run(quirks, known);
  expect(alone.stdout, alone.stderr).toMatch(/PASS {2}Nothing but/);
  // The stop signal that shows this second bug comes late in a run.
  const both = await run({ ...quirks, savesTwice: true }, known);
  expect(both.code, both.stdout).toBe(1);
  expect(both.stdout).toContain('Duplicate write');
});

it('simulates every seed despite known findings, and says what they may hide', async () => {
  const options = { bug: 'stale-read', seeds: '1..30', checkers: 'linearizability', results };
  expect((await simulate(options)).outcome).toBe('violation');
  const { problem, runs, findings } = await simulate({ ...options, known: [{ rule: 'not-linearizable', reason: 'planted' }] });
  expect(problem).toBeUndefined();
  expect(runs).toHaveLength(30);
  expect(findings?.[0]).toMatchObject({ knownReason: 'planted', mayHide: expect.stringContaining('no longer linearizable') });
});

it('accepts one cause of failures after a crash, and not another', async () => {
  const options = {
    run: 'echo 1 >{dir}/a && echo saved',
    check: 'if grep -q saved; then grep -q 1 {dir}/a; fi',
    fileSystem: 'posix',
    results,
  } as const;
  const { findings = [], runs } = await crash(options);
  expect(findings.map(({ rule }) => rule)).toEqual(expect.arrayContaining(['missing-fsync', 'missing-directory-sync']));
  expect(runs[0]?.crash?.findings.find(({ rule }) => rule === 'missing-fsync')?.files).toEqual(['a (0 bytes)']);
  expect(runs[0]?.crash?.failingPoints).toEqual([[2, 2]]);

  const known = findings.map(({ rule }) => ({ rule, reason: 'only a cache' }));
  const partly = await crash({ ...options, known: known.slice(0, 1) });
  expect(partly.runs[0]?.leading?.rule).toBe(known[1]?.rule);
  expect(partly.problem).toContain('Reason: only a cache');
  expect((await crash({ ...options, known })).problem).toBeUndefined();
});
