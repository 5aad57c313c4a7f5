/** After `accept`, the seeds of a campaign pass, although their runs now go on, and another bug still fails them. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { type CampaignSummary, isKnown } from '../../../src/core/index.ts';
import { makeFolder, runBuilt } from '../support/cli.ts';

let folder: ReturnType<typeof makeFolder>;
beforeEach(() => {
  folder = makeFolder();
});
afterEach(() => folder.remove());

const cli = (...args: string[]) => runBuilt(folder.path, ...args);
const writeSuite = (text: string) => writeFileSync(join(folder.path, 'gate.yaml'), text);

const suite = `name: gate
system: raft
nodes: 3
workload: { name: kv, keys: 3 }
rate: 40
timeLimit: 10s
seeds: 1..5
limits: { minOkDuringFaults: 1 }
nemesis: { scenarios: true, faults: [partition-leader, partition-halves, kill-leader, power-cut-all] }
`;
const run = (...more: string[]) => cli('run', 'gate.yaml', '--world', 'simulated', ...more);

it.each([
  ['stale-read', 'ack-before-fsync', 'append-durability'],
  ['ack-before-fsync', 'truncate-on-every-append', 'truncation'],
  // A hang.
  ['lost-entries-not-repeated', 'stale-read', 'read-unconfirmed'],
  // A crash.
  ['rollback-to-commit', 'stale-read', 'read-unconfirmed'],
  // Its runs find more when they go on.
  ['log-not-compared', 'ack-before-fsync', 'append-durability'],
])('five seeds pass with %s, and fail with %s too', { timeout: 600_000 }, async (bug, added, rule) => {
  writeSuite(suite);
  expect((await run('--bug', bug)).code).toBe(1);
  expect(await cli('accept', '--reason', 'later')).toMatchObject({ code: 0, stdout: expect.stringMatching(/^Added/) });
  expect((await run('--bug', bug)).code).toBe(0);
  // A node can have only one bug.
  const both = await run('--bug', `${bug}@n1`, '--bug', `${bug}@n2`, '--bug', `${added}@n3`, '--reporter', 'json');
  const { findings = [] }: CampaignSummary = JSON.parse(both.stdout);
  expect(both.code).toBe(1);
  expect(findings.filter((finding) => !isKnown(finding)).map((finding) => finding.rule)).toContain(rule);
});

it('accepts no further finding if the suite has changed since the run', { timeout: 600_000 }, async () => {
  writeSuite(suite);
  expect((await run('--bug', 'log-not-compared', '--seed', '2')).code).toBe(1);
  writeSuite(suite.replace('nodes: 3', 'nodes: 3\nconcurrency: 7'));
  const { stdout } = await cli('accept', '--reason', 'later');
  expect(stdout).toContain('has changed since the run');
  expect(stdout).not.toContain('only when');
});

it('accepts the seeds of sim, and says which did not run', { timeout: 600_000 }, async () => {
  const defaults = '{ system: raft, workload: kv, nodes: 3, timeLimit: 3s, rate: 30, limits: { minOkDuringFaults: 0 } }';
  const twoEntries = `name: gate\ndefaults: ${defaults}\nentries: [{ name: a }, { name: b, nodes: 5 }]\n`;
  const sim = (...more: string[]) => cli('sim', 'gate.yaml', '--bug', 'ack-before-fsync', '--seeds', '1..3', '--jobs', '1', ...more);
  writeSuite(twoEntries);
  expect((await sim()).code).toBe(1);
  expect((await cli('accept', '--reason', 'later')).stdout).toMatch(/^Added .* to gate.yaml[\s\S]*5 runs were not carried out/);

  writeSuite(twoEntries);
  expect((await sim('--keep-going')).code).toBe(1);
  expect((await cli('accept', '--reason', 'later')).stdout).toMatch(/again +npx faultline sim gate.yaml .* --keep-going\n$/);
  expect((await sim()).code).toBe(0);
});
