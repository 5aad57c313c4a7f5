import { execFileSync } from 'node:child_process';
import { chmodSync, copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { hasProgram } from '../../../nodes/test-support/programs.ts';
import { makeFolder, runBuilt, runCli } from '../support/cli.ts';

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
    const copy = join(folder.path, 'etcd-copy');
    copyFileSync(execFileSync('sh', ['-c', 'command -v etcd'], { encoding: 'utf8' }).trim(), copy);
    const newer = binary('newer', `echo "this is the newer one"; exec '${copy}' "$@"`);
    // Nothing can succeed while all nodes move at once.
    writeFileSync(join(folder.path, 'moves.yaml'), 'name: moves\nsystem: etcd\nworkload: kv\nlimits: { minOkDuringFaults: 0 }\n');
    const { stdout } = await runBuilt(folder.path, 'run', 'moves.yaml', ...load, '--upgrade-to', newer, '--seeds', '1..3');
    const { runs } = JSON.parse(stdout);
    const read = (dir: string, name: string) => readFileSync(resolve(folder.path, dir, name), 'utf8');
    const steps = runs.map(({ dir }: { dir: string }) => JSON.parse(read(dir, 'plan.json')).faults);
    expect(steps).toMatchObject([[{ target: ['n1', 'n2', 'n3'] }], [{ allAtOnce: true }], [{ id: 'upgrade' }, { id: 'upgrade-rest' }]]);
    for (const { dir, outcome, explanation, checkers, reproduce, note } of runs) {
      expect(outcome, explanation).toBe('pass');
      expect(note).toMatch(/moved to .+newer \(this is the newer one\): n\d at \d/);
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

  it('is no pass if the nodes run the same program afterwards', async () => {
    const same = binary('same', 'exec etcd "$@"');
    const { code, stdout } = await runBuilt(folder.path, 'run', ...load, '--nodes', '1', '--upgrade-to', same, '--seed', '1');
    expect(JSON.parse(stdout).runs[0].explanation).toContain('n1 ran the same program after the upgrade as before');
    expect(code).toBe(2);
  });

  it('says so if the other binary cannot read the files', async () => {
    const older = binary('older', 'echo "cannot read format 9"; echo bye; echo bye; echo bye; exit 1');
    const { code, stdout } = await runBuilt(folder.path, 'run', ...load, '--upgrade-to', older, '--seed', '1');
    expect(code).toBe(1);
    expect(JSON.parse(stdout).runs[0].headline).toMatch(/n\d could not start on .*older, and exited with code 1: cannot read format 9/);
  });

  /** One node, which gets the binary while a kill holds it down for the rest of the load. */
  async function upgradeWhileDown(script: string) {
    const schedule = [
      { id: 'down', kind: 'kill', target: 'n1', at: '1s' },
      { kind: 'restart', target: 'n1', binary: resolve(folder.path, binary('other', script)), after: 'down', at: '200ms', for: '100ms' },
    ];
    const suite = {
      name: 'down',
      system: 'etcd',
      workload: 'kv',
      nodes: 1,
      timeLimit: '3s',
      limits: { minOkDuringFaults: 0 },
      nemesis: { schedule },
    };
    writeFileSync(join(folder.path, 'down.yaml'), JSON.stringify(suite));
    return JSON.parse((await runBuilt(folder.path, 'run', 'down.yaml', '--reporter', 'json')).stdout).runs[0];
  }

  it('names the other binary also if the node was down when it got it', async () => {
    const { headline } = await upgradeWhileDown('echo "cannot read format 9"; exit 1');
    expect(headline).toMatch(/n1 could not start on .*other, and exited with code 1: cannot read format 9/);
  });

  it('is no pass if the other binary never took a write', async () => {
    expect(await upgradeWhileDown('exec etcd "$@"')).toMatchObject({
      outcome: 'inconclusive',
      checkers: { vacuity: { reason: expect.stringContaining('succeeded after the nodes had moved to') } },
    });
  });

  it('goes on with the load while an upgrade takes longer than the run', async () => {
    const slow = binary('slow', '[ "$1" = --version ] || sleep 5; exec etcd "$@"');
    const { stdout } = await runBuilt(folder.path, 'run', ...load, '--nodes', '1', '--upgrade-to', slow, '--seed', '1');
    const [{ dir, faults }] = JSON.parse(stdout).runs;
    const events = readFileSync(resolve(folder.path, dir, 'history.jsonl'), 'utf8')
      .trimEnd()
      .split('\n');
    const heal = events.map((line) => JSON.parse(line)).find(({ f, value }) => f === 'phase' && value.name === 'heal');
    expect(heal.time / 1e6).toBeGreaterThanOrEqual(faults[0].effect.completedAtMs + 799);
  });

  it.each([
    [['run', '--system', 'etcd', '--upgrade-to', './absent'], 'expected a program, but there is no'],
    [['run', '--system', 'raft', '--upgrade-to', 'etcd'], 'has no setting `binary`'],
    [['sim', '--upgrade-to', 'etcd'], 'expected real processes'],
  ])('refuses %j', async (args, why) => {
    expect(await runCli(folder.path, ...args)).toMatchObject({ code: 254, stderr: expect.stringContaining(why) });
  });
});
