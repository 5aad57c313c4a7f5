/** Tells a shrunk run in a few lines: its scenarios, and then its operations, faults and elections in order. */
import {
  brief,
  type ClientEvent,
  type Finding,
  faultKindOf,
  getOrInsert,
  type HistoryEvent,
  isClientEvent,
  isJsonObject,
  type Json,
  type JsonObject,
  linksCutBy,
  type Ms,
  type NemesisEvent,
  type NodeId,
  type NodeObservation,
  type OperationRecord,
  type PhaseName,
  type Plan,
  pairOperations,
  type RunVerdict,
  type ScenarioResult,
  type TakenNode,
  takenForGood,
} from '../../core/index.ts';
import { describeFinding, findingsInOrder } from '../../findings/index.ts';
import { describeAffected, readable, stepLines } from '../../report/index.ts';
import { secretsOf, stepsOf } from '../../run/index.ts';
import { type PlanSize, phaseOf } from './search.ts';

/** Limits the description of a run that could not be shrunk much. */
const LINES_MAX = 40;
const VALUE_CHARS_MAX = 60;
const FOLDED_MIN = 3;
const SCENARIOS_DESCRIBED_MAX = 3;

/** What a shrunk run has found. */
interface Found {
  readonly finding: Finding;
  /** The lines in which terminal and page explain it. Default: its message. */
  readonly explanation?: readonly string[] | undefined;
  /** The failure that was shrunk, if that is another finding. */
  readonly later?: Finding | undefined;
}

/** A failing run in a few lines: its size, its steps, and its first finding. */
export function describeShrink(size: PlanSize, steps: readonly string[], { finding, explanation, later }: Found): string {
  const lines = [`${describeSize(size)}: ${readable(describeFinding(finding))}.`, ...steps];
  if (explanation === undefined) lines.push(`  Found: ${readable(finding.message)}`);
  else lines.push('  Found:', ...explanation.map((line) => `    ${line}`));
  if (later !== undefined) lines.push(`  Then: ${readable(describeFinding(later))}.`);
  return lines.join('\n');
}

/** The numbered steps of one of the findings of a stored run. Undefined if it has none. */
export function explainStored(finding: Finding, verdict: RunVerdict): string[] | undefined {
  const position = findingsInOrder(verdict.results).findIndex((each) => each.finding === finding);
  return stepLines(stepsOf(verdict)[position]);
}

export interface ToldRun extends Required<StoryContext> {
  readonly plan: Plan;
  readonly history: readonly HistoryEvent[];
  /** Those that its faults come from. */
  readonly scenarios: readonly ScenarioResult[];
}

/** If the operations are too many, as those of a drawn load always are, only those that the finding cites are told. */
export function describeRun(run: ToldRun): string[] {
  const { plan, finding, scenarios } = run;
  const secrets = secretsOf(plan);
  const masked = { ...run, history: run.history.map((event) => secrets.maskEvent(event)) };
  const told = plan.aims?.kind !== 'sequence' ? masked : repeatsOfFinding(masked);
  const whole = plan.load.script === undefined ? undefined : describeSteps(plan, told.history, told);
  if (whole !== undefined && whole.length <= LINES_MAX) return [...describeScenarios(scenarios), ...whole];
  return [...describeScenarios(scenarios), ...describeSteps(plan, withCitedOperations(told.history, finding), told)];
}

function withCitedOperations(history: readonly HistoryEvent[], { events = [] }: Finding): HistoryEvent[] {
  const operations = pairOperations(history).map(({ invocation, completion }) => [invocation.index, completion?.index ?? invocation.index]);
  const cited = new Set(operations.filter((indexes) => indexes.some((index) => events.includes(index))).flat());
  return history.filter((event) => !isClientEvent(event) || cited.has(event.index));
}

