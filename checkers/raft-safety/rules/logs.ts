import type { JsonObject, NodeId } from '../../../src/core/index.ts';
import type { TraceLocation } from '../ledger.ts';
import { type Entry, entryAt, lacks } from '../ledger.ts';
import { type NodeView, pickTraceLocation } from '../node-view.ts';
import type { Rule, RuleContext } from '../rule.ts';
import { memoryAndDiskLogs, nameNodes, SHOWN_ENTRIES, sideBySide } from '../rule.ts';
import type { RuleName } from '../rule-names.ts';
import { isAcknowledgement, type RaftTraceEvent } from '../trace.ts';

/**
 * Log Matching (Raft 5.3): entries with the same index and term are equal, and so are all entries before them. The chain hash covers all
 * earlier entries, so one comparison for each entry is enough. Within a log, terms never decrease and no index is missing.
 */
export function logMatching({ ledger }: RuleContext): Rule {
  const rule: RuleName = 'log-matching';
  const account = ledger.account(rule);

  return {
    events: ['append', 'boot', 'install'],
    before(event, view) {
      if (event.event !== 'append' || event.role === 'leader' || view.log === undefined || event.firstIndex === view.log.index + 1) return;
      ledger.violated({
        rule,
        title: `${view.node} appended entries that did not continue its log`,
        message: `${view.node} (boot ${view.boot}) appended entries from index ${event.firstIndex} on in term ${event.term}, though its log ended at ${view.log.index} and nothing was truncated.`,
        trace: [pickTraceLocation(event)],
        evidence: sideBySide([[view.node, view.log]], event.firstIndex),
      });
    },
    after(event, view) {
      if (event.event === 'install' && view.snapshot !== undefined) {
        account.evaluated += 1;
        checkEntry(view.snapshot, view, pickTraceLocation(event));
      }
      if ((event.event !== 'append' && event.event !== 'boot') || view.log === undefined) return;
      const firstIndex = event.event === 'append' ? event.firstIndex : (event.snapshot?.index ?? 1);
      for (let entry = entryAt(view.log, view.log.index); entry !== undefined && entry.index >= firstIndex; entry = entry.parent) {
        account.evaluated += 1;
        checkEntry(entry, view, pickTraceLocation(event));
      }
    },
  };

  function checkEntry(entry: Entry, view: NodeView, location: TraceLocation): void {
    const { index, term, hash, conflict, parent } = entry;
    if (conflict !== undefined)
      ledger.violated({
        rule,
        title: `${nameNodes(conflict.location?.node ?? view.node, view.node)} had two different entries of term ${term} at index ${index}`,
        message: `Two entries of index ${index} and term ${term} differ: ${view.node} (boot ${view.boot}) has ${hash}, ${conflict.location?.node} (boot ${conflict.location?.boot}) had ${conflict.hash}${conflict.hash === hash ? ' after another entry' : ''}.`,
        trace: conflict.location === undefined ? [location] : [conflict.location, location],
        isContradiction: conflict.hash !== hash,
        evidence: sideBySide(
          [
            [view.node, view.log],
            [`${conflict.location?.node} then`, conflict],
          ],
          index,
        ),
      });
    if (parent !== undefined && parent.term > term)
      ledger.violated({
        rule,
        title: `${view.node} had an entry of term ${parent.term} before one of term ${term}`,
        message: `In the log of ${view.node} (boot ${view.boot}) the entry at index ${index} is of term ${term}, after one of term ${parent.term}. Terms never decrease within a log.`,
        trace: [location],
        evidence: sideBySide([[view.node, view.log]], index),
      });
  }
}

