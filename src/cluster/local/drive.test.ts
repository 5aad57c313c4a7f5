import { expect, test } from 'vitest';
import { createDrive } from './drive.ts';

test('closes all open connections at the finish, and has forgotten those that closed long before', () => {
  const closed = new Set<number>();
  const numbers = Array.from({ length: 5000 }, (_, number) => number);
  const isOpen = (number: number) => number % 100 === 0;
  const drive = createDrive(() => {});
  drive.run(
    (finish) => {
      for (const number of numbers) drive.closeAtFinish({ open: isOpen(number), close: () => void closed.add(number) });
      finish();
    },
    () => {},
  );
  expect(numbers.filter((number) => isOpen(number) && !closed.has(number))).toEqual([]);
  expect(closed.has(4999)).toBe(true);
  expect(closed.size).toBeLessThan(1100);
});
