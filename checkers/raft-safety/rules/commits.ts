import { getOrInsert, type NodeId, roundMs } from '../../../src/core/index.ts';
import type { Declaration } from '../declaration.ts';
import type { TraceLocation } from '../ledger.ts';
import { type Entry, entryAt, lacks } from '../ledger.ts';
import { type NodeView, pickTraceLocation } from '../node-view.ts';
import { listNodes, memoryAndDiskLogs, nameNodes, type Problem, type Rule, type RuleContext, sideBySide, whyNoMajority } from '../rule.ts';
import type { RuleName } from '../rule-names.ts';
import { type Acknowledgement, isAcknowledgement, type RaftTraceEvent } from '../trace.ts';

type Commit = Extract<RaftTraceEvent, { event: 'commit' }>;

/**
 * Which entries may be committed (Raft 5.3, 5.4.2). A leader commits by counting only entries of its own term, and only when a majority of
 * the voters holds the entry. The leader counts itself up to the end of its durable log, and a follower up to the index that it has
 * acknowledged in that term, if it holds the same entries. A follower commits only what a leader has committed. So this rule finds the
 * paper's Figure 8 at the commit itself, long before data is lost, and it finds a leader that counts an acknowledgement which was never
 * sent. A snapshot that a follower installs is compared with the commits in the same way, for the rule `apply-after-commit`.
 */
export function commitLegality(context: RuleContext): Rule {
  const rule: RuleName = 'commit-legality';
  const { ledger, declaration } = context;
  const account = ledger.account(rule);
  const acknowledgements = new Acknowledgements(context, rule);
  const committedLog = new CommittedLog(context, rule);

  return {
    events: ['send append-reply', 'send snapshot-reply', 'commit', 'install'],
    before(event, view) {
      if (event.event === 'send' && isAcknowledgement(event)) acknowledgements.sent(event, view);
      if (event.event !== 'commit') return;
      // Without `matches`, a leader may also report what it had learned as a follower.
      const isCounted = event.role === 'leader' && (event.matches !== null || declaration.isReference);
      if (isCounted || declaration.knowsLog) account.evaluated += 1;
      const entry = committedEntry(event, view);
      if (isCounted) checkLeader(event, view, entry);
      if (entry === undefined) return;
      if (event.role === 'leader') committedLog.byLeader(entry, pickTraceLocation(event));
      else committedLog.byFollower({ entry, location: pickTraceLocation(event), term: event.term, leader: event.leader });
    },
    after(event, view) {
      if (event.event !== 'install' || view.snapshot === undefined) return;
      const { term, leader } = event;
      committedLog.byFollower({ entry: view.snapshot, location: pickTraceLocation(event), term, leader, isSnapshot: true });
    },
    finish() {
      acknowledgements.finish();
      if (declaration.knowsLog && declaration.has('commit')) committedLog.finish();
    },
  };

  function checkLeader(event: Commit, view: NodeView, entry: Entry | undefined): void {
    const { term, index, entryTerm, matches } = event;
    if (entryTerm !== term)
      violated(
        event,
        view,
        `${view.node} committed an entry of term ${entryTerm} in term ${term} by counting its copies`,
        `${describeCommitLeader(event, view)} committed index ${index} by counting, and that entry is of term ${entryTerm}. A leader may count only for entries of its own term, which commit the older ones too (Figure 8 of the paper shows why).`,
      );
    if (matches === null) return;
    const counted = holdersOf(index, matches);
    const members = view.membersWith();
    // Some libraries list only the followers.
    const holders = declaration.isReference || Object.hasOwn(matches, view.node) ? counted : [view.node, ...counted];
    const problem = members === undefined ? undefined : whyNoMajority(holders, members);
    if (problem !== undefined)
      violated(
        event,
        view,
        `${view.node} committed an entry without a majority`,
        `${describeCommitLeader(event, view)} committed index ${index} held by ${listNodes(counted)}: ${problem}.`,
      );
    const location = pickTraceLocation(event);
    for (const node of counted) {
      if (node === view.node) checkSeparateDisk(event, view, entry);
      else if (declaration.has('send')) acknowledgements.counted({ follower: node, leader: view.node, term, index, entry, location });
    }
  }

  function checkSeparateDisk(event: Commit, view: NodeView, entry: Entry | undefined): void {
    const { log } = view.durable;
    // Other leaders may count themselves early, and hold back the effects of the commit until the entry is durable.
    if (!declaration.isReference || log === undefined || entry === undefined || !lacks(log, entry)) return;
    violated(
      event,
      view,
      `${view.node} committed an entry that was not on its own disk yet`,
      `${describeCommitLeader(event, view)} counted itself for index ${event.index}, but on its disk ${log.index < event.index ? `only the entries up to ${log.index} are durable` : 'another entry is durable there'}.`,
    );
  }

  /** The entry in the node's own log at the committed index; undefined if the log is unknown or too short. */
  function committedEntry(event: Commit, view: NodeView): Entry | undefined {
    if (view.log === undefined) return undefined;
    const entry = entryAt(view.log, event.index);
    if (entry?.hash === event.hash && entry.term === event.entryTerm) return entry;
    // A snapshot may hide the entry.
    if (entry === undefined && event.index <= view.log.index) return undefined;
    const instead =
      entry === undefined ? `its log ends at index ${view.log.index}` : `its log holds ${entry.hash} of term ${entry.term} there`;
    violated(
      event,
      view,
      `${view.node} committed an entry that its log did not have`,
      `${view.node} (boot ${view.boot}) committed ${event.hash} of term ${event.entryTerm} at index ${event.index}, but ${instead}.`,
    );
    return undefined;
  }

  function violated(event: Commit, view: NodeView, title: string, message: string): void {
    ledger.violated({
      rule,
      title,
      message,
      trace: [pickTraceLocation(event)],
      evidence: sideBySide(memoryAndDiskLogs(view), event.index),
    });
  }
}

