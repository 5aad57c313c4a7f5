/** What the groups of a sharded store have done, collected from the traces of all their replicas. */
import { firstIndex, getOrInsert, type Json, type Ms, type TraceEvent } from '../../src/core/index.ts';

/** The fields of each event besides `group`, `config` and `index`. */
const fieldsOf = {
  'range-owners': { ranges: 'list' },
  'range-enter': {},
  'range-chunk': { source: 'string', keys: 'list', isLast: 'boolean' },
  'range-delete': { target: 'string' },
  'range-read': { key: 'string', position: 'number' },
  'range-write': { key: 'string', position: 'number' },
} as const;

export const eventNames: readonly string[] = Object.keys(fieldsOf);

/** `config`: the number of a configuration. `index`: the place in the group's log, which orders the steps of one group. */
export type Step = TraceEvent & { readonly group: string; readonly config: number; readonly index: number };
export type Access = Step & { readonly key: string; readonly position: number };
export type Chunk = Step & { readonly source: string; readonly keys: readonly string[]; readonly isLast: boolean };
/** The start and the owner of each range, in order. The last range continues at position 0. */
type Ranges = readonly (readonly [start: number, owner: string])[];

/** All ranges that pass from one group to another in one configuration. */
export interface Move {
  readonly config: number;
  readonly source: string;
  readonly target: string;
}

export function describeMove({ config, source, target }: Move): string {
  return `the move from ${source} to ${target} in configuration ${config}`;
}

/** Each replica reports each step, and again after a restart. The earliest report stands for all, whatever the order of the traces. */
export class RangeTrace {
  readonly rings: Map<number, Ranges> = new Map();
  readonly accesses: Map<string, Access> = new Map();
  readonly chunks: Map<string, Chunk> = new Map();
  /** When each group elected a leader, if it reports `lead` events. */
  readonly elections: Map<string, Ms[]> = new Map();
  endMs: Ms = 0;
  readonly #steps = new Map<string, Step>();
  #chunkKeys = 0;

  /** Number of remembered items. */
  get size(): number {
    return this.accesses.size + this.#chunkKeys + this.#steps.size;
  }

  /** Returns false if the event lacks a field. */
  add(event: TraceEvent): boolean {
    const name = event.event;
    this.endMs = Math.max(this.endMs, event.at);
    if (name === 'lead') getOrInsert(this.elections, String(event['group']), () => []).push(event.at);
    if (!Object.hasOwn(fieldsOf, name)) return true;
    const fields = { group: 'string', config: 'number', index: 'number', ...fieldsOf[name as keyof typeof fieldsOf] };
    if (!Object.entries(fields).every(([field, type]) => jsonTypeName(event[field]) === type)) return false;
    const { group, config, index, key, source, target, ranges } = event as Step;
    if (name === 'range-owners') {
      if (!isRanges(ranges)) return false;
      this.rings.set(config, ranges);
    } else if (name === 'range-enter') keepEarliest(this.#steps, `enter ${group} ${config}`, event as Step);
    else if (name === 'range-delete') keepEarliest(this.#steps, `delete ${config} ${group} ${String(target)}`, event as Step);
    else if (name === 'range-chunk') {
      const chunk = event as Chunk;
      if (!this.chunks.has(`${group} ${index}`)) this.#chunkKeys += chunk.keys.length;
      keepEarliest(this.chunks, `${group} ${index}`, chunk);
      if (chunk.isLast) keepEarliest(this.#steps, `complete ${config} ${String(source)} ${group}`, chunk);
    } else keepEarliest(this.accesses, `${name} ${group} ${index} ${String(key)}`, event as Access);
    return true;
  }

  entered(group: string, config: number): Step | undefined {
    return this.#steps.get(`enter ${group} ${config}`);
  }

  /** The first configuration after this one that the group has entered. */
  enteredAfter(group: string, config: number): Step | undefined {
    for (let later = config + 1; this.rings.has(later); later += 1) if (this.entered(group, later)) return this.entered(group, later);
    return undefined;
  }

  /** The step in which the target stored the last chunk. */
  completed({ config, source, target }: Move): Step | undefined {
    return this.#steps.get(`complete ${config} ${source} ${target}`);
  }

  deleted({ config, source, target }: Move): Step | undefined {
    return this.#steps.get(`delete ${config} ${source} ${target}`);
  }

  ownerAt(config: number, position: number): string | undefined {
    const ranges = this.rings.get(config) ?? [];
    return ranges.at(firstIndex(ranges.length, (i) => (ranges[i]?.[0] ?? 0) > position) - 1)?.[1];
  }

  /** The moves of a position, in order. */
  movesAt(position: number): Move[] {
    const moves: Move[] = [];
    for (let config = 2; this.rings.has(config); config += 1) {
      const source = this.ownerAt(config - 1, position);
      const target = this.ownerAt(config, position);
      if (source !== undefined && target !== undefined && source !== target) moves.push({ config, source, target });
    }
    return moves;
  }

  /** Every position at which a range of some configuration starts, in order. */
  starts(): number[] {
    return [...new Set([...this.rings.values()].flat().map(([start]) => start))].sort((a, b) => a - b);
  }
}

function jsonTypeName(value: Json | undefined): string {
  return Array.isArray(value) ? 'list' : typeof value;
}

function isRanges(value: Json | undefined): value is Ranges {
  const isRange = (range: Json): range is readonly [number, string] =>
    Array.isArray(range) && typeof range[0] === 'number' && typeof range[1] === 'string';
  return Array.isArray(value) && value.every((range, i) => isRange(range) && (i === 0 || value[i - 1][0] <= range[0]));
}

/** By log index first: a chunk that was stored twice completes its move the first time. */
function keepEarliest<Kept extends Step>(steps: Map<string, Kept>, name: string, step: Kept): void {
  const known = steps.get(name);
  if (known === undefined || (step.index - known.index || step.at - known.at) < 0) steps.set(name, step);
}
