/** What the functions of a system get and return: requests, clients, launch commands and probes. */
import type { ClientMessage } from './call-stories.ts';
import type { ContainerOptions } from './container.ts';
import type { Json, JsonObject } from './json.ts';
import type { AttemptResult, NodeId, Operation } from './operation.ts';
import type { Clock, Ms } from './time.ts';

/** A client's request, in the form of HTTP in both worlds, so that nodes parse the same thing. */
export interface Request {
  readonly method: string;
  /** Starts with `/`; segments are percent-encoded. */
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  /** Undefined if there is no body. */
  readonly body?: Json;
  /** Accepts a response whose body is not JSON, and returns that body as text, even if only the end of the connection ends it. */
  readonly acceptsText?: true;
  /** Accepts a body that is not JSON only if it is certainly complete, and marks it with `isText`. `httpClient` sets this. */
  readonly marksText?: true;
  /** A body that is sent as it is, in place of `body`. */
  readonly text?: string;
  /** Asks for `raw` in the response, and for integers beyond 2^53 as strings of their digits. */
  readonly wantsRaw?: true;
}

export interface RawResponse {
  /** The values of each header, by its name in lower case. */
  readonly headers: Readonly<Record<string, readonly string[]>>;
  readonly isEmpty: boolean;
}

export interface Response {
  readonly status: number;
  readonly body: Json;
  readonly raw?: RawResponse;
  /** The body was not JSON. Only for a request with `marksText`. */
  readonly isText?: true;
}

/** `refused`: certainly nothing was sent. `reset`: the connection broke. `malformed`: the received data was not a response. */
export type ConnectionError = 'refused' | 'reset' | 'malformed';
export type Reply =
  | { readonly ok: true; readonly response: Response }
  | {
      readonly ok: false;
      readonly error: ConnectionError;
      /** For a request with `marksText`: a response that was not accepted because it may have been cut off. */
      readonly partial?: Response;
    };

/** One client connection to one node, for one request at a time. After `close` no callback is called. */
export interface Connection {
  send(request: Request, done: (reply: Reply) => void): void;
  close(): void;
  /** Whether another request may be sent. False after any error or `close`. */
  readonly open: boolean;
}

export interface ClientContext {
  readonly clock: Clock;
  readonly nodes: readonly NodeId[];
  /** The settings of the run for the system, as its nodes get them. */
  readonly config: JsonObject;
  /** The name of the run's workload. */
  readonly workload?: string;
  /** Absent for simulated nodes over `Env`. */
  readonly state?: RunState;
  /**
   * Only with `--attach`: how the names of the run's own keys and tables begin, like `fl3k9x0a7bq2_`. It is new in each run, and safe in an
   * SQL identifier. The keys of the operations that the client gets have it already.
   */
  readonly keyPrefix?: string;
  /** As in `NodeLaunch`, for a driver that dials all nodes of a system with `ports`. Absent in the simulation. */
  readonly hosts?: Readonly<Record<NodeId, string>>;
  connect(node: NodeId): Connection;
  /**
   * The address at which this client must dial a node with a library for the node's own protocol: the proxy of its links, which never
   * changes. `done` is called once. Absent for simulated nodes over `Env`, which have no sockets.
   */
  address?(node: NodeId, done: (error: Error | undefined, address?: Address) => void): void;
  /** Where a node that runs listens for clients. Faults do not affect connections to it. Absent for simulated nodes over `Env`. */
  directAddress?(node: NodeId): Address | undefined;
  /** Give these variables to each process that the client starts, so that it ends with the run. Absent in the simulation. */
  readonly processEnv?: Readonly<Record<string, string>>;
  /**
   * The command that a client must start to run this one for a node: it ends with the run, and its assertions count. Undefined if it is
   * to run `inContainer`, and the node is not up. Absent in the simulation.
   */
  commandFor?(node: NodeId, command: ProbeCommand): ProgramCommand | undefined;
  /** Shows a warning to the user, for information that no result can carry. Absent if no user is watching. */
  warn?(message: string): void;
  /** Masks this text from now on in everything that the run stores or shows. */
  hide?(secret: string): void;
  /** Records a request or an answer for the story of its call. Absent unless the run is of an application, and is stored. */
  recordCall?(message: ClientMessage): void;
  /** Begins the timeout of the open attempt again, for an operation that is a series of independent requests. */
  renewTimeout?(): void;
  /**
   * Returns this thread's client of the run's client program, which the first call starts. Absent in the simulation.
   * @internal Modules use `programClient`.
   */
  openProgram?(command: ProgramCommand, context: ClientContext): Client;
}

