/**
 * Jepsen's bank test. Transfers move money between accounts and never overdraw one, and a read returns all balances. So every read has the
 * same accounts, the same total, and no negative balance. The check is incomplete: a transfer that is lost as a whole keeps the total.
 */
import {
  badInput,
  type ConsistencyLevel,
  getOrInsert,
  isJsonObject,
  type Json,
  type TransactionView,
  type Verdict,
} from '../../src/core/index.ts';
import type { Vocabulary } from '../recorded/index.ts';
import {
  type Amount,
  type Balances,
  balancesOf,
  compareSums,
  formatSum,
  isListOfBalances,
  isNegative,
  isPositive,
  type Sum,
  sumAmounts,
} from './balances.ts';
import type { TransactionFinding } from './explain.ts';
import { excerpt, RuleError, type TransactionEvent } from './history.ts';
import { impliesAny } from './levels.ts';

export interface BankOptions {
  /** The sum of all balances. Default: that of the first read. */
  readonly total?: Sum;
  /** The accounts at the start, if they are known by name. */
  readonly accounts?: readonly string[];
  /** Default: only if the total is 0 or less, since no money could move otherwise. */
  readonly allowNegativeBalances?: boolean;
  /** At a level that allows read skew, a wrong total makes the verdict `unknown`. */
  readonly consistency?: ConsistencyLevel;
  /** Whether a list of numbers is refused, because another model takes such reads. */
  readonly refusesLists?: boolean;
}

export interface BankCheck {
  readonly verdict: Verdict;
  readonly reason?: string;
  readonly findings: readonly TransactionFinding[];
  readonly counts: Readonly<Record<'transactions' | 'reads', number>>;
}

export type BankRule = 'wrong-accounts' | 'wrong-total' | 'negative-balance';

/** The worst first. */
export const bankRules: Readonly<Record<BankRule, { readonly holds: string; readonly title: string; readonly commonName: string }>> = {
  'wrong-accounts': {
    holds: 'Every read returns a balance for each account, and for no other.',
    title: 'an account appeared or disappeared',
    commonName: 'missing or unexpected account',
  },
  'wrong-total': {
    holds: 'The balances of every read add up to the same total.',
    title: 'money appeared or disappeared',
    commonName: 'read skew or lost update',
  },
  'negative-balance': { holds: 'No balance is negative.', title: 'an account was overdrawn', commonName: 'overdraft' },
};

export const bankVocabulary: Vocabulary & { readonly operations: readonly string[] } = {
  operations: ['transfer', 'read'],
  isUnaffected: true,
};

export const noTransferSucceeded = 'no transfer succeeded, so no read could have been wrong';
export const noReadAfterTransfer = 'every read ended before a transfer began, so none could have been wrong';

const UNNAMED = '';

/** An account that a read must have, with the transfer that shows it, unless it is among the initial ones. */
type Lacked = readonly [account: string, transfer: TransactionView | undefined];

interface Invocation {
  readonly index: number;
  readonly key: string | undefined;
  readonly value: unknown;
  /** How many accounts of its bank acknowledged transfers had named by then. */
  readonly provenCount: number;
}

/** The first read of a bank that has balances. */
interface FirstRead {
  readonly view: TransactionView;
  readonly accounts: ReadonlySet<string>;
  readonly total: Sum;
  readonly balances: Balances;
}

/** Each key of the events is a bank of its own. */
export class Bank {
  private readonly options: BankOptions;
  private readonly invocations = new Map<number, Invocation>();
  /** For each bank: the accounts that exist, each with the first acknowledged transfer that named it. */
  private readonly proven = new Map<string | undefined, Map<string, TransactionView>>();
  private readonly transfers = { invoked: 0, ok: 0, fail: 0, info: 0 };
  private haveReadsDiffered = false;
  private hasReadAfterTransfer = false;
  private readonly firstReads = new Map<string | undefined, FirstRead>();
  private readonly wrong = new Map<BankRule, { count: number; readonly views: TransactionView[]; readonly sentence: string }>();
  private totals: { least: Sum; most: Sum } | undefined;
  private readonly counts = { transactions: 0, reads: 0 };
  private eventCount = 0;
  /** The first read whose total is off by no more than the rounding of floating-point numbers. */
  private rounded: string | undefined;

  constructor(options: BankOptions = {}) {
    this.options = options;
  }

