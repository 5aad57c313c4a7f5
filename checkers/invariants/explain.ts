/** Findings about invariants: the rows, the actions that made them, and the faults on their connections at that time. */
import {
  brief,
  type ClientEvent,
  type Finding,
  type HistoryEvent,
  type InvariantPlan,
  isClient,
  isJsonObject,
  type Json,
  type NodeId,
  type OperationsEvidence,
  type Plan,
  parseLink,
  type QueryAnswer,
  readableFields,
  restartsNodes,
} from '../../src/core/index.ts';
import { nodesOnPath } from './path.ts';

/** A finding cites at most so many actions, and so many rows. */
const CITED_MAX = 3;
const ROW_CHARS_MAX = 120;
const FOLLOWING_NS = 1e9;
/** Linux writes unsynced data back after this time. */
const UNSYNCED_NS = 30e9;

export interface Call {
  readonly invocation: ClientEvent;
  readonly completion?: ClientEvent | undefined;
}

interface Fault {
  readonly id: string;
  readonly name: string;
  readonly target: readonly string[];
  readonly from: number;
  to: number;
  isIdle?: boolean;
}

export class Explainer {
  readonly #plan: Plan;
  readonly #actions: readonly Call[];
  readonly #faults = new Map<string, Fault>();

  constructor(plan: Plan, history: readonly HistoryEvent[], actions: readonly Call[]) {
    this.#plan = plan;
    this.#actions = actions;
    for (const { process, f, value, time } of history) {
      if (process !== 'nemesis' || !isJsonObject(value)) continue;
      const id = String(value['id']);
      const step = plan.faults.find((each) => each.id === id);
      // The few milliseconds that a run adds to its links from beginning to end explain nothing.
      if (step?.kind === 'delay' && step.forMs === undefined && plan.aims !== undefined) continue;
      const losesReplies = step?.kind === 'reset' && (step.holdMs !== undefined || step.loses === 'reply');
      const name = `${value['kind']}${step?.kind === 'reset' && step.orderly === true ? ' with FIN' : ''}${losesReplies ? ' that lost replies' : ''}`;
      const begun = this.#faults.get(id);
      if (f === 'fault-begin')
        this.#faults.set(id, { id, name, target: [value['target'] ?? []].flat().map(String), from: time, to: Number.POSITIVE_INFINITY });
      else if (f === 'fault-end' && begun !== undefined) Object.assign(begun, { to: time, isIdle: value['state'] === 'idle' });
    }
  }

