import { describe, expect, it } from 'vitest';
import type { ClusterView, SequentialModel, System, Workload } from '../core/index.ts';
import { defineSystem, type SystemDefinition } from './define-system.ts';
import { Guard, guardFields } from './resolve.ts';

const from = './mine.mjs';
const least: SystemDefinition = {
  name: 'mine',
  launch: () => ({ file: 'x', args: [] }),
  client: () => ({ attempt: () => {}, abandon: () => {}, close: () => {} }),
};
const view = { nodes: ['n1', 'n2'], observed: new Map() } as unknown as ClusterView;
const answering = (more: object): System => guardFields({ ...defineSystem(least), ...more } as System, new Guard(from), false);

describe("the answers of a user's module", () => {
  it.each<[string, object, (system: System) => unknown, string]>([
    [
      'timing',
      { timing: () => ({ roundMs: 0, failoverMs: [1, 2] }) },
      (system) => system.timing?.({}),
      'expected { roundMs, failoverMs: [shortest, longest] } with numbers above 0, got',
    ],
    [
      'timing',
      { timing: () => ({ roundMs: 50, failoverMs: [9, 2] }) },
      (system) => system.timing?.({}),
      '{ roundMs, failoverMs: [shortest, longest] }',
    ],
    ['timing', { timing: () => fail() }, (system) => system.timing?.({}), 'timing threw: Error: no such setting'],
    [
      'whoServes',
      { whoServes: () => ['n1'] },
      (system) => system.whoServes?.(view),
      'a list of groups, each a list of nodes (n1, n2), got ["n1"]',
    ],
    ['whoServes', { whoServes: () => [['n3']] }, (system) => system.whoServes?.(view), 'got [["n3"]]'],
    ['tolerates', { tolerates: () => undefined }, (system) => system.tolerates?.('kill', {}), 'expected true or false, got nothing'],
    [
      'drawSettings',
      { drawSettings: async () => ({}) },
      (system) => system.drawSettings?.({} as never, {}),
      'a map of settings, got a promise',
    ],
  ])('%s: an invalid answer is reported with the name of the function', (name, more, ask, words) => {
    const asked = (): unknown => ask(answering(more));
    expect(asked).toThrow(expect.objectContaining({ code: 'system-module-failed', exitCode: 255 }));
    expect(asked).toThrow(`${from}: ${name} `);
    expect(asked).toThrow(words);
  });

  it('returns valid answers unchanged', () => {
    const timing = { roundMs: 50, failoverMs: [100, 200] };
    const system = answering({ timing: () => timing, whoServes: () => [['n1']], tolerates: () => false, drawSettings: () => ({ a: 1 }) });
    expect(system.timing?.({})).toBe(timing);
    expect(system.whoServes?.(view)).toEqual([['n1']]);
    expect(system.tolerates?.('kill', {})).toBe(false);
    expect(system.drawSettings?.({} as never, {})).toEqual({ a: 1 });
  });
});

describe("a user's model", () => {
  const stepped = (model: Pick<SequentialModel, 'init' | 'step'>): unknown => {
    const workloads = [{ name: 'jobs', model: { name: 'jobs', ...model } } as unknown as Workload];
    const answered = answering({ workloads }).workloads?.[0]?.model as SequentialModel;
    return answered.step(answered.init as never, { f: 'add', value: 1 } as never);
  };

  it.each<[string, SequentialModel['step'], string]>([
    [
      'says no instead of nothing',
      () => false,
      'expected the next state, or undefined if the answer is impossible in this state, got false',
    ],
    ['counts what is no number', () => Number.NaN, 'got NaN'],
    ['answers later', async () => [], 'got a promise'],
    ['changes the state that it is given', (state: number[]) => state.push(1), 'A step must not change the given state'],
  ])('that %s is reported as a mistake of the module', (_, step, words) => {
    expect(() => stepped({ init: [], step })).toThrow(`${from}: jobs.model.step `);
    expect(() => stepped({ init: [], step })).toThrow(words);
  });

  it('is reported if a hint contradicts it', () => {
    const wrong = { step: () => [1], observes: () => true };
    expect(() => stepped({ init: [], ...wrong })).toThrow('`observes` says that add changes nothing, got [1]');
  });

  it('may use a boolean or undefined as its state', () => {
    expect(stepped({ init: true, step: () => false })).toBe(false);
    expect(stepped({ init: [], step: () => undefined })).toBeUndefined();
  });
});

function fail(): never {
  throw new Error('no such setting');
}
