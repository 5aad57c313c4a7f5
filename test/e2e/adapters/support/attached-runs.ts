/** Attached runs of a shipped adapter, without faults. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import type { CampaignSummary } from '../../../../src/core/index.ts';
import { startCli } from '../../support/cli.ts';
import { host, type RunningServers } from './running-servers.ts';

export interface AttachedRun {
  readonly folder: string;
  readonly system: string;
  readonly workload: string;
  readonly servers: RunningServers;
  /** Default: those of all servers. */
  readonly ports?: readonly number[];
  readonly env?: Readonly<Record<string, string>>;
}

/** These limits only end a hang. */
const timeouts = { attemptTimeout: '20s', operationTimeout: '20s', readyTimeout: '1m', convergence: '1m', finalReads: '2m' };

/** The same seed gives both runs the same keys, so the second would read the values of the first. */
export async function expectTwoPasses(run: AttachedRun): Promise<void> {
  const { servers } = run;
  const foreignData = await servers.foreignData();
  const earlier = await servers.prefixes();
  await expectPass(run);
  await expectPass(run);
  expect(await servers.foreignData()).toEqual(foreignData);
  // These two workloads may delete all their keys.
  const added = (await servers.prefixes()).filter((prefix) => !earlier.includes(prefix));
  if (!['lock', 'watch'].includes(run.workload)) expect(added).toHaveLength(2);
}

export async function expectPass(run: AttachedRun): Promise<void> {
  const { outcome, runs, error, stderr } = await runAttached(run);
  expect(outcome, stderr + JSON.stringify(error ?? runs[0]?.checkers)).toBe('pass');
}

export async function runAttached(run: AttachedRun): Promise<CampaignSummary & { readonly stderr: string }> {
  const { folder, system, workload, servers, ports = servers.ports, env } = run;
  const nodes = Object.fromEntries(ports.map((port, i) => [`n${i + 1}`, `${host}:${port}`]));
  // A client that waits for a lock would use up the long timeouts.
  const concurrency = workload === 'lock' ? 1 : 6;
  const suite = { name: workload, system, workload, concurrency, rate: 60, timeLimit: '2s', ...timeouts, limits: { minOk: 100 } };
  writeFileSync(join(folder, 'staging.yaml'), JSON.stringify({ name: 'staging', nodes, identity: 'echo staging' }));
  writeFileSync(join(folder, 'suite.yaml'), JSON.stringify(suite));
  const args = ['run', 'suite.yaml', '--attach', 'staging.yaml', '--nemesis', 'none', '--seed', '1', '--reporter', 'json'];
  const { stdout, stderr } = await startCli(folder, args, env).ended;
  return { ...(JSON.parse(stdout) as CampaignSummary), stderr };
}