  /** Throws RuleError if a read returns anything but balances, or if an unknown operation has a value. */
  add({ process, type, f, key, value, index = this.eventCount }: TransactionEvent & { readonly key?: string }, line?: number): void {
    this.eventCount += 1;
    if (typeof process !== 'number') return;
    if (f !== 'read' && f !== 'transfer' && (value ?? null) !== null)
      throw new RuleError('unknown-operation', `expected an operation out of transfer, read, got ${excerpt(f)}`, { line, index });
    if (type === 'invoke') {
      this.counts.transactions += 1;
      this.invocations.set(process, { index, key, value, provenCount: this.proven.get(key)?.size ?? 0 });
    }
    if (f === 'transfer') this.transfers[type === 'invoke' ? 'invoked' : type] += 1;
    if (type !== 'ok' || (f !== 'read' && f !== 'transfer')) return;
    const call = this.invocations.get(process) ?? { index, key, value, provenCount: 0 };
    const viewOf = (shown: unknown): TransactionView => ({
      name: `T${call.index}`,
      invoke: call.index,
      complete: index,
      ...(line === undefined ? {} : { line }),
      process,
      outcome: 'ok',
      steps: [{ f, key: null, value: (shown ?? null) as Json, text: `${f} ${excerpt(shown ?? null)}`, isCited: true }],
    });
    if (f === 'transfer') return this.noteAccounts(call, viewOf);
    const balances = this.options.refusesLists === true && isListOfBalances(value) ? undefined : balancesOf(value ?? null);
    if (balances === undefined) {
      const expected = 'expected a read to return balances like {"0": 60, "1": 40}, or rows like [[0, 60], [1, 40]]';
      throw new RuleError('bad-operation', `${expected}, got ${excerpt(value)}`, { line, index });
    }
    const lacked = this.lackedAccount(call, balances, !isListOfBalances(value));
    if (this.asksForPart(call, balances, lacked !== undefined)) {
      const found = `expected a read of all accounts, got one that asks for ${excerpt(call.value)}`;
      throw new RuleError('bad-operation', `${found}; a part has no known total, so leave such reads out`, { line, index });
    }
    if (lacked !== undefined) {
      const [account, transfer] = lacked;
      const what = balances.accounts.length === 0 ? 'no account' : `no account ${excerpt(account)}`;
      const why = transfer === undefined ? 'which exists from the start' : `although the transfer ${transfer.name} had succeeded`;
      this.counts.reads += 1;
      this.note('wrong-accounts', () => viewOf(value), `${what}, ${why}`, ...(transfer === undefined ? [] : [transfer]));
    }
    // Before the first transfer and the first balances, the accounts may not have been created yet.
    else if (balances.accounts.length > 0 || this.firstReads.has(call.key)) this.checkRead(call.key, balances, () => viewOf(value));
  }

  /** Whether a read got the accounts that its argument names, and the bank has others. */
  private asksForPart({ key, value }: Invocation, { accounts }: Balances, lacksOne: boolean): boolean {
    if ((value ?? null) === null || accounts.length === 0) return false;
    const asked = new Set(
      (isJsonObject(value) ? Object.values(value) : [value]).flat().map((each) => (typeof each === 'string' ? each : JSON.stringify(each))),
    );
    const first = this.firstReads.get(key)?.accounts;
    const isPart = lacksOne || accounts.length === 1 || [...(first ?? [])].some((account) => !asked.has(account));
    return isPart && accounts.length === asked.size && accounts.every((account) => asked.has(account));
  }

  private noteAccounts({ key, value }: Invocation, viewOf: (shown: unknown) => TransactionView): void {
    const proven = getOrInsert(this.proven, key, () => new Map<string, TransactionView>());
    const named = isJsonObject(value) ? [value['from'], value['to']].filter((each) => ['string', 'number'].includes(typeof each)) : [];
    // A transfer in another form still shows that some account exists.
    for (const account of named.length === 0 ? [UNNAMED] : named.map(String)) if (!proven.has(account)) proven.set(account, viewOf(value));
  }

  /** Transfers may call accounts by other names than reads do, and a list of balances has no names. Then only an empty read lacks one. */
  private lackedAccount({ key, provenCount }: Invocation, { accounts }: Balances, hasNames: boolean): Lacked | undefined {
    const initial = (this.options.accounts ?? []).map((account): Lacked => [account, undefined]);
    const known = [...initial, ...[...(this.proven.get(key) ?? [])].slice(0, provenCount)];
    if (accounts.length === 0) return known.find(([, transfer]) => transfer !== undefined);
    const listed = new Set(accounts);
    const isComparable = hasNames && known.some(([account]) => listed.has(account));
    return isComparable ? known.find(([account]) => account !== UNNAMED && !listed.has(account)) : undefined;
  }

  finish(): BankCheck {
    const { counts, options } = this;
    const findings = (Object.keys(bankRules) as BankRule[]).flatMap((rule, rank) => this.findingOf(rule, rank) ?? []);
    if (findings.length === 0) {
      const reason = this.doubt();
      return reason === undefined ? { verdict: 'valid', findings, counts } : { verdict: 'unknown', reason, findings, counts };
    }
    const reason = findings.map(({ rule }) => `${rule} in ${this.wrong.get(rule as BankRule)?.count} of ${counts.reads} reads`).join(', ');
    const { consistency } = options;
    if (consistency === undefined || impliesAny(consistency, ['consistent-view', 'repeatable-read']))
      return { verdict: 'invalid', reason, findings, counts };
    const why = `${consistency} allows read skew or lost updates, so this proves nothing; promise snapshot-isolation or more`;
    return { verdict: 'unknown', reason: `${reason}, but ${why}`, findings: [], counts };
  }

