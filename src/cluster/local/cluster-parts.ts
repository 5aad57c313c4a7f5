/** Opens and closes what a cluster of real processes consists of. */
import { dirname, join } from 'node:path';
import { performance } from 'node:perf_hooks';
import {
  type Done,
  defined,
  disksUsedBy,
  FaultlineError,
  forAll,
  isTraced,
  type JsonObject,
  type Ms,
  type NodeId,
  type ResolvedSystem,
  type RunState,
  serviceOf,
  stdioOf,
  type ThreadId,
} from '../../core/index.ts';
import { type Credentials, createLinkTable, type LinkTable, type ServiceCredentials } from '../../network/index.ts';
import type { ClusterObserver } from '../cluster.ts';
import { AssertionFiles } from './assertion-files.ts';
import { BootIds } from './boot-ids.ts';
import { createLocalClock, type LocalClock } from './clock.ts';
import { callBack, createDrive, type Drive } from './drive.ts';
import { withFuseDisks } from './fuse-disks.ts';
import { type Guard, removeInside, SWEEP_MAX_MS, sweepRun } from './guard.ts';
import type { LocalNode } from './local-node.ts';
import { followTraces, type NodeOutputs, openNodeOutputs, type TraceFollower } from './log-file.ts';
import type { Machines, MachinesOptions } from './machines.ts';
import { NodeAddresses } from './node-addresses.ts';
import { createNodeClocks, type NodeClocks } from './node-clocks.ts';
import { type KeptCluster, type NodeContext, type NodeSecrets, nodeFolders } from './node-context.ts';
import { createNodeDisks, type NodeDisks } from './node-disks.ts';
import { createWorkFolder, findNodeUser, outsideWorkOf } from './node-user.ts';
import { Outages } from './outages.ts';
import type { DiskMethod } from './platform.ts';
import { createPortPool, type PortPool } from './ports.ts';
import type { NodeProcess } from './process.ts';
import type { Proxies } from './proxies.ts';
import { withSharing } from './shared-disks.ts';
import { SharedMemory } from './shared-memory.ts';
import { StdioNodes } from './stdio-nodes.ts';

/** Default for `stopTimeoutMs`: how long a node may take to end after SIGTERM. */
const STOP_TIMEOUT_MS: Ms = 5_000;

export interface LocalClusterOptions {
  /** Identifies this run among all runs on this machine. */
  readonly runId: string;
  /** Contains `trace/`, `logs/` and `work/`. `work/` is removed when the cluster is closed. */
  readonly runFolder: string;
  /** Used in place of `trace/`. */
  readonly traceFolder?: string;
  readonly system: ResolvedSystem;
  /** What clients need to reach the nodes. Default: nothing. */
  readonly credentials?: ServiceCredentials;
  readonly nodes: readonly NodeId[];
  readonly seed: number;
  /** What the system's `stdio` learns about the run. */
  readonly forStdio?: { readonly config: JsonObject; readonly workload: string };
  readonly readyTimeoutMs: Ms;
  /** The services whose nodes get less time than that, by name. */
  readonly readyTimeoutMsOf?: Readonly<Record<string, Ms>> | undefined;
  readonly stopTimeoutMs?: Ms;
  /** Every node gets these variables. Their values are masked in its log and trace. */
  readonly secrets?: NodeSecrets;
  /** The run's folder is removed if the harness is killed: nobody wants to read its logs. */
  readonly isTemporary?: boolean;
  /** See `chooseDiskMethod`. Default: `folder`. */
  readonly diskMethod?: DiskMethod;
  /** Gives each node a clock of its own, so that it can be wrong: see `canSetClocks`. */
  readonly separateClocks?: boolean;
  /** Gives each node a machine of its own. Default: the nodes share that of the harness. */
  readonly machines?: ((options: MachinesOptions) => Machines) | undefined;
  readonly kept?: KeptCluster | undefined;
  /** Path of the compiled guard program. Default: the one of this package. */
  readonly guardProgram?: string;
}

/** The parts that exist only in memory. */
interface Bookkeeping extends Omit<LocalClusterOptions, 'machines'> {
  credentialsOf(node: NodeId): Credentials;
  readonly guard: Guard;
  readonly runClock: LocalClock;
  /** For timers of the cluster itself. They continue after the run's clock has stopped. */
  readonly clock: LocalClock;
  readonly drive: Drive;
  readonly table: LinkTable;
  readonly observers: Set<ClusterObserver>;
  /** Empty until the proxies are open. */
  readonly localNodes: Map<NodeId, LocalNode>;
  /** The commands that functions of the system run now, each with its node. */
  readonly commands: Map<NodeProcess, NodeId>;
  /** Each function gives up a probe that still waits for its answer. */
  readonly probes: Set<() => void>;
  readonly sharedMemory: SharedMemory;
  readonly portPool: PortPool;
  readonly outages: Outages;
  readonly bootIds: BootIds;
  readonly runState: RunState;
  readonly stopTimeoutMs: Ms;
}

