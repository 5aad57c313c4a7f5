import {
  type About,
  type CheckContext,
  type Checker,
  type CheckerResult,
  type CheckerRule,
  type Finding,
  type NodeId,
  referTo,
  type TraceEvent,
  type TraceReader,
  traceSession,
  withVerdict,
} from '../../src/core/index.ts';

const about: About = {
  property:
    'All replicas carry out the same batches in the same order, without leaving one out, and reach the same states. If they also say who voted: a batch was decided by a quorum of different replicas, and no later view replaces it.',
  broken: 'Two replicas that executed different batches in one slot; a batch that was decided with the votes of too few replicas.',
  cannotSee:
    'Whether the batches contain what clients asked for: `linearizability` finds that. The checker relies on the trace: `execute` (`slot`, `digest`) and `checkpoint` (`slot`, `digest` of the state), `boot` (`stable`: the slot whose state a replica starts with) and `restore` (`slot`: it got the state after this slot from another). Optionally `accept` (`view`, `slot`, `digest`) and `committed` (also `voters`), which needs messages of the type `commit` with the fields of `accept`.',
  from: 'Castro and Liskov, "Practical Byzantine Fault Tolerance and Proactive Recovery" (2002), section 4.',
};

const rules = {
  'one-per-slot': {
    holds: 'All replicas execute the same batch in a slot.',
    anomaly: 'agreement violated',
    title: 'two replicas executed different batches in one slot',
    why: 'From then on their states differ, and clients get contradictory answers.',
    rank: 1,
  },
  'equal-states': {
    holds: 'Replicas that have executed the same slots have the same state.',
    title: 'two replicas had different states after the same slot',
    why: 'A replica that restores such a state continues with wrong data.',
    rank: 2,
  },
  'committed-kept': {
    holds: 'A batch that was committed in one view is not replaced in a later one.',
    title: 'a view change replaced a committed batch',
    why: 'Some replica may have executed the first batch already, and clients may have seen its effect.',
    rank: 3,
  },
  certificate: {
    holds: 'A batch is committed only with the votes of a quorum of different replicas for this batch.',
    title: 'a batch was committed without a quorum',
    why: 'Another batch can then win the same slot, if some replicas lie or are not reached.',
    rank: 4,
  },
  'one-vote': {
    holds: 'A replica votes for one batch in each slot of a view, also after a restart.',
    anomaly: 'equivocation',
    title: 'a replica voted for two batches in one slot',
    why: 'Two different batches can then both get a quorum.',
    rank: 5,
  },
  'no-gap': {
    holds: 'A replica executes the slots in order, each of them once.',
    title: 'a replica left out a slot',
    why: 'It never carries out what the others carry out there.',
    rank: 6,
  },
} satisfies Record<string, CheckerRule>;

type RuleName = keyof typeof rules;

/** Maximum number of findings of one rule. */
const FINDINGS_MAX = 5;

export const agreement: Checker = {
  name: 'agreement',
  description: 'All replicas execute the same batches in the same order, even if some of them are Byzantine.',
  about,
  rules,
  words: ['execute', 'checkpoint', 'restore', 'accept', 'voters', 'stable'],
  open: (context) => traceSession(context, new AgreementSession(context)),
};

class AgreementSession implements TraceReader {
  readonly #found: (finding: Finding) => void;
  /** The votes that decide among `n` replicas, of which a third may lie. */
  readonly #quorum: number;
  readonly #executed = new Map<number, TraceEvent>();
  readonly #states = new Map<number, TraceEvent>();
  /** For each slot: the batches that were committed and accepted, one event for each batch and view. */
  readonly #batches = new Map<number, { readonly committed: TraceEvent[]; readonly accepted: TraceEvent[] }>();
  /** Decisions whose votes are counted at the end: the events of different nodes arrive in any order. */
  readonly #decisions: TraceEvent[] = [];
  /** What each replica has accepted, by replica, view and slot. */
  readonly #accepted = new Map<string, TraceEvent>();
  /** The newest slot of each replica. Undefined after a boot whose state is unknown. */
  readonly #newest = new Map<NodeId, number | undefined>();
  /** Votes by sender, receiver and content. */
  readonly #votes = new Set<string>();
  /** What each replica has said about a slot: the first message of each kind with each digest, and who got one. */
  readonly #statements = new Map<number, Map<string, Statement>>();
  readonly #findings: Finding[] = [];
  readonly #counts = Object.fromEntries(Object.keys(rules).map((rule) => [rule, 0])) as Record<RuleName, number>;

