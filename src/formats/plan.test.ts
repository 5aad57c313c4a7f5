import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { type Agenda, FaultlineError, hasAllScenarios, selectedItem } from '../core/index.ts';
import { parsePlan } from '../suite/index.ts';

const releases = fileURLToPath(new URL('../../test/releases', import.meta.url));
const planFiles = readdirSync(releases, { recursive: true, encoding: 'utf8' }).filter((path) => path.endsWith('/plan.json'));

const read = (path: string) => JSON.parse(readFileSync(join(releases, path), 'utf8'));
const storedIn = (folder: string) => read(planFiles.find((path) => path.startsWith(`${folder}/`)) ?? expect.fail(folder));
const migrated = (plan: unknown) => parsePlan(JSON.stringify(plan), 'plan.json');
const selectedIn = (agenda?: Agenda) => agenda?.items.filter(({ state }) => state === 'selected').map(({ scenario }) => scenario);

function agendaWith(folder: string, aims: object): Agenda {
  const stored = storedIn(folder);
  return migrated({ ...stored, aims: { ...stored.aims, ...aims } }).aims?.agenda ?? expect.fail();
}

it.each(planFiles)('%s keeps all but the replaced fields, and needs no second migration', (path) => {
  const stored = read(path);
  const { format: _format, edition: _edition, aims, ...rest } = stored;
  const { hasFailovers: _failovers, stallsMs: _stalls, databaseScenarios: _databases, isChecked: _checked, only, ...kept } = aims ?? {};
  const plan = migrated(stored);
  expect(plan).toMatchObject({ format: 2, ...rest });
  expect(plan.aims ?? {}).toMatchObject(kept);
  expect(plan.aims?.kind).toBe(aims && (only === undefined ? 'rounds' : 'sequence'));
  expect(migrated(plan)).toEqual(plan);
});

it.each([
  ['c864e25e/results/named-deposed-leader', 'name', 'deposed-leader'],
  ['c864e25e/results/checked-reboot-shrunk', 'shrink', 'checked-reboot'],
  ['c864e25e/results/bug-stale-read', 'search', expect.any(String)],
  ['ccb0873b/results/members-member-returns', 'name', 'member-returns'],
])('%s was asked for by %s', (folder, askedBy, name) => {
  expect(migrated(storedIn(folder)).aims).toMatchObject({ askedBy, turns: [{ name }] });
});

describe('the agenda', () => {
  const ofCluster = 'c864e25e/results/default-1';
  const ofApplication = 'c864e25e/results/application';

  it.each([ofCluster, ofApplication])('of %s follows from its flags if it is missing', (folder) => {
    const stored = agendaWith(folder, {});
    const implied = agendaWith(folder, { agenda: undefined });
    expect({ ...implied, items: [] }).toEqual({ ...stored, items: [] });
    const isListed = (name: string) => stored.items.some(({ scenario }) => scenario === name);
    const isImplied = (name: string) => implied.items.some(({ scenario }) => scenario === name);
    expect(selectedIn(implied)?.filter(isListed).toSorted()).toEqual(selectedIn(stored)?.filter(isImplied).toSorted());
    expect(selectedIn(implied)?.length).toBeGreaterThan(5);
  });

  it('follows an edit of the flags', () => {
    expect(hasAllScenarios(agendaWith(ofCluster, {}))).toBe(false);
    expect(selectedIn(agendaWith(ofCluster, { databaseScenarios: 'all' }))).toContain('lagging-voter');
    expect(selectedIn(agendaWith(ofCluster, { hasFailovers: undefined }))).not.toContain('deposed-leader');
    expect(selectedItem(agendaWith(ofApplication, { stallsMs: 1234 }), 'repeated-stalls')?.extraMs).toBe(1234);
  });

  it('has none of the scenarios that an old baseline has kept out', () => {
    const { agenda } = storedIn('c864e25e/results/default-1').aims;
    const items = [{ scenario: 'member-returns', state: 'left-out', reasons: ['old-edition'] }];
    const ofOldBaseline = { databaseScenarios: undefined, agenda: { ...agenda, groups: ['failover', 'coverage'], items } };
    expect(agendaWith(ofCluster, ofOldBaseline).items).toEqual([]);
  });
});

it('reads a plan of format 1 with any value in a field of `aims`, or names the mistake', () => {
  const plans = planFiles.map(read).filter(({ aims }) => aims !== undefined);
  const fields = [...new Set(plans.flatMap(({ aims }) => Object.keys(aims)))];
  const check = (plan: { aims: object }, field: string, value: unknown): void => {
    try {
      expect(migrated({ ...plan, faults: [], aims: { ...plan.aims, [field]: value } }).format).toBe(2);
    } catch (error) {
      expect(error).toBeInstanceOf(FaultlineError);
      expect(String(error)).toContain('aims');
    }
  };
  fc.assert(fc.property(fc.constantFrom(...plans), fc.constantFrom(...fields), fc.jsonValue({ maxDepth: 2 }), check), { numRuns: 100 });
});
