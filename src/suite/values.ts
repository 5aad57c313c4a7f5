import { badInput, capitalize, didYouMean, type JsonObject, type Ms, roundMs } from '../core/index.ts';
import type { Path, Problem } from './problems.ts';

/** Node's timers are limited to 2^31 ms, almost 25 days. */
export const maxDurationMs: Ms = 20 * 24 * 3_600_000;

/** `30s`, `500ms`, `1.5m`, `2h`; a number without a unit is seconds. */
export const durationPattern: RegExp = /^\d+(\.\d+)?\s*(us|ms|s|m|min|h)?$/;

/** For limits of latency, where users may take a bare number for milliseconds or for seconds: a limit of 500 s would never be exceeded. */
export const durationWithUnitPattern: RegExp = /^\d+(\.\d+)?\s*(us|ms|s|m|min|h)$/;

/** Like `durationPattern`, with an optional minus sign. */
export const signedDurationPattern: RegExp = /^-?\d+(\.\d+)?\s*(us|ms|s|m|min|h)?$/;

/** The expected value in error messages. */
export const expectedDuration = 'a duration like 30s, 500ms, 2m or 1h (a bare number is seconds)';

/** Reads a duration from a suite or the command line. The error's message begins with `where` (an option, a key). */
export function parseDuration(input: string | number, where?: string): Ms {
  const read = readDuration(input);
  if (typeof read === 'number') return read;
  throw badInput('bad-duration', where === undefined ? capitalize(read) : `${where}: ${read}`);
}

/** The milliseconds, or an error message. */
export function readDuration(input: string | number): Ms | string {
  const text = String(input).trim();
  const match = durationPattern.exec(text);
  if (match === null) return `expected ${expectedDuration}, got ${JSON.stringify(input)}`;
  const ms = roundMs(Number.parseFloat(text) * (unitMs[match[2] ?? 's'] ?? 1));
  return ms <= maxDurationMs ? ms : `expected a duration of at most ${maxDurationMs / 86_400_000} days, got ${JSON.stringify(input)}`;
}

/** The milliseconds of a duration that may be negative, or an error message. */
export function readSignedDuration(input: string | number): Ms | string {
  const text = String(input).trim();
  if (!text.startsWith('-')) return readDuration(input);
  const ms = readDuration(text.slice(1));
  return typeof ms === 'number' ? 0 - ms : ms;
}

const unitMs: Readonly<Record<string, number>> = { us: 0.001, ms: 1, s: 1000, m: 60_000, min: 60_000, h: 3_600_000 };

/** Maximum number of seeds in one list. */
export const maxSeedCount = 1_000_000;

/** Maximum number of runs of each seed. */
export const maxRepeat = 1000;

export const expectedSeeds = 'a seed, a range like 1..5000 (both ends included), or a list of those; from 0 to 2^53-1';

type SeedsInput = number | string | readonly (number | string)[];

/** Reads `7`, `1..5000`, `1,5,7..9` or a list of those, in order. The error's message begins with `where` (an option, a key). */
export function parseSeeds(input: SeedsInput, where?: string): number[] {
  const read = readSeeds(input);
  if (typeof read !== 'string') return read;
  throw badInput('bad-seeds', where === undefined ? `Seeds: ${read}` : `${where}: ${read}`);
}

/** Both ends are included. */
export interface SeedRange {
  readonly first: number;
  readonly last: number;
}

/** Like `parseSeeds`, for any number of seeds. */
export function parseSeedRanges(input: SeedsInput, where: string): SeedRange[] {
  const read = readSeedRanges(input);
  if (typeof read !== 'string') return read;
  throw badInput('bad-seeds', `${where}: ${read}`);
}

export function countSeeds(ranges: readonly SeedRange[]): number {
  return ranges.reduce((sum, { first, last }) => sum + (last - first + 1), 0);
}

