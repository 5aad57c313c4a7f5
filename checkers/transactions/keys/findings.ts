/** Turns a part of a history that violates its level into a finding: its operations, and one sentence for each step of the proof. */
import {
  type DependencyView,
  defined,
  type Finding,
  getOrInsert,
  type TransactionsEvidence,
  type TransactionView,
} from '../../../src/core/index.ts';
import { proofFor } from '../check.ts';
import { anomalyFinding } from '../explain.ts';
import { isSameCondition, meets } from './conditions.ts';
import { checkPart, type WeakLevel } from './decide.ts';
import { type Cause, findMissedWrite, type Guarantee, type MissedWrite } from './guarantees.ts';
import type { Key, KeyHistory, KeyOperation } from './history.ts';
import { type Read, ReadsFrom } from './reads-from.ts';
import { describeOperation, didChange, didFind, keyOf, nameOf, writeInWords } from './words.ts';

export type KeyRule = Guarantee | 'final-reads-differ' | 'unwritten-value' | 'cycle';

/** The worst first. */
export const keyRules: Readonly<Record<KeyRule, { readonly anomaly: string; readonly title: string }>> = {
  'acknowledged-write-lost': {
    anomaly: 'lost write',
    title: 'a final read missed a write',
  },
  'final-reads-differ': { anomaly: 'divergence', title: 'the final reads of a key differ' },
  'unwritten-value': {
    anomaly: 'garbage read',
    title: 'a client found a value that no write has left',
  },
  'read-your-writes': {
    anomaly: 'read your writes',
    title: 'a client missed its own write',
  },
  'monotonic-reads': {
    anomaly: 'monotonic reads',
    title: 'a client went back to an older value',
  },
  'monotonic-writes': {
    anomaly: 'monotonic writes',
    title: 'a client saw a write without an earlier one of the same writer',
  },
  'writes-follow-reads': {
    anomaly: 'writes follow reads',
    title: 'a client saw a write without the one that it depends on',
  },
  cycle: {
    anomaly: 'cycle',
    title: 'no order of the operations explains what the clients read',
  },
};

const OPERATIONS_SHOWN = 100;

interface Story {
  readonly rule: KeyRule;
  /** Those of a cycle come first. */
  readonly operations: readonly KeyOperation[];
  readonly proof?: Pick<TransactionsEvidence, 'edges' | 'cases' | 'isCycle'>;
  readonly conclusion: string;
  /** The operation with the wrong answer, if there is one. */
  readonly wrong?: KeyOperation;
}

/** `lines`: that of each event, if the history is a file. */
export function findingOf(part: ReadsFrom, level: WeakLevel, lines: readonly number[] | undefined): Finding {
  const { unexplained } = part;
  const missed = unexplained === undefined ? findMissedWrite(part) : undefined;
  const story = unexplained ? tellUnwritten(part, unexplained) : missed ? tellMissed(part, missed) : tellCycle(part, level);
  return findingWith(story, part, level, lines);
}

/** Some order would explain such reads, if a write of unknown outcome came between them. But the run has waited for that to end. */
export function findingOfLastingDifference(history: KeyHistory, level: WeakLevel, lines?: readonly number[]): Finding | undefined {
  const firstReads = new Map<Key, KeyOperation>();
  for (const read of history.awaitedReads) {
    const first = getOrInsert(firstReads, read.key, () => read);
    const story = tellDivergence(history, [first, read], 'They were repeated for as long as `convergence` allows.');
    if (story !== undefined) return findingWith(story, new ReadsFrom(history, new Map(), [first, read]), level, lines);
  }
  return undefined;
}

function findingWith(story: Story, part: ReadsFrom, level: WeakLevel, lines: readonly number[] | undefined): Finding {
  const { history } = part;
  const { rule, wrong, proof = { edges: [], isCycle: false } } = story;
  const { anomaly, title } = keyRules[rule];
  const others = [...part.happened.keys()].sort((a, b) => a.id - b.id);
  const operations = [...new Set([...story.operations, ...others])].slice(0, Math.max(OPERATIONS_SHOWN, story.operations.length));
  const conclusion = [story.conclusion, ...premisesOf(part, operations)].join(' ');
  const transactions = operations.map((operation) => viewOf(history, operation, lines));
  const evidence = {
    type: 'transactions',
    kind: rule,
    commonName: anomaly,
    areOperations: true,
    transactions,
    ...proof,
    conclusion,
  } as const;
  return {
    rule,
    title,
    message: `${anomaly}: ${conclusion} The level ${level} forbids this.`,
    ...defined({ key: wrong?.key.name || undefined }),
    about: { anomaly, title, rank: Object.keys(keyRules).indexOf(rule) + 1, mayHide: 'other violations among the same operations' },
    events: transactions.flatMap(({ invoke, complete }) => (complete === null ? [invoke] : [invoke, complete])),
    evidence: evidence satisfies TransactionsEvidence,
  };
}

