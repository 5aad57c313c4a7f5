/** What an operation says about the value that it found, and which writes can have left such a value. */
import { equal } from 'porcupine-wasm';

/** An append takes null for the empty text, so `empty` means either. */
export type Condition =
  | { readonly kind: 'is' | 'is-not'; readonly value: unknown }
  | { readonly kind: 'empty' | 'not-empty' | 'text'; readonly value?: undefined };

export type Change = { readonly kind: 'set'; readonly value: unknown } | { readonly kind: 'append'; readonly value: string };

/** Whether the value after a change meets the condition. For an append, that may depend on a condition for the value before it. */
export function meets(change: Change, condition: Condition): boolean | Condition {
  return change.kind === 'set' ? holds(condition, change.value) : conditionBefore(change.value, condition);
}

export function holds(condition: Condition, value: unknown): boolean {
  switch (condition.kind) {
    case 'is':
      return equal(value, condition.value);
    case 'is-not':
      return !equal(value, condition.value);
    case 'empty':
      return value === null || value === '';
    case 'not-empty':
      return value !== null && value !== '';
    case 'text':
      return value === null || typeof value === 'string';
    default:
      return condition satisfies never;
  }
}

function conditionBefore(suffix: string, condition: Condition): boolean | Condition {
  const { kind, value } = condition;
  if (kind === 'text') return true;
  if (kind === 'empty' || kind === 'not-empty') return suffix === '' ? condition : kind === 'not-empty';
  if (typeof value !== 'string' || !value.endsWith(suffix)) return kind === 'is-not';
  const prefix = value.slice(0, value.length - suffix.length);
  if (prefix !== '') return { kind, value: prefix };
  return { kind: kind === 'is' ? 'empty' : 'not-empty' };
}

export function isSameCondition(a: Condition, b: Condition): boolean {
  return a.kind === b.kind && equal(a.value, b.value);
}
