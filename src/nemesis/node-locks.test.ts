import { describe, expect, it } from 'vitest';
import { createNodeLocks } from './node-locks.ts';

describe('actions under node locks', () => {
  it('run one at a time on each node, in order, and wait until all of their nodes are free', () => {
    const locks = createNodeLocks();
    const log: string[] = [];
    const finishers = new Map<string, () => void>();
    const take = (name: string, nodes: readonly string[]): void =>
      locks.acquire(nodes, (finish) => {
        log.push(name);
        finishers.set(name, finish);
      });
    take('a', ['n1']);
    take('both', ['n1', 'n2']);
    take('late', ['n2']);
    take('free', ['n3']);
    expect(log).toEqual(['a', 'free']);
    expect([locks.isFree('n2'), locks.isFree('n3'), locks.isFree('n4')]).toEqual([false, false, true]);
    finishers.get('a')?.();
    expect(log).toEqual(['a', 'free', 'both']);
    finishers.get('both')?.();
    expect(log).toEqual(['a', 'free', 'both', 'late']);
    finishers.get('late')?.();
    expect([locks.isFree('n1'), locks.isFree('n2')]).toEqual([true, true]);
  });

  it('may finish, or add another action, while they begin', () => {
    const locks = createNodeLocks();
    const log: number[] = [];
    const again = (count: number): void =>
      locks.acquire(['n1'], (finish) => {
        log.push(count);
        if (count < 3) again(count + 1);
        finish();
      });
    again(1);
    expect(log).toEqual([1, 2, 3]);
  });
});
