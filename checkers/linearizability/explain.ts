import type { Model } from 'porcupine-wasm';
import type { Anomaly, Contradiction, PossibleState } from '../../src/core/index.ts';
import { type ClientEvent, type Json, type OperationView, pairOperations } from '../../src/core/index.ts';
import { describeAnswerDifference } from './difference.ts';
import type { EventSource } from './event-source.ts';
import type { KeyOperations } from './key-operations.ts';
import type { ValueOrigins } from './lost-write.ts';
import { answer, type Moment, modelStateNoun, named, shown, shownState, viewOperation } from './operation-view.ts';

/** How many possible values the message names; the evidence has more. */
const namedStatesLimit = 3;

/** A key that holds one value, and the operation that its contradiction is about. */
interface Register {
  readonly operations: KeyOperations;
  readonly origins: ValueOrigins;
  readonly answer: number;
}

interface Explained {
  readonly model: Model;
  readonly key: string;
  readonly contradiction: Contradiction;
  readonly anomaly: Anomaly;
  /** Undefined if the key is not a register. */
  readonly register: Register | undefined;
  readonly source: EventSource;
  /** Failed compare-and-swaps that the contradiction relies on. */
  readonly failedCas: readonly OperationView[];
  /** Whether earlier reads of the key were left out. */
  readonly isReduced: boolean;
}

/** Describes the contradiction in sentences, and returns the operations that they name. */
export function explainKey(explained: Explained): { message: string; cited: OperationView[] } {
  const { model, key, contradiction, anomaly, register, source, failedCas, isReduced } = explained;
  const { operation, states } = contradiction;
  const moment = momentOf(source);
  const where = key === '' ? 'The history' : `Key ${shown(key)}`;
  const origin =
    register === undefined
      ? describeAnswerDifference(model, operation, viewKeyOperations(source, key, model), moment)
      : (otherKeyPart(anomaly, moment) ?? originOf(contradiction, register, key, moment) ?? failedPart(anomaly, moment));
  const sentences = [
    `${where} is not linearizable.`,
    `${answer(operation, moment, model.name)}.`,
    // Without possible states, it is unknown which answer is the first wrong one.
    ...(states.length === 0 ? [] : [possibleStates(contradiction, moment, model.name)]),
    ...(origin === undefined ? [] : [origin.sentence]),
    ...explainAnomaly(anomaly, states.length > 0, moment),
    states.length === 0
      ? 'No order of the operations explains everything up to this answer; an earlier one may be wrong as well.'
      : `No order of the operations explains this answer${openOperations(contradiction)}.`,
    ...reliesOn(failedCas, moment),
    ...(isReduced ? ['Earlier reads of the key are left out here; some of them cannot be explained either.'] : []),
  ];
  const changes = states.slice(0, namedStatesLimit).flatMap(({ lastChange }) => lastChange ?? []);
  // What is seen after a stale read does not prove the violation.
  const concerned = anomaly.kind === 'stale-read' ? [] : [anomaly.missed, anomaly.wrote, anomaly.witness].filter((view) => view !== null);
  return { message: sentences.join(' '), cited: [operation, ...changes, ...(origin?.cited ?? []), ...concerned] };
}

/** Histories of other tools may have no times; then messages use the numbers of events. */
function momentOf(source: EventSource): Moment {
  if (source.places !== undefined) return source.places;
  for (let position = source.length - 1; position >= 0; position -= 1)
    if (source.process(position) >= 0) return source.event(position).time > 0 ? 'time' : 'event';
  return 'event';
}

/** All operations of the key. Several registers form one history, in which a read or a write of one register is shown as a transaction. */
function viewKeyOperations(source: EventSource, key: string, { partition }: Model): OperationView[] {
  const events: ClientEvent[] = [];
  for (let position = 0; position < source.length; position += 1) if (source.process(position) >= 0) events.push(source.event(position));
  return pairOperations(events).flatMap(({ invocation, completion }) => {
    const view = viewOperation(invocation, completion);
    const own = invocation.key ?? '';
    if (partition === undefined) return own === key ? [view] : [];
    if (view.f === 'txn') return [view];
    const access = (value: Json): Json => [[view.f === 'read' ? 'r' : 'w', own, value]];
    return [{ ...view, f: 'txn', input: access(view.input), output: access(view.output) }];
  });
}

/** The meaning of a failed compare-and-swap depends on the client, so the message says if the proof relies on one. */
function reliesOn([first, ...more]: readonly OperationView[], moment: Moment): string[] {
  if (first === undefined) return [];
  if (more.length === 0)
    return [`This relies on a failed cas, taken as an answer that the value was not the expected one: ${named(first, moment)}.`];
  const count = more.length + 1;
  return [
    `This relies on ${count} failed cas operations, taken as answers that the value was not the expected one, such as ${named(first, moment)}.`,
  ];
}

function possibleStates({ states, statesComplete, statesOmitted }: Contradiction, moment: Moment, model: string): string {
  const first = states.slice(0, namedStatesLimit).map((state) => stateWithCause(state, moment, model));
  const more = states.length + statesOmitted - first.length;
  const rest = more === 0 ? '' : more === 1 ? ', or one other value' : `, or one of ${more} other values`;
  const subject = modelStateNoun(model);
  if (!statesComplete) return `When it was answered ${subject} was something else, for example ${first.join(', or ')}${rest}.`;
  return `When it was answered ${subject} can only have been ${first.join(', or ')}${rest}.`;
}

