/** The commands that read a run, on a folder whose traces and events have been deleted. */
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { decodePayload } from '../../../src/report/html/payload.ts';
import type { ReportData } from '../../../src/report/index.ts';
import { latestRun, makeFolder, runCli } from '../support/cli.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

const inRun = (name: string): string => join(latestRun(folder.path), name);
const report = (...args: string[]) => runCli(folder.path, 'report', ...args);

function pageData(): ReportData {
  const packed = /<template id="data">([^<]*)</.exec(readFileSync(inRun('report.html'), 'utf8'))?.[1] ?? '';
  return decodePayload(gunzipSync(Buffer.from(packed, 'base64')));
}

let withTraces: ReportData;
beforeAll(async () => {
  await runCli(folder.path, 'run', '--world', 'simulated', '--nemesis', 'kill', '--time-limit', '5s', '--seed', '1');
  withTraces = pageData();
  rmSync(inRun('trace'), { recursive: true });
  rmSync(inRun('events.log'));
});

it('the page has the same roles and downtimes, no messages, and says why', async () => {
  expect((await report()).code).toBe(0);
  const { nodes, messages, lacksTraces } = pageData();
  expect(nodes.flatMap(({ states }) => states)).not.toEqual([]);
  expect(nodes).toEqual(withTraces.nodes);
  expect([withTraces.lacksTraces, lacksTraces, messages.count + messages.omitted]).toEqual([undefined, true, 0]);
});

it('the export for Perfetto has the roles, and warns that it has no messages', async () => {
  const { code, stdout, stderr } = await report('--export', 'chrome-trace', '--output', '-');
  expect([code, stderr]).toEqual([0, expect.stringContaining('has no traces, so the file has no messages')]);
  expect(stdout).toContain('leader, term');
});

it('the export for ShiViz is refused, and leaves no file', async () => {
  const { code, stderr } = await report('--export', 'shiviz');
  expect([code, stderr]).toEqual([254, expect.stringContaining('got a folder without them')]);
  expect(existsSync(inRun('shiviz.log'))).toBe(false);
});

it.each(['csv', 'jepsen-edn', 'bundle'])('the export %s works', async (format) => {
  expect((await report('--export', format)).code).toBe(0);
});
