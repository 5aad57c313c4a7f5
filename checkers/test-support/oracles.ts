/**
 * Small random histories of sets, counters, queues, banks, logs and watches, each with the verdict that trying every execution gives. The oracles share
 * no code with the checkers.
 */
import { drawUnit, type Verdict } from '../../src/core/index.ts';
import type { HistoryFileOptions } from '../index.ts';

export interface Example {
  readonly events: readonly object[];
  readonly options?: HistoryFileOptions;
  readonly verdict: Verdict;
  /** The checker may leave this history undecided. */
  readonly orUnknown?: boolean;
}

/** `invoke` and `complete` are positions among the events. */
interface Call {
  readonly process: number;
  readonly f: string;
  readonly type: 'ok' | 'fail' | 'info';
  readonly final: boolean;
  readonly key?: string;
  invoke: number;
  complete: number;
  value: unknown;
  answer: unknown;
}

export class Dice {
  private state: number;

  constructor(seed: number) {
    this.state = Math.floor(drawUnit(seed, 'oracle', 0) * 2 ** 32);
  }

  below(bound: number): number {
    this.state = (Math.imul(this.state, 1664525) + 1013904223) >>> 0;
    return Math.floor((this.state / 2 ** 32) * bound);
  }

  oneIn(count: number): boolean {
    return this.below(count) === 0;
  }

  item<Item>(items: readonly Item[]): Item {
    return items[this.below(items.length)] as Item;
  }
}

const PROCESSES = 3;

/** Calls of three processes in order of invocation, then final ones of `readers` processes, which the last others may overlap. */
function schedule(dice: Dice, names: readonly string[], finalName: string, readers: number): Call[] {
  const calls: Call[] = [];
  const open = new Map<number, Call>();
  let position = 0;
  const complete = (process: number) => {
    const call = open.get(process);
    if (call !== undefined) call.complete = position++;
    open.delete(process);
  };
  for (const [i, f] of [...names, ...new Array<string>(readers).fill(finalName)].entries()) {
    const final = i >= names.length;
    const process = final ? i - names.length + PROCESSES : dice.below(PROCESSES);
    for (const other of [...open.keys()]) if (other === process || !dice.oneIn(final ? 8 : 3)) complete(other);
    const type = dice.oneIn(final ? 20 : 4) ? dice.item(['fail', 'info'] as const) : 'ok';
    const call: Call = { process, f, type, final, invoke: position++, complete: 0, value: null, answer: null };
    open.set(process, call);
    calls.push(call);
  }
  for (const process of [...open.keys()]) complete(process);
  return calls;
}

function namesOf(dice: Dice, names: readonly string[], most: number): string[] {
  return Array.from({ length: 1 + dice.below(most) }, () => dice.item(names));
}

function eventsOf(calls: readonly Call[]): object[] {
  const events: object[] = [];
  for (const { process, f, key, type, final, invoke, complete, value, answer } of calls) {
    events[invoke] = { process, f, ...(key && { key }), type: 'invoke', value, final };
    events[complete] = {
      process,
      f,
      ...(key && { key }),
      type,
      value: type === 'ok' ? (answer ?? value) : value,
      ...(type !== 'ok' && { error: 'timeout' }),
    };
  }
  return events;
}

/** Whether some choice of one item from each list fits. */
function exists<Item>(lists: readonly (readonly Item[])[], fits: (chosen: readonly Item[]) => boolean, chosen: Item[] = []): boolean {
  const list = lists[chosen.length];
  return list === undefined ? fits(chosen) : list.some((item) => exists(lists, fits, [...chosen, item]));
}

function verdictOf(isPossible: boolean, isShown: boolean): Verdict {
  return isPossible ? (isShown ? 'valid' : 'unknown') : 'invalid';
}

const succeeded = ({ type }: Call): boolean => type === 'ok';
const mayPrecede = (update: Call, read: Call): boolean => update.type !== 'fail' && update.invoke < read.complete;
const precedes = (update: Call, read: Call): boolean => update.type === 'ok' && update.complete < read.invoke;
/** What a store shows that is right most of the time. */
const seenBy = (dice: Dice, read: Call, updates: readonly Call[]): Call[] =>
  updates.filter((update) => (mayPrecede(update, read) && ((read.final && succeeded(update)) || dice.oneIn(2))) !== dice.oneIn(12));

