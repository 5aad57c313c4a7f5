/**
 * Explains a wrong answer of a model whose state has parts: an element is missing, was never added, or is in the wrong order. An answer
 * with several elements was never written as a whole, so the message never says that nobody wrote it. If no single part is wrong by itself,
 * there is no explanation here; the message lists the possible states in any case.
 */
import type { Model } from 'porcupine-wasm';
import { addTo, type Json, type OperationView, sameJson } from '../../src/core/index.ts';
import { canonicalText } from './event-source.ts';
import { type Moment, named, shown } from './operation-view.ts';

export interface Difference {
  readonly sentence: string;
  readonly cited: OperationView[];
}

/** How many parts a message names; it gives the number of the others. */
const NAMED_PARTS_MAX = 3;

/** `views`: all operations of the key, including `answer`. Operations on several registers are transactions (`txn`). */
export function describeAnswerDifference(
  { name, init }: Pick<Model, 'name' | 'init'>,
  answer: OperationView,
  views: readonly OperationView[],
  moment: Moment,
): Difference | undefined {
  const history = new PartHistory(views.find(({ invoke }) => invoke === answer.invoke) ?? answer, views, moment);
  const initial = Array.isArray(init) ? (init as readonly Json[]) : [];
  switch (name) {
    case 'set':
      return answer.f === 'read' ? joinSentences(history.ofSet(itemsOrEmpty(answer.output), initial)) : undefined;
    case 'log':
      return answer.f === 'read' ? joinSentences(history.ofLog(itemsOrEmpty(answer.output), initial)) : undefined;
    case 'queue':
    case 'stack':
    case 'priority-queue':
      return answer.outcome === 'ok'
        ? joinSentences(history.ofTake(answer.output, initial, name === 'stack' ? 'push' : 'enqueue'))
        : undefined;
    case 'counter':
      return answer.f === 'read' ? history.ofSum(typeof init === 'number' ? init : 0) : undefined;
    case 'multi-register':
      return joinSentences(history.ofRegisters(init as Readonly<Record<string, Json>>));
    default:
      return undefined;
  }
}

function itemsOrEmpty(value: Json): readonly Json[] {
  return Array.isArray(value) ? value : [];
}

function joinSentences(parts: readonly Difference[]): Difference | undefined {
  if (parts.length === 0) return undefined;
  const named = parts.slice(0, NAMED_PARTS_MAX);
  const more = parts.length - named.length;
  const rest = more === 0 ? '' : ` The same is true of ${more} more ${more === 1 ? 'element' : 'elements'}.`;
  return { sentence: `${named.map(({ sentence }) => sentence).join(' ')}${rest}`, cited: named.flatMap(({ cited }) => cited) };
}

/** Finds the operations that added or removed a part, and compares them with one answer. */
class PartHistory {
  private readonly answer: OperationView;
  private readonly views: readonly OperationView[];
  private readonly moment: Moment;
  /** Operations by f and argument. */
  private readonly calls = new Map<string, OperationView[]>();

  constructor(answer: OperationView, views: readonly OperationView[], moment: Moment) {
    this.answer = answer;
    this.views = views;
    this.moment = moment;
    for (const view of views) {
      const name = `${view.f} ${canonicalText(view.input)}`;
      addTo(this.calls, name, view);
    }
  }

  private callsOf(f: string, part: Json): readonly OperationView[] {
    return this.calls.get(`${f} ${canonicalText(part)}`) ?? [];
  }

  /** Whether the operation began before the answer came, and did not fail. */
  private mayHaveHappened({ invoke, outcome }: OperationView): boolean {
    return outcome !== 'fail' && invoke < (this.answer.complete ?? Number.POSITIVE_INFINITY);
  }

  /** Whether the operation was acknowledged before the answer's operation began. */
  private isDone({ complete, outcome }: OperationView): boolean {
    return outcome === 'ok' && complete !== null && complete < this.answer.invoke;
  }

