/** Small random histories of every model that files can have, many of them invalid. */
import { models } from 'porcupine-wasm';
import type { HistoryFileOptions } from '../index.ts';
import type { ModelName } from '../porcupine-wasm/src/test-support/brute-force.ts';
import { randomHistory as objectHistory, randomFrom } from '../porcupine-wasm/src/test-support/random-history.ts';
import { blindHistory, drawsOf, eventsOf, randomHistory } from '../transactions/test-support/histories.ts';
import { eventsOfExample, oracleLevels, randomExample } from '../transactions/test-support/predicates-oracle.ts';
import { bankExample, counterExample, Dice, kafkaExample, queueExample, setExample, watchExample } from './oracles.ts';

export type Event = Readonly<Record<string, unknown>>;

export interface Sample {
  readonly events: readonly Event[];
  readonly options?: HistoryFileOptions;
}

const levels = ['read-committed', 'read-atomic', 'causal', 'snapshot-isolation', 'serializable', 'strict-serializable'];

export function sampleOf(model: string, seed: number): Sample {
  return anySampleOf(model, seed) as Sample;
}

function anySampleOf(model: string, seed: number): { readonly events: readonly object[]; readonly options?: HistoryFileOptions } {
  const dice = new Dice(seed);
  if (model in models) {
    const shape = { model: model as ModelName, init: null, key: 'x', operations: 7, processes: 3, unknown: 0.1, values: 4, lies: seed % 3 };
    // A lie turns a failure into a success, and leaves its error.
    return {
      events: objectHistory(randomFrom(seed), shape).map(({ error, ...event }) => (event.type === 'ok' ? event : { ...event, error })),
    };
  }
  if (['list-append', 'rw-register', 'long-fork'].includes(model)) {
    const isList = model === 'list-append';
    const history = seed % 2 === 0 ? randomHistory(drawsOf(seed), isList, seed % 4 === 0) : blindHistory(drawsOf(seed), isList);
    return { events: eventsOf(history), options: { consistency: dice.item(levels) } };
  }
  if (model === 'closed-predicate') {
    return { events: eventsOfExample(randomExample(drawsOf(seed))), options: { consistency: dice.item(oracleLevels) } };
  }
  if (model === 'set-full' || model === 'broadcast') return setExample(dice);
  if (model === 'pn-counter') return counterExample(dice);
  if (model === 'g-counter') {
    const events = counterExample(dice).events as readonly Event[];
    return { events: events.map((event) => (event['f'] === 'add' ? { ...event, value: Math.abs(Number(event['value'])) } : event)) };
  }
  if (model === 'unique-ids') {
    const call = (process: number) => [
      { process, type: 'invoke', f: 'generate', value: null },
      dice.oneIn(4)
        ? { process, type: 'fail', f: 'generate', error: 'busy' }
        : { process, type: 'ok', f: 'generate', value: dice.below(9) },
    ];
    return { events: [0, 1, 2, 3].flatMap(call) };
  }
  if (model.endsWith('-queue')) return queueExample(dice, model !== 'total-queue');
  const example = { bank: bankExample, kafka: kafkaExample, watch: watchExample }[model];
  if (example === undefined) throw new TypeError(`expected a model with examples, got ${model}`);
  return example(dice);
}
