import { mkdtempSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import type { CampaignSummary } from '../../../src/core/index.ts';
import { LEAK } from '../../support/wait.ts';
import { latestRun, makeFolder, processesOf, runBuilt, runCli } from '../support/cli.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

// One successful operation during faults is enough, because the machine may be busy.
writeFileSync(
  join(folder.path, 'small.yaml'),
  `name: small
system: raft
nodes: 3
config: { heartbeatMs: 100, electionTimeoutMs: [500, 1000] }
workload: kv
rate: 150
timeLimit: 5s
nemesis: { faults: [kill, partition-leader], interval: 2s, duration: 1500ms }
limits: { minOk: 100, minOkDuringFaults: 1 }
seeds: 7
`,
);

describe('a run of a correct system', () => {
  let summary: CampaignSummary;

  // The later tests use this run.
  it('passes, and prints exactly one JSON document', async () => {
    const first = await runCli(folder.path, 'run', 'small.yaml', '--reporter', 'json');
    summary = JSON.parse(first.stdout) as CampaignSummary;
    expect(first.code).toBe(0);
    expect(first.stdout).toMatch(/^\{[^\n]*\}\n$/);
    expect(Object.keys(summary).sort()).toEqual([
      'downtime',
      'exitCode',
      'notTested',
      'outcome',
      'runs',
      'sometimes',
      'unsentCount',
      'untested',
    ]);
    expect(summary).toMatchObject({ outcome: 'pass', exitCode: 0 });
    const [run] = summary.runs;
    expect(run).toMatchObject({ seed: 7, outcome: 'pass', reproduce: expect.stringContaining('--seed 7') });
    expect(run?.ops.ok).toBeGreaterThan(0);
    expect(Object.keys(run?.checkers ?? {})).toEqual(
      expect.arrayContaining(['linearizability', 'raft-safety', 'statistics', 'performance', 'liveness', 'vacuity']),
    );
    for (const fault of run?.faults ?? [])
      expect(fault).toMatchObject({ id: expect.any(String), kind: expect.any(String), target: expect.any(Array), state: 'in-force' });
    expect(run?.faults).toHaveLength(2);
  });

  it('leaves only its files: no process and no working folder', () => {
    const dir = latestRun(folder.path);
    const files = [
      'history.jsonl',
      'log-times.jsonl',
      'logs',
      'notes.jsonl',
      'observations.jsonl',
      'plan.json',
      'report.html',
      'trace',
      'verdict.json',
    ];
    expect(readdirSync(dir).sort()).toEqual(files);
    expect(processesOf(folder.path), LEAK).toEqual([]);
    expect(readFileSync(join(dir, 'report.html'), 'utf8').length).toBeGreaterThan(50_000);
  });

  it('has the same result when it is checked again, and its report can be rebuilt', async () => {
    const again = await runCli(folder.path, 'check', 'results/latest', '--reporter', 'json');
    expect(again.code).toBe(0);
    expect(JSON.parse(again.stdout)).toEqual(summary);
    const report = await runCli(folder.path, 'report');
    expect(report).toMatchObject({ code: 0, stdout: expect.stringContaining('report.html') });
  });

  it('has a history file that can be checked alone', async () => {
    const result = await runCli(folder.path, 'check', 'results/latest/history.jsonl', '--model', 'kv', '--reporter', 'json');
    expect(result.code).toBe(0);
    expect(JSON.parse(result.stdout)).toMatchObject({ outcome: 'pass', exitCode: 0, histories: [{ model: 'kv', verdict: 'valid' }] });
  });

  it('can be repeated from its plan while another run uses the results folder; `list` and `clean` find all runs', async () => {
    const cwd = mkdtempSync(join(folder.path, 'again-'));
    const [same, other] = await Promise.all([
      runCli(cwd, 'run', join(summary.runs[0]?.dir ?? '', 'plan.json'), '--reporter', 'json'),
      runBuilt(
        cwd,
        'run',
        join(folder.path, 'small.yaml'),
        '--seed',
        '1',
        '--nodes',
        '1',
        '--time-limit',
        '3',
        '--nemesis',
        'none',
        '--reporter',
        'json',
      ),
    ]);
    expect([same.code, other.code]).toEqual([0, 0]);
    expect(JSON.parse(same.stdout)).toMatchObject({ outcome: 'pass', runs: [{ seed: 7 }] });
    const listed = await runCli(cwd, 'list', 'runs');
    expect(listed.stdout.match(/ pass$/gm)).toHaveLength(2);
    expect(await runCli(cwd, 'clean', '--keep', '0')).toMatchObject({ code: 0, stdout: 'removed 2 runs\n' });
    expect(processesOf(folder.path), LEAK).toEqual([]);
  });
});
