import { dirname, isAbsolute, join, parse } from 'node:path';
import {
  type AnyFault,
  type BaselineLimit,
  type BaselineRatio,
  brief,
  builtInKindOf,
  defined,
  type Expectation,
  type FaultSpec,
  type FaultStep,
  type GateLimits,
  isJsonObject,
  type LoadPlan,
  type MatrixPlace,
  type Ms,
  type NodeId,
  onNodes,
  type PhasesPlan,
  planNameLengthMax,
  type When,
} from '../core/index.ts';
import { checkNames, reservedNames } from './check-steps.ts';
import { findPlanFiles } from './plan-files.ts';
import { badValue, type Path, type Problem } from './problems.ts';
import { nameInSuite } from './shared-schema.ts';
import {
  type Duration,
  type EntrySystem,
  type EntryWorkload,
  type FileBaseline,
  type FileEntry,
  type FileExpectation,
  type FileFault,
  type FileGate,
  type FileKnobs,
  type FileLimits,
  type FileNemesis,
  type FileStep,
  type FileTiming,
  type FileUntil,
  type KnownNames,
  knownBeside,
  moduleOf,
  type OpenKey,
  type Share,
  type SuiteEntry,
  type SuiteFile,
  type SuiteNemesis,
  type SuitePlans,
} from './suite.ts';
import { entryKeys } from './suite-schema.ts';
import { isModulePath, knownSystem } from './system-module.ts';
import {
  checkName,
  converted,
  countSeeds,
  describeUnknownScenario,
  maxSeedCount,
  readDuration,
  readSeedRanges,
  readSeeds,
  readShare,
  readSignedDuration,
} from './values.ts';

const DEFAULT_NODE_COUNT = 5;
const DEFAULT_INTERVAL_MS: Ms = 4000;
const DEFAULT_DURATION_MS: Ms = 2000;
/** Of a whole suite, with every combination of its matrices. */
const ALL_ENTRIES_MAX = 10_000;
const ALL_SEEDS_MAX = 10_000_000;
const BYTES_PER_MIB = 1024 * 1024;

/** Builds an entry of the file. Unknown names and contradictions are added to `problems`. */
export function buildEntry(expanded: ExpandedEntry, file: string, builtIn: KnownNames, problems: Problem[]): SuiteEntry {
  const { entry, pathOf } = expanded;
  const system = buildSystem(expanded, file, builtIn, problems);
  const known = knownBeside(system, builtIn);
  for (const [i, name] of (entry.checkers ?? []).entries())
    checkName('checker', name, known.checkers, [...pathOf('checkers'), i], problems);
  return {
    name: expanded.name,
    ...defined({ description: entry.description }),
    system,
    workload: buildWorkload(expanded, known, problems, moduleOf(system, known)?.defaultWorkload),
    load: buildLoad(expanded, problems),
    phases: buildPhases(expanded, problems),
    nemesis: buildNemesis(entry.nemesis, pathOf('nemesis'), system, known, problems),
    ...defined({ checkers: entry.checkers, consistency: entry.consistency }),
    ...(entry.traces === 'retain-on-failure' && { traces: entry.traces }),
    limits: buildLimits(entry.limits ?? {}, pathOf('limits'), problems),
    ...converted('seeds', entry.seeds, (seeds) => {
      const read = readSeeds(seeds);
      if (typeof read !== 'string') return read;
      problems.push(badValue(pathOf('seeds'), read));
      return [];
    }),
    repeat: entry.repeat ?? 1,
    ...converted('expect', entry.expect, (expect) => buildExpectation(expect, pathOf('expect'), known, problems)),
    ...(entry.gate === undefined ? {} : { gate: buildGate(expanded, file, problems) }),
    ...defined({ place: expanded.place, known: entry.expect === undefined ? entry.known : undefined }),
    ...openOf(entry),
    ...defined({ scenarios: buildScenarios(expanded, system, known, problems) }),
  };
}

/** The keys at the top of a suite that also apply to its stored plans. */
const keysForPlans: readonly string[] = ['gate', 'known'];

/** Undefined if the suite names no stored plans. */
export function buildPlans(suite: SuiteFile, file: string, problems: Problem[]): SuitePlans | undefined {
  if (suite.plans === undefined) return undefined;
  const { defaults: _, ...withoutDefaults } = suite;
  const top = merge(withoutDefaults, {}, [], suite.name);
  return {
    files: findPlanFiles([suite.plans].flat(), dirname(file), problems),
    gate: buildGate(top, file, problems),
    known: suite.known ?? [],
  };
}

