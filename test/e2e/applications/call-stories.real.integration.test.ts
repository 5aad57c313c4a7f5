import { cpSync, existsSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { hasProgram } from '../../../nodes/test-support/programs.ts';
import { inNewTask, openSystems, resolvePlan, simulateRun } from '../../../src/run/index.ts';
import { hasBrowser, launchBrowser, openPage } from '../../support/browser.ts';
import { latestRun, makeFolder, runBuilt } from '../support/cli.ts';

const TWO_SCREENS_PX = 1600;

const { path, remove } = makeFolder('faultline-stories-');
afterAll(remove);
cpSync(new URL('../../../src/cli/commands/init/templates/application', import.meta.url), path, { recursive: true });
const copyWith = (from: string, to: string, old: string, changed: string): void =>
  writeFileSync(join(path, to), readFileSync(join(path, from), 'utf8').replace(old, changed));
copyWith('shop.yaml', 'twice.yaml', "'yes'", "'no'");
copyWith('api.mjs', 'api.mjs', '} catch {', "} catch { console.log('no reply for', id);");
// On a busy machine, the API's timeout would repeat requests too.
copyWith('api.mjs', 'api.mjs', 'timeout(500)', 'timeout(30_000)');

/** One client, and a reset that loses a reply of `store`. */
async function run(system: string, store: string, ...options: string[]): Promise<string> {
  const schedule = [{ kind: 'reset', between: ['api', store], loses: 'reply', at: '0s', for: '3s' }];
  const suite = { name: 'stories', system, concurrency: 1, rate: 20, timeLimit: '3s', nemesis: { schedule } };
  writeFileSync(join(path, 'suite.yaml'), JSON.stringify(suite));
  const { stdout, stderr } = await runBuilt(path, 'run', 'suite.yaml', '--seed', '1', ...options);
  return stdout + stderr;
}

it('keeps no messages of a run that passes', async () => {
  expect(await run('./shop.yaml', 'ledger', '--world', 'simulated')).toContain('PASS');
  expect(existsSync(join(latestRun(path), 'calls.json'))).toBe(false);
});

it('leaves the digest of a simulation as it is', async () => {
  const from = join(path, 'twice.yaml');
  await run(from, 'ledger', '--world', 'simulated');
  const plan = JSON.parse(readFileSync(join(latestRun(path), 'plan.json'), 'utf8'));
  const { systems } = await openSystems([from]);
  const options = { expansion: resolvePlan({ ...plan, system: { ...plan.system, from } }, systems), reproduce: () => '' };
  const unrecorded = await inNewTask(options.expansion.system, () => simulateRun(options));
  const recorded = await inNewTask(options.expansion.system, () => simulateRun({ ...options, root: join(path, 'results') }));
  expect(existsSync(join(recorded.verdict.dir ?? '', 'calls.json'))).toBe(true);
  expect(recorded.verdict.digest).toBe(unrecorded.verdict.digest);
});

describe.skipIf(!hasBrowser())('the story of a call', () => {
  let browser: Browser;
  beforeAll(async () => {
    browser = await launchBrowser();
  });
  afterAll(() => browser?.close());

  async function openStory(): Promise<{ page: Page; rows: string[]; logs: string }> {
    const url = pathToFileURL(join(realpathSync(latestRun(path)), 'report.html')).href;
    const { page, complaints } = await openPage(browser, url, 'file:');
    const story = page.locator('.call-story').first();
    const lastRow = await story.locator('.call-lanes').last().boundingBox();
    expect(lastRow && lastRow.y + lastRow.height).toBeLessThan(TWO_SCREENS_PX);
    expect(complaints).toEqual([]);
    const texts = await story.locator('.call-lanes').allInnerTexts();
    // A busy machine may delay any message.
    const rows = texts.map((text) =>
      text
        .trim()
        .replace(/100\d{4}/g, 'ID')
        .replace(/ delivered after \d+ ms,?/, ''),
    );
    return { page, rows, logs: await story.locator('.call-logs').innerText() };
  }

  it.each(['simulated', 'local'])('shows the first charge, its lost reply and the repeat in the world %s', async (world) => {
    expect(await run('./twice.yaml', 'ledger', '--world', world)).toContain('Duplicate write');
    const { rows, logs } = await openStory();
    expect(rows.map((row) => row.replace(/api-\d/, 'api'))).toEqual([
      'POST /payments/ID',
      'POST /entries/ID HTTP/1.1',
      'HTTP/1.1 200 OK never delivered',
      'f1: a reset breaks the connection from api to ledger-1',
      'POST /entries/ID HTTP/1.1 sent again',
      'HTTP/1.1 200 OK',
      '200 OK',
    ]);
    expect(logs).toMatch(/s api-\d no reply for 100\d{4}/);

    rmSync(join(latestRun(path), 'report.html'));
    await runBuilt(path, 'report', 'results/latest');
    expect((await openStory()).rows).toEqual(rows);
  });

  it.skipIf(!hasProgram('redis-server'))('shows a command that a Redis client repeats, as masked text', async () => {
    const system = fileURLToPath(new URL('./fixtures/repeated-push/system.yaml', import.meta.url));
    expect(await run(system, 'db', '--env', 'SIGNER=signer-9f3a')).toContain('Duplicate write');
    const { page, rows } = await openStory();
    expect(rows.join('\n')).toMatch(/rpush .* ID\n:\d+ never delivered\nf1: a reset .*\n.*rpush .* ID sent again\n:\d+\n/);
    expect(rows.at(-1)).toContain('"title":"<img src=x>","by":"***"');
    expect(await page.locator('.call-story img').count()).toBe(0);
    const stored = readFileSync(join(latestRun(path), 'calls.json'), 'utf8');
    expect(stored).toContain('set-cookie: ***');
    expect(stored).not.toMatch(/signer-9f3a|cookie-of/);
  });
});
