/** Maelstrom's protocol for one run: `init`, the routing of messages, requests of clients, the services, and the counts of messages. */
import {
  DrawSequence,
  getOrInsert,
  isClient,
  isJsonObject,
  type Json,
  type JsonObject,
  type Ms,
  type NodeId,
  type Request,
  type Response,
  type RunState,
  type StdioMessage,
  type StdioMistake,
  type StdioNetwork,
  type StdioProtocol,
  type ThreadId,
} from '../../../src/core/index.ts';
import { type Envelope, quoted, readEnvelope } from './envelope.ts';
import { parseKept, stringifyKept } from './exact-json.ts';
import { openServices, type Service } from './services.ts';
import { type MaelstromSettings, parseMaelstromSettings } from './settings.ts';

const INIT_CLIENT = 'c0';
const STATE_KEY = 'maelstrom';

interface Message extends StdioMessage {
  /** Whether `src` or `dest` is a client. A node may forward a request with its original `src`. */
  readonly isOfClient: boolean;
  latencyMs: Ms;
}

/** The request that a starting node must answer next, and those that follow it. */
interface Handshake {
  readonly id: number;
  readonly type: string;
  readonly rest: readonly JsonObject[];
}

/** The requests that a node gets after `init`, at each start. */
export type SetUpRequests = (workload: string, nodes: readonly NodeId[], config: JsonObject) => readonly JsonObject[];

interface OpenRequest {
  readonly id: number;
  readonly type: Json;
  readonly respond: (response: Response) => void;
  /** The last message for the client that was neither its reply nor a late one. */
  stray?: StdioMessage;
}

interface ClientState {
  lastId: number;
  open: OpenRequest | undefined;
  /** A reply to one of these requests is only late. */
  readonly abandoned: Set<Json>;
}

/** The protocol of the run that this state belongs to. */
export function protocolIn(state: RunState | undefined): MaelstromProtocol | undefined {
  return state?.[STATE_KEY] as MaelstromProtocol | undefined;
}

export class MaelstromProtocol implements StdioProtocol {
  readonly network: StdioNetwork;
  readonly boots: Map<NodeId, number> = new Map();
  readonly #settings: MaelstromSettings;
  readonly #services: ReadonlyMap<string, Service>;
  readonly #servers: ReadonlySet<string>;
  readonly #clients = new Map<ThreadId, ClientState>();
  readonly #setUpRequests: SetUpRequests;
  readonly #handshakes = new Map<NodeId, Handshake>();
  /** The node that has answered each request of a handshake. */
  readonly #greeted = new Map<Json, NodeId>();
  /** Nodes that have written nothing since their first handshake, each with the type of a request that timed out there. */
  readonly #silent = new Map<NodeId, Json | undefined>();
  /** Requests that timed out although their client got a message. */
  readonly #strayed: OpenRequest[] = [];
  #answeredCount = 0;
  readonly #latencies: DrawSequence;
  readonly #counts = { clientsSent: 0, clientsReceived: 0, serversSent: 0, serversReceived: 0 };
  #lastId = -1;

  constructor(network: StdioNetwork, setUpRequests: SetUpRequests) {
    this.#setUpRequests = setUpRequests;
    this.network = network;
    this.#settings = parseMaelstromSettings(network.config);
    this.#services = openServices(network.seed);
    this.#servers = new Set([...network.nodes, ...this.#services.keys()]);
    this.#latencies = new DrawSequence(network.seed, 'latency');
    network.state[STATE_KEY] = this;
  }

  started(node: NodeId, boot: number): void {
    const { nodes, workload, config } = this.network;
    this.boots.set(node, boot);
    this.#greet(node, [{ type: 'init', node_id: node, node_ids: nodes }, ...this.#setUpRequests(workload, nodes, config)]);
  }

  toBeReady(node: NodeId): string {
    const type = this.#handshakes.get(node)?.type ?? 'init';
    return `answer the message ${type} with ${type}_ok`;
  }

