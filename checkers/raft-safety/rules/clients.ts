import { getOrInsert, type NodeId } from '../../../src/core/index.ts';
import type { TraceLocation } from '../ledger.ts';
import { entryAt } from '../ledger.ts';
import { type NodeView, pickTraceLocation } from '../node-view.ts';
import { listNodes, nameNodes, type Problem, type Rule, type RuleContext, sideBySide, whyNoMajority } from '../rule.ts';
import type { RuleName } from '../rule-names.ts';
import type { RaftTraceEvent } from '../trace.ts';

/** The writes of one session that took effect. */
interface SessionWrites {
  /** By sequence number. */
  readonly known: Map<number, { readonly index: number; readonly location: TraceLocation }>;
  /** Ranges of the sequence numbers whose index is forgotten: every node has a snapshot beyond it. */
  readonly forgotten: [from: number, to: number][];
}

/**
 * A client's write takes effect once (Raft 8: client sessions): the same (session, sequence number) has an effect at only one index, on all
 * nodes. If the write is applied again at a later index, it is answered from the cache and has no effect.
 */
export function exactlyOnce(context: RuleContext): Rule {
  const rule: RuleName = 'exactly-once';
  const { ledger } = context;
  const account = ledger.account(rule);
  const sessions = new Map<string, SessionWrites>();
  let firstIndex = 1;

  return {
    events: ['apply'],
    before(event, view) {
      if (event.event !== 'apply' || event.session === null || event.sequence === null) return;
      account.evaluated += 1;
      if (!event.effect) return;
      const { session, sequence, index } = event;
      const writes = getOrInsert(sessions, session, () => ({ known: new Map(), forgotten: [] }));
      const first = writes.known.get(sequence);
      if (first === undefined) {
        if (index < firstIndex) return;
        if (writes.forgotten.length > 0 && writes.forgotten.some(([from, to]) => from <= sequence && sequence <= to))
          ledger.violated({
            rule,
            title: `${view.node} applied the same write twice`,
            message: `Write ${sequence} of session ${session} took effect twice: before index ${firstIndex}, and at index ${index} (${view.node}, boot ${view.boot}).`,
            trace: [pickTraceLocation(event)],
          });
        context.remember(1);
        writes.known.set(sequence, { index, location: pickTraceLocation(event) });
      } else if (first.index !== index)
        ledger.violated({
          rule,
          title:
            first.location.node === view.node
              ? `${view.node} applied the same write twice`
              : `${nameNodes(first.location.node, view.node)} applied the same write at different indexes (${first.index}, ${index})`,
          message: `Write ${sequence} of session ${session} took effect twice: at index ${first.index} (${first.location.node}, boot ${first.location.boot}) and at index ${index} (${view.node}, boot ${view.boot}).`,
          trace: [first.location, pickTraceLocation(event)],
        });
    },
    forgetBefore(index) {
      firstIndex = Math.max(firstIndex, index);
      for (const { known, forgotten } of sessions.values())
        for (const [sequence, write] of known) {
          if (write.index >= index) continue;
          known.delete(sequence);
          const last = forgotten.at(-1);
          if (last !== undefined && last[1] === sequence - 1) {
            last[1] = sequence;
            context.remember(-1);
          } else forgotten.push([sequence, sequence]);
        }
    },
  };
}

/**
 * A read is served from a state that a leader has confirmed (Raft 8, thesis 6.4): the read has a read index, and the node has applied the
 * log up to it. A single voter confirms itself and needs no read index. A leader gives out a read index only after an entry of its own term
 * is committed, because before that it does not know what earlier leaders committed.
 *
 * The read index must also cover everything that any leader had committed before the read began. And unless it has a lease, the leader must
 * have asked a majority after that, and got their answers: older answers do not show that it still leads. Only in the simulation is it known
 * what came before; on real processes, the linearizability checker finds such errors.
 */
