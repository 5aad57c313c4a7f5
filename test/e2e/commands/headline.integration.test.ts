import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import type { CampaignSummary, FaultStep, Plan } from '../../../src/core/index.ts';
import { simulatedPlan } from '../../../src/run/test-support/simulated.ts';
import { makeFolder, runCli } from '../support/cli.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

/** A plan in which n5 always answers reads from its old copy. */
function planUnder(fault: FaultStep): Plan {
  const { system, load } = simulatedPlan;
  return {
    ...simulatedPlan,
    seed: 2,
    checkers: ['linearizability'],
    system: { ...system, nodes: ['n1', 'n2', 'n3', 'n4', 'n5'], variants: { n5: 'stale-read' } },
    load: { ...load, concurrency: 10, ratePerSecond: 400 },
    faults: [fault],
  };
}

it.each([
  { id: 'f1', kind: 'partition', shape: 'isolate', target: ['n1'], when: { atMs: 200 }, forMs: 2500 },
  { id: 'f1', kind: 'kill', target: ['n3'], when: { atMs: 200 }, forMs: 2500 },
] satisfies FaultStep[])('reports a stale read with the node that answered, not with the $kind of another node', async (fault) => {
  const file = join(folder.path, `${fault.kind}.json`);
  writeFileSync(file, JSON.stringify(planUnder(fault)));
  const { code, stdout } = await runCli(folder.path, 'run', file, '--reporter', 'json');
  const [run] = (JSON.parse(stdout) as CampaignSummary).runs;
  expect(code).toBe(1);
  expect(run?.headline).toMatch(
    /^(Stale read: n5 answered a read of k\d+ with an old value|Stale read or lost write: a read of k\d+ from n5 missed an acknowledged write)$/,
  );
  expect(run?.explanation).toContain('at n5');
});
