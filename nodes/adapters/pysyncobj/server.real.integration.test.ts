import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { expect, it, onTestFinished } from 'vitest';
import { makeFolder } from '../../../test/support/resources.ts';
import { until } from '../../../test/support/wait.ts';
import { debianPython, hasProgram } from '../../test-support/programs.ts';

/** Runs the server with a clock on which a millisecond is a minute, and prints the port that it got. */
const withFastClock = `
import http.server, runpy, sys, time
import pysyncobj.syncobj
began = time.monotonic()
pysyncobj.syncobj.monotonicTime = lambda: (time.monotonic() - began) * 60000
def listen(server):
    server.socket.listen()
    print(server.server_port, flush=True)
http.server.ThreadingHTTPServer.server_activate = listen
del sys.argv[0]
runpy.run_path(sys.argv[0])`;

it.skipIf(!hasProgram(debianPython, ['-c', 'import pysyncobj']))('keeps writes in its journal after five minutes', async () => {
  const folder = makeFolder();
  onTestFinished(() => folder.remove());
  const first = await startServer(folder.path);
  for (let value = 0; value < 20; value += 1) await first.call('write', `key${value}`, value);
  await first.kill();
  const second = await startServer(folder.path);
  expect(await second.call('read', 'key0')).toEqual({ value: 0 });
});

async function startServer(folder: string) {
  const script = fileURLToPath(new URL('./server.py', import.meta.url));
  const child = spawn(debianPython, ['-c', withFastClock, script, '127.0.0.1:0', '', '0', '0', folder]);
  const exited = once(child, 'exit');
  const kill = async (): Promise<void> => {
    child.kill('SIGKILL');
    await exited;
  };
  onTestFinished(kill);
  const [port] = await once(createInterface({ input: child.stdout }), 'line');
  const url = `http://127.0.0.1:${port}`;
  await until('a leader', async () => Object(await (await fetch(url)).json()).leads === true);
  const call = async (f: string, key: string, value: number | null = null): Promise<unknown> => {
    const response = await fetch(url, { method: 'POST', body: JSON.stringify({ f, key, value, local: false }) });
    return response.json();
  };
  return { call, kill };
}