  constructor({ plan, found }: CheckContext) {
    const { length } = plan.system.nodes;
    this.#quorum = Math.ceil((length + Math.floor((length - 1) / 3) + 1) / 2);
    this.#found = found;
  }

  event(event: TraceEvent): void {
    const { node } = event;
    const slot = Number(event['slot']);
    switch (event.event) {
      case 'boot':
        this.#newest.set(node, typeof event['stable'] === 'number' ? event['stable'] : undefined);
        return;
      case 'restore':
        this.#newest.set(node, slot);
        return;
      case 'execute':
        this.#checkOrder(event, slot);
        return this.#compare(
          'one-per-slot',
          this.#executed,
          event,
          (other) => `${other.node} and ${node} executed different batches in slot ${slot}`,
        );
      case 'checkpoint':
        return this.#compare(
          'equal-states',
          this.#states,
          event,
          (other) => `${other.node} and ${node} had different states after slot ${slot}`,
        );
      case 'send':
        if (event['type'] === 'commit') this.#votes.add(voteOf(node, String(event['to']), event));
        if (typeof event['slot'] === 'number' && typeof event['view'] === 'number') this.#note(event, slot);
        return;
      case 'accept':
        this.#checkVote(event, slot);
        return this.#checkKept(event, slot);
      case 'committed':
        this.#decisions.push(event);
        return this.#checkKept(event, slot);
    }
  }

  finish(blindSpot: string | undefined): CheckerResult {
    // A vote that is missing in the trace may have been given.
    if (blindSpot === undefined) for (const event of this.#decisions) this.#checkCertificate(event, Number(event['slot']));
    const reason = blindSpot ?? (this.#executed.size === 0 ? 'no replica executed a batch' : undefined);
    return withVerdict({ findings: this.#findings, counts: this.#counts }, reason);
  }

  #checkOrder(event: TraceEvent, slot: number): void {
    const newest = this.#newest.get(event.node);
    this.#counts['no-gap'] += 1;
    this.#newest.set(event.node, slot);
    if (newest !== undefined && slot !== newest + 1)
      this.#report('no-gap', [event], `${event.node} executed slot ${slot} directly after slot ${newest}`);
  }

  /** Compares the digest with the first one that a replica reported for this slot. */
  #compare(rule: RuleName, known: Map<number, TraceEvent>, event: TraceEvent, describe: (other: TraceEvent) => string): void {
    const slot = Number(event['slot']);
    const other = known.get(slot);
    this.#counts[rule] += 1;
    if (other === undefined) known.set(slot, event);
    else if (other['digest'] !== event['digest']) this.#report(rule, [other, event], describe(other), this.#contradictionsIn(slot));
  }

  #checkVote(event: TraceEvent, slot: number): void {
    const vote = `${event.node} ${event['view']} ${slot}`;
    const other = this.#accepted.get(vote);
    this.#counts['one-vote'] += 1;
    if (other === undefined) this.#accepted.set(vote, event);
    else if (other['digest'] !== event['digest'])
      this.#report('one-vote', [other, event], `${event.node} voted for two batches in slot ${slot} of view ${event['view']}`);
  }

  /** No batch may be accepted in a later view than that in which another one was committed. The two events may arrive in any order. */
  #checkKept(event: TraceEvent, slot: number): void {
    const { committed, accepted } = this.#batches.get(slot) ?? { committed: [], accepted: [] };
    this.#batches.set(slot, { committed, accepted });
    const isCommit = event.event === 'committed';
    const known = isCommit ? committed : accepted;
    this.#counts['committed-kept'] += 1;
    if (known.some(({ view, digest }) => view === event['view'] && digest === event['digest'])) return;
    known.push(event);
    for (const other of isCommit ? accepted : committed) {
      const [kept, replaced] = isCommit ? [event, other] : [other, event];
      if (kept['digest'] === replaced['digest'] || Number(replaced['view']) <= Number(kept['view'])) continue;
      return this.#report(
        'committed-kept',
        [kept, replaced],
        `${replaced.node} accepted another batch for slot ${slot} in view ${replaced['view']}, although ${kept.node} had committed one in view ${kept['view']}`,
      );
    }
  }

  #checkCertificate(event: TraceEvent, slot: number): void {
    const { node, voters } = event;
    const named = Array.isArray(voters) ? voters.map(String) : [];
    const real = new Set(named.filter((voter) => voter === node || this.#votes.has(voteOf(voter, node, event))));
    this.#counts.certificate += 1;
    if (real.size >= this.#quorum) return;
    const got = real.size === new Set(named).size ? '' : `, although it counted ${named.length}`;
    this.#report(
      'certificate',
      [event],
      `${node} committed a batch in slot ${slot} with the votes of ${real.size} replicas for it (${[...real].join(', ')})${got}; ${this.#quorum} are needed`,
    );
  }

  #note(event: TraceEvent, slot: number): void {
    const said = this.#statements.get(slot) ?? new Map<string, Statement>();
    this.#statements.set(slot, said);
    const what = [event.node, event['view'], event['type'], event['digest']].join(' ');
    const same = said.get(what);
    if (same === undefined) said.set(what, { event, to: new Set([String(event['to'])]) });
    else same.to.add(String(event['to']));
  }

  /** For each replica that said two things about a slot in one view: its first contradiction, that of a primary first, as it causes the rest. */
  #contradictionsIn(slot: number): Contradiction[] {
    const said = [...(this.#statements.get(slot)?.values() ?? [])].sort((a, b) => Number(isProposal(b)) - Number(isProposal(a)));
    const first = new Map<NodeId, Contradiction>();
    for (const [i, one] of said.entries())
      for (const other of said.slice(i + 1)) {
        const { node, view, type } = one.event;
        const isAbout = other.event.node === node && other.event['view'] === view && other.event['type'] === type;
        if (isAbout && !first.has(node)) first.set(node, [one, other]);
      }
    return [...first.values()];
  }

  #report(rule: RuleName, events: readonly TraceEvent[], title: string, contradictions: readonly Contradiction[] = []): void {
    if (this.#findings.filter((finding) => finding.rule === rule).length >= FINDINGS_MAX) return;
    const cited = [...events, ...contradictions.flat().map(({ event }) => event)];
    const [cause] = contradictions;
    const finding: Finding = {
      rule,
      title,
      message: [`${title}.`, ...contradictions.map(describeContradiction)].join(' '),
      trace: cited.map(referTo),
      ...(cause === undefined ? {} : { node: cause[0].event.node }),
    };
    this.#findings.push(finding);
    this.#found(finding);
  }
}

