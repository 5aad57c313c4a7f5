/**
 * Jepsen's `drain` takes elements until the queue is empty, and returns them in order. It is not atomic, and a history cannot say that
 * several takes happen one after the other anywhere within one interval. So a drain is replaced in two ways that enclose its meaning.
 */
import { excerpt, ParseError } from './formats/event.ts';
import type { Located } from './formats/times.ts';
import type { ParsedEvent } from './history.ts';
import { type Call, pair } from './history.ts';

/** Maximum number of takes that stand for all drains of unknown outcome. */
const unknownTakesLimit = 100_000;

/**
 * `invoke`, `complete`: all takes happen in order at that event, and a drain of unknown outcome took nothing. If this is valid, so is the
 * history. `concurrent`: the takes of a drain that overlaps other events happen in any order, and a drain of unknown outcome may have taken
 * everything. If this is invalid, so is the history.
 */
export function withoutDrains({ events, lines }: Located, take: string, placement: 'invoke' | 'complete' | 'concurrent'): Located {
  const calls = pair(events);
  const replaced = new Map<number | undefined, ParsedEvent[]>();
  let spare = events.reduce((most, { process }) => (typeof process === 'number' ? Math.max(most, process) : most), 0) + 1;
  let unknownTakes = 0;
  for (const call of calls.filter(({ invocation }) => invocation.f === 'drain')) {
    const { invoke, invocation, complete, completion } = call;
    const event = (type: 'invoke' | 'ok', value: unknown, process = invocation.process): ParsedEvent => ({
      ...invocation,
      process,
      type,
      f: take,
      value,
    });
    replaced.set(invoke, []).set(complete, []);
    if (completion?.type === 'ok') {
      if (!Array.isArray(completion.value))
        throw new ParseError(
          'bad-operation',
          `expected a drain to return an array, got ${excerpt(completion.value)}`,
          lines[complete ?? 0] ?? 1,
          1,
        );
      const taken: unknown[] = [...completion.value, null];
      if (placement === 'concurrent' && overlaps(call, calls)) {
        replaced.set(
          invoke,
          taken.map((_, i) => event('invoke', null, spare + i)),
        );
        replaced.set(
          complete,
          taken.map((value, i) => event('ok', value, spare + i)),
        );
        spare += taken.length;
      } else
        replaced.set(
          placement === 'invoke' ? invoke : complete,
          taken.flatMap((value) => [event('invoke', null), event('ok', value)]),
        );
    } else if (completion?.type !== 'fail' && placement === 'concurrent') {
      const puts = calls.filter(({ invocation: { f, key } }) => key === invocation.key && f !== take && f !== 'drain');
      unknownTakes += puts.length;
      if (unknownTakes > unknownTakesLimit)
        throw new ParseError(
          'too-large',
          `expected drains of unknown outcome to cover at most ${unknownTakesLimit} elements`,
          lines[invoke] ?? 1,
          1,
        );
      replaced.set(
        invoke,
        puts.map((_, i) => event('invoke', null, spare + i)),
      );
      spare += puts.length;
    }
  }
  return {
    events: events.flatMap((event, i) => replaced.get(i) ?? [event]),
    lines: lines.flatMap((line, i) => replaced.get(i)?.map(() => line) ?? [line]),
  };
}

function overlaps({ invoke, invocation, complete = invoke }: Call, calls: readonly Call[]): boolean {
  const isInside = (event = -1): boolean => event > invoke && event < complete;
  return calls.some((other) => other.invocation.key === invocation.key && (isInside(other.invoke) || isInside(other.complete)));
}
