/** What a server says about the stream at its monitoring port, and what follows from that. */
import {
  type Address,
  formatAddress,
  isJsonObject,
  type Json,
  type JsonObject,
  type NodeId,
  type Observation,
} from '../../../src/core/index.ts';
import { stream } from './connection.ts';

/** The parts of `/jsz` that are used. The server leaves out empty fields. */
export interface Report {
  readonly disabled?: boolean;
  /** The Raft group of all servers, which assigns the replicas of streams. */
  readonly meta_cluster?: Group;
  readonly account_details?: readonly { readonly stream_detail?: readonly StreamDetail[] }[];
}

interface StreamDetail {
  readonly name: string;
  readonly state?: { readonly messages?: number; readonly last_seq?: number };
  readonly cluster?: Group;
}

interface Group {
  readonly leader?: string;
  /** The server lists itself only while it knows no leader. */
  readonly replicas?: readonly { readonly name: string }[];
}

export async function fetchReport(address: Address, signal: AbortSignal): Promise<Report> {
  const response = await fetch(`http://${formatAddress(address)}/jsz?accounts=true&streams=true`, { signal, redirect: 'error' });
  return (await response.json()) as Report;
}

/** Whether the node leads the stream, what it has stored of it, and which replicas it knows. */
export function describeStream(report: Report, node: NodeId, wasCreated: boolean): JsonObject {
  const none = { leads: false, state: null, ...(wasCreated && { missing: stream }) };
  // A server whose disk is full disables JetStream until its next start.
  if (report.disabled === true) return { ...none, disabled: true };
  const streams = report.account_details?.flatMap((account) => account.stream_detail ?? []);
  const found = streams?.find(({ name }) => name === stream);
  if (found?.state === undefined) return none;
  const { messages = 0, last_seq = 0 } = found.state;
  const { leader, replicas = [] } = found.cluster ?? {};
  const names = new Set([node, ...replicas.map(({ name }) => name)]);
  return { leads: leader === node, state: { messages, last_seq }, replicas: [...names].sort() };
}

export function readStatus(body: Json): Observation | undefined {
  if (!isJsonObject(body)) return undefined;
  const { replicas, missing, disabled } = body;
  const leads = body['leads'] === true;
  const observation = { role: leads ? 'leader' : 'follower', leads };
  if (disabled === true) return { ...observation, halted: true };
  if (missing !== undefined) return { ...observation, hasReplica: false };
  if (!Array.isArray(replicas)) return observation;
  return { ...observation, hasReplica: true, ...(replicas.every(isKnownName) && { voters: replicas }) };
}

/** A restarted server has only a placeholder for the name of a peer that it has not heard from. */
function isKnownName(name: Json): name is NodeId {
  return typeof name === 'string' && !name.startsWith('Server name unknown');
}

/** Only the replicas of the stream store it. A node that another one names as a replica must have it too, and some node must. */
export function haveReplicasConverged(bodies: ReadonlyMap<NodeId, Json | undefined>): boolean {
  if ([...bodies.values()].every((body) => isJsonObject(body) && body['missing'] !== undefined)) return false;
  const statuses = [...bodies].flatMap(([node, body]) =>
    isJsonObject(body) ? [{ node, state: body['state'], named: body['replicas'] }] : [],
  );
  const replicas = statuses.flatMap(({ named }) => (Array.isArray(named) ? named : []));
  const states = statuses.filter(({ node, state }) => state !== null || replicas.includes(node)).map(({ state }) => JSON.stringify(state));
  return statuses.length === bodies.size && new Set(states).size <= 1;
}
