import { describe, expect, it } from 'vitest';
import { hasBrowser } from '../../../test/support/browser.ts';
import { shown, useBrowser } from '../test-support/browser.ts';

const hostile = `</script><img src=x onerror="document.title='stolen'">\u0001\u202e\ud800${'x'.repeat(1_000_000)}`;

describe.skipIf(!hasBrowser())('the report in a browser', () => {
  const open = useBrowser();

  it('begins with the violation and its effect on clients, and shows that moment', async () => {
    const { page, complaints } = await open({ operationCount: 2000, outcome: 'violation' });
    expect(await page.locator('h1').textContent()).toBe('Stale read: n2 answered a read of k3 with an old value');
    expect(await page.locator('.answers dt').allTextContents()).toEqual([
      'What clients lost',
      'Which node did it',
      'Planted bug',
      'Usual cause',
      'Usual fix',
    ]);
    expect(await page.locator('.answers dd').allTextContents()).toEqual([
      'A client read "old" after "new" had been acknowledged.',
      'Finding 1: n2 gave the answer',
      'stale-read, in n2',
      expect.stringContaining('answered from its own copy'),
      expect.stringContaining('confirm with a majority'),
    ]);
    expect(await page.locator('.facts li').first().textContent()).toMatch(/^Client \d wrote .*; this was acknowledged at [^.]*\.\d+ s\.$/);
    expect(await page.locator('.finding h3').allTextContents()).toEqual([
      'Stale read: n2 answered a read of k3 with an old value',
      'Log matching violated: n2 and n4 had two different entries of term 6 at index 2',
    ]);
    expect(await page.locator('.command code').textContent()).toContain('--seed 7 --bug stale-read@n2');
    expect(await page.locator('.finding').first().locator('.diagram').first().locator('text.note.stuck').textContent()).toBe('old value');
    expect(await page.locator('.finding .caption').textContent()).toMatch(
      /^The answers of 3 of the key's \d+ operations contradict each other/,
    );
    expect(await page.locator('.operations tr.stuck').first().textContent()).toContain('old value');
    expect(await shown(page)).not.toContain('0.000 s to');
    await page.locator('.card.pinned').waitFor();
    expect(await page.locator('.moment .caption').textContent()).toContain('stored no times for its log lines');
    expect(complaints).toEqual([]);
  });

  it('shows trace events and logs that contradict each other side by side', async () => {
    const { page, complaints } = await open({ operationCount: 2000, outcome: 'violation' }, { hash: '#finding=2' });
    const finding = page.locator('#finding-2');
    expect(await finding.getAttribute('open')).not.toBeNull();
    expect(await finding.locator('.excerpts li.wanted').count()).toBe(2);
    expect(await finding.locator('.logs tr.differs').count()).toBe(1);
    expect(await finding.locator('p').nth(1).textContent()).toContain('If two logs have an entry in common');
    expect(await page.locator('.log').textContent()).toBe('listening\nleads term 1');
    expect(complaints).toEqual([]);
  });

  it('switches page and canvas between light and dark with the system', async () => {
    const { page, complaints } = await open({ operationCount: 100_000, outcome: 'pass' });
    const ground = () => page.evaluate(() => getComputedStyle(document.body).backgroundColor);
    const pixels = () => page.evaluate(() => document.querySelector('canvas')?.toDataURL().length ?? 0);
    const light = await ground();
    await expect.poll(pixels).toBeGreaterThan(10_000);
    const drawn = await page.evaluate(() => document.querySelector('canvas')?.toDataURL());
    await page.emulateMedia({ colorScheme: 'dark' });
    expect(await ground()).not.toBe(light);
    await expect.poll(() => page.evaluate(() => document.querySelector('canvas')?.toDataURL())).not.toBe(drawn);
    expect(await page.locator('h1').textContent()).toBe('Linearizable and safe under 5 faults');
    expect(complaints).toEqual([]);
  });

  it.each(['inconclusive', 'broken'] as const)('shows the outcome of a run that is %s', async (outcome) => {
    const { page, complaints } = await open({ operationCount: 200, outcome });
    expect(await page.locator('.outcome .word').textContent()).toBe(outcome);
    expect(await page.locator('.outcome .log').allTextContents()).toEqual(
      outcome === 'broken' ? ['n3 was not ready within 10000 ms. The log of n3 ends:\n  Error: no quorum'] : [],
    );
    expect(await shown(page)).toContain('0.000 s to');
    expect(complaints).toEqual([]);
  });

  it('shows hostile values as text', async () => {
    const { page, complaints } = await open({ operationCount: 60, outcome: 'violation', hostile }, { colorScheme: 'dark' });
    expect(await page.title()).toBe('violation: smoke, seed 7 (Faultline)');
    expect(await page.locator('img').count()).toBe(0);
    expect(await page.locator('h1').textContent()).toContain('</script><img src=x');
    const text = (await page.locator('#report').textContent()) ?? '';
    expect(text.replaceAll('\n', '').search(/\p{Cc}|\p{Cs}|\u202e/u)).toBe(-1);
    expect(text.length).toBeLessThan(40_000);
    expect(await page.evaluate(() => document.documentElement.scrollWidth <= window.innerWidth)).toBe(true);
    expect(complaints).toEqual([]);
  });

  it('has a name for every control, and headings in order', async () => {
    const { page, complaints } = await open({ operationCount: 2000, outcome: 'violation' });
    const nameless = await page.evaluate(() =>
      [...document.querySelectorAll('button, input, [tabindex="0"], svg, dialog')]
        .filter((element) => {
          const name = element.getAttribute('aria-label') ?? element.getAttribute('aria-labelledby') ?? element.textContent ?? '';
          return name.trim() === '';
        })
        .map((element) => element.outerHTML.slice(0, 80)),
    );
    expect(nameless).toEqual([]);
    const levels = await page.evaluate(() =>
      [...document.querySelectorAll('main h1, main h2, main h3, main h4')].map(({ tagName }) => Number(tagName.slice(1))),
    );
    expect(levels[0]).toBe(1);
    for (const [i, level] of levels.entries()) expect(level - (levels[i - 1] ?? 1), `heading ${i}`).toBeLessThanOrEqual(1);
    expect(complaints).toEqual([]);
  });

  it('prints every finding, and no buttons', async () => {
    const { page, complaints } = await open({ operationCount: 2000, outcome: 'violation' });
    await page.evaluate(() => window.dispatchEvent(new Event('beforeprint')));
    await page.emulateMedia({ media: 'print' });
    expect(await page.locator('details.finding:not([open])').count()).toBe(0);
    expect(await page.locator('.command button').isVisible()).toBe(false);
    expect(await page.locator('.filter').isVisible()).toBe(false);
    expect((await page.pdf()).length).toBeGreaterThan(10_000);
    expect(complaints).toEqual([]);
  });
});
