import type { NodeId } from '../../../src/core/index.ts';
import type { TraceLocation } from '../ledger.ts';
import { type Entry, entryAt } from '../ledger.ts';
import { isVote, type Members, type NodeView, pickTraceLocation } from '../node-view.ts';
import { listNodes, type Rule, type RuleContext, sideBySide, whyNoMajority } from '../rule.ts';
import { type RuleName, raftRules } from '../rule-names.ts';
import type { RaftTraceEvent } from '../trace.ts';

interface Election {
  readonly term: number;
  readonly leader: NodeId;
  readonly votes: readonly NodeId[];
  readonly location: TraceLocation;
}

/**
 * Election Safety (Raft 5.2): a term has at most one leader. It was elected once, by a majority of the voters, and each of them sent its
 * vote in a message of that term. No voter votes for two candidates in one term, over all its boots. Whether a vote was sent is checked at
 * the end, because the leader's trace may be read before the voter's. A vote counts as missing only if the voter's trace continues after
 * the election (with a later term, or with an acknowledgement to that leader); a trace that ends earlier may be incomplete.
 */
export function electionSafety(context: RuleContext): Rule {
  const rule: RuleName = 'election-safety';
  const { ledger, declaration } = context;
  const account = ledger.account(rule);
  const elections = new Map<number, Election>();

  return {
    events: ['send vote', 'send vote-reply', 'lead'],
    before(event, view) {
      if (event.event === 'send' && isVote(event, declaration)) {
        account.evaluated += 1;
        const candidate = event.type === 'vote' ? view.node : event.to;
        const earlier = view.promises.votes.get(event.term);
        if (earlier === undefined) context.remember(1);
        else if (earlier.candidate !== candidate)
          ledger.violated({
            rule,
            message: `${view.node} voted for ${earlier.candidate} (boot ${earlier.location.boot}) and for ${candidate} (boot ${view.boot}) in term ${event.term}. A node has one vote in a term, even if it crashes.`,
            trace: [earlier.location, pickTraceLocation(event)],
            evidence: { term: event.term, voter: view.node, candidates: [earlier.candidate, candidate] },
            title: `${view.node} voted twice in term ${event.term}`,
            isContradiction: true,
          });
      }
      if (event.event !== 'lead') return;
      if (declaration.isReference) account.evaluated += 1;
      const election = { term: event.term, leader: view.node, votes: event.votes ?? [], location: pickTraceLocation(event) };
      const known = elections.get(event.term);
      // For other nodes than ours, `reportedElections` finds two leaders, and a single voter may lead before its term is durable.
      const isAgain = known?.leader === view.node && known.location.boot !== view.boot && view.members?.voters.length !== 1;
      if (known !== undefined && (declaration.isReference || isAgain)) {
        // Traces may be read one after the other, so the elections are sorted by time: the message names the earlier leader first.
        const [first, second] = known.location.at <= election.location.at ? [known, election] : [election, known];
        ledger.violated({
          rule,
          title: `${second.leader} became leader of term ${event.term} twice`,
          message: secondLeader(first, second),
          trace: [first.location, second.location],
          isContradiction: true,
          ...(first.leader !== second.leader && {
            evidence: { term: event.term, leaders: [first.leader, second.leader] },
            title: `term ${event.term} had two leaders, ${first.leader} and ${second.leader}`,
            harm: 'split',
            // Two leaders in one term are reported before the double vote that caused them, because they say more.
            about: { ...raftRules[rule], rank: 0 },
          }),
        });
      } else {
        context.remember(1);
        elections.set(event.term, election);
      }
      const members = view.membersWith(event.lastIndex);
      if (members !== undefined && election.votes.length > 0) countVotes(election, members);
    },
    finish() {
      if (!declaration.has('send')) return;
      for (const election of elections.values())
        for (const voter of election.votes) if (voter !== election.leader) findVote(election, voter);
    },
  };

  function countVotes({ term, leader, votes, location }: Election, members: Members): void {
    const problem = whyNoMajority(votes, members);
    if (problem === undefined) return;
    ledger.violated({
      rule,
      title: `${leader} became leader of term ${term} without a majority`,
      message: `${leader} became leader of term ${term} with the votes of ${listNodes([...new Set(votes)])}: ${problem}.`,
      trace: [location],
    });
  }

  function findVote({ term, leader, location }: Election, voter: NodeId): void {
    declaration.expect('send');
    const view = context.view(voter);
    if (view === undefined)
      return ledger.addBlindSpot(`${leader} counted a vote of ${voter} in term ${term}, and there is no trace of ${voter} at all`);
    if (view.formerVotes.get(term)?.candidate === leader) return;
    const vote = view.promises.votes.get(term);
    if (vote?.candidate === leader || view.isPartial) return;
    if (vote === undefined && view.reachedTerm <= term && view.promises.acknowledgedTerm < term)
      return ledger.addBlindSpot(`${leader} counted a vote of ${voter} in term ${term}, and the trace of ${voter} ends without it`);
    ledger.violated({
      rule,
      title: `${leader} became leader of term ${term} with a vote that ${voter} had not given`,
      message: `${leader} counted a vote of ${voter} in term ${term}, but ${voter} ${vote === undefined ? 'voted for nobody' : `voted for ${vote.candidate}`} in that term.`,
      trace: vote === undefined ? [location] : [location, vote.location],
      node: leader,
    });
  }
}

