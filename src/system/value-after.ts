import type { AttemptResult, Json, Operation } from '../core/index.ts';
import { error } from './results.ts';

/**
 * What an operation of the workloads `register`, `kv` or `set` makes of the present value of its key (null: the key has none), for programs
 * that offer only reads and conditional writes. Returns the new value, or the error if the operation does not apply to the present one.
 */
export function valueAfter({ f, value = null }: Operation, present: Json): { readonly value: Json } | AttemptResult {
  const elements = Array.isArray(present) ? present : [];
  const others = elements.filter((element) => element !== value);
  switch (f) {
    case 'write':
    case 'put':
      return { value };
    case 'delete':
      return { value: null };
    case 'append':
      if (present !== null && typeof present !== 'string') return error('not-a-string');
      return { value: `${present ?? ''}${value}` };
    case 'cas': {
      const [expected = null, next = null] = Array.isArray(value) ? value : [];
      return JSON.stringify(expected) === JSON.stringify(present) ? { value: next } : error('precondition-failed', { seen: present });
    }
    case 'add':
      return { value: [...others, value] };
    case 'remove':
      return { value: others };
    default:
      throw new Error(`expected an operation of register, kv or set that changes a key, got ${f}`);
  }
}
