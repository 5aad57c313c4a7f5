import { mkdirSync, readFileSync, statSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import {
  type Done,
  defined,
  FaultlineError,
  getOrInsert,
  type Link,
  type Listening,
  type Ms,
  type NodeId,
  nodesPoweredWith,
  type RunningCluster,
  serviceOf,
  toError,
  type UsedImage,
} from '../../core/index.ts';
import type { Disks, Processes } from '../capabilities.ts';
import { type Cluster, type ClusterObserver, type NodeDeath, unknownNode } from '../cluster.ts';
import { type ClusterParts, closeParts, type LocalClusterOptions, openParts } from './cluster-parts.ts';
import { asLateCrash } from './crash-watch.ts';
import { callBack } from './drive.ts';
import { noGuard, startGuard } from './guard.ts';
import { createLocalNode, type LocalNode } from './local-node.ts';
import type { PortLink } from './machines.ts';
import { controlCall, createModuleCalls, type ModuleCalls } from './module-calls.ts';
import { NodeContainers, whyNoCrash } from './node-containers.ts';
import { type NodeContext, prepareCommand, spawnOptionsOf } from './node-context.ts';
import { notRestoredCode } from './node-disks.ts';
import type { Outage } from './outages.ts';
import { realCapabilities, requirePlatform } from './platform.ts';
import { RUN_VARIABLE } from './process-tree.ts';
import { dialledPorts, findHolder, readProcesses } from './procfs.ts';
import { openProxies, type Proxies } from './proxies.ts';
import { notAnswered, probeNode, readyBound } from './readiness.ts';
import type { RealCluster } from './real-cluster.ts';
import { identifyProgram } from './running-program.ts';
import { WrittenData } from './written-data.ts';

/** A program is in a crash loop if it has failed this often, and has never since its first failure run for `LASTING_MS`. */
const CRASH_LOOP_FAILURES_MIN = 3;
const LASTING_MS: Ms = 5000;

export interface LocalCluster extends RealCluster {
  readonly processes: Processes;
  readonly disks: Disks;
  /** The ports of the node's current process, without proxies. Undefined unless the node is up or paused. */
  ports(node: NodeId): Required<Listening> | undefined;
  /** How clients must talk to the ports of this node. */
  schemeOf(node: NodeId): 'http' | 'https';
  /** Connections that nodes have opened to each other without the proxies, so that no network fault affects them. */
  bypasses(): Promise<Link[]>;
  /** Connections to ports of containers that nothing declares. Only partitions affect them. */
  undeclaredLinks(protocol: 'tcp' | 'unix'): Promise<PortLink[]>;
  /** Undefined if no node has run an image. */
  images(): UsedImage[] | undefined;
  /** See `RunSummary`. */
  restarts(): Record<NodeId, number> | undefined;
  /** By node: the folders in which it wrote, and which its last power cut did not reach. */
  unaffectedFolders(): ReadonlyMap<NodeId, readonly string[]>;
  /** A worker that has failed again and again up to now. No probe shows that, because a worker is ready at once. */
  workerInCrashLoop(): NodeId | undefined;
}

/** A cluster whose proxies are open. */
interface OpenCluster extends ClusterParts {
  readonly proxies: Proxies;
  readonly calls: ModuleCalls;
  readonly containers: NodeContainers;
  readonly writtenData: WrittenData;
  /** How and when the programs of each node have ended, if `restart` has started them again. */
  readonly ends: Map<NodeId, { readonly how: string; readonly atMs: Ms }[]>;
  /** The nodes that have turned out to be one-shot scripts. */
  readonly finished: Set<NodeId>;
  /** Set by the first call of `close`: the callbacks that wait for its end, and then its result. */
  closing?: Done[];
  closed?: { readonly error: Error | undefined };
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
  const start: typeof startGuard = options.kept === undefined ? startGuard : (_, started) => setImmediate(started, undefined, noGuard);
  start({ runId, runFolder, isTemporary, folders, ...defined({ program: guardProgram }) }, (error, guard) => {
    if (guard === undefined) return done(error);
    let parts: ClusterParts;
    try {
      parts = openParts({ ...options, runFolder }, guard);
    } catch (failure) {
      return guard.done(() => done(toError(failure)));
    }
    openProxiesOf(parts, (notOpen, proxies) => {
      const open: OpenCluster = {
        ...parts,
        proxies,
        calls: moduleCallsOf(parts, proxies),
        containers: new NodeContainers(parts, proxies),
        writtenData: new WrittenData(parts.runClock, parts.table),
        ends: new Map(),
        finished: new Set(),
      };
      for (const node of open.nodes) open.localNodes.set(node, createLocalNode(node, nodeContextOf(open, node)));
      const conclude: Done = (failure) => (failure === undefined ? done(undefined, clusterOf(open)) : close(open, () => done(failure)));
      if (notOpen === undefined) connectNodes(open, conclude);
      else conclude(notOpen);
    });
  });
}

function openProxiesOf(parts: ClusterParts, done: (error: Error | undefined, proxies: Proxies) => void): void {
  const { localNodes, commands, observers, machines } = parts;
  const treesOf = ({ node, trees }: LocalNode) => [...trees(), ...[...commands].flatMap(([{ tree }, of]) => (of === node ? [tree] : []))];
  openProxies(
    {
      ...parts,
      nodes: parts.stdio === undefined ? parts.nodes : [],
      ports: (node) => localNodes.get(node)?.ports(),
      peerPort: (node) => localNodes.get(node)?.listening()?.peer,
      sidecarPort: (node, name) => parts.addresses.namedPort(node, name) ?? localNodes.get(node)?.listening()?.[name as keyof Listening],
      diallerOf: (socket) =>
        machines === undefined
          ? findHolder(socket, new Map([...localNodes].map(([node, localNode]) => [node, treesOf(localNode)])))
          : machines.diallerOf(socket),
      heard(thread, node) {
        for (const observer of observers) observer.heard?.(thread, node);
      },
      sent(link, frame) {
        for (const observer of observers) observer.sent?.(link, frame);
      },
      failed: parts.drive.abandon,
    },
    done,
  );
}

function moduleCallsOf(parts: ClusterParts, proxies: Proxies): ModuleCalls {
  const { localNodes, addresses } = parts;
  return createModuleCalls({
    ...parts,
    state: parts.runState,
    ports: (node) => localNodes.get(node)?.ports() ?? addresses.ports(node),
    addresses: () => addresses.shared(proxies),
    isUp: (node) => localNodes.get(node)?.state() === 'up',
    complete: (node, command) => prepareCommand(command, serviceOf(parts.system, node)),
    spawnOptions(node, { env = {} }) {
      parts.secrets?.learn?.(env);
      return spawnOptionsOf(node, { ...parts, user: parts.userOf(node), output: parts.outputs.of(node) });
    },
  });
}

function nodeContextOf(open: OpenCluster, node: NodeId): NodeContext {
  const { addresses, proxies, disks, observers } = open;
  const service = serviceOf(open.system, node);
  const readyTimeoutMs = open.readyTimeoutMsOf?.[service.name] ?? open.readyTimeoutMs;
  const notify = (call: (observer: ClusterObserver) => void): void => [...observers].forEach(call);
  return {
    ...open,
    service,
    user: open.userOf(node),
    credentials: open.credentialsOf(node),
    readyTimeoutMs,
    otherPorts: () => (service.layout.dialledPorts.includes('client') ? addresses.otherPorts(proxies, node) : undefined),
    output: open.outputs.of(node),
    peers: () => addresses.peers(proxies, node),
    addresses: () => addresses.shared(proxies),
    sidecars: () => addresses.sidecars(proxies, node),
    ports: () => addresses.ports(node),
    refusals: () => proxies.refusals(node),
    setUp(launch, bound, done) {
      const act = async (running: RunningCluster): Promise<void> => {
        // An earlier set-up may have been interrupted.
        disks.erase(launch);
        open.secrets?.launched?.(launch);
        await service.nodes.setUp?.(launch, running);
        await disks.sync(node);
        open.kept?.didSetUp?.(node);
      };
      return open.calls.call({ name: `setUp of ${node}`, config: launch.config, bound, act }, done);
    },
    spawned() {
      disks.changed?.(node, 'starting');
      open.outages.end(node);
      noteStart(open, node);
      open.containers.explainWait(node);
      proxies.setRunning(node, true);
      open.containers.refuseUntilOpen(node);
      open.containers.beginStartPeriod(node, readyTimeoutMs);
    },
    signalled: (change) => disks.changed?.(node, change),
    exited() {
      disks.changed?.(node, 'ended');
      open.containers.endRefusal(node);
      proxies.setRunning(node, false);
      open.follower.drain(node);
    },
    restarted({ how }) {
      getOrInsert(open.ends, node, () => []).push({ how, atMs: open.clock.now() });
      noteStart(open, node);
      open.containers.refuseUntilOpen(node);
      open.containers.beginStartPeriod(node, readyTimeoutMs);
    },
    isServer: () => open.containers.isServer(node),
    finished() {
      open.finished.add(node);
      // As with a job, what it has written to shared volumes is part of the set-up.
      disks.sync(node).catch(open.drive.abandon);
      notify((observer) => observer.finished?.(node));
    },
    died(death, isStarting) {
      const noCrash = whyNoCrash(death);
      if (noCrash !== undefined) return open.drive.abandon(noCrash);
      if (isStarting && disks.refused(node)) return;
      const late = open.drive.isOver() ? asLateCrash(death, open.clock.now()) : undefined;
      if (late !== undefined) return notify((observer) => observer.crashed?.(late));
      const seen: NodeDeath = { ...death, ...(isStarting && { isStarting }), ...(disks.hasFailed(node) ? { diskFailed: true } : {}) };
      notify((observer) => observer.died?.(seen));
    },
    crashed: (crash) => notify((observer) => observer.crashed?.(crash)),
    forced: (stop) => notify((observer) => observer.forced?.(stop)),
    late: (start) => notify((observer) => observer.late?.(start)),
  };
}

/** Reserves the nodes' ports, and builds the network between their machines. */
function connectNodes({ addresses, portPool, machines, proxies }: OpenCluster, done: Done): void {
  addresses.reserve(portPool, (error) => {
    if (error !== undefined || machines === undefined) return done(error);
    const portOf = (node: NodeId, name: string) => addresses.namedPort(node, name);
    const reserved = (node: NodeId) => addresses.allPorts(node);
    machines.connect({ proxyPorts: proxies.ports(), dialledPorts: proxies.dialledPorts, reserved, portOf, portPool }, done);
  });
}

function noteStart({ localNodes, writtenData }: OpenCluster, node: NodeId): void {
  const localNode = localNodes.get(node);
  if (localNode !== undefined) writtenData.started(localNode);
}

function clusterOf(open: OpenCluster): LocalCluster {
  const { nodes, runClock, machines, stdio, localNodes, observers, clocks, drive } = open;
  return {
    nodes,
    clock: runClock,
    links: open.table,
    capabilities: capabilitiesOf(open),
    monotonicStartMs: runClock.monotonicStartMs,
    hosts: open.hosts,
    processEnv: { [RUN_VARIABLE]: open.runId },
    commandFor(node, command) {
      const marks = { [RUN_VARIABLE]: open.runId };
      const own = { ...command, env: { ...command.env, ...open.assertions.variables(node), ...marks } };
      if (command.inContainer !== true) return own;
      const wrapped = localNodes.get(node)?.state() === 'up' ? machines?.containerOf(node)?.exec(own) : undefined;
      return wrapped && { ...wrapped, env: { ...wrapped.env, ...marks } };
    },
    images: () => open.containers.images(),
    restarts: () => (open.ends.size === 0 ? undefined : Object.fromEntries([...open.ends].map(([node, all]) => [node, all.length]))),
    remarks: () => exitRemarks(open),
    startPeriodOf: (node) => open.containers.startPeriodOf(node),
    unaffectedFolders: () => open.containers.unaffectedFolders(),
    workerInCrashLoop: () => nodes.find((node) => isInCrashLoop(open, node)),
    directAddress(node) {
      const port = localNodes.get(node)?.ports()?.client;
      return port === undefined ? undefined : { host: open.hosts[node] ?? '', port };
    },
    runState: open.runState,
    schemeOf: (node) => (open.credentialsOf(node).ca === undefined ? 'http' : 'https'),
    ...defined({ client: machines?.client }),
    ...(stdio && { endMessages: () => stdio.router.finish() }),
    ...systemCalls(open),
    start: startCall(open),
    processes: processCalls(open),
    disks: diskCalls(open),
    clocks:
      clocks === undefined
        ? 'it was opened without separate clocks'
        : { skew: (node, rule, done) => clocks.set(node, rule, drive.bound(done)) },
    lost: (node) => (open.finished.has(node) ? `${node} has finished` : open.disks.lost(node)),
    diskFailure: open.disks.failure,
    ...clientCalls(open),
    watchLogs(listener) {
      const removals = nodes.map((node) => open.outputs.of(node).lines?.watch(drive.bound((line) => listener(node, line))));
      return () => {
        for (const remove of removals) remove?.();
      };
    },
    ports: (node) => localNodes.get(node)?.ports(),
    state: (node) => localNodes.get(node)?.state() ?? 'down',
    boot: (node) => localNodes.get(node)?.boot() ?? 0,
    bypasses: () => bypassesOf(open),
    undeclaredLinks: (protocol) => open.containers.undeclaredLinks(protocol),
    outageOf: (node) => open.outages.of(node),
    explainMissedProcess: (node) =>
      `A process that serves for ${node} is no descendant of its command, so kills, pauses and power cuts miss it. Let \`launch\` start the server itself, not through Docker, systemd or ssh.`,
    logTimeOf: (node, line) => open.outputs.of(node).lines?.timeOf(line),
    observe(observer) {
      observers.add(observer);
      drive.atFinish(() => observers.delete(observer));
    },
    drive: drive.run,
    close: (done) => close(open, done),
  };
}

async function identifyNodeProgram({ localNodes, machines }: OpenCluster, node: NodeId): Promise<string | undefined> {
  const localNode = localNodes.get(node);
  const command = localNode?.command();
  if (localNode === undefined || command === undefined || localNode.state() === 'starting') return undefined;
  const program = await identifyProgram(localNode.pids(), command);
  if (program === undefined || localNode.command() !== command) return undefined;
  return `${machines?.containerOf(node)?.image.digest ?? ''}\n${program}`;
}

function systemCalls({ system, nodes, disks, calls, drive, readyTimeoutMs }: OpenCluster): Pick<Cluster, 'bootstrap' | 'control'> {
  return {
    bootstrap(node, config, done) {
      const { name, nodes: how, layout } = serviceOf(system, node);
      const { bootstrap } = how;
      if (bootstrap === undefined) return done();
      const act = async (running: RunningCluster): Promise<void> => {
        await bootstrap(running);
        await Promise.all((layout.nodes ?? nodes).map(disks.sync));
      };
      calls.call(
        { name: system.services.length === 1 ? 'bootstrap' : `the set-up of ${name}`, config, bound: readyBound(readyTimeoutMs), act },
        drive.bound(done),
      );
    },
    control: (control, done) => controlCall(calls.call, readyTimeoutMs, control, drive.bound(done)),
  };
}

function startCall(open: OpenCluster): Cluster['start'] {
  const { disks } = open;
  return (node, how, done) =>
    onNode(open, node, done, (localNode, answer) =>
      disks.prepare(localNode, (noDisk) => {
        if (noDisk !== undefined) return answer(noDisk);
        localNode.start(how, (error, started) => {
          if (error !== undefined) return answer(open.finished.has(node) ? undefined : error);
          open.containers.endRefusal(node);
          if (localNode.state() === 'up') disks.changed?.(node, 'up');
          open.containers.whenDurable(node, (unsynced) =>
            unsynced === undefined ? disks.calls.attach(node, (untraced) => answer(untraced, started)) : answer(unsynced),
          );
        });
      }),
    );
}

function processCalls(open: OpenCluster): Processes {
  const { disks, outages, drive } = open;
  const withOutage =
    (node: NodeId, how: Outage['how'], answer: Done): Done =>
    (error) => {
      if (error === undefined) outages.begin(node, how, how === 'paused' ? 'stopped' : 'ended');
      if (how === 'paused' || disks.whenSettled === undefined) answer(error);
      else disks.whenSettled(() => answer(error));
    };
  return {
    kill: (node, done) => onNode(open, node, done, (localNode, answer) => localNode.kill(withOutage(node, 'down', answer))),
    stop: (node, done) =>
      onNode(open, node, done, (localNode, answer) => {
        // A paused node is resumed, so that it can end.
        outages.end(node);
        localNode.stop(open.stopTimeoutMs, withOutage(node, 'down', answer));
      }),
    pause: (node, done) =>
      onNode(open, node, done, (localNode, answer) =>
        withAbility(open, 'pause', answer, () => disks.calls.detach(node, () => localNode.pause(withOutage(node, 'paused', answer)))),
      ),
    resume: (node, done) =>
      onNode(open, node, done, (localNode, answer) => {
        outages.end(node);
        localNode.resume((error) => (error === undefined ? disks.calls.attach(node, answer) : answer(error)));
      }),
    identifyProgram(node, done) {
      const answer = drive.bound(done);
      callBack(identifyNodeProgram(open, node), (_, program) => answer(program));
    },
  };
}

function diskCalls(open: OpenCluster): Disks {
  const { disks, outages, proxies, drive } = open;
  return {
    powerCut(victims, done) {
      const answer = drive.bound(done);
      const affected: LocalNode[] = [];
      for (const node of victims) {
        const localNode = localNodeOf(open, node);
        const wrong = localNode instanceof Error ? localNode : localNode.state() === 'down' ? alreadyDown(node) : undefined;
        if (wrong !== undefined) return void setImmediate(() => answer(wrong));
        if (!(localNode instanceof Error)) affected.push(localNode);
      }
      const hasData: NodeId[] = [];
      const events = {
        stopped: (node: NodeId) => outages.begin(node, 'without power', 'stopped'),
        lostPower: (node: NodeId) => proxies.losePower(node),
        killed(node: NodeId) {
          outages.begin(node, 'without power', 'ended');
          open.machines?.lostPower(node);
          open.bootIds.renew(node);
        },
        async beforeLoss() {
          for (const victim of affected) if (await open.writtenData.inspect(victim)) hasData.push(victim.node);
        },
      };
      const cut = (): void =>
        disks.cutPower(affected, events, (error, loss) => {
          if (error !== undefined) for (const { node, state } of affected) if (state() === 'up') outages.end(node);
          // A node that started from a disk which is not restored could lose data through no fault of its own.
          if (error instanceof FaultlineError && error.code === notRestoredCode) drive.abandon(error);
          if (loss === undefined) answer(error);
          else answer(error, loss, hasData);
        });
      withAbility(open, 'power-cut', answer, () =>
        open.containers.requireData(victims, (none) => (none === undefined ? cut() : answer(none))),
      );
    },
    setRule: (node, fault, rule, done) =>
      onNode(open, node, done, (localNode, answer) => {
        if (rule?.kind === 'misdirect') withAbility(open, 'misdirected-write', answer, answer);
        else disks.set(localNode, fault, rule, answer);
      }),
    effect: (fault) => disks.effect(fault),
    wipe: (node, done) => onNode(open, node, done, (localNode, answer) => disks.wipe(localNode, answer)),
    hasFailed: (node) => disks.hasFailed(node),
    rebuild: (node, done) =>
      onNode(open, node, done, (localNode, answer) => {
        disks.erase(localNode);
        localNode.forgetSetUp();
        open.containers.forget(node);
        open.writtenData.forget(node);
        setImmediate(answer);
      }),
    noteLoad: () => open.writtenData.noteLoad((node) => open.localNodes.get(node)?.state() === 'up'),
    poweredWith: (victims) => nodesPoweredWith(open.system, victims),
    ...fileWatches(open),
  };
}

function fileWatches({ disks: { files }, drive }: OpenCluster): Pick<Disks, 'files'> {
  return {
    ...(files && {
      files: {
        watch(watched, pattern, occurrence, held) {
          const remove = files.watch(watched, pattern, occurrence, drive.bound(held));
          drive.atFinish(remove);
          return remove;
        },
        classes: (asked, done, withStarts) => files.classes(asked, drive.bound(done), withStarts),
        heldAt: files.heldAt,
      },
    }),
  };
}

function clientCalls(open: OpenCluster): Pick<Cluster, 'connect' | 'address' | 'wasAskedSince' | 'ask'> {
  const { proxies, stdio, drive, probes, runId, runState, hosts } = open;
  return {
    connect(thread, node) {
      if (open.closing !== undefined) throw isClosed();
      if (stdio !== undefined) return stdio.router.connect(thread, node);
      const connection = proxies.connect(thread, node);
      drive.closeAtFinish(connection);
      return connection;
    },
    address(thread, node, done, dialler) {
      const answer = drive.bound(done);
      if (open.closing !== undefined) setImmediate(() => answer(isClosed()));
      else proxies.address(thread, node, (address) => answer(undefined, address), dialler);
    },
    wasAskedSince: proxies.wasAskedSince,
    ask(node, probe, done, timeoutMs) {
      const answer = drive.bound(done);
      const localNode = localNodeOf(open, node);
      if (localNode instanceof Error) return void setImmediate(() => answer(localNode));
      const ports = localNode.ports();
      if (ports === undefined) return void setImmediate(() => answer(notAnswered('node-down', node, 'the node is down')));
      const closed = open.containers.closedPort(node);
      if (closed !== undefined) return void setImmediate(() => answer(notAnswered('node-silent', node, `its port ${closed} is closed`)));
      if (stdio !== undefined && 'path' in probe) return stdio.router.ask(node, probe, answer, timeoutMs);
      const target = {
        node,
        runId,
        credentials: open.credentialsOf(node),
        runState,
        host: hosts[node],
        ports,
        programs: localNode.programs(),
        container: open.machines?.containerOf(node),
        timeoutMs,
      };
      const giveUp = probeNode(probe, target, open.clock, (result) => {
        probes.delete(giveUp);
        if (!('answer' in result)) return answer(notAnswered(result.code ?? 'node-silent', node, result.reason));
        open.containers.endStartPeriod(node);
        answer(undefined, result.answer);
      });
      probes.add(giveUp);
    },
  };
}

function isInCrashLoop({ ends, system, clock }: OpenCluster, node: NodeId): boolean {
  const failures = (ends.get(node) ?? []).filter(({ how }) => how !== 'exit code 0').map(({ atMs }) => atMs);
  const hasLasted = failures.some((atMs, i) => (failures[i + 1] ?? clock.now()) - atMs >= LASTING_MS);
  return serviceOf(system, node).layout.runs === 'worker' && failures.length >= CRASH_LOOP_FAILURES_MIN && !hasLasted;
}

function exitRemarks({ ends, finished }: OpenCluster): string[] {
  const restarted = [...ends].map(
    ([node, all]) =>
      `${node} ended by itself ${all.length === 1 ? 'once' : `${all.length} times`} (${[...new Set(all.map(({ how }) => how))].join(', ')}), and \`restart\` started it again`,
  );
  return [...restarted, ...[...finished].map((node) => `${node} ended with exit code 0, and was not started again`)];
}

/** Nothing is found if any service has fixed ports: those are meant to be dialled, and the same numbers may occur on several nodes. */
async function bypassesOf({ localNodes, system, nodes: names }: OpenCluster): Promise<Link[]> {
  if (system.services.some(({ nodes }) => nodes.ports !== undefined)) return [];
  const all = readProcesses();
  const pids = new Map(names.map((node) => [node, localNodes.get(node)?.pids(all) ?? []]));
  const targets = [...localNodes].map(([to, { ports }]) => ({ to, ports: Object.values(ports() ?? {}) }));
  const links: Link[] = [];
  for (const [from, dialled] of await dialledPorts(pids)) {
    for (const { to, ports } of targets) {
      if (to !== from && ports.some((port) => dialled.has(port))) links.push({ from, to });
    }
  }
  return links;
}

function close(open: OpenCluster, done: Done): void {
  const { closed, disks, localNodes } = open;
  if (closed !== undefined) return void setImmediate(() => done(closed.error));
  if (open.closing !== undefined) return void open.closing.push(done);
  open.closing = [done];
  open.drive.abandon(isClosed());
  open.runClock.stop();
  open.stdio?.router.close();
  for (const giveUp of open.probes) giveUp();
  open.calls.abort();
  const dataFolder = (node: NodeId): string | undefined => (disks.hasLostData(node) ? undefined : localNodes.get(node)?.dataFolder);
  const read = (node: NodeId, file: string): Uint8Array | undefined => {
    const folder = dataFolder(node);
    return folder === undefined ? undefined : readSmall(join(folder, basename(file)));
  };
  const ended = (): void => {
    for (const observer of open.observers) observer.ended?.(read, dataFolder);
  };
  closeParts(open, open.proxies, ended, (error) => {
    open.closed = { error };
    for (const waiting of open.closing ?? []) waiting(error);
  });
}

function onNode<Answer extends Done>(open: OpenCluster, node: NodeId, done: Answer, call: (node: LocalNode, answer: Answer) => void): void {
  const answer = open.drive.bound(done) as Answer;
  const localNode = localNodeOf(open, node);
  if (localNode instanceof Error) setImmediate(() => answer(localNode));
  else call(localNode, answer);
}

function localNodeOf({ closing, localNodes, nodes }: OpenCluster, node: NodeId): LocalNode | FaultlineError {
  return closing === undefined ? (localNodes.get(node) ?? unknownNode(node, nodes)) : isClosed();
}

function capabilitiesOf({ machines }: OpenCluster): Cluster['capabilities'] {
  return realCapabilities({ privateNamespaces: machines !== undefined });
}

function withAbility(open: OpenCluster, kind: string, answer: Done, act: () => void): void {
  const can = capabilitiesOf(open).can(kind);
  if (can === true) act();
  else setImmediate(() => answer(new FaultlineError('platform-unsupported', can)));
}

function alreadyDown(node: NodeId): FaultlineError {
  return new FaultlineError('node-down', `A power-cut affects running nodes, but ${node} is down.`);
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
