import type { FindingState } from '../../../../core/index.ts';
import { describeState } from '../../../../findings/index.ts';
import type { Explanation, Scene } from '../../../story/explanation.ts';
import { epochText, isCompleteAt, type OperationRows, type Run, stateAt } from '../../../story/run.ts';
import { ageText, describeCall, leadersAt } from '../../../story/story.ts';
import { brief, describeAffected, formatSeconds, plural, readable } from '../../../words/index.ts';

const TEXT_CHARS_MAX = 70;
const STATES_SHOWN_MAX = 4;

/** Facts about this moment, as sentences that follow from the record alone. */
export function describeMoment(run: Run, atMs: number, scene: Scene | undefined, state?: FindingState): string[] {
  const ofScene = scene === undefined ? [] : sceneFacts(run, scene);
  const ofState = state === undefined ? undefined : [`At that moment ${describeState(state, run.data.epochName)}.`];
  if (!isCompleteAt(run, atMs)) return [...ofScene, ...(ofState ?? [])];
  return [...ofScene, ...(ofState ?? leaderFacts(run, atMs)), ...faultFacts(run, atMs), ...nodeFacts(run, atMs)];
}

function sceneFacts(run: Run, { rows, ordered, states }: Scene): string[] {
  const stuck = rows.find(({ part }) => part === 'stuck');
  const last = rows.findLast(({ part }) => part === 'placed');
  const facts: string[] = [];
  if (ordered && last !== undefined) {
    const operation = run.describe(last.row);
    facts.push(
      `One order explains all operations up to ${operation.client}'s “${brief(operation.call, TEXT_CHARS_MAX)}”; the value is then ${brief(last.state ?? 'unknown', TEXT_CHARS_MAX)}.`,
    );
  }
  if (states.length > 1) {
    const shown = states.slice(0, STATES_SHOWN_MAX).map((state) => brief(state, TEXT_CHARS_MAX));
    facts.push(
      `In the orders that are still possible the value can then be ${shown.join(' or ')}${states.length > shown.length ? ' or some other value' : ''}.`,
    );
  }
  if (stuck !== undefined) {
    const { client, call, node, result, outcome } = run.describe(stuck.row);
    const at = node === '' ? '' : ` at ${node}`;
    const from = `Between ${formatSeconds(run.startMs(stuck.row), 3)} and ${formatSeconds(run.endMs(stuck.row), 3)} ${client} called “${brief(call, TEXT_CHARS_MAX)}”${at}`;
    const saw =
      outcome === 'ok' ? `${from} and was answered ${brief(result, TEXT_CHARS_MAX)}.` : `${from}: ${brief(result, TEXT_CHARS_MAX)}.`;
    facts.push(ordered ? `${saw} No order that is still possible allows this at any moment in between.` : saw);
  }
  return facts;
}

function leaderFacts(run: Run, atMs: number): string[] {
  const leaders = leadersAt(run, atMs);
  const isPolled = run.data.nodes.some(({ polledAtMs }) => polledAtMs.length > 0);
  if (leaders.length === 0 && isPolled) return ['No running node was the leader according to its last status.'];
  if (leaders.length === 0)
    return run.data.nodes.some(({ roles }) => roles.length > 0) ? ['No node considered itself the leader at that moment.'] : [];
  const claims = leaders.map(
    ({ node, epoch, sinceMs, ageMs }) =>
      `${readable(node)}${epochText(run, epoch, ' of ')} (since ${formatSeconds(sinceMs)})${ageText(ageMs)}`,
  );
  const role = leaders.at(-1)?.role ?? 'leader';
  if (leaders.length === 1) return [`The ${role} at that moment was ${claims[0]}.`];
  const highest = leaders.at(-1)?.epoch;
  const rivals = leaders.filter(({ epoch }) => epoch === highest).length;
  const epochName = readable(run.data.epochName);
  const fact = `${leaders.length} nodes considered themselves the ${role} at that moment: ${claims.join(' and ')}.`;
  // Without epochs, a replaced leader that has kept its role looks like a rival.
  if (highest === undefined) return [fact];
  if (rivals === 1) return [`${fact} Only the highest ${epochName} counts.`];
  return [`${fact} Of one ${epochName} there must never be two: each can commit entries that the other does not know.`];
}

