import {
  type AnomalyKind,
  type Finding,
  type FindingState,
  type Json,
  momentOfInjection,
  nameKey,
  type TransactionView,
} from '../../core/index.ts';
import { anomalyKindOf, describeState, findingOperations, transactionsOf, wrongAnswerOf } from '../../findings/index.ts';
import type { FaultInterval, ReportData, TraceLine } from '../data/index.ts';
import {
  brief,
  capitalize,
  describeOrigin,
  formatCount,
  formatMs,
  formatSeconds,
  readable,
  type Step,
  stepsOfTransactions,
} from '../words/index.ts';
import { eventRow, readExplanation } from './explanation.ts';
import { epochText, isCompleteAt, type OperationRows, openRun, type Run, roleAgeMs, roleAt, stateAt } from './run.ts';

const NO_FAULT = 'No fault was active in that time.';
const REMOVALS_DESCRIBED_MAX = 4;

/** The explanation of a finding: what happened, when, and under which faults, for readers who do not know the tool. */
export interface Story {
  /** Whole sentences, in the order in which the affected client experienced the events. */
  readonly sentences: readonly string[];
  /** The role of each operation in the story, by row. */
  readonly parts: ReadonlyMap<number, string>;
}

/** Undefined if the finding names no operation and no trace event; the report then shows only the checker's message. */
export function storyOf(run: Run, finding: Finding): Story | undefined {
  const cached = stories.get(finding);
  if (cached !== undefined) return cached;
  const story = buildStory(run, finding);
  if (story !== undefined) stories.set(finding, story);
  return story;
}

/** The numbered steps that the page shows for each finding, in the order of the findings. A finding about nodes has no steps. */
export function stepsOfFindings(data: ReportData): (readonly Step[])[] {
  const run = openRun(data);
  return run.findings.map(({ finding }) => {
    const evidence = transactionsOf(finding);
    if (evidence === undefined) return storyOf(run, finding)?.sentences ?? [];
    return stepsOfTransactions(evidence, (transaction) => describeClient(run, transaction));
  });
}

/** `client 3 at n1`. */
export function describeClient(run: Run, transaction: TransactionView): string {
  const row = run.rowOfEvent(transaction.invoke);
  if (row === undefined) return describeOrigin(transaction);
  const { client, node } = run.describe(row);
  return node === '' ? client : `${client} at ${node}`;
}

const stories: WeakMap<Finding, Story> = new WeakMap();

function buildStory(run: Run, finding: Finding): Story | undefined {
  const kind = anomalyKindOf(finding);
  const stuck = readExplanation(run, finding)?.stuck;
  return kind === undefined || stuck === undefined ? nodeStory(run, finding) : clientStory(run, finding, kind, stuck);
}

function clientStory(run: Run, finding: Finding, kind: AnomalyKind, stuck: number): Story {
  const { events, further, otherKey } = wrongAnswerOf(finding) ?? {};
  const { answer, missed, wrote, witness } = events ?? {};
  const faults = finding.cause?.faults ?? [];
  const rows = {
    kind,
    stuck: eventRow(run, answer) ?? stuck,
    missed: eventRow(run, missed),
    wrote: eventRow(run, wrote),
    witness: eventRow(run, witness),
    further: further?.flatMap((event) => eventRow(run, event) ?? []),
    faults,
    otherKey,
    states: finding.states ?? [],
  };
  return {
    sentences: sentencesOf(run, rows),
    parts: operationRolesByRow(run, finding),
  };
}

/** The answer that misses the write may itself prove the loss: a read by its value, a change because it succeeded on the older value. */
function lossShownBy(run: Run, stuck: number): string {
  const { f } = run.describe(stuck);
  const isRead = f === 'get' || f === 'read';
  return isRead ? 'The acknowledged write is gone.' : `The ${f} succeeded on the older value: one of the two writes is lost.`;
}

