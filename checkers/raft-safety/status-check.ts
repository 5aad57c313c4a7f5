import {
  faultKindOf,
  isFaultlinesKind,
  type NodeId,
  type NodeLog,
  type Observation,
  type Plan,
  possibleFaults,
  randomFaults,
} from '../../src/core/index.ts';
import { dateOf, describe, Facts, type Source } from './facts.ts';
import type { RuleContext } from './rule.ts';
import type { RuleName } from './rule-names.ts';

/** One answer of a node, about one group. */
export interface Poll extends Observation {
  readonly node: NodeId;
  readonly askedAtMs: number;
  readonly atMs: number;
  /** Undefined if the node was restarted while it was asked. */
  readonly boot: number | undefined;
}

/** What the faults of a run leave certain about restarts. */
export interface Restarts {
  /** Whether a program restarts only with a new boot. A module's own fault may restart it within one, unless it has a `purpose`. */
  readonly areCounted: boolean;
  /** Whether writes reach the file soon and stay there. */
  readonly areDisksPrompt: boolean;
  /** Whether disks keep what was synced. */
  readonly areDisksSound: boolean;
  readonly isSingleNode: boolean;
  /** How many polls take the time of one at the usual interval. Default: 1. */
  readonly pollFactor?: number;
}

export function restartGuarantees(plan: Plan): Restarts {
  const { system, aims } = plan;
  const kinds = possibleFaults(plan).map(({ kind }) => kind);
  const ofSystem = [...kinds, ...(aims?.scenarioFaults ?? [])].filter((name) => !isFaultlinesKind(name) && !randomFaults.has(name));
  const areCounted = ofSystem.every((name) => aims?.faultsWithPurpose?.includes(name) === true);
  const areDisksSound = !kinds.some((kind) => faultKindOf(kind)?.damagesDisk === true || faultKindOf(kind)?.isUnnoticeable === true);
  const delaysWrites = (kind: string): boolean => faultKindOf(kind)?.delaysWrites === true;
  return {
    areCounted,
    areDisksPrompt: areDisksSound && !kinds.some(delaysWrites),
    // A module's own fault may rebuild a node.
    areDisksSound: areDisksSound && areCounted,
    isSingleNode: system.nodes.length === 1,
    pollFactor: USUAL_POLL_MS / (plan.phases.statusIntervalMs ?? USUAL_POLL_MS),
  };
}

/** A term may be in memory before it is on disk. It counts as stored once a node has answered this many polls in a row with it. */
const POLLS_UNTIL_STORED = 10;
const USUAL_POLL_MS = 200;

/** A program that a module's fault has killed stays down for this long. */
const PROGRAM_RESTART_MS = 1000;

interface Reached {
  readonly value: number;
  readonly source: Source;
}

interface PolledNode {
  last: Poll;
  /** How many polls in a row had the term of `last`. */
  pollsInTerm: number;
  /** The highest values in the boot of `last`. */
  term: Reached | undefined;
  committed: Reached | undefined;
  /** Whether two answers in a row had the same term in the boot of `last`. */
  isTermConfirmed: boolean;
  /** The highest term that every later boot must have. */
  storedTerm: Reached | undefined;
}

/**
 * Checks the statuses of one group. No rule compares the times of different nodes, so an answer may be late. Its fields may have been read
 * at different moments, as in a new role with the old term. So unless it is `atomic`, a pair of values counts only if two answers in a row
 * have it: one value was then read between two equal readings of the other, which never decreases. A term alone is
 * no pair, so one answer shows it.
 */
export class StatusCheck {
  readonly #context: RuleContext;
  readonly #restarts: Restarts;
  readonly #facts: Facts;
  readonly #boots = new Map<NodeId, number>();
  readonly #nodes = new Map<NodeId, PolledNode>();

  constructor(context: RuleContext, restarts: Restarts) {
    this.#context = context;
    this.#restarts = restarts;
    this.#facts = new Facts(context);
  }

