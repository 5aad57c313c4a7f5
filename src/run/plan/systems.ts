/** Loads systems from users' modules when a command names them, and keeps them beside the built-in systems. */

import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Model } from 'porcupine-wasm';
import type { Application } from '../../application/index.ts';
import {
  type Attachment,
  badInput,
  type Checker,
  defined,
  FaultlineError,
  formatLocation,
  isFaultlinesKind,
  isYamlPath,
  type Json,
  liesIn,
  monotonicStartOf,
  type NodeObservation,
  orUndefined,
  type Plan,
  type ResolvedSystem,
  randomFaults,
  randomFaultsWith,
  roundMs,
  runsPrograms,
  type ServiceObservation,
  type ServicePromises,
  type SystemCatalog,
  type Systems,
  servicesWithClients,
  stdioOf,
  targetsOf,
  type Workload,
  worldNamed,
} from '../../core/index.ts';
import { openImage } from '../../images/index.ts';
import {
  checkers as builtInCheckers,
  builtInSystems,
  workloads as builtInWorkloads,
  lazySystems,
  modelNamed,
  modelNames,
} from '../../registry/index.ts';
import type { RunReader } from '../../store/index.ts';
import { reservedNames } from '../../suite/index.ts';
import type { SystemDefinition } from '../../system/index.ts';
import { checkSystem, completeSystem, resolveSystem, whereOf } from '../../system/resolve.ts';
import { packedFile } from '../build-id.ts';
import { builtInChecks } from '../checks/built-in-checks.ts';
import { noteOpenedModule } from '../uncaught.ts';
import { loadProgramSimulator } from './programs.ts';

export { builtInSystems, defaultSystemName } from '../../registry/index.ts';

import { noteInput } from '../../outputs/index.ts';

const SYNTAX_CHECK_TIMEOUT_MS = 10_000;

/**
 * The systems that a command can use, and the modules that could not be loaded. The caller reports a failure with the file and line that name
 * the module.
 */
export interface OpenedSystems {
  /** Given if `systems` describe this running cluster. */
  readonly attachment?: Attachment | undefined;
  readonly systems: Systems;
  readonly failures: ReadonlyMap<string, FaultlineError>;
}

/**
 * Loads each of these modules (`from` of a plan), at most once in a process. `names`: the built-in systems that will run, because some of
 * them need the simulator of programs. Never throws: see `failures`.
 */
export async function openSystems(modules: readonly string[], names: readonly string[] = []): Promise<OpenedSystems> {
  const loaded = new Map<string, ResolvedSystem>();
  const failures = new Map<string, FaultlineError>();
  for (const from of new Set(modules)) {
    try {
      loaded.set(from, await loadSystem(from));
    } catch (error) {
      failures.set(from, error instanceof FaultlineError ? withPlace(error) : badInput('system-module-broken', String(error)));
    }
  }
  if (names.flatMap((name) => builtInSystems.get(name) ?? []).some(stdioOf)) await loadProgramSimulator();
  const systems = lazySystems([...builtInSystems.keys(), ...loaded.keys()], (key) => loaded.get(key) ?? builtInSystems.get(key));
  return { systems, failures };
}

/** Each built-in system is one service. */
function observationOfBuiltIn(name: string): ServiceObservation | undefined {
  return builtInSystems.get(name)?.services[0].observation;
}

/**
 * Whether the nodes of a recorded run wrote a trace. Checkers need nothing else of the system, so a run can be checked without the system's
 * module. Undefined for an unknown system.
 */
export function tracedOf({ system, world }: Plan): boolean | undefined {
  if (!worldNamed(world).startsNodes) return false;
  return system.from === undefined ? observationOfBuiltIn(system.name)?.traced : (system.traced ?? false);
}

/** What the system of a recorded run declares about its trace. */
export function recordedTraceKinds({ system }: Plan): readonly string[] {
  return (system.from === undefined ? observationOfBuiltIn(system.name)?.traceContains : system.traceContains) ?? [];
}

/** Throws bad input for a word of a declaration that is not among the known ones. */
export function requireDeclarations(
  words: readonly string[],
  known: readonly string[],
  where: string,
  place?: Parameters<typeof badInput>[2],
): void {
  const odd = words.find((word) => !known.includes(word));
  if (odd !== undefined) throw badInput('bad-declaration', `${where}: expected ${known.join(', ')}, got "${odd}"`, place);
}

/** The name that the system of a recorded run uses for its epochs. */
export function recordedEpochName({ system }: Plan): string {
  return (system.from === undefined ? observationOfBuiltIn(system.name)?.epochName : system.epochName) ?? 'epoch';
}

