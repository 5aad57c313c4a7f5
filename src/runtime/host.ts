import { DrawSequence, type Host, type JsonObject, type Request, type Response, type Timer, type TraceEvent } from '../core/index.ts';
import type { Env, EnvTimer, MessageCodec, NodeId, ProtocolNode, RequestId, WorldPorts } from './env.ts';
import { readStamped, stampMessage } from './frames.ts';
import { createHostDisk } from './host-disk.ts';
import { type ClockRules, LogicalClocks } from './logical-clocks.ts';
import { RequestMetrics } from './request-metrics.ts';
import { keyedHashes } from './signatures.ts';
import { StepQueue } from './step-queue.ts';

/** Exit code of a node that ended itself after an error (EX_SOFTWARE). */
export const FATAL_EXIT_CODE = 70;
/** Longest delay that the timers of real processes and of the simulation support. */
const MAX_TIMER_MS = 2_147_483_647;

export interface HostOptions<Message> {
  readonly node: NodeId;
  readonly boot: number;
  readonly peers: readonly NodeId[];
  readonly seed: number;
  readonly codec: MessageCodec<Message>;
  readonly ports: WorldPorts;
  /** Counts the requests. If absent, the host creates its own, and only `GET /status` shows the counts. */
  readonly metrics?: RequestMetrics;
  /** If given, messages carry logical clocks, and trace events show them as `lamport` and `vector`. */
  readonly clocks?: ClockRules | undefined;
  create(env: Env<Message>): ProtocolNode<Message>;
}

/**
 * Creates the `Env` of one node from the given ports, and runs the node step by step. Real processes and the simulation use the same host.
 */
export function createHost<Message>(options: HostOptions<Message>): Host {
  return new NodeHost(options);
}

interface PendingTimer extends EnvTimer {
  readonly fire: () => void;
  timer: Timer | undefined;
}

interface OpenRequest {
  readonly respond: (response: Response) => void;
  /** False for status requests. */
  readonly isCounted: boolean;
  beganAtMs: number;
}

const notReady: Response = { status: 503, body: { error: 'temporarily-unavailable', message: 'the node is starting; nothing was done' } };

/** Request numbers reserved for each boot, so that no two boots use the same number. */
const REQUESTS_MAX = 2 ** 32;

class NodeHost<Message> implements Host {
  readonly statistics = { messagesIn: 0, messagesOut: 0, messagesEarly: 0, messagesMalformed: 0, requests: 0 };
  readonly #options: HostOptions<Message>;
  readonly #ports: WorldPorts;
  readonly #steps: StepQueue;
  /** Undefined if no trace is written. */
  readonly #trace: TraceWriter | undefined;
  readonly #timers = new Map<number, PendingTimer>();
  readonly #requests = new Map<RequestId, OpenRequest>();
  readonly #metrics: RequestMetrics;
  #protocol: ProtocolNode<Message> | undefined;
  #ready = false;
  #lastTimer = 0;
  #lastRequest: RequestId;
  #drawCount = 0;