function describeCommitLeader({ term }: Commit, { node, boot }: NodeView): string {
  return `${node}, leader of term ${term} (boot ${boot}),`;
}

/** The nodes that hold the index according to the leader. */
function holdersOf(index: number, matches: NonNullable<Commit['matches']>): NodeId[] {
  const holders: NodeId[] = [];
  for (const node of Object.keys(matches)) if ((matches[node] ?? -1) >= index) holders.push(node);
  return holders;
}

/** A follower that a leader counted for a commit. `entry` is undefined if the committed entry is unknown. */
interface Counted {
  readonly follower: NodeId;
  readonly leader: NodeId;
  readonly term: number;
  readonly index: number;
  readonly entry: Entry | undefined;
  readonly location: TraceLocation;
}

interface Acknowledged {
  readonly index: number;
  /** Undefined if the follower's log was unknown. */
  readonly last: Entry | undefined;
  readonly location: TraceLocation;
}

/** A follower and a leader in one term. */
interface Pair {
  readonly leader: NodeId;
  readonly term: number;
  acknowledged: Acknowledged | undefined;
  counted: Counted | undefined;
  /** The first count that the acknowledgements seen so far do not cover. */
  early: Counted | undefined;
}

/**
 * Compares the followers that leaders counted with the acknowledgements that followers sent. In one term all acknowledgements of a follower
 * to its leader are prefixes of one log, so only the furthest is kept, and likewise only the furthest commit that counts the follower. They
 * are compared at the end, because the leader's trace may be read before the follower's. An acknowledgement counts as missing only if the
 * follower's trace continues after the commit (with a later term, or with that commit itself); a trace that ends earlier may be incomplete.
 */
class Acknowledgements {
  readonly #context: RuleContext;
  readonly #rule: RuleName;
  /** By follower, leader and term. */
  readonly #pairs = new Map<NodeId, Map<NodeId, Map<number, Pair>>>();
  /** The pair that was last used for each follower, as a cache: usually the next access needs the same one. */
  readonly #latest = new Map<NodeId, Pair>();
  /** Pairs with a counted follower, in the order of their first count. */
  readonly #counted: Pair[] = [];

  constructor(context: RuleContext, rule: RuleName) {
    this.#context = context;
    this.#rule = rule;
  }

