/**
 * Where reads may be stale, a node may still lag at the final reads: its status need not show that. So the keys that differ are read again,
 * and only the last answer of each node counts as final.
 */
import {
  Deadline,
  getOrInsert,
  type Json,
  type Ms,
  type NodeId,
  type Operation,
  sameJson,
  type Task,
  waitMs,
} from '../../../core/index.ts';
import { type FinalReads, type FinalReadsResult, readEverywhere } from './final-reads.ts';

const PAUSE_MS: Ms = 250;

interface EqualReadsOptions {
  readonly bound: Deadline['bound'];
  /** Whether more time can still change anything. Default: yes. */
  mayAgree?(): boolean;
}

/** Like `readEverywhere`, with the result of the first round. */
export function* readUntilEqual(reads: FinalReads, { bound, mayAgree = () => true }: EqualReadsOptions): Task<FinalReadsResult> {
  const answers = new Map<Operation, Map<NodeId, Json>>();
  const onAnswer = (read: Operation, node: NodeId, value: Json): void => void getOrInsert(answers, read, () => new Map()).set(node, value);
  const differs = (read: Operation): boolean => {
    const [first = null, ...others] = answers.get(read)?.values() ?? [];
    return others.some((value) => !sameJson(value, first));
  };
  const result = yield* readEverywhere({ ...reads, onAnswer });
  const deadline = new Deadline(reads.clock, bound);
  while (reads.operations.some(differs) && mayAgree() && !deadline.isExpired()) {
    yield* waitMs(reads.clock, PAUSE_MS);
    if (mayAgree()) yield* readEverywhere({ ...reads, operations: reads.operations.filter(differs), onAnswer });
  }
  return result;
}
