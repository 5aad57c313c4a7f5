import {
  type About,
  type CheckContext,
  type Checker,
  type CheckerResult,
  type CheckerRule,
  type Finding,
  type Json,
  type Ms,
  type NodeId,
  referTo,
  roundMs,
  type TraceEvent,
  type TraceReader,
  traceSession,
  withVerdict,
} from '../../src/core/index.ts';

const about: About = {
  property:
    'All nodes that decide about a transaction decide alike, and no node reverses its decision. A transaction is committed only if all participants voted yes, and it is committed if all these votes arrived.',
  broken: 'Two trace events that contradict each other: n2 committed a transaction that n3 aborted.',
  cannotSee:
    'Whether the data shows the decisions, and whether each vote came before the decision that needed it. The checker relies on the trace: `prepare` of the coordinator (`transaction`, `participants`), `vote` of each participant (`transaction`, `yes`), and `decide` of every node (`transaction`, `commit`; that of the coordinator also has those that `votedYes`). If the trace has a gap, the verdict is `unknown`, unless the other events prove a violation.',
  from: 'Bernstein, Hadzilacos and Goodman, "Concurrency Control and Recovery in Database Systems" (1987), chapter 7: the rules AC1 to AC4.',
};

type RuleName = 'same-decision' | 'no-reversal' | 'commit-needs-votes' | 'votes-commit';

const rules: Readonly<Record<RuleName, CheckerRule>> = {
  'same-decision': {
    holds: 'All nodes that decide about a transaction decide alike.',
    anomaly: 'atomicity violated',
    title: 'a transaction was committed on one node and aborted on another',
    why: 'A transaction takes effect on all its participants or on none. Otherwise one half of it is lost.',
    rank: 1,
  },
  'no-reversal': {
    holds: 'No node reverses its decision.',
    title: 'a node reversed its decision about a transaction',
    why: 'Others may already rely on the first decision, and clients may have seen its effect.',
    rank: 2,
  },
  'commit-needs-votes': {
    holds: 'A transaction is committed only if all its participants voted yes.',
    title: 'a transaction was committed without all votes',
    why: 'A participant that has not voted yes need not be able to carry out the transaction, and may never learn of it.',
    rank: 3,
  },
  'votes-commit': {
    holds: 'The coordinator commits a transaction if it got a yes from all participants.',
    title: 'a transaction was aborted although all voted yes',
    why: 'A coordinator that aborts everything would be safe and useless.',
    rank: 4,
  },
};

/** Everything that nodes have said about a transaction, as trace events. */
interface Transaction {
  /** Written by the coordinator. */
  begin?: TraceEvent;
  readonly votes: TraceEvent[];
  readonly decisions: TraceEvent[];
}

/** Memory for the events of one transaction, rounded up. */
const BYTES_PER_TRANSACTION = 4096;
/** Maximum number of findings. */
const FINDINGS_MAX = 20;

/**
 * Its counts also have `blockedMs`: for how long participants that had voted yes waited for a coordinator that was down, added up over all
 * participants. No rule forbids this, because two-phase commit cannot avoid it.
 */
export const atomicCommitment: Checker = {
  name: 'atomic-commitment',
  description: 'Every transaction is committed by all its participants or by none, and only if all of them voted yes.',
  about,
  rules,
  words: ['prepare', 'vote', 'decide', 'transaction', 'participants', 'votedYes', 'commit'],
  open: (context) => traceSession(context, new AtomicCommitmentSession(context)),
};

/** Transactions are checked when all events are known, so the order in which the events of different nodes arrive does not matter. */
class AtomicCommitmentSession implements TraceReader {
  readonly #transactionsMax: number;
  readonly #transactions = new Map<Json, Transaction>();
  readonly #outages = new Outages();
  /** Why not everything could be checked. */
  #blindSpot: string | undefined;

  constructor({ plan }: CheckContext) {
    this.#transactionsMax = Math.floor(plan.limits.checkerMemoryBytes / BYTES_PER_TRANSACTION);
  }

  event(event: TraceEvent): void {
    this.#outages.add(event);
    if (event.event === 'prepare') this.#transactionOf(event).begin = event;
    if (event.event === 'vote') this.#transactionOf(event).votes.push(event);
    if (event.event === 'decide') this.#transactionOf(event).decisions.push(event);
  }