/** Leader Append-Only (Raft 5.3): a leader never overwrites or deletes entries of its log; it only appends entries of its own term. */
export function leaderAppendOnly({ ledger, declaration }: RuleContext): Rule {
  const rule: RuleName = 'leader-append-only';
  const account = ledger.account(rule);

  return {
    events: ['truncate', 'append'],
    before(event, view) {
      // Other nodes than ours need not report that they step down before they follow a later leader.
      if (event.event === 'truncate' && view.leads !== undefined && (declaration.isReference || view.leads === event.term)) {
        account.evaluated += 1;
        ledger.violated({
          rule,
          title: `${view.node} removed entries of its own log while it led term ${view.leads}`,
          message: `${view.node} removed the entries from index ${event.fromIndex} on while it led term ${view.leads} (boot ${view.boot}). A leader's log only grows.`,
          trace: [pickTraceLocation(event)],
          evidence: sideBySide([[view.node, view.log]], event.fromIndex),
        });
      }
      if (event.event !== 'append' || event.role !== 'leader') return;
      account.evaluated += 1;
      const foreign = foreignTerm(event.terms, event.term);
      const wrong =
        foreign !== undefined
          ? `an entry of term ${foreign}`
          : view.log !== undefined && event.firstIndex !== view.log.index + 1
            ? `entries at index ${event.firstIndex}, though its log ended at ${view.log.index}`
            : undefined;
      if (wrong === undefined) return;
      ledger.violated({
        rule,
        title: `${view.node} appended ${foreign === undefined ? 'entries that did not continue its log' : `an entry of term ${foreign}`} while it led term ${event.term}`,
        message: `${view.node}, leader of term ${event.term} (boot ${view.boot}), appended ${wrong}. A leader adds entries of its own term at the end of its log.`,
        trace: [pickTraceLocation(event)],
        evidence: sideBySide([[view.node, view.log]], event.firstIndex),
      });
    },
  };
}

function foreignTerm(terms: readonly number[], own: number): number | undefined {
  for (const term of terms) if (term !== own) return term;
  return undefined;
}

/**
 * What a follower may remove (Raft 5.3): only entries that conflict with its leader's log. The leader's log contains every entry that the
 * follower has committed, every entry of the current term, and every entry that the follower has acknowledged to the current leader. These
 * entries never conflict. If one is removed, the follower has treated an old or short append as the leader's complete log. The leader's trace
 * may come later, so an entry that nothing else protects is compared with its log again at the end.
 */
export function truncation({ ledger, remember }: RuleContext): Rule {
  const rule: RuleName = 'truncation';
  const account = ledger.account(rule);
  /** The log of each term's leader, as far as its trace goes. */
  const leaderLogs = new Map<number, Entry>();
  let undecided: Removal[] = [];

  /** Returns false if the leader's log is not known up to this entry. */
  function decide({ node, term, entry, removes, location }: Removal): boolean {
    const leaderLog = leaderLogs.get(term);
    const shared = leaderLog && entryAt(leaderLog, entry.index);
    if (shared?.hash === entry.hash)
      ledger.violated({
        rule,
        title: `${node} removed entries that its leader had too`,
        message: `${removes}, though the leader of that term has the same entry.`,
        trace: [location],
        evidence: sideBySide(
          [
            [node, entry],
            ['leader', leaderLog],
          ],
          entry.index,
        ),
        harm: 'lost',
      });
    return shared !== undefined;
  }

  return {
    events: ['truncate', 'lead', 'append'],
    after(event, { leads, log }) {
      if (event.event === 'truncate' || leads === undefined || log === undefined) return;
      if (!leaderLogs.has(leads)) remember(1);
      leaderLogs.set(leads, log);
    },
    forgetBefore(index) {
      const before = leaderLogs.size + undecided.length;
      for (const [term, log] of leaderLogs) if (log.index < index) leaderLogs.delete(term);
      undecided = undecided.filter(({ entry }) => entry.index >= index);
      remember(leaderLogs.size + undecided.length - before);
    },
    finish() {
      for (const removal of undecided.splice(0)) decide(removal);
    },
    before(event, view) {
      if (event.event !== 'truncate') return;
      account.evaluated += 1;
      const { term, fromIndex } = event;
      const { commitIndex = 0, commitLocation, ackedInTerm, log } = view;
      const location = pickTraceLocation(event);
      const removes = `${view.node} (boot ${view.boot}) removed the entries from index ${fromIndex} on in term ${term}`;
      const evidence = sideBySide([[view.node, log]], fromIndex);
      if (fromIndex <= commitIndex)
        ledger.violated({
          rule,
          title: `${view.node} removed entries that it had committed`,
          message: `${removes}, though it had committed index ${commitIndex}.`,
          trace: commitLocation === undefined ? [location] : [commitLocation, location],
          evidence,
          harm: 'lost',
        });
      else if (ackedInTerm?.term === term && fromIndex <= ackedInTerm.index)
        ledger.violated({
          rule,
          title: `${view.node} removed entries that it had acknowledged`,
          message: `${removes}, though it had acknowledged index ${ackedInTerm.index} to the leader of that term: no acknowledged entry can conflict.`,
          trace: [ackedInTerm.location, location],
          evidence,
          harm: 'lost',
        });
      else if (log !== undefined && log.index >= fromIndex && log.term === term)
        ledger.violated({
          rule,
          title: `${view.node} removed entries that its leader had too`,
          message: `${removes}, including index ${log.index}, an entry of that term, which its leader's log has too.`,
          trace: log.location === undefined ? [location] : [log.location, location],
          evidence,
          harm: 'lost',
        });
      else {
        const entry = log && entryAt(log, fromIndex);
        if (entry === undefined) return;
        const removal = { node: view.node, term, entry, removes, location };
        if (decide(removal)) return;
        undecided.push(removal);
        remember(1);
      }
    },
  };
}

