import * as z from 'zod';
import {
  badInput,
  type CorePlan,
  canServe,
  consistencyLevels,
  deliveries,
  didYouMean,
  type FaultlineError,
  type FaultSpec,
  type FaultStep,
  faultKinds,
  isFaultlinesKind,
  isJsonObject,
  type Json,
  type JsonObject,
  type LinkEnd,
  type LoadPlan,
  leftOutReasons,
  limitKeys,
  loadKeys,
  messageOf,
  minorityOf,
  type NodeId,
  type Plan,
  phaseKeys,
  planFormat,
  planNamePattern,
  profileNames,
  type ScriptedOperation,
  type SimulationPlan,
  type StepTiming,
  scenarioGroupNames,
  sequenceAskers,
  type Target,
  unansweredDequeues,
  worldNames,
} from '../core/index.ts';
import { isStoredFaultOfModule, migratePlan } from '../formats/index.ts';
import { checkNames } from './check-steps.ts';
import { nestingProblem } from './input-file.ts';
import { problemsOf } from './issues.ts';
import { planShape } from './number-keys.ts';
import {
  badValue,
  combineProblems,
  type FaultProblem,
  type Path,
  type Problem,
  placeProblems,
  readDocument,
  type SourceDocument,
  show,
} from './problems.ts';
import { driftPpm, expectedPlanName, type FieldSchemas, jsonObject, knownSchema, stepUnion } from './shared-schema.ts';
import { type KnownNames, knownBeside } from './suite.ts';
import type { Same } from './suite-schema.ts';
import { majorityPhaseSchema, maxNodeCount, scriptSchema, simulationSchema } from './suite-schema.ts';
import { checkModule } from './system-module.ts';
import { checkName, maxDurationMs } from './values.ts';

/** More than a suite may have, because its settings lie deeper in a plan. */
const PLAN_DEPTH_MAX = 256;
/** Mistakes in a longer plan are named by their paths alone: finding the lines takes seconds for each MiB. */
const PLACED_CHARS_MAX = 1024 * 1024;

/**
 * Reads the text of a `plan.json`. Throws with file, line and column if it is not a plan of any release. With `known`, which is needed for
 * a plan that will be run, it also throws for unknown names.
 */
export function parsePlan(text: string, file: string, known?: KnownNames): Plan {
  const value = migratePlan(parseJson(text, file));
  const nesting = nestingProblem(value, PLAN_DEPTH_MAX);
  if (nesting !== undefined) throw combineProblems(placeProblems([nesting], 'plan', () => ({ file })));
  const parsed = hasUnknownFormat(value) ? undefined : withFaultsOfSystem(planSchema.safeParse(withoutFaultsOfSystem(value)), value);
  const problems =
    parsed === undefined
      ? [unknownFormat(value)]
      : parsed.success
        ? [...checkPlan(parsed.data), ...(known === undefined ? [] : checkPlanNames(parsed.data, known))]
        : problemsOf(parsed.error.issues, value, planJsonSchema());
  // Positions are needed only for errors, so the text is parsed again only then.
  const error = problems.length === 0 ? undefined : combineProblems(placeProblems(problems, 'plan', placesIn(text, file)));
  if (error !== undefined) throw error;
  if (parsed?.success !== true) throw badInput('plan-invalid', 'Expected a plan.', { file });
  return parsed.data;
}

/** Reads the fault of a step by itself, without an id or times. Throws a TypeError that names the wrong field. */
export function parseFault(value: unknown): FaultSpec {
  const schema = stepUnion('plan', fields, {});
  const checked = isOfSystem(value) ? { ...value, kind: 'kill' } : value;
  const parsed = schema.safeParse(checked);
  if (parsed.success) return JSON.parse(JSON.stringify(value));
  const problems = problemsOf(parsed.error.issues, checked, z.toJSONSchema(schema, { target: 'draft-7', io: 'input' }));
  throw new TypeError(problems.map(({ path, message }) => `${['fault', ...path].join('.')}: ${message}`).join('; '));
}

/**
 * A plan must be readable without its system, so a step of an unknown kind is checked as a fault of the system, which has the fields of
 * `kill`. `checkPlanNames` checks its kind.
 */
function withoutFaultsOfSystem(value: unknown): unknown {
  if (!isJsonObject(value) || !Array.isArray(value['faults'])) return value;
  return { ...value, faults: value['faults'].map((step: Json) => (isOfSystem(step) ? { ...step, kind: 'kill' } : step)) };
}

