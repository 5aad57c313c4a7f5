import type { Page } from 'playwright-core';
import { describe, expect, it } from 'vitest';
import { checkers } from '../../../checkers/index.ts';
import { checkTransactions } from '../../../checkers/transactions/index.ts';
import { hasBrowser } from '../../../test/support/browser.ts';
import type { Checker, CheckerResult, DependencyView, TransactionsEvidence } from '../../core/index.ts';
import { openCheckers } from '../../run/checks/open-checkers.ts';
import { collectReport, type ReportData } from '../data/index.ts';
import { stepsOfFindings } from '../story/story.ts';
import { findingLines, formatVerdict } from '../terminal/index.ts';
import { type Opening, usePages } from '../test-support/browser.ts';
import { makeRun } from '../test-support/runs/index.ts';
import { renderHistories, renderReport } from './render.ts';

/** A run of `count` concurrent transactions, each of which misses the append of its neighbour. */
function writeSkew(count: number, keyOf = (i: number) => `k${i}`) {
  const source = makeRun({ operationCount: 10, outcome: 'pass' });
  const steps = (i: number) => [
    ['r', 'other', null],
    ['r', keyOf(i), null],
    ['append', keyOf((i + 1) % count), `c${i}.0`],
  ];
  const events = (['invoke', 'ok'] as const).flatMap((type) =>
    Array.from({ length: count }, (_, i) => ({ process: i, type, f: 'txn', value: steps(i), node: 'n1' })),
  );
  const history = events.map((event, index) => ({ index, time: 1e9 + index * 1e6, ...event }));
  const plan = {
    ...source.plan,
    load: { ...source.plan.load, concurrency: count },
    workload: { ...source.plan.workload, name: 'list-append', consistency: 'serializable' as const },
  };
  const session = openCheckers({ plan, model: undefined, traced: false, checkers: [checkers.get('list-append') as Checker], found() {} });
  for (const event of history) session.history(event);
  const verdict = { ...source.verdict, outcome: 'violation' as const, results: session.finish() };
  return collectReport({ ...source, plan, history, verdict });
}

/** For each edge, the texts of the steps at which its line begins and its arrow ends, by their positions on the screen. */
function endsOfEdges(page: Page, position = 0) {
  return page
    .locator('.cycle')
    .nth(position)
    .evaluate((cycle) => {
      const stepAt = (y: number, side: 'left' | 'right', x: number) =>
        [...cycle.querySelectorAll('.step')].find((step) => {
          const box = step.getBoundingClientRect();
          return box.top < y && y < box.bottom && Math.abs(box[side] - x) < 1;
        })?.textContent;
      return [...cycle.querySelectorAll('.edge')].map((edge) => {
        const boxOf = (part: string) => (edge.querySelector(part) as Element).getBoundingClientRect();
        const exit = boxOf('.exit');
        const passage = boxOf('.passage');
        const entry = boxOf('.entry');
        const [joint, tip] = edge.querySelector('.upwards') === null ? [entry.top, entry.bottom] : [entry.bottom - 2, entry.top];
        const isJoined = Math.abs(exit.bottom - 2 - passage.top) < 1 && Math.abs(joint - passage.top) < 1;
        return { from: stepAt(exit.top, 'right', exit.left), to: stepAt(tip, 'left', entry.right), isJoined };
      });
    });
}

function expectedEnds({ transactions, edges }: TransactionsEvidence) {
  const textOf = ({ transaction, step }: DependencyView['from']) => transactions[transaction]?.steps[step ?? -1]?.text ?? 'no step';
  return edges.map(({ from, to }) => ({ from: textOf(from), to: textOf(to), isJoined: true }));
}

const resultOf = (data: ReportData) => data.verdict.results['list-append'] as CheckerResult;
const evidenceOf = (data: ReportData) => resultOf(data).findings[0]?.evidence as TransactionsEvidence;

