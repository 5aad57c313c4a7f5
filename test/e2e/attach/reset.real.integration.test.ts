/** Runs whose keys cannot have a prefix, so that they rely on `reset`. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { runBuilt } from '../support/cli.ts';
import { startAttachedStore } from './support/attached-store.ts';

/** The store with a workload of one key, which a client might ignore. */
const module = `import store from './store.mjs';
const operations = { read: { weight: 1, readOnly: true }, write: { weight: 1, value: ({ unique }) => unique } };
const workload = { name: 'one-key', description: 'One register.', model: 'cas-register', checkers: ['linearizability'], key: () => 'k0', operations };
export default { ...store, workloads: [workload] };
`;

async function runWith(reset: (address: string) => string) {
  const { cwd, data, address, attachWith } = await startAttachedStore();
  writeFileSync(join(cwd, 'one-key.mjs'), module);
  const suite = { name: 'reset', system: './one-key.mjs', workload: 'one-key', timeLimit: '1s', readyTimeout: '1s', finalReads: '1s' };
  writeFileSync(join(cwd, 'suite.yaml'), JSON.stringify(suite));
  attachWith({ reset: reset(address) });
  const { code, stdout, stderr } = await runBuilt(cwd, 'run', 'suite.yaml', '--attach', 'staging.yaml');
  return { code, output: stdout + stderr, data };
}

it('a run passes after a reset that has emptied the cluster', async () => {
  const { code, output } = await runWith((address) => `curl -fsS http://${address}/write/k0/null`);
  expect(code, output).toBe(0);
});

it('data that a reset has left is no violation, and stays as it is', async () => {
  const { code, output, data } = await runWith(() => 'true');
  expect([code, output]).toEqual([254, expect.stringContaining('after `reset`, `read` of k0 still returned data')]);
  expect([...data]).toEqual([['k0', 'foreign']]);
});

it('a cluster that answers no read after its reset gets no write', async () => {
  const { code, output, data } = await runWith(() => 'touch east.down west.down');
  expect([code, output]).toEqual([254, expect.stringContaining('no read was answered')]);
  expect([...data]).toEqual([['k0', 'foreign']]);
});
