/**
 * The network of nodes that exchange lines on standard streams. It splits their output into lines, lets the system's protocol read them, and
 * carries the messages over the links. It uses no pipes itself, so real and simulated processes share it.
 */
import {
  type Clock,
  type Connection,
  Deadline,
  FaultlineError,
  isClient,
  type Json,
  type Ms,
  type NodeId,
  type Reply,
  type Request,
  type StdioMessage,
  type StdioMistake,
  type StdioNetwork,
  type StdioProtocol,
  type System,
  type ThreadId,
  type TraceEvent,
  toError,
} from '../core/index.ts';
import type { LinkTable } from './link-table.ts';
import { type Parcel, StdioLinks } from './stdio-links.ts';
import { StdioTrace, TRACE_MARKER, TRACED_PER_SECOND } from './stdio-trace.ts';
import { StdioTraffic } from './stdio-traffic.ts';

const MIB = 1024 * 1024;
export const LINE_CHARS_MAX: number = 16 * MIB;
/** Limits of the messages that are on their way, or that running nodes have not read yet. More are a storm. */
const WAITING_MESSAGES_MAX = 200_000;
export const WAITING_CHARS_MAX: number = 128 * MIB;
/** The same limit for one node. A node that is paused or starting loses the messages beyond half of it. */
export const UNREAD_CHARS_MAX: number = 32 * MIB;
/** If a request times out behind so much unread input, the verdict says so. */
const BACKLOG_CHARS = MIB;
const SHOWN_CHARS_MAX = 160;
const WARNINGS_MAX = 5;
const PROBE_TIMEOUT_MS: Ms = 2000;

export interface StdioRouterOptions extends Pick<StdioNetwork, 'nodes' | 'config' | 'workload' | 'seed' | 'state'> {
  readonly open: NonNullable<System['stdio']>;
  readonly table: LinkTable;
  readonly clock: Clock;
  /** Whether the system has a trace. */
  readonly isTraced: boolean;
  /** The time of trace events when `clock` is zero. */
  readonly traceZeroMs: Ms;
  /** More is a storm. For virtual time, in which nodes never fall behind. Default: no limit. */
  readonly messagesPerSecondMax?: number;
  /** Masks secrets in a line. */
  readonly filter?: ((line: string) => string) | undefined;
  /** The time that the world itself needs for a message. Default: 0. */
  transitMs?(message: StdioMessage): Ms;
  /** Called with the fate of each message. */
  carried?(message: StdioMessage, hasArrived: boolean): void;
  trace(event: TraceEvent): void;
  /** The run cannot go on. Called at most once. */
  failed(error: Error): void;
}

/** One boot of a node, as its world provides it. */
export interface StdioProcess {
  write(text: string): void;
  /** How much of the written text still waits in the harness. */
  unreadChars(): number;
  isPaused(): boolean;
  ready(): void;
}

/** What the world tells the router about one boot. */
export interface StdioStreams {
  /** Any piece of standard output. */
  output(text: string): void;
  /** A whole line of standard error. */
  logged(line: string): void;
  /** Why the node is not ready yet, in sentences. */
  whyNotReady(): string;
  exited(): void;
}

interface Member {
  readonly node: NodeId;
  boot: number;
  /** Undefined while the node is down. */
  process: StdioProcess | undefined;
  isReady: boolean;
  /** Messages of other nodes wait here during the handshake, unless the node itself begins to talk to them. */
  early: Parcel[] | undefined;
  /** Lines that are written together at the end of the current call. */
  unwritten: string;
  unreadChars: number;
  unfinishedLine: string;
  lineCount: number;
  lastLine: string;
  /** Each ends an open request. */
  readonly resets: Set<() => void>;
}

export class StdioRouter {
  readonly #options: StdioRouterOptions;
  readonly #members: ReadonlyMap<string, Member>;
  readonly #links: StdioLinks;
  readonly #trace: StdioTrace;
  readonly #traffic = new StdioTraffic();
  /** Opened at the first start, so that its errors are those of a start. */
  #protocol: StdioProtocol = unopened;
  readonly #warnings = new Map<string, string>();
  #toWrite: Member[] = [];
  /** The clock is read once for each call from outside. */
  #nowMs: Ms = 0;
  #isInCall = false;
  #isClosed = false;

  constructor(options: StdioRouterOptions) {
    const { nodes, table, clock } = options;
    this.#options = options;
    this.#members = new Map(nodes.map((node) => [node, newMember(node)]));
    this.#trace = new StdioTrace(options.trace, options.traceZeroMs);
    this.#links = new StdioLinks({
      table,
      clock: { timer: (afterMs, fire) => clock.timer(afterMs, () => this.#call(fire)) },
      arrive: (parcel) => this.#arrive(parcel),
      lose: ({ message }) => options.carried?.(message, false),
    });
  }

