import { describe, expect, it } from 'vitest';
import type { CheckContext, CheckerResult, Json, TraceEvent } from '../../src/core/index.ts';
import { failureDetection } from './index.ts';

/**
 * One line for each event: `500 n1 suspect of=n2 incarnation=1` at 500 ms. `n1` is its first boot, `n1/2` its second. An event's number is its
 * line among those of its boot, from 1.
 */
function check(lines: string): CheckerResult {
  const session = failureDetection.open({ traced: true } as unknown as CheckContext);
  const seqs = new Map<string, number>();
  for (const line of lines.trim().split('\n')) {
    const [at, name = '', event = '', ...fields] = line.trim().split(/ +/);
    const [node = '', boot = '1'] = name.split('/');
    const seq = (seqs.get(name) ?? 0) + 1;
    seqs.set(name, seq);
    const more = fields.map((field): [string, Json] => {
      const [key = '', value = ''] = field.split('=');
      return [key, Number.isNaN(Number(value)) ? value : Number(value)];
    });
    const item: TraceEvent = { node, boot: Number(boot), seq, at: Number(at), event, ...Object.fromEntries(more) };
    session.trace?.({ kind: 'event', event: item });
  }
  return session.finish();
}

/** n1 watches n2, which is dead from 1000 ms on. n1 sends a message every 100 ms until the given time. */
const untilMs = (endMs: number): string => {
  const sends = Array.from({ length: endMs / 100 - 1 }, (_, i) => `${(i + 1) * 100} n1 send to=n2`);
  return ['0 n1 watch noticesWithinMs=1000', '0 n2 watch noticesWithinMs=1000', '1000 n2 send to=n1', ...sends].join('\n');
};

describe('failure-detection', () => {
  it('accepts a crash that is noticed, and says how soon', () => {
    const result = check(`${untilMs(2000)}\n2000 n1 suspect of=n2 incarnation=1\n9000 n1 send to=n2`);
    expect(result).toMatchObject({ verdict: 'valid', counts: { 'crash-unnoticed': 1, noticedMedianMs: 1000, mistakes: 0 } });
  });

  it('finds a node that never notices a crash, but gives it the time that it needs', () => {
    expect(check(untilMs(2400))).toMatchObject({ verdict: 'valid', counts: { 'crash-unnoticed': 0 } });
    expect(check(untilMs(2800)).findings).toMatchObject([{ rule: 'crash-unnoticed', title: 'n1 did not notice that n2 had crashed' }]);
  });

  it('does not blame a node that was paused, or still gets messages of the dead one', () => {
    const paused = `${untilMs(2000)}\n8000 n1 send to=n2`;
    expect(check(paused)).toMatchObject({ verdict: 'valid', counts: { 'crash-unnoticed': 0 } });
    const late = `${untilMs(2000)}\n2000 n1 receive from=n2 fromBoot=1 fromSeq=2\n2200 n1 send to=n2\n2400 n1 send to=n2\n2600 n1 send to=n2`;
    expect(check(late)).toMatchObject({ verdict: 'valid', counts: { 'crash-unnoticed': 0 } });
  });

  it('counts a suspicion of a live node as a mistake, and finds it if an exchange of messages does not end it', () => {
    const exchange = (end: string): string => `
      0 n1 watch noticesWithinMs=1000
      0 n2 watch noticesWithinMs=1000
      100 n1 suspect of=n2 incarnation=1
      200 n1 send to=n2
      300 n2 receive from=n1 fromBoot=1 fromSeq=3
      400 n2 send to=n1
      500 n1 receive from=n2 fromBoot=1 fromSeq=3
      500 n1 ${end}
      600 n1 receive from=n2 fromBoot=1 fromSeq=4
      600 n2 send to=n1`;
    expect(check(exchange('alive of=n2 incarnation=1'))).toMatchObject({
      verdict: 'valid',
      counts: { mistakes: 1, mistakesWithoutFault: 1, mistakenMs: 400 },
    });
    expect(check(exchange('send to=n2')).findings).toMatchObject([{ rule: 'suspicion-stays', trace: [{ seq: 2 }, { seq: 4 }] }]);
  });

  it('finds a suspicion of an incarnation that is known to be over', () => {
    const result = check('0 n1 watch noticesWithinMs=9\n1 n1 alive of=n2 incarnation=2\n2 n1 suspect of=n2 incarnation=1');
    expect(result.findings).toMatchObject([
      { rule: 'outdated-suspicion', title: 'n1 suspected n2 for incarnation 1, though it knew incarnation 2' },
    ]);
  });

  it('is unknown if no node says how soon it notices a crash', () => {
    const result = check(untilMs(2800).replaceAll('watch noticesWithinMs=1000', 'start'));
    expect(result).toMatchObject({ verdict: 'unknown', reason: 'no trace has a `watch` event with `noticesWithinMs`' });
  });

  it('checks the suspicions of nodes that do not say how soon they notice a crash', () => {
    const suspicion = (incarnation: number) => check(`100 n1 alive of=n2 incarnation=2\n200 n1 suspect of=n2 incarnation=${incarnation}`);
    expect(suspicion(2)).toMatchObject({ verdict: 'valid', reason: expect.stringContaining('crash-unnoticed was not tested') });
    expect(suspicion(1).findings).toMatchObject([{ rule: 'outdated-suspicion' }]);
  });

  it('skips only the rule for incarnations if there are none', () => {
    const result = check(`${untilMs(2000)}\n2000 n1 alive of=n2\n2100 n1 suspect of=n2`);
    expect(result).toMatchObject({ verdict: 'valid', reason: expect.stringContaining('outdated-suspicion was not tested') });
    expect(check(`${untilMs(2800)}\n2800 n1 alive of=n2`).findings).toMatchObject([{ rule: 'crash-unnoticed' }]);
  });

  it('remembers an incarnation across an event without one', () => {
    const { findings } = check('100 n1 alive of=n2 incarnation=2\n150 n1 alive of=n2\n200 n1 suspect of=n2 incarnation=1');
    expect(findings).toMatchObject([{ rule: 'outdated-suspicion' }]);
  });
});
