/** An answer that no order of the operations explains, and the anomaly that it shows. */
import { type AnomalyKind, anomalyKinds, brief, type Json, nameKey, readableJson, sameJson } from '../../core/index.ts';
import { type CitedOperation, type EvidenceKind, readAs, type WithEvidence } from './kind.ts';
import { type Call, parseWrongAnswer, type WrongAnswer } from './parse-linearizability.ts';

export const KEY_CHARS_MAX = 60;
const VALUE_CHARS_MAX = 48;

/** Where the record leaves two anomalies possible, both are named. */
const names: Readonly<Record<AnomalyKind, string>> = {
  'lost-write': 'lost write',
  'applied-twice': 'duplicate write',
  'out-of-nowhere': 'garbage read',
  'failed-write-seen': 'aborted read',
  'from-the-future': 'future read',
  'stale-read': 'stale read',
  'value-returned': 'stale read or duplicate write',
  'missed-write': 'stale read or lost write',
};

export const anomalyNames: readonly string[] = [...Object.values(names), 'not linearizable'];

export const linearizability: EvidenceKind<WrongAnswer> = {
  type: 'linearizability',
  parse: parseWrongAnswer,
  name: ({ kind, isOwnRule, answer }) => (kind === undefined ? (isOwnRule && answer ? 'not linearizable' : undefined) : names[kind]),
  headline(wrong, key) {
    if (wrong.kind !== undefined) return describeAnomaly(wrong.kind, wrong, key);
    return wrong.isOwnRule && wrong.answer !== undefined ? describeUnexplained(wrong.answer, key) : undefined;
  },
  rank({ kind, isOwnRule }) {
    if (kind !== undefined) return anomalyKinds.indexOf(kind);
    return isOwnRule ? anomalyKinds.length : undefined;
  },
  operations: citedOperations,
  effect: (wrong) => (wrong.isOwnRule ? describeWrongAnswer(wrong) : undefined),
};

export function wrongAnswerOf(finding: WithEvidence): WrongAnswer | undefined {
  return readAs(linearizability, finding);
}

/** The kind of anomaly that the checker reported; undefined if it reported none. */
export function anomalyKindOf(finding: WithEvidence): AnomalyKind | undefined {
  return wrongAnswerOf(finding)?.kind;
}

/**
 * `n5 answered a read of k2 with an old value`. For a lost write this names the node that acknowledged it, for other anomalies the node that
 * gave the wrong answer. For a write applied twice no node is named, because no answer shows which node did it. Without evidence, only the
 * kind is named.
 */
function describeAnomaly(kind: AnomalyKind, wrong: WrongAnswer, key: string | undefined): string {
  const { answer, wrote } = wrong;
  const node = blamedNode(wrong);
  const from = node === undefined ? '' : ` from ${brief(node, KEY_CHARS_MAX)}`;
  const of = key === undefined ? '' : ` of ${nameKey(brief(key, KEY_CHARS_MAX))}`;
  const to = key === undefined ? '' : ` to ${nameKey(brief(key, KEY_CHARS_MAX))}`;
  const it = key === undefined ? 'the system' : `key ${brief(key, KEY_CHARS_MAX)}`;
  const read = `${nameOperation(answer?.f)}${of}${from}`;
  switch (kind) {
    case 'stale-read':
      return node === undefined
        ? `${read} saw an old value`
        : `${brief(node, KEY_CHARS_MAX)} answered ${nameOperation(answer?.f)}${of} with an old value`;
    case 'lost-write':
      return `${it} lost a write that ${node === undefined ? 'was' : `${brief(node, KEY_CHARS_MAX)} had`} acknowledged`;
    case 'missed-write':
      return `${read} missed an acknowledged write`;
    case 'value-returned':
      return `${read} saw ${wrote === undefined ? 'an older value' : writtenText(wrote)} again after a newer write`;
    case 'applied-twice':
      return `${wrote?.f === 'append' ? describeWrittenValue(wrote) : 'a write'}${to} was applied twice`;
    case 'out-of-nowhere':
      if (wrong.otherKey !== undefined) return `${read} saw a value that was written to key ${brief(wrong.otherKey, KEY_CHARS_MAX)}`;
      return `${read} saw a value that nobody wrote${key === undefined ? '' : ' to that key'}`;
    case 'from-the-future':
      return `${read} saw a value before it was written`;
    case 'failed-write-seen': {
      // Several nodes may have been asked, and any of them may have caused it.
      const seen =
        wrote === undefined
          ? ''
          : `, and a client saw ${writtenText(wrote)}${node === undefined ? '' : ` at ${brief(node, KEY_CHARS_MAX)}`}`;
      if (wrote?.f === 'cas') return `a failed cas${of} took effect${seen}`;
      return `a write${to} that was reported as failed took effect${seen}`;
    }
    default:
      return kind satisfies never;
  }
}

/** Whether an acknowledged write is gone, as far as the record shows it, as a sentence with a blank at its end; empty if that is not the question. */
export function describeLoss(finding: WithEvidence): string {
  const kind = anomalyKindOf(finding);
  if (kind === 'stale-read') return 'The newer value still existed afterwards. ';
  return kind === 'missed-write' ? 'This answer does not show whether the write was lost, or only the answer was old. ' : '';
}

