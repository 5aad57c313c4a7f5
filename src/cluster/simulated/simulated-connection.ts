import type { Connection, ConnectionError, Json, Link, NodeId, Reply, Request, Response, ThreadId } from '../../core/index.ts';
import { connectionBusy, type Delivery, http1, type LinkDecision, type LinkTable, ruleApplies } from '../../network/index.ts';
import type { EventLoop } from './event-loop.ts';
import type { Journal } from './journal.ts';
import type { SimulatedNode } from './simulated-node.ts';

export interface ClientNetworkOptions {
  readonly latencyMs: number;
  readonly loop: EventLoop;
  readonly journal: Journal;
  readonly table: LinkTable;
}

/** The connections of client threads. They follow the rules of HTTP (one request at a time, replies by position) without its encoding. */
export class ClientNetwork {
  readonly options: ClientNetworkOptions;
  readonly latencyUs: number;
  readonly #open = new Set<SimulatedConnection>();
  /** Actions that wait because a link of their connection is cut, in order. */
  #keptBack: { readonly links: readonly Link[]; readonly go: () => void }[] = [];

  constructor(options: ClientNetworkOptions) {
    this.options = options;
    this.latencyUs = Math.round(options.latencyMs * 1000);
    options.table.onReset((link) => this.#reset(link));
    options.table.onChange((begun) => this.#linksChanged(begun));
  }

  /** If one of these links is cut, calls `go` once none is, and returns true. Otherwise does nothing and returns false. */
  keepBack(links: readonly Link[], go: () => void): boolean {
    const { table } = this.options;
    if (!table.isCut(links)) return false;
    table.countKeptBack(links);
    this.#keptBack.push({ links, go });
    return true;
  }

  #linksChanged(begun: string | undefined): void {
    const { table } = this.options;
    const keptBack = this.#keptBack;
    if (begun !== undefined) {
      for (const { links } of keptBack) table.countKeptBack(links, begun);
      return;
    }
    this.#keptBack = keptBack.filter(({ links }) => table.isCut(links));
    for (const one of keptBack) if (!this.#keptBack.includes(one)) one.go();
  }

  connect(thread: ThreadId, node: NodeId, target: SimulatedNode): Connection {
    return new SimulatedConnection(this, thread, node, target);
  }

  /** The node has ended. Its connections break, and the clients notice it a little later. */
  nodeDown(node: NodeId): void {
    for (const connection of [...this.#open]) if (connection.node === node) connection.breakOff();
  }

  opened(connection: SimulatedConnection): void {
    this.#open.add(connection);
  }

  ended(connection: SimulatedConnection): void {
    this.#open.delete(connection);
  }

  #reset({ from, to }: Link): number {
    let count = 0;
    for (const connection of [...this.#open]) {
      if (!connection.carries(from, to)) continue;
      connection.breakOff();
      count += 1;
    }
    return count;
  }
}

type Done = (reply: Reply) => void;

/**
 * Connects with its first request, to the current boot of its node. While one of its two links is cut, both directions wait. Afterwards
 * everything arrives, as in TCP.
 */
class SimulatedConnection implements Connection {
  readonly node: NodeId;
  readonly #network: ClientNetwork;
  readonly #target: SimulatedNode;
  readonly #there: Link;
  readonly #back: Link;
  readonly #links: readonly Link[];
  readonly #who: string;
  #boot: number | undefined;
  #waiting: Done | undefined;
  /** Rises with each request, and when the connection ends. Replies to an earlier request are ignored. */
  #sequenceNumber = 0;
  #requestId: number | undefined;
  #isOpen = true;
  #broken = false;

  constructor(network: ClientNetwork, thread: ThreadId, node: NodeId, target: SimulatedNode) {
    this.node = node;
    this.#network = network;
    this.#target = target;
    this.#there = { from: thread, to: node };
    this.#back = { from: node, to: thread };
    this.#links = [this.#there, this.#back];
    this.#who = `${thread}>${node}`;
  }

  get open(): boolean {
    return this.#isOpen;
  }

  carries(from: string, to: string): boolean {
    const { from: thread, to: node } = this.#there;
    return (from === thread && to === node) || (from === node && to === thread);
  }

  send(request: Request, done: Done): void {
    if (this.#waiting !== undefined) throw connectionBusy(request);
    this.#waiting = done;
    this.#sequenceNumber += 1;
    const sequenceNumber = this.#sequenceNumber;
    if (!this.#isOpen) return this.#failLater(sequenceNumber, 'refused');
    this.#dialAndSend(sequenceNumber, request);
  }

  #dialAndSend(sequenceNumber: number, request: Request): void {
    if (this.#boot === undefined) {
      const again = (): void => {
        // If the client gave up before it was connected, it sends nothing.
        if (sequenceNumber === this.#sequenceNumber) this.#dialAndSend(sequenceNumber, request);
      };
      if (this.#network.keepBack(this.#links, again)) return;
      if (this.#network.options.table.refuses(this.#there) || !this.#target.listens) return this.#failLater(sequenceNumber, 'refused');
      this.#boot = this.#target.boot;
      for (const link of this.#links) this.#network.options.table.connected(link);
      this.#network.opened(this);
    }
    const sent = copied(request);
    this.#carry(this.#there, 'request', { method: request.method, path: request.path }, sent.text, (copies) => {
      this.#requestArrives(sequenceNumber, sent.text, sent.request);
      // The copy counts as sent on another connection. Its response is ignored.
      if (copies === 2) this.#target.enter(() => this.#target.request(copied(request).request, () => undefined));
    });
  }

  close(): void {
    this.#isOpen = false;
    this.#waiting = undefined;
    this.#sequenceNumber += 1;
    this.#network.ended(this);
    const id = this.#requestId;
    if (id !== undefined) this.#cancelLater(id);
  }

  /** The node's side closes the connection. Messages on their way are lost, and the client notices it after the latency. */
  breakOff(): void {
    this.#network.ended(this);
    this.#broken = true;
    this.#requestId = undefined;
    const sequenceNumber = this.#sequenceNumber;
    this.#inform(() => {
      this.#isOpen = false;
      this.#fail(sequenceNumber, 'reset');
    });
  }

  /** The node serves a request that was sent even if the client has given up since then. The client gets no response then. */
  #requestArrives(sequenceNumber: number, text: string, request: Request): void {
    if (this.#broken) return this.#dropped(text);
    const { journal, loop } = this.#network.options;
    journal.record(loop.nowUs, 'request', this.#who, sequenceNumber, text);
    if (this.#boot !== this.#target.boot || !this.#target.listens) return this.breakOff();
    this.#target.enter(() => {
      const id = this.#target.request(request, (response) => {
        if (sequenceNumber !== this.#sequenceNumber || this.#broken) return;
        this.#requestId = undefined;
        this.#respond(sequenceNumber, response);
      });
      if (id === undefined) return;
      if (sequenceNumber === this.#sequenceNumber && !this.#broken) this.#requestId = id;
      else this.#cancelLater(id);
    });
  }

  /** The node notices that the client has closed the connection. */
  #cancelLater(id: number): void {
    const boot = this.#boot;
    this.#inform(() => {
      if (this.#target.boot === boot) this.#target.enter(() => this.#target.cancelled(id));
    });
  }

  #respond(sequenceNumber: number, response: Response): void {
    const text = JSON.stringify(response);
    this.#carry(this.#back, 'response', { status: response.status }, text, () => {
      const { journal, loop } = this.#network.options;
      journal.record(loop.nowUs, 'response', this.#who, sequenceNumber, text);
      if (sequenceNumber !== this.#sequenceNumber) return;
      this.#reply({ ok: true, response: JSON.parse(text) as Response });
    });
  }

  #carry(
    link: Link,
    type: 'request' | 'response',
    fields: Record<string, string | number>,
    text: string,
    arrive: (copies: number) => void,
  ): void {
    if (this.#network.keepBack(this.#links, () => this.#carry(link, type, fields, text, arrive))) return;
    const { table, loop } = this.#network.options;
    const { latencyUs } = this.#network;
    if (table.isClear(link)) {
      loop.after(latencyUs, () => arrive(1));
      return;
    }
    const released = (decision: LinkDecision): void => {
      if (decision.kind === 'held') return;
      if (decision.kind === 'dropped') return this.#dropped(text);
      const { dueMs, copies }: Delivery = decision;
      loop.at(Math.round(dueMs * 1000) + latencyUs, () => arrive(copies));
    };
    released(table.decide({ link, type, fields, bytes: text.length }, { appliesTo: (rule) => ruleApplies(http1, rule, type), released }));
  }

  #dropped(text: string): void {
    const { journal, loop } = this.#network.options;
    journal.record(loop.nowUs, 'drop', this.#who, this.#sequenceNumber, text);
  }

  #failLater(sequenceNumber: number, error: ConnectionError): void {
    this.#later(() => {
      if (error === 'refused') this.#isOpen = false;
      this.#fail(sequenceNumber, error);
    });
  }

  #fail(sequenceNumber: number, error: ConnectionError): void {
    if (sequenceNumber !== this.#sequenceNumber) return;
    this.#reply({ ok: false, error });
  }

  #reply(reply: Reply): void {
    const waiting = this.#waiting;
    this.#waiting = undefined;
    waiting?.(reply);
  }

  /** Informs the other side that the connection has ended: after the latency, and not while a link is cut. */
  #inform(run: () => void): void {
    if (!this.#network.keepBack(this.#links, () => this.#inform(run))) this.#later(run);
  }

  #later(run: () => void): void {
    this.#network.options.loop.after(this.#network.latencyUs, run);
  }
}

/** Copies a request as if it were sent as text, so that the receiver shares no object with the sender. */
function copied({ method, path, headers, body }: Request): { readonly text: string; readonly request: Request } {
  let text = `${method} ${path}\n`;
  for (const name in headers) text += `${name}: ${headers[name]}\n`;
  if (body === undefined) return { text, request: headers === undefined ? { method, path } : { method, path, headers: { ...headers } } };
  const written = JSON.stringify(body);
  const received = typeof body === 'object' ? (JSON.parse(written) as Json) : body;
  return { text: text + written, request: { method, path, headers: { ...headers }, body: received } };
}
