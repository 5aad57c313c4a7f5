/** How the clients of the reference store read. Nodes serve all three ways at any time, so the setting `readMode` concerns only the clients. */
import {
  badInput,
  type Client,
  type ClientContext,
  isJsonObject,
  type JsonObject,
  type Request,
  type Response,
} from '../../src/core/index.ts';
import { createKeyValueClient } from '../../src/state-machine/index.ts';

/** `session`: a node answers by itself once it has applied all that the client has seen. `stale`: it answers at once. */
const ways = ['linearizable', 'session', 'stale'] as const;

export function wayOfReading({ readMode = 'linearizable' }: JsonObject): (typeof ways)[number] {
  const way = ways.find((each) => each === readMode);
  if (way !== undefined) return way;
  throw badInput('bad-config', `system config: readMode: expected one of ${ways.join(', ')}, got ${JSON.stringify(readMode)}`);
}

export function createRaftClient(context: ClientContext): Client {
  const way = wayOfReading(context.config);
  if (way === 'linearizable') return createKeyValueClient(context);
  let lastIndex = 0;
  /** A refusal has no index, although it may show a value. The next read then asks the leader for one. */
  let isIndexKnown = true;
  return createKeyValueClient(context, {
    change(request: Request): Request {
      if (request.method !== 'GET') return request;
      if (way === 'stale') return { ...request, path: `${request.path}?stale=true` };
      return isIndexKnown ? { ...request, path: `${request.path}?after=${lastIndex}` } : request;
    },
    note({ status, body }: Response): void {
      const index = isJsonObject(body) ? body['index'] : undefined;
      if (typeof index === 'number') lastIndex = Math.max(lastIndex, index);
      if (status === 200 || status === 409) isIndexKnown = typeof index === 'number';
    },
  });
}
