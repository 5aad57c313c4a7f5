/** What `faultline accept` prints. */
import { formatKnownEntry, type GateResult, type KnownFinding, plural, type RunSummary } from '../../../core/index.ts';
import { labeled, oneLine, readable } from '../../../report/index.ts';
import type { Result } from './result.ts';

export interface AddedEntry {
  readonly entry: KnownFinding;
  /** That of the first finding that it accepts. */
  readonly headline: string;
  readonly mayHide: string | undefined;
  /** See `openFieldsOf`. */
  readonly openFields: readonly string[];
  /** The run that has the finding only when it goes on. */
  readonly laterIn: RunSummary | undefined;
}

interface Acceptance {
  readonly result: string;
  /** Absent if the result has no finding to accept. */
  readonly file?: string;
  readonly added: readonly AddedEntry[];
  /** See `describeRest`. */
  readonly rest: readonly string[];
  readonly notes: readonly string[];
  readonly again?: string;
}

/** At most this many runs are named in a line. */
const NAMED_MAX = 3;

export function describeAcceptance(acceptance: Acceptance): string {
  const { added, rest, notes, again } = acceptance;
  const scope = added.length === 0 ? [] : ['an entry accepts its kind of finding for all keys, nodes and seeds, whatever the cause'];
  const closing = [
    ...labeled('remains', rest),
    ...labeled('note', [...scope, ...notes]),
    ...labeled('again', again === undefined ? [] : [again]),
  ];
  const blocks = [[describeHeading(acceptance)], ...added.map(describeEntry), closing].filter((lines) => lines.length > 0);
  return `${blocks.map((lines) => lines.map((line) => readable(line)).join('\n')).join('\n\n')}\n`;
}

function describeHeading({ result, file, added }: Acceptance): string {
  if (file === undefined) return `Nothing to add: ${result} has no finding to accept`;
  if (added.length === 0) return `Nothing to add: ${file} already accepts the findings of ${result}`;
  return `Added ${plural(added.length, 'entry', 'entries')} to ${file}, for the findings of ${result}`;
}

function describeEntry({ entry, headline, mayHide, openFields, laterIn }: AddedEntry): string[] {
  const wider = `this finding has no ${openFields.join(' and no ')}, so the entry also accepts the findings of its rule that have one`;
  return [
    `  - ${formatKnownEntry(entry)}`,
    ...labeled('  accepts', [oneLine(headline)]),
    ...labeled('  found', laterIn === undefined ? [] : [`only when ${nameRun(laterIn)} went on after its other findings`]),
    ...labeled('  may hide', [mayHide ?? `other causes that break "${entry.invariant}"`]),
    ...labeled('  wider', openFields.length === 0 ? [] : [wider]),
  ];
}

/** What keeps the result from passing, and is not changed by any entry. */
export function describeRest({ outcome: ofAll, runs, gate = [], gaps }: Result): string[] {
  // A campaign can pass with inconclusive runs, whose goals the others have met.
  if (ofAll === 'pass') return [...gaps];
  const describe = (selected: readonly RunSummary[], what: string): string[] =>
    selected.length === 0 ? [] : [`${nameRuns(selected)}: ${what}`];
  const withOutcome = (wanted: RunSummary['outcome']): RunSummary[] => runs.filter(({ outcome }) => outcome === wanted);
  const controls = runs.filter(({ expectsOther }) => expectsOther === true);
  const unlisted = withOutcome('violation').filter(
    ({ findings = [], expected, expectsOther }) => findings.length === 0 && !expected && !expectsOther,
  );
  return [
    ...describe(withOutcome('broken'), 'a broken run cannot be accepted, because the harness has failed'),
    ...describe(withOutcome('inconclusive'), 'an inconclusive run cannot be accepted, because it proves nothing'),
    ...describe(controls, 'the suite expects another violation there, and `known` does not apply beside `expect`'),
    ...describe(unlisted, 'the result lists no findings, as those of earlier releases do; run it again'),
    ...gate.filter(({ limit, state }) => limit !== 'no-violation' && (state === 'failed' || state === 'unmeasured')).map(describeLimit),
    ...gaps,
  ];
}

function describeLimit({ limit, figure = limit, entry, measured, allowed }: GateResult): string {
  return `${entry === undefined ? '' : `${entry}: `}a missed limit of the gate cannot be accepted (${figure}: ${measured}; expected ${allowed})`;
}

function nameRuns(runs: readonly RunSummary[]): string {
  const named = runs.slice(0, NAMED_MAX).map(nameRun).join(', ');
  return runs.length > NAMED_MAX ? `${named} and ${runs.length - NAMED_MAX} more` : named;
}

export function nameRun({ plan, seed }: RunSummary): string {
  return plan === undefined ? `seed ${seed}` : `${plan} seed ${seed}`;
}