  sent(event: Acknowledgement, view: NodeView): void {
    const { matchIndex } = event;
    const pair = this.#pair(view.node, event.to, event.term);
    const known = pair.acknowledged;
    if (known !== undefined && known.index >= matchIndex) return;
    if (known === undefined) this.#context.remember(1);
    const last = view.log === undefined ? undefined : entryAt(view.log, matchIndex);
    pair.acknowledged = { index: matchIndex, last, location: pickTraceLocation(event) };
    this.#checkEarly(pair, pair.acknowledged);
  }

  /** A leader must not count a follower before it acknowledges the entry, even if it does so later. */
  #checkEarly(pair: Pair, { index, location }: Acknowledged): void {
    const { early } = pair;
    if (early === undefined || index < early.index) return;
    pair.early = undefined;
    const { leader, follower, term } = early;
    if (!this.#context.hasOneClock || location.at <= early.location.at || this.#context.view(follower)?.isPartial !== false) return;
    this.#context.ledger.violated({
      rule: this.#rule,
      title: `${leader} committed an entry and counted a copy that ${follower} had not acknowledged yet`,
      message: `${leader} counted ${follower} among the holders of index ${early.index} in term ${term}, but ${follower} acknowledged that index only ${roundMs(location.at - early.location.at)} ms later.`,
      trace: [early.location, location],
      node: leader,
    });
  }

  counted(counted: Counted): void {
    const pair = this.#pair(counted.follower, counted.leader, counted.term);
    const known = pair.counted;
    if (known !== undefined && known.index >= counted.index) return;
    if (known === undefined) {
      this.#context.remember(1);
      this.#counted.push(pair);
    }
    pair.counted = counted;
    if (pair.acknowledged === undefined || pair.acknowledged.index < counted.index) pair.early ??= counted;
  }

  finish(): void {
    for (const { counted, acknowledged } of this.#counted) if (counted !== undefined) this.#compare(counted, acknowledged);
  }

  #pair(follower: NodeId, leader: NodeId, term: number): Pair {
    const latest = this.#latest.get(follower);
    if (latest !== undefined && latest.term === term && latest.leader === leader) return latest;
    const pair = this.#findPair(follower, leader, term);
    this.#latest.set(follower, pair);
    return pair;
  }

  #findPair(follower: NodeId, leader: NodeId, term: number): Pair {
    const leaders = getOrInsert(this.#pairs, follower, () => new Map());
    const terms = getOrInsert(leaders, leader, () => new Map());
    return getOrInsert(terms, term, () => ({ leader, term, acknowledged: undefined, counted: undefined, early: undefined }));
  }

  #compare({ follower, leader, term, index, entry, location }: Counted, acknowledged: Acknowledged | undefined): void {
    const view = this.#context.view(follower);
    const { ledger } = this.#context;
    if (view === undefined)
      return ledger.addBlindSpot(`${leader} counted ${follower} for a commit in term ${term}, and there is no trace of ${follower} at all`);
    if (view.isPartial) return;
    const counted = `${leader} counted ${follower} among the holders of index ${index} in term ${term}`;
    if (acknowledged === undefined || acknowledged.index < index) {
      if (view.reachedTerm <= term && (view.lastCommit.term < term || view.lastCommit.index < index))
        return ledger.addBlindSpot(`${counted}, and the trace of ${follower} ends without its acknowledgement`);
      const most = acknowledged === undefined ? 'nothing' : `no more than index ${acknowledged.index}`;
      ledger.violated({
        rule: this.#rule,
        title: `${leader} committed an entry and counted a copy that ${follower} had not acknowledged`,
        message: `${counted}, but ${follower} acknowledged ${most} to it in that term.`,
        trace: acknowledged === undefined ? [location] : [location, acknowledged.location],
        node: leader,
      });
    } else if (entry !== undefined && acknowledged.last !== undefined && lacks(acknowledged.last, entry)) {
      ledger.violated({
        rule: this.#rule,
        title: `${leader} committed an entry and counted a copy that ${follower} did not have`,
        message: `${counted}, but the log that ${follower} acknowledged has another entry there.`,
        trace: [location, acknowledged.location],
        evidence: sideBySide(
          [
            [leader, entry],
            [follower, acknowledged.last],
          ],
          index,
        ),
      });
    }
  }
}