/** Sentences in the order of events: the write, the faults, the later answer. The nodes' states stand with the write and the answer. */
function sentencesOf(run: Run, rows: FindingRows): string[] {
  const { kind, missed, wrote } = rows;
  const origin = wrote === undefined ? [] : originSentences(run, rows, wrote);
  const acknowledged = missed === undefined ? [] : [`${acknowledgedSentence(run, missed)}${stateSentence(run, rows, 'write')}`];
  const written = kind === 'failed-write-seen' ? origin : acknowledged;
  const older = kind === 'failed-write-seen' ? [] : origin;
  const seen = `${seenSentence(run, rows)}${stateSentence(run, rows, 'answer')}`;
  const causes = faultSentences(run, rows);
  return [
    ...(kind === 'lost-write' ? [...written, ...causes, seen] : [...written, seen]),
    ...older,
    ...furtherSentences(run, rows),
    ...witnessSentences(run, rows),
    ...(kind === 'lost-write' ? [] : causes),
    ...sentencesWithoutStates(run, rows),
  ];
}

/** Begins with a blank. Empty if the nodes reported no roles. */
function stateSentence(run: Run, { states, missed }: FindingRows, moment: FindingState['moment']): string {
  const state = states.find((each) => each.moment === moment);
  if (state === undefined) return '';
  // If the nodes were down when the acknowledgement arrived, the state is that of the call.
  const isOfCall = moment === 'write' && missed !== undefined && state.atMs < (run.startMs(missed) + run.endMs(missed)) / 2;
  return ` At ${isOfCall ? 'the call' : 'that moment'} ${describeState(state, run.data.epochName)}.`;
}

/** Findings of earlier releases have no states, but their runs show the role of the node that answered. */
function sentencesWithoutStates(run: Run, { kind, stuck, states }: FindingRows): string[] {
  if (states.length > 0 || kind === 'lost-write') return [];
  const sentence = nodeSentence(run, run.describe(stuck).node, run.endMs(stuck));
  return sentence === undefined ? [] : [sentence];
}

function acknowledgedSentence(run: Run, write: number): string {
  return `${describeCall(run, write)}, called at ${formatSeconds(run.startMs(write), 3)}; this was acknowledged at ${formatSeconds(run.endMs(write), 3)}.`;
}

/** Tells what shows that the write was lost, late or repeated. */
function witnessSentences(run: Run, rows: FindingRows): string[] {
  const { kind, stuck, witness } = rows;
  if (kind === 'missed-write') return ['These operations do not show whether the write was lost or the answer was only out of date.'];
  if (witness === undefined) return [];
  const seen = lower(describeOperation(run, witness));
  if (kind === 'stale-read') return [`The write still existed afterwards: ${seen}.`];
  if (kind === 'value-returned')
    return [
      `It had been seen already, before a newer write was called: ${seen}. Either its write took effect twice, or one of the two answers is wrong.`,
    ];
  if (kind !== 'lost-write') return [];
  const loss = run.describe(witness).f === 'cas' ? 'One of the two writes is lost.' : 'The write is gone.';
  return [witness === stuck ? lossShownBy(run, stuck) : `It did not come back: ${seen}. ${loss}`];
}

/** A call and its answer, each with its time: seconds may lie between them. */
function describeOperation(run: Run, row: number): string {
  return `${describeCall(run, row)}, called at ${formatSeconds(run.startMs(row), 3)}, and ${describeAnswer(run, row)} at ${formatSeconds(run.endMs(row), 3)}`;
}

/** Tells who wrote what the answer shows, if that explains the answer. */
function originSentences(run: Run, { kind, missed }: FindingRows, wrote: number): string[] {
  const call = describeCall(run, wrote);
  const at = formatSeconds(run.startMs(wrote), 3);
  if (kind === 'applied-twice') return [`${call} once, at ${at}; the answer contains it twice.`];
  if (kind === 'failed-write-seen') return [`${call} at ${at}, and was told that it failed.`];
  if (kind === 'value-returned' || kind === 'out-of-nowhere') return [`${call} at ${at}.`];
  const isAcknowledged = run.describe(wrote).outcome === 'ok';
  const isOlder = missed === undefined || (isAcknowledged && run.endMs(wrote) <= run.startMs(missed));
  const ended = isAcknowledged ? `acknowledged at ${formatSeconds(run.endMs(wrote), 3)}` : 'without an acknowledgement';
  return [`What was seen ${isOlder ? 'is older' : 'comes from another write'}: ${lower(call)} at ${at}, ${ended}.`];
}