/** The faults that make a node lie in the system of a recorded run. */
export function liesOf({ system }: Plan): readonly string[] {
  return system.from === undefined ? liesIn(builtInSystems.get(system.name)?.catalog.faults) : (system.lies ?? []);
}

/** Descriptions of the bugs planted in a recorded run, by name. Empty for a user's system, whose module may be missing. */
export function describeBugs({ system: { name, from, variants } }: Plan): Record<string, string> {
  const planted = Object.values(variants);
  const known = from === undefined ? (builtInSystems.get(name)?.catalog.variants ?? []) : [];
  return Object.fromEntries(known.filter((bug) => planted.includes(bug.name)).map((bug) => [bug.name, bug.description]));
}

/**
 * What the nodes of a recorded run reported about themselves. An older run has no file for this: if its system is one of ours, the trace is
 * read instead.
 */
export function* observationsOf(reader: RunReader): Generator<NodeObservation> {
  const { name, from } = reader.plan.system;
  const stored = reader.observations();
  if (stored !== undefined) return yield* stored;
  const observe = from === undefined ? observationOfBuiltIn(name)?.observe : undefined;
  if (observe === undefined) return;
  const startMs = monotonicStartOf(reader.history());
  for (const item of reader.trace()) {
    const observation = item.kind === 'event' ? observe(item.event) : undefined;
    if (item.kind === 'event' && observation !== undefined)
      yield { node: item.event.node, boot: item.event.boot, atMs: roundMs(item.event.at - startMs), ...observation };
  }
}

/** The place of a mistake in a system's file goes into the message, because callers add the place that names the system. */
function withPlace(error: FaultlineError): FaultlineError {
  return error.place === undefined ? error : badInput(error.code, `${formatLocation(error.place)}: ${error.message}`);
}

/** Loaded systems by file. A module is checked once, however often it is requested. */
const opened = new Map<string, ResolvedSystem>();

/** The system that this module exports. Throws bad input that says what is wrong with it. */
async function loadSystem(from: string): Promise<ResolvedSystem> {
  const file = resolve(from);
  noteInput(file);
  const known = opened.get(file);
  if (known !== undefined) return known;
  if (!existsSync(file)) {
    const where = file === from ? '' : ` (${file}: plans and --system look from the working folder, suites from their own)`;
    throw badInput('system-module-missing', `expected a module that describes a system, but there is no ${from}${where}`);
  }
  const system = isYamlPath(file) ? await loadApplication(from) : await loadModule(from, file);
  const unknownModels = (system.catalog.workloads ?? []).flatMap(({ name, model }) =>
    typeof model !== 'string' || modelNames.includes(model)
      ? []
      : [`workload ${name}: expected a model (${modelNames.join(', ')}), got "${model}"`],
  );
  const unknown = system.catalog.otherWorkloads?.find((name) => !builtInWorkloads.has(name));
  if (unknown !== undefined)
    throw badInput(
      'unknown-workload',
      `${from}: otherWorkloads: expected workloads of Faultline (${[...builtInWorkloads.keys()].join(', ')}), got "${unknown}"`,
    );
  if (unknownModels.length > 0) throw badInput('unknown-model', `${from}: ${unknownModels.join('\n  ')}`);
  const unmarked = (system.catalog.workloads ?? []).flatMap(unmarkedReads);
  if (unmarked.length > 0) throw badInput('system-module-invalid', `${from}: ${unmarked.join('\n  ')}`);
  const taken = takenNames(system);
  if (taken.length > 0)
    throw badInput(
      'name-taken',
      `${from}: expected unused names, got the ${taken.join(' and the ')}, which ${taken.length === 1 ? 'exists' : 'exist'} already`,
    );
  const faults = [...randomFaultsWith(system.catalog.faults).keys()];
  const stray = system.catalog.defaultFaults?.find((name) => !faults.includes(name));
  if (stray !== undefined) throw badInput('unknown-fault', `${from}: defaultFaults: expected some of ${faults.join(', ')}, got "${stray}"`);
  for (const { nodes } of system.services) if (nodes.image !== undefined) await openImage(nodes.image);
  if (runsPrograms(system)) await loadProgramSimulator();
  opened.set(file, system);
  return system;
}

