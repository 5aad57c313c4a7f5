/** Whatever a violation holds, it fits on a terminal of 100 by 40, with its headline and its next steps. */

import { stripVTControlCharacters } from 'node:util';
import fc from 'fast-check';
import { expect, it } from 'vitest';
import type { Finding, RunVerdict } from '../../core/index.ts';
import { tellFindings } from '../result/index.ts';
import { makeCampaign, makeRun } from '../test-support/runs/index.ts';
import { type CampaignReport, formatCampaign, formatRuns, formatVerdict, type TerminalOptions, wrapText } from './index.ts';

const { verdict: base } = makeRun({ operationCount: 100, outcome: 'violation' });
const staleRead = base.results['linearizability'];
const nextSteps = { scenario: 'npx faultline run --seed 7 --scenario lonely', shrink: 'npx faultline shrink results/a' };

/** The rows that a terminal shows: it breaks a long line wherever the row is full. */
function rowCountOf(text: string): number {
  const lines = stripVTControlCharacters(wrapText(text.trimEnd(), 100)).split('\n');
  return lines.reduce((sum, line) => sum + Math.max(1, Math.ceil(line.replaceAll('値', '..').replaceAll('\t', '  ').length / 100)), 0);
}

const word = fc.constantFrom('a', 'leader', 'acknowledged', '3.25 s', '値値値', '\t', 'k'.repeat(60), 'v'.repeat(450));
const text = fc.array(word, { minLength: 1, maxLength: 30, size: 'max' }).map((words) => words.join(' '));
const texts = (maxLength: number) => fc.array(text, { maxLength, size: 'max' });
const findings = fc.array(fc.record({ title: text, message: texts(4), cause: text, atMs: fc.nat(20_000), descriptions: texts(3) }), {
  minLength: 1,
  maxLength: 25,
});

const violations = fc
  .record({
    findings,
    log: texts(12),
    notes: texts(8),
    steps: texts(12),
    hasHarm: fc.boolean(),
    checker: fc.constantFrom('own', 'crashes'),
  })
  .map(({ findings, log, notes, steps, hasHarm, checker }) => {
    const own = findings.map(
      ({ title, message, cause, atMs, descriptions }, i): Finding => ({
        rule: `rule-${i}`,
        title,
        message: message.join('\n'),
        about: { advice: { cause, fix: cause } },
        when: { fromMs: atMs, toMs: atMs },
        scenarios: descriptions.map((description, k) => ({ name: `scenario-${k}`, description })),
      }),
    );
    const verdict: RunVerdict = {
      ...base,
      results: { [checker]: { verdict: 'invalid', reason: notes.join(' '), findings: own }, ...(hasHarm && staleRead && { staleRead }) },
      findings: findings.map(({ title }, i) => ({
        checker,
        rule: `rule-${i}`,
        headline: title,
        ...(i % 3 === 2 && { knownReason: title }),
      })),
      failedNodes: ['n1', 'n2'].map((node) => ({ node, what: 'exited with code 1', lastLines: [...log, node] })),
      note: notes.join('\n'),
      nextSteps,
    };
    const options: TerminalOptions = { color: true, stepsOf: () => [...own.map(() => []), steps] };
    const stories = tellFindings(verdict, options.stepsOf?.(verdict));
    return { verdict: { ...verdict, stories }, options, reasons: notes };
  });

function reportOf(run: RunVerdict, reasons: readonly string[]): CampaignReport {
  return {
    outcome: 'violation',
    reasons,
    seedRanges: [[1, 100]],
    seedCount: 100,
    plannedCount: 100,
    stoppedAtViolation: false,
    violationCount: 30,
    brokenCount: 0,
    vacuousCount: reasons.length,
    vacuous: reasons.map((reason, seed) => ({ seed, reason })),
    others: reasons.map((headline, seed) => ({ seed, checker: 'own', headline })),
    unkeptCount: 3,
    first: { run, message: 'It went wrong.', finding: { checker: 'own', rule: 'rule-0' } },
    faults: [],
    rates: { eventsPerSecond: 1, simulatedSecondsPerSecond: 1, seedsPerSecond: 1 },
    elapsedMs: 1000,
  };
}