/** Each add takes effect at one instant, or never. A read has only elements from before its end, and a final one all from before its start. */
export function setExample(dice: Dice): Example {
  const calls = schedule(dice, namesOf(dice, ['add', 'add', 'read'], 6), 'read', 2);
  const adds = calls.filter(({ f }) => f === 'add');
  const reads = calls.filter((call) => call.f === 'read' && succeeded(call));
  for (const add of adds) add.value = dice.below(4);
  for (const read of reads)
    read.answer = [...new Set(seenBy(dice, read, adds).map(({ value }) => value)), ...(dice.oneIn(25) ? [dice.below(4)] : [])];
  const instants = Array.from({ length: 2 * calls.length }, (_, position) => position + 0.5);
  const instantsOf = ({ type, invoke, complete }: Call) => [
    ...instants.filter((at) => type !== 'fail' && at > invoke && (type === 'info' || at < complete)),
    ...(type === 'ok' ? [] : [Number.POSITIVE_INFINITY]),
  ];
  const isPossible = [0, 1, 2, 3].every((element) =>
    exists(adds.filter(({ value }) => value === element).map(instantsOf), (chosen) =>
      reads.every(({ answer, invoke, complete, final }) => {
        const count = (answer as number[]).filter((each) => each === element).length;
        return count === 0 ? !final || Math.min(...chosen) > invoke : count === 1 && Math.min(...chosen) < complete;
      }),
    ),
  );
  const isShown = calls.every((call) => !call.final || succeeded(call)) && String(reads.at(-1)?.answer) !== '';
  return { events: eventsOf(calls), verdict: verdictOf(isPossible, isShown) };
}

/** A final read is the sum of some adds, among them all that precede it. Any read lies between two sums of adds. */
export function counterExample(dice: Dice): Example {
  const calls = schedule(dice, namesOf(dice, ['add', 'add', 'read'], 6), 'read', 2);
  const adds = calls.filter(({ f }) => f === 'add');
  const reads = calls.filter((call) => call.f === 'read' && succeeded(call));
  const sumOf = (some: readonly unknown[]): number => some.reduce((sum: number, delta) => sum + Number(delta), 0);
  for (const add of adds) add.value = dice.item([-3, -1, 0, 1, 2, 2, 5]);
  for (const read of reads) read.answer = sumOf(seenBy(dice, read, adds).map(({ value }) => value)) + Number(dice.oneIn(15));
  const isPossible = reads.every((read) => {
    const lists = adds.map((add) => (read.final && precedes(add, read) ? [add.value] : mayPrecede(add, read) ? [0, add.value] : [0]));
    const some = (fits: (difference: number) => boolean) => exists(lists, (chosen) => fits(sumOf(chosen) - Number(read.answer)));
    return read.final
      ? some((difference) => difference === 0)
      : some((difference) => difference <= 0) && some((difference) => difference >= 0);
  });
  const isShown = calls.every((call) => !call.final || succeeded(call)) && adds.some(succeeded);
  return { events: eventsOf(calls), verdict: verdictOf(isPossible, isShown) };
}

/** Each element that comes out belongs to an enqueue. A loss is an acknowledged enqueue to which none belongs. */
export function queueExample(dice: Dice, isAtLeastOnce: boolean): Example {
  const calls = schedule(dice, namesOf(dice, ['enqueue', 'enqueue', 'dequeue'], 6), 'drain', 1);
  const enqueues = calls.filter(({ f }) => f === 'enqueue');
  const removesNothing = dice.oneIn(3);
  const stored: unknown[] = [];
  for (const call of calls) {
    const hasEffect = call.type === 'ok' ? !dice.oneIn(10) : dice.oneIn(call.type === 'info' ? 2 : 10);
    if (call.f === 'enqueue') call.value = dice.below(3);
    if (call.f === 'enqueue' && hasEffect) stored.push(call.value);
    if (call.f === 'dequeue') call.answer = dice.oneIn(15) ? dice.below(3) : ((hasEffect ? stored.pop() : stored.at(-1)) ?? null);
    if (call.f === 'drain') call.answer = stored;
  }
  const drain = calls.at(-1) as Call;
  const taken = calls.flatMap((call) =>
    call.f === 'enqueue' || !succeeded(call) ? [] : [call.answer ?? []].flat().map((value) => ({ call, value })),
  );
  const sources = taken.map(({ call, value }) => enqueues.filter((enqueue) => enqueue.value === value && mayPrecede(enqueue, call)));
  const matches = (fits: (left: readonly Call[]) => boolean) =>
    exists(
      sources,
      (chosen) => (isAtLeastOnce || new Set(chosen).size === chosen.length) && fits(enqueues.filter((each) => !chosen.includes(each))),
    );
  const unanswered = removesNothing ? 0 : calls.filter(({ f, type }) => f === 'dequeue' && type === 'info').length;
  const isPossible = matches((left) => !succeeded(drain) || left.filter((enqueue) => precedes(enqueue, drain)).length <= unanswered);
  const isShown = taken.length > 0 && matches((left) => !left.some(succeeded));
  return {
    events: eventsOf(calls),
    options: removesNothing ? { unansweredDequeue: 'removes-nothing' } : {},
    verdict: verdictOf(isPossible, isShown),
  };
}