function buildSystem({ entry, path, pathOf }: ExpandedEntry, file: string, known: KnownNames, problems: Problem[]): EntrySystem {
  const { system = '', args = [], config = {}, nodes = DEFAULT_NODE_COUNT } = entry;
  if (system === '') problems.push(missing('system', path, known.systems));
  const { ref, bugs } =
    system === '' ? { ref: { name: '' }, bugs: undefined } : knownSystem(system, file, known, pathOf('system'), problems);
  const fixed = moduleOf(ref, known)?.nodes;
  if (fixed !== undefined && entry.nodes !== undefined)
    problems.push(badValue(pathOf('nodes'), 'expected no nodes for a system with services, got some; each service has `replicas`'));
  const names = fixed ?? known.nodes ?? (typeof nodes === 'number' ? Array.from({ length: nodes }, (_, i) => `n${i + 1}`) : nodes);
  for (const [i, node] of names.entries()) {
    const path = [...pathOf('nodes'), i];
    if (!/^[A-Za-z][A-Za-z0-9-]{0,31}$/.test(node) || /^c\d+$/.test(node) || reservedNames.includes(node)) {
      problems.push(badValue(path, `expected names like n1 (letters, digits, dashes; no roles; c0, c1... are clients), got "${node}"`));
    } else if (names.indexOf(node) < i) problems.push(badValue(path, `expected different names, got "${node}" twice`));
  }
  return { ...ref, nodes: names, args, config, variants: buildVariants(entry, pathOf, names, bugs, problems) };
}

function buildVariants(
  { bug = [] }: ExpandedEntry['entry'],
  pathOf: ExpandedEntry['pathOf'],
  nodes: readonly NodeId[],
  bugs: readonly string[] | undefined,
  problems: Problem[],
): Record<NodeId, string> {
  const variants: Record<NodeId, string> = {};
  for (const [i, text] of (typeof bug === 'string' ? [bug] : bug).entries()) {
    const path = typeof bug === 'string' ? pathOf('bug') : [...pathOf('bug'), i];
    const [name = '', node] = text.split('@');
    if (bugs !== undefined) checkName('bug', name, bugs, path, problems);
    if (node !== undefined && !nodes.includes(node)) {
      problems.push({ code: 'unknown-node', path, message: `expected one of ${nodes.join(', ')} after the @, got "${node}"` });
      continue;
    }
    for (const struck of node === undefined ? nodes : [node]) {
      const other = variants[struck];
      if (other !== undefined) problems.push(badValue(path, `expected one bug a node, got "${other}" and "${name}" in ${struck}`));
      variants[struck] = name;
    }
  }
  return variants;
}

function buildWorkload({ entry, path, pathOf }: ExpandedEntry, known: KnownNames, problems: Problem[], otherwise?: string): EntryWorkload {
  const { workload = otherwise } = entry;
  if (workload === undefined) {
    problems.push(missing('workload', path, known.workloads));
    return { name: '' };
  }
  if (typeof workload === 'string') {
    checkName('workload', workload, known.workloads, pathOf('workload'), problems);
    return { name: workload };
  }
  const { name, keys, operationsPerRotation, mix } = workload;
  checkName('workload', name, known.workloads, [...pathOf('workload'), 'name'], problems);
  return { name, ...defined({ keyCount: keys, operationsPerRotation, mix }) };
}

function buildLoad({ entry, pathOf }: ExpandedEntry, problems: Problem[]): Partial<LoadPlan> {
  const { concurrency, rate, attemptTimeout, operationTimeout } = entry;
  const load = {
    ...defined({ concurrency, ratePerSecond: rate }),
    ...converted('attemptTimeoutMs', attemptTimeout, positiveMs('attemptTimeout', pathOf, problems)),
    ...converted('operationTimeoutMs', operationTimeout, positiveMs('operationTimeout', pathOf, problems)),
  };
  if (load.attemptTimeoutMs !== undefined && load.operationTimeoutMs !== undefined && load.attemptTimeoutMs > load.operationTimeoutMs) {
    const message = `expected at most operationTimeout (${load.operationTimeoutMs} ms), of which it is a part, got ${load.attemptTimeoutMs} ms`;
    problems.push(badValue(pathOf('attemptTimeout'), message));
  }
  return load;
}

