import { describe, expect, it } from 'vitest';
import { transfers } from '../../nodes/two-phase-commit/client.ts';
import {
  type AttemptResult,
  type ClientEvent,
  type HistoryEvent,
  isClientEvent,
  type Json,
  type Operation,
  type OperationKind,
  type Workload,
} from '../../src/core/index.ts';
import { LoadCounter } from '../../src/run/goals/load-counts.ts';
import type { SimulatedRun } from '../../src/run/simulated-run.ts';
import { clientEventsIn, runPlan, simulatedPlan } from '../../src/run/test-support/simulated.ts';
import { checkSystem, resolveSystem } from '../../src/system/resolve.ts';
import { flat } from '../../src/system/test-support/resolve.ts';
import { txn } from '../../workloads/txn.ts';

type Access = readonly [kind: string, key: string, value: Json];
const accessesOf = (value: Json): readonly Access[] => value as readonly Access[];
const invocations = (events: readonly HistoryEvent[]): ClientEvent[] =>
  events.filter(isClientEvent).filter(({ type }) => type === 'invoke');

const hooks = {
  keys: (value: Json) => accessesOf(value).map(([, key]) => key),
  onlyReads: (value: Json) => accessesOf(value).every(([kind]) => kind === 'r'),
};

/** A user's workload: transactions without a key of their own, which read one list and may append to another. */
function listAppend(kind: Partial<OperationKind> = {}, more: Partial<Workload> = {}): Workload {
  const value: OperationKind['value'] = ({ draw, unique }) => [
    ['r', draw.item(['a', 'b']), null],
    ...(draw.unit() < 0.5 ? [['append', draw.item(['a', 'b']), unique]] : []),
  ];
  return {
    name: 'list-append',
    description: 'Appends to lists.',
    checkers: ['statistics'],
    operations: { txn: { weight: 1, keyless: true, answers: true, value, ...kind } },
    ...more,
  };
}

function listStore({ keepsAppends }: { readonly keepsAppends: boolean }): (operation: Operation) => AttemptResult {
  const lists = new Map<string, Json[]>();
  return (operation) => ({
    type: 'ok',
    value: accessesOf(operation.value).map(([kind, key, value]) => {
      if (kind === 'append' && keepsAppends) lists.set(key, [...(lists.get(key) ?? []), value]);
      return [kind, key, kind === 'r' ? (lists.get(key) ?? []) : value];
    }),
  });
}

/** Runs the workload as that of a user's module, whose clients get their answers from `answer`. */
function runWith(workload: Workload, answer = listStore({ keepsAppends: true })): SimulatedRun {
  const phases = { ...simulatedPlan.phases, safetyMs: 1000, coreMs: 0 };
  return runPlan({ ...simulatedPlan, phases, checkers: ['statistics'] }, (expansion) => ({
    ...expansion,
    plan: { ...expansion.plan, system: { ...expansion.plan.system, from: './mine.mjs' } },
    workload,
    system: resolveSystem({
      ...flat(expansion.system),
      workloads: [workload],
      client: ({ clock }) => ({
        attempt: (_node, operation, _identity, done) => void clock.timer(1, () => done(answer(operation))),
        abandon: () => {},
        close: () => {},
      }),
    }),
  }));
}

describe('final reads', () => {
  it('of txn include every key that a transaction touched, on every node', () => {
    const { history, verdict } = runPlan({ ...simulatedPlan, workload: { ...simulatedPlan.workload, name: 'txn' } });
    const touched = new Set(invocations(history).flatMap(({ f, key = '', value }) => (f === 'txn' ? hooks.keys(value) : [key])));
    expect([...touched]).toEqual(expect.arrayContaining(['k0', 'k0b', 'k0c']));
    const reads = invocations(clientEventsIn(history, 'final-reads'));
    for (const node of simulatedPlan.system.nodes)
      expect(new Set(reads.filter((read) => read.node === node).map(({ key }) => key))).toEqual(touched);
    expect(verdict.outcome).toBe('pass');
  });

  it('can be transactions that the workload builds from the touched keys', () => {
    const finalReads = (keys: readonly string[]) => [{ f: 'txn', value: keys.toSorted().map((key) => ['r', key, null]) }];
    const { history, verdict } = runWith(listAppend(hooks, { finalReads }));
    const [expected] = finalReads(['a', 'b']);
    expect(invocations(clientEventsIn(history, 'final-reads'))).toMatchObject([expected, expected, expected]);
    expect(verdict.outcome).toBe('pass');
  });
});

