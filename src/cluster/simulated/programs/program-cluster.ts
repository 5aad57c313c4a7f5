import { dirname } from 'node:path';
import {
  type Done,
  defaultSimulation,
  drawInteger,
  FaultlineError,
  getOrInsert,
  type JsonObject,
  type NodeId,
  type Plan,
  type Probe,
  type RunningCluster,
  type System,
  type ThreadId,
  toError,
} from '../../../core/index.ts';
import { createLinkTable, readCredentials } from '../../../network/index.ts';
import type { ClusterObserver, StartOptions } from '../../cluster.ts';
import { EventLoop } from '../event-loop.ts';
import { Journal } from '../journal.ts';
import type { SimulatedCluster } from '../simulated-cluster.ts';
import type { ProgramWorld } from './boot.ts';
import { ProgramClock } from './clocks.ts';
import { LOOPBACK } from './dns.ts';
import { FileSystem } from './file-system.ts';
import { withHostPatches } from './host-patches.ts';
import { foreignPort } from './lacks.ts';
import { addressesOf, dataFolderOf, FIRST_CLIENT_ALIAS, hostsOf, launchOf, portsOf } from './layout.ts';
import { type Answered, addressOf, type ModuleProcess } from './module-process.ts';
import { Network } from './network.ts';
import { ProgramNode } from './program-node.ts';
import { expectNewTask, outsideSteps, runWatched } from './scheduler.ts';
import { createSimulatedRouter } from './stdio-nodes.ts';

/** A kill or a power cut waits at most this long for a point between two system calls of its victim. */
const AMBUSH_US = 100_000;
/** It strikes at one of the next so many points. */
const AMBUSH_CALLS_MAX = 4;
const UP_POLL_MS = 10;

export interface ProgramClusterOptions {
  readonly plan: Plan;
  /** The system of `module.bridge`. */
  readonly system: System;
  /** Absent for a built-in system: its nodes are on standard streams, and its clients need no process. */
  readonly module: ModuleProcess | undefined;
  /** Called with a line for each event that the digest covers. */
  readonly onEvent?: (line: string) => void;
  /** Called with each line of a node's output, and its virtual time. */
  readonly onLog?: (node: NodeId, atMs: number, line: string) => void;
}