/** The operations without which the others could be put into an order. */
function furtherSentences(run: Run, { further }: FindingRows): string[] {
  if (further === undefined)
    return [
      "These operations alone could be put into an order. Together with the key's other operations they cannot; the checker's message says why.",
    ];
  const sentences = further.map((row) => `${describeOperation(run, row)}.`);
  return sentences.map((sentence, i) =>
    i < further.length - 1 ? sentence : `${sentence} No order of these operations explains all their answers.`,
  );
}

function seenSentence(run: Run, { kind, stuck, missed, otherKey }: FindingRows): string {
  const calledMs = run.startMs(stuck);
  const endedMs = run.endMs(stuck);
  const ended = run.describe(stuck).outcome === 'open' ? '' : ` at ${formatSeconds(endedMs, 3)}`;
  if (missed === undefined)
    return `${describeCall(run, stuck)} at ${formatSeconds(calledMs, 3)} and ${describeAnswer(run, stuck)}${ended}.${explainAnswer(kind, otherKey)}`;
  const laterMs = calledMs - run.endMs(missed);
  const later = laterMs < 0 ? '' : `, ${formatMs(laterMs)} after that write was done`;
  return `${describeCall(run, stuck)}, called at ${formatSeconds(calledMs, 3)}${later}, and ${describeAnswer(run, stuck)}${ended}${kind === 'value-returned' ? '' : '. It saw neither that write nor one that replaced it'}.`;
}

function explainAnswer(kind: AnomalyKind, otherKey: string | undefined): string {
  if (otherKey !== undefined) return ' That value was written only to another key.';
  if (kind === 'out-of-nowhere') return ' No client ever wrote that value there.';
  if (kind === 'from-the-future') return ' That value was written only later.';
  return kind === 'failed-write-seen' ? ' Only a call that was reported as failed wrote that value.' : '';
}

/** Only the faults that `findings/causes.ts` has shown to take part are told. */
function faultSentences(run: Run, rows: FindingRows): string[] {
  const known = run.data.faults.filter(({ id, span }) => span !== undefined && rows.faults.includes(id));
  if (known.length === 0 && run.data.omitted.faultEvents > 0) return [];
  if (known.length === 0) return faultsDuring(run, ...affectedSpan(run, rows)).length === 0 ? [NO_FAULT] : [];
  return known.map((fault) => {
    const { span, forGood, id, effect } = fault;
    const origin = [id, momentOfInjection(effect) ?? []].flat().join(', ');
    const when = span === undefined ? '' : `, from ${formatSeconds(span.fromMs)} ${forGood ? 'on' : `to ${formatSeconds(span.toMs)}`}`;
    return `${capitalize(faultClause(run, fault, run.endMs(rows.stuck))).replace(/,$/, '')}${when} (${readable(origin)}).${removedBy(fault)}`;
  });
}

function removedBy({ removed }: FaultInterval): string {
  return removed === undefined ? '' : ` ${readable(removed.briefly.slice(0, REMOVALS_DESCRIBED_MAX).join(' '))}`;
}

export function operationRolesByRow(run: OperationRows, finding: Finding): ReadonlyMap<number, string> {
  const parts = new Map<number, string>();
  for (const { event, role } of findingOperations(finding)) {
    const row = run.rowOfEvent(event);
    if (row !== undefined) parts.set(row, role);
  }
  return parts;
}

/** The checker's message tells what the nodes did, so there are no steps. */
function nodeStory(run: Run, finding: Finding): Story | undefined {
  return anchorOf(run, finding) === undefined ? undefined : { sentences: [], parts: operationRolesByRow(run, finding) };
}

/** The operations of a finding, as rows of the run. */
interface FindingRows {
  readonly kind: AnomalyKind;
  readonly stuck: number;
  readonly missed: number | undefined;
  readonly wrote: number | undefined;
  readonly witness: number | undefined;
  /** Undefined if the proof needs more operations than a story can tell. */
  readonly further: readonly number[] | undefined;
  /** Ids of the faults that are known to have caused the finding. */
  readonly faults: readonly string[];
  /** The key to which the answered value was written instead. */
  readonly otherKey: string | undefined;
  readonly states: readonly FindingState[];
}

