/**
 * Hosts for tests of attached clusters: sshd in namespaces, or Podman containers with busybox. The lab needs root, reaches no other network,
 * and ends with all its processes and files when this process does. This file imports nothing of Vitest, so a script can use it too.
 */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { hasProgram } from '../../../nodes/test-support/programs.ts';
import { deadline, until } from '../../support/wait.ts';

export type Transport = 'ssh' | 'podman';

/** The shell command of a node. `addresses` has the IP address of each node. */
export type LabProgram = (node: string, address: string, addresses: Readonly<Record<string, string>>) => string;

export interface LabSettings {
  readonly transport: Transport;
  /** At most 9. Default: 3. */
  readonly hostCount?: number;
  /** Runs in the host's own /run. A container has only busybox, `flock`, `nft`, and `etcd` if the command names it. */
  readonly program: LabProgram;
}

export interface Lab {
  /** n1, n2, and so on. Each is also the name of its host, whose mark is `lab`. */
  readonly nodes: readonly string[];
  readonly addresses: Readonly<Record<string, string>>;
  readonly harnessAddress: string;
  /** Runs its further arguments in the lab's network, with the same pid and files. The program is killed when its parent ends. */
  readonly enter: readonly string[];
  /** For an attach file, with `{node}`. It works with and without `enter`. */
  readonly exec: string;
  /** For an attach file. After `kill`, a node stays down until `start`. After any other death, the supervisor restarts it. */
  readonly commands: { readonly pid: string; readonly kill: string; readonly start: string; readonly logs: string };
  /** `exec` for one node, as arguments. */
  execOf(node: string): string[];
  /** Runs a shell command on a host, without the network, and returns its trimmed output. Rejects if the command fails. */
  on(node: string, command: string): Promise<string>;
  /** Drops all packets between the harness and the host. `podman exec` sends no packets, so its running clients are stopped too. */
  cut(node: string): Promise<void>;
  mend(node: string): Promise<void>;
  stop(): Promise<void>;
}

const NETWORK = '10.213.7';
const HARNESS_ADDRESS = `${NETWORK}.1`;
const PATH = `${process.env['PATH']}:/usr/sbin:/sbin`;

const commands = {
  pid: 'cat /run/node.pid',
  kill: 'touch /run/node.stopped && kill -KILL -$(cat /run/node.pid)',
  start: 'rm -f /run/node.stopped',
  logs: 'tail -n 0 -f /run/node.log',
};

/** Whether the lab can run here. If not, it warns, or throws with FAULTLINE_REQUIRE_PROGRAMS. */
export function hasLab(transport: Transport): boolean {
  const ofTransport = transport === 'ssh' ? ['sshd', 'ssh', 'ssh-keygen'] : ['podman', 'crun', 'busybox', 'iptables'];
  const programs = ['ip', 'nft', 'flock', 'nsenter', 'setpriv', ...ofTransport];
  return hasProgram('unshare', ['--net', '--mount', 'true']) && programs.every((name) => hasProgram('sh', ['-c', `command -v ${name}`]));
}

/** An etcd member on each host, for clients on port 2379. */
export const etcdProgram: LabProgram = (node, address, addresses) => {
  const members = Object.entries(addresses).map(([name, each]) => `${name}=http://${each}:2380`);
  return [
    `exec etcd --name ${node} --data-dir /run/etcd --initial-cluster ${members.join(',')}`,
    `--listen-client-urls http://${address}:2379 --advertise-client-urls http://${address}:2379`,
    `--listen-peer-urls http://${address}:2380 --initial-advertise-peer-urls http://${address}:2380`,
  ].join(' ');
};

