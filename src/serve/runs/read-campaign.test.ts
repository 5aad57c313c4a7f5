import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { campaignsPage } from '../page/campaigns.tsx';
import { renderPage } from '../page/layout.tsx';
import { readCampaign } from './read-run.ts';

const name = '20261121T063725.123Z.campaign.html';
let root: string;

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'faultline-campaigns-'));
  mkdirSync(join(root, 'nightly'));
});

afterEach(() => rmSync(root, { recursive: true }));

/** Stores a campaign's file with this text, and reads it. */
function storeAndRead(text: string) {
  writeFileSync(join(root, 'nightly', name.replace('.html', '.json')), text);
  return readCampaign(root, { suite: 'nightly', name });
}

const run = {
  plan: 'kv',
  seed: 3,
  outcome: 'broken',
  headline: 'Your service did not start: n1 is not ready',
  explanation: 'See n1.log',
  checkers: {},
};

it('lists each campaign with its result, its number of runs, and the options that selected a part', () => {
  const summary = { outcome: 'broken', exitCode: 2, part: '--grep <kv>', runs: [run] };
  storeAndRead(JSON.stringify({ plannedCount: 4, left: [{ plan: 'kv', seed: 4 }], summary }));
  const page = renderPage(campaignsPage(root, [{ suite: 'nightly', name }], (each) => readCampaign(root, each)));
  expect(page).toContain('broken</span>');
  expect(page).toContain('>--grep &lt;kv></span>');
  expect(page).toContain('<td class="number">1 of 4</td>');
  expect(page).toMatch(/>Your service did not start: n1 is not ready \(kv seed 3\)<\/td>/);
});

it('returns the readable fields of an incomplete campaign file', () => {
  expect(readCampaign(root, { suite: 'nightly', name })).toEqual({});
  for (const text of ['{"summary":', '[]', '{"summary":5}']) expect(storeAndRead(text)).toEqual({});
  expect(storeAndRead('{"left":[],"plannedCount":1,"summary":{"outcome":"pass","runs":[{}]}}')).toMatchObject({
    outcome: 'pass',
    runCount: 1,
  });
  expect(storeAndRead('{"summary":{"outcome":"constructor","runs":[null]}}')).toEqual({ runCount: 1 });
});