/** From the call of the missed write, or else from the first call of the story, to the wrong answer. */
function affectedSpan(run: Run, { stuck, missed, wrote = stuck }: FindingRows): [fromMs: number, toMs: number] {
  return [Math.min(run.startMs(missed ?? wrote), run.startMs(stuck)), run.endMs(stuck)];
}

/** Limit for values and keys in a sentence. */
const VALUE_CHARS_MAX = 48;

/** `Client 3 read k2 at n1`, `Client 5 asked n4 to replace null by "c5.40" in k2`. */
export function describeCall(run: OperationRows, row: number): string {
  const { client, f, key, argument, node } = run.describe(row);
  const who = capitalize(client);
  const what = brief(argument ?? '', VALUE_CHARS_MAX);
  const where = key === undefined ? '' : ` ${nameKey(brief(key, VALUE_CHARS_MAX))}`;
  const at = node === '' ? '' : ` at ${node}`;
  switch (f) {
    case 'get':
    case 'read':
      return `${who} read${where}${at}`;
    case 'put':
    case 'write':
      return `${who} wrote ${what} to${where}${at}`;
    case 'append':
      return `${who} appended ${what} to${where}${at}`;
    case 'delete':
      return `${who} deleted${where}${at}`;
    case 'cas': {
      const pair = parseArgumentPair(argument);
      return pair === undefined
        ? `${who} called cas${where} ${what}${at}`
        : `${who} asked to replace ${pair[0]} by ${pair[1]} in${where}${at}`;
    }
    default:
      return `${who} called ${f}${where}${what === '' ? '' : ` ${what}`}${at}`;
  }
}

/** How the call ended, as the end of a sentence. */
function describeAnswer(run: Run, row: number): string {
  const { f, result, outcome } = run.describe(row);
  const shown = brief(result, VALUE_CHARS_MAX);
  if (outcome === 'ok')
    return f === 'get' || f === 'read'
      ? `saw ${shown}`
      : f === 'cas' || result === 'ok'
        ? 'was told that it succeeded'
        : `was answered ${shown}`;
  // A refusal has its error before the value that it saw.
  return outcome === 'fail'
    ? `was refused: ${brief(result.replace(/^failed: /, ''), 2 * VALUE_CHARS_MAX)}`
    : `got no clear answer (${shown})`;
}

function parseArgumentPair(argument: string | undefined): readonly [string, string] | undefined {
  try {
    const value = JSON.parse(argument ?? '') as Json;
    if (!Array.isArray(value) || value.length !== 2) return undefined;
    return [brief(readable(JSON.stringify(value[0])), VALUE_CHARS_MAX), brief(readable(JSON.stringify(value[1])), VALUE_CHARS_MAX)];
  } catch {
    return undefined;
  }
}

/** For use within a sentence: `client 3 read ...`. */
function lower(text: string): string {
  return text.replace(/^Client/, 'client');
}

const NAMED_MAX = 6;

/** Faults that were active at some time between `fromMs` and `toMs`, in the order in which they began. */
export function faultsDuring({ data }: Run, fromMs: number, toMs: number): FaultInterval[] {
  return data.faults
    .filter(({ isBackground }) => isBackground !== true)
    .filter(
      ({ span, state }) => span !== undefined && state !== 'missing' && state !== 'merged' && span.fromMs <= toMs && span.toMs >= fromMs,
    )
    .sort((a, b) => (a.span?.fromMs ?? 0) - (b.span?.fromMs ?? 0));
}

/**
 * The effect of a fault, as the end of `while ...`: `n2, the leader, was cut off from n4 and n5`. `atMs` is the moment to explain. A node
 * that led when the fault began but does not lead at `atMs` is called `then the leader`.
 */