function buildPhases({ entry, pathOf }: ExpandedEntry, problems: Problem[]): Partial<PhasesPlan> {
  const phase = <K extends keyof PhasesPlan>(
    key: K,
    from: 'readyTimeout' | 'core' | 'convergence' | 'settle' | 'finalReads' | 'stopTimeout',
  ) => converted(key, entry[from], (value) => toMs(value, pathOf(from), problems));
  return {
    ...phase('readyTimeoutMs', 'readyTimeout'),
    ...converted('safetyMs', entry.timeLimit, positiveMs('timeLimit', pathOf, problems)),
    ...phase('coreMs', 'core'),
    ...phase('convergenceMs', 'convergence'),
    ...phase('settleMs', 'settle'),
    ...phase('finalReadsMs', 'finalReads'),
    ...phase('stopMs', 'stopTimeout'),
  };
}

/** Reads a duration that must be above 0, because in no time nothing can happen. */
function positiveMs(
  key: 'attemptTimeout' | 'operationTimeout' | 'timeLimit',
  pathOf: ExpandedEntry['pathOf'],
  problems: Problem[],
): (value: Duration) => Ms {
  return (value) => {
    const before = problems.length;
    const ms = toMs(value, pathOf(key), problems);
    if (ms === 0 && problems.length === before) problems.push(badValue(pathOf(key), 'expected a duration above 0'));
    return ms;
  };
}

function buildLimits(limits: FileLimits, path: Path, problems: Problem[]): SuiteEntry['limits'] {
  return {
    ...defined({ minOkDuringFaults: limits.minOkDuringFaults, maxIdleFaults: limits.maxIdleFaults }),
    ...defined({ minOk: limits.minOk, maxUnreachedNodes: limits.maxUnreachedNodes }),
    ...converted('checkerBudgetMs', limits.checkerBudget, (value) => toMs(value, [...path, 'checkerBudget'], problems)),
    ...converted('checkerMemoryBytes', limits.checkerMemoryMiB, (value) => value * BYTES_PER_MIB),
    ...converted('memoryBytes', limits.memoryMiB, (value) => value * BYTES_PER_MIB),
    ...converted('diskBytes', limits.diskMiB, (value) => value * BYTES_PER_MIB),
    ...converted('harnessLagMs', limits.harnessLag, (value) => toMs(value, [...path, 'harnessLag'], problems)),
  };
}

function buildNemesis(
  nemesis: 'none' | FileNemesis | undefined,
  path: Path,
  { name: systemName, nodes }: EntrySystem,
  known: KnownNames,
  problems: Problem[],
): SuiteNemesis {
  if (nemesis === undefined || nemesis === 'none') return { kind: 'none' };
  const { faults, schedule, interval, duration, scenarios = false } = nemesis;
  if (faults !== undefined && schedule !== undefined) problems.push(badValue(path, 'expected either `faults` or `schedule`, got both'));
  if ((faults ?? schedule) === undefined && scenarios === false)
    problems.push(badValue(path, 'expected `scenarios`, `faults` or `schedule`, got none of them'));
  if (schedule !== undefined) {
    if (interval !== undefined || duration !== undefined) {
      problems.push(badValue(path, 'expected interval and duration only with `faults`: the steps of a schedule have their own times'));
    }
    if (scenarios !== false)
      problems.push(
        badValue([...path, 'scenarios'], 'expected no scenarios beside `schedule`: a schedule has no other faults than its steps'),
      );
    const schedulePath = [...path, 'schedule'];
    const steps = buildSteps(schedule, schedulePath, problems);
    for (const { code, message, step, path: inner } of checkNames(steps, nodes, known.roles?.(systemName))) {
      const at = [...schedulePath, step, ...filePathOf(schedule[step] as (typeof schedule)[number], inner)];
      problems.push({ code, message, path: at });
    }
    return { kind: 'schedule', steps };
  }
  const randomFaults = faults ?? [];
  for (const [i, name] of randomFaults.entries()) checkName('fault', name, known.faultKinds, [...path, 'faults', i], problems);
  return {
    kind: 'random',
    randomFaults,
    intervalMs: interval === undefined ? DEFAULT_INTERVAL_MS : toMs(interval, [...path, 'interval'], problems),
    durationMs: duration === undefined ? DEFAULT_DURATION_MS : toMs(duration, [...path, 'duration'], problems),
    ...(scenarios !== false && { hasScenarios: true }),
  };
}

