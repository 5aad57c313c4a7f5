/** An explanation is a proof: the operations that its steps print contradict each other by themselves. */
import { expect, test } from 'vitest';
import { checkHistory } from '../../../checkers/linearizability/index.ts';
import { recordAsyncStore } from '../../../checkers/linearizability/test-support/async-store.ts';
import { type ClientEvent, type Finding, type Json, type OperationRecord, pairOperations } from '../../core/index.ts';
import { collectReport } from '../data/index.ts';
import { makeRun } from '../test-support/runs/index.ts';
import { formatSeconds } from '../words/index.ts';
import { openRun } from './run.ts';
import { describeCall, storyOf } from './story.ts';

const SEEDS = 150;
const base = makeRun({ operationCount: 10, outcome: 'pass' });

function explain(recorded: readonly ClientEvent[]) {
  // Each event has a millisecond of its own, so that a printed time names one operation. Events of the nemesis take indexes too.
  const history = recorded.map((event) => ({ ...event, index: 2 * event.index + 5, time: (event.index + 1) * 1e6 }));
  const finding: Finding | undefined = checkHistory(history, 'kv').findings[0];
  if (finding === undefined) return undefined;
  const run = openRun(collectReport({ ...base, verdict: { ...base.verdict, faults: [] }, history, trace: [], observations: [] }));
  const sentences = storyOf(run, finding)?.sentences ?? [];
  const operations = pairOperations(history);
  const printed = operations.filter(({ invocation }) => {
    const row = run.rowOfEvent(invocation.index) ?? -1;
    const call = describeCall(run, row).slice(1);
    return sentences.some((sentence) => sentence.includes(call) && sentence.includes(formatSeconds(run.startMs(row), 3)));
  });
  return { sentences, printed, others: operations.filter((operation) => !printed.includes(operation)) };
}

/** Tries every order. Operations of unknown outcome may be left out. So may those of `optional`, which can take effect at any time. */
function isLinearizable(required: readonly OperationRecord[], optional: readonly OperationRecord[]): boolean {
  const isDone = ({ completion }: OperationRecord) => completion?.type === 'ok' || completion?.error === 'precondition-failed';
  const texts = required.map(({ invocation: { f, value }, completion }) => (f === 'cas' ? (value as Json[])[0] : completion?.value));
  const failed = new Set<string>();
  const search = (left: readonly OperationRecord[], state: Json): boolean => {
    const key = JSON.stringify([state, left.map(({ invocation }) => invocation.index)]);
    if (failed.has(key)) return false;
    failed.add(key);
    const due = left.filter((each) => required.includes(each) && isDone(each));
    if (due.length === 0) return true;
    const horizon = Math.min(...due.map(({ completion }) => completion?.index ?? 0));
    return left.some((operation) => {
      const { invocation, completion } = operation;
      const isOptional = optional.includes(operation);
      if (invocation.index > horizon && !isOptional) return false;
      const { f, value } = invocation;
      const [expected, swapped] = f === 'cas' ? (value as Json[]) : [];
      const rest = left.filter((each) => each !== operation);
      if (completion?.type === 'fail') return isDone(operation) && state !== expected && search(rest, state);
      if (f === 'get') return isDone(operation) && completion?.value === state && search(rest, state);
      const next = f === 'cas' ? (swapped ?? null) : f === 'append' ? `${state ?? ''}${value}` : value;
      // An optional write is of use only on the way to something that was seen.
      if (isOptional) return texts.some((text) => String(text).startsWith(String(next))) && search(rest, next);
      return (f !== 'cas' || state === expected) && search(rest, next);
    });
  };
  return search([...required, ...optional], null);
}

/** The writes whose values the printed operations saw. Without them, any read of a value would be impossible. */
function originsOf(printed: readonly OperationRecord[], others: readonly OperationRecord[]): OperationRecord[] {
  const seen = printed.map(({ invocation: { f, value }, completion }) =>
    String(f === 'cas' ? (value as Json[])[0] : f === 'get' && completion?.value),
  );
  return others.filter(({ invocation: { f, value }, completion }) => {
    const written = f === 'cas' ? (value as Json[])[1] : value;
    return f !== 'get' && completion?.type !== 'fail' && written !== null && seen.some((text) => text.includes(String(written)));
  });
}

const mixes = [['put'], ['put', 'cas'], ['put', 'append'], ['put', 'append', 'cas', 'delete']];

test.each(mixes.map((calls) => [calls.join(', '), calls] as const))('%s: no order explains the printed operations', (_, calls) => {
  const counts = { told: 0, completed: 0, admitted: 0 };
  for (let seed = 0; seed < SEEDS; seed += 1) {
    const { events } = recordAsyncStore(seed, { calls, failovers: seed % 3, converges: seed % 4 > 0 });
    const { sentences = [], printed = [], others = [] } = explain(events) ?? {};
    if (sentences.length === 0) continue;
    const text = `seed ${seed}:\n${sentences.join('\n')}`;
    counts.told += 1;
    if (text.includes('No order of these operations')) counts.completed += 1;
    if (text.includes('These operations alone could be put into an order')) counts.admitted += 1;
    else expect(isLinearizable(printed, originsOf(printed, others)), text).toBe(false);
  }
  expect(counts.told).toBeGreaterThan(80);
  expect(counts.completed).toBeGreaterThan(0);
  expect(counts.admitted).toBe(0);
});

function recorded(...events: readonly (readonly [process: number, type: ClientEvent['type'], f: string, value: Json, more?: object])[]) {
  return events.map(([process, type, f, value, more], index) => ({
    index,
    time: 0,
    process,
    type,
    f,
    key: 'x',
    value,
    node: 'n1',
    ...more,
  }));
}

test('a read that began before the lost append: the later append that it shows is printed', () => {
  const { sentences = [] } =
    explain(
      recorded(
        [0, 'invoke', 'put', 'a'],
        [0, 'ok', 'put', 'a'],
        [1, 'invoke', 'get', null],
        [0, 'invoke', 'append', ' b'],
        [0, 'ok', 'append', ' b'],
        [2, 'invoke', 'append', ' c'],
        [2, 'ok', 'append', ' c'],
        [1, 'ok', 'get', 'a c'],
      ),
    ) ?? {};
  expect(sentences.join('\n')).toMatch(/Client 2 appended " c" to x at n1, called at 0\.006 s, .* No order of these operations/);
});

test('a refusal that says that the key is absent is printed with that', () => {
  const refusal = { error: 'precondition-failed', seen: null };
  const history = recorded([0, 'invoke', 'put', 1], [0, 'ok', 'put', 1], [1, 'invoke', 'cas', [2, 3]], [1, 'fail', 'cas', [2, 3], refusal]);
  expect(explain(history)?.sentences.join('\n')).toContain('was refused: precondition-failed (the key was absent)');
});
