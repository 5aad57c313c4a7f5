/** Seeded properties of every model: no part of a history is skipped in silence, no error's wording is guessed, and explanations are proofs. */
import { describe, expect, it } from 'vitest';
import { FaultlineError, isJsonObject, type OperationsEvidence, type TransactionsEvidence } from '../src/core/index.ts';
import { eventualModels } from './eventual/index.ts';
import { checkRecords, fileModelNames, type HistoryCheck } from './index.ts';
import { type Event, type Sample, sampleOf } from './test-support/examples.ts';

const rounds = Number(process.env['FAULTLINE_ROUNDS'] ?? 150);

/** Undefined if the history is refused. */
function checked(model: string, { events, options }: Sample): HistoryCheck | undefined {
  try {
    return checkRecords(events, model, options);
  } catch (error) {
    if (error instanceof FaultlineError) return undefined;
    throw error;
  }
}

function* samples(model: string, count: number): Generator<Sample & { readonly result: HistoryCheck; readonly seed: number }> {
  for (let seed = 1; seed <= count; seed += 1) {
    const sample = sampleOf(model, seed);
    yield { ...sample, result: checkRecords(sample.events, model, sample.options), seed };
  }
}

const textOf = (events: readonly Event[]): string => events.map((event) => JSON.stringify(event)).join('\n');

/** Each name of an operation, and each field, also within values: in the whole history, and in the events of the last process that has it. */
function* renamings(events: readonly Event[]): Generator<readonly Event[]> {
  const renamed = (object: Event, name: string): Event =>
    Object.fromEntries(Object.entries(object).map(([field, value]) => [field === name ? 'xyzzy' : field, value]));
  const inValue = ({ value }: Event): Event => (isJsonObject(value) ? value : {});
  const changes = [
    ...[...new Set(events.map(({ f }) => f))].map((f) => (event: Event) => (event['f'] === f ? { ...event, f: `other-${f}` } : event)),
    ...[...new Set(events.flatMap(Object.keys))].map((name) => (event: Event) => (name in event ? renamed(event, name) : event)),
    ...[...new Set(events.map(inValue).flatMap(Object.keys))].map(
      (name) => (event: Event) => (name in inValue(event) ? { ...event, value: renamed(inValue(event), name) } : event),
    ),
  ];
  for (const change of changes) {
    yield events.map(change);
    const process = events.findLast((event) => change(event) !== event)?.['process'];
    yield events.map((event) => (event['process'] === process ? change(event) : event));
  }
}

const wordings = [
  'connection pool exhausted',
  'empty reply from server',
  'precondition-failed? no answer',
  'not-leader yet',
  'ok then',
  '503',
];

describe.each(fileModelNames)('%s', (model) => {
  it('renaming an operation or a field of an invalid history never makes it valid in silence', () => {
    let invalid = 0;
    for (const { result, seed, ...sample } of samples(model, rounds / 3)) {
      if (result.verdict !== 'invalid') continue;
      invalid += 1;
      for (const events of renamings(sample.events)) {
        // The keys of these maps are names of registers, and no fields.
        if (model === 'multi-register' && events.some(({ value }) => isJsonObject(value) && 'xyzzy' in value)) continue;
        const after = checked(model, { ...sample, events });
        if (after?.verdict === 'valid') expect(after.warnings.join(), `seed ${seed}\n${textOf(events)}`).toMatch(/xyzzy|other-/);
      }
    }
    expect(invalid).toBeGreaterThan(2);
  });

  it('rewording the error of a failed operation never makes a history invalid', () => {
    let reworded = 0;
    for (const { result, seed, events, options } of samples(model, rounds)) {
      if (result.verdict === 'invalid' || !events.some(({ type }) => type === 'fail' || type === 'info')) continue;
      reworded += 1;
      for (const error of wordings) {
        const changed = events.map((event) => (event['type'] === 'fail' || event['type'] === 'info' ? { ...event, error } : event));
        expect(checkRecords(changed, model, options).verdict, `seed ${seed}\n${textOf(changed)}`).not.toBe('invalid');
      }
    }
    expect(reworded).toBeGreaterThan(2);
  });
});

