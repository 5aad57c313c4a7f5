import type { LogExcerpt, LogsEvidence, NodeId, Rebuilds } from '../../src/core/index.ts';
import type { Declaration } from './declaration.ts';
import type { GroupLedger } from './ledger.ts';
import { type Entry, entryAt } from './ledger.ts';
import type { Members, NodeView } from './node-view.ts';
import type { RaftTraceEvent } from './trace.ts';

/** The events that a rule can subscribe to: events by name, sent messages by type. */
export type EventName = Exclude<RaftTraceEvent['event'], 'send'> | `send ${Extract<RaftTraceEvent, { event: 'send' }>['type']}`;

/**
 * One property that must hold. A rule checks the step from one state of a node to the next. It uses no order between nodes, except by the
 * times of events if `hasOneClock`.
 */
export interface Rule {
  /** The rule is called only for these events, because most events concern few rules. */
  readonly events: readonly EventName[];
  /** Called before the event changes the node's view. */
  before?(event: RaftTraceEvent, view: NodeView): void;
  /** Called after the event has changed the node's view. */
  after?(event: RaftTraceEvent, view: NodeView): void;
  /** Called when every node has a durable snapshot up to `index` or further: what the rule remembers about earlier indexes is not needed. */
  forgetBefore?(index: number): void;
  /** Called after the last event: an expected event that has not been seen is now certainly missing. */
  finish?(): void;
}

/** What all rules share. */
export interface RuleContext {
  readonly rebuilds: Rebuilds;
  readonly ledger: GroupLedger;
  readonly declaration: Declaration;
  /** Whether the times of different nodes can be compared exactly: only in the simulation. */
  readonly hasOneClock: boolean;
  /** Undefined if the trace has no event of this node. */
  view(node: NodeId): NodeView | undefined;
  /** Adds to the number of items kept for the whole run, which the memory budget limits. */
  remember(count: number): void;
}

/** For example `1 of 3 voters is no majority`; undefined if these nodes are one, of both groups during a change of the members. */
export function whyNoMajority(nodes: readonly NodeId[], { voters, formerVoters }: Members): string | undefined {
  return minorityIn(nodes, voters, 'voters') ?? (formerVoters === null ? undefined : minorityIn(nodes, formerVoters, 'former voters'));
}

function minorityIn(nodes: readonly NodeId[], voters: readonly NodeId[], name: string): string | undefined {
  let count = 0;
  for (const voter of voters) if (nodes.includes(voter)) count += 1;
  return count > voters.length / 2 ? undefined : `${count} of ${voters.length} ${name} is no majority`;
}

/** Names of nodes for a message. */
export function listNodes(nodes: readonly NodeId[]): string {
  return nodes.length === 0 ? 'nobody' : nodes.join(', ');
}

/** What a node did wrong: the ends of the finding's title and message, which begin with the node. */
export interface Problem {
  readonly title: string;
  readonly message: string;
}

/** The nodes of two events for a title: `n1 and n2`, or `n1` if both are of one node. */
export function nameNodes(one: NodeId, other: NodeId): string {
  return one === other ? one : `${one} and ${other}`;
}

/** How many entries of each log a finding shows. */
export const SHOWN_ENTRIES = 8;
/** How many of these entries may come after the index that the finding is about. */
const SHOWN_AFTER_INDEX = 2;

type ShownLog = readonly [name: string, last: Entry | undefined];

/** The log in memory and the durable log of one node. */
export function memoryAndDiskLogs(view: NodeView): ShownLog[] {
  return [
    [view.node, view.log],
    [`${view.node} on disk`, view.durable.log],
  ];
}

/** The entries of several logs around an index, as evidence of a finding; without an index, the end of each log. An unknown log is null. */
export function sideBySide(logs: readonly ShownLog[], aroundIndex?: number): LogsEvidence {
  const shown = logs.map(([name, last]): [string, LogExcerpt | null] => [name, last === undefined ? null : showLog(last, aroundIndex)]);
  return { type: 'logs', ...(aroundIndex !== undefined && { index: aroundIndex }), logs: Object.fromEntries(shown) };
}

function showLog(last: Entry, aroundIndex: number | undefined): LogExcerpt {
  const end = aroundIndex === undefined ? last.index : Math.min(last.index, aroundIndex + SHOWN_AFTER_INDEX);
  const entries: Pick<Entry, 'index' | 'term' | 'hash'>[] = [];
  for (let entry = entryAt(last, end); entry !== undefined && entry.index > 0 && entries.length < SHOWN_ENTRIES; entry = entry.parent)
    entries.unshift({ index: entry.index, term: entry.term, hash: entry.hash });
  return { lastIndex: last.index, entries };
}

/** The rules that subscribe to one kind of event. */
interface Subscription {
  readonly before: readonly RuleBefore[];
  readonly after: readonly RuleAfter[];
}

type RuleBefore = Rule & Required<Pick<Rule, 'before'>>;
type RuleAfter = Rule & Required<Pick<Rule, 'after'>>;

/** The subscribed rules of each event, in the order of the rules. They are looked up when the first such event comes, so a short run starts fast. */
export class EventSubscriptions {
  readonly #rules: readonly Rule[];
  readonly #byEvent = new Map<string, Subscription>();
  readonly #byMessage = new Map<string, Subscription>();

  constructor(rules: readonly Rule[]) {
    this.#rules = rules;
  }

  of(event: RaftTraceEvent): Subscription {
    if (event.event === 'send') return this.#byMessage.get(event.type) ?? this.#find(`send ${event.type}`, this.#byMessage, event.type);
    return this.#byEvent.get(event.event) ?? this.#find(event.event, this.#byEvent, event.event);
  }

  #find(name: EventName, found: Map<string, Subscription>, key: string): Subscription {
    const rules = this.#rules.filter(({ events }) => events.includes(name));
    const subscription: Subscription = {
      before: rules.filter((rule): rule is RuleBefore => rule.before !== undefined),
      after: rules.filter((rule): rule is RuleAfter => rule.after !== undefined),
    };
    found.set(key, subscription);
    return subscription;
  }
}
