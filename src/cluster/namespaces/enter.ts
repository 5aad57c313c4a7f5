/**
 * Clients and proxies run in the harness, so the harness itself must be in the private network. Node cannot change the namespaces of a
 * running process, so a command that needs them starts again inside.
 *
 * An ordinary user gets a user namespace in which the user keeps the own id, because some programs refuse to run as root. Root needs none,
 * and so can still run nodes as another user.
 */
import { spawnSync } from 'node:child_process';
import { networkInterfaces } from 'node:os';
import { FaultlineError, type ProgramCommand } from '../../core/index.ts';
import { adviceForRefusal } from '../local/index.ts';
import { findTool, packageOf, TOOL_MAX_MS, toolEnvironment, toolPath } from './tools.ts';

/** Has the pid of the process that was started inside, so that its children do not take the namespaces for their own. */
const INSIDE_VARIABLE = 'FAULTLINE_NAMESPACES';

/** The command that runs this one in a new network and mount namespace. The process keeps its pid. */
export function commandInNamespaces(command: readonly string[]): ProgramCommand {
  const user = isRoot() ? [] : ['--user', '--map-current-user', '--keep-caps'];
  // `unshare` has made all mounts private. Shared again, they reach the nodes' mount namespaces, and still not the host's.
  const script = `"$1" link set lo up; "$2" --make-rshared /; shift 2; export ${INSIDE_VARIABLE}=$$; exec "$@"`;
  return {
    file: toolPath('unshare'),
    args: [...user, '--net', '--mount', '--', '/bin/sh', '-ec', script, 'sh', toolPath('ip'), toolPath('mount'), ...command],
  };
}

/** Whether this process was started by `commandInNamespaces`. Only then may it change its network and its mounts. */
export function isInNamespaces(): boolean {
  const isPrivate = (): boolean => Object.values(networkInterfaces()).every((addresses) => addresses?.every(({ internal }) => internal));
  return process.env[INSIDE_VARIABLE] === `${process.pid}` && isPrivate();
}

/** The command line that gives the user a shell in the network of this process. */
export function shellInNamespaces(): string {
  return `nsenter --target ${process.pid}${isRoot() ? '' : ' --user --preserve-credentials'} --net --mount`;
}

/** Runs a command in new namespaces, as the harness would run it. Returns the first line of its errors if it fails. */
export function tryInNamespaces(command: readonly string[]): true | string {
  const { file, args } = commandInNamespaces(command);
  const { status, stderr, error } = spawnSync(file, args, { env: toolEnvironment(), encoding: 'utf8', timeout: TOOL_MAX_MS });
  return status === 0 || (error?.message ?? (stderr.trim().split('\n', 1)[0] || `exit code ${status}`));
}

/** What the world needs besides the namespaces themselves, each with the advice if it fails. */
const trials: readonly (readonly [script: string, advice: string])[] = [
  ['ip link add name one type veth peer name other', 'The kernel needs the module veth: modprobe veth'],
  [
    "nft 'add table ip t; add chain ip t n { type nat hook output priority -100; }; add rule ip t n tcp dport 1 dnat to 127.0.0.1:2; add chain ip t f { type filter hook output priority 0; }; add counter ip t c; add rule ip t f counter name c drop'",
    'The kernel needs nftables with NAT: modprobe -a nf_tables nft_chain_nat nft_nat',
  ],
  [
    'echo 1 > /proc/sys/net/ipv4/ip_forward; unshare --uts --ipc --pid --fork --mount-proc hostname n1',
    'A container must not mask /proc: for Docker, add --security-opt systempaths=unconfined',
  ],
];

/** Probes by trying. A string says what is missing, and how to enable it. */
export function canUseNamespaces(platform: NodeJS.Platform = process.platform): true | string {
  if (platform !== 'linux') return `it needs Linux, and this is ${platform}`;
  const missing = (Object.keys(packageOf) as (keyof typeof packageOf)[]).filter((tool) => findTool(tool) === undefined);
  const packages = [...new Set(missing.map((tool) => packageOf[tool]))];
  if (missing.length > 0) return `it needs ${missing.join(', ')}. On Debian: apt-get install ${packages.join(' ')}`;
  const run = (script: string): true | string => tryInNamespaces(['/bin/sh', '-ec', script]);
  const all = run(trials.map(([script]) => script).join('\n'));
  if (all === true) return true;
  const refusal = run('');
  if (refusal !== true) return `namespaces cannot be created (${refusal}). ${adviceForRefusal(refusal, 'net')}`;
  for (const [script, advice] of trials) {
    const failure = run(script);
    if (failure !== true) return `${failure}. ${advice}`;
  }
  return all;
}

export function namespacesUnavailable(reason: string): FaultlineError {
  return new FaultlineError('world-unavailable', `The world "namespaces" is not possible here: ${reason}`);
}

function isRoot(): boolean {
  return process.getuid?.() === 0;
}
