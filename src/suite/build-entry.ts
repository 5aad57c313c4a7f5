import { dirname, isAbsolute, join } from 'node:path';
import {
  type BaselineLimit,
  type BaselineRatio,
  defined,
  type Expectation,
  type GateLimits,
  gateKeys,
  type LoadPlan,
  limitKeys,
  loadKeys,
  type Ms,
  type NodeId,
  phaseKeys,
} from '../core/index.ts';
import { buildSteps, filePathOf, toMs } from './build-steps.ts';
import { checkNames, reservedNames } from './check-steps.ts';
import { type ExpandedEntry, merge } from './expand-entries.ts';
import { readKeys } from './number-keys.ts';
import { findPlanFiles } from './plan-files.ts';
import { badValue, type Path, type Problem } from './problems.ts';
import {
  type EntrySystem,
  type EntryWorkload,
  type FileBaseline,
  type FileEntry,
  type FileExpectation,
  type FileNemesis,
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
import { knownSystem } from './system-module.ts';
import { checkName, converted, describeUnknownScenario, readSeeds, readShare } from './values.ts';

const DEFAULT_NODE_COUNT = 5;
const DEFAULT_INTERVAL_MS: Ms = 4000;
const DEFAULT_DURATION_MS: Ms = 2000;

/** Builds an entry of the file. Unknown names and contradictions are added to `problems`. */
export function buildEntry(expanded: ExpandedEntry, file: string, builtIn: KnownNames, problems: Problem[]): SuiteEntry {
  const { entry, pathOf } = expanded;
  const system = buildSystem(expanded, file, builtIn, problems);
  const known = knownBeside(system, builtIn);
  for (const [i, name] of (entry.checkers ?? []).entries())
    checkName('checker', name, known.checkers, [...pathOf('checkers'), i], problems);
  const gate = entry.gate === undefined ? undefined : buildGate(expanded, file, problems);
  const endsCalmly = gate?.p99Ms !== undefined || gate?.baseline?.named.includes('p99') === true;
  return {
    name: expanded.name,
    ...defined({ description: entry.description, world: entry.world }),
    system,
    workload: buildWorkload(expanded, known, problems, moduleOf(system, known)?.defaultWorkload),
    load: buildLoad(expanded, problems),
    phases: readKeys(phaseKeys, entry, pathOf, problems),
    nemesis: buildNemesis(entry.nemesis, pathOf('nemesis'), system, known, problems),
    ...defined({ checkers: entry.checkers, consistency: entry.consistency }),
    ...(entry.traces === 'retain-on-failure' && { traces: entry.traces }),
    limits: {
      ...readKeys(limitKeys, entry.limits ?? {}, (key) => [...pathOf('limits'), key], problems),
      ...(endsCalmly && { endsCalmly }),
    },
    ...converted('seeds', entry.seeds, (seeds) => {
      const read = readSeeds(seeds);
      if (typeof read !== 'string') return read;
      problems.push(badValue(pathOf('seeds'), read));
      return [];
    }),
    repeat: entry.repeat ?? 1,
    ...converted('expect', entry.expect, (expect) => buildExpectation(expect, pathOf('expect'), known, problems)),
    ...defined({ gate, place: expanded.place, known: entry.expect === undefined ? entry.known : undefined }),
    ...openOf(entry),
    ...defined({ scenarios: buildScenarios(expanded, system, known, problems) }),
  };
}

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
    for (const affected of node === undefined ? nodes : [node]) {
      const other = variants[affected];
      if (other !== undefined) problems.push(badValue(path, `expected one bug a node, got "${other}" and "${name}" in ${affected}`));
      variants[affected] = name;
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
  const load = readKeys(loadKeys, entry, pathOf, problems);
  if (load.attemptTimeoutMs !== undefined && load.operationTimeoutMs !== undefined && load.attemptTimeoutMs > load.operationTimeoutMs) {
    const message = `expected at most operationTimeout (${load.operationTimeoutMs} ms), of which it is a part, got ${load.attemptTimeoutMs} ms`;
    problems.push(badValue(pathOf('attemptTimeout'), message));
  }
  return load;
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
const defaultRatios: Readonly<Record<BaselineRatio, number>> = {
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
    ...readKeys(gateKeys, gate, gatePathOf, problems),
    ...defined({ figures: gate.figures }),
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
