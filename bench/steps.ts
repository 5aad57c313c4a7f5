/**
 * npm run bench -- steps [--time-limit 5s --rounds 3]: the requests a second of an action with three steps, against those of an action with
 * one request. Both run without faults and without a limit on their rate, in turns. Needs an idle machine. Build first (`npm run build`).
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { execaNode } from 'execa';

const RATIO_MIN = 0.8;
const server = `require('node:http')
  .createServer((request, response) => request.resume().on('end', () => response.end(request.url === '/wrong' ? '[]' : '{"id":7,"paid":true}')))
  .listen(process.env.PORT, '127.0.0.1');`;
const order = { request: 'POST /orders', body: { ref: '{id}' } };
const steps = [
  { ...order, capture: { order: '$.id' } },
  { request: 'POST /orders/{order}', headers: { 'idempotency-key': 'k{id}' }, body: { ref: '{id}' } },
  { request: 'GET /orders/{order}', expect: { '$.paid': true } },
];

const program = fileURLToPath(new URL('../dist/src/cli/main.js', import.meta.url));
const { values: options } = parseArgs({
  options: { 'time-limit': { type: 'string', default: '5s' }, rounds: { type: 'string', default: '3' } },
});
const folder = mkdtempSync(join(tmpdir(), 'faultline-steps-'));
try {
  writeFileSync(join(folder, 'api.cjs'), server);
  const ratios: number[] = [];
  for (let round = 0; round < Number(options.rounds); round += 1) {
    const single = await requestCountOf(order, 1);
    const several = await requestCountOf({ steps }, steps.length);
    ratios.push(several / single);
    console.log(`one request: ${single} requests; three steps: ${several} requests; ratio ${(several / single).toFixed(2)}`);
  }
  const median = ratios.sort((a, b) => a - b)[Math.floor(ratios.length / 2)] ?? 0;
  console.log(`median ratio ${median.toFixed(2)}, target ${RATIO_MIN}`);
} finally {
  rmSync(folder, { recursive: true, force: true });
}

async function requestCountOf(action: object, requestsPerAction: number): Promise<number> {
  const system = {
    name: 'steps',
    services: { api: { command: 'node api.cjs', env: { PORT: '{port}' } } },
    actions: { buy: { service: 'api', ...action } },
    invariants: { 'nothing is wrong': { eventually: { service: 'api', request: 'GET /wrong' } } },
  };
  writeFileSync(join(folder, 'system.yaml'), JSON.stringify(system));
  const args = [
    'run',
    '--system',
    './system.yaml',
    '--nemesis',
    'none',
    '--rate',
    '0',
    '--time-limit',
    options['time-limit'],
    '--reporter',
    'json',
  ];
  const { stdout } = await execaNode(program, args, { cwd: folder, nodeOptions: [] });
  return JSON.parse(stdout).runs[0].ops.ok * requestsPerAction;
}