/** Balances are whole cents here, and are written as decimals in each form that a read may have. */
export function bankExample(dice: Dice): Example {
  const calls = schedule(dice, namesOf(dice, ['transfer', 'read', 'read'], 5), '', 0);
  const reads = calls.filter((call) => call.f === 'read' && succeeded(call));
  const total = dice.item([30n, 1000n, 10n ** 10n + 7n, 10n ** 14n + 1n, 10n ** 22n]);
  const written = (cents: bigint) => {
    const digits = String(cents < 0n ? -cents : cents).padStart(3, '0');
    const text = `${cents < 0n ? '-' : ''}${digits.slice(0, -2)}.${digits.slice(-2)}`;
    return digits.length > 15 || dice.oneIn(4) ? text : Number(text);
  };
  const isTotalGiven = dice.oneIn(2);
  const allowNegativeBalances = dice.oneIn(2);
  for (const call of calls) if (call.f === 'transfer') call.value = { from: 0, to: 1, amount: 0.01 };
  const states = reads.map((read) => {
    const [first = 0n, second = 0n] = [dice.below(100), dice.below(56)].map(
      (share) => (total * BigInt(share)) / 150n + BigInt(dice.below(3)),
    );
    const state = [first, second, total - first - second + BigInt(dice.oneIn(10))].map((cents, account) => ({ account, cents }));
    if (dice.oneIn(20)) state.push({ account: dice.item([0, 3]), cents: 0n });
    const rows = state.map(({ account, cents }) => [account, written(cents)] as const).reverse();
    const forms = [rows, rows.map(([id, balance]) => ({ id, balance })), ...(state[3]?.account === 0 ? [] : [Object.fromEntries(rows)])];
    read.answer = dice.item(forms);
    return state;
  });
  const totals = isTotalGiven ? [total] : [total, total + 1n];
  const isPossible = totals.some((sum) =>
    ['0,1,2', '0,1,2,3'].some((accounts) =>
      states.every(
        (state) =>
          state.map(({ account }) => account).join() === accounts &&
          state.reduce((all, { cents }) => all + cents, 0n) === sum &&
          (allowNegativeBalances || state.every(({ cents }) => cents >= 0n)),
      ),
    ),
  );
  const options = { allowNegativeBalances, ...(isTotalGiven && { init: written(total) }) };
  const transfers = calls.filter(({ f }) => f === 'transfer');
  const haveReadsDiffered = new Set(states.map((state) => state.map(({ cents }) => cents).join())).size > 1;
  const mayShow = ({ type, invoke, complete }: Call) =>
    reads.some((read) => invoke < read.complete && (type !== 'fail' || read.complete < complete));
  const hasEffect = ({ type }: Call) => type === 'ok' || (type === 'info' && haveReadsDiffered);
  const hasMoved = transfers.length === 0 ? haveReadsDiffered : transfers.some(mayShow) && transfers.some(hasEffect);
  return { events: eventsOf(calls), options, verdict: verdictOf(isPossible, hasMoved && reads.length > (isTotalGiven ? 0 : 1)) };
}

interface Sent {
  readonly call: Call;
  readonly message: number;
  readonly offset: number;
}

interface Polled {
  readonly call: Call;
  /** Undefined if the consumer may begin anywhere. */
  readonly from: number | undefined;
  readonly pairs: readonly (readonly [offset: number, message: number])[];
}

const OFFSETS = 6;
const SENDS_MAX = 4;