function stateWithCause({ state, lastChange }: PossibleState, moment: Moment, model: string): string {
  const what = shownState(state, model);
  return lastChange === null ? `${what}, as at the start` : `${what}, left by ${named(lastChange, moment)}`;
}

function openOperations({ open, openOmitted }: Contradiction): string {
  const count = open.length + openOmitted;
  if (count === 0) return '';
  const what = count === 1 ? 'the one operation that was' : `the ${count} operations that were`;
  return `, wherever ${what} open or of unknown outcome at that moment ${count === 1 ? 'is' : 'are'} put`;
}

function otherKeyPart({ elsewhere }: Anomaly, moment: Moment): { sentence: string; cited: OperationView[] } | undefined {
  if (elsewhere === undefined) return undefined;
  const { key, write } = elsewhere;
  return {
    sentence: `Nobody wrote that value to this key, but it was written to key ${shown(key)}, by ${named(write, moment)}.`,
    cited: [write],
  };
}

/** The failed write whose text is in the value that was read. */
function failedPart({ kind, wrote }: Anomaly, moment: Moment): { sentence: string; cited: OperationView[] } | undefined {
  if (kind !== 'failed-write-seen' || wrote === null) return undefined;
  if (wrote.f === 'cas')
    return { sentence: `${writtenValue(wrote)} was not written by then: ${named(wrote, moment)} proposed it, but failed.`, cited: [wrote] };
  return { sentence: `${writtenValue(wrote)} was only written by ${named(wrote, moment)}, which was told that it failed.`, cited: [wrote] };
}

function writtenValue({ f, input }: OperationView): string {
  return shown(f === 'cas' && Array.isArray(input) ? (input[1] as Json) : input);
}

/** Says what is wrong with the write that the anomaly is about; empty if the history proves nothing more. */
function explainAnomaly(anomaly: Anomaly, hasStates: boolean, moment: Moment): string[] {
  const { kind, missed, wrote, witness } = anomaly;
  // If there are possible states, their sentence already names the write.
  if (kind === 'missed-write' && missed !== null && !hasStates) return [`The answer misses ${named(missed, moment)}.`];
  if (kind === 'applied-twice' && wrote !== null) return [`The answer shows ${named(wrote, moment)} more than once.`];
  if (witness === null) return [];
  if (kind === 'value-returned' && wrote !== null)
    return [
      `Before a newer write was called, ${named(witness, moment)} had already seen ${writtenValue(wrote)}: its write took effect twice, or one of the two answers is wrong.`,
    ];
  if (missed === null) return [];
  if (kind === 'stale-read') return [`The newer value still existed: ${named(witness, moment)} saw it afterwards.`];
  if (kind !== 'lost-write') return [];
  if (witness.f === 'cas')
    return [`An acknowledged write is lost, one of two: ${named(witness, moment)} succeeded without ${named(missed, moment)}.`];
  const firstWithout = anomaly.answer === undefined ? 'this one' : named(anomaly.answer, moment);
  return [
    `An acknowledged write is lost: no answer after ${firstWithout} shows ${named(missed, moment)}, and ${named(witness, moment)} saw ${shown(witness.output)} instead.`,
  ];
}

/** The origin of the value that was read: its last writer before the answer, or that there was none. */
function originOf(
  { statesComplete }: Contradiction,
  { operations, origins, answer: answered }: Register,
  key: string,
  moment: Moment,
): { sentence: string; cited: OperationView[] } | undefined {
  if (!operations.sees(answered)) return undefined;
  const value = operations.valueOf(operations.seen[answered] as number);
  if (value === null) return undefined;
  const end = operations.complete(answered);
  let before: number | undefined;
  let failed: number | undefined;
  let later: number | undefined;
  for (let each = 0; each < operations.count; each += 1) {
    if (!operations.leaves(each, operations.seen[answered] as number)) continue;
    if (operations.invoke(each) > end && operations.isFailed(each)) continue;
    if (operations.invoke(each) > end) later ??= each;
    else if (operations.isFailed(each)) failed ??= each;
    else before = each;
  }
  const originIn = (write: number, more: string): { sentence: string; cited: OperationView[] } => {
    const view = operations.view(write);
    return { sentence: `${shown(value)} was ${more.replace('%', named(view, moment))}.`, cited: [view] };
  };
  if (before !== undefined) {
    const isReplaced = operations.isOk(before) && operations.complete(before) < end && statesComplete;
    return originIn(
      before,
      `written by %, ${isReplaced ? 'but it had been replaced by then' : 'but in no order is it the value at that moment'}`,
    );
  }
  if (operations.hasAppends) return undefined;
  if (operations.seen[answered] === origins.initial)
    return { sentence: `${shown(value)} was there at the start, and nobody wrote it again before.`, cited: [] };
  if (failed !== undefined && operations.effect(failed) === 'swap')
    return originIn(failed, 'not written by then: % proposed it, but failed');
  if (failed !== undefined) return originIn(failed, 'only written by %, which was told that it failed');
  if (later !== undefined) return originIn(later, 'written only later, by %');
  return { sentence: `Nobody ever wrote ${shown(value)}${key === '' ? '' : ' to this key'}.`, cited: [] };
}
