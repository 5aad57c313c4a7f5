/** The client of one thread, if the system's client is a program: it turns attempts into requests to the program of the run. */
import type { Cluster } from '../../cluster/index.ts';
import { type Client, type ClientContext, defined, formatAddress, type ThreadId } from '../../core/index.ts';
import type { ClientProgram } from './client-program.ts';
import type { UnsentRequests } from './unsent-requests.ts';

type Addresses = Pick<Cluster, 'address' | 'clock'>;

/** The `openProgram` of this thread's context. */
export function programOpener(
  program: ClientProgram,
  cluster: Addresses,
  thread: ThreadId,
  unsent?: UnsentRequests,
): NonNullable<ClientContext['openProgram']> {
  return (command, context) => {
    program.start(command, context);
    return threadClient(program, cluster, thread, unsent);
  };
}

function threadClient(program: ClientProgram, cluster: Addresses, thread: ThreadId, unsent?: UnsentRequests): Client {
  /** `abandon` is present while the program has the request. */
  let current: { abandon?: () => void } | undefined;
  const abandon = (): void => {
    current?.abandon?.();
    current = undefined;
  };
  return {
    attempt(node, operation, { session, sequence }, done) {
      const attempt: { abandon?: () => void } = {};
      current = attempt;
      const { f, key, value, readOnly } = operation;
      const send: Parameters<NonNullable<Cluster['address']>>[2] = (_error, found) => {
        if (current !== attempt) return;
        if (found === undefined) return done({ type: 'error', error: 'refused' });
        const address = formatAddress(found);
        const fields = { client: thread, node, address, f, ...defined({ key }), value, readOnly, session, sequence };
        const fromMs = cluster.clock.now();
        const id = program.send(fields, operation, (result) => {
          current = undefined;
          unsent?.answered(node, f, result.type === 'ok', fromMs);
          done(result);
        });
        attempt.abandon = () => {
          unsent?.abandoned(node, f, fromMs);
          program.abandon(id);
        };
      };
      program.whenReady(() => cluster.address?.(thread, node, send, 'program'));
    },
    abandon,
    close: abandon,
  };
}
