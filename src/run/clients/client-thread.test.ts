import { describe, expect, it } from 'vitest';
import type { AttemptResult, Operation, ScriptedOperation } from '../../core/index.ts';
import { ScriptedSystem } from '../test-support/script.ts';

const write: Operation = { f: 'put', key: 'k', value: 'v', readOnly: false };
const read: Operation = { f: 'get', key: 'k', value: null, readOnly: true };
const ok: AttemptResult = { type: 'ok', value: 'seen' };
const error = (code: Extract<AttemptResult, { type: 'error' }>['error'], more: { hint?: string; seen?: string } = {}): AttemptResult => ({
  type: 'error',
  error: code,
  ...more,
});

function perform(script: readonly (AttemptResult | 'silence')[], operation: Operation, thread = 1) {
  const system = new ScriptedSystem(script);
  let over = 0;
  system.thread(thread).perform(operation, system.nodes[thread % 3] ?? 'n1', () => {
    over += 1;
  });
  system.clock.run(20_000);
  expect(over).toBe(1);
  return { system, completion: system.history.at(-1) };
}

describe('the outcome of an operation', () => {
  it('is ok if an attempt is ok; a read has the value that was seen', () => {
    expect(perform([ok], read).completion).toMatchObject({ type: 'ok', value: 'seen', process: 1 });
    expect(perform([ok], write).completion).toMatchObject({ type: 'ok', value: 'v' });
  });

  it('is fail if every attempt certainly had no effect', () => {
    const { completion, system } = perform([error('refused'), error('no-leader'), error('precondition-failed', { seen: 'other' })], write);
    expect(completion).toMatchObject({ type: 'fail', error: 'precondition-failed', seen: 'other', value: 'v' });
    expect(system.attempts).toHaveLength(3);
  });

  it('is info after one attempt that may have had an effect, even if later ones fail', () => {
    expect(perform(['silence', error('precondition-failed')], write).completion).toMatchObject({ type: 'info' });
    expect(perform([error('reset'), error('bad-request')], write).completion).toMatchObject({ type: 'info' });
  });

  it('is ok if a later attempt is ok, even after one that may have had an effect', () => {
    expect(perform(['silence', ok], write).completion).toMatchObject({ type: 'ok' });
  });

  it('is fail for a read that timed out, because a read has no effect', () => {
    expect(perform(['silence', 'silence', 'silence', 'silence'], read).completion).toMatchObject({ type: 'fail', error: 'timeout' });
  });

  it('keeps what the node has said if the deadline cuts the next attempt short', () => {
    const said = error('temporarily-unavailable', { seen: 'no such table' });
    expect(perform(['silence', 'silence', said, 'silence'], read).completion).toMatchObject({
      error: 'temporarily-unavailable',
      seen: 'no such table',
    });
    expect(perform([said, 'silence', 'silence', 'silence'], read).completion).toMatchObject({ error: 'timeout' });
    expect(perform(['silence', 'silence', said, 'silence'], write).completion).toMatchObject({ type: 'info', error: 'timeout' });
  });

  it('is known within the time-out of the operation, whatever the number of attempts', () => {
    const { system } = perform(
      Array.from({ length: 1000 }, () => error('no-leader')),
      write,
    );
    expect(system.history.at(-1)?.time).toBeLessThanOrEqual(3_001 * 1e6);
  });
});

describe('a system that may apply an operation twice', () => {
  const once = (script: readonly (AttemptResult | 'silence')[], operation: Operation) => {
    const system = new ScriptedSystem(script, { appliesOnce: false });
    system.thread(1).perform(operation, 'n2', () => undefined);
    system.clock.run(20_000);
    return [system.attempts.length, system.history.at(-1)] as const;
  };

  it('gets no second attempt for a write that may have had an effect', () => {
    for (const first of ['silence', error('reset'), error('internal')] as const)
      expect(once([first, ok], write)).toMatchObject([1, { type: 'info' }]);
    expect(once([error('not-leader'), error('reset'), ok], write)).toMatchObject([2, { type: 'info', error: 'reset' }]);
  });

  it('gets another attempt for a read, and for a write that certainly had no effect', () => {
    expect(once([error('reset'), ok], read)).toMatchObject([2, { type: 'ok' }]);
    expect(once([error('refused'), error('no-leader'), ok], write)).toMatchObject([3, { type: 'ok' }]);
  });
});

