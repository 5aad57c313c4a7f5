import { expect, it } from 'vitest';
import type { Completion, Draw, Operation } from '../../core/index.ts';
import { workloadsFor } from '../plan/systems.ts';
import { SharedKeys } from './shared-keys.ts';

const listAppend = workloadsFor().get('list-append') ?? expect.fail();
const ok: Completion = { type: 'ok', value: null };

function appendTo(...keys: string[]): Operation {
  return { f: 'txn', value: keys.map((key) => ['append', key, 1]), readOnly: false };
}

/** The keys in use after these operations, if there are two at a time, and each lasts for two changes. */
function keysAfter(operations: readonly Operation[], completion: Completion = ok): string[] {
  const keys = new SharedKeys(listAppend, 2, 2);
  const drawAll = (): string[] => [0, 1].map((slot) => keys.draw({ integer: () => slot } as unknown as Draw));
  for (const operation of operations) {
    drawAll();
    keys.completed(operation, completion);
  }
  return drawAll();
}

it('replaces each key when it is used up, and counts a transaction once', () => {
  expect(keysAfter([appendTo('k0', 'k0')])).toEqual(['k0', 'k1']);
  expect(keysAfter([appendTo('k0', 'k1'), appendTo('k1')])).toEqual(['k0', 'k2']);
  expect(keysAfter([appendTo('k0', 'k1'), appendTo('k1', 'k0')])).toEqual(['k3', 'k2']);
});

it('does not count late changes of a key against its successor', () => {
  expect(keysAfter(Array.from({ length: 6 }, () => appendTo('k0')))).toEqual(['k2', 'k1']);
});

it('counts changes of unknown outcome, but no failures and no reads', () => {
  const twice = [appendTo('k0'), appendTo('k0')];
  const read: Operation = { f: 'txn', value: [['r', 'k0', null]], readOnly: true };
  expect(keysAfter(twice, { type: 'info', error: 'timeout' })).toEqual(['k2', 'k1']);
  expect(keysAfter(twice, { type: 'fail', error: 'rolled-back' })).toEqual(['k0', 'k1']);
  expect(keysAfter([read, read])).toEqual(['k0', 'k1']);
});

it('counts the own key of an operation', () => {
  const write: Operation = { f: 'write', key: 'k1', value: 1, readOnly: false };
  expect(keysAfter([write, write])).toEqual(['k0', 'k2']);
});
