import { type ColumnHistory, type Evidence, eventAt, eventTypes, nothing, type ParsedEvent } from 'porcupine-wasm';
import { hasSeveralLines } from 'porcupine-wasm/internal/reading';
import type { Contradiction } from '../../src/core/index.ts';
import { type ClientEvent, defined, type HistoryEvent, type Json, type OperationView } from '../../src/core/index.ts';
import { type Places, viewOperation } from './operation-view.ts';

const typeOk = eventTypes.indexOf('ok');

/**
 * The client events of a history by index, for the code that explains a result. Single events can be read as objects, and all events of a
 * key as numbers. The events of a long file exist only as numbers, and no objects are created for them here.
 */
export interface EventSource {
  readonly length: number;
  /** For a user's history: messages name these places instead of times. */
  readonly places?: Places;
  /** `position` is an index into the events of this source. */
  event(position: number): ClientEvent;
  /** The number of the event's key; an event without a key has the key ''. */
  key(position: number): number;
  keyNumber(name: string): number;
  /** Negative if the event does not belong to a client. */
  process(position: number): number;
  /** An index into `eventTypes` of porcupine-wasm. */
  type(position: number): number;
  f(position: number): string;
  /** The number of the event's value in `values`. */
  value(position: number): number;
  readonly values: ValueNumbers;
  /** Every node that answered a client `ok`. */
  answeringNodes(): ReadonlySet<string>;
}

/** Values as numbers: two values have the same number exactly if they are equal as JSON. */
interface ValueNumbers {
  of(value: Json): number;
  at(number: number): Json;
}

/** `events` may have empty slots. */
export function createEventSource(events: readonly ClientEvent[]): EventSource {
  const values = new NumberedValues([]);
  const keys = new Map<string, number>();
  const keyNumber = (name: string): number => {
    const known = keys.get(name) ?? keys.size;
    keys.set(name, known);
    return known;
  };
  const at = (position: number): ClientEvent => events[position] as ClientEvent;
  return {
    length: events.length,
    event: at,
    key: (position) => keyNumber(events[position]?.key ?? ''),
    keyNumber,
    process: (position) => events[position]?.process ?? -1,
    type: (position) => eventTypes.indexOf(at(position).type),
    f: (position) => at(position).f,
    value: (position) => values.of(at(position).value),
    values,
    answeringNodes: () => new Set(events.flatMap(({ type, node }) => (type === 'ok' && node !== undefined ? [node] : []))),
  };
}

export function sourceOfColumns({ columns, nodes, indexes, lines }: ColumnHistory): EventSource {
  const { process, type, f, functions, key, keys = [''], value, values } = columns;
  const numbers = new Map(keys.map((name, number) => [name, number]));
  const positionOf = (index: number): number => indexes?.indexOf(index) ?? index;
  const hasLines = hasSeveralLines(lines);
  const at = (position: number): number => (hasLines ? (lines[position] ?? 0) : position);
  return {
    length: process.length,
    places: { unit: hasLines ? 'line' : 'event', of: (index) => at(positionOf(index)), at },
    event(position) {
      const node = nodes?.names[nodes.of[position] ?? -1];
      return asEvent({ ...eventAt(columns, position), ...defined({ node }) }, indexes?.[position] ?? position) as ClientEvent;
    },
    key: (position) => key?.[position] ?? 0,
    keyNumber: (name) => numbers.get(name) ?? -1,
    process: (position) => process[position] ?? -1,
    type: (position) => type[position] ?? 0,
    f: (position) => functions[f[position] ?? 0] ?? '',
    value: (position) => value[position] ?? nothing,
    values: values === undefined ? wholeNumbers : new NumberedValues(values as readonly Json[]),
    answeringNodes() {
      const isAnswering = new Uint8Array(nodes?.names.length ?? 0);
      nodes?.of.forEach((node, position) => {
        if (node >= 0 && type[position] === typeOk && (process[position] ?? -1) >= 0) isAnswering[node] = 1;
      });
      return new Set(nodes?.names.filter((_, node) => isAnswering[node] === 1));
    },
  };
}