/** The scenarios that get a run each. */
function buildScenarios(
  { entry: { nemesis }, pathOf }: ExpandedEntry,
  system: EntrySystem,
  known: KnownNames,
  problems: Problem[],
): string[] | undefined {
  const scenarios = nemesis === 'none' ? undefined : nemesis?.scenarios;
  if (scenarios === undefined || typeof scenarios === 'boolean') return undefined;
  const selected = [scenarios].flat();
  const names = known.scenarios?.(system.from ?? system.name) ?? selected;
  for (const [i, name] of selected.entries()) {
    const message = describeUnknownScenario(name, names);
    if (message !== undefined) problems.push({ code: 'unknown-scenario', path: [...pathOf('nemesis'), 'scenarios', i], message });
  }
  return selected;
}

function openOf({ nodes, nemesis = 'none' }: ExpandedEntry['entry']): Pick<SuiteEntry, 'open'> {
  const open: OpenKey[] = nodes === undefined ? ['nodes'] : [];
  if (nemesis !== 'none' && nemesis.schedule === undefined) {
    open.push(...(['interval', 'duration', 'faults'] as const).filter((key) => nemesis[key] === undefined));
  }
  return open.length === 0 ? {} : { open };
}

function missing(key: keyof FileEntry, path: Path, names: readonly string[]): Problem {
  return { code: 'missing-key', path, message: `expected \`${key}\` (${names.join(', ')}) in the entry or in \`defaults\`, got nothing` };
}

/** These checkers belong to every run, whatever the plan's checkers are. */
const checkersOfEveryRun = ['liveness', 'crashes', 'trace', 'assertions'];

/** A busy machine easily changes tail latencies and throughput, but hardly the latency of the fastest operations. */
export const defaultRatios: Readonly<Record<BaselineRatio, number>> = {
  latency: 1.5,
  p99: 2,
  recovery: 2,
  downtime: 1.5,
  ok: 0.6,
  availabilityDuringFaults: 0.9,
};

/** What an entry expects; unknown names of checkers are added to `problems`. */
function buildExpectation(expect: FileExpectation, path: Path, known: KnownNames, problems: Problem[]): Expectation {
  if (expect === 'violation') return {};
  const { violation } = expect;
  const checkers = typeof violation === 'string' ? [violation] : violation;
  for (const [i, name] of checkers.entries()) {
    const at = [...path, 'violation', ...(typeof violation === 'string' ? [] : [i])];
    checkName('checker', name, [...known.checkers, ...checkersOfEveryRun], at, problems);
  }
  return { checkers };
}

/** Converts the limits of an entry to those of the gate. The path of a baseline is relative to the suite. */
function buildGate({ entry: { gate = {} }, gatePathOf }: ExpandedEntry, suiteFile: string, problems: Problem[]): GateLimits {
  const share = (value: Share, ...field: string[]): number => {
    const read = readShare(value);
    if (typeof read === 'number') return read;
    problems.push(badValue(gatePathOf(...field), read));
    return 1;
  };
  return {
    ...converted('availabilityDuringFaults', gate.availabilityDuringFaults, (value) => share(value, 'availabilityDuringFaults')),
    ...converted('p99Ms', gate.p99, (value) => toMs(value, gatePathOf('p99'), problems)),
    ...converted('p99DuringFaultsMs', gate.p99DuringFaults, (value) => toMs(value, gatePathOf('p99DuringFaults'), problems)),
    ...converted('recoveryMs', gate.recovery, (value) => toMs(value, gatePathOf('recovery'), problems)),
    ...converted('downtimeMs', gate.downtime, (value) => toMs(value, gatePathOf('downtime'), problems)),
    ...defined({ minOk: gate.minOk, figures: gate.figures }),
    ...converted('coverage', gate.coverage, ({ rules, faultsInForce, sometimes }) => ({
      ...defined({ rules, sometimes }),
      ...converted('faultsInForce', faultsInForce, (value) => share(value, 'coverage', 'faultsInForce')),
    })),
    ...converted('baseline', gate.baseline, (baseline) => buildBaseline(baseline, suiteFile)),
  };
}

function buildBaseline(baseline: string | FileBaseline, suiteFile: string): BaselineLimit {
  const { file, ...ratios } = typeof baseline === 'string' ? { file: baseline } : baseline;
  const named = (Object.keys(ratios) as (keyof typeof ratios)[]).filter((name) => ratios[name] !== undefined);
  return { ...defaultRatios, ...ratios, named, file: isAbsolute(file) ? file : join(dirname(suiteFile), file) };
}

