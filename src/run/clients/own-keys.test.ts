import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  type AttemptResult,
  applyTransaction,
  type Client,
  drawOperation,
  finalOperations,
  type Identity,
  type Json,
  type Operation,
  type OperationKind,
  otherKeys,
  type ResolvedSystem,
  type RowStep,
  rowStepsOf,
  type SystemCatalog,
  transactionOf,
  type Workload,
  workloadDefaults,
} from '../../core/index.ts';
import { builtInSystems, workloads } from '../../registry/index.ts';
import { workloadNamed } from '../plan/systems.ts';
import { VirtualClock } from '../test-support/script.ts';
import { operationDraw } from './load-source.ts';
import { changesAllKeys, ownKeysWrapper, whyNotOwnKeys } from './own-keys.ts';

const keyPrefix = 'fl0123456789_';
const builtIn = (name: string): ResolvedSystem => builtInSystems.get(name) ?? expect.unreachable();
const shipped = (name: string): Workload => workloads.get(name) ?? expect.unreachable();

function systemWith(catalog: Partial<SystemCatalog> = {}): ResolvedSystem {
  return { ...builtIn('raft'), name: 'mine', catalog: { checkers: [], plans: {}, variants: [], ...catalog } };
}

function workloadWith(operations: Record<string, Omit<OperationKind, 'weight'>>): Workload {
  const weighted = Object.entries(operations).map(([f, kind]) => [f, { weight: 1, ...kind }]);
  return { name: 'own', description: '', checkers: [], operations: Object.fromEntries(weighted) };
}

/** A client behind the wrapper. `sent` has what has reached it. */
function wrap(workload: Workload, system: ResolvedSystem, answer: (operation: Operation) => AttemptResult) {
  const clock = new VirtualClock();
  const sent: { operation: Operation; identity: Identity }[] = [];
  const inner: Client = {
    attempt(_node, operation, identity, done) {
      sent.push({ operation, identity });
      done(answer(operation));
    },
    abandon() {},
    close() {},
  };
  const client = ownKeysWrapper({ keyPrefix, clock, system, workload, operations: workload.operations })(inner);
  const attempt = (operation: Operation): AttemptResult => {
    let result: AttemptResult | undefined;
    client.attempt('n1', operation, { session: 'p0', sequence: 1 }, (ended) => {
      result = ended;
    });
    clock.run(clock.now() + 1);
    return result ?? expect.unreachable();
  };
  return { attempt, sent };
}

/** A store that knows nothing of prefixes. It answers transactions as a database would, and notes every key that it is asked for. */
class Store {
  readonly touched = new Set<string>();
  readonly #values = new Map<string, Json>();
  readonly #changes: Json[] = [];

