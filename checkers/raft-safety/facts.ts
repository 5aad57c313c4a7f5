import { getOrInsert, type NodeId } from '../../src/core/index.ts';
import type { GroupLedger, TraceLocation, Violation } from './ledger.ts';
import { nameNodes, type RuleContext } from './rule.ts';
import { raftRules } from './rule-names.ts';

/** Where a fact comes from: a trace event, or a node and the occasion on which it was asked. */
export type Source = TraceLocation | { readonly node: NodeId; readonly at: number; readonly occasion: string; readonly isPoll?: true };

export interface EntryFact {
  readonly index: number;
  readonly term: number;
  readonly digest: string;
}

interface KnownEntry {
  readonly term: number;
  readonly digest: string;
  readonly source: Source;
  previous: Claim<number> | undefined;
}

interface Claim<Value> {
  readonly value: Value;
  readonly source: Source;
}

/**
 * Compares what nodes report about terms and indexes. Each violation is a contradiction between two reports, so it is certain however many
 * reports are missing, and in whichever order they come.
 */
export class Facts {
  readonly #ledger: GroupLedger;
  readonly #remember: (count: number) => void;
  readonly #leaders = new Map<number, Source>();
  readonly #votes = new Map<string, Claim<string>>();
  readonly #entries = new Map<number, KnownEntry[]>();
  readonly #committedTerms = new Map<number, Claim<number>>();
  readonly #committedDigests = new Map<number, Claim<string>>();
  readonly #states = new Map<number, Claim<string>>();

  constructor({ ledger, remember }: Pick<RuleContext, 'ledger' | 'remember'>) {
    this.#ledger = ledger;
    this.#remember = remember;
  }

