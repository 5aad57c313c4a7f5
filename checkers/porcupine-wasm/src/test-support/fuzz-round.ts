import { check } from '../check.ts';
import type { Evidence } from '../evidence.ts';
import type { HistoryEvent } from '../history.ts';
import type { Model } from '../model.ts';
import { kv, models } from '../models/index.ts';
import { withSeparateRegisters } from '../models/multi-register.ts';
import { type FailedCas, withFailedCas, withInit } from '../models/operation.ts';
import { type BruteForceOptions, isLinearizable, type ModelName } from './brute-force.ts';
import { randomHistory, type Shape } from './random-history.ts';
import { below, pick, type RandomNumber, randomFrom } from './random-number.ts';

/** A wrong result, with the command and the history that reproduce it. */
export class FuzzError extends Error {
  override readonly name: string = 'FuzzError';

  constructor(model: ModelName, seed: number, message: string, history: readonly HistoryEvent[], of = '') {
    super(`${message}\n  again: npm run fuzz -- ${of}--model ${model} --seed ${seed} --histories 1\n  ${JSON.stringify(history)}`);
  }
}

/** Checks one random history of at most eight operations with the package and by trying every order; throws FuzzError if they differ. */
export function fuzzRound(name: ModelName, seed: number): 'valid' | 'invalid' {
  const random = randomFrom(seed);
  const options = drawOptions(random, name);
  const history = drawHistory(random, name, options.init);
  const wrong = (message: string): never => {
    throw new FuzzError(name, seed, `${message}, with ${JSON.stringify(options)}`, history);
  };
  const { verdict, partitions } = check(configureModel(name, options), history);
  if (name === 'multi-register' && check(withSeparateRegisters(configureModel(name, options), history), history).verdict !== verdict)
    wrong(`expected ${verdict} with separate registers`);
  if (verdict !== 'invalid') {
    const expected = isLinearizable(name, history, options) ? 'valid' : 'invalid';
    if (verdict !== expected) wrong(`expected ${expected}, got ${verdict}`);
    return expected;
  }
  const evidence = partitions[0]?.evidence;
  if (evidence === undefined) return wrong('invalid without evidence');
  // The reported event must be the first: an order exists for the events before it, and none with it. So none exists for the whole history.
  const tooEarly = isLinearizable(name, history, { ...options, until: evidence.event + 1 });
  if (tooEarly || !isLinearizable(name, history, { ...options, until: evidence.event })) wrong(`blames event ${evidence.event}`);
  const flaw = flawOf(history, evidence);
  if (flaw !== undefined) wrong(flaw);
  return verdict;
}

export function configureModel(name: ModelName, { init, failedCas }: BruteForceOptions): Model {
  const model = withFailedCas(models[name] as Model, failedCas ?? 'by-error');
  return init === undefined ? model : withInit(model, init);
}

const failedCasReadings: readonly FailedCas[] = ['by-error', 'by-error', 'observe', 'ignore'];

export function drawOptions(random: RandomNumber, name: ModelName): { init: unknown; failedCas: FailedCas } {
  return { init: random() < 0.6 ? null : drawInit(random, name), failedCas: pick(random, failedCasReadings) };
}

function drawInit(random: RandomNumber, name: ModelName): unknown {
  switch (name) {
    case 'set':
      return pick(random, [[], [1], [0, 2]]);
    case 'queue':
    case 'stack':
    case 'priority-queue':
    case 'log':
      return pick(random, [[], [1], [0, 2], [2, 0, 0]]);
    case 'multi-register':
      return pick(random, [{}, { x: 0 }, { y: 1, 1: 0 }]);
    case 'kv':
      return pick(random, ['', 'a', 0]);
    default:
      return below(random, 3);
  }
}

export function drawHistory(random: RandomNumber, model: ModelName, init: unknown, shape: Partial<Shape> = {}): HistoryEvent[] {
  const history = randomHistory(random, {
    model,
    init,
    ...(model === 'multi-register' || random() < 0.2 ? { key: 'x' } : {}),
    operations: 3 + below(random, 6),
    processes: 2 + below(random, 3),
    unknown: pick(random, [0, 0.15, 0.4]),
    // Either few values, so that they repeat, or enough for most to be unique: this covers both tiers.
    values: random() < 0.6 ? 2 + below(random, 4) : 9 + below(random, 10),
    lies: random() < 0.2 ? 0 : 1 + below(random, 3),
    ...shape,
  });
  return history;
}

