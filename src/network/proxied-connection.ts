import { connect, type Socket } from 'node:net';
import type { Address, Endpoint, Frame, Link } from '../core/index.ts';
import { type Conversation, keptPart, type ResetEffect } from './conversations.ts';
import type { Framing } from './framings.ts';
import { isHeldOpen, listSockets, lookUpLater } from './kernel-sockets.ts';
import { Lane } from './lane.ts';
import { FRAGMENT_GAP_MS } from './link-decision.ts';
import type { Blackhole, LinkTable } from './link-table.ts';

/** Time limit for a dial that the target neither accepts nor refuses: its queue of new connections is full. */
const DIAL_TIMEOUT_MS = 10_000;
/** Interval of the checks whether all data before a reset has arrived. */
const UNSENT_POLL_MS = 10;
/** How long a reset waits until the socket has sent its end. */
const END_SENT_MS = 100;
/** How long a socket is still read after an orderly reset has ended it. */
const LINGER_MS = 100;

export interface ProxiedConnectionOptions {
  /** Bytes from the dialler follow the rules of the link dialler > target, bytes back those of target > dialler. */
  readonly dialler: Endpoint;
  readonly target: Endpoint;
  readonly framing: Framing;
  readonly table: LinkTable;
  readonly describe: (payload: Uint8Array) => Pick<Frame, 'type' | 'fields'> | undefined;
  /** Called with the payload of each whole message of the dialler, before its fate is decided. */
  readonly sent?: ((payload: Uint8Array) => void) | undefined;
  /** Called when bytes of the caller arrive. */
  readonly asked: () => void;
  /** Called when bytes of the target arrive. */
  readonly heard?: (() => void) | undefined;
  /** Called if the target sends the first bytes of the connection. */
  readonly greeted: () => void;
  /** Where the target listens now; called for each dial. Undefined if it is down. */
  readonly targetAddress: () => Address | undefined;
  readonly replay: (bytes: Buffer) => void;
  readonly paused: () => void;
  /** Called before the caller is reset because the target could not be dialled. No byte of the caller was forwarded. */
  readonly refused: (reason: string) => void;
  /** Called when both sockets are closed. */
  readonly closed: () => void;
}

/**
 * One caller's connection, and the connection to the target that is dialled for it. An end or reset on one side is passed to the other.
 *
 * If the framing cannot lose a message (a stream, HTTP/1), a cut of either link stalls both directions. TCP does the same, because its
 * acknowledgements are lost too. Until both links are restored no byte, end or reset passes, and no new connection reaches the target;
 * afterwards everything arrives in order.
 */
export class ProxiedConnection {
  readonly #options: ProxiedConnectionOptions;
  readonly #links: readonly [Link, Link];
  readonly #caller: Socket;
  #target: Socket | undefined;
  #dialTimeout: NodeJS.Timeout | undefined;
  /** Sockets that are not closed. */
  readonly #sockets = new Set<Socket>();
  readonly #broken = new Set<Socket>();
  readonly #forward: Lane;
  readonly #back: Lane;
  readonly #conversation: Conversation;
  /** The target has accepted the connection. */
  #isOpen = false;
  #isCut = false;
  #isOver = false;
  /** A reset has broken the connection, or a blackhole has silenced it. */
  #isBrokenOff = false;
  /** The reset that breaks the connection once the first part of a reply has arrived. */
  #dueReset: ResetEffect | undefined;
  #callerHasEnded = false;
  #lastSender: 'caller' | 'target' | undefined;
  #destroyed: (() => void) | undefined;