/** The events of these operations, with their numbers in the whole history. */
function eventsOf(events: readonly Event[], listed: readonly { readonly invoke: number; readonly complete: number | null }[]): Event[] {
  const indexes = listed.flatMap(({ invoke, complete }) => (complete === null ? [invoke] : [invoke, complete]));
  return events.map((event, index) => ({ ...event, index })).filter(({ index }) => indexes.includes(index));
}

/** A value whose writer is left out must not be what makes the rest invalid, so it is taken out of the reads. */
function withoutOthersValues(whole: readonly Event[], part: readonly Event[]): Event[] {
  type Step = [f: string, key: string, value: unknown];
  const writesOf = (events: readonly Event[]) =>
    events.flatMap(({ value }) => (value as Step[]).flatMap(([f, key, written]) => (f === 'r' ? [] : [`${key} ${written}`])));
  const gone = writesOf(whole).filter((write) => !writesOf(part).includes(write));
  return part.map((event, position) => {
    const completion = event['type'] === 'invoke' ? part.find((other, i) => i > position && other['process'] === event['process']) : event;
    const value = (event['value'] as Step[]).flatMap(([f, key, seen], i): Step[] => {
      if (Array.isArray(seen)) return [[f, key, seen.filter((element) => !gone.includes(`${key} ${element}`))]];
      const answer = (completion?.['value'] as Step[] | undefined)?.[i]?.[2];
      return f === 'r' && !Array.isArray(answer) && gone.includes(`${key} ${answer}`) ? [] : [[f, key, seen]];
    });
    return { ...event, value };
  });
}

it.each(['list-append', 'rw-register', 'long-fork', 'bank'])(
  'the transactions of a finding of %s are a proof, and it names no others',
  (model) => {
    let count = 0;
    for (const { result, seed, events, options } of samples(model, 4 * rounds))
      for (const { evidence, message } of result.findings) {
        const { transactions } = evidence as TransactionsEvidence;
        const context = `seed ${seed}, ${message}\n${textOf(events)}`;
        const names = new Set(JSON.stringify([message, evidence]).match(/\b[TW]\d+\b/g));
        expect([...names].sort(), context).toEqual(transactions.map(({ name }) => name).sort());
        const part = eventsOf(events, transactions);
        // A part without writes would get implied ones.
        const alone = model === 'long-fork' ? 'rw-register' : model;
        expect(checkRecords(model === 'bank' ? part : withoutOthersValues(events, part), alone, options).verdict, context).toBe('invalid');
        count += 1;
      }
    expect(count).toBeGreaterThan(rounds / 2);
  },
);

it.each(eventualModels)('the operations of a finding of %s break its rule by themselves, and it names no others', (model) => {
  let count = 0;
  for (const { result, seed, events, options } of samples(model, 10 * rounds))
    for (const { evidence, message, rule } of result.findings) {
      const { operations } = evidence as OperationsEvidence;
      const context = `seed ${seed}, ${message}\n${textOf(events)}`;
      const named = [...message.matchAll(/index (\d+)/g)].map(([, index]) => Number(index));
      expect(named, context).toEqual(operations.map(({ invoke }) => invoke));
      const { findings } = checkRecords(eventsOf(events, operations), model, options);
      expect(
        findings.map((each) => each.rule),
        context,
      ).toContain(rule);
      count += 1;
    }
  expect(count).toBeGreaterThan(rounds / 2);
});

it.each(['register', 'cas-register', 'kv'])('the operations of an anomaly of %s are invalid by themselves', (model) => {
  type View = { readonly invoke: number; readonly complete: number | null };
  let count = 0;
  for (const { result, seed, events } of samples(model, 4 * rounds))
    for (const { evidence } of result.findings) {
      const { operation, anomaly } = evidence as object as { operation: View; anomaly?: Readonly<Record<string, View | View[] | null>> };
      // Without a short proof, a finding says that the operations do not suffice.
      if (anomaly === undefined || anomaly['further'] === null || String(anomaly['kind']) === 'unexplained') continue;
      const views = [operation, ...Object.values(anomaly).flat()].filter((each): each is View => isJsonObject(each) && 'invoke' in each);
      expect(checkRecords(eventsOf(events, views), model).verdict, `seed ${seed}\n${textOf(events)}`).toBe('invalid');
      count += 1;
    }
  expect(count).toBeGreaterThan(rounds / 2);
});