/** Converts a schedule of a suite to the steps of a plan. Mistakes are added to `problems`, with paths that begin with `path`. */
function buildSteps(steps: readonly FileStep[], path: Path, problems: Problem[]): FaultStep[] {
  return steps.map((step, i) => {
    const builder: Builder = {
      ms: (value, ...field) => toMs(value, [...path, i, ...field], problems),
      signedMs: (value, ...field) => checkedMs(readSignedDuration(value), [...path, i, ...field], problems),
      problem: (message, ...field) => problems.push(badValue([...path, i, ...field], message)),
    };
    return { ...buildFault(step, builder), ...buildTiming(step, `f${i + 1}`, builder) };
  });
}

/** Converts the path of a field in a built step to its path in the file. */
export function filePathOf(step: FileStep, [field, ...rest]: Path): Path {
  if (step['between'] !== undefined && (field === 'from' || field === 'to')) return ['between', field === 'from' ? 0 : 1, ...rest];
  if (field === 'when') return rest[0] === 'after' ? rest : ['on', ...rest];
  return field === 'id' && step.id === undefined ? [] : [field ?? '', ...rest];
}

/** The milliseconds of a duration; if it is invalid, returns 0 and adds a problem. */
function toMs(value: Duration, path: Path, problems: Problem[]): Ms {
  return checkedMs(readDuration(value), path, problems);
}

function checkedMs(ms: Ms | string, path: Path, problems: Problem[]): Ms {
  if (typeof ms === 'number') return ms;
  problems.push(badValue(path, ms));
  return 0;
}

interface Builder {
  ms(value: Duration, ...field: Path): Ms;
  signedMs(value: Duration, ...field: Path): Ms;
  problem(message: string, ...field: Path): void;
}

function buildTiming(step: FileTiming, defaultId: string, builder: Builder): Omit<FaultStep, keyof FaultSpec> {
  const { id = defaultId, at, on, after, until } = step;
  if ((at === undefined) === (on === undefined))
    builder.problem(`expected either \`at\` or \`on\`, got ${at === undefined ? 'neither' : 'both'}`);
  if (step.for !== undefined && until !== undefined) builder.problem('expected either `for` or `until`, got both', 'until');
  return {
    id,
    when: buildWhen({ ...on, ...defined({ at, after }) }, builder, on === undefined ? [] : ['on']),
    ...converted('forMs', step.for, (value) => builder.ms(value, 'for')),
    ...converted('until', until, (value) => checkedUntil(value, builder)),
    ...converted('resolveWithinMs', step.resolveWithin, (value) => builder.ms(value, 'resolveWithin')),
  };
}

function checkedUntil(until: FileUntil, builder: Builder): When {
  const { at, event, match, occurrence, within } = until;
  if ((at === undefined) === (event === undefined)) {
    builder.problem(`expected either \`at\` or \`event\`, got ${at === undefined ? 'neither' : 'both'}`, 'until');
  } else if (at !== undefined && [match, occurrence, within].some((value) => value !== undefined)) {
    builder.problem('expected match, occurrence and within only beside `event`, got one beside `at`', 'until');
  }
  return buildWhen(until, builder, ['until']);
}

function buildWhen({ at, event, match, occurrence, within, after }: FileUntil, builder: Builder, path: Path): When {
  if (event === undefined) return { atMs: at === undefined ? 0 : builder.ms(at, ...path, 'at'), ...defined({ after }) };
  return {
    event,
    ...defined({ match, occurrence }),
    ...converted('withinMs', within, (value) => builder.ms(value, ...path, 'within')),
    ...defined({ after }),
  };
}

/** `between` is a short form for `from`, `to` and `bothWays`. A partition between two ends drops all that they send each other. */
function withoutBetween({ between, ...step }: FileFault, builder: Builder): FileFault {
  const ends = step.kind === 'partition' ? ['shape'] : Object.hasOwn(builtInKindOf(step)?.fields ?? {}, 'from') ? ['from', 'to'] : [];
  const wrong = [...ends, ...(between === undefined ? [] : ['target'])].find(
    (end) => (step[end] === undefined) === (between === undefined),
  );
  if (wrong !== undefined)
    builder.problem(`expected either \`between\` or \`${wrong}\`, got ${between === undefined ? 'neither' : 'both'}`);
  if (!Array.isArray(between)) return step as FileFault;
  return { ...step, kind: step.kind === 'partition' ? 'drop' : step.kind, from: between[0], to: between[1], bothWays: true };
}