/** Keeps the faults and elections from the repeat in which the finding began until its end, and the leader before them. */
function repeatsOfFinding(run: ToldRun): ToldRun {
  const { finding, scenarios, elections } = run;
  const { fromMs: beganMs = Number.POSITIVE_INFINITY, toMs = Number.POSITIVE_INFINITY } = finding.when ?? {};
  const fromMs = scenarios[0]?.spans.findLast((span) => span.fromMs <= beganMs)?.fromMs ?? 0;
  const idOf = ({ process, value }: HistoryEvent): Json | undefined =>
    process === 'nemesis' && isJsonObject(value) ? value['id'] : undefined;
  const isOutside = ({ f, time }: HistoryEvent): boolean =>
    (f === 'fault-end' && time / 1e6 < fromMs) || (f === 'fault-begin' && time / 1e6 > toMs);
  const leftOut = new Set(run.history.filter(isOutside).map(idOf));
  const history = run.history.filter((event) => idOf(event) === undefined || !leftOut.has(idOf(event)));
  const leaderIndex = elections.findLastIndex(({ atMs }) => atMs < fromMs);
  // A poll may show the decisive election only after the finding.
  const nextFaultMs = (run.history.find((event) => event.f === 'fault-begin' && isOutside(event))?.time ?? Number.POSITIVE_INFINITY) / 1e6;
  return { ...run, history, elections: elections.filter(({ atMs }, i) => i >= leaderIndex && atMs < nextFaultMs) };
}

/** A line for each of these scenarios, with its description. */
function describeScenarios(results: readonly ScenarioResult[]): string[] {
  const names = [...new Set(results.map(({ scenario }) => scenario))];
  if (names.length > SCENARIOS_DESCRIBED_MAX) return [readable(`  Scenarios ${names.join(', ')}`)];
  return names.map((name) => {
    const own = results.filter(({ scenario }) => scenario === name);
    const places = own.flatMap(({ place }) => place ?? []);
    const where = places.length === 1 ? ` at ${places[0]}` : '';
    const description = own[0]?.description;
    return readable(`  Scenario ${name}${where}${description === undefined ? '' : `: ${description}`}`);
  });
}

/** What a story needs beside the history. */
export interface StoryContext {
  /** An operation that it cites is folded only with its own repeats. */
  readonly finding?: Finding;
  readonly elections?: readonly Election[];
}

export interface Election {
  readonly node: NodeId;
  readonly atMs: Ms;
  readonly text: string;
}

/** Each node that began to lead, or to lead another epoch. `epochName`: the system's word, like `term`. */
export function electionsIn(observations: Iterable<NodeObservation>, epochName = 'epoch'): Election[] {
  const latest = new Map<NodeId, { readonly leads: boolean; readonly epoch: number | undefined }>();
  const toldEpochs = new Set<string>();
  const elections: Election[] = [];
  for (const { node, atMs, role, leads, epoch: reported, polled } of observations) {
    const before = latest.get(node);
    const epoch = reported ?? before?.epoch;
    const isReport = role !== undefined || leads !== undefined;
    latest.set(node, { leads: isReport ? leads === true : before?.leads === true, epoch });
    const isNew = epoch === undefined ? before?.leads !== true : !toldEpochs.has(`${node} ${epoch}`);
    if (leads !== true || !isNew) continue;
    toldEpochs.add(`${node} ${epoch}`);
    // A poll shows only that the election is over by then.
    const verb = polled === undefined ? 'becomes' : 'reports that it is';
    const ofEpoch = epoch === undefined ? '' : ` of ${epochName} ${epoch}`;
    elections.push({ node, atMs, text: readable(`${node} ${verb} the ${role ?? 'leader'}${ofEpoch}`) });
  }
  return elections;
}

interface Line {
  /** From the start of the run, as in the history, the findings and the report. */
  readonly atMs: Ms;
  readonly text: string;
  /** Equal for lines that say nearly the same. Absent if the line may change what the later ones mean. */
  readonly likeness?: string | undefined;
}

/** The operations, faults and elections of a run in order, a line each. */
export function describeSteps(plan: Plan, history: readonly HistoryEvent[], { finding, elections = [] }: StoryContext = {}): string[] {
  const healedAtMs = (history.find((event) => phaseOf(event) === 'heal')?.time ?? Number.POSITIVE_INFINITY) / 1e6;
  // A cluster that hangs may hold elections until its deadline.
  const ofElections = elections.map((election): Line => ({ ...election, likeness: election.atMs > healedAtMs ? 'election' : undefined }));
  const all = [...ofElections, ...narrateHistory(plan, history, new Set(finding?.events))].sort((a, b) => a.atMs - b.atMs);
  const lines = folded(all).map(({ atMs, text }) => `  ${seconds(atMs).padStart(9)}  ${text}`);
  const left = lines.length - LINES_MAX;
  return left > 0 ? [...lines.slice(0, LINES_MAX), `  and ${left} more`] : lines;
}

