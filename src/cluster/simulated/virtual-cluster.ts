/** What the two simulated clusters share: virtual time, links, observers, and the calls that do not depend on what a node is. */
import { type Clock, type ClockRule, type Done, FaultlineError, type NodeId, nodesWithJobs, type Plan } from '../../core/index.ts';
import { createLinkTable, type LinkTable } from '../../network/index.ts';
import type { Clocks, DiskRule, Disks, Processes } from '../capabilities.ts';
import { type Cluster, type ClusterObserver, type LateStart, type NodeDeath, type NodeState, unknownNode } from '../cluster.ts';
import type { DiskTally } from '../disk-model/index.ts';
import { EventLoop, type Slices } from './event-loop.ts';
import { Journal } from './journal.ts';

export interface SimulatedCluster extends Cluster {
  readonly processes: Processes;
  readonly disks: Disks;
  readonly clocks: Clocks;
  /** Records all events for the digest. The run adds its history and verdicts. */
  readonly journal: Journal;
  /** Microseconds of virtual time. */
  nowUs(): number;
  /** Number of events that have happened. */
  eventCount(): number;
  /** What the user should know about the run, whatever its verdict. */
  warnings?(): string[];
  /** With the option `pauses`: what is left of the run after `drive` has returned. Its last slice calls back. */
  rest(): Slices;
}

export interface VirtualClusterOptions {
  readonly plan: Plan;
  /** Called with a line for each event that the digest covers. */
  readonly onEvent?: (line: string) => void;
  /** `drive` only prepares the run, and the caller takes its slices from `rest`. Default: `drive` returns after the whole run. */
  readonly pauses?: boolean;
}

interface VirtualNode {
  readonly state: NodeState;
  readonly boot: number;
  readonly lost: string | undefined;
  readonly clock: { set(rule: ClockRule | undefined): void };
  readonly disk: {
    readonly damage: string | undefined;
    readonly hasFailed: boolean;
    apply(fault: string, rule: DiskRule | undefined): void;
    tally(fault: string): DiskTally;
    read(file: string): Uint8Array | undefined;
    erase(): void;
  };
  stop(done: () => void): void;
  pause(): void;
  resume(): void;
  wipe(): void;
}

export class VirtualCluster<Node extends VirtualNode> {
  readonly nodes: readonly NodeId[];
  readonly members: Map<NodeId, Node> = new Map();
  readonly loop: EventLoop = new EventLoop();
  readonly clock: Clock = this.loop.clock();
  readonly journal: Journal;
  readonly table: LinkTable;
  readonly observers: ClusterObserver[] = [];
  /** Set when the run has ended. */
  outcome: { readonly error: Error | undefined } | undefined;
  readonly #pauses: boolean;
  #rest: Slices | undefined;

  constructor({ plan: { seed, system }, onEvent, pauses = false }: VirtualClusterOptions) {
    this.#pauses = pauses;
    this.nodes = nodesWithJobs(system);
    this.journal = new Journal(onEvent);
    this.table = createLinkTable({ seed, now: this.clock.now, after: this.clock.timer });
  }

  at(node: NodeId): Node {
    const member = this.members.get(node);
    if (member === undefined) throw unknownNode(node, this.nodes);
    return member;
  }

  /** Deletes the data of a node that is down. */
  erase(node: NodeId): void {
    this.at(node).disk.erase();
  }

  died(death: NodeDeath): void {
    for (const observer of this.observers) observer.died?.(death);
  }

  late(start: LateStart): void {
    for (const observer of this.observers) observer.late?.(start);
  }

  /** Calls `run` after the current event, as in real time, unless one of the nodes is down then. */
  onRunning(victims: readonly NodeId[], failed: (error: Error) => void, run: () => void): void {
    this.loop.soon(() => {
      const down = victims.find((node) => this.at(node).state === 'down');
      if (down === undefined) run();
      else failed(new FaultlineError('node-down', `Node ${down} is down.`));
    });
  }

  /** Carries out `drive`. `simulation` sets the outcome, and throws nothing. */
  driveSlices(simulation: Slices, done: Done): void {
    this.#rest = this.#untilDone(simulation, done);
    if (!this.#pauses) Array.from(this.#rest);
  }

  *#untilDone(simulation: Slices, done: Done): Slices {
    yield* simulation;
    done(this.#driveError());
  }

  *#takeRest(): Slices {
    if (this.#rest !== undefined) yield* this.#rest;
  }

  #driveError(): Error | undefined {
    return this.outcome
      ? this.outcome.error
      : new FaultlineError('nothing-left-to-happen', 'The run never ended: nothing was left to happen.');
  }

  /** The two simulations end a node in different ways. */
  sharedCalls({
    kill,
    powerCut,
  }: Pick<Processes, 'kill'> & Pick<Disks, 'powerCut'>): Omit<SimulatedCluster, 'start' | 'connect' | 'ask' | 'drive'> {
    const { nodes, loop, journal } = this;
    return {
      nodes,
      clock: this.clock,
      links: this.table,
      capabilities: { can: () => true },
      journal,
      rest: () => this.#takeRest(),
      nowUs: () => loop.nowUs,
      eventCount: () => loop.eventCount,
      processes: {
        kill,
        stop: (node, done) => this.onRunning([node], done, () => this.at(node).stop(done)),
        pause: (node, done) => this.#inState(node, 'up', done, () => this.at(node).pause()),
        resume: (node, done) => this.#inState(node, 'paused', done, () => this.at(node).resume()),
      },
      clocks: {
        skew: (node, rule, done) =>
          void loop.soon(() => {
            this.at(node).clock.set(rule);
            journal.record(loop.nowUs, 'clock', node, 0, rule === undefined ? 'as planned' : `${rule.offsetMs} ms, ${rule.driftPpm} ppm`);
            done();
          }),
      },
      disks: {
        powerCut,
        setRule: (node, fault, rule, done) =>
          void loop.soon(() => {
            this.at(node).disk.apply(fault, rule);
            done();
          }),
        effect: (fault) => {
          const tallies = nodes.map((node) => ({ node, ...this.at(node).disk.tally(fault) }));
          return {
            calls: tallies.reduce((sum, { calls }) => sum + calls, 0),
            hasFitted: tallies.some(({ hasFitted }) => hasFitted),
            damaged: tallies.flatMap(({ node, damaged }) => damaged.map((place) => ({ node, ...place }))),
          };
        },
        wipe: (node, done) =>
          void loop.soon(() => {
            if (this.at(node).state !== 'down')
              return done(new FaultlineError('node-running', `The disk of ${node} is taken away only while it is down.`));
            this.at(node).wipe();
            done();
          }),
        rebuild: (node, done) =>
          void loop.soon(() => {
            this.erase(node);
            done();
          }),
        hasFailed: (node) => this.at(node).disk.hasFailed,
      },
      lost: (node) => this.at(node).lost,
      observe: (observer) => void this.observers.push(observer),
      state: (node) => this.at(node).state,
      boot: (node) => this.at(node).boot,
      close: (done) => {
        loop.stop();
        const read = (node: NodeId, file: string) => (this.at(node).disk.damage === undefined ? this.at(node).disk.read(file) : undefined);
        for (const observer of this.observers) observer.ended?.(read);
        done();
      },
    };
  }

  /** A running node in another state is left as it is, without an error. */
  #inState(node: NodeId, state: NodeState, done: Done, change: () => void): void {
    this.onRunning([node], done, () => {
      if (this.at(node).state === state) change();
      done();
    });
  }
}