  /** When the first fault began; infinite without any. */
  get firstFaultAt(): number {
    return Math.min(...[...this.#faults.values()].map(({ from }) => from));
  }

  /** When the last fault ended; minus infinity without any. */
  get lastFaultAt(): number {
    return Math.max(...[...this.#faults.values()].map(({ to }) => to));
  }

  answers(action: string, calls: readonly Call[]): Finding {
    const cited = calls.slice(0, CITED_MAX);
    const { violation, assertion } = cited[0]?.completion?.detail ?? {};
    const conclusion =
      violation === undefined ? `An assertion failed before any fault had begun: ${assertion}` : `In the first: ${violation}`;
    const operations = cited.map((call) => citation(call, this.#describe(call)));
    const evidence = {
      type: 'operations',
      kind: `answer ${action}`,
      count: calls.length,
      operations,
      conclusion,
    } satisfies OperationsEvidence;
    return {
      rule: 'wrong-answer',
      title: `${calls.length} ${calls.length === 1 ? 'call' : 'calls'} of ${action} got a wrong answer`,
      message: [...cited.map((call) => `${action} ${this.#describe(call)}.`), conclusion].join(' '),
      events: cited.map(({ invocation }) => invocation.index),
      evidence,
    };
  }

  rows({ name, kind, withinMs }: InvariantPlan, { count, rows }: QueryAnswer, query: ClientEvent): Finding {
    const shown = rows.slice(0, CITED_MAX).map((row) => brief(readableFields(row), ROW_CHARS_MAX));
    const listed = `${count} ${count === 1 ? 'row' : 'rows'}: ${shown.join(', ')}${count > shown.length ? ', ...' : ''}`;
    const earlier = this.#actions.filter(({ invocation }) => invocation.index < query.index);
    const makers = [...new Set(rows.slice(0, CITED_MAX).flatMap((row) => makersOf(row, earlier)))];
    const answer =
      kind === 'always' ? `listed ${listed}` : `still listed ${listed}, ${withinMs / 1000} s after its last progress (\`within\`)`;
    return this.#finding(kind === 'always' ? 'rows-found' : 'rows-left', name, `"${name}" does not hold`, makers, query, answer, rows);
  }

  effects(
    { name, action, withinMs }: InvariantPlan,
    rule: string,
    found: ReadonlyMap<Call, { readonly count: number; readonly query: ClientEvent }>,
  ): Finding {
    const calls = [...found.keys()];
    const cited = [...found].slice(0, CITED_MAX);
    const many = `${calls.length} ${calls.length === 1 ? 'call' : 'calls'} of ${action}`;
    const what =
      { 'effect-missing': `${many} had no effect, though acknowledged`, 'effect-repeated': `${many} took effect more than once` }[rule] ??
      `${many} took effect, though refused`;
    const rows = [...found].slice(0, 20).map(([{ invocation }, { count }]) => ({ id: Object(invocation.value).id, effects: count }));
    const counted = rows.slice(0, CITED_MAX).map(({ id, effects }) => `${effects} for id ${id}`);
    const waited =
      rule === 'effect-missing' ? `, also after ${withinMs / 1000} s without progress (for queued work, raise \`within\`)` : '';
    const query = cited[0]?.[1].query as ClientEvent;
    return this.#finding(
      rule,
      name,
      `"${name}" does not hold: ${what}`,
      calls,
      query,
      `counted the effects: ${counted.join(', ')}${waited}`,
      rows,
    );
  }

  #finding(
    rule: string,
    name: string,
    title: string,
    calls: readonly Call[],
    query: ClientEvent,
    answer: string,
    rows: readonly Json[],
  ): Finding {
    const cited = calls.slice(0, CITED_MAX);
    const describe = (call: Call): string => this.#describe(call, rule === 'effect-missing');
    const operations = cited.map((call) => citation(call, describe(call)));
    const conclusion = `The query of "${name}" on ${query.node} ${answer}.`;
    const evidence = {
      type: 'operations',
      kind: `${rule} ${name}`,
      count: Math.max(1, calls.length),
      operations,
      conclusion,
    } satisfies OperationsEvidence;
    const message = [...cited.map((call) => `${call.invocation.f} ${describe(call)}.`), conclusion].join(' ');
    const events = [...cited.map(({ invocation }) => invocation.index), query.index];
    return { rule, title, message, events, evidence: operations.length === 0 ? { kind: evidence.kind, rows } : { ...evidence, rows } };
  }

  #describe({ invocation, completion }: Call, isLost = false): string {
    const node = completion?.node ?? invocation.node ?? '';
    const steps = completion?.detail?.steps;
    const outcome = `${outcomeOf(completion)}${steps === undefined ? '' : ` (${steps.join('; ')})`}`;
    const asked = (steps ?? []).flatMap((step) => / at (\S+): [^:]*$/.exec(step)?.[1] ?? []);
    const path = nodesOnPath(this.#plan, [node, ...asked]);
    const endedAt = completion?.time ?? Number.POSITIVE_INFINITY;
    const onPath = [...this.#faults.values()].flatMap((fault) => {
      const text = fault.isIdle ? undefined : describeOnPath(fault, path);
      return text === undefined ? [] : { ...fault, text };
    });
    const meanwhile = onPath.filter(({ from, to }) => from <= endedAt && to >= invocation.time);
    // A delay lasts long and explains little, so it is named only if nothing else was in force.
    const sharp = meanwhile.filter(({ name }) => name !== 'delay');
    const during = (sharp.length > 0 ? sharp : meanwhile).slice(0, CITED_MAX).map(({ text }) => text);
    // Work may go on in the memory of a process after its call has been answered.
    const next = onPath.find(({ name, from }) => restartsNodes(name) && from > endedAt && from - endedAt <= FOLLOWING_NS);
    // Nothing shows which node on the path held the unsynced write, so the first power cut of each is named.
    const cuts = onPath.filter(({ name, from }) => isLost && name === 'power-cut' && from > endedAt && from - endedAt <= UNSYNCED_NS);
    const firstCuts = [...path].flatMap((each) => cuts.find(({ target }) => target.includes(each)) ?? []);
    const later = onPath.filter((fault) => fault === next || firstCuts.includes(fault));
    const before = later.map(({ from, text }) => `, ${Math.round((from - endedAt) / 1e6)} ms before ${text}`).join('');
    return `${readableFields(invocation.value)} ${outcome}${during.length === 0 ? '' : `, during ${during.join(' and ')}`}${before}`;
  }
}

/** The actions whose id is in the row. Without any: those that sent the same values as its columns of the same names. */
function makersOf(row: Json, actions: readonly Call[]): Call[] {
  const cells = new Set(JSON.stringify(row).match(/\d+/g));
  const byId = actions.filter(({ invocation }) => cells.has(String(Object(invocation.value).id)));
  if (byId.length > 0 || !isJsonObject(row)) return byId;
  return actions.filter(({ invocation, completion }) => {
    const shared = Object.entries(Object(invocation.value)).filter(([name]) => Object.hasOwn(row, name));
    return completion?.type !== 'fail' && shared.length > 0 && shared.every(([name, value]) => String(row[name]) === String(value));
  });
}

/** Describes the fault if it struck one of these nodes, or a link between two of them. */
function describeOnPath({ id, name, target }: Fault, path: ReadonlySet<NodeId>): string | undefined {
  const isOnPath = (end: string): boolean => path.has(end) || isClient(end);
  const link = target.flatMap((text) => parseLink(text) ?? []).find(({ from, to }) => isOnPath(from) && isOnPath(to));
  if (link !== undefined) {
    const [first] = [...path].filter((node) => node === link.from || node === link.to);
    return `a ${name} between ${first} and ${first === link.from ? link.to : link.from} (${id})`;
  }
  const struck = target.filter((each) => path.has(each));
  return struck.length === 0 ? undefined : `a ${name} of ${struck.join(', ')} (${id})`;
}

function citation({ invocation, completion }: Call, text: string): OperationsEvidence['operations'][number] {
  const { index: invoke, process, f } = invocation;
  const node = completion?.node ?? invocation.node;
  return {
    invoke,
    complete: completion?.index ?? null,
    process,
    f,
    outcome: completion?.type === 'ok' || completion?.type === 'fail' ? completion.type : 'info',
    text: `${f} ${text}`,
    isWrong: true,
    ...(node && { node }),
  };
}

function outcomeOf(completion: ClientEvent | undefined): string {
  if (completion?.type === 'ok') return 'was acknowledged';
  if ((completion?.detail?.violation ?? completion?.detail?.assertion) !== undefined) return 'got a wrong answer';
  return `${completion?.type === 'fail' ? 'was refused' : 'had an unknown outcome'} (${completion?.error ?? 'no answer'})`;
}