/** Polls name their offsets, or continue after the previous one of their process, or are those of a consumer group. */
export function kafkaExample(dice: Dice): Example {
  const form = dice.item(['offsets', 'assign', 'subscribe'] as const);
  const calls = schedule(dice, namesOf(dice, ['send', 'poll', 'poll', 'txn'], 6), 'poll', form === 'offsets' ? dice.below(2) : 0);
  const sends: Sent[] = [];
  const polls: Polled[] = [];
  const stored = new Map<number, number>();
  const planned = calls.map((call) => {
    const steps = call.final ? ['poll'] : namesOf(dice, call.f === 'txn' ? ['send', 'poll'] : [call.f], 2);
    return steps.map((step) => {
      if (step === 'poll' || sends.length === SENDS_MAX) return undefined;
      const offset = dice.oneIn(15) ? dice.below(OFFSETS) : Math.min(OFFSETS - 1, (sends.at(-1)?.offset ?? -1) + 1 + Number(dice.oneIn(6)));
      const send = { call, message: sends.length, offset };
      if (call.type === 'ok' ? !dice.oneIn(15) : dice.oneIn(call.type === 'info' ? 2 : 10)) stored.set(offset, send.message);
      sends.push(send);
      return send;
    });
  });
  const positions = new Map<number, number>();
  for (const [i, call] of calls.entries()) {
    const mayHaveMoved = planned[i]?.includes(undefined) && (call.type === 'info' || (call.type === 'fail' && call.f !== 'txn'));
    if (form === 'subscribe' || mayHaveMoved) positions.delete(call.process);
    const steps = (planned[i] ?? []).map((send) => {
      if (send !== undefined) return { asked: ['send', 'k', send.message], answered: ['send', 'k', [send.offset, send.message]] };
      const from = form === 'offsets' ? dice.below(call.final ? OFFSETS : 2) : positions.get(call.process);
      const start = dice.oneIn(10) ? dice.below(OFFSETS) : (from ?? 0);
      const isVisible = (message: number) => (sends[message] as Sent).call.invoke < call.invoke || dice.oneIn(6);
      const all = [...stored].filter(([offset, message]) => offset >= start && isVisible(message)).sort(([a], [b]) => a - b);
      const pairs = all.slice(0, call.final ? OFFSETS : 1 + dice.below(4));
      if (succeeded(call)) polls.push({ call, from, pairs });
      for (const [offset] of succeeded(call) ? pairs : []) positions.set(call.process, offset + 1);
      return { asked: form === 'offsets' ? ['poll', { k: from }] : ['poll'], answered: ['poll', { k: pairs }] };
    });
    call.value = steps.map(({ asked }) => asked);
    call.answer = steps.map(({ answered }) => answered);
  }
  const subscriptions = [0, 1, 2].flatMap((process) => ['invoke', 'ok'].map((type) => ({ process, type, f: form, value: ['k'] })));
  return { events: [...(form === 'offsets' ? [] : subscriptions), ...eventsOf(calls)], verdict: verdictOfLog(calls, sends, polls) };
}

/** Tries every log, and every order in which the transactions can have committed. */
function verdictOfLog(calls: readonly Call[], sends: readonly Sent[], polls: readonly Polled[]): Verdict {
  const acknowledged = sends.filter(({ call }) => succeeded(call));
  const unseen = acknowledged.filter(({ message }) => !polls.some(({ pairs }) => pairs.some((pair) => pair[1] === message)));
  const anywhere = [undefined, ...Array.from({ length: OFFSETS }, (_, offset) => offset)];
  const places = sends.map(({ call, offset }) => (call.type === 'ok' ? [offset] : call.type === 'info' ? anywhere : [undefined]));
  const isSeenBefore = (message: number, call: Call) =>
    polls.some((poll) => precedes(poll.call, call) && poll.pairs.some((pair) => pair[1] === message));
  const hasLog = exists(places, (chosen) => {
    const log = sends
      .flatMap((send, i) => (chosen[i] === undefined ? [] : [{ ...send, offset: chosen[i] }]))
      .sort((a, b) => a.offset - b.offset);
    const mustPrecede = (a: Sent, b: Sent) =>
      a.message < b.message && a.call.process === b.call.process && (succeeded(a.call) || a.call === b.call);
    if (log.some((a, i) => log.slice(0, i).some((b) => b.offset === a.offset || mustPrecede(a, b)))) return false;
    return polls.every(({ call, from, pairs }) => {
      const start = from ?? pairs[0]?.[0] ?? 0;
      const rest = log.filter(({ offset }) => offset >= start);
      const isPrefix = pairs.every(
        ([offset, message], i) => rest[i]?.offset === offset && rest[i].message === message && mayPrecede(rest[i].call, call),
      );
      // A consumer resumes where some consumer has been.
      const resumesWell = from !== undefined || unseen.every(({ offset }) => offset >= start);
      const isLost = call.final && pairs.length === 0 && rest.some((send) => precedes(send.call, call) || isSeenBefore(send.message, call));
      return isPrefix && resumesWell && !isLost;
    });
  });
  const canCommit = (left: readonly Call[]): boolean =>
    left.length === 0 ||
    left.some((first) => {
      const messages = polls.flatMap(({ call, pairs }) => (call === first ? pairs.map(([, message]) => message) : []));
      return messages.every((message) => !left.includes((sends[message] as Sent).call)) && canCommit(left.filter((call) => call !== first));
    });
  const reachesEnd = ({ call, from = 0, pairs }: Polled) =>
    sends.every((send) => !(succeeded(send.call) || isSeenBefore(send.message, call)) || send.offset <= (pairs.at(-1)?.[0] ?? from - 1));
  const isEmpty = acknowledged.length === 0 && polls.every(({ pairs }) => pairs.length === 0);
  const isRead = calls.every((call) => !call.final || isEmpty || polls.some((poll) => poll.call === call && reachesEnd(poll)));
  const isShown = unseen.length === 0 && polls.some(({ pairs }) => pairs.length > 0) && isRead;
  return verdictOf(hasLog && canCommit(calls.filter(({ f }) => f === 'txn')), isShown);
}