  answer(operation: Operation): AttemptResult {
    const { f, key, value } = operation;
    const transaction = transactionOf(operation);
    if (transaction !== undefined) {
      for (const [, each] of transaction.steps) this.touched.add(each);
      const { answer, writes } = applyTransaction(transaction, (each) => this.#values.get(each) ?? null);
      for (const [each, written] of writes) this.#values.set(each, written);
      return { type: 'ok', value: answer };
    }
    const rowSteps = rowStepsOf(operation);
    if (rowSteps !== undefined) return { type: 'ok', value: rowSteps.map((step) => this.#answerStep(step)) };
    if (key === undefined)
      return { type: 'ok', value: f === 'list' ? { revision: 1, entries: [...this.#changes] } : { events: [...this.#changes] } };
    this.touched.add(key);
    if (f === 'txn') for (const [, each] of value as [string, string][]) this.touched.add(each);
    this.#changes.push([this.#changes.length + 1, key, value]);
    return { type: 'ok', value };
  }

  #answerStep(step: RowStep): Json {
    if (step[0] === 'rp') {
      const [, group] = step[1];
      this.touched.add(group);
      return ['rp', step[1], Object.fromEntries([...this.#values].filter(([, value]) => value === group))];
    }
    this.touched.add(step[1]);
    if (step[0] === 'insert') this.#values.set(step[1], step[2]);
    else this.#values.delete(step[1]);
    return step;
  }
}

describe('the keys of an attached run', () => {
  const scopedOperations = ['watch', 'list', 'read', 'add', 'broadcast'];
  const confined = [...workloads.values()].filter(({ name }) => name !== 'unique-ids');

  it.each(confined)('all have the prefix in $name, and the answers are those of a run without one', (workload) => {
    const property = fc.property(fc.nat(), (seed) => {
      const attached = new Store();
      const local = new Store();
      const { attempt } = wrap(workload, systemWith({ scopedOperations }), (operation) => attached.answer(operation));
      const keys = new Set<string>();
      let memory: Json | undefined;
      const perform = (operation: Operation): void => {
        if (changesAllKeys(workload.operations[operation.f])) return;
        const result = attempt(operation);
        expect(result).toEqual(local.answer(operation));
        if (result.type === 'ok') memory = workload.remember?.(memory, operation, result);
        for (const key of [operation.key ?? [], otherKeys(workload, operation)].flat()) keys.add(key);
      };
      for (let ordinal = 0; ordinal < 60; ordinal += 1) {
        const draw = operationDraw(seed, 0, ordinal);
        perform(drawOperation(workload, { plan: workloadDefaults(workload), client: 0, ordinal, draw, memory, lastSeen: () => undefined }));
      }
      finalOperations(workload, [...keys]).forEach(perform);

      expect(local.touched.size).toBeGreaterThan(0);
      // The store has its own words before the name of a log.
      const expected = [...local.touched].map((key) => key.replace(/^(?:log-|committed-)?/, `$&${keyPrefix}`));
      expect([...attached.touched]).toEqual(expected);
    });
    fc.assert(property, { numRuns: 10 });
  });

  it('lose the prefix in what a failed transaction has seen', () => {
    const { attempt } = wrap(shipped('txn'), systemWith(), ({ value }) => ({ type: 'error', error: 'precondition-failed', seen: value }));
    const value = [['r', 'k0', 'c1.1']];
    expect(attempt({ f: 'txn', key: 'k0', value, readOnly: false })).toMatchObject({ seen: value });
  });

  it('differ from a foreign key of the same name in an answer', () => {
    const { attempt } = wrap(shipped('bank'), systemWith(), () => ({ type: 'ok', value: { a0: 7, [`${keyPrefix}a0`]: 0 } }));
    expect(attempt({ f: 'read', value: ['a0'], readOnly: true })).toEqual({ type: 'ok', value: { 'foreign:a0': 7, a0: 0 } });
  });

  it('come with sessions of their own', () => {
    const { attempt, sent } = wrap(shipped('kv'), systemWith(), () => ({ type: 'ok', value: null }));
    attempt({ f: 'get', key: 'k0', value: null, readOnly: true });
    expect(sent).toMatchObject([{ operation: { key: `${keyPrefix}k0` }, identity: { session: `${keyPrefix}p0` } }]);
  });

  it.each<[string, Operation]>([
    ['a compaction', { f: 'compact', value: 5, readOnly: false }],
    ['an unknown operation', { f: 'drop', value: null, readOnly: false }],
    ['a write without its key', { f: 'put', value: 1, readOnly: false }],
  ])('are not at risk from %s, which is never sent', (_, operation) => {
    const { attempt, sent } = wrap(shipped('watch'), builtIn('etcd'), () => ({ type: 'ok', value: null }));
    expect([attempt(operation), sent]).toEqual([{ type: 'error', error: 'bad-request' }, []]);
  });

  it('stay plain if some cannot be renamed', () => {
    const { attempt, sent } = wrap(shipped('watch'), systemWith(), () => ({ type: 'ok', value: 1 }));
    attempt({ f: 'put', key: 'k0', value: 1, readOnly: false });
    expect(sent).toMatchObject([{ operation: { key: 'k0' } }]);
  });

  it('cannot be left through `forRun`', () => {
    const { operations } = workloadWith({ clear: { keyless: true } });
    const options = { keyPrefix, clock: new VirtualClock(), system: systemWith(), workload: shipped('kv'), operations };
    expect(() => ownKeysWrapper(options)).toThrow('"clear" that kv.forRun has returned names no key');
  });
});

describe('whyNotOwnKeys', () => {
  it('refuses the shipped workloads whose operations need not name a key', () => {
    const refused = [...workloads.values()].filter((workload) => whyNotOwnKeys(systemWith(), workload) !== undefined);
    expect(refused.map(({ name }) => name)).toEqual(['broadcast', 'g-counter', 'pn-counter', 'unique-ids', 'watch']);
  });

  it.each<[string, Omit<OperationKind, 'weight'>]>([
    ['names no key', { keyless: true }],
    ['has `keys`, but no `renameKeys`', { keys: () => ['total'] }],
    ['has a key in its argument', { value: ({ drawKey }) => ({ to: drawKey() }) }],
    ['may have a key in its argument', { value: ({ memory }) => (memory as Json[]).length }],
    ['reads all keys', { keyless: true, readOnly: true, coversAllKeys: true, renameKeys: (data) => data }],
  ])('refuses an operation that %s', (reason, move) => {
    expect(whyNotOwnKeys(systemWith(), workloadWith({ move }))).toContain(`The operation "move" of the workload own ${reason}`);
  });

  it('accepts an operation that the client scopes itself', () => {
    expect(whyNotOwnKeys(systemWith({ scopedOperations: ['generate'] }), shipped('unique-ids'))).toBeUndefined();
  });

  it.each(['watch', 'lease', 'lock', 'bank'])('accepts %s on etcd', (name) => {
    expect(whyNotOwnKeys(builtIn('etcd'), workloadNamed(name, builtIn('etcd')))).toBeUndefined();
  });

  it.each(['mongodb', 'nats', 'ovsdb', 'zookeeper'])('refuses %s', (name) => {
    expect(whyNotOwnKeys(builtIn(name), shipped('register'))).toContain(`The client of ${name} changes data that is not the run's own`);
  });
});
