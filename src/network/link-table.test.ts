import { describe, expect, it } from 'vitest';
import type { Link } from '../core/index.ts';
import { MAX_HELD_MESSAGES } from './link-table.ts';
import { link, other, passed, world } from './test-support/table.ts';

describe('one rule', () => {
  it('delivers every message without rules', () => {
    const { table, send, at } = world();
    at(5);
    expect(table.isClear(link)).toBe(true);
    expect(send('a')).toEqual(passed(5));
  });

  it('drops matching messages on its own link until it is removed', () => {
    const { table, send, apply } = world();
    apply('f1', { kind: 'drop', match: { type: 'append' } });
    expect(table.isClear(link)).toBe(false);
    expect(table.isClear(other)).toBe(true);
    expect(send('a')).toEqual({ kind: 'dropped' });
    expect(send('b', { type: 'vote' })).toEqual(passed(0));
    expect(send('c', { link: other })).toEqual(passed(0));
    expect(table.effect('f1')).toEqual({ seen: 1, affected: 1, connectionsRefused: 0, connectionsReset: 0 });
    table.remove('f1');
    expect(send('d')).toEqual(passed(0));
    expect(table.effect('f1').seen).toBe(1);
  });

  it('drops a share', () => {
    const { table, send, apply } = world();
    apply('f1', { kind: 'drop', probability: 0.25 });
    for (let i = 0; i < 4000; i += 1) send(String(i));
    const { seen, affected } = table.effect('f1');
    expect(seen).toBe(4000);
    expect(affected).toBeGreaterThan(850);
    expect(affected).toBeLessThan(1150);
  });

  it('throttles: each message waits for the earlier ones, and the remaining ones are delivered when the rule ends', () => {
    const { table, send, apply, at, settled } = world();
    apply('f1', { kind: 'throttle', bytesPerSecond: 1000 });
    for (const name of ['a', 'b', 'c', 'd']) expect(send(name)).toEqual({ kind: 'held', by: ['f1'] });
    at(99);
    expect(settled).toEqual([]);
    at(200);
    expect(settled).toEqual([
      ['a', passed(100)],
      ['b', passed(200)],
    ]);
    at(250);
    table.remove('f1');
    expect(settled.slice(2)).toEqual([
      ['c', passed(250)],
      ['d', passed(250)],
    ]);
    at(1000);
    expect(settled.length).toBe(4);
    expect(send('e')).toEqual(passed(1000));
    expect(table.effect('f1')).toMatchObject({ seen: 4, affected: 4 });
  });

  it('throttles and holds at the same time: a message waits until both rules release it', () => {
    const { table, send, apply, at, settled } = world();
    apply('f1', { kind: 'throttle', bytesPerSecond: 1000 });
    apply('f2', { kind: 'hold' });
    send('a');
    at(500);
    expect(settled).toEqual([]);
    table.remove('f2');
    expect(settled).toEqual([['a', passed(500)]]);
  });

  it('duplicates, and corrupts a byte of the payload', () => {
    const { send, apply, table } = world();
    apply('f1', { kind: 'duplicate' });
    expect(send('a')).toMatchObject({ copies: 2 });
    apply('f2', { kind: 'corrupt' });
    for (let bytes = 1; bytes < 200; bytes += 1) {
      const fate = send('b', { bytes });
      const at = fate.kind === 'delivered' ? fate.corruptAt : undefined;
      expect(at).toBeGreaterThanOrEqual(0);
      expect(at).toBeLessThan(bytes);
    }
    expect(send('empty', { bytes: 0 })).toMatchObject({ corruptAt: undefined });
    expect(table.effect('f2')).toMatchObject({ seen: 200, affected: 199 });
  });

  it('refuses connections on its link, and counts them', () => {
    const { table, apply } = world();
    expect(table.refuses(link)).toBe(false);
    apply('f1', { kind: 'refuse' });
    expect([table.refuses(link), table.refuses(link), table.refuses(other)]).toEqual([true, true, false]);
    expect(table.effect('f1')).toEqual({ seen: 0, affected: 0, connectionsRefused: 2, connectionsReset: 0 });
    expect(table.effect('nobody').connectionsRefused).toBe(0);
  });

  it('resets connections once, when it begins', () => {
    const { table, apply, send } = world();
    const resets: Link[] = [];
    const stop = table.onReset((about) => {
      resets.push(about);
      return 3;
    });
    apply('f1', { kind: 'reset' });
    send('a');
    stop();
    apply('f2', { kind: 'reset' });
    expect(resets).toEqual([link]);
    expect(table.effect('f1')).toEqual({ seen: 0, affected: 0, connectionsRefused: 0, connectionsReset: 3 });
    expect(table.effect('f2').connectionsReset).toBe(0);
  });

  it('cannot be applied twice', () => {
    const { apply } = world();
    apply('f1', { kind: 'drop' });
    expect(() => apply('f1', { kind: 'drop' })).toThrow(/active already/);
  });
});

