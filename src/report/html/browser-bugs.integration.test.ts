import { describe, expect, it } from 'vitest';
import { hasBrowser } from '../../../test/support/browser.ts';
import type { BugTable } from '../../core/index.ts';
import { useBugs } from '../test-support/browser.ts';

const table: BugTable = {
  format: 1,
  build: '',
  startedAt: '2026-11-21T06:37:25.000Z',
  seedsMax: 500,
  secondsMax: 60,
  searches: [{ world: 'simulated', strategy: 'swarm', controlSeeds: 40 }],
  bugs: [
    {
      system: 'raft',
      name: 'stale-read',
      description: '<img src=x>',
      source: 'etcd-io/etcd#741, and others',
      foundBy: [],
      results: [
        {
          trials: 1,
          found: 1,
          broken: 0,
          seeds: 40,
          seconds: 4,
          first: { checker: 'linearizability', rule: 'not-linearizable', unnoticed: false, reproduce: 'npx faultline run' },
        },
      ],
    },
    {
      system: 'raft',
      name: 'late',
      description: 'Comes late.',
      source: '',
      foundBy: [],
      results: [{ trials: 1, found: 0, broken: 0 }],
    },
  ],
};

describe.skipIf(!hasBrowser())('the page of planted bugs', () => {
  const open = useBugs();

  it('shows each bug, also on a phone', async () => {
    const { page, complaints } = await open(table);
    expect(await page.locator('h1').textContent()).toBe('1 of 2 bugs found within 500 seeds');
    expect(await page.locator('tbody td').allTextContents()).toEqual(['40 seeds 4.0 slinearizability: not linearizable', 'not found ']);
    expect(await page.locator('tbody a').getAttribute('href')).toBe('https://github.com/etcd-io/etcd/issues/741');
    await page.setViewportSize({ width: 360, height: 700 });
    expect(await page.evaluate(() => document.documentElement.scrollWidth)).toBeLessThanOrEqual(360);
    expect(complaints).toEqual([]);
  });
});
