/** A value that nobody wrote to its key may have been written to another one. Then the store has mixed up its keys or its replies. */
import { eventTypes } from 'porcupine-wasm';
import type { Anomaly, Json, OperationView } from '../../src/core/index.ts';
import type { EventSource } from './event-source.ts';
import { viewOperation } from './operation-view.ts';

const typeInvoke = eventTypes.indexOf('invoke');
const writesOfValue: readonly string[] = ['put', 'write', 'append'];

/** The last write of the answered value to another key that was called before the answer came, at the position `answeredAt`. */
export function writeToOtherKey(answer: OperationView, answeredAt: number, key: string, source: EventSource): Anomaly['elsewhere'] {
  const seen = seenBy(answer);
  if (seen === null) return undefined;
  const ownKey = source.keyNumber(key);
  const number = source.values.of(seen);
  for (let position = answeredAt; position >= 0; position -= 1) {
    if (source.process(position) < 0 || source.type(position) !== typeInvoke || source.key(position) === ownKey) continue;
    if (writtenNumber(position, source) !== number) continue;
    const invocation = source.event(position);
    const completedAt = completionOf(position, source);
    const write = viewOperation(invocation, completedAt === undefined ? undefined : source.event(completedAt));
    if (write.outcome !== 'fail') return { key: invocation.key ?? '', write };
  }
  return undefined;
}

function seenBy({ f, input, output, seen = null, outcome }: OperationView): Json {
  if (f !== 'cas') return output;
  return outcome === 'ok' && Array.isArray(input) ? (input[0] ?? null) : seen;
}

function writtenNumber(position: number, source: EventSource): number | undefined {
  const f = source.f(position);
  if (writesOfValue.includes(f)) return source.value(position);
  const pair = f === 'cas' ? source.values.at(source.value(position)) : undefined;
  return Array.isArray(pair) ? source.values.of(pair[1] ?? null) : undefined;
}

function completionOf(invokedAt: number, source: EventSource): number | undefined {
  for (let position = invokedAt + 1; position < source.length; position += 1) {
    if (source.process(position) === source.process(invokedAt)) return position;
  }
  return undefined;
}