export function faultClause(run: Run, fault: FaultInterval, atMs: number): string {
  const { target, cut, befell } = fault;
  const titles = leaderTitles(run, fault, atMs);
  /** `n2, the leader,` for one node; `n1 and n2 (the leader)` for several. */
  const who: Namer = (names) =>
    names.length === 1
      ? names.map((node) => (titles.has(node) ? `${readable(node)}, ${titles.get(node)},` : readable(node))).join('')
      : list(names.map((node) => (titles.has(node) ? `${readable(node)} (${titles.get(node)})` : readable(node))));
  const nodes = target.filter((name) => run.data.nodes.some(({ node }) => node === name));
  const whoAll = nodes.length === run.data.nodes.length && nodes.length > 1 ? `all ${nodes.length} nodes` : who(nodes);
  if (befell !== undefined) return `${whoAll} ${befell}`;
  if (fault.kind === 'partition') return cutClause(run, cut, who) ?? `${readable(fault.name)} divided the nodes`;
  return nodes.length > 0
    ? `the ${readable(fault.name)} was active at ${whoAll.replace(/,$/, '')}`
    : `“${readable(fault.label)}” was active`;
}

function leaderTitles(run: Run, { stops, span }: FaultInterval, atMs: number): ReadonlyMap<string, string> {
  const now = leadersAt(run, atMs).at(-1);
  const then = span === undefined ? [] : leadersAt(run, span.fromMs - 1);
  const titles = new Map(then.map(({ node, role, ageMs }) => [node, `${node === now?.node ? '' : 'then '}the ${role}${ageText(ageMs)}`]));
  // A node that became leader during the fault is named too, unless the fault stopped nodes: a node stopped before it led was no leader
  // then.
  if (now !== undefined && stops !== 'down') titles.set(now.node, `the ${now.role}${ageText(now.ageMs)}`);
  return titles;
}

type Namer = (nodes: readonly string[]) => string;

/** `n1, the leader, was cut off from n2 and n3`, derived from the cut links; for one-way cuts the direction is named. */
function cutClause(run: Run, cut: FaultInterval['cut'], who: Namer): string | undefined {
  if (cut.length === 0) return undefined;
  const nodes = run.data.nodes.map(({ node }) => node);
  const has = (from: string, to: string) => cut.some((link) => link.from === from && link.to === to);
  const loss = (node: string) => nodes.filter((other) => other !== node && has(node, other) && has(other, node));
  // The sentence is about the nodes that lost the most links: a leader alone rather than the four nodes that it lost.
  const most = Math.max(...nodes.map((node) => loss(node).length));
  if (most > 0) {
    const hit = nodes.filter((node) => loss(node).length === most);
    const side = hit.length > nodes.length / 2 ? hit.filter((node) => loss(node).join() === loss(hit[0] ?? '').join()) : hit;
    const others = nodes.filter((node) => !side.includes(node) && side.every((one) => loss(one).includes(node)));
    const from = side.length === 1 && others.length === nodes.length - 1 && others.length > 2 ? 'all others' : list(others);
    return `${who(side)} ${side.length === 1 ? 'was' : 'were'} cut off from ${from}`;
  }
  const senders = nodes.filter((node) => nodes.some((other) => has(node, other)));
  const receivers = nodes.filter((node) => nodes.some((other) => has(other, node)));
  return senders.length <= receivers.length
    ? `nothing that ${who(senders)} sent reached ${list(receivers.filter((node) => !senders.includes(node)))}`
    : `nothing reached ${who(receivers).replace(/,$/, '')} from ${who(senders.filter((node) => !receivers.includes(node)))}`;
}

interface Leader {
  readonly node: string;
  /** Safe to display. */
  readonly role: string;
  readonly epoch: number | undefined;
  readonly sinceMs: number;
  /** Given if the role comes from a poll. */
  readonly ageMs: number | undefined;
}

/** Follows a role that comes from a poll, because the node may have had another one by then. */
export function ageText(ageMs: number | undefined): string {
  return ageMs === undefined ? '' : ` according to a status ${formatCount(ageMs)} ms old`;
}

/** Running nodes that considered themselves the leader. The last one has the highest epoch, or else was elected last. */
export function leadersAt(run: Run, atMs: number): Leader[] {
  return run.data.nodes
    .flatMap((node) => {
      const change = roleAt(node, atMs);
      if (change?.leads !== true || stateAt(node, atMs) === 'down') return [];
      return [{ node: node.node, role: readable(change.role), epoch: change.epoch, sinceMs: change.atMs, ageMs: roleAgeMs(node, atMs) }];
    })
    .sort((a, b) => (a.epoch ?? 0) - (b.epoch ?? 0) || a.sinceMs - b.sinceMs);
}

