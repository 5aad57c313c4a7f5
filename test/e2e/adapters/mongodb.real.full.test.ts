/** MongoDB's transactions and changes of members. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { afterAll, expect, it, type TestContext } from 'vitest';
import { makeFolder, runBuilt } from '../support/cli.ts';
import { runSystem } from './support/systems.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

/** These limits only end a hang. */
const timeouts = {
  attemptTimeout: '20s',
  operationTimeout: '20s',
  readyTimeout: '3m',
  convergence: '2m',
  finalReads: '2m',
  stopTimeout: '1m',
};
const smallThresholds = { checkpointSeconds: 1, batchOperations: 5, cloneBatchDocuments: 2, oplogEntryOperations: 1 };

async function expectPass(stated: object, skip: TestContext['skip']) {
  const suite = { name: 'short', system: 'mongodb', nodes: 3, workload: 'list-append', concurrency: 6, rate: 60, ...timeouts, ...stated };
  writeFileSync(join(folder.path, 'suite.yaml'), JSON.stringify(suite));
  const { outcome, runs, stderr } = await runSystem(folder.path, 'mongodb', ['suite.yaml'], skip);
  expect(outcome, stderr + runs[0]?.explanation).toBe('pass');
  return { faults: runs[0]?.faults, dir: resolve(folder.path, runs[0]?.dir ?? '') };
}

it('has snapshot isolation, and the write skew that this allows', async ({ skip }) => {
  const { dir } = await expectPass({ nemesis: 'none', rate: 0, timeLimit: '5s', limits: { minOk: 1000 } }, skip);
  expect(JSON.parse(readFileSync(join(dir, 'plan.json'), 'utf8')).workload.consistency).toBe('snapshot-isolation');
  const { code, stdout } = await runBuilt(folder.path, 'check', dir, '--consistency', 'serializable');
  expect(code, stdout).toBe(1);
  expect(stdout).toContain('G2-item');
});

it.for(['rw-register', 'bank'])('serves the workload %s', async (workload, { skip }) => {
  await expectPass({ workload, nodes: 1, nemesis: 'none', timeLimit: '2s', limits: { minOk: 100 } }, skip);
});

it.for([
  ['member-removal', 0],
  ['member-replacement', 1],
] as const)('passes a %s of its primary with small thresholds, and makes %i more initial syncs', async ([kind, syncCount], { skip }) => {
  const nemesis = { schedule: [{ kind, target: 'leader', at: '3s', for: '2s' }] };
  const { faults, dir } = await expectPass({ config: smallThresholds, nemesis, timeLimit: '20s', limits: { minOkDuringFaults: 0 } }, skip);
  expect(faults).toMatchObject([{ kind, state: 'in-force' }]);
  const lines = readFileSync(join(dir, 'logs', `${faults?.[0]?.target[0]}.log`), 'utf8').split('\n');
  const removal = lines.findIndex((line) => line.includes('"newState":"REMOVED"'));
  expect(removal).toBeGreaterThan(0);
  expect(lines.slice(removal).filter((line) => line.includes('"Initial sync done"'))).toHaveLength(syncCount);
});
