import {
  type Clock,
  type Connection,
  type Done,
  defaultSimulation,
  FaultlineError,
  type Json,
  type NodeId,
  type Plan,
  type Probe,
  type Response,
  type System,
  type ThreadId,
  toError,
} from '../../core/index.ts';
import { createLinkTable } from '../../network/index.ts';
import {
  type Cluster,
  type ClusterObserver,
  type DiskEffect,
  type DiskRule,
  isRefusal,
  type PowerCutLoss,
  refusedNow,
  tooLate,
} from '../cluster.ts';
import { SimulatedDisk } from './disk.ts';
import { EventLoop, NodeClock } from './event-loop.ts';
import { withoutRealWorld } from './forbidden-globals.ts';
import { Journal } from './journal.ts';
import { PeerNetwork } from './peer-network.ts';
import { ClientNetwork } from './simulated-connection.ts';
import { SimulatedNode } from './simulated-node.ts';

/** How long `ask` waits for a node that does not answer. */
const ASK_TIMEOUT_MS = 1000;

export interface SimulatedClusterOptions {
  readonly plan: Plan;
  readonly system: System;
  /** Called with a line for each event that the digest covers. */
  readonly onEvent?: (line: string) => void;
}

export interface SimulatedCluster extends Cluster {
  /** Records all events for the digest. The run adds its history and verdicts. */
  readonly journal: Journal;
  /** Microseconds of virtual time. */
  nowUs(): number;
  /** Number of events that have happened. */
  eventCount(): number;
  /** What the user should know about the run, whatever its verdict. */
  warnings?(): string[];
}

interface NodeSlot {
  readonly node: SimulatedNode;
  readonly disk: SimulatedDisk;
  readonly clock: NodeClock;
}

