import { describe, expect, it } from 'vitest';
import type { TraceItem } from '../../src/core/index.ts';
import { checkTrace, clusterWithLeader, write } from './test-support/scenario-cluster.ts';

describe('a trace with missing events', () => {
  const cases: readonly (readonly [string, (items: TraceItem[]) => TraceItem[]])[] = [
    ['a reported gap', (items) => items.toSpliced(9, 1, { kind: 'gap', node: 'n2', boot: 1, afterSeq: 1, reason: 'the file was cut' })],
    ['a missing event', (items) => items.toSpliced(9, 1)],
    [
      'a boot without its first event',
      (items) => items.filter((item) => item.kind === 'gap' || item.event.node !== 'n2' || item.event.seq > 1),
    ],
    [
      'an event without a required field',
      (items) => items.map((item) => (item.kind === 'event' && item.event.event === 'lead' ? without(item, 'votes') : item)),
    ],
    ['a repeated event', (items) => [...items, items[3] as TraceItem]],
    ['a node without a trace', (items) => items.filter((item) => item.kind === 'gap' || item.event.node !== 'n2')],
  ];

  it.each(cases)('%s makes the verdict unknown', (_, damage) => {
    const { scenario, trio } = clusterWithLeader();
    write('a:1', ...trio);
    expect(checkTrace(damage(scenario.items))).toMatchObject({ verdict: 'unknown', findings: [], reason: expect.any(String) });
  });

  it('reports a violation that the other events prove', () => {
    const { scenario, trio } = clusterWithLeader();
    trio[2].read(null);
    const items = scenario.items.toSpliced(9, 1);
    expect(checkTrace(items)).toMatchObject({ verdict: 'invalid', findings: [{ rule: 'read-unconfirmed' }] });
  });

  it('reports no violation because any one event is missing', () => {
    const { scenario, trio } = clusterWithLeader();
    const [n1, n2, n3] = trio;
    write('a:1', n1, n2, n3);
    n2.start();
    n2.follow(n1);
    write('a:2', n1, n2, n3);
    for (let lost = 0; lost < scenario.items.length; lost += 1) {
      const { findings } = checkTrace(scenario.items.toSpliced(lost, 1));
      expect(findings).toEqual([]);
    }
  });

  it('reports no violation because a trace ends early', () => {
    const { scenario, trio } = clusterWithLeader();
    write('a:1', ...trio);
    for (const node of trio)
      for (let seq = 0; seq <= node.seq; seq += 1) {
        const items = scenario.items.filter((item) => item.kind === 'event' && (item.event.node !== node.name || item.event.seq <= seq));
        expect(checkTrace(items).findings).toEqual([]);
      }
  });

  it('ignores events with unknown names', () => {
    const { scenario, trio } = clusterWithLeader();
    trio[1].emit({ event: 'snapshot' } as never);
    expect(checkTrace(scenario.items).verdict).toBe('valid');
  });
});

function without(item: Extract<TraceItem, { kind: 'event' }>, field: string): TraceItem {
  const { [field]: _, ...event } = item.event;
  return { kind: 'event', event: event as typeof item.event };
}
