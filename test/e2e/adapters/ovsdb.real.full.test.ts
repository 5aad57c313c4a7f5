import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { hasProgram } from '../../../nodes/test-support/programs.ts';
import { makeFolder, runBuilt } from '../support/cli.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

/** Returns what the leaders have reported. */
async function runFault(name: string, fault: object) {
  const load = { workload: 'register', rate: 30, timeLimit: '10s', limits: { minOkDuringFaults: 0 } };
  const suite = { name, system: 'ovsdb', nodes: 3, ...load, nemesis: { schedule: [{ at: '2s', ...fault }] } };
  writeFileSync(join(folder.path, `${name}.yaml`), JSON.stringify(suite));
  const { stdout } = await runBuilt(folder.path, 'run', `${name}.yaml`, '--seed', '1', '--results', name, '--reporter', 'json');
  expect(JSON.parse(stdout).runs[0], stdout).toMatchObject({ outcome: 'pass', faults: [{ state: 'in-force' }] });
  const lines = readFileSync(join(folder.path, name, 'latest', 'observations.jsonl'), 'utf8')
    .trim()
    .split('\n');
  return lines.map((line) => JSON.parse(line)).filter(({ leads }) => leads);
}

describe.skipIf(!hasProgram('ovsdb-server', ['--version']))('OVSDB', () => {
  // The first leader has founded the cluster, and must not found another one.
  it.each(['follower', 'leader'])('takes the %s out of the voters, and lets it join again', async (target) => {
    const reports = await runFault(target, { kind: 'member-replacement', target, for: '3s' });
    const voterCounts = reports.filter(({ atMs }) => atMs > 2000).map(({ voters }) => voters?.length);
    expect(voterCounts).toContain(2);
    expect(voterCounts.at(-1)).toBe(3);
  });

  it('hands the leadership over', async () => {
    const reports = await runFault('transfer', { kind: 'leadership-transfer', target: 'leader', for: '10ms' });
    expect(new Set(reports.map(({ node }) => node)).size).toBeGreaterThan(1);
  });
});
