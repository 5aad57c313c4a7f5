import { expect, test } from 'vitest';
import { check } from '../check.ts';
import type { Model } from '../model.ts';
import { compact } from '../test-support/brute-force.ts';

/** A user's model with all keys in one partition and one state. */
const wholeStore: Model<Readonly<Record<string, unknown>>> = {
  name: 'whole-store',
  init: {},
  step(state, { f, key = '', value }) {
    if (f === 'put') return { ...state, [key]: value };
    return (state[key] ?? null) === value ? state : undefined;
  },
  partition: () => '',
};

test('equal operations on two keys are different operations', () => {
  expect(check(wholeStore, compact('0 put x 1\n0 ok\n0 put y 1\n0 ok\n1 get y\n1 ok 1')).verdict).toBe('valid');
  expect(check(wholeStore, compact('0 put x 1\n0 ok\n1 get x\n1 ok 1\n1 get y\n1 ok 1')).verdict).toBe('invalid');
});
