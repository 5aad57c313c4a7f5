/** `faultline --attach` on the hosts of a lab. This file imports nothing of Vitest, so the benchmark uses it too. */

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { until } from '../../../support/wait.ts';
import type { Lab, LabProgram } from '../../support/lab.ts';

const main = fileURLToPath(new URL('../../../../dist/src/cli/main.js', import.meta.url));
const raftNode = fileURLToPath(new URL('../../../../dist/nodes/raft/main.js', import.meta.url));

/** The port of clients, for etcd and for the Raft store. */
export const CLIENT_PORT = 2379;

/** The reference Raft store as a program that something else has deployed, with a planted bug or without. Only over ssh. */
export function raftProgram(bug?: string): LabProgram {
  return (node, address, addresses) => {
    const peers = Object.entries(addresses).flatMap(([peer, host]) => (peer === node ? [] : `--peer ${peer}=${host}:2380`));
    return [
      `exec '${process.execPath}' '${raftNode}' --id ${node} --data /run/raft --host ${address} ${peers.join(' ')}`,
      `--peer-port 2380 --client-port ${CLIENT_PORT} --heartbeat 100 --election-timeout 500-1000`,
      ...(bug === undefined ? [] : [`--bug ${bug}`]),
    ].join(' ');
  };
}

/** A user's module for that store. It sees the nodes only from outside. */
export const raftModule = `import { createKeyValueClient, defineSystem, majority, sameStatus } from 'faultline/system';
export default defineSystem({
  name: 'store',
  client: createKeyValueClient,
  appliesOnce: true,
  durable: true,
  whoServes: majority,
  timing: () => ({ roundMs: 100, failoverMs: [500, 1000] }),
  converged: sameStatus('appliedIndex'),
  readStatus: ({ role, term }) => ({ role, leads: role === 'leader', epoch: term }),
});
`;

/** Writes `lab.yaml`, with these keys in place of the usual ones. */
export function writeAttachFile(folder: string, lab: Lab, keys: object = {}): void {
  const nodes = Object.fromEntries(lab.nodes.map((node) => [node, `${lab.addresses[node]}:${CLIENT_PORT}`]));
  writeFileSync(join(folder, 'lab.yaml'), JSON.stringify({ name: 'lab', nodes, exec: lab.exec, ...lab.commands, ...keys }));
}

export interface LabResult {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** The child is the program itself, so signals reach it. */
export function startInLab(
  lab: Lab,
  cwd: string,
  command: readonly string[],
  env: NodeJS.ProcessEnv = {},
): { readonly child: ChildProcess; readonly ended: Promise<LabResult> } {
  const [file = '', ...args] = [...lab.enter, ...command];
  const outsideOfCi = { CI: '', GITHUB_ACTIONS: '' };
  const child = spawn(file, args, { cwd, stdio: ['ignore', 'pipe', 'pipe'], env: { ...process.env, ...outsideOfCi, ...env } });
  const all = Promise.all([once(child, 'exit'), text(child.stdout), text(child.stderr)]);
  return { child, ended: all.then(([[code], stdout, stderr]) => ({ code, stdout, stderr })) };
}

export function attachInLab(lab: Lab, cwd: string, ...args: string[]): ReturnType<typeof startInLab> {
  return startInLab(lab, cwd, [process.execPath, main, ...args, '--attach', 'lab.yaml']);
}

/** Sends a request to the JSON gateway of an etcd member, from outside any run. Undefined if it fails. */
export async function askEtcd(lab: Lab, node: string, path: string, body: object): Promise<string | undefined> {
  const url = `http://${lab.addresses[node]}:${CLIENT_PORT}/v3/${path}`;
  const { code, stdout } = await startInLab(lab, '/', ['curl', '-sf', '--noproxy', '*', '-m', '1', '-d', JSON.stringify(body), url]).ended;
  return code === 0 ? stdout : undefined;
}

/** Somebody else's key, with a name that workloads use. */
export const FOREIGN_KEY: { readonly key: string } = { key: btoa('k0') };
const FOREIGN_RULES = 'add table inet foreign; add chain inet foreign input { type filter hook input priority 0; tcp dport 9 drop; }';

/** Gives each host nftables rules, and etcd a key. That is written only once, even if a request times out and takes effect. */
export async function addForeignState(lab: Lab): Promise<void> {
  for (const node of lab.nodes) await lab.on(node, `nft '${FOREIGN_RULES}'`);
  const compare = [{ ...FOREIGN_KEY, target: 'VERSION', version: 0 }];
  const success = [{ request_put: { ...FOREIGN_KEY, value: btoa('foreign') } }];
  await until('etcd', async () => (await askEtcd(lab, 'n1', 'kv/txn', { compare, success })) !== undefined);
}

export type BuiltInFault = 'partition' | 'pause' | 'kill';
export type Mishap = 'SIGKILL' | 'SIGSTOP' | 'a cut connection';

/** The number of keys in etcd that runs have written. n2 answers from its own copy. */
export async function countOwnKeys(lab: Lab): Promise<number> {
  const answer = await askEtcd(lab, 'n2', 'kv/range', { key: btoa('fl'), range_end: btoa('fm'), count_only: true, serializable: true });
  return answer === undefined ? Number.NaN : Number(JSON.parse(answer).count ?? 0);
}

/** Runs `long.yaml`, a suite for etcd whose only fault affects n1 for minutes. Resolves when that is active. */
export async function startLongFault(lab: Lab, folder: string, kind: BuiltInFault): Promise<ReturnType<typeof startInLab>> {
  const schedule = [{ kind, ...(kind === 'partition' && { shape: 'isolate' }), target: 'n1', at: '500ms', for: '5m' }];
  const suite = { name: 'long', system: 'etcd', workload: 'register', rate: 20, timeLimit: '6m', nemesis: { schedule } };
  writeFileSync(join(folder, 'long.yaml'), JSON.stringify(suite));
  writeAttachFile(folder, lab);
  const keyCount = await countOwnKeys(lab);
  const run = attachInLab(lab, folder, 'run', 'long.yaml');
  // The short pause at the start comes before the first write.
  await until('the load', async () => (await countOwnKeys(lab)) > keyCount);
  await until(`the ${kind}`, async () => (await damageOn(lab, 'n1')) === kind);
  return run;
}

/** What a fault has changed on a host: our rules, a stopped process, or none. Empty if the host is whole. */
export function damageOn(lab: Lab, node: string): Promise<string> {
  const state = 'test -s /run/node.pid && cut -d " " -f 3 /proc/$(cat /run/node.pid)/stat 2>&-';
  const ofProcess = `case "$(${state})" in T) echo pause ;; Z | '') echo kill ;; esac`;
  return lab.on(node, `nft list ruleset | grep -q 'saddr.*drop' && echo partition; ${ofProcess}`);
}