  poll(poll: Poll): void {
    const { node, atMs, leads, epoch, state, progress } = poll;
    const source = { node, at: atMs, occasion: `status at ${(atMs / 1000).toFixed(1)} s`, isPoll: true } as const;
    this.#forgetIfRebuilt(poll);
    const known = this.#nodes.get(node);
    const last = known !== undefined && this.#isSameStart(known.last, poll) ? known.last : undefined;
    const polled = known ?? {
      last: poll,
      pollsInTerm: 0,
      term: undefined,
      committed: undefined,
      isTermConfirmed: false,
      storedTerm: undefined,
    };
    this.#nodes.set(node, polled);
    if (last === undefined) {
      polled.term = undefined;
      polled.committed = undefined;
      polled.isTermConfirmed = false;
    }
    polled.pollsInTerm = last?.epoch === epoch ? polled.pollsInTerm + 1 : 1;
    polled.last = poll;
    const confirming = poll.atomic === true ? poll : last;
    if (state !== undefined && confirming?.state?.index === state.index && confirming.state.hash === state.hash)
      this.#facts.state(state.index, state.hash, source);
    const committed = progress?.committed;
    if (committed !== undefined) {
      const atMost = Math.max(committed, confirming?.progress?.committed ?? Number.POSITIVE_INFINITY);
      if (Number.isFinite(atMost) || this.#restarts.areCounted)
        polled.committed = this.#raise(polled.committed, atMost, committed, source, 'commit index');
    }
    if (epoch === undefined) return;
    const isConfirmed = confirming?.epoch === epoch;
    if (isConfirmed) {
      // A node that has not loaded its state may report term 0, but it cannot lead in it.
      const isLeader = leads === true && confirming.leads === true && epoch > 0;
      if (isLeader) this.#facts.led(epoch, source);
      this.#checkStoredTerm(polled, epoch, isLeader, source);
      polled.isTermConfirmed = true;
    }
    if (isConfirmed || this.#countsAlone(poll, polled.term)) polled.term = this.#raise(polled.term, epoch, epoch, source, 'term');
  }

  /**
   * Whether one answer is enough to compare its term with the highest so far. A module's fault may restart a program unseen, a node may
   * report term 0 while it loads its state, and an answer that was asked for earlier may be older.
   */
  #countsAlone({ epoch, askedAtMs }: Poll, highest: Reached | undefined): boolean {
    if (!this.#restarts.areCounted || epoch === undefined || epoch <= 0) return false;
    return highest === undefined || epoch >= highest.value || askedAtMs >= highest.source.at;
  }

  /** The log of a node that has stopped. */
  log({ entries, committed = 0 }: NodeLog, node: NodeId, atMs: number): void {
    const source = { node, at: atMs, occasion: 'log after the run' };
    for (const [at, entry] of entries.entries()) {
      const previous = entries[at - 1];
      this.#facts.entry(entry, previous?.index === entry.index - 1 ? previous.term : undefined, source);
      if (entry.index <= committed) this.#facts.committed(entry.index, entry.term, entry.digest, source);
    }
  }

  #forgetIfRebuilt({ node, boot }: Poll): void {
    if (boot === undefined) return;
    if (this.#context.rebuilds.liesBetween(node, this.#boots.get(node) ?? 0, boot)) this.#nodes.delete(node);
    this.#boots.set(node, boot);
  }

  #isSameStart(earlier: Poll, later: Poll): boolean {
    if (later.boot === undefined || later.boot !== earlier.boot) return false;
    return this.#restarts.areCounted || later.atMs - earlier.askedAtMs < PROGRAM_RESTART_MS;
  }

  /** Returns the new maximum. `atMost`: the higher one of the readings that must both be too low. */
  #raise(reached: Reached | undefined, atMost: number, value: number, source: Source, name: string): Reached {
    if (reached === undefined) return { value, source };
    this.#context.ledger.account('monotonic').evaluated += 1;
    if (atMost >= reached.value) return value > reached.value ? { value, source } : reached;
    const message = `The ${name} of ${describe(reached.source)} was ${reached.value}, and that of ${describe(source)} is ${value}, without a restart between.`;
    this.#violated('monotonic', `the ${name} of ${source.node} went back from ${reached.value} to ${value}`, message, source);
    return { value, source };
  }

  #checkStoredTerm(polled: PolledNode, term: number, isLeader: boolean, source: Source): void {
    const { areDisksPrompt, areDisksSound, isSingleNode, pollFactor = 1 } = this.#restarts;
    const { storedTerm } = polled;
    // Quicker polls give a program no less time.
    const pollCount = 1 + (polled.pollsInTerm - 1) / pollFactor;
    // Within a boot, `monotonic` compares the terms. A program may answer before it has loaded its term, so one answer is not enough.
    const isLoaded = pollCount >= (term === 0 ? POLLS_UNTIL_STORED : 2);
    if (storedTerm !== undefined && term < storedTerm.value && isLoaded && (polled.term?.value ?? 0) < storedTerm.value) {
      this.#context.ledger.account('recovery').evaluated += 1;
      const message = `${describe(source)} is in term ${term}, though ${describe(storedTerm.source)} had been in term ${storedTerm.value}.`;
      this.#violated('recovery', `${source.node} forgot its term`, message, source);
      polled.storedTerm = undefined;
    } else if (storedTerm !== undefined && !polled.isTermConfirmed) this.#context.ledger.account('recovery').evaluated += 1;
    const isStored = (isLeader && !isSingleNode) || (areDisksPrompt && pollCount >= POLLS_UNTIL_STORED);
    if (areDisksSound && isStored && term > (polled.storedTerm?.value ?? 0)) polled.storedTerm = { value: term, source };
  }

  #violated(rule: RuleName, title: string, message: string, source: Source): void {
    this.#context.ledger.violated({ rule, title, message, node: source.node, trace: [], isContradiction: true, ...dateOf([source]) });
  }
}
