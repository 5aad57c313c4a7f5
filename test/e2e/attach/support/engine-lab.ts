/** Containers as people deploy them, on a private Podman. The harness runs on the host of that engine. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { hasProgram } from '../../../../nodes/test-support/programs.ts';
import { until } from '../../../support/wait.ts';
import { hasLab } from '../../support/lab.ts';
import { startPodman } from '../../support/podman.ts';
import type { LabResult } from './attached-lab.ts';

const main = fileURLToPath(new URL('../../../../dist/src/cli/main.js', import.meta.url));

export const NODES = ['n1', 'n2', 'n3'] as const;
export const GATEWAY = '10.213.8.1';

export interface EngineLab {
  /** Runs a shell command on the host of the engine, in the project's folder. */
  run(command: string): Promise<LabResult>;
  /** The trimmed output of such a command. Rejects if it fails. */
  output(command: string): Promise<string>;
  /** Starts `faultline ARGS --attach lab.yaml` there. */
  attach(...args: string[]): { readonly ended: Promise<LabResult>; kill(signal: string): Promise<unknown> };
  /** Replaces the Compose project `etcd`, and resolves when its members serve. `changesOf` gives further keys of a service. */
  deployEtcd(changesOf?: (node: string) => object, peerOf?: (node: string) => string): Promise<void>;
  /** Sends a request to the JSON gateway of a member. Undefined if it fails. */
  askEtcd(node: string, path: string, body: object): Promise<string | undefined>;
  /** `partition`, `pause` or `kill` if a member's container has that fault. Empty if it is whole. */
  damageOn(node: string): Promise<string>;
  stop(): Promise<void>;
}

export function hasEngineLab(): boolean {
  return hasLab('podman') && hasProgram('docker-compose', ['version']) && hasProgram('etcd', ['--version']);
}

/** The published port of a member, for clients on this machine. */
export function clientAddressOf(node: string): string {
  return `127.0.0.1:2379${node.slice(1)}`;
}

/** Writes `lab.yaml`, with these keys in place of the usual ones. */
export function writeEngineFile(folder: string, keys: object = {}): void {
  const nodes = Object.fromEntries(NODES.map((node) => [node, clientAddressOf(node)]));
  writeFileSync(join(folder, 'lab.yaml'), JSON.stringify({ name: 'lab', engine: 'podman', container: 'etcd-{node}-1', nodes, ...keys }));
}

/** The image `localhost/etcd` has nothing but that program and its libraries. `localhost/etcd-tools` also has what a host needs. */
export async function startEngineLab(folder: string): Promise<EngineLab> {
  const podman = await startPodman(folder, []);

  async function run(command: string): Promise<LabResult> {
    const [file = '', ...args] = [...podman.enter, 'sh', '-c', command];
    const child = spawn(file, args, { stdio: ['ignore', 'pipe', 'pipe'], env: { ...process.env, CI: '', GITHUB_ACTIONS: '' } });
    const [[code], stdout, stderr] = await Promise.all([once(child, 'exit'), text(child.stdout), text(child.stderr)]);
    return { code, stdout, stderr };
  }

  async function output(command: string): Promise<string> {
    const { code, stdout, stderr } = await run(command);
    if (code !== 0) throw new Error(`${command} failed:\n${stdout}${stderr}`);
    return stdout.trim();
  }

  async function damageOn(node: string): Promise<string> {
    const pid = await output(`podman inspect --format {{.State.Pid}} etcd-${node}-1`);
    if (pid === '0') return 'kill';
    const ofRules = `nsenter --net --target ${pid} nft list ruleset | grep -q 'addr.*drop' && echo partition`;
    const { stdout } = await run(`[ -e /proc/${pid} ] || echo kill; ${ofRules}; grep -q '^State:.T' /proc/${pid}/status && echo pause`);
    return stdout.trim();
  }

  async function askEtcd(node: string, path: string, body: object): Promise<string | undefined> {
    const { code, stdout } = await run(`curl -sf --noproxy '*' -m 1 -d '${JSON.stringify(body)}' ${clientAddressOf(node)}/v3/${path}`);
    return code === 0 ? stdout : undefined;
  }

  await output(importImage('etcd', ['etcd']));
  await output(importImage('etcd-tools', ['etcd', 'busybox', 'flock', 'nft']));

  let runCount = 0;
  return {
    run,
    output,
    askEtcd,
    damageOn,
    attach(...args) {
      runCount += 1;
      const pidFile = `harness-${runCount}.pid`;
      const ended = run(`echo $$ > ${pidFile}; exec '${process.execPath}' '${main}' ${args.join(' ')} --attach lab.yaml`);
      return { ended, kill: (signal) => run(`kill -${signal} ${readFileSync(join(folder, pidFile), 'utf8')}`) };
    },
    async deployEtcd(changesOf = () => ({}), peerOf = (node) => `${node}:2380`) {
      const services = Object.fromEntries(NODES.map((node) => [node, { ...etcdService(node, peerOf), ...changesOf(node) }]));
      const networks = { default: { ipam: { config: [{ subnet: '10.213.8.0/24', gateway: GATEWAY }] } } };
      writeFileSync(join(folder, 'compose.yaml'), JSON.stringify({ name: 'etcd', services, networks }));
      await output('podman rm --all --force --time 0 && docker-compose up --detach');
      for (const node of NODES)
        await until(`an answer of ${node}`, async () => (await askEtcd(node, 'kv/range', { key: btoa('k') })) !== undefined);
    },
    stop: podman.stop,
  };
}

/** The command that makes an image of these programs, whose entry point is the first. */
function importImage(name: string, programs: readonly string[]): string {
  return `set -e; mkdir -p /run/${name}/bin /run/${name}/etc /run/${name}/run; cd /run/${name}
    for file in $(which ${programs.join(' ')}); do
      cp -L $file bin
      for library in $(ldd $file 2> /dev/null | grep -o '/[^ ]*'); do cp -L --parents $library .; done
    done
    [ ! -e bin/busybox ] || for applet in $(busybox --list); do [ -e bin/$applet ] || ln -s busybox bin/$applet; done
    [ ! -e bin/sh ] || echo lab > etc/faultline-target
    tar -c . | podman import --change 'ENTRYPOINT ["/bin/${programs[0]}"]' - localhost/${name}`;
}

function etcdService(node: string, peerOf: (node: string) => string): object {
  const members = NODES.map((each) => `${each}=http://${peerOf(each)}`);
  return {
    image: 'localhost/etcd',
    labels: { 'faultline-target': 'lab' },
    ports: [`${clientAddressOf(node)}:2379`],
    command: [
      ...['--name', node, '--data-dir', '/data', '--logger', 'zap', '--initial-cluster', members.join(',')],
      ...['--listen-client-urls', 'http://0.0.0.0:2379', '--advertise-client-urls', `http://${node}:2379`],
      ...['--listen-peer-urls', 'http://0.0.0.0:2380', '--initial-advertise-peer-urls', `http://${peerOf(node)}`],
    ],
  };
}
