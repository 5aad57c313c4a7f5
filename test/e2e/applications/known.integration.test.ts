import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { copierProject } from './support/copier.ts';

const { path, system, suite, cli } = copierProject();
const simulated = ['--world', 'simulated', '--seed', '1'];
const restart = { timeLimit: '3s', nemesis: { schedule: [{ kind: 'restart', target: 'copier', at: '1s', for: '100ms' }] } };
const duplicates = { invariant: 'copied', anomaly: 'Duplicate write', reason: 'until Monday' };

it('prints an entry that accepts the violation once it has a reason, also when the run is checked again', async () => {
  const file = suite(system({ savesTwice: true }), restart);
  const failed = await cli('run', file, ...simulated);
  expect(failed.code, failed.stdout + failed.stderr).toBe(1);
  const entries = failed.stdout.match(/\{ checker: .* \}/g) ?? [];
  expect(entries).toContain('{ checker: invariants, rule: effect-repeated, invariant: copied, anomaly: duplicate write, reason: "" }');
  expect((await cli('run', file, ...simulated, '--known', `${entries[0]}`)).stderr).toContain('expected the reason');

  const known = entries.flatMap((entry) => ['--known', entry.replace('""', 'until Monday')]);
  for (const { code, stdout } of [await cli('run', file, ...simulated, ...known), await cli('check', 'results/latest')]) {
    expect(code, stdout).toBe(0);
    expect(stdout).toMatch(/PASS {2}Nothing but 2 known findings.*Duplicate write: "copied".*Reason: until Monday/s);
  }
});

it('fails for another anomaly of the same invariant, and leads with that', async () => {
  const known = [{ ...duplicates, anomaly: 'lost write' }];
  const { code, stdout } = await cli('run', suite(system({ savesTwice: true }), { ...restart, known }), ...simulated);
  expect(code).toBe(1);
  expect(stdout).toMatch(/VIOLATION {2}Duplicate write.* known +Lost write/s);
});

it('still applies the limits, and stores the missed one for the page of the run', async () => {
  const keys = { ...restart, known: [{ invariant: 'copied', reason: 'both' }], gate: { minOk: 5000 } };
  const { code, stdout } = await cli('run', suite(system({ savesTwice: true }), keys), ...simulated);
  expect(code).toBe(1);
  expect(stdout).toContain('Nothing new was found, but 1 limit of the gate does not hold');
  const verdict = JSON.parse(readFileSync(join(path, 'results/latest/verdict.json'), 'utf8'));
  expect(verdict.missedLimits).toMatchObject([{ limit: 'min-ok', state: 'failed' }]);
});

it('says what an entry with `expect` has found, and that its limits were skipped', async () => {
  const file = suite(system({ savesTwice: true }), { ...restart, expect: 'violation', gate: { minOk: 5000 } });
  const { code, stdout } = await cli('run', file, ...simulated);
  expect(code).toBe(0);
  expect(stdout).toMatch(/Nothing unexpected.*limits are skipped.*Lost write.*Duplicate write/s);
});

it('states the answer of a query once in the explanation', async () => {
  const { stdout } = await cli('run', suite(system({ savesTwice: true }), restart), ...simulated, '--reporter', 'json');
  expect(JSON.parse(stdout).runs[0].explanation.match(/The query of/g)).toHaveLength(1);
});

it('only mentions an entry that matches nothing', async () => {
  const { code, stdout } = await cli('run', suite(system({}), { ...restart, known: [duplicates] }), ...simulated);
  expect(code).toBe(0);
  expect(stdout).toContain('not seen    the known finding { invariant: copied, anomaly: Duplicate write }');
});

it('does not call an entry unseen after a run without faults', async () => {
  const { stdout } = await cli('run', suite(system({}), { timeLimit: '3s', nemesis: 'none', known: [duplicates] }), ...simulated);
  expect(stdout).toMatch(/^PASS .* without faults$/m);
  expect(stdout).not.toContain('not seen');
});

it('carries known findings from shards to `merge`', async () => {
  const file = suite(system({ savesTwice: true }), { ...restart, seeds: '1..2', known: [{ invariant: 'copied', reason: 'both' }] });
  for (const shard of ['1/2', '2/2']) await cli('run', file, '--world', 'simulated', '--shard', shard, '--results', 'shards');
  const { code, stdout } = await cli('merge', 'shards');
  expect(code, stdout).toBe(0);
  expect(stdout).toMatch(/Duplicate write.*and 1 more run\)\. Reason: both/);
});

it.each([
  ['{ invariant: copeid, reason: r }', 'did you mean "copied"'],
  ['{ anomaly: duplicate rite, reason: r }', 'did you mean "duplicate write"'],
  ['{ checker: invariant, reason: r }', 'did you mean "invariants"'],
  [
    '{ checker: crashes, rule: effect-repeated, reason: r }',
    'expected one of node-died, died-in-stop, process-died, log-pattern, sanitizer-report',
  ],
  ['{ service: database, reason: r }', 'expected one of source, copier'],
  ['{ anomalie: lost write, invariant: copied, reason: r }', 'anomalie'],
  ['{ reason: everything }', 'would accept every finding'],
  ['{ invariant: copied }', 'reason'],
])('refuses %s with its line', async (entry, message) => {
  const described = system({});
  writeFileSync(join(path, 'wrong.yaml'), `name: wrong\nsystem: ${described}\nknown:\n  - { anomaly: G2-item, reason: r }\n  - ${entry}\n`);
  for (const words of [['wrong.yaml'], ['--system', described, '--known', 'wrong.yaml']]) {
    const { code, stderr } = await cli('run', ...words, ...simulated);
    expect(code).toBe(254);
    expect(stderr).toContain('wrong.yaml:5:');
    expect(stderr).not.toContain('wrong.yaml:4:');
    expect(stderr).toContain(message);
  }
});

it('judges a stored plan by the entries of the suite that names it', async () => {
  const known = [{ invariant: 'copied', reason: 'both' }];
  await cli('run', suite(system({ savesTwice: true }), { ...restart, known }), ...simulated);
  writeFileSync(join(path, 'kept.json'), readFileSync(join(path, 'results/latest/plan.json')));
  const codeWith = async (keys: object) => {
    writeFileSync(join(path, 'kept.yaml'), JSON.stringify({ name: 'kept', plans: 'kept.json', ...keys }));
    return (await cli('run', 'kept.yaml')).code;
  };
  expect((await cli('run', 'kept.json')).code).toBe(0);
  expect((await cli('run', 'kept.json', '--known', JSON.stringify(duplicates))).code).toBe(1);
  expect(await codeWith({})).toBe(1);
  expect(await codeWith({ known })).toBe(0);
  expect(await codeWith({ known: [{ invariant: 'copeid', reason: 'both' }] })).toBe(254);
});

it('offers no entry for a control that fails in another way, where it would have no effect', async () => {
  const file = suite(system({ savesTwice: true }), { ...restart, expect: { violation: 'crashes' } });
  const { code, stdout, stderr } = await cli('run', file, ...simulated);
  expect(code, stderr).toBe(1);
  expect(stdout).toContain('Duplicate write');
  expect(stdout).not.toContain('to accept');
});
