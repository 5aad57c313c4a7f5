/** File and log triggers through the command line. In each round, the program renames `new.N` to `meta.N`, and then appends to it. */
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, describe, expect, it } from 'vitest';
import { reportMissing } from '../../../nodes/test-support/programs.ts';
import { canMountFuse } from '../../../src/cluster/fuse/index.ts';
import { canUseNamespaces } from '../../../src/cluster/namespaces/index.ts';
import { type FaultReport, momentOfInjection, orUndefined } from '../../../src/core/index.ts';
import { latestRun, makeFolder, startCli, until } from '../support/cli.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

const missing = [canUseNamespaces(), canMountFuse()].find((state) => state !== true);
if (missing !== undefined) reportMissing(`the FUSE disk (${missing})`);

const system = fileURLToPath(new URL('../../../src/cluster/namespaces/test-support/rounds.mjs', import.meta.url));
const onFile = (call: string, file: string, more: object = {}) => ({ event: 'file', match: { call, file }, ...more });

function prepare(settings: object): string {
  const cwd = mkdtempSync(join(folder.path, 'test '));
  const limits = { timeLimit: '5m', readyTimeout: '2m', attemptTimeout: '20s', operationTimeout: '20s' };
  writeFileSync(
    join(cwd, 'suite.yaml'),
    JSON.stringify({ name: 'rounds', system, workload: 'register', nodes: 1, concurrency: 2, rate: 50, ...limits, ...settings }),
  );
  return cwd;
}

/** Interrupts the run once the history has this many ends of faults, or matches the pattern. */
async function play(world: string, settings: object, enough: number | RegExp) {
  const cwd = prepare(settings);
  const read = (file: string): string => orUndefined(() => readFileSync(join(latestRun(cwd), file), 'utf8')) ?? '';
  const isEnough = (history: string): boolean =>
    enough instanceof RegExp ? enough.test(history) : history.split('"fault-end"').length > enough;
  const { child, ended } = startCli(cwd, ['run', 'suite.yaml', '--world', world, '--seed', '2']);
  await until('the faults to end', () => child.exitCode !== null || isEnough(read('history.jsonl')));
  child.kill('SIGINT');
  const { stdout, stderr } = await ended;
  expect(read('verdict.json'), stdout + stderr).not.toBe('');
  const { faults, outcome }: { faults: FaultReport[]; outcome: string } = JSON.parse(read('verdict.json'));
  expect(outcome, stdout + stderr).not.toMatch(/broken|violation/);
  const boots = [...read('logs/n1.log').matchAll(/^found (.*)/gm)].map(([, found = '']) => JSON.parse(found));
  return { stdout, faults, boots, moments: faults.map(({ state, effect }) => `${state} ${momentOfInjection(effect)}`) };
}

