import { expect, it } from 'vitest';
import { drawItem, drawUnit } from '../../../src/core/index.ts';
import { openServices, type Service } from './services.ts';

const open = (name: string, seed = 1): Service => openServices(seed).get(name) as Service;

it('lin-kv answers with the codes of Maelstrom', () => {
  const store = open('lin-kv');
  const answers = [
    { type: 'read', key: 1 },
    { type: 'cas', key: 1, from: 0, to: 1 },
    { type: 'cas', key: 1, from: 0, to: null, create_if_not_exists: true },
    { type: 'cas', key: 1, from: 0, to: 2, create_if_not_exists: true },
    { type: 'read', key: '1' },
    { type: 'delete', key: 1 },
  ].map((body) => store('n1', body));
  expect(answers.map(({ type, code }) => code ?? type)).toEqual([20, 20, 'cas_ok', 22, 20, 10]);
  expect(store('n2', { type: 'read', key: 1 })).toEqual({ type: 'read_ok', value: null });
});

it('seq-kv gives stale answers, but never goes back for one caller', () => {
  let staleCount = 0;
  for (let seed = 1; seed <= 20; seed += 1) {
    const store = open('seq-kv', seed);
    /** The step of each write, by key; the value of a write is its step. */
    const writes: Record<string, number[]> = { a: [], b: [] };
    /** The earliest step at which each caller can be. */
    const positions: Record<string, number> = {};
    for (let step = 1; step <= 300; step += 1) {
      const caller = drawItem(['n1', 'n2', 'n3'], seed, 'caller', step);
      const key = drawItem(['a', 'b'], seed, 'key', step);
      if (drawUnit(seed, step) < 0.4) {
        store(caller, { type: 'write', key, value: step });
        writes[key]?.push(step);
        positions[caller] = step;
        continue;
      }
      const read = Number(store(caller, { type: 'read', key })['value'] ?? 0);
      const replacedAt = writes[key]?.find((write) => write > read) ?? Number.POSITIVE_INFINITY;
      expect(replacedAt).toBeGreaterThan(positions[caller] ?? 0);
      positions[caller] = Math.max(positions[caller] ?? 0, read);
      if (replacedAt < step) staleCount += 1;
    }
  }
  expect(staleCount).toBeGreaterThan(100);
});

it('a cas of seq-kv never succeeds on a stale value', () => {
  for (let seed = 1; seed <= 50; seed += 1) {
    const store = open('seq-kv', seed);
    for (const value of [1, 2]) store('n1', { type: 'write', key: 'k', value });
    expect(store('n2', { type: 'cas', key: 'k', from: 1, to: 3 })['type']).toBe('error');
  }
});

it('lww-kv has replicas that differ, and creates no key in a cas', () => {
  const store = open('lww-kv');
  expect(store('n1', { type: 'cas', key: 'k', from: 0, to: 1, create_if_not_exists: true })['code']).toBe(20);
  store('n1', { type: 'write', key: 'k', value: 1 });
  expect(new Set(Array.from({ length: 30 }, () => store('n1', { type: 'read', key: 'k' })['type']))).toEqual(new Set(['read_ok', 'error']));
});

it('lin-tso counts from 0', () => {
  const oracle = open('lin-tso');
  expect(['n1', 'n2', 'n1'].map((node) => oracle(node, { type: 'ts' })['ts'])).toEqual([0, 1, 2]);
});
