import {
  type About,
  type Checker,
  type CheckerResult,
  type CheckerRule,
  type Finding,
  getOrInsert,
  type NodeId,
  numberIn,
  referTo,
  type TraceEvent,
  type TraceReader,
  traceSession,
  withSkippedRules,
} from '../../src/core/index.ts';

const about: About = {
  property:
    'At most one node is in the critical section. Nodes enter in the order of their requests: by timestamp, then by name. Each entry has a request to every other node and a reply from every other node, which are 2(n-1) messages.',
  broken:
    'Two nodes in the critical section, a later request that entered first, or an entry without a permission, which may do no harm for a long time.',
  cannotSee:
    'A request that never enters, which is left to `converged` of the system. The clients: a node may tell two of them that they hold the lock, which `linearizability` finds. The traces must have comparable times, as on one machine.',
  from: 'Ricart and Agrawala, "An optimal algorithm for mutual exclusion in computer networks" (1981).',
};

const rules = {
  'two-inside': {
    holds: 'While a node is in the critical section, no other node enters it.',
    anomaly: 'mutual exclusion violated',
    title: 'two nodes were inside the same lock',
    why: 'Both of them may let a client use what the lock protects.',
    rank: 1,
  },
  'out-of-order': {
    holds: 'A node enters after all nodes whose requests for the lock are earlier.',
    title: 'a later request entered first',
    why: 'If requests can be overtaken, a node may wait for ever.',
    rank: 3,
  },
  'no-permission': {
    holds: 'A node enters a lock only after every other node has replied to this very request.',
    title: 'a node entered without the permission of another one',
    why: 'The other node may be inside.',
    rank: 2,
  },
} satisfies Record<string, CheckerRule>;

type Rule = keyof typeof rules;

/**
 * The trace events that it reads: `enter` and `leave` with the `lock` and the `timestamp` of the node's request, and the `send` events of
 * messages `request` and `reply` with the same two fields. An entry without a timestamp has no place in the order, and any earlier reply
 * for its lock counts as its permission.
 */
export const mutualExclusion: Checker = {
  name: 'mutual-exclusion',
  description: 'One node at a time is in the critical section, in request order, with the permission of all others.',
  about,
  rules,
  words: ['request', 'reply', 'enter', 'leave', 'lock', 'timestamp'],
  open: (context) => traceSession(context, new MutualExclusionSession(context.plan.system.nodes)),
};

/** A stay of a node inside a lock. */
interface Visit {
  readonly enter: TraceEvent;
  leftAt: number;
}

/** More findings of one rule are counted, but not listed. */
const FINDINGS_MAX = 10;

class MutualExclusionSession implements TraceReader {
  readonly #nodes: readonly NodeId[];
  /** By lock, in the order in which the events come. */
  readonly #visits = new Map<string, Visit[]>();
  /** When each message was sent for the first time. */
  readonly #sentAt = new Map<string, number>();
  /** When each node first replied to another one about a lock, whatever the request. */
  readonly #firstReplyAt = new Map<string, number>();
  /** The time of the first event of each boot, by `node/boot`. */
  readonly #bootedAt = new Map<string, number>();
  /** Requests and replies of all entries, without repeated ones. */
  #messages = 0;
  #repeated = 0;

  constructor(nodes: readonly NodeId[]) {
    this.#nodes = nodes;
  }