interface CommitEvent {
  readonly entry: Entry;
  readonly location: TraceLocation;
  /** The node did not commit the entry itself, but installed a snapshot up to it. */
  readonly isSnapshot?: boolean;
}

interface FollowerCommit extends CommitEvent {
  readonly term: number;
  readonly leader: NodeId | null;
}

/**
 * There is one committed log. It contains every commit, and it ends at the furthest index that a leader has committed. If a follower's
 * commit is seen before its leader's, it waits for the leader's. Only the furthest waiting commit of each boot is kept, because it includes
 * the earlier ones. A commit that still waits at the end is a violation if its leader's trace continues into a later term; a trace that
 * ends earlier may be incomplete.
 */
class CommittedLog {
  readonly #context: RuleContext;
  readonly #rule: RuleName;
  #furthest: CommitEvent | undefined;
  readonly #waiting = new Map<string, FollowerCommit>();

  constructor(context: RuleContext, rule: RuleName) {
    this.#context = context;
    this.#rule = rule;
  }

  byLeader(entry: Entry, location: TraceLocation): void {
    const known = this.#furthest;
    this.#furthest = known === undefined || entry.index > known.entry.index ? { entry, location } : known;
    if (known !== undefined) this.#agree(known, { entry, location });
    for (const [key, waiting] of this.#waiting) {
      if (waiting.entry.index > this.#furthest.entry.index) continue;
      this.#waiting.delete(key);
      this.#agree(this.#furthest, waiting);
    }
  }

  byFollower(commit: FollowerCommit): void {
    const { entry, location } = commit;
    if (this.#furthest !== undefined && entry.index <= this.#furthest.entry.index) return this.#agree(this.#furthest, commit);
    const key = `${location.node} ${location.boot}`;
    if (!this.#waiting.has(key)) this.#context.remember(1);
    this.#waiting.set(key, commit);
  }

  finish(): void {
    const { ledger } = this.#context;
    // A leader whose events are missing may have committed anything.
    if (ledger.hasBlindSpots) return;
    for (const commit of this.#waiting.values()) {
      const { entry, location, term, leader } = commit;
      const view = leader === null ? undefined : this.#context.view(leader);
      if (view === undefined || view.reachedTerm <= term) {
        ledger.addBlindSpot(
          `${location.node} ${didWith(commit)} index ${entry.index} in term ${term}, and the trace of ${leader ?? 'its leader'} ends without that commit`,
        );
        continue;
      }
      ledger.violated({
        rule: commit.isSnapshot ? 'apply-after-commit' : this.#rule,
        title: `${location.node} ${commit.isSnapshot ? 'installed a snapshot with' : 'committed'} an entry that no leader had committed`,
        message: `${location.node} (boot ${location.boot}) ${didWith(commit)} index ${entry.index}, but no leader committed that index: ${this.#furthest === undefined ? 'none committed anything' : `the furthest is index ${this.#furthest.entry.index} of ${this.#furthest.location.node}`}.`,
        trace: this.#furthest === undefined ? [location] : [this.#furthest.location, location],
        evidence: sideBySide([[location.node, entry]], entry.index),
      });
    }
  }

  #agree(a: CommitEvent, b: CommitEvent): void {
    const [longer, shorter] = a.entry.index >= b.entry.index ? [a, b] : [b, a];
    if (!lacks(longer.entry, shorter.entry)) return;
    const did = shorter.isSnapshot ? 'installed a snapshot with' : 'committed';
    this.#context.ledger.violated({
      rule: shorter.isSnapshot || longer.isSnapshot ? 'apply-after-commit' : this.#rule,
      title: `${nameNodes(shorter.location.node, longer.location.node)} committed different entries at index ${shorter.entry.index}`,
      message: `${shorter.location.node} (boot ${shorter.location.boot}) ${did} ${shorter.entry.hash} of term ${shorter.entry.term} at index ${shorter.entry.index}, and ${longer.location.node} (boot ${longer.location.boot}) committed a log with another entry there.`,
      trace: [shorter.location, longer.location],
      evidence: sideBySide(
        [
          [shorter.location.node, shorter.entry],
          [longer.location.node, longer.entry],
        ],
        shorter.entry.index,
      ),
    });
  }
}

function didWith({ isSnapshot }: CommitEvent): string {
  return isSnapshot ? 'installed a snapshot up to' : 'committed';
}

/**
 * Entries are applied in the order of the log, each exactly once, in every boot from index 1 or from the snapshot on. A node applies only
 * entries that it has committed and that its own log holds at that index. A client's write is answered only after it was applied, and a
 * snapshot contains only what was applied. The rule `commitLegality` compares a leader's snapshot with what leaders committed. Other nodes
 * than ours may leave out no-ops, report only the end of a batch, and answer a write as soon as it is committed.
 */
export function applyAfterCommit({ ledger, declaration }: RuleContext): Rule {
  const rule: RuleName = 'apply-after-commit';
  const account = ledger.account(rule);

  return {
    events: declaration.has('boot', 'commit', 'install') || declaration.knowsLog ? ['apply', 'reply', 'compact', 'install'] : [],
    before(event, view) {
      if (event.event === 'install') account.evaluated += 1;
      if (event.event !== 'apply' && event.event !== 'reply' && event.event !== 'compact') return;
      account.evaluated += 1;
      const progress = declaredProgress(view, declaration);
      const problem =
        event.event === 'apply'
          ? applyProblem(event, progress)
          : event.event === 'reply'
            ? replyProblem(event, progress)
            : compactProblem(event, progress);
      if (problem === undefined) return;
      ledger.violated({
        rule,
        title: `${view.node} ${problem.title}`,
        message: `${view.node} (boot ${view.boot}) ${didInEvent[event.event]} index ${event.index}, but ${problem.message}.`,
        trace: view.commitLocation === undefined ? [pickTraceLocation(event)] : [view.commitLocation, pickTraceLocation(event)],
        evidence: sideBySide([[view.node, view.log]], event.index),
      });
    },
  };
}

/** Indexes that a node has certainly not passed; undefined if there is no such bound. */
type Progress = Pick<NodeView, 'appliedIndex' | 'commitIndex' | 'log'>;

function declaredProgress(view: NodeView, declaration: Declaration): Progress {
  if (declaration.isReference) return view;
  return { appliedIndex: undefined, commitIndex: declaration.has('commit') ? view.commitIndex : undefined, log: view.log };
}

const didInEvent = { apply: 'applied', reply: 'answered a client for', compact: 'made a snapshot up to' } as const;

function applyProblem(event: { index: number; hash: string }, { appliedIndex, commitIndex, log }: Progress): Problem | undefined {
  if (commitIndex !== undefined && event.index > commitIndex)
    return { title: 'applied an entry before it was committed', message: `it had committed only up to index ${commitIndex}` };
  if (appliedIndex !== undefined && event.index > appliedIndex + 1)
    return { title: 'left out an entry when it applied its log', message: `the last index that it had applied was ${appliedIndex}` };
  return entryProblem(event, log, 'applied an entry that its log did not have');
}

function compactProblem(event: { index: number; hash: string }, { appliedIndex, commitIndex, log }: Progress): Problem | undefined {
  if (appliedIndex !== undefined && event.index > appliedIndex)
    return { title: 'made a snapshot of entries that it had not applied', message: `it had applied only up to index ${appliedIndex}` };
  if (appliedIndex === undefined && commitIndex !== undefined && event.index > commitIndex)
    return { title: 'made a snapshot of entries that were not committed', message: `it had committed only up to index ${commitIndex}` };
  return entryProblem(event, log, 'made a snapshot with an entry that its log did not have');
}

function entryProblem({ index, hash }: { index: number; hash: string }, log: Entry | undefined, title: string): Problem | undefined {
  const entry = log === undefined ? undefined : entryAt(log, index);
  if (entry === undefined || entry.hash === hash) return undefined;
  return { title, message: `its log holds another entry there, of term ${entry.term}` };
}

function replyProblem(event: { index: number; entryTerm: number }, { appliedIndex, commitIndex, log }: Progress): Problem | undefined {
  if (appliedIndex !== undefined && event.index > appliedIndex)
    return { title: 'acknowledged a write before it was applied', message: `it had applied only up to index ${appliedIndex}` };
  if (appliedIndex === undefined && commitIndex !== undefined && event.index > commitIndex)
    return { title: 'acknowledged a write before it was committed', message: `it had committed only up to index ${commitIndex}` };
  const entry = log === undefined ? undefined : entryAt(log, event.index);
  if (entry === undefined || entry.term === event.entryTerm) return undefined;
  return {
    title: 'acknowledged a write that had been replaced',
    message: `the entry there is of term ${entry.term}, not ${event.entryTerm}: the client's write was replaced`,
  };
}

/** The state of a node after it applied an index. */
interface Applied {
  readonly hash: string;
  readonly stateHash: string | null;
  readonly location: TraceLocation;
  /** The state is that of a snapshot. */
  readonly isSnapshot: boolean;
}

/**
 * State Machine Safety (Raft 5.4.3): two nodes, or two boots of one node, never apply different entries at one index. Equal entries up to
 * an index must also produce equal states; otherwise applying is not deterministic. A snapshot is the state after its index, so it must
 * equal the state of every node that applied that index: otherwise a part is missing, for example the sessions of clients.
 */
export function stateMachineSafety(context: RuleContext): Rule {
  const rule: RuleName = 'state-machine-safety';
  const { ledger } = context;
  const account = ledger.account(rule);
  const applied = new Map<number, Applied>();

  return {
    events: ['apply', 'boot', 'compact', 'install'],
    before(event, view) {
      if (event.event === 'apply') check(event.index, event.entryTerm, event.hash, event.stateHash, false, event, view);
      else if (event.event === 'compact' || event.event === 'install')
        check(event.index, event.entryTerm, event.hash, event.stateHash, true, event, view);
      else if (event.event === 'boot' && event.snapshot) {
        const { index, term, hash, stateHash } = event.snapshot;
        check(index, term, hash, stateHash, true, event, view);
      }
    },
    forgetBefore(index) {
      for (const at of applied.keys()) {
        if (at >= index) continue;
        applied.delete(at);
        context.remember(-1);
      }
    },
  };

  function check(
    index: number,
    term: number,
    hash: string,
    stateHash: string | null,
    isSnapshot: boolean,
    event: TraceLocation,
    view: NodeView,
  ): void {
    account.evaluated += 1;
    const first = applied.get(index);
    if (first === undefined) {
      context.remember(1);
      applied.set(index, { hash, stateHash, location: pickTraceLocation(event), isSnapshot });
      return;
    }
    if (first.hash === hash && first.stateHash === null)
      applied.set(index, { hash, stateHash, location: pickTraceLocation(event), isSnapshot });
    if (first.hash === hash && (first.stateHash === stateHash || first.stateHash === null || stateHash === null)) return;
    const here = `${isSnapshot ? 'a snapshot of ' : ''}${view.node} (boot ${view.boot})`;
    const there = `${first.isSnapshot ? 'a snapshot of ' : ''}${first.location.node} (boot ${first.location.boot})`;
    const did = isSnapshot || first.isSnapshot ? 'contain' : 'applied';
    const message =
      first.hash === hash
        ? `${there} and ${here} ${did} the same entries up to index ${index} and hold different states: ${first.stateHash} and ${stateHash}.`
        : `${there} and ${here} ${did} different entries at index ${index}: ${first.hash} and ${hash} (of term ${term}).`;
    const other = context.view(first.location.node);
    const logs =
      other === undefined || other === view ? memoryAndDiskLogs(view) : [...memoryAndDiskLogs(other), ...memoryAndDiskLogs(view)];
    const nodes = nameNodes(first.location.node, view.node);
    ledger.violated({
      rule,
      title:
        first.hash === hash ? `${nodes} had different data after the same entries` : `${nodes} applied different entries at index ${index}`,
      message,
      trace: [first.location, pickTraceLocation(event)],
      evidence: sideBySide(logs, index),
      ...(first.hash === hash && { differing: [...new Set([first.location.node, view.node])] }),
    });
  }
}
