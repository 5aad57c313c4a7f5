/** The kinds of anomalies, the levels that forbid each, and the collection of those that a check has found. */
import type { ConsistencyLevel } from '../../src/core/index.ts';
import type { Link } from './graph.ts';
import { impliesAny } from './levels.ts';

/** The order that an anomaly needs besides the data: none, that of each client, or real time. */
export const orders = ['data', 'process', 'realtime'] as const;
export type Order = (typeof orders)[number];

export interface AnomalyKind {
  /** Elle's name, where Elle has one. */
  readonly name: string;
  readonly commonName: string;
  /** The name of the anomaly if it needs the order of a client or real time. */
  readonly commonNameWithOrder?: string;
  /** The property that the anomaly breaks. */
  readonly holds: string;
  /** A clause in the past tense. */
  readonly title: string;
  /** Only for an anomaly of predicates: the anomaly of items after which it ranks. */
  readonly follows?: Rule;
  /** The weakest levels that forbid it. */
  readonly forbiddenBy: Readonly<Partial<Record<Order, readonly ConsistencyLevel[]>>>;
}

export type Rule =
  | 'unwritten-value'
  | 'duplicate-elements'
  | 'acknowledged-write-lost'
  | 'cyclic-versions'
  | 'g0'
  | 'g1a'
  | 'dirty-update'
  | 'g1b'
  | 'future-read'
  | 'g1c'
  | 'incompatible-order'
  | 'missed-own-write'
  | 'lost-update'
  | 'g-single-item'
  | 'non-repeatable-read'
  | 'non-monotonic-read'
  | 'fractured-read'
  | 'causality-violation'
  | 'write-conflict'
  | 'g-nonadjacent-item'
  | 'g2-item'
  | 'predicate-mismatch'
  | 'predicate-read-miss'
  | 'g-single'
  | 'g-nonadjacent'
  | 'g2';

const everyLevel = { data: ['read-uncommitted'] } as const;
const readCommitted = { data: ['read-committed'] } as const;
const snapshotsWithOrder = { process: ['strong-session-snapshot-isolation'], realtime: ['strong-snapshot-isolation'] } as const;

