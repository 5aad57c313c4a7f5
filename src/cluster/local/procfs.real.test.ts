import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer, type Socket } from 'node:net';
import { expect, it, onTestFinished, vi } from 'vitest';
import { ProcessTree } from './process-tree.ts';
import { findHolder, readStartTime, readThreadStates } from './procfs.ts';

const treeOf = (pid = 0) => new ProcessTree([{ pid, startTime: readStartTime(pid) ?? null }], () => false);

it('a zombie does not count as a living process', async () => {
  // What replaces the shell knows nothing of its child, and leaves it a zombie.
  const leader = spawn('sh', ['-c', 'sleep 0 & echo $!; exec sleep 600'], { detached: true, stdio: ['ignore', 'pipe', 'ignore'] });
  onTestFinished(() => void leader.kill('SIGKILL'));
  const [line] = await once(leader.stdout, 'data');
  await vi.waitFor(() => expect(readThreadStates(Number(line))).toEqual(['Z']), { timeout: 60_000 });
  expect(treeOf(leader.pid).pids()).toEqual([leader.pid]);
});

it('a connection belongs to the node whose descendant opened it', async () => {
  const server = createServer().listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const address = server.address();
  const port = typeof address === 'object' ? address?.port : undefined;
  // A shell around the program, as many start scripts are.
  const dial = `require('net').connect(${port}, '127.0.0.1')`;
  const caller = spawn('sh', ['-c', `setsid ${process.execPath} -e "${dial}"; true`], { detached: true, stdio: 'ignore' });
  const other = spawn('sleep', ['600'], { detached: true, stdio: 'ignore' });
  onTestFinished(() => {
    treeOf(caller.pid).signal('SIGKILL');
    other.kill('SIGKILL');
  });
  const [socket] = (await once(server, 'connection')) as [Socket];
  socket.on('error', () => {});
  const sessions = new Map([
    ['n1', [treeOf(other.pid)]],
    ['n2', [treeOf(other.pid), treeOf(caller.pid)]],
  ]);
  expect(findHolder(socket, sessions)).toBe('n2');
  expect(findHolder(socket, new Map([['n1', [treeOf(other.pid)]]]))).toBeUndefined();
  socket.destroy();
});
