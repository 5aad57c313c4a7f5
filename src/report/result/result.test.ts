import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { CheckerResult, Finding, RunSummary, RunVerdict, ScenarioResult } from '../../core/index.ts';
import { distinctFindings } from '../../findings/index.ts';
import { renderAnnotations } from '../github.ts';
import { renderJunit } from '../junit.ts';
import { renderMarkdown } from '../markdown.ts';
import { formatRuns, formatVerdict } from '../terminal/index.ts';
import { makeCampaign, makeRun } from '../test-support/runs/index.ts';
import { playedScenarios, problemsOf, tellFindings } from './index.ts';

const { plan, verdict: base } = makeRun({ operationCount: 20, outcome: 'violation' });
const names = ['first', 'second', 'third'];
const scenarios = names.map(
  (scenario, i): ScenarioResult => ({ scenario, state: 'tested', detail: '', spans: [{ fromMs: i * 1000, toMs: (i + 1) * 1000 - 1 }] }),
);

function dated(atMs: number, finding: Omit<Finding, 'message'>): Finding {
  const name = names[Math.floor(atMs / 1000)] ?? '';
  return { message: 'It happened.', ...finding, when: { fromMs: atMs, toMs: atMs }, scenarios: [{ name }] };
}

const broken = (atMs: number, rule: string, more: Partial<Finding> = {}) => dated(atMs, { rule, title: `n1 broke ${rule}`, ...more });
const crashOf = (atMs: number, node: string) =>
  dated(atMs, {
    rule: 'node-died',
    about: { title: 'a node crashed' },
    evidence: { type: 'crash', node, what: 'exited with code 2', why: 'panic: bad log', lastLines: [], event: 5 },
  });

function verdictWith(findings: Record<string, Finding[]>): RunVerdict {
  const results = Object.fromEntries(
    Object.entries(findings).map(([checker, own]): [string, CheckerResult] => [checker, { verdict: 'invalid', findings: own }]),
  );
  return { ...base, results, scenarios, findings: distinctFindings(results, plan) };
}

function summaryOf(verdict: RunVerdict, seed = 1): Partial<RunSummary> {
  const stories = tellFindings(verdict);
  const { findings = [] } = verdict;
  return { outcome: 'violation', seed, headline: stories[0]?.headline ?? '', findings, scenarios, stories };
}

const headlinesOf = (verdict: RunVerdict) => tellFindings(verdict).map((story) => [story, ...story.consequences].map(({ of }) => of.rule));

describe('a later finding', () => {
  it('may be a consequence of one in the same scenario', () => {
    expect(headlinesOf(verdictWith({ rules: [broken(100, 'a'), broken(200, 'b')] }))).toEqual([['a', 'b']]);
  });

  it('stands by itself after the system had recovered', () => {
    expect(headlinesOf(verdictWith({ rules: [broken(100, 'a'), broken(1200, 'b')] }))).toEqual([['a'], ['b']]);
  });

  it('may follow from damaged data at any time', () => {
    expect(headlinesOf(verdictWith({ rules: [broken(100, 'a', { harm: 'lost' }), broken(1200, 'b')] }))).toEqual([['a', 'b']]);
  });

  it('stands by itself if it is a crash', () => {
    const verdict = verdictWith({ rules: [broken(100, 'a', { harm: 'lost' })], crashes: [crashOf(200, 'n2')] });
    expect(headlinesOf(verdict)).toEqual([['a'], ['node-died']]);
  });

  it('is in exactly one story', () => {
    const found = fc.record({ atMs: fc.nat(2998), rule: fc.constantFrom('a', 'b', 'c', 'crash'), isLasting: fc.boolean() });
    fc.assert(
      fc.property(fc.array(found, { minLength: 1 }), (all) => {
        const crashes = all.filter(({ rule }) => rule === 'crash').map(({ atMs }) => crashOf(atMs, 'n1'));
        const rules = all.flatMap(({ atMs, rule, isLasting }) =>
          rule === 'crash' ? [] : broken(atMs, rule, isLasting ? { harm: 'lost' } : {}),
        );
        const told = tellFindings(verdictWith({ rules, crashes })).flatMap((story) => [story, ...story.consequences]);
        expect(new Set(told.map(({ of }) => of.rule)).size).toBe(told.length);
        expect(told.reduce((sum, { repeats }) => sum + 1 + repeats, 0)).toBe(all.length);
      }),
    );
  });
});

it('says of a scenario that a finding may have happened in another one, unless it has a finding of its own', () => {
  const vague = { ...broken(100, 'a'), when: { fromMs: 100, toMs: 1500 }, scenarios: [{ name: 'first' }, { name: 'second' }] };
  const remarks = playedScenarios(verdictWith({ rules: [vague, broken(1600, 'b')] })).map(({ remark }) => remark);
  expect(remarks).toEqual(['n1 broke a (here, or in second)', 'n1 broke b', undefined]);
});