/** The address of a listener. */
export interface Address {
  readonly host: string;
  readonly port: number;
}

/** `HOST:PORT`, as in a URL. */
export function formatAddress({ host, port }: Address): string {
  return `${hostInUrl(host)}:${port}`;
}

/** An IPv6 address needs brackets in a URL, and before a port. */
export function hostInUrl(host: string): string {
  return host.includes(':') ? `[${host}]` : host;
}

/** Identifies a request to the system: a session, and the operation's number in it. It is the same in every attempt of an operation. */
export interface Identity {
  readonly session: string;
  /** From 1. */
  readonly sequence: number;
}

/** Files that clients need to reach the nodes. A token without an authority is sent by plain HTTP. */
export interface Access {
  /** Certificates of the authorities that sign those of the nodes, as PEM. If given, the nodes use TLS with clients and with each other. */
  readonly caFile?: string;
  /** The token for the header `authorization: Bearer TOKEN` of each request. */
  readonly tokenFile?: string;
}

/** A client of the system, for one client thread: one attempt at a time, `done` is called once. */
export interface Client {
  attempt(node: NodeId, operation: Operation, identity: Identity, done: (result: AttemptResult) => void): void;
  /** The current attempt has timed out: its connection is never used again, and its callback is no longer called. */
  abandon(): void;
  close(): void;
}

/** A planted bug, or another change of a node's behaviour. It applies to one node for one boot. */
export interface Variant {
  readonly name: string;
  readonly description: string;
  /** The property that it breaks, as a sentence. */
  readonly breaks?: string;
  /** What must happen for it to show: `a power cut directly after a vote`. */
  readonly needs?: string;
  /** The real incident that it is based on. */
  readonly source: string;
  /** Checkers that must find it; a rule of the checker follows after a slash. */
  readonly foundBy: readonly string[];
}

/** Everything that a node's process needs at its start. */
export interface NodeLaunch {
  readonly node: NodeId;
  readonly boot: number;
  /** The same for all nodes of a run. For random numbers that differ between nodes, combine it with the node's name. */
  readonly seed: number;
  readonly dataFolder: string;
  /** Where the runtime notes which data is durable; outside the data folder. */
  readonly notesFolder: string;
  readonly traceFile: string;
  /** The IP address on which this node must listen: its own if the system declares `ports`, otherwise 127.0.0.1. */
  readonly host: string;
  /** The `host` of each node, this one included. */
  readonly hosts: Readonly<Record<NodeId, string>>;
  /** The address at which this node must dial each other node: the proxy of the link. */
  readonly peers: Readonly<Record<NodeId, string>>;
  /**
   * One address for each node, this one included, which is the same for all: for programs that tell each other where they are. Whoever dials
   * it is led through the proxy of their link.
   */
  readonly addresses: Readonly<Record<NodeId, string>>;
  /** Only in a system with services: `peers` for the client ports, and `addresses` for the client and status ports. */
  readonly otherPorts?: Readonly<Record<'clientPeers' | 'clientAddresses' | 'statusAddresses', Readonly<Record<NodeId, string>>>>;
  /** For each of the system's `sidecars`, the port that is reserved for it, and its addresses on all nodes, as in `addresses`. */
  readonly sidecars: Readonly<Record<string, { readonly port: number; readonly addresses: Readonly<Record<NodeId, string>> }>>;
  /** Ports of `host` that are reserved for this node for all its boots, for programs that take their ports as settings. */
  readonly ports: Required<Listening>;
  readonly variant?: string;
  readonly args: readonly string[];
  readonly config: JsonObject;
  readonly state: RunState;
}

