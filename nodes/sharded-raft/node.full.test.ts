/** One node as a process, used as the manual describes it. */
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { execa } from 'execa';
import { expect, it, onTestFinished } from 'vitest';
import { makeFolder, runCli } from '../../test/e2e/support/cli.ts';

const program = fileURLToPath(new URL('../../dist/nodes/sharded-raft/main.js', import.meta.url));
const timeout = { timeout: 60_000, interval: 100 };

it('shows and changes its ring, keeps its keys, and refuses settings that would lose a group', async () => {
  const folder = makeFolder();
  const start = (config: object) => {
    const flags = ['--id', 'n1', '--data', join(folder.path, 'n1'), '--peer-port', '0', '--client-port', '0'];
    const child = execa(process.execPath, [program, ...flags, '--config', JSON.stringify(config)], { reject: false });
    onTestFinished(async () => {
      child.kill('SIGKILL');
      await child;
    });
    return child;
  };
  onTestFinished(() => folder.remove());
  const node = start({ groupCount: 2, firstGroupCount: 1 });
  const { value: ready } = await createInterface(node.stdout)[Symbol.asyncIterator]().next();
  const address = `http://127.0.0.1:${JSON.parse(ready).clientPort}`;
  const ask = async (method: string, path: string, body?: object) =>
    (await fetch(address + path, { method, body: body === undefined ? null : JSON.stringify(body) })).json();
  const ring = (...words: string[]) => runCli(folder.path, 'sharded-raft', 'ring', ...words, '--nodes', address);

  await expect.poll(() => ask('PUT', '/kv/a', { value: 7 }), timeout).toMatchObject({ value: 7, group: 'g1' });
  expect(await ring('remove', 'g1')).toMatchObject({ code: 255, stderr: expect.stringContaining('g1 is the last group on the ring') });
  expect((await ring('add', 'g2')).code).toBe(0);
  expect((await ring('remove', 'g1')).code).toBe(0);
  await expect
    .poll(async () => (await ring()).stdout, timeout)
    .toMatch(/g2 +n1 +n1 +3 +100.0 % +1 +serves\ng1 +n1 +n1 +3 +0.0 % +0 +spare/);
  expect(await ask('GET', '/kv/a')).toMatchObject({ value: 7, group: 'g2' });

  node.kill('SIGKILL');
  await node;
  expect((await start({ groupCount: 1, firstGroupCount: 1 })).stderr).toContain('groupCount is 1, but g2 is on the ring');
});
