import { performance } from 'node:perf_hooks';
import {
  defaultSimulation,
  FaultlineError,
  type NodeId,
  type Probe,
  type ResolvedSystem,
  type Response,
  toError,
} from '../../core/index.ts';
import { type Cluster, isRefusal, refusedNow, tooLate } from '../cluster.ts';
import { SimulatedDisk } from './disk.ts';
import { NodeClock, SLICE_MS, type Slices } from './event-loop.ts';
import { withoutRealWorld } from './forbidden-globals.ts';
import { PeerNetwork } from './peer-network.ts';
import { ClientNetwork } from './simulated-connection.ts';
import { SimulatedNode } from './simulated-node.ts';
import { type SimulatedCluster, VirtualCluster, type VirtualClusterOptions } from './virtual-cluster.ts';

/** How long `ask` waits for a node that does not answer. */
const ASK_TIMEOUT_MS = 1000;

export interface SimulatedClusterOptions extends VirtualClusterOptions {
  readonly system: ResolvedSystem;
}

type Base = VirtualCluster<SimulatedNode>;

/** Creates a cluster in this thread. */
export function createSimulatedCluster(options: SimulatedClusterOptions): SimulatedCluster {
  const { seed, simulation = defaultSimulation } = options.plan;
  const base: Base = new VirtualCluster(options);
  const { nodes, members, loop, journal, table } = base;
  const clients = new ClientNetwork({ latencyMs: simulation.network.clientLatencyMs, loop, journal, table });
  const deliver = (from: NodeId, to: NodeId, bytes: Uint8Array): boolean => members.get(to)?.message(from, bytes) ?? false;
  const network = new PeerNetwork({ seed, plan: simulation.network, nodes, loop, journal, table, deliver });
  for (const node of nodes) members.set(node, createNode(node, options, base, network, clients));

  return {
    ...base.sharedCalls({
      kill: (node, done) =>
        base.onRunning([node], done, () => {
          base.at(node).kill();
          done();
        }),
      powerCut: (victims, done) =>
        void loop.soon(() => {
          const down = victims.find((node) => base.at(node).state === 'down');
          if (down !== undefined) return done(new FaultlineError('node-down', `A power-cut affects running nodes, but ${down} is down.`));
          for (const node of victims) base.at(node).kill();
          done(undefined, Object.fromEntries(victims.map((node) => [node, base.at(node).disk.cutPower()])));
        }),
    }),
    start: (node, how, done) => void loop.soon(() => base.at(node).start(how, done)),
    connect: (thread, node) => clients.connect(thread, node, base.at(node)),
    ask: (node, probe, done, timeoutMs) => ask(base, node, probe, done, timeoutMs),
    drive: (main, done) => base.driveSlices(simulate(base, main), done),
  };
}

type Main = Parameters<Cluster['drive']>[0];

function* simulate(base: Base, main: Main): Slices {
  try {
    yield* withoutRealWorld(runEvents(base, main));
  } catch (error) {
    base.outcome = { error: toError(error) };
  }
}

function* runEvents(base: Base, main: Main): Slices {
  main((error) => {
    base.outcome ??= { error };
    base.loop.stop();
  });
  while (base.loop.run(sliceFromNow())) yield;
}

/** The result tells whether the slice is over. */
function sliceFromNow(): () => boolean {
  const endMs = performance.now() + SLICE_MS;
  return () => performance.now() > endMs;
}

function createNode(node: NodeId, { plan, system }: SimulatedClusterOptions, base: Base, network: PeerNetwork, clients: ClientNetwork) {
  const { seed, simulation = defaultSimulation } = plan;
  const { loop, journal, observers } = base;
  return new SimulatedNode({
    node,
    peers: base.nodes.filter((peer) => peer !== node),
    system,
    seed,
    readyTimeoutMs: plan.phases.readyTimeoutMs,
    loop,
    journal,
    disk: new SimulatedDisk({ node, seed, plan: simulation.disk, loop, journal }),
    clock: new NodeClock(loop, simulation.clocks[node]),
    send: (to, bytes, described) => network.send(node, to, bytes, described),
    trace(events) {
      for (const event of events) {
        const item = { kind: 'event', event } as const;
        for (const observer of observers) observer.trace?.(item);
      }
    },
    died: (death) => base.died(death),
    late: (start) => base.late(start),
    gone: (gone) => clients.nodeDown(gone),
  });
}

function ask(base: Base, node: NodeId, probe: Probe, done: Parameters<Cluster['ask']>[2], timeoutMs = ASK_TIMEOUT_MS): void {
  const { loop, clock } = base;
  if (typeof probe === 'function' || 'file' in probe) {
    const got = `got ${typeof probe === 'function' ? 'a function' : 'a command'}`;
    return void loop.soon(() => done(new FaultlineError('no-request', `In the simulated world a node is asked by a request; ${got}.`)));
  }
  let answered = false;
  const answer = (error: Error | undefined, response?: Response): void => {
    if (answered) return;
    answered = true;
    clock.cancel(timeout);
    if (response === undefined) return done(error);
    const { status, body } = response;
    if (status >= 200 && status < 300) return done(undefined, body);
    done(new FaultlineError(isRefusal(status) ? refusedNow : 'no-answer', `Node ${node} answered with ${status}: ${JSON.stringify(body)}`));
  };
  const timeout = clock.timer(timeoutMs, () => answer(new FaultlineError(tooLate, `Node ${node} did not answer within ${timeoutMs} ms.`)));
  loop.soon(() => {
    const simulatedNode = base.at(node);
    if (!simulatedNode.listens) return answer(new FaultlineError('node-down', `Node ${node} is ${simulatedNode.state}.`));
    simulatedNode.enter(() => simulatedNode.request(probe, (response) => loop.soon(() => answer(undefined, response))));
  });
}