  event(event: TraceEvent): void {
    getOrInsert(this.#bootedAt, `${event.node}/${event.boot}`, () => event.at);
    const visits = this.#visitsOf(event);
    if (event.event === 'enter') visits.push({ enter: event, leftAt: Number.POSITIVE_INFINITY });
    else if (event.event === 'leave') {
      const visit = visits.findLast(({ enter }) => enter.node === event.node);
      if (visit !== undefined) visit.leftAt = event.at;
    } else if (event.event === 'send' && (event['type'] === 'request' || event['type'] === 'reply')) {
      const message = messageId(event['type'], event.node, event['to'], event);
      if (this.#sentAt.has(message)) this.#repeated += 1;
      else this.#sentAt.set(message, event.at);
      if (event['type'] === 'reply') getOrInsert(this.#firstReplyAt, pairId(event.node, event['to'], event), () => event.at);
    }
  }

  finish(reason: string | undefined): CheckerResult {
    if (reason !== undefined) return { verdict: 'unknown', reason, findings: [] };
    const entries = [...this.#visits.values()].reduce((sum, { length }) => sum + length, 0);
    if (entries === 0) return { verdict: 'unknown', reason: 'no trace has an `enter` event with a `lock`', findings: [] };
    const stamped = [...this.#visits.values()].flat().filter(({ enter }) => hasTimestamp(enter)).length;
    this.#endVisitsAtRestarts();
    const findings = [...this.#visits.values()].flatMap((visits) => this.#check(visits));
    const shown = findings.filter(({ rule }, i) => findings.slice(0, i).filter((other) => other.rule === rule).length < FINDINGS_MAX);
    const result: CheckerResult = {
      verdict: findings.length === 0 ? 'valid' : 'invalid',
      ...(findings.length === 0 ? {} : { reason: `rules were broken ${findings.length} times in ${entries} entries` }),
      findings: shown,
      counts: {
        'two-inside': entries,
        'out-of-order': stamped,
        'no-permission': entries,
        entries,
        messages: this.#messages,
        repeatedMessages: this.#repeated,
      },
    };
    return withSkippedRules(result, stamped === 0 ? { 'out-of-order': 'a number in `timestamp` of `enter` events' } : {});
  }

  #visitsOf({ lock }: TraceEvent): Visit[] {
    return lock === undefined ? [] : getOrInsert(this.#visits, String(lock), () => []);
  }

  /** A holder that crashes writes no `leave`. One that recovers its lock, and leaves it in a later boot, keeps that time. */
  #endVisitsAtRestarts(): void {
    for (const visit of [...this.#visits.values()].flat()) {
      if (Number.isFinite(visit.leftAt)) continue;
      const { node, boot } = visit.enter;
      visit.leftAt = this.#bootedAt.get(`${node}/${boot + 1}`) ?? visit.leftAt;
    }
  }

  #check(visits: readonly Visit[]): Finding[] {
    const findings: Finding[] = [];
    let last: Visit | undefined;
    let latest: Visit | undefined;
    for (const visit of visits.toSorted((a, b) => a.enter.at - b.enter.at)) {
      const { node } = visit.enter;
      const add = (rule: Rule, title: string, other: TraceEvent): void => {
        const finding = lockFinding(rule, title, [other, visit.enter]);
        const [first, second] = isEarlier(other, visit.enter) ? [other, visit.enter] : [visit.enter, other];
        // Whoever asked first must let the other one wait.
        const isToBlame = hasTimestamp(first) && hasTimestamp(second) && this.#hasReplied(first.node, second);
        const message = `${finding.message} ${first.node} let ${second.node} in, although it had asked earlier itself.`;
        findings.push(isToBlame ? { ...finding, message, node: first.node } : finding);
      };
      if (last !== undefined && last.leftAt > visit.enter.at)
        add('two-inside', `${node} entered a lock while ${last.enter.node} was inside`, last.enter);
      if (last === undefined || visit.leftAt >= last.leftAt) last = visit;
      if (hasTimestamp(visit.enter)) {
        if (latest !== undefined && !isEarlier(latest.enter, visit.enter))
          add('out-of-order', `${node} entered a lock after ${latest.enter.node}, which had asked later`, latest.enter);
        else latest = visit;
      }
      const others = this.#nodes.filter((other) => other !== node);
      this.#messages += others.filter((other) => this.#sentAt.has(messageId('request', node, other, visit.enter))).length;
      this.#messages += others.filter((other) => this.#sentAt.has(messageId('reply', other, node, visit.enter))).length;
      const silent = others.filter((other) => !this.#hasReplied(other, visit.enter));
      if (silent.length > 0)
        findings.push({
          ...lockFinding('no-permission', `${node} entered a lock without a reply from ${silent.join(' and ')}`, [visit.enter]),
          node,
        });
    }
    return findings;
  }

  #hasReplied(from: NodeId, enter: TraceEvent): boolean {
    const sentAt = hasTimestamp(enter)
      ? this.#sentAt.get(messageId('reply', from, enter.node, enter))
      : this.#firstReplyAt.get(pairId(from, enter.node, enter));
    return sentAt !== undefined && sentAt <= enter.at;
  }
}

function messageId(type: string, from: NodeId, to: unknown, { lock, timestamp }: TraceEvent): string {
  return JSON.stringify([type, from, to, lock, timestamp]);
}

function pairId(from: NodeId, to: unknown, { lock }: TraceEvent): string {
  return JSON.stringify([from, to, lock]);
}

function hasTimestamp(event: TraceEvent): boolean {
  return numberIn(event, 'timestamp') !== undefined;
}

function isEarlier(a: TraceEvent, b: TraceEvent): boolean {
  const first = Number(a['timestamp']);
  const second = Number(b['timestamp']);
  return first < second || (first === second && a.node < b.node);
}

function lockFinding(rule: Rule, title: string, events: readonly TraceEvent[]): Finding {
  const lock = String(events[0]?.['lock']);
  const requests = events.map(({ node, timestamp }) => `${node}: ${timestamp}`).join(', ');
  const timestamps = events.every(hasTimestamp) ? ` (timestamps of the requests: ${requests})` : '';
  return {
    rule,
    title,
    message: `${title}: ${lock}${timestamps}.`,
    key: lock,
    trace: events.map(referTo),
  };
}
