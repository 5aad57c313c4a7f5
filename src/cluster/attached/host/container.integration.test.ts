/** The functions of container.sh, with a plain process in place of a container. */
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { execa } from 'execa';
import { expect, it } from 'vitest';

const script = (name: string): string => fileURLToPath(new URL(name, import.meta.url));

/** Its first thread ends, and with it the namespaces that /proc shows. The other thread ends when the input does. */
const ending = `
import ctypes, os, sys, threading, time
def finish():
    while os.path.exists('/proc/self/net/dev'): time.sleep(0.01)
    print(flush=True)
    sys.stdin.read()
    os._exit(0)
threading.Thread(target=finish).start()
ctypes.CDLL(None).pthread_exit(None)`;

function changeRules(pid: number | undefined, seconds: number) {
  const commands = `. "$1"; . "$2"; signal_s=$4
    identify "$3"; first=$process
    find_container() { :; }
    nsenter() { echo failed; return 1; }
    has_our_network() { false; }
    nft list tables`;
  return execa('sh', ['-c', commands, 'sh', script('agent.sh'), script('container.sh'), `${pid}`, `${seconds}`], { reject: false });
}

it('takes a failure of nsenter for the end of the container only if its process then ends', async () => {
  const container = execa('python3', ['-c', ending]);
  await once(container.stdout, 'data');
  expect((await changeRules(container.pid, 0)).exitCode).toBe(1);
  const change = changeRules(container.pid, 60);
  await once(change.stdout, 'data');
  container.stdin.end();
  expect((await change).exitCode).toBe(0);
  await container;
});

it('fails at once for a container that still has its network', async () => {
  expect((await changeRules(process.pid, 6000)).exitCode).toBe(1);
});