/**
 * Checks the order of the evidence: it has all completed operations, none before one that ended earlier, and none that was called later.
 */
function flawOf(history: readonly HistoryEvent[], { order, event, states, open }: Evidence): string | undefined {
  for (let i = 0; i < order.length; i += 1) {
    for (let j = i + 1; j < order.length; j += 1) {
      const ended = order[j]?.unknown === true ? null : order[j]?.complete;
      if (ended !== null && ended !== undefined && ended < (order[i]?.invoke ?? 0)) return 'the order breaks time';
    }
  }
  const completed = history.filter(({ type }, i) => i < event && type === 'ok').length;
  const ordered = order.filter(({ complete, unknown }) => !unknown && complete !== null && complete < event).length;
  if (ordered < completed) return 'the order leaves out what completed';
  const held = new Set(order.map(({ invoke }) => invoke));
  if (open.some((call) => call.ordered !== held.has(call.invoke))) return 'open and order disagree';
  return order.some(({ invoke }) => invoke >= event) || states.length === 0 ? `evidence reaches past event ${event}` : undefined;
}

/**
 * A key that holds only texts, so an append is possible in every state: the search may take it where no operation sees its effect, and
 * still order it after a put. Compares the verdict and the reported event of the package with those from trying every order; throws
 * FuzzError if they differ.
 */
export function textsRound(seed: number): 'valid' | 'invalid' {
  const history = historyOfTexts(randomFrom(seed));
  const wrong = (message: string): never => {
    throw new FuzzError('kv', seed, `${message} (a history of texts)`, history);
  };
  const expected = isLinearizable('kv', history, {}) ? 'valid' : 'invalid';
  const { verdict, partitions } = check(kv, history);
  if (verdict !== expected) wrong(`expected ${expected}, got ${verdict}`);
  const event = partitions[0]?.evidence?.event;
  if (event === undefined) return expected;
  const tooEarly = isLinearizable('kv', history, { until: event + 1 });
  if (tooEarly || !isLinearizable('kv', history, { until: event })) wrong(`blames event ${event}`);
  return expected;
}

type Call = readonly [f: string, value: unknown];

/**
 * A put, then six operations of four clients; the answers of reads follow the order in which the operations were drawn, or are falsified.
 */
function historyOfTexts(random: RandomNumber): HistoryEvent[] {
  let state = 'a';
  const states = [state];
  const done = Array.from({ length: 6 }, (_, i): { call: Call; answer: HistoryEvent } => {
    const [f, value] = drawCall(random, state, i);
    const isOk = f !== 'cas' || (value as readonly string[])[0] === state;
    if (f === 'append') state += value;
    if (f === 'put') state = String(value);
    if (f === 'cas' && isOk) state = String((value as readonly string[])[1]);
    states.push(state);
    const seen = random() < 0.6 ? pick(random, states) : state;
    return { call: [f, value], answer: { process: 0, type: isOk ? 'ok' : 'fail', f, value: f === 'get' ? seen : value } };
  });
  const events: HistoryEvent[] = [
    { process: 0, type: 'invoke', f: 'put', value: 'a' },
    { process: 0, type: 'ok', f: 'put', value: 'a' },
  ];
  const open: { process: number; answer: HistoryEvent }[] = [];
  const idle = [0, 1, 2, 3];
  for (let next = 0; next < done.length || open.length > 0; ) {
    const process = idle[0];
    const begun = done[next];
    if (process !== undefined && begun !== undefined && (open.length === 0 || random() < 0.6)) {
      idle.shift();
      next += 1;
      const [f, value] = begun.call;
      events.push({ process, type: 'invoke', f, value });
      open.push({ process, answer: begun.answer });
      continue;
    }
    const [ended] = open.splice(below(random, open.length), 1);
    if (ended === undefined) continue;
    events.push({ ...ended.answer, process: ended.process });
    idle.push(ended.process);
  }
  return events;
}

function drawCall(random: RandomNumber, state: string, i: number): Call {
  const f = pick(random, ['get', 'put', 'append', 'append', 'cas']);
  if (f === 'get') return [f, null];
  if (f === 'cas') return [f, [random() < 0.8 ? state : 'x', `c${i}`]];
  return [f, f === 'put' ? `p${i}` : `${i}`];
}
