/**
 * npm run bench -- calls [--seconds 5 --rounds 5]: what it costs to record the calls of an application. An API passes each request on to a
 * second service, without faults. Needs an idle machine. Build first (`npm run build`).
 *
 * Speed: the requests a second without a limit on their rate, with and without recording, in turns.
 * Memory: what the harness holds at the end of the load, at a fixed rate, in a short run and in one ten times as long. The history
 * grows in any case, so the figure is the difference between a run with recording and one without.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { execaNode } from 'execa';
import { expandEntry, openSystems, overrideEntry, runLocally } from '../src/run/index.ts';
import type { SuiteEntry } from '../src/suite/index.ts';
import { benchEntry, openWindow, WARM_UP_SECONDS } from './load.mjs';

interface Load {
  readonly seconds: number;
  readonly ratePerSecond: number;
}

interface Measurement {
  readonly perSecond: number;
  readonly memoryBytes: number;
  readonly calls: number;
}

const RATIO_MIN = 0.9;
const FIXED_RATE = 500;

const server = `const http = require('node:http');
const { PORT, NEXT } = process.env;
http.createServer((request, response) => {
  if (request.method === 'GET') return response.end('[]');
  if (NEXT === undefined) return request.pipe(response);
  request.pipe(http.request(NEXT + request.url, { method: 'POST' }, (answer) => answer.pipe(response)));
}).listen(PORT, '127.0.0.1');`;
const system = {
  name: 'calls',
  services: {
    store: { command: 'node server.cjs', env: { PORT: '{port}' } },
    api: { command: 'node server.cjs', needs: ['store'], env: { PORT: '{port}', NEXT: '{store.url}' } },
  },
  actions: { buy: { service: 'api', request: 'POST /orders', body: { id: '{id}', note: 'x'.repeat(100) } } },
  invariants: { 'nothing is wrong': { eventually: { service: 'store', request: 'GET /wrong' } } },
};

const { values: options } = parseArgs({
  options: { seconds: { type: 'string', default: '5' }, rounds: { type: 'string', default: '5' }, measure: { type: 'string' } },
});
if (options.measure === undefined) await compare(Number(options.seconds), Number(options.rounds));
else console.log(JSON.stringify(await measure(JSON.parse(options.measure))));

async function compare(seconds: number, rounds: number): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'faultline-calls-'));
  try {
    writeFileSync(join(folder, 'server.cjs'), server);
    writeFileSync(join(folder, 'system.yaml'), JSON.stringify(system));
    const ratios: number[] = [];
    for (let round = 0; round < rounds; round += 1) {
      const { off, on } = await measurePair(folder, { seconds: seconds + WARM_UP_SECONDS, ratePerSecond: 0 });
      ratios.push(on.perSecond / off.perSecond);
      console.log(`${Math.round(off.perSecond)} requests a second without recording, ${Math.round(on.perSecond)} with it`);
    }
    const median = ratios.sort((a, b) => a - b)[Math.floor(rounds / 2)] ?? Number.NaN;
    console.log(`median ratio ${median.toFixed(2)}, target ${RATIO_MIN}`);
    for (const length of [seconds, 10 * seconds]) {
      const { off, on } = await measurePair(folder, { seconds: length, ratePerSecond: FIXED_RATE });
      const heldMb = (on.memoryBytes - off.memoryBytes) / 1e6;
      console.log(`${length} s: recording holds ${heldMb.toFixed(1)} MB (${on.calls} calls with it, ${off.calls} without)`);
    }
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Each run gets a new process, so that none profits from the compiled code of another, or holds its memory. */
async function measurePair(cwd: string, load: Load): Promise<{ off: Measurement; on: Measurement }> {
  const inNewProcess = async (recordsCalls: boolean): Promise<Measurement> => {
    const args = ['--measure', JSON.stringify({ ...load, recordsCalls })];
    const { stdout } = await execaNode(fileURLToPath(import.meta.url), args, {
      cwd,
      nodeOptions: ['--expose-gc', '--import', import.meta.resolve('tsx')],
    });
    return JSON.parse(stdout);
  };
  return { off: await inNewProcess(false), on: await inNewProcess(true) };
}

async function measure({ seconds, ratePerSecond, recordsCalls }: Load & { readonly recordsCalls: boolean }): Promise<Measurement> {
  const from = './system.yaml';
  const { systems, failures } = await openSystems([from]);
  if (failures.has(from)) throw failures.get(from);
  const base = benchEntry({ nodes: 2, concurrency: 8, timeLimitMs: seconds * 1000 });
  const entry: SuiteEntry = { ...base, nemesis: { kind: 'none' }, workload: { name: 'actions' }, load: { ...base.load, ratePerSecond } };
  const window = openWindow(seconds - WARM_UP_SECONDS);
  let memoryBytes = Number.NaN;
  const verdict = await runLocally({
    ...expandEntry(overrideEntry(entry, { system: { name: system.name, from }, bugs: [], nodeArgs: [] }, systems), 1, systems),
    root: 'results',
    reproduce: () => 'npm run bench -- calls',
    stopOnViolation: false,
    recordsCalls,
    recorded(event) {
      window.add(event);
      if (event.f === 'phase' && Object(event.value).name === 'safety') window.begin(event.time);
      if (event.f === 'phase' && Object(event.value).name === 'heal') memoryBytes = usedBytes();
    },
  });
  if (verdict.outcome === 'broken') throw new Error(verdict.note);
  return { perSecond: window.perSecond(), memoryBytes, calls: verdict.ops.ok };
}

function usedBytes(): number {
  // The buffers that one collection finds are freed by the time of the next.
  globalThis.gc?.();
  globalThis.gc?.();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}