it('keeps the Markdown of one bug short, and counts the consequences that it leaves out', () => {
  const titleOf = (i: number) => `n1 broke the rule number ${i} of the many that follow from the first one`;
  const verdict = verdictWith({ rules: Array.from({ length: 41 }, (_, i) => broken(100 + i, `r${i}`, { title: titleOf(i) })) });
  const markdown = renderMarkdown(makeCampaign('violation', [summaryOf(verdict)]));
  expect(markdown.split(/\s+/).length).toBeLessThanOrEqual(400);
  const listedCount = markdown.match(/^- n1 broke/gm)?.length ?? 0;
  expect(listedCount).toBeGreaterThan(5);
  expect(markdown).toContain(`- and ${40 - listedCount} more kinds`);
});

it('names a run by its first finding, also if a later one leads the group', () => {
  const both = verdictWith({ rules: [broken(100, 'a'), broken(200, 'b'), broken(300, 'c')] });
  const apart = verdictWith({ rules: [broken(100, 'c'), broken(1200, 'a')] });
  const [problem, ...others] = problemsOf(makeCampaign('violation', [summaryOf(both, 1), summaryOf(apart, 2)]));
  expect(others).toEqual([]);
  expect([...(problem?.runs.values() ?? [])]).toEqual(['n1 broke a', 'n1 broke c']);
});

describe('a broken rule, and crashes in a later scenario', () => {
  const verdict = verdictWith({ rules: [broken(100, 'a')], crashes: [crashOf(2100, 'n2'), crashOf(2200, 'n1'), crashOf(2300, 'n3')] });
  const crash = 'A node crashed: n2 exited with code 2: panic: bad log';
  const document = makeCampaign('violation', [summaryOf(verdict)]);

  it('make both scenarios red, and leave the one between them undecided', () => {
    expect(playedScenarios(verdict).map(({ outcome }) => outcome)).toEqual(['failed', 'after-finding', 'failed']);
    expect(formatVerdict(verdict, { color: false })).toContain('2 of 3 failed: ✗ first, ✗ third');
    expect(renderMarkdown(document)).toContain('❌ 2 failed: first, third');
  });

  it('are both in every reporter, with all nodes that crashed', () => {
    const terminal = [formatVerdict(verdict, { color: false }), formatRuns(document, { color: false })];
    for (const text of [...terminal, renderMarkdown(document), renderJunit(document), renderAnnotations(document)]) {
      for (const part of ['n1 broke a', crash, 'in the scenario third; n1, n3 crashed too']) expect(text).toContain(part);
    }
    expect(renderMarkdown(document).split('\n').slice(0, 6).join('\n')).toContain(`- ❌ ${crash} (third)`);
  });
});

describe('the problems of a campaign', () => {
  const runOf = (seed: number, ...rules: Finding[]) => summaryOf(verdictWith({ rules }), seed);

  it('have a finding once, also if it is a consequence in one run and the first in another', () => {
    const document = makeCampaign('violation', [runOf(1, broken(100, 'b')), runOf(2, broken(100, 'a'), broken(200, 'b'))]);
    expect(problemsOf(document)).toMatchObject([{ run: { seed: 2 }, count: 2, related: [{ headline: 'n1 broke b', runCount: 2 }] }]);
  });

  it('keep two causes apart that have the same consequence', () => {
    const runs = ['a', 'c'].map((rule, i) => runOf(i + 1, broken(100, rule), broken(200, 'b')));
    expect(problemsOf(makeCampaign('violation', runs)).map(({ title }) => title)).toEqual(['n1 broke a', 'n1 broke c']);
  });
});

it('keeps any reason of a known finding as text in Markdown and JUnit', () => {
  const markup = fc.constantFrom('<b>', '</failure>', ']]>', '\n# ', '```', '|', '[a](b)', '&amp;', '*', '\u0000', '@all', '\n- ');
  const reasons = fc.array(fc.oneof(markup, fc.string({ unit: 'binary' })), { minLength: 1 }).map((parts) => `x${parts.join('')}x`);
  const documentWith = (knownReason: string) => {
    const document = makeCampaign('pass', [{}]);
    const finding = { checker: 'a', rule: 'b', headline: 'c', knownReason, runCount: 1, firstRun: { seed: 1, reproduce: '' } };
    return { ...document, summary: { ...document.summary, findings: [finding] } };
  };
  const markupOf = (markdown: string) => markdown.replace(/<br>|&#?\w+;/g, '').replace(/[^\n<>`*_[\]#|@&]/g, '');
  const tagsOf = (xml: string) => xml.match(/<[^>]*>|&(?!amp;|lt;|gt;|quot;|#10;)/g);
  fc.assert(
    fc.property(reasons, (reason) => {
      expect(markupOf(renderMarkdown(documentWith(reason)))).toBe(markupOf(renderMarkdown(documentWith('x'))));
      expect(tagsOf(renderJunit(documentWith(reason)))).toEqual(tagsOf(renderJunit(documentWith('x'))));
      for (const text of [renderMarkdown(documentWith(reason)), renderJunit(documentWith(reason))]) expect(text).toContain('Reason: x');
    }),
  );
});