/** The ports on its `host` where a node listens for clients and for its peers. Both may be the same. */
export interface Listening {
  readonly client: number;
  readonly peer: number;
  /** The port that answers `status` by HTTP. Absent: the client port. */
  readonly status?: number;
}

/** The TCP ports of a system, by any names. A sidecar gets the port of its name. */
export type DeclaredPorts = Listening & Readonly<Record<string, number>>;

export interface ProgramCommand {
  /** The program: a path, or a name that is searched in PATH. */
  readonly file: string;
  readonly args: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  /** The working folder. Default: that of Faultline. */
  readonly cwd?: string;
}

export interface NodeCommand extends ProgramCommand, ContainerOptions {
  /** Texts by absolute path, which are written before the command starts. */
  readonly files?: Readonly<Record<string, string>>;
}

export interface LaunchCommand extends NodeCommand {
  /** The command of each sidecar, by its name. */
  readonly sidecars?: Readonly<Record<string, ProgramCommand>>;
  /**
   * Where the node listens. It is ready once it answers `ready` (or `status`) there. Absent: the program chooses its own ports, and prints
   * one JSON line `{"ready":true,"peerPort":n,"clientPort":n}` to stdout once it can serve (and `statusPort`, if it has one).
   */
  readonly listens?: Listening;
}

/**
 * Adds what `launch` may leave out: the arguments, and the program if an image has one. A value with neither program nor image is
 * returned as it is, so that the error about it shows what the module returned.
 */
export function completeCommand(made: Partial<LaunchCommand>): LaunchCommand {
  if (made?.file === undefined && made?.image === undefined) return made as LaunchCommand;
  const { file = '', args = [] } = made;
  return { ...made, file, args };
}

/**
 * How to ask a node whether it is ready, or what data it holds: an HTTP request, a command, or a function. Faults do not affect it. An
 * answer is a 2xx response, the output of a command with exit code 0, or the value that the function resolves to. Anything else means that
 * there is no answer yet.
 */
export type Probe = Request | ProbeCommand | ProbeFunction;

/**
 * In `args`, `{client}`, `{peer}`, `{status}`, `{host}` and `{node}` stand for the node's ports, its address and its name. An IPv6
 * address gets brackets in a URL, and before a port. The command's output is the answer: JSON, or text.
 */
export interface ProbeCommand extends ProgramCommand {
  /** It runs in the node's container, as with `docker exec`. */
  readonly inContainer?: boolean;
}

/**
 * `false` means that there is no answer, and so does an error of the network or one with an HTTP `status`. Any other error that it throws may
 * be a mistake of the function, and is never held against the node. An error whose `status` is 409, 429 or
 * 503 means that the node cannot do this now. `signal` is aborted when the answer is no longer needed.
 */
export type ProbeFunction = (node: {
  readonly node: NodeId;
  readonly host: string;
  readonly ports: Required<Listening>;
  /** The node's own program, by the name of the system, and its sidecars. */
  readonly programs: Readonly<Record<string, Program>>;
  readonly signal: AbortSignal;
  /** The harness always sets it. */
  readonly state?: RunState;
  /** Only with `--attach`: see `ClientContext.keyPrefix`. */
  readonly keyPrefix?: string;
}) => Json | undefined | Promise<Json | undefined>;

/** One of the programs of a node that runs. Each promise waits for the effect. */
export interface Program {
  /** A killed program starts again after a second, as under a supervisor. */
  kill(): Promise<void>;
  /** If the node itself is paused and resumed, the program is resumed too. */
  pause(): Promise<void>;
  resume(): Promise<void>;
}

/** How the actions and queries of an application talk to a database. */
export interface Driver {
  /** The key under which they give its statements: `sql`. */
  readonly language: string;
  /** If the database of the system's `url` must first be created: the URL of one that exists, and the statement. */
  readonly create?: {
    readonly url: string;
    readonly statement: string;
    /** A query that lists a row if the database exists already. */
    readonly unless?: string;
  };
  /** The URL, with `{address}`, of the database that the server's official image creates for these variables and this command. */
  urlInImage?(env: Readonly<Record<string, string>>, command: readonly string[]): string;
  /** What a quoted text or name and a comment look like, as patterns without flags. Neither can hold a parameter. Default: standard SQL. */
  readonly syntax?: { readonly quoted: RegExp; readonly comment: RegExp };
  /** The statements in a text. A server takes parameters only for a single one. */
  split?(text: string): readonly string[];
  open(url: string): Promise<DriverSession>;
}