  finish(gap: string | undefined): CheckerResult {
    const blindSpot = gap ?? this.#blindSpot;
    const counts = { 'same-decision': 0, 'no-reversal': 0, 'commit-needs-votes': 0, 'votes-commit': 0, blockedMs: 0 };
    const findings: Finding[] = [];
    for (const transaction of this.#transactions.values()) {
      for (const [rule, violation] of evaluate(transaction, blindSpot === undefined)) {
        counts[rule] += 1;
        const hasRoom = findings.length < FINDINGS_MAX || !findings.some((each) => each.rule === rule);
        if (violation !== undefined && hasRoom) findings.push({ rule, ...violation });
      }
    }
    counts.blockedMs = roundMs(this.#outages.blockedMs([...this.#transactions.values()]));
    return withVerdict({ findings, counts }, blindSpot ?? (this.#transactions.size === 0 ? 'the trace has no transaction' : undefined));
  }

  #transactionOf({ transaction = null }: TraceEvent): Transaction {
    const known = this.#transactions.get(transaction);
    if (known !== undefined) return known;
    const added: Transaction = { votes: [], decisions: [] };
    if (this.#transactions.size < this.#transactionsMax) this.#transactions.set(transaction, added);
    else
      this.#blindSpot ??=
        'the memory budget of the checker (plan.limits.checkerMemoryBytes) was spent, so later transactions were not checked';
    return added;
  }
}

type Violation = Omit<Finding, 'rule'>;

/** Checks a transaction by every rule that applies to it. `isComplete`: no event is missing, so a vote that is not there was not given. */
function evaluate({ begin, votes, decisions }: Transaction, isComplete: boolean): [RuleName, Violation | undefined][] {
  const commits = decisions.filter(({ commit }) => commit === true);
  const aborts = decisions.filter(({ commit }) => commit === false);
  const pairs = commits.flatMap((commit) => aborts.map((abort) => [commit, abort] as const));
  const evaluated: [RuleName, Violation | undefined][] = [];
  if (decisions.length > 1) {
    const apart = pairs.find(([commit, abort]) => commit.node !== abort.node);
    const reversed = pairs.find(([commit, abort]) => commit.node === abort.node);
    evaluated.push(['same-decision', apart && describe(apart, `${apart[0].node} committed`, `and ${apart[1].node} aborted it`)]);
    evaluated.push(['no-reversal', reversed && describe(reversed, `${reversed[0].node} both committed and aborted`)]);
  }
  if (begin === undefined) return evaluated;
  const participants = begin['participants'] as readonly NodeId[];
  const [commit] = commits;
  if (commit !== undefined) {
    const no = votes.find(({ yes }) => yes === false);
    const silent = isComplete ? participants.find((participant) => !votes.some(({ node }) => node === participant)) : undefined;
    const start = `${commit.node} committed`;
    if (no !== undefined) evaluated.push(['commit-needs-votes', describe([no, commit], start, `although ${no.node} voted no`)]);
    else if (silent !== undefined)
      evaluated.push(['commit-needs-votes', describe([begin, commit], start, `although ${silent} did not vote`)]);
    else evaluated.push(['commit-needs-votes', undefined]);
  }
  const informed = decisions.find(({ votedYes }) => Array.isArray(votedYes) && votedYes.length === participants.length);
  if (informed !== undefined) {
    const why = 'although it got a yes from all participants';
    evaluated.push(['votes-commit', informed['commit'] === true ? undefined : describe([informed], `${informed.node} aborted`, why)]);
  }
  return evaluated;
}

function describe(events: readonly TraceEvent[], start: string, end = ''): Violation {
  const title = [start, `transaction ${String(events[0]?.['transaction'])}`, end].join(' ').trimEnd();
  return { title, message: `${title}.`, trace: events.map(referTo) };
}

/** The times at which nodes were down: from the last event of a boot to the first one of the next. */
class Outages {
  readonly #last = new Map<NodeId, TraceEvent>();
  readonly #outages: { readonly node: NodeId; readonly fromMs: Ms; readonly toMs: Ms }[] = [];

  add(event: TraceEvent): void {
    const last = this.#last.get(event.node);
    if (last !== undefined && last.boot < event.boot) this.#outages.push({ node: event.node, fromMs: last.at, toMs: event.at });
    this.#last.set(event.node, event);
  }

  /** How long participants that had voted yes waited for a coordinator that was down. Several transactions of a participant count once. */
  blockedMs(transactions: readonly Transaction[]): Ms {
    const coordinators = new Set(transactions.map(({ begin }) => begin?.node));
    const waits = transactions.flatMap(({ votes, decisions }) =>
      votes.flatMap(({ node, yes, at }) => {
        const decision = decisions.find((each) => each.node === node);
        return yes === true && decision !== undefined ? [{ node, fromMs: at, toMs: decision.at }] : [];
      }),
    );
    let blockedMs = 0;
    for (const outage of this.#outages.filter(({ node }) => coordinators.has(node))) {
      const longest = new Map<NodeId, Ms>();
      for (const { node, fromMs, toMs } of waits) {
        if (node === outage.node) continue;
        const waitedMs = Math.min(toMs, outage.toMs) - Math.max(fromMs, outage.fromMs);
        longest.set(node, Math.max(waitedMs, longest.get(node) ?? 0));
      }
      for (const waitedMs of longest.values()) blockedMs += waitedMs;
    }
    return blockedMs;
  }
}
