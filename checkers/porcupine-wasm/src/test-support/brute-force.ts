/**
 * The definition of linearizability, applied literally: it tries every order of the operations, with its own specifications and without the
 * optimizations of the search. It only remembers visited configurations (placed calls and state). It shares no code with what it checks.
 */
import type { HistoryEvent } from '../history.ts';
import { type Call, type Specification, specifications } from './specifications.ts';

export type ModelName = keyof typeof specifications;

export interface BruteForceOptions {
  /** The initial state as JSON. */
  readonly init?: unknown;
  readonly failedCas?: 'by-error' | 'observe' | 'ignore';
  /**
   * Only events before this one count. Calls that are open there may have taken effect or not; if they did, then with their later answer.
   */
  readonly until?: number;
}

export function isLinearizable(model: ModelName, history: readonly HistoryEvent[], options: BruteForceOptions = {}): boolean {
  const specification: Specification = specifications[model];
  const until = options.until ?? history.length;
  const calls = readCalls(history).filter(
    (call) => call.invoke < until && isRelevant(specification, call, options.failedCas ?? 'by-error'),
  );
  const keys = new Set(calls.map((call) => partitionKey(specification, call)));
  return [...keys].every((key) => {
    const ofKey = calls.filter((call) => partitionKey(specification, call) === key);
    return new Orders(specification, ofKey, until).exists(specification.start(options.init ?? null));
  });
}

function readCalls(history: readonly HistoryEvent[]): Call[] {
  const calls: (Call & { end?: HistoryEvent; complete?: number })[] = [];
  history.forEach((event, i) => {
    if (event.type === 'invoke') {
      calls.push({ event, invoke: i });
      return;
    }
    const call = calls.findLast((item) => item.event.process === event.process);
    if (call === undefined) throw new Error('a completion without an invoke');
    // A `seen` of null counts only together with the error that proves an answer.
    const { seen, ...withoutSeen } = event;
    call.end = seen === null && event.error !== 'precondition-failed' ? withoutSeen : event;
    call.complete = i;
  });
  return calls;
}

function partitionKey(specification: Specification, call: Call): string {
  return specification.isWhole === true ? '' : (call.event.key ?? '');
}

/** Whether the call restricts the order or may have changed the state. */
function isRelevant(specification: Specification, { event, end }: Call, failedCas: string): boolean {
  if (end === undefined || end.type === 'info') return !specification.reads.includes(event.f);
  if (end.type === 'ok') return true;
  if (event.f === 'txn') return end.seen !== undefined;
  if (event.f !== 'cas' || failedCas === 'ignore') return false;
  return failedCas === 'observe' || end.error === 'precondition-failed' || end.seen !== undefined;
}

function isUnknown({ end }: Call): boolean {
  return end === undefined || end.type === 'info';
}

class Orders {
  private readonly specification: Specification;
  private readonly calls: readonly Call[];
  /** For each call, the calls that ended before it began. */
  private readonly before: readonly number[];
  private readonly required: number;
  private readonly seen = new Set<string>();

  constructor(specification: Specification, calls: readonly Call[], until: number) {
    if (calls.length > 30) throw new Error(`too many calls to try every order: ${calls.length}`);
    this.specification = specification;
    this.calls = calls;
    const bits = (picked: (call: Call) => boolean): number => calls.reduce((mask, call, i) => (picked(call) ? mask | (1 << i) : mask), 0);
    const isDone = (call: Call): boolean => !isUnknown(call) && (call.complete ?? 0) < until;
    this.required = bits(isDone);
    this.before = calls.map(({ invoke }) => bits((other) => isDone(other) && (other.complete ?? 0) < invoke));
  }

  exists(state: unknown, placed = 0): boolean {
    if ((this.required & ~placed) === 0) return true;
    const here = `${placed} ${JSON.stringify(state)}`;
    if (this.seen.has(here)) return false;
    this.seen.add(here);
    for (const [i, call] of this.calls.entries()) {
      const mayBeNext = (placed & (1 << i)) === 0 && ((this.before[i] ?? 0) & ~placed) === 0;
      if (!mayBeNext) continue;
      for (const next of this.specification.after(state, call, isUnknown(call))) if (this.exists(next, placed | (1 << i))) return true;
    }
    return false;
  }
}

/**
 * A history as short text, one event per line: `0 put x 1` invokes; `0 ok`, `0 ok 3`, `0 info`, `0 fail 3` (3 is the value that a cas
 * found) complete. Values are JSON.
 */
export function compact(text: string): HistoryEvent[] {
  const open = new Map<number, HistoryEvent>();
  return text
    .trim()
    .split('\n')
    .map((line) => {
      const [process = '', word = '', ...rest] = line.trim().split(/\s+/);
      const id = Number(process);
      const parsed = (words: readonly string[]): unknown => (words.length === 0 ? null : JSON.parse(words.join(' ')));
      if (word === 'ok' || word === 'fail' || word === 'info') {
        const call = open.get(id);
        if (call === undefined) throw new Error(`no open operation: ${line}`);
        const answer = rest.length === 0 ? {} : word === 'fail' ? { seen: parsed(rest) } : { value: parsed(rest) };
        return { ...call, type: word, ...answer };
      }
      const event: HistoryEvent = { process: id, type: 'invoke', f: word, key: rest[0] ?? '', value: parsed(rest.slice(1)) };
      open.set(id, event);
      return event;
    });
}