  #open(): StdioProtocol {
    const { open, nodes, config, workload, seed, state, filter = (line) => line } = this.#options;
    return open({
      nodes,
      config,
      workload,
      seed,
      state,
      send: (message) => (this.#isInCall ? this.#send(message) : this.#call(() => this.#send(message))),
      write: (node, line) => this.#call(() => this.#write(this.#memberOf(node), line)),
      ready: (node) => this.#call(() => this.#ready(this.#memberOf(node))),
      reject: (node, mistake) => this.#reject('node-mistake', node, mistake),
      warn: (kind, node, mistake) => this.#warn(kind, node, mistake),
      print: (text) => void process.stderr.write(`${filter(text)}\n`),
    });
  }

  attach(node: NodeId, boot: number, process: StdioProcess): StdioStreams {
    const member = this.#memberOf(node);
    Object.assign(member, { boot, process, unfinishedLine: '', lineCount: 0, early: member.early ?? [] });
    if (this.#options.isTraced) this.#trace.started(node, boot);
    this.#call(() => {
      if (this.#protocol === unopened) this.#protocol = this.#open();
      this.#protocol.started(node, boot);
    });
    return {
      output: (text) => member.boot === boot && this.#call(() => this.#output(member, text)),
      logged: (line) => member.boot === boot && this.#logged(node, line),
      whyNotReady: () => this.#whyNotReady(member),
      exited: () => this.#call(() => this.#exited(member)),
    };
  }