describe('the node of the next attempt', () => {
  it('stays the home node for a read', () => {
    const { system } = perform([error('refused'), error('no-leader', { hint: 'n3' }), ok], read);
    expect(system.attempts.map(({ node }) => node)).toEqual(['n2', 'n2', 'n2']);
  });

  it('is the leader for a read that only the leader serves; the next read begins at the home node again', () => {
    const system = new ScriptedSystem([error('not-leader', { hint: 'n1' }), ok, error('not-leader'), ok]);
    const script = [0, 100].map((atMs): ScriptedOperation => ({ ...read, client: 1, atMs }));
    system.thread(1, script).start();
    system.clock.run(20_000);
    expect(system.attempts.map(({ node }) => node)).toEqual(['n2', 'n1', 'n2', 'n3']);
  });

  it('does not exist for a final read that the node refuses with `not-leader`', () => {
    const { completion, system } = perform([error('not-leader', { hint: 'n1' }), ok], read);
    expect(completion).toMatchObject({ type: 'fail', error: 'not-leader' });
    expect(system.attempts).toHaveLength(1);
  });

  it('is the node of the hint for a write, or the following node without a hint', () => {
    const { system } = perform([error('not-leader', { hint: 'n1' }), error('refused'), ok], write);
    expect(system.attempts.map(({ node }) => node)).toEqual(['n2', 'n1', 'n2']);
  });

  it.each([
    ['a read, without hints', read, [error('not-leader'), error('refused')], 2],
    ['a write, with a stale hint', write, [error('not-leader', { hint: 'n2' }), error('not-leader', { hint: 'n1' })], 6],
  ])('leaves a loop between two nodes for the third: %s', (_, operation, loop, rounds) => {
    const system = new ScriptedSystem([...Array(rounds).fill(loop).flat(), ok]);
    system.thread(0).perform(operation, undefined, () => undefined);
    system.clock.run(20_000);
    expect(system.attempts.map(({ node }) => node)).toEqual([...Array(rounds).fill(['n1', 'n2']).flat(), 'n3']);
  });

  it('is never an unknown node that a hint names', () => {
    const { system } = perform([error('not-leader', { hint: 'evil' }), ok], write);
    expect(system.attempts.map(({ node }) => node)).toEqual(['n2', 'n3']);
  });
});

describe('the identity of a client', () => {
  it('has the same session and sequence in all attempts of an operation', () => {
    const { system } = perform([error('refused'), 'silence', ok], write);
    expect(new Set(system.attempts.map(({ identity }) => JSON.stringify(identity))).size).toBe(1);
  });

  it('has a new process number (plus the concurrency) after an operation with unknown outcome', () => {
    const system = new ScriptedSystem([error('reset'), error('bad-request'), ok]);
    const thread = system.thread(1);
    thread.perform(write, 'n2', () => thread.perform(write, 'n2', () => undefined));
    system.clock.run(20_000);
    expect(system.history.map(({ process, type }) => [process, type])).toEqual([
      [1, 'invoke'],
      [1, 'info'],
      [11, 'invoke'],
      [11, 'ok'],
    ]);
    expect(system.attempts.at(-1)?.identity).toEqual({ session: 'p11', sequence: 1 });
  });
});

