/** The file of a gate's baseline. A campaign's file has copies of its entries. */
import { type BaselineFigures, badInput, isJsonObject, type Json, type JsonObject } from '../core/index.ts';
import { describeNewerFormat } from './newer.ts';

export const baselineFormat = 2;

/** Keyed by the name of the suite's entry. */
export type BaselineEntries = Readonly<Record<string, BaselineFigures>>;

/** Throws bad input for a damaged baseline, and for one of a newer format. `remedy` ends the message about a damaged one. */
export function parseBaseline(value: unknown, file: string, remedy: string): BaselineEntries {
  const newer = describeNewerFormat('a baseline', value, baselineFormat);
  if (newer !== undefined) throw badInput('bad-baseline', newer, { file });
  const { format, entries: stored } = isJsonObject(value) ? value : {};
  const malformed = (field: string): Error => {
    const expected = `expected a baseline of format ${format === 1 ? 1 : baselineFormat}`;
    return badInput('bad-baseline', `${expected}, got something else: \`${field}\` is missing or invalid. ${remedy}`, { file });
  };
  if (format !== 1 && format !== baselineFormat) throw malformed('format');
  if (!isJsonObject(stored)) throw malformed('entries');
  const entries = Object.entries(stored).map(([name, entry]) => {
    const upgraded = upgradeBaselineEntry(entry);
    const field = wrongField(upgraded);
    if (field !== undefined) throw malformed(`entries.${name}.${field}`);
    return [name, upgraded as unknown as BaselineFigures] as const;
  });
  return Object.fromEntries(entries);
}

/** The copy in a campaign has no `format`, so the version is told by the fields. The caller validates the result. */
export function upgradeBaselineEntry(entry: Json): Json {
  if (!isJsonObject(entry)) return entry;
  return typeof entry['runs'] === 'number' ? fromFormat1(entry) : withoutPlanVersion(entry);
}

/** Format 1 has one median for each figure. */
function fromFormat1({ world = null, runs: _, ...medians }: JsonObject): JsonObject {
  const lists = Object.fromEntries(Object.entries(medians).map(([name, median]) => [name, [median ?? null]]));
  return { world, comparesMedians: true, latencyMs: [], ...lists, cpuOfOthers: [], cpuWaiting: [] };
}

/** Versions 0.4 and 0.5 wrote this field, which does not say what was run. */
function withoutPlanVersion({ planVersion: _, ...entry }: JsonObject): JsonObject {
  return entry;
}

const listNames: readonly (keyof BaselineFigures)[] = [
  'latencyMs',
  'p99Ms',
  'recoveryMs',
  'downtimeMs',
  'okCount',
  'availabilityDuringFaults',
  'cpuOfOthers',
  'cpuWaiting',
];

function wrongField(entry: Json): string | undefined {
  if (!isJsonObject(entry) || typeof entry['world'] !== 'string') return 'world';
  if (entry['planHash'] !== undefined && typeof entry['planHash'] !== 'string') return 'planHash';
  return listNames.find((name) => {
    const list = entry[name];
    if (name === 'downtimeMs' && list === undefined) return false;
    return !Array.isArray(list) || !list.every((figure) => figure === null || (typeof figure === 'number' && figure >= 0));
  });
}
