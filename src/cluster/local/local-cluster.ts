import { mkdirSync, readFileSync, statSync } from 'node:fs';
import type { Socket } from 'node:net';
import { basename, join, resolve } from 'node:path';
import { performance } from 'node:perf_hooks';
import {
  type Done,
  defined,
  FaultlineError,
  type JsonObject,
  type Link,
  type Listening,
  type Ms,
  type NodeId,
  type RunningCluster,
  type RunState,
  type SentFrame,
  type System,
  type ThreadId,
  toError,
} from '../../core/index.ts';
import { type Credentials, createLinkTable } from '../../network/index.ts';
import { type Cluster, type ClusterObserver, isRefusal, refusedNow } from '../cluster.ts';
import { createLocalClock } from './clock.ts';
import { closeWorld } from './close-world.ts';
import { createDrive } from './drive.ts';
import { withFuseDisks } from './fuse-disks.ts';
import { type Guard, removeInside, startGuard } from './guard.ts';
import { createLocalNode, type LocalNode } from './local-node.ts';
import { followTraces, type NodeOutputs, openNodeOutputs } from './log-file.ts';
import { type Machines, type MachinesOptions, withDeclaredPorts } from './machines.ts';
import { createModuleCalls } from './module-calls.ts';
import { createNodeClocks, type NodeClocks } from './node-clocks.ts';
import { type NodeContext, type NodeSecrets, spawnOptionsOf } from './node-context.ts';
import { createNodeDisks, notRestoredCode } from './node-disks.ts';
import { createWorkFolder, findNodeUser, type NodeUser, outsideWorkOf } from './node-user.ts';
import { type Outage, Outages } from './outages.ts';
import { realCapabilities, requirePlatform, withPlatformLimits } from './platform.ts';
import { createPortPool } from './ports.ts';
import { dialledPorts, findHolder } from './procfs.ts';
import { openProxies, type Proxies } from './proxies.ts';
import { probeNode, statusOf } from './readiness.ts';
import { SharedMemory } from './shared-memory.ts';
import { StdioNodes } from './stdio-nodes.ts';

/** Default for `stopTimeoutMs`: how long a node may take to end after SIGTERM. */
const STOP_TIMEOUT_MS: Ms = 5_000;
/** The function of a fault may have to wait for nodes that other faults hold down, so it gets this multiple of `readyTimeoutMs`. */
const CONTROL_TIMEOUT_FACTOR = 6;

export interface LocalClusterOptions {
  /** Identifies this run among all runs on this machine. */
  readonly runId: string;
  /** Contains `trace/`, `logs/` and `work/`. `work/` is removed when the cluster is closed. */
  readonly runFolder: string;
  readonly system: System;
  /** What clients need to reach the nodes. Default: nothing. */
  readonly credentials?: Credentials;
  readonly nodes: readonly NodeId[];
  readonly seed: number;
  /** What the system's `stdio` learns about the run. */
  readonly forStdio?: { readonly config: JsonObject; readonly workload: string };
  readonly readyTimeoutMs: Ms;
  readonly stopTimeoutMs?: Ms;
  /** Every node gets these variables. Their values are masked in its log and trace. */
  readonly secrets?: NodeSecrets;
  /** The run's folder is removed if the controller is killed: nobody wants to read its logs. */
  readonly isTemporary?: boolean;
  /** Gives each node a disk of its own, so that nodes of any program can lose power: a FUSE disk with `machines`, otherwise an image. */
  readonly separateDisks?: boolean;
  /** Gives each node a clock of its own, so that it can be wrong: see `canSetClocks`. */
  readonly separateClocks?: boolean;
  /** Gives each node a machine of its own. Default: the nodes share that of the controller. */
  readonly machines?: ((options: MachinesOptions) => Machines) | undefined;
  /** Path of the compiled guard program. Default: the one of this package. */
  readonly guardProgram?: string;
}

