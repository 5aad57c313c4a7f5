/** The workloads of transactions in whole runs, and the level that a plan holds them to. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import type { Systems, TransactionStep, WorkloadPlan, WorldName } from '../../src/core/index.ts';
import { transactionsOf } from '../../src/findings/index.ts';
import { directedEntry, expandEntry, type Overrides, overrideEntry } from '../../src/run/plan/expand.ts';
import { builtInSystems, openSystems } from '../../src/run/plan/systems.ts';
import { simulateRun } from '../../src/run/simulated-run.ts';
import { parsePlan } from '../../src/suite/index.ts';
import { flat, resolved } from '../../src/system/test-support/resolve.ts';
import { makeFolder } from '../e2e/support/cli.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

const bug = 'transaction-reads-early';
const base = { ...directedEntry('raft', bug, 'test'), load: { ratePerSecond: 400 }, phases: { safetyMs: 600 } };

function expand(overrides: Partial<Overrides>, systems = builtInSystems, world: WorldName = 'local') {
  return expandEntry(overrideEntry(base, { bugs: [], nodeArgs: [], ...overrides }, systems), 1, systems, world);
}

function simulate(overrides: Partial<Overrides>) {
  return simulateRun({ expansion: expand(overrides, builtInSystems, 'simulated'), reproduce: () => '' }).verdict;
}

describe.each(['list-append', 'rw-register', 'bank'])('the workload %s', (workload) => {
  it('passes on our Raft', () => {
    const { outcome, reason, results } = simulate({ workload });
    expect(outcome, reason).toBe('pass');
    expect(results[workload]?.verdict).toBe('valid');
  });

  it('catches transactions that read too early, which break no rule of Raft', () => {
    const { results } = simulate({ workload, bugs: [bug] });
    expect([results[workload]?.verdict, results['raft-safety']?.verdict]).toEqual(['invalid', 'valid']);
    expect(transactionsOf(results[workload]?.findings[0] ?? {})?.transactions.length).toBeGreaterThan(0);
  });
});

describe.each(['list-append', 'rw-register'])('the keys of %s', (name) => {
  function runWith(stated: Partial<WorkloadPlan>) {
    const expansion = expandEntry({ ...base, workload: { name, keyCount: 2, ...stated } }, 1, builtInSystems, 'simulated');
    const plan = parsePlan(JSON.stringify(expansion.plan), 'plan.json');
    const { history, verdict } = simulateRun({ expansion: { ...expansion, plan }, reproduce: () => '' });
    const phaseAt = (phase: string): number => history.findIndex(({ f, value }) => f === 'phase' && Object(value).name === phase);
    const keysIn = (events: typeof history): string[] => {
      const steps = events.filter(({ type }) => type === 'ok').flatMap(({ value }) => value as readonly TransactionStep[]);
      return [...new Set(steps.map(([, key]) => key))].sort();
    };
    return {
      digest: verdict.digest,
      ofLoad: keysIn(history.slice(0, phaseAt('heal'))),
      atEnd: keysIn(history.slice(phaseAt('final-reads'))),
    };
  }

  it('are short-lived, are all read at the end, and repeat with the seed', () => {
    const { digest, ofLoad, atEnd } = runWith({});
    expect(ofLoad.length).toBeGreaterThan(10);
    expect(atEnd).toEqual(expect.arrayContaining(ofLoad));
    expect(runWith({}).digest).toBe(digest);
  });

  it('rotate for each client if the suite says so', () => {
    expect(runWith({ operationsPerRotation: 1000 }).ofLoad).toEqual(['k0', 'k1']);
  });
});

describe('the level of a plan', () => {
  const levelOf = (overrides: Partial<Overrides>, systems?: Systems) =>
    expand({ workload: 'list-append', ...overrides }, systems).plan.workload.consistency;
  const postgres = { system: { name: 'postgres' } };

  it('is what the system promises with its settings, unless the user names one', () => {
    expect(levelOf({})).toBe('strict-serializable');
    expect(levelOf(postgres)).toBe('serializable');
    expect(levelOf({ ...postgres, isolation: 'repeatable-read' })).toBe('snapshot-isolation');
    expect(levelOf({ ...postgres, isolation: 'repeatable-read', consistency: 'serializable' })).toBe('serializable');
  });

  it('is stored, and decides the verdict', () => {
    const { plan } = expand({ consistency: 'read-uncommitted' });
    expect(parsePlan(JSON.stringify(plan), 'plan.json').workload.consistency).toBe('read-uncommitted');
    expect(simulate({ bugs: [bug], consistency: 'read-uncommitted' }).outcome).toBe('pass');
  });

  it('is absent for other workloads, and refused for them', () => {
    expect(levelOf({ workload: 'kv' })).toBeUndefined();
    expect(() => levelOf({ workload: 'kv', consistency: 'serializable' })).toThrow(/expected a workload that is checked against a level/);
  });

  it('is absent if a module has its own workload and checker with one of these names', async () => {
    const from = join(folder.path, 'own.mjs');
    writeFileSync(
      from,
      `const checker = { name: 'bank', description: 'own', open() {} };
       export default {
         name: 'own', launch() {}, client() {},
         errors: { 'rolled-back': { definite: true, retry: true, meaning: 'own' } },
         workloads: [{ name: 'bank', description: 'own', checkers: [checker], operations: { audit: { weight: 1, readOnly: true } } }],
       };`,
    );
    const { systems, failures } = await openSystems([from]);
    expect([...failures.values()]).toEqual([]);
    const { plan, workload, checkers } = expand({ system: { name: 'own', from }, workload: 'bank' }, systems);
    expect([plan.workload.consistency, workload.description, checkers[0]?.description]).toEqual([undefined, 'own', 'own']);
  });
});

it.each([
  [{ isolation: 'serializable' }, /expected a system with the setting `isolation`, got "raft"/],
  [{ system: { name: 'postgres' }, workload: 'bank', isolation: 'snapshot' }, /isolation: expected one of/],
  [{ system: { name: 'mariadb' } }, /expected at most 1 for mariadb, got 3/],
])('refuses %j', (overrides, message) => {
  expect(() => expand(overrides)).toThrow(message);
});

it('refuses the bank for a client that can only read and write registers', () => {
  const systems = new Map([['raft', resolved({ ...flat(builtInSystems.get('raft') ?? expect.fail()), operations: ['read', 'write'] })]]);
  expect(() => expand({ workload: 'bank' }, systems)).toThrow(/expected a workload whose changes the client of "raft" supports/);
});