  /** Says that nothing had added the part; undefined if an operation may have added it. */
  private neverPut(f: string, part: Json, done: string): Difference | undefined {
    const calls = this.callsOf(f, part);
    if (calls.some((call) => this.mayHaveHappened(call))) return undefined;
    const failed = calls.find(({ outcome, invoke }) => outcome === 'fail' && invoke < (this.answer.complete ?? 0));
    if (failed !== undefined)
      return { sentence: `${shown(part)} was only ${done} by ${this.name(failed)}, which was told that it failed.`, cited: [failed] };
    const [later] = calls;
    if (later !== undefined) return { sentence: `${shown(part)} was ${done} only later, by ${this.name(later)}.`, cited: [later] };
    return { sentence: `${shown(part)} was never ${done}.`, cited: [] };
  }

  private name(call: OperationView): string {
    return named(call, this.moment);
  }

  ofSet(seen: readonly Json[], initial: readonly Json[]): Difference[] {
    const there = new Set(seen.map(canonicalText));
    const first = new Set(initial.map(canonicalText));
    const strange = seen.flatMap((part) => {
      if (!first.has(canonicalText(part))) {
        const never = this.neverPut('add', part, 'added');
        if (never !== undefined) return [never];
      }
      const removed = this.callsOf('remove', part).findLast((call) => this.isDone(call));
      if (removed === undefined || this.mayFollow('add', part, removed)) return [];
      return [{ sentence: `${shown(part)} is there, though it was removed by ${this.name(removed)}.`, cited: [removed] }];
    });
    const missing = this.views.flatMap((add) => {
      if (add.f !== 'add' || !this.isDone(add) || there.has(canonicalText(add.input))) return [];
      return this.mayFollow('remove', add.input, add) ? [] : [{ part: add.input, add }];
    });
    const once = missing.filter(({ part }, i) => missing.findIndex((other) => sameJson(other.part, part)) === i);
    return [...strange, ...once.map(({ part, add }) => this.missing(part, add, 'added'))];
  }

  /** Whether an operation `f` on this part may have taken effect after `other`. */
  private mayFollow(f: string, part: Json, other: OperationView): boolean {
    return this.callsOf(f, part).some((call) => this.mayHaveHappened(call) && latestEffectIndex(call) > other.invoke);
  }

  private missing(part: Json, put: OperationView, done: string): Difference {
    return { sentence: `${shown(part)} is missing, though it was ${done} by ${this.name(put)}.`, cited: [put] };
  }

  ofLog(seen: readonly Json[], initial: readonly Json[]): Difference[] {
    const from = typeof this.answer.input === 'number' ? this.answer.input : 0;
    const texts = seen.map(canonicalText);
    const first = new Set(initial.map(canonicalText));
    const strange = seen.flatMap((part, position) => {
      const text = texts[position] ?? '';
      if (first.has(text)) return [];
      const never = this.neverPut('append', part, 'appended');
      if (never !== undefined) return [never];
      const appendCount = this.callsOf('append', part).filter((call) => this.mayHaveHappened(call)).length;
      const seenCount = texts.filter((other) => other === text).length;
      if (seenCount <= appendCount || texts.indexOf(text) !== position) return [];
      return [
        {
          sentence: `${shown(part)} is there ${seenCount} times, though it was appended ${appendCount === 1 ? 'once' : `${appendCount} times`}.`,
          cited: [],
        },
      ];
    });
    const there = new Set(texts);
    // A read from a later offset need not return the entries before it.
    const missing = this.views.filter(
      (call) => from === 0 && call.f === 'append' && this.isDone(call) && !there.has(canonicalText(call.input)),
    );
    const wrong = [...strange, ...missing.map((append) => this.missing(append.input, append, 'appended'))];
    return wrong.length > 0 ? wrong : this.outOfOrder(seen);
  }

