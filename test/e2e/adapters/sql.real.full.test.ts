/** Transactions on real databases: each keeps the level that it promises, and is caught at one that it does not keep. */
import { readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { defaultConfig as mariadbConfig, findMariadbProgram as mariadbProgram } from '../../../nodes/adapters/mariadb/system.ts';
import { defaultConfig as postgresConfig, findPostgresProgram as postgresProgram } from '../../../nodes/adapters/postgres/server.ts';
import { hasProgram } from '../../../nodes/test-support/programs.ts';
import { orUndefined, type RunVerdict } from '../../../src/core/index.ts';
import { makeFolder, runBuilt } from '../support/cli.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

/** Without a rate limit all transactions overlap, so an anomaly that a level allows occurs many times. */
const load = ['--nodes', '1', '--nemesis', 'none', '--rate', '0', '--concurrency', '10', '--time-limit', '4s'];

async function run(system: string, ...args: string[]) {
  const { stdout, stderr } = await runBuilt(folder.path, 'run', '--system', system, '--seed', '1', '--reporter', 'json', ...args);
  const [summary] = JSON.parse(stdout).runs;
  expect(summary, stdout + stderr).toBeDefined();
  const { results } = JSON.parse(readFileSync(join(resolve(folder.path, summary.dir), 'verdict.json'), 'utf8')) as RunVerdict;
  return { ...summary, rules: Object.values(results).flatMap(({ findings }) => findings.map(({ rule }) => rule)) };
}

describe.skipIf(!hasProgram(orUndefined(() => postgresProgram(postgresConfig, 'postgres')) ?? 'postgres'))('PostgreSQL', () => {
  it('keeps snapshot isolation at repeatable read, and shows write skew if the run is checked again as serializable', async () => {
    const { outcome, explanation, dir } = await run('postgres', ...load, '--workload', 'list-append', '--isolation', 'repeatable-read');
    expect(outcome, explanation).toBe('pass');
    expect(await runBuilt(folder.path, 'check', dir)).toMatchObject({ code: 0, stdout: expect.stringContaining('snapshot-isolation') });
    const stronger = await runBuilt(folder.path, 'check', dir, '--consistency', 'serializable');
    expect(stronger).toMatchObject({ code: 1, stdout: expect.stringMatching(/G2-item[\s\S]*1\. T\d+ -\w+-> T\d+: /) });
  });

  it('has an order for the blind writes of registers at repeatable read, but no serial one', async () => {
    const { outcome, explanation, dir } = await run('postgres', ...load, '--workload', 'rw-register', '--isolation', 'repeatable-read');
    expect(outcome, explanation).toBe('pass');
    const stronger = await runBuilt(folder.path, 'check', dir, '--consistency', 'serializable');
    expect(stronger).toMatchObject({ code: 1, stdout: expect.stringContaining('G2-item') });
  });

  it('loses money at read committed', async () => {
    const args = ['--workload', 'bank', '--isolation', 'read-committed', '--consistency', 'snapshot-isolation'];
    const { rules, reproduce } = await run('postgres', ...load, ...args);
    expect(rules).toEqual(['wrong-total']);
    expect(reproduce).toMatch(/--isolation read-committed .*--consistency snapshot-isolation/);
  });
});

describe.skipIf(!hasProgram(orUndefined(() => mariadbProgram(mariadbConfig)) ?? 'mariadbd'))('MariaDB', () => {
  it('loses updates at repeatable read', async () => {
    expect((await run('mariadb', '--plan', 'lost-update')).rules).toContain('lost-update');
  });

  it('is serializable while it is killed', async () => {
    const { outcome, explanation } = await run('mariadb', '--plan', 'kill');
    expect(outcome, explanation).toBe('pass');
  });
});

describe.skipIf(!hasProgram('etcd'))('etcd', () => {
  it.each(['list-append', 'bank'])('passes %s at strict serializable', async (workload) => {
    const { outcome, explanation } = await run('etcd', ...load, '--time-limit', '2s', '--workload', workload);
    expect(outcome, explanation).toBe('pass');
  });
});
