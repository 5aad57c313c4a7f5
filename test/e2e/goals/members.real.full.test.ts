/** `doctor` and a change of members on real processes. */
import { afterAll, expect, it } from 'vitest';
import { runBuilt } from '../support/cli.ts';
import { GoalSystems } from './support/systems.ts';

const systems = new GoalSystems();
afterAll(() => systems.remove());

it.each([
  ['none', /ok +after snapshot, a follower that was away installs a snapshot\nok +replacement takes a node out of the voters/],
  ['keeps-log', /n3 was not seen to install one/],
  ['ignores-removal', /the other nodes still reported n3 among their `voters`/],
])('doctor tries the purposes of a store with the flaw %s', async (flaw, output) => {
  const { stdout } = await runBuilt(systems.folder, 'doctor', '--system', systems.roster(flaw));
  expect(stdout).toMatch(output);
});

it.each([
  ['none', 0],
  ['throws', 1],
])('a store with the flaw %s ends member-returns with %i', async (flaw, code) => {
  const options = ['--scenario', 'member-returns', '--seed', '1'];
  expect(await runBuilt(systems.folder, 'run', '--system', systems.roster(flaw), ...options)).toMatchObject({ code });
});