function faultFacts(run: Run, atMs: number): string[] {
  const faults = run.data.faults.filter(({ isBackground }) => isBackground !== true);
  const active = faults.filter(({ span }) => span !== undefined && span.fromMs <= atMs && atMs <= span.toMs);
  if (active.length > 0) {
    const list = active.map(
      (fault) => `${readable(fault.name)} (${readable(describeAffected(fault))}, since ${formatSeconds(fault.span?.fromMs ?? 0)})`,
    );
    return [`Faults active at that moment: ${list.join('; ')}.`];
  }
  const past = faults.filter(({ span }) => span !== undefined && span.toMs < atMs);
  const last = past.sort((a, b) => (a.span?.toMs ?? 0) - (b.span?.toMs ?? 0)).at(-1);
  if (last?.span === undefined) return [];
  return [
    `No fault was active at that moment; the last one, ${readable(last.name)} (${readable(describeAffected(last))}), had ended at ${formatSeconds(last.span.toMs)}.`,
  ];
}

function nodeFacts(run: Run, atMs: number): string[] {
  const states = run.data.nodes.flatMap((node) => {
    const state = stateAt(node, atMs);
    return state === undefined
      ? []
      : [`${readable(node.node)} was ${state}${state === 'down' ? describePermanentLoss(run, node.node, atMs) : ''}`];
  });
  return states.length === 0 ? [] : [`${states.join('; ')}.`];
}

/** ` for good: its disk is gone`; empty for a node that comes back. */
function describePermanentLoss(run: Run, node: string, atMs: number): string {
  const taken = run.data.faults
    .filter(({ span }) => span !== undefined && span.fromMs <= atMs)
    .flatMap((fault) => fault.taken)
    .find((each) => each.node === node);
  return taken === undefined ? '' : ` for good: ${taken.why}`;
}

const ANSWER_CHARS_MAX = 60;
const OPERATIONS_EXPLAINED_MAX = 6;

/** Sentences that explain why the operation fits into no order, and why no operation that was open at the same time helps. */
export function whyNotSentences(run: OperationRows, { stuck, states, whyNot, order, omitted, concurrent }: Explanation): string[] {
  if (stuck === undefined) return [];
  const { call, result } = run.describe(stuck);
  const sentences: string[] = [];
  const ordered = order.length + omitted;
  const last = order.at(-1);
  if (last !== undefined)
    sentences.push(`One order explains ${plural(ordered, 'operation')} of the key; the value is then ${short(last.state)}.`);
  if (states.length > 0) {
    const shown = states.slice(0, STATES_SHOWN_MAX).map(short);
    const more = states.length > shown.length ? ' or some other value' : '';
    sentences.push(
      `“${short(call)}” was answered ${short(result)} after that, which is impossible: the value can only be ${shown.join(' or ')}${more}.`,
    );
  }
  // A read changes nothing, so it cannot be the missing operation in between.
  const isRead = ({ row }: { readonly row: number }) => ['get', 'read'].includes(run.describe(row).f);
  const reads = whyNot.filter(isRead).length;
  const others = whyNot.filter((each) => !isRead(each));
  for (const { row, next, state } of others.slice(0, OPERATIONS_EXPLAINED_MAX))
    sentences.push(
      next === 'impossible'
        ? `“${short(run.describe(row).call)}” of ${run.describe(row).client} was under way or had an unknown outcome, and cannot come in between either: it is impossible if the value is ${short(state)}.`
        : `${describeCall(run, row)}: this was under way or had an unknown outcome. It may come in between, and the value is then ${short(state)}; the answer is still impossible.`,
    );
  if (others.length > OPERATIONS_EXPLAINED_MAX)
    sentences.push(
      `${plural(others.length - OPERATIONS_EXPLAINED_MAX, 'more operation was', 'more operations were')} open at that moment; none of them helps.`,
    );
  if (reads > 0) sentences.push(`${plural(reads, 'read was', 'reads were')} under way too; a read changes nothing.`);
  if (whyNot.length === 0 && concurrent.length === 0)
    sentences.push('No other operation of the key was under way or had an unknown outcome then, so nothing can come in between.');
  return sentences;
}

function short(text: string): string {
  return brief(text, ANSWER_CHARS_MAX);
}