it('fits any violation of a run, a campaign and a simulation on one screen', () => {
  fc.assert(
    fc.property(violations, ({ verdict, options, reasons }) => {
      const runs = [verdict, ...reasons.map((headline, i) => ({ ...verdict, headline, leading: { checker: 'own', rule: `other-${i}` } }))];
      const outputs = [
        formatVerdict(verdict, options),
        formatRuns(makeCampaign('violation', runs, { reasons, page: 'all.html' }), options),
        formatCampaign(reportOf(verdict, reasons), options),
      ];
      for (const output of outputs) {
        const plain = stripVTControlCharacters(output);
        expect(rowCountOf(output)).toBeLessThanOrEqual(37);
        expect(plain).toMatch(/^VIOLATION {2}\S/);
        expect(plain).toMatch(/\n {2}when {8}at \d/);
        expect(plain.endsWith(`  run alone   ${nextSteps.scenario}\n  shrink      ${nextSteps.shrink}\n`)).toBe(true);
      }
    }),
    { numRuns: 25 },
  );
}, 60_000);

const lagging = { name: 'lagging', description: 'A follower misses some writes.' };
const mistake: Finding = {
  rule: 'completeness',
  title: 'n4 led without an entry',
  message: 'n2 had committed index 9.',
  about: { advice: { cause: 'Votes ignore the log.', fix: 'Compare the logs.' } },
  when: { fromMs: 900, toMs: 900 },
  scenarios: [lagging],
};
const later: Finding = { rule: 'truncation', title: 'n2 removed an entry', message: 'It was committed.', when: { fromMs: 950, toMs: 950 } };

function withFindings(...found: Finding[]): RunVerdict {
  return { ...base, findings: [], nextSteps, results: { rules: { verdict: 'invalid', findings: found }, ...(staleRead && { staleRead }) } };
}

it('tells when it happened, the first finding, the harm with its steps, the advice, and the consequences', () => {
  const stepsOf = () => [[], [], ['A client wrote.', 'Another one missed it.']];
  const output = formatVerdict(withFindings(later, mistake), { color: false, stepsOf });
  expect(output.split('\n').slice(0, 16)).toEqual([
    'VIOLATION  n4 led without an entry',
    '  when        at 0.90 s, in the scenario lagging',
    '              A follower misses some writes.',
    '',
    '    n2 had committed index 9.',
    '',
    '  Stale read: n2 answered a read of k3 with an old value',
    '    1. A client wrote.',
    '    2. Another one missed it.',
    '',
    '  usual cause Votes ignore the log.',
    '  usual fix   Compare the logs.',
    '',
    '  also found  another kind of finding, which may be a consequence:',
    '              n2 removed an entry',
    '',
  ]);
  expect(output).not.toContain('--verbose');
});

it('says that --verbose has what is left out, and never cuts a command', () => {
  const many = Array.from({ length: 15 }, (_, i) => ({ ...later, rule: `rule-${i}`, title: `kind ${i} was found` }));
  const verdict = { ...withFindings(mistake, ...many), reproduce: `npx faultline run ${'--known a.yaml '.repeat(40)}--seed 7` };
  const output = formatVerdict(verdict, { color: false });
  expect(output).toContain('15 other kinds of findings, which may be consequences');
  expect(output).toContain('  more        --verbose prints what is left out here\n');
  expect(output).not.toMatch(/Kind 14|--known/);
  const verbose = formatVerdict(verdict, { color: false, verbose: true });
  for (const part of ['Kind 14', verdict.reproduce]) expect(verbose).toContain(part);
});

it('prints equal stacks once', () => {
  const failedNodes = ['n1', 'n2'].map((node) => ({ node, what: 'exited with code 1', lastLines: ['Error: gap', '  at apply'] }));
  const output = formatVerdict({ ...withFindings(mistake), failedNodes }, { color: false, verbose: true });
  expect(output.match(/at apply/g)).toHaveLength(1);
  expect(output).toContain('n2 exited with code 1. Its log ends like that of n1.');
});