function withFaultsOfSystem(parsed: ReturnType<typeof planSchema.safeParse>, value: unknown): typeof parsed {
  const given = isJsonObject(value) && Array.isArray(value['faults']) ? value['faults'] : [];
  if (!parsed.success || !given.some(isOfSystem)) return parsed;
  const faults = parsed.data.faults.map((step, i) => (isOfSystem(given[i]) ? ({ ...step, kind: given[i].kind } as FaultStep) : step));
  return { ...parsed, data: { ...parsed.data, faults } };
}

function isOfSystem(step: unknown): step is JsonObject & { readonly kind: string } {
  if (!isJsonObject(step) || typeof step['kind'] !== 'string') return false;
  if (isFaultlinesKind(step['kind']) && !isStoredFaultOfModule(step)) return false;
  // A step with a field like `shape` has a misspelt kind of Faultline's.
  return !Object.values(faultKinds).some(({ fields }) => Object.keys(fields).some((field) => field !== 'target' && field in step));
}

/** The mistakes in faults of a plan that was parsed, as one error at the first place. */
export function planFaultError(text: string, file: string, found: readonly FaultProblem[]): FaultlineError | undefined {
  const problems = found.map(({ fault, path, ...problem }) => ({ ...problem, path: ['faults', fault, ...path] }));
  return problems.length === 0 ? undefined : combineProblems(placeProblems(problems, 'plan', placesIn(text, file)));
}

function placesIn(text: string, file: string): SourceDocument['placeOf'] {
  return text.length > PLACED_CHARS_MAX ? () => ({ file }) : readDocument(text, file).placeOf;
}

function parseJson(text: string, file: string): unknown {
  try {
    return JSON.parse(text);
  } catch (error) {
    const message = messageOf(error);
    const at = /position (\d+)/.exec(message)?.[1];
    const before = text.slice(0, at === undefined ? text.trimEnd().length : Number(at)).split('\n');
    const position = { line: before.length, column: (before.at(-1)?.length ?? 0) + 1 };
    throw badInput('plan-syntax', `expected a plan as JSON, got: ${message}`, { file, ...position });
  }
}

function hasUnknownFormat(value: unknown): boolean {
  return isJsonObject(value) && value['format'] !== undefined && value['format'] !== planFormat;
}

function unknownFormat(value: unknown): Problem {
  const format = isJsonObject(value) ? value['format'] : undefined;
  const advice =
    typeof format === 'number'
      ? `the plan was made by ${format > planFormat ? 'a newer' : 'another'} version of Faultline; run it with that version, or create it again from its seed`
      : 'the format of a plan is a number';
  return { code: 'unknown-format', path: ['format'], message: `expected ${planFormat}, got ${show(format)}: ${advice}` };
}

/** Has exactly the keys of the core type `Plan`; other keys are refused. */
const planSchema: z.ZodType<Plan> = z.lazy(() => plan);

/** Used to list the known keys in error messages. */
function planJsonSchema(): unknown {
  jsonSchema ??= z.toJSONSchema(plan, { target: 'draft-7', io: 'input' });
  return jsonSchema;
}

let jsonSchema: unknown;

const ms = z.number().min(0).max(maxDurationMs);
const share = z.number().min(0).max(1);
const name = z.string().min(1);
const json = jsonObject;
const target: z.ZodType<Target> = z.union([name, z.array(name)], { error: 'expected a role, a node, @id of a step, or a list of nodes' });
const linkEnd: z.ZodType<LinkEnd> = z.union([name, z.array(name)], {
  error: 'expected an end of links: nodes, clients, any, a role, or nodes',
});
const match = z.strictObject({ type: z.exactOptional(z.union([name, z.array(name)])), fields: z.exactOptional(json) });

const whenSchema = z.union(
  [
    z.strictObject({ atMs: ms, after: z.exactOptional(name) }),
    z.strictObject({
      event: name,
      match: z.exactOptional(json),
      occurrence: z.exactOptional(z.int().min(1)),
      withinMs: z.exactOptional(ms),
      after: z.exactOptional(name),
    }),
  ],
  { error: 'expected { atMs } or { event }' },
);

const timing = z.object({
  id: name,
  when: whenSchema,
  forMs: z.exactOptional(ms),
  until: z.exactOptional(whenSchema),
  resolveWithinMs: z.exactOptional(ms),
  everyMs: z.exactOptional(z.number().min(1)),
  inPairs: z.exactOptional(z.literal(true)),
});
const fields: FieldSchemas = {
  target: () => target,
  links: () => linkEnd,
  match: () => match,
  duration: () => ms,
  'signed duration': () => z.number(),
  share: () => share,
  count: () => z.int().min(1),
  'count or zero': () => z.int().min(0),
  drift: () => driftPpm,
  text: () => z.string().min(1),
};
const step = stepUnion('plan', fields, timing.shape) as z.ZodType<FaultStep>;