describe('the load', () => {
  it('keeps its rate, without a burst after an outage', () => {
    const system = new ScriptedSystem([
      ...Array.from({ length: 10 }, () => ok),
      'silence',
      'silence',
      'silence',
      'silence',
      ...Array.from({ length: 500 }, () => ok),
    ]);
    system.thread(0).start();
    system.clock.run(20_000);
    // Ten clients share 100 operations per second, so this one has ten per second.
    expect(system.history.length / 2).toBeGreaterThan(120);
    expect(system.history.length / 2).toBeLessThan(220);
  });

  it('stops after the open operation, then calls `idle`', () => {
    const system = new ScriptedSystem(['silence', 'silence', 'silence', 'silence']);
    const thread = system.thread(0);
    thread.start();
    system.clock.run(200);
    let idle = false;
    thread.stop(() => {
      idle = true;
    });
    expect(idle).toBe(false);
    system.clock.run(5000);
    expect(idle).toBe(true);
    expect(system.history.at(-1)?.type).not.toBe('invoke');
  });
});

describe('a script', () => {
  const at = (client: number, atMs: number, value: string): ScriptedOperation => ({
    client,
    atMs,
    f: 'put',
    key: 'k',
    value,
    readOnly: false,
  });
  const script = [at(1, 10, 'a'), at(0, 0, 'other'), at(1, 20, 'b'), at(1, 22, 'c'), at(1, 900, 'd')];

  it('is performed in order, each operation at its time or once the previous one has ended', () => {
    const system = new ScriptedSystem([ok, ok, ok, ok, ok]);
    system.clock.run(1000);
    system.thread(1, script).start();
    system.clock.run(20_000);
    expect(system.attempts.map(({ atMs, operation }) => [atMs, operation.value])).toEqual([
      [1010, 'a'],
      [1020, 'b'],
      [1025, 'c'],
      [1900, 'd'],
    ]);
    expect(system.attempts[0]?.operation).toEqual({ f: 'put', key: 'k', value: 'a', readOnly: false });
    expect(system.attempts.map(({ identity }) => identity.sequence)).toEqual([1, 2, 3, 4]);
    expect(system.history).toHaveLength(8);
  });

  it('continues with a new process number after an unknown outcome', () => {
    const system = new ScriptedSystem(['silence', 'silence', 'silence', 'silence', ok]);
    system.thread(1, [at(1, 0, 'a'), at(1, 1, 'b')]).start();
    system.clock.run(20_000);
    expect(system.history.map(({ process, type }) => [process, type])).toEqual([
      [1, 'invoke'],
      [1, 'info'],
      [11, 'invoke'],
      [11, 'ok'],
    ]);
  });

  it('stops when the thread is stopped; a client without operations is idle at once', () => {
    const system = new ScriptedSystem([ok, ok, ok, ok]);
    const thread = system.thread(1, script);
    thread.start();
    system.clock.run(500);
    let idle = 0;
    const count = () => {
      idle += 1;
    };
    thread.stop(count);
    const other = system.thread(2, script);
    other.start();
    other.stop(count);
    system.clock.run(20_000);
    expect(idle).toBe(2);
    expect(system.attempts).toHaveLength(3);
  });
});

describe('a reader', () => {
  it.each([
    ['follows an acknowledged write', write, ok, 'k'],
    ['ignores a refused write', write, error('precondition-failed'), 'k1000'],
    ['ignores a read', read, ok, 'k1000'],
  ])('%s of an ordinary client', (_, operation, answer, key) => {
    const system = new ScriptedSystem([answer]);
    system.thread(0, [{ client: 0, atMs: 0, ...operation }]).start();
    system.clock.run(100);
    system.thread(1, undefined, { name: 'reader', retryMs: 30 }).start();
    system.clock.run(500);
    expect(system.attempts).toMatchObject([{ operation }, { operation: { key } }]);
  });
});

describe('a probe', () => {
  it('writes a value to the requested key that no other operation writes', () => {
    const thread = new ScriptedSystem([]).thread(1);
    const probes = [0, 1, 2].map((attempt) => thread.probeWrite(attempt, 'k9'));
    for (const probe of probes) expect(probe).toMatchObject({ f: 'put', key: 'k9', readOnly: false });
    expect(new Set(probes.map((probe) => probe?.value)).size).toBe(3);
    expect(thread.probeWrite(1, undefined)).toMatchObject({ key: 'k' });
    expect(thread.probeWrite(0, 'k9')).toEqual(probes[0]);
  });
});