/** A sentence about the node's role at that moment, and whether it was cut off, as far as this may have affected its answer. */
export function nodeSentence(run: Run, name: string, atMs: number): string | undefined {
  const node = run.data.nodes.find((each) => each.node === name);
  const role = node === undefined ? undefined : roleAt(node, atMs);
  if (node === undefined || role === undefined || !isCompleteAt(run, atMs)) return undefined;
  const age = ageText(roleAgeMs(node, atMs));
  const leaders = leadersAt(run, atMs);
  const top = leaders.at(-1);
  const cutOff = faultsDuring(run, atMs, atMs).find((fault) => isCutOff(run, fault, name));
  const cutText = cutOff?.span === undefined ? '' : `${readable(name)} had been cut off since ${formatSeconds(cutOff.span.fromMs)}`;
  const who = cutText === '' ? readable(name) : `${cutText} and`;
  const title = `the ${readable(role.role)}${epochText(run, role.epoch, ' of ')}${age}`;
  const nobody = age === '' ? 'no node led' : 'no node was known to lead';
  const led = top === undefined ? nobody : `${readable(top.node)} led${epochText(run, top.epoch, ' ')}`;
  if (role.leads === true && top !== undefined && top.node !== name)
    return `${who} still considered itself ${title}; ${led} since ${formatSeconds(top.sinceMs)}${ageText(top.ageMs)}.`;
  if (role.leads === true) return `${who} was ${title}.`;
  return `${who} was a ${readable(role.role)}${epochText(run, role.epoch, ' in ')}${age || ' at that moment'}; ${led}${ageText(top?.ageMs)}.`;
}

/** Whether the fault left the node without a majority, counting the nodes that it still reached in both directions. */
export function isCutOff({ data }: Run, { cut }: FaultInterval, name: string): boolean {
  const has = (from: string, to: string) => cut.some((link) => link.from === from && link.to === to);
  const reached = data.nodes.filter(({ node }) => node === name || (!has(name, node) && !has(node, name))).length;
  return reached <= data.nodes.length / 2;
}

/** `n1, n2 and n3`. */
export function list(names: readonly string[]): string {
  const shown = names.length > NAMED_MAX ? [...names.slice(0, NAMED_MAX), `${names.length - NAMED_MAX} more`] : names;
  if (shown.length < 2) return shown.join('');
  return `${shown.slice(0, -1).join(', ')} and ${shown.at(-1)}`;
}

/** The moment on the time axis that a finding is about. */
export interface Anchor {
  readonly atMs: number;
  readonly spanMs: number;
  /** The operation to pin there, if any. */
  readonly row?: number;
}

/** The operation that fits into no order, else the last operation that the finding names, else its last trace event. */
export function anchorOf(run: Run, finding: Finding): Anchor | undefined {
  const rows = (finding.events ?? []).flatMap((index) => run.rowOfEvent(index) ?? []);
  // The last event of a broken invariant is the query that noticed it, which may come long after the actions.
  const isOfInvariant = run.data.plan.workload.invariants !== undefined && transactionsOf(finding)?.areOperations === true;
  const row = readExplanation(run, finding)?.stuck ?? rows.at(isOfInvariant ? 0 : -1);
  if (row !== undefined) {
    const startMs = run.startMs(row);
    const endMs = run.endMs(row);
    return { atMs: (startMs + endMs) / 2, spanMs: endMs - startMs, row };
  }
  const last = citedTraceLines(run, finding).at(-1);
  return last === undefined ? undefined : { atMs: Math.min(Math.max(0, last.atMs), run.data.endMs), spanMs: 0 };
}

/** The trace events that the finding names, in order of time. */
export function citedTraceLines(run: Run, finding: Finding): readonly TraceLine[] {
  const named = new Set((finding.trace ?? []).map(({ node, boot, seq }) => `${node}/${boot}/${seq}`));
  return run.data.traceLines.filter(({ node, boot, seq }) => named.has(`${node}/${boot}/${seq}`)).sort((a, b) => a.atMs - b.atMs);
}
