import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { makeFolder } from '../../../test/support/resources.ts';
import { strategyOfSeed, writeBaseline } from '../../campaign/index.ts';
import { plansOf, writeEntries } from '../test-support/planning.ts';
import type { RunFlags } from './options.ts';
import { simStrategiesOf } from './strategies.ts';
import { subjectWithoutPlans } from './subject.ts';

const folder = makeFolder();
afterAll(() => folder.remove());
const suite = (entry: string) => writeEntries(folder.path, entry);
const scenarios = 'nemesis: { faults: [partition, kill], scenarios: true }';
const gate = 'gate: { baseline: baseline.json }';
const slow = 'config: { electionTimeoutMs: [3000, 6000] }';

const figures = { latencyMs: [], p99Ms: [], recoveryMs: [], okCount: [], availabilityDuringFaults: [], cpuOfOthers: [], cpuWaiting: [] };
writeBaseline(join(folder.path, 'baseline.json'), { 's-1': { world: 'simulated', ...figures } }, 'test');

describe('run --world simulated', () => {
  const isSwarm = async (flags: Partial<RunFlags>, ...paths: string[]) =>
    (await plansOf({ seed: '1', ...flags }, ...paths))[0]?.swarmKinds !== undefined;

  it('changes only the world of a run with scenarios', async () => {
    expect(await isSwarm({})).toBe(false);
    expect(await isSwarm({}, suite(scenarios))).toBe(false);
  });

  it('draws a swarm for other runs, and on request', async () => {
    expect(await isSwarm({ nemesis: 'kill' })).toBe(true);
    expect(await isSwarm({}, suite('nemesis: { faults: [kill] }'))).toBe(true);
    expect(await isSwarm({ explore: 'swarm' })).toBe(true);
  });

  it('is the same with an old baseline', async () => {
    expect(await isSwarm({}, suite(`${scenarios}, ${gate}`))).toBe(false);
  });
});

it.each<[Partial<RunFlags>, string | undefined, string]>([
  [{}, undefined, 'swarm deep swarm'],
  [{ timeLimit: '4s' }, undefined, 'swarm swarm swarm'],
  [{ explore: 'swarm' }, undefined, 'swarm swarm swarm'],
  [{ nemesis: 'partition' }, undefined, 'swarm swarm swarm'],
  [{ scenario: 'figure-eight' }, undefined, 'random random random'],
  [{}, scenarios, 'random deep swarm'],
  [{}, `${scenarios}, ${gate}`, 'random random random'],
  [{}, 'nemesis: { faults: [partition] }', 'swarm swarm swarm'],
])('sim --seeds 3..5 with %j and the entry %s uses %s', async (options, text, expected) => {
  const flags = { bug: [], ...options };
  const { entries, systems } = await subjectWithoutPlans(text && suite(text), flags, 'simulated');
  const strategies = entries.map((entry) => simStrategiesOf(entry, flags, { systems, isBuiltIn: text === undefined, firstSeed: 3 }));
  expect(strategies.flatMap((each) => [3, 4, 5].map((seed) => strategyOfSeed(each, seed))).join(' ')).toBe(expected);
});

describe('the pace of drawn faults', () => {
  const flags = { explore: 'random', seed: '1' } as const;

  it.each([
    [2000, 'timeLimit: 60s, nemesis: { faults: [kill, pause] }'],
    [9000, `${slow}, timeLimit: 60s, nemesis: { faults: [kill, pause] }`],
    [6400, `${slow}, timeLimit: 20s, nemesis: { faults: [kill, pause] }`],
    [2000, `${slow}, timeLimit: 8s, nemesis: { faults: [kill, pause] }`],
    [1000, `${slow}, timeLimit: 60s, nemesis: { faults: [kill, pause], duration: 1s }`],
    [4000, `${slow}, timeLimit: 60s, nemesis: { faults: [kill, pause], interval: 5s }`],
    [9000, `${slow}, timeLimit: 60s, nemesis: { faults: [kill, pause] }, ${gate}`],
  ])('has faults of %i ms, and each kind, for %s', async (durationMs, entry) => {
    const [plan] = await plansOf(flags, suite(entry));
    expect(plan?.aims?.durationMs).toBe(durationMs);
    expect(new Set(plan?.faults.map(({ kind }) => kind))).toEqual(new Set(['kill', 'pause']));
  });

  it('follows `timing` with --nemesis too', async () => {
    expect(await plansOf({ ...flags, nemesis: 'kill' }, suite(slow))).toMatchObject([{ aims: { durationMs: 9000 } }]);
    expect(await plansOf({ ...flags, nemesis: 'kill' })).toMatchObject([{ aims: { durationMs: 1500 } }]);
  });
});

describe('the workload for the chosen checkers', () => {
  const workloadOf = async (flags: Partial<RunFlags>, file?: string) => {
    const { entries } = await subjectWithoutPlans(file, { bug: [], checkers: 'linearizability', ...flags }, 'local');
    return entries[0]?.workload.name;
  };

  it('replaces a default workload that has no model', async () => {
    expect(await workloadOf({ system: 'postgres' })).toBe('register');
    expect(await workloadOf({ system: 'nats', checkers: 'linearizability,statistics' })).toBe('get-put');
    expect(await workloadOf({ system: 'nats' }, suite('nemesis: none'))).toBe('get-put');
  });

  it('keeps a workload that was chosen, that another checker needs, or that nothing can replace', async () => {
    expect(await workloadOf({ system: 'postgres', workload: 'list-append' })).toBe('list-append');
    expect(await workloadOf({}, suite('system: postgres, workload: list-append, nemesis: none'))).toBe('list-append');
    expect(await workloadOf({ system: 'postgres', checkers: 'linearizability,list-append' })).toBe('list-append');
    expect(await workloadOf({ system: 'bully' })).toBe('who-leads');
  });
});
