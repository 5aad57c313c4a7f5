/** What tests need to run any built-in system on real processes. */
import { delimiter, dirname } from 'node:path';
import type { TestContext } from 'vitest';
import { testNode } from '../../../../nodes/adapters/maelstrom/test-support/runs.ts';
import { systems } from '../../../../nodes/index.ts';
import { debianPython, reportMissing } from '../../../../nodes/test-support/programs.ts';
import { canUseNamespaces } from '../../../../src/cluster/namespaces/index.ts';
import type { CampaignSummary, JsonObject } from '../../../../src/core/index.ts';
import { startCli } from '../../support/cli.ts';

/** If other tests stall the primary for two seconds, Sentinel replaces it by default, and Redis then really loses writes. */
export const patientSentinel: JsonObject = { downAfterMs: 60_000 };

/** How a run says that the program of a system is not installed. */
const notInstalled = /is not an executable program|ModuleNotFoundError|spawnSync \S+ ENOENT|is not installed/;

/** Runs the system with seed 1 and these further arguments. Skips the test if the machine lacks the system's program or world. */
export async function runSystem(
  cwd: string,
  name: string,
  more: readonly string[],
  skip: TestContext['skip'],
): Promise<CampaignSummary & { readonly stderr: string }> {
  const namespaces = systems.get(name)?.ports === undefined || canUseNamespaces();
  if (namespaces !== true) {
    reportMissing(`the world namespaces (${namespaces})`);
    skip();
  }
  const args = ['run', '--system', name, '--seed', '1', '--reporter', 'json', ...more];
  if (name === 'maelstrom') args.push('--binary', testNode);
  const env = name === 'pysyncobj' ? { PATH: dirname(debianPython) + delimiter + process.env['PATH'] } : {};
  const { stdout, stderr } = await startCli(cwd, args, env).ended;
  const summary = JSON.parse(stdout) as CampaignSummary;
  if (summary.outcome === 'broken' && notInstalled.test(stdout)) {
    reportMissing(name);
    skip();
  }
  return { ...summary, stderr };
}
