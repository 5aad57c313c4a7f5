/**
 * The DNS server that containers find at 127.0.0.11, as under Docker. It knows the names of the nodes and services, and forwards nothing. It
 * listens at the router, so no partition between nodes cuts it off.
 */
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import type { Answer, Question } from 'dns-packet';
import { type NodeId, orUndefined } from '../../core/index.ts';

export const RESOLVER = '127.0.0.11';
/** As in Docker's answers. */
const TTL_SECONDS = 600;
const REVERSE_DOMAIN = '.in-addr.arpa';
const NAME_ERROR = 3;
/** More addresses would not fit the 512 bytes of an answer over UDP. */
const ANSWER_BYTES_MAX = 512;

export interface Names {
  /** By a name in lower case. */
  readonly nodesByName: ReadonlyMap<string, readonly NodeId[]>;
  /** The answers to reverse lookups. */
  readonly namesByAddress: ReadonlyMap<string, string>;
  addressOf(node: NodeId): string;
  isRunning(node: NodeId): boolean;
}

export interface Resolver {
  readonly port: number;
  close(): void;
}

export async function openResolver(names: Names, failed: (error: unknown) => void): Promise<Resolver> {
  const { AUTHORITATIVE_ANSWER, decode, encode, RECURSION_AVAILABLE, RECURSION_DESIRED } = await import('dns-packet');
  const turns = new Map<string, number>();
  const socket = createSocket('udp4', (message, { address, port }) => {
    const { id, questions = [] } = orUndefined(() => decode(message)) ?? {};
    const [question] = questions;
    // The caller may have ended meanwhile.
    if (question !== undefined) socket.send(answerTo(id, question), port, address, () => {});
  });
  await once(socket.bind(), 'listening');
  socket.on('error', failed);
  return { port: socket.address().port, close: () => socket.close() };

  function answerTo(id: number | undefined, question: Question): Buffer {
    const records = recordsFor(question);
    const flags = AUTHORITATIVE_ANSWER | RECURSION_DESIRED | RECURSION_AVAILABLE | (records === undefined ? NAME_ERROR : 0);
    const answers = records ?? [];
    for (; ; answers.pop()) {
      const packet = encode({ type: 'response', id, flags, questions: [question], answers });
      if (packet.length <= ANSWER_BYTES_MAX || answers.length === 0) return packet;
    }
  }

  /** Undefined if the name does not exist. */
  function recordsFor({ name, type }: Question): Answer[] | undefined {
    const key = name.toLowerCase();
    if (key.endsWith(REVERSE_DOMAIN)) {
      const address = key.slice(0, -REVERSE_DOMAIN.length).split('.').reverse().join('.');
      const data = names.namesByAddress.get(address);
      if (data === undefined) return undefined;
      return type === 'PTR' ? [{ type, name, ttl: TTL_SECONDS, data }] : [];
    }
    const nodes = names.nodesByName.get(key);
    if (nodes === undefined) return undefined;
    return type === 'A' ? inTurn(key, nodes).map((node) => ({ type, name, ttl: TTL_SECONDS, data: names.addressOf(node) })) : [];
  }

  /** Each answer begins with the next replica. Those that are down are left out, unless all are. */
  function inTurn(name: string, nodes: readonly NodeId[]): NodeId[] {
    const running = nodes.some(names.isRunning) ? nodes.filter(names.isRunning) : nodes;
    const turn = turns.get(name) ?? 0;
    turns.set(name, turn + 1);
    const first = turn % running.length;
    return [...running.slice(first), ...running.slice(0, first)];
  }
}
