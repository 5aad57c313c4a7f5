/** Lists the entries of a suite file: applies `defaults`, and makes an entry of each combination of a `matrix`. */
import { parse } from 'node:path';
import { brief, defined, isJsonObject, type MatrixPlace, planNameLengthMax } from '../core/index.ts';
import { badValue, type Path, type Problem } from './problems.ts';
import type { FileEntry, FileGate, FileKnobs, SuiteFile } from './suite.ts';
import { entryKeys } from './suite-schema.ts';
import { isModulePath } from './system-module.ts';
import { countSeeds, maxSeedCount, readSeedRanges } from './values.ts';

/** Of a whole suite, with every combination of its matrices. */
export const ALL_ENTRIES_MAX = 10_000;
export const ALL_SEEDS_MAX = 10_000_000;
export const COMBINATIONS_MAX = 1000;

/** The keys of an entry that may also stand beside `entries`, for the whole suite. */
const keysOfWholeSuite: readonly string[] = ['edition', 'world', 'gate', 'known'];

/** One entry after the defaults and its values of the matrix are applied. The place of each key in the file is kept. */
export interface ExpandedEntry {
  readonly name: string;
  readonly entry: Omit<FileEntry, 'name' | 'matrix'>;
  /** Path of the entry in the file. */
  readonly path: Path;
  readonly pathOf: (key: keyof FileEntry) => Path;
  /** Path of a limit of the gate, which may be in the entry, in `defaults`, or at the top. */
  readonly gatePathOf: (...field: string[]) => Path;
  /** The entry's position in its matrix. */
  readonly place?: MatrixPlace;
}

export function expandEntries(file: SuiteFile): { readonly entries: readonly ExpandedEntry[]; readonly problems: readonly Problem[] } {
  const problems: Problem[] = [];
  const entries: ExpandedEntry[] = [];
  const tooMany = (path: Path, message: string) => ({ entries: [], problems: [...problems, badValue(path, message)] });
  let seedCount = 0;
  for (const { entry, path, name } of listEntries(file, problems)) {
    for (const expanded of multiply(merge(file, entry, path, name), problems)) {
      if (entries.push(expanded) > ALL_ENTRIES_MAX)
        return tooMany(path, `expected at most ${ALL_ENTRIES_MAX} entries in a suite, with all combinations of its matrices, got more`);
      // `buildEntry` reports a list that is wrong or too long by itself.
      const ranges = readSeedRanges(expanded.entry.seeds ?? []);
      seedCount += typeof ranges === 'string' ? 0 : Math.min(countSeeds(ranges), maxSeedCount);
      if (seedCount > ALL_SEEDS_MAX)
        return tooMany(
          expanded.pathOf('seeds'),
          `expected at most ${ALL_SEEDS_MAX} seeds in all entries together, got more; \`faultline sim --seeds\` takes more with --shard`,
        );
    }
  }
  const names = new Set<string>();
  for (const { name, path } of entries) {
    if (name.length > planNameLengthMax)
      problems.push(badValue(path, `expected names of at most ${planNameLengthMax} characters, got "${name}"`));
    if (names.has(name)) {
      problems.push({
        code: 'duplicate-name',
        path,
        message: `expected a different name for every entry, got "${name}" twice; give it a \`name\``,
      });
    }
    names.add(name);
  }
  return { entries, problems };
}

interface Listed {
  readonly entry: FileEntry;
  readonly path: Path;
  readonly name: string;
}

function listEntries(file: SuiteFile, problems: Problem[]): Listed[] {
  const { name, description: _description, defaults, entries, plans, ...own } = file;
  const describesRuns = (entries ?? defaults) !== undefined || Object.keys(own).some((key) => !keysOfWholeSuite.includes(key));
  if (plans !== undefined && !describesRuns) return [];
  if (entries === undefined) return [{ entry: own, path: [], name }];
  for (const key of entryKeys()) {
    if (keysOfWholeSuite.includes(key) || !Object.hasOwn(own, key)) continue;
    const message = `misplaced key "${key}" beside \`entries\`; put it into \`defaults\`, or into an entry`;
    problems.push({ code: 'unknown-key', path: [key], at: 'key', message });
  }
  return entries.map((entry, i) => ({ entry, path: ['entries', i], name: `${name}-${entry.name ?? i + 1}` }));
}

interface Merged extends ExpandedEntry {
  readonly matrix: NonNullable<FileEntry['matrix']>;
}

