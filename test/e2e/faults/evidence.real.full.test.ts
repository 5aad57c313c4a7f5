/** What the effects of faults observe beyond the injection itself: data on the disk that lost power, and the program after an upgrade. */
import { rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { reportMissing } from '../../../nodes/test-support/programs.ts';
import { canMountImages } from '../../../src/cluster/local/disk-image.ts';
import { canUseNamespaces } from '../../../src/cluster/namespaces/index.ts';
import { type CampaignSummary, type Json, nodesWithDataOf, unchangedNodesOf } from '../../../src/core/index.ts';
import { makeFolder, runBuilt } from '../support/cli.ts';
import { writeSmallSystem } from '../support/small-system.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

const hasNamespaces = canUseNamespaces();
if (hasNamespaces !== true) reportMissing(`the world namespaces (${hasNamespaces})`);
const short = { timeLimit: '1s', limits: { minOkDuringFaults: 0 } };

async function effectOfRun(...args: string[]): Promise<Json | undefined> {
  const { stdout, stderr } = await runBuilt(folder.path, 'run', ...args, '--reporter', 'json');
  const fault = (JSON.parse(stdout) as CampaignSummary).runs[0]?.faults?.at(-1);
  expect(fault?.state, stdout + stderr).toBe('in-force');
  return fault?.effect;
}

/** The small system forgets its registers, so only the statistics are checked. */
function effectOn(system: Parameters<typeof writeSmallSystem>[2], step: object, world: string): Promise<Json | undefined> {
  const nemesis = { schedule: [{ target: 'n1', at: '500ms', for: '100ms', ...step }] };
  writeSmallSystem(folder.path, 'db', system, { ...short, nemesis, checkers: ['statistics'] });
  return effectOfRun('db.yaml', '--world', world);
}

describe.for([
  ['a FUSE disk', 'namespaces', hasNamespaces],
  ['a disk image', 'local', canMountImages()],
] as const)('a power cut of %s', ([, world, isPossible]) => {
  const fields = "setUp: ({ dataFolder }) => fs.writeFileSync(dataFolder + '/settings', 'made by the set-up')";
  const sync = (path: string): string => `fs.fsyncSync(fs.openSync(${path}))`;
  // A write that truncates first would leave an empty file if the fault came in between.
  const write = "fs.appendFileSync(dataFolder + '/data', 'x')";

  it.skipIf(isPossible !== true).each([
    ['bytes that the node has not synced', write, ['n1']],
    ['bytes that the node has synced', `${write}; ${sync("dataFolder + '/data'")}; ${sync('dataFolder')}`, ['n1']],
    ['no data if the node writes elsewhere', "fs.writeFileSync(dataFolder + '/lock', ''); fs.writeFileSync(dataFolder + '-x', 'x')", []],
  ])('finds %s', async (_, atOperation, nodes) => {
    expect(nodesWithDataOf(await effectOn({ atOperation, fields }, { kind: 'power-cut' }, world))).toEqual(nodes);
  });

  it.skipIf(isPossible !== true).each([
    ['no data in a file that each start writes', '', []],
    ['the data of an earlier process, although a start has rewritten it', `if (isFirst) ${write}`, ['n1']],
  ])('finds %s', async (_, atOperation, nodes) => {
    const atStart = `const isFirst = !fs.existsSync(dataFolder + '/data'); fs.writeFileSync(dataFolder + '/data', 'x')`;
    const schedule = [
      { kind: 'kill', target: 'n1', at: '500ms', for: '100ms' },
      { kind: 'power-cut', target: 'n1', at: '2500ms', for: '100ms' },
    ];
    const suite = { ...short, timeLimit: '3s', nemesis: { schedule }, checkers: ['statistics'] };
    writeSmallSystem(folder.path, 'db', { atStart, atOperation }, suite);
    expect(nodesWithDataOf(await effectOfRun('db.yaml', '--world', world))).toEqual(nodes);
  });
});

it('a power cut finds the data of nodes over Env', async () => {
  const nemesis = { schedule: [{ kind: 'power-cut', target: ['n1', 'n2'], at: '1500ms', for: '100ms' }] };
  writeFileSync(
    join(folder.path, 'raft.yaml'),
    JSON.stringify({ name: 'raft', system: 'raft', workload: 'kv', ...short, timeLimit: '2s', nemesis }),
  );
  expect(nodesWithDataOf(await effectOfRun('raft.yaml', '--nodes', '3'))).toEqual(['n1', 'n2']);
});

describe.each(['local', ...(hasNamespaces === true ? ['namespaces'] : [])])('an upgrade in the world %s', (world) => {
  const script = join(folder.path, 'db.cjs');
  /** `runs`: JavaScript for the script that Node is started with. */
  const launching = (runs: string): string => `
    config: { binary: '${script}' },
    launch: ({ ports, dataFolder, config }) => ({
      file: process.execPath,
      args: [${runs}, String(ports.client), dataFolder, dataFolder + '/log'],
      listens: { client: ports.client, peer: ports.client },
    })`;
  const logs = "fs.writeSync(fs.openSync(dataFolder + '/log', 'a'), 'started')";

  it.each([
    ['another script is a change', 'config.binary', 'new.cjs', logs, []],
    ['another script is a change, also if the process sets its title', 'config.binary', 'new.cjs', "process.title = 'db'", []],
    ['a link to the same script is no change', 'config.binary', 'link.cjs', logs, ['n1']],
    ['a binary that the launch ignores is no change', `'${script}'`, 'new.cjs', logs, ['n1']],
  ])('%s', async (_, runs, binary, atStart, nodes) => {
    writeFileSync(join(folder.path, 'new.cjs'), "require('./db.cjs');");
    rmSync(join(folder.path, 'link.cjs'), { force: true });
    symlinkSync(script, join(folder.path, 'link.cjs'));
    const step = { kind: 'restart', binary: join(folder.path, binary) };
    expect(unchangedNodesOf(await effectOn({ atStart, fields: launching(runs) }, step, world))).toEqual(nodes);
  });
});