  /** Two neighbouring entries in the wrong order: the second was appended before the append of the first began. */
  private outOfOrder(seen: readonly Json[]): Difference[] {
    for (let position = 1; position < seen.length; position += 1) {
      const before = seen[position - 1] ?? null;
      const after = seen[position] ?? null;
      const [late, ...moreLate] = this.callsOf('append', before);
      const [early, ...moreEarly] = this.callsOf('append', after);
      if (late === undefined || early === undefined || moreLate.length + moreEarly.length > 0 || latestEffectIndex(early) >= late.invoke)
        continue;
      const sentence = `${shown(before)} is before ${shown(after)}, though it was appended later: first ${this.name(early)}, then ${this.name(late)}.`;
      return [{ sentence, cited: [early, late] }];
    }
    return [];
  }

  ofTake(taken: Json, initial: readonly Json[], put: string): Difference[] {
    const takes = this.views.filter((view) => view.f !== put && view.invoke !== this.answer.invoke && this.mayHaveHappened(view));
    const takesOf = (part: Json): OperationView[] => takes.filter(({ outcome, output }) => outcome === 'ok' && sameJson(output, part));
    const isInitial = (part: Json): boolean => initial.some((other) => sameJson(other, part));
    if (taken !== null) {
      const never = isInitial(taken) ? undefined : this.neverPut(put, taken, put === 'push' ? 'pushed' : 'enqueued');
      if (never !== undefined) return [never];
      const [other] = takesOf(taken);
      const puts =
        this.callsOf(put, taken).filter((call) => this.mayHaveHappened(call)).length +
        initial.filter((part) => sameJson(part, taken)).length;
      if (other === undefined || takesOf(taken).length < puts) return [];
      return [{ sentence: `${shown(taken)} was taken by ${this.name(other)} as well.`, cited: [other] }];
    }
    // A take with an unknown outcome may have removed any element.
    if (takes.some(({ outcome }) => outcome !== 'ok')) return [];
    const left = this.views.find((view) => view.f === put && this.isDone(view) && takesOf(view.input).length === 0);
    return left === undefined ? [] : [{ sentence: `${shown(left.input)} was still there, put in by ${this.name(left)}.`, cited: [left] }];
  }

  ofSum(initial: number): Difference | undefined {
    let done = initial;
    let least = 0;
    let most = 0;
    for (const view of this.views) {
      const { f, input } = view;
      if (f !== 'add' || typeof input !== 'number') continue;
      if (this.isDone(view)) done += input;
      else if (this.mayHaveHappened(view)) {
        least = least + Math.min(0, input);
        most = most + Math.max(0, input);
      }
    }
    const seen = typeof this.answer.output === 'number' ? this.answer.output : 0;
    if (seen >= done + least && seen <= done + most) return undefined;
    const open =
      least === 0 && most === 0 ? '' : `, and between ${done + least} and ${done + most} with the adds that may have taken effect`;
    return { sentence: `The sum of all acknowledged adds was ${done}${open}.`, cited: [] };
  }

  ofRegisters(initial: Readonly<Record<string, Json>>): Difference[] {
    return filterAccesses(this.answer.output, 'r').flatMap(({ register, value }) => {
      const isWritten = this.views.some(
        (view) =>
          this.mayHaveHappened(view) &&
          filterAccesses(view.input, 'w').some((write) => write.register === register && sameJson(write.value, value)),
      );
      if (value === null || isWritten || sameJson(initial[register] ?? null, value)) return [];
      return [{ sentence: `${shown(value)} was never written to ${register}.`, cited: [] }];
    });
  }
}

/** When the operation ended. An operation with an unknown outcome may take effect at any later time. */
function latestEffectIndex({ complete, outcome }: OperationView): number {
  return outcome === 'ok' && complete !== null ? complete : Number.POSITIVE_INFINITY;
}

function filterAccesses(value: Json, kind: 'r' | 'w'): { readonly register: string; readonly value: Json }[] {
  return itemsOrEmpty(value).flatMap((access) => {
    const [as, register, item = null] = itemsOrEmpty(access);
    const isKind = as === kind || as === (kind === 'r' ? 'read' : 'write');
    return isKind && register !== undefined ? [{ register: String(register), value: item }] : [];
  });
}