  connect(thread: ThreadId, node: NodeId): Connection {
    let cancel: (() => void) | undefined;
    const connection = {
      open: true,
      send: (request: Request, done: (reply: Reply) => void) => {
        cancel = this.#request(thread, node, request, (reply) => {
          if (!reply.ok) connection.open = false;
          done(reply);
        });
      },
      close() {
        connection.open = false;
        cancel?.();
      },
    };
    return connection;
  }

  /** Sends a probe's request. `done` gets the body of a 2xx response. */
  ask(node: NodeId, request: Request, done: (error: Error | undefined, answer?: Json) => void, timeoutMs: Ms = PROBE_TIMEOUT_MS): void {
    const { clock } = this.#options;
    const fail = (got: string): void => done(new FaultlineError('node-silent', `Expected an answer of ${node}; got: ${got}.`));
    const deadline = new Deadline(clock, { ms: timeoutMs }).onExpiry(() => {
      cancel();
      fail(`none within ${timeoutMs} ms`);
    });
    const cancel = this.#request(undefined, node, request, (reply) => {
      deadline.cancel();
      clock.timer(0, () => {
        if (!reply.ok) fail('the node is down');
        else if (reply.response.status >= 300) fail(`status ${reply.response.status}`);
        else done(undefined, reply.response.body);
      });
    });
  }

  close(): void {
    this.#isClosed = true;
  }

  /** Stops carrying messages. Returns the protocol's counts, and sentences for the verdict. */
  finish(): { readonly counts: Readonly<Record<string, number>> | undefined; readonly remarks: readonly string[] } {
    const { skippedCount } = this.#trace;
    const skipped = `${skippedCount} messages are not in the trace and the diagram, because the nodes sent more than ${TRACED_PER_SECOND} a second`;
    for (const { node, unfinishedLine, isReady } of this.#members.values())
      if (isReady && /^\{.*\}\{/.test(unfinishedLine)) this.#warn('unfinished', node, noLineBreak, unfinishedLine);
    this.close();
    const counts = this.#protocol.finish?.();
    return { counts, remarks: [...this.#warnings.values(), ...(skippedCount > 0 ? [skipped] : [])] };
  }

  /** Everything that comes from outside passes here, so that a node gets all lines of one call in one write. */
  #call(act: () => void): void {
    if (this.#isClosed) return;
    if (this.#isInCall) return act();
    this.#isInCall = true;
    this.#nowMs = this.#options.clock.now();
    try {
      act();
      this.#flush();
    } catch (error) {
      this.#fail(toError(error));
    } finally {
      this.#isInCall = false;
    }
  }

  #output(member: Member, text: string): void {
    let from = 0;
    for (let end = text.indexOf('\n'); end >= 0 && !this.#isClosed; end = text.indexOf('\n', from)) {
      const line = member.unfinishedLine + text.slice(from, end);
      member.unfinishedLine = '';
      from = end + 1;
      this.#read(member, line);
    }
    member.unfinishedLine += text.slice(from);
    if (member.unfinishedLine.length > LINE_CHARS_MAX) this.#read(member, member.unfinishedLine);
  }

  #read(member: Member, line: string): void {
    member.lineCount += 1;
    member.lastLine = line;
    const mistake = line.length > LINE_CHARS_MAX ? longLine : this.#protocol.read(member.node, line);
    if (mistake === undefined) return;
    const place = `line ${member.lineCount} of its standard output${member.boot > 1 ? ` in start ${member.boot}` : ''}`;
    this.#reject('node-mistake', member.node, { ...mistake, what: `${mistake.what} (${place})` }, line);
  }

  /** Events are traced until the node ends, even after the run, so that no trace lacks the cause of an event in another. */
  #logged(node: NodeId, line: string): void {
    this.#protocol.logged?.(node, line);
    if (line.includes(TRACE_MARKER) && !this.#trace.logged(node, line, this.#options.clock.now()))
      this.#reject('node-mistake', node, badEvent, line);
  }

  #send(message: StdioMessage): void {
    const sender = this.#members.get(message.from);
    const isBetweenNodes = sender !== undefined && this.#members.has(message.to);
    if (sender !== undefined) this.#traffic.add(message, this.#nowMs);
    if (isBetweenNodes && sender.early !== undefined) this.#admit(sender);
    const sent = isBetweenNodes && this.#options.isTraced ? this.#trace.sent(message, this.#nowMs) : undefined;
    const transitMs = this.#options.transitMs?.(message) ?? 0;
    this.#links.send({ message, isBetweenNodes, sent, sentAtMs: this.#nowMs }, (message.latencyMs ?? 0) + transitMs, this.#nowMs);
  }

  #arrive(parcel: Parcel): void {
    const { message, sent } = parcel;
    const member = this.#members.get(message.to);
    if (member !== undefined && !canTake(member)) return this.#options.carried?.(message, false);
    if (member?.early !== undefined && parcel.isBetweenNodes) {
      member.early.push(parcel);
      member.unreadChars += message.line.length;
      return;
    }
    this.#options.carried?.(message, true);
    if (member !== undefined) this.#write(member, message.line);
    if (sent !== undefined) this.#trace.received(message.to, sent, this.#nowMs);
    if (!parcel.isBetweenNodes && this.#options.isTraced) this.#traceService(parcel);
    this.#protocol.arrived(message);
  }

  /** A service is any other name that the protocol answers for. Its messages are in the trace of the node, as long as that runs. */
  #traceService({ message, sentAtMs = this.#nowMs }: Parcel): void {
    const isReply = this.#members.has(message.to);
    const [node, service] = isReply ? [message.to, message.from] : [message.from, message.to];
    if (isClient(service) || this.#members.get(node)?.process === undefined) return;
    this.#trace.exchanged(node, message, sentAtMs, this.#nowMs);
  }

  #write(member: Member, line: string): void {
    if (member.unwritten === '') this.#toWrite.push(member);
    member.unwritten += `${line}\n`;
  }

  #flush(): void {
    for (const member of this.#toWrite) {
      member.process?.write(member.unwritten);
      member.unwritten = '';
    }
    this.#toWrite = [];
    this.#checkStorm();
  }

  #checkStorm(): void {
    const { messagesPerSecondMax = Number.POSITIVE_INFINITY } = this.#options;
    let chars = this.#links.waitingChars;
    for (const member of this.#members.values()) {
      if (member.process === undefined || member.early !== undefined) continue;
      member.unreadChars = member.process.unreadChars();
      if (member.process.isPaused()) continue;
      chars += member.unreadChars;
      if (member.unreadChars > UNREAD_CHARS_MAX) return this.#storm(describeBacklog(member), true);
    }
    if (chars > WAITING_CHARS_MAX) this.#storm(`more than ${WAITING_CHARS_MAX / MIB} MiB of messages wait to be read`, true);
    else if (this.#links.waitingCount > WAITING_MESSAGES_MAX)
      this.#storm(`more than ${WAITING_MESSAGES_MAX} messages are on their way`, true);
    else if (this.#traffic.recentCount > messagesPerSecondMax)
      this.#storm(`the nodes sent more than ${messagesPerSecondMax} messages within a second`, true);
  }

  #storm(sign: string, isFatal: boolean): void {
    const storm = this.#traffic.explain(sign);
    if (storm === undefined) return;
    if (isFatal) this.#reject('message-storm', storm.node, storm.mistake, storm.line);
    else this.#warn('storm', storm.node, storm.mistake, storm.line);
  }

  #memberOf(node: NodeId): Member {
    const member = this.#members.get(node);
    if (member === undefined)
      throw new FaultlineError('unknown-node', `Expected one of the nodes ${this.#options.nodes.join(', ')}; got "${node}".`);
    return member;
  }

  #ready(member: Member): void {
    if (member.process === undefined || member.isReady) return;
    member.isReady = true;
    this.#trace.ready(member.node, this.#nowMs);
    this.#admit(member);
    member.process.ready();
  }

  #admit(member: Member): void {
    const { early = [] } = member;
    member.early = undefined;
    for (const parcel of early) this.#arrive(parcel);
  }

  #exited(member: Member): void {
    Object.assign(member, { process: undefined, isReady: false, early: undefined, unreadChars: 0 });
    for (const reset of [...member.resets]) reset();
  }

  /** Returns a function after which `done` is not called. */
  #request(client: ThreadId | undefined, node: NodeId, request: Request, done: (reply: Reply) => void): () => void {
    const { clock, table } = this.#options;
    const member = this.#members.get(node);
    if (member?.isReady !== true || (client !== undefined && table.refuses({ from: client, to: node }))) {
      const timer = clock.timer(0, () => done({ ok: false, error: 'refused' }));
      return () => clock.cancel(timer);
    }
    let giveUp: (() => void) | undefined;
    const conclude = (reply: Reply): void => {
      if (member.resets.delete(reset)) done(reply);
    };
    const reset = (): void => conclude({ ok: false, error: 'reset' });
    member.resets.add(reset);
    this.#call(() => {
      giveUp = this.#protocol.request(client, node, request, (response) => conclude({ ok: true, response }));
    });
    return () => {
      if (!member.resets.delete(reset)) return;
      if (member.unreadChars > BACKLOG_CHARS && member.process?.isPaused() === false) this.#storm(describeBacklog(member), false);
      this.#call(() => giveUp?.());
    };
  }

  #whyNotReady({ node, lineCount, lastLine, unfinishedLine }: Member): string {
    const must = `To be ready, ${node} must ${this.#protocol.toBeReady?.(node) ?? 'complete its handshake'}.`;
    if (unfinishedLine !== '') return `${must} It ${noLineBreak.what}: ${this.#shown(unfinishedLine)}\n${noLineBreak.remedy}`;
    if (lineCount > 0) return `${must} The last line of its standard output was: ${this.#shown(lastLine)}`;
    return `${must} It wrote nothing to standard output. ${flushAdvice}`;
  }

  #warn(kind: string, node: NodeId, { what, remedy }: StdioMistake, line?: string): void {
    if (this.#warnings.has(kind) || this.#warnings.size >= WARNINGS_MAX) return;
    this.#warnings.set(kind, `${node} ${what}${line === undefined ? '.' : `: ${this.#shown(line)}`} ${remedy}`);
  }

  #reject(code: string, node: NodeId, { what, remedy }: StdioMistake, line?: string): void {
    this.#fail(new FaultlineError(code, `${node} ${what}${line === undefined ? '' : `: ${this.#shown(line)}`}\n${remedy}`));
  }

  #fail(error: Error): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#options.failed(error);
  }

  /** The line is filtered before it is cut, so that no part of a secret remains. */
  #shown(line: string): string {
    const filtered = this.#options.filter?.(line) ?? line;
    return filtered.length <= SHOWN_CHARS_MAX ? filtered : `${filtered.slice(0, SHOWN_CHARS_MAX)}…`;
  }
}

