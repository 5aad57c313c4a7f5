import { afterAll, expect, it } from 'vitest';
import { makeFolder } from '../../../test/support/resources.ts';
import { planSimulated, writeEntries } from '../test-support/planning.ts';
import type { RunFlags } from './options.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

async function hashOf(entry: string, flags: Partial<RunFlags> = {}): Promise<string> {
  const { gated } = await planSimulated({ seed: '1', ...flags }, writeEntries(folder.path, entry));
  return gated[0]?.planHash ?? expect.fail('The entry has no hash');
}

const faults = 'nemesis: { faults: [kill, pause] }';
const step = (fields: string): string => `nemesis: { schedule: [{ ${fields} }] }`;
const mix = (weights: string): string => `${faults}, workload: { name: kv, mix: { ${weights} } }`;

it.each<[string, string, Partial<RunFlags>?]>([
  [faults, faults, { seed: '77' }],
  [faults, faults, { bug: ['stale-read'] }],
  [faults, `description: Another text, ${faults}`],
  [faults, `${faults}, gate: { p99: 1s }`],
  [faults, `${faults}, config: { electionTimeoutMs: [3000, 6000] }`],
  [faults, `${faults}, concurrency: 10`],
  [faults, 'nemesis: { faults: [pause, kill] }'],
  [mix('get: 1, put: 2'), mix('put: 2, get: 1')],
  [step('kind: kill, target: n1, at: 1s'), step('at: 1000ms, target: n1, kind: kill')],
  ['nemesis: { scenarios: true }', 'nemesis: { scenarios: true }', { seed: '77' }],
])('the hash of %s is also that of %s with %j', async (entry, other, flags) => {
  expect(await hashOf(other, flags)).toBe(await hashOf(entry));
});

it.each<[string, string, Partial<RunFlags>?]>([
  [faults, 'nemesis: { faults: [kill] }'],
  [faults, 'nemesis: { faults: [kill, pause], interval: 7s }'],
  [faults, 'nemesis: { faults: [kill, pause], duration: 700ms }'],
  [faults, faults, { explore: 'random' }],
  [faults, `${faults}, rate: 7`],
  [faults, `${faults}, concurrency: 7`],
  [faults, `${faults}, timeLimit: 17s`],
  [mix('get: 1, put: 2'), mix('get: 2, put: 1')],
  [step('kind: kill, target: n1, at: 1s'), step('kind: kill, target: n1, at: 2s')],
])('the hash of %s is not that of %s with %j', async (entry, other, flags) => {
  expect(await hashOf(other, flags)).not.toBe(await hashOf(entry));
});

it('the hash has the scenarios that Faultline chooses', async () => {
  // Two nodes cannot fail over, and nothing else depends on their number here.
  const entry = 'nemesis: { faults: [kill, partition], scenarios: true }, concurrency: 4, timeLimit: 30s';
  expect(await hashOf(`${entry}, nodes: 2`)).not.toBe(await hashOf(`${entry}, nodes: 3`));
});