type Change = readonly [revision: number, key: string, value: unknown];
interface Watched {
  events?: Change[];
  compacted?: number;
  entries?: Change[];
  revision?: number;
}

const isWrite = ({ f }: Call): boolean => f === 'put' || f === 'delete';
const fromOf = ({ value }: Call): number => (value as { from: number }).from;
/** A watch or a list may be for one key. */
const isAsked = (read: Call, key: string): boolean => (read.key ?? key) === key;
const stateOf = (log: readonly Change[], revision: number): Change[] =>
  ['a', 'b']
    .flatMap((key) => log.filter((change) => change[1] === key && change[0] <= revision).slice(-1))
    .filter((last) => last[2] !== null);

/** A store that applies writes in order of invocation, with gaps between revisions, and now and then answers wrongly. */
export function watchExample(dice: Dice): Example {
  const calls = schedule(dice, ['put', ...namesOf(dice, ['put', 'put', 'delete', 'delete', 'watch', 'list', 'compact'], 6)], 'watch', 1);
  const log: Change[] = [];
  let revision = 0;
  let compacted = 0;
  const near = (number: number) => Math.max(0, number + (dice.oneIn(14) ? dice.item([-2, -1, 1]) : 0));
  const damaged = (changes: Change[]): Change[] => {
    const [at, key, value] = dice.item(changes) ?? [];
    if (at === undefined || key === undefined || !dice.oneIn(5)) return changes;
    const other = dice.item<Change>([
      [at, key, value],
      [at + 1, key, value],
      [at, 'a', value],
      [at + 1, 'a', null],
      [at + 1, key, 1 + dice.below(6)],
    ]);
    return changes.toSpliced(dice.below(changes.length + 1), dice.below(2), ...(dice.oneIn(3) ? [] : [other]));
  };
  for (const [i, call] of calls.entries()) {
    if ((call.f === 'watch' || call.f === 'list') && dice.oneIn(4)) Object.assign(call, { key: dice.item(['a', 'b']) });
    const asked = log.filter(([, key]) => isAsked(call, key));
    if (isWrite(call)) {
      if (dice.oneIn(5)) Object.assign(call, { type: 'info' });
      Object.assign(call, { key: dice.item(['a', 'b']), value: call.f === 'put' ? i + 1 : null });
      if (call.type === 'ok' ? call.f === 'delete' && dice.oneIn(6) : dice.oneIn(call.type === 'info' ? 3 : 1) && !dice.oneIn(8)) continue;
      revision += dice.oneIn(5) ? 2 : 1;
      log.push([revision, call.key ?? '', call.value]);
      call.answer = near(revision);
    } else if (call.f === 'compact') {
      call.value = dice.below(revision + 1);
      compacted = Math.max(compacted, near(call.value as number));
    } else if (call.f === 'list') {
      call.answer = { revision: near(revision), entries: damaged(stateOf(asked, revision)).filter(([, , value]) => value !== null) };
    } else {
      const from = dice.below(revision + 1);
      const events = asked.filter(([at]) => at >= near(from)).slice(0, call.final ? undefined : dice.below(4));
      call.value = { from };
      call.answer = from < compacted ? { compacted } : { events: damaged(events) };
    }
  }
  return { events: eventsOf(calls), ...verdictOfWatches(calls, revision + 2) };
}