const unopened: StdioProtocol = { started() {}, read: () => undefined, arrived() {}, request: () => undefined };

function newMember(node: NodeId): Member {
  const output = { unfinishedLine: '', lineCount: 0, lastLine: '' };
  return { node, boot: 0, process: undefined, isReady: false, early: [], unwritten: '', unreadChars: 0, ...output, resets: new Set() };
}

/** A node that has not had its first start yet counts as starting. */
function canTake({ process, early, unreadChars }: Member): boolean {
  if (process === undefined && early === undefined) return false;
  return unreadChars <= UNREAD_CHARS_MAX / 2 || (early === undefined && process?.isPaused() === false);
}

function describeBacklog({ node, unreadChars }: Member): string {
  return `${node} has not read ${Math.floor(unreadChars / MIB)} MiB of its input`;
}

const flushAdvice =
  'Output to a pipe is buffered, so flush it after each line: print(line, flush=True) in Python, STDOUT.sync = true in Ruby, fflush(stdout) in C. Handle each line of input when it comes, not at the end of the input.';

const noLineBreak: StdioMistake = { what: 'wrote a message without a line break', remedy: 'End each message with "\\n", and flush it.' };

const longLine: StdioMistake = {
  what: `wrote a line of more than ${LINE_CHARS_MAX / MIB} MiB`,
  remedy: 'End each message with "\\n", and send large states in parts.',
};

const badEvent: StdioMistake = {
  what: 'wrote a trace event that cannot be read to standard error',
  remedy: `After ${TRACE_MARKER}, the rest of the line must be a JSON object with a string "event".`,
};