const agenda = z.strictObject({
  profile: z.enum(profileNames),
  groups: z.array(z.enum(scenarioGroupNames)),
  checksRecovery: z.boolean(),
  hasDefaultFaults: z.boolean(),
  items: z.array(
    z.discriminatedUnion('state', [
      z.strictObject({
        scenario: name,
        state: z.literal('selected'),
        faults: z.exactOptional(z.array(name)),
        lacks: z.exactOptional(z.array(z.strictObject({ fault: name, why: z.string() }))),
        extraMs: z.exactOptional(ms),
      }),
      z.strictObject({ scenario: name, state: z.literal('left-out'), reasons: z.array(z.enum(leftOutReasons)).min(1) }),
    ]),
  ),
});

const faultChoice = {
  agenda,
  randomFaults: z.array(name),
  durationMs: ms,
  outagesMs: z.exactOptional(z.array(ms).min(1)),
  scenarioFaults: z.exactOptional(z.array(name)),
  allowsFullSpeed: z.exactOptional(z.literal(true)),
  watchesFiles: z.exactOptional(z.literal(true)),
  faultsWithPurpose: z.exactOptional(z.array(name)),
  overtimeMs: ms,
  added: z.array(name),
  isMigrated: z.exactOptional(z.literal(true)),
};

const aims = z.discriminatedUnion('kind', [
  z.strictObject({ kind: z.literal('rounds'), intervalMs: z.exactOptional(ms), ...faultChoice }),
  z.strictObject({
    kind: z.literal('sequence'),
    turns: z.array(z.strictObject({ name, place: z.exactOptional(z.string()) })).min(1),
    askedBy: z.enum(sequenceAskers),
    drawnFrom: z.exactOptional(z.array(name)),
    endsAtEvidence: z.exactOptional(z.literal(true)),
    triedPoints: z.exactOptional(z.record(z.string(), z.array(z.string()))),
    ...faultChoice,
  }),
]);

const plan = z.strictObject({
  format: z.literal(planFormat),
  build: z.string(),
  name: z.string().regex(planNamePattern, { error: `expected ${expectedPlanName}` }),
  seed: z.int().min(0),
  world: z.enum(worldNames),
  system: z.strictObject({
    name,
    from: z.exactOptional(name),
    traced: z.exactOptional(z.boolean()),
    traceContains: z.exactOptional(z.array(name)),
    roles: z.exactOptional(z.array(name)),
    epochName: z.exactOptional(name),
    lies: z.exactOptional(z.array(name)),
    nodes: z.array(name).min(1).max(maxNodeCount),
    services: z.exactOptional(
      z.array(
        z.strictObject({
          name,
          nodes: z.array(name).min(1),
          needs: z.array(name),
          runs: z.enum(['server', 'worker', 'job']),
          takesClients: z.boolean(),
          hasLeader: z.boolean(),
          variables: z.exactOptional(z.array(name)),
          isDiskless: z.exactOptional(z.literal(true)),
        }),
      ),
    ),
    args: z.array(z.string()),
    variants: z.record(z.string(), name),
    config: json,
    env: z.exactOptional(z.array(name)),
  }),
  workload: z.strictObject({
    name,
    keyCount: z.int().min(1),
    operationsPerRotation: z.int().min(1),
    changesPerKey: z.exactOptional(z.int().min(1)),
    mix: z.record(z.string(), z.number().min(0)),
    model: z.exactOptional(name),
    readOnly: z.exactOptional(z.array(name)),
    consistency: z.exactOptional(z.enum(consistencyLevels)),
    invariants: z.exactOptional(
      z.array(
        z.strictObject({
          name,
          f: name,
          kind: z.enum(['once', 'always', 'eventually']),
          action: z.exactOptional(name),
          withinMs: z.number().min(0),
          isWhole: z.exactOptional(z.literal(true)),
        }),
      ),
    ),
    queue: z.exactOptional(
      z.strictObject({ delivery: z.exactOptional(z.enum(deliveries)), unansweredDequeue: z.exactOptional(z.enum(unansweredDequeues)) }),
    ),
  }),
  load: z.strictObject({
    ...planShape(loadKeys),
    staysAfterTimeout: z.exactOptional(z.literal(true)),
    roles: z.exactOptional(z.strictObject({ readRetryMs: z.number().gt(0), longTimeoutMs: z.number().gt(0) })),
    busy: z.exactOptional(z.array(z.tuple([ms, ms]))),
    readBacksAtMs: z.exactOptional(z.array(ms)),
    script: z.exactOptional(scriptSchema),
  }),
  phases: z.strictObject({
    ...planShape(phaseKeys),
    // Unlike a suite, a plan may have a load of no time.
    safetyMs: ms,
    readyTimeoutMsOf: z.exactOptional(z.record(z.string(), ms)),
    statusIntervalMs: z.exactOptional(z.number().gt(0)),
    majorityWaitMs: z.exactOptional(z.number().gt(0)),
    restartsHangsEarly: z.exactOptional(z.literal(true)),
  }),
  faults: z.array(step),
  faultsDrawn: z.exactOptional(z.literal(true)),
  swarmKinds: z.exactOptional(z.array(name)),
  aims: z.exactOptional(aims),
  hasControls: z.exactOptional(z.literal(true)),
  isShrunk: z.exactOptional(z.literal(true)),
  hasGoals: z.exactOptional(z.literal(true)),
  traces: z.exactOptional(z.literal('retain-on-failure')),
  known: z.exactOptional(knownSchema),
  checkers: z.array(name),
  limits: z.strictObject({ ...planShape(limitKeys), endsCalmly: z.exactOptional(z.literal(true)) }),
  core: z.exactOptional(majorityPhaseSchema),
  simulation: z.exactOptional(simulationSchema),
});