export function readUnconfirmed({ ledger, hasOneClock, declaration }: RuleContext): Rule {
  const rule: RuleName = 'read-unconfirmed';
  const account = ledger.account(rule);
  const recent = new RecentReads();
  const rounds = new Rounds();

  return {
    events: [
      ...(['read-begin', 'read', 'send read-index-reply'] as const),
      ...(hasOneClock ? (['commit', 'lease', 'send append', 'send append-reply'] as const) : []),
    ],
    before(event, view) {
      if (event.event === 'send' && event.type === 'append') return rounds.asked(view.node, event.term, event.round, event.at);
      if (event.event === 'send' && event.type === 'append-reply') return rounds.answered(view.node, event.to, event.term, event.round);
      if (event.event === 'lease') return rounds.leased(view.node, event.term, event.at + event.leaseMs * SLOWEST_CLOCK);
      if (hasOneClock && declaration.isReference) checkRounds(event, view);
      if (event.event === 'commit' && event.role === 'leader') recent.committed({ index: event.index, location: pickTraceLocation(event) });
      if (event.event === 'read-begin' && hasOneClock)
        recent.began(event.id, { at: event.at, byLeader: view.leads === event.term ? event.term : undefined });
      if (event.event === 'read' && event.id !== null && event.readIndex !== null) {
        const missed = recent.missedBy(event.id, event.readIndex);
        if (missed !== undefined)
          ledger.violated({
            rule,
            title: `${view.node} answered a read though it had missed a commit`,
            message: `${view.node} (boot ${view.boot}), ${event.role} in term ${event.term}, answered a read of ${JSON.stringify(event.key)} with the read index ${event.readIndex}, but ${missed.location.node} had committed index ${missed.index} before it got the read.`,
            trace: [missed.location, pickTraceLocation(event)],
          });
      }
      if (event.event === 'read') {
        account.evaluated += 1;
        const problem = readProblem(event, view);
        if (problem !== undefined)
          ledger.violated({
            rule,
            title: `${view.node} answered a read ${problem.title}`,
            message: `${view.node} (boot ${view.boot}), ${event.role} in term ${event.term}, answered a read of ${JSON.stringify(event.key)} ${problem.message}.`,
            trace: [pickTraceLocation(event)],
          });
      }
      if (event.event === 'send' && event.type === 'read-index-reply' && event.readIndex !== null && view.log !== undefined) {
        account.evaluated += 1;
        const { readIndex } = event;
        const entry = entryAt(view.log, readIndex);
        const isStillLeading = view.leads === event.term || view.isPartial || !declaration.has('lead');
        if (isStillLeading && (entry?.term === event.term || (entry === undefined && readIndex <= view.log.index))) return;
        const isHidden = entry === undefined && readIndex <= view.log.index;
        const problem = confirmationProblem(event.term, isHidden ? event.term : entry?.term, view);
        ledger.violated({
          rule,
          title: `${view.node} confirmed a read ${problem.title}`,
          message: `${view.node} (boot ${view.boot}) sent ${event.to} the read index ${readIndex} in term ${event.term}, but ${problem.message}.`,
          trace: [pickTraceLocation(event)],
          evidence: sideBySide([[view.node, view.log]], readIndex),
        });
      }
    },
  };

  /** Whether a majority has answered a leader since the read began. */
  function checkRounds(event: RaftTraceEvent, { node, boot, members }: NodeView): void {
    const isRead = event.event === 'read';
    if (!isRead && !(event.event === 'send' && event.type === 'read-index-reply')) return;
    const read = event.id === null ? undefined : recent.read(event.id);
    // What a follower reads is checked when its leader confirms it, even if the follower leads by the time of its answer.
    if (read === undefined || event.readIndex === null || (isRead && read.byLeader !== event.term)) return;
    const answered = rounds.answeredSince(node, event.term, read.at);
    if (answered === undefined || members === undefined) return;
    const problem = whyNoMajority([node, ...answered], members);
    if (problem === undefined) return;
    const who = answered.length === 0 ? 'none of the others' : `of the others, only ${listNodes(answered)}`;
    ledger.violated({
      rule,
      title: `${node} confirmed a read by answers from before it`,
      message: `${node} (boot ${boot}) confirmed the read ${event.id} as leader of term ${event.term}. But ${who} had answered a message from after the read began: ${problem}. Another node may lead already.`,
      trace: [pickTraceLocation(event)],
    });
  }
}

interface LeaderRounds {
  readonly term: number;
  /** When the leader first sent a message of each round. */
  readonly askedAt: Map<number, number>;
  /** For each follower, when the latest round began that it has answered. */
  readonly answeredAt: Map<NodeId, number>;
  leasedUntil: number;
}

/** The rounds of messages by which leaders find out whether they still lead. */
class Rounds {
  readonly #leaders = new Map<NodeId, LeaderRounds>();

  asked(leader: NodeId, term: number, round: number, at: number): void {
    const { askedAt } = this.#roundsOf(leader, term);
    if (askedAt.has(round)) return;
    askedAt.set(round, at);
    if (askedAt.size > RECENT_MAX) for (const oldest of [...askedAt.keys()].slice(0, RECENT_MAX / 2)) askedAt.delete(oldest);
  }