/** What a replica has sent: the first such event, and all who got it. */
interface Statement {
  readonly event: TraceEvent;
  readonly to: Set<NodeId>;
}

/** Two messages of one replica that cannot both be honest. */
type Contradiction = readonly [Statement, Statement];

function isProposal({ event }: Statement): boolean {
  return event['type'] === 'pre-prepare';
}

/** For example `n1 contradicted itself: it sent n2 and n4 its pre-prepare for batch 3f2a, but n3 one for batch 91cc.` */
function describeContradiction([one, other]: Contradiction): string {
  const { node, type } = one.event;
  const [a, b] = [one, other].map(({ event }) => `batch ${String(event['digest']).slice(0, 6)}`);
  const both = new Set([...one.to].filter((receiver) => other.to.has(receiver)));
  const sent =
    both.size > 0
      ? `${joinNodeNames(both)} both its ${String(type)} for ${a} and one for ${b}`
      : `${joinNodeNames(one.to)} its ${String(type)} for ${a}, but ${joinNodeNames(other.to)} one for ${b}`;
  return `${node} contradicted itself: it sent ${sent}.`;
}

function joinNodeNames(nodes: ReadonlySet<NodeId>): string {
  const names = [...nodes].sort();
  return names.length < 2 ? names.join('') : `${names.slice(0, -1).join(', ')} and ${names.at(-1)}`;
}

function voteOf(from: NodeId, to: NodeId, { view, slot, digest }: TraceEvent): string {
  return [from, to, view, slot, digest].join(' ');
}