/** Tries every revision for each write of unknown outcome. */
function verdictOfWatches(calls: readonly Call[], revisionMax: number): Pick<Example, 'verdict' | 'orUnknown'> {
  const writes = calls.filter(isWrite);
  const reads = calls.filter((call) => (call.f === 'watch' || call.f === 'list') && succeeded(call));
  const revisionsOf = (call: Call): number[] => {
    if (!succeeded(call) || call.answer === null) return [];
    const { events = [], entries = [], revision } = call.answer as Watched;
    return isWrite(call)
      ? [call.answer as number]
      : [...[...events, ...entries].map(([at]) => at), ...(revision === undefined ? [] : [revision])];
  };
  const same = (a: readonly Change[], b: readonly Change[]) => JSON.stringify(a) === JSON.stringify(b);
  const explains = (whole: readonly Change[], read: Call, excusesKeys: boolean): boolean => {
    const log = whole.filter(([, key]) => isAsked(read, key));
    const { events, compacted, entries = [], revision = 0 } = read.answer as Watched;
    if (events !== undefined) return same(log.filter(([at]) => at >= fromOf(read)).slice(0, events.length), events);
    const asked = calls.filter((call) => call.f === 'compact' && mayPrecede(call, read)).map(({ value }) => value as number);
    if (compacted !== undefined) return log.every(([at]) => at < fromOf(read) || at >= compacted || at < Math.max(...asked));
    const state = stateOf(log, revision);
    const isExcused = (key: string) =>
      excusesKeys && writes.some((each) => each.f === 'delete' && each.type === 'info' && each.key === key);
    const has = (list: readonly Change[], change: Change) => list.some((other) => same([other], [change]));
    if (new Set(entries.map(([, key]) => key)).size < entries.length) return false;
    return entries.every((entry) => has(state, entry)) && state.every((last) => has(entries, last) || isExcused(last[1]));
  };
  const hasLog = (revisions: readonly number[], excusesKeys = false) =>
    exists<number | undefined>(
      writes.map((write) => (write.type === 'info' ? [undefined, ...revisions] : [revisionsOf(write)[0]])),
      (chosen) => {
        const placed = writes.flatMap((write, i) => (chosen[i] === undefined ? [] : [{ write, at: chosen[i] }]));
        const isInOrder = placed.every(({ write, at }) =>
          calls.every((call) => !precedes(call, write) || revisionsOf(call).every((seen) => seen < at)),
        );
        const log = placed.map(({ write, at }): Change => [at, write.key ?? '', write.value]).sort((a, b) => a[0] - b[0]);
        return isInOrder && new Set(log.map(([at]) => at)).size === log.length && reads.every((read) => explains(log, read, excusesKeys));
      },
    );
  const all = Array.from({ length: revisionMax + 1 }, (_, at) => at);
  const returned = reads.flatMap(({ answer }) => [...((answer as Watched).events ?? []), ...((answer as Watched).entries ?? [])]);
  const shown = all.filter((at) => returned.some((change) => change[0] === at));
  // The checker tries only one place for a delete that nobody saw.
  const needsNoGuess = hasLog(shown);
  if (!needsNoGuess && !hasLog(all)) return { verdict: 'invalid', orUnknown: hasLog(shown, true) };
  const seenBefore = (final: Call) =>
    reads.flatMap((read) => (precedes(read, final) ? ((read.answer as Watched).events ?? (read.answer as Watched).entries ?? []) : []));
  const newestFor = (final: Call) =>
    Math.max(
      0,
      ...writes.filter(({ key = '' }) => isAsked(final, key)).flatMap(revisionsOf),
      ...seenBefore(final).flatMap(([at, key]) => (isAsked(final, key) ? [at] : [])),
    );
  const isDrained = (final: Call) =>
    succeeded(final) &&
    Math.max(0, fromOf(final) - 1, ((final.answer as Watched).compacted ?? 0) - 1, ...revisionsOf(final)) >= newestFor(final);
  const hasEvents = reads.some(({ answer }) => ((answer as Watched).events ?? []).length > 0);
  return { verdict: verdictOf(true, hasEvents && calls.filter(({ final }) => final).every(isDrained)), orUnknown: !needsNoGuess };
}
