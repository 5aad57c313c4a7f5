import { describe, expect, it } from 'vitest';
import type { CheckContext, CheckerResult, ClientEvent, HistoryEvent, Json, TraceEvent } from '../../src/core/index.ts';
import { leaderElection } from './index.ts';

const context = { traced: true } as unknown as CheckContext;

/** One line for each event: `500 n1 lead 7` at 500 ms, `600 n1 send`, `700 n1 step-down`. `answers`: what clients were told. */
function check(lines: string, answers: readonly Json[] = [], nemesis: readonly HistoryEvent[] = []): CheckerResult {
  const session = leaderElection.open(context);
  for (const event of nemesis) session.history(event);
  for (const [index, line] of lines.trim().split('\n').entries()) {
    const [at, node = '', event = '', epoch] = line.trim().split(' ');
    const common: TraceEvent = { node, boot: 1, seq: index + 1, at: Number(at), event };
    session.trace?.({ kind: 'event', event: epoch === undefined ? common : { ...common, epoch: Number(epoch) } });
  }
  for (const [index, value] of answers.entries())
    session.history({ index, time: 0, process: 0, type: 'ok', f: 'leader', value } satisfies ClientEvent);
  return session.finish();
}

describe('leader-election', () => {
  it('accepts leaders that follow each other, and one that was killed or never acts again', () => {
    const result = check(`
      100 n1 lead 1
      200 n1 send
      300 n1 step-down
      300 n2 lead 2
      400 n2 send
      900 n3 lead 3
      950 n3 send`);
    expect(result).toMatchObject({ verdict: 'valid', counts: { 'two-leaders': 3, transient: 0, lasting: 0 } });
  });

  it('finds two leaders at the same time, and says for how long', () => {
    const result = check(`
      100 n1 lead 1
      200 n2 lead 2
      400 n1 send
      700 n1 step-down
      800 n3 lead 3
      900 n2 send
      7000 n3 send
      7000 n2 send`);
    expect(result).toMatchObject({ verdict: 'invalid', counts: { transient: 1, lasting: 1 } });
    expect(result.findings).toMatchObject([
      { rule: 'two-leaders', title: 'n2 and n3 led at the same time', evidence: { forMs: 6100, lasts: true } },
      { rule: 'two-leaders', title: 'n1 and n2 led at the same time', evidence: { forMs: 300, lasts: false } },
    ]);
  });

  it('blames a node that begins to lead in an epoch that is over', () => {
    const result = check(`
      100 n1 lead 5
      200 n2 lead 4
      400 n1 send
      700 n2 send
      900 n1 send`);
    expect(result.findings).toMatchObject([{ rule: 'two-leaders', node: 'n2' }]);
    expect(result.findings[0]?.message).toContain('n2 began to lead in an epoch that was over.');
  });

  it('finds two leaders of one epoch, in the traces and in the answers to clients', () => {
    const ofNodes = check(`
      100 n1 lead 4
      200 n1 step-down
      300 n2 lead 4`);
    expect(ofNodes.findings).toMatchObject([{ rule: 'one-per-epoch', title: 'n1 and n2 both led in epoch 4' }]);
    const ofClients = check('100 n1 lead 4', [{ leader: 'n1', epoch: 4 }, null, { leader: 'n3', epoch: 4 }]);
    expect(ofClients.findings).toMatchObject([{ rule: 'one-per-epoch', title: 'n1 and n3 both led in epoch 4', events: [2] }]);
  });

  it('is unknown if no trace says who led, but still finds contradicting answers', () => {
    expect(check('100 n1 send')).toMatchObject({ verdict: 'unknown', reason: 'no trace has a `lead` event' });
    const answers = ['n1', 'n2'].map((leader) => ({ leader, epoch: 1 }));
    expect(check('100 n1 send', answers).verdict).toBe('invalid');
  });

  it('checks the epochs in answers if no trace says who led', () => {
    const result = check('100 n1 send', [{ leader: 'n1', epoch: 1 }]);
    expect(result).toMatchObject({ verdict: 'valid', notEvaluated: { 'two-leaders': '`lead` events' } });
  });
});

describe('leaders without an epoch', () => {
  const note = (atMs: number, f: string, value: Json) =>
    ({ index: 0, time: atMs * 1e6, process: 'nemesis', type: 'info', f, value }) as HistoryEvent;
  const stop = note(9000, 'phase', { name: 'stop' });
  const fault = (kind: string, target: string, fromMs: number, toMs: number) => [
    note(fromMs, 'fault-begin', { id: 'f1', kind, target: [target] }),
    note(toMs, 'fault-end', { id: 'f1' }),
  ];

  it.each([
    ['one node leads', '100 n1 lead', []],
    ['the first one steps down', '100 n1 lead\n150 n1 lead\n200 n2 lead\n210 n1 step-down', []],
    ['the first one was killed', '100 n1 lead\n600 n2 lead', fault('kill', 'n1', 500, 900)],
    ['the first one was paused, and never acts again', '100 n1 lead\n600 n2 lead', fault('pause', 'n1', 500, 900)],
  ])('pass if %s, and the rule for epochs is named', (_, lines, faults) => {
    const result = check(lines, [], [...faults, stop]);
    expect(result).toMatchObject({ verdict: 'valid', counts: { 'one-per-epoch': 0 } });
    expect(result.reason).toBe('one-per-epoch was not tested, since it needs a number in `epoch` of `lead` events');
  });

  it.each([
    ['both send', '100 n1 lead\n200 n2 lead\n300 n1 send\n400 n2 send\n500 n1 step-down', [], 100],
    ['neither steps down', '100 n1 lead\n200 n2 lead', [], 8800],
    ['a fault comes later', '100 n1 lead\n200 n2 lead', fault('kill', 'n1', 500, 900), 300],
    ['the first one stays after a partition', '100 n1 lead\n600 n2 lead', fault('partition', 'n1 -> n2', 500, 900), 8400],
  ])('overlap if %s', (_, lines, faults, forMs) => {
    const { findings } = check(lines, [], [...faults, stop]);
    expect(findings).toMatchObject([{ rule: 'two-leaders', evidence: { forMs } }]);
    expect(findings[0]?.message).toContain('n2 began to lead while n1 still led.');
  });
});
