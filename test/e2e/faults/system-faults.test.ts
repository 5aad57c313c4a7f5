import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { afterAll, expect, it } from 'vitest';
import { type Plan, packageUrl, type RunSummary } from '../../../src/core/index.ts';
import { makeFolder, runCli } from '../support/cli.ts';

const folder = makeFolder();
afterAll(() => folder.remove());
const cli = (...args: string[]) => runCli(folder.path, ...args);
const at = (...path: string[]): string => join(folder.path, ...path);

/** Writes a module with a copy of a built-in system, which has only one of its faults, under another name. */
function writeModule(file: string, system: string, fault: string, name: string): void {
  const built = packageUrl(`dist/nodes/${system}/system.js`);
  const copy = `{ ...${system}, name: 'mine', plans: {}, defaultFaults: ['${name}'], faults: { ${name}: ${system}.faults.${fault} } }`;
  writeFileSync(at(file), `import { ${system} } from '${built}';\nexport default ${copy};`);
}

/** The compressed data in the page of a run, as text. */
function dataOf(page: string): string {
  const [, packed = ''] = /<template id="data">([^<]*)<\/template>/.exec(readFileSync(page, 'utf8')) ?? [];
  return gunzipSync(Buffer.from(packed, 'base64')).toString();
}

it('two modules of one suite define different faults named flush, and their runs open without them', async () => {
  writeModule('snapshots.mjs', 'raft', 'snapshot', 'flush');
  writeModule('lies.mjs', 'pbft', 'silence', 'flush');
  const defaults = { workload: 'kv', nodes: 4, timeLimit: '4s', rate: 20, concurrency: 2, seeds: 1, limits: { minOkDuringFaults: 0 } };
  const entries = [
    { system: './snapshots.mjs', nemesis: { faults: ['flush'], interval: '1s', duration: '1s' } },
    { system: './lies.mjs', nemesis: { faults: ['flush'], interval: '1s', duration: '1s' } },
    { system: './lies.mjs', nemesis: { schedule: [{ kind: 'flush', target: 'n2', at: '1s', for: '1s' }] } },
  ];
  writeFileSync(at('both.yaml'), JSON.stringify({ name: 'both', defaults, entries }));
  const { code, stdout, stderr } = await cli('run', 'both.yaml', '--world', 'simulated', '--reporter', 'json');
  expect(code, stdout + stderr).toBe(0);
  const dirs = (JSON.parse(stdout) as { runs: RunSummary[] }).runs.map(({ dir = '' }) => dir);
  const [snapshots, lies] = dirs.map((dir) => JSON.parse(readFileSync(resolve(folder.path, dir, 'plan.json'), 'utf8')) as Plan);
  // A snapshot is over at once and affects any node; a lie lasts, and affects a node that may lie.
  expect(snapshots?.faults[0]).toMatchObject({ kind: 'flush', target: expect.any(String) });
  expect(lies?.faults[0]).toMatchObject({ kind: 'flush', target: [expect.any(String)] });
  expect(snapshots?.faults[0]?.forMs).toBeLessThan(lies?.faults[0]?.forMs ?? 0);
  expect([snapshots?.system.lies, lies?.system.lies]).toEqual([undefined, ['flush']]);

  for (const file of ['snapshots.mjs', 'lies.mjs']) rmSync(at(file));
  const pages = dirs.map((dir) => resolve(folder.path, dir, 'report.html'));
  for (const page of pages) rmSync(page, { force: true });
  expect(await cli('report', ...dirs)).toMatchObject({ code: 0 });
  expect(pages.map((page) => dataOf(page).includes('lied (flush)'))).toEqual([false, true, true]);
});

it("a module's fault leaves the fault of a built-in system with the same name unchanged", async () => {
  writeModule('failover.mjs', 'raft', 'snapshot', 'failover');
  const described = async (...options: string[]): Promise<unknown[]> =>
    JSON.parse((await cli('list', 'failover', '--json', ...options)).stdout);
  const ofPostgres = await described();
  expect(await described('--system', './failover.mjs')).toEqual([...ofPostgres, expect.objectContaining({ name: 'failover' })]);
  expect(await described()).toEqual(ofPostgres);
});

it("a module cannot take the name of one of Faultline's own faults", async () => {
  writeModule('kill.mjs', 'raft', 'snapshot', 'kill');
  expect(await cli('list', '--system', './kill.mjs')).toMatchObject({ code: 254, stderr: expect.stringContaining('got the fault "kill"') });
});