function tellUnwritten({ history }: ReadsFrom, read: Read): Story {
  const { reader, condition } = read.observation;
  const failed = history.failedWrites.find(({ key, change }) => key === reader.key && change && meets(change, condition) !== false);
  const only = condition.kind === 'is' && failed !== undefined ? [failed] : [];
  const why = only.map((each) => `${nameOf(history, each)} could have left that value, but it failed.`);
  const found = `${nameOf(history, reader)} ${didFind(history, reader, condition)}`;
  const conclusion = [`${found}, but neither the initial value nor any write explains that.`, ...why].join(' ');
  return { rule: 'unwritten-value', operations: [...only, reader], conclusion, wrong: reader };
}

function tellMissed({ history }: ReadsFrom, { guarantee, read, missed, path, whyNewer }: MissedWrite): Story {
  const { reader, condition } = read.observation;
  const operations = path.map(({ from }) => from).concat(reader);
  const edgeOf = (kind: DependencyView['kind'], at: number, sentence: string): DependencyView => ({
    kind,
    from: { transaction: at, step: 0 },
    to: { transaction: (at + 1) % operations.length, step: 0 },
    sentence: `${sentence.replace(/^p/, 'P')}.`,
  });
  const found = `${nameOf(history, reader)} ${didFind(history, reader, condition)}`;
  const write = writeInWords(history, missed);
  const edges = [
    ...path.map((cause, at) => edgeOf(cause.kind === 'final' ? 'realtime' : cause.kind, at, describeCause(history, cause))),
    edgeOf('rw', path.length, `${found}, and so missed ${write}${describeNewer(history, missed, whyNewer)}`),
  ];
  const conclusion = `${found}, although ${describeKnowledge(history, guarantee, path, write)}.`;
  const story = { rule: guarantee, operations, proof: { edges, isCycle: true }, conclusion, wrong: reader };
  const other = guarantee === 'acknowledged-write-lost' ? differingFinalRead(history.finalReads, reader) : undefined;
  const [otherCondition] = other?.conditions ?? [];
  if (other === undefined || otherCondition === undefined) return story;
  const differs = `Another final read differs: ${nameOf(history, other)} ${didFind(history, other, otherCondition)}.`;
  return { ...story, rule: 'final-reads-differ', operations: [...operations, other], conclusion: `${conclusion} ${differs}` };
}

/** A write is lost only if no node has it. A write that began between two reads would explain their difference. */
function differingFinalRead(finalReads: Iterable<KeyOperation>, { id, key, conditions: [own] }: KeyOperation): KeyOperation | undefined {
  const differs = (other: KeyOperation): boolean => other.conditions.some((each) => own && !isSameCondition(each, own));
  const hasWriteBetween = (other: KeyOperation): boolean => key.writes.some((write) => write.id < id !== write.id < other.id);
  return [...finalReads].find((other) => other.key === key && differs(other) && !hasWriteBetween(other));
}

function describeCause(history: KeyHistory, cause: Cause): string {
  const from = nameOf(history, cause.from);
  const to = nameOf(history, cause.to);
  if (cause.kind === 'wr')
    return `${to} ${didFind(history, cause.to, cause.read.observation.condition)}, and so saw ${writeInWords(history, cause.from)}`;
  return cause.kind === 'final'
    ? `${from} was answered before the final reads began`
    : `process ${cause.to.process} ran ${from} before ${to}`;
}

function describeNewer(history: KeyHistory, missed: KeyOperation, whyNewer: readonly Cause[]): string {
  const end = whyNewer.at(-1)?.to;
  if (end === undefined) return '';
  const sawMissed = end === missed ? [] : [`${nameOf(history, end)} saw ${writeInWords(history, missed)}`];
  return `, which is newer: ${[...whyNewer.map((cause) => describeCause(history, cause)), ...sawMissed].join('; ')}`;
}

/** Why the reader had to know the write, as a clause. */
function describeKnowledge(history: KeyHistory, guarantee: Guarantee, path: readonly Cause[], write: string): string {
  const [first] = path;
  const last = path.at(-1);
  if (first === undefined || last === undefined) return '';
  const client = `its process ${last.to.process}`;
  if (guarantee === 'read-your-writes') return `${client} had made a newer write: ${nameOf(history, first.from)} ${didChange(first.from)}`;
  if (guarantee === 'monotonic-reads') return `${client} had seen a newer write: ${write}`;
  if (guarantee === 'acknowledged-write-lost') {
    const how = first.kind === 'wr' ? 'read' : 'acknowledged';
    return `it is a final read, and a newer write had been ${how} before: ${write}`;
  }
  const seen = path.at(-2)?.from ?? first.from;
  const relation = guarantee === 'monotonic-writes' ? `which process ${seen.process} made after` : 'which depends on';
  return `${client} had seen ${writeInWords(history, seen)} to ${keyOf(seen)}, ${relation} a newer write: ${write}`;
}