/** Names the answer that no order explains. No node is named, because an earlier answer of another node may be the wrong one. */
function describeUnexplained(answer: Call, wholeKey: string | undefined): string {
  const key = wholeKey === undefined ? undefined : nameKey(brief(wholeKey, KEY_CHARS_MAX));
  if (isSecondHolder(answer)) return `two clients held ${key ?? 'the lock'} at the same time`;
  return `${nameOperation(answer.f)}${key === undefined ? '' : ` of ${key}`} ${describeAnswer(answer)}, which contradicts other answers`;
}

/** Whether the impossible answer gave a client a lock: no order explains it, so somebody else had the lock. */
function isSecondHolder(answer: Call | undefined): boolean {
  return answer?.f === 'acquire' && describeAnswer(answer) === 'succeeded';
}

/** `a read`, `an append`. */
function nameOperation(f: string | undefined): string {
  const name = f === undefined || f === 'get' ? 'read' : brief(f, KEY_CHARS_MAX);
  return `${/^[aeiou]/.test(name) ? 'an' : 'a'} ${name}`;
}

/** What the client learned from the answer: `saw 3`, `succeeded`. */
function describeAnswer({ f, input, output, seen, isFailed }: Call): string {
  if (isFailed) return seen === undefined ? 'failed' : `saw ${valueText(seen)}`;
  if (f === 'get' || f === 'read') return `saw ${valueText(output)}`;
  return input !== null && (output === null || sameJson(input, output)) ? 'succeeded' : `returned ${valueText(output)}`;
}

/**
 * The node that an anomaly is attributed to: it gave the wrong answer, or acknowledged the lost write. Undefined if operations name no
 * nodes, or if it is not certain which of several answers is wrong: either of two concurrent writes may be the newer one, so two reads that
 * contradict each other are equally suspicious.
 */
export function blamedNode({ kind, isOlder, missed, answer }: WrongAnswer): string | undefined {
  if ((kind === 'stale-read' || kind === 'missed-write' || kind === 'value-returned') && !isOlder) return undefined;
  return (kind === 'lost-write' ? missed : answer)?.node;
}

const rolesOfOrigin: Partial<Record<AnomalyKind, string>> = {
  'applied-twice': 'applied twice',
  'out-of-nowhere': 'written to another key',
  'failed-write-seen': 'reported as failed',
};

function citedOperations({ kind, events, further = [] }: WrongAnswer): CitedOperation[] {
  if (kind === undefined) return [];
  const cite = (event: number | undefined, role: string): CitedOperation[] => (event === undefined ? [] : [{ event, role }]);
  const isLost = kind === 'lost-write';
  return [
    ...further.map((event) => ({ event, role: 'shows the order' })),
    ...cite(events.wrote, rolesOfOrigin[kind] ?? 'the older value'),
    ...cite(events.missed, isLost ? 'acknowledged, then lost' : 'acknowledged'),
    ...cite(events.witness, isLost ? 'the write is gone' : kind === 'value-returned' ? 'seen before' : 'the write is there'),
    ...cite(events.answer, kind === 'stale-read' ? 'old value' : isLost || kind === 'missed-write' ? 'misses it' : 'impossible'),
  ];
}

function describeWrongAnswer({ kind, missed, answer, otherKey }: WrongAnswer): string {
  switch (kind) {
    case 'lost-write':
      return `An acknowledged write is gone${missed === undefined ? '' : `: ${describeWrittenValue(missed)}`}.`;
    case 'stale-read':
    case 'missed-write':
      // Only a plain read answers with a single value that the client saw.
      return missed !== undefined && (answer?.f === 'get' || answer?.f === 'read')
        ? `A client read ${valueText(answer.output)} after ${describeWrittenValue(missed)} had been acknowledged.`
        : 'A client got an answer that ignores an acknowledged write.';
    case 'value-returned':
      return 'A client saw an older write again after a newer one.';
    case 'applied-twice':
      return 'A write that a client sent once took effect twice.';
    case 'out-of-nowhere':
      return `A client read ${otherKey === undefined ? 'a value that nobody wrote there' : 'the value of another key'}.`;
    case 'from-the-future':
      return 'A client read a value before it was written.';
    case 'failed-write-seen':
      return 'A write took effect although it was reported as failed.';
    default:
      return isSecondHolder(answer)
        ? 'Two clients were told that they hold the same lock.'
        : 'Clients got answers that contradict each other.';
  }
}

function describeWrittenValue(write: Call): string {
  const { f } = write;
  return f === 'delete' ? 'a delete' : f === 'append' ? `the append of ${writtenText(write)}` : writtenText(write);
}

function writtenText({ f, input }: Call): string {
  return valueText(f === 'cas' && Array.isArray(input) ? input[1] : input);
}

function valueText(value: Json | undefined): string {
  return brief(readableJson(value ?? null), VALUE_CHARS_MAX);
}