/** Between two lines without a likeness, the first of several that are alike stands for all. */
function folded(lines: readonly Line[]): Line[] {
  const groupOf = new Map<Line, Line[]>();
  const open = new Map<string, Line[]>();
  for (const line of lines) {
    if (line.likeness === undefined) {
      open.clear();
      continue;
    }
    const group = getOrInsert(open, line.likeness, () => []);
    group.push(line);
    groupOf.set(line, group);
  }
  return lines.flatMap((line) => {
    const group = groupOf.get(line) ?? [];
    if (group.length < FOLDED_MIN) return [line];
    if (group[0] !== line) return [];
    return [{ ...line, text: `${line.text}; ${group.length - 1} more like it until ${seconds(group.at(-1)?.atMs ?? 0)}` }];
  });
}

function seconds(ms: Ms): string {
  return `${(ms / 1000).toFixed(3)} s`;
}

export function describeSize({ nodes, operations, faults }: PlanSize): string {
  return `${count(nodes, 'node')}, ${count(operations, 'operation')}, ${count(faults, 'fault')}`;
}

function count(number: number, what: string): string {
  return `${number} ${what}${number === 1 ? '' : 's'}`;
}

function narrateHistory(plan: Plan, history: readonly HistoryEvent[], cited: ReadonlySet<number>): Line[] {
  const operations = new Map(pairOperations(history).map((each) => [each.invocation.index, each]));
  const effects = effectsOf(history);
  const open = new Set<string>();
  const taken = new Map<string, string>();
  let phase: PhaseName = 'set-up';
  return history.flatMap((event): Line[] => {
    phase = phaseOf(event) ?? phase;
    const atMs = event.time / 1e6;
    if (event.process === 'nemesis') {
      const text = describeNemesis(event, plan, { effects, open, taken, healed: phase === 'heal' && phaseOf(event) === undefined });
      return text === undefined ? [] : [{ atMs, text, likeness: likenessOfFault(event, plan) }];
    }
    const operation = operations.get(event.index);
    if (operation === undefined) return [];
    const isCited = cited.has(event.index) || cited.has(operation.completion?.index ?? event.index);
    // The calls before the load only test the queries.
    if (phase === 'set-up' && !isCited) return [];
    const isPoll = phase !== 'safety' || plan.workload.invariants?.some(({ f }) => f === event.f) === true;
    const likeness = isPoll ? likenessOfPoll(operation, isCited) : undefined;
    return [{ atMs, text: describeOperation(operation, plan, phase === 'core'), likeness }];
  });
}

/** Resets come several times a second. */
function likenessOfFault({ f, value }: NemesisEvent, { faults }: Plan): string | undefined {
  const step = isJsonObject(value) ? faults.find(({ id }) => id === value['id']) : undefined;
  return step?.kind === 'reset' ? JSON.stringify([f, step.from, step.to]) : undefined;
}

/** Probes and queries are repeated until a deadline, each with a value of its own. */
function likenessOfPoll({ invocation, completion }: OperationRecord, isCited: boolean): string {
  const answer = completion?.type === 'ok' && invocation.value === null ? completion.value : completion?.error;
  return JSON.stringify([invocation.f, invocation.node, completion?.type, answer, isCited && [invocation.key, invocation.value]]);
}

/** What is known about the faults when an event is described. */
interface Known {
  /** The effect of each fault by id, from the event of its end. */
  readonly effects: ReadonlyMap<string, Json>;
  /** Faults that are active, except those whose nodes never restart: their end changes nothing. */
  readonly open: Set<string>;
  /** Nodes that stay down for good so far, and the reason. */
  readonly taken: Map<string, string>;
  /** Whether faults end now because of the heal. */
  readonly healed: boolean;
}

function effectsOf(history: readonly HistoryEvent[]): ReadonlyMap<string, Json> {
  const effects = new Map<string, Json>();
  for (const { process, f, value } of history)
    if (process === 'nemesis' && f === 'fault-end' && isJsonObject(value)) effects.set(String(value['id']), value['effect'] ?? null);
  return effects;
}

function describeNemesis(event: NemesisEvent, plan: Plan, known: Known): string | undefined {
  const { value, f } = event;
  if (!isJsonObject(value)) return undefined;
  switch (f) {
    case 'phase':
      return describePhase(phaseOf(event), plan, known);
    case 'fault-begin':
      return describeBegin(value, plan, known);
    case 'fault-end':
      return describeEnd(value, plan, known);
    case 'node-died':
      known.open.add(`death of ${String(value['node'])}`);
      return `${String(value['node'])} ends by itself: ${readable(String(value['how']))}`;
    case 'node-rebuilt':
      return `${String(value['node'])} is stopped, and its data is deleted`;
    case 'lag':
      return undefined;
    default:
      return f satisfies never;
  }
}