/** One connection. It must neither reconnect nor repeat a statement by itself. */
export interface DriverSession {
  /**
   * In SQL, each of `values` stands between two `words`, and is sent as a parameter; it resolves to the rows of the last result set, or to
   * undefined if there is none. Otherwise the words are those of a command, there are no values, and it resolves to the reply.
   */
  query(words: readonly string[], values?: readonly Json[]): Promise<unknown>;
  /** Like `query`, but resolves to every result set: none for an insert, and maybe several for a procedure or for several statements. */
  resultSets?(words: readonly string[], values?: readonly Json[]): Promise<readonly ResultSet[]>;
  /** The statements that begin a transaction at this level, like `repeatable read`. Absent: it has no transactions. */
  begin?(isolation: string | undefined): readonly string[];
  /** False on a replica, whose data may be old. */
  isPrimary(): Promise<boolean>;
  /** What an error of `query` means if it proves that nothing was changed. `rejected-midway`: such an error, but earlier writes may stay. */
  meaningOf(error: unknown): 'rolled-back' | 'not-leader' | 'rejected-midway' | undefined;
  /** Closes it at once, even during a statement. */
  close(): void;
}

/** `isFromTable`: the server says that a column comes from a table, and is not computed. */
export type ResultSet = readonly JsonObject[] & { readonly isFromTable?: boolean };

/** The speed of a system; the lengths of faults, phases and time-outs are derived from it. */
export interface Timing {
  /** How often idle nodes exchange messages: the interval of heartbeats. */
  readonly roundMs: Ms;
  /** The shortest and the longest time until nodes notice that their leader is gone and begin to replace it. */
  readonly failoverMs: readonly [Ms, Ms];
  /** How many operations nodes exchange in one message. Default: 1. */
  readonly operationsPerRound?: number;
}

export type DrawSetting = <T extends Json>(name: string, values: readonly T[]) => T;

/**
 * A command for running nodes: `faultline raft status` of the system `raft`, `faultline ./mine.mjs status` of a module. Users give the
 * addresses of the nodes with `--nodes`.
 */
export interface SystemCommand {
  /** What it does, in a few words for `--help`. */
  readonly description: string;
  /**
   * Its arguments and options, each with a description for `--help`: `<node>`, `[node]` if it may be left out, `--force`, or
   * `--after <time>`.
   */
  readonly options?: Readonly<Record<string, string>>;
  /** If it throws an error, the message is printed and the exit code is 255. */
  run(context: CommandContext): void | Promise<void>;
}

export interface CommandContext {
  /** The addresses of the nodes, at least one, as the user wrote them: `http://127.0.0.1:7001`. */
  readonly nodes: readonly string[];
  /** The given arguments and options, by their names without brackets and dashes. An option that takes no value has the value `true`. */
  readonly options: Readonly<Partial<Record<string, string>>>;
  /**
   * Sends an HTTP request to one of the nodes; a path stands for a GET. Returns the body of a 2xx response. Throws an error with the
   * address and the reason if there is another response, or none within 5 s (60 s for other methods than GET).
   */
  ask(node: string, request: string | Request): Promise<Json>;
  /** Prints a value: a list of objects as a table, an object as one line for each field. `--reporter json` prints it as JSON. */
  print(value: Json): void;
}

export const stopSignals = ['SIGTERM', 'SIGINT', 'SIGQUIT', 'SIGHUP', 'SIGUSR1', 'SIGUSR2', 'SIGWINCH', 'SIGKILL'] as const;
export type StopSignal = (typeof stopSignals)[number];

/**
 * What a system remembers during one run, like the name of its primary. It is empty when the run begins. Several runs may share a process,
 * so variables of the module do not work for this.
 */
export type RunState = Record<string, unknown>;