const planIsExact: Same<z.infer<typeof plan>, Plan> = true;
const timingIsExact: Same<z.infer<typeof timing>, StepTiming> = true;
void planIsExact;
void timingIsExact;

/** Finds contradictions in a plan of the right shape: unknown node names, and bounds that exclude each other. */
function checkPlan({ system, faults, aims, core, simulation, load }: Plan): Problem[] {
  const { nodes } = system;
  const lacksTurns = aims?.kind === 'rounds' && aims.agenda.profile === 'alone';
  return [
    ...(lacksTurns ? [badValue(['aims', 'agenda', 'profile'], 'expected a profile of rounds, got "alone", which needs a sequence')] : []),
    ...unknownNodes(Object.keys(system.variants), nodes, ['system', 'variants']),
    ...checkNames(faults, nodes, system.roles).map(({ step, path, ...rest }) => ({ ...rest, path: ['faults', step, ...path] })),
    ...(core === undefined ? [] : checkMajority(core, nodes)),
    ...(simulation === undefined ? [] : checkSimulation(simulation, nodes)),
    ...(load.script === undefined ? [] : checkScript(load.script, load.concurrency)),
    ...checkBusyTimes(load),
  ];
}

function unknownNodes(names: readonly string[], nodes: readonly NodeId[], path: Path): Problem[] {
  return names
    .filter((name) => !nodes.includes(name))
    .map((name) => ({
      code: 'unknown-node',
      path: [...path, name],
      at: 'key',
      message: `expected names of nodes (${nodes.join(', ')}), got "${name}"`,
    }));
}

function checkMajority({ stops, cuts }: CorePlan, nodes: readonly NodeId[]): Problem[] {
  const members = nodes.filter((node) => !stops.some((stop) => stop.node === node));
  const problems = [
    ...stops.flatMap(({ node }, i): Problem[] => {
      const path = ['core', 'stops', i, 'node'];
      if (!nodes.includes(node)) return [unknownNode(node, nodes, path)];
      const twice = stops.findIndex((stop) => stop.node === node) < i;
      return twice ? [badValue(path, `expected each node at most once, got "${node}" again`)] : [];
    }),
    ...cuts.flatMap(({ from, to }, i): Problem[] => {
      const path = ['core', 'cuts', i];
      const strangers = Object.entries({ from, to }).filter(([, node]) => !members.includes(node));
      if (strangers.length > 0) return strangers.map(([end, node]) => unknownNode(node, members, [...path, end]));
      return from === to ? [badValue(path, `expected a link between two nodes, got "${from}" twice`)] : [];
    }),
  ];
  if (problems.length > 0) return problems;
  const most = minorityOf(nodes.length);
  if (stops.length > most) {
    const message = `expected at most a minority of the ${nodes.length} nodes (${most}), got ${stops.length}`;
    return [badValue(['core', 'stops'], message)];
  }
  if (canServe(nodes, members, cuts)) return [];
  const message = `expected a majority of all nodes, among those that are not stopped (${members.join(', ')}), to keep every link among its own, got cuts that leave none`;
  return [badValue(['core', 'cuts'], message)];
}

