import { isJsonObject, type Json, type OperationContext, type Workload } from '../src/core/index.ts';
import { renameInFields, renameNames } from './rename-keys.ts';

const accounts: readonly string[] = ['a0', 'a1', 'a2', 'a3', 'a4'];
const AMOUNT_MAX = 9;

export const bank: Workload = {
  name: 'bank',
  description: 'Transfers between five accounts never change their total.',
  about: {
    property:
      'Every read of all accounts has the total 0. Accounts begin at 0 and may be overdrawn, so a system needs no set-up. A `transfer` has the argument `{ from, to, amount }`; a `read` has the list of accounts, and answers with the balance of each by name.',
    broken: 'Another total: the read saw a transfer in part (read skew), or two transfers overwrote each other (lost update).',
    cannotSee:
      'Write skew, stale reads, and transfers that are lost or repeated as a whole. Levels that allow read skew or lost updates do not promise the total.',
    from: "Jepsen's bank workload.",
  },
  checkers: ['bank', 'statistics', 'performance'],
  operations: {
    transfer: { weight: 60, keyless: true, value: transfer, keys: () => accounts, renameKeys: renameInFields(['from', 'to'], renameNames) },
    read: {
      weight: 40,
      keyless: true,
      readOnly: true,
      value: () => accounts,
      renameKeys: renameNames,
      observed: (_, balances) => (isJsonObject(balances) ? Object.values(balances).filter((balance) => balance !== 0) : []),
    },
  },
  key: ({ draw }) => draw.item(accounts),
  finalReads: () => [{ f: 'read', value: accounts }],
};

function transfer({ key: from, draw }: OperationContext): Json {
  return { from, to: draw.item(accounts.filter((account) => account !== from)), amount: draw.integer(1, AMOUNT_MAX) };
}
