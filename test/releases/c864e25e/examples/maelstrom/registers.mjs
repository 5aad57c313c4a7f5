// The data of the two examples for lin-kv.
import { Failure } from './node.mjs';

const values = new Map();

/** Executes a read, write or cas. Returns the fields of its reply, or a `Failure`. */
export function execute({ type, key, value, from, to }) {
  if (type !== 'write' && !values.has(key)) return new Failure(20, `there is no key ${key}`);
  if (type === 'read') return { value: values.get(key) };
  if (type === 'cas' && values.get(key) !== from) return new Failure(22, `expected ${from}, found ${values.get(key)}`);
  values.set(key, type === 'cas' ? to : value);
  return {};
}
