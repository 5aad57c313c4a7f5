/** Every built-in system passes on real processes. */
import { readFileSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { afterAll, it } from 'vitest';
import { parse, stringify } from 'yaml';
import { testNode } from '../../../nodes/adapters/maelstrom/test-runs.ts';
import { systems } from '../../../nodes/index.ts';
import { debianPython, reportMissing } from '../../../nodes/test-programs.ts';
import { canUseNamespaces } from '../../cluster/namespaces/index.ts';
import { type CampaignSummary, packageUrl } from '../../core/index.ts';
import { makeFolder, startCli } from '../support/test-cli.ts';
import { repeatStarvedRuns } from '../support/test-starvation.ts';

const folder = makeFolder();
afterAll(() => folder.remove());
repeatStarvedRuns(folder.path);

/** How a run says that the program of a system is not installed. */
const notInstalled = /is not an executable program|ModuleNotFoundError|spawnSync \S+ ENOENT|is not installed/;

// If other tests stall the primary for two seconds, Sentinel replaces it, and Redis then really loses writes.
const smoke = parse(readFileSync(packageUrl('workloads/suites/smoke.yaml'), 'utf8'));
writeFileSync(join(folder.path, 'redis.yaml'), stringify({ ...smoke, system: 'redis', config: { downAfterMs: 60_000 } }));

// Otherwise only the length of the load differs from the defaults.
it.for([...systems.keys()])('%s passes with default options and no faults', async (name, { expect, skip }) => {
  const namespaces = systems.get(name)?.ports === undefined || canUseNamespaces();
  if (namespaces !== true) {
    reportMissing(`the world namespaces (${namespaces})`);
    skip();
  }
  const args = ['--system', name, '--nemesis', 'none', '--time-limit', '3s', '--seed', '1', '--reporter', 'json'];
  if (name === 'redis') args.push('redis.yaml');
  if (name === 'maelstrom') args.push('--binary', testNode);
  const env = name === 'pysyncobj' ? { PATH: dirname(debianPython) + delimiter + process.env['PATH'] } : {};
  const { stdout, stderr } = await startCli(folder.path, ['run', ...args], env).ended;
  const { outcome, runs } = JSON.parse(stdout) as CampaignSummary;
  if (outcome === 'broken' && notInstalled.test(stdout)) {
    reportMissing(name);
    skip();
  }
  expect(outcome, stderr).toBe('pass');
  expect(runs[0]?.ops.ok, stderr).toBeGreaterThan(0);
  // Its logs are read from its files, with the rules of Raft.
  if (name === 'ovsdb')
    expect(runs[0]?.figures?.rules).toEqual(expect.arrayContaining(['election-safety', 'log-matching', 'state-machine-safety']));
});