describe('order', () => {
  it('is kept by a delay with any jitter', () => {
    const { apply, send, at } = world();
    apply('f1', { kind: 'delay', latencyMs: 10, jitterMs: 50 });
    let last = 0;
    for (let i = 0; i < 200; i += 1) {
      at(i);
      const fate = send(String(i));
      if (fate.kind !== 'delivered') throw new Error('not delivered');
      expect(fate.dueMs).toBeGreaterThanOrEqual(Math.max(last, i + 10));
      expect(Math.round(fate.dueMs * 1000) / 1000).toBe(fate.dueMs);
      last = fate.dueMs;
    }
  });

  it('is kept if the delay ends before the delayed messages are delivered', () => {
    const { apply, send, at, table } = world();
    apply('f1', { kind: 'delay', latencyMs: 100 });
    expect(send('a')).toEqual(passed(100));
    table.remove('f1');
    at(50);
    expect(table.isClear(link)).toBe(false);
    expect(send('b')).toEqual(passed(100));
    at(100);
    expect(table.isClear(link)).toBe(true);
    expect(send('c')).toEqual(passed(100));
  });

  it('is changed by a reorder within its time limit, only for the selected messages', () => {
    const { apply, send } = world();
    apply('f1', { kind: 'reorder', withinMs: 20, match: { fields: { late: true } } });
    const late = send('a', { fields: { late: true } });
    expect(late).toMatchObject({ kind: 'delivered' });
    expect(late.kind === 'delivered' && late.dueMs > 0 && late.dueMs <= 20).toBe(true);
    expect(send('b')).toEqual(passed(0));
  });
});

describe('hold', () => {
  it('holds messages until it ends, then delivers them in order, after those that passed meanwhile', () => {
    const { apply, send, at, table, settled } = world();
    apply('f1', { kind: 'hold', match: { type: 'append' } });
    apply('slow', { kind: 'delay', latencyMs: 30, match: { type: 'vote' } });
    expect(send('a')).toEqual({ kind: 'held', by: ['f1'] });
    expect(send('b')).toEqual({ kind: 'held', by: ['f1'] });
    expect(send('c', { type: 'vote' })).toEqual(passed(30));
    at(10);
    expect(settled).toEqual([]);
    table.remove('f1');
    expect(settled).toEqual([
      ['a', passed(30)],
      ['b', passed(30)],
    ]);
    expect(table.effect('f1')).toMatchObject({ seen: 2, affected: 2 });
  });

  it('holds at most `count` messages', () => {
    const { apply, send, table, settled } = world();
    apply('f1', { kind: 'hold', count: 1 });
    expect([send('a').kind, send('b').kind]).toEqual(['held', 'delivered']);
    expect(table.effect('f1')).toMatchObject({ seen: 2, affected: 1 });
    table.remove('f1');
    expect(settled.map(([name]) => name)).toEqual(['a']);
  });

  it('of two faults lasts as long as the longer one', () => {
    const { apply, send, table, settled } = world();
    apply('f1', { kind: 'hold' });
    apply('f2', { kind: 'hold' }, 1);
    expect(send('a')).toEqual({ kind: 'held', by: ['f1', 'f2'] });
    table.remove('f1');
    expect(settled).toEqual([]);
    table.remove('f2');
    expect(settled).toEqual([['a', passed(0)]]);
  });

  it('releases messages under the rules that have begun since', () => {
    const { apply, send, table, settled } = world();
    apply('f1', { kind: 'hold' });
    send('a');
    send('b', { type: 'vote' });
    apply('f2', { kind: 'drop', match: { type: 'vote' } }, 1);
    apply('f3', { kind: 'hold', match: { type: 'append' } }, 2);
    table.remove('f1');
    expect(settled).toEqual([['b', { kind: 'dropped' }]]);
    table.remove('f3');
    expect(settled.map(([name]) => name)).toEqual(['b', 'a']);
    expect(table.effect('f2').affected).toBe(1);
  });

  it('loses the oldest messages above the limit, and counts them', () => {
    const { apply, send, table, settled } = world();
    apply('f1', { kind: 'hold' });
    for (let i = 0; i < MAX_HELD_MESSAGES + 2; i += 1) send(String(i));
    expect(settled).toEqual([
      ['0', { kind: 'dropped' }],
      ['1', { kind: 'dropped' }],
    ]);
    expect(table.effect('f1').overflowed).toBe(2);
    table.remove('f1');
    expect(settled).toHaveLength(MAX_HELD_MESSAGES + 2);
    expect(settled[2]?.[0]).toBe('2');
  });
});

describe('watchers', () => {
  it('see each message before the decision, so that rules they apply affect this message', () => {
    const { apply, send, table } = world();
    const stop = table.watch(({ fields }) => {
      if (fields['term'] === 2) apply('f1', { kind: 'drop' });
    });
    expect(table.isClear(link)).toBe(false);
    expect(send('a', { fields: { term: 1 } }).kind).toBe('delivered');
    expect(send('b', { fields: { term: 2 } }).kind).toBe('dropped');
    stop();
    table.remove('f1');
    expect(table.isClear(link)).toBe(true);
    expect(send('c', { fields: { term: 2 } }).kind).toBe('delivered');
  });
});
