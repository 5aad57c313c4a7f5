import { getOrInsert, type NodeId } from '../../src/core/index.ts';
import { Facts } from './facts.ts';
import { LogChain } from './ledger.ts';
import { NodeView } from './node-view.ts';
import { EventSubscriptions, type Rule, type RuleContext } from './rule.ts';
import { exactlyOnce, readUnconfirmed } from './rules/clients.ts';
import { applyAfterCommit, commitLegality, stateMachineSafety } from './rules/commits.ts';
import { electionSafety, leaderCompleteness, leaderLease, voteDurability } from './rules/elections.ts';
import { appendDurability, leaderAppendOnly, logMatching, monotonic, recovery, truncation } from './rules/logs.ts';
import { membership } from './rules/members.ts';
import { reportedElections, reportedEntries } from './rules/reports.ts';
import { type Restarts, StatusCheck } from './status-check.ts';
import { StorageCheck, type StorageEvent } from './storage-check.ts';
import type { RaftTraceEvent } from './trace.ts';

/** Checks one Raft group: updates the view of each node, and passes every event to the rules that subscribe to it. */
export class GroupCheck {
  readonly #context: RuleContext;
  readonly #chain = new LogChain();
  readonly #views = new Map<NodeId, NodeView>();
  readonly #rules: readonly Rule[];
  readonly #subscriptions: EventSubscriptions;
  readonly #stores = new Map<NodeId, StorageCheck>();
  #storedFacts: Facts | undefined;
  #statuses: StatusCheck | undefined;

  constructor(shared: Omit<RuleContext, 'view'>) {
    this.#context = { ...shared, view: (node) => this.#views.get(node) };
    this.#rules = [
      { events: ['append', 'commit', 'persist', 'send snapshot-reply'], before: (event, view) => this.#expectEvents(event, view) },
      ...openRules(this.#context),
      { events: ['compact', 'install'], after: (_, view) => this.#forget(view) },
    ];
    this.#subscriptions = new EventSubscriptions(this.#rules);
  }

  /** `hasGap`: whether events of the node were missing before its first one in this group. */
  event(event: RaftTraceEvent, hasGap: boolean): void {
    const view = this.#views.get(event.node) ?? this.#openView(event, hasGap);
    if (event.boot !== view.boot) this.#beginBoot(view, event.boot);
    const chain = this.#chain;
    const countBefore = chain.count;
    const { before, after } = this.#subscriptions.of(event);
    for (const rule of before) rule.before(event, view);
    view.apply(event, chain);
    for (const rule of after) rule.after(event, view);
    if (chain.count !== countBefore) this.#context.remember(chain.count - countBefore);
  }

  storageEvent(event: StorageEvent): void {
    this.#storedFacts ??= new Facts(this.#context);
    const facts = this.#storedFacts;
    getOrInsert(this.#stores, event.node, () => new StorageCheck(this.#context, facts)).check(event);
  }

  statuses(restarts: Restarts): StatusCheck {
    this.#statuses ??= new StatusCheck(this.#context, restarts);
    return this.#statuses;
  }

  /** Records that events of the node are missing, up to this boot. */
  recordGap(node: NodeId, boot: number): void {
    const view = this.#views.get(node);
    if (view !== undefined && boot > view.boot) this.#beginBoot(view, boot);
    view?.recordGap();
    this.#stores.get(node)?.recordGap();
  }

  finish(): void {
    for (const rule of this.#rules) rule.finish?.();
  }

  #beginBoot(view: NodeView, boot: number): void {
    if (this.#context.rebuilds.liesBetween(view.node, view.boot, boot)) view.forgetDisk();
    view.beginBoot(boot);
  }

  #openView({ node, boot }: RaftTraceEvent, hasGap: boolean): NodeView {
    const view = new NodeView(node, this.#context.declaration);
    this.#views.set(node, view);
    view.beginBoot(boot);
    if (hasGap) view.recordGap();
    return view;
  }

  /** Notes the signs of events that need not occur in a run, but that this trace should have. */
  #expectEvents(event: RaftTraceEvent, { log, members }: NodeView): void {
    const { declaration } = this.#context;
    if (!declaration.hasSeen('send') && (this.#views.size > 1 || namesOtherNodes(event))) declaration.expect('send');
    if (event.event === 'commit' && event.matches !== null && members !== undefined && !declaration.hasSeen('members')) {
      const counted = Object.keys(event.matches);
      if (counted.some((node) => !members.voters.includes(node))) declaration.expect('members');
    }
    if (log === undefined) return;
    if (event.event === 'send' && event.type === 'snapshot-reply' && event.matchIndex > log.index) declaration.expect('install');
    if (event.event === 'persist')
      for (const record of event.records) if (record.kind === 'snapshot' && record.index > log.index) declaration.expect('install');
    if (event.event !== 'append' || event.role === 'leader') return;
    if (event.firstIndex <= log.index) declaration.expect('truncate');
    if (event.firstIndex > log.index + 1 && (!declaration.isReference || declaration.hasSeen('compact'))) declaration.expect('install');
  }

  /** Forgets everything before the oldest durable snapshot of all nodes. No restart goes back behind it. */
  #forget({ members }: NodeView): void {
    const nodes = new Set([...this.#views.keys(), ...(members?.voters ?? [])]);
    const index = Math.min(...[...nodes].map((node) => this.#views.get(node)?.durable.snapshotIndex ?? 0));
    if (members === undefined || index <= this.#chain.firstIndex) return;
    this.#chain.forgetBefore(index);
    for (const rule of this.#rules) rule.forgetBefore?.(index);
  }
}

/** All rules, in the order in which they check an event. */
function openRules(context: RuleContext): Rule[] {
  const { isReference, knowsLog } = context.declaration;
  return [
    electionSafety(context),
    ...(isReference ? [] : [reportedElections(context)]),
    ...(knowsLog ? [] : [reportedEntries(context)]),
    leaderAppendOnly(context),
    logMatching(context),
    leaderCompleteness(context),
    stateMachineSafety(context),
    commitLegality(context),
    voteDurability(context),
    appendDurability(context),
    recovery(context),
    monotonic(context),
    truncation(context),
    applyAfterCommit(context),
    exactlyOnce(context),
    readUnconfirmed(context),
    leaderLease(context),
    membership(context),
  ];
}

function namesOtherNodes(event: RaftTraceEvent): boolean {
  const isOther = (node: NodeId): boolean => node !== event.node;
  if (event.event === 'boot' || event.event === 'members') return event.voters.some(isOther);
  if (event.event === 'lead') return event.votes?.some(isOther) === true;
  return event.event === 'commit' && Object.keys(event.matches ?? {}).some(isOther);
}
