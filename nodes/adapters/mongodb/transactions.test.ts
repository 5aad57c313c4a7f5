import { MongoNetworkError, MongoServerError } from 'mongodb';
import { expect, it } from 'vitest';
import { meaningOf } from './transactions.ts';

const transient = 'TransientTransactionError';
const unknown = 'UnknownTransactionCommitResult';

it.each([
  ['steps', 'WriteConflict', [transient], 'rolled-back'],
  ['steps', 'NotWritablePrimary', [transient], 'no-leader'],
  ['steps', 'BadValue', [], undefined],
  ['commit', 'NoSuchTransaction', [transient], 'rolled-back'],
  ['commit', 'NoSuchTransaction', [], undefined],
  ['commit', 'NotWritablePrimary', [transient], 'leadership-lost'],
  ['commit', 'WriteConcernTimeout', [unknown], 'leadership-lost'],
] as const)('in the %s, %s with the labels %j means %s', (stage, codeName, errorLabels, meaning) => {
  expect(meaningOf(new MongoServerError({ codeName, errorLabels: [...errorLabels] }), stage)).toBe(meaning);
});

it('takes a broken connection for a failure only before the commit', () => {
  const broken = new MongoNetworkError('closed');
  expect(meaningOf(broken, 'steps')).toBe('no-leader');
  expect(meaningOf(broken, 'commit')).toBe('leadership-lost');
});