export interface ClusterParts
  extends Bookkeeping,
    Pick<MachinesOptions, 'userOf'>,
    Pick<NodeContext, 'workFolder' | 'machines' | 'clocks' | 'stdio'> {
  readonly assertions: AssertionFiles;
  readonly outputs: NodeOutputs;
  readonly addresses: NodeAddresses;
  readonly hosts: NodeAddresses['hosts'];
  readonly follower: TraceFollower;
  readonly disks: NodeDisks;
}

/** Opens everything that the proxies and the nodes need. If it throws, it has removed what it had made outside the run's folder. */
export function openParts(options: LocalClusterOptions, guard: Guard): ClusterParts {
  const base = createBookkeeping(options, guard);
  const { system, nodes, clock, observers } = base;
  const places = openPlaces(base, options.machines);
  const traceFile = (node: NodeId): string => places.outputs.of(node).traceFile;
  const addresses = new NodeAddresses(nodes, system, places.machines);
  const traced = nodes.filter((node) => serviceOf(system, node).observation.traced);
  const follower = followTraces(new Map(traced.map((node) => [node, traceFile(node)])), clock, (item) => {
    for (const observer of [...observers]) observer.trace?.(item);
  });
  return { ...base, ...places, addresses, hosts: addresses.hosts, follower, stdio: openStdio(base, traceFile), disks: openDisks(base) };
}

function createBookkeeping({ machines: _, ...options }: LocalClusterOptions, guard: Guard): Bookkeeping {
  const { kept } = options;
  const zero = performance.now() - (kept?.startMs ?? 0);
  const runClock = createLocalClock(zero);
  const clock = createLocalClock(zero);
  return {
    ...options,
    credentialsOf: (node) => options.credentials?.get(serviceOf(options.system, node).name) ?? {},
    stopTimeoutMs: options.stopTimeoutMs ?? STOP_TIMEOUT_MS,
    guard,
    runClock,
    clock,
    drive: createDrive(() => runClock.stop()),
    table: createLinkTable({ seed: options.seed, now: () => runClock.now(), after: (ms, run) => clock.timer(ms, run) }),
    observers: new Set(),
    localNodes: new Map(),
    commands: new Map(),
    probes: new Set(),
    sharedMemory: new SharedMemory((segment) => guard.segment(segment)),
    portPool: createPortPool(kept !== undefined),
    outages: new Outages(clock),
    bootIds: new BootIds(),
    runState: kept?.state ?? {},
  };
}

/** The user, folders, machines, clocks and output files of the nodes. */
function openPlaces(base: Bookkeeping, createMachines: LocalClusterOptions['machines']) {
  const { system, nodes, runId, runFolder, table, clock, secrets, observers, localNodes } = base;
  const users = new Map(system.services.map((service) => [service, findNodeUser(service.nodes.user)]));
  const userOf = (node: NodeId) => users.get(serviceOf(system, node));
  const user = [...users.values()].find((each) => each !== undefined);
  let clocks: NodeClocks | undefined;
  try {
    const workFolder = base.kept?.workFolder ?? createWorkFolder(runFolder, runId, user);
    const dialled = (thread: ThreadId, node: NodeId): void => {
      for (const observer of observers) observer.dialled?.(thread, node);
    };
    const scratch = base.kept === undefined ? workFolder : join(runFolder, 'work');
    const assertions = new AssertionFiles(scratch, userOf);
    const machines = createMachines?.({
      nodes,
      system,
      table,
      userOf,
      folder: workFolder,
      scratch,
      dialled,
      failed: base.drive.abandon,
      dataFolderOf: (node) => nodeFolders(node, workFolder).dataFolder,
      assertionsFolderOf: (node) => assertions.folderOf(node),
    });
    if (base.separateClocks === true) {
      const isRunning = (node: NodeId): boolean => localNodes.get(node)?.state() === 'up';
      const pids = (node: NodeId): number[] => localNodes.get(node)?.pids() ?? [];
      clocks = createNodeClocks(
        { folder: join(runFolder, 'work'), runId, clock, isRunning, pids, isPublic: machines !== undefined },
        nodes,
      );
    }
    const expose = isTraced(system) ? machines?.expose : undefined;
    const outputs = openNodeOutputs({
      runFolder,
      nodes,
      clock,
      expose,
      traceFolder: base.traceFolder,
      openLogFilter: secrets && (secrets.openLogFilter ?? (() => secrets.filter)),
      // A launch command may still bring a secret, but by then it has been given the path of the trace.
      traceFilter: secrets?.isEmpty?.() === true ? undefined : (secrets?.traceFilter ?? secrets?.filter),
    });
    return { userOf, workFolder, machines, clocks, outputs, assertions };
  } catch (error) {
    clocks?.close();
    if (user !== undefined) removeInside('/tmp', outsideWorkOf(runId));
    throw error;
  }
}