  /** `caller` is paused: unless a link is cut, it is not read before the target has accepted the connection. */
  constructor(caller: Socket, options: ProxiedConnectionOptions) {
    this.#caller = caller;
    this.#options = options;
    const { dialler, target, framing, table, describe, sent, replay, paused } = options;
    this.#links = [
      { from: dialler, to: target },
      { from: target, to: dialler },
    ];
    for (const link of this.#links) table.connected(link);
    this.#conversation = table.converse(this.#links[0], framing.losesNothing);
    // While a connection waits to be dialled, only the dial is counted: on a real network the caller could not have sent anything.
    const keptBack = (): void => {
      if (this.#isOpen) table.countKeptBack(this.#links);
    };
    const shared = { framing, table, describe, replay, paused, keptBack };
    const splitters = framing.open();
    this.#forward = new Lane({
      ...shared,
      link: this.#links[0],
      resumeSource: () => caller.resume(),
      pauseSource: () => caller.pause(),
      splitter: splitters.forward,
      arrived: sent,
      delivered: (byteCount) => this.#conversation.targetReceives(byteCount),
      // Responses to requests before the lost message still arrive.
      silenced: () => {},
      finished: () => this.#passEnd(caller, this.#target, this.#back),
    });
    this.#back = new Lane({
      ...shared,
      link: this.#links[1],
      resumeSource: () => this.#target?.resume(),
      pauseSource: () => this.#target?.pause(),
      splitter: splitters.back,
      delivered: (byteCount) => this.#conversation.diallerReceives(byteCount),
      silenced: () => this.#forward.silence(),
      finished: () => (this.#dueReset === undefined ? this.#passEnd(this.#target, caller, this.#forward) : this.#close(this.#dueReset)),
    });
    this.#back.deliverTo(caller);
    this.#sockets.add(caller);
    caller.on('error', () => this.#broken.add(caller));
    caller.on('data', (chunk: Buffer) => this.#fromCaller(chunk));
    caller.on('end', () => this.#callerEnded());
    caller.on('close', () => this.#callerClosed());
    this.#isCut = this.#areLinksCut();
    if (this.#isCut) this.#awaitHeal();
    else this.#dial();
  }

  /** Whether both sides still hold the connection, and the caller has sent the last bytes, or waits for the first ones of a target that `greets`. */
  awaitsTarget(greets: boolean): boolean {
    if (this.#isBrokenOff || this.#callerHasEnded || this.#caller.destroyed || this.#target?.readableEnded === true) return false;
    if (!this.#isOpen) return true;
    return this.#lastSender === undefined ? greets : this.#lastSender === 'caller';
  }

  #awaitHeal(): void {
    for (const lane of [this.#forward, this.#back]) lane.stall();
    this.#options.table.countKeptBack(this.#links);
    // The caller is read during the cut, so that its end is noticed.
    this.#caller.resume();
  }

  /** Called when rules have ended, or when those of the fault `begun` have begun. The connection stalls while one of its links is cut. */
  linksChanged(begun: string | undefined): void {
    if (this.#isOver || this.#isBrokenOff) return;
    const isCut = this.#areLinksCut();
    const isWaiting = !this.#isOpen || !this.#forward.isEmpty || !this.#back.isEmpty;
    if (isCut && isWaiting && begun !== undefined) this.#options.table.countKeptBack(this.#links, begun);
    if (isCut === this.#isCut) return;
    this.#isCut = isCut;
    if (!isCut && this.#isOpen) this.#loseBytesForTheDead();
    for (const lane of [this.#forward, this.#back]) {
      if (isCut) lane.stall();
      else lane.resume();
    }
    if (isCut || this.#target !== undefined) return;
    if (this.#hasGivenUp()) this.#caller.destroy();
    else this.#dial();
  }

  #areLinksCut(): boolean {
    const { framing, table } = this.#options;
    return framing.losesNothing && table.isCut(this.#links);
  }

  /** Discards the bytes for a process that ended during the cut. The bytes that it sent before are still read and delivered. */
  #loseBytesForTheDead(): void {
    if (isHeldOpen(this.#caller) === false) this.#back.discard();
    if (this.#target !== undefined && isHeldOpen(this.#target) === false) this.#forward.discard();
  }

  #fromCaller(chunk: Buffer): void {
    this.#lastSender = 'caller';
    this.#options.asked();
    this.#conversation.tap?.sent('forward', chunk);
    const effect = this.#forward.isDiscarded ? undefined : this.#conversation.diallerSends();
    if (effect === undefined) this.#forward.receive(chunk);
    else this.breakOff(effect);
  }

  #fromTarget(chunk: Buffer): void {
    if (this.#lastSender === undefined) this.#options.greeted();
    this.#lastSender = 'target';
    this.#conversation.tap?.sent('back', chunk);
    if (this.#dueReset !== undefined) return;
    const effect = this.#back.isDiscarded ? undefined : this.#conversation.targetSends();
    if (effect?.keeps !== undefined) return this.#breakOffAfter(keptPart(chunk, effect.keeps), effect);
    if (effect !== undefined) return void this.breakOff(effect);
    if (!this.#isBrokenOff) this.#options.heard?.();
    this.#back.receive(chunk);
  }

  /** Resets or ends both sides, and drops the pending data. Returns whether a side was still open. */
  breakOff(effect: ResetEffect): boolean {
    if (this.#isBrokenOff || (this.#caller.destroyed && (this.#target?.destroyed ?? true))) return false;
    this.#conversation.noteBroken(effect, this.#caller.destroyed || (this.#callerHasEnded && this.#hasGivenUp()));
    // The connection was still being dialled, so it is certain for the caller that nothing was forwarded.
    if (!this.#isOpen) this.#options.refused('the connection was reset');
    this.#close(effect);
    return true;
  }

  /** The part passes the link like any other bytes, behind those that are on their way. */
  #breakOffAfter(part: Buffer, effect: ResetEffect): void {
    this.#dueReset = effect;
    this.#conversation.noteBroken(effect, this.#caller.destroyed);
    this.#forward.discard();
    if (this.#target !== undefined) (effect.isOrderly ? closeInOrder : reset)(this.#target);
    this.#back.receive(part);
    this.#back.end();
  }

  #close({ isOrderly }: ResetEffect): void {
    this.#stopCarrying();
    for (const socket of this.#sockets) {
      if (isOrderly) closeInOrder(socket);
      else if (this.#dueReset === undefined) reset(socket);
      // Node takes a reset that arrives together with bytes for an orderly end.
      else setTimeout(() => reset(socket), FRAGMENT_GAP_MS);
    }
  }

  #stopCarrying(): void {
    this.#isBrokenOff = true;
    for (const lane of [this.#forward, this.#back]) lane.discard();
  }

  /** Leaves both sockets open, and names them to the router, which drops their packets from now on. */
  fallInto({ accepted, dialled }: Blackhole): void {
    const caller = this.#caller;
    const target = this.#target;
    if (this.#isBrokenOff || !this.#isOpen || caller.remoteAddress === undefined || target?.localAddress === undefined) return;
    this.#stopCarrying();
    accepted.push({ source: { host: caller.remoteAddress, port: caller.remotePort ?? 0 }, targetPort: caller.localPort ?? 0 });
    dialled.push({ source: { host: target.localAddress, port: target.localPort ?? 0 }, targetPort: target.remotePort ?? 0 });
  }

  /** One of the two endpoints has lost power: data that it sent and the link has not delivered never arrives. */
  losePower(endpoint: Endpoint): void {
    if (!this.#options.framing.losesNothing) return;
    if (endpoint === this.#options.dialler) this.#forward.losePower();
    if (endpoint === this.#options.target) this.#back.losePower();
  }

  /** Closes both sockets at once; `closed` is called when they are closed. */
  destroy(closed: () => void): void {
    this.#destroyed = closed;
    this.#caller.destroy();
    this.#target?.destroy();
  }

  #dial(): void {
    const address = this.#options.targetAddress();
    if (address === undefined) return this.#refuse('it is down');
    const target = connect({ ...address, allowHalfOpen: true, noDelay: true });
    this.#target = target;
    this.#sockets.add(target);
    let reason = `nobody took the connection within ${DIAL_TIMEOUT_MS} ms`;
    this.#dialTimeout = setTimeout(() => target.destroy(), DIAL_TIMEOUT_MS);
    target.on('error', (error) => {
      this.#broken.add(target);
      reason = error.message;
    });
    target.on('close', () => this.#targetClosed(target, reason));
    target.once('connect', () => this.#carry(target));
  }

  #carry(target: Socket): void {
    clearTimeout(this.#dialTimeout);
    if (this.#caller.destroyed) return void target.destroy();
    this.#isOpen = true;
    target.on('data', (chunk: Buffer) => this.#fromTarget(chunk));
    target.on('end', () => this.#back.end());
    this.#forward.deliverTo(target);
    this.#caller.resume();
  }

  /** During a cut a failed dial is not reported: a real kernel would keep trying, so the target is dialled again after the cut. */
  #notDialled(reason: string): void {
    this.#target = undefined;
    if (!this.#caller.destroyed && !this.#isCut && !this.#isBrokenOff) this.#refuse(reason);
  }

  #refuse(reason: string): void {
    this.#options.refused(reason);
    reset(this.#caller);
  }

  #callerEnded(): void {
    this.#callerHasEnded = true;
    if (!this.#isBrokenOff) this.#conversation.diallerCloses();
    // Nothing is dialled before the heal, which looks again. So until then, the answer only frees the socket.
    if (this.#isCut && this.#target === undefined) lookUpLater(() => this.#dropIfGivenUp());
    else this.#dropIfGivenUp();
    if (!this.#caller.destroyed) this.#forward.end();
  }

  #dropIfGivenUp(): void {
    if (!this.#isOpen && this.#hasGivenUp()) this.#caller.destroy();
  }

  /**
   * Whether the caller has closed its connection before the target was dialled. The proxy's kernel accepts connections during a cut, so a
   * caller may have written data and gone. On a real network it would have sent nothing.
   */
  #hasGivenUp(): boolean {
    return this.#caller.destroyed || !(isHeldOpen(this.#caller) ?? !this.#callerHasEnded);
  }

  #callerClosed(): void {
    if (!this.#isBrokenOff && !this.#callerHasEnded) this.#conversation.diallerCloses();
    this.#back.discard();
    if (this.#isOpen) this.#forward.end();
    else this.#target?.destroy();
    this.#closed(this.#caller);
  }

  #targetClosed(target: Socket, reason: string): void {
    clearTimeout(this.#dialTimeout);
    if (this.#isOpen) {
      this.#forward.discard();
      this.#back.end();
    } else this.#notDialled(reason);
    this.#closed(target);
  }

  /** All data of `from` was written to `to`, so `to` is now ended in the same way as `from`. `wayBack` carries the data that `to` sends. */
  #passEnd(from: Socket | undefined, to: Socket | undefined, wayBack: Lane): void {
    if (from === undefined || to === undefined || to.destroyed) return;
    if (!wayBack.isDiscarded) return void to.end();
    from.destroy();
    // A kernel answers bytes for a closed socket with a reset.
    if (this.#broken.has(from) || wayBack.hasLostBytes) resetOnceWritten(to);
    else to.destroySoon();
  }

  #closed(socket: Socket): void {
    this.#sockets.delete(socket);
    if (this.#sockets.size > 0) return;
    this.#isOver = true;
    this.#conversation.tap?.ended();
    this.#options.closed();
    this.#destroyed?.();
  }
}

/**
 * Closes a socket so that the other side reads the end of the stream. Closing with unread data would send a reset instead, so the socket
 * first sends its end and is read a little longer. Then it is closed, so that a program that only writes gets an error too.
 */
function closeInOrder(socket: Socket): void {
  if (socket.destroyed || socket.connecting) return void socket.destroy();
  socket.end().resume();
  const timer = setTimeout(() => socket.destroy(), LINGER_MS);
  socket.once('close', () => clearTimeout(timer));
}

/** Resets the socket once all earlier data has arrived: a reset discards the data that the other kernel has not taken. */
function resetOnceWritten(socket: Socket): void {
  if (socket.writableFinished) resetOnceTaken(socket);
  else if (socket.writableEnded) socket.once('finish', () => resetOnceTaken(socket));
  else socket.write('', () => resetOnceTaken(socket));
}

function resetOnceTaken(socket: Socket): void {
  const key = `${socket.localPort}>${socket.remotePort}`;
  const look = (): void => {
    if (socket.bytesWritten === 0 || listSockets()?.get(key)?.hasUnsent !== true) reset(socket);
    else timer = setTimeout(look, UNSENT_POLL_MS);
  };
  let timer: NodeJS.Timeout | undefined;
  socket.once('close', () => clearTimeout(timer));
  look();
}

/**
 * Resets the socket without sending an end first: a reader that reads the end first never sees the reset. `resetAndDestroy` alone sends
 * both, so the code sets the flag that `resetAndDestroy` itself sets (Node 20 to 26). A socket that has already ended can only be reset by
 * `resetAndDestroy`.
 *
 * While a socket is sending its end, Node cannot reset it, and would never report that it is closed. So this waits for the end, but not for
 * ever: the other side may not read.
 */
export function reset(socket: Socket): void {
  if (socket.destroyed) return;
  if (socket.connecting) socket.destroy();
  else if (!socket.writableEnded) Object.assign(socket, { resetAndClosing: true }).destroy();
  else if (socket.writableFinished) socket.resetAndDestroy();
  else {
    const timer = setTimeout(() => socket.destroy(), END_SENT_MS);
    socket.once('finish', () => reset(socket));
    socket.once('close', () => clearTimeout(timer));
  }
}
