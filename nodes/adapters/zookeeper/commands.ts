/** What probes and faults ask a server. They use its own port, so network faults do not affect them. */
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import type { Listening, NodeId, RunningCluster } from '../../../src/core/index.ts';
import { Session } from './session.ts';

export interface Server {
  readonly host: string;
  readonly ports: Pick<Listening, 'client'>;
  readonly signal: AbortSignal;
}

export function serverOf({ hosts, ports, signal }: Pick<RunningCluster, 'hosts' | 'ports' | 'signal'>, node: NodeId): Server {
  return { host: hosts[node] ?? '', ports: ports(node), signal };
}

/** Sends one of ZooKeeper's four-letter commands. */
export function ask({ host, ports, signal }: Server, command: string): Promise<string> {
  const socket = connect({ host, port: ports.client, signal });
  socket.write(command);
  return text(socket);
}

/** Whether the server leads, or has caught up with a leader. */
export async function isServing(server: Server): Promise<boolean> {
  return (await ask(server, 'srvr').catch(() => '')).includes('Mode: ');
}

/** Opens a session for a fault. If the connection ends or the signal is aborted, the outcome is unknown, and the error has the status 503. */
export async function inSession<Result>({ host, ports, signal }: Server, act: (session: Session) => Promise<Result>): Promise<Result> {
  try {
    const session = await Session.open({ host, port: ports.client }, signal);
    return await act(session).finally(() => session.close());
  } catch (cause) {
    if (signal.aborted) throw unavailable('the server did not answer in time');
    const { code, syscall, message } = Object(cause);
    throw code === 'ECONNRESET' || code === 'ECONNREFUSED' || syscall === 'connect' ? unavailable(message) : cause;
  }
}

export function unavailable(reason: string): Error {
  return Object.assign(new Error(reason), { status: 503 });
}
