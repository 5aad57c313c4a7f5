import type { Access, FrameDescription, Json, JsonObject, NodeLaunch, Request, Response, Signatures } from '../core/index.ts';

/** The name of a node of the same system. */
export type NodeId = string;

/** A pending timer of this node; a crash drops it. */
export interface EnvTimer {
  readonly id: number;
}

/**
 * Everything outside its own state that a protocol may use. Calls take effect after the current step (one callback into the protocol): the
 * runtime first writes the step's trace events, then carries out disk calls, messages and replies in order.
 */
export interface Env<Message> {
  readonly node: NodeId;
  /** 1 for the node's first start. */
  readonly boot: number;
  readonly peers: readonly NodeId[];
  /** Monotonic milliseconds, at most three decimals. Not comparable between nodes. */
  now(): number;
  /** `afterMs` is 0 to 2^31-1; anything else is an error of the protocol and ends the node. */
  timer(afterMs: number, fire: () => void): EnvTimer;
  cancel(timer: EnvTimer): void;
  /** Fire and forget: the message may be lost, delayed, duplicated or reordered. It is encoded at once, so later changes are not sent. */
  send(to: NodeId, message: Message): void;
  readonly disk: Disk;
  /** In [0, 1). The value depends only on the seed, the node, the boot and the number of earlier draws. */
  random(): number;
  readonly signatures: Signatures;
  /** Answers a client's request, once. A second answer, or one to a request of a closed connection, is dropped. */
  reply(request: RequestId, response: Response): void;
  /**
   * Writes a trace event. The runtime adds node, boot, seq and at. Only the runtime writes `persist`, `replace`, `send` and `receive`
   * events.
   */
  trace(event: string, fields: JsonObject): void;
  /** Ends the node after an error that it cannot handle. The step's trace events are written first; its other effects are discarded. */
  fatal(reason: string): void;
}

/** Identifies a client's request. A node never reuses a number, even after a restart, so a late response cannot reach another request. */
export type RequestId = number;

type DiskDone = (error?: Error) => void;

/**
 * Append-only files and atomic replacement: no truncate, no overwrite. A callback gets an error if its call failed, but a failed `sync` or
 * `replace` ends the node instead. Callbacks of one file come in the order of the calls. The disk copies the bytes that it is given. A name
 * is 1 to 100 letters, digits, `.`, `_` and `-`, and begins with a letter or a digit.
 */
export interface Disk {
  /**
   * Reads the whole file; undefined if there is none. The bytes are durable: the runtime syncs the file before it calls back. Otherwise a
   * power cut could still remove bytes of an earlier boot that was killed between its write and its sync.
   */
  read(name: string, done: (error: Error | undefined, bytes: Uint8Array | undefined) => void): void;
  /**
   * The bytes are written when `done` is called, but durable only after a later `sync`. `about` describes them for the trace: the runtime
   * repeats it in a `persist` event once the bytes are durable.
   */
  append(name: string, bytes: Uint8Array, about: readonly JsonObject[], done: DiskDone): void;
  /** Makes the file's name durable, and all bytes whose callback came before this call. */
  sync(name: string, done: DiskDone): void;
  /**
   * Replaces the file atomically: after a crash it is the old or the new one, never a mixture. The new file is durable when `done` is
   * called. `about` is as in `append`, for the whole file.
   */
  replace(name: string, bytes: Uint8Array, about: readonly JsonObject[], done: DiskDone): void;
  /** The same disk, whose `persist` and `replace` events have the field `group`. Each file must be used through one of the disks only. */
  ofGroup?(group: string): Disk;
}

/**
 * A protocol as a plain class over `Env`. It imports no `node:` module, uses no `await`, and has no clock or random numbers except those of
 * `Env`. After a crash the object is dropped: its timers and callbacks are never called again.
 */
export interface ProtocolNode<Message> {
  /** Recovers from disk. `ready` is called once the node can take messages and requests; nothing is delivered before. */
  start(ready: (error?: Error) => void): void;
  message(from: NodeId, message: Message): void;
  /** A client's request, except for `/status`. The protocol must eventually answer it with `env.reply(id, ...)`. */
  request(id: RequestId, request: Request): void;
  /** The client disconnected: this request no longer needs a response. */
  cancelled?(id: RequestId): void;
  /** The protocol's state, for SIGUSR2 and for `GET /status`. In the response the runtime adds its request counts as `requests`. */
  status(): JsonObject;
  /** The node is about to stop: it answers open requests, starts nothing new, and calls `done` once the others can do without it. */
  drain?(done: () => void): void;
}

/** The network format of a protocol's messages. */
export interface MessageCodec<Message> {
  encode(message: Message): Uint8Array;
  /** Returns undefined if the bytes are not a valid message: the runtime drops and counts it. */
  decode(bytes: Uint8Array): Message | undefined;
  /** Description of a sent message for the trace: terms, indexes and flags, no payload. If undefined, the trace has no `send` event. */
  describe(message: Message): FrameDescription | undefined;
}

export type { Host, Signatures, StoragePort, WorldPorts } from '../core/index.ts';

/** The command-line flags with which the harness starts a node. `nodeFlags` defines them; they are the same for every protocol. */
export function nodeArguments({ node, boot, seed, dataFolder, notesFolder, traceFile, peers, config }: NodeLaunch): string[] {
  return [
    ...['--id', node, '--boot', String(boot), '--seed', String(seed)],
    ...['--data', dataFolder, '--notes', notesFolder, '--trace', traceFile],
    ...Object.entries(peers).flatMap(([peer, address]) => ['--peer', `${peer}=${address}`]),
    ...Object.entries(securityFlags).flatMap(([setting, flag]) => (config[setting] === undefined ? [] : [flag, String(config[setting])])),
    ...(config['clocks'] === true ? ['--clocks'] : []),
  ];
}

/** Settings of every system that runs on this runtime: names of files. By default there is no TLS and no token. */
const securityFlags = { tlsCert: '--tls-cert', tlsKey: '--tls-key', tlsCa: '--tls-ca', clientTokenFile: '--client-token-file' } as const;

/** What clients need to reach nodes that were started with `nodeArguments`. */
export function nodeAccess({ tlsCa, clientTokenFile }: { readonly [Setting in keyof typeof securityFlags]?: Json }): Access {
  return {
    ...(tlsCa === undefined ? {} : { caFile: String(tlsCa) }),
    ...(clientTokenFile === undefined ? {} : { tokenFile: String(clientTokenFile) }),
  };
}