/** Resolves when each host has started its program, which may not listen yet. */
export async function startLab({ transport, hostCount = 3, program }: LabSettings): Promise<Lab> {
  const nodes = Array.from({ length: hostCount }, (_, index) => `n${index + 1}`);
  const addresses = Object.fromEntries(nodes.map((node, index) => [node, `${NETWORK}.${11 + index}`]));
  const folder = mkdtempSync(join(tmpdir(), 'faultline-lab-'));
  writeFiles(folder, addresses, program);
  const { pid, stop } = await startNamespaces(folder, [transport, ...nodes]);

  const inNetwork = ['nsenter', `--net=/proc/${pid}/ns/net`];
  const inLab = ['nsenter', `--target=${pid}`, '--net', '--mount', '--cgroup', `--pid=/proc/${pid}/ns/pid_for_children`];
  const client = join(folder, transport);
  const clientCommand =
    transport === 'ssh'
      ? [...inNetwork, 'ssh', '-F', join(folder, 'ssh.conf')]
      : [...inLab, 'env', `LAB=${folder}`, 'sh', join(folder, 'podman.sh')];
  writeFileSync(client, `#!/bin/sh\nexec ${clientCommand.map(quote).join(' ')} "$@"\n`, { mode: 0o755 });
  const execOf = (node: string): string[] => (transport === 'ssh' ? [client, node] : [client, 'exec', '-i', node]);

  const on = (node: string, command: string): Promise<string> => {
    const init = readFileSync(join(folder, node, 'init.pid'), 'utf8').trim();
    return output([...inLab, 'nsenter', `--target=${init}`, '--net', '--mount', '--pid', '--root', '--wd', 'sh', '-c', command]);
  };
  const setCut = async (node: string, change: 'add' | 'delete', signal: 'STOP' | 'CONT'): Promise<void> => {
    await output([...inNetwork, 'nft', `${change} element ip lab cut { ${addresses[node]} }`]);
    // Some of the listed clients have ended.
    await output([...inLab, 'sh', '-c', `kill -${signal} $(cat "$0") || true`, join(folder, node, 'clients')]);
  };

  // A program that ends at once leaves an empty file.
  for (const node of nodes) await until(`the program of ${node}`, async () => (await on(node, 'ls /run')).includes('node.pid'));
  return {
    nodes,
    addresses,
    harnessAddress: HARNESS_ADDRESS,
    enter: [...inNetwork, 'setpriv', '--pdeathsig', 'KILL'],
    exec: execOf('{node}').join(' '),
    commands,
    execOf,
    on,
    cut: (node) => setCut(node, 'add', 'STOP'),
    mend: (node) => setCut(node, 'delete', 'CONT'),
    stop,
  };
}

function writeFiles(folder: string, addresses: Readonly<Record<string, string>>, program: LabProgram): void {
  const write = (name: string, ...lines: string[]): void => writeFileSync(join(folder, name), `${lines.join('\n')}\n`);
  const programs = new Set(['busybox', 'flock', 'nft']);
  for (const [node, address] of Object.entries(addresses)) {
    const command = program(node, address, addresses);
    if (/\betcd /.test(command)) programs.add('etcd');
    mkdirSync(join(folder, node));
    write(`${node}/address`, address);
    write(`${node}/program.sh`, 'cd /run', command);
    write(`${node}/clients`);
  }
  for (const name of ['ssh-host.sh', 'supervisor.sh', 'podman.sh'])
    copyFileSync(new URL(`./lab-${name}`, import.meta.url), join(folder, name));
  copyFileSync(new URL('./lab.sh', import.meta.url), join(folder, 'lab.sh'));
  write('programs', ...programs);
  write('subnet', `${NETWORK}.0/24`);
  write('harness.address', HARNESS_ADDRESS);
  write(
    'ssh.conf',
    `IdentityFile ${folder}/user-key`,
    `UserKnownHostsFile ${folder}/known-hosts`,
    'IdentitiesOnly yes',
    'IdentityAgent none',
    // The default exchange takes a tenth of a second of CPU.
    'KexAlgorithms curve25519-sha256',
    ...Object.entries(addresses).flatMap(([node, address]) => [`Host ${node}`, `HostName ${address}`]),
  );
  write(
    'podman.conf',
    ...['[containers]', 'cgroups = "disabled"', 'log_driver = "k8s-file"'],
    ...['[engine]', 'cgroup_manager = "cgroupfs"', 'events_logger = "file"'],
    ...['[network]', 'network_backend = "netavark"', 'network_config_dir = "/run/networks"'],
  );
}

async function startNamespaces(folder: string, args: readonly string[]): Promise<{ pid: number; stop(): Promise<void> }> {
  const namespaces = ['--net', '--mount', '--cgroup', '--pid', '--fork', '--kill-child', '--mount-proc'];
  // In its own process group, the lab survives a signal to ours for long enough to remove its folder.
  const child = spawn('unshare', [...namespaces, 'sh', '-e', 'lab.sh', ...args], { cwd: folder, env: { PATH }, detached: true });
  let errors = '';
  child.stderr.on('data', (data) => {
    errors += data;
  });
  const ended = once(child, 'close');
  const timer = setTimeout(() => child.kill('SIGKILL'), deadline.timeout);
  const isReady = await Promise.race([once(child.stdout, 'data').then(() => true), ended.then(() => false)]);
  clearTimeout(timer);
  if (!isReady || child.pid === undefined) throw new Error(`the lab did not start:\n${errors}`);
  return {
    pid: child.pid,
    async stop() {
      child.stdin.end();
      await ended;
    },
  };
}

/** In its own session, a command that signals its process group cannot reach the test. */
async function output(command: readonly string[]): Promise<string> {
  const { stdout } = await promisify(execFile)('setsid', command, { env: { PATH: `${PATH}:/bin` }, timeout: deadline.timeout });
  return stdout.trim();
}

function quote(text: string): string {
  return `'${text.replaceAll("'", `'\\''`)}'`;
}
