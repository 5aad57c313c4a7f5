/** Timestamps, and the order of events that follows from them. */
import type { ParsedEvent } from '../history.ts';

/** In any unit. Nanoseconds since 1970 need a bigint. */
export type Time = number | bigint;

/** Events with the line of each. */
export interface Located {
  readonly events: readonly ParsedEvent[];
  readonly lines: readonly number[];
}

const isoTime =
  /^(?:(\d{4})[-/]?(\d\d)[-/]?(\d\d)[T ])?(\d\d):?(\d\d)(?::?(\d\d)(?:[.,](\d{1,9}))?)? ?(?:Z|UTC|([+-]\d\d):?(\d\d)?(?: [A-Z]+)?)?$/i;
/** What Java (`[Europe/Paris]`) and Go (`m=+0.25`) print after a time. */
const timeSuffix = /\[[\w/+-]+\]$| m=[+-][\d.]+$/;

/**
 * Reads a number, also as text, or an ISO 8601 time, which is UTC unless it has an offset. A monotonic clock may be negative, but -1 stands
 * for no time. Undefined for anything else.
 */
export function parseEventTime(value: unknown): Time | undefined {
  if (typeof value === 'number') return value === -1 || Number.isNaN(value) ? undefined : value;
  if (typeof value !== 'string' || value.length > 80) return undefined;
  if (/^-?\d{16,}n?$/.test(value)) return BigInt(value.replace('n', ''));
  if (/^-?\d+(?:\.\d+)?$/.test(value)) return parseEventTime(Number(value));
  const parts = /[:T]/.test(value) ? isoTime.exec(value.replace(timeSuffix, '')) : null;
  if (parts === null) return undefined;
  const [, year = '1970', month = '01', day = '01', hour, minute, second = '00', fraction = '', hours = '+00', minutes = '00'] = parts;
  const ms = Date.parse(`${year}-${month}-${day}T${hour}:${minute}:${second}${hours}:${minutes}`);
  return Number.isNaN(ms) ? undefined : BigInt(ms) * 1_000_000n + BigInt(fraction.padEnd(9, '0'));
}

/**
 * The times in a field whose name the reader does not know, if they contradict the order of lines. Timestamps never decrease within one
 * client, which tells them from durations.
 */
export function contradictingTimes(events: readonly ParsedEvent[], field: string): (Time | undefined)[] | undefined {
  const times = events.map((event) => parseEventTime((event as object as Record<string, unknown>)[field]));
  const lastOf = new Map<number, Time>();
  let latest: Time = beforeAll;
  let decreases = false;
  for (const [i, { process }] of events.entries()) {
    const time = times[i];
    if (typeof process !== 'number') continue;
    if (time === undefined || time < (lastOf.get(process) ?? beforeAll)) return undefined;
    lastOf.set(process, time);
    if (time < latest) decreases = true;
    else latest = time;
  }
  return decreases ? times : undefined;
}

export const beforeAll: number = Number.NEGATIVE_INFINITY;

const smallStepNs = 100e6;

/**
 * Whether times go back only as they do in Jepsen, where a thread reads the clock shortly before it appends its event. Such a thread
 * never has a time before that of a line above its own previous event; joined logs do. `processAt` is negative for the nemesis.
 */
export function hasOnlySmallSteps(times: ArrayLike<Time | undefined>, processAt: (event: number) => number): boolean {
  const floors = new Map<number, Time>();
  let latest: Time = beforeAll;
  for (let event = 0; event < times.length; event += 1) {
    const time = times[event];
    const process = processAt(event);
    if (time === undefined || process < 0) continue;
    if (time >= latest) latest = time;
    else if (time < (floors.get(process) ?? beforeAll) || Number(latest) - Number(time) > smallStepNs) return false;
    floors.set(process, latest);
  }
  return true;
}

interface Endpoint {
  readonly position: number;
  readonly time: Time;
  /** The order among equal times: 0 for calls, 2 for returns, and 1 for the events of a client that returns and calls again. */
  rank: number;
  /** For a return, its call. */
  readonly call: Endpoint | undefined;
  process: number;
}

/**
 * The clients' events in the order of their times. Intervals are closed, as in Porcupine: operations that share a timestamp are
 * concurrent. `lostTies` counts operations that became concurrent with their client's previous one; see `rankTies`. Every event needs a
 * time, except `info`, whose position does not matter.
 */
export function sortByTime({ events, lines }: Located, times: readonly (Time | undefined)[]): Located & { readonly lostTies: number } {
  const clients = new Map<number, Endpoint[]>();
  for (const [position, { process, type }] of events.entries()) {
    if (typeof process !== 'number') continue;
    const own = clients.get(process) ?? [];
    clients.set(process, own);
    const call = type === 'invoke' ? undefined : own.at(-1);
    const time = times[position] ?? call?.time ?? 0;
    own.push({
      position,
      time: call !== undefined && time < call.time ? call.time : time,
      rank: call === undefined ? 0 : 2,
      call,
      process,
    });
  }
  const lostTies = rankTies(clients.values());
  const sorted = [...clients.values()].flat().sort((a, b) => compare(a.time, b.time) || a.rank - b.rank);
  separateOverlaps(sorted);
  return {
    events: sorted.map(({ position, process }) => ({ ...(events[position] as ParsedEvent), process })),
    lines: sorted.map(({ position }) => lines[position] ?? 1),
    lostTies,
  };
}

function compare(a: Time, b: Time): number {
  return a < b ? -1 : Number(a > b);
}

/**
 * A sequential client that calls at the time of its last return keeps that order. Only one client can at each timestamp: with two, any
 * sequence of the four events would also order an operation of one before an operation of the other. Returns how often a client could not.
 */
function rankTies(clients: Iterable<Endpoint[]>): number {
  const owners = new Map<Time, number>();
  let lost = 0;
  for (const own of clients) {
    own.sort((a, b) => compare((a.call ?? a).time, (b.call ?? b).time));
    if (own.some(({ time }, i) => time < (own[i - 1]?.time ?? time))) continue;
    for (const [i, { call, time, process }] of own.entries()) {
      if (call !== undefined || own[i - 1]?.time !== time) continue;
      if ((owners.get(time) ?? process) === process) owners.set(time, process);
      else lost += 1;
    }
    for (const point of own) if (owners.get(point.time) === point.process) point.rank = 1;
  }
  return lost;
}

/** A process has one open operation, so an operation that overlaps another of its client gets an unused process number. */
function separateOverlaps(sorted: readonly Endpoint[]): void {
  const busy = new Set<number>();
  let highest = sorted.reduce((most, { process }) => Math.max(most, process), 0);
  for (const point of sorted) {
    if (point.call !== undefined) {
      point.process = point.call.process;
      busy.delete(point.process);
      continue;
    }
    if (busy.has(point.process)) {
      highest += 1;
      point.process = highest;
    }
    busy.add(point.process);
  }
}
