/** The faults that a finding names beside a call. The checker lists them, and the call's traffic may later rule some of them out. */
import { addTo } from './collections.ts';

/** Of similar faults, this many are named. */
const NAMED_MAX = 4;

export type CitedFault = {
  readonly id: string;
  /** `a kill of db-1` */
  readonly text: string;
};

export type CitedFaults = {
  /** Active on the path of the call while it was open. */
  readonly during: readonly CitedFault[];
  /** These may have undone or repeated its effect after its answer. */
  readonly later: readonly CitedFault[];
};

/** `, during a kill of db-1 (f2)`. Empty without faults. */
export function describeFaultsDuring(faults: readonly CitedFault[]): string {
  return faults.length === 0 ? '' : `, during ${listCitedFaults(faults, 'and')}`;
}

/** The same fault at the same place is named once: `a kill of db-1 (f2, f3)`. */
export function listCitedFaults(faults: readonly CitedFault[], joint: 'and' | 'or'): string {
  const idsByText = new Map<string, string[]>();
  for (const { text, id } of faults) addTo(idsByText, text, id);
  const texts = [...idsByText].map(([text, ids]) => {
    const more = ids.length > NAMED_MAX ? ` and ${ids.length - NAMED_MAX} more` : '';
    return `${text} (${ids.slice(0, NAMED_MAX).join(', ')}${more})`;
  });
  return texts.join(` ${joint} `);
}