function openStdio(base: Bookkeeping, traceFile: (node: NodeId) => string): StdioNodes | undefined {
  const { system, nodes, seed, table, clock, forStdio = { config: system.config, workload: '' } } = base;
  const open = stdioOf(system);
  if (open === undefined) return undefined;
  return new StdioNodes({
    ...forStdio,
    open,
    nodes,
    seed,
    table,
    clock,
    state: base.runState,
    isTraced: isTraced(system),
    traceZeroMs: base.runClock.monotonicStartMs,
    ...defined({ filter: base.secrets?.filter }),
    traceFile,
    isPaused: (node) => base.localNodes.get(node)?.state() === 'paused',
    failed(error) {
      for (const observer of [...base.observers]) observer.failed?.(error);
    },
  });
}

function openDisks({ diskMethod, runId, runFolder, seed, clock, nodes, localNodes, system, secrets }: Bookkeeping): NodeDisks {
  const fileSystemOf = (node: NodeId) => serviceOf(system, node).nodes.fileSystem;
  const pids = (node: NodeId): number[] => localNodes.get(node)?.pids() ?? [];
  const folders = createNodeDisks({ runId, runFolder, seed, fileSystemOf, clock, separateDisks: diskMethod === 'image', pids });
  const guestsOf = (node: NodeId): NodeId[] =>
    nodes.filter((other) => other !== node && localNodes.get(other)?.state() !== 'down' && disksUsedBy(system, other).includes(node));
  const hasSecrets = (): boolean => secrets !== undefined && secrets.isEmpty?.() !== true;
  const disks = diskMethod === 'fuse' ? withFuseDisks(folders, { runFolder, seed, fileSystemOf, nodes, guestsOf, hasSecrets }) : folders;
  return withSharing(disks, system, localNodes);
}

/**
 * Closes a cluster in this order: nodes, other processes of the run, shared memory, the rest of their traces, disks, proxies, machines, temporary folders, and the
 * guard last. It continues after a failure, and reports the first one. Calls `ended` when nothing changes the nodes' traces and files any more.
 */
export function closeParts(parts: ClusterParts, proxies: Proxies, ended: () => void, done: Done): void {
  const { localNodes, disks, machines, follower, outputs, guard, sharedMemory, runId, runFolder, workFolder, stopTimeoutMs } = parts;
  let failure: Error | undefined;
  const note = (error: Error | undefined): void => {
    failure ??= error;
  };
  const closeNode = (localNode: LocalNode, closed: () => void): void =>
    localNode.close(stopTimeoutMs, (error) => {
      note(error);
      closed();
    });
  disks.calls.close(() => closeNodes([...localNodes.values()]));

  function closeNodes(left: readonly LocalNode[]): void {
    if (left.length === 0) return sweepAll();
    const next = nextToStop(left, parts);
    forAll(next, closeNode, () => closeNodes(left.filter((localNode) => !next.includes(localNode))));
  }

  function sweepAll(): void {
    callBack(sweepRun(runId, sharedMemory), (_, survivors = []) => closeRest(survivors));
  }

  function closeRest(survivors: readonly number[]): void {
    if (survivors.length > 0) note(notSwept(survivors));
    follower.close();
    note(parts.assertions.moveToLogs((node) => outputs.of(node).logFile));
    ended();
    disks.close(() => proxies.close(() => (machines === undefined ? clear() : machines.close(clear))));
  }

  function clear(): void {
    const work = join(runFolder, 'work');
    note(outputs.close());
    if (!removeInside(runFolder, work)) note(notRemoved(work));
    if (workFolder !== work && parts.kept === undefined && !removeInside(dirname(workFolder), workFolder)) note(notRemoved(workFolder));
    guard.done(() => {
      parts.clock.stop();
      parts.clocks?.close();
      parts.portPool.release();
      done(failure);
    });
  }
}

/** A service stops before those that it needs or has dialled, or it would lose them while it stops. A cycle of them stops at once. */
function nextToStop(left: readonly LocalNode[], { system, table }: ClusterParts): readonly LocalNode[] {
  const links = table.used();
  const uses = (from: NodeId, to: NodeId): boolean => {
    const user = serviceOf(system, from);
    const used = serviceOf(system, to);
    const hasDialled = links.some((link) => link.from === from && link.to === to);
    return user !== used && (hasDialled || user.layout.needs?.includes(used.name) === true);
  };
  const unused = left.filter(({ node }) => !left.some((other) => other.state() !== 'down' && uses(other.node, node)));
  return unused.length === 0 ? left : unused;
}

function notSwept(pids: readonly number[]): FaultlineError {
  const got = `processes ${pids.join(', ')} still carry this run's id after ${SWEEP_MAX_MS} ms of SIGKILL`;
  return new FaultlineError('processes-left', `Expected no process of the run to be left; got: ${got}. Look at them with ps.`);
}

function notRemoved(folder: string): FaultlineError {
  return new FaultlineError(
    'folder-left',
    `Expected the temporary folder ${folder} to be removed, but it could not be. Remove it by hand.`,
  );
}