function describePhase(phase: PhaseName | undefined, { core }: Plan, { open, taken }: Known): string | undefined {
  const stops = (core?.stops ?? []).map(({ node, how }) => `${node} is ${how === 'dead' ? 'dead' : 'cut off'}`);
  const cuts = (core?.cuts ?? []).map(({ from, to }) => `${from} -> ${to} is cut`);
  const away = [...stops, ...cuts];
  if (phase === 'core')
    return away.length > 0 ? `a majority must serve without the others: ${away.join(', ')}` : 'the majority phase: all nodes must serve';
  if (phase !== 'heal' || (open.size === 0 && away.length === 0)) return undefined;
  const stay = [...taken].map(([node, why]) => `${node} stays down: ${why}`);
  return `every fault ends, stopped nodes start again${stay.length === 0 ? '' : `, but ${stay.join(', and ')}`}`;
}

function describeBegin(value: JsonObject, plan: Plan, { effects, open, taken }: Known): string | undefined {
  const id = String(value['id']);
  const step = plan.faults.find((each) => each.id === id);
  if (step === undefined) return undefined;
  const target = Array.isArray(value['target']) ? value['target'].map(String) : [];
  const what = `${id}: ${step.kind} of ${describeAffected({ target, cut: linksCutBy(plan, { id, target }) })}`;
  const gone = faultKindOf(step.kind)?.isForGood ? takenForGood(effects.get(id)) : [];
  if (gone.length === 0) {
    open.add(id);
    return `${what} begins`;
  }
  for (const { node, why } of gone) taken.set(node, why);
  return `${what}; ${describeTaken(gone)}`;
}

function describeEnd(value: JsonObject, plan: Plan, { effects, open, taken, healed }: Known): string | undefined {
  const id = String(value['id']);
  const step = plan.faults.find((each) => each.id === id);
  open.delete(id);
  const gone = takenForGood(effects.get(id)).filter(({ node }) => !taken.has(node));
  for (const { node, why } of gone) taken.set(node, why);
  // Not described: a fault that never began, and the end of a fault whose nodes never restart.
  if (step === undefined || value['state'] === 'missing') return undefined;
  if (faultKindOf(step.kind)?.isForGood && takenForGood(effects.get(id)).length > 0) return undefined;
  if (gone.length > 0) return `${id}: ${step.kind} ends; ${describeTaken(gone)}`;
  return healed ? undefined : `${id}: ${step.kind} ends`;
}

function describeTaken(gone: readonly TakenNode[]): string {
  return gone.map(({ node, why }) => `${node} stays down: ${why}`).join(', ');
}

function describeOperation(operation: OperationRecord, { load }: Plan, probes: boolean): string {
  const { invocation, completion } = operation;
  const { process, node, f, key, value } = invocation;
  const moved = completion?.node === undefined || completion.node === node ? '' : `, then ${completion.node}`;
  const who = `${probes ? 'probe of ' : ''}client ${process % load.concurrency}${node === undefined ? '' : ` at ${node}${moved}`}`;
  const what = [f, ...(key === undefined ? [] : [readable(key)]), ...(value === null ? [] : [shown(value)])].join(' ');
  const reads = load.script?.find((each) => each.f === f)?.readOnly ?? value === null;
  return `${who}: ${what}: ${describeAnswer(operation, reads)}`;
}

function describeAnswer({ invocation, completion }: OperationRecord, reads: boolean): string {
  if (completion === undefined) return 'never answered';
  const afterMs: Ms = Math.round((completion.time - invocation.time) / 1e5) / 10;
  const why = completion.error === undefined ? '' : ` (${completion.error})`;
  switch (completion.type) {
    case 'ok':
      return `ok after ${afterMs} ms${reads ? `, saw ${shown(completion.value)}` : ''}`;
    case 'fail':
      return `failed after ${afterMs} ms${why}`;
    case 'info':
    case 'invoke':
      return `outcome unknown after ${afterMs} ms${why}`;
    default:
      return completion.type satisfies never;
  }
}

function shown(value: ClientEvent['value']): string {
  return brief(readable(JSON.stringify(value)), VALUE_CHARS_MAX);
}
