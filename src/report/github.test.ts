import { describe, expect, it } from 'vitest';
import type { GateResult } from '../core/index.ts';
import { renderAnnotations, STEP_SUMMARY_BYTES_MAX, stepSummary } from './github.ts';
import { hostileText, makeCampaign } from './test-support/runs/index.ts';

const failed: GateResult = { limit: 'p99', entry: 'nightly-kv', state: 'failed', measured: '812 ms', allowed: 'at most 500 ms' };
const lines = (document: Parameters<typeof renderAnnotations>[0]) => renderAnnotations(document).trimEnd().split('\n');

describe('GitHub annotations', () => {
  it('begin with the outcome of the campaign', () => {
    expect(lines(makeCampaign('pass', [{}, {}]))).toEqual([
      '::notice file=suites/nightly.yaml,title=Faultline%3A nightly%3A pass::Nothing wrong was found in 2 runs',
    ]);
    expect(lines(makeCampaign('violation', [{}, { outcome: 'violation', headline: 'Not linearizable: key k3' }]))).toEqual([
      '::error file=suites/nightly.yaml,title=Faultline%3A nightly%3A violation::1 of 2 runs found a violation: nightly-kv seed 2: Not linearizable: key k3%0Aagain: npx faultline run nightly.yaml --seed 2',
    ]);
  });

  it('contain each different finding once', () => {
    const lost = { outcome: 'violation', headline: 'A write was lost', leading: { checker: 'a', rule: 'lost' } } as const;
    const died = { outcome: 'violation', headline: 'n2 died', leading: { checker: 'crashes', rule: 'node-died' } } as const;
    const annotations = lines(makeCampaign('violation', [lost, died, lost, died, { outcome: 'inconclusive', explanation: 'Why.' }, {}]));
    expect(annotations).toHaveLength(3);
    expect(annotations[0]).toContain('nightly-kv seed 1: A write was lost%0Athe same in 1 more run%0Aagain: ');
    expect(annotations[1]).toMatch(/^::error .*title=nightly-kv seed 2%3A violation::n2 died%0Athe same in 1 more run%0Aagain: /);
    expect(annotations[2]).toMatch(/^::warning .*title=nightly-kv seed 5%3A inconclusive::Why\.%0Aagain: /);
  });

  it('distinguish a limit that does not hold from a finding', () => {
    const annotations = lines(makeCampaign('violation', [{}], { gate: [failed], violated: 'limit' }));
    expect(annotations).toHaveLength(1);
    expect(annotations[0]).toMatch(
      /^::error .*violation of a limit::No answer was wrong, but a limit of the gate does not hold: p99 latency of nightly-kv: 812 ms measured, at most 500 ms allowed$/,
    );
    const both = lines(makeCampaign('violation', [{}], { gate: [failed, { ...failed, entry: 'other' }], violated: 'limit' }));
    expect(both).toHaveLength(2);
    expect(both[1]).toContain('title=Gate%3A p99 latency of other::p99 latency of other: 812 ms measured, at most 500 ms allowed');
  });

  it('warn about inconclusive runs, and only count expected violations', () => {
    const inconclusive = lines(makeCampaign('inconclusive', [{ outcome: 'inconclusive', explanation: 'Why.' }]));
    expect(inconclusive).toEqual([expect.stringMatching(/^::warning .*: nightly-kv seed 1: Why\.%0Aagain: /)]);
    expect(lines(makeCampaign('pass', [{ outcome: 'violation', expected: true }]))).toEqual([
      expect.stringMatching(/^::notice .*1 violation that the suite expects was found$/),
    ]);
  });

  it('have the file, line and column of an error in the suite', () => {
    const error = { code: 'suite-unknown-key', message: 'expected no key "x"\n  s.yaml:5:1: and another', at: 'dir/s.yaml:4:12' };
    expect(lines(makeCampaign('broken', [], { error, suite: 'faultline run' }))).toEqual([
      '::error file=dir/s.yaml,line=4,col=12,title=Faultline%3A faultline run%3A broken::expected no key "x"%0A  s.yaml:5:1: and another',
    ]);
  });

  it('are at most ten of each level, and the last one counts the others', () => {
    const runs = Array.from({ length: 60 }, (_, i) =>
      i < 30
        ? { outcome: 'violation' as const, leading: { checker: 'a', rule: `rule-${i}` } }
        : { outcome: 'inconclusive' as const, checkers: { [`checker-${i}`]: { verdict: 'unknown' as const } } },
    );
    const annotations = lines(makeCampaign('violation', runs, { gate: [failed] }));
    const errors = annotations.filter((line) => line.startsWith('::error'));
    const warnings = annotations.filter((line) => line.startsWith('::warning'));
    expect([errors.length, warnings.length]).toEqual([10, 10]);
    // Of 30 errors besides the first, 8 are shown.
    expect(errors.at(-1)).toContain('::22 more annotations');
    expect(warnings.at(-1)).toContain('::21 more annotations');
  });

  it('escape values that could start a command, colour a line or end a title', () => {
    const run = { outcome: 'violation', headline: hostileText, explanation: hostileText, plan: hostileText } as const;
    const other = { ...run, leading: { checker: hostileText, rule: hostileText } };
    const annotations = renderAnnotations(makeCampaign('violation', [run, other], { suite: hostileText, file: hostileText }));
    expect(annotations.trimEnd().split('\n')).toHaveLength(2);
    for (const line of annotations.trimEnd().split('\n')) expect(line).toMatch(/^::error file=[^:,]*,title=[^:,]*::/);
    // biome-ignore lint/suspicious/noControlCharactersInRegex: that is what must not be there.
    expect(annotations).not.toMatch(/[\u0000-\u0009\u000b-\u001f]/);
  });
});

describe('the step summary', () => {
  it('is the complete Markdown if it fits', () => {
    expect(stepSummary(makeCampaign('pass', [{}, {}]), 0)).toContain('| ✅ | nightly-kv seed 1 | pass |');
  });

  it('is cut at a line end if it is too long, with a notice', () => {
    const runs = Array.from({ length: 20 }, (_, i) => ({
      outcome: 'violation' as const,
      leading: { checker: 'a', rule: `rule-${i}` },
      explanation: '`<&'.repeat(600),
      reproduce: 'x'.repeat(60_000),
    }));
    const document = makeCampaign('violation', runs);
    const summary = stepSummary(document, 0);
    expect(Buffer.byteLength(summary)).toBeLessThanOrEqual(STEP_SUMMARY_BYTES_MAX);
    expect(summary).toMatch(/The rest is left out: .*\n$/);
    expect((summary.match(/^```$/gm) ?? []).length % 2).toBe(0);
    const short = stepSummary(document, STEP_SUMMARY_BYTES_MAX - 2000);
    expect(Buffer.byteLength(short)).toBeLessThanOrEqual(2000);
    expect(stepSummary(document, STEP_SUMMARY_BYTES_MAX)).toBe('');
  });
});