export interface LocalCluster extends Cluster {
  /** CLOCK_MONOTONIC in milliseconds when `clock` is zero. It converts trace times to times of `clock`. */
  readonly monotonicStartMs: number;
  /** The ports of the node's current process, without proxies. Undefined unless the node is up or paused. */
  ports(node: NodeId): Required<Listening> | undefined;
  /** How clients must talk to these ports. */
  readonly scheme: 'http' | 'https';
  /** Connections that nodes have opened to each other without the proxies, so that no network fault strikes them. */
  bypasses(): Link[];
  /** Undefined while the node may run. */
  outageOf(node: NodeId): Outage | undefined;
  /** When this line of the node's log, counted from 1, was written. Undefined if that is not known. */
  logTimeOf(node: NodeId, line: number): Ms | undefined;
  /** Set if the nodes' disks have stopped working although no fault asked for that. */
  diskFailure(): Error | undefined;
}

/** Opens a cluster of real processes: its guard, its folders and the proxies between the nodes. It starts no node. */
export function createLocalCluster(options: LocalClusterOptions, done: (error: Error | undefined, cluster?: LocalCluster) => void): void {
  const runFolder = resolve(options.runFolder);
  try {
    requirePlatform();
    mkdirSync(runFolder, { recursive: true });
  } catch (error) {
    setImmediate(() => done(toError(error)));
    return;
  }
  const { runId, guardProgram, isTemporary = false } = options;
  const folders = [join(runFolder, 'work')];
  startGuard({ runId, runFolder, isTemporary, folders, ...defined({ program: guardProgram }) }, (error, guard) => {
    if (guard === undefined) return done(error);
    openWorld({ ...options, system: withDeclaredPorts(withPlatformLimits(options.system)), runFolder }, guard, done);
  });
}

