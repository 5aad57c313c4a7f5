/** Requests of probes and faults to one node. They go to its own port, so network faults do not affect them. */
import { type IncomingMessage, request } from 'node:http';
import { text } from 'node:stream/consumers';
import type { JsonObject } from '../../../src/core/index.ts';
import type { ProbeFunction } from '../../../src/system/index.ts';

export type ProbedNode = Parameters<ProbeFunction>[0];
export type Endpoint = Pick<ProbedNode, 'host' | 'ports' | 'signal'>;

/** A node without a quorum would keep a request for seven seconds. */
const QUORUM_TIMEOUT_MS = 3000;

/** Sends a request that needs a quorum. If no answer comes, the error has the status 503: the request may still take effect. */
export async function askQuorum(node: Endpoint, path: string, body: JsonObject): Promise<JsonObject> {
  const timeout = AbortSignal.timeout(QUORUM_TIMEOUT_MS);
  try {
    return await post({ ...node, signal: AbortSignal.any([node.signal, timeout]) }, path, body);
  } catch (cause) {
    if (timeout.aborted) throw unavailable(`${path} was not answered within ${QUORUM_TIMEOUT_MS} ms`);
    // The gateway answers 408 for a request that the server has canceled, and 500 for a dropped proposal.
    const { status = 503, message } = Object(cause);
    throw status === 408 || status >= 500 ? unavailable(message) : cause;
  }
}

export async function post(node: Endpoint, path: string, body: JsonObject = {}): Promise<JsonObject> {
  return JSON.parse(await ask(node, path, JSON.stringify(body)));
}

/** The variables that Go's `expvar` publishes, among them `cmdline` and `raft.status`. */
export async function readVariables(node: Endpoint): Promise<JsonObject> {
  return JSON.parse(await ask(node, '/debug/vars'));
}

/** Uses `node:http`, because polling the status with `fetch` takes about a quarter of the CPU time of the harness. */
export async function ask({ host, ports, signal }: Endpoint, path: string, body?: string): Promise<string> {
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    const method = body === undefined ? 'GET' : 'POST';
    request({ host, port: ports.client, method, path, signal }, resolve).on('error', reject).end(body);
  });
  const answer = await text(response);
  const { statusCode: status } = response;
  if (status === 200) return answer;
  const reason = /"message": ?"([^"]*)"/.exec(answer)?.[1] ?? 'no reason';
  throw Object.assign(new Error(`${path} was answered with status ${status} (${reason})`), { status });
}

/** A learner answers only requests for its status, and reads from its own copy. It refuses any other before it has an effect. */
export function isRefusalOfLearner(message: unknown): boolean {
  return typeof message === 'string' && message.includes('not supported for learner');
}

export function unavailable(reason: string): Error {
  return Object.assign(new Error(reason), { status: 503 });
}

/** Turns an error with one of these statuses into 409, which says that the node cannot do this now. */
export function refusedIf(...statuses: number[]): (error: Error & { status?: number }) => never {
  return (error) => {
    throw statuses.includes(error.status ?? 0) ? Object.assign(error, { status: 409 }) : error;
  };
}