function checkSimulation({ network, disk, clocks }: SimulationPlan, nodes: readonly NodeId[]): Problem[] {
  const problems = unknownNodes(Object.keys(clocks), nodes, ['simulation', 'clocks']);
  if (network.meanLatencyMs < network.minLatencyMs) {
    const message = `expected at least minLatencyMs (${network.minLatencyMs}), got ${network.meanLatencyMs}`;
    problems.push(badValue(['simulation', 'network', 'meanLatencyMs'], message));
  }
  for (const [name, [least, most]] of Object.entries({ writeMs: disk.writeMs, syncMs: disk.syncMs })) {
    if (least > most) problems.push(badValue(['simulation', 'disk', name], `expected [least, most], got [${least}, ${most}]`));
  }
  const changes = network.priorities?.changes ?? [];
  const falls = changes.findIndex((ordinal, i) => i > 0 && ordinal <= (changes[i - 1] ?? 0));
  if (falls >= 0) {
    const path = ['simulation', 'network', 'priorities', 'changes', falls];
    problems.push(badValue(path, `expected rising numbers, got ${changes[falls]} after ${changes[falls - 1]}`));
  }
  return problems;
}

function checkScript(script: readonly ScriptedOperation[], concurrency: number): Problem[] {
  const lastAtMs = new Map<number, number>();
  return script.flatMap(({ client, atMs }, i): Problem[] => {
    const path = ['load', 'script', i];
    if (client >= concurrency) {
      const message = `expected a client below concurrency (${concurrency}; the first is 0), got ${client}`;
      return [badValue([...path, 'client'], message)];
    }
    const before = lastAtMs.get(client) ?? 0;
    lastAtMs.set(client, Math.max(before, atMs));
    if (atMs >= before) return [];
    return [badValue([...path, 'atMs'], `expected the operations of client ${client} in order of atMs, got ${atMs} after ${before}`)];
  });
}

function checkBusyTimes({ busy = [] }: LoadPlan): Problem[] {
  return busy.flatMap(([fromMs, toMs], i) => {
    const least = busy[i - 1]?.[1] ?? 0;
    if (least <= fromMs && fromMs <= toMs) return [];
    return [badValue(['load', 'busy', i], `expected [from, to] with ${least} <= from <= to, got [${fromMs}, ${toMs}]`)];
  });
}

function unknownNode(name: string, nodes: readonly NodeId[], path: Path): Problem {
  return { code: 'unknown-node', path, message: `expected one of ${nodes.join(', ')}, got "${name}"${didYouMean(name, nodes)}` };
}

/** Finds names in a plan that this build does not know: the system, its faults, the workload, checkers and planted bugs. */
function checkPlanNames({ system, workload, checkers, faults, core }: Plan, builtIn: KnownNames): Problem[] {
  const problems: Problem[] = [];
  const bugs =
    system.from === undefined ? bugsByName(system.name, builtIn, problems) : bugsOfModule(system, system.from, builtIn, problems);
  const known = knownBeside(system, builtIn);
  const { systemFaults = [], lies = [] } = known;
  const kinds = [...Object.keys(faultKinds), ...systemFaults];
  for (const [i, { kind }] of faults.entries()) checkName('fault', kind, kinds, ['faults', i, 'kind'], problems);
  for (const [i, { how }] of (core?.stops ?? []).entries())
    if (!['dead', 'cut-off', ...lies].includes(how))
      problems.push(badValue(['core', 'stops', i, 'how'], `expected dead, cut-off, or a fault that makes a node lie, got ${show(how)}`));
  checkName('workload', workload.name, known.workloads, ['workload', 'name'], problems);
  for (const [i, name] of checkers.entries()) checkName('checker', name, known.checkers, ['checkers', i], problems);
  if (bugs !== undefined)
    for (const [node, bug] of Object.entries(system.variants)) checkName('bug', bug, bugs, ['system', 'variants', node], problems);
  return problems;
}

function bugsByName(name: string, known: KnownNames, problems: Problem[]): readonly string[] | undefined {
  checkName('system', name, known.systems, ['system', 'name'], problems);
  return known.systems.includes(name) ? known.bugs(name) : undefined;
}

function bugsOfModule({ name }: Plan['system'], from: string, known: KnownNames, problems: Problem[]): readonly string[] | undefined {
  const found = checkModule(from, known, ['system', 'from'], problems);
  if (found === undefined || found.name === name) return found?.bugs;
  const message = `expected "${found.name}", the current name of the system of ${from}, got "${name}"`;
  problems.push({ code: 'unknown-system', path: ['system', 'name'], message });
  return undefined;
}