  answered(follower: NodeId, leader: NodeId, term: number, round: number): void {
    const rounds = this.#leaders.get(leader);
    const askedAt = rounds?.term === term ? rounds.askedAt.get(round) : undefined;
    if (askedAt !== undefined && askedAt > (rounds?.answeredAt.get(follower) ?? -1)) rounds?.answeredAt.set(follower, askedAt);
  }

  leased(leader: NodeId, term: number, until: number): void {
    this.#roundsOf(leader, term).leasedUntil = until;
  }

  /** Who has answered a message of the leader from after this time. Undefined if it had a lease then, or sent nothing in this term. */
  answeredSince(leader: NodeId, term: number, at: number): NodeId[] | undefined {
    const rounds = this.#leaders.get(leader);
    if (rounds === undefined || rounds.term !== term || rounds.leasedUntil > at) return undefined;
    return [...rounds.answeredAt].flatMap(([follower, askedAt]) => (askedAt >= at ? [follower] : []));
  }

  #roundsOf(leader: NodeId, term: number): LeaderRounds {
    const known = this.#leaders.get(leader);
    if (known?.term === term) return known;
    const rounds = { term, askedAt: new Map(), answeredAt: new Map(), leasedUntil: 0 };
    this.#leaders.set(leader, rounds);
    return rounds;
  }
}

const RECENT_MAX = 1000;
/** If the leader's clock is slow, its lease really lasts up to this many times as long as it says. */
const SLOWEST_CLOCK = 1.1;

interface Committed {
  readonly index: number;
  readonly location: TraceLocation;
}

interface BegunRead {
  readonly at: number;
  /** The node's term, if it led then. */
  readonly byLeader: number | undefined;
}

/** When the open reads began, and what was committed lately, each index later than the one before. */
class RecentReads {
  readonly #reads = new Map<string, BegunRead>();
  readonly #commits: Committed[] = [];

  committed(commit: Committed): void {
    const last = this.#commits.at(-1);
    if (last !== undefined && (commit.index <= last.index || commit.location.at < last.location.at)) return;
    this.#commits.push(commit);
    if (this.#commits.length > 2 * RECENT_MAX) this.#commits.splice(0, RECENT_MAX);
  }

  read(id: string): BegunRead | undefined {
    return this.#reads.get(id);
  }

  began(id: string, read: BegunRead): void {
    this.#reads.set(id, read);
    // A read that fails has no other event.
    for (const oldest of this.#reads.keys()) {
      if (this.#reads.size <= RECENT_MAX) return;
      this.#reads.delete(oldest);
    }
  }

  /** The last commit before the read began, if the read index does not cover it. */
  missedBy(id: string, readIndex: number): Committed | undefined {
    const read = this.#reads.get(id);
    this.#reads.delete(id);
    if (read === undefined) return undefined;
    const before = this.#commits.findLast(({ location }) => location.at < read.at);
    return before === undefined || before.index <= readIndex ? undefined : before;
  }
}

function readProblem({ readIndex, appliedIndex, role }: Extract<RaftTraceEvent, { event: 'read' }>, view: NodeView): Problem | undefined {
  if (readIndex === null) {
    const members = view.membersWith();
    const isSingleVoter = members?.voters.length === 1 && members.voters[0] === view.node && members.formerVoters === null;
    if (isSingleVoter || members === undefined) return undefined;
    return role === 'leader'
      ? { title: 'without asking whether it still led', message: 'from its own state, without asking the others whether it still led' }
      : { title: 'without asking the leader', message: 'from its own state, without asking a leader' };
  }
  if (appliedIndex >= readIndex) return undefined;
  return {
    title: 'before it had applied all that was committed',
    message: `at index ${appliedIndex}, though the confirmed read index is ${readIndex}`,
  };
}

/** `entryTerm`: the term of the node's entry at the read index; undefined if the node has no such entry. */
function confirmationProblem(term: number, entryTerm: number | undefined, { leads, log }: NodeView): Problem {
  if (entryTerm === undefined) return { title: 'beyond the end of its log', message: `its log ends at index ${log?.index}` };
  if (entryTerm === term) return { title: `as leader of term ${term}, which was over`, message: 'it no longer led by then' };
  const message = `the entry there is of term ${entryTerm}`;
  // An entry of a later term comes from the leader of that term.
  if (entryTerm > term)
    return {
      title: `as leader of term ${term}, though term ${entryTerm} had a leader`,
      message: `${message}: a later leader had replaced it`,
    };
  if (leads !== term)
    return {
      title: `as leader of term ${term}, in which it was not elected`,
      message: `${message}, and it was not elected in term ${term}`,
    };
  return { title: 'before it knew what was committed', message: `${message}: it had committed nothing of its own term yet` };
}
