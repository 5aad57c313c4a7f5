/** The workload `watch` on real programs. The plans avoid the known bugs of Debian's versions, which findings/README.md lists. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { hasProgram } from '../../../nodes/test-support/programs.ts';
import { makeFolder, runBuilt } from '../support/cli.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

it.skipIf(!hasProgram('etcd'))('is accepted by doctor', async () => {
  const { code, stdout } = await runBuilt(folder.path, 'doctor', '--system', 'etcd', '--workload', 'watch', '--nodes', '1');
  expect(code, stdout).toBe(0);
  expect(stdout).toMatch(/^ok +the data has survived the kill$/m);
});

it.each(
  [
    // Without deletes, which a compaction may hide from a watch.
    { program: 'etcd', system: 'etcd', kind: 'kill', mix: { put: 50, watch: 40, list: 5, compact: 5 } },
    // Without a kill, which might interrupt a change of the stream's files.
    { program: 'nats-server', system: 'nats', kind: 'restart', mix: { put: 35, delete: 20, watch: 40, compact: 5 } },
  ].filter(({ program }) => hasProgram(program)),
)('watchers of $system resume after a restart and after compactions', async ({ system, kind, mix }) => {
  const suite = {
    name: system,
    system,
    workload: { name: 'watch', mix },
    nodes: 1,
    concurrency: 4,
    rate: 100,
    timeLimit: '4s',
    attemptTimeout: '10s',
    operationTimeout: '20s',
    finalReads: '120s',
    limits: { minOkDuringFaults: 0 },
    nemesis: { schedule: [{ kind, target: 'one', at: '1500ms', for: '200ms' }] },
  };
  writeFileSync(join(folder.path, `${system}.yaml`), JSON.stringify(suite));
  const result = await runBuilt(folder.path, 'run', `${system}.yaml`, '--seed', '1', '--results', system, '--verbose');
  expect(result, result.stdout + result.stderr).toMatchObject({ code: 0, stdout: expect.stringContaining('events of watches') });
});
