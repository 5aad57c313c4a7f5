/**
 * A node's network and host name last for the whole run. Its PID, IPC and mount namespaces last while one of its programs or commands runs,
 * so that no process and no System V segment outlives a kill. Its boot id lasts until a power cut: some programs tell from it whether
 * their unsynced writes can still be in the kernel's cache.
 */
import { randomUUID } from 'node:crypto';
import { chmodSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { badInput, FaultlineError, getOrInsert, type NodeId, orUndefined, serviceOf, toError } from '../../core/index.ts';
import { BOOT_ID, callBack, type Machines, type MachinesOptions, openPortsAround, readNamespace, readSession } from '../local/index.ts';
import { Addresses, LOOPBACK, NODES_MAX } from './addresses.ts';
import { bindClients } from './client-addresses.ts';
import { tcpLinks, unixLinks } from './connections.ts';
import { Containers } from './containers.ts';
import { isInNamespaces } from './enter.ts';
import { createNetwork } from './network.ts';
import { type Holder, namespacesOf, runTool, startHolder, toolPath } from './tools.ts';
import type { Traffic } from './traffic.ts';

interface Boot {
  readonly holder: Holder;
  holdCount: number;
}

interface Settings {
  readonly mayLosePower?: boolean;
}

let isOpen = false;

/** The returned function throws unless this process runs in namespaces of its own. */
export function namespaceMachines(traffic: Traffic, settings: Settings = {}): (options: MachinesOptions) => Machines {
  return (options) => {
    if (!isInNamespaces())
      throw new FaultlineError(
        'not-in-namespaces',
        'Expected a process in a private network for the world "namespaces": use the command `faultline`.',
      );
    const { length } = options.nodes;
    if (length > NODES_MAX)
      throw new FaultlineError('too-many-nodes', `Expected at most ${NODES_MAX} nodes with own addresses, got ${length}.`);
    if (isOpen)
      throw new FaultlineError('namespaces-in-use', 'Expected one cluster at a time in namespaces, because host names must be unique.');
    return createMachines(options, traffic, settings);
  };
}

function createMachines(options: MachinesOptions, traffic: Traffic, { mayLosePower = true }: Settings): Machines {
  const { nodes, system, userOf } = options;
  const declaredBy = (node: NodeId) => serviceOf(system, node).nodes.ports;
  const failed = (error: unknown): void => void setImmediate(options.failed, toError(error));
  const addresses = new Addresses(nodes, fixedAddresses(options));
  const network = createNetwork({ ...options, isRunning: (node) => boots.has(node) }, addresses, traffic, failed);
  const clients = nodes.some(declaredBy) ? bindClients(addresses, traffic.proxiesClients, options.dialled) : undefined;
  const containers = new Containers(options, addresses, (node) => boots.get(node)?.holder.pid);
  const boots = new Map<NodeId, Boot>();
  const ending: Promise<void>[] = [];
  const bootIds = mayLosePower ? createBootIds(options) : undefined;
  let isClosed = false;

  return {
    connect(wiring, done) {
      isOpen = true;
      callBack(network.build(wiring), done);
    },
    proxyOpened: network.proxyOpened,
    hostOf: (node) => (declaredBy(node) === undefined ? LOOPBACK : addresses.node(node)),
    route(dialler, node, port) {
      if (declaredBy(node) === undefined) return { host: addresses.loopbackOf(node), port };
      const localAddress = dialler !== node && nodes.includes(dialler) ? addresses.standInFor(dialler) : addresses.router;
      return Object.assign({ host: addresses.node(node), port }, { localAddress });
    },
    diallerOf: (socket) => addresses.ownerOf(socket.remoteAddress ?? ''),
    listens: (node, ports, done) => void network.listens(node, ports).then(() => setImmediate(done), failed),
    clientAddress(node, use) {
      const declared = declaredBy(node);
      // A driver gets the node's own address even if proxies are needed: the router redirects its connections.
      if (traffic.proxiesClients && (declared === undefined || use === 'connect')) return undefined;
      if (declared !== undefined) return { host: addresses.node(node), port: declared.client };
      return { host: LOOPBACK, port: network.clientPortOf(node) ?? 0 };
    },
    client: (thread, context, make) => (clients === undefined ? make(context) : clients.client(thread, context, make)),
    hold(node, command, done) {
      if (isClosed) return void setImmediate(done, new FaultlineError('cluster-closed', `The machine of ${node} has ended with the run.`));
      const boot = getOrInsert(boots, node, () => ({ holder: startBoot(node), holdCount: 0 }));
      boot.holdCount += 1;
      const release = (): void => {
        boot.holdCount -= 1;
        if (boot.holdCount > 0 || boots.get(node) !== boot) return;
        boots.delete(node);
        ending.push(boot.holder.end());
      };
      Promise.all([boot.holder.ready, containers.prepare(node, command, boot.holdCount === 1)]).then(
        () => setImmediate(done, undefined, release),
        (error: unknown) => {
          release();
          // This is no failure of the node that was to start.
          failed(error);
          setImmediate(done, toError(error));
        },
      );
    },
    containerOf: (node) => containers.of(node),
    wrap(node, command) {
      if (command.image !== undefined) return containers.wrap(node, command);
      const { file, args, cwd } = command;
      const user = userOf(node);
      const namespaces = [...namespacesOf(boots.get(node)?.holder.pid), cwd === undefined ? '--wd' : `--wd=${cwd}`];
      // The harness of an ordinary user has all capabilities in its namespaces, and nodes must not inherit them.
      const privileges = user === undefined ? ['--inh-caps=-all'] : [`--reuid=${user.uid}`, `--regid=${user.gid}`, '--clear-groups'];
      return { file: toolPath('nsenter'), args: [...namespaces, '--', toolPath('setpriv'), ...privileges, '--', file, ...args] };
    },
    expose(file) {
      // The mount ends with the work folder.
      const mounted = `${file}.mounted`;
      writeFileSync(mounted, '');
      runTool('mount', ['--bind', file, mounted]);
      return mounted;
    },
    runs(node, pid) {
      const holder = boots.get(node)?.holder.pid;
      const own = holder === undefined ? undefined : readNamespace(holder, 'pid_for_children');
      // The processes that keep the namespace are in the holder's session.
      return own !== undefined && readNamespace(pid, 'pid') === own && readSession(pid) !== holder;
    },
    openPorts: (node) => openPortsAround(network.pidOf(node)),
    async connections(protocol) {
      const pids = new Map(nodes.map((node) => [node, network.pidOf(node)]));
      return protocol === 'tcp' ? tcpLinks(pids, addresses) : unixLinks(pids);
    },
    lostPower: (node) => bootIds?.renew(node),
    close(done) {
      isClosed = true;
      isOpen = false;
      clients?.close();
      for (const { holder } of boots.values()) ending.push(holder.end());
      boots.clear();
      void Promise.all([...ending, network.close()]).then(() => {
        containers.close();
        setImmediate(done);
      });
    },
  };

  function startBoot(node: NodeId): Holder {
    const own = ['--pid', '--fork', '--kill-child', '--ipc', '--mount', '--propagation=slave', '--mount-proc'];
    return startHolder({
      what: `the PID namespace of ${node}`,
      cwd: userOf(node)?.cwd,
      failed: options.failed,
      ...bootIds?.binding(node),
      prefix: [toolPath('nsenter'), `--target=${network.pidOf(node)}`, '--net', '--uts', '--', toolPath('unshare'), ...own, '--'],
    });
  }
}

function fixedAddresses({ nodes, system }: MachinesOptions): Map<NodeId, string> {
  const fixed = new Map<NodeId, string>();
  for (const node of nodes) {
    const { address } = serviceOf(system, node).nodes;
    if (address === undefined) continue;
    if ([...fixed.values()].includes(address))
      throw badInput('address-taken', `expected one node with the address ${address}, got ${node} too`);
    fixed.set(node, address);
  }
  return fixed;
}

/** lmdb-js believes a boot id only if it comes from procfs, and otherwise takes a kill for a reboot. So it is replaced only for power cuts. */
export function hostBootId(): string | undefined {
  return orUndefined(() => readFileSync(BOOT_ID, 'utf8').trim());
}

/** A file for each node, which its holder binds over the kernel's boot id. Undefined if the kernel has none. */
function createBootIds({ nodes, folder }: MachinesOptions) {
  const first = hostBootId();
  if (first === undefined) return undefined;
  const fileOf = (node: NodeId): string => join(folder, `${node}.boot-id`);
  for (const node of nodes) {
    writeFileSync(fileOf(node), `${first}\n`);
    chmodSync(fileOf(node), 0o644);
  }
  return {
    binding: (node: NodeId) => ({ script: `mount --bind "$FILE" ${BOOT_ID}`, variables: { FILE: fileOf(node) } }),
    // In place, so that it needs no space, and a machine that is still held sees it too.
    renew: (node: NodeId) => writeFileSync(fileOf(node), `${randomUUID()}\n`, { flag: 'r+' }),
  };
}
