import type { FrameDescription, Host, NodeId, SimulatedLaunch, System } from '../../../src/core/index.ts';
import { crc32 } from '../../../src/runtime/index.ts';

/** What really happened to a message between nodes of a simulated run, as observed where it left and entered the nodes. */
export interface WitnessedMessage {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly atMs: number;
  readonly described: FrameDescription;
  /** Times at which a ready node received the message: none, one or several. */
  readonly takenMs: number[];
  /** The message's name in the log lines of the simulated network: `n1>n2 #5f2a8c01`. */
  readonly name: string;
}

/**
 * Observes each message that a node of a simulated run sends or receives. It recognizes a message by its byte array, which the simulated
 * network passes on without a copy. It reads no trace, so tests can compare it with what is derived from traces.
 */
export class MessageWitness {
  readonly messages: WitnessedMessage[] = [];
  readonly #byBytes = new Map<Uint8Array, WitnessedMessage>();
  readonly #ended = new Set<string>();
  readonly #running = new Set<NodeId>();

  /** Returns the same system, with its messages observed. */
  watch(system: System): System {
    const simulate = system.simulate?.bind(system);
    if (simulate === undefined) throw new Error(`${system.name} cannot be simulated`);
    return { ...system, simulate: (launch) => this.#watched(launch, simulate) };
  }

  /** Processes a line about what happened in the simulated world. */
  line(text: string): void {
    const [, kind, link] = text.split(' ', 3);
    if (kind === 'drop' || kind === 'deliver') this.#ended.add(`${link} ${text.slice(text.lastIndexOf('#'))}`);
  }

  /**
   * Whether no node can receive the message any more: it was dropped or delivered, or its receiver does not run. Otherwise it is still on
   * its way.
   */
  isThrough({ name, to }: WitnessedMessage): boolean {
    return this.#ended.has(name) || !this.#running.has(to);
  }

  #watched(launch: SimulatedLaunch, simulate: (launch: SimulatedLaunch) => Host): Host {
    const { node, ports } = launch;
    const now = (): number => ports.trueNow?.() ?? ports.clock.now();
    const host = simulate({
      ...launch,
      ports: {
        ...ports,
        send: (to, bytes, described) => {
          const name = `${node}>${to} #${crc32(bytes).toString(16).padStart(8, '0')}`;
          if (described !== undefined) this.#sent({ from: node, to, atMs: now(), described, takenMs: [], name }, bytes);
          ports.send(to, bytes, described);
        },
      },
    });
    let ready = false;
    let stopped = false;
    return {
      start: (done) =>
        host.start(() => {
          ready = true;
          this.#running.add(node);
          done();
        }),
      message: (from, bytes) => {
        if (ready && !stopped) this.#byBytes.get(bytes)?.takenMs.push(now());
        host.message(from, bytes);
      },
      request: (request, respond) => host.request(request, respond),
      cancelled: (id) => host.cancelled(id),
      drain: (done) => host.drain(done),
      stop: () => {
        stopped = true;
        this.#running.delete(node);
        host.stop();
      },
      status: () => host.status(),
      statistics: host.statistics,
    };
  }

  #sent(message: WitnessedMessage, bytes: Uint8Array): void {
    this.messages.push(message);
    this.#byBytes.set(bytes, message);
  }
}
