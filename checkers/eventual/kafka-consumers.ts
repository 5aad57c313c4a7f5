/** Where each consumer must continue, for Jepsen's polls, which do not name their offsets. */
import { addIntegers, getOrInsert, type Integer, isJsonObject, type Json } from '../../src/core/index.ts';
import type { Operation, OperationLog } from './operations.ts';

/** The offset at which the next poll must begin, and the poll from which that follows. */
export interface Position {
  readonly from: Integer;
  readonly previous: Poll | undefined;
}

interface Consumer {
  /** A consumer group may move a key to another member and back, so the positions of a member last for one operation. */
  readonly isInGroup: boolean;
  positions: Map<string, Position>;
}

/** The part of a poll that concerns one key. */
export interface Poll {
  readonly operation: Operation;
  /** The offset at which it had to begin; undefined if the history does not show it. */
  readonly from: Integer | undefined;
  /** The consumer's previous poll, if `from` follows from that one. */
  readonly previous: Poll | undefined;
  readonly messages: readonly Polled[];
}

export type Polled = readonly [offset: Integer, message: Json];

export class Consumers {
  private readonly log: OperationLog;
  private readonly ofProcess = new Map<number, Consumer>();
  /** A process that has not said how it consumes does so as the others. */
  private hasGroup = false;

  constructor(log: OperationLog) {
    this.log = log;
  }

  /** For `assign`, `subscribe` and `crash`. An assignment keeps the positions in its keys, unless it seeks to the beginning. */
  reposition(operation: Operation): void {
    const { f, process, outcome, argument } = operation;
    this.hasGroup ||= f === 'subscribe';
    if (outcome === 'fail') return;
    const before = this.of(process).positions;
    const positions = new Map<string, Position>();
    const rewinds = this.log.detailOf(operation, /^seektobeginning$/) === true;
    for (const key of f === 'assign' && outcome === 'ok' && Array.isArray(argument) ? argument.map(String) : []) {
      const position = rewinds ? { from: 0, previous: undefined } : before.get(key);
      if (position !== undefined) positions.set(key, position);
    }
    if (f === 'crash') this.ofProcess.delete(process);
    else this.ofProcess.set(process, { isInGroup: f === 'subscribe' || (outcome !== 'ok' && this.hasGroup), positions });
  }

  /**
   * The positions for the polls of one operation to advance. A failed transaction is rolled back. Any other operation that did not succeed
   * may have advanced them: Maelstrom's poll fails if the commit after it does.
   */
  positionsFor({ process, f, outcome }: Operation): Map<string, Position> {
    const consumer = this.of(process);
    const { isInGroup, positions } = consumer;
    if (isInGroup || (outcome === 'fail' && f === 'txn')) return new Map(positions);
    if (outcome !== 'ok') consumer.positions = new Map();
    return positions;
  }

  /** The keys that the group moved during the operation, as Jepsen's clients record them. */
  rebalancedKeys(operation: Operation): string[] {
    const moves = this.log.detailOf(operation, /^rebalancelog$/);
    if (!Array.isArray(moves)) return [];
    return moves.flatMap((move) => (isJsonObject(move) && Array.isArray(move['keys']) ? move['keys'].map(String) : []));
  }

  private of(process: number): Consumer {
    const consumer = getOrInsert(this.ofProcess, process, () => ({ isInGroup: this.hasGroup, positions: new Map() }));
    return consumer;
  }
}

export function positionAfter(poll: Poll): Position {
  return { from: addIntegers(poll.messages.at(-1)?.[0] ?? -1, 1), previous: poll };
}