function secondLeader(earlier: Election, later: Election): string {
  if (earlier.leader === later.leader)
    return `${later.leader} became leader of term ${later.term} twice: in boot ${earlier.location.boot} and in boot ${later.location.boot}. A term is elected once.`;
  const both = earlier.votes.filter((voter) => later.votes.includes(voter));
  const why = both.length === 0 ? '' : ` ${listNodes(both)} voted for both: a node has one vote in a term, even if it crashes.`;
  return `Term ${later.term} has two leaders: ${earlier.leader} (boot ${earlier.location.boot}, votes of ${listNodes(earlier.votes)}) and ${later.leader} (boot ${later.location.boot}, votes of ${listNodes(later.votes)}).${why}`;
}

/**
 * A vote is durable before any other node learns of it (Raft 5.1, Figure 2). A granted vote-reply, a leader's vote for itself and, for
 * our node, a request for votes each need an earlier fsync of exactly that vote in that term. Pre-votes and refusals promise nothing, so
 * they are not checked.
 */
export function voteDurability({ ledger, declaration }: RuleContext): Rule {
  const rule: RuleName = 'vote-durability';
  const account = ledger.account(rule);

  return {
    events: declaration.has('boot', 'persist') ? ['send vote-reply', 'send vote', 'lead'] : [],
    before(event, view) {
      if (event.event === 'send' && event.type === 'vote-reply' && event.granted)
        check(event, view, event.to, `told ${event.to} that it votes for it in term ${event.term}`);
      if (event.event === 'send' && event.type === 'vote' && declaration.isReference)
        check(event, view, view.node, `asked ${event.to} for its vote in term ${event.term}`);
      if (event.event === 'lead' && event.votes?.includes(view.node) && (declaration.isReference || event.votes.length > 1))
        check(event, view, view.node, `counted its own vote in term ${event.term}`);
    },
  };

  function check(event: Extract<RaftTraceEvent, { event: 'send' | 'lead' }>, view: NodeView, candidate: NodeId, what: string): void {
    const { votes, log, trusted } = view.durable;
    const durable = votes.get(event.term) ?? (trusted?.term === event.term ? trusted.votedFor : votes.get(event.term));
    // If events are missing, the vote may be durable although no event shows it.
    if (durable !== candidate && log === undefined && view.isPartial) return;
    account.evaluated += 1;
    if (durable === candidate) return;
    const instead =
      durable === undefined
        ? `nothing of term ${event.term} was durable on its disk${view.durable.term > 0 ? ` (only term ${view.durable.term})` : ''}`
        : `its disk had ${durable === null ? 'no vote' : `a vote for ${durable}`} in that term`;
    ledger.violated({
      rule,
      title: `${view.node} gave a vote before it was on disk`,
      message: `${view.node} (boot ${view.boot}) ${what}, but ${instead}. After a crash it may vote again.`,
      trace: [pickTraceLocation(event)],
      evidence: {
        durableTerm: view.durable.term,
        durableVotes: Object.fromEntries([...votes].slice(-SHOWN_VOTES).map(([term, votedFor]) => [String(term), votedFor])),
      },
    });
  }
}

/** How many durable votes of a node a finding shows. */
const SHOWN_VOTES = 8;

interface Leadership {
  readonly term: number;
  /** The log at the start of the leadership. */
  readonly last: Entry;
  readonly location: TraceLocation;
  /** Terms with a commit that could not be compared, because a snapshot hides the leader's entry at that index. */
  hidden?: Set<number>;
}

/**
 * Leader Completeness (Raft 5.4): every leader has all entries that were committed in earlier terms, from the start of its term. Only the
 * highest commit of each term is kept, because it includes the earlier ones. Each commit is compared with the known leaders of later terms,
 * and each new leader with the known commits of earlier terms, so the order of events does not matter. If a snapshot hides the leader's
 * entry, the two are compared again at the end, when the log of another node may have shown it.
 */
