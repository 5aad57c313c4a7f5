/** Every built-in system passes on real processes. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, it } from 'vitest';
import { parse, stringify } from 'yaml';
import { systems } from '../../../nodes/index.ts';
import { packageUrl } from '../../../src/core/index.ts';
import { makeFolder } from '../support/cli.ts';
import { patientSentinel, runSystem } from './support/systems.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

const smoke = parse(readFileSync(packageUrl('workloads/suites/smoke.yaml'), 'utf8'));
writeFileSync(join(folder.path, 'redis.yaml'), stringify({ ...smoke, system: 'redis', config: patientSentinel }));

// Otherwise only the length of the load differs from the defaults.
it.for([...systems.keys()])('%s passes with default options and no faults', async (name, { expect, skip }) => {
  const args = ['--nemesis', 'none', '--time-limit', '3s'];
  if (name === 'redis') args.push('redis.yaml');
  const { outcome, runs, stderr } = await runSystem(folder.path, name, args, skip);
  expect(outcome, stderr).toBe('pass');
  expect(runs[0]?.ops.ok, stderr).toBeGreaterThan(0);
  // Its logs are read from its files, with the rules of Raft.
  if (name === 'ovsdb')
    expect(runs[0]?.figures?.rules).toEqual(expect.arrayContaining(['election-safety', 'log-matching', 'state-machine-safety']));
});
