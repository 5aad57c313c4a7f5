import { canonical } from '../canonical.ts';
import type { Model } from '../model.ts';
import { asArray, asEffect, asObservation, asWholeNumber, unknownOperation } from './operation.ts';

type Transfer = Readonly<Record<'from' | 'to' | 'amount', number>>;

/**
 * A bank with accounts numbered from 0: `transfer` `{from, to, amount}` moves money and may overdraw an account; `read` returns all
 * balances as an array. Initially four accounts hold 100 each, as in Faultline's `transfers` workload. Violations: a transfer that was seen
 * in part, lost or applied twice. A transfer of unknown outcome may take effect at any later time or never. Jepsen's bank workload checks
 * only the sum.
 */
export const bank: Model<readonly number[]> = {
  name: 'bank',
  init: [100, 100, 100, 100],
  initFrom: (value) => asArray(value, 'the initial balances').map((balance) => asWholeNumber(balance, 'a balance')),
  step(state, { f, value }) {
    if (f === 'read') {
      const balances = value as readonly unknown[];
      return balances.length === state.length && balances.every((balance, i) => balance === state[i]) ? state : undefined;
    }
    const { from, to, amount } = value as Transfer;
    if (state[from] === undefined || state[to] === undefined)
      throw new RangeError(
        `expected accounts from 0 to ${state.length - 1}, got ${canonical(value)}; give all balances with --init, and number the accounts from 0 in that order`,
      );
    return state.map((balance, account) => balance + (account === to ? amount : 0) - (account === from ? amount : 0));
  },
  interpret(operation) {
    if (operation.f === 'read') {
      if (operation.outcome === 'ok') asArray(operation.value, 'the balances of a read');
      return asObservation(operation);
    }
    if (operation.f !== 'transfer') throw unknownOperation('bank', operation.f);
    const transfer = operation.input as Partial<Transfer> | null;
    for (const name of ['from', 'to', 'amount'] as const) asWholeNumber(transfer?.[name], `"${name}" of a transfer`);
    return asEffect(operation);
  },
  observes: ({ f }) => f === 'read',
  describe: ({ f, value }) => (f === 'read' ? `read saw ${canonical(value)}` : `transfer ${canonical(value)}`),
};