/** The seeds, or an error message. */
export function readSeeds(input: SeedsInput): number[] | string {
  const ranges = readSeedRanges(input);
  if (typeof ranges === 'string') return ranges;
  const count = countSeeds(ranges);
  if (count > maxSeedCount)
    return `expected at most ${maxSeedCount} seeds, got ${count}; \`faultline sim --seeds\` takes more with --shard`;
  const seeds: number[] = [];
  for (const { first, last } of ranges) for (let seed = first; seed <= last; seed += 1) seeds.push(seed);
  return seeds;
}

/** The ranges in the given order, or an error message. */
export function readSeedRanges(input: SeedsInput): SeedRange[] | string {
  const list: readonly (number | string)[] = typeof input === 'object' ? input : [input];
  const items = list.flatMap((item): (number | string)[] => (typeof item === 'string' ? item.split(',') : [item]));
  const ranges: SeedRange[] = [];
  for (const item of items) {
    const range = readRange(item);
    if (typeof range === 'string') return range;
    ranges.push(range);
  }
  return ranges.length === 0 ? `expected ${expectedSeeds}; got none` : ranges;
}

function readRange(item: string | number): SeedRange | string {
  const match = /^(\d+)(?:\.\.(\d+))?$/.exec(typeof item === 'number' && Number.isInteger(item) ? item.toFixed(0) : String(item).trim());
  if (match === null) return `expected ${expectedSeeds}; got ${JSON.stringify(item)}`;
  const first = Number(match[1]);
  const last = Number(match[2] ?? match[1]);
  if (first > Number.MAX_SAFE_INTEGER || last > Number.MAX_SAFE_INTEGER)
    return `expected seeds from 0 to 2^53-1 (9007199254740991), got ${JSON.stringify(item)}`;
  if (last < first) return `expected a range from the lower to the higher seed, got ${JSON.stringify(item)}`;
  return { first, last };
}

export const expectedShare = 'a share like 95% or 0.95, above 0 and at most 1';

export const sharePattern: RegExp = /^\d{1,3}(\.\d+)?\s*%$/;

/** Reads `95%` or 0.95 as 0.95; or returns an error message. */
export function readShare(input: number | string): number | string {
  const share = typeof input === 'number' ? input : Number.parseFloat(input) / 100;
  return share > 0 && share <= 1 ? share : `expected ${expectedShare}, got ${JSON.stringify(input)}`;
}

export function converted<K extends string, T, V>(key: K, value: T | undefined, convert: (value: T) => V): { [k in K]?: V } {
  return (value === undefined ? {} : { [key]: convert(value) }) as { [k in K]?: V };
}

/** Adds a problem for a name that this build does not know. */
export function checkName(what: string, name: string, names: readonly string[], path: Path, problems: Problem[]): void {
  if (names.includes(name)) return;
  const none = 'but there are none: remove this, or the whole entry';
  const known = names.length === 0 ? none : `one of ${names.join(', ')}`;
  const message = `expected a ${what}, ${known}; got "${name}"${didYouMean(name, names)}`;
  problems.push({ code: `unknown-${what}`, path, message });
}

/** Undefined if the name is `all` or one of `names`. The list is long, so the message has only the nearest name. */
export function describeUnknownScenario(name: string, names: readonly string[]): string | undefined {
  if (name === 'all' || names.includes(name)) return undefined;
  const containing = names.filter((each) => each.includes(name));
  const nearest = didYouMean(name, containing.length > 0 ? containing : names, Number.POSITIVE_INFINITY);
  return `expected all, or a scenario (faultline list scenarios), got "${name}"${nearest}`;
}

/** Warnings for settings that closely resemble declared ones. Other unknown settings get none, because a system need not declare all. */
export function misspeltSettings(given: JsonObject, declared: JsonObject): string[] {
  return Object.keys(given).flatMap((name) => {
    const near = Object.hasOwn(declared, name) ? '' : didYouMean(name, Object.keys(declared), name.length < 8 ? 1 : 2);
    return near === '' ? [] : [`config: the system declares no setting "${name}"${near}`];
  });
}