describe.skipIf(missing !== undefined)('a file trigger', () => {
  it('kills and cuts the power exactly before its operation, and only a power cut changes the boot id', async () => {
    const schedule = [
      { kind: 'kill', on: onFile('rename', 'meta.*', { occurrence: 3 }) },
      { kind: 'kill', on: onFile('write', 'meta.*'), after: 'f1' },
      { kind: 'power-cut', on: onFile('fsync', 'meta.*'), after: 'f2' },
    ].map((step) => ({ ...step, target: 'trigger', for: '10ms' }));
    const { stdout, boots, moments } = await play('namespaces', { nemesis: { schedule } }, 3);
    expect(stdout).toContain('f1 (kill) came before rename new.3 to meta.3 on n1');
    expect(boots[1].files).toEqual({ started: '', 'meta.1': 'xy', 'meta.2': 'xy', 'new.3': 'x' });
    // Clients may play rounds before a restarted node counts as ready, so the later numbers vary.
    const [killed, cut] = moments.slice(1).map((moment) => /meta\.\d+/.exec(moment)?.[0]);
    expect(moments.slice(1)).toEqual([`in-force before write ${killed}, 1 byte at 1 on n1`, `in-force before fsync ${cut} on n1`]);
    const unfinishedAmong = (files: Record<string, string>) => new Set(Object.keys(files).filter((name) => files[name] === 'x'));
    expect(unfinishedAmong(boots[2].files)).toEqual(new Set(['new.3', killed]));
    // The name of the file decides whether it keeps its new length without the appended byte.
    const { [`${cut}`]: afterCut, ...others } = boots[3].files;
    expect(['x', 'x\0']).toContain(afterCut);
    expect(unfinishedAmong(others)).toEqual(new Set(['new.3', killed]));
    const own = readFileSync('/proc/sys/kernel/random/boot_id', 'utf8');
    expect(boots.map(({ bootId }) => bootId === own)).toEqual([true, true, true, false]);
    expect(boots[3].bootId).toMatch(/^[\da-f-]{36}\n$/);
  });

  it('needs no other world than `local`', async () => {
    const schedule = [{ kind: 'kill', target: 'trigger', on: onFile('rename', 'meta.3'), for: '10ms' }];
    const { moments } = await play('local', { nemesis: { schedule } }, 1);
    expect(moments).toEqual(['in-force before rename new.3 to meta.3 on n1']);
  });

  it('lets the operation go on under other faults, and if its step never begins', async () => {
    const onN1 = (call: string, file: string) => ({ event: 'file', match: { call, file, node: 'n1' } });
    const schedule = [
      { kind: 'pause', target: 'trigger', on: onN1('rename', 'meta.2'), for: '10ms' },
      { kind: 'kill', target: 'n2', on: onN1('create', 'new.4'), until: onN1('rename', 'meta.5') },
      { kind: 'kill', target: 'minority', on: onN1('any', 'meta.6') },
      { kind: 'restart', target: 'trigger', on: onN1('rename', 'meta.8'), for: '10ms' },
      // No fault can affect a node that starts, so its operations do not count.
      { kind: 'kill', target: 'trigger', on: onFile('any', 'started') },
    ];
    const { boots, moments } = await play('namespaces', { nodes: 2, nemesis: { schedule } }, 4);
    expect(moments).toEqual([
      'in-force after rename new.2 to meta.2 on n1',
      'in-force before create new.4 on n1',
      'missing undefined',
      'in-force before rename new.8 to meta.8 on n1',
      'missing undefined',
    ]);
    expect(boots[1].files).toMatchObject({ 'meta.2': 'xy', 'meta.4': 'xy', 'meta.5': 'xy', 'meta.6': 'xy', 'meta.7': 'xy' });
  });

  it('is drawn for kills and power cuts from the operations that were seen', async () => {
    const nemesis = { faults: ['kill', 'power-cut'], interval: '1s', duration: '600ms' };
    const { moments } = await play('namespaces', { nemesis }, /"struckBefore"/);
    expect(moments).toContainEqual(expect.stringMatching(/^in-force before (create|write|fsync|rename) .* on n1$/));
  });
});

it('refuses a file trigger without FUSE disks', async () => {
  const cwd = prepare({ nemesis: { schedule: [{ kind: 'kill', target: 'trigger', on: onFile('rename', '*') }] } });
  const { code, stderr } = await startCli(cwd, ['run', 'suite.yaml'], { FAULTLINE_DISK: 'image' }).ended;
  expect([code, stderr]).toEqual([254, expect.stringContaining('a file trigger needs FUSE disks: FAULTLINE_DISK=image replaces them')]);
});

it('affects the node that has logged a line', async () => {
  const on = { event: 'log', match: { line: '3 begins', node: 'n2' }, occurrence: 2 };
  const { faults, moments } = await play(
    'local',
    { nodes: 2, nemesis: { schedule: [{ kind: 'kill', target: 'trigger', on, for: '10ms' }] } },
    1,
  );
  expect([faults[0]?.target, moments]).toEqual([['n2'], ['in-force after n2 logged "3 begins"']]);
});