/** An entry that a follower has removed in this term. */
interface Removal {
  readonly node: NodeId;
  readonly term: number;
  readonly entry: Entry;
  readonly removes: string;
  readonly location: TraceLocation;
}

/**
 * Entries are durable before they are acknowledged (Raft 5.3, Figure 2). When a node sends a successful reply, its log up to matchIndex has been fsynced, and so has the message's term (by a vote record, or by an entry of that term, from which a restart recovers
 * the term). Entries that a restart found in the page cache are durable only from the next fsync.
 */
export function appendDurability({ ledger }: RuleContext): Rule {
  const rule: RuleName = 'append-durability';
  const account = ledger.account(rule);

  return {
    events: ['send append-reply', 'send snapshot-reply'],
    before(event, view) {
      if (event.event !== 'send' || !isAcknowledgement(event)) return;
      const { log: durable } = view.durable;
      if (durable === undefined || view.log === undefined) return;
      account.evaluated += 1;
      const problem = entriesProblem(event.matchIndex, view) ?? termProblem(event.term, view);
      if (problem === undefined) return;
      ledger.violated({
        rule,
        title: `${view.node} acknowledged an entry ${event.matchIndex > view.log.index ? 'that it did not have' : 'before it was on disk'}`,
        message: `${view.node} (boot ${view.boot}) acknowledged index ${event.matchIndex} to ${event.to} in term ${event.term}, but ${problem}.`,
        trace: [pickTraceLocation(event)],
        evidence: sideBySide(memoryAndDiskLogs(view), event.matchIndex),
      });
    },
  };
}

function entriesProblem(matchIndex: number, { log, durable }: NodeView): string | undefined {
  if (log === undefined || durable.log === undefined) return undefined;
  if (matchIndex > log.index) return `its log ends at index ${log.index}`;
  if (matchIndex > durable.log.index) return `only the entries up to index ${durable.log.index} were durable on its disk`;
  const entry = entryAt(log, matchIndex);
  return entry === undefined || !lacks(durable.log, entry) ? undefined : 'another entry was durable there, which a restart would recover';
}

function termProblem(term: number, { durable }: NodeView): string | undefined {
  const known = Math.max(durable.term, durable.log?.term ?? 0, durable.trusted?.term ?? 0);
  return known >= term ? undefined : `the last term durable on its disk was ${known}`;
}

type Boot = Extract<RaftTraceEvent, { event: 'boot' }>;

/**
 * A restart finds what was durable and what the node had promised (Raft 5.1): a term at least as high, the same vote in that term, and a
 * log that begins with every durable or acknowledged entry that was not truncated since. It may find more, because data that was written
 * but not yet durable survives a kill. Deleting a node's disk breaks this rule, and rightly: a node that has lost its data must not return
 * under its old name. A snapshot stands for all entries that it covers. It continues without a gap in the log, and is never replaced by an
 * older one.
 */
