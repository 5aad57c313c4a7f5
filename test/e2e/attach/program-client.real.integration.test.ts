import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { runBuilt } from '../support/cli.ts';
import { outage, startAttachedStore } from './support/attached-store.ts';

const program = `import { createInterface } from 'node:readline';
console.log('{"ready":true}');
createInterface(process.stdin).on('line', async (line) => {
  const { id, address, f, key, value, abandon } = JSON.parse(line);
  if (abandon) return;
  const answer = await fetch(\`http://\${address}/\${f}/\${key}/\${JSON.stringify(value)}\`)
    .then(async (response) => (response.ok ? { type: 'ok', ...(await response.json()) } : { type: 'error', error: 'temporarily-unavailable' }))
    .catch(() => ({ type: 'error', error: 'internal' }));
  console.log(JSON.stringify({ id, ...answer }));
});
`;

const module = `import { defineSystem, programClient } from 'faultline/system';
export default defineSystem({
  name: 'store',
  operations: ['read', 'write'],
  client: programClient({ command: [process.execPath, 'client.mjs'] }),
});
`;

it('a client program reaches an attached cluster, and gets the keys of its run', async () => {
  const { cwd, data, attachWith } = await startAttachedStore();
  writeFileSync(join(cwd, 'client.mjs'), program);
  writeFileSync(join(cwd, 'program.mjs'), module);
  attachWith({ faults: { outage } });
  const { code, stdout, stderr } = await runBuilt(
    cwd,
    'run',
    '--system',
    './program.mjs',
    '--attach',
    'staging.yaml',
    '--time-limit',
    '3s',
  );
  expect(code, stdout + stderr).toBe(0);
  const [foreign, ...own] = data;
  expect(foreign).toEqual(['k0', 'foreign']);
  expect([...new Set(own.map(([key]) => key.replace(/k\d+$/, '')))]).toEqual([expect.stringMatching(/^fl[a-z\d]{10}_$/)]);
});