async function loadModule(from: string, file: string): Promise<ResolvedSystem> {
  const exported = await importModule(from, file);
  if (exported['default'] === undefined) {
    const names = Object.keys(exported);
    const got = names.length === 0 ? 'exports nothing' : `exports only ${names.join(', ')}`;
    throw badInput(
      'system-module-invalid',
      `${from}: expected a default export, as in \`export default defineSystem({ ... })\`; the module ${got}`,
    );
  }
  const { services, compose } = Object(exported['default']);
  if ((services ?? compose) !== undefined) return loadApplication(from, exported['default']);
  const problems = checkSystem(exported['default']);
  if (problems.length > 0) throw badInput('system-module-invalid', `${from}: its default export is no system:\n  ${problems.join('\n  ')}`);
  return resolveSystem(completeSystem(exported['default'] as SystemDefinition, pathToFileURL(file).href), from);
}

/** How a simulation gets the services of each application, by its list of services. */
const applications = new WeakMap<object, Application['define']>();

/** `exported`: the default export of a module. Without it, `from` is a YAML file. */
async function loadApplication(from: string, exported?: unknown): Promise<ResolvedSystem> {
  const { exportedApplication, readApplication, resolveApplication } = await import('../../application/index.ts');
  const source = exported === undefined ? readApplication(from) : exportedApplication(exported, from);
  const { system, define } = await resolveApplication(source, from, builtInSystems);
  applications.set(system.services, define);
  return system;
}

export function servicesInSimulation({ services }: ResolvedSystem): Application['define'] | undefined {
  return applications.get(services);
}

/**
 * The workloads of transactions, and their checkers. Users' modules had such names before Faultline did, so a module's own workload or
 * checker of one of these names replaces Faultline's.
 */
export const transactionNames: readonly string[] = ['list-append', 'rw-register', 'closed-predicate', 'bank'];

const replaceableWorkloads: readonly string[] = [...transactionNames, 'watch'];
const replaceableCheckers: readonly string[] = [...replaceableWorkloads, 'invariants', 'sequential-consistency', 'causal-consistency'];

/** Whether the name stands for one of Faultline's checkers that hold transactions to a consistency level. */
export function checksTransactions(checker: string, system: SystemPlugins): boolean {
  return transactionNames.includes(checker) && checkersFor(system).get(checker) === builtInCheckers.get(checker);
}

/** Names in a user's system that Faultline already uses. */
function takenNames(system: ResolvedSystem): string[] {
  return [
    ...targetsOf(system)
      .filter((role) => reservedNames.includes(role) || /^[nc]\d+$/.test(role))
      .map((role) => `role "${role}"`),
    ...(system.catalog.workloads ?? []).flatMap(({ name }) =>
      builtInWorkloads.has(name) && !replaceableWorkloads.includes(name) ? [`workload "${name}"`] : [],
    ),
    ...Object.keys(system.catalog.faults ?? {}).flatMap((name) =>
      isFaultlinesKind(name) || randomFaults.has(name) ? [`fault "${name}"`] : [],
    ),
    ...customCheckers(system).flatMap((checker) => {
      const other = checkersFor().get(checker.name) ?? builtInChecks.find(({ name }) => name === checker.name);
      return other === undefined || other === checker || replaceableCheckers.includes(checker.name) ? [] : [`checker "${checker.name}"`];
    }),
  ];
}

/**
 * Operations whose answers the model reads although the workload marks them neither `readOnly` nor `answers`. Their answers would be
 * recorded as null, and a correct system would look broken.
 */
function unmarkedReads({ name, model, operations }: Workload): string[] {
  const known = typeof model === 'string' ? modelNamed(model) : (model as unknown as Model | undefined);
  return Object.entries(operations).flatMap(([f, { readOnly, answers }]) =>
    readOnly === true || answers === true || !isObserving(known, f)
      ? []
      : [`workload ${name}: operations.${f}: expected readOnly: true, since the model uses the answer of a ${f}`],
  );
}

function isObserving(model: Model | undefined, f: string): boolean {
  return orUndefined(() => model?.observes?.({ f, input: null, value: null, outcome: 'ok' }) === true) ?? false;
}

async function importModule(from: string, file: string): Promise<Readonly<Record<string, unknown>>> {
  noteOpenedModule();
  try {
    return await import(pathToFileURL(file).href);
  } catch (error) {
    if (error instanceof FaultlineError) throw badInput('system-module-invalid', `${from}: ${error.message}`);
    throw badInput(
      'system-module-broken',
      `${from}: expected a module that can be loaded, but importing it failed: ${describeImportError(file, error)}`,
    );
  }
}

