/** Names for entries that no suite has named: those of stored plans and of single scenarios. They become names of folders. */
import { planNameLengthMax } from '../../core/index.ts';

/** A valid name that is not in `taken`, to which it is added. A long `wanted` is shortened before `ending` is. */
export function takeName(wanted: string, taken: Set<string>, ending = ''): string {
  for (let count = 1; ; count += 1) {
    const suffix = withValidCharacters(count === 1 ? ending : `${ending}-${count}`).slice(1 - planNameLengthMax);
    const name = withValidCharacters(wanted).slice(0, planNameLengthMax - suffix.length) + suffix;
    if (taken.has(name)) continue;
    taken.add(name);
    return name;
  }
}

function withValidCharacters(text: string): string {
  return text.replace(/[^\w.-]+/g, '-');
}
