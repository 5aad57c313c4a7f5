import type { TraceEvent } from '../../src/core/index.ts';
import { describe, type EntryFact, type Facts } from './facts.ts';
import type { TraceLocation } from './ledger.ts';
import { pickTraceLocation } from './node-view.ts';
import type { RuleContext } from './rule.ts';
import type { RuleName } from './rule-names.ts';
import { describeLoss, type Position, StoredLog } from './stored-log.ts';

/** What a wrapper around a library's stores and state machine sees. `event-schema.ts` describes each event. */
export type StorageEvent = TraceLocation & Pick<TraceEvent, 'event'> & StorageBody;

export type StorageBody =
  | { event: 'store-open'; term: number; votedFor?: Candidate; entries?: readonly EntryFact[] | null; snapshot?: Position | null }
  | { event: 'store-term'; term: number; votedFor?: Candidate }
  | { event: 'store-entries'; entries: readonly EntryFact[] | null }
  | { event: 'store-delete'; fromIndex: number; toIndex?: number | null }
  | { event: 'store-snapshot'; index: number; term: number }
  | { event: 'state-apply'; index: number; term?: number | null; digest?: string | null; stateHash?: string | null }
  | { event: 'state-restore'; index?: number | null; stateHash?: string | null };

/** Libraries write null, an empty string or 0 for no vote. */
type Candidate = string | number | null;

type Event<Name> = Extract<StorageEvent, { event: Name }>;

/** Checks the storage events of one node of a group. */
export class StorageCheck {
  readonly #context: RuleContext;
  readonly #facts: Facts;
  #log = new StoredLog();
  #boot = 0;
  /** The highest durable term, and the durable vote in the highest term that has one. */
  #term: { readonly term: number; readonly location: TraceLocation } | undefined;
  #vote: { readonly term: number; readonly candidate: string; readonly location: TraceLocation } | undefined;
  /** The last entry that was applied in this boot, since the last restore. */
  #applied: { readonly index: number; readonly location: TraceLocation } | undefined;
  /** The highest index at which this boot has applied the very entry that it had stored. */
  #appliedFromLog: { readonly index: number; readonly location: TraceLocation } | undefined;
  /** The first entry of a suffix that was just deleted. */
  #deleted: (Position & { readonly location: TraceLocation }) | undefined;

  /** `facts`: shared by all nodes of the group. */
  constructor(context: RuleContext, facts: Facts) {
    this.#context = context;
    this.#facts = facts;
  }

  check(event: StorageEvent): void {
    const isFirstOfBoot = event.boot !== this.#boot;
    const isRestart = this.#boot !== 0;
    if (isFirstOfBoot) {
      if (this.#context.rebuilds.liesBetween(event.node, this.#boot, event.boot)) this.#forgetDisk();
      this.#forgetMemory();
      if (event.event !== 'store-open' || event.entries === undefined) this.#log.forget();
      this.#boot = event.boot;
    }
    const location = pickTraceLocation(event);
    switch (event.event) {
      case 'store-open':
        return this.#open(event, location, isRestart);
      case 'store-term':
        return this.#storeTerm(event, location);
      case 'store-entries':
        return this.#storeEntries(event.entries ?? [], location);
      case 'store-delete':
        return this.#delete(event, location);
      case 'store-snapshot':
        this.#deleted = undefined;
        return this.#log.snapshot({ index: event.index, term: event.term });
      case 'state-apply':
        return this.#apply(event, location);
      case 'state-restore':
        this.#context.declaration.expect('store-snapshot');
        this.#forgetMemory();
        if (typeof event.index === 'number' && event.stateHash) this.#facts.state(event.index, event.stateHash, location);
        return;
      default:
        event satisfies never;
    }
  }

  recordGap(): void {
    this.#forgetMemory();
    this.#log.forget();
  }

  #forgetDisk(): void {
    this.#log = new StoredLog();
    this.#term = undefined;
    this.#vote = undefined;
  }