/** The worst first, and then those of predicates. */
export const anomalyKinds: Readonly<Record<Rule, AnomalyKind>> = {
  'unwritten-value': {
    name: 'unwritten-value',
    commonName: 'garbage read',
    holds: 'Every value that is read was written to that key.',
    title: 'a transaction read a value that nobody wrote to that key',
    forbiddenBy: everyLevel,
  },
  'duplicate-elements': {
    name: 'duplicate-elements',
    commonName: 'write applied twice',
    holds: 'No list holds an element twice.',
    title: 'an append was applied twice',
    forbiddenBy: everyLevel,
  },
  'acknowledged-write-lost': {
    name: 'lost-write',
    commonName: 'lost commit',
    holds: 'The longest final read of a key has every committed append; of a written register, a value.',
    title: 'a committed write was lost',
    forbiddenBy: everyLevel,
  },
  'cyclic-versions': {
    name: 'cyclic-versions',
    commonName: 'no version order',
    holds: 'The values of a key have one order.',
    title: 'the values of a key were seen in an impossible order',
    forbiddenBy: { ...everyLevel, ...snapshotsWithOrder },
  },
  g0: {
    name: 'G0',
    commonName: 'write cycle',
    commonNameWithOrder: 'writes out of order',
    holds: 'Write dependencies form no cycle.',
    title: 'writes took effect in an impossible order',
    forbiddenBy: { ...everyLevel, process: ['strong-session-read-uncommitted'], realtime: ['strong-read-uncommitted'] },
  },
  g1a: {
    name: 'G1a',
    commonName: 'aborted read',
    holds: 'No write of a failed transaction is read.',
    title: 'a transaction read the write of a failed one',
    forbiddenBy: readCommitted,
  },
  'dirty-update': {
    name: 'dirty-update',
    commonName: 'write on aborted data',
    holds: 'No committed append follows that of a failed transaction.',
    title: 'a transaction built on the write of a failed one',
    forbiddenBy: readCommitted,
  },
  g1b: {
    name: 'G1b',
    commonName: 'intermediate read',
    holds: 'Of the writes of another transaction to a key, only the last is read.',
    title: 'a transaction read an intermediate state of another',
    forbiddenBy: readCommitted,
  },
  'future-read': {
    name: 'future-read',
    commonName: 'read of its own later write',
    holds: 'No transaction reads what it writes later.',
    title: 'a transaction read a value before writing it',
    forbiddenBy: readCommitted,
  },
  g1c: {
    name: 'G1c',
    commonName: 'circular information flow',
    holds: 'Write and read dependencies form no cycle.',
    title: 'information flowed in a circle',
    forbiddenBy: { ...readCommitted, process: ['strong-session-read-committed'], realtime: ['strong-read-committed'] },
  },
  'incompatible-order': {
    name: 'incompatible-order',
    commonName: 'diverging lists',
    holds: 'Of two reads of a list, one is a prefix of the other.',
    title: 'two reads showed diverging versions of a list',
    forbiddenBy: readCommitted,
  },
  'missed-own-write': {
    name: 'internal',
    commonName: 'missed own write',
    holds: "A read returns its transaction's last write to the key, if there is one.",
    title: 'a transaction did not read its own write',
    forbiddenBy: readCommitted,
  },
  'lost-update': {
    name: 'lost-update',
    commonName: 'lost update',
    holds: 'No other write to a key comes between the version that a transaction read and its own write.',
    title: 'two transactions updated the same version',
    forbiddenBy: { data: ['cursor-stability', 'update-atomic'] },
  },
  'g-single-item': {
    name: 'G-single-item',
    commonName: 'read skew',
    commonNameWithOrder: 'stale read',
    holds: 'No cycle has exactly one anti-dependency.',
    title: 'a transaction missed a write that came before it',
    forbiddenBy: { data: ['consistent-view', 'repeatable-read'], ...snapshotsWithOrder },
  },
  'non-repeatable-read': {
    name: 'internal',
    commonName: 'non-repeatable read',
    holds: 'Between two reads of a transaction, a key changes only by its own writes.',
    title: 'a key changed between two reads of a transaction',
    forbiddenBy: { data: ['read-atomic', 'consistent-view', 'repeatable-read'] },
  },
  'non-monotonic-read': {
    name: 'non-monotonic-read',
    commonName: 'observed transaction vanishes',
    holds: 'After a transaction has read a write of another, it reads nothing older than the writes of that one.',
    title: 'a transaction lost sight of one that it had seen',
    forbiddenBy: { data: ['monotonic-atomic-view'], process: ['biswas-enea-read-committed'] },
  },
  'fractured-read': {
    name: 'fractured-read',
    commonName: 'partly visible transaction',
    commonNameWithOrder: 'earlier transaction not visible',
    holds: 'A transaction that reads a write of another reads nothing older than the writes of that one.',
    title: 'a transaction missed a write of one that was visible to it',
    forbiddenBy: { data: ['read-atomic', 'consistent-view', 'repeatable-read'], process: ['biswas-enea-read-atomic'] },
  },
  'causality-violation': {
    name: 'causality-violation',
    commonName: 'effect without its cause',
    holds: 'A transaction reads nothing older than the writes of its causal predecessors.',
    title: 'a transaction missed a write that it causally depends on',
    forbiddenBy: { data: ['causal-cerone', 'consistent-view', 'repeatable-read'], process: ['causal'] },
  },
  'write-conflict': {
    name: 'G-single-item',
    commonName: 'write conflict',
    holds: 'Of two transactions that write one key, the later reads nothing older than the writes of the earlier.',
    title: 'a transaction overwrote one whose writes it had missed',
    forbiddenBy: { data: ['update-atomic', 'consistent-view', 'repeatable-read'] },
  },
  'g-nonadjacent-item': {
    name: 'G-nonadjacent-item',
    commonName: 'long fork',
    holds: 'No cycle has several anti-dependencies of which none follows another.',
    title: 'transactions saw writes in different orders',
    forbiddenBy: { data: ['snapshot-isolation', 'repeatable-read'], ...snapshotsWithOrder },
  },
  'g2-item': {
    name: 'G2-item',
    commonName: 'write skew',
    holds: 'No cycle has two consecutive anti-dependencies.',
    title: "transactions missed each other's writes",
    forbiddenBy: { data: ['repeatable-read'], process: ['strong-session-serializable'], realtime: ['strict-serializable'] },
  },
  'predicate-mismatch': {
    name: 'predicate-mismatch',
    commonName: 'row that does not match',
    holds: 'A predicate read returns only rows that match.',
    title: 'a predicate read returned a row that does not match',
    follows: 'unwritten-value',
    forbiddenBy: everyLevel,
  },
  'predicate-read-miss': {
    name: 'predicate-read-miss',
    commonName: 'missing row',
    holds: 'A predicate read returns an initial row whose versions all match.',
    title: 'a predicate read missed a row that always matched',
    follows: 'lost-update',
    forbiddenBy: { data: ['consistent-view'] },
  },
  'g-single': {
    name: 'G-single',
    commonName: 'phantom',
    commonNameWithOrder: 'stale predicate read',
    holds: 'No cycle has exactly one anti-dependency, which is of a predicate.',
    title: 'a predicate read missed a write that came before it',
    follows: 'write-conflict',
    forbiddenBy: { data: ['consistent-view'], ...snapshotsWithOrder },
  },
  'g-nonadjacent': {
    name: 'G-nonadjacent',
    commonName: 'long fork of predicates',
    holds: 'No cycle has several anti-dependencies of which none follows another, with one of a predicate.',
    title: 'predicate reads saw writes in different orders',
    follows: 'g-nonadjacent-item',
    forbiddenBy: { data: ['snapshot-isolation'], ...snapshotsWithOrder },
  },
  g2: {
    name: 'G2',
    commonName: 'write skew by a phantom',
    holds: 'No cycle has two consecutive anti-dependencies, with one of a predicate.',
    title: "transactions missed each other's rows",
    follows: 'g2-item',
    forbiddenBy: { data: ['serializable'], process: ['strong-session-serializable'], realtime: ['strict-serializable'] },
  },
};

