import { afterAll, describe, expect, it } from 'vitest';
import { GoalSystems } from './support/systems.ts';

const systems = new GoalSystems();
afterAll(() => systems.remove());
const timing = 'timing: () => ({ roundMs: 200, failoverMs: [4000, 5000] }),';
/** The replica writes its data, but never syncs it. */
const survivesKills = "durable: true, tolerates: (kind) => kind !== 'power-cut',";

describe('the default run of a cluster', () => {
  it('passes a correct one with every goal met', async () => {
    const { code, stdout, goal } = await systems.simulate(systems.replicas('none', timing + survivesKills));
    expect(code).toBe(0);
    // Its module promises no failover.
    expect(stdout).toContain('  not tested  the failover scenarios. If a majority');
    expect(goal('a link between nodes is broken so that only the reply is lost')?.evidence).toBeDefined();
    expect(goal('the cluster has a node that is partitioned for longer than a failover')?.evidence).toMatch(/each node/);
  });
});
