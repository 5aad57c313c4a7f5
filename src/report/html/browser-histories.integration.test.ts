import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { runCli } from '../../../test/e2e/support/cli.ts';
import { hasBrowser } from '../../../test/support/browser.ts';
import { makeFolder } from '../../../test/support/resources.ts';
import { usePages } from '../test-support/browser.ts';

type Call = readonly [process: number, f: string, key: string, value: string | null];

describe.skipIf(!hasBrowser())('the page of a history file', () => {
  const open = usePages('histories');

  async function check(calls: readonly Call[]) {
    const folder = makeFolder();
    onTestFinished(folder.remove);
    const file = join(folder.path, 'history.jsonl');
    const report = join(folder.path, 'history.html');
    const events = calls.flatMap(([process, f, key, value]) => [
      { process, type: 'invoke', f, key, value: f === 'read' ? null : value },
      { process, type: 'ok', f, key, value },
    ]);
    writeFileSync(file, events.map((event) => `${JSON.stringify(event)}\n`).join(''));
    await runCli(folder.path, 'check', file, '--model', 'register', '--reporter', `html=${report}`);
    return await open('history.html', () => readFileSync(report, 'utf8'));
  }

  it('draws a violation with the processes and lines of the file, and its values as text', async () => {
    const { page, complaints } = await check([
      [7, 'write', 'x', '<img src=x>'],
      [7, 'write', 'y', 'other'],
      [12, 'read', 'x', null],
    ]);
    expect(await page.locator('.finding > div > .diagram title').allTextContents()).toEqual([
      'process 7: write x "<img src=x>", ok, line 1 to line 2',
      'process 12: read x, null, line 5 to line 6',
    ]);
    expect(await page.locator('.whole-history .bar').count()).toBe(2);
    expect(await page.locator('.whole-history .bar.stuck').count()).toBe(1);
    expect(await page.locator('img').count()).toBe(0);
    expect(complaints).toEqual([]);
  });

  it('draws a valid history, by page and by key', async () => {
    const { page, complaints } = await check(Array.from({ length: 30 }, (_, i): Call => [0, 'write', `k${i % 3}`, `v${i}`]));
    const bars = page.locator('.whole-history .bar');
    expect(await bars.count()).toBe(25);
    await page.getByRole('button', { name: 'later' }).click();
    await page.getByText('26 to 30 of 30 operations').waitFor();
    expect(await bars.count()).toBe(5);
    await page.getByLabel('Key').selectOption({ label: 'k1' });
    await page.getByText('1 to 10 of 10 operations').waitFor();
    expect(await page.locator('.whole-history .call').first().textContent()).toBe('write k1 "v1"');
    expect(complaints).toEqual([]);
  });
});
