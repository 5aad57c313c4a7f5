/**
 * A driver that discovers the cluster dials the nodes itself, so the network must see from the source address which client thread it serves.
 * Few drivers can be told their local address. So each client's code runs in an asynchronous context, and Node's `Socket.connect` is
 * replaced, for the duration of a run, by one that binds the thread's address, and reports which node the thread dials.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import { Socket } from 'node:net';
import type { Client, ClientContext, NodeId, ThreadId } from '../../core/index.ts';
import type { Addresses } from './addresses.ts';

export interface ClientAddresses {
  /** Makes a client whose connections to nodes come from the thread's address. */
  client(thread: ThreadId, context: ClientContext, make: (context: ClientContext) => Client): Client;
  close(): void;
}

/** `binds`: false if no fault affects the links of clients, which then need no addresses. */
export function bindClients(addresses: Addresses, binds: boolean, dialled?: (thread: ThreadId, node: NodeId) => void): ClientAddresses {
  const current = new AsyncLocalStorage<ThreadId | undefined>();
  const hosts = new Map<unknown, NodeId>(addresses.nodes.flatMap((node) => [node, addresses.node(node)].map((host) => [host, node])));
  const { connect } = Socket.prototype;
  Socket.prototype.connect = function (this: Socket, ...args: unknown[]): Socket {
    const thread = current.getStore();
    const node = hosts.get(hostIn(args));
    if (thread === undefined || node === undefined) return Reflect.apply(connect, this, args);
    dialled?.(thread, node);
    return Reflect.apply(connect, this, binds ? withLocalAddress(args, addresses.client(thread)) : args);
  };

  /** The harness shares its timers between all threads and the probes, so a client's context must not leak into it. */
  const outside = <Result>(act: () => Result): Result => current.run(undefined, act);

  return {
    client(thread, context, make) {
      const inside = <Result>(act: () => Result): Result => current.run(thread, act);
      const { clock, address } = context;
      const bound: ClientContext = {
        ...context,
        clock: {
          now: () => clock.now(),
          awakeMs: clock.awakeMs?.bind(clock),
          timer: (delayMs, fire) => outside(() => clock.timer(delayMs, () => inside(fire))),
          cancel: (timer) => clock.cancel(timer),
        },
        connect: (node) => outside(() => context.connect(node)),
        ...(address === undefined
          ? {}
          : { address: (node, done) => outside(() => address(node, (...found) => inside(() => done(...found)))) }),
      };
      const client = inside(() => make(bound));
      return {
        attempt: (node, operation, identity, done) =>
          inside(() => client.attempt(node, operation, identity, (result) => outside(() => done(result)))),
        abandon: () => inside(() => client.abandon()),
        close: () => inside(() => client.close()),
      };
    },
    close() {
      Socket.prototype.connect = connect;
      current.disable();
    },
  };
}

/** The arguments of `connect` are options, or a port and a host. `net.connect` passes its options in a marked list, which must stay. */
function hostIn([first, second]: readonly unknown[]): unknown {
  if (Array.isArray(first)) return hostIn(first);
  return typeof second === 'string' ? second : Object(first).host;
}

function withLocalAddress(args: readonly unknown[], localAddress: string): readonly unknown[] {
  const [first, ...rest] = args;
  if (Array.isArray(first)) {
    first[0] = withLocalAddress(first, localAddress)[0];
    return args;
  }
  if (typeof rest[0] === 'string') return [{ port: first, host: rest[0], localAddress }, ...rest.slice(1)];
  const options: { readonly localAddress?: unknown } = Object(first);
  return options.localAddress ? args : [{ ...options, localAddress }, ...rest];
}