  /** Why a history without a wrong read is not valid. */
  private doubt(): string | undefined {
    const { counts, options, firstReads, rounded } = this;
    if (counts.reads === 0) return 'no read returned balances, so there was nothing to check';
    if (options.total === undefined && counts.reads === firstReads.size)
      return 'the only read of a bank defines its total, so nothing was compared; give the total with --init';
    const { invoked, ok, fail } = this.transfers;
    if (ok === 0 && !this.haveReadsDiffered) return noTransferSucceeded;
    // A history may leave its transfers out. Then its reads show that money has moved.
    if (invoked > 0 && fail === invoked) return 'no transfer succeeded, yet the balances changed; this model checks only their total';
    if (invoked > 0 && !this.hasReadAfterTransfer) return noReadAfterTransfer;
    return rounded === undefined ? undefined : `${rounded}, which may be floating-point rounding; record balances as decimals or in cents`;
  }

  private checkRead(bank: string | undefined, balances: Balances, view: () => TransactionView): void {
    const { options } = this;
    const { accounts, amounts } = balances;
    this.counts.reads += 1;
    this.hasReadAfterTransfer ||= this.transfers.invoked > this.transfers.fail;
    if (amounts.includes(null)) return this.note('wrong-accounts', view, 'an account without a balance');
    const listed = new Set(accounts);
    if (listed.size < accounts.length) return this.note('wrong-accounts', view, 'an account twice');
    const total = sumAmounts(amounts as readonly Amount[]);
    const first = getOrInsert(this.firstReads, bank, () => ({ view: view(), accounts: listed, total, balances }));
    this.haveReadsDiffered ||= this.transfers.ok === 0 && serializeBalances(balances) !== serializeBalances(first.balances);
    if (listed.size !== first.accounts.size || accounts.some((account) => !first.accounts.has(account)))
      return this.note('wrong-accounts', view, `the accounts ${excerpt(accounts)}, but ${first.view.name} read others`, first.view);
    const expected = options.total ?? first.total;
    const { order, mayBeRounding } = compareSums(total, expected);
    if (order !== 0) {
      const other = options.total === undefined ? `, but ${first.view.name} read` : ' instead of';
      const what = `a total of ${formatSum(total)}${other} ${formatSum(expected)}`;
      if (mayBeRounding) this.rounded ??= `${view().name} read ${what}`;
      else this.noteTotal(total, view, what, options.total === undefined ? [first.view] : []);
    }
    const overdrawn = (options.allowNegativeBalances ?? !isPositive(expected)) ? -1 : (amounts as readonly Amount[]).findIndex(isNegative);
    if (overdrawn !== -1)
      this.note(
        'negative-balance',
        view,
        `a balance of ${formatSum(sumAmounts([amounts[overdrawn] ?? 0]))} in account ${excerpt(accounts[overdrawn])}`,
      );
  }

  private noteTotal(total: Sum, view: () => TransactionView, what: string, earlier: readonly TransactionView[]): void {
    this.totals ??= { least: total, most: total };
    if (compareSums(total, this.totals.least).order < 0) this.totals.least = total;
    if (compareSums(total, this.totals.most).order > 0) this.totals.most = total;
    this.note('wrong-total', view, what, ...earlier);
  }

  private note(rule: BankRule, view: () => TransactionView, what: string, ...earlier: TransactionView[]): void {
    const known = this.wrong.get(rule);
    if (known !== undefined) known.count += 1;
    else this.wrong.set(rule, { count: 1, views: [...earlier, view()], sentence: `${view().name} read ${what}.` });
  }

  private findingOf(rule: BankRule, rank: number): TransactionFinding | undefined {
    const found = this.wrong.get(rule);
    if (found === undefined) return undefined;
    const { title, commonName } = bankRules[rule];
    const { count, views, sentence } = found;
    const { totals } = this;
    const range =
      rule === 'wrong-total' && totals !== undefined ? `, with totals from ${formatSum(totals.least)} to ${formatSum(totals.most)}` : '';
    const conclusion = count === 1 ? sentence : `${sentence} In all, ${count} of ${this.counts.reads} reads are wrong in this way${range}.`;
    return {
      rule,
      title: `${title} (${rule})`,
      message: `${rule}: ${conclusion}`,
      about: { title, rank: rank + 1 },
      events: views.flatMap(({ invoke, complete }) => [invoke, complete ?? invoke]),
      evidence: { type: 'transactions', kind: rule, commonName, transactions: views, edges: [], isCycle: false, conclusion },
    };
  }
}

function serializeBalances({ accounts, amounts }: Balances): string {
  return JSON.stringify(accounts.map((account, i) => [account, amounts[i]]).sort());
}

/** Empty unless `init` has balances with the names of their accounts. */
export function accountsOf(init: Json): readonly string[] {
  return isListOfBalances(init) ? [] : (balancesOf(init)?.accounts ?? []);
}

/** `init`: the total, or balances in any form of a read. */
export function totalOf(init: Json): Sum {
  const { amounts = [null] } = balancesOf(typeof init === 'object' && init !== null ? init : { total: init }) ?? {};
  if (!amounts.includes(null)) return sumAmounts(amounts as readonly Amount[]);
  throw badInput('bad-init', `expected the total of the bank, or its balances, got ${excerpt(init)}`);
}