function describeImportError(file: string, error: unknown): string {
  const code = error instanceof Error && 'code' in error ? error.code : undefined;
  if (code === 'ERR_UNKNOWN_FILE_EXTENSION' && /\.[cm]?ts$/.test(file))
    return `this Node (${process.version}) does not load TypeScript; use Node 22.18 or newer, or name a .mjs or .js file`;
  if (code === 'ERR_MODULE_NOT_FOUND' && error instanceof Error && error.message.includes("'faultline'"))
    return `it imports faultline/system, and Faultline is not installed in its project: npm i -D ./${packedFile()} (the README says how to make that file)`;
  if (code === 'ERR_UNSUPPORTED_DIR_IMPORT') return 'it is a folder; name the file in it';
  if (!(error instanceof Error)) return String(error);
  const syntaxError = error instanceof SyntaxError ? syntaxErrorOf(file) : undefined;
  if (syntaxError !== undefined) return syntaxError;
  return whereOf(error);
}

/**
 * Finds the location of a syntax error with `node --check`, because the error of `import()` does not contain it. Undefined if the mistake is
 * in another file.
 */
function syntaxErrorOf(file: string): string | undefined {
  const { status, stderr } = spawnSync(process.execPath, ['--check', file], { encoding: 'utf8', timeout: SYNTAX_CHECK_TIMEOUT_MS });
  if (status !== 1) return undefined;
  const lines = stderr.split('\n');
  const end = lines.findIndex((line) => line.startsWith('SyntaxError'));
  return end < 0 ? undefined : lines.slice(0, end + 1).join('\n');
}

/** The workloads and checkers of a system. Names in a plan refer to these and to Faultline's own. */
type SystemPlugins = { readonly catalog: Pick<SystemCatalog, 'workloads' | 'checkers'> };

const noPlugins: SystemPlugins = { catalog: { checkers: [] } };

/** Faultline's shared workloads, and those of this system; without one, those of all built-in systems. */
export function workloadsFor(system?: SystemPlugins): ReadonlyMap<string, Workload> {
  const ofSystems = (system === undefined ? [...builtInSystems.values()] : [system]).flatMap(({ catalog }) => catalog.workloads ?? []);
  return new Map([...builtInWorkloads, ...ofSystems.map((workload) => [workload.name, workload] as const)]);
}

export function checkersFor(system: SystemPlugins = noPlugins): ReadonlyMap<string, Checker> {
  const ofSystem = customCheckers(system);
  return ofSystem.length === 0
    ? builtInCheckers
    : new Map([...builtInCheckers, ...ofSystem.map((checker) => [checker.name, checker] as const)]);
}

/** The checkers that a system defines, for itself and for its workloads. */
export function customCheckers({ catalog: { checkers, workloads = [] } }: SystemPlugins): Checker[] {
  return [checkers, ...workloads.map((workload) => workload.checkers)].flat().filter((checker) => typeof checker !== 'string');
}

export function checkerNames(checkers: readonly (string | Checker)[]): string[] {
  return checkers.map((checker) => (typeof checker === 'string' ? checker : checker.name));
}

/** Returns the checkers with these names. Throws bad input for an unknown name. */
export function chooseCheckers(names: readonly string[], system?: SystemPlugins): Checker[] {
  const known = checkersFor(system);
  return names.map((name) => known.get(name) ?? unknownName('checker', known, name));
}

export function workloadNamed(name: string, system?: SystemPlugins): Workload {
  const known = workloadsFor(system);
  return known.get(name) ?? unknownName('workload', known, name);
}

function unknownName(what: string, known: ReadonlyMap<string, unknown>, name: string): never {
  throw badInput(`unknown-${what}`, `expected a ${what} (${[...known.keys()].join(', ')}), got "${name}"`);
}

/** The parts of a recorded run's workload that checkers need. The workload's module may be missing. */
export function recordedWorkload({ system, workload }: Plan): Pick<Workload, 'model' | 'operations'> | undefined {
  const { name, model, readOnly } = workload;
  if (system.from === undefined) return workloadsFor(builtInSystems.get(system.name)).get(name);
  if (readOnly === undefined) return builtInWorkloads.get(name);
  return {
    ...defined({ model }),
    operations: Object.fromEntries(readOnly.map((f) => [f, { weight: 1, readOnly: true }])),
  };
}

/** Returns whether an operation with this argument is read-only. The history does not record this, but the run's script or the workload does. */
export function readOnlyOperations({ load }: Plan, { operations }: Pick<Workload, 'operations'>): (f: string, value: Json) => boolean {
  const scripted = new Map(load.script?.map(({ f, readOnly }) => [f, readOnly]));
  return (f, value) => operations[f]?.onlyReads?.(value) ?? scripted.get(f) ?? operations[f]?.readOnly === true;
}

/** What the service that gets the workload promises. Only actions go to several services, and no checker of theirs asks for a promise. */
export function promisesToClients(system: ResolvedSystem): ServicePromises {
  return servicesWithClients(system)[0]?.promises ?? {};
}
