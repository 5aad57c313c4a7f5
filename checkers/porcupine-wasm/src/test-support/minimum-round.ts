import type { HistoryEvent } from '../history.ts';
import { type Minimum, minimize } from '../minimize/index.ts';
import type { Model } from '../model.ts';
import { isLinearizable, type ModelName } from './brute-force.ts';
import { configureModel, drawHistory, drawOptions, FuzzError } from './fuzz-round.ts';
import { below, randomFrom } from './random-number.ts';
import { specifications } from './specifications.ts';
import { withoutHints } from './weaken-round.ts';

/** The result for one random history. `no-proof`: the operations of the minimum fail one of the two guarantees of `minimize`. */
type MinimumVerdict = 'valid' | 'proof' | 'no-proof' | 'no-minimum';

export interface MinimumRound {
  readonly verdict: MinimumVerdict;
  /** The error, and how to reproduce it. */
  readonly error?: FuzzError;
}

/** Enough operations for several rounds of removal, and few enough to try every order. */
const operationsMax = 12;

/**
 * Minimizes one random history and tries every order of the minimum, and of the whole history without the answers that the minimum does not
 * name.
 */
export function minimumRound(name: ModelName, seed: number, withHints = true): MinimumRound {
  const random = randomFrom(seed);
  const options = drawOptions(random, name);
  const history = drawHistory(random, name, options.init, {
    operations: 3 + below(random, operationsMax - 2),
    // Half of the histories are wrong only in the way of most real ones: an operation saw an old value.
    ...(random() < 0.5 ? { values: 3, lies: 0, stale: 0.25 } : {}),
  });
  if (isLinearizable(name, history, options)) return { verdict: 'valid' };
  const wrong = (verdict: MinimumVerdict, message: string, events: readonly HistoryEvent[]): MinimumRound => {
    const what = `${message}, with ${JSON.stringify(options)}: ${JSON.stringify(events)}`;
    return { verdict, error: new FuzzError(name, seed, what, history, 'minima ') };
  };
  const model: Model = withHints ? configureModel(name, options) : withoutHints(configureModel(name, options));
  const minimum = minimize(model, history);
  if (minimum === undefined) return wrong('no-minimum', 'invalid without a minimum', []);
  if (isLinearizable(name, minimum.events, options)) return wrong('no-proof', 'the minimum is valid', minimum.events);
  const rest = withoutOtherAnswers(name, history, minimum);
  if (isLinearizable(name, rest, options)) return wrong('no-proof', 'valid without the answers that the minimum does not name', rest);
  return { verdict: 'proof' };
}

/** The history with only the answers that the minimum names. Implemented independently of `minimize`, from the answers of each model. */
export function withoutOtherAnswers(name: ModelName, history: readonly HistoryEvent[], { operations }: Minimum): HistoryEvent[] {
  const named = new Set(operations.flatMap(({ invoke, complete }) => (complete === null ? [] : [invoke])));
  const callOf = new Map<HistoryEvent['process'], number>();
  const left: (HistoryEvent | undefined)[] = [...history];
  history.forEach((event, position) => {
    if (event.type === 'invoke') {
      callOf.set(event.process, position);
      return;
    }
    const invoke = callOf.get(event.process) ?? 0;
    const call = history[invoke] as HistoryEvent;
    if (named.has(invoke)) return;
    const answer = forgetAnswer(name, call, event);
    if (answer === 'observation') left[invoke] = undefined;
    left[position] = answer === 'observation' ? undefined : answer;
  });
  return left.filter((event) => event !== undefined);
}

/** The completion without the information in its answer. */
function forgetAnswer(name: ModelName, call: HistoryEvent, completion: HistoryEvent): HistoryEvent | 'observation' {
  const { f, type, value } = completion;
  const unknown: HistoryEvent = { ...completion, type: 'info' };
  if (specifications[name].reads.includes(f) || ((f === 'cas' || f === 'txn') && type === 'fail')) return 'observation';
  if (type !== 'ok') return completion;
  switch (name) {
    case 'queue':
    case 'stack':
    case 'priority-queue':
      if (f !== 'dequeue' && f !== 'pop') return completion;
      return (value ?? null) === null ? 'observation' : unknown;
    case 'lease':
      return f === 'acquire' ? unknown : completion;
    case 'multi-register': {
      if (f !== 'txn') return completion;
      const reads = (value as readonly [string][]).filter(([kind]) => kind.startsWith('r')).length;
      return reads === 0 ? completion : reads === (value as readonly unknown[]).length ? 'observation' : unknown;
    }
    case 'versioned-register':
    case 'log':
      return { ...completion, value: call.value };
    default:
      return completion;
  }
}
