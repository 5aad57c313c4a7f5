import type { Frame, Link, LinkRule } from '../../core/index.ts';
import type { Delivery, Dropped, LinkDecision } from '../link-decision.ts';
import { createLinkTable, type LinkTable } from '../link-table.ts';

/** For the tests of this module: the link that most of them use, and the link back. */
export const link: Link = { from: 'n1', to: 'n2' };
export const other: Link = { from: 'n2', to: 'n1' };

/** A table whose clock the test sets, and the results of held messages, in order. */
export function world(seed = 7): {
  table: LinkTable;
  at(ms: number): void;
  send(name: string, how?: Partial<Frame>): LinkDecision;
  apply(fault: string, rule: LinkRule, order?: number, on?: Link): void;
  settled: [string, Dropped | Delivery][];
} {
  let now = 0;
  let timers: { readonly dueMs: number; readonly run: () => void }[] = [];
  const settled: [string, Dropped | Delivery][] = [];
  const table = createLinkTable({ seed, now: () => now, after: (ms, run) => timers.push({ dueMs: now + ms, run }) });
  return {
    table,
    settled,
    at: (ms) => {
      for (const { dueMs, run } of timers.filter((timer) => timer.dueMs <= ms).sort((a, b) => a.dueMs - b.dueMs)) {
        now = dueMs;
        run();
      }
      timers = timers.filter((timer) => timer.dueMs > ms);
      now = ms;
    },
    send: (name, how = {}) =>
      table.decide({ link, type: 'append', fields: {}, bytes: 100, ...how }, { released: (fate) => settled.push([name, fate]) }),
    apply: (fault, rule, order = 0, on = link) => table.apply(fault, order, [{ link: on, rule }]),
  };
}

export const passed = (dueMs: number): LinkDecision => ({ kind: 'delivered', copies: 1, late: false, dueMs, corruptAt: undefined });
