import { chmodSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { hasProgram } from '../../nodes/test-programs.ts';
import { makeFolder, runBuilt } from './test-cli.ts';

const folder = makeFolder();
afterAll(() => folder.remove());
const load = ['--system', 'etcd', '--nodes', '3', '--nemesis', 'none', '--time-limit', '4s', '--reporter', 'json'];

function binary(name: string, script: string): string {
  writeFileSync(join(folder.path, name), `#!/bin/sh\n${script}\n`);
  chmodSync(join(folder.path, name), 0o755);
  return `./${name}`;
}

describe.skipIf(!hasProgram('etcd'))('--upgrade-to', () => {
  it('leaves every node on the other binary, whether they move one by one, all at once, or in two parts', async () => {
    const newer = binary('newer', 'echo "this is the newer one"; exec etcd "$@"');
    const { runs } = JSON.parse((await runBuilt(folder.path, 'run', ...load, '--upgrade-to', newer, '--seeds', '1..3')).stdout);
    const read = (dir: string, name: string) => readFileSync(resolve(folder.path, dir, name), 'utf8');
    const steps = runs.map(({ dir }: { dir: string }) => JSON.parse(read(dir, 'plan.json')).faults);
    expect(steps).toMatchObject([[{ target: ['n1', 'n2', 'n3'] }], [{ allAtOnce: true }], [{ id: 'upgrade' }, { id: 'upgrade-rest' }]]);
    for (const { dir, checkers, reproduce } of runs) {
      expect(checkers).toMatchObject({ linearizability: { verdict: 'valid' }, crashes: { verdict: 'valid' } });
      expect(reproduce).toContain('--upgrade-to ./newer');
      for (const node of ['n1', 'n2', 'n3']) {
        const [first, ...later] = read(dir, `logs/${node}.log`)
          .split(/^--- n\d, start \d+ ---\n/m)
          .slice(1)
          .map((log) => log.startsWith('this is'));
        expect([first, [...new Set(later)]]).toEqual([false, [true]]);
      }
    }
  });

  it('says so if the other binary cannot read the files', async () => {
    const older = binary('older', 'echo "cannot read format 9"; echo bye; echo bye; echo bye; exit 1');
    const { code, stdout } = await runBuilt(folder.path, 'run', ...load, '--upgrade-to', older, '--seed', '1');
    expect(code).toBe(1);
    expect(JSON.parse(stdout).runs[0].headline).toMatch(/n\d could not start on .*older, and exited with code 1: cannot read format 9/);
  });

  it.each([
    [['run', '--system', 'etcd', '--upgrade-to', './absent'], 'expected a program, but there is no'],
    [['run', '--system', 'raft', '--upgrade-to', 'etcd'], 'has no setting `binary`'],
    [['sim', '--upgrade-to', 'etcd'], 'expected real processes'],
  ])('refuses %j', async (args, why) => {
    expect(await runBuilt(folder.path, ...args)).toMatchObject({ code: 254, stderr: expect.stringContaining(why) });
  });
});
