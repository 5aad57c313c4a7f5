import { getOrInsert, type NodeId } from '../../../src/core/index.ts';
import { describe, type EntryFact, Facts } from '../facts.ts';
import type { TraceLocation } from '../ledger.ts';
import { pickTraceLocation } from '../node-view.ts';
import type { Rule, RuleContext } from '../rule.ts';
import { describeLoss, StoredLog } from '../stored-log.ts';
import type { RaftTraceEvent } from '../trace.ts';

/** A part of Election Safety that needs no `lead` or `send`: whatever a node does as leader shows that it leads, and a stored vote is a vote. */
export function reportedElections(context: RuleContext): Rule {
  const facts = new Facts(context);
  const lastTerms = new Map<NodeId, number>();

  return {
    events: ['lead', 'role', 'append', 'commit', 'read', 'send append', 'send snapshot', 'persist'],
    before(event) {
      if (event.event === 'persist')
        for (const record of event.records)
          if (record.kind === 'vote' && record.votedFor) facts.voted(record.term, record.votedFor, pickTraceLocation(event));
      if (event.event === 'persist' || lastTerms.get(event.node) === event.term) return;
      if (event.event !== 'lead' && event.event !== 'send' && event['role'] !== 'leader') return;
      lastTerms.set(event.node, event.term);
      facts.led(event.term, pickTraceLocation(event));
    },
  };
}

interface Report {
  readonly index: number;
  readonly hash: string;
  readonly location: TraceLocation;
}

/**
 * What remains of the rules about logs if the trace does not show the log at every moment: entries and commits must not contradict each
 * other, a leader's log must reach as far as the commits of earlier terms, and a restart must find the entries that no leader can remove.
 */
export function reportedEntries(context: RuleContext): Rule {
  const { ledger } = context;
  const facts = new Facts(context);
  const logs = new Map<NodeId, StoredLog>();
  const boots = new Map<NodeId, number>();
  /** By term: the furthest commit, and the end of the log of its leader at the election. */
  const commits = new Map<number, Report>();
  const elections = new Map<number, Report>();

  return {
    events: ['boot', 'append', 'persist', 'truncate', 'commit', 'apply', 'lead'],
    before(event) {
      const location = pickTraceLocation(event);
      if (context.rebuilds.liesBetween(event.node, boots.get(event.node) ?? 0, event.boot)) logs.delete(event.node);
      boots.set(event.node, event.boot);
      const log = getOrInsert(logs, event.node, () => new StoredLog());
      if (event.event === 'boot') recover(event, log, location);
      if (event.event === 'append') report(buildEntryFacts(event.firstIndex, event), location);
      if (event.event === 'persist') persist(event, log, location);
      if (event.event === 'truncate') log.delete(event.fromIndex);
      if (event.event === 'lead') elections.set(event.term, { index: event.lastIndex, hash: event.lastHash, location });
      if (event.event !== 'commit' && event.event !== 'apply') return;
      const { term, index, entryTerm, hash } = event;
      log.commit({ index, term: entryTerm });
      if (index > (commits.get(term)?.index ?? 0)) commits.set(term, { index, hash, location });
      // `stateMachineSafety` compares what is applied.
      if (event.event === 'commit') facts.committed(index, entryTerm, hash, location);
    },
    finish() {
      let furthest: Report | undefined;
      for (const term of [...new Set([...commits.keys(), ...elections.keys()])].sort((a, b) => a - b)) {
        const election = elections.get(term);
        if (election !== undefined && furthest !== undefined) compare(term, election, furthest);
        const commit = commits.get(term);
        if (commit !== undefined && commit.index > (furthest?.index ?? 0)) furthest = commit;
      }
    },
  };

  function report(entries: readonly EntryFact[], location: TraceLocation): void {
    for (const [at, entry] of entries.entries()) facts.entry(entry, entries[at - 1]?.term, location);
  }

  function persist({ records }: Extract<RaftTraceEvent, { event: 'persist' }>, log: StoredLog, location: TraceLocation): void {
    for (const record of records) {
      if (record.kind === 'reset') log.forget();
      if (record.kind === 'truncate') log.delete(record.fromIndex);
      if (record.kind === 'snapshot') log.snapshot(record);
      if (record.kind !== 'entries') continue;
      const entries = buildEntryFacts(record.firstIndex, record);
      report(entries, location);
      for (const entry of entries) log.store(entry, location);
    }
  }

  function recover(event: Extract<RaftTraceEvent, { event: 'boot' }>, log: StoredLog, location: TraceLocation): void {
    const entries = buildEntryFacts(event.lastIndex - event.terms.length + 1, event);
    report(entries, location);
    const lost = log.reopen({ term: event.term, entries, snapshot: event.snapshot ?? null }, location, false);
    if (lost !== undefined)
      ledger.violated({ rule: 'recovery', ...describeLoss(lost, location), trace: [lost.location, location], harm: 'lost' });
  }

  function compare(term: number, election: Report, commit: Report): void {
    ledger.account('leader-completeness').evaluated += 1;
    if (election.index > commit.index || (election.index === commit.index && election.hash === commit.hash)) return;
    ledger.violated({
      rule: 'leader-completeness',
      title: `${election.location.node} led term ${term} without an entry that ${commit.location.node} had committed`,
      message: `${describe(commit.location)} committed index ${commit.index} before term ${term}, but the log of ${describe(election.location)}, leader of that term, ended ${election.index === commit.index ? 'in another entry there' : `at index ${election.index}`}. Every later leader must have what is committed.`,
      trace: [commit.location, election.location],
    });
  }
}

export function buildEntryFacts(
  firstIndex: number,
  { terms, hashes }: { terms: readonly number[]; hashes: readonly string[] },
): EntryFact[] {
  return terms.map((term, at) => ({ index: firstIndex + at, term, digest: hashes[at] ?? '' }));
}
