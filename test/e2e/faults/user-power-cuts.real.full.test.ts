/** Power cuts in the world `local`, for a user who cannot mount disk images. */
import { spawnSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { reportMissing } from '../../../nodes/test-support/programs.ts';
import { canUsePrivateMounts } from '../../../src/cluster/local/private-mounts.ts';
import { readProcesses, readVariable } from '../../../src/cluster/local/procfs.ts';
import { orUndefined, type RunVerdict } from '../../../src/core/index.ts';
import { until, untilGone } from '../../support/wait.ts';
import { main } from '../support/cli.ts';
import { isOrdinaryUser, Project } from '../support/containers.ts';
import { writeSmallSystem } from '../support/small-system.ts';

const possible = isOrdinaryUser ? canUsePrivateMounts() : 'no ordinary user can read this checkout';
if (possible !== true) reportMissing(`FUSE disks of an ordinary user (${possible})`);

let project: Project;
beforeEach(() => {
  project = new Project();
});
afterEach(() => project.remove());

const SYNC_FILE_RANGE = process.arch === 'arm64' ? 84 : 277;
const FSYNC = 'fs.fsyncSync(log)';
const syncRange = (flags: number): string =>
  `run('perl', ['-e', 'open F, "<", shift; syscall(${SYNC_FILE_RANGE}, fileno F, 0, 0, ${flags}) == 0 or die $!', dataFolder + '/log'])`;

interface Store {
  /** JavaScript that follows each append to the descriptor `log`. It can start a program with `run`. */
  readonly sync?: string;
  readonly atStart?: string;
  readonly fields?: string;
}

/** One durable node that keeps its writes in a log. Without `nemesis` in `suite`, the user has named no faults. */
function writeStore({ sync = FSYNC, atStart = '', fields = '' }: Store, suite: object = {}): string {
  const recovery = `
    const run = require('node:child_process').execFileSync;
    ${atStart};
    const log = fs.openSync(dataFolder + '/log', 'a+');
    fs.fsyncSync(fs.openSync(dataFolder));
    for (const [, key, value] of fs.readFileSync(log, 'utf8').matchAll(/<([^<>\\0]+)=([^<>\\0]+)>/g)) store.set(JSON.parse(key), JSON.parse(value));
    fs.fsyncSync(log)`;
  const atOperation = `
    const asked = JSON.parse(decodeURIComponent(request.url.slice(1)));
    if (asked.f === 'write') { fs.writeSync(log, '<' + JSON.stringify(asked.key) + '=' + JSON.stringify(asked.value) + '>'); ${sync}; }`;
  const system = { atStart: recovery, atOperation, fields: `durable: true, operations: ['read', 'write'], ${fields}` };
  const usual = { nemesis: { scenarios: true }, timeLimit: '10s', rate: 40, attemptTimeout: '20s', operationTimeout: '20s' };
  writeSmallSystem(project.folder, 'store', system, { ...usual, ...suite });
  return 'store.yaml';
}

/** A short default run, whose drawn faults are power cuts. */
function writeQuickStore(store: Store, suite: object = {}): string {
  const fields = `defaultFaults: ['kill', 'power-cut'], ${store.fields ?? ''}`;
  const limits = { minOkDuringFaults: 0 };
  return writeStore(
    { ...store, fields },
    { limits, timeLimit: '4s', nemesis: { scenarios: true, interval: '1s', duration: '100ms' }, ...suite },
  );
}

/** Most operations are reads, so that a lost write is seen before the next one replaces it. */
const withPowerCuts = {
  nemesis: { schedule: [1, 2, 3, 4].map((second) => ({ kind: 'power-cut', target: 'n1', at: `${second}s`, for: '10ms' })) },
  workload: { name: 'register', keys: 3, mix: { read: 80, write: 20 } },
  timeLimit: '5s',
  limits: { minOkDuringFaults: 0, maxIdleFaults: 1 },
};

async function runOnce(...args: string[]) {
  const [verdict] = await project.run(...args);
  if (verdict === undefined) throw new Error('no run');
  return verdict;
}

const hasCutPower = ({ faults }: RunVerdict): boolean => faults.some(({ kind }) => kind === 'power-cut');

describe.skipIf(possible !== true)('a default run of an ordinary user', () => {
  it('finds a missing fsync, and its plan fails again', async () => {
    const verdict = await runOnce(writeStore({ sync: '' }));
    expect(verdict.outcome).toBe('violation');
    expect(hasCutPower(verdict)).toBe(true);
    expect(verdict.note ?? '').not.toContain('cannot see sync');
    expect((await runOnce('results/latest/plan.json', '--scenario', 'unsynced-ack')).outcome).toBe('violation');
  });

  it('passes a store that relies on syncfs, in two jobs', async () => {
    const verdicts = await project.run(writeStore({ sync: "run('sync', ['-f', dataFolder])" }), '--seed', '1..2', '--jobs', '2');
    expect(verdicts.map((verdict) => [verdict.outcome, hasCutPower(verdict)])).toEqual([
      ['pass', true],
      ['pass', true],
    ]);
  });

  it('has its power cuts even if the suite asks for edition 1', async () => {
    const verdict = await runOnce(writeQuickStore({ sync: '' }, { edition: 1 }));
    expect([verdict.outcome, hasCutPower(verdict)]).toEqual(['violation', true]);
  });

  it('leaves the user, the network and the capabilities of programs as they are', async () => {
    const identity = 'id -u; readlink /proc/self/ns/net; grep -E "^Cap(Inh|Prm|Eff|Amb)" /proc/self/status';
    const print = (name: string): string => `(${identity}) > "${project.folder}/${name}"`;
    const commandOf = (name: string): string => JSON.stringify({ file: 'sh', args: ['-c', print(name)] });
    const fields = `version: () => (${commandOf('version')}), setUp: ({ node }, cluster) => cluster.run(node, ${commandOf('set-up')}),`;
    const suite = writeQuickStore({ atStart: `run('sh', ['-c', ${JSON.stringify(print('node'))}])`, fields });
    const seenWith = async (...options: string[]) => {
      const verdict = await runOnce(suite, ...options);
      return { hasCutPower: hasCutPower(verdict), seen: ['node', 'version', 'set-up'].map((name) => project.read(name)) };
    };
    const onPlainDisks = await seenWith('--nemesis', 'pause');
    expect(onPlainDisks.hasCutPower).toBe(false);
    expect(await seenWith()).toEqual({ ...onPlainDisks, hasCutPower: true });
  });

  it.each([
    [
      'a rename into the data folder',
      "fs.writeFileSync(dataFolder + '.new', ''); fs.renameSync(dataFolder + '.new', dataFolder + '/meta')",
      /"meta".*EXDEV/,
    ],
    [
      'a rename that the program survives',
      "fs.writeFileSync(dataFolder + '.new', ''); run('mv', [dataFolder + '.new', dataFolder + '/meta'])",
      /EXDEV/,
    ],
    ['a new data folder', 'if (fs.readdirSync(dataFolder).length === 0) { fs.rmdirSync(dataFolder); fs.mkdirSync(dataFolder); }', /EBUSY/],
    [
      'an ioctl of file systems',
      `run('perl', ['-e', 'open F, "<", shift; ioctl F, 0x80086601, $flags = 0 x 8', dataFolder])`,
      /ioctl 0x80086601/,
    ],
    ['a node that wants to see files of root', "if (fs.statSync('/').uid !== 0) process.exit(3)", /first try on FUSE disks was broken/],
  ])('passes on plain disks after %s, and says so', async (_, atStart, why) => {
    const verdict = await runOnce(writeQuickStore({ atStart }));
    expect([verdict.outcome, hasCutPower(verdict)]).toEqual(['pass', false]);
    expect(verdict.note).toContain('ran on plain disks');
    expect(verdict.note).toMatch(why);
    expect(readdirSync(join(project.folder, 'results/store')).filter((name) => /^\d.*-1(-\d+)?$/.test(name))).toHaveLength(1);
  });

  it('does not count a crash that only its disks can have caused', async () => {
    const sync = `${FSYNC}; if (fs.statSync('/').uid !== 0) process.exit(3)`;
    const verdict = await runOnce(
      writeQuickStore({ sync }, { nemesis: { scenarios: true, interval: '3s', duration: '100ms' }, timeLimit: '6s' }),
    );
    expect(verdict.outcome).toBe('pass');
    expect(verdict.note).toContain('failed before any power cut');
  });

  it('gives a node a new boot id after a power cut, and keeps its variables and capabilities', async () => {
    const atStart = `
      const bootId = fs.readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim();
      const [capabilities] = /CapPrm.*/.exec(fs.readFileSync('/proc/self/status', 'utf8'));
      const variables = Object.keys(process.env).sort();
      fs.appendFileSync(${JSON.stringify(join(project.folder, 'boots'))}, JSON.stringify([bootId, capabilities, variables]) + '\\n')`;
    const verdict = await runOnce(writeStore({ atStart }, withPowerCuts));
    const lines = project.read('boots').trim().split('\n');
    const boots = lines.map((line) => JSON.parse(line));
    expect(verdict.outcome).toBe('pass');
    expect(boots.length).toBeGreaterThan(2);
    expect(new Set(boots.map(([bootId]) => bootId)).size).toBe(boots.length);
    for (const [, ...rest] of boots) expect(rest).toEqual(boots[0].slice(1));
  });

  it('does not start again for a scenario that the system cannot have', async () => {
    const verdict = await runOnce(writeStore({}), '--scenario', 'interrupted-compaction');
    expect(verdict.outcome).toBe('inconclusive');
    expect(verdict.note ?? '').not.toContain('plain disks');
  });

  it('counts a crash after a power cut', async () => {
    const atStart = `
      const [marker, state] = [dataFolder + '.started', dataFolder + '/state'];
      if (fs.existsSync(marker) && !(fs.existsSync(state) && fs.readFileSync(state, 'utf8') === 'whole')) process.exit(3);
      fs.writeFileSync(state, 'whole');
      fs.writeFileSync(marker, '')`;
    const verdict = await runOnce(writeQuickStore({ atStart }));
    expect([verdict.outcome, hasCutPower(verdict)]).toEqual(['violation', true]);
  });

  it.each([
    ['user namespaces', 'echo 1 > /proc/sys/user/max_user_namespaces', 'need namespaces, which cannot be created'],
    ['/dev/fuse', 'mount --bind /etc/passwd /dev/fuse; mount -o remount,bind,ro /dev/fuse', 'modprobe fuse'],
    ['Perl', 'for each in $(which -a perl); do mount --bind /bin/false "$each"; done', 'seccomp filter'],
  ])('passes without %s, and says what power cuts need', (_, hide, advice) => {
    // These changes end with the outer namespaces. The inner one makes the user an ordinary one.
    const script = `${hide}; exec unshare --map-user=1000 --map-group=1000 "$@"`;
    const command = [process.execPath, main, 'run', writeStore({ sync: '' })];
    const options = { cwd: project.folder, encoding: 'utf8' } as const;
    const { status, stdout, stderr } = spawnSync('unshare', ['--map-root-user', '--mount', 'sh', '-ec', script, 'sh', ...command], options);
    expect(status, stdout + stderr).toBe(0);
    expect(stdout.replace(/\s+/g, ' ')).toContain(advice);
  });

  it('leaves no process after kill -9', async () => {
    const processes = () => readProcesses().filter(({ pid, isZombie }) => !isZombie && readVariable(pid, 'HOME') === project.folder);
    const command = project.faultline('run', writeStore({}, { timeLimit: '5m' }));
    await until('the load', () => orUndefined(() => project.read('results/latest/history.jsonl'))?.includes('"ok"') === true);
    process.kill(command.pid ?? Number.NaN, 'SIGKILL');
    await command;
    await untilGone('the worker, the filter and the node', () => processes().length === 0);
    await untilGone('the data folders', () => !readdirSync(join(project.folder, 'results/latest')).includes('work'));
  });
});

describe.skipIf(possible !== true)('power cuts that an ordinary user asks for', () => {
  it.each([
    ['sync', "run('sync')", 'pass'],
    ['syncfs of the folder above', "run('sync', ['-f', dataFolder + '/..'])", 'pass'],
    ['syncfs of another file system', "run('sync', ['-f', '/proc'])", 'violation'],
    ['sync_file_range that waits', syncRange(7), 'pass'],
    ['sync_file_range that does not wait', syncRange(2), 'violation'],
  ])('judge a store that relies on %s', async (_, sync, outcome) => {
    expect((await runOnce(writeStore({ sync }, withPowerCuts))).outcome).toBe(outcome);
  });

  it('break the run if a call fails that works on a plain disk', async () => {
    const sync = "fs.writeFileSync(dataFolder + '.new', ''); fs.renameSync(dataFolder + '.new', dataFolder + '/meta')";
    const verdict = await runOnce(writeStore({ sync }, withPowerCuts));
    expect([verdict.outcome, verdict.code]).toEqual(['broken', 'disk-lacks']);
  });

  it('are tried by doctor', async () => {
    const { exitCode, all } = await project.faultline('doctor', writeStore({}));
    expect(exitCode, all).toBe(0);
    expect(all).toMatch(/^ok +power-cut affects the nodes, on FUSE disks$/m);
  });
});
