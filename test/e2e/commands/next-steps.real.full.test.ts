/** The command for a scenario, from a run on real processes in a worker. */
import { afterAll, expect, it } from 'vitest';
import type { CampaignSummary } from '../../../src/core/index.ts';
import { GoalSystems } from '../goals/support/systems.ts';
import { runBuilt } from '../support/cli.ts';

const systems = new GoalSystems();
afterAll(() => systems.remove());

it('finds the violation again with its scenario alone', async () => {
  const system = systems.withLonelyReplica();
  const options = ['--system', system, '--nodes', '3', '--time-limit', '2s', '--rate', '20', '--nemesis', 'partition-isolate'];
  const found = await runBuilt(systems.folder, 'run', ...options, '--seeds', '1..2', '--jobs', '2', '--reporter', 'json');
  const { runs }: CampaignSummary = JSON.parse(found.stdout);
  const [command = 'none'] = runs.flatMap(({ nextSteps }) => nextSteps?.scenario ?? []);
  expect(command).toMatch(/^npx faultline run --system .* --seed \d --scenario \S*lonely/);
  const alone = await runBuilt(systems.folder, ...command.split(' ').slice(2));
  expect(alone.code, alone.stdout + alone.stderr).toBe(1);
  expect(alone.stdout).toContain('in the scenario lonely');
});
