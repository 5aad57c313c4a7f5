import { dirname } from 'node:path';
import {
  type Done,
  defaultSimulation,
  drawInteger,
  FaultlineError,
  getOrInsert,
  isTraced,
  type JsonObject,
  type NodeId,
  type Probe,
  type ResolvedSystem,
  type RunningCluster,
  type RunState,
  serviceOf,
  stdioOf,
  type ThreadId,
  toError,
} from '../../../core/index.ts';
import { readServiceCredentials, type StdioRouter } from '../../../network/index.ts';
import type { StartOptions } from '../../cluster.ts';
import type { Slices } from '../event-loop.ts';
import { type SimulatedCluster, VirtualCluster, type VirtualClusterOptions } from '../virtual-cluster.ts';
import { ProgramClock } from './clocks.ts';
import { FileSystem } from './file-system.ts';
import { withHostPatches } from './host-patches.ts';
import { foreignPort } from './lacks.ts';
import type { ProgramWorld } from './layout.ts';
import {
  addressesOf,
  aliasOffsets,
  dataFolderOf,
  FIRST_CLIENT_ALIAS,
  LOOPBACK,
  launchOf,
  loopbackHosts,
  simulatedPorts,
} from './layout.ts';
import { type Answered, loopbackAddress, type ModuleProcess } from './module-process.ts';
import { Network } from './network.ts';
import { ProgramNode, type ProgramNodeOptions } from './program-node.ts';
import { expectNewTask, outsideSteps, runWatched } from './scheduler.ts';
import { createSimulatedRouter } from './stdio-nodes.ts';

/** A kill or a power cut waits at most this long for a point between two system calls of its victim. */
const AMBUSH_US = 100_000;
/** The fault is injected at one of the next so many points. */
const AMBUSH_CALLS_MAX = 4;
const UP_POLL_MS = 10;

export interface ProgramClusterOptions extends VirtualClusterOptions {
  /** The system of `module.bridge`. */
  readonly system: ResolvedSystem;
  /** Absent for a built-in system: its nodes are on standard streams, and its clients need no process. */
  readonly module: ModuleProcess | undefined;
  /** Called with the command of each boot. */
  readonly launched?: ProgramNodeOptions['launched'];
  /** Masks secrets in what is quoted of the nodes' standard streams. */
  readonly filter?: ((line: string) => string) | undefined;
  /** Called with each line of a node's output, and its virtual time. */
  readonly onLog?: (node: NodeId, atMs: number, line: string) => void;
}

/** Creates a cluster of Node programs in this thread. No slice of its run may begin in a promise job. */
export function createProgramCluster(options: ProgramClusterOptions): SimulatedCluster {
  return new ProgramCluster(options).calls();
}

class ProgramCluster extends VirtualCluster<ProgramNode> {
  readonly #options: ProgramClusterOptions;
  readonly #world: ProgramWorld;
  readonly #network: Network;
  readonly #state: RunState;
  readonly #router: StdioRouter | undefined;
  readonly #clientAliases = new Map<string, number>();
  readonly #setUpNodes = new Set<NodeId>();
  #killCount = 0;