const allRules = Object.keys(anomalyKinds) as Rule[];
/** Those of items. */
export const rules: readonly Rule[] = allRules.filter((rule) => anomalyKinds[rule].follows === undefined);
export const predicateRules: readonly Rule[] = allRules.filter((rule) => !rules.includes(rule));

/** One example of an anomaly. */
export interface Witness {
  /** The steps that matter, besides those of the links. */
  readonly steps?: readonly number[];
  readonly links?: readonly Link[];
  /** The links are a cycle. */
  readonly isCycle?: boolean;
  /** In place of links, if the cycle depends on an order of writes that is unknown. */
  readonly cases?: readonly Case[];
  /** Transactions that the proof needs or its sentences name, besides those of its steps and links. */
  readonly support?: readonly number[];
  /** Absent for a cycle, whose conclusion is always the same. */
  readonly conclusion?: string;
}

/** One order of two writes to a key. See `CaseView`. */
export interface Case {
  readonly label: string;
  readonly earlier: number;
  readonly later: number;
  readonly assumption: string;
  readonly links: readonly Link[];
}

export interface Anomaly extends Witness {
  readonly rule: Rule;
  readonly order: Order;
  /** It takes a transaction of unknown outcome for committed because its write was read. Read uncommitted does not allow that inference. */
  readonly presumesCommit: boolean;
}

export function nameOfAnomaly({ rule, order }: Pick<Anomaly, 'rule' | 'order'>): string {
  const { name } = anomalyKinds[rule];
  return order === 'data' || rule === 'cyclic-versions' ? name : `${name}-${order}`;
}

