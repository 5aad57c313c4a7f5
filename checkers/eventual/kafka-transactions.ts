/**
 * A message becomes visible when its transaction commits, which is after all polls of that transaction. So no transaction polls its own
 * message (Jepsen's precommitted read), and no transactions poll each other's in a cycle (G1c).
 */

import type { Poll } from './kafka-consumers.ts';
import type { Send } from './kafka-operations.ts';
import { citePoll, type KafkaRule } from './kafka-rules.ts';
import type { Violations } from './model.ts';
import type { Operation } from './operations.ts';
import { counted, shown } from './values.ts';

/** The poll of a transaction returned, at this position, a message that only this send of a transaction can have stored. */
export interface Dependency {
  readonly key: string;
  readonly poll: Poll;
  readonly position: number;
  readonly send: Send;
}

/** `dependencies`: by the transaction that polled. Reports the first cycle. */
export function checkDependencies(dependencies: ReadonlyMap<Operation, readonly Dependency[]>, violations: Violations<KafkaRule>): void {
  const cycle = findCycle(dependencies);
  const [first] = cycle;
  if (first === undefined) return;
  const message = `The message ${shown(first.send.message)} was polled`;
  violations.add('unexpected-poll', () => ({
    key: first.key,
    operations: cycle.map(({ poll, position }, i) => {
      const [operation, text] = citePoll(poll, position);
      return [operation, `send ${shown(cycle.at(i - 1)?.send.message ?? null)}, and ${text}`];
    }),
    conclusion:
      cycle.length === 1
        ? `${message} by the transaction that sent it, before that had committed.`
        : `${message} in a cycle of ${counted(cycle.length, 'transaction')}, of which each polled a message of the next: none can have committed first.`,
  }));
}

function findCycle(dependencies: ReadonlyMap<Operation, readonly Dependency[]>): Dependency[] {
  /** The position on the path, or -1 for a transaction that leads to no cycle. */
  const visited = new Map<Operation, number>();
  for (const start of dependencies.keys()) {
    if (visited.has(start)) continue;
    const path = [{ transaction: start, tried: 0 }];
    visited.set(start, 0);
    for (let last = path.at(-1); last !== undefined; last = path.at(-1)) {
      const transaction = dependencies.get(last.transaction)?.[last.tried++]?.send.operation;
      if (transaction === undefined) {
        visited.set(last.transaction, -1);
        path.pop();
        continue;
      }
      const position = visited.get(transaction);
      if (position === undefined) visited.set(transaction, path.push({ transaction, tried: 0 }) - 1);
      else if (position !== -1) return path.slice(position).flatMap((step) => dependencies.get(step.transaction)?.[step.tried - 1] ?? []);
    }
  }
  return [];
}
