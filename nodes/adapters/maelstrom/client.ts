import { brief, type Client, type ClientContext } from '../../../src/core/index.ts';
import { openRpc } from './rpc.ts';
import { exchangesOf, malformedReply, readReply } from './wire.ts';

const BODY_CHARS_MAX = 200;

/** Sends each operation as one request. A malformed reply leaves the operation's outcome unknown, as in Maelstrom. */
export function maelstromClient(context: ClientContext): Client {
  const exchanges = exchangesOf(context.workload ?? '');
  const rpc = openRpc(context);
  return {
    attempt(node, operation, _identity, done) {
      const exchange = exchanges[operation.f];
      if (exchange === undefined) return done({ type: 'error', error: 'bad-request' });
      rpc.call(node, exchange.request(operation), (reply) => {
        if ('error' in reply) return done({ type: 'error', error: reply.error });
        const result = readReply(exchange, operation, reply.body);
        if (result.type === 'error' && result.error.startsWith(malformedReply))
          context.warn?.(`${node} sent a ${result.error}; got ${brief(JSON.stringify(reply.body), BODY_CHARS_MAX)}`);
        done(result);
      });
    },
    abandon: () => rpc.abandon(),
    close: () => rpc.close(),
  };
}
