/** The client of one thread, if the system's client is a program: it turns attempts into requests to the program of the run. */
import type { Cluster } from '../../cluster/index.ts';
import { type Client, type ClientContext, defined, type ThreadId } from '../../core/index.ts';
import type { ClientProgram } from './client-program.ts';

type Addresses = Pick<Cluster, 'address'>;

/** The `openProgram` of this thread's context. */
export function programOpener(program: ClientProgram, cluster: Addresses, thread: ThreadId): NonNullable<ClientContext['openProgram']> {
  return (command, context) => {
    program.start(command, context);
    return threadClient(program, cluster, thread);
  };
}

function threadClient(program: ClientProgram, cluster: Addresses, thread: ThreadId): Client {
  /** `id` is absent until the address is known and the request is sent. */
  let current: { id?: number } | undefined;
  const abandon = (): void => {
    if (current?.id !== undefined) program.abandon(current.id);
    current = undefined;
  };
  return {
    attempt(node, operation, { session, sequence }, done) {
      const attempt: { id?: number } = {};
      current = attempt;
      const { f, key, value, readOnly } = operation;
      const send: Parameters<NonNullable<Cluster['address']>>[2] = (_error, found) => {
        if (current !== attempt) return;
        if (found === undefined) return done({ type: 'error', error: 'refused' });
        const address = `${found.host.includes(':') ? `[${found.host}]` : found.host}:${found.port}`;
        const fields = { client: thread, node, address, f, ...defined({ key }), value, readOnly, session, sequence };
        attempt.id = program.send(fields, operation, done);
      };
      program.whenReady(() => cluster.address?.(thread, node, send, 'program'));
    },
    abandon,
    close: abandon,
  };
}
