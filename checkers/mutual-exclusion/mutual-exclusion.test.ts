import { describe, expect, it } from 'vitest';
import type { CheckContext, CheckerResult, NodeId, TraceEvent, TraceItem } from '../../src/core/index.ts';
import { mutualExclusion } from './index.ts';

const context = { plan: { system: { nodes: ['n1', 'n2', 'n3'] } }, traced: true } as unknown as CheckContext;

/** One line for each event: `5 n1 enter 7` is an entry at 5 ms for the request with timestamp 7; `4 n2 reply n1 7` a permission. */
function check(lines: string, others: readonly TraceItem[] = []): CheckerResult {
  const session = mutualExclusion.open(context);
  const events = lines.trim().split('\n').map(eventOf);
  for (const event of events) session.trace?.({ kind: 'event', event });
  for (const item of others) session.trace?.(item);
  return session.finish();
}

function eventOf(line: string, index: number): TraceEvent {
  const [at, node = '', event = '', ...rest] = line.trim().split(' ');
  const common = { node, boot: 1, seq: index + 1, at: Number(at), lock: 'k', timestamp: Number(rest.at(-1)) };
  return event === 'reply' || event === 'request' ? { ...common, event: 'send', type: event, to: rest[0] ?? '' } : { ...common, event };
}

const permissions = (node: NodeId, at: number, timestamp: number): string =>
  ['n1', 'n2', 'n3']
    .filter((other) => other !== node)
    .map((other) => `${at} ${other} reply ${node} ${timestamp}`)
    .join('\n');

const rulesIn = ({ findings }: CheckerResult): string[] => findings.map(({ rule }) => rule);

describe('mutual-exclusion', () => {
  it('accepts nodes that enter one after the other, in the order of their requests, whatever the order of the events', () => {
    const result = check(`
      9 n2 enter 1
      3 n1 enter 1
      8 n1 leave 1
      ${permissions('n1', 2, 1)}
      ${permissions('n2', 8, 1)}
      1 n1 request n2 1
      2 n1 request n2 1`);
    expect(result).toMatchObject({ verdict: 'valid', counts: { entries: 2, messages: 5, repeatedMessages: 1 } });
  });

  it('finds a node that enters while another one is inside', () => {
    const result = check(`
      ${permissions('n1', 2, 1)}
      ${permissions('n2', 2, 1)}
      3 n1 enter 1
      4 n2 enter 1
      5 n1 leave 1`);
    expect(result.findings).toMatchObject([{ rule: 'two-inside', key: 'k', title: 'n2 entered a lock while n1 was inside', node: 'n1' }]);
  });

  it('finds a request that was overtaken', () => {
    const result = check(`
      ${permissions('n1', 2, 5)}
      ${permissions('n2', 5, 4)}
      3 n1 enter 5
      4 n1 leave 5
      6 n2 enter 4`);
    expect(rulesIn(result)).toEqual(['out-of-order']);
  });

  it('finds an entry before the reply of every other node, and does not count the reply to another request', () => {
    const result = check(`
      2 n2 reply n1 7
      2 n3 reply n1 6
      3 n1 enter 7
      4 n3 reply n1 7`);
    expect(result.findings).toMatchObject([{ rule: 'no-permission', title: 'n1 entered a lock without a reply from n3' }]);
  });

  it('returns unknown if events are missing', () => {
    const gap = { kind: 'gap', node: 'n1', boot: 1, afterSeq: 3, reason: 'event 4 is missing' } as const;
    expect(check('3 n1 enter 1', [gap])).toMatchObject({
      verdict: 'unknown',
      reason: 'the trace of n1 has a gap in boot 1 after event 3: event 4 is missing',
    });
  });

  it('is unknown if no node entered', () => {
    expect(check('1 n1 request n2 1')).toMatchObject({ verdict: 'unknown', reason: 'no trace has an `enter` event with a `lock`' });
  });

  it('takes a holder that has crashed to be outside once it restarts', () => {
    const lines = `
      ${permissions('n1', 2, 1)}
      3 n1 enter 1
      ${permissions('n2', 4, 2)}
      9 n2 enter 2`;
    const restart = (at: number): TraceItem => ({ kind: 'event', event: { node: 'n1', boot: 2, seq: 1, at, event: 'boot' } });
    expect(check(lines, [restart(5)]).verdict).toBe('valid');
    expect(rulesIn(check(lines, [restart(10)]))).toEqual(['two-inside']);
  });

  describe('without timestamps', () => {
    const permitted = `${permissions('n1', 0, Number.NaN)}\n${permissions('n2', 0, Number.NaN)}`;

    it('skips only the rule for the order', () => {
      const result = check(`${permitted}\n1 n1 enter\n2 n1 leave\n3 n2 enter`);
      expect(result).toMatchObject({ verdict: 'valid', counts: { 'two-inside': 2, 'out-of-order': 0, 'no-permission': 2 } });
      expect(result.reason).toBe('out-of-order was not tested, since it needs a number in `timestamp` of `enter` events');
    });

    it('finds two nodes inside', () => {
      const { findings } = check(`${permitted}\n1 n1 enter\n2 n2 enter\n3 n1 leave`);
      expect(findings).toMatchObject([{ rule: 'two-inside', message: 'n2 entered a lock while n1 was inside: k.' }]);
    });

    it('finds an entry before any reply, and accepts a reply that has a timestamp', () => {
      expect(rulesIn(check(`1 n1 enter\n${permissions('n1', 2, 7)}`))).toEqual(['no-permission']);
      expect(check(`${permissions('n1', 2, 7)}\n3 n1 enter`).verdict).toBe('valid');
    });
  });
});