export function recovery({ ledger, declaration }: RuleContext): Rule {
  const rule: RuleName = 'recovery';
  const account = ledger.account(rule);

  return {
    events: ['boot'],
    before(event, view) {
      if (event.event !== 'boot' || view.expectation === undefined) return;
      account.evaluated += 1;
      checkTerm(event, view);
      checkVote(event, view);
      checkLog(event, view);
    },
  };

  function checkTerm(event: Boot, view: NodeView): void {
    const { durableTerm = 0 } = view.expectation ?? {};
    const { term: promised, termLocation } = view.promises;
    if (event.term >= durableTerm && event.term >= promised) return;
    const before =
      event.term < durableTerm
        ? `term ${durableTerm} was durable`
        : `it had ${declaration.isReference ? 'sent a vote or an acknowledgement' : 'voted, acknowledged or led'} in term ${promised}`;
    violated(
      event,
      'forgot its term',
      `came back in term ${event.term}, though ${before}`,
      event.term < promised ? termLocation : undefined,
    );
  }

  function checkVote(event: Boot, view: NodeView): void {
    const promised = view.promises.votes.get(event.term);
    const durable = view.durable.votes.get(event.term);
    const vote = promised?.candidate ?? durable ?? undefined;
    if (vote === undefined || vote === event.votedFor) return;
    violated(
      event,
      `forgot its vote in term ${event.term}`,
      `came back in term ${event.term} with ${event.votedFor === null ? 'no vote' : `a vote for ${event.votedFor}`}, though it had voted for ${vote} in that term`,
      promised?.location,
    );
  }

  function checkLog(event: Boot, view: NodeView): void {
    const { kept, snapshotIndex = 0 } = view.expectation ?? {};
    const { log: promised } = view.promises;
    const found = event.snapshot?.index ?? 0;
    const ends = `its log ends at index ${event.lastIndex}${event.lastIndex === 0 ? '' : ` (term ${event.terms.at(-1) ?? event.snapshot?.term})`}`;
    if (event.lastIndex > found + event.terms.length)
      violated(
        event,
        'lost entries between its snapshot and its log',
        `came back with a snapshot up to index ${found} and a log that ends at index ${event.lastIndex} but has only ${event.terms.length} entries: there is a gap between them`,
        undefined,
        { recovered: recoveredTail(event) },
      );
    else if (promised !== undefined && !isFound(promised.last, event))
      violated(
        event,
        'lost entries that it had acknowledged',
        `had acknowledged index ${promised.last.index} (an entry of term ${promised.last.term}) to ${promised.to} in term ${promised.term} and came back without it: ${ends}`,
        promised.location,
        { ...sideBySide([[`${view.node} acknowledged`, promised.last]], promised.last.index), recovered: recoveredTail(event) },
      );
    else if (kept !== undefined && !isFound(kept, event))
      violated(
        event,
        'lost entries that were on its disk',
        `had index ${kept.index} (an entry of term ${kept.term}) durable and came back without it: ${ends}`,
        kept.location,
        { ...sideBySide([[`${view.node} on disk`, kept]], kept.index), recovered: recoveredTail(event) },
      );
    else if (found < snapshotIndex)
      violated(
        event,
        'lost its newest snapshot',
        `had a snapshot up to index ${snapshotIndex} durable and came back with ${found === 0 ? 'none' : `an older one, up to index ${found}`}`,
      );
  }

  function violated(event: Boot, title: string, what: string, earlier?: TraceLocation, evidence?: JsonObject): void {
    ledger.violated({
      rule,
      title: `${event.node} ${title}`,
      message: `${event.node} (boot ${event.boot}) ${what}.`,
      trace: earlier === undefined ? [pickTraceLocation(event)] : [earlier, pickTraceLocation(event)],
      // A lost vote does not lose data.
      ...(evidence === undefined ? { isContradiction: true } : { evidence, harm: 'lost' }),
    });
  }
}

