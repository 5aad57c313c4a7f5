/** Finds the fields that may be the key under an unknown name, in a history whose calls have no key. */
import { canonical } from '../canonical.ts';
import { type Fields, isMetadata, isSuccessFlag, listed, mayBeTime, roleOf } from './fields.ts';
import { isData } from './in-memory.ts';

/** Maximum number of fields that are tried as the key, and as the result. */
export const triedFieldsLimit = 3;

/** Such a field is in every call, and has several values, which repeat. */
export class KeyFields {
  private readonly values: Map<string, Set<string>>;
  private calls = 0;

  /** `names`: the fields without a role of the first record. */
  constructor(names: readonly string[]) {
    const unknown = names.filter((name) => !isMetadata(name) && !isSuccessFlag(name) && !mayBeTime(name) && roleOf(name) === undefined);
    this.values = new Map(unknown.map((name) => [name, new Set()]));
  }

  add(call: object): void {
    this.calls += 1;
    if (this.values.size === 0) return;
    for (const [name, values] of this.values) {
      const value = (call as Fields)[name] ?? null;
      if (value === null || typeof value === 'boolean' || !isData(value)) this.values.delete(name);
      else values.add(canonical(value));
    }
  }

  /** Adds a warning if there are any. */
  found(warnings: string[]): string[] {
    const found = [...this.values].flatMap(([name, { size }]) => (size > 1 && size < Math.max(3, this.calls) ? [name] : []));
    if (found.length > 0) warnings.push(`no call has a key; if the key is in ${listed(found)}, name it with --field key=NAME`);
    return found.slice(0, triedFieldsLimit);
  }
}
