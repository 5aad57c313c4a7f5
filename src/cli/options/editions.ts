/** Which edition an entry gets, and what the user is told about a newer one. */
import { baselineFileOf } from '../../campaign/index.ts';
import { defined, newestEdition } from '../../core/index.ts';
import type { SuiteEntry } from '../../suite/index.ts';
import type { SubjectFlags } from './options.ts';

/** `isOurs`: the suite is built in or shipped. Those have the newest edition. */
export function withEdition(entry: SuiteEntry, flags: SubjectFlags, isOurs: boolean): SuiteEntry {
  const edition = flags.edition ?? (isOurs ? newestEdition : entry.edition);
  return { ...entry, ...defined({ edition }) };
}

/** For the entries of a user's suite, as they are written. Undefined if the user has chosen an edition, or has written all faults. */
export function editionHintOf(entries: readonly SuiteEntry[], flags: SubjectFlags): string | undefined {
  if ([flags, ...entries].some(({ edition }) => edition !== undefined)) return undefined;
  if (!entries.some(({ nemesis }) => nemesis.kind === 'random')) return undefined;
  const hint = `edition ${newestEdition} tests more: add "edition: ${newestEdition}" to the suite`;
  return entries.some((entry) => baselineFileOf(entry) !== undefined) ? `${hint}, then run with --update-baseline` : hint;
}
