import { expect, it } from 'vitest';
import { ScriptedRun } from '../../nemesis/test-support/scripted-run.ts';

const kill = 'total-outage/kill';
const powerCut = 'total-outage/power-cut';

it('meets both goals with a power cut', () => {
  const run = new ScriptedRun({ faults: ['kill'], aims: { scenarioFaults: ['kill-all', 'power-cut-all'] } });
  expect(run.attempt(powerCut)).toEqual(['power-cut all 1000']);
  expect(run.goal(kill)).toHaveProperty('evidence');
  expect(run.goal(powerCut)).toHaveProperty('evidence');
});

it('does not count a power cut of empty disks', () => {
  const run = new ScriptedRun({ faults: ['power-cut-all'], react: () => ({ effect: { hasData: [] } }) });
  run.attempt(powerCut);
  expect(run.goal(powerCut)?.lack).toBe('no node had written to its disk during the load');
});

it('names the remedy for a missing promise, and for a machine without power cuts', () => {
  expect(new ScriptedRun({ faults: ['kill'] }).goal(kill)?.advice).toContain('durable: true');
  const run = new ScriptedRun({ faults: ['kill'], aims: { scenarioFaults: ['kill-all'] } });
  run.attempt(kill);
  expect(run.goal(powerCut)).toMatchObject({ required: false, lack: 'no power cut affected all nodes at once' });
  expect(run.goal(powerCut)?.advice).toContain('--world namespaces');
});
