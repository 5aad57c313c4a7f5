/**
 * Answers that may not mean what the model takes them for: a placeholder such as "empty" or 0 where a read found nothing, and a result
 * such as 0 or "timeout" of a write that did nothing. They never prove a pass, but a violation stands only if it holds either way.
 */
import { equal, excerpt, type HistoryEvent, isFields, type ParsedEvent, ParseError, type RecordedHistory } from 'porcupine-wasm';
import { ofValues, reads, writes } from './value-forms.ts';
import { changed, confirmed, type Judged } from './vocabulary.ts';

const nothing = /^[<(]?(?:nil|null|none|undefined|empty|not[ _-]?found)?[>)]?$/i;
const failure = /^(?:fail|err|time[ d_-]*out|reject|refus|den[yi]|abort|conflict)/i;
/** In these models, 0 and null are tokens and revisions. */
const withOwnResults = ['lease', 'watch'];

export class UnclearAnswers {
  private readonly mayHavePlaceholders: boolean;
  private readonly mayHaveDenials: boolean;
  /** The argument of the last call of each process. */
  private readonly calls = new Map<number, unknown>();
  /** The placeholders that were written, and those that were read. */
  private readonly written = new Set<unknown>();
  private readonly read = new Set<unknown>();
  /** Conditional operations that have answered true or "OK", beside which null may be a refusal. */
  private readonly affirmed = new Set<string>();
  private denial: { readonly event: HistoryEvent; readonly line: number } | undefined;

  /** `init`: the initial value that the user or the format gives, which says how a missing value is read. */
  constructor(model: string, init: unknown) {
    this.mayHavePlaceholders = ofValues.includes(model) && init === undefined;
    this.mayHaveDenials = !withOwnResults.includes(model);
  }

  add(event: HistoryEvent, line = 1): void {
    const { process, type, f, value } = event;
    if (this.mayBeDenied(event)) this.denial ??= { event, line };
    if (typeof process !== 'number' || !this.mayHavePlaceholders) return;
    if (!Array.isArray(value)) this.addStep(type, f, value);
    else if (f === 'cas') this.addStep(type, 'write', value[1]);
    else if (f === 'txn') for (const step of value) this.addStep(type, step?.[0], step?.[2]);
  }

  get isEmpty(): boolean {
    return this.denial === undefined && this.placeholder === undefined;
  }

  /** For an invalid history: the violation that does not depend on these answers. Otherwise `unknown`, or ParseError for a write. */
  confirm<Result extends Judged>(history: RecordedHistory, invalid: Result, check: (history: RecordedHistory) => Result): Result {
    const { placeholder, denial } = this;
    const withNull = placeholder === undefined ? history : changed(history, (event) => withNullFor(placeholder, event));
    let result = invalid;
    if (placeholder !== undefined) {
      const found = `nobody wrote ${excerpt(placeholder)}, which may stand for no value, and no violation was found if it does`;
      const remedy = 'record a missing value as null, or give the initial value of registers with --init';
      result = check({ ...withNull, doubts: { ...withNull.doubts, incomplete: `${found}; ${remedy}` } });
      if (result.verdict !== 'invalid') return result;
    }
    if (denial !== undefined) {
      const { event, line } = denial;
      result = check(changed(withNull, (each) => (this.mayBeDenied(each) ? { ...each, type: 'info' } : each)));
      const found = `the ok of ${event.f} has the result ${excerpt(event.value)}, and the violation needs such operations to have taken effect`;
      const remedy = 'record an operation without effect with the type fail, and repeat the argument in the ok of one that took effect';
      if (result.verdict !== 'invalid') throw new ParseError('unclear-result', `${found}; ${remedy}`, line, 1);
    }
    const shown = placeholder === undefined ? [] : [`nobody wrote ${excerpt(placeholder)}, so findings show it as null`];
    return { ...result, warnings: [...invalid.warnings, ...shown] };
  }

  /** A client that records null has no need of a placeholder. */
  private get placeholder(): unknown {
    return this.read.has(null) ? undefined : [...this.read].find((value) => !this.written.has(value));
  }

  private addStep(type: string, f: string, value: unknown): void {
    // A register may start at 0, but in a queue or stack 0 is an ordinary element.
    if (!mayMeanNothing(value) || (value === 0 && (f === 'dequeue' || f === 'pop'))) return;
    if (type === 'invoke' && writes.includes(f)) this.written.add(value);
    if (type === 'ok' && reads.includes(f)) this.read.add(value);
  }

  /** Must get all events in order, because it remembers the calls. */
  private mayBeDenied({ process, type, f, value }: HistoryEvent): boolean {
    if (typeof process !== 'number' || !this.mayHaveDenials || (f !== 'cas' && !confirmed.includes(f))) return false;
    if (type === 'invoke') this.calls.set(process, value);
    if (type !== 'ok') return false;
    if ((f === 'cas' || f === 'acquire') && (value === true || value === 'OK')) this.affirmed.add(f);
    if (value === null) return this.affirmed.has(f);
    return (value === false || value === 0 || namesFailure(value)) && !equal(value, this.calls.get(process) ?? null);
  }
}

function mayMeanNothing(value: unknown): boolean {
  return typeof value === 'string' ? nothing.test(value) : value === null || value === 0 || value === -1 || value === false;
}

function namesFailure(result: unknown): boolean {
  return isFields(result) ? Object.values(result).some(namesFailure) : typeof result === 'string' && failure.test(result);
}

function withNullFor(placeholder: unknown, event: ParsedEvent): ParsedEvent {
  const { f, value } = event;
  if (reads.includes(f) && value === placeholder) return { ...event, value: null };
  if (!Array.isArray(value)) return event;
  if (f === 'cas' && value[0] === placeholder) return { ...event, value: value.with(0, null) };
  if (f !== 'txn') return event;
  return { ...event, value: value.map((step) => (Array.isArray(step) && step[2] === placeholder ? step.with(2, null) : step)) };
}
