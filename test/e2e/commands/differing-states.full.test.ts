/** A finding about different states tells the snapshots and restarts of its nodes, in each output. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import type { Finding, RunVerdict } from '../../../src/core/index.ts';
import { describeBeforeDifference } from '../../../src/findings/index.ts';
import { recheckRun } from '../../../src/run/index.ts';
import { makeFolder, runBuilt } from '../support/cli.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

const scenario = ['--scenario', 'snapshot-catch-up'];
const args = ['run', '--world', 'simulated', '--bug', 'snapshot-without-sessions', ...scenario, '--seed', '1'];

function findingIn({ results }: RunVerdict): Finding {
  return results['raft-safety']?.findings.find(({ differing }) => differing !== undefined) as Finding;
}

it('names the snapshots that were requested of each node, and the one that was installed', async () => {
  const json = await runBuilt(folder.path, ...args, '--reporter', 'json');
  expect(json.code, json.stderr).toBe(1);
  const [run] = JSON.parse(json.stdout).runs;
  const { dir } = run;
  const finding = findingIn(JSON.parse(readFileSync(join(dir, 'verdict.json'), 'utf8')));
  const nodes = finding.beforeDifference?.nodes ?? [];
  expect(nodes.map(({ node }) => node).sort()).toEqual([...(finding.differing ?? [])].sort());
  // Every node is asked for snapshots throughout, but the one that catches up has missed some requests.
  const counts = nodes.map((node) => ({ requested: node.requestedSnapshots?.count, installed: node.installedSnapshots?.count }));
  expect(counts).toEqual([
    { requested: 3, installed: undefined },
    { requested: 1, installed: 1 },
  ]);
  expect(finding.cause).toBeUndefined();
  expect(findingIn(recheckRun(dir)).beforeDifference).toEqual(finding.beforeDifference);

  const { stdout } = await runBuilt(folder.path, ...args);
  for (const sentence of describeBeforeDifference(finding)) {
    expect(run.explanation).toContain(sentence);
    expect(stdout).toContain(sentence);
  }
});