function openWorld(options: LocalClusterOptions, guard: Guard, opened: (error: Error | undefined, cluster?: LocalCluster) => void): void {
  const { system, nodes, seed, runFolder, runId, credentials = {} } = options;
  const zero = performance.now();
  const clock = createLocalClock(zero);
  /** For timers of the cluster itself. They continue after the run's clock has stopped. */
  const ownClock = createLocalClock(zero);
  const drive = createDrive(() => clock.stop());
  const capabilities = realCapabilities({ privateNamespaces: options.machines !== undefined });
  const table = createLinkTable({ seed, now: () => clock.now(), after: (ms, run) => ownClock.timer(ms, run) });
  const observers = new Set<ClusterObserver>();
  const localNodes = new Map<NodeId, LocalNode>();
  const sharedMemory = new SharedMemory((segment) => guard.segment(segment));
  let proxies: Proxies | undefined;
  const kept = new Map<NodeId, Required<Listening>>();
  /** By sidecar, then by node. */
  const sidecarPorts = new Map<string, Map<NodeId, number>>();
  const portPool = createPortPool();
  const outages = new Outages(ownClock);
  const runState: RunState = {};
  let closing: Done[] | undefined;
  let closed: { readonly error: Error | undefined } | undefined;

  let outputs: NodeOutputs;
  let clocks: NodeClocks | undefined;
  let user: NodeUser | undefined;
  let workFolder: string;
  let machines: Machines | undefined;
  const failed = (error: Error): void => drive.abandon(error);
  try {
    user = findNodeUser(system.user);
    workFolder = createWorkFolder(runFolder, runId, user);
    const dialled = (thread: ThreadId, node: NodeId): void => {
      for (const observer of observers) observer.dialled?.(thread, node);
    };
    machines = options.machines?.({ nodes, system, table, user, folder: workFolder, dialled, failed });
    if (options.separateClocks === true) {
      const isRunning = (node: NodeId): boolean => localNodes.get(node)?.state() === 'up';
      clocks = createNodeClocks(
        { folder: join(runFolder, 'work'), runId, clock: ownClock, isRunning, isPublic: machines !== undefined },
        nodes,
      );
    }
    const { secrets } = options;
    outputs = openNodeOutputs({
      runFolder,
      nodes,
      clock: ownClock,
      expose: system.traced ? machines?.expose : undefined,
      ...(secrets === undefined ? {} : { filter: secrets.filter, isEmpty: secrets.isEmpty }),
    });
  } catch (error) {
    clocks?.close();
    if (user !== undefined) removeInside('/tmp', outsideWorkOf(runId));
    return guard.done(() => opened(toError(error)));
  }
  const hosts = Object.fromEntries(nodes.map((node) => [node, machines?.hostOf(node) ?? '127.0.0.1']));
  const { ports: declared } = system;
  const sidecarPort = (node: NodeId, name: string): number | undefined => declared?.[name] ?? sidecarPorts.get(name)?.get(node);
  /** Nodes that have the same ports dial each other's own addresses. */
  const addresses = (sidecar?: string): Readonly<Record<NodeId, string>> => {
    if (declared === undefined) return proxies?.addresses(sidecar) ?? {};
    const portOf = (node: NodeId): number | undefined => (sidecar === undefined ? declared.peer : sidecarPort(node, sidecar));
    return Object.fromEntries(nodes.map((node) => [node, `${hosts[node]}:${portOf(node)}`]));
  };
  const follower = followTraces(new Map(system.traced ? nodes.map((node) => [node, outputs.of(node).traceFile]) : []), ownClock, (item) => {
    for (const observer of [...observers]) observer.trace?.(item);
  });
  const { stdio: open } = system;
  const stdio =
    open &&
    new StdioNodes({
      ...{ config: system.config, workload: '', ...options.forStdio },
      ...{ open, nodes, seed, table, state: runState, clock: ownClock, isTraced: system.traced, traceZeroMs: clock.monotonicStartMs },
      ...defined({ filter: options.secrets?.filter }),
      traceFile: (node) => outputs.of(node).traceFile,
      isPaused: (node) => localNodes.get(node)?.state() === 'paused',
      failed(error) {
        for (const observer of [...observers]) observer.failed?.(error);
      },
    });
  const nodeContextOf = (node: NodeId): NodeContext => ({
    system,
    credentials,
    seed,
    runId,
    workFolder,
    user,
    runState,
    readyTimeoutMs: options.readyTimeoutMs,
    output: outputs.of(node),
    ...defined({ secrets: options.secrets, stdio }),
    variables: (of) => clocks?.variables(of) ?? {},
    clock: ownClock,
    guard,
    sharedMemory,
    machines,
    hosts,
    peers: (dialler) =>
      declared === undefined
        ? (proxies?.peers(dialler) ?? {})
        : Object.fromEntries(Object.entries(addresses()).filter(([other]) => other !== dialler)),
    addresses: () => addresses(),
    sidecars: (of) =>
      Object.fromEntries([...sidecarPorts.keys()].map((name) => [name, { port: sidecarPort(of, name) ?? 0, addresses: addresses(name) }])),
    ports: (of) => kept.get(of) ?? { client: 0, peer: 0, status: 0 },
    refusals: (of) => proxies?.refusals(of) ?? [],
    setUp(launch, timeoutMs, done) {
      const act = async (running: RunningCluster): Promise<void> => {
        // An earlier set-up may have been interrupted.
        disks.erase(launch);
        await system.setUp?.(launch, running);
        await disks.sync(node);
      };
      return calls.call({ name: `setUp of ${node}`, config: launch.config, timeoutMs, act }, done);
    },
    spawned() {
      outages.end(node);
      proxies?.setRunning(node, true);
    },
    exited() {
      proxies?.setRunning(node, false);
      follower.drain(node);
    },
    died(death, isStarting) {
      if (isStarting && disks.refused(node)) return;
      for (const observer of [...observers]) observer.died?.({ ...death, ...(disks.hasFailed(node) ? { diskFailed: true } : {}) });
    },
    late(start) {
      for (const observer of [...observers]) observer.late?.(start);
    },
  });
  for (const node of nodes) localNodes.set(node, createLocalNode(node, nodeContextOf(node)));
  const ports = (node: NodeId): Required<Listening> | undefined => localNodes.get(node)?.ports();
  const peerPort = (node: NodeId): number | undefined => localNodes.get(node)?.peerPort();
  const pids = (node: NodeId): number[] => (localNodes.get(node)?.trees() ?? []).flatMap((tree) => tree.pids());
  const onFuse = options.separateDisks === true && machines !== undefined && process.env['FAULTLINE_DISK'] !== 'image';
  const ofDisks = { runFolder, seed, fileSystem: system.fileSystem };
  const folders = createNodeDisks({ ...ofDisks, runId, clock: ownClock, separateDisks: options.separateDisks === true && !onFuse, pids });
  const disks = onFuse ? withFuseDisks(folders, { ...ofDisks, nodes }) : folders;
  const calls = createModuleCalls({
    ...{ nodes, guard, clock: ownClock, state: runState, hosts, machines },
    ports: (node) => ports(node) ?? nodeContextOf(node).ports(node),
    addresses: () => addresses(),
    isUp: (node) => localNodes.get(node)?.state() === 'up',
    spawnOptions(node, { env = {} }) {
      options.secrets?.learn?.(env);
      return spawnOptionsOf(node, nodeContextOf(node));
    },
  });
  const questions = new Set<() => void>();
  const sent = (link: Link, frame: SentFrame): void => {
    for (const observer of observers) observer.sent?.(link, frame);
  };
  const diallerOf = (socket: Socket): NodeId | undefined =>
    machines !== undefined
      ? machines.diallerOf(socket)
      : findHolder(socket, new Map([...localNodes].map(([node, localNode]) => [node, [...localNode.trees(), ...calls.trees(node)]])));
  const heard = (thread: ThreadId, node: NodeId): void => {
    for (const observer of observers) observer.heard?.(thread, node);
  };
  openProxies(
    {
      nodes: stdio === undefined ? nodes : [],
      system,
      credentials,
      table,
      portPool,
      machines,
      heard,
      ports,
      peerPort,
      sidecarPort,
      diallerOf,
      sent,
      failed,
    },
    (error, all) => {
      proxies = all;
      if (error !== undefined) return cluster.close(() => opened(error));
      // Each node has a port for clients, one for peers, one for its status, and one for each sidecar.
      const { sidecars = [] } = system;
      portPool.take(nodes.length * (3 + sidecars.length), (none, found) => {
        if (none !== undefined) return cluster.close(() => opened(none));
        const free = [...found];
        const take = (): number => free.pop() ?? 0;
        for (const node of nodes) {
          const { client = take(), peer = take(), status = declared?.client ?? take() } = declared ?? {};
          kept.set(node, { client, peer, status });
        }
        for (const name of sidecars) sidecarPorts.set(name, new Map(nodes.map((node) => [node, take()])));
        if (machines === undefined) return opened(undefined, cluster);
        const reserved = (node: NodeId): number[] => [
          ...Object.values(kept.get(node) ?? {}),
          ...sidecars.flatMap((name) => sidecarPort(node, name) ?? []),
        ];
        machines.connect({ proxyPorts: all.ports(), reserved, portOf: sidecarPort, portPool }, (notBuilt) =>
          notBuilt === undefined ? opened(undefined, cluster) : cluster.close(() => opened(notBuilt)),
        );
      });
    },
  );

  const cluster: LocalCluster = {
    nodes,
    clock,
    links: table,
    capabilities,
    monotonicStartMs: clock.monotonicStartMs,
    ports,
    hosts,
    ...defined({ client: machines?.client }),
    scheme: credentials.ca === undefined ? 'http' : 'https',
    bypasses: () =>
      (declared === undefined ? nodes : []).flatMap((from) => {
        const dialled = dialledPorts(pids(from));
        const others = nodes.filter((to) => to !== from && Object.values(ports(to) ?? {}).some((port) => dialled.has(port)));
        return others.map((to) => ({ from, to }));
      }),
    outageOf: (node) => outages.of(node),
    logTimeOf: (node, line) => outputs.of(node).lines?.timeOf(line),
    diskFailure: disks.failure,
    runState,
    ...(stdio && { endMessages: () => stdio.router.finish() }),
    bootstrap(config, done) {
      if (system.bootstrap === undefined) return done();
      const act = async (running: RunningCluster): Promise<void> => {
        await system.bootstrap?.(running);
        await Promise.all(nodes.map(disks.sync));
      };
      calls.call({ name: 'bootstrap', config, timeoutMs: options.readyTimeoutMs, act }, drive.bound(done));
    },
    control({ name, config, act }, done) {
      const answer = drive.bound(done);
      const timeoutMs = CONTROL_TIMEOUT_FACTOR * options.readyTimeoutMs;
      calls.call({ name, config, timeoutMs, act: async (running) => (await act(running)) ?? null }, (error, result) =>
        answer(error !== undefined && isRefusal(statusOf(error)) ? new FaultlineError(refusedNow, error.message) : error, result),
      );
    },
    rebuild: (node, done) =>
      onNode(node, drive.bound(done), (localNode, answer) => {
        disks.erase(localNode);
        localNode.forgetSetUp();
        setImmediate(answer);
      }),
    start(node, how, done) {
      onNode(node, drive.bound(done), (localNode, answer) => {
        disks.prepare(localNode, (noDisk) => {
          if (noDisk !== undefined) return answer(noDisk);
          localNode.start(how, (error, started) => {
            if (error === undefined) return disks.calls.attach(node, (untraced) => answer(untraced, started));
            answer(error);
          });
        });
      });
    },
    kill: (node, done) => onNode(node, drive.bound(done), (localNode, answer) => localNode.kill(withOutage(node, 'down', answer))),
    stop: (node, done) =>
      onNode(node, drive.bound(done), (localNode, answer) => {
        // A paused node is resumed, so that it can end.
        outages.end(node);
        localNode.stop(options.stopTimeoutMs ?? STOP_TIMEOUT_MS, withOutage(node, 'down', answer));
      }),
    pause: (node, done) =>
      onNode(node, drive.bound(done), (localNode, answer) =>
        withAbility('pause', answer, () => disks.calls.detach(node, () => localNode.pause(withOutage(node, 'paused', answer)))),
      ),
    resume: (node, done) =>
      onNode(node, drive.bound(done), (localNode, answer) => {
        outages.end(node);
        localNode.resume((error) => (error === undefined ? disks.calls.attach(node, answer) : answer(error)));
      }),
    powerCut(victims, done) {
      const answer = drive.bound(done);
      const struck: LocalNode[] = [];
      for (const node of victims) {
        const localNode = localNodeOf(node);
        const wrong = localNode instanceof Error ? localNode : localNode.state() === 'down' ? alreadyDown(node) : undefined;
        if (wrong !== undefined) return void setImmediate(() => answer(wrong));
        if (!(localNode instanceof Error)) struck.push(localNode);
      }
      const events = {
        stopped: (node: NodeId) => outages.begin(node, 'without power', 'stopped'),
        lostPower: (node: NodeId) => proxies?.losePower(node),
        killed: (node: NodeId) => outages.begin(node, 'without power', 'ended'),
      };
      withAbility('power-cut', answer, () =>
        disks.cutPower(struck, events, (error, loss) => {
          if (error !== undefined) for (const { node, state } of struck) if (state() === 'up') outages.end(node);
          // A node that started from a disk which is not restored could lose data through no fault of its own.
          if (error instanceof FaultlineError && error.code === notRestoredCode) failed(error);
          answer(error, loss);
        }),
      );
    },
    skew(node, rule, done) {
      const answer = drive.bound(done);
      if (clocks !== undefined) clocks.set(node, rule, answer);
      else setImmediate(() => answer(new FaultlineError('platform-unsupported', 'This cluster was opened without clocks of its own.')));
    },
    disk: (node, fault, rule, done) =>
      onNode(node, drive.bound(done), (localNode, answer) => {
        if (rule?.kind === 'misdirect') refuse('misdirected-write', answer);
        else disks.set(localNode, fault, rule, answer);
      }),
    diskEffect: (fault) => disks.effect(fault),
    wipe: (node, done) => onNode(node, drive.bound(done), (localNode, answer) => disks.wipe(localNode, answer)),
    lost: (node) => disks.lost(node),
    connect(thread, node) {
      if (proxies === undefined || closing !== undefined) throw isClosed();
      if (stdio !== undefined) return stdio.router.connect(thread, node);
      const connection = proxies.connect(thread, node);
      drive.atFinish(() => connection.close());
      return connection;
    },
    address(thread, node, done) {
      const answer = drive.bound(done);
      if (proxies === undefined || closing !== undefined) setImmediate(() => answer(isClosed()));
      else proxies.address(thread, node, (address) => answer(undefined, address));
    },
    ask(node, probe, done) {
      const answer = drive.bound(done);
      const localNode = localNodeOf(node);
      const listening = ports(node);
      if (localNode instanceof Error) return void setImmediate(() => answer(localNode));
      if (listening === undefined) return void setImmediate(() => answer(notAnswered('node-down', node, 'the node is down')));
      if (stdio !== undefined && 'path' in probe) return stdio.router.ask(node, probe, answer);
      const giveUp = probeNode(
        probe,
        { node, runId, credentials, runState, host: hosts[node], ports: listening, programs: localNode.programs() },
        ownClock,
        (result) => {
          questions.delete(giveUp);
          if ('answer' in result) answer(undefined, result.answer);
          else answer(notAnswered(result.code ?? 'node-silent', node, result.reason));
        },
      );
      questions.add(giveUp);
    },
    observe(observer) {
      observers.add(observer);
      drive.atFinish(() => observers.delete(observer));
    },
    state: (node) => localNodes.get(node)?.state() ?? 'down',
    boot: (node) => localNodes.get(node)?.boot() ?? 0,
    drive: (main, done) => drive.run(main, done),
    close(done) {
      if (closed !== undefined) {
        const { error } = closed;
        return void setImmediate(() => done(error));
      }
      if (closing !== undefined) return void closing.push(done);
      closing = [done];
      drive.abandon(isClosed());
      clock.stop();
      stdio?.router.close();
      for (const giveUp of questions) giveUp();
      calls.abort();
      const dataFolder = (node: NodeId): string | undefined => (disks.hasLostData(node) ? undefined : localNodes.get(node)?.dataFolder);
      const read = (node: NodeId, file: string): Uint8Array | undefined => {
        const folder = dataFolder(node);
        return folder === undefined ? undefined : readSmall(join(folder, basename(file)));
      };
      const ended = (): void => {
        for (const observer of observers) observer.ended?.(read, dataFolder);
      };
      const world = {
        localNodes: [...localNodes.values()],
        disks,
        proxies,
        machines,
        follower,
        ended,
        outputs,
        guard,
        sharedMemory,
        runId,
        runFolder,
        workFolder,
      };
      closeWorld(world, options.stopTimeoutMs ?? STOP_TIMEOUT_MS, (error) => {
        ownClock.stop();
        clocks?.close();
        portPool.release();
        closed = { error };
        for (const waiting of closing ?? []) waiting(error);
      });
    },
  };

  function withOutage(node: NodeId, how: Outage['how'], answer: Done): Done {
    return (error) => {
      if (error === undefined) outages.begin(node, how, how === 'paused' ? 'stopped' : 'ended');
      answer(error);
    };
  }

  function onNode<Answer extends Done>(node: NodeId, answer: Answer, call: (localNode: LocalNode, answer: Answer) => void): void {
    const localNode = localNodeOf(node);
    if (localNode instanceof Error) setImmediate(() => answer(localNode));
    else call(localNode, answer);
  }

  function localNodeOf(node: NodeId): LocalNode | FaultlineError {
    if (closing !== undefined) return isClosed();
    return localNodes.get(node) ?? new FaultlineError('unknown-node', `Expected one of the nodes ${nodes.join(', ')}; got "${node}".`);
  }

  function refuse(kind: string, answer: Done): void {
    withAbility(kind, answer, () => answer());
  }

  function withAbility(kind: string, answer: Done, act: () => void): void {
    const can = capabilities.can(kind);
    if (can === true) act();
    else setImmediate(() => answer(new FaultlineError('platform-unsupported', can)));
  }
}

function alreadyDown(node: NodeId): FaultlineError {
  return new FaultlineError('node-down', `A power-cut strikes running nodes, but ${node} is down.`);
}

function notAnswered(code: string, node: NodeId, got: string): FaultlineError {
  return new FaultlineError(code, `Expected an answer of ${node}; got: ${got}. Its log may show why.`, { cause: got });
}

function isClosed(): FaultlineError {
  return new FaultlineError('cluster-closed', 'The cluster is closed, and accepts no more calls.');
}

/** A longer file of a node is not read after the run. */
const READ_BYTES_MAX = 64 * 1024 * 1024;

/** Nothing if there is no such file, undefined if it is too large. */
function readSmall(path: string): Uint8Array | undefined {
  const { size } = statSync(path, { throwIfNoEntry: false }) ?? { size: 0 };
  if (size > READ_BYTES_MAX) return undefined;
  return size === 0 ? new Uint8Array() : readFileSync(path);
}