/** Creates a cluster in this thread. `drive` returns only after the whole run. */
export function createSimulatedCluster({ plan, system, onEvent }: SimulatedClusterOptions): SimulatedCluster {
  const { nodes } = plan.system;
  const { seed } = plan;
  const simulation = plan.simulation ?? defaultSimulation;
  const loop = new EventLoop();
  const clock: Clock = loop.clock();
  const journal = new Journal(onEvent);
  const table = createLinkTable({ seed, now: () => loop.nowUs / 1000, after: (ms, run) => clock.timer(ms, run) });
  const observers: ClusterObserver[] = [];
  const slots = new Map<NodeId, NodeSlot>();
  const clients = new ClientNetwork({ latencyMs: simulation.network.clientLatencyMs, loop, journal, table });
  const network = new PeerNetwork({
    seed,
    plan: simulation.network,
    nodes,
    loop,
    journal,
    table,
    deliver: (from, to, bytes) => slots.get(to)?.node.message(from, bytes) ?? false,
  });
  for (const node of nodes) {
    const disk = new SimulatedDisk({ node, seed, plan: simulation.disk, loop, journal });
    const own = new NodeClock(loop, simulation.clocks[node]);
    const simulatedNode = new SimulatedNode({
      node,
      peers: nodes.filter((peer) => peer !== node),
      system,
      seed,
      readyTimeoutMs: plan.phases.readyTimeoutMs,
      loop,
      journal,
      disk,
      clock: own,
      send: (to, bytes, described) => network.send(node, to, bytes, described),
      trace(events) {
        for (const event of events) {
          const item = { kind: 'event', event } as const;
          for (const observer of observers) observer.trace?.(item);
        }
      },
      died(death) {
        for (const observer of observers) observer.died?.(death);
      },
      late(start) {
        for (const observer of observers) observer.late?.(start);
      },
      gone: (gone) => clients.nodeDown(gone),
    });
    slots.set(node, { node: simulatedNode, disk, clock: own });
  }

  return {
    nodes,
    clock,
    links: table,
    capabilities: { can: () => true },
    journal,
    nowUs: () => loop.nowUs,
    eventCount: () => loop.eventCount,
    start: (node, options, done) => act(() => at(node).node.start(options, done)),
    kill: (node, done) =>
      onRunning(node, done, (slot) => {
        slot.node.kill();
        done();
      }),
    stop: (node, done) => onRunning(node, done, (slot) => slot.node.stop(done)),
    pause: (node, done) =>
      onRunning(node, done, (slot) => {
        if (slot.node.state === 'up') slot.node.pause();
        done();
      }),
    resume: (node, done) =>
      onRunning(node, done, (slot) => {
        if (slot.node.state === 'paused') slot.node.resume();
        done();
      }),
    powerCut: (victims, done) => act(() => cutPower(victims, done)),
    skew: (node, rule, done) =>
      act(() => {
        at(node).clock.set(rule);
        journal.record(loop.nowUs, 'clock', node, 0, rule === undefined ? 'as planned' : `${rule.offsetMs} ms, ${rule.driftPpm} ppm`);
        done();
      }),
    disk: (node, fault, rule, done) => act(() => applyDiskRule(node, fault, rule, done)),
    diskEffect,
    wipe: (node, done) =>
      act(() => {
        const simulatedNode = at(node).node;
        if (simulatedNode.state !== 'down')
          return done(new FaultlineError('node-running', `The disk of ${node} is taken away only while it is down.`));
        simulatedNode.wipe();
        done();
      }),
    lost: (node) => at(node).node.lost,
    connect: (thread: ThreadId, node: NodeId): Connection => clients.connect(thread, node, at(node).node),
    ask,
    observe(observer) {
      observers.push(observer);
    },
    state: (node) => at(node).node.state,
    boot: (node) => at(node).node.boot,
    drive(main, done) {
      let outcome: { readonly error: Error | undefined } | undefined;
      const finish = (error?: Error): void => {
        outcome ??= { error };
        loop.stop();
      };
      try {
        withoutRealWorld(() => {
          main(finish);
          loop.run();
        });
      } catch (error) {
        outcome = { error: toError(error) };
      }
      done(
        outcome === undefined
          ? new FaultlineError('nothing-left-to-happen', 'The run never ended: nothing was left to happen.')
          : outcome.error,
      );
    },
    close(done) {
      loop.stop();
      const read = (node: NodeId, file: string) => (at(node).disk.damage === undefined ? at(node).disk.read(file) : undefined);
      for (const observer of observers) observer.ended?.(read);
      done();
    },
  };

  /** Runs a call to the cluster after the current event, as in real time. */
  function act(run: () => void): void {
    loop.soon(run);
  }

  function onRunning(node: NodeId, done: Done, run: (slot: NodeSlot) => void): void {
    act(() => {
      const slot = at(node);
      if (slot.node.state === 'down') done(new FaultlineError('node-down', `Node ${node} is down.`));
      else run(slot);
    });
  }

  function cutPower(victims: readonly NodeId[], done: (error: Error | undefined, loss?: PowerCutLoss) => void): void {
    const down = victims.find((node) => at(node).node.state === 'down');
    if (down !== undefined) return done(new FaultlineError('node-down', `A power-cut strikes running nodes, but ${down} is down.`));
    for (const node of victims) at(node).node.kill();
    done(undefined, Object.fromEntries(victims.map((node) => [node, at(node).disk.cutPower()])));
  }

  function applyDiskRule(node: NodeId, fault: string, rule: DiskRule | undefined, done: Done): void {
    at(node).disk.apply(fault, rule);
    done();
  }

  function diskEffect(fault: string): DiskEffect {
    const tallies = [...slots].map(([node, { disk }]) => ({ node, tally: disk.tally(fault) }));
    return {
      calls: tallies.reduce((sum, { tally }) => sum + tally.calls, 0),
      damaged: tallies.flatMap(({ node, tally }) => tally.damaged.map(({ file, offset }) => ({ node, file, offset }))),
    };
  }

  function ask(node: NodeId, probe: Probe, done: (error: Error | undefined, answer?: Json) => void): void {
    if (typeof probe === 'function' || 'file' in probe) {
      const got = `got ${typeof probe === 'function' ? 'a function' : 'a command'}`;
      return act(() => done(new FaultlineError('no-request', `In the simulated world a node is asked by a request; ${got}.`)));
    }
    let answered = false;
    const answer = (error: Error | undefined, response?: Response): void => {
      if (answered) return;
      answered = true;
      clock.cancel(timeout);
      if (response === undefined) return done(error);
      const { status, body } = response;
      if (status >= 200 && status < 300) return done(undefined, body);
      done(
        new FaultlineError(isRefusal(status) ? refusedNow : 'no-answer', `Node ${node} answered with ${status}: ${JSON.stringify(body)}`),
      );
    };
    const timeout = clock.timer(ASK_TIMEOUT_MS, () =>
      answer(new FaultlineError(tooLate, `Node ${node} did not answer within ${ASK_TIMEOUT_MS} ms.`)),
    );
    act(() => {
      const simulatedNode = at(node).node;
      if (!simulatedNode.listens) return answer(new FaultlineError('node-down', `Node ${node} is ${simulatedNode.state}.`));
      simulatedNode.enter(() => simulatedNode.request(probe, (response) => loop.soon(() => answer(undefined, response))));
    });
  }

  function at(node: NodeId): NodeSlot {
    const slot = slots.get(node);
    if (slot === undefined) throw new FaultlineError('unknown-node', `Expected one of the nodes ${nodes.join(', ')}; got "${node}".`);
    return slot;
  }
}