/** Whether the recovered log contains this entry. The view has that log only after the event, so its hashes are compared here. */
function isFound(last: Entry, { snapshot = null, hashes }: Boot): boolean {
  const start = snapshot?.index ?? 0;
  if (last.index <= start || hashes[last.index - start - 1] === last.hash) return true;
  if (snapshot === null) return false;
  // The snapshot of a leader may have replaced a conflicting log.
  return entryAt(last, start)?.hash !== snapshot.hash;
}

function recoveredTail({ lastIndex, terms, hashes }: Boot): { index: number; term: number; hash: string }[] {
  const first = Math.max(0, terms.length - SHOWN_ENTRIES);
  const before = lastIndex - terms.length;
  return terms.slice(first).map((term, i) => ({ index: before + first + i + 1, term, hash: hashes[first + i] ?? '' }));
}

/**
 * Within a boot, a node's term, commit index and applied index never decrease. After a crash the term may be lower if the node had promised
 * nothing in it (the rule `recovery` checks this). The commit index and the applied index start again at the snapshot, because neither is on
 * disk. Snapshots only move forward, and our node installs only one that is ahead of its commit index. Other nodes may
 * install an older one, and apply the entries after it again.
 */
export function monotonic({ ledger, declaration }: RuleContext): Rule {
  const rule: RuleName = 'monotonic';
  const account = ledger.account(rule);

  return {
    events: ['boot', 'role', 'lead', 'term', 'append', 'truncate', 'commit', 'apply', 'read', 'reply', 'compact', 'install'],
    before(event, view) {
      const { event: name } = event;
      if (name === 'persist' || name === 'send') return;
      account.evaluated += 1;
      if (event.term < view.term)
        ledger.violated({
          rule,
          title: `${view.node} went back from term ${view.term} to term ${event.term}`,
          message: `${bootOf(view)} was in term ${view.term} and is back in term ${event.term}.`,
          trace: view.termLocation === undefined ? [pickTraceLocation(event)] : [view.termLocation, pickTraceLocation(event)],
        });
      if (name === 'commit' && event.index < (view.commitIndex ?? 0))
        ledger.violated({
          rule,
          title: `the commit index of ${view.node} went back`,
          message: `${bootOf(view)} had committed index ${view.commitIndex}, and its commit index is back at ${event.index}.`,
          trace: view.commitLocation === undefined ? [pickTraceLocation(event)] : [view.commitLocation, pickTraceLocation(event)],
        });
      if (name === 'apply' && event.index <= (view.appliedIndex ?? 0))
        ledger.violated({
          rule,
          title: `${view.node} applied an entry again`,
          message: `${bootOf(view)} had applied index ${view.appliedIndex}, and applies index ${event.index} again.`,
          trace: [pickTraceLocation(event)],
        });
      if (name === 'install' || name === 'compact') checkSnapshot(event, view);
    },
  };

  function checkSnapshot(event: Extract<RaftTraceEvent, { event: 'install' | 'compact' }>, view: NodeView): void {
    if (event.event === 'install' && declaration.isReference && event.index <= (view.commitIndex ?? 0))
      ledger.violated({
        rule,
        title: `${view.node} replaced its state by an older snapshot`,
        message: `${bootOf(view)} had committed index ${view.commitIndex}, and replaced its state by a snapshot up to index ${event.index}.`,
        trace: view.commitLocation === undefined ? [pickTraceLocation(event)] : [view.commitLocation, pickTraceLocation(event)],
      });
    if (event.event === 'compact' && declaration.isReference && event.index < (view.snapshot?.index ?? 0))
      ledger.violated({
        rule,
        title: `${view.node} replaced its snapshot by an older one`,
        message: `${bootOf(view)} had a snapshot up to index ${view.snapshot?.index}, and made an older one, up to index ${event.index}.`,
        trace: [pickTraceLocation(event)],
      });
  }
}

function bootOf({ node, boot }: NodeView): string {
  return `${node} (boot ${boot})`;
}
