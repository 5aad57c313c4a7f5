import type { TraceLocation } from '../ledger.ts';
import { type Entry, entryAt } from '../ledger.ts';
import { type Members, type NodeView, pickTraceLocation } from '../node-view.ts';
import { listNodes, type Rule, type RuleContext } from '../rule.ts';
import type { RuleName } from '../rule-names.ts';

/** An entry that changes the members, as the first node described it. */
interface Decision {
  readonly entry: Entry;
  readonly members: Members;
  readonly location: TraceLocation;
}

/**
 * The voters change only through joint consensus (Raft 6): an entry adds the new voters to the former ones, and once it is committed, another
 * entry removes those. There is one change at a time. Every node follows the newest members in its log, committed or not, and all nodes
 * read the same members from the same entry. Otherwise two groups of nodes could each elect a leader. Other nodes than ours may also add or
 * remove one voter without joint consensus (thesis 4.1), and may follow members only once they have applied their entry.
 */
export function membership(context: RuleContext): Rule {
  const rule: RuleName = 'membership';
  const { ledger, declaration } = context;
  const account = ledger.account(rule);
  const decisions = new Map<string, Decision>();

  return {
    events: ['members', 'lead', 'commit'],
    before(event, view) {
      const location = pickTraceLocation(event);
      if (event.event !== 'members') {
        if (decisions.size > 0 && declaration.isReference)
          checkNewest(view, location, event.event === 'lead' || (event.event === 'commit' && event.role === 'leader'));
        return;
      }
      account.evaluated += 1;
      const { index, voters, formerVoters } = event;
      const members = { index, voters, formerVoters };
      const last = view.membersWith();
      if (view.leads === event.term && last !== undefined && (declaration.isReference || index > last.index)) {
        const problem = stepProblem(
          last,
          members,
          declaration.has('commit', 'install') ? view.commitIndex : undefined,
          declaration.isReference,
        );
        if (problem !== undefined)
          violated(`${view.node} ${problem}`, `${view.node}, leader of term ${event.term} (boot ${view.boot}), ${problem}.`, location);
      }
      const entry = view.log === undefined ? undefined : entryAt(view.log, index);
      if (entry === undefined || index === 0) return;
      const known = decisions.get(entry.hash);
      if (known === undefined) {
        context.remember(1);
        decisions.set(entry.hash, { entry, members, location });
      } else if (describeVoters(known.members) !== describeVoters(members))
        violated(
          `${known.location.node} and ${view.node} read different members from one entry`,
          `The entry at index ${index} means ${describeVoters(known.members)} to ${known.location.node}, and ${describeVoters(members)} to ${view.node}.`,
          known.location,
          location,
        );
    },
    forgetBefore(index) {
      for (const [hash, { entry }] of decisions) {
        if (entry.index >= index) continue;
        decisions.delete(hash);
        context.remember(-1);
      }
    },
  };

  /** Every node follows the newest members in its log, also in what a snapshot stands for. A leader counts votes and copies among them. */
  function checkNewest({ members, log, node, boot }: NodeView, location: TraceLocation, isLeader: boolean): void {
    if (members === undefined || log === undefined) return;
    for (const decision of decisions.values()) {
      const { index } = decision.entry;
      if (index <= members.index || entryAt(log, index) !== decision.entry) continue;
      violated(
        `${node} ${isLeader ? 'counted a majority among' : 'still follows'} members that had been replaced`,
        `${node} (boot ${boot}) ${isLeader ? 'counted among' : 'follows'} ${describeVoters(members)}, though its log has newer members at index ${index}: ${describeVoters(decision.members)}.`,
        decision.location,
        location,
      );
    }
  }

  function violated(title: string, message: string, ...trace: readonly TraceLocation[]): void {
    ledger.violated({ rule, title, message, trace });
  }
}

/** What is wrong with a leader's next members; undefined if nothing is. */
function stepProblem(last: Members, next: Members, commitIndex: number | undefined, isJointOnly: boolean): string | undefined {
  if (commitIndex !== undefined && last.index > commitIndex)
    return `changed the members again before it had committed the change at index ${last.index}`;
  const isSame = listNodes(last.voters.toSorted()) === listNodes(next.voters.toSorted());
  if (last.formerVoters !== null)
    return isSame && next.formerVoters === null ? undefined : `began another change while the one at index ${last.index} was half done`;
  const changed = [...last.voters, ...next.voters].filter((node) => last.voters.includes(node) !== next.voters.includes(node));
  if (next.formerVoters === null && changed.length === 1 && !isJointOnly) return undefined;
  if (next.formerVoters === null)
    return isSame ? undefined : `replaced ${describeVoters(last)} by ${describeVoters(next)} without a time in which both decide`;
  return listNodes(last.voters.toSorted()) === listNodes(next.formerVoters.toSorted())
    ? undefined
    : `named ${listNodes(next.formerVoters)} as the former voters, but they were ${listNodes(last.voters)}`;
}

function describeVoters({ voters, formerVoters }: Members): string {
  return `the voters ${listNodes(voters)}${formerVoters === null ? '' : ` beside the former ones ${listNodes(formerVoters)}`}`;
}
