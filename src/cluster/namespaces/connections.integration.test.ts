import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { unixLinks } from './connections.ts';
import { canUseNamespaces } from './enter.ts';

it.runIf(canUseNamespaces() === true)('sees a Unix socket that one node has dialled at another', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'sockets-'));
  const port = join(folder, 'db socket');
  const children: ChildProcess[] = [];
  onTestFinished(() => {
    for (const child of children) child.kill('SIGKILL');
    rmSync(folder, { recursive: true });
  });
  const start = async (script: string) => {
    const child = spawn('unshare', ['--map-root-user', '--net', process.execPath, '-e', script, port]);
    children.push(child);
    await once(child.stdout, 'data');
    return child.pid ?? 0;
  };
  const db = await start('net.createServer((socket) => socket.write("x")).listen(process.argv[1], console.log)');
  const api = await start('net.connect(process.argv[1]).on("data", console.log)');
  expect(unixLinks(new Map(Object.entries({ db, api })))).toEqual([{ from: 'api', to: 'db', port }]);
});