describe.skipIf(!hasBrowser())('a cycle in the report of a run', () => {
  const open = usePages('run');
  const show = (data: ReportData, opening?: Opening) => open('run.html', (template) => renderReport(data, { template }), opening);

  it.each([
    [2, 'light', 'rgb(200, 50, 60)'],
    [2, 'dark', 'rgb(255, 107, 107)'],
    [12, 'light', 'rgb(200, 50, 60)'],
    [12, 'dark', 'rgb(255, 107, 107)'],
  ] as const)('of %i transactions, %s, has each edge from step to step, on wide and narrow screens', async (count, colorScheme, red) => {
    const data = writeSkew(count);
    const { page, complaints } = await show(data, { colorScheme });
    expect(await page.locator('.anomaly').textContent()).toBe('G2-item, write skew');
    expect(await page.locator('.cycle .transaction').count()).toBe(count);
    expect(await page.locator('.cycle .exit').evaluateAll((all) => all.map((line) => getComputedStyle(line).borderRightColor))).toEqual(
      Array(count).fill(red),
    );
    for (const width of [1300, 600]) {
      await page.setViewportSize({ width, height: 900 });
      expect(await endsOfEdges(page)).toEqual(expectedEnds(evidenceOf(data)));
      expect(await page.locator('.cycle').evaluate((cycle) => cycle.scrollWidth - cycle.clientWidth)).toBe(0);
    }
    expect(complaints).toEqual([]);
  });

  it('has the steps of the terminal', async () => {
    const data = writeSkew(3);
    const { page } = await show(data);
    const printed = formatVerdict(data.verdict, { color: false, stepsOf: () => stepsOfFindings(data) });
    const sentences = await page.locator('.cycle .sentence').allTextContents();
    expect([...printed.matchAll(/^ +(\d\.) T\d -rw-> T\d: (.*)$/gm)].map(([, number, text]) => `${number} ${text}`)).toEqual(sentences);
    expect(sentences).toHaveLength(3);
    for (const text of await page.locator('.cycle .step, .conclusion').allTextContents()) expect(printed).toContain(text);
    expect(printed).toContain('T1 (client 1 at n1): ');
  });

  it('marks the steps of a sentence, and pins a transaction on the timeline', async () => {
    const data = writeSkew(3);
    const { page, complaints } = await show(data);
    await page.locator('.cycle .sentence').first().hover();
    const { from, to } = expectedEnds(evidenceOf(data))[0] ?? {};
    await expect.poll(() => page.locator('.step.lit').allTextContents()).toEqual([from, to]);
    for (const client of [0, 1]) {
      await page.getByRole('button', { name: `T${client}`, exact: true }).click();
      await expect.poll(() => page.locator('.card.pinned').textContent()).toContain(`append k${client + 1} c${client}.0`);
    }
    expect(complaints).toEqual([]);
  });
});

describe.skipIf(!hasBrowser())('a cycle on the page of a history file', () => {
  const open = usePages('histories');

  it('has a cycle for each case, numbered as in the terminal', async () => {
    const steps = (own: string, other: string) => [
      ['r', other, null],
      ['w', own, 1],
      ['w', 'both', own],
    ];
    const events = ['invoke', 'ok'].flatMap((type) =>
      [steps('a', 'b'), steps('b', 'a')].map((value, process) => ({ process, type, value })),
    );
    const { verdict, findings } = checkTransactions(events, { model: 'rw-register', consistency: 'snapshot-isolation' });
    const histories = [{ file: 'blind.edn', model: 'rw-register', result: { verdict, findings } }];
    const { page, complaints } = await open('file.html', (template) => renderHistories({ format: 1, histories }, { template }));
    const evidence = findings[0]?.evidence as TransactionsEvidence;
    const { cases = [] } = evidence;
    expect(cases).toHaveLength(2);
    for (const [i, { edges }] of cases.entries()) expect(await endsOfEdges(page, i)).toEqual(expectedEnds({ ...evidence, edges }));
    const printed = findingLines(findings).map((line) => line.trim().replace(/T\d -\w+-> T\d: /, ''));
    expect(await page.locator('.assumption, .cycle .sentence, .conclusion').allTextContents()).toEqual(printed.slice(3));
    await page.locator('.cycle .sentence').last().hover();
    await expect.poll(() => page.locator('.step.lit').allTextContents()).toEqual(['write both = a', 'write both = b']);
    expect(complaints).toEqual([]);
  });

  it('is drawn too, and its keys stay text', async () => {
    const data = writeSkew(2, (i) => `<img src=x>${i}`);
    const histories = [{ file: '<b>.edn', model: 'list-append', result: resultOf(data) }];
    const { page, complaints } = await open('file.html', (template) => renderHistories({ format: 1, histories }, { template }));
    expect(await page.locator('.lede').textContent()).toMatch(/^<b>\.edn, as list-append\. Checked against serializable/);
    expect(await endsOfEdges(page)).toEqual(expectedEnds(evidenceOf(data)));
    expect(await page.locator('.cycle').textContent()).toContain('<img src=x>1');
    expect(await page.locator('img').count()).toBe(0);
    expect(complaints).toEqual([]);
  });
});