export function leaderCompleteness(context: RuleContext): Rule {
  const rule: RuleName = 'leader-completeness';
  const { ledger } = context;
  const account = ledger.account(rule);
  const leaderships: Leadership[] = [];
  const committed = new Map<number, { readonly entry: Entry; readonly location: TraceLocation }>();

  return {
    events: ['lead', 'commit'],
    before(event, view) {
      if (event.event === 'lead' && view.log !== undefined) {
        if (view.log.index !== event.lastIndex || (view.log.index > 0 && view.log.hash !== event.lastHash)) {
          ledger.addBlindSpot(
            `${view.node} reported a log of ${event.lastIndex} entries as leader of term ${event.term}, but its other events give another log`,
          );
          return;
        }
        context.remember(1);
        const leadership: Leadership = { term: event.term, last: view.log, location: pickTraceLocation(event) };
        leaderships.push(leadership);
        account.evaluated += 1;
        for (const [term, { entry, location }] of committed) if (term < leadership.term) compare(leadership, entry, term, location);
      }
      if (event.event === 'commit' && event.role === 'leader' && view.log !== undefined) {
        const entry = entryAt(view.log, event.index);
        const highest = committed.get(event.term);
        if (entry === undefined || (highest !== undefined && highest.entry.index >= entry.index)) return;
        if (highest === undefined) context.remember(1);
        const location = pickTraceLocation(event);
        committed.set(event.term, { entry, location });
        for (const leadership of leaderships)
          if (leadership.term > event.term) {
            account.evaluated += 1;
            compare(leadership, entry, event.term, location);
          }
      }
    },
    forgetBefore(index) {
      for (const [term, { entry }] of committed) {
        if (entry.index >= index) continue;
        committed.delete(term);
        context.remember(-1);
      }
    },
    finish() {
      for (const leadership of leaderships)
        for (const term of leadership.hidden ?? []) {
          const commit = committed.get(term);
          if (commit !== undefined) compare(leadership, commit.entry, term, commit.location);
        }
    },
  };

  function compare(leadership: Leadership, entry: Entry, term: number, location: TraceLocation): void {
    const own = entryAt(leadership.last, entry.index);
    if (own?.hash === entry.hash) return;
    if (own === undefined && entry.index <= leadership.last.index) {
      leadership.hidden = (leadership.hidden ?? new Set()).add(term);
      return;
    }
    const instead = own === undefined ? `ended at index ${leadership.last.index}` : `has an entry of term ${own.term} there`;
    ledger.violated({
      rule,
      title: `${leadership.location.node} led term ${leadership.term} without an entry that ${location.node} had committed`,
      message: `${location.node} committed index ${entry.index} (an entry of term ${entry.term}) in term ${term}, but the log of ${leadership.location.node}, leader of the later term ${leadership.term} (boot ${leadership.location.boot}), ${instead}. Every later leader must have what is committed.`,
      trace: [location, leadership.location],
      evidence: sideBySide(
        [
          [`${location.node} in term ${term} (up to that entry)`, entry],
          [`${leadership.location.node} in term ${leadership.term}`, leadership.last],
        ],
        entry.index,
      ),
    });
  }
}

interface Lease {
  readonly term: number;
  /** On the clock of trace events. */
  readonly endsAt: number;
  readonly location: TraceLocation;
}

/**
 * Leases (Raft thesis 6.4.1): nobody else is elected while a leader may answer reads without asking the others. Both orders are checked: an
 * election during a lease, and a lease that begins after the election, for example because of a late answer. Only the simulation has
 * one clock for all nodes, which this needs.
 */
export function leaderLease({ ledger, hasOneClock, declaration }: RuleContext): Rule {
  const rule: RuleName = 'leader-lease';
  const account = ledger.account(rule);
  const leases = new Map<NodeId, Lease>();
  let last: Omit<Election, 'votes'> | undefined;
  const reported = new Set<string>();

  return {
    events: hasOneClock && declaration.has('boot', 'role', 'lease') ? ['lease', 'lead', 'role', 'boot'] : [],
    before(event, { node }) {
      const location = pickTraceLocation(event);
      // Whoever no longer leads answers no reads alone.
      if (event.event === 'boot' || (event.event === 'role' && event.role !== 'leader')) leases.delete(node);
      if (event.event === 'lead') {
        last = last !== undefined && last.term > event.term ? last : { term: event.term, leader: node, location };
        if (leases.size > 0) account.evaluated += 1;
        for (const lease of leases.values()) if (lease.endsAt > event.at) compare(lease, last);
      }
      if (event.event !== 'lease') return;
      const lease = { term: event.term, endsAt: event.at + event.leaseMs, location };
      leases.set(node, lease);
      if (event.leaseMs > 0 && last !== undefined) compare(lease, last);
    },
  };

  function compare({ term, endsAt, location }: Lease, election: Omit<Election, 'votes'>): void {
    const { leader } = election;
    // A leader renews its lease with every heartbeat.
    const overlap = `${location.node} ${term} ${election.term}`;
    if (election.term <= term || leader === location.node || reported.has(overlap)) return;
    reported.add(overlap);
    const isBefore = location.at <= election.location.at;
    const leftMs = Math.ceil(endsAt - Math.max(location.at, election.location.at));
    ledger.violated({
      rule,
      title: `${location.node} still answered reads alone when ${leader} led already`,
      message: `${location.node} (boot ${location.boot}), leader of term ${term}, answers reads for another ${leftMs} ms without asking the others, but ${leader} ${isBefore ? 'was' : 'had already been'} elected in term ${election.term}. It takes writes that ${location.node} does not know.`,
      trace: isBefore ? [location, election.location] : [election.location, location],
    });
  }
}