it('a transaction without an answer has failed if it only reads, and is unknown otherwise', () => {
  const { history } = runWith(listAppend(hooks), () => ({ type: 'error', error: 'stale-sequence' }));
  const ends = history.filter(isClientEvent).filter(({ type }) => type !== 'invoke');
  expect(new Set(ends.map(({ type, value }) => `${hooks.onlyReads(value) ? 'reads' : 'appends'}: ${type}`))).toEqual(
    new Set(['reads: fail', 'appends: info']),
  );
});

describe('vacuity', () => {
  const nothingSeen = { verdict: 'unknown', reason: expect.stringContaining('no read ever found anything but the initial value') };

  it.each([
    ['without hooks', {}],
    ['with `observed`', { observed: (_, answer) => accessesOf(answer).flatMap(([kind, , list]) => (kind === 'r' ? list : [])) }],
  ] satisfies [string, Partial<OperationKind>][])('a store that discards every append proves nothing: %s', (_, kind) => {
    expect(runWith(listAppend(kind)).verdict.results['vacuity']?.verdict).toBe('valid');
    const { verdict } = runWith(listAppend(kind), listStore({ keepsAppends: false }));
    expect(verdict).toMatchObject({ outcome: 'inconclusive', results: { vacuity: nothingSeen } });
  });

  it('transactions that only read are no changes', () => {
    const { verdict } = runWith(listAppend({ ...hooks, value: () => [['r', 'a', null]] }));
    expect(verdict.results['vacuity']?.reason).toContain('not one operation that changes something succeeded');
  });

  const read = (value: Json): Access => ['r', 'k', value];
  it.each<[string, Workload, Pick<ClientEvent, 'f' | 'type' | 'value' | 'seen'>, number]>([
    ['a write and an empty read', txn, { f: 'txn', type: 'ok', value: [read(null), ['w', 'k', 1]] }, 0],
    ['a read of its own write', txn, { f: 'txn', type: 'ok', value: [['w', 'k', 1], read(1)] }, 0],
    ['a read of its own append', txn, { f: 'txn', type: 'ok', value: [['append', 'k', 1], read([1])] }, 0],
    ['a read of an earlier append too', txn, { f: 'txn', type: 'ok', value: [['append', 'k', 2], read([1, 2])] }, 1],
    ['a refusal because a key is empty', txn, { f: 'txn', type: 'fail', value: [read(1)], seen: [read(null)] }, 0],
    ['a refusal because of another value', txn, { f: 'txn', type: 'fail', value: [read(1)], seen: [read(2)] }, 1],
    ['the initial balances', transfers, { f: 'read', type: 'ok', value: [100, 100, 100, 100] }, 0],
    ['the balances after a transfer', transfers, { f: 'read', type: 'ok', value: [95, 105, 100, 100] }, 1],
  ])('counts the written values that were seen: %s', (_, { operations }, event, sights) => {
    const coverage = new LoadCounter((f) => f === 'read', operations);
    coverage.history({ index: 0, time: 0, process: 0, ...event });
    expect(coverage.sights).toBe(sights);
  });
});

describe("the hooks of a user's workload", () => {
  const returning = (value: unknown) => () => value as never;

  it.each([
    [listAppend({ keys: returning([1]) }), /operations\.txn\.keys.*expected a list of strings/],
    [listAppend({ onlyReads: returning('yes') }), /operations\.txn\.onlyReads.*expected true or false/],
    [listAppend({ observed: returning(true) }), /operations\.txn\.observed.*expected a list of JSON values/],
    [listAppend({ observed: () => expect.fail('a mistake') }), /operations\.txn\.observed.*a mistake/],
    [listAppend({}, { finalReads: returning(undefined) }), /finalReads.*expected a list of operations/],
    [listAppend({}, { finalReads: () => [{ f: 'scan' }] }), /finalReads.*with f one of txn/],
  ])('break the run if they fail, and are no violation: %#', (workload, message) => {
    const { verdict } = runWith(workload);
    expect(verdict.outcome).toBe('broken');
    expect(verdict.reason).toMatch(message);
  });

  it.each([
    [listAppend({ keys: ['a'] as never }), /txn\.keys: expected a function/],
    [listAppend({}, { final: ['txn'], finalReads: () => [] }), /expected either final or finalReads/],
    [listAppend({}, { operations: { txn: { weight: 1, readOnly: true, ...hooks } } }), /txn: expected answers: true/],
  ])('are checked when the module is loaded: %#', (workload, message) => {
    expect(String(checkSystem({ workloads: [workload] }))).toMatch(message);
  });
});
