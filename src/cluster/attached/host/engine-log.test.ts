import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { EngineLog } from './engine-log.ts';

function openLog() {
  const lines: string[] = [];
  return { lines, log: new EngineLog((text) => lines.push(text)) };
}

describe("an engine's log", () => {
  it('leaves out the lines from before the run, and the messages of the engine', () => {
    const { lines, log } = openLog();
    log.skip('2027-01-06T05:00:00.5Z old');
    expect(log.resume()).toBe('--since 2027-01-06T05:00:00.5Z');
    for (const output of ['2027-01-06T05:00:00.5Z old', 'Error: no such file', '2027-01-06T06:00:00.51+01:00 new', '2027-01-06T05:00:01Z'])
      log.add(output);
    expect(lines).toEqual(['new', '']);
  });

  it('keeps a line that one of the other stream has overtaken', () => {
    const { lines, log } = openLog();
    expect(log.resume()).toBe('');
    log.add('2027-01-06T05:00:02Z second');
    log.add('2027-01-06T05:00:01Z first');
    expect(lines).toEqual(['second', 'first']);
    expect(log.resume()).toBe('--since 2027-01-06T05:00:02Z');
  });

  it('passes each line on once, however much each call repeats', () => {
    const call = fc.record({ repeated: fc.nat(5), gapsNs: fc.array(fc.integer({ min: 1, max: 3_000_000 }), { maxLength: 5 }) });
    const property = fc.property(fc.array(call, { maxLength: 10 }), (calls) => {
      const { lines, log } = openLog();
      const stored: string[] = [];
      let timeNs = 0;
      for (const { repeated, gapsNs } of calls) {
        const from = Math.max(0, stored.length - repeated);
        for (const gapNs of gapsNs) {
          timeNs += gapNs;
          // Go leaves out the zeros at the end of a fraction.
          stored.push(`2027-01-06T05:00:00.${String(timeNs).padStart(9, '0').replace(/0+$/, '')}Z ${stored.length}`);
        }
        log.resume();
        for (const output of stored.slice(from)) log.add(output);
      }
      expect(lines).toEqual(stored.map((_, index) => String(index)));
    });
    fc.assert(property, { seed: 1 });
  });
});
