/** `node:worker_threads`. A worker is another simulated process of the same node, with which it shares disk, network, clock and fate. */
import { EventEmitter } from 'node:events';
import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import threads from 'node:worker_threads';
import { adopt } from './adopt.ts';
import { completed, lazily, nodeError, refusing } from './refusals.ts';
import type { RunningProcess, Thread } from './running-process.ts';
import { whoeverRuns } from './scheduler.ts';
import { remembered } from './shared-objects.ts';
import { Handle } from './timers.ts';

interface WorkerOptions {
  readonly workerData?: unknown;
  readonly transferList?: readonly unknown[];
  readonly argv?: readonly unknown[];
  readonly env?: Readonly<Record<string, string>> | symbol;
  readonly execArgv?: readonly string[];
}

interface Message {
  readonly value: unknown;
  readonly ports: readonly MessagePort[];
}

type Listener = (value: never) => void;

/** The time until the script of a worker begins: the first figure, plus a seeded part of the second. */
const START_US = [10_000, 10_000] as const;
const CLOSED: Message = { value: undefined, ports: [] };

class Activity extends Handle {
  set(isActive: boolean): void {
    this.setActive(isActive);
  }
}

/** Messages wait until the port has a listener. Each arrives in a callback of the process that owns the port. */
class MessagePort extends EventEmitter {
  #other: MessagePort | undefined;
  #owner: RunningProcess | undefined;
  #activity: Activity | undefined;
  #onmessage: Listener | null = null;
  #isStarted = false;
  #isPolled = false;
  #isClosed = false;
  readonly #inbox: Message[] = [];
  readonly #wrappers = new Map<Listener, (data: unknown) => void>();

  static pair(): [MessagePort, MessagePort] {
    const one = new MessagePort();
    const other = new MessagePort();
    one.#other = other;
    other.#other = one;
    return [one, other];
  }

