/** The requests of one client thread, one at a time. The harness has the timeouts. */
import { type ClientContext, type Connection, isJsonObject, type JsonObject, type NodeId } from '../../../src/core/index.ts';
import { protocolIn } from './protocol.ts';

/** `refused`: the node is down or starting, and nothing was sent. `reset`: it ended before it replied. */
export type RpcResult = { readonly body: JsonObject } | { readonly error: 'refused' | 'reset' };

export interface Rpc {
  /** Adds `msg_id`. In the reply, an integer beyond 2^53 is a string like `"4611686018427387905n"`. */
  call(node: NodeId, body: JsonObject, done: (result: RpcResult) => void): void;
  /** The open call is never answered. */
  abandon(): void;
  close(): void;
  /** How often the node has been started. */
  boot(node: NodeId): number;
  /** Ends the run as `broken`. `what` follows the node's name. */
  reject(node: NodeId, what: string, remedy: string): void;
}

export function openRpc(context: Pick<ClientContext, 'connect' | 'state'>): Rpc {
  let connection: Connection | undefined;
  const close = (): void => connection?.close();
  return {
    call(node, body, done) {
      connection = context.connect(node);
      connection.send({ method: 'POST', path: '/', body }, (reply) => {
        if (reply.ok) done({ body: isJsonObject(reply.response.body) ? reply.response.body : {} });
        else done({ error: reply.error === 'refused' ? 'refused' : 'reset' });
      });
    },
    abandon: close,
    close,
    boot: (node) => protocolIn(context.state)?.boots.get(node) ?? 0,
    reject: (node, what, remedy) => protocolIn(context.state)?.network.reject(node, { what, remedy }),
  };
}
