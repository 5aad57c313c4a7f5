import { expect, it } from 'vitest';
import { type FaultReport, type FaultSpec, majority, type NodeId } from '../core/index.ts';
import { majorityThatOwes } from './owed-writes.ts';
import type { RunView } from './run-view.ts';
import { ScriptedRun } from './test-support/scripted-run.ts';

type Fault = [spec: FaultSpec & { everyMs?: number }, target: string[]];

const cutN1: Fault = [{ kind: 'partition', shape: 'isolate', target: ['n1'] }, ['n1']];
const hold = (from: string, ...to: string[]): Fault => [{ kind: 'hold', from: [from], to }, to.map((each) => `${from} -> ${each}`)];
const ownFault = (more = {}): Fault => [{ kind: 'snapshot', target: 'all', ...more } as unknown as FaultSpec, ['n1', 'n2', 'n3']];

interface Setting {
  awaited?: NodeId[];
  voters?: NodeId[];
  down?: NodeId[];
  whoServes?: () => never[];
}

function owes(faults: Fault[], { awaited = ['n2', 'n3'], voters, down = [], whoServes }: Setting = {}) {
  const steps = faults.map(([spec], i) => ({ ...spec, id: `f${i}`, when: { atMs: 0 } }));
  const reports = faults.map(([{ kind }, target], i): FaultReport => ({ id: `f${i}`, kind, target, state: 'in-force', beganAtMs: 0 }));
  const view: Partial<RunView> = {
    decided: () => ({ faults: steps }),
    reports: () => reports,
    isUp: (node) => !down.includes(node),
    replicas: { votersOf: () => voters, hasReplica: () => true, snapshotCountOf: () => 0, countsSnapshots: () => false },
  };
  const system = { whoServes: whoServes ?? majority };
  return majorityThatOwes(awaited, new ScriptedRun({ faults: ['kill'], view, system }).view)?.stops;
}

it('is owed by a connected majority, whether the other node is partitioned, silent, paused or dead', () => {
  expect(owes([cutN1])).toEqual([{ node: 'n1', how: 'cut-off' }]);
  expect(owes([hold('n1', 'n2', 'n3')])).toEqual([{ node: 'n1', how: 'cut-off' }]);
  expect(owes([[{ kind: 'pause', target: ['n1'] }, ['n1']]], { down: ['n1'] })).toEqual([{ node: 'n1', how: 'cut-off' }]);
  expect(owes([[{ kind: 'kill', target: ['n1'] }, ['n1']]], { down: ['n1'] })).toEqual([{ node: 'n1', how: 'dead' }]);
  expect(owes([cutN1, ownFault({ everyMs: 100 })])).toHaveLength(1);
  expect(owes([])).toEqual([]);
});

it.each<[string, Fault[], Setting?]>([
  ['they are a minority', [cutN1], { awaited: ['n2'] }],
  ['one of them is partitioned', [cutN1], { awaited: ['n1', 'n2'] }],
  ['they are no majority of the voters', [cutN1], { voters: ['n1', 'n2'] }],
  ['the system promises less', [cutN1], { whoServes: () => [] }],
  ['one of them has crashed', [cutN1], { down: ['n2'] }],
  ['a link between them is held', [cutN1, hold('n2', 'n3')]],
  ['their clients are held', [cutN1, hold('c0', 'n2')]],
  ['the disk of one is slow', [cutN1, [{ kind: 'slow-disk', target: ['n2'], latencyMs: 9 }, ['n2']]]],
  ['the other node speaks, but hears nothing', [hold('n2', 'n1'), hold('n3', 'n1')]],
  ['the other node reaches only one of them', [hold('n1', 'n2')]],
  ['the partition has a bridge', [[{ kind: 'partition', shape: 'bridge', target: ['n1'] }, ['n1']]]],
  ['a fault of the system, like a change of members, is open', [cutN1, ownFault()]],
])('is not owed if %s', (_, faults, setting) => {
  expect(owes(faults, setting)).toBeUndefined();
});
