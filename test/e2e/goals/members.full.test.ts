/** Changes of members, in a simulated Node program that treats them well or badly. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { GoalSystems } from './support/systems.ts';

const systems = new GoalSystems();
afterAll(() => systems.remove());

function changeMembers(flaw: string, fields = '') {
  return systems.simulate(systems.roster(flaw, fields), '--scenario', 'member-returns', '--time-limit', '3s');
}

function stored(...files: string[]): string {
  return files.map((file) => readFileSync(join(systems.folder, 'results/latest', file), 'utf8')).join('');
}

it('empties a removed member that has exited, and starts it with the settings for joining', async () => {
  const { code, verdict } = await changeMembers('none');
  expect(code).toBe(0);
  expect(verdict.note).toContain('exited after being removed from the voters');
  expect(stored('history.jsonl')).toContain('node-rebuilt');
  const logs = stored('logs/n2.log', 'logs/n3.log');
  expect(logs).toContain('started without data, joins: true');
  expect(logs).not.toContain('started with data');
});

it('resets the connections of a node that must need a snapshot, before its partition heals', async () => {
  const { verdict, plan } = await systems.simulate(
    systems.roster('none', 'durable: true,'),
    '--scenario',
    'snapshot-restart',
    '--time-limit',
    '1s',
    '--rate',
    '10',
  );
  const throughout = plan.faults.filter(({ everyMs }) => everyMs !== undefined).map(({ id }) => id);
  const [partition, snapshot, reset] = verdict.faults.filter(({ id }) => !throughout.includes(id));
  expect([partition, snapshot, reset]).toMatchObject([{ kind: 'partition' }, { kind: 'snapshot' }, { kind: 'reset' }]);
  expect(reset?.target).toContain(`n1 -> ${partition?.target[0]}`);
  expect(reset?.endedAtMs).toBeLessThanOrEqual(partition?.endedAtMs ?? 0);
});

it('reports a removed member that dies of an uncaught error', async () => {
  const { code, stdout } = await changeMembers('throws');
  expect(code).toBe(1);
  expect(stdout).toMatch(/A node crashed: .*no entry for this node/);
});

it.each(['hides-removal', 'stale-followers'])('adds the node again, but keeps its data, if the store %s', async (flaw) => {
  expect(await changeMembers(flaw)).toMatchObject({ code: 0 });
  expect(stored('history.jsonl')).not.toContain('node-rebuilt');
});

it('does not count a removal that was only answered', async () => {
  const { code, verdict } = await changeMembers('ignores-removal');
  expect(code).toBe(2);
  expect(verdict.scenarios).toMatchObject([{ state: 'not-triggered' }]);
  expect(stored('history.jsonl')).not.toContain('node-rebuilt');
});

it('neither passes nor blames the cluster if a member cannot be added again', async () => {
  const { code, stdout } = await changeMembers('refuses-return');
  expect(code).toBe(2);
  expect(stdout).toMatch(/n[23] was not added to the voters again/);
});

it('leaves out the majority phase after a drawn removal that was not undone', async () => {
  const { code, verdict } = await systems.simulate(systems.roster('refuses-return'), '--nemesis', 'replacement,partition-isolate');
  expect(code).toBe(2);
  expect(verdict.faults.filter(({ ofCore }) => ofCore)).toEqual([]);
  expect(verdict.goals?.map(({ lack }) => lack).join()).toContain('was not added to the voters again');
});

it.each([
  ["tolerates: (kind) => kind !== 'replacement',", 'let `tolerates` allow `replacement`'],
  ["defaultFaults: ['partition-isolate'],", 'Add replacement to the faults'],
  ['readStatus: ({ leads }) => ({ leads }),', 'Let `readStatus` return the names of the `voters`'],
  ['faults: {},', "purpose: 'membership'"],
])('changes no members with %s', async (fields, advice) => {
  const { verdict } = await changeMembers('none', fields);
  expect(verdict.faults).toEqual([]);
  expect(verdict.scenarios).toMatchObject([{ state: 'unavailable', advice: expect.stringContaining(advice) }]);
});

it('removes a follower in the same attempt if the leader refuses its own removal', async () => {
  const { verdict } = await systems.simulate(systems.roster('none'), '--scenario', 'member-returns');
  const refused = verdict.faults.findIndex(({ state }) => state === 'idle');
  const [first, second] = verdict.faults.slice(refused);
  expect([first, second]).toMatchObject([{ target: ['n1'] }, { state: 'in-force' }]);
  expect(second?.beganAtMs).toBe(first?.endedAtMs);
});