  led(term: number, source: Source): void {
    this.#ledger.account('election-safety').evaluated += 1;
    const known = this.#first(this.#leaders, term, source);
    if (known.node === source.node) return;
    const [first, second] = known.at <= source.at ? [known, source] : [source, known];
    this.#contradiction([first, second], {
      rule: 'election-safety',
      title: `term ${term} had two leaders, ${first.node} and ${second.node}`,
      message: `Term ${term} has two leaders: ${describe(first)} and ${describe(second)}.`,
      evidence: { term, leaders: [first.node, second.node] },
      harm: 'split',
      about: { ...raftRules['election-safety'], rank: 0 },
    });
  }

  voted(term: number, candidate: string, source: Source): void {
    this.#ledger.account('election-safety').evaluated += 1;
    const known = this.#first(this.#votes, `${term} ${source.node}`, { value: candidate, source });
    if (known.value === candidate) return;
    this.#contradiction([known.source, source], {
      rule: 'election-safety',
      title: `${source.node} voted twice in term ${term}`,
      message: `In term ${term}, ${describe(known.source)} voted for ${known.value}, and ${describe(source)} for ${candidate}. A node has one vote in a term, even if it crashes.`,
      evidence: { term, voter: source.node, candidates: [known.value, candidate] },
    });
  }

  /**
   * A log has this entry, after one of `previousTerm`. If index and term decide an entry's payload and the term before it, then by induction
   * they decide the whole log up to it. So this proves what a chain hash proves, and also for logs whose beginning is compacted.
   */
  entry({ index, term, digest }: EntryFact, previousTerm: number | undefined, source: Source, isAdjacencyCertain = true): void {
    const siblings = getOrInsert(this.#entries, index, () => []);
    const known = siblings.find((sibling) => sibling.term === term);
    const previous = previousTerm === undefined ? undefined : { value: previousTerm, source };
    if (known !== undefined || previous !== undefined) this.#ledger.account('log-matching').evaluated += 1;
    if (previous !== undefined && previous.value > term)
      this.#contradiction([source], {
        rule: 'log-matching',
        title: `${source.node} had an entry of term ${previous.value} before one of term ${term}`,
        message: `In the log of ${describe(source)} the entry at index ${index} is of term ${term}, after one of term ${previous.value}. Terms never decrease within a log.`,
        isContradiction: isAdjacencyCertain,
      });
    if (known === undefined) {
      this.#remember(1);
      siblings.push({ term, digest, source, previous });
      return;
    }
    if (known.digest !== digest)
      this.#contradiction([known.source, source], {
        rule: 'log-matching',
        title: `${nameNodes(known.source.node, source.node)} had two different entries of term ${term} at index ${index}`,
        message: `Two entries of index ${index} and term ${term} differ: ${describe(known.source)} has ${known.digest}, ${describe(source)} has ${digest}.`,
      });
    known.previous ??= previous;
    if (previous === undefined || known.previous === undefined || known.previous.value === previous.value) return;
    this.#contradiction([known.previous.source, source], {
      rule: 'log-matching',
      title: `${nameNodes(known.previous.source.node, source.node)} had different entries before the same entry at index ${index}`,
      message: `The entry of index ${index} and term ${term} follows one of term ${known.previous.value} on ${describe(known.previous.source)}, and one of term ${previous.value} on ${describe(source)}.`,
      isContradiction: false,
    });
  }

  /** A node takes this entry for committed. */
  committed(index: number, term: number | undefined, digest: string | undefined, source: Source): void {
    if (term === undefined && digest === undefined) return;
    this.#ledger.account('state-machine-safety').evaluated += 1;
    const ofTerm = term === undefined ? undefined : this.#first(this.#committedTerms, index, { value: term, source });
    const ofDigest = digest === undefined ? undefined : this.#first(this.#committedDigests, index, { value: digest, source });
    if (ofTerm !== undefined && ofTerm.value !== term)
      this.#differentEntries(index, ofTerm.source, source, `one of term ${ofTerm.value} and one of term ${term}`);
    else if (ofDigest !== undefined && ofDigest.value !== digest)
      this.#differentEntries(index, ofDigest.source, source, `${ofDigest.value} and ${digest}`);
  }

  /** The state of a node after it applied this index. */
  state(index: number, hash: string, source: Source): void {
    const known = this.#first(this.#states, index, { value: hash, source });
    if (known.source !== source) this.#ledger.account('state-machine-safety').evaluated += 1;
    if (known.value === hash) return;
    this.#contradiction([known.source, source], {
      rule: 'state-machine-safety',
      title: `${nameNodes(known.source.node, source.node)} had different data at index ${index}`,
      message: `${describe(known.source)} and ${describe(source)} hold different states at index ${index}: ${known.value} and ${hash}.`,
      differing: [...new Set([known.source.node, source.node])],
    });
  }

  #differentEntries(index: number, first: Source, second: Source, which: string): void {
    this.#contradiction([first, second], {
      rule: 'state-machine-safety',
      title: `${nameNodes(first.node, second.node)} committed different entries at index ${index}`,
      message: `${describe(first)} and ${describe(second)} committed different entries at index ${index}: ${which}.`,
    });
  }

  #first<Key, Value>(known: Map<Key, Value>, key: Key, value: Value): Value {
    if (!known.has(key)) this.#remember(1);
    return getOrInsert(known, key, () => value);
  }

  #contradiction(sources: readonly Source[], violation: Omit<Violation, 'trace'>): void {
    const trace = sources.filter((source) => 'seq' in source);
    this.#ledger.violated({ isContradiction: true, ...violation, trace, ...dateOf(sources) });
  }
}

/** A contradiction between polls is dated by the last of them. Trace events have their own times, and a stored log has none. */
export function dateOf(sources: readonly Source[]): Pick<Violation, 'when'> {
  if (!sources.every((source) => 'isPoll' in source)) return {};
  const atMs = Math.max(...sources.map(({ at }) => at));
  return { when: { fromMs: atMs, toMs: atMs } };
}

/** `n1 (boot 2)`, `n1 (status at 3.2 s)`. */
export function describe(source: Source): string {
  return `${source.node} (${'seq' in source ? `boot ${source.boot}` : source.occasion})`;
}
