/** The operations that a violation needs, as a history that is invalid by itself. */
import type { ParsedEvent } from 'porcupine-wasm';
import type { MinimalTransactions } from '../minimize.ts';
import type { KeyCheck } from './check.ts';
import type { KeyHistory, KeyOperation, Observation } from './history.ts';
import { describeOperation, nameOf } from './words.ts';

export type MinimalKeys = Omit<MinimalTransactions, 'events'> & { readonly events: readonly ParsedEvent[] };

export function minimumOf({ history, decision }: KeyCheck, originalOperations: number, lines?: readonly number[]): MinimalKeys | undefined {
  if (decision.verdict !== 'invalid') return undefined;
  const [example] = decision.examples;
  const hasNoChoice = example !== undefined && decision.examples.every(({ choices }) => choices.size === 0);
  const needed = hasNoChoice ? [...example.happened.keys()] : [...decision.needed];
  const kept = withSources(history, needed);
  const isFinal = (position: number): boolean => kept.some((each) => each.invoke === position && history.finalReads.has(each));
  const positions = kept.flatMap(({ invoke, complete }) => (complete === undefined ? [invoke] : [invoke, complete])).sort((a, b) => a - b);
  const indexOf = (position: number): number => history.events[position]?.index ?? position;
  const events = positions.flatMap((position) => {
    const event = history.events[position];
    return event === undefined ? [] : [{ ...event, index: indexOf(position), ...(isFinal(position) && { final: true }) }];
  });
  const operations = kept.map((operation) => {
    const { invoke, complete, process, isUnknown } = operation;
    const facts = [
      `process ${process}`,
      ...(isUnknown ? ['outcome unknown'] : []),
      ...(lines ? [`line ${lines[complete ?? invoke]}`] : []),
    ];
    const text = `${nameOf(history, operation)} (${facts.join(', ')}): ${describeOperation(history, operation)}`;
    return { invoke: indexOf(invoke), complete: complete === undefined ? null : indexOf(complete), process, text };
  });
  const complete = hasNoChoice && kept.length === needed.length;
  const heading = `A ${complete ? 'minimal' : 'smaller'} history with a violation has ${kept.length} of the ${originalOperations} operations:`;
  return { complete, events, operations, originalOperations, text: [heading, ...operations.map(({ text }) => `  ${text}`)] };
}

/** Without the writes that it may have seen, a read would be wrong for another reason. */
function withSources(history: KeyHistory, operations: readonly KeyOperation[]): KeyOperation[] {
  const all = new Set(operations);
  const observationsOf = (reader: KeyOperation): Observation[] => reader.conditions.map((each) => history.observationOf(reader, each));
  const observations = new Set(operations.flatMap(observationsOf));
  for (const observation of observations) {
    for (const { write, needs } of history.sourcesOf(observation)) {
      if (write === undefined) continue;
      all.add(write);
      for (const each of observationsOf(write)) observations.add(each);
      if (needs !== undefined) observations.add(history.observationOf(write, needs));
    }
  }
  return [...all].sort((a, b) => a.id - b.id);
}