  constructor(options: ProgramClusterOptions) {
    const { plan, system, module } = options;
    super(options);
    const { nodes, loop, journal, table, observers } = this;
    this.#options = options;
    this.#world = { seed: plan.seed, plan: plan.simulation ?? defaultSimulation, loop, journal };
    this.#network = new Network(this.#world, table, nodes);
    this.#state = module?.state ?? {};
    const open = stdioOf(system);
    this.#router =
      open &&
      createSimulatedRouter({
        open,
        plan,
        world: this.#world,
        table,
        state: this.#state,
        isTraced: isTraced(system),
        filter: options.filter,
        trace(event) {
          for (const observer of observers) observer.trace?.({ kind: 'event', event });
        },
        failed: (error) =>
          void loop.soon(() => {
            for (const observer of observers) observer.failed?.(error);
          }),
      });
    for (const node of nodes) this.members.set(node, this.#createNode(node));
  }

  calls(): SimulatedCluster {
    const { system } = this.#options;
    const network = this.#network;
    const router = this.#router;
    return {
      ...this.sharedCalls({
        kill: (node, done) => this.#killTogether([node], done, () => done()),
        powerCut: (victims, done) =>
          this.#killTogether(victims, done, () =>
            done(undefined, Object.fromEntries(victims.map((node) => [node, this.at(node).disk.cutPower()]))),
          ),
      }),
      runState: this.#state,
      ...(router && { endMessages: () => router.finish() }),
      warnings: () =>
        [...network.dialledInVain].flatMap(([port, title]) =>
          network.isForeign(port) ? [foreignPort(title, port).replace('\n', ' ')] : [],
        ),
      start: (node, options, done) =>
        this.#setUp(node, options, (error) => (error === undefined ? this.at(node).start(options, done) : done(error))),
      ...(system.services.some(({ nodes }) => nodes.bootstrap) && {
        bootstrap: (node, config, done) =>
          this.#callModule('bootstrap', config, (cluster) => serviceOf(system, node).nodes.bootstrap?.(cluster), done),
      }),
      directAddress: (node) => {
        const { ports, state } = this.at(node);
        return ports === undefined || state === 'down' ? undefined : loopbackAddress(ports.client);
      },
      connect: (thread, node) => router?.connect(thread, node) ?? this.#ownProcess().connect(node, this.#clientAliasOf(thread, node)),
      address: (thread, node, done) => process.nextTick(() => done(undefined, loopbackAddress(this.#clientAliasOf(thread, node)))),
      ask: (node, probe, done, timeoutMs) => this.#ask(node, probe, done, timeoutMs),
      drive: (main, done) => this.driveSlices(this.#simulate(main), done),
    };
  }

  #createNode(node: NodeId): ProgramNode {
    const { plan, system, onLog } = this.#options;
    const world = this.#world;
    const service = serviceOf(system, node);
    for (const port of service.layout.dialledPorts)
      this.#network.aliases.set(simulatedPorts(this.nodes, node).alias + aliasOffsets[port], {
        node,
        target: () => this.at(node).ports?.[port],
      });
    return new ProgramNode({
      world,
      node,
      service,
      launched: this.#options.launched,
      network: this.#network,
      router: this.#router,
      firstPid: 1000 * (this.nodes.indexOf(node) + 1),
      readyTimeoutMs: plan.phases.readyTimeoutMsOf?.[service.name] ?? plan.phases.readyTimeoutMs,
      disk: new FileSystem(world, node, dataFolderOf(node), service.nodes.fileSystem),
      clock: new ProgramClock(this.loop, world.plan.clocks[node]),
      launchOf: (boot, options) => launchOf(plan, service.layout, node, { ...options, boot, state: this.#state }),
      ask: (probe, done) => this.#ask(node, probe, done),
      log: (atMs, line) => outsideSteps(() => onLog?.(node, atMs, line)),
      died: (death) => this.died(death),
      crashed: (crash) => {
        for (const observer of this.observers) observer.crashed?.(crash);
      },
      forced: (stop) => {
        for (const observer of this.observers) observer.forced?.(stop);
      },
      late: (start) => this.late(start),
      failed: (error) => this.#finish(error),
    });
  }

  *#simulate(main: (finish: (error?: Error) => void) => void): Slices {
    try {
      expectNewTask();
      yield* withHostPatches(this.#runEvents(main));
    } catch (error) {
      this.#finish(toError(error));
    }
  }

  *#runEvents(main: (finish: (error?: Error) => void) => void): Slices {
    const { plan, system, module } = this.#options;
    const { loop, members } = this;
    const finish = (error?: Error): void => this.#finish(error);
    const dataFolder = dataFolderOf('clients');
    const disk = new FileSystem(this.#world, 'clients', dataFolder);
    for (const [node, member] of members) disk.mount(member.disk, dirname(dataFolderOf(node)));
    const credentials = readServiceCredentials(system, plan.system.config);
    const credentialsOf = (node: NodeId) => credentials.get(serviceOf(system, node).name) ?? {};
    const place = {
      world: this.#world,
      network: this.#network,
      failed: finish,
      disk,
      dataFolder,
      clock: new ProgramClock(loop, undefined),
    };
    loop.soon(() => (module === undefined ? main(finish) : module.start(place, credentialsOf, () => main(finish))));
    try {
      yield* runWatched(loop, () => this.outcome !== undefined);
    } finally {
      module?.end();
      for (const member of members.values()) member.process?.abandon();
    }
  }

  /** The first error counts, even after a result: the result may be its consequence. */
  #finish(error?: Error): void {
    this.outcome = { error: this.outcome?.error ?? error };
    this.loop.stop();
  }

  override erase(node: NodeId): void {
    super.erase(node);
    this.#setUpNodes.delete(node);
  }

  #setUp(node: NodeId, options: StartOptions, done: Done): void {
    const { plan, system } = this.#options;
    const { nodes, layout } = serviceOf(system, node);
    const { setUp } = nodes;
    if (setUp === undefined || this.#setUpNodes.has(node)) return void this.loop.soon(() => done());
    this.#setUpNodes.add(node);
    const launch = launchOf(plan, layout, node, { ...options, boot: 1, state: this.#state });
    this.#callModule(`setUp of ${node}`, options.config, (cluster) => setUp(launch, cluster), done);
  }

  #callModule(name: string, config: JsonObject, act: (cluster: RunningCluster) => unknown, done: Done): void {
    const { nodes } = this;
    const { boot } = this.#ownProcess();
    const isUp = (node: NodeId): boolean => this.at(node).state === 'up';
    const clusterOf = (signal: AbortSignal): RunningCluster => ({
      nodes,
      config,
      state: this.#state,
      signal,
      host: LOOPBACK,
      hosts: loopbackHosts(nodes),
      addresses: addressesOf(nodes),
      isUp,
      ports: (node) => this.at(node).ports ?? simulatedPorts(nodes, node),
      async whenUp(node) {
        while (!isUp(node)) {
          signal.throwIfAborted();
          await new Promise((resolve) => boot.timers.functions.setTimeout(resolve, UP_POLL_MS));
        }
      },
      run: () => boot.refuse('A command of cluster.run'),
    });
    this.#ownProcess().ask(name, (signal) => act(clusterOf(signal)), done, this.#options.plan.phases.readyTimeoutMs);
  }

  /** Kills the nodes at one instant. The seed may move it to a point between two system calls of one of them. */
  #killTogether(victims: readonly NodeId[], failed: (error: Error) => void, killed: () => void): void {
    const { loop, seed } = this.#world;
    this.onRunning(victims, failed, () => {
      this.#killCount += 1;
      const processes = victims.flatMap((node) => this.at(node).process ?? []);
      let callsLeft = drawInteger(1 - AMBUSH_CALLS_MAX / 2, AMBUSH_CALLS_MAX, seed, 'strike', this.#killCount);
      let isOver = false;
      const kill = (): void => {
        if (isOver) return;
        isOver = true;
        for (const process of processes) if (this.at(process.node).process === process) this.at(process.node).kill();
        killed();
      };
      if (callsLeft <= 0 || victims.some((node) => this.at(node).state !== 'up')) return kill();
      loop.after(AMBUSH_US, kill);
      for (const process of processes) process.onEnd(() => loop.soon(kill));
      for (const process of processes)
        process.atSystemCall = () => {
          callsLeft -= 1;
          if (callsLeft > 0) return;
          for (const victim of processes) victim.end();
        };
    });
  }

  #clientAliasOf(thread: ThreadId, node: NodeId): number {
    return getOrInsert(this.#clientAliases, `${thread} ${node}`, () => {
      const port = FIRST_CLIENT_ALIAS + this.#clientAliases.size;
      this.#network.aliases.set(port, { node, thread, target: () => this.at(node).ports?.client });
      return port;
    });
  }

  #ask(node: NodeId, probe: Probe, done: Answered, timeoutMs?: number): void {
    if (this.#router !== undefined && 'path' in probe) return this.#router.ask(node, probe, done, timeoutMs);
    const { ports, state: nodeState } = this.at(node);
    if (ports === undefined || nodeState === 'down')
      return void this.loop.soon(() => done(new FaultlineError('node-down', `Node ${node} is ${nodeState}.`)));
    if (typeof probe === 'function') {
      const call = async (signal: AbortSignal) => {
        const answer = await probe({ node, host: LOOPBACK, ports, programs: {}, signal, state: this.#state });
        if (answer === false) throw new Error('it answered false');
        return answer ?? null;
      };
      return this.#ownProcess().ask(`The function that asks ${node}`, call, done, timeoutMs);
    }
    if ('file' in probe) return this.#finish(new FaultlineError('cannot-simulate', `The command ${probe.file} cannot be simulated.`));
    this.#ownProcess().request(node, ports.status, probe, done, timeoutMs);
  }

  #ownProcess(): ModuleProcess {
    const { system, module } = this.#options;
    if (module === undefined) throw new Error(`${system.name} has no module whose functions could be simulated`);
    return module;
  }
}
