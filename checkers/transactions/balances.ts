/** The balances that a read of a bank returns, and their exact sums. */
import { isJsonObject } from '../../src/core/index.ts';

/** A number, or its digits: drivers return a DECIMAL as a string, and an integer beyond 2^53 has the suffix `n`. */
export type Amount = number | string;

/** In the order of the read. An amount is null if the account has no balance. */
export interface Balances {
  readonly accounts: readonly string[];
  readonly amounts: readonly (Amount | null)[];
}

/** `units` times ten to the power of `-scale`. */
export interface Sum {
  readonly units: bigint;
  readonly scale: number;
  /** How far rounding may have moved it: 0, unless an amount has as many digits as only a floating-point result has. */
  readonly rounding: number;
}

const decimal = /^([-+]?\d{1,1000})(?:n|(?:\.(\d{0,1000}))?(?:e([-+]?\d{1,3}))?)$/i;
const accountField = /^(?:id|account|accountid|name|key)$/;
const amountField = /^(?:balance|amount|value|val)$/;
/** A double holds every decimal of this many digits. */
const EXACT_DIGITS = 15;
/** The error that many floating-point transfers may leave, relative to the balances. */
const DRIFT = 1e-11;

/** Reads `{account: balance}`, rows `[account, balance]` or `{id, balance}`, or a list of balances. Undefined for anything else. */
export function balancesOf(value: unknown): Balances | undefined {
  if (typeof value !== 'object') return undefined;
  const rows =
    Array.isArray(value) && value.some((item) => typeof item === 'object' && item !== null) ? value.map(parseBalanceRow) : undefined;
  const accounts = rows?.map(([account]) => (typeof account === 'string' ? account : JSON.stringify(account))) ?? Object.keys(value ?? {});
  const amounts: readonly unknown[] = rows?.map(([, amount]) => amount) ?? Object.values(value ?? {});
  return amounts.every(isAmount) ? { accounts, amounts } : undefined;
}

/** Whether a read returns balances without accounts, as in the linearizable model `bank`. */
export function isListOfBalances(value: unknown): boolean {
  return Array.isArray(value) && value.length > 0 && value.every((item) => typeof item !== 'object' || item === null);
}

/** Empty if the item is no row. */
function parseBalanceRow(item: unknown): readonly unknown[] {
  if (!isJsonObject(item)) return Array.isArray(item) && item.length === 2 ? item : [];
  // Clojure's JDBC library puts the table before a column: `accounts/id`.
  const plain = (name: string): string => name.toLowerCase().replace(/^.*\/|[^a-z]/g, '');
  const [accounts = [], amounts = []] = [accountField, amountField].map((field) =>
    Object.keys(item).filter((name) => field.test(plain(name))),
  );
  return accounts.length > 0 && amounts.length === 1 ? [item[accounts[0] ?? ''], item[amounts[0] ?? '']] : [];
}

function isAmount(value: unknown): value is Amount | null {
  return value === null || Number.isFinite(value) || (typeof value === 'string' && decimal.test(value));
}

export function isNegative(amount: Amount): boolean {
  return typeof amount === 'number' ? amount < 0 : sumAmounts([amount]).units < 0n;
}

export function isPositive({ units }: Sum): boolean {
  return units > 0n;
}

/** A number counts as the shortest decimal that denotes it, which is what its writer wrote. */
export function sumAmounts(amounts: readonly Amount[]): Sum {
  let small = 0;
  let units = 0n;
  let scale = 0;
  let size = 0;
  let isRounded = false;
  for (const amount of amounts) {
    size += Math.abs(typeof amount === 'number' ? amount : Number.parseFloat(amount));
    if (Number.isSafeInteger(amount) && Number.isSafeInteger(small + (amount as number))) {
      small += amount as number;
      continue;
    }
    const [, whole = '0', fraction = '', exponent = '0'] = decimal.exec(String(amount)) ?? [];
    const own = fraction.length - Number(exponent);
    isRounded ||= typeof amount === 'number' && own > 0 && (whole + fraction).replace(/^[-0]+/, '').length > EXACT_DIGITS;
    const common = Math.max(scale, own);
    units = shifted(units, common - scale) + shifted(BigInt(whole + fraction), common - own);
    scale = common;
  }
  return { units: units + shifted(BigInt(small), scale), scale, rounding: isRounded ? DRIFT * size : 0 };
}

/** `order` is negative if the first sum is the lower one. */
export function compareSums(a: Sum, b: Sum): { readonly order: number; readonly mayBeRounding: boolean } {
  const scale = Math.max(a.scale, b.scale);
  const units = shifted(a.units, scale - a.scale) - shifted(b.units, scale - b.scale);
  const rounding = a.rounding + b.rounding;
  return { order: Math.sign(Number(units)), mayBeRounding: rounding > 0 && Math.abs(Number(`${units}e-${scale}`)) <= rounding };
}

export function formatSum({ units, scale }: Sum): string {
  const digits = String(units < 0n ? -units : units).padStart(scale + 1, '0');
  const fraction = digits.slice(digits.length - scale).replace(/0+$/, '');
  return `${units < 0n ? '-' : ''}${digits.slice(0, digits.length - scale)}${fraction === '' ? '' : `.${fraction}`}`;
}

function shifted(units: bigint, digits: number): bigint {
  return digits === 0 ? units : units * 10n ** BigInt(digits);
}