function buildFault(given: FileFault, builder: Builder): FaultSpec {
  const step = withoutBetween(given, builder);
  const { fields, either }: Pick<AnyFault, 'fields' | 'either'> = builtInKindOf(step) ?? { fields: onNodes };
  if (either?.every((field) => step[field] === undefined)) {
    builder.problem(`expected ${either.map((field) => `\`${field}\``).join(', ')} or both, got neither`);
  }
  const built = Object.entries(fields).flatMap(([name, { holds, otherwise }]) => {
    const field = nameInSuite(name);
    const value = step[field];
    if (value === undefined) return otherwise === undefined ? [] : [[name, otherwise]];
    if (holds === 'duration') return [[name, builder.ms(value as Duration, field)]];
    return [[name, holds === 'signed duration' ? builder.signedMs(value as Duration, field) : value]];
  });
  return { kind: step.kind, ...Object.fromEntries(built) };
}

/** Maximum number of entries of one suite, after `matrix` is expanded. */
const ENTRIES_MAX = 1000;

/** One entry after the defaults and its values of the matrix are applied. The place of each key in the file is kept. */
interface ExpandedEntry {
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
  const describesRuns = (entries ?? defaults) !== undefined || Object.keys(own).some((key) => !keysForPlans.includes(key));
  if (plans !== undefined && !describesRuns) return [];
  if (entries === undefined) return [{ entry: own, path: [], name }];
  for (const key of entryKeys()) {
    // A gate and known findings at the top apply to the whole suite.
    if (key === 'gate' || key === 'known' || !Object.hasOwn(own, key)) continue;
    const message = `misplaced key "${key}" beside \`entries\`; put it into \`defaults\`, or into an entry`;
    problems.push({ code: 'unknown-key', path: [key], at: 'key', message });
  }
  return entries.map((entry, i) => ({ entry, path: ['entries', i], name: `${name}-${entry.name ?? i + 1}` }));
}

interface Merged extends ExpandedEntry {
  readonly matrix: NonNullable<FileEntry['matrix']>;
}

function merge(file: SuiteFile, entry: FileEntry, path: Path, name: string): Merged {
  const { matrix = {}, name: _name, ...merged } = { ...file.defaults, ...entry };
  const pathOf = (key: keyof FileEntry): Path => [
    ...(Object.hasOwn(entry, key) || file.defaults?.[key] === undefined ? path : ['defaults']),
    key,
  ];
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
  if (count > ENTRIES_MAX) {
    problems.push(badValue(base.pathOf('matrix'), `expected at most ${ENTRIES_MAX} combinations, got ${count}`));
    return [];
  }
  return axes.reduce<ExpandedEntry[]>((entries, [key, values]) => entries.flatMap((each) => vary(each, key, values, base)), [base]);
}

function vary(each: ExpandedEntry, key: keyof FileKnobs, values: readonly unknown[], base: ExpandedEntry): ExpandedEntry[] {
  const labels = values.map((value, i) => labelOf(key, value, i));
  return values.map((value, i) => {
    const label = labels.indexOf(labels[i] ?? '') === labels.lastIndexOf(labels[i] ?? '') ? labels[i] : `${labels[i]}-${i + 1}`;
    return {
      ...each,
      name: `${each.name}-${label}`,
      place: { of: base.name, values: [...(each.place?.values ?? []), { key, value: shownOf(value, i) }] },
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
function labelOf(key: string, value: unknown, index: number): string {
  // A module is labelled by its file name: `./faultline/mine.mjs` becomes `mine`.
  const text = textOf(key === 'system' && typeof value === 'string' && isModulePath(value) ? parse(value).name : value)
    ?.replace(/[^A-Za-z0-9._-]+/g, '-')
    .replace(/^-|-$/g, '');
  if (text === undefined || text === '' || text.length > LABEL_CHARS_MAX) return `${key}-${index + 1}`;
  return selfExplanatoryKeys.includes(key) ? text : `${key}-${text}`;
}

/** The value as the grid of the matrix shows it, next to its key. */
function shownOf(value: unknown, index: number): string {
  return brief(textOf(value) ?? `value ${index + 1}`, LABEL_CHARS_MAX);
}

function textOf(value: unknown): string | undefined {
  if (typeof value === 'string' || typeof value === 'number') return String(value);
  if (Array.isArray(value)) return value.every((item) => typeof item === 'string') ? value.join('-') : undefined;
  if (!isJsonObject(value)) return undefined;
  return textOf(value['name'] ?? value['faults']);
}