/** With the edges or cases of the checker of transactions, unless they pass through the hidden one. */
function tellCycle(part: ReadsFrom, level: WeakLevel): Story {
  const { inference, translation } = checkPart(part, level);
  const [anomaly] = inference.forbidden;
  const proof = anomaly && proofFor(inference, anomaly);
  const usesFinalReads = proof?.transactions.some((transaction) => translation.operations[transaction] === undefined);
  const demand = level === 'sequential' ? 'keeps the order of each process' : 'puts each write after its causes';
  const count = `No order of these ${part.happened.size} operations`;
  const conclusion = `${count} ${demand}${usesFinalReads ? ', has the final reads last,' : ''} and explains what they read.`;
  if (anomaly === undefined || proof === undefined || usesFinalReads)
    return tellDivergence(part.history, [...part.happened.keys()], conclusion) ?? { rule: 'cycle', operations: [], conclusion };
  const [first, second] = proof.transactions.map((transaction) => translation.operations[transaction]);
  if (anomaly.rule === 'lost-update' && first !== undefined && second !== undefined) {
    const both = `${nameOf(part.history, first)} and ${nameOf(part.history, second)}`;
    return {
      rule: 'cycle',
      operations: [first, second],
      conclusion: `${both} have both replaced the same value, so each came before the other.`,
    };
  }
  const { transactions, edges, cases, isCycle } = anomalyFinding(inference, anomaly, inference.level, proof).evidence;
  const byName = new Map([...part.happened.keys()].map((operation) => [nameOf(part.history, operation), operation]));
  const atOnlyStep = ({ transaction }: DependencyView['from']): DependencyView['from'] => ({ transaction, step: 0 });
  const simplify = (edge: DependencyView): DependencyView => ({ ...edge, from: atOnlyStep(edge.from), to: atOnlyStep(edge.to) });
  const simpleCases = cases?.map((each) => ({
    ...each,
    earlier: atOnlyStep(each.earlier),
    later: atOnlyStep(each.later),
    edges: each.edges.map(simplify),
  }));
  return {
    rule: 'cycle',
    operations: transactions.flatMap(({ name }) => byName.get(name) ?? []),
    proof: { edges: edges.map(simplify), isCycle, ...defined({ cases: simpleCases }) },
    conclusion,
  };
}

/** For two final reads of concurrent writes, of which neither is known to be the newer one. */
function tellDivergence(history: KeyHistory, operations: readonly KeyOperation[], conclusion: string): Story | undefined {
  const finalReads = operations.filter((operation) => history.finalReads.has(operation));
  for (const read of finalReads) {
    const other = differingFinalRead(finalReads, read);
    if (other === undefined) continue;
    const found = [read, other].map((each) => `${nameOf(history, each)} ${describeOperation(history, each)}`).join(', and ');
    return {
      rule: 'final-reads-differ',
      operations: [read, other],
      conclusion: `The final reads differ: ${found}. ${conclusion}`,
      wrong: read,
    };
  }
  return undefined;
}

/** What the story takes for granted: outcomes and reads that only other operations show, and choices. */
function premisesOf({ history, happened, choices }: ReadsFrom, operations: readonly KeyOperation[]): string[] {
  const name = (operation: KeyOperation): string => nameOf(history, operation);
  return operations.flatMap((operation) => {
    const { shownBy, reads = [] } = happened.get(operation) ?? {};
    const sentences =
      shownBy === undefined ? [] : [`The outcome of ${name(operation)} is unknown, but ${name(shownBy.observation.reader)} saw it.`];
    for (const { observation, source, shownBy: witness } of reads) {
      if (witness !== undefined && !operation.conditions.includes(observation.condition))
        sentences.push(`The value that ${name(witness.observation.reader)} found shows what ${name(operation)} appended to.`);
      if (source === undefined || !choices.has(observation)) continue;
      const otherCount = history.sourcesOf(observation).length - 1;
      const assumed = source.write === undefined ? 'the initial value' : writeInWords(history, source.write);
      const others = otherCount === 1 ? 'Its other possible source leads' : `Its ${otherCount} other possible sources lead`;
      if (otherCount > 0) sentences.push(`This supposes that ${name(operation)} saw ${assumed}. ${others} to a violation too.`);
    }
    return sentences;
  });
}

function viewOf(history: KeyHistory, operation: KeyOperation, lines: readonly number[] | undefined): TransactionView {
  const { invoke, complete, process, key, change, conditions } = operation;
  const invocation = history.events[invoke];
  const completion = complete === undefined ? undefined : history.events[complete];
  const value = JSON.parse(JSON.stringify((change ?? conditions[0])?.value ?? null));
  return {
    name: nameOf(history, operation),
    invoke: invocation?.index ?? invoke,
    complete: complete === undefined ? null : (completion?.index ?? complete),
    ...defined({ line: lines?.[complete ?? invoke], node: completion?.node ?? invocation?.node }),
    process,
    outcome: completion === undefined || completion.type === 'invoke' ? 'open' : completion.type,
    steps: [{ f: invocation?.f ?? '', key: key.name, value, text: describeOperation(history, operation), isCited: true }],
  };
}