  static giveTo(port: MessagePort, owner: RunningProcess | undefined): void {
    port.#activity?.set(false);
    port.removeAllListeners();
    port.#owner = owner;
    port.#isStarted = false;
    port.#isPolled = false;
    port.#activity = owner && new Activity(owner);
    owner?.onEnd(() => port.#owner === owner && port.close());
    port.on('newListener', (event) => event === 'message' && port.#listen(true));
    port.on('removeListener', (event) => event === 'message' && port.#listen(port.listenerCount('message') > 0));
  }

  static take(port: MessagePort): { message: unknown } | undefined {
    const [first] = port.#inbox;
    if (first === undefined || first === CLOSED || port.#owner === undefined) return undefined;
    port.#inbox.shift();
    return { message: received(port.#owner, first) };
  }

  get onmessage(): Listener | null {
    return this.#onmessage;
  }

  set onmessage(listener: Listener | null) {
    if (this.#onmessage !== null) this.removeEventListener('message', this.#onmessage);
    this.#onmessage = listener;
    if (typeof listener === 'function') this.addEventListener('message', listener);
  }

  addEventListener(type: string, listener: Listener, options?: { once?: boolean }): void {
    const wrapper = (data: unknown): void => listener.call(this, { type, data, target: this, ports: [] } as never);
    this.#wrappers.set(listener, wrapper);
    this[options?.once === true ? 'once' : 'on'](type, wrapper);
  }

  removeEventListener(type: string, listener: Listener): void {
    this.off(type, this.#wrappers.get(listener) ?? (() => {}));
  }

  postMessage(value: unknown, transfer: readonly unknown[] | { transfer?: readonly unknown[] } = []): void {
    const message = sent(value, Array.isArray(transfer) ? transfer : (Object(transfer).transfer ?? []));
    if (!this.#isClosed && this.#owner?.alive === true && this.#other !== undefined) this.#other.#arrive(message);
  }

  start(): void {
    this.#isStarted = true;
    this.#poll();
  }

  close(closed?: () => void): void {
    if (closed !== undefined) this.once('close', closed);
    for (const port of [this, this.#other]) {
      if (port === undefined || port.#isClosed) continue;
      port.#isClosed = true;
      port.#arrive(CLOSED);
    }
  }

  ref(): void {
    this.#activity?.ref();
  }

  unref(): void {
    this.#activity?.unref();
  }

  hasRef(): boolean {
    return this.#isStarted && this.#activity?.hasRef() === true;
  }

  #listen(hasListener: boolean): void {
    this.#activity?.set(hasListener && (!this.#isClosed || this.#inbox.length > 0));
    this.#isStarted = hasListener;
    this.#poll();
  }

  #arrive(message: Message): void {
    this.#inbox.push(message);
    this.#poll();
  }

  #poll(): void {
    const owner = this.#owner;
    if (owner === undefined || this.#isPolled || this.#inbox.length === 0 || !(this.#isStarted || this.#isClosed)) return;
    this.#isPolled = true;
    owner.ready(() => {
      if (this.#owner !== owner) return;
      this.#isPolled = false;
      const message = this.#isStarted || this.#isClosed ? this.#inbox.shift() : undefined;
      this.#poll();
      if (message === CLOSED) this.#activity?.set(false);
      if (message === CLOSED) this.emit('close');
      else if (message !== undefined) this.emit('message', received(owner, message));
    });
  }
}

completed(whoeverRuns, 'MessagePort', threads.MessagePort.prototype, MessagePort.prototype);
remembered(MessagePort);

/** A copy of the value. The ports in `transfer` leave their process, and stay in the copy as they are. */
function sent(value: unknown, transfer: readonly unknown[]): Message {
  const ports = transfer.filter((each) => each instanceof MessagePort);
  const options = { transfer: transfer.filter((each) => !(each instanceof MessagePort)) } as never;
  if (ports.length === 0) return { value: structuredClone(value, options), ports };
  const markers = ports.map(() => ({}));
  const copy = structuredClone({ value: replaced(value, ports, markers), markers }, options);
  for (const port of ports) MessagePort.giveTo(port, undefined);
  return { value: replaced(copy.value, copy.markers, ports), ports };
}

function replaced(value: unknown, from: readonly unknown[], to: readonly unknown[]): unknown {
  if (from.includes(value)) return to[from.indexOf(value)];
  if (Array.isArray(value)) return Array.from(value, (item) => replaced(item, from, to));
  if (Object.prototype.toString.call(value) !== '[object Object]') return value;
  return Object.fromEntries(Object.entries(value as object).map(([key, item]) => [key, replaced(item, from, to)]));
}

function received(owner: RunningProcess, { value, ports }: Message): unknown {
  for (const port of ports) MessagePort.giveTo(port, owner);
  return adopt(owner.global, value);
}

export function createWorkerThreads(boot: RunningProcess): object {
  const thread = boot.options.thread as Thread<MessagePort> | undefined;
  class MessageChannel {
    readonly port1: MessagePort;
    readonly port2: MessagePort;

    constructor() {
      [this.port1, this.port2] = MessagePort.pair();
      for (const port of [this.port1, this.port2]) MessagePort.giveTo(port, boot);
    }
  }
  if (thread !== undefined) MessagePort.giveTo(thread.port, boot);
  return refusing(boot, 'worker_threads', threads, {
    MessageChannel,
    MessagePort,
    Worker: workerClassOf(boot),
    receiveMessageOnPort: MessagePort.take,
    resourceLimits: {},
    isMainThread: thread === undefined,
    threadId: thread?.id ?? 0,
    parentPort: thread?.port ?? null,
    workerData: thread === undefined ? null : received(boot, { value: thread.data, ports: thread.ports }),
    markAsUncloneable: Reflect.get(threads, 'markAsUncloneable'),
    markAsUntransferable: threads.markAsUntransferable,
  });
}

function workerClassOf(parent: RunningProcess): unknown {
  return class Worker extends EventEmitter {
    threadId: number;
    readonly resourceLimits = {};
    readonly #port: MessagePort;
    readonly #activity = new Activity(parent);
    readonly #process: RunningProcess;
    #exitCode: number | undefined;

    constructor(file: string | URL, options: WorkerOptions = {}) {
      super();
      for (const name of ['eval', 'stdin', 'stdout', 'stderr'])
        if (Reflect.get(options, name)) parent.refuse(`The option ${name} of a Worker`);
      if (typeof options.env === 'symbol') parent.refuse('SHARE_ENV of a Worker');
      if (String(file).startsWith('data:')) parent.refuse('A Worker with a data: URL');
      if (typeof file === 'string' && !/^\.{0,2}\//.test(file))
        throw nodeError(
          TypeError,
          'ERR_WORKER_PATH',
          `The worker script must be an absolute path or start with './' or '../'. Received "${file}"`,
        );
      const script = typeof file === 'string' ? resolve(parent.cwd, file) : fileURLToPath(file);
      const { value: data, ports } = sent(options.workerData, options.transferList ?? []);
      const [own, port] = MessagePort.pair();
      MessagePort.giveTo(own, parent);
      own.on('message', (message) => this.emit('message', message)).unref();
      this.#port = own;
      const { command } = parent.options;
      const env = { ...(options.env ?? Reflect.get(parent.process, 'env')) };
      const preloads = options.execArgv === undefined ? command.preloads : [];
      this.#process = parent.startThread(
        { ...command, script, env, preloads, args: (options.argv ?? []).map(String), folder: parent.cwd },
        { data, ports, port, threw: (error) => parent.ready(() => this.#fail(error)) },
        (how) => this.#exited(Number(/\d+$/.exec(how)?.[0] ?? 1)),
      );
      this.threadId = this.#process.options.thread?.id ?? 0;
      for (const name of ['stdin', 'stdout', 'stderr', 'performance'])
        lazily(this, name, () => parent.refuse(`${name} of a Worker`), false);
      this.#activity.set(true);
      parent.world.loop.after(parent.aheadUs + START_US[0] + Math.round(START_US[1] * this.#process.draws('start')()), () => {
        if (!this.#process.alive) return;
        parent.ready(() => this.emit('online'));
        this.#process.start();
      });
    }

    postMessage(value: unknown, transfer?: readonly unknown[]): void {
      this.#port.postMessage(value, transfer);
    }

    terminate(): Promise<number | undefined> {
      if (this.threadId === -1) return Promise.resolve(undefined);
      this.ref();
      this.#process.end();
      this.#exited(1);
      return new Promise((resolve) => this.once('exit', resolve));
    }

    ref(): void {
      this.#activity.ref();
    }

    unref(): void {
      this.#activity.unref();
    }

    /** Node hands over all messages of a worker before it tells of its end. */
    #drain(): void {
      for (let taken = MessagePort.take(this.#port); taken !== undefined; taken = MessagePort.take(this.#port))
        this.emit('message', taken.message);
    }

    #fail(error: unknown): void {
      this.#drain();
      this.emit('error', error);
    }

    #exited(code: number): void {
      if (this.#exitCode !== undefined) return;
      this.#exitCode = code;
      parent.ready(() => {
        this.#drain();
        this.#activity.set(false);
        this.threadId = -1;
        this.emit('exit', code);
      });
    }
  };
}