  constructor(options: HostOptions<Message>) {
    const { node, boot, ports, clocks } = options;
    this.#options = options;
    this.#ports = ports;
    this.#metrics = options.metrics ?? new RequestMetrics();
    this.#lastRequest = (boot - 1) * REQUESTS_MAX;
    this.#trace = ports.trace === undefined ? undefined : new TraceWriter(node, boot, ports.trueNow ?? (() => ports.clock.now()), clocks);
    this.#steps = new StepQueue(
      () => this.#writeTrace(),
      (error) => this.#end(error instanceof Error ? (error.stack ?? error.message) : String(error)),
    );
  }

  start(ready: () => void): void {
    this.#steps.run(() => {
      const protocol = this.#options.create(this.#env());
      this.#protocol = protocol;
      protocol.start((error) => {
        if (error !== undefined) return this.#end(`the node cannot start: ${error.message}`);
        this.#ready = true;
        this.#steps.later(ready);
        // This runs after `ready`, so that a failing clock counts as a failure of a started node.
        this.#steps.later(() => this.#metrics.started(this.#ports.clock.now()));
      });
    });
  }

  message(from: NodeId, bytes: Uint8Array): void {
    this.#steps.runWith(this.#receive, from, bytes);
  }

  request(request: Request, respond: (response: Response) => void): RequestId {
    this.#lastRequest += 1;
    const id = this.#lastRequest;
    const isStatus = request.path === '/status';
    const pending: OpenRequest = { respond, isCounted: !isStatus, beganAtMs: 0 };
    if (pending.isCounted) this.#metrics.began();
    this.#requests.set(id, pending);
    this.#steps.run(() => {
      if (!this.#requests.has(id)) return;
      this.statistics.requests += 1;
      pending.beganAtMs = this.#ports.clock.now();
      if (!this.#ready) this.#reply(id, notReady);
      else if (isStatus) this.#reply(id, this.#answerStatus(request));
      else this.#protocol?.request(id, request);
    });
    return id;
  }

  cancelled(id: RequestId): void {
    const request = this.#requests.get(id);
    if (request === undefined) return;
    this.#requests.delete(id);
    if (request.isCounted) this.#metrics.failed();
    this.#steps.run(() => this.#protocol?.cancelled?.(id));
  }

  drain(done: () => void): void {
    const protocol = this.#protocol;
    if (protocol?.drain === undefined) done();
    else this.#steps.run(() => protocol.drain?.(() => this.#steps.later(done)));
  }

  stop(): void {
    this.#steps.end();
    for (const { timer } of this.#timers.values()) if (timer !== undefined) this.#ports.clock.cancel(timer);
    this.#timers.clear();
    this.#requests.clear();
  }

  status(): JsonObject {
    return this.#protocol?.status() ?? {};
  }

  readonly #receive = (from: NodeId, bytes: Uint8Array): void => {
    if (this.#protocol === undefined || !this.#ready) {
      this.statistics.messagesEarly += 1;
      return;
    }
    const stamped = readStamped(bytes);
    const message = stamped === undefined ? undefined : this.#options.codec.decode(stamped.content);
    if (stamped === undefined || message === undefined || this.#trace?.clocks?.learn(stamped.clocks) === false) {
      this.statistics.messagesMalformed += 1;
      return;
    }
    this.statistics.messagesIn += 1;
    if (stamped.seq > 0) this.#trace?.received(from, stamped.boot, stamped.seq);
    this.#protocol.message(from, message);
  };

  #env(): Env<Message> {
    const { node, boot, peers, seed } = this.#options;
    const draws = new DrawSequence(seed, node, boot);
    return {
      node,
      boot,
      peers: [...peers],
      now: () => this.#ports.clock.now(),
      timer: (afterMs, fire) => this.#timer(afterMs, fire),
      cancel: (timer) => this.#cancel(timer),
      send: (to, message) => this.#send(to, message),
      disk: createHostDisk({
        storage: this.#ports.storage,
        steps: this.#steps,
        persisted: (file, length, records, group) => this.#trace?.persisted(file, length, records, group),
        replacing: (file, group) => this.#trace?.replacing(file, group),
        fatal: (reason) => this.#end(reason),
      }),
      random: () => {
        this.#drawCount += 1;
        return draws.unit(this.#drawCount);
      },
      signatures: this.#ports.signatures ?? keyedHashes(seed, node),
      reply: (request, response) => this.#reply(request, response),
      trace: (event, fields) => {
        this.#steps.requireStep();
        if (!this.#steps.ended) this.#trace?.fromProtocol(event, fields);
      },
      fatal: (reason) => this.#end(reason),
    };
  }

  #timer(afterMs: number, fire: () => void): EnvTimer {
    this.#steps.requireStep();
    if (!(afterMs >= 0 && afterMs <= MAX_TIMER_MS)) throw new RangeError(`a timer must wait 0 to ${MAX_TIMER_MS} ms, not ${afterMs}`);
    this.#lastTimer += 1;
    const id = this.#lastTimer;
    const pending: PendingTimer = { id, fire, timer: undefined };
    if (this.#steps.ended) return pending;
    this.#timers.set(id, pending);
    pending.timer = this.#ports.clock.timer(afterMs, () => this.#steps.runWith(this.#fire, pending, undefined));
    return pending;
  }

  readonly #fire = ({ id, fire }: PendingTimer): void => {
    if (this.#timers.delete(id)) fire();
  };

  #cancel({ id }: EnvTimer): void {
    const pending = this.#timers.get(id);
    if (pending === undefined) return;
    this.#timers.delete(id);
    if (pending.timer !== undefined) this.#ports.clock.cancel(pending.timer);
  }

  #send(to: NodeId, message: Message): void {
    if (!this.#options.peers.includes(to)) throw new RangeError(`cannot send to '${to}': the peers are ${this.#options.peers.join(', ')}`);
    this.#steps.requireStep();
    const content = this.#options.codec.encode(message);
    if (this.#steps.ended) return;
    this.statistics.messagesOut += 1;
    const described = this.#trace === undefined ? undefined : this.#options.codec.describe(message);
    const seq = described === undefined ? 0 : (this.#trace?.sent(to, described.type, described.fields) ?? 0);
    const bytes = stampMessage(content, this.#options.boot, seq, this.#trace?.clocks?.encode());
    this.#steps.later(() => this.#ports.send(to, bytes, described));
  }

  /** The response to `/status`, for every protocol: the protocol's own status and the runtime's request counts. */
  #answerStatus({ method }: Request): Response {
    if (method === 'GET') return { status: 200, body: { ...this.status(), requests: this.#metrics.summary() } };
    return { status: 405, body: { error: 'method-not-allowed', message: `${method} /status: only GET is known` } };
  }

  #reply(id: RequestId, response: Response): void {
    const request = this.#requests.get(id);
    if (request === undefined) return;
    this.#requests.delete(id);
    const { respond, isCounted, beganAtMs } = request;
    if (isCounted) this.#metrics.answered(response.status, this.#ports.clock.now() - beganAtMs);
    this.#steps.later(() => respond(response));
  }

  #end(reason: string): void {
    if (this.#steps.ended) return;
    this.stop();
    try {
      this.#writeTrace();
    } finally {
      this.#ports.exit(FATAL_EXIT_CODE, reason);
    }
  }

  #writeTrace(): void {
    const events = this.#trace?.take();
    if (events !== undefined) this.#ports.trace?.(events);
  }
}

/** Events that only the runtime writes, so that no bug of a protocol can forge or hide them. */
type RuntimeEvent = 'persist' | 'replace' | 'send' | 'receive';
const runtimeEvents: ReadonlySet<string> = new Set<RuntimeEvent>(['persist', 'replace', 'send', 'receive']);
type Mutable<T> = { -readonly [K in keyof T]: T[K] };
/**
 * Placeholders that put the envelope fields first in each line, and reveal a protocol's field of the same name. No field has these values.
 */
const blank = { node: '', boot: -1, seq: -1, at: -1, event: '' } as const;
const envelopeFields = ['node', 'boot', 'seq', 'at', 'event'] as const;

/** Collects the trace events of each step of one boot. */
class TraceWriter {
  readonly clocks: LogicalClocks | undefined;
  readonly #node: NodeId;
  readonly #boot: number;
  readonly #now: () => number;
  #seq = 0;
  #events: TraceEvent[] = [];

  constructor(node: NodeId, boot: number, now: () => number, clocks: ClockRules | undefined) {
    this.clocks = clocks === undefined ? undefined : new LogicalClocks(clocks, node, boot);
    this.#node = node;
    this.#boot = boot;
    this.#now = now;
  }

  fromProtocol(name: string, fields: JsonObject): void {
    if (runtimeEvents.has(name)) throw new Error(`trace: '${name}' events are the runtime's own; give yours another name`);
    // `Object.assign` takes a third less time than a spread.
    const event: Mutable<TraceEvent> = Object.assign({ node: '', boot: -1, seq: -1, at: -1, event: '' }, fields);
    if (event.node !== '' || event.boot !== -1 || event.seq !== -1 || event.at !== -1 || event.event !== '') refuse(name, event);
    this.#add(event, name);
  }

  persisted(file: string, length: number, records: readonly JsonObject[], group: string | undefined): void {
    const event = { node: '', boot: -1, seq: -1, at: -1, event: '', file, length, records };
    this.#add(group === undefined ? event : Object.assign(event, { group }), 'persist');
  }

  /** Records that the file is about to be replaced. Until the next `persist` event it may have the old or the new contents. */
  replacing(file: string, group: string | undefined): void {
    const event = { node: '', boot: -1, seq: -1, at: -1, event: '', file };
    this.#add(group === undefined ? event : Object.assign(event, { group }), 'replace');
  }

  /** `fields` come from the codec and cannot overwrite the runtime's own fields. Returns the event's number. */
  sent(to: NodeId, type: string, fields: JsonObject): number {
    const event = { node: '', boot: -1, seq: -1, at: -1, event: '', to, type };
    Object.assign(event, fields);
    event.to = to;
    event.type = type;
    this.#add(event, 'send');
    return this.#seq;
  }

  /** Records that the protocol is about to receive the message of this `send` event. */
  received(from: NodeId, fromBoot: number, fromSeq: number): void {
    this.#seq += 1;
    this.#push({ node: this.#node, boot: this.#boot, seq: this.#seq, at: this.#now(), event: 'receive', from, fromBoot, fromSeq });
  }

  /** Returns the events collected since the last call, or undefined if there are none. */
  take(): readonly TraceEvent[] | undefined {
    const events = this.#events;
    if (events.length === 0) return undefined;
    this.#events = [];
    return events;
  }

  #add(event: Mutable<TraceEvent>, name: string): void {
    this.#seq += 1;
    event.node = this.#node;
    event.boot = this.#boot;
    event.seq = this.#seq;
    event.at = this.#now();
    event.event = name;
    this.#push(event);
  }

  #push(event: TraceEvent): void {
    if (this.clocks !== undefined) Object.assign(event, this.clocks.tick(event.event));
    // Most steps have one event, and a `push` to an empty array allocates space for many.
    if (this.#events.length === 0) this.#events = [event];
    else this.#events.push(event);
  }
}

function refuse(name: string, event: TraceEvent): never {
  const taken = envelopeFields.find((field) => event[field] !== blank[field]);
  throw new Error(`trace: the field '${taken}' of event '${name}' is the runtime's own; give yours another name`);
}
