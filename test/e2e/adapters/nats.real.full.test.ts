/** No test deposes a leader under load: Debian 12's version then really loses writes (findings/README.md). */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { nats } from '../../../nodes/adapters/nats/system.ts';
import { hasProgram } from '../../../nodes/test-support/programs.ts';
import { makeFolder, runBuilt } from '../support/cli.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

async function runSchedule(name: string, schedule: readonly object[], more: object = {}) {
  const load = { workload: 'put-list', rate: 50, timeLimit: '20s', limits: { minOkDuringFaults: 0 } };
  const suite = { name, system: 'nats', nodes: 3, ...load, nemesis: { schedule }, ...more };
  writeFileSync(join(folder.path, `${name}.yaml`), JSON.stringify(suite));
  const { stdout } = await runBuilt(folder.path, 'run', `${name}.yaml`, '--seed', '1', '--results', name, '--reporter', 'json');
  return { stdout, run: JSON.parse(stdout).runs[0], runFolder: join(folder.path, name, 'latest') };
}

describe.skipIf(!hasProgram('nats-server'))('NATS', () => {
  it('brings a partitioned follower back by a snapshot, also through a small window', async () => {
    const schedule = [
      { kind: 'partition', shape: 'isolate', target: 'follower', at: '6s', for: '8s' },
      { kind: 'snapshot', target: 'leader', at: '7s' },
    ];
    const { stdout, run, runFolder } = await runSchedule('snapshot', schedule, { config: { catchUpWindowBytes: 16_384 } });
    expect(run, stdout).toMatchObject({ outcome: 'pass', faults: [{ state: 'in-force' }, { state: 'in-force' }] });
    const logs = readdirSync(join(runFolder, 'logs')).map((file) => readFileSync(join(runFolder, 'logs', file), 'utf8'));
    expect(logs.some((log) => nats.snapshotPattern?.test(log))).toBe(true);
  });

  it('takes a follower out of the voters, and adds it again', async () => {
    const schedule = [{ kind: 'member-replacement', target: 'follower', at: '6s', for: '3s' }];
    const { stdout, run, runFolder } = await runSchedule('members', schedule);
    expect(run, stdout).toMatchObject({ outcome: 'pass', faults: [{ state: 'in-force' }] });
    const lines = readFileSync(join(runFolder, 'observations.jsonl'), 'utf8').trim().split('\n');
    const ofLeader = lines.map((line) => JSON.parse(line)).filter(({ leads }) => leads);
    const voterCounts = ofLeader.map(({ voters }) => voters?.length);
    expect(voterCounts).toContain(2);
    expect(voterCounts.at(-1)).toBe(3);
  });

  it('finds lost keys with its default workload if a restart empties the store', async () => {
    const forgetful = join(folder.path, 'forgetful.sh');
    writeFileSync(forgetful, `#!/bin/sh\nexec nats-server "$@" --store_dir "$(mktemp -d -p '${folder.path}')"\n`, { mode: 0o755 });
    const schedule = [{ kind: 'kill', target: 'all', at: '3s', for: '200ms' }];
    const { stdout, run } = await runSchedule('forgetful', schedule, { nodes: 1, timeLimit: '6s', config: { binary: forgetful } });
    expect(run, stdout).toMatchObject({ outcome: 'violation', leading: { rule: 'lost-element' } });
  });
});