  read(node: NodeId, line: string): StdioMistake | undefined {
    if (line.length < 3 && line.trim() === '') return undefined;
    const envelope = readEnvelope(line, this.#isKnown, this.#serverNames);
    if ('remedy' in envelope) return envelope;
    const { src, dest, body } = envelope;
    const isOfClient = !this.#servers.has(src) || !this.#servers.has(dest);
    const message = {
      from: node,
      to: dest,
      type: messageType(body),
      fields: body,
      line: this.#withId(line, envelope),
      isOfClient,
      latencyMs: 0,
    };
    const handshake = this.#handshakes.size > 0 && isClient(dest) ? this.#handshakes.get(node) : undefined;
    if (handshake !== undefined) return this.#readHandshake(message, handshake);
    if (this.#silent.size > 0) this.#silent.delete(node);
    this.#send(message);
    return undefined;
  }

  arrived(message: StdioMessage): void {
    this.#countReceived(message as Message);
    const service = this.#services.get(message.to);
    if (service !== undefined) this.#serve(service, message);
    else if (!this.#servers.has(message.to)) this.#takeReply(message);
  }

  /** A probe gets an empty status: the protocol has none. */
  request(client: ThreadId | undefined, node: NodeId, { body }: Request, respond: (response: Response) => void): (() => void) | undefined {
    if (client === undefined || !isJsonObject(body)) return void respond({ status: 200, body: {} });
    const state = this.#clientOf(client);
    const open: OpenRequest = { id: this.#nextRequestId(client), type: body['type'] ?? null, respond };
    state.open = open;
    this.#send(this.#compose(client, node, { ...body, msg_id: open.id }));
    return () => {
      if (state.open === open) state.open = undefined;
      state.abandoned.add(open.id);
      if (open.stray !== undefined) this.#strayed.push(open);
      if (this.#silent.has(node)) this.#silent.set(node, open.type);
    };
  }

  logged(node: NodeId, line: string): void {
    if (this.#settings.logStderr) this.network.print(`${node}: ${line}`);
  }

  finish(): Record<string, number> {
    this.#explainTimeouts();
    return { ...this.#counts };
  }

  readonly #isKnown = (name: string): boolean => this.#servers.has(name) || this.#clients.has(name);

  readonly #serverNames = (): string => [...this.#servers].join(', ');

  /** The node's own text is passed on, so that no number changes. */
  #withId(line: string, { id }: Envelope): string {
    this.#lastId += 1;
    if (id === undefined) return `{"id":${this.#lastId},${line.slice(line.indexOf('{') + 1)}`;
    return stringifyKept({ ...(parseKept(line) as JsonObject), id: this.#lastId });
  }

  #compose(from: string, to: string, body: JsonObject): Message {
    this.#lastId += 1;
    const line = stringifyKept({ id: this.#lastId, src: from, dest: to, body });
    return { from, to, type: messageType(body), fields: body, line, isOfClient: isClient(from) || isClient(to), latencyMs: 0 };
  }

  #send(message: Message): void {
    if (!message.isOfClient) message.latencyMs = this.#drawLatency();
    this.#countSent(message);
    this.network.send(message);
  }

  #drawLatency(): Ms {
    const { latencyMs, latencyDistribution } = this.#settings;
    if (latencyDistribution === 'constant') return latencyMs;
    const unit = this.#latencies.unit(this.#lastId);
    return Math.floor(latencyDistribution === 'uniform' ? unit * (2 * latencyMs + 1) : -Math.log(1 - unit) * latencyMs);
  }

  #countSent({ isOfClient, line }: Message): void {
    if (isOfClient) this.#counts.clientsSent += 1;
    else this.#counts.serversSent += 1;
    if (this.#settings.logNetSend) this.network.print(`send ${line}`);
  }

  #countReceived({ isOfClient, line }: Message): void {
    if (isOfClient) this.#counts.clientsReceived += 1;
    else this.#counts.serversReceived += 1;
    if (this.#settings.logNetRecv) this.network.print(`recv ${line}`);
  }

  /** Sends the first of these requests. The node is ready when it has answered all of them. */
  #greet(node: NodeId, [body, ...rest]: readonly JsonObject[]): void {
    if (body === undefined) {
      this.#handshakes.delete(node);
      if (this.boots.get(node) === 1) this.#silent.set(node, undefined);
      return this.network.ready(node);
    }
    const id = this.#nextRequestId(INIT_CLIENT);
    const message = this.#compose(INIT_CLIENT, node, { ...body, msg_id: id });
    this.#handshakes.set(node, { id, type: message.type, rest });
    this.#countSent(message);
    this.#countReceived(message);
    this.network.write(node, message.line);
  }

  /** No fault affects the handshake, so its replies do not use the links. */
  #readHandshake(message: Message, { id, type: asked, rest }: Handshake): StdioMistake | undefined {
    const { from: node, to, type, fields } = message;
    const isReply = to === INIT_CLIENT && fields['in_reply_to'] === id;
    const isOk = type === `${asked}_ok`;
    const answered = this.#clientOf(INIT_CLIENT).abandoned;
    // As in Maelstrom, a second reply is only late. Its Go library answers `init`, and so do many handlers that users add to it.
    if (to === INIT_CLIENT && this.#greeted.get(fields['in_reply_to'] ?? null) === node) return void this.#send(message);
    // A restarted node may answer requests that it had stored.
    if (!isReply && !isOk && this.boots.get(node) !== 1) return void this.#send(message);
    const remedy = `Send ${INIT_CLIENT} the body {"type":"${asked}_ok","in_reply_to":${id}}: "in_reply_to" is the "msg_id" of the request.`;
    if (!isOk) return { what: `answered ${asked} with the type ${quoted(type)}`, remedy };
    if (!isReply) return { what: `answered ${asked} ${describeReplyId(fields)}`, remedy };
    this.#countSent(message);
    this.#countReceived(message);
    answered.add(id);
    this.#greeted.set(id, node);
    this.#greet(node, rest);
    return undefined;
  }

  #serve(service: Service, { to, line }: StdioMessage): void {
    const { src, body } = parseKept(line) as Envelope;
    this.#send(this.#compose(to, src, { ...service(src, body), in_reply_to: body['msg_id'] ?? null }));
  }

  /** As in Maelstrom, a client ignores all messages but the reply to its open request. */
  #takeReply(message: StdioMessage): void {
    const state = this.#clientOf(message.to);
    const { open } = state;
    const id = message.fields['in_reply_to'] ?? null;
    if (open === undefined || state.abandoned.has(id)) return;
    if (id !== open.id) {
      open.stray = message;
      return;
    }
    state.open = undefined;
    this.#answeredCount += 1;
    open.respond({ status: 200, body: message.fields });
  }

  /** Faults cause timeouts and duplicates too, so only a pattern that they cannot explain is reported. */
  #explainTimeouts(): void {
    const impossible = this.#strayed.find(({ stray, id }) => !isEarlierId(stray?.fields['in_reply_to'], id));
    const { stray, type = null, id } = impossible ?? (this.#strayed.length > this.#answeredCount ? this.#strayed[0] : undefined) ?? {};
    if (stray !== undefined) {
      const what = `sent ${stray.to} ${quoted(stray.type)} ${describeReplyId(stray.fields)}, but the open request was ${quoted(type)} with "msg_id" ${id}, and timed out`;
      this.network.warn('in-reply-to', stray.from, { what, remedy: 'Copy the "msg_id" of the request into "in_reply_to" of the reply.' });
    }
    for (const [node, asked] of this.#silent) {
      if (asked === undefined) continue;
      const what = `did not answer ${quoted(asked)}, and wrote nothing after its start-up`;
      this.network.warn('silent', node, { what, remedy: 'Handle this type, and flush standard output after each line.' });
    }
  }

  #nextRequestId(client: ThreadId): number {
    const state = this.#clientOf(client);
    state.lastId += 1;
    return state.lastId;
  }

  #clientOf(client: ThreadId): ClientState {
    return getOrInsert(this.#clients, client, () => ({ lastId: 0, open: undefined, abandoned: new Set() }));
  }
}

function messageType({ type }: JsonObject): string {
  return typeof type === 'string' ? type : 'message';
}

function isEarlierId(id: Json | undefined, openId: number): boolean {
  return typeof id === 'number' && id >= 1 && id < openId;
}

function describeReplyId({ in_reply_to: id }: JsonObject): string {
  return id === undefined ? 'without "in_reply_to"' : `with "in_reply_to" ${quoted(id)}`;
}