  #forgetMemory(): void {
    this.#applied = undefined;
    this.#appliedFromLog = undefined;
    this.#deleted = undefined;
  }

  #open(event: Event<'store-open'>, location: TraceLocation, isRestart: boolean): void {
    const { term, votedFor, entries, snapshot } = event;
    this.#forgetMemory();
    if (isRestart) this.#context.ledger.account('recovery').evaluated += 1;
    if (this.#term !== undefined && term < this.#term.term) {
      const what = `came back in term ${term}, though term ${this.#term.term} was durable`;
      this.#violated('recovery', 'forgot its term', what, this.#term.location, location);
      this.#term = undefined;
    }
    const vote = this.#vote;
    if (vote?.term === term && votedFor !== undefined && candidateOf(votedFor) !== vote.candidate) {
      const what = `came back in term ${term} with ${votedFor ? `a vote for ${votedFor}` : 'no vote'}, though it had voted for ${vote.candidate} in that term`;
      this.#violated('recovery', `forgot its vote in term ${term}`, what, vote.location, location);
      this.#vote = undefined;
    }
    // What a later start finds may be only in the page cache.
    if (event.boot === 1) this.#term ??= { term, location };
    if (entries !== undefined) this.#openLog({ term, entries: entries ?? [], snapshot }, location);
  }

  #openLog(found: Parameters<StoredLog['reopen']>[0], location: TraceLocation): void {
    const { ledger, declaration } = this.#context;
    const { entries, snapshot } = found;
    const lost = this.#log.reopen(found, location, declaration.has('store-delete'));
    if (lost !== undefined)
      ledger.violated({ rule: 'recovery', ...describeLoss(lost, location), trace: [lost.location, location], harm: 'lost' });
    // A store may keep obsolete entries up to its snapshot.
    const covered = snapshot === undefined ? Number.POSITIVE_INFINITY : (snapshot?.index ?? 0);
    for (const [at, entry] of entries.entries()) {
      const previous = entries[at - 1];
      const isAdjacent = previous?.index === entry.index - 1 && previous.index > covered;
      this.#facts.entry(entry, isAdjacent ? previous.term : undefined, location);
    }
  }

  #storeTerm({ term, votedFor }: Event<'store-term'>, location: TraceLocation): void {
    const candidate = candidateOf(votedFor);
    const known = this.#term;
    if (known !== undefined) this.#context.ledger.account('monotonic').evaluated += 1;
    // A store may keep the term of a vote apart from the current term, which another thread may have raised meanwhile.
    if (known !== undefined && term < known.term && candidate === undefined) {
      const what = `stored term ${term} after term ${known.term}`;
      this.#violated('monotonic', `went back from term ${known.term} to term ${term}`, what, known.location, location);
    }
    // An event without `votedFor` says nothing about the vote: such a store may write the same term again.
    if (votedFor !== undefined && candidate === undefined && term === known?.term) this.#eraseVote(term, location);
    if (known === undefined || term > known.term) this.#term = { term, location };
    if (candidate === undefined) return;
    this.#facts.voted(term, candidate, location);
    if (term >= (this.#vote?.term ?? 0)) this.#vote = { term, candidate, location };
  }

  #eraseVote(term: number, location: TraceLocation): void {
    const vote = this.#vote;
    if (vote?.term !== term) return;
    const what = `stored term ${term} with no vote, though it had voted for ${vote.candidate} in that term, so it could vote again`;
    this.#violated('monotonic', `erased its vote in term ${term}`, what, vote.location, location);
    this.#vote = undefined;
  }

  #storeEntries(entries: readonly EntryFact[], location: TraceLocation): void {
    const [first] = entries;
    if (first === undefined) return;
    const isLogKnown = this.#context.declaration.has('store-entries', 'store-snapshot');
    const deleted = this.#deleted;
    this.#deleted = undefined;
    if (isLogKnown && deleted?.index === first.index && deleted.term === first.term) {
      const what = `deleted the entries from index ${first.index} on and then stored the same entry there, of term ${first.term}: it did not conflict`;
      this.#violated('truncation', 'removed entries that its leader had too', what, deleted.location, location);
    }
    let previousTerm = isLogKnown ? this.#log.termAt(first.index - 1) : undefined;
    for (const entry of entries) {
      if ((this.#log.at(entry.index)?.term ?? entry.term) !== entry.term) this.#checkRemoval(entry.index, location);
      this.#facts.entry(entry, previousTerm, location, entry !== first);
      this.#log.store(entry, location);
      previousTerm = entry.term;
    }
  }

  #delete({ fromIndex, toIndex }: Event<'store-delete'>, location: TraceLocation): void {
    const log = this.#log;
    const first = log.at(fromIndex);
    if (first !== undefined && log.hasEntryBefore(fromIndex) && (toIndex ?? log.lastIndex) >= log.lastIndex) {
      this.#checkRemoval(fromIndex, location);
      this.#deleted = { index: fromIndex, term: first.term, location };
    }
    log.delete(fromIndex, toIndex ?? undefined);
  }

  #checkRemoval(fromIndex: number, location: TraceLocation): void {
    this.#context.ledger.account('truncation').evaluated += 1;
    const applied = this.#appliedFromLog;
    if (applied === undefined || fromIndex > applied.index) return;
    const what = `removed the entries from index ${fromIndex} on, though it had applied index ${applied.index}`;
    this.#violated('truncation', 'removed entries that it had applied', what, applied.location, location);
  }

  #apply({ index, term, digest, stateHash }: Event<'state-apply'>, location: TraceLocation): void {
    const { ledger, declaration } = this.#context;
    // Some libraries restore a snapshot that is older than their state, and apply the entries after it again.
    if (this.#applied !== undefined && declaration.has('state-restore')) {
      ledger.account('monotonic').evaluated += 1;
      const what = `had applied index ${this.#applied.index}, and then applied index ${index}`;
      if (index <= this.#applied.index) this.#violated('monotonic', 'applied an entry again', what, this.#applied.location, location);
    }
    this.#applied = { index, location };
    this.#facts.committed(index, term ?? undefined, digest ?? undefined, location);
    if (stateHash) this.#facts.state(index, stateHash, location);
    if (typeof term !== 'number' || this.#log.at(index)?.term !== term) return;
    this.#log.commit({ index, term });
    this.#appliedFromLog = this.#applied;
  }

  #violated(rule: RuleName, title: string, what: string, earlier: TraceLocation, location: TraceLocation): void {
    this.#context.ledger.violated({
      rule,
      title: `${location.node} ${title}`,
      message: `${describe(location)} ${what}.`,
      trace: [earlier, location],
      isContradiction: true,
      ...(rule === 'truncation' && { harm: 'lost' }),
    });
  }
}

function candidateOf(votedFor: Candidate | undefined): string | undefined {
  return votedFor ? String(votedFor) : undefined;
}