/** Each name that a finding of this rule can have: `write skew (G2-item)`. */
export function namesOfRule(rule: Rule): string[] {
  const { commonName, commonNameWithOrder = commonName } = anomalyKinds[rule];
  const orders = ['data', 'process', 'realtime'] as const;
  return orders.map((order) => `${order === 'data' ? commonName : commonNameWithOrder} (${nameOfAnomaly({ rule, order })})`);
}

export function forbiddenBy({ rule, order, presumesCommit }: Omit<Anomaly, keyof Witness>): readonly ConsistencyLevel[] {
  return anomalyKinds[presumesCommit ? 'g1c' : rule].forbiddenBy[order] ?? [];
}

/** Keeps one witness for each kind and order. */
export class Anomalies {
  private readonly found: Anomaly[] = [];

  /** Builds the witness only for the first anomaly of its kind. */
  note(rule: Rule, witness: () => Witness, presumesCommit = false): void {
    const isKnown = this.found.some((known) => known.rule === rule && known.order === 'data' && (presumesCommit || !known.presumesCommit));
    if (!isKnown) this.add({ rule, order: 'data', presumesCommit, ...witness() });
  }

  /** Replaces an earlier witness if more levels forbid this one, or else if it is shorter. */
  add(anomaly: Anomaly): void {
    const at = this.found.findIndex(({ rule, order }) => rule === anomaly.rule && order === anomaly.order);
    const known = this.found[at];
    if (known === undefined) this.found.push(anomaly);
    else if (known.presumesCommit === anomaly.presumesCommit ? countWitnessLinks(anomaly) < countWitnessLinks(known) : known.presumesCommit)
      this.found[at] = anomaly;
  }

  /** Of several that then have one rule, a cycle stays, because it explains most. */
  rename(rename: (anomaly: Anomaly) => Anomaly): void {
    const renamed = this.found.splice(0).map(rename);
    for (const anomaly of renamed.toSorted((a, b) => Number(b.isCycle === true) - Number(a.isCycle === true)))
      if (!this.has(anomaly.rule, anomaly.order)) this.found.push(anomaly);
  }

  refutes(level: ConsistencyLevel): boolean {
    return this.found.some((anomaly) => impliesAny(level, forbiddenBy(anomaly)));
  }

  has(rule: Rule, order: Order): boolean {
    return this.found.some((anomaly) => anomaly.rule === rule && anomaly.order === order);
  }

  /** The worst first: those of the data alone, and then those that need an order. */
  sorted(): Anomaly[] {
    return [...this.found].sort((a, b) => anomalyRank(a) - anomalyRank(b));
  }
}

/** A register's versions are cyclic only by inference. A cycle of transactions explains the same more directly, so it comes first. */
export function anomalyRank({ rule, order }: Pick<Anomaly, 'rule' | 'order'>): number {
  const { follows } = anomalyKinds[rule];
  if (follows !== undefined) return anomalyRank({ rule: follows, order }) + 0.5;
  const place = rule === 'cyclic-versions' && order !== 'data' ? rules.length : rules.indexOf(rule);
  return orders.indexOf(order) * (rules.length + 1) + place;
}

/**
 * A violation of visibility is a special case of G-single-item. Beside that, it only tells which further levels are refuted. And a cycle that
 * needs an order of time adds nothing to the same anomaly of the same transactions without it.
 */
export function withoutRepetitions(sorted: readonly Anomaly[]): Anomaly[] {
  const single = sorted.findIndex(({ rule }) => rule === 'g-single-item');
  const special: readonly Rule[] = ['non-monotonic-read', 'fractured-read', 'causality-violation', 'write-conflict'];
  const isRepeated = ({ rule, links }: Anomaly, i: number): boolean =>
    sorted.slice(0, i).some((worse) => worse.rule === rule && links?.every(({ from }) => worse.support?.includes(from)));
  return sorted.filter((anomaly, i) => (single === -1 || i < single || !special.includes(anomaly.rule)) && !isRepeated(anomaly, i));
}

function countWitnessLinks({ links = [] }: Witness): number {
  return links.length;
}