/** Creates a cluster of Node programs in this thread. `drive` returns only after the whole run, and must not be called in a promise job. */
export function createProgramCluster({ plan, system, module, onEvent, onLog }: ProgramClusterOptions): SimulatedCluster {
  const { nodes } = plan.system;
  const { seed } = plan;
  const loop = new EventLoop();
  const clock = loop.clock();
  const journal = new Journal(onEvent);
  const world: ProgramWorld = { seed, plan: plan.simulation ?? defaultSimulation, loop, journal };
  const table = createLinkTable({ seed, now: () => loop.nowUs / 1000, after: (ms, run) => clock.timer(ms, run) });
  const network = new Network(world, table, nodes);
  const observers: ClusterObserver[] = [];
  const state = module?.state ?? {};
  const router =
    system.stdio &&
    createSimulatedRouter({
      ...{ open: system.stdio, plan, world, table, state, isTraced: system.traced },
      trace(event) {
        for (const observer of observers) observer.trace?.({ kind: 'event', event });
      },
      failed: (error) =>
        void loop.soon(() => {
          for (const observer of observers) observer.failed?.(error);
        }),
    });
  const members = new Map(nodes.map((node) => [node, createNode(node)]));
  const clientAliases = new Map<string, number>();
  const setUpNodes = new Set<NodeId>();
  let strikeCount = 0;
  let outcome: { readonly error: Error | undefined } | undefined;

  return {
    nodes,
    clock,
    links: table,
    capabilities: { can: () => true },
    journal,
    runState: state,
    ...(router && { endMessages: () => router.finish() }),
    warnings: () =>
      [...network.dialledInVain].flatMap(([port, title]) => (network.isForeign(port) ? [foreignPort(title, port).replace('\n', ' ')] : [])),
    nowUs: () => loop.nowUs,
    eventCount: () => loop.eventCount,
    start: (node, options, done) => setUp(node, options, (error) => (error === undefined ? at(node).start(options, done) : done(error))),
    ...(system.bootstrap && {
      bootstrap: (config, done) => callModule('bootstrap', config, (cluster) => system.bootstrap?.(cluster), done),
    }),
    kill: (node, done) => strike([node], done, () => done()),
    powerCut: (victims, done) =>
      strike(victims, done, () => done(undefined, Object.fromEntries(victims.map((node) => [node, at(node).disk.cutPower()])))),
    stop: (node, done) => onRunning([node], done, () => at(node).stop(done)),
    pause: (node, done) =>
      onRunning([node], done, () => {
        if (at(node).state === 'up') at(node).pause();
        done();
      }),
    resume: (node, done) =>
      onRunning([node], done, () => {
        if (at(node).state === 'paused') at(node).resume();
        done();
      }),
    skew: (node, rule, done) =>
      void loop.soon(() => {
        at(node).clock.set(rule);
        journal.record(loop.nowUs, 'clock', node, 0, rule === undefined ? 'as planned' : `${rule.offsetMs} ms, ${rule.driftPpm} ppm`);
        done();
      }),
    disk: (node, fault, rule, done) =>
      void loop.soon(() => {
        at(node).disk.apply(fault, rule);
        done();
      }),
    diskEffect(fault) {
      const tallies = nodes.map((node) => ({ node, ...at(node).disk.tally(fault) }));
      return {
        calls: tallies.reduce((sum, { calls }) => sum + calls, 0),
        hasFitted: tallies.some(({ hasFitted }) => hasFitted),
        damaged: tallies.flatMap(({ node, damaged }) => damaged.map((place) => ({ node, ...place }))),
      };
    },
    wipe: (node, done) =>
      void loop.soon(() => {
        if (at(node).state !== 'down')
          return done(new FaultlineError('node-running', `The disk of ${node} is taken away only while it is down.`));
        at(node).wipe();
        done();
      }),
    lost: (node) => at(node).lost,
    connect: (thread, node) => router?.connect(thread, node) ?? ownProcess().connect(clientAliasOf(thread, node)),
    address: (thread, node, done) => process.nextTick(() => done(undefined, addressOf(clientAliasOf(thread, node)))),
    ask,
    observe: (observer) => void observers.push(observer),
    state: (node) => at(node).state,
    boot: (node) => at(node).boot,
    drive(main, done) {
      try {
        expectNewTask();
        withHostPatches(() => simulate(main));
      } catch (error) {
        outcome = { error: outcome?.error ?? toError(error) };
      }
      done(
        outcome === undefined
          ? new FaultlineError('nothing-left-to-happen', 'The run never ended: nothing was left to happen.')
          : outcome.error,
      );
    },
    close(done) {
      const read = (node: NodeId, file: string) => (at(node).disk.damage === undefined ? at(node).disk.read(file) : undefined);
      for (const observer of observers) observer.ended?.(read);
      done();
    },
  };

  function createNode(node: NodeId): ProgramNode {
    const created: ProgramNode = new ProgramNode({
      ...{ world, network, node, system, router, failed: finish },
      firstPid: 1000 * (nodes.indexOf(node) + 1),
      readyTimeoutMs: plan.phases.readyTimeoutMs,
      disk: new FileSystem(world, node, dataFolderOf(node), system.fileSystem),
      clock: new ProgramClock(loop, world.plan.clocks[node]),
      launchOf: (boot, options) => launchOf(plan, node, { ...options, boot, state }),
      ask: (probe, done) => ask(node, probe, done),
      log: (atMs, line) => outsideSteps(() => onLog?.(node, atMs, line)),
      died(death) {
        for (const observer of observers) observer.died?.(death);
      },
      late(start) {
        for (const observer of observers) observer.late?.(start);
      },
    });
    network.aliases.set(portsOf(nodes, node).alias, { node, target: () => created.ports?.peer });
    return created;
  }

  function simulate(main: (finish: (error?: Error) => void) => void): void {
    const dataFolder = dataFolderOf('clients');
    const disk = new FileSystem(world, 'clients', dataFolder);
    for (const node of nodes) disk.mount(at(node).disk, dirname(dataFolderOf(node)));
    const credentials = readCredentials(system.access?.(plan.system.config) ?? {});
    const own = { disk, dataFolder, clock: new ProgramClock(loop, undefined) };
    loop.soon(() =>
      module === undefined ? main(finish) : module.start({ world, network, failed: finish, ...own }, credentials, () => main(finish)),
    );
    try {
      runWatched(loop, () => outcome !== undefined);
    } finally {
      module?.end();
      for (const member of members.values()) member.process?.abandon();
    }
  }

  /** The first error counts, even after a result: the result may be its consequence. */
  function finish(error?: Error): void {
    outcome = { error: outcome?.error ?? error };
    loop.stop();
  }

  function setUp(node: NodeId, options: StartOptions, done: Done): void {
    if (system.setUp === undefined || setUpNodes.has(node)) return void loop.soon(() => done());
    setUpNodes.add(node);
    const launch = launchOf(plan, node, { ...options, boot: 1, state });
    callModule(`setUp of ${node}`, options.config, (cluster) => system.setUp?.(launch, cluster), done);
  }

  function callModule(name: string, config: JsonObject, act: (cluster: RunningCluster) => unknown, done: Done): void {
    const { boot } = ownProcess();
    const isUp = (node: NodeId): boolean => at(node).state === 'up';
    const clusterOf = (signal: AbortSignal): RunningCluster => ({
      ...{ nodes, config, state, signal, host: LOOPBACK, hosts: hostsOf(nodes), addresses: addressesOf(nodes), isUp },
      ports: (node) => at(node).ports ?? portsOf(nodes, node),
      async whenUp(node) {
        while (!isUp(node)) {
          signal.throwIfAborted();
          await new Promise((resolve) => boot.timers.functions.setTimeout(resolve, UP_POLL_MS));
        }
      },
      run: () => boot.refuse('A command of cluster.run'),
    });
    ownProcess().ask(
      name,
      (signal) => act(clusterOf(signal)),
      (error) => done(error),
      plan.phases.readyTimeoutMs,
    );
  }

  function onRunning(victims: readonly NodeId[], failed: (error: Error) => void, run: () => void): void {
    loop.soon(() => {
      const down = victims.find((node) => at(node).state === 'down');
      if (down === undefined) run();
      else failed(new FaultlineError('node-down', `Node ${down} is down.`));
    });
  }

  /** Kills the nodes at one instant. The seed may move it to a point between two system calls of one of them. */
  function strike(victims: readonly NodeId[], failed: (error: Error) => void, struck: () => void): void {
    onRunning(victims, failed, () => {
      strikeCount += 1;
      const processes = victims.flatMap((node) => at(node).process ?? []);
      let callsLeft = drawInteger(1 - AMBUSH_CALLS_MAX / 2, AMBUSH_CALLS_MAX, seed, 'strike', strikeCount);
      let isOver = false;
      const kill = (): void => {
        if (isOver) return;
        isOver = true;
        for (const process of processes) if (at(process.node).process === process) at(process.node).kill();
        struck();
      };
      if (callsLeft <= 0 || victims.some((node) => at(node).state !== 'up')) return kill();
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

  function clientAliasOf(thread: ThreadId, node: NodeId): number {
    return getOrInsert(clientAliases, `${thread} ${node}`, () => {
      const port = FIRST_CLIENT_ALIAS + clientAliases.size;
      network.aliases.set(port, { node, thread, target: () => at(node).ports?.client });
      return port;
    });
  }

  function ask(node: NodeId, probe: Probe, done: Answered): void {
    if (router !== undefined && 'path' in probe) return router.ask(node, probe, done);
    const { ports, state: nodeState } = at(node);
    if (ports === undefined || nodeState === 'down')
      return void loop.soon(() => done(new FaultlineError('node-down', `Node ${node} is ${nodeState}.`)));
    if (typeof probe === 'function') {
      const call = async (signal: AbortSignal) => {
        const answer = await probe({ node, host: LOOPBACK, ports, programs: {}, signal, state });
        if (answer === false) throw new Error('it answered false');
        return answer ?? null;
      };
      return ownProcess().ask(`The function that asks ${node}`, call, done);
    }
    if ('file' in probe) return finish(new FaultlineError('cannot-simulate', `The command ${probe.file} cannot be simulated.`));
    ownProcess().request(node, ports.status, probe, done);
  }

  function ownProcess(): ModuleProcess {
    if (module === undefined) throw new Error(`${system.name} has no module whose functions could be simulated`);
    return module;
  }

  function at(node: NodeId): ProgramNode {
    const member = members.get(node);
    if (member === undefined) throw new FaultlineError('unknown-node', `Expected one of the nodes ${nodes.join(', ')}; got "${node}".`);
    return member;
  }
}