/** For histories whose values are all 32-bit integers or null: an integer is its own number. Any other value is NaN, which equals none. */
const wholeNumbers: ValueNumbers = {
  of: (value) => (value === null ? nothing : typeof value === 'number' && value === (value | 0) ? value : Number.NaN),
  at: (number) => (number === nothing ? null : number),
};

class NumberedValues implements ValueNumbers {
  private readonly table: Json[];
  /** Both maps are built at first use: a long file may have a million values, most of which are never looked up. */
  private primitives: Map<Json, number> | undefined;
  private texts: Map<string, number> | undefined;

  /** `known` has no duplicates and no null; the number of each value is its index. */
  constructor(known: readonly Json[]) {
    this.table = [...known];
  }

  of(value: Json): number {
    if (value === null) return nothing;
    if (typeof value !== 'object') {
      this.primitives ??= new Map(this.numbered((item) => (typeof item === 'object' ? undefined : item)));
      return this.numberIn(this.primitives, value, value);
    }
    this.texts ??= new Map(this.numbered((item) => (typeof item === 'object' ? canonicalText(item) : undefined)));
    return this.numberIn(this.texts, canonicalText(value), value);
  }

  private *numbered<Identity>(identityOf: (value: Json) => Identity | undefined): Generator<[Identity, number]> {
    for (const [number, item] of this.table.entries()) {
      const identity = identityOf(item);
      if (identity !== undefined) yield [identity, number];
    }
  }

  private numberIn<Identity>(numbers: Map<Identity, number>, identity: Identity, value: Json): number {
    const found = numbers.get(identity);
    if (found !== undefined) return found;
    const number = this.table.push(value) - 1;
    numbers.set(identity, number);
    return number;
  }

  at(number: number): Json {
    return this.table[number] ?? null;
  }
}

/** Two values have the same text exactly if they are equal. */
export function canonicalText(value: Json): string {
  if (typeof value !== 'object' || value === null) return JSON.stringify(value === 0 ? 0 : value);
  if (Array.isArray(value)) return `[${value.map(canonicalText).join()}]`;
  const entries = Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1));
  return `{${entries.map(([name, item]) => `${JSON.stringify(name)}:${canonicalText(item as Json)}`).join()}}`;
}

/** The events keep their own indexes if these increase; otherwise their positions are their indexes. */
export function numbered(events: readonly ParsedEvent[]): HistoryEvent[] {
  const isIndexed = events.every(({ index = -1 }, i) => index > (events[i - 1]?.index ?? -1));
  return events.map((event, i) => asEvent(event, isIndexed ? (event.index ?? i) : i));
}

/** An event whose process is a name is treated as an event of the nemesis, so checkers skip it. */
function asEvent(event: ParsedEvent, index: number): HistoryEvent {
  const process = typeof event.process === 'number' ? event.process : 'nemesis';
  return { ...event, index, time: event.time ?? 0, process, value: event.value ?? null } as HistoryEvent;
}

/** `source` is the history to which the indexes in the evidence refer. */
export function resolveContradiction(evidence: Evidence, source: EventSource): Contradiction {
  const view = ({ invoke, complete }: { invoke: number; complete: number | null }): OperationView =>
    viewOperation(source.event(invoke), complete === null ? undefined : source.event(complete));
  return {
    operation: view(evidence.operation),
    order: evidence.order.map((step) => ({ ...view(step), state: step.state as Json })),
    orderOmitted: evidence.orderOmitted,
    states: evidence.states.map(({ state, lastChange }) => ({
      state: state as Json,
      lastChange: lastChange === null ? null : view(lastChange),
    })),
    statesOmitted: evidence.statesOmitted,
    statesComplete: evidence.statesComplete,
    open: evidence.open.map((call) => ({ ...view(call), ordered: call.ordered })),
    openOmitted: evidence.openOmitted,
  };
}