export function merge(file: SuiteFile, entry: FileEntry, path: Path, name: string): Merged {
  const top = defined({ world: file.world });
  const { matrix = {}, name: _name, ...merged } = { ...top, ...file.defaults, ...entry };
  const pathOf = (key: keyof FileEntry): Path => {
    if (Object.hasOwn(entry, key)) return [...path, key];
    if (file.defaults?.[key] !== undefined) return ['defaults', key];
    return Object.hasOwn(top, key) ? [key] : [...path, key];
  };
  const gates: readonly (readonly [FileGate | undefined, Path])[] = [
    [entry.gate, [...path, 'gate']],
    [file.defaults?.gate, ['defaults', 'gate']],
    [file.gate, ['gate']],
  ];
  const gate: FileGate = { ...file.gate, ...file.defaults?.gate, ...entry.gate };
  const gatePathOf = (...field: string[]): Path => [
    ...(gates.find(([each]) => each !== undefined && Object.hasOwn(each, field[0] ?? ''))?.[1] ?? [...path, 'gate']),
    ...field,
  ];
  // In a suite without entries, the list at the top is the entry's own.
  const known = [...new Set([entry.known, file.defaults?.known, file.known])].flatMap((list) => list ?? []);
  return {
    name,
    entry: { ...merged, ...(known.length > 0 && { known }), ...(Object.keys(gate).length === 0 ? {} : { gate }) },
    path,
    pathOf,
    gatePathOf,
    matrix,
  };
}

function multiply({ matrix, ...base }: Merged, problems: Problem[]): ExpandedEntry[] {
  const axes = Object.entries(matrix) as [keyof FileKnobs, readonly unknown[]][];
  const count = axes.reduce((product, [, values]) => product * values.length, 1);
  if (count > COMBINATIONS_MAX) {
    problems.push(badValue(base.pathOf('matrix'), `expected at most ${COMBINATIONS_MAX} combinations, got ${count}`));
    return [];
  }
  return axes.reduce<ExpandedEntry[]>((entries, [key, values]) => entries.flatMap((each) => vary(each, key, values, base)), [base]);
}

function vary(each: ExpandedEntry, key: keyof FileKnobs, values: readonly unknown[], base: ExpandedEntry): ExpandedEntry[] {
  const labels = values.map((value, i) => matrixValueLabel(key, value, i));
  return values.map((value, i) => {
    const label = labels.indexOf(labels[i] ?? '') === labels.lastIndexOf(labels[i] ?? '') ? labels[i] : `${labels[i]}-${i + 1}`;
    return {
      ...each,
      name: `${each.name}-${label}`,
      place: { of: base.name, values: [...(each.place?.values ?? []), { key, value: matrixGridText(value, i) }] },
      entry: { ...each.entry, [key]: value },
      pathOf: (other) => (other === key ? [...base.pathOf('matrix'), key, i] : each.pathOf(other)),
    };
  });
}

/** Keys whose values are clear without the key. */
const selfExplanatoryKeys: readonly string[] = ['system', 'workload', 'bug'];
const LABEL_CHARS_MAX = 40;

/**
 * `kv` for the name of a workload, `nodes-3` and `timeLimit-10s` for other values, `nemesis-kill-pause` for faults, otherwise the position
 * in the list.
 */
function matrixValueLabel(key: string, value: unknown, index: number): string {
  // A module is labelled by its file name: `./faultline/mine.mjs` becomes `mine`.
  const text = stringifyMatrixValue(key === 'system' && typeof value === 'string' && isModulePath(value) ? parse(value).name : value)
    ?.replace(/[^A-Za-z0-9._-]+/g, '-')
    .replace(/^-|-$/g, '');
  if (text === undefined || text === '' || text.length > LABEL_CHARS_MAX) return `${key}-${index + 1}`;
  return selfExplanatoryKeys.includes(key) ? text : `${key}-${text}`;
}

/** The value as the grid of the matrix shows it, next to its key. */
function matrixGridText(value: unknown, index: number): string {
  return brief(stringifyMatrixValue(value) ?? `value ${index + 1}`, LABEL_CHARS_MAX);
}

function stringifyMatrixValue(value: unknown): string | undefined {
  if (typeof value === 'string' || typeof value === 'number') return String(value);
  if (Array.isArray(value)) return value.every((item) => typeof item === 'string') ? value.join('-') : undefined;
  if (!isJsonObject(value)) return undefined;
  return stringifyMatrixValue(value['name'] ?? value['faults']);
}
